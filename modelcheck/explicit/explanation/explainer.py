"""Explain a counterexample: its minimal subtrace and its point of no return."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.explanation.delta_debugging import Subtrace, TraceReducer
from modelcheck.explicit.explanation.oracles import (
    LivenessOracle,
    OfPrefixes,
    Oracle,
    SafetyOracle,
)
from modelcheck.explicit.explanation.point_of_no_return import (
    PointOfNoReturn,
    ViabilityUnknown,
    find_point_of_no_return,
    find_with_alternatives,
)
from modelcheck.explicit.limits import STOP_EXCEPTIONS, LimitMonitor, reason_of
from modelcheck.ir.temporal import Temporal
from modelcheck.semantics.results.trace_analysis import NecessaryStep, TraceAnalysis
from modelcheck.semantics.results.trace_analysis import PointOfNoReturn as Lost
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.program import Program
    from modelcheck.semantics.results.verdict import Limits, PropertyResult, Reason, Violated
    from modelcheck.semantics.trace import Binding


DEFAULT_STATE_LIMIT: Final = 5000
"""The number of states that an explanation may visit, unless a limit is given."""


def explain(
    program: Program, trace: Trace, name: str, binding: Binding, loop: int | None, limits: Limits
) -> TraceAnalysis | None:
    """Explain how a trace violates the claim, or reaches the cover, `name`; else `None`.

    `binding` and `loop` apply to temporal claims. The depth limit is ignored.

    Requires: the trace replays in CPython.
    """
    machine, monitor = TransitionSystem(program), LimitMonitor(limits, None)
    max_states = DEFAULT_STATE_LIMIT if limits.states is None else limits.states
    with use_context(machine.run):
        oracle = _make_oracle(machine, name, binding, max_states, is_endless=loop is not None)
        reducer = TraceReducer(machine, trace, loop)
        subtrace = oracle.shown(reducer.whole())
        if subtrace is None:
            return None
        work = _PartialExplanation(subtrace)
        stopped: Reason | None = None
        try:
            monitor.bounded(lambda: work.do(machine, reducer, oracle))
        except STOP_EXCEPTIONS as end:
            stopped = reason_of(end)
        return _explained(machine, reducer, oracle, work, stopped)


def first_doomed_step(program: Program, result: PropertyResult, violated: Violated) -> int | None:
    """Return the first step after which every extension of the trace violates the claim.

    Return `None` if the violation is avoidable until the end, or if deciding that takes more than
    `DEFAULT_STATE_LIMIT` states.

    Requires: the trace replays in CPython.
    """
    machine, loop = TransitionSystem(program), violated.loop
    with use_context(machine.run):
        oracle = _make_oracle(
            machine, result.name, violated.binding, DEFAULT_STATE_LIMIT, is_endless=loop is not None
        )
        reducer = TraceReducer(machine, violated.trace, None if loop is None else loop.start)
        subtrace = oracle.shown(reducer.whole())
        if subtrace is None or oracle.prospects is None:
            return None
        with suppress(ViabilityUnknown):
            point = find_point_of_no_return(subtrace.taken, oracle.prospects)
            return (
                (0, *subtrace.numbers)[point.place]
                if point is not None and point.is_first
                else None
            )
    return None


def _make_oracle(
    machine: TransitionSystem, name: str, binding: Binding, max_states: int, *, is_endless: bool
) -> Oracle:
    module = machine.program.module
    candidates = (*module.temporal, *(module.refinements if is_endless else ()))
    claim = next((each for each in candidates if each.name == name), None)
    if claim is None:
        return SafetyOracle(machine, name, max_states)
    if isinstance(claim, Temporal) and not is_endless:
        return OfPrefixes(machine, claim, binding)
    return LivenessOracle(machine, claim, binding, max_states)


@dataclass(slots=True)
class _PartialExplanation:
    """The results so far, kept usable because the time limit can strike at any point."""

    part: Subtrace
    is_smallest: bool = False
    turning: PointOfNoReturn | None = None
    is_told: bool = False
    """Whether the search for the point of no return has finished."""

    def do(self, machine: TransitionSystem, reducer: TraceReducer, oracle: Oracle) -> None:
        for each in reducer.smaller(self.part, oracle.shown):
            self.part = each
        self.is_smallest = True
        if oracle.prospects is None:
            self.is_told = True
        else:
            with suppress(ViabilityUnknown):
                self.turning = find_with_alternatives(machine, self.part.taken, oracle.prospects)
                self.is_told = True


def _explained(
    machine: TransitionSystem,
    reducer: TraceReducer,
    oracle: Oracle,
    work: _PartialExplanation,
    stopped: Reason | None,
) -> TraceAnalysis:
    subtrace, point = work.part, work.turning
    numbers = (0, *subtrace.numbers)
    lost = None
    if point is not None:
        alternatives = tuple(tuple(map(machine.step, path)) for path in point.instead)
        lost = Lost(numbers[point.place], point.is_first, alternatives)
    return TraceAnalysis(
        found=oracle.found(subtrace, Trace(tuple(map(machine.step, subtrace.taken)))),
        whole=reducer.length,
        kept=tuple(
            NecessaryStep(each, reducer.missed(subtrace, each)) for each in subtrace.numbers
        ),
        is_smallest=work.is_smallest,
        lost=lost,
        is_told=work.is_told,
        idle=oracle.idle(subtrace),
        stopped=stopped,
    )
