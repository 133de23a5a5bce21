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
"""The fields that have a value on every path."""


def check_definite_assignment(module: Module) -> tuple[Diagnostic, ...]:
    """Find the fields that @init may leave without a value (MC194) or read before (MC195)."""
    init = module.init
    flow = _DefiniteAssignment()
    end = flow.outcome(init.body, frozenset())
    findings: list[Diagnostic] = list(dict.fromkeys(flow.findings))
    if end is None:
        return tuple(findings)
    unset = [each.name for each in module.fields if each.name not in end]
    if unset:
        names = ", ".join(f"`self.{name}`" for name in unset)
        findings.append(FieldsUnset(init.name, names, span=init.span))
    return tuple(findings)


class _DefiniteAssignment(ForwardAnalysis[AssignedFields]):
    def __init__(self) -> None:
        self.findings: list[Diagnostic] = []

    def join(self, left: AssignedFields, right: AssignedFields) -> AssignedFields:
        return left & right

    def assign(self, statement: Assign, known: AssignedFields) -> AssignedFields:
        self._read(statement.value, known)
        return self._put(statement.place, known)

    def visit_expr(self, expr: Expr, known: AssignedFields) -> AssignedFields:
        self._read(expr, known)
        return known

    def perform(self, statement: CallStmt, known: AssignedFields) -> AssignedFields | None:
        for argument in statement.call.arguments:
            self._read(argument, known)
        after = self.outcome(statement.call.function.body, known)
        if after is None or statement.result is None:
            return after
        return self._put(statement.result, after)

    def visit_return(self, statement: Return, known: AssignedFields) -> AssignedFields:
        if statement.value is not None:
            self._read(statement.value, known)
        return known

    def enter_loop(self, loop: For, known: AssignedFields) -> AssignedFields:
        self._read(loop.iterable, known)
        return known

    def enter_iteration(self, loop: For, known: AssignedFields) -> AssignedFields:
        del loop
        return known

    def _put(self, place: Place, known: AssignedFields) -> AssignedFields:
        root = root_of(place)
        if isinstance(place, KeyPlace):
            self._read(place, known)
            if isinstance(root, FieldPlace):
                self._need(root.name, root.span, known)
            return known
        return known | {root.name} if isinstance(root, FieldPlace) else known

    def _read(self, node: Node, known: AssignedFields) -> None:
        for each in walk(node):
            match each:
                case FieldRead(name, _, span=span):
                    self._need(name, span, known)
                case Call(function):
                    self.run(function.body, known)
                case _:
                    pass

    def _need(self, name: str, span: Span, known: AssignedFields) -> None:
        if name not in known:
            self.findings.append(FieldReadBeforeSet(name, span=span))
