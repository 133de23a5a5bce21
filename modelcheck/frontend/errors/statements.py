"""Diagnostics for unsupported or ill-formed statements."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, NotCompilable, Rewritable


class WhileLoop(Rewritable):
    """A `while` loop may run for more iterations than a solver unrolls."""

    code: ClassVar[str] = "MC120"
    message_template: ClassVar[str] = "this `while` may run for more iterations than are unrolled"
    help_template: ClassVar[str] = (
        "write `for _ in range(n):` with a `break`, where `n` bounds the number of iterations"
    )


class LoopElse(Rewritable):
    """The `else` of a `while` loop leaves an enclosing loop."""

    code: ClassVar[str] = "MC122"
    message_template: ClassVar[str] = "the `else` of a `{word}` leaves an enclosing loop"
    help_template: ClassVar[str] = "set a local in the `else`, and test it after the loop"

    word: str


class TryStatement(Rewritable):
    """A `try` statement."""

    code: ClassVar[str] = "MC124"
    message_template: ClassVar[str] = "cannot compile a `try` statement"
    help_template: ClassVar[str] = "test for the failing case first, as in `if key in self.table:`"


class WithStatement(Rewritable):
    """A `with` statement."""

    code: ClassVar[str] = "MC125"
    message_template: ClassVar[str] = "cannot compile a `with` statement"
    help_template: ClassVar[str] = "if it only holds a lock, keep just its body: a step is atomic"


class NestedDefinition(Rewritable):
    """A function or class is defined inside a method."""

    code: ClassVar[str] = "MC126"
    message_template: ClassVar[str] = "cannot compile the nested definition of `{name}`"
    help_template: ClassVar[str] = "move it to module level, or make it a method of the spec"

    name: str


class GlobalStatement(NotCompilable):
    """A method declares or changes a variable that is not part of the state."""

    code: ClassVar[str] = "MC128"
    message_template: ClassVar[str] = "`{name}` keeps state outside the spec's fields"
    help_template: ClassVar[str] = "{instead}"

    name: str
    instead: str = "declare it as a field of the spec instead"


class ImportInBody(Rewritable):
    """An `import` inside a method."""

    code: ClassVar[str] = "MC129"
    message_template: ClassVar[str] = "cannot compile an `import` inside a function"
    help_template: ClassVar[str] = "move it to the top of the file"


class RaiseStatement(Rewritable):
    """A `raise` statement."""

    code: ClassVar[str] = "MC130"
    message_template: ClassVar[str] = "cannot compile this `raise` statement"
    help_template: ClassVar[str] = (
        "write `require(...)` in place of `raise Disabled`,"
        ' and `fail("message")` in place of an error that nothing catches'
    )


class AsynchronousCode(NotCompilable):
    """A method uses `await`, `yield` or another asynchronous construct."""

    code: ClassVar[str] = "MC132"
    message_template: ClassVar[str] = "cannot use `{word}` in a step, which is atomic"
    help_template: ClassVar[str] = (
        "split an action into several actions; in a helper, return a list"
    )

    word: str


class ExpressionWithoutEffect(NotCompilable):
    """An expression statement has no effect."""

    code: ClassVar[str] = "MC143"
    message_template: ClassVar[str] = "expression has no effect"
    help_template: ClassVar[str] = "{instead}"

    instead: str


class UnpackMismatch(Rewritable):
    """A value is unpacked into the wrong number of names."""

    code: ClassVar[str] = "MC145"
    message_template: ClassVar[str] = "cannot unpack {what} into {count} targets"
    help_template: ClassVar[str] = "write one target for each item"

    count: str
    what: str


class ParameterReassigned(Rewritable):
    """A method assigns to one of its parameters."""

    code: ClassVar[str] = "MC147"
    message_template: ClassVar[str] = "cannot compile the rebinding of `{name}`"
    help_template: ClassVar[str] = "assign to a new local variable"

    name: str


class InvalidAssignmentTarget(Rewritable):
    """The target of an assignment or `del` is not an lvalue."""

    code: ClassVar[str] = "MC148"
    message_template: ClassVar[str] = "this target cannot be {verb}"
    help_template: ClassVar[str] = "{instead}"

    verb: str
    instead: str = (
        "assign to `self.field`, `self.field[key]` or a local name; delete `self.field[key]`"
    )


class UnexpectedReturnValue(Rewritable):
    """An action, or a helper without a result, returns a value."""

    code: ClassVar[str] = "MC149"
    message_template: ClassVar[str] = "{body} without a return type returns a value"
    help_template: ClassVar[str] = "{instead}"

    body: str
    instead: str


class MissingReturn(NotCompilable):
    """A claim or helper may end without returning a value."""

    code: ClassVar[str] = "MC150"
    message_template: ClassVar[str] = "`{name}` may end without returning a value"
    help_template: ClassVar[str] = "add a `return` with a value to every path"

    name: str


class UnsupportedPattern(Rewritable):
    """An unsupported `match` pattern."""

    code: ClassVar[str] = "MC154"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = "{instead}"

    problem: str = "cannot compile this pattern"
    instead: str = "match records by class, enum members, `None`, integers and `_`"


class FailWithoutMessage(Rewritable):
    """`fail` is called without a string literal."""

    code: ClassVar[str] = "MC162"
    message_template: ClassVar[str] = "cannot compile this failure message"
    help_template: ClassVar[str] = 'pass a string literal, as in `fail("message")`'


class UnreachableStatement(NotCompilable):
    """A statement is unreachable."""

    code: ClassVar[str] = "MC177"
    message_template: ClassVar[str] = "unreachable statement: {why}"
    help_template: ClassVar[str] = "remove it, or move it up"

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
