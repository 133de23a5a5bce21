"""Type-check and lower arithmetic, collection and comparison operators."""

from __future__ import annotations

import ast
from collections.abc import Mapping
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import partial
from types import FunctionType
from typing import Final, cast

from modelcheck.compiler.lowering.core import builders, coercions, dispatch, unions
from modelcheck.compiler.lowering.core.context import LoweringError, NeedsStatement
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.method_rewrites import (
    ORDERING_METHODS,
    defines,
    has_special_methods,
    method_call,
)
from modelcheck.compiler.lowering.core.narrowing import non_none_members
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import (
    are_never_equal,
    format_type,
    not_narrowed_error,
    operand_types_error,
    overlap_error,
    type_mismatch_error,
    unordered_union_error,
)
from modelcheck.compiler.lowering.expressions import comprehensions, strings
from modelcheck.compiler.lowering.expressions.collection_literals import check_hashable
from modelcheck.compiler.lowering.expressions.dict_records import lower_has_key
from modelcheck.compiler.lowering.expressions.integers import build_integer_op
from modelcheck.compiler.lowering.expressions.sequences import build_sequence_op, extend
from modelcheck.compiler.lowering.resolution.record_classes import is_frozen
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import (
    assignable_join,
    dict_shapes,
    element_type,
    erase_bounds,
    is_assignable,
    is_comparable,
    may_compare_equal,
    try_element_type,
    union_members,
    unorderable_component,
)
from modelcheck.ir.types import Type
from modelcheck.lang.processes import processes_of
from modelcheck.loader.errors import typing
from modelcheck.loader.errors.expressions import IdentityTest, UnsupportedOperator
from modelcheck.loader.syntax.traversal import has_starred, located, of_type, walk
from modelcheck.passes.expr_properties import is_total, may_choose, strip_narrowing
from modelcheck.source.span import is_in_source_order

ARITH_OPS: Final[Mapping[type[ast.operator], ex.ArithOp]] = {
    ast.Add: ex.ArithOp.ADD,
    ast.Sub: ex.ArithOp.SUB,
    ast.Mult: ex.ArithOp.MUL,
    ast.FloorDiv: ex.ArithOp.FLOORDIV,
    ast.Mod: ex.ArithOp.MOD,
}
_SET_OPS: Final[Mapping[type[ast.operator], ex.SetOp]] = {
    ast.BitOr: ex.SetOp.UNION,
    ast.BitAnd: ex.SetOp.INTERSECTION,
    ast.Sub: ex.SetOp.DIFFERENCE,
    ast.BitXor: ex.SetOp.SYMMETRIC,
}
_BAG_OPS: Final[Mapping[type[ast.operator], ex.BagOp]] = {
    ast.Add: ex.BagOp.SUM,
    ast.Sub: ex.BagOp.DIFFERENCE,
    ast.BitOr: ex.BagOp.MAXIMUM,
    ast.BitAnd: ex.BagOp.MINIMUM,
}
RELATIONS: Final[Mapping[type[ast.cmpop], ex.Relation]] = {
    ast.Eq: ex.Relation.EQ,
    ast.NotEq: ex.Relation.NE,
    ast.Lt: ex.Relation.LT,
    ast.LtE: ex.Relation.LE,
    ast.Gt: ex.Relation.GT,
    ast.GtE: ex.Relation.GE,
}
_IDENTITY_AS_EQUALITY: Final[Mapping[type[ast.cmpop], ast.cmpop]] = {
    ast.Is: ast.Eq(),
    ast.IsNot: ast.NotEq(),
}
"""Enum members are singletons, so identity and equality agree on them."""
_UNSUPPORTED_OPERATORS: Final[Mapping[type[ast.AST], tuple[str, str]]] = {
    ast.Div: ("/", "its result is a float, and compiled numbers are integers"),
    ast.MatMult: ("@", ""),
}

