"""LTL model checking of the explored graph, adding fairness constraints lazily.

For each binding of a claim, we search for a violating lasso that is fair to the active constraints.
If it violates other constraints, these become active and the search is repeated.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeAlias, TypeVar

from modelcheck.engines.options import Options
from modelcheck.engines.python import temporal_claims
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.settlement import confirm_violation, keep_violations
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Happened
from modelcheck.ir.module import Action, Module, Refinement
from modelcheck.ir.temporal import FairKind, Temporal
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.limits import STOP_EXCEPTIONS, CancelledError, Deadline, stop_reason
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
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import (
    Advice,
    Completeness,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    RequiredFairness,
    Verdict,
    Violated,
)
from modelcheck.semantics.ltl import is_fair, satisfies
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

_T = TypeVar("_T")

_MAX_ACTIVE_CONSTRAINTS: Final = 40
"""The most active constraints that carry over from one binding to the next."""

_MIN_CYCLE_STEPS: Final = 2
"""The state graph has no self-loops."""

_WEAK_SAMPLE: Final = 8
_STRONG_SAMPLE: Final = 1000
"""The number of an SCC's states in which `_has_fair_run` looks for enabled constraints."""

PARTIAL_GRAPH_REASONS: Final = frozenset({Reason.CONSTRAINT, Reason.STATES, Reason.DEPTH})
"""The cutoffs after which liveness is still checked, on the partial graph."""


def leaves_usable_graph(stopped: Reason | None) -> bool:
    """Return whether a search was complete, or has left a partial graph that is checked too."""
    return stopped is None or stopped in PARTIAL_GRAPH_REASONS


def check_liveness(
    system: TransitionSystem,
    reached: StateGraph,
    cut_starts: Callable[[], Sequence[InternedState]],
    options: Options,
    stopped: Reason | None,
    deadline: Deadline,
    finder: LassoFinder | None = None,
    results: dict[str, PropertyResult] | None = None,
) -> LivenessResult:
    """Return the verdicts on the selected temporal claims and fair refinements.

    Without a `finder`, the search runs in CPython. For `cut_starts`, see `LivenessContext`. If a
    proposition raises, the result also has a verdict on `evaluation`. `stopped` is why the graph is
    partial, if it is; a claim without a counterexample is then inconclusive.  `results` receives
    each verdict at once, so that it outlasts a finder that gives up.

    Requires: the system's context is active.
    """
    module, names = system.program.module, options.properties
    claims = module.liveness_claims(names)
    refinements = module.fair_refinements(names)
    if not claims and not refinements:
        return LivenessResult(())
    if not leaves_usable_graph(stopped) or not (reached.starts or cut_starts()):
        return unchecked_liveness_result(module, names, stopped or Reason.EVALUATION)
    completeness = Completeness(Method.EXHAUSTIVE, stopped)
    results = {} if results is None else results
    untested: list[VacuousPass] = []
    try:
        fairness = FairnessEvaluator(system, system.predicates)
        finder = finder or PythonLassoFinder(system, reached, fairness)
        context = LivenessContext(system, reached, fairness, finder, cut_starts, deadline.advice)
        _LivenessCheck(context, options, completeness, deadline, results, untested).run()
    except (CancelledError, *STOP_EXCEPTIONS) as end:
        stopped = stop_reason(end)
        for claim in (*claims, *refinements):
            results.setdefault(claim.name, _result(claim, Inconclusive(stopped)))
    return LivenessResult(tuple(results.values()), tuple(untested), cutoff=_limit_cutoff(stopped))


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
        *(_result(claim, verdict) for claim in module.liveness_claims(names)),
        *(PropertyResult(claim.name, claim.kind, verdict) for claim in recoverable),
        *(_result(refinement, verdict) for refinement in refinements),
    )


