"""Generic traversal and bottom-up rewriting of IR nodes.

A node's children are the nodes in its fields, in the order of evaluation where the fields
are in that order.  Types and values are not nodes.  The function of a `Call` is not a child: a
recursive-looking walk would see the same body once per call.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import fields, replace
from typing import Any, TypeAlias, TypeGuard, TypeVar, cast, get_args

from modelcheck.ir.expr import Expr, Generator
from modelcheck.ir.module import Clause
from modelcheck.ir.stmt import Place, Stmt

Node: TypeAlias = Expr | Generator | Place | Stmt | Clause

_N = TypeVar("_N", bound=Node)
_EXPRS: frozenset[type] = frozenset(get_args(Expr))
_NODES: frozenset[type] = frozenset(get_args(Node))
_LEAF_FIELDS = frozenset(
    {"type", "span", "name", "names", "targets", "function", "of", "op", "old", "unpack", "why"}
    | {"action", "asserted", "descending", "extremum", "given_in", "in_place", "quantifier"}
)
"""Fields that hold no nodes, in whatever kind they are."""

_CHILD_FIELDS: dict[type, tuple[str, ...]] = {
    kind: tuple(field.name for field in fields(kind) if field.name not in _LEAF_FIELDS)
    for kind in get_args(Node)
}


def is_expr(node: Node) -> TypeGuard[Expr]:
    """Tell whether `node` is an expression."""
    return type(node) in _EXPRS


def children(node: Node) -> list[Node]:
    """Give the nodes that stand directly in `node`."""
    found: list[Node] = []
    for name in _CHILD_FIELDS[type(node)]:
        value: object = getattr(node, name)
        kind = type(value)
        if kind in _NODES:
            found.append(cast("Node", value))
        elif kind is tuple and value:
            _add_nodes_in(cast("tuple[object, ...]", value), found)
    return found


def walk(node: Node) -> Iterator[Node]:
    """Give `node` and all nodes below it, a node before its children."""
    pending = [node]
    while pending:
        current = pending.pop()
        yield current
        if _CHILD_FIELDS[type(current)]:
            pending += children(current)[::-1]


def replace_children(node: _N, change: Callable[[Node], Node]) -> _N:
    """Give `node` with `change` applied to each child; itself if nothing changed.

    Requires: `change` gives an expression for an expression, a generator for a generator.
    """
    changed: dict[str, Any] = {}  # Any: what a field holds depends on the node
    for name in _CHILD_FIELDS[type(node)]:
        before = getattr(node, name)
        after = _changed(before, change)
        if after is not before:
            changed[name] = after
    return replace(node, **changed) if changed else node


def rewrite(expr: Expr, rule: Callable[[Expr], Expr]) -> Expr:
    """Give `expr` with `rule` applied to every expression in it, inner ones first."""

    def visit(node: Node) -> Node:
        inner = replace_children(node, visit)
        # A generator is the one node below an expression that is none.
        return inner if isinstance(inner, Generator) else rule(cast("Expr", inner))

    return cast("Expr", visit(expr))


def _add_nodes_in(items: tuple[object, ...], found: list[Node]) -> None:
    for item in items:
        kind = type(item)
        if kind in _NODES:
            found.append(cast("Node", item))
        elif kind is tuple:
            _add_nodes_in(cast("tuple[object, ...]", item), found)


def _changed(value: object, change: Callable[[Node], Node]) -> object:
    if type(value) in _NODES:
        return change(cast("Node", value))
    if type(value) is not tuple:
        return value
    before = cast("tuple[object, ...]", value)
    after = tuple(_changed(item, change) for item in before)
    return before if all(x is y for x, y in zip(before, after, strict=True)) else after
