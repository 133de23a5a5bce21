"""Query and invent the local variables of a function body."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, cast

from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Assign, For, Function, LocalPlace, Stmt
from modelcheck.ir.traversal import Node, find_nodes, generator_targets, replace_children, walk
from modelcheck.passes.normalisation import fresh_names
from modelcheck.source.frozen import memoised

_NAMED: Final = (ex.Local, LocalPlace, ex.Let)
_LOOPS: Final = (For, ex.Generator)


def local_names(nodes: Iterable[Node]) -> set[str]:
    """Return the names of all locals that the nodes read, assign or bind."""
    names: set[str] = set()
    return names.union(*map(_local_names_in, nodes))


@memoised
def _local_names_in(root: Node) -> frozenset[str]:
    names: set[str] = set()
    for node in walk(root):
        if isinstance(node, _NAMED):
            names.add(node.name)
        elif isinstance(node, _LOOPS):
            names.update(node.targets)
    return frozenset(names)


@memoised
def bound_names(node: Node) -> frozenset[str]:
    """Return the names that comprehensions and `let`s bind anywhere in `node`."""
    names = frozenset(let.name for let in find_nodes(ex.Let, node))
    return names.union(generator_targets(find_nodes(ex.Generator, node)))


def is_value_of_locals(expr: Expr) -> bool:
    """Return whether only an assignment to one of its locals can change the value of `expr`."""
    kinds = (
        ex.Local
        | ex.Literal
        | ex.Constant
        | ex.Attribute
        | ex.Narrow
        | ex.MakeRecord
        | ex.Arith
        | ex.Negate
    )
    return all(isinstance(node, kinds) and not is_mutable_inside(node.type) for node in walk(expr))  # pyright: ignore[reportAttributeAccessIssue]


def replace_nodes(expr: Expr, replacements: Mapping[Expr, Expr]) -> Expr:
    """Return `expr` with the outermost occurrences of some subexpressions replaced."""

    def visit(node: Node) -> Node:
        return replacements.get(cast("Expr", node)) or replace_children(node, visit)

    return cast("Expr", visit(expr))


class NameSupply(fresh_names.NameSupply):
    """Names that a function does not use."""

    def __init__(self, function: Function) -> None:
        parameters = set(function.parameter_names)
        super().__init__(local_names(function.body) | parameters)

    def save(self, value: Expr, hint: str, out: list[Stmt]) -> ex.Local:
        """Append an assignment of `value` to a fresh local, and return a read of that."""
        name, span = self.fresh(hint), value.span
        out.append(Assign(LocalPlace(name, value.type, span=span), value, span=span))
        return ex.Local(name, value.type, span=span)
