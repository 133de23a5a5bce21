"""Which actions and timers a search by paths has exercised, for warnings about what it misses."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from typing import Final

from modelcheck.source.quoting import quote_names
from modelcheck.tier_runtime.structure import PyObject

_MANY_TIMES: Final = 10
"""A clock that has shown more times than this may be what has kept a search from ending."""


class Usage:
    """A summary of the states and steps of one search."""

    def __init__(self, actions: Sequence[str]) -> None:
        self._untaken = dict(enumerate(actions))
        self._times: set[float] = set()
        self._has_timers = self._lacks_patience = False
        self._states_without_steps = 0

    def add_state(self, loops: Iterable[PyObject]) -> None:
        """Record the `EventLoop`s of a new state."""
        self._states_without_steps += 1
        for loop in loops:
            self._times.add(loop.now)
            self._has_timers |= any(loop.now < timer.when() < math.inf for timer in loop.timers)
            self._lacks_patience |= loop._patience == math.inf  # noqa: SLF001

    def add_steps(self, actions: Sequence[int]) -> None:
        """Record the actions of all steps from a state that has some."""
        self._states_without_steps -= 1
        for action in actions:
            self._untaken.pop(action, None)

    def warnings(self, *, is_finished: bool) -> list[str]:
        """Return the clauses for the note of a result without a violation."""
        if not is_finished:
            is_endless = (
                self._has_timers and self._lacks_patience and len(self._times) > _MANY_TIMES
            )
            return [_ENDLESS_CLOCK] if is_endless else []
        clauses = {
            f"no path takes {quote_names(self._untaken.values())}": self._untaken,
            _STILL_CLOCK: self._has_timers and len(self._times) == 1,
            _NO_END: self._times and not self._states_without_steps,
        }
        return [text for text, applies in clauses.items() if applies]


_ENDLESS_CLOCK: Final = (
    "the clock keeps growing, and a periodic timer would hide a caller that hangs: bound it with"
    " `EventLoop(patience=...)`, in seconds"
)
_STILL_CLOCK: Final = "no timer ever fires: add an action that calls `loop.advance()`"
_NO_END: Final = (
    "some action is always enabled, so neither a caller that hangs nor an exception that a stored"
    " task keeps would show: bound the actions"
)
