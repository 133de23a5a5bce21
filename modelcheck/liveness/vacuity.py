"""Detect liveness claims that hold vacuously: by an antecedent, fairness or a constraint.

The analysis is the same for all engines, which answer its questions through `Behaviours`.

It covers temporal claims and fair refinements, and reports the first reason that applies. A safety
formula such as `always(a)` is decided by finite prefixes, so it needs no fair behaviour. A claim
rests on a fault if it is violated once no fairness set includes faults. `mc bmc` reports vacuity
only if no trace is longer than its bound.

A note about a constraint comes with a trace to the cut, on which the claim is still open. The
search for that trace prefers a fair schedule, and has a small budget. In a large cycle, a note can
be missed: see `_has_fair_run` in `checker.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from itertools import islice
from typing import Final, Protocol, TypeAlias

from modelcheck.engines.model import target_states
from modelcheck.engines.python import temporal_claims
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import And, Expr, Happened, Or
from modelcheck.ir.module import Module, Refinement
from modelcheck.ir.stmt import Return
from modelcheck.ir.temporal import FairnessConstraint as FairnessDeclaration
from modelcheck.ir.temporal import Implies, Temporal
from modelcheck.liveness.automata.buchi import BuchiAutomaton, negate
from modelcheck.liveness.lasso_finder import LivenessContext, trace_through
from modelcheck.passes.temporal_analysis import ANY_BEHAVIOUR, is_safety, premises, reads_state
from modelcheck.results import vacuity
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.ltl import antecedents
from modelcheck.semantics.trace import Trace

_MAX_STEPS: Final = 1000
"""A longer trace is not reported: nobody would read it."""

_MAX_NODES: Final = 2 * _MAX_STEPS
"""The trace only illustrates a warning, so it is not worth a long search."""

_Obligations: TypeAlias = frozenset[tuple[int, int]]
"""Pairs of a binding's index and a state of its automaton."""

_Waits: TypeAlias = "dict[FairnessConstraint, int]"
"""The step that last took each fairness set."""


class Behaviours(Protocol):
    """The behaviours within the constraints.  `premise` is an index as for `witness_claim`."""

    def has_fair_witness(self, claim: Temporal, premise: int | None) -> bool:
        """Return whether a fair behaviour satisfies the premise, for any binding."""
        ...

    def witness_prefix(
        self, claim: Temporal, premise: int | None
    ) -> Sequence[InternedState] | None:
        """Return a prefix of which every continuation satisfies the premise, if there is one."""
        ...

    def violating_cycle(
        self, claim: Temporal | Refinement, fairness: FairnessEvaluator
    ) -> Sequence[InternedState] | None:
        """Return the states that repeat in a counterexample under another fairness, if any."""
        ...


