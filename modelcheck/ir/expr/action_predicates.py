"""IR nodes for the action predicates `happened` and `possible` (ENABLED in TLA+)."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from modelcheck.ir.types import BOOL, BoolType
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr


@dataclass(frozen=True, slots=True)
class Happened:
    """`action`, with these first arguments, leads from the state before to this one.

    Without an action, some step led here.
    """

    action: str | None
    arguments: tuple[Expr, ...]
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Possible:
    """`action`, with these first arguments, leads from here to a different state.

    With `old`, from the state before the step that is looked at: so passes write what a helper
    asks that is called on it.
    """

    action: str
    arguments: tuple[Expr, ...]
    old: bool = False
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)
