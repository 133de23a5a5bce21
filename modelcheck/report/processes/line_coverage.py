"""Find the source lines a step executed by replaying it with instrumentation.

`self.asked.add(m)` becomes `require(<mark 3> True); self.asked.add(m)`, in helpers too.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, TypeVar, cast

from modelcheck.ir.expr import Call, CoverageProbe, Literal
from modelcheck.ir.stmt import For, If, Require
from modelcheck.ir.traversal import Node, replace_children
from modelcheck.ir.types import BOOL
from modelcheck.semantics.interpreter.environment import (
    ActionDisabled,
    ChoiceSequence,
    Env,
    EvaluationError,
)
from modelcheck.semantics.interpreter.statements import execute
from modelcheck.semantics.interpreter.transition_system import named_fields

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function, Stmt
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State, Step

_N = TypeVar("_N", bound=Node)


@dataclass(frozen=True, slots=True)
class ExecutedLines:
    """A function that a step ran, and the numbers of the lines that ran of it."""

    function: Function
    lines: tuple[int, ...]


def executed_lines(module: Module, before: State | None, step: Step) -> tuple[ExecutedLines, ...]:
    """Give the functions that `step` ran from the state `before`, in the order of their calls.

    Functions of no file are left out.  Requires: `step` is one of `module`; it may have failed.
    """
    marker = _Instrumenter()
    function = module.init if step.action is None else module.action(step.action).function
    marked = marker.function(function)
    fields = {} if before is None else named_fields(module, before)
    seen: set[int] = set()
    start = Env(fields, dict(step.arguments), choices=RecordedChoices(step.choices), marks=seen)
    with suppress(ActionDisabled, EvaluationError):
        execute(marked.body, start)
    lines: dict[int, set[int]] = {}
    functions: dict[int, Function] = {}
    for number in sorted(seen):
        owner, statement = marker.statements[number]
        if owner.span.line:
            functions[id(owner)] = owner
            lines.setdefault(id(owner), set()).update(_lines_of(statement))
    return tuple(ExecutedLines(functions[each], tuple(sorted(lines[each]))) for each in functions)


def _lines_of(statement: Stmt) -> range:
    """Give the lines of a statement; of one with a body, those before it."""
    span = statement.span
    body = statement.then if isinstance(statement, If) else ()
    body = statement.body if isinstance(statement, For) else body
    end = max(span.line, body[0].span.line - 1) if body else span.end_line
    return range(span.line, end + 1)


class RecordedChoices(ChoiceSequence):
    """The choices of a step that was taken before."""

    def __init__(self, taken: Sequence[Value]) -> None:
        """Take the options that it took, in order."""
        super().__init__()
        self._left = iter(taken)

    def choose(self, options: Sequence[Value]) -> Value:
        """Take the same option; the first where the step failed before it chose."""
        return next(self._left, options[0])


class _Instrumenter:
    """Puts marks into functions, each into one once."""

    def __init__(self) -> None:
        """Begin with no mark."""
        self.statements: list[tuple[Function, Stmt]] = []
        """What stands behind each mark, and in which function, by number."""
        self._known: dict[int, Function] = {}

    def function(self, function: Function) -> Function:
        """Give the function with a mark before each of its statements."""
        known = self._known.get(id(function))
        if known is None:
            known = replace(function, body=self._body(function, function.body))
            self._known[id(function)] = known
        return known

    def _body(self, owner: Function, body: tuple[Stmt, ...]) -> tuple[Stmt, ...]:
        marked: list[Stmt] = []
        for each in body:
            number = len(self.statements)
            self.statements.append((owner, each))
            marked += [
                Require(CoverageProbe(Literal(True, BOOL), number)),
                self._statement(owner, each),
            ]
        return tuple(marked)

    def _statement(self, owner: Function, statement: Stmt) -> Stmt:
        match statement:
            case If(test, then, otherwise):
                return replace(
                    statement,
                    test=self._node(test),
                    then=self._body(owner, then),
                    otherwise=self._body(owner, otherwise),
                )
            case For(iterable=iterable, body=body):
                return replace(
                    statement, iterable=self._node(iterable), body=self._body(owner, body)
                )
            case _:
                return cast("Stmt", replace_children(statement, self._node))  # its own kind

    def _node(self, node: _N) -> _N:
        inner = replace_children(node, self._node)
        if isinstance(inner, Call):
            return replace(inner, function=self.function(inner.function))
        return inner
