"""Lower set, list, tuple and dict literals, including `*` and `**` unpacking.

[*log, line]             list(log) + [line]
{*some, one}             set(some) | {one}
{**table, key: value}    dict(table) | {key: value}
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from functools import reduce
from itertools import groupby
from operator import itemgetter
from typing import Final

from modelcheck.frontend.errors.calls import StarredArgument
from modelcheck.frontend.errors.typing import NestedMutableType, UnsupportedType
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.messages import collection_name, format_type
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.tuple_constants import reject_tuple_constant
from modelcheck.ir.expr import Expr, ListLiteral, MakeRecord, MapLiteral, SetLiteral
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import (
    NEVER,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    is_mutable,
    tuple_type,
)
from modelcheck.ir.values import tuple_name
from modelcheck.source.span import Span


def lower_collection_literal(
    node: ast.Set | ast.List | ast.Dict | ast.Tuple, scope: Scope, expected: Type | None
) -> Expr:
    """Give a display; its element type is the expected one where the elements fit it."""
    span = scope.span(node)
    match node:
        case ast.Set(elts=elements):
            hint = expected_set(expected)
            items = _elements(elements, scope, hint.element if hint else None)
            type_ = SetType(infer_element_type(items, hint.element if hint else None))
            check_hashable(type_.element, "a member of a set", items[0])
            return SetLiteral(items, type_, span=span)
        case ast.List(elts=elements):
            wanted = expected_list(expected)
            items = _elements(elements, scope, wanted.element if wanted else None)
            return ListLiteral(
                items,
                ListType(infer_element_type(items, wanted.element if wanted else None)),
                span=span,
            )
        case ast.Dict(keys=keys, values=values):
            return _map(node, keys, values, scope, expected_map(expected))
        case ast.Tuple(elts=elements):
            return _tuple(elements, scope, expected, span)


def _tuple(nodes: list[ast.expr], scope: Scope, expected: Type | None, span: Span) -> Expr:
    """Give a tuple, which is a record without a name."""
    if not nodes:
        raise LoweringError(UnsupportedType("()", "write an empty list", span=span))
    hints: tuple[Type | None, ...] = next(
        (
            tuple(type_ for _, type_ in each.fields)
            for each in _union_members(expected)
            if isinstance(each, RecordType) and each.name == tuple_name(len(nodes))
        ),
        (None,) * len(nodes),
    )
    pairs = zip(nodes, hints, strict=True)
    parts = tuple(
        reject_tuple_constant(dispatch.lower_expr(each, scope, hint)) for each, hint in pairs
    )
    for part in parts:
        check_hashable(part.type, "a part of a tuple", part)
    types = (infer_element_type((part,), hint) for part, hint in zip(parts, hints, strict=True))
    return MakeRecord(parts, tuple_type(tuple(types)), span=span)


def _map(
    node: ast.Dict,
    keys: list[ast.expr | None],
    values: list[ast.expr],
    scope: Scope,
    hint: MapType | None,
) -> Expr:
    items: list[tuple[Expr, Expr]] = []
    for key, value in zip(keys, values, strict=True):
        if key is None:
            raise LoweringError(StarredArgument(span=scope.span(value)))
        items.append(
            (
                dispatch.lower_expr(key, scope, hint.key if hint else None),
                reject_tuple_constant(
                    dispatch.lower_expr(value, scope, hint.value if hint else None)
                ),
            )
        )
    key_type = infer_element_type(tuple(key for key, _ in items), hint.key if hint else None)
    value_type = infer_element_type(
        tuple(value for _, value in items), hint.value if hint else None
    )
    if items:
        check_hashable(key_type, "a key", items[0][0])
    return MapLiteral(tuple(items), MapType(key_type, value_type), span=scope.span(node))


def _elements(nodes: list[ast.expr], scope: Scope, hint: Type | None) -> tuple[Expr, ...]:
    return tuple(reject_tuple_constant(dispatch.lower_expr(each, scope, hint)) for each in nodes)


def infer_element_type(items: tuple[Expr, ...], hint: Type | None) -> Type:
    """Give the type that all items have: the hint where they fit it, otherwise their join."""
    found: Type = NEVER
    for item in items:
        found = assignable_join(found, item.type)
    return hint if hint is not None and is_assignable(found, hint) else found


def check_hashable(type_: Type, where: str, expr: Expr) -> None:
    """Check that values of `type_` may be members or keys.

    Raises: `LoweringError` with MC204 when CPython could not hash them.
    """
    mutable = next((each for each in union_members(type_) if is_mutable(each)), None)
    if mutable is not None:
        instead = _FROZEN[collection_name(mutable)]
        raise LoweringError(NestedMutableType(format_type(type_), where, instead, span=expr.span))


_FROZEN: Final = {
    "set": "`frozenset(...)` around it",
    "dict": "`Map(...)` around it",
    "list": "a `NamedTuple` with a field per position",
    "Counter": "a `Map` from elements to counts",
}
"""What to write for a value that has no hash."""


def expected_set(expected: Type | None) -> SetType | None:
    """Give the set type among what is expected, if there is one."""
    return next((each for each in _union_members(expected) if isinstance(each, SetType)), None)


def expected_list(expected: Type | None) -> ListType | None:
    """Give the list type among what is expected, if there is one."""
    return next((each for each in _union_members(expected) if isinstance(each, ListType)), None)


def expected_map(expected: Type | None) -> MapType | None:
    """Give the map type among what is expected, if there is one."""
    return next((each for each in _union_members(expected) if isinstance(each, MapType)), None)


def _union_members(expected: Type | None) -> tuple[Type, ...]:
    return () if expected is None else union_members(expected)


def desugar_star_unpacking(node: ast.Set | ast.List | ast.Dict) -> ast.expr | None:
    """Give what joins the parts of a display, in their order; `None` where it spreads nothing."""
    match node:
        case ast.Dict(keys=keys) if None in keys:
            parts = _dict_segments(node)
        case ast.List(elts=elements) | ast.Set(elts=elements) if any(map(_is_starred, elements)):
            parts = _sequence_segments(node)
        case _:
            return None
    op = ast.Add() if isinstance(node, ast.List) else ast.BitOr()

    def join(left: ast.expr, right: ast.expr) -> ast.expr:
        return ast.copy_location(ast.BinOp(left, op, right), node)

    return reduce(join, parts)


def _is_starred(element: ast.expr) -> bool:
    return isinstance(element, ast.Starred)


def _sequence_segments(node: ast.List | ast.Set) -> Iterator[ast.expr]:
    """Give each collection that is spread, and a display for the elements between."""
    for is_spread, group in groupby(node.elts, _is_starred):
        if is_spread:
            name = "list" if isinstance(node, ast.List) else "set"
            yield from (
                _copy_call(name, each.value) for each in group if isinstance(each, ast.Starred)
            )
        else:
            elements = [*group]
            whole = ast.List(elements) if isinstance(node, ast.List) else ast.Set(elements)
            yield ast.copy_location(whole, elements[0])


def _dict_segments(node: ast.Dict) -> Iterator[ast.expr]:
    """Give each dict that is spread, and a display for the pairs between."""
    pairs = [(key is None, key, value) for key, value in zip(node.keys, node.values, strict=True)]
    for is_spread, group in groupby(pairs, itemgetter(0)):
        if is_spread:
            yield from (_copy_call("dict", value) for _, _, value in group)
        else:
            some = [*group]
            whole = ast.Dict([key for _, key, _ in some], [value for _, _, value in some])
            yield ast.copy_location(whole, some[0][2])


def _copy_call(name: str, collection: ast.expr) -> ast.expr:
    """Give the call that makes a new collection of another one."""
    function = ast.copy_location(ast.Name(name), collection)
    return ast.copy_location(ast.Call(function, [collection], []), collection)
