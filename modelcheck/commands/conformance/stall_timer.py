"""The default limit of a search with unlogged steps, which may otherwise never end."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING, Final

from modelcheck.limits import Deadline, TimeLimitExceeded
from modelcheck.semantics.results.verdict import Reason

if TYPE_CHECKING:
    from collections.abc import Callable

PATIENCE_S: Final = 10.0
"""How long a search may explain no further event, in seconds of processor time."""
_CATCH_UP_S: Final = 60.0
"""How long the general search may take to get as far as the in-place search did."""
_GRACE_S: Final = 2.0


def stall_deadline(
    clock: Callable[[], float] = time.process_time,
) -> tuple[Deadline, Callable[[int], None]]:
    """Return the deadline of a search that gets no farther, and the function that postpones it.

    That takes the number of explained events, which drops when another engine starts over.  It
    waits longer for a search that has long made progress, and then raises `TimeLimitExceeded`.  The
    deadline itself is a little later, in case a single step keeps the function from being called.
    """
    start = changed_at = record_at = clock()
    last = record = 0
    deadline = Deadline(start + PATIENCE_S + _GRACE_S, now=clock)

    def observe(explained: int) -> None:
        nonlocal last, changed_at, record, record_at
        if explained != last:
            last, changed_at = explained, clock()
        if explained > record:
            record, record_at = explained, changed_at
        due = min(changed_at + PATIENCE_S, record_at + _CATCH_UP_S) + (record_at - start)
        deadline.expires_at = due + _GRACE_S
        if clock() > due:
            deadline.stopped, deadline.expires_at = Reason.TIME, None
            raise TimeLimitExceeded

    return deadline, observe