_OPERATOR_NAMES: Final[Mapping[type[ast.operator], str]] = {
    ast.Add: "add",
    ast.Sub: "sub",
    ast.Mult: "mul",
    ast.BitOr: "or",
    ast.BitAnd: "and",
    ast.BitXor: "xor",
}


def lower_binary(node: ast.BinOp, scope: Scope, expected: Type | None = None) -> Expr:
    """Lower `left op right`.

    Raises: `LoweringError` if the operand types do not support the operator.
    """
    if type(node.op) in _UNSUPPORTED_OPERATORS:
        raise LoweringError(
            UnsupportedOperator(*_UNSUPPORTED_OPERATORS[type(node.op)], span=scope.span(node))
        )
    left = dispatch.lower_expr(
        node.left, scope, None if expected and ty.is_text(expected) else expected
    )
    if (
        dict_shapes(left.type)
        and isinstance(node.op, ast.BitOr)
        and isinstance(node.right, ast.Dict)
    ):
        merged = ast.Dict([None, *node.right.keys], [node.left, *node.right.values])
        return dispatch.lower_expr(ast.copy_location(merged, node), scope)
    right = dispatch.lower_expr(node.right, scope, left.type)
    left, right = coercions.unify_tuples((left, right), scope)
    return build_binary_op(left, node.op, right, node, scope)


def build_binary_op(
    left: Expr, op: ast.operator, right: Expr, node: ast.expr | ast.stmt, scope: Scope
) -> Expr:
    """Type-check and build `left op right` from lowered operands (also for `x += y`)."""
    span = scope.span(node)
    kind = type(op)
    left, right = unions.narrow_operands(left, op, right)
    if (string := strings.lower_string_operator(left, op, right, scope, span)) is not None:
        return string
    left, right = _keys_as_sets(coercions.enum_value(left), coercions.enum_value(right))
    if kind in _UNSUPPORTED_OPERATORS:
        symbol, hint = _UNSUPPORTED_OPERATORS[kind]
        operator_text = symbol if isinstance(node, ast.expr) else f"{symbol}="
        raise LoweringError(UnsupportedOperator(operator_text, hint, span=span))
    match left.type, right.type:
        case ty.IntType() | ty.BoolType(), ty.IntType() | ty.BoolType():
            if kind in ARITH_OPS:
                return ex.Arith(
                    ARITH_OPS[kind], builders.as_int(left), builders.as_int(right), span=span
                )
            if kind is ast.Pow and (builders.literal_int(right) or 0) < 0:
                hint = "a negative exponent gives a float"
                raise LoweringError(UnsupportedOperator("**", hint, span=span))
            if (number := build_integer_op(left, op, right, span)) is not None:
                return number
        case ty.SetType(), ty.SetType() if kind in _SET_OPS:
            members = left.type
            if kind is ast.BitOr or kind is ast.BitXor:
                element = assignable_join(members.element, right.type.element)
                members = ty.SetType(element, frozen=members.frozen)
            return ex.SetBinary(_SET_OPS[kind], left, right, members, span=span)
        case ty.BagType(), ty.BagType() if kind in _BAG_OPS:
            bag = left.type
            if kind is ast.Add or kind is ast.BitOr:
                bag = replace(bag, element=assignable_join(bag.element, right.type.element))
            return ex.BagBinary(_BAG_OPS[kind], left, right, bag, span=span)
        case ty.MapType(), ty.MapType() if kind is ast.BitOr and _supports_dict_union(
            left.type, right.type, node
        ):
            type_ = ty.MapType(
                assignable_join(left.type.key, right.type.key),
                assignable_join(left.type.value, right.type.value),
                frozen=left.type.frozen,
                default=_default_of_union(left.type, right.type, node),
            )
            return ex.Merge(left, right, type_, span=span)
        case ty.ListType(), _ if (
            kind is ast.Add and isinstance(node, ast.stmt) and ty.is_mutable(left.type)
        ):
            return extend(left, left.type, comprehensions.as_iterable(right), span)
        case _:
            if (sequence := build_sequence_op(left, op, right, span)) is not None:
                return sequence
    for operand in (left, right):
        if isinstance(operand.type, ty.UnionType):
            raise not_narrowed_error(operand, "this operator")
    symbol = ast.unparse(ast.BinOp(ast.Name("a"), op, ast.Name("b")))[2:-2]
    raise LoweringError(operand_types_error(symbol, left.type, right.type, span))


