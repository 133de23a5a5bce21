"""Lower set, list, tuple and dict literals, including `*` and `**` unpacking.

[*log, line]             list(log) + [line]
{*some, one}             set(some) | {one}
{**table, key: value}    dict(table) | {key: value}
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Sequence
from functools import reduce
from itertools import groupby
from typing import Final

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.coercions import (
    coerce_tuple,
    is_variadic_tuple,
    unify_tuples,
)
from modelcheck.compiler.lowering.core.context import LoweringError, NeedsStatement
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import (
    collection_name,
    format_type,
    is_mixed_dict,
)
from modelcheck.compiler.lowering.core.unions import join_types
from modelcheck.compiler.lowering.resolution.type_analysis import tuple_with_list
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Constant, Expr, ListLiteral, MakeRecord, MapLiteral, SetLiteral
from modelcheck.ir.type_relations import is_assignable, item_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import tuple_name
from modelcheck.loader.errors.expressions import StarredArgument
from modelcheck.loader.errors.typing import HASHED_ROLES, MixedDict, NestedMutableType
from modelcheck.loader.syntax.traversal import has_starred, located
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span

_HASHABLE_HINTS: Final = {
    "set": "`frozenset(...)` around it",
    "dict": "`Map(...)` around it",
    "list": "`tuple(...)` around it",
    "deque": "`tuple(...)` around it",
    "defaultdict": "`Map(...)` around it",
    "Counter": "a `Map` from elements to counts",
}
"""Hashable replacements for mutable collections."""
_FROZEN_RECORD_HINT: Final = "`@dataclass(frozen=True)`, with immutable fields"


def lower_collection_literal(
    node: ast.Set | ast.List | ast.Dict | ast.Tuple, scope: Scope, expected: Type | None
) -> Expr:
    """Lower a collection literal, using the expected element type if the elements fit it."""
    span = scope.span(node)
    match node:
        case ast.Set(elts=elements):
            hint = expected_element(expected, ty.SetType)
            items = _lower_elements(elements, scope, hint)
            type_ = ty.SetType(infer_element_type(items, hint))
            check_hashable(type_.element, "a member of a set", items[0])
            return SetLiteral(items, type_, span=span)
        case ast.List(elts=elements):
            hint = expected_element(expected, ty.ListType)
            items = _lower_elements(elements, scope, hint)
            return ListLiteral(items, ty.ListType(infer_element_type(items, hint)), span=span)
        case ast.Dict():
            return _lower_dict(node, scope, expected)
        case ast.Tuple(elts=elements):
            return _lower_tuple(elements, scope, expected, span)


def _lower_tuple(nodes: list[ast.expr], scope: Scope, expected: Type | None, span: Span) -> Expr:
    """Lower a tuple literal to an anonymous record; the empty tuple is a sequence."""
    element = expected_element(expected, ty.ListType)
    if not nodes:
        return ListLiteral((), ty.ListType(element or ty.NEVER, kind=ty.ListKind.TUPLE), span=span)
    hints: tuple[Type | None, ...] = next(
        (
            tuple(type_ for _, type_ in member.fields)
            for member in _union_members(expected)
            if isinstance(member, ty.RecordType) and member.name == tuple_name(len(nodes))
        ),
        (element,) * len(nodes),
    )
    pairs = zip(nodes, hints, strict=True)
    items = tuple(dispatch.lower_expr(node, scope, hint) for node, hint in pairs)
    types = tuple(infer_element_type((x,), hint) for x, hint in zip(items, hints, strict=True))
    if with_list := tuple_with_list(types, scope.context, span):
        return MakeRecord(items, with_list, span=span)
    for item in items:
        check_hashable(item.type, "an item of a tuple", item)
    return MakeRecord(items, ty.tuple_type(types), span=span)


def _lower_dict(node: ast.Dict, scope: Scope, expected: Type | None) -> Expr:
    key_hint, value_hint = expected_entry(expected)
    keys, values = list[Expr](), list[Expr]()
    for key, value in zip(node.keys, node.values, strict=True):
        if key is None:
            raise LoweringError(StarredArgument(span=scope.span(value)))
        keys.append(dispatch.lower_expr(key, scope, key_hint))
        values.append(dispatch.lower_expr(value, scope, value_hint))
    keys, values = unify_tuples(keys, scope), unify_tuples(values, scope)
    type_ = ty.MapType(infer_element_type(keys, key_hint), infer_element_type(values, value_hint))
    if keys:
        check_hashable(type_.key, "a key", keys[0])
    return MapLiteral(tuple(zip(keys, values, strict=True)), type_, span=scope.span(node))


def _lower_elements(nodes: list[ast.expr], scope: Scope, hint: Type | None) -> tuple[Expr, ...]:
    items = tuple(dispatch.lower_expr(node, scope, hint) for node in nodes)
    sequence = next((item.type for item in items if is_variadic_tuple(item.type)), None)
    return tuple(coerce_tuple(item, sequence) for item in items)


def infer_element_type(items: Sequence[Expr], hint: Type | None) -> Type:
    """Return `hint` if all items are assignable to it, and otherwise the join of their types."""
    joined = join_types(item.type for item in items)
    return hint if hint is not None and is_assignable(joined, hint) else joined


def check_hashable(type_: Type, role: str, expr: Expr) -> None:
    """Check that values of `type_` can be set elements or dict keys.

    Raises: `LoweringError` (MC204) if they are unhashable in CPython.
    """
    mutable = next((member for member in union_members(type_) if ty.is_mutable(member)), None)
    if mutable is not None:
        if is_mixed_dict(mutable) and role not in HASHED_ROLES:
            raise LoweringError(MixedDict("", "", "", span=expr.span, keeps_meaning=True))
        hint = _HASHABLE_HINTS.get(collection_name(mutable), _FROZEN_RECORD_HINT)
        found = format_type(type_).replace("dict[?, ?]", "dict")
        raise LoweringError(
            NestedMutableType(found, role, hint, span=expr.span, keeps_meaning=role in HASHED_ROLES)
        )


def expected_element(expected: Type | None, kind: type[ty.SetType | ty.ListType]) -> Type | None:
    """Return the element type of the first member of `expected` that is of the given kind."""
    members = _union_members(expected)
    return next((member.element for member in members if isinstance(member, kind)), None)


def expected_entry(expected: Type | None) -> tuple[Type | None, Type | None]:
    """Return the key type and the value type of the dict that `expected` asks for, if any."""
    table = expected_map_type(expected)
    return (table.key, table.value) if table else (None, None)


def expected_map_type(expected: Type | None) -> ty.MapType | None:
    members = _union_members(expected)
    return next((member for member in members if isinstance(member, ty.MapType)), None)


def _union_members(expected: Type | None) -> tuple[Type, ...]:
    return () if expected is None else union_members(expected)


def expand_fixed_tuples(node: ast.Tuple, scope: Scope) -> ast.Tuple | None:
    """Rewrite `(*pair, x)` to `(pair[0], pair[1], x)`; `None` unless all lengths are known."""
    if not (has_starred(node.elts) and scope.context.releases.uses(Fallback.CONVERSIONS)):
        return None
    items: list[ast.expr] = []
    for item in node.elts:
        if not isinstance(item, ast.Starred):
            items.append(item)
            continue
        value = dispatch.lower_expr(item.value, scope)
        known = value.value if isinstance(value, Constant) else None
        parts = known if type(known) is tuple else item_types(value.type)
        if not parts:
            return None
        if may_choose(value):
            raise NeedsStatement(StarredArgument(span=scope.span(item)), item.value)
        indexes = map(ast.Constant, range(len(parts)))
        items += (located(ast.Subscript(item.value, n, ast.Load()), item) for n in indexes)
    return ast.copy_location(ast.Tuple(items, ast.Load()), node)


def desugar_star_unpacking(node: ast.Set | ast.List | ast.Dict | ast.Tuple) -> ast.expr | None:
    """Rewrite a literal with `*` or `**` to `+` or `|` of its segments, else return `None`."""
    match node:
        case ast.Dict(keys=keys) if None in keys:
            segments = _dict_segments(node)
        case ast.List(elts=elements) | ast.Set(elts=elements) if has_starred(elements):
            segments = _sequence_segments(node)
        case ast.Tuple(elts=elements) if has_starred(elements):
            return _copy_call("tuple", ast.copy_location(ast.List(elements, ast.Load()), node))
        case _:
            return None
    op = ast.Add() if isinstance(node, ast.List) else ast.BitOr()
    return reduce(lambda left, right: ast.copy_location(ast.BinOp(left, op, right), node), segments)  # pyright: ignore[reportArgumentType]


def _is_starred(element: ast.expr) -> bool:
    return isinstance(element, ast.Starred)


def _sequence_segments(node: ast.List | ast.Set) -> Iterator[ast.expr]:
    """Yield a copy of each starred collection, and a literal for the elements in between."""
    for is_spread, group in groupby(node.elts, _is_starred):
        if is_spread:
            name = "list" if isinstance(node, ast.List) else "set"
            yield from (
                _copy_call(name, element.value)
                for element in group
                if isinstance(element, ast.Starred)
            )
        else:
            elements = [*group]
            literal = ast.List(elements) if isinstance(node, ast.List) else ast.Set(elements)
            yield ast.copy_location(literal, elements[0])


def _dict_segments(node: ast.Dict) -> Iterator[ast.expr]:
    """Yield a copy of each `**` dict, and a literal for the pairs in between."""
    pairs = zip(node.keys, node.values, strict=True)
    for is_spread, group in groupby(pairs, lambda pair: pair[0] is None):
        keys, values = zip(*group, strict=True)
        if is_spread:
            yield from (_copy_call("dict", value) for value in values)
        else:
            yield ast.copy_location(ast.Dict([*keys], [*values]), values[0])


def _copy_call(name: str, collection: ast.expr) -> ast.expr:
    function = ast.copy_location(ast.Name(name), collection)
    return ast.copy_location(ast.Call(function, [collection], []), collection)
