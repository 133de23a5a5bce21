"""Reject unions and comparisons of types that overlap in CPython, as `bool` and `int`.

Annotations are looked at where they are read; here, what bodies put together without one.
"""

from __future__ import annotations

from itertools import pairwise

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.lowering.core.messages import overlap_error
from modelcheck.ir.expr import BagBinary, Compare, Expr, FieldRead, Local, Membership, SetBinary
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import children, is_expr
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.overlap import overlapping_members, overlapping_operands
from modelcheck.ir.types import Type
from modelcheck.source.diagnostic import Diagnostic


def check_type_overlap(module: Module, bodies: CallGraph) -> tuple[Diagnostic, ...]:
    """Find expressions whose values are of two types that share values (MC205, MC206).

    Also those that compare such values, as `s == t` does for an `S | None` and a `T | None`.
    """
    found: list[Diagnostic] = []
    for function in bodies.all_functions(module):
        for node in bodies.nodes(function):
            if not is_expr(node):
                continue
            pair = overlapping_members(node.type)
            if pair is not None and _is_innermost_cause(node):
                found.append(overlap_error(erase_bounds(pair[0]), erase_bounds(pair[1]), node.span))
            elif (pair := _overlapping_operands(node)) is not None:
                found.append(overlap_error(*pair, node.span, compared=True))
    return tuple(found)


def _overlapping_operands(expr: Expr) -> tuple[Type, Type] | None:
    """Give two types that the expression compares, and whose values it takes for each other.

    What is of such types by itself has a finding where it is made.
    """
    sides = _compared(expr)
    if any(overlapping_members(side) is not None for side in sides):
        return None
    pairs = (overlapping_operands(*pair) for pair in pairwise(sides))
    return next((pair for pair in pairs if pair is not None), None)


def _compared(expr: Expr) -> tuple[Type, ...]:
    """Give the types of the two sides that the expression compares; nothing if it compares none."""
    match expr:
        case (
            Compare(left=left, right=right)
            | SetBinary(left=left, right=right)
            | BagBinary(left=left, right=right)
        ):
            return left.type, right.type
        case Membership(element, container):
            return element.type, element_type(container.type)
        case _:
            return ()


def _is_innermost_cause(expr: Expr) -> bool:
    """Tell whether nothing in the expression, and nothing that it names, has such a type."""
    return not isinstance(expr, Local | FieldRead) and all(
        overlapping_members(each.type) is None for each in children(expr) if is_expr(each)
    )
