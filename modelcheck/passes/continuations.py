"""Continuations that build the result when a symbolically executed body exits."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import TypeAlias

from modelcheck.ir.expr import Expr, ListLiteral, Literal, OneOf, SetLiteral, UniqueElement
from modelcheck.ir.types import NONE, ListType, SetType, Type

Environment: TypeAlias = Mapping[str, Expr]
"""What fields, or locals, are at a point of the body."""


class ExitKind(Enum):
    """How control leaves such a body."""

    THROUGH = "at its end"
    BREAK = "break"
    CONTINUE = "continue"
    RETURN = "return"


NormalContinuation: TypeAlias = Callable[[Environment, Environment, ExitKind, Expr | None], Expr]
"""Gives what the body becomes where it ends: from its fields and locals, and what it returns."""


@dataclass(frozen=True, slots=True)
class AbortResults:
    """What the body gives where a guard is false, and where it fails for a reason."""

    disabled: Expr
    failed: Callable[[str], Expr]


@dataclass(frozen=True)
class Continuations:
    """What a run's body becomes: an expression that `finish` and `ends` give the leaves of."""

    finish: NormalContinuation
    ends: AbortResults


def value_continuations(type_: Type) -> Continuations:
    """Give the shape of a body that returns a value of this type.

    Where a guard in it is false, it makes a choice of nothing, which disables the step;
    where it fails, it names the only one of nothing, which is an evaluation error.
    """
    nothing = ListLiteral((), ListType(type_))

    def failed(_why: str) -> Expr:
        return UniqueElement(nothing, None, type_)

    disabled = OneOf(SetLiteral((), SetType(type_)), type_)
    return Continuations(_returned, AbortResults(disabled, failed))


def _returned(
    _fields: Environment, _locals: Environment, _ending: ExitKind, value: Expr | None
) -> Expr:
    return Literal(None, NONE) if value is None else value
