"""Translate operations on collections: size, indexing, slicing, extrema, sorting and updates."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import element_type, union_members
from modelcheck.ir.types import NONE, BagType, ListType, MapType, SetType
from modelcheck.ir.values import is_tuple
from modelcheck.passes.attribute_writes import as_record_update
from modelcheck.tla.expressions.comprehensions import (
    add_constant,
    as_sequence,
    as_set,
    bind_generator,
    function_constructor,
    index_set,
    is_duplicate_free,
    one_based_index,
    set_filter,
    strip_collection_narrowing,
)
from modelcheck.tla.expressions.ordering import comparator, is_numeric
from modelcheck.tla.syntax import (
    EMPTY_SET,
    Doc,
    Precedence,
    Term,
    apply_function,
    apply_operator,
    braces,
    bracketed_list,
    compare,
    concat,
    domain_of,
    hanging_indent,
    if_then_else,
    infix_operation,
    junction,
    let_in,
)
from modelcheck.tla.total_maps import total_depth

if TYPE_CHECKING:
    from modelcheck.tla.scope import TlaScope


_SET_OPERATORS: Final = {
    ex.SetOp.UNION: r"\union",
    ex.SetOp.INTERSECTION: r"\intersect",
    ex.SetOp.DIFFERENCE: "\\",
}


def translate_size(operand: Expr, scope: TlaScope) -> Term:
    operand = strip_collection_narrowing(operand)
    if isinstance(operand, ex.ListComprehension):
        counted = index_set(operand, scope)
        if counted is not None:
            return apply_operator("Cardinality", counted)
    if isinstance(operand, ex.MapValues):
        operand = operand.operand
    if is_duplicate_free(operand):
        return apply_operator("Cardinality", as_set(operand, scope))
    return apply_operator("Len", as_sequence(operand, scope))


def translate_count(operand: Expr, element: Expr, scope: TlaScope) -> Term:
    """Translate the number of occurrences of an element in a list or bag."""
    if isinstance(operand.type, BagType):
        return apply_operator("CopiesIn", scope(element), scope(operand))
    name, inner_scope = scope.fresh_name("i")
    sequence_term = inner_scope(operand)
    same = compare(apply_function(sequence_term, Term(name)), "=", inner_scope(element))
    return apply_operator("Cardinality", set_filter(name, domain_of(sequence_term), same))


def translate_min_max(expr: ex.MinMax, scope: TlaScope) -> Term:
    """Translate `min` or `max`; with a default, the set is named so as to test it for emptiness."""
    candidates = as_set(expr.operand, scope)
    if expr.default is None:
        return _extremum_term(candidates, expr, scope)
    name, inner_scope = scope.fresh_name("found")
    empty = compare(Term(name), "=", EMPTY_SET)
    body = if_then_else(
        empty, inner_scope(expr.default), _extremum_term(Term(name), expr, inner_scope)
    )
    return let_in([hanging_indent(f"{name} ==", candidates.text)], body)


def _extremum_term(candidates: Term, expr: ex.MinMax, scope: TlaScope) -> Term:
    is_least = expr.extremum is ex.Extremum.MIN
    type_ = element_type(expr.operand.type)
    if not is_numeric(type_, scope):
        order = comparator(type_, scope, expr.span)
        return apply_operator("Least" if is_least else "Greatest", candidates, order)
    return apply_operator("Min" if is_least else "Max", candidates)


def translate_index(operand: Expr, index: Expr, scope: TlaScope) -> Term:
    """Translate a 0-based index, which counts from the end if negative."""
    sequence_term = scope(operand)
    match index:
        case ex.Literal(0):
            return apply_operator("Head", sequence_term)
        case ex.Literal(int() as value) if value < 0:
            last = apply_operator("Len", sequence_term)
            if value < -1:
                last = infix_operation(last, "-", Term(str(-value - 1)), Precedence.SUM)
            return apply_function(sequence_term, last)
        case _:
            return apply_function(sequence_term, one_based_index(operand, index, scope))


def translate_slice(expr: ex.Slice, scope: TlaScope) -> Term:
    """Translate a slice, whose bounds may be out of range."""
    sequence_term, start, stop = scope(expr.operand), expr.start, expr.stop
    if start is not None and not scope.is_at_least(0, start):
        return apply_operator(
            "Between", sequence_term, scope(start), scope(stop or ex.Size(expr.operand))
        )
    if stop is not None:
        name = "First" if scope.is_at_least(0, stop) else "Until"
        sequence_term = apply_operator(name, sequence_term, scope(stop))
    if start is None or start == ex.Literal(0, start.type):
        return sequence_term
    return apply_operator(
        "SubSeq", sequence_term, scope(add_constant(start, 1)), apply_operator("Len", sequence_term)
    )


def translate_sorted(expr: ex.Sorted, scope: TlaScope) -> Term:
    type_ = element_type(expr.operand.type)
    order = comparator(type_, scope, expr.span, descending=expr.descending)
    if not is_duplicate_free(expr.operand):
        return apply_operator("SortSeq", as_sequence(expr.operand, scope), order)
    return apply_operator("Ascending", as_set(expr.operand, scope), order)


def translate_set_operation(op: ex.SetOp, left: Expr, right: Expr, scope: TlaScope) -> Term:
    sets = as_set(left, scope), as_set(right, scope)
    if op is ex.SetOp.SYMMETRIC:
        differences = [infix_operation(a, "\\", b, Precedence.SET) for a, b in (sets, sets[::-1])]
        return infix_operation(differences[0], r"\union", differences[1], Precedence.SET)
    chains = op is not ex.SetOp.DIFFERENCE
    return infix_operation(sets[0], _SET_OPERATORS[op], sets[1], Precedence.SET, chains=chains)


def translate_conversion(
    operand: Expr, type_: SetType | ListType | MapType | BagType, scope: TlaScope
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


# --- Translate collection updates to `EXCEPT`, `@@` and set difference.
#
# latest[r] += 1              [latest EXCEPT ![r] = @ + 1]
# queue[r][m] = entry         [queue EXCEPT ![r] = (m :> entry) @@ @]
# network.remove(m)           network \ {m}


def translate_update(expr: ex.Store, scope: TlaScope) -> Term:
    """Translate a store into a function, sequence or bag."""
    if isinstance(expr.type, BagType):
        value, key = scope(expr.value), scope(expr.key)
        return apply_operator("WithCount", scope(expr.operand), key, value)
    # `EXCEPT` ignores a key that is not in the domain, so only a total dict may use it.
    if isinstance(expr.type, MapType) and not total_depth(expr.operand, scope.total_depths):
        inner = scope.with_old_value(None)
        singleton = infix_operation(inner(expr.key), ":>", inner(expr.value), Precedence.SET)
        return infix_operation(
            Term(concat("(", singleton.text, ")")), "@@", scope(expr.operand), Precedence.MERGE
        )
    return _except(*_except_clauses(expr, scope), scope)


def translate_record(expr: ex.MakeRecord, scope: TlaScope) -> Term:
    """Translate a record constructor, as an `EXCEPT` if it copies attributes of another record."""
    update = None if is_tuple(expr.type.name) else as_record_update(expr)
    if update is None:
        return scope.values.record(expr.type.name, dict(expr.type.fields), map(scope, expr.values))
    types = dict(expr.type.fields)
    clauses: list[Doc] = []
    for name, value in update.changes.items():
        term = scope.with_old_value(ex.Attribute(update.record, name, types[name]))(value)
        clauses.append(hanging_indent(f"!.{scope.values.encoding.fields[name]} =", term.text))
    return _except(update.record, clauses, scope) if clauses else scope(update.record)


def _except(base: Expr, clauses: list[Doc], scope: TlaScope) -> Term:
    head = concat(scope(base).parenthesized_for(Precedence.MERGE), " EXCEPT")
    return Term(concat("[", hanging_indent(head, bracketed_list("", clauses, ""), indent=1), "]"))


def _except_clauses(expr: ex.Store, scope: TlaScope) -> tuple[Expr, list[Doc]]:
    """Return the base value and the `EXCEPT` clauses of a chain of stores, in order."""
    base, before = expr.operand, list[Doc]()
    if isinstance(base, ex.Store) and _can_use_except(base, scope):
        base, before = _except_clauses(base, scope)
    path = [_except_selector(expr.key, expr, scope)]
    previous, value = _previous_entry(expr), expr.value
    while (
        isinstance(value, ex.Store) and value.operand == previous and _can_use_except(value, scope)
    ):
        path.append(_except_selector(value.key, value, scope))
        previous, value = _previous_entry(value), value.value
    term = scope.with_old_value(previous)(value)
    return base, [*before, hanging_indent(concat("!", *path, " ="), term.text)]


def _can_use_except(expr: ex.Store, scope: TlaScope) -> bool:
    if isinstance(expr.type, MapType):
        return total_depth(expr.operand, scope.total_depths) > 0
    return isinstance(expr.type, ListType)


def _previous_entry(expr: ex.Store) -> Expr:
    kind = ex.Index if isinstance(expr.type, ListType) else ex.Lookup
    type_ = expr.type.value if isinstance(expr.type, MapType) else expr.type.element
    return kind(expr.operand, expr.key, type_)


def _except_selector(key: Expr, expr: ex.Store, scope: TlaScope) -> Doc:
    outer_scope = scope.with_old_value(None)
    # A store keeps a list's length. Measuring the earlier stores would double the text with each.
    original = expr.operand
    while isinstance(original, ex.Store):
        original = original.operand
    index = (
        one_based_index(original, key, outer_scope)
        if isinstance(expr.type, ListType)
        else outer_scope(key)
    )
    return concat("[", index.text, "]")


def translate_merge(expr: ex.Merge, scope: TlaScope) -> Term:
    """Translate a dict union, in which the right operand wins."""
    match expr.right:
        case ex.MapComprehension(ex.Local(key), value, (generator,)) if (
            total_depth(expr.left, scope.total_depths) and (key,) == generator.targets
        ):
            keys = scope.values.type_set(expr.type.key)
            variable = bind_generator(generator, scope)
            tests = list(map(variable.scope, variable.conditions))
            iterable = generator.iterable
            if not (isinstance(iterable, ex.Domain) and iterable.of == expr.type.key):
                tests.insert(0, compare(Term(variable.name), r"\in", variable.domain))
            old = apply_function(scope.fresh_name(key)[1](expr.left), Term(variable.name))
            new = variable.scope.assuming(*variable.conditions)(value)
            body = if_then_else(junction("/\\", tests), new, old) if tests else new
            return function_constructor(concat(rf"{variable.name} \in ", keys.text), body)
        case _:
            return infix_operation(
                scope(expr.right), "@@", scope(expr.left), Precedence.MERGE, chains=True
            )


def translate_removal(expr: ex.Removed, scope: TlaScope) -> Term:
    """Translate the removal of an element or key that must be present."""
    match expr.type:
        case ListType():
            if expr.key == ex.Literal(0, expr.key.type):
                return apply_operator("Tail", scope(expr.operand))
            return apply_operator(
                "RemoveAt", scope(expr.operand), one_based_index(expr.operand, expr.key, scope)
            )
        case MapType():
            return apply_operator("Without", scope(expr.operand), _assert_present(expr, scope))
        case _:
            removed = braces(_assert_present(expr, scope).text)
            return infix_operation(scope(expr.operand), "\\", removed, Precedence.SET)


def _assert_present(expr: ex.Removed, scope: TlaScope) -> Term:
    """Translate the removed element, asserting its presence unless that is known."""
    outer_scope = scope.with_old_value(None)
    key = outer_scope(expr.key)
    if is_known_member(expr.key, expr.operand, scope):
        return key
    container = outer_scope(expr.operand)
    if isinstance(expr.type, MapType):
        container = domain_of(container)
    return apply_operator("Present", key, container)


def is_known_member(element: Expr, container: Expr, scope: TlaScope) -> bool:
    """Return whether the scope's facts imply that `element` is in `container`."""
    target = _underlying_container(container)
    for fact in scope.facts:
        match fact:
            case ex.Membership(other, collection) if other == element:
                source = _underlying_container(collection)
                if source == target or ex.Compare(ex.Relation.LE, source, target) in scope.facts:
                    return True
            case ex.Compare(ex.Relation.EQ, ex.GetOr(collection, key, ex.Literal(None)), value) if (
                key == element
            ):
                options = union_members(value.type)  # A missing key equals a value that is `None`.
                if _underlying_container(collection) == target and NONE not in options:
                    return True
            case ex.IsInstance(ex.GetOr(collection, key, ex.Literal(None)), options) if (
                key == element
            ):
                if _underlying_container(collection) == target and NONE not in options:
                    return True
            case _:
                pass
    return isinstance(container.type, MapType) and total_depth(container, scope.total_depths) > 0


def _underlying_container(expr: Expr) -> Expr:
    while isinstance(expr, ex.Narrow | ex.Keys):
        expr = expr.operand
    return expr
