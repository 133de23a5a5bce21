"""Decide whether the encoding may lack a step that CPython takes, which would void every proof.

An unrolled `while` loop and a lookup table of strings have limits, beyond which the IR has an
evaluation error and CPython goes on. A proof of `evaluation` shows that no limit is reached. For
tables, it suffices to prove that no lookup misses, whatever else may raise.

Bounds that are taken from the reachable states are such limits too.

A search of a dict or set is encoded in canonical order, which may hide an element that raises.  So
`evaluation` is proved only if it also holds when every search runs to its end, and so is a claim
that searches.  Conversely, where the canonical order raises, CPython's may not.

An induction assumes that the counts of a `Counter` are in their range, of which the user has
written at most the upper end.  So it stands only if that range is proved too, or is not needed.

For example, let a loop be unrolled n times, and let a step in which it runs longer violate a claim.
In the encoding that step is an error and has no successor, so the claim is inductive.  But
`evaluation` is not, and so `withdraw` turns the proof into `Unknown`, and `admissible` keeps it out
of the certificate.  Both ask `needing_evaluation`.  If a side proof fails or runs out of time, the
limit counts as reachable.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field, replace
from functools import cached_property, partial
from itertools import takewhile
from typing import Final

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Lookup
from modelcheck.ir.module import NormalModule
from modelcheck.ir.stmt import Function
from modelcheck.ir.type_relations import erase_bounds, nested_types
from modelcheck.ir.types import BOOL, BagType, Type
from modelcheck.limits import CancelledError, Deadline
from modelcheck.loader.errors.expressions import WhileLoop
from modelcheck.passes.fallible_searches import fallible_loops, run_searches_to_end
from modelcheck.proofs.encoding.encoder import NO_SYMBOLIC_PARAMETERS, encode_system
from modelcheck.proofs.encoding.unrolling import Unrolling
from modelcheck.proofs.first_order.induction import InductionProver, NotInductive, ProvedForAllSizes
from modelcheck.proofs.first_order.transition_system import bounds_invariant
from modelcheck.proofs.first_order.verification_conditions import Query
from modelcheck.proofs.induction import k_induction
from modelcheck.proofs.induction.k_induction import EVALUATION, Goal, Proved, prove_by_induction
from modelcheck.proofs.parametric.symbolic_parameters import (
    analyse_symbolic_parameters,
    is_first_order,
)
from modelcheck.proofs.prove import counterexamples
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.smt_encoding import encode_spec
from modelcheck.proofs.prove.state_enumeration import reachable_states
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import conj, disj_all, neg
from modelcheck.proofs.values.algebra import EncodingError
from modelcheck.proofs.values.flattening import fits_undeclared_counts
from modelcheck.runner.engine_selection import search_and_cross_check
from modelcheck.runner.iteration_limits import limited_loops, table_lookups
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.transition_system import reachable_steps
from modelcheck.semantics.results.proof import InductionProof
from modelcheck.semantics.results.verdict import Limits, Reason, Result, Violated
from modelcheck.semantics.state_measures import DEFAULT_MAX_COUNT
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names
from modelcheck.source.span import Span

_MAX_K: Final = 3
_MAX_SEARCHED_STATES: Final = 200_000
_BRIEF_SEARCH_STATES: Final = 20_000
_BRIEF_SEARCH_S: Final = 20.0
_BRIEF_SEARCH_TIME_FRACTION: Final = 0.25
_MAX_INTERPRETED_STATES: Final = 10_000


@frozen(eq=False)
class EncodingLimits:
    """The limits of a spec's encoding, with the parameters `for_all` symbolic."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    deadline: Deadline
    _hiding_claims: dict[str, bool] = field(default_factory=dict[str, bool], init=False)
    """The answers of `_claim_may_hide_error`, each of which may need a solver."""

    @property
    def may_be_reached(self) -> bool:
        """Whether no claim is proved unless `evaluation` is.  The first use may run a solver."""
        loaded = self.spec.loaded
        lacks_steps = bool(self._limited_loops or loaded.omitted_handlers)
        lacks_steps = lacks_steps or self._table_miss is not None or self._search_may_lose_step
        return lacks_steps or self._is_narrowed

    @cached_property
    def _limited_loops(self) -> list[WhileLoop]:
        """The loops and recursions that are unrolled to a limit, and not split into steps."""
        loops = limited_loops(module := self.spec.loaded.module)
        if loops and is_first_order(module, self.for_all):
            with suppress(ConfigError):  # the main proof reports these
                prover = ParameterizedProver(self.spec, self.for_all, self.deadline, is_trial=True)
                return limited_loops(prover.form.normal.module)
        return loops

    @property
    def _is_narrowed(self) -> bool:
        """Whether some encoding so far has the bounds of the reachable states."""
        return not self.for_all and bool(self.spec.enumerations.narrowed)

    def needing_evaluation(self, names: Collection[str]) -> set[str]:
        """Return those of the claims whose proofs are void unless `evaluation` is proved."""
        if self.may_be_reached:
            return {*names}
        dependent = {name for name in names if name not in self._proved_for_any_counts}
        void = dependent if dependent and not self._keeps_counts else set[str]()
        return void | {name for name in names if self._claim_may_hide_error(name)}

    def admissible(self, outline: Iterable[InductionProof]) -> list[InductionProof]:
        """Return the inductions of a certificate, up to the first that may overlook a step."""
        # The inductions that follow that of `evaluation` assume it.
        inductions = [
            *takewhile(lambda x: EVALUATION not in x.claims or self.hidden_error is None, outline)
        ]
        if any(EVALUATION in induction.claims for induction in inductions):
            return inductions
        return [*takewhile(lambda x: not self.needing_evaluation(x.claims), inductions)]

    def withdraw(self, proofs: k_induction.Proofs) -> k_induction.Proofs:
        """Replace the proofs that may overlook a step, with a counterexample if one is found."""
        proofs = [
            (goal, self.hidden_error or proof)
            if goal.name == EVALUATION and isinstance(proof, Proved)
            else (goal, proof)
            for goal, proof in proofs
        ]
        proved = [goal.name for goal, proof in proofs if isinstance(proof, Proved)]
        if not proved or EVALUATION in proved or not (void := self.needing_evaluation(proved)):
            return proofs
        proved = [name for name in proved if name in void]
        unknown = Unknown(Reason.UNKNOWN, f"`{EVALUATION}` is not proved, so {self._describe()}")
        withdrawn = dict.fromkeys(proved, unknown) | dict(self._counterexamples(proved))
        return [(goal, withdrawn.get(goal.name, proof)) for goal, proof in proofs]

    def _describe(self) -> str:
        """Return the limit that voids the proofs; of several, the last in this order."""
        why = describe_table_miss(self.spec)
        if self._table_miss is None:
            why = describe_searches(search_loops(self.spec))
        if loops := self._limited_loops:
            why = f"the {loops[0].construct} in line {loops[0].span.line} may {loops[0].excess}"
        if spans := self.spec.loaded.omitted_handlers.values():
            why = f"line {min(spans).line} may raise an exception whose handler is not compiled"
        if self._is_narrowed:
            why = "a step may leave the bounds taken from the reachable states: try `--find`"
        if not self.may_be_reached and not self._keeps_counts:
            why = f"a count of {quote_names(self._counters)} may leave the range that the proof "
            why += f"assumes (0 to {DEFAULT_MAX_COUNT}, unless declared): bound it in a lemma"
        return why

    @cached_property
    def hidden_error(self) -> Unknown | None:
        """Why a proof of `evaluation` does not cover every order of a search, if it does not.

        Raises: `SpecError` (MC409) if an explicit-state search finds an error that the order hides.
        """
        loops = search_loops(self.spec)
        # The first-order encoding has no order: it evaluates every element.
        if not loops or is_first_order(self.spec.loaded.module, self.for_all):
            return None
        try:
            if self._brief_search_suffices() or self._searches_hide_nothing(loops):
                return None
            if self._explores_without_error():
                return None
            self.deadline.check_cancelled()
        except CancelledError as error:
            return Unknown(error.reason, describe_searches(loops))
        return Unknown(Reason.UNKNOWN, describe_searches(loops))

    def _brief_search_suffices(self) -> bool:
        """Return whether a spec with lemmas has a small model in which nothing raises.

        The induction would prove all the lemmas again, which takes far longer than this search.
        """
        if self.for_all or not any(claim.lemma for claim in self.spec.loaded.module.claims):
            return False
        seconds = min(_BRIEF_SEARCH_S, self.deadline.remaining_s * _BRIEF_SEARCH_TIME_FRACTION)
        with suppress(ConfigError, SpecError):  # the induction may succeed where a search cannot
            return self._explores_without_error(
                Limits(states=_BRIEF_SEARCH_STATES, seconds=seconds)
            )
        return False

    def _searches_hide_nothing(self, loops: frozenset[Span]) -> bool:
        """Prove `evaluation` with the searches run to their end, given that it holds without."""
        try:
            canonical = encode_spec(self.spec, self.for_all, self.deadline)
            context = self._encode_again(
                canonical, run_searches_to_end(canonical.system.normal, loops)
            )
        except (ConfigError, EncodingError, TooWideError):
            return False
        context = replace(context, invariants=(k_induction.no_error_goal(canonical.system),))
        goal = k_induction.no_error_goal(context.system)
        return isinstance(_prove_side_goal(context, goal), Proved)

    def _encode_again(
        self, context: k_induction.ProofContext, normal: NormalModule
    ) -> k_induction.ProofContext:
        """Encode a rewritten form of the context's spec, over the same state variables."""
        unknowns = NO_SYMBOLIC_PARAMETERS
        if self.for_all:
            unknowns = analyse_symbolic_parameters(self.spec.loaded, self.for_all)
        # The same bounds and integers give both systems the same state variables.
        numbers, check_cancelled = context.system.algebra.numbers, self.deadline.check_cancelled
        system = encode_system(normal, numbers, unknowns, check_cancelled=check_cancelled)
        return k_induction.ProofContext(Unrolling(system), context.assumptions, self.deadline)

    def _claim_may_hide_error(self, name: str) -> bool:
        """Return whether a claim that holds in canonical order may raise in another."""
        if name not in self._hiding_claims:
            is_safe = name not in self._searching_claims or self._holds_in_every_order(name)
            self._hiding_claims[name] = not (is_safe or self._has_no_reachable_error(name))
        return self._hiding_claims[name]

    @cached_property
    def _searching_claims(self) -> set[str]:
        """The safety claims with a search that is encoded in canonical order."""
        module, loops = self.spec.loaded.module, search_loops(self.spec)
        if not loops or is_first_order(module, self.for_all):
            return set()
        claims = (claim for claim in module.claims if claim.kind.is_safety)
        return {claim.name for claim in claims if _has_search(loops, claim.function)}

    def _holds_in_every_order(self, name: str) -> bool:
        """Prove a claim with its searches run to their end, given that it holds without."""
        with suppress(ConfigError, EncodingError, TooWideError, CancelledError):
            canonical, context = self._claims_run_to_end
            (known,) = k_induction.named_goals(canonical.system, [name])
            (goal,) = k_induction.named_goals(context.system, [name])
            return isinstance(_prove_side_goal(replace(context, invariants=(known,)), goal), Proved)
        return False

    @cached_property
    def _claims_run_to_end(self) -> tuple[k_induction.ProofContext, k_induction.ProofContext]:
        """The ordinary encoding, and one in which the searches of claims run to their end."""
        canonical = encode_spec(self.spec, self.for_all, self.deadline)
        normal = canonical.system.normal
        # The actions stay as they are: run to its end, one would lose steps that CPython can take.
        claims = run_searches_to_end(normal, search_loops(self.spec)).claims
        return canonical, self._encode_again(canonical, replace(normal, claims=claims))

    def _has_no_reachable_error(self, name: str) -> bool:
        """Return whether an exhaustive search shows that neither this claim nor a step raises.

        Raises: `SpecError`, as `hidden_error`, but not for another claim.
        """
        if self.for_all:
            return False
        with suppress(ConfigError, CancelledError):  # the main proof reports these
            result = self._joint_search
            if result is None or _has_error(result):  # the error may be that of another claim
                result = self._explore(only=name)
            return result.complete and not _has_error(result)
        return False

    @cached_property
    def _joint_search(self) -> Result | None:
        """One search that serves all claims, or `None` if an error ends it."""
        with suppress(SpecError):
            return self._explore()
        return None

    def _explores_without_error(self, limits: Limits | None = None) -> bool:
        """Return whether an exhaustive search of the only model shows that nothing raises."""
        if self.for_all and not counterexamples.assumptions_hold(self.spec):
            return False
        result = self._explore(limits)
        return result.complete and not _has_error(result) and not self.for_all

    def _explore(self, limits: Limits | None = None, only: str | None = None) -> Result:
        """Search for errors in the steps, and in the claim `only` or else in all claims."""
        self.deadline.check_cancelled()
        seconds = None if self.deadline.expires_at is None else self.deadline.remaining_s
        # A claim is evaluated only if it is selected.
        claims = self.spec.loaded.module.claims
        names = {x.name for x in claims if x.kind.is_safety or x.kind is ClaimKind.COVER}
        if only is not None:
            names = {only}
        limits = limits or Limits(states=_MAX_SEARCHED_STATES, seconds=seconds)
        options = Options(limits, keep_going=True, properties=frozenset({EVALUATION, *names}))
        result = search_and_cross_check(self.spec, options, EngineOptions(cross_check=0))
        if result.stopped is Reason.INTERRUPTED:
            raise CancelledError(Reason.INTERRUPTED)
        return result

    @cached_property
    def _search_may_lose_step(self) -> bool:
        """Whether an action or constraint with a search may raise, and so lack CPython's step."""
        module, loops = self.spec.loaded.module, search_loops(self.spec)
        has_search = partial(_has_search, loops)
        if not loops or is_first_order(module, self.for_all):
            return False
        if has_search(*(claim.function for claim in module.claims_of_kind(ClaimKind.CONSTRAINT))):
            return True
        actions = {action.name for action in module.actions if has_search(action.function)}
        if not actions and not has_search(module.init):
            return False
        with suppress(ConfigError, CancelledError):  # the main proof reports these
            context = encode_spec(self.spec, self.for_all, self.deadline)
            steps = (step for step in context.system.transitions if step.action in actions)
            # A step that completes and leaves its bounds does so in every order.
            goal = Goal(EVALUATION, neg(disj_all(conj(x.raises, neg(x.completes)) for x in steps)))
            return not isinstance(_prove_side_goal(context, goal), Proved)
        return True

    @cached_property
    def _counters(self) -> list[str]:
        return [each.name for each in self.spec.loaded.module.fields if _bags(each.type)]

    @cached_property
    def _keeps_counts(self) -> bool:
        """Whether it is proved that no step takes a count below 0 or above the default bound."""
        if not self._counters:
            return True
        with suppress(ConfigError, CancelledError):  # the main proof reports these
            if is_first_order(self.spec.loaded.module, self.for_all):
                return EVALUATION in self._proved_with_counts(self.spec)
            context = encode_spec(self.spec, self.for_all, self.deadline)
            overflows = (
                conj(step.completes, neg(fits_undeclared_counts(*counter, context.system.algebra)))
                for step in context.system.transitions
                for counter in step.counters
            )
            proof = _prove_side_goal(context, Goal(EVALUATION, neg(disj_all(overflows))))
            return isinstance(proof, Proved) or (
                not self.for_all and self._explores_without_error()
            )
        return False

    @cached_property
    def _proved_for_any_counts(self) -> set[str]:
        """The claims that are proved for sorts of every size without the default bound."""
        loaded = self.spec.loaded
        erased = {x.name: erase_bounds(x.type) for x in loaded.module.fields if _is_default(x.type)}
        if erased and is_first_order(loaded.module, self.for_all):
            with suppress(SpecError, ConfigError, CancelledError):
                loaded = lower(loaded.file, loaded.module.name, field_types=erased)
                if not (limited_loops(loaded.module) or table_lookups(loaded.module)):
                    return self._proved_with_counts(replace(self.spec, loaded=loaded))
        return set()

    def _proved_with_counts(self, spec: PreparedSpec) -> set[str]:
        """Prove the claims, with the undeclared bounds of counts as `evaluation`; or nothing."""
        prover = ParameterizedProver(spec, self.for_all, self.deadline, is_trial=True)
        conditions, system = prover.conditions, prover.conditions.spec
        types = {
            counter.name: counter.type if _is_default(counter.type) else erase_bounds(counter.type)
            for counter in system.normal.module.fields
            if counter.name in self._counters
        }
        overflows = tuple(
            Query(f"{step.action} {name}", step.action is not None, (step.enabled,), neg(fits))
            for step in (system.init_transition, *system.transitions)
            for name, type_ in types.items()
            for fits in [bounds_invariant(type_, step.after.fields[name], system.signature)]
        )
        queries = {**conditions.queries, EVALUATION: overflows}
        conditions = replace(conditions, queries=queries, unencoded=None)
        results = InductionProver(conditions, self.deadline).prove_all()
        proved = {name for name, x in results.items() if isinstance(x, ProvedForAllSizes)}
        return proved if EVALUATION in proved else set()

    def _counterexamples(self, names: Sequence[str]) -> Iterator[tuple[str, k_induction.Refuted]]:
        """Search where a table may miss; the declared values are searched for every open claim."""
        values = self._table_miss
        if values and (spec := counterexamples.try_instantiate_spec(self.spec, values)):
            search = counterexamples.find_counterexamples(spec, names, self.deadline)
            for name, result in search.violations.items():
                if isinstance(result.verdict, Violated):
                    yield name, k_induction.Refuted(result.verdict.trace, values)

    @cached_property
    def _table_miss(self) -> Mapping[str, int] | None:
        """`None` if no lookup in a table misses; else parameter values at which one may, if any."""
        module = self.spec.loaded.module
        if not table_lookups(module):
            return None
        constraints = [x.function for x in module.claims if x.kind is ClaimKind.CONSTRAINT]
        if not table_lookups(module, constraints):
            with suppress(ConfigError, CancelledError):  # the main proof reports these
                if is_first_order(module, self.for_all):
                    return self._first_order_miss()
                return self._fixed_sorts_miss()
        return {}

    def _fixed_sorts_miss(self) -> Mapping[str, int] | None:
        """Compute `_table_miss` for sorts of their declared sizes."""
        context = encode_spec(self.spec, self.for_all, self.deadline)
        steps = context.system.transitions
        misses = (conj(step.raises, disj_all(step.table_misses)) for step in steps)
        goal = Goal(EVALUATION, neg(disj_all(misses)))  # under this name, `@init` is checked too
        proof = _prove_side_goal(context, goal)
        if isinstance(proof, Proved) or self._passes_presumed_tests():
            return None
        return {} if isinstance(proof, Unknown) else proof.values

    def _passes_presumed_tests(self) -> bool:
        """Return whether all tables are tests, as for `None`, that no reachable step fails."""
        module, graph = self.spec.loaded.module, CallGraph()
        nodes = (node for function in graph.all_functions(module) for node in graph.nodes(function))
        tables = (node for node in nodes if isinstance(node, Lookup) and node.is_tabulated)
        if self.for_all or not all(x.is_presumed and x.key.type == BOOL for x in tables):
            return False
        if reachable_states(self.spec, self.deadline, _MAX_INTERPRETED_STATES) is None:
            return False
        for _, step in reachable_steps(replace(module, claims=())):  # proofs ignore constraints
            self.deadline.check_cancelled()
            if step.error:
                return False
        return True

    def _first_order_miss(self) -> Mapping[str, int] | None:
        """Compute `_table_miss` for sorts of every size, with misses in place of `evaluation`."""
        prover = ParameterizedProver(self.spec, self.for_all, self.deadline)
        conditions, system = prover.conditions, prover.conditions.spec
        misses = tuple(
            Query(str(step.action), step.action is not None, (step.axioms,), miss)
            for step in (system.init_transition, *system.transitions)
            for miss in step.table_misses
        )
        queries = {name: conditions.queries[name] for name in conditions.invariants}
        conditions = replace(conditions, queries={**queries, EVALUATION: misses}, unencoded=None)
        result = InductionProver(conditions, self.deadline).prove_all()[EVALUATION]
        if isinstance(result, NotInductive):
            return result.sizes
        return {} if isinstance(result, Unknown) else None


