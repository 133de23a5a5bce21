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
    """True if `action` leads from the previous state to the current one.

    `arguments` are a prefix of the action's arguments.  If `action` is `None`, any step matches.
    """

    action: str | None
    arguments: tuple[Expr, ...]
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)


@dataclass(frozen=True, slots=True)
class Possible:
    """True if `action` is enabled and would change the state.

    `arguments` are a prefix of the action's arguments.  With `old`, it is evaluated in the
    pre-state; passes set this when they inline a helper that was called on the pre-state.
    """

    action: str
    arguments: tuple[Expr, ...]
    old: bool = False
    type: BoolType = BOOL
    span: Span = field(default=NO_SPAN, kw_only=True, compare=False, repr=False)
