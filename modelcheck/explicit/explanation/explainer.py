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
"""How many states are looked at, if no limit says otherwise."""


def explain(
    program: Program, trace: Trace, name: str, binding: Binding, loop: int | None, limits: Limits
) -> TraceAnalysis | None:
    """Explain what a run shows of the claim or cover `name`; `None` if it does not show it.

    `binding` and `loop` are those of a claim about whole runs.  The depth is not limited.
    Requires: the class takes the steps of the trace.
    """
    machine, watch = TransitionSystem(program), LimitMonitor(limits, None)
    most = DEFAULT_STATE_LIMIT if limits.states is None else limits.states
    with use_context(machine.run):
        asked = _make_oracle(machine, name, binding, most, is_endless=loop is not None)
        leaving = TraceReducer(machine, trace, loop)
        whole = asked.shown(leaving.whole())
        if whole is None:
            return None
        work = _PartialExplanation(whole)
        stopped: Reason | None = None
        try:
            watch.bounded(lambda: work.do(machine, leaving, asked))
        except STOP_EXCEPTIONS as end:
            stopped = reason_of(end)
        return _explained(machine, leaving, asked, work, stopped)


def first_doomed_step(program: Program, found: PropertyResult, violated: Violated) -> int | None:
    """Give the first step of a run after which every way on breaks the claim.

    `None` where the claim can be kept until the end, or it takes more than `DEFAULT_STATE_LIMIT`
    states to tell.
    Requires: the class takes the steps of the trace.
    """
    machine, loop = TransitionSystem(program), violated.loop
    with use_context(machine.run):
        asked = _make_oracle(
            machine, found.name, violated.binding, DEFAULT_STATE_LIMIT, is_endless=loop is not None
        )
        leaving = TraceReducer(machine, violated.trace, None if loop is None else loop.start)
        part = asked.shown(leaving.whole())
        if part is None or asked.prospects is None:
            return None
        with suppress(ViabilityUnknown):
            turn = find_point_of_no_return(part.taken, asked.prospects)
            return (0, *part.numbers)[turn.place] if turn is not None and turn.is_first else None
    return None


def _make_oracle(
    machine: TransitionSystem, name: str, binding: Binding, most: int, *, is_endless: bool
) -> Oracle:
    module = machine.program.module
    runs = (*module.temporal, *(module.refinements if is_endless else ()))
    claim = next((each for each in runs if each.name == name), None)
    if claim is None:
        return SafetyOracle(machine, name, most)
    if isinstance(claim, Temporal) and not is_endless:
        return OfPrefixes(machine, claim, binding)
    return LivenessOracle(machine, claim, binding, most)


@dataclass(slots=True)
class _PartialExplanation:
    """What is known so far: the time may be over at any moment."""

    part: Subtrace
    is_smallest: bool = False
    turning: PointOfNoReturn | None = None
    is_told: bool = False
    """Whether it is known where the run turns, if it does."""

    def do(self, machine: TransitionSystem, leaving: TraceReducer, asked: Oracle) -> None:
        for each in leaving.smaller(self.part, asked.shown):
            self.part = each
        self.is_smallest = True
        if asked.prospects is None:
            self.is_told = True
        else:
            with suppress(ViabilityUnknown):
                self.turning = find_with_alternatives(machine, self.part.taken, asked.prospects)
                self.is_told = True


def _explained(
    machine: TransitionSystem,
    leaving: TraceReducer,
    asked: Oracle,
    work: _PartialExplanation,
    stopped: Reason | None,
) -> TraceAnalysis:
    part, turns = work.part, work.turning
    numbers = (0, *part.numbers)
    lost = None
    if turns is not None:
        instead = tuple(tuple(map(machine.step, way)) for way in turns.instead)
        lost = Lost(numbers[turns.place], turns.is_first, instead)
    return TraceAnalysis(
        found=asked.found(part, Trace(tuple(map(machine.step, part.taken)))),
        whole=leaving.length,
        kept=tuple(NecessaryStep(each, leaving.missed(part, each)) for each in part.numbers),
        is_smallest=work.is_smallest,
        lost=lost,
        is_told=work.is_told,
        idle=asked.idle(part),
        stopped=stopped,
    )