def _supports_dict_union(left: ty.MapType, right: ty.MapType, node: ast.expr | ast.stmt) -> bool:
    """Return whether CPython supports `left | right`: a dict accepts a Map only with `|=`."""
    return left.frozen or not right.frozen or isinstance(node, ast.stmt)


def _default_of_union(
    left: ty.MapType, right: ty.MapType, node: ast.expr | ast.stmt
) -> ty.DefaultFactory | None:
    """Return the factory of `left | right`, which is a `defaultdict` if either operand is."""
    return left.default or (None if left.frozen or isinstance(node, ast.stmt) else right.default)


def lower_negation(node: ast.UnaryOp, scope: Scope) -> Expr:
    """Lower `-operand`, `+operand` or `~operand`."""
    span, operand = scope.span(node), dispatch.lower_int(node.operand, scope)
    if isinstance(node.op, ast.UAdd):
        return operand
    if isinstance(node.op, ast.Invert):
        return builders.arith(builders.integer(-1, span), "-", operand)
    if isinstance(operand, ex.Literal) and isinstance(operand.value, int):
        return builders.integer(-operand.value, span)
    return ex.Negate(operand, span=span)


def lower_compare(node: ast.Compare, scope: Scope) -> Expr:
    """Lower a comparison, expanding a chain into a conjunction.

    Raises: `LoweringError` if the operand types do not support it.
    """
    node = _items_as_sets(node, scope)
    if (rewritten := _as_method_call(node, scope) or _compare_items(node, scope)) is not None:
        return dispatch.lower_as(rewritten, scope, ty.BOOL)
    left = dispatch.lower_expr(node.left, scope)
    comparisons: list[Expr] = []
    for index, (op, right_node) in enumerate(zip(node.ops, node.comparators, strict=True)):
        # A tuple constant takes its form from the other side.
        is_tuple_constant = isinstance(left, ex.Constant) and coercions.is_variadic_tuple(left.type)
        hint_type = ty.NEVER if is_tuple_constant else left.type
        if isinstance(op, ast.In | ast.NotIn):
            container = ty.UnionType((ty.ListType(hint_type), ty.SetType(hint_type)))
            items = comprehensions.tuple_literal_as_list(right_node)
            right = dispatch.lower_expr(items, scope, container)
            if index == 0 and isinstance(node.left, ast.Name):  # a tuple constant may be an element
                left = dispatch.lower_expr(node.left, scope, try_element_type(right.type))
        else:
            right = dispatch.lower_expr(right_node, scope, hint_type)
        # A middle operand occurs in two comparisons, so its choice would be made twice.
        if index and may_choose(left):
            hint = "split the chain into `if` statements, and assign the choice to a local"
            raise LoweringError(
                UnsupportedOperator("oneof in a chained comparison", hint, span=left.span)
            )
        # An empty literal or a tuple constant on the left takes its type from the right.
        is_adaptable = isinstance(node.left, ast.Set | ast.List | ast.Dict | ast.Call | ast.Name)
        if (
            index == 0
            and is_adaptable
            and isinstance(op, ast.Eq | ast.NotEq)
            and left.type != right.type
        ):
            left = dispatch.lower_expr(node.left, scope, right.type)
        comparisons.append(_build_comparison(left, op, right, node, scope))
        left = right
    return builders.conjunction(comparisons, scope.span(node))


def _keeps_identity(type_: Type, scope: Scope) -> bool:
    """Return whether the Python tier preserves `is` on values of a type when it stores a state."""
    return isinstance(type_, ty.BoolType | ty.SortType) or all(
        _has_identity(member, scope) for member in non_none_members(type_)
    )


