"""Displays that spread collections: they become what joins these.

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
