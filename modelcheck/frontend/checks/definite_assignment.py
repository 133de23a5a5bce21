"""Definite assignment analysis of the fields in `@init`."""

from __future__ import annotations

from typing import TypeAlias

from modelcheck.frontend.checks.dataflow import ForwardAnalysis
from modelcheck.frontend.errors.checks import FieldReadBeforeSet, FieldsUnset
from modelcheck.frontend.lowering.core.effects import root_of
from modelcheck.ir.expr import Call, Expr, FieldRead
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Assign, CallStmt, FieldPlace, For, KeyPlace, Place, Return
from modelcheck.ir.traversal import Node, walk
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span

AssignedFields: TypeAlias = frozenset[str]
"""The fields that are assigned on every path."""


def check_definite_assignment(module: Module) -> tuple[Diagnostic, ...]:
    """Report fields that `@init` may leave unassigned (MC194) or read too early (MC195)."""
    init = module.init
    analysis = _DefiniteAssignment()
    end = analysis.outcome(init.body, frozenset())
    diagnostics: list[Diagnostic] = list(dict.fromkeys(analysis.diagnostics))
    if end is None:
        return tuple(diagnostics)
    unset = [each.name for each in module.fields if each.name not in end]
    if unset:
        names = ", ".join(f"`self.{name}`" for name in unset)
        diagnostics.append(FieldsUnset(init.name, names, span=init.span))
    return tuple(diagnostics)


class _DefiniteAssignment(ForwardAnalysis[AssignedFields]):
    def __init__(self) -> None:
        self.diagnostics: list[Diagnostic] = []

    def join(self, left: AssignedFields, right: AssignedFields) -> AssignedFields:
        return left & right

    def assign(self, statement: Assign, state: AssignedFields) -> AssignedFields:
        self._read(statement.value, state)
        return self._put(statement.place, state)

    def visit_expr(self, expr: Expr, state: AssignedFields) -> AssignedFields:
        self._read(expr, state)
        return state

    def perform(self, statement: CallStmt, state: AssignedFields) -> AssignedFields | None:
        for argument in statement.call.arguments:
            self._read(argument, state)
        after = self.outcome(statement.call.function.body, state)
        if after is None or statement.result is None:
            return after
        return self._put(statement.result, after)

    def visit_return(self, statement: Return, state: AssignedFields) -> AssignedFields:
        if statement.value is not None:
            self._read(statement.value, state)
        return state

    def enter_loop(self, loop: For, state: AssignedFields) -> AssignedFields:
        self._read(loop.iterable, state)
        return state

    def enter_iteration(self, loop: For, state: AssignedFields) -> AssignedFields:
        del loop
        return state

    def _put(self, place: Place, state: AssignedFields) -> AssignedFields:
        root = root_of(place)
        if isinstance(place, KeyPlace):
            self._read(place, state)
            if isinstance(root, FieldPlace):
                self._need(root.name, root.span, state)
            return state
        return state | {root.name} if isinstance(root, FieldPlace) else state

    def _read(self, node: Node, state: AssignedFields) -> None:
        for each in walk(node):
            match each:
                case FieldRead(name, _, span=span):
                    self._need(name, span, state)
                case Call(function):
                    self.run(function.body, state)
                case _:
                    pass

    def _need(self, name: str, span: Span, state: AssignedFields) -> None:
        if name not in state:
            self.diagnostics.append(FieldReadBeforeSet(name, span=span))
