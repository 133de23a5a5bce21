"""LTL model checking of the explored graph, adding fairness constraints lazily.

For each binding of a claim, we search for a violating lasso that is fair to the active constraints.
If it violates other constraints, these become active and the search is repeated.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.engines.options import Options
from modelcheck.engines.python import temporal_claims
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Happened
from modelcheck.ir.module import Action, Module, Refinement
from modelcheck.ir.temporal import FairKind, Temporal
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.liveness import fair_refinement
from modelcheck.liveness.automata.graph import StateLasso, label_lasso
from modelcheck.liveness.best_lasso import LivenessViolation
from modelcheck.liveness.lasso_finder import (
    LabelledStateGraph,
    LassoFinder,
    LivenessContext,
    PythonLassoFinder,
    StateGraph,
    avoided_branch,
    trace_through,
)
from modelcheck.liveness.lasso_validation import shortest_bad_prefix
from modelcheck.liveness.result import LivenessResult
from modelcheck.liveness.vacuity import VacuityCheck, empty_fairness_sets, failed_antecedents
from modelcheck.semantics.ltl import is_fair, satisfies
from modelcheck.semantics.results.vacuity import VacuousPass
from modelcheck.semantics.results.verdict import (
    Completeness,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    RequiredFairness,
    Verdict,
    Violated,
)
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

_MAX_ACTIVE_CONSTRAINTS: Final = 40
"""The most active constraints that carry over from one binding to the next."""

_MIN_CYCLE_STEPS: Final = 2
"""The state graph has no self-loops."""

_WEAK_SAMPLE: Final = 8
_STRONG_SAMPLE: Final = 1000
"""The number of an SCC's states in which `_has_fair_run` looks for enabled constraints."""

PARTIAL_GRAPH_REASONS: Final = frozenset({Reason.CONSTRAINT, Reason.STATES, Reason.DEPTH})
"""The cutoffs after which liveness is still checked, on the partial graph."""


def check_liveness(
    system: TransitionSystem,
    reached: StateGraph,
    cut_starts: Callable[[], Sequence[InternedState]],
    options: Options,
    stopped: Reason | None,
    deadline: Deadline,
    finder: LassoFinder | None = None,
) -> LivenessResult:
    """Return the verdicts on the selected temporal claims and fair refinements.

    Without a `finder`, the search runs in CPython. For `cut_starts`, see `LivenessContext`. If a
    proposition raises, the result also has a verdict on `evaluation`. `stopped` is why the graph is
    partial, if it is; a claim without a counterexample is then inconclusive.

    Requires: the system's context is active.
    """
    module, names = system.program.module, options.properties
    claims = module.liveness_claims(names)
    refinements = module.fair_refinements(names)
    if not claims and not refinements:
        return LivenessResult(())
    if stopped not in {None, *PARTIAL_GRAPH_REASONS} or not (reached.starts or cut_starts()):
        return unchecked_liveness_result(module, names, stopped or Reason.EVALUATION)
    completeness = Completeness(Method.EXHAUSTIVE, stopped)
    results: list[PropertyResult] = []
    untested: list[VacuousPass] = []
    try:
        fairness = FairnessEvaluator(system, system.predicates)
        finder = finder or PythonLassoFinder(system, reached, fairness)
        context = LivenessContext(system, reached, fairness, finder, cut_starts)
        vacuity = _vacuity_check(context, completeness)

        def check_all() -> None:
            checked = _check_temporal_claims(
                context, claims, options, completeness, vacuity, untested
            )
            for result in checked:
                is_better = bool(results) and results[-1].name == result.name
                # atomic: an interrupt may come at any point
                results[len(results) - is_better :] = [result]
            for refinement in refinements:
                results.append(
                    _check_fair_refinement(context, refinement, completeness, vacuity, untested)
                )
            if claims and stopped is None:
                try:
                    untested.extend(empty_fairness_sets(context))
                except temporal_claims.PropositionError as raised:
                    results.append(_evaluation_error_result(system, reached, raised))

        deadline.run_with_limits(check_all)
    except STOP_EXCEPTIONS as end:
        stopped, decided = stop_reason(end), {result.name for result in results}
        verdict = Inconclusive(stopped)
        unchecked = [_temporal_result(claim, verdict) for claim in claims]
        unchecked += [_refinement_result(refinement, verdict) for refinement in refinements]
        results += [result for result in unchecked if result.name not in decided]
    return LivenessResult(tuple(results), tuple(untested), cutoff=_limit_cutoff(stopped))


