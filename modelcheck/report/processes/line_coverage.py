"""Find the source lines a step executed by replaying it with instrumentation.

`self.asked.add(m)` becomes `require(<probe 3> True); self.asked.add(m)`, in helpers too.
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
    """A function that a step called, and the numbers of its executed lines."""

    function: Function
    lines: tuple[int, ...]


def executed_lines(module: Module, before: State | None, step: Step) -> tuple[ExecutedLines, ...]:
    """Return the executed lines of each function that `step` calls from the state `before`.

    Functions without a source file are omitted.
    Requires: `step` is a step of `module`; it may have failed.
    """
    instrumenter = _Instrumenter()
    function = module.init if step.action is None else module.action(step.action).function
    if not module.has_bodies:
        return (ExecutedLines(function, ()),)
    instrumented = instrumenter.instrument_function(function)
    fields = {} if before is None else named_fields(module, before)
    seen: set[int] = set()
    start = Env(
        fields, dict(step.arguments), choices=RecordedChoices(step.choices), hit_probes=seen
    )
    with suppress(ActionDisabled, EvaluationError):
        execute(instrumented.body, start)
    lines: dict[int, set[int]] = {}
    functions: dict[int, Function] = {}
    for number in sorted(seen):
        owner, statement = instrumenter.statements[number]
        if owner.span.line:
            functions[id(owner)] = owner
            lines.setdefault(id(owner), set()).update(_statement_lines(statement))
    return tuple(ExecutedLines(functions[each], tuple(sorted(lines[each]))) for each in functions)


def _statement_lines(statement: Stmt) -> range:
    """Return the lines of a statement; for a compound statement, those of its header."""
    span = statement.span
    body = statement.then if isinstance(statement, If) else ()
    body = statement.body if isinstance(statement, For) else body
    end = max(span.line, body[0].span.line - 1) if body else span.end_line
    return range(span.line, end + 1)


class RecordedChoices(ChoiceSequence):
    """Replays the choices of a recorded step."""

    def __init__(self, taken: Sequence[Value]) -> None:
        super().__init__()
        self._remaining = iter(taken)

    def choose(self, options: Sequence[Value]) -> Value:
        """Return the recorded choice, or the first option if the step failed before it."""
        return next(self._remaining, options[0])


class _Instrumenter:
    """Inserts coverage probes into functions, once per function."""

    def __init__(self) -> None:
        self.statements: list[tuple[Function, Stmt]] = []
        """The function and statement of each probe, by probe number."""
        self._instrumented: dict[int, Function] = {}

    def instrument_function(self, function: Function) -> Function:
        """Return a copy of `function` with a probe before each statement."""
        result = self._instrumented.get(id(function))
        if result is None:
            result = replace(function, body=self._instrument_body(function, function.body))
            self._instrumented[id(function)] = result
        return result

    def _instrument_body(self, owner: Function, body: tuple[Stmt, ...]) -> tuple[Stmt, ...]:
        instrumented: list[Stmt] = []
        for each in body:
            number = len(self.statements)
            self.statements.append((owner, each))
            instrumented += [
                Require(CoverageProbe(Literal(True, BOOL), number)),
                self._instrument_statement(owner, each),
            ]
        return tuple(instrumented)

    def _instrument_statement(self, owner: Function, statement: Stmt) -> Stmt:
        match statement:
            case If(test, then, otherwise):
                return replace(
                    statement,
                    test=self._instrument_calls(test),
                    then=self._instrument_body(owner, then),
                    otherwise=self._instrument_body(owner, otherwise),
                )
            case For(iterable=iterable, body=body):
                return replace(
                    statement,
                    iterable=self._instrument_calls(iterable),
                    body=self._instrument_body(owner, body),
                )
            case _:
                return cast(
                    "Stmt", replace_children(statement, self._instrument_calls)
                )  # same class

    def _instrument_calls(self, node: _N) -> _N:
        inner = replace_children(node, self._instrument_calls)
        if isinstance(inner, Call):
            return replace(inner, function=self.instrument_function(inner.function))
        return inner
