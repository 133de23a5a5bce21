"""Untyped representation of a trace imported from another checker."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class RawFunction:
    """A function, or a record keyed by field name."""

    items: tuple[tuple[RawValue, RawValue], ...]


RawValue: TypeAlias = "bool | int | str | RawFunction | tuple[RawValue, ...]"
"""A number, a name or string, a function, or the items of a set or sequence."""


@dataclass(frozen=True, slots=True)
class RawTrace:
    """The states of a trace, each with the name of the action that led to it, if known."""

    states: tuple[Mapping[str, RawValue], ...]
    actions: tuple[str | None, ...]
    loop: int | None = None
    """For a lasso, the index of the state that follows the last."""
    loop_action: str | None = None
    """The action that closes the lasso, if the trace names it."""


class TraceParseError(Exception):
    """The trace is malformed."""
