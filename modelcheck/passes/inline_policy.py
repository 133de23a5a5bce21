"""Decide which helper calls need not be inlined: pure functions of the pre-state.

What such a helper says depends on its arguments and on the state before the step: no field that
it reads has been written yet, it does not look at a step, has no guard, and makes no choice.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.expr import Call, Expr, FieldRead, Happened, Let, Local, OneOf, Possible
from modelcheck.ir.traversal import walk
from modelcheck.passes.effects import may_disable_or_fail

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from modelcheck.ir.stmt import Function
    from modelcheck.ir.traversal import Node


def can_keep_call(function: Function, fields: Mapping[str, Expr]) -> bool:
    """Tell whether a call of this helper may stay where fields are as given."""
    written = {name for name, value in fields.items() if not _is_read(name, value)}
    for node in transitive_nodes(function):
        match node:
            case OneOf() | Happened() | Possible() | FieldRead(old=True):
                return False
            case FieldRead(name) if name in written:
                return False
            case _:
                pass
    return not may_disable_or_fail(function)


def passes_state_argument(expr: Expr) -> bool:
    """Tell whether a call is given a name that stands for something of the state.

    Of a step there are two states, and TLA+ cannot say then which one the name is about.
    """
    lets = (node for node in walk(expr) if isinstance(node, Let))
    names = {
        each.name for each in lets if any(isinstance(n, FieldRead | Call) for n in walk(each.value))
    }
    given = (each for node in walk(expr) if isinstance(node, Call) for each in node.arguments)
    return any(isinstance(n, Local) and n.name in names for each in given for n in walk(each))


def _is_read(name: str, value: Expr) -> bool:
    return isinstance(value, FieldRead) and value.name == name


def transitive_nodes(function: Function) -> Iterator[Node]:
    """Give the nodes of the helper, and of those that it calls."""
    for statement in function.body:
        for node in walk(statement):
            yield node
            if isinstance(node, Call):
                yield from transitive_nodes(node.function)
