"""Diagnostics for statements, literals, names, operators and calls."""

from __future__ import annotations

from typing import Final

from modelcheck.source.diagnostic import Diagnostic, LikelyMistake, NotCompilable, Rewritable
from modelcheck.source.span import Span


class LambdaExpression(Rewritable):
    """A `lambda` outside a temporal formula."""

    code = "MC127"
    message_template = "cannot compile a `lambda` that is used as a value"
    help_template = "call a method or function directly, or use a comprehension"


class WalrusExpression(Rewritable):
    """An assignment expression (`:=`)."""

    code = "MC133"
    message_template = "cannot compile `:=` inside a comprehension, a lambda or a `case` guard"
    help_template = "{instead}"

    instead: str = "write it as a loop or an `if`, and assign the variable in a separate statement"


class StringValue(Rewritable):
    """An operation on strings has no small lookup table."""

    code = "MC134"
    message_template = "cannot compile {operation}: the compiler cannot list all possible strings"
    help_template = "if the string is only compared with `==` or split, store its parts in a tuple"

    operation: str


SCALAR_HELPS: Final[dict[object, str]] = {
    float: "compiled numbers are integers",
    complex: "compiled numbers are integers",
    bytes: (
        'use `tuple[int, ...]` for all bytes, with `(97, 98)` for `b"ab"`, '
        "and replace methods such as `startswith`, which tuples lack"
    ),
}
"""The help for a type that is not compiled, whether an annotation or a literal shows it."""


class UnsupportedLiteral(Rewritable):
    """A literal of an unsupported type."""

    code = "MC135"
    message_template = "cannot compile the literal `{text}`"
    help_template = "{instead}"

    text: str
    instead: str = ""


class UnsupportedOperator(Rewritable):
    """An unsupported operator."""

    code = "MC136"
    message_template = "cannot compile the operator `{operator}` here"
    help_template = "{instead}"

    operator: str
    instead: str


class IdentityTest(Rewritable):
    """`is` on a value other than `None` or an enum member."""

    code = "MC137"
    message_template = "`is` compares object identity, which is not part of the state"
    help_template = "use `==` for values of one type; for mutable objects, compare a unique key"


class UnknownName(Diagnostic):
    """An undefined name."""

    code = "MC138"
    message_template = "undefined name `{name}`"
    help_template = "{suggestion}"

    name: str
    suggestion: str


class UnknownField(LikelyMistake):
    """A reference to an undeclared field."""

    code = "MC146"
    message_template = "`{spec}` declares no field `{name}`"
    help_template = "{suggestion}"

    name: str
    spec: str
    suggestion: str


class SelfAsValue(Rewritable):
    """The spec itself is used as a value."""

    code = "MC153"
    message_template = "cannot compile `{text}` as a value"
    help_template = "use its fields and methods instead: `{text}.field`, `{text}.method(...)`"

    text: str


class UnsupportedConstant(Rewritable):
    """A module constant has an unsupported type."""

    code = "MC158"
    message_template = "cannot compile the constant `{name}` of type `{type}`"
    help_template = "{instead}"

    name: str
    type: str
    instead: str = ""

    @property
    def advice(self) -> str:
        """The help; like a bare `object()`, an enum member is true and equals only itself."""
        if self.type != "object":
            return super().advice
        member = self.name.rpartition(".")[2].strip("_").upper()
        return (
            f"define `class Sentinel(Enum): {member} = 1`, with a member for each sentinel, and "
            f"write `Sentinel.{member}` in place of `object()` (add `from enum import Enum`)"
        )


class SliceStep(NotCompilable):
    """A slice has a step."""

    code = "MC160"
    message_template = "cannot compile this slice step: it must be a constant"


class NotAValue(NotCompilable):
    """A function or class is used as a value."""

    code = "MC176"
    message_template = "`{name}` is {what}, but is used as a value"
    help_template = "{instead}"

    name: str
    what: str
    instead: str


# --- Diagnostics for calls of helpers, methods, builtins and intrinsics.


class RecursiveHelper(Rewritable):
    """A helper calls itself, directly or through others, and cannot be unrolled."""

    code = "MC123"
    message_template = "cannot compile recursive function `{name}`: {problem}"
    help_template = "{instead}"

    name: str
    problem: str
    instead: str = "replace the recursion with a loop"


class UnknownMethod(NotCompilable):
    """A call to a method that the language does not support on this type."""

    code = "MC139"
    message_template = "unknown or unsupported method `{name}` on {type}"
    help_template = "{suggestion}"

    type: str
    name: str
    suggestion: str