def _has_identity(type_: Type, scope: Scope) -> bool:
    """Return whether a type is a mutable dataclass, or a collection that a process may refer to."""
    match type_:
        case ty.RecordType(name, mutable=True) if not ty.is_dict_record(type_):
            return not is_frozen(scope.context.classes[name])
        case (
            ty.SetType(frozen=True)
            | ty.MapType(frozen=True)
            | ty.RecordType(mutable=False)
            | ty.ListType(kind=ty.ListKind.TUPLE | ty.ListKind.STR)
        ):
            return False
        case ty.SetType() | ty.MapType() | ty.RecordType() | ty.ListType() | ty.BagType():
            return bool(processes_of(scope.context.spec_class))
        case _:
            return False


def _build_comparison(
    left: Expr, op: ast.cmpop, right: Expr, node: ast.Compare, scope: Scope
) -> Expr:
    span = scope.span(node)
    if isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE):
        left, right = unions.narrow_operands(left, op, right)
        if all(
            unions.is_splittable(side) and unions.has_distinct_classes(side.type)
            for side in (left, right)
        ):
            other = right
            return unions.split_union(
                left, lambda member: _build_comparison(member, op, other, node, scope)
            )
    left, right = strings.unify_operands(left, op, right, scope)
    if not isinstance(op, ast.In | ast.NotIn):
        left, right = _keys_as_sets(
            coercions.coerce_tuple(left, right.type), coercions.coerce_tuple(right, left.type)
        )
        left, right = coercions.unify_tuples((left, right), scope)
        is_mixed = {type(left.type), type(right.type)} == {ty.BoolType, ty.IntType}
        if is_mixed and not isinstance(op, ast.Is | ast.IsNot):
            left, right = builders.as_int(left), builders.as_int(right)
    match op:
        case ast.In() | ast.NotIn():
            test = _build_membership_test(left, right, scope, node)
            return ex.Not(test, span=span) if isinstance(op, ast.NotIn) else test
        case ast.Is() | ast.IsNot():
            return _build_identity_test(left, op, right, node, scope)
        case ast.Eq() | ast.NotEq():
            _reject_iterator_equality(left, right)
            if not is_comparable(left.type, right.type):
                return _build_mixed_equality(left, op, right, node, scope)
        case _:
            if _are_tuples_with_none(left.type, right.type):
                with suppress(LoweringError):  # CPython may never reach the offending item
                    return _order_by_items(left, op, right, node, scope)
            _check_order_operands(left, right)
    return ex.Compare(RELATIONS[type(op)], left, right, span=span)


def _build_identity_test(
    left: Expr, op: ast.Is | ast.IsNot, right: Expr, node: ast.Compare, scope: Scope
) -> Expr:
    """Lower `is` or `is not`, which is compiled for `None`, Booleans, enum members and objects."""
    span = scope.span(node)
    if _is_none(left):
        left, right = right, left
    is_member = not _is_none(right) and ty.EnumType in {type(left.type), type(right.type)}
    if is_member and strings.unify_operands(left, ast.Eq(), right, scope) == (left, right):
        return _build_comparison(left, _IDENTITY_AS_EQUALITY[type(op)], right, node, scope)
    if not _is_none(right):
        return _build_object_identity(left, op, right, node, scope)
    if not is_comparable(strip_narrowing(left).type, right.type):
        unnarrowed = scope.unnarrowed_types.get(left.name) if isinstance(left, ex.Local) else None
        is_optional = unnarrowed is not None and is_comparable(unnarrowed, ty.NONE)
        # A local of a process may be `None` in another copy of this test.
        is_copied = isinstance(left, ex.Local) and not is_in_source_order(scope.statements)
        if is_optional or (is_copied and scope.context.releases.uses(Fallback.CONVERSIONS)):
            return ex.Literal(isinstance(op, ast.IsNot), ty.BOOL, span=span)
        if not may_choose(left) and scope.context.releases.uses(Fallback.OBJECTS):
            result = ex.Literal(isinstance(op, ast.IsNot), ty.BOOL, span=span)
            return builders.with_value(left, "the operand", lambda _: result)
        types = format_type(left.type), format_type(right.type)
        raise LoweringError(typing.NonOverlappingComparison(*types, span=span, is_mistake=False))
    relation = ex.Relation.EQ if isinstance(op, ast.Is) else ex.Relation.NE
    return ex.Compare(relation, left, right, span=span)


