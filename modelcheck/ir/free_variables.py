"""Binder scopes and free variables of IR expressions.

A comprehension may shadow an outer name: in `{c for c in others(c)}` the last `c` is free.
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
    """Yield the direct children of `node`, each with the names bound at that child.

    `bound` holds the names bound around `node`.  For a comprehension, the iterables and conditions
    of its generators are yielded, not the `Generator` nodes.
    """
    match node:
        case Let(name, value, body):
            yield value, bound
            yield body, bound | {name}
        case Fold(names, initial, targets, iterable, step, until):
            yield from ((child, bound) for child in (*initial, iterable))
            inner = bound.union(names, targets)
            yield from ((child, inner) for child in (until, step) if child is not None)
        case _:
            generator_children: list[tuple[Node, frozenset[str]]] = []
            child_nodes = children(node)
            for child in child_nodes:
                if isinstance(child, Generator):
                    generator_children.append((child.iterable, bound))
                    bound = bound.union(child.targets)
                    generator_children += [(condition, bound) for condition in child.conditions]
            yield from ((child, bound) for child in child_nodes if not isinstance(child, Generator))
            yield from generator_children


def walk_with_binders(node: Node) -> Iterator[tuple[Node, frozenset[str]]]:
    """Yield `node` and its descendants, except generators, each with the names bound there."""
    stack = [(node, frozenset[str]())]
    while stack:
        current, bound = stack.pop()
        yield current, bound
        stack += [*children_with_binders(current, bound)][::-1]


def free_variables(node: Node) -> Iterator[Local]:
    """Yield every occurrence of a free variable in `node`."""
    for descendant, bound in walk_with_binders(node):
        if isinstance(descendant, Local) and descendant.name not in bound:
            yield descendant
