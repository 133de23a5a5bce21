"""Diagnostics for monotonic sorts."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class AbsoluteValue(Diagnostic):
    """An operation gives another result when all values of a monotonic sort are shifted."""

    code: ClassVar[str] = "MC260"
    message_template: ClassVar[str] = "the absolute value of a `{sort}` is exposed by {operation}"
    help_template: ClassVar[str] = "{instead}"

    operation: str
    sort: str
    instead: str


class UndeclaredPeriod(Diagnostic):
    """A value of a monotonic sort is divided by something other than a declared period."""

    code: ClassVar[str] = "MC261"
    message_template: ClassVar[str] = "{divisor} is not a declared period of `{sort}`"
    help_template: ClassVar[str] = "{instead}"

    divisor: str
    sort: str
    instead: str


class DecreasedValue(Diagnostic):
    """A step stores a value of a monotonic sort that may be below all stored ones."""

    code: ClassVar[str] = "MC262"
    message_template: ClassVar[str] = (
        "the `{sort}` stored in `{field}` is not an existing one plus a non-negative constant"
    )
    help_template: ClassVar[str] = (
        "store an existing `{sort}`, or add a constant to one; subtract only where you compare it"
    )

    sort: str
    field: str


class InvalidMonotonicType(Diagnostic):
    """A monotonic sort has bounds or methods, or must be told from other integers."""

    code: ClassVar[str] = "MC263"
    message_template: ClassVar[str] = "the monotonic sort `{sort}` cannot {misuse}"
    help_template: ClassVar[str] = "{instead}"

    sort: str
    misuse: str
    instead: str


class MonotonicNotCompiled(Diagnostic):
    """A spec with a monotonic sort is outside the compiled subset, so its rules are unchecked."""

    code: ClassVar[str] = "MC264"
    message_template: ClassVar[str] = (
        "the monotonic sort `{sort}` requires `{spec}` to be within the compiled subset"
    )
    help_template: ClassVar[str] = (
        "rewrite {lines}, or replace the class with `{sort} = int` and bound its values "
        "with a `@constraint`"
    )

    sort: str
    spec: str
    lines: str


MONOTONIC_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    AbsoluteValue,
    UndeclaredPeriod,
    DecreasedValue,
    InvalidMonotonicType,
    MonotonicNotCompiled,
)