def unchecked_liveness_result(
    module: Module, names: frozenset[str] | None, reason: Reason
) -> LivenessResult:
    """Return the result of a liveness check that never started."""
    return LivenessResult(
        inconclusive_liveness(module, names, reason), cutoff=_limit_cutoff(reason)
    )


def _limit_cutoff(reason: Reason | None) -> Reason | None:
    return None if reason in {Reason.CONSTRAINT, Reason.EVALUATION} else reason


def inconclusive_liveness(
    module: Module, names: frozenset[str] | None, reason: Reason
) -> tuple[PropertyResult, ...]:
    """Return an inconclusive verdict for each selected claim that needs the state graph."""
    verdict, refinements = Inconclusive(reason), module.fair_refinements(names)
    recoverable = module.recoverable_claims(names)
    return (
        *(_temporal_result(claim, verdict) for claim in module.liveness_claims(names)),
        *(PropertyResult(claim.name, claim.kind, verdict) for claim in recoverable),
        *(_refinement_result(refinement, verdict) for refinement in refinements),
    )


def _check_temporal_claims(
    context: LivenessContext,
    claims: list[Temporal],
    options: Options,
    completeness: Completeness,
    vacuity: VacuityCheck | None,
    untested: list[VacuousPass],
) -> Iterator[PropertyResult]:
    """Yield the verdicts, and append vacuity notes to `untested`.

    A violation is yielded twice: as found, and then with the best counterexample, which supersedes
    it.
    """
    module = context.system.program.module
    has_bodies = module.has_bodies
    for claim in claims:
        try:
            outcome = _check_claim(context, claim, find_prefix=completeness.cutoff is not None)
            if not isinstance(outcome, NoLasso | Violated):
                yield _temporal_result(claim, outcome.counterexample(context))
                if options.picks_best_traces and claim.name in module.promises():
                    outcome = _shortest_lasso(context, claim, outcome, completeness)
                else:
                    outcome = outcome.best_counterexample(context)
            if options.needs_fairness:
                outcome = _add_fairness_analysis(context, claim, outcome, completeness)
            elif options.suggests_fairness and isinstance(outcome, Violated):
                outcome = _add_fairness_analysis(
                    context, claim, outcome, completeness, is_advice=True
                )
        except temporal_claims.PropositionError as raised:
            yield _temporal_result(claim, Inconclusive(Reason.EVALUATION))
            yield _evaluation_error_result(context.system, context.graph, raised)
        else:
            if isinstance(outcome, NoLasso):
                is_complete = completeness.cutoff is None
                notes = [*failed_antecedents(context, claim)] if is_complete and has_bodies else []
                if vacuity is not None and not notes:
                    why = vacuity.explain(claim, dict(outcome.fair), skip_reachability=is_complete)
                    notes += [] if why is None else [VacuousPass(claim.name, why)]
                untested += notes
                outcome = completeness.verdict(outcome.fair, outcome.needs)
            yield _temporal_result(claim, outcome)


def _check_fair_refinement(
    context: LivenessContext,
    refinement: Refinement,
    completeness: Completeness,
    vacuity: VacuityCheck | None,
    untested: list[VacuousPass],
) -> PropertyResult:
    """Check that fair executions map to fair executions of the abstract spec."""
    used_fairness = set[str]()
    verdict: Verdict = completeness.verdict()
    try:
        unfair = _find_abstract_fairness_violation(context, refinement, used_fairness)
        if unfair is not None:
            instance, lasso = unfair
            violation = LivenessViolation(instance, lasso, instance.binding())
            outcome = violation.best_counterexample(context)
            verdict = replace(outcome, message=instance.describe_violation(lasso.loop))
        elif vacuity is not None and used_fairness:
            why = vacuity.explain(refinement, used_fairness)
            untested += [] if why is None else [VacuousPass(refinement.name, why)]
    except temporal_claims.PropositionError:  # already reported as an evaluation error
        verdict = Inconclusive(Reason.EVALUATION)
    return _refinement_result(refinement, verdict)


def _find_abstract_fairness_violation(
    context: LivenessContext, refinement: Refinement, used_fairness: set[str]
) -> tuple[fair_refinement.AbstractFairnessClaim, StateLasso] | None:
    """Return a fair lasso that violates the abstract fairness; see `_find_fair_lasso`."""
    constraints: list[FairnessConstraint] = []
    abstract = fair_refinement.AbstractFairness(context.system, refinement)
    for instance in abstract.claims_to_check(
        context.graph, context.finder.is_representative_binding
    ):
        constraints = constraints if len(constraints) <= _MAX_ACTIVE_CONSTRAINTS else []
        lasso = _find_fair_lasso(context, instance, constraints, used_fairness)
        if lasso is not None:
            return instance, lasso
    return None


