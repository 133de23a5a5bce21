"""Runs of another class, as far as a spec can tell what they are about."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding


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
