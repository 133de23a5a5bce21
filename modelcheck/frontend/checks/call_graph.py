"""The call graph of a spec: entry points and the functions reachable from them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from modelcheck.frontend.lowering.core.effects import root_of
from modelcheck.ir.expr import Call, Expr
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import FieldPlace, Function, Place
from modelcheck.ir.traversal import Node, children, is_expr, walk


def transition_functions(module: Module) -> Iterator[Function]:
    """Give the bodies that make states: @init and the actions."""
    yield module.init
    for action in module.actions:
        yield action.function


class CallGraph:
    """The bodies that a spec runs, each of them gone through once for all who ask."""

    def __init__(self) -> None:
        """Begin before any is asked for."""
        self._nodes: dict[int, tuple[Function, Sequence[Node]]] = {}
        """By a function's identity; it is kept, so that no other one can have that."""

    def nodes(self, function: Function) -> Sequence[Node]:
        """Give all nodes of the function's own body and parameters, helpers not included."""
        known = self._nodes.get(id(function))
        if known is None:
            domains = (each.domain for each in function.parameters if each.domain is not None)
            found = [node for each in (*domains, *function.body) for node in walk(each)]
            known = self._nodes[id(function)] = function, found
        return known[1]

    def reachable(self, *functions: Function) -> tuple[Function, ...]:
        """Give the functions and every helper that they run, directly or not, once each."""
        found: dict[int, Function] = {}
        pending = [*reversed(functions)]
        while pending:
            current = pending.pop()
            if id(current) not in found:
                found[id(current)] = current
                pending += [each.function for each in self.nodes(current) if isinstance(each, Call)]
        return tuple(found.values())

    def all_functions(self, module: Module) -> tuple[Function, ...]:
        """Give all bodies of the module, helpers included, once each."""
        return self.reachable(
            *transition_functions(module), *(claim.function for claim in module.claims)
        )


def format_root(place: Place) -> str:
    """Give the root of the place as the author writes it: `self.log`, `seen`."""
    root = root_of(place)
    return f"self.{root.name}" if isinstance(root, FieldPlace) else root.name


def expressions(function: Function) -> Iterator[Expr]:
    """Give the outermost expressions of the function's own body and parameters."""
    for parameter in function.parameters:
        if parameter.domain is not None:
            yield parameter.domain
    pending: list[Node] = list(reversed(function.body))
    while pending:
        node = pending.pop()
        if is_expr(node):
            yield node
        else:
            pending += reversed(list(children(node)))
