"""Decide whether the encoding may lack a step that CPython takes, which would void every proof.

An unrolled `while` loop and a lookup table of strings have limits, beyond which the IR has an
evaluation error and CPython goes on. A proof of `evaluation` shows that no limit is reached. For
tables, it suffices to prove that no lookup misses, whatever else may raise.

Bounds that are taken from the reachable states are such limits too, and so is the canonical order
in which a dict or set is searched, and a prefetched generator (see `iteration_order`).

The types of the fields are limits as well, but a claim may do without them: see `field_bounds`.

For example, let a loop be unrolled n times, and let a step in which it runs longer violate a claim.
In the encoding that step is an error and has no successor, so the claim is inductive.  But
`evaluation` is not, and so `withdraw` turns the proof into `Unknown`, and `admissible` keeps it out
of the certificate.  Both ask `needing_evaluation`.  If a side proof fails or runs out of time, the
limit counts as reachable.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from itertools import takewhile
from typing import Final, NamedTuple

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Lookup
from modelcheck.ir.types import BOOL
from modelcheck.limits import CancelledError, Deadline
from modelcheck.loader.errors.expressions import WhileLoop
from modelcheck.proofs.every_size.encoding.verification_conditions import Query
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.every_size.solving.induction import InductionProver, NotInductive
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION, Goal, Proved
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.explicit.state_enumeration import reachable_states
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.side_conditions.field_bounds import Encoding, FieldBounds, LemmaSearch
from modelcheck.proofs.prove.side_conditions.iteration_order import (
    IterationOrder,
    describe_searches,
    search_loops,
)
from modelcheck.proofs.prove.side_conditions.side_proofs import (
    prove_side_goal,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import conj, disj_all, neg
from modelcheck.results.proof import InductionProof
from modelcheck.results.verdict import Reason, Violated
from modelcheck.runner.iteration_limits import limited_loops, prefetches, table_lookups
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.transition_system import reachable_steps
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen

_MAX_INTERPRETED_STATES: Final = 10_000


class VoidProofs(NamedTuple):
    """The proved claims, split by the first reason for which each proof may overlook a step."""

    hidden_error: Unknown | None
    """Why the proof of `evaluation` is void, if it is."""
    beyond_limits: set[str]
    """The claims that need `evaluation`, which is not proved."""
    beyond_bounds: set[str]
    """The claims that need an unproved bound of a field."""
    standing: set[str]
    """The others, whose proofs count."""


@frozen(eq=False)
class EncodingLimits:
    """The limits of a spec's encoding, with the parameters `for_all` symbolic."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    deadline: Deadline
    search_lemmas: LemmaSearch | None = None
    max_k: int = 1
    has_sought_lemmas: bool = False
    """Whether `--find` was given, so that no message advises it."""

    @cached_property
    def bounds(self) -> FieldBounds:
        """The side condition on the bounds of fields, which is decided after the proofs."""
        return FieldBounds(self.spec, self.for_all, self.deadline, self.search_lemmas, self.max_k)

    @cached_property
    def order(self) -> IterationOrder:
        """The side conditions on searches of dicts and sets."""
        return IterationOrder(self.spec, self.for_all, self.deadline)

    @property
    def may_be_reached(self) -> bool:
        """Whether no claim is proved unless `evaluation` is.  The first use may run a solver."""
        loaded = self.spec.loaded
        lacks_steps = bool(self._limited_loops or loaded.omitted_handlers)
        lacks_steps = lacks_steps or self._table_miss is not None or self.order.may_lose_step
        return lacks_steps or self.order.untested_order is not None or self._is_narrowed

    @cached_property
    def _limited_loops(self) -> list[WhileLoop]:
        """The loops and recursions that are unrolled to a limit, and not split into steps."""
        loops = limited_loops(module := self.spec.loaded.module)
        if loops and is_first_order(module, self.for_all):
            with suppress(ConfigError):  # the main proof reports these
                # Exemptions change no loop, and finding them takes random walks.
                prover = ParameterizedProver(
                    self.spec,
                    self.for_all,
                    self.deadline,
                    is_trial=True,
                    choices=EncodingChoices(exemptions=()),
                )
                return limited_loops(prover.encoding.form.normal.module)
        return loops

    @property
    def _is_narrowed(self) -> bool:
        """Whether some encoding so far has the bounds of the reachable states."""
        return not self.for_all and bool(self.spec.enumerations.narrowed)

    def needing_evaluation(self, names: Collection[str]) -> set[str]:
        """Return those of the claims whose proofs are void unless `evaluation` is proved."""
        if self.may_be_reached:
            return {*names}
        return {name for name in names if self.order.claim_may_hide_error(name)}

    def decide_now(self, proved: Collection[str]) -> None:
        """Run and cache the side proofs that `needing_evaluation` will need for these claims."""
        if proved and EVALUATION not in proved:
            self.needing_evaluation(proved)

    def admissible(self, outline: Iterable[InductionProof]) -> list[InductionProof]:
        """Return the inductions of a certificate, up to the first that may overlook a step."""
        # The inductions that follow that of `evaluation` assume it.
        inductions = [*takewhile(self._hides_no_error, outline)]
        if any(EVALUATION in induction.claims for induction in inductions):
            return inductions
        return [*takewhile(lambda x: not self.needing_evaluation(x.claims), inductions)]

    def _hides_no_error(self, induction: InductionProof) -> bool:
        return EVALUATION not in induction.claims or self.order.hidden_error is None

    def void_proofs(
        self, proved: Mapping[str, Collection[str]], encodings: Sequence[Encoding]
    ) -> VoidProofs:
        """Return which proofs may overlook a step.  `proved` has the lemmas of each proved claim.

        Raises: as `IterationOrder.hidden_error` and `FieldBounds.void_claims` do.
        """
        standing = {*proved}
        hidden_error = self.order.hidden_error if EVALUATION in standing else None
        if hidden_error is not None:
            standing.remove(EVALUATION)
        beyond_limits = set[str]() if EVALUATION in standing else self.needing_evaluation(standing)
        standing -= beyond_limits
        lemmas = {lemma for name in standing for lemma in proved[name]}
        beyond_bounds = self.bounds.void_claims(standing, encodings, lemmas)
        return VoidProofs(hidden_error, beyond_limits, beyond_bounds, standing - beyond_bounds)

    def withdraw(
        self, proofs: k_induction.Proofs, encodings: Sequence[Encoding]
    ) -> k_induction.Proofs:
        """Replace the `void_proofs` by `Unknown`, or by a counterexample if one is found."""
        proved = {name: proof.lemmas for name, proof in k_induction.proved_goals(proofs).items()}
        if not proved:
            return proofs
        void = self.void_proofs(proved, encodings)
        advice = f"`--property {EVALUATION}` shows why; correct the bound, or add a lemma"
        unknown = Unknown(Reason.INDUCTION, f"{self.bounds.describe()}: {advice}")
        withdrawn: dict[str, k_induction.ProofResult] = dict.fromkeys(void.beyond_bounds, unknown)
        if void.hidden_error is not None:
            withdrawn[EVALUATION] = void.hidden_error
        if names := [name for name in proved if name in void.beyond_limits]:
            why = f"`{EVALUATION}` is not proved, so {self._describe()}"
            withdrawn.update(dict.fromkeys(names, Unknown(Reason.UNKNOWN, why)))
            withdrawn.update(self._counterexamples(names))
        return [(goal, withdrawn.get(goal.name, proof)) for goal, proof in proofs]

    def _describe(self) -> str:
        """Return the limit that voids the proofs; of several, the last in this order."""
        why = describe_spurious_error(self.spec)
        if self._table_miss is None and not prefetches(self.spec.loaded.module):
            why = describe_searches(search_loops(self.spec))
        if loops := self._limited_loops:
            why = f"the {loops[0].construct} in line {loops[0].span.line} may {loops[0].excess}"
        if spans := self.spec.loaded.omitted_handlers.values():
            why = f"line {min(spans).line} may raise an exception whose handler is not compiled"
        if untested := self.order.untested_order:
            why = untested.message
        if self._is_narrowed:
            advice = "declare the bounds" if self.has_sought_lemmas else "try `--find`"
            why = f"a step may leave the bounds taken from the reachable states: {advice}"
        return why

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
        proof = prove_side_goal(context, goal)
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


def describe_spurious_error(spec: PreparedSpec) -> str:
    """Return why a proof is withheld from a spec with prefetched generators or lookup tables."""
    if generators := prefetches(spec.loaded.module):
        lines = " or ".join(map(str, sorted({span.line for span in generators})))
        return (
            f"the generator in line {lines} may raise for an item that Python never asks for; "
            "leave out such items, as with `if i < len(items)`"
        )
    lines = " or ".join(map(str, sorted({x.line for x in table_lookups(spec.loaded.module)})))
    if spec.loaded.options.presumes_no_ties:
        return (
            f"line {lines} may have a tie in `min` or `max`, or a value for which it is not "
            "compiled; exclude ties by a lemma, or choose among them with `oneof`"
        )
    return f"a value in line {lines} may be outside the range for which that line is compiled"
