"""The statements that replace `yield`, inlined calls, `try` and `raise` in a flattened process.

Flattening creates them, among ordinary Python statements, and `ProcessGraph._statement` has a case
for each. None reaches the generated code. They derive from `ast.stmt` so that `walk` and `clone`
work on a mixed tree, and they compare by identity so that they can be keys.

    yield "a"                            Suspend
    x = yield from f()                   Inlined, which begins with an Unbind of the locals of `f`
    raise E, if a handler catches it     Throw
    try ... except                       Catch
    try ... finally                      Cleanup
    d[k], if `KeyError` is caught        Protected

`Catch` and `Cleanup` only say where jumps lead, so they can span several steps. A `Protected`
becomes a real `try` within one step, which turns an exception that CPython raises into a jump.
"""

from __future__ import annotations

import ast
from dataclasses import dataclass

from modelcheck.lang.processes import Site
from modelcheck.loader.syntax.processes.exceptions import Error, TryBlock
from modelcheck.loader.syntax.processes.generators import Function


@dataclass(eq=False)
class Statement(ast.stmt):
    """A statement that Python does not have. `_fields` names the children that `walk` visits."""

    lineno: int


@dataclass(eq=False)
class Suspend(Statement):
    """A `yield value`, reached through the `yield from`s that precede it in `chain`."""

    label: str
    chain: tuple[Site, ...]
    value: ast.expr


@dataclass(eq=False)
class Inlined(Statement):
    """The body of a function or of a `with`, in which a `return` assigns `result`."""

    _fields = ("code",)
    function: Function | None
    code: list[ast.stmt]
    result: ast.expr | None
    earlier_reads: frozenset[str] = frozenset()
    """The names that CPython reads before the call, and the flattened code only later."""


@dataclass(eq=False)
class Unbind(Statement):
    """Leaves some locals unassigned."""

    names: tuple[str, ...]


@dataclass(eq=False)
class Throw(Statement):
    """A `raise value` that is a jump. Without `error`, it raises the current exception again."""

    error: Error | None
    value: ast.expr
    statement: ast.Raise
    """For reports: the original, which has the position."""


@dataclass(eq=False)
class Protected(Statement):
    """Ordinary statements in a real `try`, which jumps on each of `errors`."""

    _fields = ("body",)
    body: list[ast.stmt]
    errors: tuple[Error, ...]


@dataclass(eq=False)
class Catch(Statement):
    """A `try` with `except`; the local `variable` holds the exception if any code reads that."""

    _fields = ("body", "handlers", "orelse")
    body: list[ast.stmt]
    block: TryBlock
    variable: str
    handlers: list[ast.ExceptHandler]
    orelse: list[ast.stmt]


@dataclass(eq=False)
class Cleanup(Statement):
    """A `try` with `finally`; the local `pending` holds a returned value until that has run."""

    _fields = ("body", "finalbody")
    body: list[ast.stmt]
    block: TryBlock
    variable: str
    finalbody: list[ast.stmt]
    pending: str
