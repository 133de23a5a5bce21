"""Loop fusion: merge a generator expression into the loop that changes what it reads.

    for x in (s for s in batch if s > self.high):          for s in batch:
        self.high = self.accept(x)                   ->        if s > self.high:
                                                                   x = s
                                                                   self.high = self.accept(x)

The IR evaluates a generator at once, and CPython between the iterations, as the result does.  Other
loops stay as they are, so they keep their digest.  `checks/lazy_generators.py` reports each stale
generator that is left.
"""

from __future__ import annotations

from functools import partial

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.lazy_generators import (
    check_assignments,
    stale_writes,
    target_values,
)
from modelcheck.compiler.references.variables import NameSupply
from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.module import Typed
from modelcheck.ir.traversal import Node, find_nodes, rename, replace_children
from modelcheck.ir.writes import writes


def fuse_stale_generators(module: Typed, graph: CallGraph) -> Typed:
    """Return a module with the same meaning in CPython, and fewer stale generators."""

    def visit(names: NameSupply, node: Node) -> Node:
        if isinstance(node, st.If | st.For):
            node = replace_children(node, partial(visit, names))
        return _fuse(node, names, graph) if isinstance(node, st.For) else node

    return map_functions(
        module, lambda function: map_body(function, partial(visit, NameSupply(function)))
    )


def _fuse(loop: st.For, names: NameSupply, graph: CallGraph) -> st.For:
    match loop.iterable:
        case ex.ListComprehension(element, (clause,)) if loop.has_inline_generator:
            pass
        case _:
            return loop
    is_needed = any(stale_writes(loop, graph)) and not any(check_assignments(loop, graph))
    if not is_needed or not target_values(loop, element) or _may_undo_narrowing(loop):
        return loop
    fresh = {name: names.fresh(name) for name in clause.targets}
    span = loop.span
    bindings = (
        st.Assign(st.LocalPlace(target, value.type, span=span), value, span=span)
        for target, value in target_values(loop, rename(element, fresh))
    )
    body = (*bindings, *loop.body)
    for condition in reversed(clause.conditions):
        body = (st.If(rename(condition, fresh), body, (), span=condition.span),)
    targets = tuple(fresh[name] for name in clause.targets)
    return st.For(targets, clause.unpack, clause.iterable, body, span=span)


def _may_undo_narrowing(loop: st.For) -> bool:
    """Return whether the generator relies on the narrowed type of a written variable."""
    narrowed = find_nodes((ex.Local, ex.FieldRead), *find_nodes(ex.Narrow, loop.iterable))
    written = {st.root_place(write.place).name for write in writes(loop.body)}
    return any(variable.name in written for variable in narrowed)
