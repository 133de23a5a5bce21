"""Random simulation: seeded uniform random walks that check claims along the way."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import islice
from random import Random
from typing import Final, Protocol, TypeAlias

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.claims import check_assumptions
from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import (
    INIT_ACTION,
    StepError,
    Transition,
    TransitionSystem,
)
from modelcheck.explicit.cpython.value_conversion import PyObject
from modelcheck.explicit.engines.reference import empty_result, explore
from modelcheck.explicit.hits import Hit, HitLog, LocatedHit
from modelcheck.explicit.limits import (
    STOP_EXCEPTIONS,
    LimitMonitor,
    Observer,
    Progress,
    reason_of,
)
from modelcheck.explicit.liveness.checker import inconclusive_liveness
from modelcheck.explicit.options import Options
from modelcheck.explicit.traces.shrinker import Shrinker
from modelcheck.explicit.traces.validation import complete_by_replay
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import (
    NO_LIMITS,
    ActionCount,
    Limits,
    Method,
    Reason,
    Result,
    Statistics,
    Violated,
)
from modelcheck.semantics.trace import Trace

_SHORTCUT_STATE_LIMIT: Final = 1000
"""Among how many states shorter runs are looked for."""

Successor: TypeAlias = tuple[int, Hashable | None]
"""The action of a step, and the state that it leads to; `None` where it does not complete."""


@dataclass(frozen=True, slots=True)
class SimulationOptions:
    """How many runs, each of at most how many steps, from which seed.

    `properties` names the claims and covers that are asked for; `None` asks for all.  Of the
    limits, depth and states do not apply.
    """

    runs: int
    max_length: int
    seed: int
    limits: Limits = NO_LIMITS
    properties: frozenset[str] | None = None


class Stepper(Protocol):
    """Takes the steps of runs, and tells what they show.  States are whatever tells them apart."""

    @property
    def engine(self) -> str:
        """Which engine it is."""
        ...

    def starts(self) -> Sequence[Successor]:
        """Give the outcomes of `@init`, in order."""
        ...

    def steps(self, state: Hashable, /) -> Sequence[Successor]:
        """Give every step from a state, in order."""
        ...

    def look(self, before: Hashable | None, after: Hashable, /) -> tuple[Sequence[Hit], bool]:
        """Give what a step and its state show, and whether that is outside of a constraint.

        Of an initial state, `before` is `None`.  The hits may lack their bindings.
        """
        ...

    def stuck(self, state: Hashable, /) -> Sequence[Hit]:
        """Give what a state shows by having no step."""
        ...


class ReferenceStepper:
    """Runs the class: see `Stepper`."""

    engine = "python"

    def __init__(self, machine: TransitionSystem, names: frozenset[str] | None) -> None:
        """Prepare to ask the claims in `names`, all if it is `None`."""
        self._machine = machine
        self._judge = ClaimEvaluator(machine, names)

    def starts(self) -> Sequence[Successor]:
        """Give the outcomes of `@init`."""
        return [_way(each) for each in self._machine.initial()]

    def steps(self, state: PyObject, /) -> Sequence[Successor]:
        """Give every step from a state."""
        return [_way(each) for each in self._machine.steps(state)]

    def look(self, before: PyObject, after: PyObject, /) -> tuple[Sequence[Hit], bool]:
        """Give what a step and its state show."""
        judge, hits = self._judge, list[Hit]()
        if before is None:
            hits += judge.of_start(after)
        elif judge.looks_at_steps:
            hits += judge.of_step(before, after)
        raised = judge.outside(after)[1]
        return hits + raised + judge.of_state(after), judge.leaves(before, after)

    def stuck(self, state: PyObject, /) -> Sequence[Hit]:
        """Give what a state shows by having no step."""
        return self._judge.of_stuck(state)


def _way(taken: Transition) -> Successor:
    place, _, _, after = taken
    return place, None if isinstance(after, StepError) else after


def simulate(
    program: Program,
    options: SimulationOptions,
    observer: Observer | None = None,
    walking: Callable[[TransitionSystem], Stepper] | None = None,
) -> Result:
    """Take random runs: each step is drawn evenly among all that lead to another state.

    A run ends after `max_length` steps, where there is no such step, outside of a constraint, and
    where it violates a claim.  Of each claim and cover the shortest run is given, made shorter
    where that can be, and replayed; a claim that no run violates is inconclusive.  The figures
    count what was drawn: distinct states, steps and initial states, and the longest run's length.
    Steps are taken by the class, or by what `walking` makes, which gives the same result.
    Raises: `InternalError` if a run, replayed, does not show what it should.
    Cost: time in steps times the steps that each state has.
    """
    watch = LimitMonitor(options.limits, observer)
    try:
        machine = watch.bounded(lambda: TransitionSystem(program))
        with use_context(machine.run):
            making = walking or partial(ReferenceStepper, names=options.properties)
            simulation = _Simulation(
                machine, watch.bounded(lambda: making(machine)), options, watch
            )
            return simulation.result(simulation.run())
    except STOP_EXCEPTIONS as end:
        asked = Options(options.limits, properties=options.properties)
        found = empty_result(program, asked, reason_of(end))
        return replace(found, method=Method.SIMULATION)


class _Simulation:
    """The runs taken so far; a run is known by the place of each of its steps among all."""

    def __init__(
        self,
        machine: TransitionSystem,
        walking: Stepper,
        options: SimulationOptions,
        watch: LimitMonitor,
    ) -> None:
        self.machine = machine
        self._walking = walking
        self._options = options
        self._watch = watch
        self._random = Random(options.seed)  # noqa: S311  # to be repeatable, not secret
        self._findings: HitLog[tuple[int, ...]] = HitLog()
        self._shorter: dict[tuple[ClaimKind, str], tuple[Trace, Hit]] = {}
        self._seen: set[Hashable] = set()
        self._lengths: Counter[int] = Counter()
        self._taken = [0] * len(machine.program.module.actions)
        self._drawn = 0

    def run(self) -> Reason:
        """Take all runs; give the reason why nothing more is known."""
        try:
            return self._watch.bounded(self._all)
        except STOP_EXCEPTIONS as end:
            return reason_of(end)

    def _all(self) -> Reason:
        initial = list(enumerate(self._walking.starts()))
        for _ in range(self._options.runs):
            reason = self._one(initial)
            if reason is not None:
                return reason
        return Reason.SIMULATION

    def _one(self, initial: list[tuple[int, Successor]]) -> Reason | None:
        """Take one run; give the reason to take no more, if there is one."""
        run: list[int] = []
        ways, before = initial, None
        while ways:
            place, way = self._random.choice(ways)
            run.append(place)
            after = self._enter(run, before, way)
            if after is None or len(run) > self._options.max_length:
                break
            steps = self._walking.steps(after)
            if not steps:
                self._note(self._walking.stuck(after), run)
            ways = [each for each in enumerate(steps) if each[1][1] != after]
            before = after
            reason = self._watch.reached(self._progress)
            if reason is not None:
                return reason
        self._lengths[len(run) - 1] += 1
        return None

    def _enter(self, run: list[int], before: Hashable | None, way: Successor) -> Hashable | None:
        """Look at the last step of the run; give its state if the run goes on from there."""
        action, after = way
        if after is None:
            self._note([Hit("evaluation", ClaimKind.EVALUATION)], run)
            return None
        self._drawn += 1
        self._seen.add(after)
        if action != INIT_ACTION:
            self._taken[action] += 1
        hits, is_outside = self._walking.look(before, after)
        self._note(hits, run)
        goes_on = not is_outside and not any(each.kind.has_counterexamples for each in hits)
        return after if goes_on else None

    def _note(self, hits: Sequence[Hit], run: list[int]) -> None:
        for hit in hits:
            self._findings.add(hit, len(run) - 1, tuple(run))

    def _progress(self, seconds: float) -> Progress:
        longest = max(self._lengths, default=0)
        return Progress(len(self._seen), self._drawn, 0, longest, seconds)

    def _shorten(self) -> None:
        """Look for shorter runs to what was found: among the first states, or by leaving out."""
        found = self._findings.by_name
        program = self.machine.program
        raisers = {each.hit.raiser for each in found.values() if each.hit.raiser is not None}
        names = frozenset(name for _, name in found) | raisers
        nearby = Options(Limits(states=_SHORTCUT_STATE_LIMIT), keep_going=True, properties=names)
        result = explore(program, nearby)
        for each in result.properties:
            if isinstance(each.verdict, Violated):
                # What raises there first may be something else.
                hit = Hit(each.name, each.kind, raiser=each.verdict.raiser)
                self._shorter[each.kind, each.name] = each.verdict.trace, hit
        for each in result.covers:
            if each.witness is not None:
                hit = Hit(each.name, ClaimKind.COVER)
                self._shorter[ClaimKind.COVER, each.name] = each.witness, hit
        shortener = Shrinker(self.machine)
        for key, finding in found.items():
            known = self._shorter.get(key)
            if known is None or known[0].depth > finding.depth:
                run = shortener.shortened(self._run(finding.where), finding.hit)
                self._shorter[key] = Trace(tuple(map(self.machine.step, run))), finding.hit

    def result(self, stopped: Reason) -> Result:
        """Give what is known, with every run replayed; where that takes too long, the figures."""
        if self._findings.by_name:
            with suppress(*STOP_EXCEPTIONS):  # the runs are shown as they were taken
                self._watch.bounded(self._shorten)
        try:
            return self._watch.telling(lambda: self._result(self._findings, stopped))
        except STOP_EXCEPTIONS as end:
            return self._result(HitLog(), reason_of(end))

    def _result(self, findings: HitLog[tuple[int, ...]], stopped: Reason) -> Result:
        module, names = self.machine.program.module, self._options.properties
        counts = zip(module.actions, self._taken, strict=True)
        longest = max(self._lengths, default=0)
        return Result(
            method=Method.SIMULATION,
            figures=Statistics(len(self._seen), self._drawn, longest),
            complete=False,
            stopped=stopped,
            properties=(
                *findings.properties(module, names, stopped, self._shown),
                *inconclusive_liveness(module, names, stopped),
            ),
            covers=findings.covers(module, names, self._shown),
            actions=tuple(ActionCount(each.name, taken) for each, taken in counts),
            assumptions=check_assumptions(self.machine.program),
            engine=self._walking.engine,
            lengths=tuple(sorted(self._lengths.items())),
        )

    def _shown(self, finding: LocatedHit[tuple[int, ...]]) -> tuple[Trace, Hit]:
        shown = self._shorter.get((finding.hit.kind, finding.hit.name))
        if shown is None:
            run = Trace(tuple(map(self.machine.step, self._run(finding.where))))
            shown = run, finding.hit
        return complete_by_replay(self.machine.program, *shown)

    def _run(self, places: tuple[int, ...]) -> tuple[Transition, ...]:
        """Take the steps of a run again."""
        run: list[Transition] = []
        for place in places:
            before = run[-1][3] if run else None
            if isinstance(before, StepError):
                break
            ways = self.machine.initial() if before is None else self.machine.steps(before)
            run.append(next(islice(ways, place, None)))
        return tuple(run)
