"""A run as another checker tells it: states whose values have no types yet."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class Pairs:
    """A function, or a record, whose keys are its fields."""

    items: tuple[tuple[Raw, Raw], ...]


Raw: TypeAlias = "bool | int | str | Pairs | tuple[Raw, ...]"
"""A number, a name or string, a function, or the items of a set or sequence."""


@dataclass(frozen=True, slots=True)
class Told:
    """The states of a run, each with what is said to have led to it."""

    states: tuple[Mapping[str, Raw], ...]
    actions: tuple[str | None, ...]
    loop: int | None = None
    """The number of the state to which the last one returns, if the run has no end."""
    loop_action: str | None = None
    """The action that returns there, if the trace names it."""


class UnreadableError(Exception):
    """A text is no such run: says why."""
