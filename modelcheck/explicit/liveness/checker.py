"""LTL model checking of the explored graph, adding fairness constraints lazily.

A claim is asked for each binding: is there a fair run that breaks it?  Fairness is asked for as it
is needed.  A run that is found is fair to the sets of steps known so far; where others object to
it, they are known from then on, and the search is done again.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.cpython.domains import all_bindings
from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.explicit.cpython.temporal_claims import (
    PropositionError,
    TemporalInstance,
    WitnessQuery,
)
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.limits import STOP_EXCEPTIONS, LimitMonitor, reason_of
from modelcheck.explicit.liveness.automata.graph import StateLasso, positions_of
from modelcheck.explicit.liveness.bad_prefix import shortest_bad_prefix
from modelcheck.explicit.liveness.best_lasso import LivenessViolation
from modelcheck.explicit.liveness.fair_refinement import (
    AbstractFairness,
    AbstractFairnessClaim,
    fair_refinements,
)
from modelcheck.explicit.liveness.fair_vacuity import VacuityCheck
from modelcheck.explicit.liveness.lasso_finder import (
    LabelledStateGraph,
    LivenessContext,
    ReferenceLassoFinder,
)
from modelcheck.explicit.liveness.lasso_trace import trace_through
from modelcheck.explicit.liveness.minimal_fairness import (
    NoLasso,
    minimise_fairness,
    suggest_fairness,
)
from modelcheck.explicit.liveness.result import LivenessResult
from modelcheck.explicit.liveness.vacuity import empty_fairness_sets, failed_antecedents
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.temporal import Temporal
from modelcheck.semantics.ltl.lasso import is_fair, satisfies
from modelcheck.semantics.results.vacuity import Untested
from modelcheck.semantics.results.verdict import (
    Completeness,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    Verdict,
    Violated,
)
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.liveness.lasso_finder import LassoFinder, StateGraph
    from modelcheck.explicit.options import Options
    from modelcheck.ir.module import Module, Refinement
    from modelcheck.ir.temporal import FairKind


_MOST: Final = 40
"""How many fair sets that object for one binding are heeded for the next from the start."""

_WEAK_SAMPLE: Final = 8
_STRONG_SAMPLE: Final = 1000
"""In how many states of an SCC `_has_fair_run` looks for enabled fairness sets."""

PARTIAL_GRAPH_REASONS: Final = frozenset({Reason.CONSTRAINT, Reason.STATES, Reason.DEPTH})
"""Why a search may have missed states and still, runs are looked for in those that it has seen."""


def check_liveness(
    machine: TransitionSystem,
    reached: StateGraph,
    cut_starts: Callable[[], Sequence[InternedState]],
    options: Options,
    stopped: Reason | None,
    watch: LimitMonitor,
    finder: LassoFinder | None = None,
) -> LivenessResult:
    """Give the verdicts on the claims about whole runs that are asked for.

    Without a `finder`, runs are looked for by asking the class.  For `cut_starts`, see
    `LivenessContext`.

    Where a condition of theirs raises, there is one on `evaluation`, too.  `stopped` is why not
    all was seen, if there is a reason: what no run breaks is then inconclusive.
    Requires: the machine's run is the current one.
    """
    module, names = machine.program.module, options.properties
    claims, refinements = liveness_claims(module, names), fair_refinements(module, names)
    if not claims and not refinements:
        return LivenessResult(())
    if (stopped is not None and stopped not in PARTIAL_GRAPH_REASONS) or not (
        reached.starts or cut_starts()
    ):
        return unchecked(module, names, stopped or Reason.EVALUATION)
    completeness = Completeness(Method.EXHAUSTIVE, stopped)
    found: list[PropertyResult] = []
    untested: list[Untested] = []
    try:
        fairness = FairnessEvaluator(machine, machine.ways)
        finder = finder or ReferenceLassoFinder(machine, reached, fairness)
        looking = LivenessContext(machine, reached, fairness, finder, cut_starts)
        vacuity = _vacuity_check(looking, completeness)

        def judge() -> None:
            for each in _judged(looking, claims, options, completeness, vacuity, untested):
                is_better = bool(found) and found[-1].name == each.name
                found[len(found) - is_better :] = [each]  # at once: anything may end this
            for refinement in refinements:
                found.extend(
                    _check_fair_refinement(looking, refinement, completeness, vacuity, untested)
                )
            if claims and stopped is None:
                try:
                    untested.extend(empty_fairness_sets(looking))
                except PropositionError as raised:
                    found.append(_raising(machine, reached, raised))

        watch.bounded(judge)
    except STOP_EXCEPTIONS as end:
        left = [each for each in claims if each.name not in {known.name for known in found}]
        found += [_result(each, Inconclusive(reason_of(end))) for each in left]
        open_ = (each for each in refinements if each.name not in {known.name for known in found})
        found += [_compared(each, Inconclusive(reason_of(end))) for each in open_]
        stopped = reason_of(end)
    return LivenessResult(tuple(found), tuple(untested), cutoff=_limit(stopped))


def unchecked(module: Module, names: frozenset[str] | None, reason: Reason) -> LivenessResult:
    """Return the result of a liveness check that never started."""
    return LivenessResult(inconclusive_liveness(module, names, reason), cutoff=_limit(reason))


def _limit(reason: Reason | None) -> Reason | None:
    return None if reason in {Reason.CONSTRAINT, Reason.EVALUATION} else reason


def liveness_claims(module: Module, names: frozenset[str] | None) -> list[Temporal]:
    """Give the claims in `names` about whole runs; `None` asks for all."""
    return [each for each in module.temporal if names is None or each.name in names]


def inconclusive_liveness(
    module: Module, names: frozenset[str] | None, reason: Reason
) -> tuple[PropertyResult, ...]:
    """Say of the claims in `names` about whole runs that nothing is known, for this reason."""
    found = [_result(each, Inconclusive(reason)) for each in liveness_claims(module, names)]
    compared = fair_refinements(module, names)
    return (*found, *(_compared(each, Inconclusive(reason)) for each in compared))


def _judged(
    looking: LivenessContext,
    claims: list[Temporal],
    options: Options,
    completeness: Completeness,
    vacuity: VacuityCheck | None,
    untested: list[Untested],
) -> Iterator[PropertyResult]:
    """Give the verdicts one by one; add to `untested` what of them was not put to the test.

    After a run that breaks a claim comes the best one, in a verdict that counts instead.
    """
    for claim in claims:
        try:
            found = _judgement(looking, claim, find_prefix=completeness.cutoff is not None)
            if not isinstance(found, NoLasso | Violated):
                yield _result(claim, found.told(looking))
                found = found.best(looking)
            if options.needs_fairness:
                found = _explained(looking, claim, found, completeness)
        except PropositionError as raised:
            yield _result(claim, Inconclusive(Reason.EVALUATION))
            yield _raising(looking.machine, looking.reached, raised)
        else:
            if isinstance(found, NoLasso):
                is_complete = completeness.cutoff is None
                notes = [*failed_antecedents(looking, claim)] if is_complete else []
                if vacuity is not None and not notes:
                    why = vacuity.explain(claim, dict(found.fair), skip_reachability=is_complete)
                    notes += [] if why is None else [Untested(claim.name, why)]
                untested += notes
                found = completeness.verdict(found.fair, found.needs)
            yield _result(claim, found)


def _check_fair_refinement(
    looking: LivenessContext,
    refinement: Refinement,
    completeness: Completeness,
    vacuity: VacuityCheck | None,
    untested: list[Untested],
) -> Iterator[PropertyResult]:
    """Tell whether fair runs are fair runs of the abstract spec; a run that is not comes last."""
    looking, asking = _in_python(looking), set[str]()
    verdict: Verdict = completeness.verdict()
    try:
        unfair = _unfair_there(looking, refinement, asking)
        if unfair is not None:
            asked, run = unfair
            found = LivenessViolation(asked, run, asked.binding()).best(looking)
            verdict = replace(found, message=asked.told(run.loop))
        elif vacuity is not None and asking:
            why = vacuity.explain(refinement, asking)
            untested += [] if why is None else [Untested(refinement.name, why)]
    except PropositionError:  # which was found as an evaluation error
        verdict = Inconclusive(Reason.EVALUATION)
    yield _compared(refinement, verdict)


def _in_python(looking: LivenessContext) -> LivenessContext:
    return replace(
        looking, finder=ReferenceLassoFinder(looking.machine, looking.reached, looking.fairness)
    )


def _unfair_there(
    looking: LivenessContext, refinement: Refinement, asking: set[str]
) -> tuple[AbstractFairnessClaim, StateLasso] | None:
    """Return a fair lasso that violates the abstract fairness; `asking` as in `_fair_run`."""
    sets: list[FairnessConstraint] = []
    for asked in AbstractFairness(looking.machine, refinement).asked(looking.reached):
        run = _find_fair_lasso(looking, asked, sets, asking)
        if run is not None:
            return asked, run
    return None


def _compared(refinement: Refinement, verdict: Verdict) -> PropertyResult:
    return PropertyResult(refinement.name, ClaimKind.REFINEMENT, verdict)


def _raising(
    machine: TransitionSystem, reached: StateGraph, raised: PropositionError
) -> PropertyResult:
    """Say that there is a run to a moment at which a condition raises."""
    at = next(n for n in range(len(reached)) if reached.state(n) == raised.before)
    states = [reached.state(each) for each in reached.path(at)]
    if raised.after != raised.before:
        states.append(raised.after)
    verdict = Violated(trace_through(machine, states), (), raised.message, raised.name)
    return PropertyResult("evaluation", ClaimKind.EVALUATION, verdict)


def _result(claim: Temporal, verdict: Verdict) -> PropertyResult:
    return PropertyResult(claim.name, ClaimKind.TEMPORAL, verdict)


def _explained(
    looking: LivenessContext, claim: Temporal, found: Violated | NoLasso, completeness: Completeness
) -> Violated | NoLasso:
    """Give a verdict with the fairness that it rests on, or that it would need."""

    def judge(kinds: Mapping[str, FairKind]) -> Violated | NoLasso:
        other = replace(looking, fairness=looking.fairness.only(kinds))
        # If a claim holds under some fairness, it has no bad prefix.
        find_prefix = completeness.cutoff is not None and isinstance(found, Violated)
        again = _judgement(other, claim, find_prefix=find_prefix)
        return again if isinstance(again, NoLasso | Violated) else again.told(other)

    if isinstance(found, NoLasso):
        return minimise_fairness(found, judge)
    if found.loop is None:
        return found
    wanted = suggest_fairness(looking.machine.program.module, looking.fairness.kinds, judge)
    loop = replace(found.loop, missing=wanted or (), is_lost=wanted is None)
    if wanted and completeness.cutoff is Reason.CONSTRAINT:
        fairness = looking.fairness.only({**looking.fairness.kinds, **dict(wanted)})
        vacuity = _vacuity_check(replace(looking, fairness=fairness), completeness)
        is_vacuous = vacuity is not None and vacuity.explain(claim, ()) is not None
        loop = replace(loop, is_missing_vacuous=is_vacuous)
    return replace(found, loop=loop)


def _judgement(
    looking: LivenessContext, claim: Temporal, *, find_prefix: bool = False
) -> LivenessViolation | Violated | NoLasso:
    """Give a run that breaks the claim for some binding, or by whose fairness there is none.

    With `find_prefix`, return a shortest bad prefix if no binding has a lasso.  A complete graph
    does not need that: there every bad prefix extends to a fair lasso.
    """
    machine, start = looking.machine, looking.start
    shortest: Violated | None = None
    every, asking = all_bindings(claim.head, machine.program.classes), set[str]()
    sets: list[FairnessConstraint] = []
    for arguments in filter(looking.finder.is_needed, every):
        sets = sets if len(sets) <= _MOST else []
        asked = TemporalInstance(machine, claim, arguments, start)
        run = _find_fair_lasso(looking, asked, sets, asking)
        if run is not None:
            return LivenessViolation(asked, run, machine.binding(claim.parameters, arguments))
        prefix = shortest_bad_prefix(looking, asked) if find_prefix else None
        if prefix is not None and (shortest is None or len(prefix) < len(shortest.trace.steps)):
            binding = machine.binding(claim.parameters, arguments)
            shortest = Violated(trace_through(machine, prefix), binding)
    return shortest or NoLasso(looking.fairness.named(asking))


def _find_fair_lasso(
    looking: LivenessContext,
    asked: TemporalInstance,
    sets: list[FairnessConstraint],
    asking: set[str],
) -> StateLasso | None:
    """Give a run that breaks what is asked and is fair to all sets, if there is one.

    `sets` are those known to object to other runs; more are added.

    The names of methods and actions whose sets object to other runs are added to `asking`.
    Raises: `InternalError` if the definition says otherwise of the run.
    """
    reached, fairness = looking.reached, looking.fairness
    while True:
        answer = looking.finder.find(asked, sets, fairness)
        run = answer.run
        if run is None:
            asking |= answer.blocking
            return None
        lasso = positions_of(run, LabelledStateGraph(reached, asked, fairness, sets))
        if satisfies(asked.formula, lasso) or not is_fair(tuple(each.kind for each in sets), lasso):
            message = f"a run for {asked.name} does not show it when it is judged"
            raise InternalError(message)
        states = [reached.state(each) for each in run.states]
        objecting = fairness.objections(states, run.loop)
        if not objecting:
            return run
        if not set(objecting).isdisjoint(sets):
            message = f"a run for {asked.name} is not fair to what it was to be fair to"
            raise InternalError(message)
        asking |= {each.name for each in objecting}
        like = (other for each in objecting for other in fairness.like(each))
        sets += [each for each in dict.fromkeys(like) if each not in sets]


def _has_fair_run(looking: LivenessContext, asked: TemporalInstance) -> bool:
    """Return whether `_find_fair_lasso` would find a run, without the cost of building lassos.

    Fairness sets are added from a sample of the SCC that was found.  Any sample shows each weak
    set that the SCC violates, because that is enabled in all of its states.  A strong set that
    `FairnessEvaluator.few` does not list can be missed in a large SCC: that loses a note, never a
    verdict.
    """
    fairness = looking.fairness
    listed_sets = {name: fairness.few(name) for name in fairness.kinds}
    sets = [each for some in listed_sets.values() for each in some]
    if len(sets) > _MOST:
        sets = [each for each in sets if each.kind == "strong"]
    is_listed = (listed_sets[name] for name, kind in fairness.kinds.items() if kind == "strong")
    size = _WEAK_SAMPLE if all(is_listed) else _STRONG_SAMPLE
    while len(sets) <= _MOST:
        numbers = looking.finder.fair_states(asked, sets, fairness, size)
        if numbers is None:
            return False
        states = [looking.reached.state(each) for each in numbers]
        new = [
            each
            for each in fairness.beginning(states)
            if each not in sets
            and (each.kind == "strong" or all(fairness.is_possible(each, at) for at in states))
        ]
        if not new:
            return True
        sets += new
    return _find_fair_lasso(looking, asked, [], set()) is not None


def _vacuity_check(looking: LivenessContext, completeness: Completeness) -> VacuityCheck | None:
    """Return `None` if a limit cut the search, since a witness may lie beyond it."""
    is_cut = completeness.cutoff is Reason.CONSTRAINT
    if completeness.cutoff is not None and not is_cut:
        return None
    behaviours = _ExploredBehaviours(looking)
    return VacuityCheck(looking.machine, looking.fairness, behaviours, is_cut=is_cut)


class _ExploredBehaviours:
    """Implements `Behaviours` by searching the explored graph."""

    def __init__(self, looking: LivenessContext) -> None:
        self._looking = looking

    def has_fair_witness(self, claim: Temporal, premise: int | None) -> bool:
        queries = self._queries(claim, premise)
        return any(_has_fair_run(self._looking, each) for each in queries)

    def witness_prefix(
        self, claim: Temporal, premise: int | None
    ) -> Sequence[InternedState] | None:
        found = (shortest_bad_prefix(self._looking, each) for each in self._queries(claim, premise))
        return next(filter(None, found), None)

    def violating_cycle(
        self, claim: Temporal | Refinement, fairness: FairnessEvaluator
    ) -> Sequence[InternedState] | None:
        looking = replace(self._looking, fairness=fairness)
        if isinstance(claim, Temporal):
            found = _judgement(looking, claim)
            run = None if isinstance(found, NoLasso | Violated) else found.run
        else:
            unfair = _unfair_there(_in_python(looking), claim, set())
            run = None if unfair is None else unfair[1]
        return None if run is None else [*map(looking.reached.state, run.states[run.loop :])]

    def _queries(self, claim: Temporal, premise: int | None) -> Iterator[WitnessQuery]:
        machine, finder = self._looking.machine, self._looking.finder
        bindings = filter(finder.is_needed, all_bindings(claim.head, machine.program.classes))
        return (WitnessQuery(machine, claim, premise, each) for each in bindings)
