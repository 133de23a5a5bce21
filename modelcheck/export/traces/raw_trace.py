"""Untyped representation of a trace imported from another checker."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class RawFunction:
    """A function, or a record, whose keys are its fields."""

    items: tuple[tuple[RawValue, RawValue], ...]


RawValue: TypeAlias = "bool | int | str | RawFunction | tuple[RawValue, ...]"
"""A number, a name or string, a function, or the items of a set or sequence."""


@dataclass(frozen=True, slots=True)
class RawTrace:
    """The states of a run, each with what is said to have led to it."""

    states: tuple[Mapping[str, RawValue], ...]
    actions: tuple[str | None, ...]
    loop: int | None = None
    """The number of the state to which the last one returns, if the run has no end."""
    loop_action: str | None = None
    """The action that returns there, if the trace names it."""


class TraceParseError(Exception):
    """A text is no such run: says why."""
