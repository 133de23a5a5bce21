"""Encode comparisons, type tests, arithmetic, sums and ranges."""

from __future__ import annotations

from typing import assert_never

from modelcheck.ir.expr import ArithOp, Relation
from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    IterableType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    Type,
    UnionType,
)
from modelcheck.symbolic.encoding.environment import SymbolicEnv
from modelcheck.symbolic.smt.integers import SymbolicInt, concrete, total
from modelcheck.symbolic.smt.terms import Formula, conj, disj_all, neg
from modelcheck.symbolic.values.algebra import guarded_alternatives
from modelcheck.symbolic.values.case_splitting import case_split
from modelcheck.symbolic.values.types import (
    Counts,
    Interval,
    Nothing,
    Parts,
    Stream,
    Struct,
    Symbolic,
    SymbolicEnum,
    SymbolicList,
    SymbolicMap,
    SymbolicSet,
    Truth,
    some_value,
)


def sum_of(value: Symbolic, scope: SymbolicEnv) -> SymbolicInt:
    """Give the sum of what a value gives when it is iterated."""
    algebra, zero = scope.algebra, concrete(0)
    items = algebra.elements(value)
    each = [algebra.numbers.either(given, algebra.number(item), zero) for given, item in items]
    return total(algebra.numbers, each)


def compare(op: Relation, left: Symbolic, right: Symbolic, scope: SymbolicEnv) -> Formula:
    """Give `left op right`."""
    algebra = scope.algebra
    match op:
        case Relation.EQ:
            return algebra.equal(left, right)
        case Relation.NE:
            return neg(algebra.equal(left, right))
        case Relation.LT:
            return algebra.less(left, right, or_equal=False)
        case Relation.LE:
            return algebra.less(left, right, or_equal=True)
        case Relation.GT:
            return algebra.less(right, left, or_equal=False)
        case Relation.GE:
            return algebra.less(right, left, or_equal=True)
        case _:
            assert_never(op)


def is_instance(value: Symbolic, kinds: tuple[Type, ...]) -> Formula:
    """Give whether the value is of one of the kinds."""
    return disj_all(
        guard
        for guard, each in guarded_alternatives(value)
        if any(has_kind(each, type_) for type_ in kinds)
    )


def has_kind(value: Symbolic, type_: Type) -> bool:
    """Tell whether a value of one kind is of the type, without looking inside."""
    match type_:
        case BoolType():
            return isinstance(value, Truth)
        case IntType():
            return isinstance(value, SymbolicInt | Truth)
        case NoneType():
            return isinstance(value, Nothing)
        case EnumType(name) | SortType(name):
            return isinstance(value, SymbolicEnum) and value.type_name == name
        case RecordType(name):
            return isinstance(value, Struct) and value.type_name == name
        case UnionType(kinds):
            return any(has_kind(value, each) for each in kinds)
        case SetType():
            return isinstance(value, SymbolicSet)
        case MapType():
            return isinstance(value, SymbolicMap)
        case BagType():
            return isinstance(value, Counts)
        case ListType():
            return isinstance(value, SymbolicList)
        case TupleType() | IterableType():
            return isinstance(value, Parts | Stream | Interval)
        case NeverType():
            return False
        case _:
            assert_never(type_)


def narrow(value: Symbolic, type_: Type, scope: SymbolicEnv) -> Symbolic:
    """Give the value as what its context knows it to be."""
    of = [(guard, each) for guard, each in guarded_alternatives(value) if has_kind(each, type_)]
    if not of:
        # Where it is known to be `None` instead, nothing comes of this: any value will do.
        return some_value(type_) if isinstance(value, Nothing) else value
    *others, (_, last) = of
    return scope.algebra.first(others, last)


def arith(op: ArithOp, left: SymbolicInt, right: SymbolicInt, scope: SymbolicEnv) -> SymbolicInt:
    """Give `left op right` of numbers; a division by zero is noted."""
    numbers = scope.algebra.numbers
    match op:
        case ArithOp.ADD:
            return numbers.plus(left, right)
        case ArithOp.SUB:
            return numbers.minus(left, right)
        case ArithOp.MUL:
            return numbers.times(left, right)
        case ArithOp.FLOORDIV | ArithOp.MOD:
            scope.raises(numbers.equal(right, concrete(0)))
            divide = numbers.floordiv if op is ArithOp.FLOORDIV else numbers.mod
            return divide(left, right)
        case _:
            assert_never(op)


def unwrap_or(
    value: Symbolic | None,
    there: Formula,
    default: Symbolic | None,
    scope: SymbolicEnv,
    type_: Type,
) -> Symbolic:
    """Give the value where there is one, and else the default; without one, that is noted."""
    if default is None:
        scope.raises(neg(there))
        return some_value(type_) if value is None else value
    return default if value is None else scope.algebra.ite(there, value, default)


def range_of(
    start: SymbolicInt, stop: SymbolicInt, step: SymbolicInt, scope: SymbolicEnv
) -> Symbolic:
    """Give `range(start, stop, step)`; a step of 0 is noted."""
    algebra = scope.algebra
    scope.raises(algebra.numbers.equal(step, concrete(0)))
    if step.known == 1:
        if start.known is not None and stop.known is not None:
            return Stream(tuple((True, concrete(n)) for n in range(start.known, stop.known)))
        return Interval(start, stop)
    ways = [
        (conj(first, last, stride), range(low, high, by))
        for first, low in case_split(start, algebra)
        for last, high in case_split(stop, algebra)
        for stride, by in case_split(step, algebra)
        if isinstance(low, int) and isinstance(high, int) and isinstance(by, int) and by
    ]
    items = [(given, concrete(n)) for given, numbers in ways for n in numbers]
    return Stream(tuple((given, each) for given, each in items if given is not False))