def _has_error(result: Result) -> bool:
    return any(claim.kind is ClaimKind.EVALUATION for claim in result.properties)


def _has_search(loops: Collection[Span], *roots: Function) -> bool:
    """Return whether these functions, or those that they call, contain one of the loops."""
    graph = CallGraph()
    nodes = (node for function in graph.reachable(*roots) for node in graph.nodes(function))
    return any(node.span in loops for node in nodes)


def _bags(type_: Type) -> list[BagType]:
    return [part for part in nested_types(type_) if isinstance(part, BagType)]


def _is_default(type_: Type) -> bool:
    """Return whether `type_` has a `Counter` with the bound that it gets if none is declared."""
    return any(x.max_count == DEFAULT_MAX_COUNT and not x.is_count_declared for x in _bags(type_))


def _prove_side_goal(context: k_induction.ProofContext, goal: Goal) -> k_induction.ProofResult:
    """Prove `goal` by itself, or else from the spec's inductive lemmas and invariants."""
    proof = prove_by_induction(context, goal, 1)
    if isinstance(proof, Proved | k_induction.Refuted):
        return proof
    claims = (claim for claim in k_induction.claim_goals(context.system) if not claim.over_steps)
    invariants, _ = k_induction.houdini(
        context, (*k_induction.candidate_lemmas(context.system), *claims)
    )
    context = replace(context, invariants=(*context.invariants, *invariants))
    return prove_by_induction(context, goal, _MAX_K)


def search_loops(spec: PreparedSpec) -> frozenset[Span]:
    """Return the loops of the steps and claims that the explicit engines run to their end."""
    iterables = {span for _, span in spec.loaded.searches.values()}
    graph = CallGraph()
    functions = graph.all_functions(spec.loaded.module) if iterables else ()
    loops = (loop for x in functions for node in graph.nodes(x) for loop in fallible_loops(node))
    return frozenset(loop.span for loop in loops if loop.iterable.span in iterables)


def describe_searches(loops: Iterable[Span]) -> str:
    """Return why a proof is withheld from a spec that searches a dict or set."""
    lines = " or ".join(map(str, sorted({loop.line for loop in loops})))
    return f"the search of a dict or set in line {lines} may raise in another order"


def describe_table_miss(spec: PreparedSpec) -> str:
    """Return why a proof is withheld from a spec with lookup tables."""
    lines = " or ".join(map(str, sorted({x.line for x in table_lookups(spec.loaded.module)})))
    return f"a value in line {lines} may be outside the range for which that line is compiled"