class _LivenessCheck:
    """Records each verdict in `results`, and then adds advice: a simpler lasso, or vacuity."""

    def __init__(
        self,
        context: LivenessContext,
        options: Options,
        completeness: Completeness,
        deadline: Deadline,
        results: dict[str, PropertyResult],
        untested: list[VacuousPass],
    ) -> None:
        self._context, self._options, self._completeness = context, options, completeness
        self._deadline, self._results, self._untested = deadline, results, untested
        self._module = context.system.program.module
        self._vacuity = _vacuity_check(context, completeness)
        self._latest: object = None
        """What the finder has found last.  Only that lasso can be improved without a new search."""

    def run(self) -> None:
        """Check the selected claims.  Raises: `CancelledError`; one of `STOP_EXCEPTIONS`."""
        names, module = self._options.properties, self._module
        claims = module.liveness_claims(names)
        # Advice is cheapest at once, on the claim's product, but must not use up a limit that the
        # other verdicts need.
        postpones_advice = self._options.limits.bounds_resources
        fairness_sets = None if postpones_advice else self._check_fairness_sets()
        postponed: list[Callable[[], object]] = []
        for claim in (*claims, *module.fair_refinements(names)):
            self._deadline.begin_phase(f"liveness of {claim.name}")
            if (advice := self._catching_errors(claim, partial(self._decide, claim))) is None:
                continue
            if postpones_advice:
                postponed.append(partial(self._catching_errors, claim, advice))
            else:
                self._catching_errors(claim, advice)
        empty, error = fairness_sets or self._check_fairness_sets()
        if error is not None:
            self._record_error(error)
        for advice in postponed:
            advice()
        self._untested += empty

    def _check_fairness_sets(
        self,
    ) -> tuple[list[VacuousPass], temporal_claims.PropositionError | None]:
        """Find the empty fairness sets.  That is not advice, since it may find an error."""
        claims = self._module.liveness_claims(self._options.properties)
        if not (claims and self._module.fair) or self._completeness.cutoff is not None:
            return [], None
        try:
            return self._search(lambda: [*empty_fairness_sets(self._context)]), None
        except temporal_claims.PropositionError as raised:
            return [], raised

    def _search(self, work: Callable[[], _T]) -> _T:
        if self._deadline.is_interrupted():
            raise KeyboardInterrupt
        if (reason := self._deadline.advice.stopped) is not None:
            raise CancelledError(reason)  # No verdict may rest on a finder that was interrupted.
        self._latest = None
        self._latest = found = self._deadline.run_with_limits(work)
        return found

    def _record(self, claim: Temporal | Refinement, verdict: Verdict) -> None:
        self._results[claim.name] = _result(claim, verdict)

    def _catching_errors(self, claim: Temporal | Refinement, work: Callable[[], _T]) -> _T | None:
        try:
            return work()
        except temporal_claims.PropositionError as raised:
            if claim.name not in self._results or not self._results[claim.name].has_violation:
                self._record(claim, Inconclusive(Reason.EVALUATION))
            if isinstance(claim, Temporal):  # The safety search has reported a mapping's error.
                self._record_error(raised)
            return None

    def _record_error(self, raised: temporal_claims.PropositionError) -> None:
        if "evaluation" not in self._results:
            self._results["evaluation"] = self._deadline.run_past_limit(
                partial(_evaluation_error_result, self._context.system, self._context.graph, raised)
            )
            keep_violations(self._options, self._results["evaluation"])

    def _find(self, claim: Temporal | Refinement) -> LivenessViolation | Violated | NoLasso:
        return _check_claim(self._context, claim, find_prefix=self._completeness.cutoff is not None)

    def _decide(self, claim: Temporal | Refinement) -> Callable[[], None] | None:
        """Record the verdict on a claim, and return the work that may add to it."""
        found = self._search(partial(self._find, claim))
        if isinstance(found, Violated):  # a bad prefix
            self._record(claim, found)
            keep_violations(self._options, _result(claim, found))
            return None
        if isinstance(found, LivenessViolation):
            verdict = confirm_violation(
                self._deadline,
                claim.name,
                found.lasso.length,
                lambda: _with_message(found.counterexample(self._context), found),
            )
            self._record(claim, verdict)
            keep_violations(self._options, _result(claim, verdict))
            if isinstance(verdict, Inconclusive):
                raise CancelledError(verdict.reason)
            return partial(self._explain_violation, claim, found, verdict)
        fair = found.fair
        self._record(claim, self._completeness.verdict(fair if isinstance(claim, Temporal) else ()))
        if isinstance(claim, Temporal) and self._options.needs_fairness:
            check = partial(_check_under, self._context, claim, find_prefix=False)
            needed = self._search(partial(_minimise_fairness, found, check))
            fair = needed.fair
            self._record(claim, self._completeness.verdict(fair, needed.needs))
        return partial(self._explain_vacuity, claim, dict(fair))

    def _explain_violation(
        self, claim: Temporal | Refinement, found: LivenessViolation, verdict: Violated
    ) -> None:
        context, options, completeness = self._context, self._options, self._completeness
        is_latest, self._latest = self._latest is found, None

        def simplify() -> Violated:
            is_guarantee = claim.name in self._module.promises()
            if isinstance(claim, Temporal) and is_guarantee and options.picks_best_traces:
                return _shortest_lasso(context, claim, found, completeness)
            again = found if is_latest else self._find(claim)
            if not isinstance(again, LivenessViolation):
                message = f"a second search finds no lasso for {claim.name}"
                raise InternalError(message)
            return _with_message(again.best_counterexample(context), again)

        verdict = self._deadline.advise(Advice.TRACES, simplify) or verdict
        self._record(claim, verdict)
        if isinstance(claim, Temporal) and (options.needs_fairness or options.suggests_fairness):
            analyse = partial(_with_missing_fairness, context, claim, verdict, completeness)
            self._record(claim, self._search(lambda: analyse(is_advice=not options.needs_fairness)))

    def _explain_vacuity(self, claim: Temporal | Refinement, fair: Mapping[str, FairKind]) -> None:
        if (vacuity := self._vacuity) is None or not (fair or isinstance(claim, Temporal)):
            return
        self._latest, is_complete = None, self._completeness.cutoff is None

        def explain() -> list[VacuousPass]:
            notes: list[VacuousPass] = []
            if is_complete and isinstance(claim, Temporal):
                notes += failed_antecedents(self._context, claim)
            why = None if notes else vacuity.explain(claim, fair, skip_reachability=is_complete)
            return notes if why is None else [VacuousPass(claim.name, why)]

        self._untested += self._deadline.advise(Advice.VACUITY, explain) or ()


