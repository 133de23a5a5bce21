"""Continuations that build the result when a symbolically executed body exits."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import TypeAlias

from modelcheck.ir.expr import Expr, ListLiteral, Literal, OneOf, SetLiteral, UniqueElement
from modelcheck.ir.types import NONE, ListType, SetType, Type

Environment: TypeAlias = Mapping[str, Expr]
"""The symbolic values of fields, or of locals, at a program point."""


class ExitKind(Enum):
    """How control leaves a body."""

    THROUGH = "at its end"
    BREAK = "break"
    CONTINUE = "continue"
    RETURN = "return"


NormalContinuation: TypeAlias = Callable[[Environment, Environment, ExitKind, Expr | None], Expr]
"""Builds the result at an exit from the fields, locals, exit kind and return value."""


@dataclass(frozen=True, slots=True)
class AbortResults:
    """The result when a guard is false, and the result of a failure with a given message."""

    disabled: Expr
    failed: Callable[[str], Expr]


@dataclass(frozen=True)
class Continuations:
    """The leaves of a body's expression: `finish` for normal exits, `aborts` for the others."""

    finish: NormalContinuation
    aborts: AbortResults


def value_continuations(type_: Type) -> Continuations:
    """Return the continuations for a body that returns a value of `type_`.

    A false guard becomes a choice from the empty set, which disables the step.  A failure becomes
    the unique element of the empty list, which is an evaluation error.
    """
    empty_list = ListLiteral((), ListType(type_))

    def failed(_why: str) -> Expr:
        return UniqueElement(empty_list, None, type_)

    disabled = OneOf(SetLiteral((), SetType(type_)), type_)
    return Continuations(_return_value_continuation, AbortResults(disabled, failed))


def _return_value_continuation(
    _fields: Environment, _locals: Environment, _exit_kind: ExitKind, value: Expr | None
) -> Expr:
    return Literal(None, NONE) if value is None else value
