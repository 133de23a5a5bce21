"""Binder scopes and free variables of IR expressions.

A comprehension may bind a name that means something else around it: in `{c for c in others(c)}`
the last `c` is the outer one.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from modelcheck.ir.expr import Fold, Generator, Let, Local
from modelcheck.ir.traversal import children

if TYPE_CHECKING:
    from modelcheck.ir.traversal import Node


def children_with_binders(
    node: Node, bound: frozenset[str]
) -> Iterator[tuple[Node, frozenset[str]]]:
    """Give the nodes that stand directly in `node`, each with the names that are bound there.

    `bound` has those that are bound around `node`.  Of a comprehension, what stands in its
    generators is given, not these.
    """
    match node:
        case Let(name, value, body):
            yield value, bound
            yield body, bound | {name}
        case Fold(names, initial, targets, iterable, step, until):
            yield from ((each, bound) for each in (*initial, iterable))
            inner = bound.union(names, targets)
            yield from ((each, inner) for each in (until, step) if each is not None)
        case _:
            inside: list[tuple[Node, frozenset[str]]] = []
            parts = children(node)
            for each in parts:
                if isinstance(each, Generator):
                    inside.append((each.iterable, bound))
                    bound = bound.union(each.targets)
                    inside += [(condition, bound) for condition in each.conditions]
            yield from ((each, bound) for each in parts if not isinstance(each, Generator))
            yield from inside


def walk_with_binders(node: Node) -> Iterator[tuple[Node, frozenset[str]]]:
    """Give `node` and what stands below it, but generators, each with the names bound there."""
    waiting = [(node, frozenset[str]())]
    while waiting:
        each, bound = waiting.pop()
        yield each, bound
        waiting += [*children_with_binders(each, bound)][::-1]


def free_variables(node: Node) -> Iterator[Local]:
    """Give where a node reads names that it does not bind itself."""
    for each, bound in walk_with_binders(node):
        if isinstance(each, Local) and each.name not in bound:
            yield each
