"""Suggest the fix for an assignment to a record's field: replace the stored record."""

from __future__ import annotations

import ast
from contextlib import suppress
from typing import TYPE_CHECKING

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.ir.types import RecordType

if TYPE_CHECKING:
    from collections.abc import Iterator


def record_update_hint(target: ast.Attribute, scope: Scope) -> str:
    """Return what to write for `record.field = ...` so that the write reaches the state."""
    record, update = _outermost_update(target, "...", scope)
    text = ast.unparse(record)
    store_back = "then store it in the state, in place of the old record"
    if not isinstance(record, ast.Name):
        if _is_rooted_in_self(record, scope):
            return f"write `{text} = {update}`"
        if isinstance(record, ast.Subscript):
            return f"write `{text} = {update}`; a local collection must be stored in the state too"
        return f"create a new one with `{update}`, {store_back}"
    if text in scope.parameters:
        return f"create a new one with `{update}`, {store_back}"
    origin = _state_origin(text, scope)
    if origin is None:
        return f"write `{text} = {update}`, {store_back}: assigning `{text}` changes only the local"
    place, outer_update = _outermost_update(origin, text, scope)
    if _is_used_again(text, target, scope):
        return f"write `{text} = {update}` and then `{ast.unparse(place)} = {outer_update}`"
    return f"write `{ast.unparse(place)} = {_outermost_update(origin, update, scope)[1]}`"


def _outermost_update(target: ast.expr, value: str, scope: Scope) -> tuple[ast.expr, str]:
    """Turn `a.b.c = value` into `a` and `a._replace(b=a.b._replace(c=value))`."""
    while isinstance(target, ast.Attribute) and scope.resolve_instance(target.value) is None:
        value = f"{_update_call_prefix(target.value, scope)}{target.attr}={value})"
        target = target.value
    return target, value


def _update_call_prefix(record: ast.expr, scope: Scope) -> str:
    """Return the start of a call that copies `record`, up to the keyword of the changed field."""
    with suppress(LoweringError):
        kind = dispatch.lower_expr(record, scope).type
        if isinstance(kind, RecordType) and len(kind.fields) == 1:
            return f"{kind.name}("
        if isinstance(kind, RecordType) and kind.by_class:
            return f"replace({ast.unparse(record)}, "
    return f"{ast.unparse(record)}._replace("


def _is_rooted_in_self(node: ast.expr, scope: Scope) -> bool:
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return scope.is_self(node)


def _body_nodes(scope: Scope) -> Iterator[ast.AST]:
    return (node for statement in scope.statements for node in ast.walk(statement))


def _state_origin(name: str, scope: Scope) -> ast.expr | None:
    """Return the place in the state that a local was read from, if that is certain."""
    stores = [
        ast.unparse(e) for e in _body_nodes(scope) if isinstance(getattr(e, "ctx", 0), ast.Store)
    ]
    place = next(filter(None, (_bound_expression(name, each) for each in _body_nodes(scope))), None)
    if place is None or stores.count(name) != 1 or not _is_rooted_in_self(place, scope):
        return None
    keys = [each.slice for each in ast.walk(place) if isinstance(each, ast.Subscript)]
    # A key must name the same entry when it is evaluated again.
    is_stable = all(
        not isinstance(node, ast.Call)
        and stores.count(ast.unparse(node)) <= (1 if isinstance(node, ast.Name) else 0)
        for key in keys
        for node in ast.walk(key)
    )
    return place if is_stable else None


def _bound_expression(name: str, node: ast.AST) -> ast.expr | None:
    """Return the expression from which a statement binds `name`, with lookups as subscripts."""
    match node:
        case (
            ast.Assign(targets=[ast.Name(id=bound)], value=value)
            | ast.AnnAssign(target=ast.Name(id=bound), value=value)
        ) if bound == name:
            match value:
                case ast.Call(func=ast.Attribute(value=table, attr="get"), args=[key, *_]):
                    return ast.Subscript(table, key)
                case _:
                    return value
        case ast.For(
            target=ast.Tuple(elts=[ast.Name() as key, ast.Name(id=bound)]),
            iter=ast.Call(func=ast.Attribute(value=table, attr="items")),
        ) if bound == name:
            return ast.Subscript(table, key)
        case _:
            return None


def _is_used_again(name: str, target: ast.Attribute, scope: Scope) -> bool:
    """Check whether the local may be read after the assignment, and so must be updated too."""
    return any(
        (isinstance(each, ast.Name) and each.id == name and each.lineno > target.lineno)
        or (isinstance(each, ast.For) and target in ast.walk(each))
        for each in _body_nodes(scope)
    )
