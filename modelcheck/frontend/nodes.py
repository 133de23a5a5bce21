"""What a syntax tree consists of."""

from __future__ import annotations

import ast
from functools import cache
from typing import Final, cast

_LEAF_FIELDS: Final = frozenset(
    {"arg", "asname", "attr", "conversion", "ctx", "id", "is_async", "kind", "level", "module"}
    | {"rest", "simple", "type_comment", "type_ignores"}
)
"""Fields of nodes that have no nodes; `ctx` says whether a name is read or set."""


def walk(tree: ast.AST) -> list[ast.AST]:
    """Give the tree and all nodes inside, in the order of `ast.walk` and in a third of its time.

    Left out are those that say whether a name is read or set: `ctx` has them.
    """
    found = [tree]
    for node in found:  # which gets longer meanwhile
        found += child_nodes(node)
    return found


def child_nodes(node: ast.AST) -> list[ast.AST]:
    """Give the nodes that stand directly in `node`, but for those that `walk` leaves out."""
    found: list[ast.AST] = []
    for name in _child_fields(type(node)):
        value = getattr(node, name, None)
        if isinstance(value, ast.AST):
            found.append(value)
        elif isinstance(value, list):
            items = cast("list[object]", value)  # of whatever type: `isinstance` cannot tell
            found += [each for each in items if isinstance(each, ast.AST)]
    return found


@cache
def _child_fields(kind: type[ast.AST]) -> tuple[str, ...]:
    """Name the fields of a kind of node that may have others."""
    if kind is ast.Constant:
        return ()
    return tuple(name for name in kind._fields if name not in _LEAF_FIELDS)
