"""The call graph of a spec: the functions that entry points reach, and queries on their bodies."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from modelcheck.ir.expr import Expr
from modelcheck.ir.graph_search import depth_first
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import (
    Assign,
    CallStmt,
    FieldPlace,
    For,
    Function,
    LocalPlace,
    Place,
    root_place,
)
from modelcheck.ir.traversal import Node, callees_in, children, find_nodes, is_expr, walk_function
from modelcheck.ir.writes import block_writes
from modelcheck.source.frozen import memoised


class CallGraph:
    """Call-graph queries, with each function's node list cached for all checks."""

    def nodes(self, function: Function) -> Sequence[Node]:
        """Return all nodes of a function's body and parameters, excluding callees."""
        return _nodes(function)

    def reachable(self, *functions: Function) -> tuple[Function, ...]:
        """Return the functions and their transitive callees, without duplicates."""
        return tuple(depth_first(functions[::-1], _callees, id))

    def all_functions(self, module: Module) -> tuple[Function, ...]:
        """Return `@init`, the actions, the claims and their callees, without duplicates."""
        return self.reachable(*module.transition_functions(), *module.claim_functions())

    def reachable_nodes(self, function: Function) -> Iterator[Node]:
        """Yield the nodes of a function and of its transitive callees."""
        for reached in self.reachable(function):
            yield from self.nodes(reached)

    def all_nodes(self, module: Module) -> Iterator[Node]:
        """Yield the nodes of `all_functions`."""
        for function in self.all_functions(module):
            yield from self.nodes(function)


@memoised
def _nodes(function: Function) -> tuple[Node, ...]:
    return tuple(walk_function(function))


@memoised
def _callees(function: Function) -> tuple[Function, ...]:
    return tuple(callees_in(_nodes(function)))


def format_root(place: Place) -> str:
    """Format the root variable of a place as in the source: `self.log`, `seen`."""
    root = root_place(place)
    return f"self.{root.name}" if isinstance(root, FieldPlace) else root.name


def top_level_expressions(function: Function) -> Iterator[Expr]:
    """Yield the outermost expressions of a function's body and parameters."""
    yield from function.domains
    pending: list[Node] = list(reversed(function.body))
    while pending:
        node = pending.pop()
        if is_expr(node):
            yield node
        else:
            pending += reversed(list(children(node)))


def filling_iterables(local: str, code: Iterable[Node]) -> list[Expr]:
    """Return the iterable of each loop in `code` that assigns or appends to a local."""
    loops = find_nodes(For, *code)
    return [loop.iterable for loop in loops if assigned_values(local, loop.body)]


def assigned_values(local: str, code: Iterable[Node]) -> list[Expr]:
    """Return the values that `code` assigns to a local."""
    simple = find_nodes((Assign, CallStmt), *code)
    return [
        write.value
        for write in block_writes(simple)
        if isinstance(write.place, LocalPlace) and write.place.name == local
    ]