def _build_object_identity(
    left: Expr, op: ast.Is | ast.IsNot, right: Expr, node: ast.Compare, scope: Scope
) -> Expr:
    """Lower `is` or `is not` on Booleans or mutable records; otherwise raise MC137."""
    span = scope.span(node)
    members = {member for side in (left, right) for member in union_members(side.type)} - {ty.NONE}
    if members == {ty.BOOL}:
        # `True` and `False` are singletons, but `1 == True`.  Type checks keep an integer out
        # of a `bool`, except in the constants that `Inference.finish_round` asks about.
        scope.context.inference.boolean_identity_test = span
        scope.context.releases.note_newly_compiled()
        return _build_comparison(left, _IDENTITY_AS_EQUALITY[type(op)], right, node, scope)
    are_objects = all(isinstance(x, ty.RecordType) and _has_identity(x, scope) for x in members)
    if are_objects:
        scope.context.releases.note_newly_compiled()
        test = builders.identity_test(left, right, None, span)
        return test if isinstance(op, ast.Is) else ex.Not(test, span=span)
    is_valid = any(_keeps_identity(side.type, scope) for side in (left, right))
    raise LoweringError(IdentityTest(span=span, is_mistake=not is_valid))


def _build_mixed_equality(
    left: Expr, op: ast.Eq | ast.NotEq, right: Expr, node: ast.Compare, scope: Scope
) -> Expr:
    """Lower `==` or `!=` on types that are not comparable as they are, or raise `LoweringError`."""
    span = scope.span(node)
    operands = _comparable_operands(left, right)
    if operands:
        scope.context.releases.note_conversion()
        return ex.Compare(RELATIONS[type(op)], *operands, span=span)
    sides = erase_bounds(left.type), erase_bounds(right.type)
    are_records = all(isinstance(side, ty.RecordType) for side in sides)
    if are_records and may_compare_equal(*sides):
        raise LoweringError(overlap_error(*sides, span))
    types = format_type(left.type), format_type(right.type)
    is_mistake = are_never_equal(left.type, right.type)
    raise LoweringError(
        typing.NonOverlappingComparison(*types, span=span, is_mistake=is_mistake, is_equality=True)
    )


def _comparable_operands(left: Expr, right: Expr) -> tuple[Expr, Expr] | None:
    """Return operands that are equal just if these are, whose own types have nothing in common.

    Earlier tests may have narrowed them apart.  Or they are frozensets, tuples or Maps of
    different things, which are equal only if both are empty.
    """
    whole_left, whole_right = strip_narrowing(left), strip_narrowing(right)
    if is_comparable(whole_left.type, whole_right.type):
        return whole_left, whole_right
    match erase_bounds(left.type), erase_bounds(right.type):
        case ty.SetType(first) as one, ty.SetType(second) as other if one.frozen or other.frozen:
            may_share = may_compare_equal(first, second)
        case one, other if ty.is_mutable(one) or ty.is_mutable(other):
            return None
        case ty.ListType(first) as one, ty.ListType(second) as other if one.kind is other.kind:
            may_share = may_compare_equal(first, second)
        case ty.MapType(key, value), ty.MapType(other_key, other_value):
            may_share = may_compare_equal(key, other_key) and may_compare_equal(value, other_value)
        case _:
            return None
    if may_share:
        return None
    total = builders.arith(builders.size(left), "+", builders.size(right))
    return total, builders.integer(0, left.span)


def _are_tuples_with_none(left: Type, right: Type) -> bool:
    """Return whether two types are ordered as tuples are, and an item may be `None`."""
    if not (isinstance(left, ty.RecordType) and isinstance(right, ty.RecordType)):
        return False
    if (left.by_class or right.by_class) and not (left.ordered and left.name == right.name):
        return False
    return any(ty.NONE in union_members(unorderable_component(x) or x) for x in (left, right))


