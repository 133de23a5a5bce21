"""The default limit of a search with unlogged steps, which may otherwise never end."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final, TypeVar

from modelcheck.explicit.limits import TimeLimitExceeded
from modelcheck.host.watchdog import run_with_watchdog

if TYPE_CHECKING:
    from collections.abc import Callable

_T = TypeVar("_T")

PATIENCE_S: Final = 10.0
"""How long a search may explain no further event, in seconds of processor time."""
_CATCH_UP_S: Final = 60.0
"""How long the general search may take to get as far as the in-place search did."""
_GRACE_S: Final = 2.0


class StallTimer:
    """Stops a search that gets no farther.  It waits longer for one that has long made progress."""

    def __init__(self, clock: Callable[[], float] = time.process_time) -> None:
        self._clock = clock
        self._start = self._changed_at = self._record_at = clock()
        self._explained = self._record = 0
        self.has_expired = False

    def observe(self, explained: int) -> None:
        """Record how far the search is; the number drops when another engine starts over.

        Raises: `TimeLimitExceeded` if it is stalled.
        """
        if explained != self._explained:
            self._explained, self._changed_at = explained, self._clock()
        if explained > self._record:
            self._record, self._record_at = explained, self._changed_at
        if self._clock() > self._deadline():
            self.has_expired = True
            raise TimeLimitExceeded

    def run(self, search: Callable[[], _T]) -> _T:
        """Call `search` under a watchdog, in case a single step keeps it from calling `observe`."""
        return run_with_watchdog(search, self._exceeded_limit)

    def _deadline(self) -> float:
        deadline = min(self._changed_at + PATIENCE_S, self._record_at + _CATCH_UP_S)
        return deadline + (self._record_at - self._start)

    def _exceeded_limit(self) -> type[TimeLimitExceeded] | None:
        if self.has_expired or self._clock() <= self._deadline() + _GRACE_S:
            return None
        self.has_expired = True
        return TimeLimitExceeded
