"""Type-check and lower arithmetic, collection and comparison operators."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from modelcheck.frontend.errors.expressions import IdentityTest, UnsupportedOperator
from modelcheck.frontend.errors.typing import (
    BoolAsInt,
    Mismatch,
    NonOverlappingComparison,
    NotIterable,
    NotNarrowed,
    NotOrdered,
)
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import is_nondeterministic
from modelcheck.frontend.lowering.core.messages import (
    format_type,
    mismatch,
    operand_types,
    overlap_error,
)
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.tuple_constants import (
    is_tuple_constant,
    reject_tuple_constant,
)
from modelcheck.frontend.lowering.expressions.collection_literals import check_hashable
from modelcheck.frontend.lowering.expressions.comprehensions import as_list, tuple_as_iterable
from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    BagBinary,
    BagOp,
    Compare,
    Concat,
    Convert,
    Domain,
    Expr,
    Items,
    Keys,
    Literal,
    Local,
    Membership,
    Merge,
    Narrow,
    Negate,
    Not,
    Range,
    Relation,
    SetBinary,
    SetOp,
)
from modelcheck.ir.type_relations.accessors import try_element_type, union_members
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable, is_comparable
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.type_relations.ordering import unorderable_component
from modelcheck.ir.type_relations.overlap import may_compare_equal
from modelcheck.ir.types import (
    BOOL,
    NEVER,
    NONE,
    BagType,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)

_ARITH: Final[Mapping[type[ast.operator], ArithOp]] = {
    ast.Add: ArithOp.ADD,
    ast.Sub: ArithOp.SUB,
    ast.Mult: ArithOp.MUL,
    ast.FloorDiv: ArithOp.FLOORDIV,
    ast.Mod: ArithOp.MOD,
}
_SETS: Final[Mapping[type[ast.operator], SetOp]] = {
    ast.BitOr: SetOp.UNION,
    ast.BitAnd: SetOp.INTERSECTION,
    ast.Sub: SetOp.DIFFERENCE,
    ast.BitXor: SetOp.SYMMETRIC,
}
_BAGS: Final[Mapping[type[ast.operator], BagOp]] = {
    ast.Add: BagOp.SUM,
    ast.Sub: BagOp.DIFFERENCE,
    ast.BitOr: BagOp.MAXIMUM,
    ast.BitAnd: BagOp.MINIMUM,
}
_RELATIONS: Final[Mapping[type[ast.cmpop], Relation]] = {
    ast.Eq: Relation.EQ,
    ast.NotEq: Relation.NE,
    ast.Lt: Relation.LT,
    ast.LtE: Relation.LE,
    ast.Gt: Relation.GT,
    ast.GtE: Relation.GE,
}
_EQUALITY: Final[Mapping[type[ast.cmpop], ast.cmpop]] = {ast.Is: ast.Eq(), ast.IsNot: ast.NotEq()}
"""What asks the same of members of enums, each of which there is once."""
_OPERATOR_SYMBOLS: Final[Mapping[type[ast.AST], tuple[str, str]]] = {
    ast.Div: ("/", "write `//`: integers stay integers"),
    ast.Pow: ("**", "write the product, or a constant at the module's top"),
    ast.LShift: ("<<", "write a product with a power of two"),
    ast.RShift: (">>", "write `//` with a power of two"),
    ast.MatMult: ("@", "write the sum of the products"),
    ast.Invert: ("~", "write `not` for conditions, `-x - 1` for integers"),
    ast.UAdd: ("+", "leave it out"),
}


def lower_binary(node: ast.BinOp, scope: Scope, expected: Type | None = None) -> Expr:
    """Give `left op right`.

    Raises: `LoweringError` when the operands' types do not have the operator.
    """
    if type(node.op) in _OPERATOR_SYMBOLS:
        raise LoweringError(
            UnsupportedOperator(*_OPERATOR_SYMBOLS[type(node.op)], span=scope.span(node))
        )
    left = dispatch.lower_expr(node.left, scope, expected)
    right = dispatch.lower_expr(node.right, scope, left.type)
    return binary(left, node.op, right, node, scope)


def binary(
    left: Expr, op: ast.operator, right: Expr, node: ast.expr | ast.stmt, scope: Scope
) -> Expr:
    """Give `left op right` for operands that are lowered already (also of `x += y`)."""
    span = scope.span(node)
    kind = type(op)
    left, right = _keys_as_sets(left, right)
    if kind in _OPERATOR_SYMBOLS:
        sign, instead = _OPERATOR_SYMBOLS[kind]
        whole = sign if isinstance(node, ast.expr) else f"{sign}="
        raise LoweringError(UnsupportedOperator(whole, instead, span=span))
    match left.type, right.type:
        case IntType() | BoolType(), IntType() | BoolType():
            for operand in (left, right):
                if isinstance(operand.type, BoolType):
                    raise LoweringError(_bool_operand(kind, operand))
            if kind in _ARITH:
                return Arith(_ARITH[kind], left, right, span=span)
        case SetType(), SetType() if kind in _SETS:
            return SetBinary(
                _SETS[kind], left, right, _set_type(left.type, right.type, kind), span=span
            )
        case BagType(), BagType() if kind in _BAGS:
            bag = left.type
            if kind is ast.Add or kind is ast.BitOr:
                bag = replace(bag, element=assignable_join(bag.element, right.type.element))
            return BagBinary(_BAGS[kind], left, right, bag, span=span)
        case MapType(), MapType() if kind is ast.BitOr and _has_merge(left.type, right.type, node):
            type_ = MapType(
                assignable_join(left.type.key, right.type.key),
                assignable_join(left.type.value, right.type.value),
                frozen=left.type.frozen,
            )
            return Merge(left, right, type_, span=span)
        case ListType(), ListType() if kind is ast.Add and not (
            is_tuple_constant(left) or is_tuple_constant(right)
        ):
            return Concat(
                left,
                right,
                ListType(assignable_join(left.type.element, right.type.element)),
                span=span,
            )
        case _:
            pass
    for operand in (left, right):
        if isinstance(operand.type, UnionType):
            raise LoweringError(
                NotNarrowed(format_type(operand.type), "this operator", span=operand.span)
            )
    sign = ast.unparse(ast.BinOp(ast.Name("a"), op, ast.Name("b")))[2:-2]
    raise LoweringError(operand_types(sign, left.type, right.type, span))


def _has_merge(left: MapType, right: MapType, node: ast.expr | ast.stmt) -> bool:
    """Tell whether CPython has `left | right`: a dict takes a Map with `|=` only."""
    return left.frozen or not right.frozen or isinstance(node, ast.stmt)


def _bool_operand(kind: type[ast.operator], operand: Expr) -> UnsupportedOperator | BoolAsInt:
    words = {
        ast.BitAnd: ("&", "write `and`"),
        ast.BitOr: ("|", "write `or`"),
        ast.BitXor: ("^", "write `!=`"),
    }
    if kind in words:
        return UnsupportedOperator(*words[kind], span=operand.span)
    return BoolAsInt(span=operand.span)


def _set_type(left: SetType, right: SetType, kind: type[ast.operator]) -> SetType:
    if kind is ast.Sub or kind is ast.BitAnd:
        return left
    return SetType(assignable_join(left.element, right.element), frozen=left.frozen)


def lower_negation(node: ast.UnaryOp, scope: Scope) -> Expr:
    """Give `-operand`; the other unary operators are refused."""
    span = scope.span(node)
    if not isinstance(node.op, ast.USub):
        raise LoweringError(UnsupportedOperator(*_OPERATOR_SYMBOLS[type(node.op)], span=span))
    operand = dispatch.lower_int(node.operand, scope)
    if isinstance(operand, Literal) and isinstance(operand.value, int):
        return Literal(-operand.value, IntType(-operand.value, -operand.value), span=span)
    return Negate(operand, span=span)


def lower_compare(node: ast.Compare, scope: Scope) -> Expr:
    """Give a comparison; a chain is unfolded into a conjunction.

    Raises: `LoweringError` when the sides do not have the comparison.
    """
    left = dispatch.lower_expr(node.left, scope)
    parts: list[Expr] = []
    for index, (op, right_node) in enumerate(zip(node.ops, node.comparators, strict=True)):
        if isinstance(op, ast.In | ast.NotIn):
            right = dispatch.lower_expr(as_list(right_node), scope, _holding(left.type))
            if index == 0 and isinstance(node.left, ast.Name):  # a module's tuple may be a member
                left = dispatch.lower_expr(node.left, scope, try_element_type(right.type))
        else:
            right = dispatch.lower_expr(right_node, scope, left.type)
        if index and is_nondeterministic(left):
            instead = "choose in a statement of its own before"
            raise LoweringError(
                UnsupportedOperator("oneof in the middle of a chain", instead, span=left.span)
            )
        if isinstance(op, ast.Eq | ast.NotEq) and left.type != right.type:
            left = _infer_left_from_right(node.left, left, right, scope) if index == 0 else left
        parts.append(_comparison(left, op, right, node, scope))
        left = right
    return parts[0] if len(parts) == 1 else And(tuple(parts), span=scope.span(node))


def _holding(element: Type) -> Type:
    return UnionType((ListType(element), SetType(element)))


def _infer_left_from_right(node: ast.expr, left: Expr, right: Expr, scope: Scope) -> Expr:
    """Give an empty display, or a module's tuple, on the left the type that the right side has."""
    if isinstance(node, ast.Set | ast.List | ast.Dict | ast.Call | ast.Name):
        return dispatch.lower_expr(node, scope, right.type)
    return left


