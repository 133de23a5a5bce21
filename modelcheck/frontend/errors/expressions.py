"""Diagnostics for literals, names and operators."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, LikelyMistake, NotCompilable, Rewritable


class LambdaExpression(Rewritable):
    """A `lambda` outside a temporal formula."""

    code: ClassVar[str] = "MC127"
    message_template: ClassVar[str] = "cannot compile a `lambda` that is used as a value"
    help_template: ClassVar[str] = "call a method or function directly, or use a comprehension"


class WalrusExpression(Rewritable):
    """An assignment expression (`:=`)."""

    code: ClassVar[str] = "MC133"
    message_template: ClassVar[str] = (
        "cannot compile `:=` inside a comprehension, a lambda or a `case` guard"
    )
    help_template: ClassVar[str] = (
        "write it as a loop or an `if`, and assign the variable in a separate statement"
    )


class StringValue(NotCompilable):
    """An operation on strings has no small lookup table."""

    code: ClassVar[str] = "MC134"
    message_template: ClassVar[str] = "cannot compile {operation}: too many strings are possible"

    operation: str


class UnsupportedLiteral(NotCompilable):
    """A literal of an unsupported type."""

    code: ClassVar[str] = "MC135"
    message_template: ClassVar[str] = "cannot compile the literal `{text}`"

    text: str


class UnsupportedOperator(Rewritable):
    """An unsupported operator."""

    code: ClassVar[str] = "MC136"
    message_template: ClassVar[str] = "cannot compile the operator `{operator}` here"
    help_template: ClassVar[str] = "{instead}"

    operator: str
    instead: str


class IdentityTest(NotCompilable):
    """`is` on a value other than `None` or an enum member."""

    code: ClassVar[str] = "MC137"
    message_template: ClassVar[str] = (
        "`is` compares object identity, which is not part of the state"
    )
    help_template: ClassVar[str] = "use `==`; reserve `is` for `None` and enum members"


class UnknownName(Diagnostic):
    """An undefined name."""

    code: ClassVar[str] = "MC138"
    message_template: ClassVar[str] = "undefined name `{name}`"
    help_template: ClassVar[str] = "{suggestion}"

    name: str
    suggestion: str


class UnknownField(LikelyMistake):
    """A reference to an undeclared field."""

    code: ClassVar[str] = "MC146"
    message_template: ClassVar[str] = "`{spec}` declares no field `{name}`"
    help_template: ClassVar[str] = "{suggestion}"

    name: str
    spec: str
    suggestion: str


class SelfAsValue(Rewritable):
    """The spec itself is used as a value."""

    code: ClassVar[str] = "MC153"
    message_template: ClassVar[str] = "cannot compile `{text}` as a value"
    help_template: ClassVar[str] = (
        "use its fields and methods instead: `{text}.field`, `{text}.method(...)`"
    )

    text: str


class UnsupportedConstant(NotCompilable):
    """A module constant has an unsupported type."""

    code: ClassVar[str] = "MC158"
    message_template: ClassVar[str] = "cannot compile the constant `{name}` of type `{type}`"

    name: str
    type: str


class SliceStep(NotCompilable):
    """A slice has a step."""

    code: ClassVar[str] = "MC160"
    message_template: ClassVar[str] = "cannot compile this slice step: it must be a constant"


class NotAValue(NotCompilable):
    """A function or class is used as a value."""

    code: ClassVar[str] = "MC176"
    message_template: ClassVar[str] = "`{name}` is {what}, but is used as a value"
    help_template: ClassVar[str] = "{instead}"

    name: str
    what: str
    instead: str


EXPRESSION_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    LambdaExpression,
    WalrusExpression,
    StringValue,
    UnsupportedLiteral,
    UnsupportedOperator,
    IdentityTest,
    UnknownName,
    UnknownField,
    SelfAsValue,
    UnsupportedConstant,
    SliceStep,
    NotAValue,
)
