"""Transform and query all functions of a module."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import fields, is_dataclass, replace
from operator import is_
from typing import Any

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.lowering.core.access_paths import writes
from modelcheck.frontend.lowering.core.effects import root_place
from modelcheck.ir.expr import Call
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import CallStmt, FieldPlace, Function


def writes_in_expressions(module: Typed) -> bool:
    """Return whether an expression calls a helper that writes a field, which the IR forbids."""
    graph = CallGraph()
    nodes = [node for each in graph.all_functions(module) for node in graph.nodes(each)]
    statements = {id(each.call) for each in nodes if isinstance(each, CallStmt)}
    return any(
        isinstance(root_place(write.place), FieldPlace)
        for each in nodes
        if isinstance(each, Call) and id(each) not in statements
        for write in writes(each.function.body)
    )


def map_functions(module: Typed, transform: Callable[[Function], Function]) -> Typed:
    """Transform every function once, callees first; share whatever stays the same."""
    done: dict[int, Any] = {}  # Any: the nodes of all IR classes

    def visit(node: Any) -> Any:  # noqa: ANN401
        if id(node) in done:
            return done[id(node)]
        result = node
        if type(node) is tuple:
            items = tuple(map(visit, node))
            result = node if all(map(is_, items, node)) else items
        elif is_dataclass(node) and not isinstance(node, type):
            names = (each.name for each in fields(node) if each.name not in {"type", "span"})
            parts = {name: visit(getattr(node, name)) for name in names}
            changed = {
                name: part for name, part in parts.items() if part is not getattr(node, name)
            }
            result = replace(node, **changed) if changed else node
        done[id(node)] = transform(result) if isinstance(result, Function) else result
        return done[id(node)]

    return visit(module)
