"""Mark the local lists whose order comes from an unordered collection.

    down = [n for n in Node if n not in self.up]
    if down:
        self.up.add(oneof(down))

The order analysis treats a marked list as a bag: it may be tested, counted and chosen from.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from modelcheck.frontend.rewrites.function_map import map_body
from modelcheck.ir.expr import Concat, Local
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.stmt import Assign, For, Function, If, LocalPlace, Stmt
from modelcheck.ir.traversal import Node, replace_children
from modelcheck.ir.types import ListType


def mark_unordered_lists(function: Function) -> Function:
    """Return `function` with `ordered=False` in the types of such locals."""
    excluded = {each.name for each in function.parameters}
    while names := set(_unordered_locals(function.body, in_unordered_loop=False)) - excluded:
        function = _mark(function, names)
        excluded |= names
    return function


def _unordered_locals(body: tuple[Stmt, ...], *, in_unordered_loop: bool) -> Iterator[str]:
    for statement in body:
        match statement:
            case Assign(LocalPlace(name, ListType()), Concat(Local(extended))) if (
                in_unordered_loop and name == extended
            ):
                yield name
            case Assign(LocalPlace(name, ListType()), value) if not has_defined_order(value):
                yield name
            case If(_, then, otherwise):
                yield from _unordered_locals(then + otherwise, in_unordered_loop=in_unordered_loop)
            case For(iterable=iterable, body=inner):
                is_unordered = in_unordered_loop or not has_defined_order(iterable)
                yield from _unordered_locals(inner, in_unordered_loop=is_unordered)
            case _:
                pass


def _mark(function: Function, names: set[str]) -> Function:
    def visit(node: Node) -> Node:
        match node:
            case Local(name, ListType() as type_) | LocalPlace(name, ListType() as type_) if (
                name in names
            ):
                return replace(node, type=replace(type_, ordered=False))
            case _:
                return replace_children(node, visit)

    return map_body(function, visit)