def _order_by_items(
    left: Expr, op: ast.cmpop, right: Expr, node: ast.Compare, scope: Scope
) -> Expr:
    """Build a lexicographic comparison, which applies `op` only to the first unequal items."""
    span = scope.span(node)

    def items(record: Expr) -> list[Expr]:
        fields = cast("ty.RecordType", record.type).fields
        return [ex.Attribute(record, *field, span=record.span) for field in fields]

    def build(first: Expr, second: Expr) -> Expr:
        lengths = (builders.integer(len(items(side)), span) for side in (first, second))
        result: Expr = ex.Compare(RELATIONS[type(op)], next(lengths), next(lengths), span=span)
        for a, b in reversed([*zip(items(first), items(second), strict=False)]):
            order = builders.failure(ty.BOOL, span)
            if ty.NONE not in {a.type, b.type}:
                order = _build_comparison(a, op, b, node, scope)
            is_tie = _build_comparison(a, ast.Eq(), b, node, scope)
            result = ex.Conditional(is_tie, result, order, ty.BOOL, span=span)
        return result

    return builders.with_value(
        left,
        "the left",
        lambda first: builders.with_value(right, "the right", partial(build, first)),
    )


def _keys_as_sets(left: Expr, right: Expr) -> tuple[Expr, Expr]:
    """Convert both operands to sets if one is a keys view and the other a set or keys view.

    CPython's result is a `set`, even if one operand is a `frozenset`.
    """
    sides = left, right
    are_sets = all(isinstance(side, ex.Keys) or isinstance(side.type, ty.SetType) for side in sides)
    if not are_sets or not any(isinstance(side, ex.Keys) for side in sides):
        return sides
    left, right = (
        ex.Convert(side, ty.SetType(element_type(side.type)), span=side.span, is_implicit=True)
        for side in sides
    )
    return left, right


def _reject_iterator_equality(left: Expr, right: Expr) -> None:
    """Reject `==` on an iterable that CPython compares by identity.

    Raises: `LoweringError` for such an operand, or for a dict's view compared with a set of items,
    a range or a sort.
    """
    for side, other in ((left, right), (right, left)):
        if not isinstance(side.type, ty.IterableType):
            continue
        if isinstance(side, ex.Items) and isinstance(other.type, ty.SetType):
            types, hint = (format_type(other.type), format_type(side.type)), "wrap it in `set(...)`"
            raise LoweringError(
                typing.TypeMismatch(*types, hint, span=side.span, keeps_meaning=True)
            )
        if isinstance(side, ex.Keys | ex.Items) and isinstance(other, ex.Domain | ex.Range):
            hint = "wrap both operands in `set(...)`"
        elif not isinstance(side, ex.Keys | ex.Items | ex.Domain | ex.Range):
            hint = "wrap both operands in `Counter(...)`, or in `sorted(...)` if they can be sorted"
        else:
            continue
        types = format_type(left.type), format_type(right.type)
        raise LoweringError(typing.NonOverlappingComparison(*types, hint, span=left.span))


def _is_none(expr: Expr) -> bool:
    return isinstance(expr, ex.Literal) and expr.value is None


def _build_membership_test(element: Expr, container: Expr, scope: Scope, node: ast.expr) -> Expr:
    """Type-check and build `element in container`.

    Raises: `LoweringError` if the container is not iterable, or the element cannot be looked up in
    it.
    """
    substring = strings.lower_substring_test(element, container, scope, scope.span(node))
    if substring is not None:
        return substring
    if dict_shapes(container.type):
        return lower_has_key(container, element, scope)
    container = coercions.as_variadic(container)
    container = coercions.adapt_tuples(container, ty.SetType(element.type), scope, is_read=True)
    item_type = try_element_type(container.type)
    if item_type is None:
        if isinstance(container.type, ty.UnionType):
            raise not_narrowed_error(container, "elements")
        raise LoweringError(typing.NotIterable(format_type(container.type), span=container.span))
    element = coercions.coerce_tuple(element, item_type)
    if not is_comparable(element.type, item_type):
        raise LoweringError(type_mismatch_error(item_type, element.type, element.span))
    if isinstance(container, ex.Keys) or isinstance(container.type, ty.MapType | ty.BagType):
        check_hashable(element.type, "a key", element)  # a set lookup accepts an unhashable set
    return ex.Membership(element, container, span=scope.span(node))


