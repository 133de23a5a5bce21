"""Translate collection operations: size, indexing, slicing, min, max and sorting."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.export.tla.expressions.comprehensions import (
    as_sequence,
    elements,
    index_set,
    is_distinct,
    one_based_index,
    plus,
    subset,
    unnarrowed,
)
from modelcheck.export.tla.expressions.ordering import comparator, is_numeric
from modelcheck.export.tla.syntax.pretty_printer import hung
from modelcheck.export.tla.syntax.terms import (
    EMPTY_SET,
    Precedence,
    Term,
    applied,
    if_then_else,
    indexed,
    infix,
    let_in,
    prefixed,
)
from modelcheck.ir.expr import (
    Expr,
    Extremum,
    ListComprehension,
    Literal,
    MapValues,
    MinMax,
    SetOp,
    Size,
    Slice,
    Sorted,
)
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import BagType, ListType, MapType, SetType

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope

_SETS: Final = {
    SetOp.UNION: r"\union",
    SetOp.INTERSECTION: r"\intersect",
    SetOp.DIFFERENCE: "\\",
}


def size(operand: Expr, scope: Scope) -> Term:
    """Give how many elements there are."""
    operand = unnarrowed(operand)
    if isinstance(operand, ListComprehension):
        counted = index_set(operand, scope)
        if counted is not None:
            return applied("Cardinality", counted)
    if isinstance(operand, MapValues):
        operand = operand.operand
    if is_distinct(operand):
        return applied("Cardinality", elements(operand, scope))
    return applied("Len", as_sequence(operand, scope))


def count(operand: Expr, element: Expr, scope: Scope) -> Term:
    """Give how often an element is in a list or a bag."""
    if isinstance(operand.type, BagType):
        return applied("CopiesIn", scope(element), scope(operand))
    name, inside = scope.free("i")
    listed_ = inside(operand)
    same = infix(indexed(listed_, Term(name)), "=", inside(element), Precedence.COMPARE)
    return applied(
        "Cardinality", subset(name, prefixed("DOMAIN ", listed_, Precedence.APPLIED), same)
    )


def min_or_max(expr: MinMax, scope: Scope) -> Term:
    """Give the least or largest element; where there may be none, the set gets a name."""
    of = elements(expr.operand, scope)
    if expr.default is None:
        return _end_of(of, expr, scope)
    name, inside = scope.free("found")
    empty = infix(Term(name), "=", EMPTY_SET, Precedence.COMPARE)
    body = if_then_else(empty, inside(expr.default), _end_of(Term(name), expr, inside))
    return let_in([hung(f"{name} ==", of.text)], body)


def _end_of(of: Term, expr: MinMax, scope: Scope) -> Term:
    is_least = expr.extremum is Extremum.MIN
    type_ = element_type(expr.operand.type)
    if not is_numeric(type_, scope):
        order = comparator(type_, scope, expr.span)
        return applied("Least" if is_least else "Greatest", of, order)
    return applied("Min" if is_least else "Max", of)


def index_into(operand: Expr, index: Expr, scope: Scope) -> Term:
    """Give an element of a sequence, counted from 0 or, below that, from the end."""
    held = scope(operand)
    match index:
        case Literal(0):
            return applied("Head", held)
        case Literal(int() as value) if value < 0:
            last = applied("Len", held)
            if value < -1:
                last = infix(last, "-", Term(str(-value - 1)), Precedence.SUM)
            return indexed(held, last)
        case _:
            return indexed(held, one_based_index(operand, index, scope))


def slice_of(expr: Slice, scope: Scope) -> Term:
    """Give a part of a sequence, of which the bounds may lie outside."""
    held, start, stop = scope(expr.operand), expr.start, expr.stop
    if start is not None and not scope.is_from(0, start):
        return applied("Between", held, scope(start), scope(stop or Size(expr.operand)))
    if stop is not None:
        name = "First" if scope.is_from(0, stop) else "Until"
        held = applied(name, held, scope(stop))
    if start is None or start == Literal(0, start.type):
        return held
    return applied("SubSeq", held, scope(plus(start, 1)), applied("Len", held))


def sorted_sequence(expr: Sorted, scope: Scope) -> Term:
    """Give the elements of a collection as a sequence, sorted."""
    type_ = element_type(expr.operand.type)
    order = comparator(type_, scope, expr.span, descending=expr.descending)
    if not is_distinct(expr.operand):
        return applied("SortSeq", as_sequence(expr.operand, scope), order)
    return applied("Ascending", elements(expr.operand, scope), order)


def set_operation(op: SetOp, left: Expr, right: Expr, scope: Scope) -> Term:
    """Give what is made of two sets."""
    sets = elements(left, scope), elements(right, scope)
    if op is SetOp.SYMMETRIC:
        only = [infix(a, "\\", b, Precedence.SET) for a, b in (sets, sets[::-1])]
        return infix(only[0], r"\union", only[1], Precedence.SET)
    if op is SetOp.DIFFERENCE:
        return infix(sets[0], "\\", sets[1], Precedence.SET)
    return infix(sets[0], _SETS[op], sets[1], Precedence.SET, chains=True)


def convert_collection(
    operand: Expr, type_: SetType | ListType | MapType | BagType, scope: Scope
) -> Term:
    """Give a collection as one of another type."""
    match type_:
        case SetType():
            return elements(operand, scope)
        case ListType():
            return as_sequence(operand, scope)
        case MapType() | BagType() if isinstance(operand.type, MapType | BagType):
            return scope(operand)
        case MapType():
            return applied("FromPairs", as_sequence(operand, scope))
        case BagType() if is_distinct(operand):
            return applied("SetToBag", elements(operand, scope))
        case BagType():
            return applied("SeqToBag", as_sequence(operand, scope))