def _with_message(verdict: Violated, found: LivenessViolation) -> Violated:
    """Add the abstract fairness that a lasso violates, if it is a refinement's."""
    if not isinstance(found.instance, fair_refinement.AbstractFairnessClaim):
        return verdict
    return replace(verdict, message=found.instance.describe_violation(found.lasso.loop))


def _check_abstract_fairness(
    context: LivenessContext, refinement: Refinement
) -> LivenessViolation | NoLasso:
    """Return a lasso that violates the abstract fairness, or the fairness that rules all out."""
    used_fairness = set[str]()
    constraints: list[FairnessConstraint] = []
    abstract = fair_refinement.AbstractFairness(context.system, refinement)
    for instance in abstract.claims_to_check(
        context.graph, context.finder.is_representative_binding
    ):
        constraints = constraints if len(constraints) <= _MAX_ACTIVE_CONSTRAINTS else []
        lasso = _find_fair_lasso(context, instance, constraints, used_fairness)
        if lasso is not None:
            return LivenessViolation(instance, lasso, instance.binding())
    return NoLasso(context.fairness.kinds_by_name(used_fairness))


def _evaluation_error_result(
    system: TransitionSystem, reached: StateGraph, raised: temporal_claims.PropositionError
) -> PropertyResult:
    """Return the evaluation error, with a trace to where the proposition raises."""
    state_id = next(n for n in range(len(reached)) if reached.state(n) == raised.before)
    states = [reached.state(ancestor) for ancestor in reached.path(state_id)]
    if raised.after != raised.before:
        states.append(raised.after)
    verdict = raised.violation(trace_through(system, states))
    return PropertyResult("evaluation", ClaimKind.EVALUATION, verdict)


def _result(claim: Temporal | Refinement, verdict: Verdict) -> PropertyResult:
    kind = ClaimKind.TEMPORAL if isinstance(claim, Temporal) else ClaimKind.REFINEMENT
    return PropertyResult(claim.name, kind, verdict)


def _check_under(
    context: LivenessContext, claim: Temporal, kinds: Mapping[str, FairKind], *, find_prefix: bool
) -> Violated | NoLasso:
    """Check a claim under other fairness.  One that holds under any has no bad prefix."""
    other = replace(context, fairness=context.fairness.restricted_to(kinds))
    found = _check_claim(other, claim, find_prefix=find_prefix)
    return found.counterexample(other) if isinstance(found, LivenessViolation) else found


