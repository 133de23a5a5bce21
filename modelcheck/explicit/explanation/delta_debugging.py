"""Reduce a trace to a 1-minimal subtrace by delta debugging.

A step that is left out takes those with it that are not possible without it.  In the end each step
is needed: without any one of them the run does not show the same.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.model import INIT_ACTION, StepError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True, slots=True)
class Subtrace:
    """Steps of a run, by their numbers in it, taken one after the other.

    `taken` begins with the initial state.  Of a run that goes on for ever, all repeats after the
    first `stem` steps; of one that has ended, these are all.
    """

    numbers: tuple[int, ...]
    taken: tuple[Transition, ...]
    stem: int

    def until(self, place: int) -> Subtrace:
        """Give the part up to the step at this place, 0 being the initial state."""
        return Subtrace(self.numbers[:place], self.taken[: place + 1], place)


ReductionTest: TypeAlias = "Callable[[Subtrace], Subtrace | None]"
"""Gives a part up to where it shows what is looked for, or `None` if it does not."""


class TraceReducer:
    """Takes a run again without some of its steps.

    Requires: the class takes the steps of the trace; the machine's run is the current one, here and
    below.
    """

    def __init__(self, machine: TransitionSystem, trace: Trace, loop: int | None = None) -> None:
        """Take the run; what comes after step `loop` repeats for ever."""
        self._machine = machine
        self._steps = trace.steps
        self.length = trace.depth
        self._loop = trace.depth if loop is None else loop
        self._places = {each.name: at for at, each in enumerate(machine.program.module.actions)}
        first = trace.steps[0].state
        self._start = next(each for each in machine.initial() if machine.step(each).state == first)
        self._known: dict[tuple[InternedState, int], Transition | None] = {}

    def whole(self) -> Subtrace:
        """Take all steps that change something."""
        return self.part(range(1, len(self._steps)))

    def smaller(self, part: Subtrace, shown: ReductionTest) -> Iterator[Subtrace]:
        """Give smaller and smaller parts that show the same; each step of the last one is needed.

        There is none if that is so of `part`, which shows it.
        Cost: with the square of its length.
        """
        size = max(1, len(part.numbers) // 2)
        while True:
            found = self._straight(part, shown) or self._without(part, size, shown)
            if found is not None:
                part = found
                yield part
            elif size == 1:
                return
            else:
                size //= 2

    def _straight(self, part: Subtrace, shown: ReductionTest) -> Subtrace | None:
        """Leave out what leads back to a state where the part has been; `None` if nothing does."""
        ends = [each[3] for each in part.taken[: part.stem + 1]]
        last = {state: place for place, state in enumerate(ends)}
        kept: list[int] = []
        place = last[ends[0]]
        while place < part.stem:
            kept.append(part.numbers[place])
            place = last[ends[place + 1]]
        if len(kept) == part.stem:
            return None
        return shown(self.part((*kept, *part.numbers[part.stem :])))

    def _without(self, part: Subtrace, size: int, shown: ReductionTest) -> Subtrace | None:
        """Leave out so many steps that stand together, rather late ones; `None` if none can be."""
        numbers = part.numbers
        for end in range(len(numbers), 0, -size):
            found = shown(self.part((*numbers[: max(0, end - size)], *numbers[end:])))
            if found is not None:
                return found
        return None

    def part(self, numbers: Iterable[int]) -> Subtrace:
        """Take the steps of these numbers that are possible, and change something."""
        kept: list[int] = []
        taken = [self._start]
        for number in numbers:
            before = taken[-1][3]
            if isinstance(before, StepError):
                break
            way = self._way(before, number)
            if way is not None:
                kept.append(number)
                taken.append(way)
        return Subtrace(tuple(kept), tuple(taken), sum(each <= self._loop for each in kept))

    def missed(self, part: Subtrace, number: int) -> int | None:
        """Give the first step of a part that does not happen without the one of this number."""
        left = [each for each in part.numbers if each != number]
        kept = set(self.part(left).numbers)
        return next((each for each in left if each not in kept), None)

    def _way(self, packed: InternedState, number: int) -> Transition | None:
        key = packed, number
        if key not in self._known:
            self._known[key] = self._taken(packed, number)
        return self._known[key]

    def _taken(self, packed: InternedState, number: int) -> Transition | None:
        """Give the step with the same arguments and choices, if there is one here."""
        step = self._steps[number]
        at = self._places.get(step.action or "", INIT_ACTION)
        wanted = tuple(value for _, value in step.arguments)
        way = self._machine.following(at, wanted, step.choices, packed)
        if way is None or way[3] == packed or tuple(map(to_value, way[2])) != step.choices:
            return None
        return way
