"""Recursive entry points of lowering, with expected-type checks and truthiness.

The files of the kinds ask here, not each other, for what is inside of theirs.
"""

from __future__ import annotations

import ast

from modelcheck.frontend.errors.typing import BoolAsInt, NotACondition, NotNarrowed
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import is_nondeterministic
from modelcheck.frontend.lowering.core.messages import format_type, mismatch
from modelcheck.frontend.lowering.core.narrowing import narrowing_maps
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.tuple_constants import reject_tuple_constant
from modelcheck.ir.expr import And, Compare, Conditional, Expr, Literal, Narrow, Or, Relation, Size
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import (
    BOOL,
    INT,
    NONE,
    BagType,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)


def lower_expr(node: ast.expr, scope: Scope, expected: Type | None = None) -> Expr:
    """Give the expression with its type; `expected` says what empty displays hold.

    The result need not be of the expected type: see `lower_as`.
    Raises: `LoweringError` at the first thing in it that is outside of the language.
    """
    return scope.context.kinds.expression(node, scope, expected)


def lower_block(nodes: list[ast.stmt], scope: Scope) -> tuple[tuple[Stmt, ...], bool]:
    """Give the statements, and whether the body may go on after the last.

    Findings go to the scope's context.
    """
    return scope.context.kinds.block(nodes, scope)


def lower_as(node: ast.expr, scope: Scope, type_: Type) -> Expr:
    """Give the expression, which must be of `type_`.

    Raises: `LoweringError` with MC210 (or MC221 for a `bool` as an integer) when it is not.
    """
    return check_type(lower_expr(node, scope, type_), type_)


def lower_int(node: ast.expr, scope: Scope) -> Expr:
    """Give the expression, which must be an integer."""
    return lower_as(node, scope, INT)


def lower_condition(node: ast.expr, scope: Scope) -> Expr:
    """Give what is only asked whether it is true: a test, or an operand of `not`.

    Raises: `LoweringError` with MC214 when that is not a `bool`, and not what Python takes for one
    either.
    """
    if isinstance(node, ast.BoolOp):
        return lower_bool_op(node, scope, is_test=True)
    value = lower_expr(node, scope, BOOL)
    condition = truthiness(value)
    if condition is not None:
        return condition
    raise _no_condition(value, node)


def lower_bool_op(node: ast.BoolOp, scope: Scope, *, is_test: bool) -> Expr:
    """Give `a and b` or `a or b`; each operand knows what those before it have shown.

    Unless it `is_test`, Python gives one of the operands, which may be no condition.
    Raises: `LoweringError` with MC214 when some are conditions and some are not.
    """
    operands: list[Expr] = []
    is_and = isinstance(node.op, ast.And)
    with scope.bound({}):
        for value in node.values:
            operand = lower_condition(value, scope) if is_test else lower_expr(value, scope, BOOL)
            if not isinstance(operand.type, BoolType):
                if operands:
                    raise _no_condition(operand, value)
                return _lower_coalescing_or(node, operand, scope)
            operands.append(operand)
            when_true, when_false = narrowing_maps(operand)
            scope.facts = {**scope.facts, **(when_true if is_and else when_false)}
    return (And if is_and else Or)(tuple(operands), span=scope.span(node))


def _lower_coalescing_or(node: ast.BoolOp, first: Expr, scope: Scope) -> Expr:
    """Give `leader or other`, of which the first is not a condition: one of the two."""
    test = truthiness(first)
    if test is None or is_nondeterministic(first):
        raise _no_condition(first, node.values[0])
    others = node.values[1:]
    rest = others[0] if len(others) == 1 else ast.copy_location(ast.BoolOp(node.op, others), node)
    kept_if, goes_on_if = narrowing_maps(test)
    if isinstance(node.op, ast.And):
        kept_if, goes_on_if = goes_on_if, kept_if
    with scope.bound({}, kept_if):
        kept = apply_narrowing(first, scope)
    with scope.bound({}, goes_on_if):
        other = lower_expr(rest, scope, kept.type)
    then, otherwise = (other, kept) if isinstance(node.op, ast.And) else (kept, other)
    type_ = assignable_join(then.type, otherwise.type)
    return Conditional(test, then, otherwise, type_, span=scope.span(node))


def _no_condition(value: Expr, node: ast.expr) -> LoweringError:
    text = _comparison(node, value.type)
    return LoweringError(NotACondition(format_type(value.type), text, span=value.span))


def truthiness(value: Expr) -> Expr | None:
    """Give whether Python takes a value for true; `None` where that says nothing, or too much.

    What holds elements is true if there are some, a number if it is not 0, and what may be `None`
    if it is not, unless the others may be false as well.
    """
    span, zero = value.span, IntType(0, 0)
    match value.type:
        case BoolType():
            return value
        case SetType() | MapType() | ListType() | BagType():
            size = Size(value, span=span)
            return Compare(Relation.GT, size, Literal(0, zero, span=span), span=span)
        case IntType():
            return Compare(Relation.NE, value, Literal(0, zero, span=span), span=span)
        case UnionType(options) if NONE in options and all(
            isinstance(each, NoneType | SortType | EnumType) or _is_always_truthy(each)
            for each in options
        ):
            return Compare(Relation.NE, value, Literal(None, NONE, span=span), span=span)
        case _:
            return None


def _is_always_truthy(type_: Type) -> bool:
    return isinstance(type_, RecordType) and (type_.by_class or bool(type_.fields))


def _comparison(node: ast.expr, type_: Type) -> str:
    text = ast.unparse(node)
    match type_:
        case IntType():
            return f"{text} != 0"
        case SetType() | MapType() | ListType() | IterableType():
            return f"len({text}) > 0"
        case BagType():
            return f"{text}.total() > 0"
        case UnionType() | NoneType():
            return f"{text} is not None"
        case _:
            return f"{text} == ..."


def check_type(expr: Expr, type_: Type) -> Expr:
    """Give `expr` again if it is of `type_`.

    Raises: `LoweringError` when it is not.
    """
    reject_tuple_constant(expr)
    if is_assignable(expr.type, type_):
        return expr
    if isinstance(expr.type, BoolType) and isinstance(type_, IntType):
        raise LoweringError(BoolAsInt(span=expr.span))
    if isinstance(expr.type, UnionType) and any(
        is_assignable(each, type_) for each in union_members(expr.type)
    ):
        raise LoweringError(
            NotNarrowed(format_type(expr.type), f"type {format_type(type_)}", span=expr.span)
        )
    raise LoweringError(mismatch(type_, expr.type, expr.span))


def apply_narrowing(expr: Expr, scope: Scope) -> Expr:
    """Narrow a place to the type that the tests before it have shown it to have."""
    fact = scope.facts.get(expr)
    if fact is None or fact == expr.type:
        return expr
    return Narrow(expr, fact, span=expr.span)