def _comparison(left: Expr, op: ast.cmpop, right: Expr, node: ast.Compare, scope: Scope) -> Expr:
    span = scope.span(node)
    if not isinstance(op, ast.In | ast.NotIn):
        left, right = _keys_as_sets(left, right)
    match op:
        case ast.In() | ast.NotIn():
            inside = membership(left, right, scope, node)
            return Not(inside, span=span) if isinstance(op, ast.NotIn) else inside
        case ast.Is() | ast.IsNot():
            if _is_none(left):
                left, right = right, left
            if isinstance(left.type, EnumType) or isinstance(right.type, EnumType):
                return _comparison(left, _EQUALITY[type(op)], right, node, scope)
            if not _is_none(right):
                raise LoweringError(IdentityTest(span=span))
            if not is_comparable(strip_narrowing(left).type, right.type):
                wider = scope.wider.get(left.name) if isinstance(left, Local) else None
                if wider is not None and is_comparable(wider, NONE):
                    return Literal(isinstance(op, ast.IsNot), BOOL, span=span)
                raise LoweringError(
                    NonOverlappingComparison(
                        _format_operand(left), _format_operand(right), span=span
                    )
                )
            relation = Relation.EQ if isinstance(op, ast.Is) else Relation.NE
            return Compare(relation, left, right, span=span)
        case ast.Eq() | ast.NotEq():
            _check_streams(left, right)
            if is_tuple_constant(left) != is_tuple_constant(right) and isinstance(
                left.type, type(right.type)
            ):
                instead = "write `list(...)` around the tuple"
                raise LoweringError(
                    NonOverlappingComparison(
                        _format_operand(left), _format_operand(right), instead, span=span
                    )
                )
            if not is_comparable(left.type, right.type) or is_tuple_constant(
                left
            ) != is_tuple_constant(right):
                sides = erase_bounds(left.type), erase_bounds(right.type)
                if all(isinstance(each, RecordType) for each in sides) and may_compare_equal(
                    *sides
                ):
                    raise LoweringError(overlap_error(*sides, span))
                raise LoweringError(
                    NonOverlappingComparison(
                        format_type(left.type), format_type(right.type), span=span
                    )
                )
            return Compare(_RELATIONS[type(op)], left, right, span=span)
        case _:
            return _ordering(left, _RELATIONS[type(op)], right, node, scope)