def _check_order_operands(left: Expr, right: Expr) -> None:
    is_set = isinstance(left.type, ty.SetType)
    if is_set != isinstance(right.type, ty.SetType):
        raise LoweringError(type_mismatch_error(left.type, right.type, right.span))
    if is_set:  # a subset test, which needs no order on the elements
        return
    for side in (left, right):
        check_orderable(side.type, side)
    if not (is_assignable(left.type, right.type) or is_assignable(right.type, left.type)):
        raise LoweringError(type_mismatch_error(left.type, right.type, right.span))


def check_orderable(type_: Type, expr: Expr) -> None:
    """Check that values of `type_` are ordered.

    Raises: `LoweringError` (MC211, or MC216 for a union) otherwise.
    """
    unorderable = unorderable_component(type_)
    if unorderable is None:
        return
    match unorderable:
        case ty.UnionType():
            if any(unorderable_component(member) is None for member in union_members(unorderable)):
                raise unordered_union_error(unorderable, type_, expr.span)
            hint = "compare with `==`"
        case ty.SortType(name=name):
            hint = f"`{name}` is symmetric: use `==`, or declare `class {name}(Ordered, size=...)`"
        case ty.IterableType():
            hint = "wrap it in `set(...)`, or `sorted(...)`"
        case ty.EnumType(members=members, values=values) if values:
            order = ", ".join(name for _, name in sorted(zip(values, members, strict=True)))
            hint = f"unless a loop needs their order, declare its members by value: {order}"
        case ty.EnumType():
            hint = "derive it from `IntEnum`, with increasing values (`from enum import IntEnum`)"
        case _:
            hint = "compare integers, strings, ordered sorts, or records and lists of these"
    # Tuples are compared lexicographically, so CPython may never reach an unordered item.
    is_sort, is_enum = isinstance(type_, ty.SortType), isinstance(type_, ty.EnumType)
    is_enum |= isinstance(unorderable, ty.EnumType) and bool(unorderable.values)
    found = format_type(unorderable)
    raise LoweringError(
        typing.NotOrdered(found, hint, span=expr.span, is_mistake=is_sort, keeps_meaning=is_enum)
    )


# --- Rewrite comparisons that call a special method, or compare tuples.


def _as_method_call(node: ast.Compare, scope: Scope) -> ast.expr | None:
    """Return the call that `a < b` or `x in record` makes, if the class defines the method."""
    (op, *others), first, second = node.ops, node.left, node.comparators[0]
    is_membership = isinstance(op, ast.In | ast.NotIn)
    if others or isinstance(second, ast.Tuple) or not has_special_methods(scope.context):
        return None
    if not is_membership and type(op) not in ORDERING_METHODS:
        return None
    right = dispatch.lower_expr(second, scope)
    if not isinstance(right.type, ty.RecordType) or may_choose(right):
        return None
    left = dispatch.lower_expr(first, scope)
    if may_choose(left):  # the operands may change places
        return None
    if is_membership:
        if not defines(right.type, "__contains__"):
            return None
        result: ast.expr = method_call(node, second, "__contains__", first)
        for _ in range(1 if isinstance(op, ast.NotIn) else 2):  # the result is converted to `bool`
            result = ast.copy_location(ast.UnaryOp(ast.Not(), result), node)
        return result
    method, reflected = ORDERING_METHODS[type(op)]
    if left.type != right.type:  # a subclass on the right would go first
        return None
    if defines(left.type, method):
        return method_call(node, first, method, second)
    return method_call(node, second, reflected, first) if defines(left.type, reflected) else None


