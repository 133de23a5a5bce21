"""The input and the result of a search for a trace that explains a log."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, NamedTuple

from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.logs.events import Chains, LogEvent
    from modelcheck.results.conformance import ClaimResults


@frozen(slots=True)
class Problem:
    """Events to explain, starting from any initial state of a model."""

    chains: Chains
    hidden: tuple[int, ...] = ()
    """The actions that may occur at any time without an event."""
    truncated: frozenset[int] = frozenset()
    """The chains whose file ends in an incomplete line, so that later events may be missing."""


class Branch(tuple[object, ...]):  # noqa: SLOT001  # a tuple cannot have slots
    """The choices of a move of a sequential class that has used `oneof`: its result, if any.

    Several executions may have that result, so it also has the `state` that this one ends in.
    """

    state: object


class Move(NamedTuple):
    """A step with all its arguments and choices, as the model's objects.

    `action` is `INIT_ACTION` for the first move, and `None` for an observation.  `event` is `None`
    for the first move and for a hidden step; otherwise `pattern` is the index of the one it meets.
    """

    event: LogEvent | None
    action: int | None
    arguments: tuple[object, ...]
    choices: tuple[object, ...]
    pattern: int = 0


class SearchStatus(Enum):
    """How a search ended."""

    FOUND = "found"
    EXHAUSTED = "exhausted"
    """No trace explains the log."""
    BOUND = "bound"
    """No trace was found, but a step that might lead to one leaves a bound of the spec."""
    LIMIT = "limit"


@frozen(slots=True)
class SearchResult:
    """A trace that explains the log, or else the one that got farthest.

    `blocked` has the next events that are due after `moves`.  For a history of calls, the first is
    the call with the earliest return that no trace gets past.
    """

    status: SearchStatus
    moves: tuple[Move, ...]
    blocked: tuple[LogEvent, ...] = ()
    visited: int = 0
    """The number of pairs of a cut and a state."""
    detail: str | None = None
    """The limit or the bound."""


class Decision(NamedTuple):
    """A trace, which explains the log unless its replay has a `failure`, and its claims."""

    moves: tuple[Move, ...]
    failure: str | None
    claims: ClaimResults | None = None
    stop: SearchResult | None = None
    """The search that has left it open whether a trace keeps the claims."""
