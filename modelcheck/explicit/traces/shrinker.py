"""Shrink random-simulation traces by removing cycles and steps, then replaying."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.claim_hits import Hit
from modelcheck.explicit.model import StepError
from modelcheck.ir.claims import ClaimKind

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.explicit.model import Model, Transition

_MAX_REPLAYED_STEPS: Final = 4096
"""The budget of replayed steps for shrinking one trace."""


class Shrinker:
    """Shrinks traces by deleting chunks of halving size, as in delta debugging."""

    def __init__(self, model: Model) -> None:
        """Prepare to replay steps.

        Requires: the model is active while traces are shrunk.
        """
        self._model = model
        self._claims = model.claims(None)
        self._steps_left = 0

    def shrink(self, path: tuple[Transition, ...], hit: Hit) -> tuple[Transition, ...]:
        """Return a subtrace with the same hit, from which no single step can be removed.

        A long trace may exhaust the budget of steps, which is the same on every machine, before it
        is minimal.
        """
        self._steps_left = _MAX_REPLAYED_STEPS
        best = (*_remove_cycles(path[:-1]), *path[-1:])
        size = len(best) // 2
        while size > 0:
            start = len(best) - size
            is_shorter = False
            while start >= 1:
                candidate = self._try_removing_steps(best, start, start + size, hit)
                if candidate is not None:
                    best, is_shorter = candidate, True
                start = min(start - size, len(best) - size)
            if not is_shorter or size > 1:
                size //= 2
        return best

    def _try_removing_steps(
        self, path: tuple[Transition, ...], start: int, end: int, hit: Hit
    ) -> tuple[Transition, ...] | None:
        """Replay `path` without `path[start:end]`; return the result if it still ends in `hit`."""
        kept = [*path[:start]]
        for step in path[end:]:
            before = kept[-1][3]
            if self._steps_left == 0 or isinstance(before, StepError):
                return None
            self._steps_left -= 1
            recorded = self._model.to_step(step)
            arguments = tuple(value for _, value in recorded.arguments)
            replayed = self._model.find_transition(step[0], arguments, recorded.choices, before)
            if replayed is None:
                return None
            kept.append(replayed)
        candidate = tuple(kept)
        return candidate if self._ends_in_hit(candidate, hit) else None

    def _ends_in_hit(self, path: tuple[Transition, ...], hit: Hit) -> bool:
        expected = hit.kind, hit.name, hit.raiser
        return any(
            (each.kind, each.name, each.raiser) == expected for each in self._hits_at_end(path)
        )

    def _hits_at_end(self, path: tuple[Transition, ...]) -> Iterator[Hit]:
        claims, last = self._claims, path[-1][3]
        if isinstance(last, StepError):
            yield Hit("evaluation", ClaimKind.EVALUATION, (), last.message)
            return
        yield from claims.check_state(last) + claims.check_state_constraints(last)[1]
        before = path[-2][3] if len(path) > 1 else None
        if before is None:
            yield from claims.check_initial_state(last)
        elif not isinstance(before, StepError):
            yield from claims.check_step(before, last)
        if not list(self._model.successors(last)):
            yield from claims.check_deadlock(last)


def _remove_cycles(path: Iterable[Transition]) -> tuple[Transition, ...]:
    """Remove the steps between any two visits to the same state."""
    kept: list[Transition] = []
    positions: dict[object, int] = {}
    for transition in path:
        earlier = positions.get(transition[3])
        if earlier is not None:
            for each in kept[earlier + 1 :]:
                del positions[each[3]]
            del kept[earlier + 1 :]
        else:
            positions[transition[3]] = len(kept)
            kept.append(transition)
    return tuple(kept)
