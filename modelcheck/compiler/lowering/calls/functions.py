"""Lower a function definition to an IR function."""

from __future__ import annotations

import ast
from dataclasses import replace

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.builders import none, reject_iterator
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.effects import may_mutate, may_return_alias
from modelcheck.compiler.lowering.core.inference import LocalFacts
from modelcheck.compiler.lowering.core.method_rewrites import with_method_syntax
from modelcheck.compiler.lowering.core.scope import Scope, block_locals, function_locals
from modelcheck.compiler.lowering.core.unions import merge_types
from modelcheck.compiler.lowering.expressions.lvalues import fresh_local_name
from modelcheck.compiler.lowering.resolution.source_lookup import read_docstring
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Assign, Function, LocalPlace, Parameter, Return, Stmt
from modelcheck.ir.type_relations import erase_bounds
from modelcheck.ir.types import NEVER, NONE, Type
from modelcheck.lang import Component
from modelcheck.loader.errors.expressions import MissingReturn
from modelcheck.loader.syntax.iterator_locals import inline_iterators
from modelcheck.loader.syntax.traversal import renamed, returned_values
from modelcheck.source.span import Span


def _has_diagnostic(node: ast.stmt, scope: Scope) -> bool:
    span = scope.span(node)
    return any(
        span.path == diagnostic.span.path and span.line <= diagnostic.span.line <= span.end_line
        for diagnostic in scope.context.diagnostics
    )


def _qualified_name(definition: ast.FunctionDef, scope: Scope) -> str:
    """Return the function's name relative to the spec: `links.send` for a component's method."""
    if scope.owner is not None and issubclass(scope.owner, Component):
        return scope.instance.qualified_name(definition.name)
    return definition.name


def unannotated_result(definition: ast.FunctionDef) -> Type | None:
    """Return `None` if a function returns no value, else `NEVER`, to infer its type."""
    return NEVER if any(returned_values(definition)) else None


def parameter_type(argument: Expr) -> Type:
    """Return the type of a parameter that has no annotation.

    Raises: `LoweringError` for an iterator, which a second use finds empty.
    """
    reject_iterator(argument)
    return erase_bounds(argument.type)


def check_result_is_known(function: Function) -> None:
    """Raise a `LoweringError` if errors in a function, already reported, left its result open."""
    if function.result == NEVER:
        raise LoweringError(None)


def _declare_unbound(span: Span, scope: Scope) -> tuple[Stmt, ...]:
    """Set the locals that may be read before they are assigned to `None`."""
    scope.assigned |= scope.facts.unbound
    names = sorted(scope.facts.unbound)
    places = (LocalPlace(name, scope.locals[name], span=span) for name in names)
    return tuple(Assign(place, none(span), span=span) for place in places)


def lower_function(
    definition: ast.FunctionDef,
    parameters: tuple[tuple[str, Type], ...],
    result: Type | None,
    scope: Scope,
    domains: dict[str, Expr] | None = None,
) -> Function:
    """Lower a function in `scope`, reporting diagnostics to the scope's context.

    `result` is the return type, `NEVER` to infer it, or `None`; `domains` bounds parameters.
    """
    # Generated functions share the position of their call, so the key has their name too.
    position = scope.unit.source, definition.lineno, definition.col_offset
    key = (*position, parameters, scope.call_stack[-1:])
    known = scope.context.inference.functions
    if key not in known:
        if ignored := scope.context.options.ignored_annotations:
            from modelcheck.loader.declarations.ignored_annotations import erase_local_annotations

            definition = erase_local_annotations(definition, scope.unit.source, ignored)
        released = inline_iterators(definition, scope.unit.namespace)
        inlined = inline_iterators(released, scope.unit.namespace, is_extended=True)
        known[key] = LocalFacts(with_method_syntax(inlined, scope.unit.namespace))
        known[key].has_new_form = inlined is not released
    scope.facts = known[key]
    definition = scope.facts.definition or definition
    scope.infers_result = result == NEVER
    scope.parameters = frozenset(name for name, _ in parameters)
    scope.return_type = result
    scope.local_names = function_locals(definition) - scope.parameters
    scope.statements = definition.body
    for name, type_ in parameters:
        scope.declare(name, type_)
    scope.statements = statements = _copy_assigned_parameters(definition, scope)
    scope.locals |= scope.facts.types
    span = scope.unit.source.name_span(definition)
    prologue = _declare_unbound(span, scope)
    with scope.context.releases.taint.within(span):
        if scope.facts.has_new_form:
            scope.context.releases.note_newly_compiled()
        body, falls_through = dispatch.lower_block(statements, scope)
    body = (*prologue, *body)
    if scope.infers_result:
        result = scope.return_type or NEVER
    if falls_through and result is not None and not _has_diagnostic(definition.body[-1], scope):
        if not scope.infers_result:
            scope.report(MissingReturn(definition.name, span=span))
        elif result != NEVER:
            result = merge_types(result, NONE)
            body = (*body, Return(none(span), span=span))
    spans = {arg.arg: scope.span(arg) for arg in definition.args.args}
    bounded = domains or {}
    declared = tuple(
        Parameter(name, type_, bounded.get(name), span=spans[name]) for name, type_ in parameters
    )
    name, doc = _qualified_name(definition, scope), read_docstring(definition)
    plain = Function(name, declared, body, result, doc=doc, span=span)
    precise = replace(plain, follows_lists=True)
    # A helper is inlined if it may return an alias, and hoisted if it may mutate.  Both show in
    # the digest.
    is_same = all(test(plain) == test(precise) for test in (may_return_alias, may_mutate))
    return precise if is_same or scope.context.releases.uses(Fallback.OBJECTS) else plain


# --- Turn an assignment to a parameter into one to a local copy, since IR parameters are constant.
#
# def half(self, k):           def half(self, k):
#     k = k // 2        ->         k_2 = k
#     return k                     k_2 = k_2 // 2
#                                  return k_2


def _copy_assigned_parameters(definition: ast.FunctionDef, scope: Scope) -> list[ast.stmt]:
    """Return the function's body, without assignments to parameters.

    Requires: the parameters are declared in `scope`.
    """
    body = definition.body
    for name in sorted(scope.parameters & function_locals(definition)):
        start = next(n for n, statement in enumerate(body) if name in block_locals([statement]))
        local = fresh_local_name(name, scope)
        scope.local_names |= {local}
        scope.locals[local] = erase_bounds(scope.locals[name])
        copy = ast.Assign([ast.Name(local, ast.Store())], ast.Name(name, ast.Load()))
        ast.fix_missing_locations(ast.copy_location(copy, body[start]))
        rest = [renamed(statement, {name: local}) for statement in body[start:]]
        body = [*body[:start], copy, *rest]
    return body