class UnsupportedBuiltin(Rewritable):
    """A call to an unsupported Python builtin."""

    code = "MC140"
    message_template = "cannot compile the builtin `{name}`"
    help_template = "{instead}"

    name: str
    instead: str


class UnsupportedCall(Rewritable):
    """A call to something other than a helper or an intrinsic."""

    code = "MC141"
    message_template = "cannot compile a call to `{name}`"
    help_template = "{instead}"

    name: str
    instead: str = "rewrite it with builtins, or define it as a function in this file"


class StarredArgument(Rewritable):
    """Argument unpacking or a starred assignment target."""

    code = "MC142"
    message_template = "cannot compile `*` or `**` unpacking here"
    help_template = "{instead}"

    instead: str = "if their number is fixed, list the arguments or targets individually"


class MutationInExpression(Rewritable):
    """A collection is mutated inside an expression."""

    code = "MC151"
    message_template = "cannot compile `{name}`, which mutates `{what}`, inside this expression"
    help_template = "{instead}"

    name: str
    what: str
    instead: str


class InvalidOldArgument(LikelyMistake):
    """`old` is called with something other than `self`."""

    code = "MC152"
    message_template = "the argument of `old` must be `self`"
    help_template = "write `{example}`"

    example: str


class UnsupportedSuper(Rewritable):
    """`super()` is used for something other than calling a method."""

    code = "MC155"
    message_template = "{problem}"
    help_template = "{instead}"

    problem: str
    instead: str


class ImpureCallInExpression(Rewritable):
    """A helper that writes state or has a guard is called inside an expression."""

    code = "MC156"
    message_template = "cannot compile `{name}`, which {does}, inside this expression"
    help_template = "write the expression as statements, with `x = {name}(...)` in its `if` or loop"

    name: str
    does: str


class IndirectMutation(ImpureCallInExpression):
    """A helper that passes an object to a mutating helper is called inside an expression."""

    message_template = "cannot compile `{name}` in this expression: it mutates through {does}"
    help_template = (
        "if only objects that `{name}` creates are changed, write the body of {does} in place of "
        f"its call; otherwise {ImpureCallInExpression.help_template}"
    )


class InvalidBuiltinArguments(Rewritable):
    """An intrinsic or builtin is called with the wrong arguments."""

    code = "MC159"
    message_template = "unsupported arguments to `{word}`"
    help_template = "the supported form is {takes}"

    word: str
    takes: str


class DictKeywords(InvalidBuiltinArguments):
    """A dict that is not a record is built from keyword arguments."""

    message_template = "cannot compile keyword arguments to `{word}` here"
    help_template = "write the entries in a dict literal: `{takes}`"


class NotAFunction(Rewritable):
    """A name is used as a helper but its definition is not a plain function."""

    code = "MC174"
    message_template = "cannot compile `{name}`, which is not a plain function"
    help_template = "define it with `def`, and write what its decorators do into its body"

    name: str


class OldOutsideStep(Diagnostic):
    """`old` is used where there is no previous state."""

    code = "MC175"
    message_template = "`old` needs a step, but {where} sees only one state"
    help_template = "{instead}"

    where: str
    instead: str


# --- Diagnostics for unsupported or ill-formed statements.


class WhileLoop(Rewritable):
    """A `while` loop or a recursion may go further than a solver unrolls it."""

    code = "MC120"
    message_template = "this {construct} may {excess}"
    help_template = (
        "write `for _ in range(n):` with a `break`, where `n` bounds the number of iterations"
    )

    construct: str = "`while`"
    excess: str = "run for more iterations than are unrolled"


class LoopElse(Rewritable):
    """The `else` of a `while` loop leaves an enclosing loop."""

    code = "MC122"
    message_template = "the `else` of a `{word}` leaves an enclosing loop"
    help_template = "set a local in the `else`, and test it after the loop"

    word: str


class TryStatement(Rewritable):
    """A `try` statement."""

    code = "MC124"
    message_template = "cannot compile {what}"
    help_template = "{instead}"

    instead: str = "test for the failing case first, as in `if key in self.table:`"
    what: str = "a `try` statement"


def caught_in_process(span: Span) -> TryStatement:
    """Return MC124 for a statement whose exception goes to a handler of its process."""
    hint = (
        "test for the failing case first; or, if a method of yours raises it, "
        "give that a name which no other class and no collection has"
    )
    return TryStatement(hint, "catching an exception of this statement", span=span)


