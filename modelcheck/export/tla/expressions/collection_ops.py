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
    """Translate the number of occurrences of an element in a list or bag."""
    if isinstance(operand.type, BagType):
        return applied("CopiesIn", scope(element), scope(operand))
    name, inner_scope = scope.free("i")
    sequence_term = inner_scope(operand)
    same = infix(indexed(sequence_term, Term(name)), "=", inner_scope(element), Precedence.COMPARE)
    return applied(
        "Cardinality", subset(name, prefixed("DOMAIN ", sequence_term, Precedence.APPLIED), same)
    )


def min_or_max(expr: MinMax, scope: Scope) -> Term:
    """Translate `min` or `max`; with a default, the set is named so as to test it for emptiness."""
    candidates = elements(expr.operand, scope)
    if expr.default is None:
        return _end_of(candidates, expr, scope)
    name, inner_scope = scope.free("found")
    empty = infix(Term(name), "=", EMPTY_SET, Precedence.COMPARE)
    body = if_then_else(empty, inner_scope(expr.default), _end_of(Term(name), expr, inner_scope))
    return let_in([hung(f"{name} ==", candidates.text)], body)


def _end_of(candidates: Term, expr: MinMax, scope: Scope) -> Term:
    is_least = expr.extremum is Extremum.MIN
    type_ = element_type(expr.operand.type)
    if not is_numeric(type_, scope):
        order = comparator(type_, scope, expr.span)
        return applied("Least" if is_least else "Greatest", candidates, order)
    return applied("Min" if is_least else "Max", candidates)


def index_into(operand: Expr, index: Expr, scope: Scope) -> Term:
    """Translate a 0-based index, which counts from the end if negative."""
    sequence_term = scope(operand)
    match index:
        case Literal(0):
            return applied("Head", sequence_term)
        case Literal(int() as value) if value < 0:
            last = applied("Len", sequence_term)
            if value < -1:
                last = infix(last, "-", Term(str(-value - 1)), Precedence.SUM)
            return indexed(sequence_term, last)
        case _:
            return indexed(sequence_term, one_based_index(operand, index, scope))


def slice_of(expr: Slice, scope: Scope) -> Term:
    """Translate a slice, whose bounds may be out of range."""
    sequence_term, start, stop = scope(expr.operand), expr.start, expr.stop
    if start is not None and not scope.is_from(0, start):
        return applied("Between", sequence_term, scope(start), scope(stop or Size(expr.operand)))
    if stop is not None:
        name = "First" if scope.is_from(0, stop) else "Until"
        sequence_term = applied(name, sequence_term, scope(stop))
    if start is None or start == Literal(0, start.type):
        return sequence_term
    return applied("SubSeq", sequence_term, scope(plus(start, 1)), applied("Len", sequence_term))


def sorted_sequence(expr: Sorted, scope: Scope) -> Term:
    type_ = element_type(expr.operand.type)
    order = comparator(type_, scope, expr.span, descending=expr.descending)
    if not is_distinct(expr.operand):
        return applied("SortSeq", as_sequence(expr.operand, scope), order)
    return applied("Ascending", elements(expr.operand, scope), order)


def set_operation(op: SetOp, left: Expr, right: Expr, scope: Scope) -> Term:
    sets = elements(left, scope), elements(right, scope)
    if op is SetOp.SYMMETRIC:
        differences = [infix(a, "\\", b, Precedence.SET) for a, b in (sets, sets[::-1])]
        return infix(differences[0], r"\union", differences[1], Precedence.SET)
    if op is SetOp.DIFFERENCE:
        return infix(sets[0], "\\", sets[1], Precedence.SET)
    return infix(sets[0], _SETS[op], sets[1], Precedence.SET, chains=True)


def convert_collection(
    operand: Expr, type_: SetType | ListType | MapType | BagType, scope: Scope
) -> Term:
    """Translate a conversion between collection types."""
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