def _items_as_sets(node: ast.Compare, scope: Scope) -> ast.Compare:
    """Return `{*a.items()} <= {*b.items()}` for `a.items() <= b.items()`; else `node`."""
    sets: list[ast.expr] = []
    entries: set[tuple[Type, Type]] = set()
    for side in (node.left, *node.comparators):
        match side, node.ops:
            case ast.Call(ast.Attribute(owner, "items")), [op] if type(op) in ORDERING_METHODS:
                table = dispatch.lower_expr(owner, scope).type
                if not isinstance(table, ty.MapType) or is_mutable_inside(table.value):
                    return node
                entries.add((erase_bounds(table.key), erase_bounds(table.value)))
                sets.append(ast.Set([ast.Starred(side, ast.Load())]))
            case _:
                return node
    if len(entries) > 1:
        return node
    scope.context.releases.note_conversion()
    return located(ast.Compare(sets[0], node.ops, sets[1:]), node)


def _compare_items(node: ast.Compare, scope: Scope) -> ast.expr | None:
    """Return `a == c and b == d` for `(a, b) == (c, d)`, if an item is mutable and none raises."""
    match node:
        case ast.Compare(ast.Tuple(left), [ast.Eq() | ast.NotEq() as op], [ast.Tuple(right)]) if (
            len(left) == len(right) > 1 and not has_starred((*left, *right))
        ):
            items = [dispatch.lower_expr(item, scope) for item in (*left, *right)]
            is_pure = all(is_total(item) for item in items)
            if not is_pure or not any(is_mutable_inside(item.type) for item in items):
                return None
            pairs = zip(left, right, strict=True)
            tests: list[ast.expr] = [
                ast.copy_location(ast.Compare(a, [op], [b]), node) for a, b in pairs
            ]
            joined = ast.BoolOp(ast.And() if isinstance(op, ast.Eq) else ast.Or(), tests)
            return ast.copy_location(joined, node)
        case _:
            return None


# --- Rewrite arithmetic on a record to calls of its special methods: `a | b` to `a.__or__(b)`.


def has_method(operand: ast.expr, method: str, scope: Scope) -> bool:
    """Return whether `operand` is a record whose class defines `method` in Python."""
    classes = _defining_classes(method, scope)
    if not classes:  # the operand is not lowered twice in the usual case
        return False
    type_ = dispatch.lower_expr(operand, scope).type
    return isinstance(type_, ty.RecordType) and type_.name in classes


def operator_call(node: ast.BinOp, scope: Scope) -> ast.Call | None:
    """Return the call that `node` means, unless a reflected method could take precedence."""
    name = _OPERATOR_NAMES.get(type(node.op))
    if name is None or _defining_classes(f"__r{name}__", scope):
        return None
    if not has_method(node.left, f"__{name}__", scope):
        return None
    return method_call(node, node.left, f"__{name}__", node.right)


def operator_assignment(node: ast.AugAssign, scope: Scope) -> ast.Assign | None:
    """Return `a = a.__or__(b)` for `a |= b`, if the target is the same when evaluated again."""
    name = _OPERATOR_NAMES.get(type(node.op))
    if name is None or _defining_classes(f"__i{name}__", scope):
        return None
    if of_type(walk(node.target), ast.Call, ast.NamedExpr):
        return None
    current = copy(node.target)
    current.ctx = ast.Load()
    call = operator_call(ast.copy_location(ast.BinOp(current, node.op, node.value), node), scope)
    if call is None:
        return None
    try:
        dispatch.lower_expr(call, scope)
    except NeedsStatement:  # a side effect could change what the target refers to
        return None
    return ast.copy_location(ast.Assign([node.target], call), node)


def _defining_classes(method: str, scope: Scope) -> set[str]:
    classes = scope.context.classes.items()
    return {name for name, cls in classes if isinstance(getattr(cls, method, None), FunctionType)}
