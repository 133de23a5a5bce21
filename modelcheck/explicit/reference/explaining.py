"""What a run shows, explained: the steps that it rests on, and the one after which all was lost."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.reference.asked_of_parts import Asked, OfPrefixes, OfRuns, OfSteps
from modelcheck.explicit.reference.needed import Leaving, Part
from modelcheck.explicit.reference.running import running
from modelcheck.explicit.reference.steps import Machine
from modelcheck.explicit.reference.turning import NotKnown, Turning, turn_of, turning
from modelcheck.explicit.reference.watch import ENDS, Watch, reason_of
from modelcheck.ir.temporal import Temporal
from modelcheck.semantics.explained import Explained, Kept, Lost
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from modelcheck.explicit.reference.program import Program
    from modelcheck.semantics.trace import Binding
    from modelcheck.semantics.verdict import Limits, PropertyResult, Reason, Violated


MOST: Final = 5000
"""How many states are looked at, if no limit says otherwise."""


def explain(
    program: Program, trace: Trace, name: str, binding: Binding, loop: int | None, limits: Limits
) -> Explained | None:
    """Explain what a run shows of the claim or cover `name`; `None` if it does not show it.

    `binding` and `loop` are those of a claim about whole runs.  The depth is not limited.
    Requires: the class takes the steps of the trace.
    """
    machine, watch = Machine(program), Watch(limits, None)
    most = MOST if limits.states is None else limits.states
    with running(machine.run):
        asked = _asked(machine, name, binding, most, is_endless=loop is not None)
        leaving = Leaving(machine, trace, loop)
        whole = asked.shown(leaving.whole())
        if whole is None:
            return None
        work = _Work(whole)
        stopped: Reason | None = None
        try:
            watch.bounded(lambda: work.do(machine, leaving, asked))
        except ENDS as end:
            stopped = reason_of(end)
        return _explained(machine, leaving, asked, work, stopped)


def lost_after(program: Program, found: PropertyResult, violated: Violated) -> int | None:
    """Give the first step of a run after which every way on breaks the claim.

    `None` where the claim can be kept until the end, or it takes more than `MOST` states to tell.
    Requires: the class takes the steps of the trace.
    """
    machine, loop = Machine(program), violated.loop
    with running(machine.run):
        asked = _asked(machine, found.name, violated.binding, MOST, is_endless=loop is not None)
        leaving = Leaving(machine, violated.trace, None if loop is None else loop.start)
        part = asked.shown(leaving.whole())
        if part is None or asked.prospects is None:
            return None
        with suppress(NotKnown):
            turn = turn_of(part.taken, asked.prospects)
            return (0, *part.numbers)[turn.place] if turn is not None and turn.is_first else None
    return None


def _asked(machine: Machine, name: str, binding: Binding, most: int, *, is_endless: bool) -> Asked:
    module = machine.program.module
    runs = (*module.temporal, *(module.refinements if is_endless else ()))
    claim = next((each for each in runs if each.name == name), None)
    if claim is None:
        return OfSteps(machine, name, most)
    if isinstance(claim, Temporal) and not is_endless:
        return OfPrefixes(machine, claim, binding)
    return OfRuns(machine, claim, binding, most)


@dataclass(slots=True)
class _Work:
    """What is known so far: the time may be over at any moment."""

    part: Part
    is_smallest: bool = False
    turning: Turning | None = None
    is_told: bool = False
    """Whether it is known where the run turns, if it does."""

    def do(self, machine: Machine, leaving: Leaving, asked: Asked) -> None:
        for each in leaving.smaller(self.part, asked.shown):
            self.part = each
        self.is_smallest = True
        if asked.prospects is None:
            self.is_told = True
        else:
            with suppress(NotKnown):
                self.turning = turning(machine, self.part.taken, asked.prospects)
                self.is_told = True


def _explained(
    machine: Machine, leaving: Leaving, asked: Asked, work: _Work, stopped: Reason | None
) -> Explained:
    part, turns = work.part, work.turning
    numbers = (0, *part.numbers)
    lost = None
    if turns is not None:
        instead = tuple(tuple(map(machine.step, way)) for way in turns.instead)
        lost = Lost(numbers[turns.place], turns.is_first, instead)
    return Explained(
        found=asked.found(part, Trace(tuple(map(machine.step, part.taken)))),
        whole=leaving.length,
        kept=tuple(Kept(each, leaving.missed(part, each)) for each in part.numbers),
        is_smallest=work.is_smallest,
        lost=lost,
        is_told=work.is_told,
        idle=asked.idle(part),
        stopped=stopped,
    )
