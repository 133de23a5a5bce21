"""States, steps and traces, including steps projected from another spec for replay."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final, TypeAlias

from modelcheck.ir.values import Value

State: TypeAlias = tuple["Value", ...]
"""A value per field, in the order of the module's fields."""

Binding: TypeAlias = tuple[tuple[str, "Value"], ...]
"""A value per parameter, in the order of the parameters."""


@dataclass(frozen=True, slots=True)
class Step:
    """A step and the state it leads to; the first of a trace is the initial state.

    `action` is `None` for the first.  `state` is `None` where the step did not complete:
    `error` then says why.  A state that leaves a bound is kept beside its `error`.
    """

    action: str | None
    arguments: Binding
    choices: tuple[Value, ...]
    state: State | None
    error: str | None = None


NO_INITIAL_STATE: Final = Step(None, (), (), None, "@init gives no initial state")
"""What stands for the outcome of `@init` where a guard in it is false whatever is chosen."""


@dataclass(frozen=True, slots=True)
class Trace:
    """A run: its initial state and the steps after it."""

    steps: tuple[Step, ...]

    @property
    def depth(self) -> int:
        """The number of steps after the initial state."""
        return len(self.steps) - 1


def state_diff(
    names: Iterable[str], one: State, other: State
) -> tuple[tuple[str, Value, Value], ...]:
    """Give the fields in which two states differ, with the value in each.

    Requires: `names` are the fields' names, and both states have a value for each.
    """
    rows = zip(names, one, other, strict=True)
    return tuple(row for row in rows if row[1] != row[2])


@dataclass(frozen=True, slots=True)
class ProjectedStep:
    """A step that another class took, to be taken by this one; the first is an initial state.

    `fields` has those of the state after it that both classes have.  `is_error` says that the other
    class raised.
    """

    action: str | None
    arguments: Binding
    choices: tuple[Value, ...]
    fields: Binding
    is_error: bool = False
