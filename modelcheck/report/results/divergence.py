"""Why no trace explains a log: the blamed event, its cause, and what the spec allows instead."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.semantics.results.blocked_event import Cause


@dataclass(frozen=True, slots=True)
class Blocked:
    """An event that is due but that no step explains.  All text uses the log's names.

    `because` has unwrapped lines; those that start with spaces quote the spec.  If a value differs,
    `location` names it, and `logged` and `expected` are the two sides.  `spec_location` is the
    `file:line` of the false guard, or else of the action.
    """

    path: str
    line: int
    event: str
    step: str
    """The step that the event stands for, such as `propose(node-a, 2c59)`; empty if none."""
    cause: Cause
    because: tuple[str, ...]
    spec_location: str | None = None
    location: str | None = None
    logged: str | None = None
    expected: str | None = None
    return_line: int | None = None


@dataclass(frozen=True, slots=True)
class Divergence:
    """The point beyond which the search could not explain a log.

    `allowed` has steps or results that the spec permits in place of the blamed event, and `waiting`
    the other events that are due.  `hints` are sentences that say what to do.
    """

    blamed: Blocked
    allowed: tuple[str, ...] = ()
    waiting: tuple[Blocked, ...] = ()
    hints: tuple[str, ...] = ()
    prefix_html: str = ""
    """The diagram of the last explained steps and the blamed event, if a report needs it."""
