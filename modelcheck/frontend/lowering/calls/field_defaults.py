"""Lower the defaults of fields to assignments that precede `@init` or a component's `__init__`."""

from __future__ import annotations

import ast
from copy import deepcopy

from modelcheck.frontend.errors.classes import ClassAttribute
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.component_instances import Instance
from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.lowering.resolution.source_lookup import find_source_unit
from modelcheck.frontend.syntax.guards.leading_guards import names_in
from modelcheck.frontend.syntax.traversal import scope_statements, walk
from modelcheck.ir.stmt import Stmt
from modelcheck.source.span import NO_SPAN

_SELF = "<self>"
"""A name for the instance that no default can mention."""


def lower_defaults(instance: Instance, context: LoweringContext) -> tuple[Stmt, ...]:
    """Return `self.name = default` for each field that has one, reporting to the context."""
    statements: list[Stmt] = []
    for name, (owner, default) in instance.defaults.items():
        unit = find_source_unit(owner.__module__, context, name, NO_SPAN)
        if _is_changed_later(name, default, unit.tree):
            context.report(ClassAttribute(name, span=unit.span(default)))
        scope = Scope(context, instance, unit, FunctionKind.INIT, owner, _SELF, call_stack=(name,))
        value = _ClassScope(owner, names_in(default) & vars(owner).keys()).visit(deepcopy(default))
        target = ast.Attribute(ast.Name(_SELF, ast.Load()), name, ast.Store())
        assignment = ast.copy_location(ast.Assign([target], value), default)
        scope.statements = [ast.fix_missing_locations(assignment)]
        statements += dispatch.lower_block([assignment], scope)[0]
    return tuple(statements)


def _is_changed_later(name: str, default: ast.expr, tree: ast.Module) -> bool:
    """Return whether the module goes on to assign the class attribute or what `default` reads."""
    read = names_in(default)
    return any(
        node.id in read if isinstance(node, ast.Name) else node.attr == name
        for statement in scope_statements(tree.body)
        if statement.lineno > default.lineno and isinstance(statement, ast.Assign | ast.AugAssign)
        for node in walk(statement)
        if isinstance(node, ast.Name | ast.Attribute) and isinstance(node.ctx, ast.Store)
    )


class _ClassScope(ast.NodeTransformer):
    """Qualifies the names that a class body defines with the class."""

    def __init__(self, cls: type, names: set[str]) -> None:
        self.cls = cls
        self.names = names

    def visit_Name(self, node: ast.Name) -> ast.expr:
        if node.id not in self.names:
            return node
        owner = ast.Name(self.cls.__name__, ast.Load())
        return ast.copy_location(ast.Attribute(owner, node.id, node.ctx), node)
