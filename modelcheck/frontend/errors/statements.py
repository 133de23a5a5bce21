"""Diagnostics for unsupported or ill-formed statements."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, NotCompilable


class WhileLoop(NotCompilable):
    """A `while` loop may run for more iterations than a solver unrolls."""

    code: ClassVar[str] = "MC120"
    message_template: ClassVar[str] = "this `while` may run for more iterations than are unrolled"
    help_template: ClassVar[str] = (
        "write `for _ in range(n):` with a `break`, where n is the most rounds there can be"
    )


class LoopElse(NotCompilable):
    """The `else` of a `while` loop leaves an enclosing loop."""

    code: ClassVar[str] = "MC122"
    message_template: ClassVar[str] = "the `else` of a `{word}` leaves an enclosing loop"
    help_template: ClassVar[str] = "set a local in the `else`, and test it after the loop"

    word: str


class TryStatement(NotCompilable):
    """A `try` statement."""

    code: ClassVar[str] = "MC124"
    message_template: ClassVar[str] = (
        "`try` is outside of the language: an exception in a step is an error of the spec"
    )
    help_template: ClassVar[str] = "test for the case first, as in `if key in self.table:`"


class WithStatement(NotCompilable):
    """A `with` statement."""

    code: ClassVar[str] = "MC125"
    message_template: ClassVar[str] = (
        "`with` is outside of the language: a step has nothing to open or close"
    )
    help_template: ClassVar[str] = "write the statements without it"


class NestedDefinition(NotCompilable):
    """A function or class is defined inside a method."""

    code: ClassVar[str] = "MC126"
    message_template: ClassVar[str] = "`{name}` is defined inside a body"
    help_template: ClassVar[str] = (
        "define a helper as a method of the spec, or as a function of the module"
    )

    name: str


class GlobalStatement(NotCompilable):
    """A method declares or changes a variable that is not part of the state."""

    code: ClassVar[str] = "MC128"
    message_template: ClassVar[str] = "`{name}` keeps state outside the spec's fields"
    help_template: ClassVar[str] = "{instead}"

    name: str
    instead: str = "declare a field instead, and set it in `@init`"


class ImportInBody(NotCompilable):
    """An `import` inside a method."""

    code: ClassVar[str] = "MC129"
    message_template: ClassVar[str] = "`import` inside a body is outside of the language"
    help_template: ClassVar[str] = "import at the top of the file"


class RaiseStatement(NotCompilable):
    """A `raise` statement."""

    code: ClassVar[str] = "MC130"
    message_template: ClassVar[str] = "`raise` is outside of the language"
    help_template: ClassVar[str] = (
        'write `fail("why")` for what must not happen, `require(...)` for a guard'
    )


class AsynchronousCode(NotCompilable):
    """A method uses `await`, `yield` or another asynchronous construct."""

    code: ClassVar[str] = "MC132"
    message_template: ClassVar[str] = "`{word}` is outside of the language: a step is atomic"
    help_template: ClassVar[str] = "split the step into several actions"

    word: str


class ExpressionWithoutEffect(NotCompilable):
    """An expression statement has no effect."""

    code: ClassVar[str] = "MC143"
    message_template: ClassVar[str] = "this expression has no effect"
    help_template: ClassVar[str] = "{instead}"

    instead: str


class UnpackMismatch(NotCompilable):
    """A value is unpacked into the wrong number of names."""

    code: ClassVar[str] = "MC145"
    message_template: ClassVar[str] = "{count} names cannot unpack {what}"
    help_template: ClassVar[str] = (
        "name each part once; unpack records, pairs of `items()`, or as many values as names"
    )

    count: str
    what: str


class ParameterReassigned(NotCompilable):
    """A method assigns to one of its parameters."""

    code: ClassVar[str] = "MC147"
    message_template: ClassVar[str] = "`{name}` is rebound"
    help_template: ClassVar[str] = "use another name for the new value"

    name: str


class InvalidAssignmentTarget(NotCompilable):
    """The target of an assignment or `del` is not an lvalue."""

    code: ClassVar[str] = "MC148"
    message_template: ClassVar[str] = "this cannot be {verb}"
    help_template: ClassVar[str] = "{instead}"

    verb: str
    instead: str = (
        "assign to `self.field`, `self.field[key]` or a local name; delete `self.field[key]`"
    )


class UnexpectedReturnValue(NotCompilable):
    """An action, or a helper without a result, returns a value."""

    code: ClassVar[str] = "MC149"
    message_template: ClassVar[str] = "{body} that is annotated `-> None` has no value to return"
    help_template: ClassVar[str] = "{instead}"

    body: str
    instead: str


class MissingReturn(NotCompilable):
    """A claim or helper may end without returning a value."""

    code: ClassVar[str] = "MC150"
    message_template: ClassVar[str] = "`{name}` may end without a value"
    help_template: ClassVar[str] = "`return` a value on every path"

    name: str


class UnsupportedPattern(NotCompilable):
    """An unsupported `match` pattern."""

    code: ClassVar[str] = "MC154"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = "{instead}"

    problem: str = "this pattern is outside of the language"
    instead: str = "match records by class, enum members, `None`, integers and `_`"


class FailWithoutMessage(NotCompilable):
    """`fail` is called without a string literal."""

    code: ClassVar[str] = "MC162"
    message_template: ClassVar[str] = "`fail` takes the reason as text"
    help_template: ClassVar[str] = 'write `fail("why this must not happen")`'


class UnreachableStatement(NotCompilable):
    """A statement is unreachable."""

    code: ClassVar[str] = "MC177"
    message_template: ClassVar[str] = "this is never reached: {why}"
    help_template: ClassVar[str] = "leave it out, or move it to where it is meant"

    why: str


STATEMENT_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    WhileLoop,
    LoopElse,
    TryStatement,
    WithStatement,
    NestedDefinition,
    GlobalStatement,
    ImportInBody,
    RaiseStatement,
    AsynchronousCode,
    ExpressionWithoutEffect,
    UnpackMismatch,
    ParameterReassigned,
    InvalidAssignmentTarget,
    UnexpectedReturnValue,
    MissingReturn,
    UnsupportedPattern,
    FailWithoutMessage,
    UnreachableStatement,
)
