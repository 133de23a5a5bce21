"""Diagnostics for calls of helpers, methods, builtins and intrinsics."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, NotCompilable, Rewritable


class RecursiveHelper(Rewritable):
    """A helper calls itself, directly or through others."""

    code: ClassVar[str] = "MC123"
    message_template: ClassVar[str] = "cannot compile recursive function `{name}`: {path}"
    help_template: ClassVar[str] = "replace the recursion with a loop"

    name: str
    path: str


class UnknownMethod(NotCompilable):
    """A call to a method that the language does not support on this type."""

    code: ClassVar[str] = "MC139"
    message_template: ClassVar[str] = "unknown or unsupported method `{name}` on {type}"
    help_template: ClassVar[str] = "{suggestion}"

    type: str
    name: str
    suggestion: str


class UnsupportedBuiltin(Rewritable):
    """A call to an unsupported Python builtin."""

    code: ClassVar[str] = "MC140"
    message_template: ClassVar[str] = "cannot compile the builtin `{name}`"
    help_template: ClassVar[str] = "{instead}"

    name: str
    instead: str


class UnsupportedCall(Rewritable):
    """A call to something other than a helper or an intrinsic."""

    code: ClassVar[str] = "MC141"
    message_template: ClassVar[str] = "cannot compile a call to `{name}`"
    help_template: ClassVar[str] = "{instead}"

    name: str
    instead: str = "rewrite it with builtins, or define it as a function in this file"


class StarredArgument(Rewritable):
    """Argument unpacking or a starred assignment target."""

    code: ClassVar[str] = "MC142"
    message_template: ClassVar[str] = "cannot compile `*` or `**` unpacking here"
    help_template: ClassVar[str] = (
        "if their number is fixed, list the arguments or targets individually"
    )


class MutationInExpression(Rewritable):
    """A collection is mutated inside an expression."""

    code: ClassVar[str] = "MC151"
    message_template: ClassVar[str] = (
        "cannot compile `{name}`, which mutates `{what}`, inside this expression"
    )
    help_template: ClassVar[str] = "{instead}"

    name: str
    what: str
    instead: str


class InvalidOldArgument(Diagnostic):
    """`old` is called with something other than `self`."""

    code: ClassVar[str] = "MC152"
    message_template: ClassVar[str] = "the argument of `old` must be `self`"
    help_template: ClassVar[str] = "write `{example}`"

    example: str


class UnsupportedSuper(Rewritable):
    """`super()` is used for something other than calling a method."""

    code: ClassVar[str] = "MC155"
    message_template: ClassVar[str] = "{problem}"
    help_template: ClassVar[str] = "{instead}"

    problem: str
    instead: str


class ImpureCallInExpression(Rewritable):
    """A helper that writes state or has a guard is called inside an expression."""

    code: ClassVar[str] = "MC156"
    message_template: ClassVar[str] = (
        "cannot compile `{name}`, which {does}, inside this expression"
    )
    help_template: ClassVar[str] = (
        "write the expression as statements, with `x = {name}(...)` in its `if` or loop"
    )

    name: str
    does: str


class InvalidBuiltinArguments(Rewritable):
    """An intrinsic or builtin is called with the wrong arguments."""

    code: ClassVar[str] = "MC159"
    message_template: ClassVar[str] = "unsupported arguments to `{word}`"
    help_template: ClassVar[str] = "the supported form is {takes}"

    word: str
    takes: str


class NotAFunction(Rewritable):
    """A name is used as a helper but its definition is not a plain function."""

    code: ClassVar[str] = "MC174"
    message_template: ClassVar[str] = "cannot compile `{name}`, which is not a plain function"
    help_template: ClassVar[str] = (
        "define it with `def`, and write what its decorators do into its body"
    )

    name: str


class OldOutsideStep(Diagnostic):
    """`old` is used where there is no previous state."""

    code: ClassVar[str] = "MC175"
    message_template: ClassVar[str] = "`old` needs a step, but {where} sees only one state"
    help_template: ClassVar[str] = "{instead}"

    where: str
    instead: str


CALL_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (
    RecursiveHelper,
    UnknownMethod,
    UnsupportedBuiltin,
    UnsupportedCall,
    StarredArgument,
    MutationInExpression,
    InvalidOldArgument,
    UnsupportedSuper,
    ImpureCallInExpression,
    InvalidBuiltinArguments,
    NotAFunction,
    OldOutsideStep,
)