def explain_exception_attribute(cls: type, name: str) -> tuple[str, str]:
    """Return why a handler for `cls` cannot read the attribute `name`, and a help."""
    for base in cls.__mro__:
        # Methods, properties and the attributes of built-in exceptions are descriptors.
        if name in vars(base) and not hasattr(type(vars(base)[name]), "__get__"):
            hint = "write an `except` clause for each class, subclasses first, with its value there"
            return "a class attribute of a caught exception", hint
    hint = (
        "have each class that is raised store it from an argument in its own `__init__`, with no "
        "methods in base classes, and raise outside loops; or return it"
    )
    return "unknown to this handler", hint


class WithStatement(Rewritable):
    """A `with` statement."""

    code = "MC125"
    message_template = "cannot compile a `with` statement"
    help_template = "if it only holds a lock, keep just its body: a step is atomic"


class NestedDefinition(Rewritable):
    """A function or class is defined inside a method."""

    code = "MC126"
    message_template = "cannot compile the nested definition of `{name}`"
    help_template = "move it to module level, or make it a method of the spec"

    name: str


class GlobalStatement(NotCompilable):
    """A method declares or changes a variable that is not part of the state."""

    code = "MC128"
    message_template = "`{name}` keeps state outside the spec's fields"
    help_template = "{instead}"

    name: str
    instead: str = "declare it as a field of the spec instead"


class ImportInBody(Rewritable):
    """An `import` inside a method."""

    code = "MC129"
    message_template = "cannot compile an `import` inside a function"
    help_template = "move it to the top of the file"


class RaiseStatement(Rewritable):
    """A `raise` statement."""

    code = "MC130"
    message_template = "cannot compile this `raise` statement"
    help_template = (
        "write `require(...)` in place of `raise Disabled`,"
        ' and `fail("message")` in place of an error that nothing catches'
    )


class AsynchronousCode(NotCompilable):
    """A method uses `await`, `yield` or another asynchronous construct."""

    code = "MC132"
    message_template = "cannot use `{word}` in a step, which is atomic"
    help_template = (
        'make the action a `@process`: a plain `def` that has `yield "label"` between its steps; '
        "in a helper, return a list"
    )

    word: str


class ExpressionWithoutEffect(NotCompilable):
    """An expression statement has no effect."""

    code = "MC143"
    message_template = "expression has no effect"
    help_template = "{instead}"

    instead: str


class DiscardedResult(ExpressionWithoutEffect):
    """The result of a call or lookup, which may raise, is not used."""

    message_template = "cannot compile a call or lookup whose result is not used"

    instead: str = "if it is there because it may raise, assign the result: `_ = ...`"


class UnpackMismatch(Rewritable):
    """A value is unpacked into the wrong number of names."""

    code = "MC145"
    message_template = "cannot unpack {what} into {count} targets"
    help_template = "write one target for each item"

    count: str
    what: str


class ParameterReassigned(Rewritable):
    """A method assigns to one of its parameters."""

    code = "MC147"
    message_template = "cannot compile the rebinding of `{name}`"
    help_template = "assign to a new local variable"

    name: str


class InvalidAssignmentTarget(Rewritable):
    """The target of an assignment or `del` is not an lvalue."""

    code = "MC148"
    message_template = "this target cannot be {verb}"
    help_template = "{instead}"

    verb: str
    instead: str = (
        "assign to `self.field`, `self.field[key]` or a local name; delete `self.field[key]`"
    )


class UnexpectedReturnValue(Rewritable):
    """An action, or a helper without a result, returns a value."""

    code = "MC149"
    message_template = "{body} without a return type returns a value"
    help_template = "{instead}"

    body: str
    instead: str


class MissingReturn(NotCompilable):
    """A claim or helper may end without returning a value."""

    code = "MC150"
    message_template = "`{name}` may end without returning a value"
    help_template = "add a `return` with a value to every path"

    name: str


class UnsupportedPattern(Rewritable):
    """An unsupported `match` pattern."""

    code = "MC154"
    message_template = "{problem}"
    help_template = "{instead}"

    problem: str = "cannot compile this pattern"
    instead: str = "match records by class, enum members, `None`, integers and `_`"


class FailWithoutMessage(Rewritable):
    """`fail` is called without a string literal."""

    code = "MC162"
    message_template = "cannot compile this failure message"
    help_template = 'pass a string literal, as in `fail("message")`'


class UnreachableStatement(NotCompilable):
    """A statement is unreachable."""

    code = "MC177"
    message_template = "unreachable statement: {why}"
    help_template = "remove it, or move it up"

    why: str
