"""Shrink random-simulation traces by removing cycles and steps, then replaying."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.hits import Hit
from modelcheck.explicit.model import StepError
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.explicit.model import Model, Transition

_MAX_REPLAYED_STEPS: Final = 4096
"""How many steps are taken again for one run, at the most."""


class Shrinker:
    """Leaves steps out of runs, and takes the others again by the class."""

    def __init__(self, model: Model) -> None:
        """Prepare to take steps.

        Requires: the machine's run is the current one while runs are shortened.
        """
        self._model = model
        self._judge = model.claims(None)
        self._left = 0

    def shortened(self, run: tuple[Transition, ...], hit: Hit) -> tuple[Transition, ...]:
        """Give a run that shows the same, and of whose steps none can be left out.

        Of long runs that need many steps, only larger parts are tried: the same on every machine.
        """
        self._left = _MAX_REPLAYED_STEPS
        best = (*_remove_cycles(run[:-1]), *run[-1:])
        size = len(best) // 2
        while size > 0:
            begin = len(best) - size
            is_shorter = False
            while begin >= 1:
                other = self._without(best, begin, begin + size, hit)
                if other is not None:
                    best, is_shorter = other, True
                begin = min(begin - size, len(best) - size)
            if not is_shorter or size > 1:
                size //= 2
        return best

    def _without(
        self, run: tuple[Transition, ...], begin: int, end: int, hit: Hit
    ) -> tuple[Transition, ...] | None:
        """Leave these steps out; give the rest as far as the finding, if it is still shown."""
        taken = [*run[:begin]]
        for step in run[end:]:
            before = taken[-1][3]
            if self._left == 0 or isinstance(before, StepError):
                return None
            self._left -= 1
            recorded = self._model.to_step(step)
            arguments = tuple(value for _, value in recorded.arguments)
            again = self._model.find_transition(step[0], arguments, recorded.choices, before)
            if again is None:
                return None
            taken.append(again)
        found = tuple(taken)
        return found if self._shows(found, hit) else None

    def _shows(self, run: tuple[Transition, ...], hit: Hit) -> bool:
        """Tell whether the end of a run shows it."""
        wanted = hit.kind, hit.name, hit.raiser
        return any((each.kind, each.name, each.raiser) == wanted for each in self._hits(run))

    def _hits(self, run: tuple[Transition, ...]) -> Iterator[Hit]:
        judge, last = self._judge, run[-1][3]
        if isinstance(last, StepError):
            yield Hit("evaluation", ClaimKind.EVALUATION, (), last.message)
            return
        yield from judge.of_state(last) + judge.outside(last)[1]
        before = run[-2][3] if len(run) > 1 else None
        if before is None:
            yield from judge.of_start(last)
        elif not isinstance(before, StepError):
            yield from judge.of_step(before, last)
        if not list(self._model.successors(last)):
            yield from judge.of_stuck(last)


def _remove_cycles(run: Iterable[Transition]) -> tuple[Transition, ...]:
    """Leave out all steps between two visits to one state."""
    kept: list[Transition] = []
    places: dict[object, int] = {}
    for taken in run:
        known = places.get(taken[3])
        if known is not None:
            for each in kept[known + 1 :]:
                del places[each[3]]
            del kept[known + 1 :]
        else:
            places[taken[3]] = len(kept)
            kept.append(taken)
    return tuple(kept)
