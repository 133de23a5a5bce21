"""Prove the bounds that an induction has assumed, or else prove its claims without them.

Every encoding takes the pre-state to be within the types of the fields, but CPython reads no bound.
So an induction covers a run only up to its first *overflow*, a step that leaves those types.  A
proof of `evaluation` shows that there is none.  Without one, `EncodingLimits` and the gate ask
`FieldBounds` which proved claims *stand*, and which are *void*: they may be false after an
overflow, and become inconclusive.  It tries in turn:

1. that the proved claims exclude an overflow, which usually takes one query;
2. at one size, an exhaustive search;
3. Houdini on the bounds: compile the spec again without those that are not proved, until all that
   remain are.  A claim stands if it is proved in that last spec;
4. the same with inferred lemmas.  These can make a false bound hard to refute, so this step has one
   budget, and each search and each proof may use half of what is left of it.

`evaluation` is the built-in claim that nothing raises or overflows.  An `Encoding` is either a
`SymbolicSystem`, whose sorts have fixed sizes, or the first-order `VerificationConditions`.

For example, let `taken` range from 0 to 3 and count any number of clients.  The upper bound is
dropped, and the lower one is proved.  Then `taken != -1` is proved again, and `taken <= 5` is not.

A bound is identified by the words that a report uses, such as "the upper bound of `taken`" (see
`ir/named_bounds.py`).  "The bounds of `taken`" stands for the field's whole type, and cannot be
dropped.  Soundness rests only on the last round of Houdini, which proves that for each field.  The
questions about single bounds merely choose what to drop.

Some bounds, such as `MinLen`, are not part of a type: the compiler adds a check to each step, which
raises.  They share the name `CHECKED_BOUNDS`, and a spec has some if it has `field_hints`.  An
encoding with fixed sorts cannot tell their errors from others, so there any error counts as an
overflow.  A first-order proof drops them at once: they are not among its hypotheses, and z3 may not
answer a query about the size of a set.

Tests: `tests/verdicts/test_bounds_in_proofs.py`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from time import process_time
from typing import Final, NamedTuple, TypeAlias

from modelcheck.ir.named_bounds import CHECKED_BOUNDS, single_bounds
from modelcheck.ir.types import Type
from modelcheck.limits import CancelledError, Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs import budgets
from modelcheck.proofs.encoding.transition_system import SymbolicSystem, Transition
from modelcheck.proofs.encoding.type_invariants import within_bounds
from modelcheck.proofs.encoding.unrolling import Unrolling
from modelcheck.proofs.first_order.induction import InductionProver, ProvedForAllSizes
from modelcheck.proofs.first_order.verification_conditions import Query, VerificationConditions
from modelcheck.proofs.induction import k_induction
from modelcheck.proofs.induction.k_induction import EVALUATION, Goal, ProofContext, Proofs, Proved
from modelcheck.proofs.parametric.symbolic_parameters import is_first_order
from modelcheck.proofs.proof_form.loop_elimination import has_eliminable_loops
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_lemmas
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.preparation.smt_encoding import can_enumerate, encode_spec
from modelcheck.proofs.prove.side_conditions import side_proofs
from modelcheck.proofs.prove.side_conditions.iteration_order import IterationOrder
from modelcheck.proofs.smt.cancellation import time_share
from modelcheck.proofs.smt.solver import Unknown, Unsat
from modelcheck.proofs.smt.terms import Formula, conj, disj_all, neg
from modelcheck.runner.iteration_limits import limited_loops
from modelcheck.runner.spec_loading import Enumerations, PreparedSpec, reload_spec
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError, SpecError

Encoding: TypeAlias = SymbolicSystem | VerificationConditions
LemmaSearch: TypeAlias = Callable[[PreparedSpec, tuple[str, ...], list[str], Deadline], list[str]]
"""Proposes methods for a spec, its symbolic parameters and some claims.  It is not trusted."""

_TABLES: Final = "the range of a lookup table"
"""Tables are compiled for values within the bounds, so a lookup may miss once one is dropped."""
_SHARE: Final = 0.5
"""The part of the remaining time for one search or proof, so that the next gets some too."""
_PROOF_ALLOWANCE: Final = 4
"""The budget of step 4 grows by this multiple of the time that step 3 took."""


class _Round(NamedTuple):
    """What is proved of one spec.  The `claims` count only if there are no `open_bounds`."""

    claims: set[str]
    open_bounds: set[str]


class _Fixpoint(NamedTuple):
    """The result of Houdini: the claims that stand, and the spec without the dropped bounds."""

    standing: set[str]
    relaxed: PreparedSpec


@dataclass(eq=False)
class FieldBounds:
    """The side condition on the bounds of a spec, with the parameters `for_all` symbolic."""

    spec: PreparedSpec
    for_all: tuple[str, ...]
    deadline: Deadline
    search_lemmas: LemmaSearch | None = None
    max_k: int = 1
    """The depth of the inductions, if it is more than side proofs use anyway."""

    def __post_init__(self) -> None:
        self._are_proved = False
        """Whether step 1 or 2 has excluded every overflow, so that all claims stand."""
        self._stands: dict[str, bool] = {}
        """For each claim that has been through steps 3 and 4, whether it stands."""
        self._houdini = _BoundsHoudini(self.spec, self.for_all, self.max_k, EncodingChoices())

    def void_claims(
        self, proved: Collection[str], encodings: Sequence[Encoding], lemmas: Collection[str] = ()
    ) -> set[str]:
        """Return those of the claims `proved` that may be false after an overflow.

        Requires: they and `lemmas` are proved up to the first overflow, in `encodings`.
        Raises: `CancelledError` and `KeyboardInterrupt` from the deadline.
        """
        # This leaves out temporal claims.  Their proofs include that no step raises or overflows
        # (`Rule.extend`), so they are never void.
        names = {claim.name for claim in self.spec.loaded.module.claims if claim.name in proved}
        if EVALUATION in proved or self._are_proved:
            return set()
        if pending := names - self._stands.keys():
            follow = any(self._follow_from({*proved, *lemmas}, encoding) for encoding in encodings)
            self._are_proved = follow or self.hold_in_search()
            if self._are_proved:
                return set()
            standing = self._prove_again(pending)
            self._stands |= {name: name in standing for name in pending}
        return {name for name in names if not self._stands[name]}

    def withdraw(self, proofs: Proofs, encodings: Sequence[Encoding]) -> Proofs:
        """Return `proofs` with `Unknown` in place of those of the `void_claims`."""
        proved = {goal.name: proof for goal, proof in proofs if isinstance(proof, Proved)}
        lemmas = {name for proof in proved.values() for name in proof.lemmas}
        void = self.void_claims(proved, encodings, lemmas)
        advice = f"`--property {EVALUATION}` shows why; correct the bound, or add a lemma"
        unknown = Unknown(Reason.INDUCTION, f"{self.describe()}: {advice}")
        return [(goal, unknown if goal.name in void else proof) for goal, proof in proofs]

    def describe(self) -> str:
        """Return why claims are void."""
        bounds = " and ".join(sorted(self._houdini.blamed)) or "the bounds of the fields"
        return f"the induction assumes {bounds}, which could not be proved"

    def _follow_from(self, proved: Collection[str], encoding: Encoding) -> bool:
        """Take step 1: return whether no step overflows from a state that satisfies `proved`."""
        deadline = self.deadline
        # This step gets a little time even after a limit, or every proof so far would be lost.
        if deadline.has_expired or deadline.is_interrupted():
            deadline = deadline.after_limit(budgets.BOUNDS_GRACE_S, budgets.BOUNDS_GRACE_S)
        if isinstance(encoding, VerificationConditions):
            if self.spec.loaded.field_hints:
                return False  # No query here covers `CHECKED_BOUNDS`, so step 3 must drop them.
            known = {name: each for name, each in encoding.invariants.items() if name in proved}
            queries = _overflow_queries(encoding)
            conditions = replace(encoding, invariants=known, queries=queries)
            return _proved_names(InductionProver(conditions, deadline), queries) >= queries.keys()
        # As in `encode_spec`: a variant's fixed parameters may break the assumptions, and anything
        # would follow from those.
        assumptions = encoding.assumption if self.for_all else True
        invariants = tuple(k_induction.named_goals(encoding, proved))
        context = ProofContext(Unrolling(encoding), assumptions, deadline, invariants)
        # Assuming the claims hides no overflow of `@init`: its formulas read no state, and some
        # state satisfies the claims.
        steps = (encoding.init_transition, *encoding.transitions)
        overflows = disj_all(conj(step.completes, neg(conj(*step.fits.values()))) for step in steps)
        if self.spec.loaded.field_hints:
            overflows = disj_all([overflows, *(step.raises for step in steps)])
        answer = context.make_solver().check(encoding.domain, *context.state_invariants, overflows)
        return isinstance(answer, Unsat)

    def hold_in_search(self) -> bool:
        """Take step 2: return whether an exhaustive search of the only model finds no error."""
        if not self.for_all and can_enumerate(self.spec):
            with suppress(ConfigError, SpecError):
                deadline = time_share(self.deadline, _SHARE).with_processor_budget(budgets.BOUNDS_S)
                return side_proofs.explores_without_error(self.spec, (), deadline)
        return False

    def _prove_again(self, names: set[str]) -> set[str]:
        """Take steps 3 and 4, and return the claims that stand."""
        started_at = process_time()
        standing = self._prove_with_split_loops(names)
        if standing == names:
            return standing
        proved, relaxed = self._houdini.run(self.spec, names - standing, self.deadline)
        standing |= proved
        # Each search is followed by a proof like that one, which in a large spec takes long.
        proofs_s = _PROOF_ALLOWANCE * (process_time() - started_at)
        budget = self.deadline.with_processor_budget(2 * budgets.BOUNDS_S, extra_s=proofs_s)
        # Lemmas may prove the bounds, or else take their place.
        searches = [(self.spec, [EVALUATION])]
        if relaxed is not self.spec:
            searches.append((relaxed, [*sorted(names - standing), EVALUATION]))
        for spec, goals in searches:
            if self.search_lemmas is not None and standing != names:
                with suppress(ConfigError, SpecError, InvalidLemmaError, CancelledError):
                    methods = self.search_lemmas(
                        spec, self.for_all, goals, time_share(budget, _SHARE)
                    )
                    if methods:
                        extended = add_lemmas(spec, methods)
                        standing |= self._houdini.run(
                            extended, names, time_share(budget, _SHARE)
                        ).standing
        if standing != names:
            self.deadline.check_cancelled()
        return standing

    def _prove_with_split_loops(self, names: set[str]) -> set[str]:
        """Take step 3 in the other form, if there are two: see `choose_loop_form`."""
        module = self.spec.loaded.module
        if not (is_first_order(module, self.for_all) and has_eliminable_loops(normalise(module))):
            return set()
        choices = EncodingChoices(eliminates_loops=False)
        split = _BoundsHoudini(self.spec, self.for_all, self.max_k, choices)
        return split.run(self.spec, names, self.deadline).standing


@dataclass(eq=False)
class _BoundsHoudini:
    """Step 3: finds the bounds of `original` that can be proved, and the claims that they imply."""

    original: PreparedSpec
    for_all: tuple[str, ...]
    max_k: int
    choices: EncodingChoices
    blamed: Collection[str] = ()
    """The bounds that `run` last failed to prove, which only a message uses.  They are not part of
    its result, because a cancelled run updates them too."""

    def run(self, spec: PreparedSpec, names: set[str], deadline: Deadline) -> _Fixpoint:
        """Drop bounds until the rest are proved.  Each round drops at least one, or is the last.

        `spec` is `original`, perhaps with more lemmas or fewer bounds.
        Requires: the claims `names` are proved in `original`, up to the first overflow.
        """
        fields = self.original.loaded.module.fields
        droppable = {name for each in fields for name in single_bounds(each.type, each.name)}
        droppable.add(CHECKED_BOUNDS)
        with suppress(ConfigError, SpecError):  # a spec may have no encoding without its bounds
            while True:
                dropped = spec.loaded.file.unproved_bounds
                # With all its bounds, this is the spec in which the claims are proved already.
                claims, open_bounds = self._prove_round(spec, names if dropped else set(), deadline)
                if not dropped:
                    # For the spec with all its bounds, `EncodingLimits` decides if a lookup misses.
                    open_bounds.discard(_TABLES)
                if not open_bounds:
                    return _Fixpoint(claims & names if dropped else {*names}, spec)
                # Even a round that is cut short may have proved a bound that was blamed earlier.
                self.blamed = (dropped | open_bounds).intersection(self.blamed)
                deadline.check_cancelled()  # a bound that was never tried is not to blame
                culprits = (open_bounds & droppable) - dropped
                self.blamed = dropped | culprits if culprits else open_bounds
                if not culprits or (relaxed := _relax(spec, dropped | culprits)) is None:
                    break
                spec = relaxed
        return _Fixpoint(set(), spec)

    def _prove_round(self, spec: PreparedSpec, names: set[str], deadline: Deadline) -> _Round:
        """Try to prove the claims `names`, and all the bounds that `spec` still has."""
        if not is_first_order(spec.loaded.module, self.for_all):
            with suppress(ConfigError):  # only the other encoding has unbounded collections
                return self._prove_with_fixed_sorts(spec, names, deadline)
        if spec.loaded.field_hints:
            return _Round(set(), {CHECKED_BOUNDS})
        prover = ParameterizedProver(
            spec,
            self.for_all,
            deadline,
            for_certificate=False,
            choices=self.choices,
        )
        conditions = prover.conditions
        # Unlike with fixed sorts, the steps cover every order of iteration, so that needs no test.
        if limited_loops(prover.encoding.form.normal.module):
            names = set()  # Without the bounds, a loop may run longer than it is unrolled.
        queries = _overflow_queries(conditions, is_detailed=True)
        conditions = replace(conditions, queries={**conditions.queries, **queries})
        induction = InductionProver(conditions, deadline, expects_proofs=True)
        induction.check_consistency()
        proved = _proved_names(induction, {*names, *queries})
        return _Round(proved & names, queries.keys() - proved)

    def _prove_with_fixed_sorts(
        self, spec: PreparedSpec, names: set[str], deadline: Deadline
    ) -> _Round:
        context = encode_spec(spec, self.for_all, deadline, may_narrow=False)
        order = IterationOrder(spec, self.for_all, deadline)
        if names and (limited_loops(spec.loaded.module) or order.may_lose_step):
            names = set()  # The encoding may lack a step: see `encoding_limits.py`.
        system, solver = context.system, context.make_solver()
        starts = _overflows(spec, system, [system.init_transition])
        broken = {name for name in starts if not isinstance(solver.check(starts[name]), Unsat)}
        overflows = _overflows(spec, system, system.transitions)
        goals = [Goal(name, neg(formula)) for name, formula in overflows.items()]
        goals += k_induction.named_goals(system, names)
        proved = side_proofs.prove_side_goals(context, goals, self.max_k)
        claims = {name for name in proved & names if not order.claim_may_hide_error(name)}
        return _Round(claims, broken | (overflows.keys() - proved))


def _relax(spec: PreparedSpec, bounds: frozenset[str]) -> PreparedSpec | None:
    """Compile `spec` without `bounds`; return `None` if that may change its steps or claims."""
    # Reloads share their `enumerations`, a cache of searches and loads.  This one gets its own.
    loaded = replace(spec.loaded, file=replace(spec.loaded.file, unproved_bounds=bounds))
    relaxed = reload_spec(
        replace(spec, loaded=loaded, enumerations=Enumerations()), spec.parameters
    )
    # The spec no longer compiles, or its IR lacks an `except` block that may now run.
    if relaxed.loaded.reasons or relaxed.loaded.omitted_handlers:
        return None
    return relaxed if {*_enumerated_types(relaxed)} <= {*_enumerated_types(spec)} else None


def _enumerated_types(spec: PreparedSpec) -> Iterator[tuple[str, str, Type]]:
    """Yield the parameters that range over their types, which may be classes with bounds."""
    normal = normalise(spec.loaded.module)
    for owner in (normal.init, *normal.actions, *normal.claims):
        for parameter in owner.parameters:
            if parameter.domain is None:
                yield owner.name, parameter.name, parameter.type


def _overflows(
    spec: PreparedSpec, system: SymbolicSystem, steps: Sequence[Transition]
) -> dict[str, Formula]:
    """Encode for each field, each single bound and the tables that one of `steps` exceeds it."""
    cases: dict[str, list[Formula]] = defaultdict(list)
    for step in steps:
        cases[_TABLES].append(conj(step.raises, disj_all(step.table_misses)))
        if spec.loaded.field_hints:
            cases[CHECKED_BOUNDS].append(step.raises)
        for name, type_, value in step.written:
            cases[f"the bounds of `{name}`"].append(conj(step.completes, neg(step.fits[name])))
            for bound, only in single_bounds(type_, name).items():
                fits = within_bounds(only, value, system.algebra)
                cases[bound].append(conj(step.completes, neg(fits)))
    return {name: disj_all(formulas) for name, formulas in cases.items()}


def _overflow_queries(
    conditions: VerificationConditions, *, is_detailed: bool = False
) -> dict[str, tuple[Query, ...]]:
    """Return, by bound, the first-order queries that a step exceeds it.

    They ask about the whole type of each field; if `is_detailed`, also about its single bounds and
    about the tables.
    """
    system, queries = conditions.spec, defaultdict[str, tuple[Query, ...]](tuple)
    for step in (system.init_transition, *system.transitions):
        failures = [(_TABLES, step.axioms, miss) for miss in step.table_misses if is_detailed]
        for declared in system.normal.module.fields:
            if (value := step.after.fields[declared.name]) is system.fields[declared.name]:
                continue  # The step does not write this field.
            fits = {f"the bounds of `{declared.name}`": system.fits(declared, value)}
            if is_detailed:
                # The whole type is as hard as its hardest bound, so it is asked about last.
                fits = {**system.fits_single_bounds(declared, value), **fits}
            failures += [(name, step.enabled, neg(formula)) for name, formula in fits.items()]
        for name, premise, failure in failures:
            if failure is not False:
                # The second argument is `has_pre_state`: a query about `@init` assumes no
                # invariant.
                queries[name] += (Query(name, step.action is not None, (premise,), failure),)
    return {**queries}


def _proved_names(prover: InductionProver, wanted: Collection[str]) -> set[str]:
    results = prover.prove_all(wanted)
    return {name for name, result in results.items() if isinstance(result, ProvedForAllSizes)}