def _keys_as_sets(left: Expr, right: Expr) -> tuple[Expr, Expr]:
    """Give two sides as sets if one is the keys of a dict or Map and the other a set, or both are.

    What CPython makes of them is a `set`, also where one is a `frozenset`.
    """
    sides = left, right
    are_sets = all(isinstance(each, Keys) or isinstance(each.type, SetType) for each in sides)
    if not are_sets or not any(isinstance(each, Keys) for each in sides):
        return sides
    as_sets = (SetType(try_element_type(each.type) or NEVER) for each in sides)
    one, other = (
        Convert(each, type_, span=each.span) for each, type_ in zip(sides, as_sets, strict=True)
    )
    return one, other


def _check_streams(left: Expr, right: Expr) -> None:
    """Check that neither side is something to iterate over that CPython compares by identity.

    Raises: `LoweringError` when one is, or is compared with what only CPython knows it to be equal
    to.
    """
    for side, other in ((left, right), (right, left)):
        if not isinstance(side.type, IterableType):
            continue
        if isinstance(side, Items) and isinstance(other.type, SetType):
            raise LoweringError(
                Mismatch(format_type(other.type), format_type(side.type), _AS_SET, span=side.span)
            )
        if not isinstance(side, Keys | Items | Domain | Range):
            instead = "write `sorted(...)` or `list(...)` around both"
            raise LoweringError(
                NonOverlappingComparison(
                    format_type(left.type), format_type(right.type), instead, span=left.span
                )
            )