def _refinement_result(refinement: Refinement, verdict: Verdict) -> PropertyResult:
    return PropertyResult(refinement.name, ClaimKind.REFINEMENT, verdict)


def _evaluation_error_result(
    system: TransitionSystem, reached: StateGraph, raised: temporal_claims.PropositionError
) -> PropertyResult:
    """Return the evaluation error, with a trace to where the proposition raises."""
    state_id = next(n for n in range(len(reached)) if reached.state(n) == raised.before)
    states = [reached.state(ancestor) for ancestor in reached.path(state_id)]
    if raised.after != raised.before:
        states.append(raised.after)
    verdict = Violated(trace_through(system, states), (), raised.message, raised.name)
    return PropertyResult("evaluation", ClaimKind.EVALUATION, verdict)


def _temporal_result(claim: Temporal, verdict: Verdict) -> PropertyResult:
    return PropertyResult(claim.name, ClaimKind.TEMPORAL, verdict)


def _add_fairness_analysis(
    context: LivenessContext,
    claim: Temporal,
    outcome: Violated | NoLasso,
    completeness: Completeness,
    *,
    is_advice: bool = False,
) -> Violated | NoLasso:
    """Add to a verdict the fairness that it relies on, or that would make it hold."""

    def check_under(kinds: Mapping[str, FairKind]) -> Violated | NoLasso:
        other = replace(context, fairness=context.fairness.restricted_to(kinds))
        # If a claim holds under some fairness, it has no bad prefix.
        find_prefix = completeness.cutoff is not None and isinstance(outcome, Violated)
        rechecked = _check_claim(other, claim, find_prefix=find_prefix)
        if isinstance(rechecked, LivenessViolation):
            return rechecked.counterexample(other)
        return rechecked

    if isinstance(outcome, NoLasso):
        return _minimise_fairness(outcome, check_under)
    if outcome.loop is None:
        return outcome
    module = context.system.program.module
    actions = _advisable_actions(module) if is_advice else module.actions
    suggested = _suggest_fairness(
        replace(module, actions=actions), context.fairness.kinds, check_under
    )
    if isinstance(suggested, Violated):
        branch = avoided_branch(context.system, suggested)
        loop = replace(outcome.loop, is_unfixable_by_fairness=True, avoided_branch=branch)
        return replace(outcome, loop=loop)
    loop = replace(outcome.loop, missing=suggested)
    if suggested and completeness.cutoff is Reason.CONSTRAINT:
        fairness = context.fairness.restricted_to({**context.fairness.kinds, **dict(suggested)})
        vacuity = _vacuity_check(replace(context, fairness=fairness), completeness)
        is_vacuous = vacuity is not None and vacuity.explain(claim, ()) is not None
        loop = replace(loop, is_missing_vacuous=is_vacuous)
    return replace(outcome, loop=loop)


def _check_claim(
    context: LivenessContext, claim: Temporal, *, find_prefix: bool = False
) -> LivenessViolation | Violated | NoLasso:
    """Return a violation for some binding, or else the fairness that rules out every lasso.

    With `find_prefix`, return a shortest bad prefix if no binding has a lasso. A complete graph
    does not need that: there every bad prefix extends to a fair lasso.
    """
    system, start = context.system, context.start
    shortest: Violated | None = None
    used_fairness = set[str]()
    # The constraints that one binding needed usually serve the next, which saves searches.
    constraints: list[FairnessConstraint] = []
    for arguments in context.bindings(claim):
        constraints = constraints if len(constraints) <= _MAX_ACTIVE_CONSTRAINTS else []
        instance = temporal_claims.TemporalInstance(system, claim, arguments, start)
        lasso = _find_fair_lasso(context, instance, constraints, used_fairness)
        if lasso is not None:
            return LivenessViolation(
                instance, lasso, system.to_binding(claim.parameters, arguments)
            )
        prefix = shortest_bad_prefix(context, instance) if find_prefix else None
        if prefix is not None and (shortest is None or len(prefix) < len(shortest.trace.steps)):
            binding = system.to_binding(claim.parameters, arguments)
            shortest = Violated(trace_through(system, prefix), binding)
    return shortest or NoLasso(context.fairness.kinds_by_name(used_fairness))


