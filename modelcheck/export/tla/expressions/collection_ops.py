"""Translate collection operations: size, indexing, slicing, min, max and sorting."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.export.tla.expressions.comprehensions import (
    add_constant,
    as_sequence,
    as_set,
    index_set,
    is_duplicate_free,
    one_based_index,
    set_filter,
    strip_collection_narrowing,
)
from modelcheck.export.tla.expressions.ordering import comparator, is_numeric
from modelcheck.export.tla.syntax.pretty_printer import hanging_indent
from modelcheck.export.tla.syntax.terms import (
    EMPTY_SET,
    Precedence,
    Term,
    apply_function,
    apply_operator,
    if_then_else,
    infix_operation,
    let_in,
    prefix_operation,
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

_SET_OPERATORS: Final = {
    SetOp.UNION: r"\union",
    SetOp.INTERSECTION: r"\intersect",
    SetOp.DIFFERENCE: "\\",
}


def translate_size(operand: Expr, scope: Scope) -> Term:
    operand = strip_collection_narrowing(operand)
    if isinstance(operand, ListComprehension):
        counted = index_set(operand, scope)
        if counted is not None:
            return apply_operator("Cardinality", counted)
    if isinstance(operand, MapValues):
        operand = operand.operand
    if is_duplicate_free(operand):
        return apply_operator("Cardinality", as_set(operand, scope))
    return apply_operator("Len", as_sequence(operand, scope))


def translate_count(operand: Expr, element: Expr, scope: Scope) -> Term:
    """Translate the number of occurrences of an element in a list or bag."""
    if isinstance(operand.type, BagType):
        return apply_operator("CopiesIn", scope(element), scope(operand))
    name, inner_scope = scope.fresh_name("i")
    sequence_term = inner_scope(operand)
    same = infix_operation(
        apply_function(sequence_term, Term(name)), "=", inner_scope(element), Precedence.COMPARE
    )
    return apply_operator(
        "Cardinality",
        set_filter(name, prefix_operation("DOMAIN ", sequence_term, Precedence.APPLIED), same),
    )


def translate_min_max(expr: MinMax, scope: Scope) -> Term:
    """Translate `min` or `max`; with a default, the set is named so as to test it for emptiness."""
    candidates = as_set(expr.operand, scope)
    if expr.default is None:
        return _extremum_term(candidates, expr, scope)
    name, inner_scope = scope.fresh_name("found")
    empty = infix_operation(Term(name), "=", EMPTY_SET, Precedence.COMPARE)
    body = if_then_else(
        empty, inner_scope(expr.default), _extremum_term(Term(name), expr, inner_scope)
    )
    return let_in([hanging_indent(f"{name} ==", candidates.text)], body)


def _extremum_term(candidates: Term, expr: MinMax, scope: Scope) -> Term:
    is_least = expr.extremum is Extremum.MIN
    type_ = element_type(expr.operand.type)
    if not is_numeric(type_, scope):
        order = comparator(type_, scope, expr.span)
        return apply_operator("Least" if is_least else "Greatest", candidates, order)
    return apply_operator("Min" if is_least else "Max", candidates)


def translate_index(operand: Expr, index: Expr, scope: Scope) -> Term:
    """Translate a 0-based index, which counts from the end if negative."""
    sequence_term = scope(operand)
    match index:
        case Literal(0):
            return apply_operator("Head", sequence_term)
        case Literal(int() as value) if value < 0:
            last = apply_operator("Len", sequence_term)
            if value < -1:
                last = infix_operation(last, "-", Term(str(-value - 1)), Precedence.SUM)
            return apply_function(sequence_term, last)
        case _:
            return apply_function(sequence_term, one_based_index(operand, index, scope))


def translate_slice(expr: Slice, scope: Scope) -> Term:
    """Translate a slice, whose bounds may be out of range."""
    sequence_term, start, stop = scope(expr.operand), expr.start, expr.stop
    if start is not None and not scope.is_at_least(0, start):
        return apply_operator(
            "Between", sequence_term, scope(start), scope(stop or Size(expr.operand))
        )
    if stop is not None:
        name = "First" if scope.is_at_least(0, stop) else "Until"
        sequence_term = apply_operator(name, sequence_term, scope(stop))
    if start is None or start == Literal(0, start.type):
        return sequence_term
    return apply_operator(
        "SubSeq", sequence_term, scope(add_constant(start, 1)), apply_operator("Len", sequence_term)
    )


def translate_sorted(expr: Sorted, scope: Scope) -> Term:
    type_ = element_type(expr.operand.type)
    order = comparator(type_, scope, expr.span, descending=expr.descending)
    if not is_duplicate_free(expr.operand):
        return apply_operator("SortSeq", as_sequence(expr.operand, scope), order)
    return apply_operator("Ascending", as_set(expr.operand, scope), order)


def translate_set_operation(op: SetOp, left: Expr, right: Expr, scope: Scope) -> Term:
    sets = as_set(left, scope), as_set(right, scope)
    if op is SetOp.SYMMETRIC:
        differences = [infix_operation(a, "\\", b, Precedence.SET) for a, b in (sets, sets[::-1])]
        return infix_operation(differences[0], r"\union", differences[1], Precedence.SET)
    if op is SetOp.DIFFERENCE:
        return infix_operation(sets[0], "\\", sets[1], Precedence.SET)
    return infix_operation(sets[0], _SET_OPERATORS[op], sets[1], Precedence.SET, chains=True)


def translate_conversion(
    operand: Expr, type_: SetType | ListType | MapType | BagType, scope: Scope
) -> Term:
    """Translate a conversion between collection types."""
    match type_:
        case SetType():
            return as_set(operand, scope)
        case ListType():
            return as_sequence(operand, scope)
        case MapType() | BagType() if isinstance(operand.type, MapType | BagType):
            return scope(operand)
        case MapType():
            return apply_operator("FromPairs", as_sequence(operand, scope))
        case BagType() if is_duplicate_free(operand):
            return apply_operator("SetToBag", as_set(operand, scope))
        case BagType():
            return apply_operator("SeqToBag", as_sequence(operand, scope))
