"""Diagnostics for literals, names and operators."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, LikelyMistake, NotCompilable


class LambdaExpression(NotCompilable):
    """A `lambda` outside a temporal formula."""

    code: ClassVar[str] = "MC127"
    message_template: ClassVar[str] = (
        "`lambda` is outside of the language: functions are not values"
    )
    help_template: ClassVar[str] = "write a helper method, or a comprehension"


class WalrusExpression(NotCompilable):
    """An assignment expression (`:=`)."""

    code: ClassVar[str] = "MC133"
    message_template: ClassVar[str] = (
        "`:=` is used inside a comprehension, a lambda or a `case` guard"
    )
    help_template: ClassVar[str] = "assign to a local in a statement of its own before"


class StringValue(NotCompilable):
    """An operation on strings has no small lookup table."""

    code: ClassVar[str] = "MC134"
    message_template: ClassVar[str] = "cannot compile {operation}: too many strings are possible"
    help_template: ClassVar[str] = "keep the parts in a tuple or record instead of in one string"

    operation: str


class UnsupportedLiteral(NotCompilable):
    """A literal of an unsupported type."""

    code: ClassVar[str] = "MC135"
    message_template: ClassVar[str] = "`{text}` is not a value of the language"
    help_template: ClassVar[str] = (
        "use integers, `True`, `False`, `None`, enum members and elements of sorts"
    )

    text: str


class UnsupportedOperator(NotCompilable):
    """An unsupported operator."""

    code: ClassVar[str] = "MC136"
    message_template: ClassVar[str] = "the operator `{operator}` is outside of the language"
    help_template: ClassVar[str] = "{instead}"

    operator: str
    instead: str


class IdentityTest(NotCompilable):
    """`is` on a value other than `None` or an enum member."""

    code: ClassVar[str] = "MC137"
    message_template: ClassVar[str] = "`is` compares identities, and values have none"
    help_template: ClassVar[str] = (
        "write `==`; `is` and `is not` are for `None` and members of enums"
    )


class UnknownName(Diagnostic):
    """An undefined name."""

    code: ClassVar[str] = "MC138"
    message_template: ClassVar[str] = "`{name}` is not defined here"
    help_template: ClassVar[str] = "{suggestion}"

    name: str
    suggestion: str


class UnknownField(LikelyMistake):
    """A reference to an undeclared field."""

    code: ClassVar[str] = "MC146"
    message_template: ClassVar[str] = "`{name}` is not a field of `{spec}`"
    help_template: ClassVar[str] = "{suggestion}"

    name: str
    spec: str
    suggestion: str


class SelfAsValue(NotCompilable):
    """The spec itself is used as a value."""

    code: ClassVar[str] = "MC153"
    message_template: ClassVar[str] = "`{text}` is not a value"
    help_template: ClassVar[str] = (
        "use its fields and helpers: `{text}.field`, `{text}.helper(...)`"
    )

    text: str


class UnsupportedConstant(NotCompilable):
    """A module constant has an unsupported type."""

    code: ClassVar[str] = "MC158"
    message_template: ClassVar[str] = (
        "the constant `{name}` is a {type}, which is not a type of the language"
    )
    help_template: ClassVar[str] = (
        "use integers, strings, enum members, elements, records, and collections of these"
    )

    name: str
    type: str


class SliceStep(NotCompilable):
    """A slice has a step."""

    code: ClassVar[str] = "MC160"
    message_template: ClassVar[str] = "a slice with a step is outside of the language"
    help_template: ClassVar[str] = "write `[start:stop]`"


class NotAValue(NotCompilable):
    """A function or class is used as a value."""

    code: ClassVar[str] = "MC176"
    message_template: ClassVar[str] = "`{name}` is {what}, and no value"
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
