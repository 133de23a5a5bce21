"""Compile the uses of floats that integers can express: constant folding, and exact quotients.

    ceil((N + F) / 2)    3
    n > N / 2            2 * n > 5          N / 2 lies strictly between 2 and 3
    n / 3 >= k           n >= 3 * k
    ceil(n / 3)          (n + 2) // 3

CPython compares an integer with a float exactly, and rounds the quotient of two integers correctly.
If both are below 2**53, rounding never makes a fraction an integer, so the rewrites are exact.

A proof for every `N` gets `2 * n > N` instead, and so takes the quotient to be exact at any size.

A dividend of 2**31 or more takes the slow path, and a proof must exclude it.
"""

from __future__ import annotations

import ast
import math
import operator
from collections.abc import Callable, Mapping
from itertools import pairwise
from types import BuiltinFunctionType
from typing import Final, NamedTuple, cast

from modelcheck.compiler.lowering.core import builders, dispatch
from modelcheck.compiler.lowering.core.builders import arith, integer
from modelcheck.compiler.lowering.core.coercions import enum_value
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.method_rewrites import library_name
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.expressions.integers import once
from modelcheck.compiler.lowering.expressions.operators import RELATIONS
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.loader.errors import expressions
from modelcheck.passes.expr_properties import may_choose

_MAX_OPERAND: Final = (1 << 31) - 1
"""Compiled code leaves a larger dividend to CPython.  TLC has no larger integers."""
_MAX_EXPLOSIVE_ARGUMENT: Final = 1024
_EXPLOSIVE: Final = (operator.pow, pow, math.comb, math.factorial, math.perm)
"""Folding these might never end, in code that the search may not even reach."""
_PURE_BUILTINS: Final = (abs, float, int, max, min, pow, round)
_OPERATORS: Final[Mapping[type[ast.AST], Callable[..., object]]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
    ast.FloorDiv: operator.floordiv,
    ast.Mod: operator.mod,
    ast.Pow: operator.pow,
    ast.USub: operator.neg,
}
_FLOAT_LIMITS: Final = (
    expressions.UnsupportedBuiltin,
    expressions.UnsupportedCall,
    expressions.UnsupportedConstant,
    expressions.UnsupportedLiteral,
    expressions.UnsupportedOperator,
)
"""What a float or a library call gives; the enclosing expression may still be an integer."""


class _Ratio(NamedTuple):
    """Stands for a number: both compare alike with every integer."""

    numerator: Expr
    denominator: int = 1
    """Positive."""


def with_real_arithmetic(
    lower: Callable[[], Expr], node: ast.Call | ast.Compare, scope: Scope
) -> Expr:
    """Return `lower()`; if that meets a float or a library call, try these rewrites on `node`."""
    try:
        return lower()
    except LoweringError as error:
        if not isinstance(error.diagnostic, _FLOAT_LIMITS):
            raise
        is_call = isinstance(node, ast.Call)
        if exact := _lower_call(node, scope) if is_call else _lower_comparison(node, scope):
            return exact
        raise


def _lower_call(node: ast.Call, scope: Scope) -> Expr | None:
    span = scope.span(node)
    callee = lookup_qualified(node.func, scope)
    is_rounding = (callee is math.floor or callee is math.ceil) and len(node.args) == 1
    is_symbolic = is_rounding and _is_symbolic_quotient(node.args[0], scope)
    if not is_symbolic and isinstance(value := _fold(node, scope), int):
        return (
            ex.Literal(value, ty.BOOL, span=span) if type(value) is bool else integer(value, span)
        )
    if not is_rounding or node.keywords:
        return None
    if (ratio := _lower_ratio(node.args[0], scope)) is None:
        return None
    if callee is math.floor:
        return arith(ratio.numerator, "//", ratio.denominator)
    return arith(arith(ratio.numerator, "+", ratio.denominator - 1), "//", ratio.denominator)


def _lower_comparison(node: ast.Compare, scope: Scope) -> Expr | None:
    if not all(type(op) in RELATIONS for op in node.ops):
        return None
    span, tests = scope.span(node), list[Expr]()
    for op, sides in zip(node.ops, pairwise([node.left, *node.comparators]), strict=True):
        relation = RELATIONS[type(op)]
        first = second = None
        if not any(_is_symbolic(side, scope) for side in sides):
            first, second = (_fold(side, scope) for side in sides)
        if first is not None and second is not None:  # only the order of the two matters
            left, right = (_Ratio(integer(int(x), span)) for x in (first > second, first < second))
        else:
            left, right = (_lower_ratio(side, scope) for side in sides)
        if left is None or right is None or min(left.denominator, right.denominator) > 1:
            return None
        if tests and may_choose(left.numerator):  # a middle operand is evaluated twice
            return None
        # With the span of the whole, an explanation does not take them for the written operands.
        scaled = (
            ex.Arith(ex.ArithOp.MUL, side.numerator, integer(other.denominator, span), span=span)
            for side, other in ((left, right), (right, left))
        )
        tests.append(ex.Compare(relation, next(scaled), next(scaled), span=span))
    return builders.conjunction(tests, span)