class VacuityCheck:
    """Explains why a claim without a counterexample holds vacuously.

    Requires: the system's context is active, and no limit cut the search.
    """

    def __init__(
        self,
        system: TransitionSystem,
        fairness: FairnessEvaluator,
        behaviours: Behaviours,
        *,
        is_cut: bool,
    ) -> None:
        """`is_cut` is whether a constraint may have excluded behaviours."""
        self._system, self._fairness, self._behaviours = system, fairness, behaviours
        self._module = system.program.module
        constraints = self._module.claims_of_kind(ClaimKind.CONSTRAINT) if is_cut else ()
        self._constraints = tuple(constraint.name for constraint in constraints)

    def explain(
        self,
        claim: Temporal | Refinement,
        fair: Collection[str],
        *,
        skip_reachability: bool = False,
    ) -> vacuity.LivenessVacuityCause | None:
        """Return the first reason for vacuity; `fair` names fairness that suffices for the claim.

        With `skip_reachability`, premises that only need to be reachable are not checked.
        """
        # These searches may evaluate conditions where the claim did not; that changes no verdict.
        with suppress(temporal_claims.PropositionError):
            unexercised = self._find_unexercised_premise(claim, skip_reachability=skip_reachability)
            return unexercised or self._find_forced_fault(claim, fair)
        return None

    def _find_unexercised_premise(
        self, claim: Temporal | Refinement, *, skip_reachability: bool
    ) -> vacuity.NoFairBehaviour | vacuity.UnsatisfiedPremise | None:
        """Return why no behaviour exercises the claim, if so. Raises `PropositionError`."""
        if not isinstance(claim, Temporal):
            return self._no_fair_behaviour(ANY_BEHAVIOUR)
        # Prefixes decide a safety claim, whether or not a fair continuation was explored.
        needs_fair_behaviour = not is_safety(claim.formula)
        for index, premise in enumerate(premises(claim.formula)):
            if premise.is_constant or (skip_reachability and premise.is_reachability):
                continue
            if self._behaviours.has_fair_witness(claim, index):
                self._has_fair_behaviour = True  # the witness is one, which saves a search
                continue
            if needs_fair_behaviour and not self._has_fair_behaviour:
                break
            prefix = self._behaviours.witness_prefix(claim, index) if self._constraints else None
            if prefix is None or needs_fair_behaviour:
                exercised = replace(claim, formula=Implies(premise.witness, claim.formula))
                trace = _open_trace_to_cut(self._system, self._fairness, exercised, prefix)
                return vacuity.UnsatisfiedPremise(premise.conditions[0], self._constraints, trace)
        return self._no_fair_behaviour(claim) if needs_fair_behaviour else None

    @cached_property
    def _has_fair_behaviour(self) -> bool:
        # Without a cut there always is one: weak and strong fairness are machine closed.
        return not self._constraints or self._behaviours.has_fair_witness(ANY_BEHAVIOUR, None)

    def _no_fair_behaviour(self, claim: Temporal) -> vacuity.NoFairBehaviour | None:
        if self._has_fair_behaviour:
            return None
        start = self._behaviours.witness_prefix(ANY_BEHAVIOUR, None)
        trace = _open_trace_to_cut(self._system, self._fairness, claim, start)
        return vacuity.NoFairBehaviour(self._constraints, trace)

    def _find_forced_fault(
        self, claim: Temporal | Refinement, fair: Collection[str]
    ) -> vacuity.ForcedFault | None:
        """Check the claim again with the fault steps taken out of all fairness sets."""
        module, fairness = self._module, self._fairness
        if _fairness_sets_with_faults(module).isdisjoint(fair):
            return None
        cycle = self._behaviours.violating_cycle(claim, fairness.without_faults())
        if cycle is None:
            return None
        violated = fairness.violated_constraints(cycle, 0)
        forced = {
            name
            for state in cycle
            for name, steps in self._system.predicates.steps_by_action(state).items()
            for _, end in steps
            if end != state and any(fairness.contains_step(unmet, state, end) for unmet in violated)
        }
        faults = tuple(
            action.name for action in module.actions if action.fault and action.name in forced
        )
        return vacuity.ForcedFault(faults, tuple(dict.fromkeys(unmet.name for unmet in violated)))


def _fairness_sets_with_faults(module: Module) -> set[str]:
    """Return the actions and `@fair` methods whose fairness sets may contain a fault step."""
    faults = {action.name for action in module.actions if action.fault}

    def excludes_faults(condition: Expr | None) -> bool:
        match condition:
            case Happened(action=action):
                return action is not None and action not in faults
            case And(operands=operands):
                return any(map(excludes_faults, operands))
            case Or(operands=operands):
                return all(map(excludes_faults, operands))
            case _:
                return False

    def may_contain_fault(method: FairnessDeclaration) -> bool:
        first, *_ = method.function.body
        return not (isinstance(first, Return) and excludes_faults(first.value))

    return faults | {method.name for method in module.fair if faults and may_contain_fault(method)}


# --- Depth-first search for a trace that leaves the constraints while a temporal claim is open.
#
# A claim is open after a trace if stuttering from there on would violate it.  The search tracks the
# set of states of the Büchi automaton of the negated claim, as in the subset construction.