def _shortest_lasso(
    context: LivenessContext, claim: Temporal, best: LivenessViolation, completeness: Completeness
) -> Violated:
    """Return the shortest of the lassos of all bindings, with or without a cycle.

    The finder minimises only lassos that stutter, so the result is known to be a shortest one if
    no counterexample has a cycle, or if no cycle can be shorter.
    Cost: as for a claim that holds.
    """
    system, has_cycle = context.system, False
    for arguments in context.bindings(claim):
        instance = temporal_claims.TemporalInstance(system, claim, arguments, context.start)
        constraints: list[FairnessConstraint] = []
        lassos = [_find_fair_lasso(context, instance, constraints, set())]
        if lassos[0] is not None and lassos[0].is_stuttering:
            lassos.append(_find_fair_lasso(context, instance, constraints, set(), needs_cycle=True))
        for lasso in filter(None, lassos):
            has_cycle |= not lasso.is_stuttering
            if lasso.length < best.lasso.length:
                binding = system.to_binding(claim.parameters, arguments)
                best = LivenessViolation(instance, lasso, binding)
    # The stems are read from the product of the latest search.
    _find_fair_lasso(context, best.instance, [], set(), needs_cycle=not best.lasso.is_stuttering)
    found = best.best_counterexample(context)
    if found.loop is None or completeness.cutoff is not None:
        return found
    is_shortest = not has_cycle or best.lasso.length <= _MIN_CYCLE_STEPS
    return replace(found, loop=replace(found.loop, is_shortest=is_shortest))


def _find_fair_lasso(
    context: LivenessContext,
    instance: temporal_claims.TemporalInstance,
    constraints: list[FairnessConstraint],
    used_fairness: set[str],
    *,
    needs_cycle: bool = False,
) -> StateLasso | None:
    """Return a lasso that violates `instance` and is fair to all constraints, if any.

    `constraints` has the active constraints, and is extended as needed. The names of those that
    rule out a lasso are added to `used_fairness`.  With `needs_cycle`, the lasso must not stutter.

    Raises: `InternalError` if the reference semantics rejects the lasso.
    """
    reached, fairness = context.graph, context.fairness
    while True:
        answer = context.finder.find(instance, constraints, fairness, needs_cycle=needs_cycle)
        lasso = answer.lasso
        if lasso is None:
            used_fairness |= answer.blocking
            return None
        positions = label_lasso(lasso, LabelledStateGraph(reached, instance, fairness, constraints))
        if satisfies(instance.formula, positions) or not is_fair(
            tuple(constraint.kind for constraint in constraints), positions
        ):
            message = f"the lasso is not a fair counterexample to {instance.name}"
            raise InternalError(message)
        states = [reached.state(state) for state in lasso.states]
        violated = fairness.violated_constraints(states, lasso.loop)
        if not violated:
            return lasso
        if not set(violated).isdisjoint(constraints):
            message = f"the lasso for {instance.name} violates an active fairness constraint"
            raise InternalError(message)
        used_fairness |= {constraint.name for constraint in violated}
        similar = dict.fromkeys(fairness.with_siblings(violated))
        constraints += [sibling for sibling in similar if sibling not in constraints]


def _has_fair_run(context: LivenessContext, instance: temporal_claims.TemporalInstance) -> bool:
    """Return whether `_find_fair_lasso` would find a run, without the cost of building lassos.

    Fairness sets are added from a sample of the SCC that was found.  Any sample shows each weak
    set that the SCC violates, because that is enabled in all of its states.  A strong set that
    `constraints_if_few` does not list can be missed in a large SCC: that loses a note, never a
    verdict.
    """
    fairness = context.fairness
    listed_sets = {name: fairness.constraints_if_few(name) for name in fairness.kinds}
    constraints = [constraint for listed in listed_sets.values() for constraint in listed]
    if len(constraints) > _MAX_ACTIVE_CONSTRAINTS:
        constraints = [constraint for constraint in constraints if constraint.kind == "strong"]
    is_listed = (listed_sets[name] for name, kind in fairness.kinds.items() if kind == "strong")
    size = _WEAK_SAMPLE if all(is_listed) else _STRONG_SAMPLE
    while len(constraints) <= _MAX_ACTIVE_CONSTRAINTS:
        state_ids = context.finder.fair_states(instance, constraints, fairness, size)
        if state_ids is None:
            return False
        states = [context.graph.state(id_) for id_ in state_ids]
        new = [
            constraint
            for constraint in fairness.enabled_constraints(states)
            if constraint not in constraints and fairness.is_obligatory(constraint, states)
        ]
        if not new:
            return True
        constraints += new
    return _find_fair_lasso(context, instance, [], set()) is not None