def _with_missing_fairness(
    context: LivenessContext,
    claim: Temporal,
    outcome: Violated,
    completeness: Completeness,
    *,
    is_advice: bool,
) -> Violated:
    """Add to a lasso the fairness under which its claim would hold."""
    if outcome.loop is None:
        return outcome
    check_under = partial(_check_under, context, claim, find_prefix=completeness.cutoff is not None)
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
    context: LivenessContext, claim: Temporal | Refinement, *, find_prefix: bool = False
) -> LivenessViolation | Violated | NoLasso:
    """Return a violation for some binding, or else the fairness that rules out every lasso.

    With `find_prefix`, return a shortest bad prefix if no binding has a lasso. A complete graph
    does not need that: there every bad prefix extends to a fair lasso.
    """
    if isinstance(claim, Refinement):
        return _check_abstract_fairness(context, claim)
    system = context.system
    shortest: Violated | None = None
    used_fairness = set[str]()
    # The constraints that one binding needed usually serve the next, which saves searches.
    constraints: list[FairnessConstraint] = []
    for instance in context.instances(claim):
        constraints = constraints if len(constraints) <= _MAX_ACTIVE_CONSTRAINTS else []
        lasso = _find_fair_lasso(context, instance, constraints, used_fairness)
        if lasso is not None:
            binding = system.to_binding(claim.parameters, instance.arguments)
            return LivenessViolation(instance, lasso, binding)
        prefix = shortest_bad_prefix(context, instance) if find_prefix else None
        if prefix is not None and (shortest is None or len(prefix) < len(shortest.trace.steps)):
            binding = system.to_binding(claim.parameters, instance.arguments)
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
    for instance in context.instances(claim):
        constraints: list[FairnessConstraint] = []
        lassos = [_find_fair_lasso(context, instance, constraints, set())]
        if lassos[0] is not None and lassos[0].is_stuttering:
            lassos.append(_find_fair_lasso(context, instance, constraints, set(), needs_cycle=True))
        for lasso in filter(None, lassos):
            has_cycle |= not lasso.is_stuttering
            if lasso.length < best.lasso.length:
                binding = system.to_binding(claim.parameters, instance.arguments)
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
    context.count_pass()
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
    context.count_pass()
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
        outcome = _check_claim(replace(self._context, fairness=fairness), claim)
        if not isinstance(outcome, LivenessViolation):
            return None
        lasso = outcome.lasso
        return [*map(self._context.graph.state, lasso.states[lasso.loop :])]

    def _witness_queries(
        self, claim: Temporal, premise: int | None
    ) -> Iterator[temporal_claims.TemporalInstance]:
        context = self._context
        for arguments in context.bindings(claim):
            query = temporal_claims.WitnessQuery(context.system, claim, premise, arguments)
            yield from context.finder.split(query)


# --- Greedily minimise the fairness that a claim needs, or that would make it hold.


@frozen
class NoLasso:
    """The explored graph has no fair counterexample; only a complete graph makes that `Holds`."""

    fair: tuple[tuple[str, FairKind], ...]
    needs: tuple[RequiredFairness, ...] = ()


FairnessCheck: TypeAlias = Callable[[Mapping[str, FairKind]], Violated | NoLasso]
"""Checks a claim under the given fairness of methods and actions."""


def _without(kinds: Mapping[str, FairKind], name: str) -> dict[str, FairKind]:
    return {other: kind for other, kind in kinds.items() if other != name}


def _minimise_fairness(outcome: NoLasso, check: FairnessCheck) -> NoLasso:
    """Minimise the fairness that a claim needs, by dropping or weakening each in turn."""
    kept: dict[str, FairKind] = dict(outcome.fair)
    needs: dict[str, RequiredFairness] = {}
    for name, kind in outcome.fair:
        without = _without(kept, name)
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
        without = _without(extra, name)
        if isinstance(check({**declared, **without}), NoLasso):
            extra = without
        elif name not in declared and isinstance(
            check({**declared, **extra, name: "weak"}), NoLasso
        ):
            extra[name] = "weak"
    return tuple(extra.items())