def _open_trace_to_cut(
    system: TransitionSystem,
    fairness: FairnessEvaluator,
    claim: Temporal,
    prefix: Sequence[InternedState] | None,
) -> Trace | None:
    """Return a trace to the cut after which `claim` is open for some binding, if one is found.

    It first tries to follow `prefix`, and then the enabled fairness set that has waited longest.
    """
    if prefix is None:
        return None
    bindings = claim_bindings(claim.head, system.program)
    queries = [temporal_claims.WitnessQuery(system, claim, None, binding) for binding in bindings]
    automata = [BuchiAutomaton(negate(query.formula)) for query in queries]
    evaluator = ClaimEvaluator(system, frozenset())

    def advance(old: _Obligations, before: InternedState, after: InternedState) -> _Obligations:
        labels = {n: queries[n].evaluate_propositions(before, after) for n in dict(old)}
        return frozenset(
            (n, move.target) for n, q in old for move in automata[n].transitions(q, labels[n])
        )

    def is_open(now: _Obligations, last: InternedState) -> bool:
        labels = {n: queries[n].evaluate_propositions(last, last) for n in dict(now)}
        return any(automata[n].accepts_stuttering(q, labels[n]) for n, q in now)

    initial = frozenset((n, BuchiAutomaton.start) for n in range(len(queries)))
    starts = target_states(islice(system.initial_transitions(), _MAX_NODES))
    stack: list[tuple[list[InternedState], _Obligations, _Waits]] = [
        ([first], initial, {}) for first in (*reversed(starts), prefix[0])
    ]
    seen: set[tuple[InternedState, _Obligations]] = set()
    for _ in range(_MAX_NODES):
        if not stack:
            break
        path, obligations, waits = stack.pop()
        known, last = path[-2:][0], path[-1]
        is_cut = evaluator.excludes_step_or_state(known if len(path) > 1 else None, last)
        with suppress(temporal_claims.PropositionError):  # A constraint may exist to prevent this.
            obligations, known = advance(obligations, known, last), last
        with suppress(temporal_claims.PropositionError):
            if is_cut and is_open(obligations, known):
                return trace_through(system, path)
            if is_cut or not obligations or (last, obligations) in seen or len(path) > _MAX_STEPS:
                continue
            seen.add((last, obligations))
            steps = _fair_schedule(fairness, last, waits, len(path))
            if len(prefix) > len(path) and path == [*prefix[: len(path)]]:
                steps.insert(0, (prefix[len(path)], waits))
            stack += [([*path, end], obligations, new) for end, new in reversed(steps)]
    return None


def _fair_schedule(
    fairness: FairnessEvaluator, here: InternedState, waits: _Waits, number: int
) -> list[tuple[InternedState, _Waits]]:
    """Return the successors, by how long their fairness set has waited, and last those in none."""
    ends = fairness.proper_successors(here)
    steps: dict[InternedState, _Waits] = {}
    for constraint in sorted(fairness.enabled_constraints([here]), key=lambda x: waits.get(x, 0)):
        for end in ends:
            if end not in steps and fairness.contains_step(constraint, here, end):
                steps[end] = {**waits, constraint: number}
    return [*steps.items(), *((end, waits) for end in ends if end not in steps)]


def failed_antecedents(context: LivenessContext, claim: Temporal) -> Iterator[vacuity.VacuousPass]:
    """Yield a note for each antecedent of the claim that holds for no binding."""
    system, graph = context.system, context.graph
    start, finder = graph.state(graph.starts[0]), context.finder
    is_met: dict[Expr, bool] = {}
    for arguments in context.bindings(claim):
        ground = temporal_claims.ground_or_reject(
            claim, system.to_binding(claim.parameters, arguments)
        )
        named = ((n, ground.conditions[n].condition) for n in antecedents(ground.formula))
        pending = [(n, atom) for n, atom in named if reads_state(atom) and not is_met.get(atom)]
        if pending:
            context.count_pass()
            instance = temporal_claims.TemporalInstance(system, claim, arguments, start)
            try:
                satisfied = finder.satisfiable_propositions(instance, ground)
            except EvaluationError:  # the interpreter has reached a limit that CPython lacks
                return
            is_met |= {atom: bool(satisfied >> n & 1) for n, atom in pending}
    for premise, met in is_met.items():
        if not met:
            guard = vacuity.ConstantGuard(premise, truth=False)
            yield vacuity.VacuousPass(claim.name, vacuity.UnreachedClause(premise, guard))


def empty_fairness_sets(context: LivenessContext) -> Iterator[vacuity.VacuousPass]:
    """Yield a note for each `@fair` method that no step satisfies, for any binding."""
    for constraint in context.system.program.module.fair:
        constraints = context.fairness.method_constraints(constraint.name)
        if constraints and not context.finder.nonempty_constraints(constraints):
            yield vacuity.VacuousPass(constraint.name, vacuity.EmptyFairSet())
