"""Lower a function definition to an IR function."""

from __future__ import annotations

import ast

from modelcheck.frontend.errors.statements import MissingReturn
from modelcheck.frontend.lowering.calls.parameter_copies import copy_assigned_parameters
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import function_locals
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.resolution.source_lookup import read_docstring
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.ir.types import Type
from modelcheck.lang import Component


def _has_diagnostic(node: ast.stmt, scope: Scope) -> bool:
    span = scope.span(node)
    return any(
        span.path == each.span.path and span.line <= each.span.line <= span.end_line
        for each in scope.context.diagnostics
    )


def _qualified_name(definition: ast.FunctionDef, scope: Scope) -> str:
    """Return the function's name relative to the spec: `links.send` for a component's method."""
    is_component_method = scope.owner is not None and issubclass(scope.owner, Component)
    return (
        scope.instance.qualified_name(definition.name) if is_component_method else definition.name
    )


def lower_function(
    definition: ast.FunctionDef,
    parameters: tuple[tuple[str, Type], ...],
    result: Type | None,
    scope: Scope,
    domains: dict[str, Expr] | None = None,
) -> Function:
    """Lower a function in `scope`, reporting diagnostics to the scope's context.

    `result` is the return type, or `None`; `domains` bounds record parameters.
    """
    scope.parameters = frozenset(name for name, _ in parameters)
    scope.return_type = result
    scope.local_names = function_locals(definition) - scope.parameters
    scope.statements = definition.body
    for name, type_ in parameters:
        scope.declare(name, type_)
    scope.statements = statements = copy_assigned_parameters(definition, scope)
    body, falls_through = dispatch.lower_block(statements, scope)
    if result is not None and falls_through and not _has_diagnostic(definition.body[-1], scope):
        span = scope.unit.source.name_span(definition)
        scope.report(MissingReturn(definition.name, span=span))
    spans = {each.arg: scope.span(each) for each in definition.args.args}
    bounded = domains or {}
    return Function(
        _qualified_name(definition, scope),
        tuple(
            Parameter(name, type_, bounded.get(name), span=spans[name])
            for name, type_ in parameters
        ),
        body,
        result,
        doc=read_docstring(definition),
        span=scope.unit.source.name_span(definition),
    )