_AS_SET: Final = "write `set(...)` around it"


def _format_operand(side: Expr) -> str:
    return "a tuple" if is_tuple_constant(side) else format_type(side.type)


def _is_none(expr: Expr) -> bool:
    return isinstance(expr, Literal) and expr.value is None


def strip_narrowing(expr: Expr) -> Expr:
    """Give a place without what tests before have shown about its type."""
    return strip_narrowing(expr.operand) if isinstance(expr, Narrow) else expr


def membership(element: Expr, container: Expr, scope: Scope, node: ast.expr) -> Expr:
    """Give `element in container`.

    Raises: `LoweringError` when the container has no elements, none of that type, or none that is
    found by this one.
    """
    container = tuple_as_iterable(container)
    holds = try_element_type(container.type)
    if holds is None:
        if isinstance(container.type, UnionType):
            raise LoweringError(
                NotNarrowed(format_type(container.type), "elements", span=container.span)
            )
        raise LoweringError(NotIterable(format_type(container.type), span=container.span))
    if not is_comparable(element.type, holds):
        raise LoweringError(mismatch(holds, element.type, element.span))
    reject_tuple_constant(element)
    if isinstance(container, Keys) or isinstance(container.type, MapType | BagType):
        check_hashable(element.type, "a key", element)  # in a set, CPython looks for what equals it
    return Membership(element, container, span=scope.span(node))


def _ordering(left: Expr, relation: Relation, right: Expr, node: ast.Compare, scope: Scope) -> Expr:
    span = scope.span(node)
    if isinstance(left.type, SetType) and isinstance(right.type, SetType):
        return Compare(relation, left, right, span=span)
    if isinstance(left.type, SetType) or isinstance(right.type, SetType):
        raise LoweringError(mismatch(left.type, right.type, right.span))
    for side in (left, right):
        check_orderable(side.type, side)
    if not (is_assignable(left.type, right.type) or is_assignable(right.type, left.type)):
        raise LoweringError(mismatch(left.type, right.type, right.span))
    return Compare(relation, left, right, span=span)


def check_orderable(type_: Type, expr: Expr) -> None:
    """Check that values of `type_` have an order.

    Raises: `LoweringError` with MC211 (MC216 for a union) when they have none.
    """
    part = unorderable_component(type_)
    if part is None:
        return
    match part:
        case UnionType():
            if any(unorderable_component(option) is None for option in union_members(part)):
                raise LoweringError(NotNarrowed(format_type(part), "an order", span=expr.span))
            instead = "compare with `==`"
        case SortType(name=name):
            instead = (
                f"`{name}` is symmetric: use `==`, or declare `class {name}(Ordered, size=...)`"
            )
        case IterableType():
            instead = f"{_AS_SET}, or `sorted(...)`"
        case EnumType():
            instead = "compare with `==`, or use bounded integers"
        case _:
            instead = (
                "compare what has an order: integers, ordered sorts, records and lists of these"
            )
    raise LoweringError(NotOrdered(format_type(part), instead, span=expr.span))
