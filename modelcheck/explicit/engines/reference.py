"""The reference engine: sequential BFS that executes the spec's class in CPython.

Levels are visited one by one, states in the order in which they were found: the same
program gives the same result, and the first violation found of a claim is a shortest one.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TypeAlias

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.claims import bound_claims, check_assumptions
from modelcheck.explicit.cpython.clause_coverage import ClauseCoverage
from modelcheck.explicit.cpython.execution import InternedState, use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import (
    INIT_ACTION,
    StepError,
    Transition,
    TransitionSystem,
)
from modelcheck.explicit.hits import Hit, HitLog, LocatedHit
from modelcheck.explicit.limits import (
    STOP_EXCEPTIONS,
    LimitMonitor,
    Observer,
    Progress,
    reason_of,
)
from modelcheck.explicit.liveness.checker import check_liveness
from modelcheck.explicit.liveness.result import LivenessResult, merge_results
from modelcheck.explicit.liveness.state_graph import ReferenceStateGraph
from modelcheck.explicit.options import Options
from modelcheck.explicit.traces.shortest import (
    ReferencePathOracle,
    best_shown,
    memoised_successors,
    targets,
)
from modelcheck.explicit.traces.validation import validate_trace
from modelcheck.explicit.vacuity.diagnostics import hidden_deadlock_diagnostic, vacuity_diagnostics
from modelcheck.explicit.vacuity.hidden_deadlock import (
    CYCLE_SEARCH_LIMIT,
    HiddenDeadlockDetector,
    has_cycle,
    masking_actions,
    may_be_hidden,
)
from modelcheck.explicit.vacuity.unused_ghosts import wasteful_ghosts
from modelcheck.ir.claims import ClaimKind
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.semantics.results.vacuity import Untested
from modelcheck.semantics.results.verdict import (
    ActionCount,
    Method,
    PropertyResult,
    Reason,
    Result,
    Statistics,
)
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.diagnostic import InternalError


class _Stop(Exception):  # ends the search, and is not an error
    """The search cannot go on, for this reason."""

    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


_HitLocation: TypeAlias = tuple[int, Transition | None]
"""A stored state by its number, or a step from it; `INIT_ACTION` for what `@init` did."""


def _is_terminal_hit(where: _HitLocation) -> bool:
    """Tell whether something was found because a state has no step."""
    return where[1] is None


def explore(
    program: Program, options: Options | None = None, observer: Observer | None = None
) -> Result:
    """Visit the reachable states of `program`, and say what is known of its claims.

    Every violation and witness is a shortest one, and has been replayed.  Ctrl-C ends the
    search as a limit does.  Assumptions are reported; whether to explore where one is false
    is the caller's to decide.
    Raises: `InternalError` if a run, replayed, does not show what it should.
    Cost: time in generated states, memory in distinct states.
    """
    chosen = options or Options()
    watch = LimitMonitor(chosen.limits, observer)
    try:
        search = watch.bounded(lambda: _Search(program, chosen, watch))
    except STOP_EXCEPTIONS as end:
        return empty_result(program, chosen, reason_of(end))
    with use_context(search.machine.run):
        stopped = search.run()
        return search.result(stopped, search.runs(stopped))


def empty_result(program: Program, options: Options, reason: Reason) -> Result:
    """Give the result of a search that ended for `reason` before its first state."""
    module, names = program.module, options.properties
    findings: HitLog[_HitLocation] = HitLog()
    return Result(
        method=Method.EXHAUSTIVE,
        figures=Statistics(0, 0, 0),
        complete=False,
        stopped=reason,
        properties=findings.properties(module, names, reason, _no_trace),
        covers=findings.covers(module, names, _no_trace),
        actions=tuple(ActionCount(each.name, 0) for each in module.actions),
        assumptions=check_assumptions(program),
    )


def _no_trace(_: LocatedHit[_HitLocation]) -> tuple[Trace, Hit]:
    message = "something was found before there was a state"
    raise InternalError(message)


class _Search:
    """The states found so far, how each was reached first, and what was found in them."""

    def __init__(self, program: Program, options: Options, watch: LimitMonitor) -> None:
        self.program = program
        self.machine = TransitionSystem(program)
        self._options = options
        self._watch = watch
        self._judge = ClaimEvaluator(self.machine, options.properties)
        marks, state = instrument_claims(program.module), self.machine.instances.state
        self._asking = ClauseCoverage(program.module, marks, options.properties, state)
        self._unseen = bound_claims(program, ClaimKind.FINAL)
        """The `@final` methods that were true of no state yet."""
        self._resting: HiddenDeadlockDetector[InternedState] = HiddenDeadlockDetector(
            masking_actions(program.module), has_finals=self._judge.has_finals
        )
        self._findings: HitLog[_HitLocation] = HitLog()
        self._index: dict[InternedState, int] = {}
        self._states: list[InternedState] = []
        self._parents: list[int] = []
        self._initial: list[InternedState] = []
        self._outside: set[InternedState] = set()
        self._cut: set[InternedState] = set()
        """What steps lead to that a constraint leaves out: reached otherwise, it is explored."""
        self._generated = 0
        self._taken = [0] * len(program.module.actions)
        self._depth = 0
        """Of the states that are being found."""
        self._expanded = 0
        self._begins: list[int] = []
        """Where each level begins, as far as all states before it were expanded."""
        self._best: dict[tuple[ClaimKind, str], tuple[Trace, Hit]] = {}

    def run(self) -> Reason | None:
        """Visit level after level; give the reason why not all was seen, if there is one."""
        try:
            return self._watch.bounded(self._levels)
        except _Stop as stop:
            return stop.reason
        except STOP_EXCEPTIONS as end:
            return reason_of(end)

    def _levels(self) -> Reason | None:
        for taken in self.machine.initial():
            self._follow(INIT_ACTION, taken)
            self._look_up()
        most = self._options.limits.depth
        while self._expanded < len(self._states):
            self._begins.append(self._expanded)
            if self._findings.any_violation and not self._options.keep_going:
                return Reason.STOPPED
            if self._depth == most:
                return Reason.DEPTH
            self._depth += 1
            for at in range(self._expanded, len(self._states)):
                self._expand(at)
                self._expanded += 1
                self._look_up()
        self._begins.append(self._expanded)
        if self._outside or self._cut:
            return Reason.CONSTRAINT
        self._asking.finish(self._states)
        return None

    def _expand(self, at: int) -> None:
        packed, judge = self._states[at], self._judge
        ways: list[tuple[int, InternedState]] = []
        is_stuck = True
        seen: set[InternedState] = set()
        for taken in self.machine.steps(packed):
            is_stuck = False
            after = taken[3]
            looks = judge.looks_at_steps or self._asking.looks_at_steps
            if looks and not isinstance(after, StepError) and after not in seen:
                seen.add(after)
                self._note(judge.of_step(packed, after), at, taken)
                self._ask_step(packed, after)
            if not isinstance(after, StepError):
                ways.append((taken[0], after))
            self._follow(at, taken)
            self._look_up()
        if ways:
            self._resting.look(packed, ways, lambda: judge.is_final(packed))
        if is_stuck:
            self._note(judge.of_stuck(packed), at, None)

    def _follow(self, at: int, taken: Transition) -> None:
        """Count the step from state `at`, and look at what it leads to, if that is new."""
        place, _, _, after = taken
        if isinstance(after, StepError):
            self._note([Hit("evaluation", ClaimKind.EVALUATION, (), after.message)], at, taken)
            return
        self._generated += 1
        if place != INIT_ACTION:
            self._taken[place] += 1
        is_cut = at != INIT_ACTION and self._judge.cuts(self._states[at], after)
        if after in self._cut if is_cut else after in self._index or after in self._outside:
            return
        is_outside, hits = self._judge.outside(after)
        if is_cut:
            self._cut.add(after)
        elif is_outside:
            self._outside.add(after)
        elif len(self._states) == self._options.limits.states:
            raise _Stop(Reason.STATES)
        else:
            self._parents.append(at)
            self._index[after] = len(self._states)
            self._states.append(after)
        if at == INIT_ACTION:
            self._initial.append(after)
        hits = hits + self._judge.of_state(after)
        self._ask_final(after)
        self._note(hits + self._judge.of_start(after) if at == INIT_ACTION else hits, at, taken)

    def _ask_final(self, packed: InternedState) -> None:
        """See whether a state is final, as long as none was."""
        if self._unseen:
            view = self.machine.instances.over(packed)
            self._unseen = [each for each in self._unseen if not each.is_true_in(view)]

    def _ask_step(self, before: InternedState, after: InternedState) -> None:
        if self._asking.looks_at_steps:
            self._asking.look(after, before)

    def _note(self, hits: list[Hit], at: int, taken: Transition | None) -> None:
        for hit in hits:
            depth = self._depth if taken is not None else self._depth - 1
            self._findings.add(hit, depth, (at, taken))
            if hit.kind is ClaimKind.COVER:
                self._judge.drop(hit.name)

    def _look_up(self) -> None:
        """End the search if its time or memory is used up; tell the observer how far it is."""
        reason = self._watch.reached(self._progress)
        if reason is not None:
            raise _Stop(reason)

    def _progress(self, seconds: float) -> Progress:
        states = len(self._states)
        return Progress(states, self._generated, states - self._expanded, self._depth, seconds)

    def runs(self, stopped: Reason | None) -> LivenessResult:
        """Give what is known of the claims about whole runs."""
        # Runs stay among the states of which all steps are known.
        parents = self._parents[: self._expanded]
        starts = [at for at, parent in enumerate(parents) if parent == INIT_ACTION]
        numbers = {each: at for each, at in self._index.items() if at < self._expanded}
        reached = ReferenceStateGraph(
            self._states, numbers, starts, self._path, self.machine.ways, self._judge.cuts
        )
        cut = [each for each in self._initial if each not in numbers]
        return check_liveness(
            self.machine, reached, lambda: cut, self._options, stopped, self._watch
        )

    def result(self, stopped: Reason | None, runs: LivenessResult) -> Result:
        """Give what is known, with every run replayed, and of whole `runs`.

        Whatever ends that leaves the figures: nothing is then said of any claim.
        """
        if self._options.is_read:
            with suppress(*STOP_EXCEPTIONS):  # the runs that were found first are as short
                self._watch.bounded(self._choose)
        try:
            found = self._watch.telling(lambda: self._result(self._findings, stopped))
        except STOP_EXCEPTIONS as end:
            found = self._result(HitLog(), reason_of(end))
        return merge_results(found, runs)

    def _result(self, findings: HitLog[_HitLocation], stopped: Reason | None) -> Result:
        module, names = self.program.module, self._options.properties
        # Of no state at all, nothing holds: what `evaluation` then shows is why.
        otherwise = stopped if self._states else stopped or Reason.EVALUATION
        counts = zip(module.actions, self._taken, strict=True)
        properties = findings.properties(module, names, otherwise, self._shown)
        return Result(
            method=Method.EXHAUSTIVE,
            figures=Statistics(len(self._states), self._generated, self._farthest()),
            complete=stopped is None,
            stopped=stopped,
            properties=properties,
            covers=findings.covers(module, names, self._shown),
            actions=tuple(ActionCount(each.name, taken) for each, taken in counts),
            assumptions=check_assumptions(self.program),
            matched=self._judge.matched(),
            outside=len(self._outside) + len(self._cut),
            untested=self._untested(properties) if stopped is None else (),
            unread=wasteful_ghosts(module, lambda: self._states),
        )

    def _untested(self, properties: tuple[PropertyResult, ...]) -> tuple[Untested, ...]:
        asking, finals = self._asking, [each.name for each in self._unseen]
        found = vacuity_diagnostics(
            self.program.module, asking.marks, asking.unasked, finals, properties
        )
        return found + self._hidden(properties)

    def _hidden(self, properties: tuple[PropertyResult, ...]) -> tuple[Untested, ...]:
        """Give the first deadlock that is hidden, if they are asked for and none was found."""
        if not may_be_hidden(properties, self._options.properties):
            return ()
        is_reached = len(self._unseen) < len(self.program.module.of_kind(ClaimKind.FINAL))
        if not is_reached and self._resting.is_all_always:
            return ()
        resting = self._resting.found(self._judge.is_final)
        if not resting or not (self._judge.has_finals or self._goes_on()):
            return ()
        at = min(self._index[each] for each in resting)
        left = [place for place, _, _, _ in self.machine.steps(self._states[at])]
        return (hidden_deadlock_diagnostic(self.machine, self._run(at), left),)

    def _goes_on(self) -> bool:
        """Tell whether there is no end to what is not always possible."""
        return has_cycle(
            {
                packed: {
                    after
                    for action, _, _, after in self.machine.steps(packed)
                    if not isinstance(after, StepError)
                    and self._resting.is_other(action, packed, after)
                }
                for packed in self._states[:CYCLE_SEARCH_LIMIT]
            }
        )

    def _choose(self) -> None:
        """Look for the best of the shortest runs to what was found."""
        if not self._findings.looked_at(self._options):
            return

        steps_of = memoised_successors(self.machine)
        ends = [*self._begins[1:], len(self._states)]
        levels = [self._states[a:b] for a, b in zip(self._begins, ends, strict=False)]
        for each in targets(self.machine, self._findings, self._options, _is_terminal_hit):
            if len(self._begins) > each.depth + each.is_over:
                nearing = ReferencePathOracle(self.machine, steps_of, each, levels)
                best = best_shown(self.machine, each, nearing)
                if best is not None:
                    self._best[each.key] = best

    def _path(self, at: int) -> list[int]:
        """Give the states by which state `at` was reached first, the initial one first."""
        path: list[int] = []
        while at != INIT_ACTION:
            path.append(at)
            at = self._parents[at]
        return path[::-1]

    def _farthest(self) -> int:
        return len(self._path(len(self._states) - 1)) - 1 if self._states else 0

    def _shown(self, finding: LocatedHit[_HitLocation]) -> tuple[Trace, Hit]:
        best = self._best.get((finding.hit.kind, finding.hit.name))
        if best is not None:
            return validate_trace(self.program, *best)
        at, last = finding.where
        steps: list[Step] = list(map(self.machine.step, self._run(at)))
        if last is not None:
            steps.append(self.machine.step(last))
        return validate_trace(self.program, Trace(tuple(steps)), finding.hit)

    def _run(self, at: int) -> Iterator[Transition]:
        """Give the steps by which state `at` was reached first."""
        before: InternedState | None = None
        for packed in (self._states[each] for each in self._path(at)):
            ways = self.machine.initial() if before is None else self.machine.steps(before)
            taken = next((each for each in ways if each[3] == packed), None)
            if taken is None:
                message = "a state was not reached again from the one before it"
                raise InternalError(message)
            yield taken
            before = packed