def _vacuity_check(context: LivenessContext, completeness: Completeness) -> VacuityCheck | None:
    """Return `None` without bodies, or if a limit cut the search: a witness may lie beyond it."""
    is_cut = completeness.cutoff is Reason.CONSTRAINT
    is_limited = completeness.cutoff is not None and not is_cut
    if is_limited or not context.system.program.module.has_bodies:
        return None
    behaviours = _ExploredBehaviours(context)
    return VacuityCheck(context.system, context.fairness, behaviours, is_cut=is_cut)


class _ExploredBehaviours:
    """Implements `Behaviours` by searching the explored graph."""

    def __init__(self, context: LivenessContext) -> None:
        self._context = context

    def has_fair_witness(self, claim: Temporal, premise: int | None) -> bool:
        queries = self._witness_queries(claim, premise)
        return any(_has_fair_run(self._context, query) for query in queries)

    def witness_prefix(
        self, claim: Temporal, premise: int | None
    ) -> Sequence[InternedState] | None:
        queries = self._witness_queries(claim, premise)
        prefixes = (shortest_bad_prefix(self._context, query) for query in queries)
        return next(filter(None, prefixes), None)

    def violating_cycle(
        self, claim: Temporal | Refinement, fairness: FairnessEvaluator
    ) -> Sequence[InternedState] | None:
        context = replace(self._context, fairness=fairness)
        if isinstance(claim, Temporal):
            outcome = _check_claim(context, claim)
            lasso = None if isinstance(outcome, NoLasso | Violated) else outcome.lasso
        else:
            unfair = _find_abstract_fairness_violation(context, claim, set())
            lasso = None if unfair is None else unfair[1]
        return None if lasso is None else [*map(context.graph.state, lasso.states[lasso.loop :])]

    def _witness_queries(
        self, claim: Temporal, premise: int | None
    ) -> Iterator[temporal_claims.WitnessQuery]:
        for arguments in self._context.bindings(claim):
            yield temporal_claims.WitnessQuery(self._context.system, claim, premise, arguments)


# --- Greedily minimise the fairness that a claim needs, or that would make it hold.


@frozen
class NoLasso:
    """The explored graph has no fair counterexample; only a complete graph makes that `Holds`."""

    fair: tuple[tuple[str, FairKind], ...]
    needs: tuple[RequiredFairness, ...] = ()


FairnessCheck: TypeAlias = Callable[[Mapping[str, FairKind]], Violated | NoLasso]
"""Checks a claim under the given fairness of methods and actions."""


def _minimise_fairness(outcome: NoLasso, check: FairnessCheck) -> NoLasso:
    """Minimise the fairness that a claim needs, by dropping or weakening each in turn."""
    kept: dict[str, FairKind] = dict(outcome.fair)
    needs: dict[str, RequiredFairness] = {}
    for name, kind in outcome.fair:
        without = {other: kept[other] for other in kept if other != name}
        result = check(without)
        if isinstance(result, NoLasso):
            kept = without
            continue
        if kind == "strong":
            weakened = check({**kept, name: "weak"})
            if isinstance(weakened, NoLasso):
                kept[name] = "weak"
            else:
                result = weakened  # the cycle that only strong fairness rules out
        needs[name] = RequiredFairness(name, kept[name], result)
    return NoLasso(tuple(kept.items()), tuple(needs.values()))


def _advisable_actions(module: Module) -> tuple[Action, ...]:
    """Return the actions that are no faults, and whose fairness no `@fair` method states."""
    stated = set[str | None]()
    for method in module.fair:
        nodes = walk_with_callees(*method.function.body)
        # A method that names no action may be about any.
        stated |= {node.action for node in nodes if isinstance(node, Happened)} or {None}
    return tuple(x for x in module.actions if not x.fault and stated.isdisjoint({x.name, None}))


def _suggest_fairness(
    module: Module, declared: Mapping[str, FairKind], check: FairnessCheck
) -> tuple[tuple[str, FairKind], ...] | Violated:
    """Return minimal additional fairness under which a violated claim would hold.

    If none suffices, return a counterexample that is strongly fair to all actions. Among minimal
    choices, earlier actions are preferred.
    """
    names = [action.name for action in module.actions if declared.get(action.name) != "strong"]
    extra: dict[str, FairKind] = dict.fromkeys(names, "strong")
    if isinstance(strongest := check({**declared, **extra}), Violated):
        return strongest
    for name in reversed(names):
        without = {other: extra[other] for other in extra if other != name}
        if isinstance(check({**declared, **without}), NoLasso):
            extra = without
        elif name not in declared and isinstance(
            check({**declared, **extra, name: "weak"}), NoLasso
        ):
            extra[name] = "weak"
    return tuple(extra.items())
