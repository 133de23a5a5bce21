"""Translate comparisons, membership tests and `isinstance`.

len(network) == 0                       network = {}
a.priority < b.priority                 LessPriority(a.priority, b.priority)
mine == theirs[: len(mine)]             IsPrefix(mine, theirs)
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import (
    interval_join,
    is_unassigned,
    same_erased_type,
    union_members,
)
from modelcheck.ir.types import Type
from modelcheck.ir.values import is_tuple
from modelcheck.passes.expr_properties import strip_narrowing
from modelcheck.tla.expressions.comprehensions import as_set
from modelcheck.tla.expressions.ordering import is_numeric, less_than
from modelcheck.tla.syntax import (
    Precedence,
    Term,
    apply_function,
    apply_operator,
    braces,
    compare,
    concat,
    domain_of,
    if_then_else,
    junction,
    negate,
    prefix_operation,
    string_literal,
)
from modelcheck.tla.value_encoding import unsupported_error

if TYPE_CHECKING:
    from modelcheck.tla.scope import TlaScope

_RELATION_SYMBOLS: Final = {
    ex.Relation.EQ: "=",
    ex.Relation.NE: "#",
    ex.Relation.LT: "<",
    ex.Relation.LE: "<=",
    ex.Relation.GT: ">",
    ex.Relation.GE: ">=",
}
_EQUALITY_RELATIONS: Final = (ex.Relation.EQ, ex.Relation.NE)
_EMPTY: Final = {(ex.Relation.EQ, 0), (ex.Relation.LT, 1), (ex.Relation.LE, 0)}
_NONEMPTY: Final = {(ex.Relation.NE, 0), (ex.Relation.GT, 0), (ex.Relation.GE, 1)}


def translate_comparison(expr: ex.Compare, scope: TlaScope) -> Term:
    op, left, right = expr.op, expr.left, expr.right
    match left, right:
        case ex.Size(operand), ex.Literal(int() as number) if (op, number) in _EMPTY | _NONEMPTY:
            return _emptiness_test(operand, scope, is_empty=(op, number) in _EMPTY)
        case ex.IndexOf(first, x), ex.IndexOf(second, y):
            left_position = apply_operator("Position", scope(first), scope(x))
            right_position = apply_operator("Position", scope(second), scope(y))
            return compare(left_position, _RELATION_SYMBOLS[op], right_position)
        case ex.GetOr(operand, key, ex.Literal(None)), _ if (
            _is_never_none(right) and op in _EQUALITY_RELATIONS
        ):
            mapping = scope(operand)
            has_key = compare(scope(key), r"\in", domain_of(mapping))
            has_value = compare(apply_function(mapping, scope(key)), "=", scope(right))
            both = junction("/\\", [has_key, has_value])
            return both if op is ex.Relation.EQ else prefix_operation("~", both, Precedence.NOT)
        case _, ex.Slice(whole, start, ex.Size(measured)) if op is ex.Relation.EQ:
            # `a == b[: len(a)]`
            if measured == left and (start is None or start == ex.Literal(0, start.type)):
                return apply_operator("IsPrefix", scope(left), scope(whole))
        case _:
            pass
    if op in _EQUALITY_RELATIONS:
        is_view = isinstance(left.type, ty.IterableType) or isinstance(right.type, ty.IterableType)
        first, second = (as_set(side, scope) if is_view else scope(side) for side in (left, right))
        return compare(first, _RELATION_SYMBOLS[op], second)
    return _translate_order_comparison(expr, scope)


def _is_never_none(expr: Expr) -> bool:
    return all(not isinstance(member, ty.NoneType) for member in union_members(expr.type))


def _emptiness_test(operand: Expr, scope: TlaScope, *, is_empty: bool) -> Term:
    operator = "=" if is_empty else "#"
    if isinstance(operand.type, ty.ListType):
        return compare(scope(operand), operator, Term("<<>>"))
    if isinstance(operand, ex.Keys | ex.MapValues):
        operand = operand.operand
    return compare(as_set(operand, scope), operator, Term("{}"))


def _translate_order_comparison(expr: ex.Compare, scope: TlaScope) -> Term:
    op, left, right = expr.op, expr.left, expr.right
    match left.type:
        case ty.SetType() | ty.IterableType():
            if op in {ex.Relation.GT, ex.Relation.GE}:
                op, left, right = op.converse, right, left
            sets = as_set(left, scope), as_set(right, scope)
            inclusion = compare(sets[0], r"\subseteq", sets[1])
            if op is ex.Relation.LE:
                return inclusion
            return junction("/\\", [inclusion, compare(sets[0], "#", sets[1])])
        case type_ if is_numeric(type_, scope):
            return compare(scope(left), _RELATION_SYMBOLS[op], scope(right))
        case type_:
            # The order is total, so `a <= b` is `~(b < a)`.
            first, second = scope(left), scope(right)
            if op in {ex.Relation.GT, ex.Relation.LE}:
                first, second = second, first
            is_less = less_than(interval_join(type_, right.type), first, second, scope, expr.span)
            return is_less if op in {ex.Relation.LT, ex.Relation.GT} else negate(is_less)


def translate_membership(expr: ex.Membership, scope: TlaScope, *, holds: bool = True) -> Term:
    """Translate `element in container`, or `not in` if `holds` is false."""
    operator = r"\in" if holds else r"\notin"
    return compare(scope(expr.element), operator, as_set(expr.container, scope))


def translate_isinstance(expr: ex.IsInstance, scope: TlaScope) -> Term:
    """Translate `isinstance` to a test that distinguishes the members of a union."""
    match strip_narrowing(expr.operand):
        case ex.GetOr(operand, key, ex.Literal(None)) if ty.NONE not in expr.options:
            has_key = translate_membership(ex.Membership(key, operand), scope)
            lookup = ex.Lookup(operand, key, _without_none(expr.operand.type))
            return junction(
                "/\\", [has_key, translate_isinstance(replace(expr, operand=lookup), scope)]
            )
        case _:
            pass
    value = scope(expr.operand)
    tested = [member for option in expr.options for member in union_members(option)]
    others = [
        member
        for member in union_members(expr.operand.type)
        if not any(same_erased_type(member, one) for one in tested)
    ]
    if not others:
        return Term("TRUE")
    records = [member for member in tested if not _has_membership_test(member)]
    tests = [
        _type_membership_test(other, value, scope, holds=False)
        for other in others
        if _has_membership_test(other)
    ]
    simple = [
        _type_membership_test(member, value, scope, holds=True)
        for member in tested
        if _has_membership_test(member)
    ]
    if not records:
        return junction("\\/", simple)
    if all(map(_has_membership_test, others)):
        return junction("/\\", tests)
    rest = [
        member for member in union_members(expr.operand.type) if not _has_membership_test(member)
    ]
    names = {member.name for member in rest if isinstance(member, ty.RecordType)}
    if len(names) < len(rest) or len({*map(is_tuple, names)}) > 1:
        shown = ", ".join(map(ty.show_type, tested))
        raise unsupported_error(expr.span, f"whether a value is of {shown} here")
    if any(map(is_tuple, names)):
        tag = apply_operator("Len", value)
        tags = [str(len(record.fields)) for record in records if isinstance(record, ty.RecordType)]
    else:
        field = f".{scope.values.encoding.tag}"
        tag = Term(concat(value.parenthesized_for(Precedence.APPLIED), field))
        tags = [
            string_literal(record.name) for record in records if isinstance(record, ty.RecordType)
        ]
    if len(tags) == 1:
        tests.append(compare(tag, "=", Term(tags[0])))
    else:
        tests.append(compare(tag, r"\in", braces(", ".join(tags))))
    tagged = junction("/\\", tests)
    return if_then_else(junction("\\/", simple), Term("TRUE"), tagged) if simple else tagged


def _without_none(type_: Type) -> Type:
    options = tuple(member for member in union_members(type_) if member != ty.NONE)
    return options[0] if len(options) == 1 else ty.UnionType(options)


def _has_membership_test(type_: Type) -> bool:
    return isinstance(type_, ty.NoneType | ty.EnumType | ty.SortType) or is_unassigned(type_)


def _type_membership_test(type_: Type, value: Term, scope: TlaScope, *, holds: bool) -> Term:
    if isinstance(type_, ty.NoneType):
        return compare(value, "=" if holds else "#", apply_operator("None"))
    return compare(value, r"\in" if holds else r"\notin", scope.values.type_set(type_))