def _lower_ratio(node: ast.expr, scope: Scope) -> _Ratio | None:
    span = scope.span(node)
    if isinstance(node, ast.BinOp) and isinstance(node.op, ast.Div):
        divisor = _fold(node.right, scope)
        if divisor is not None and _is_symbolic_quotient(node, scope):
            dividend = _lower_integer(node.left, scope)
            return None if dividend is None else _Ratio(dividend, int(divisor))
        if divisor is not None and _fold(node, scope) is None:
            return _lower_quotient(node.left, divisor, scope)
    if not _is_symbolic_integer(node, scope) and isinstance(value := _fold(node, scope), float):
        is_whole = value.is_integer()
        numerator = int(value) if is_whole else 2 * math.floor(value) + 1
        return _Ratio(integer(numerator, span), 1 if is_whole else 2)
    number = _lower_integer(node, scope)
    return None if number is None else _Ratio(number)


def _is_symbolic(node: ast.expr, scope: Scope) -> bool:
    return _is_symbolic_integer(node, scope) or _is_symbolic_quotient(node, scope)


def _is_symbolic_integer(node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` is a constant integer in this model, but varies in the proof."""
    symbolic, names = scope.context.options.symbolic_dividends, list[str]()
    if not symbolic:
        return False
    value = _evaluate(node, scope, names)
    return type(value) is int and abs(value) <= _MAX_OPERAND and not symbolic.isdisjoint(names)


def _is_symbolic_quotient(node: ast.expr, scope: Scope) -> bool:
    """Return whether `node` divides such an integer by a fixed, positive whole number."""
    match node:
        case ast.BinOp(left, ast.Div(), right) if _is_symbolic_integer(left, scope):
            divisor = None if _is_symbolic_integer(right, scope) else _fold(right, scope)
            return divisor is not None and divisor == int(divisor) and 0 < divisor <= _MAX_OPERAND
        case _:
            return False


def _lower_quotient(node: ast.expr, divisor: float, scope: Scope) -> _Ratio | None:
    dividend = _lower_integer(node, scope)
    if dividend is None or divisor != int(divisor) or abs(divisor) > _MAX_OPERAND:
        return None
    if divisor == 0:
        return _Ratio(arith(dividend, "//", 0))

    def within_limit(x: Expr) -> Expr:
        tests = builders.compare(x, ">=", -_MAX_OPERAND), builders.compare(x, "<=", _MAX_OPERAND)
        is_small = builders.presumed(builders.conjunction(tests, x.span))
        return ex.Conditional(is_small, x, integer(0, x.span), ty.INT, span=x.span)

    if not (
        isinstance(dividend, ex.Size) and not isinstance(dividend.operand.type, ty.IterableType)
    ):
        dividend = once(dividend, "the dividend", within_limit)
    return _Ratio(dividend if divisor > 0 else arith(dividend, "*", -1), abs(int(divisor)))


def _lower_integer(node: ast.expr, scope: Scope) -> Expr | None:
    number = builders.as_int(enum_value(dispatch.lower_expr(node, scope)))
    return number if isinstance(number.type, ty.IntType) else None


def _fold(node: ast.expr, scope: Scope) -> float | None:
    """Return the finite number that `node` always is, or `None`; record the constants in it."""
    names: list[str] = []
    value = _evaluate(node, scope, names)
    if value is not None:
        for name in names:
            scope.context.inference.folded.setdefault(name, scope.span(node))
    return value


def _evaluate(node: ast.expr, scope: Scope, names: list[str]) -> float | None:
    match node:
        case ast.Constant(value):
            return _as_number(value)
        case ast.BinOp(left, op, right) if type(op) in _OPERATORS:
            function, operands = _OPERATORS[type(op)], [left, right]
        case ast.UnaryOp(op, operand) if type(op) in _OPERATORS:
            function, operands = _OPERATORS[type(op)], [operand]
        case ast.Call(callee, operands, []) if _is_pure(lookup_qualified(callee, scope)):
            function = cast("Callable[..., object]", lookup_qualified(callee, scope))
        case ast.Call(callee, [items], []) if lookup_qualified(callee, scope) is len:
            return _evaluate_length(items, scope, names)
        case ast.Name() | ast.Attribute():
            return _evaluate_constant(node, scope, names)
        case _:
            return None
    arguments = [x for part in operands if (x := _evaluate(part, scope, names)) is not None]
    is_large = any(abs(argument) > _MAX_EXPLOSIVE_ARGUMENT for argument in arguments[-1:])
    if len(arguments) < len(operands) or (is_large and function in _EXPLOSIVE):
        return None
    try:
        return _as_number(function(*arguments))
    except (ArithmeticError, TypeError, ValueError):
        return None


def _evaluate_constant(node: ast.expr, scope: Scope, names: list[str]) -> float | None:
    """Return the value of a named constant."""
    if type(obj := lookup_qualified(node, scope)) is float:
        names.append(ast.unparse(node))
        return _as_number(obj)
    constant = dispatch.lower_expr(node, scope)
    if isinstance(constant, ex.Constant):
        names.append(constant.name)
    return _as_number(constant.value) if isinstance(constant, ex.Constant | ex.Literal) else None


def _evaluate_length(node: ast.expr, scope: Scope, names: list[str]) -> int | None:
    """Return the length of a constant collection or of a sort."""
    match dispatch.lower_expr(node, scope):
        case ex.Constant(name, tuple() | frozenset() as items):
            size = len(items)
        case ex.Domain(ty.SortType(name, size)):
            pass
        case _:
            return None
    names.append(name)
    return size


def _is_pure(callee: object) -> bool:
    is_math = isinstance(callee, BuiltinFunctionType) and library_name(callee).startswith("math.")
    return is_math or any(callee is builtin for builtin in _PURE_BUILTINS)


def _as_number(obj: object) -> float | None:
    is_number = type(obj) in {int, bool} or (type(obj) is float and math.isfinite(obj))
    return cast("float", obj) if is_number else None
