"""Case-split a symbolic value into guarded concrete values."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from itertools import product

from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.symbolic.smt.integers import SymbolicInt, concrete
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, neg
from modelcheck.symbolic.values.algebra import MAX_CASES, Algebra, EncodingError
from modelcheck.symbolic.values.types import (
    Counts,
    GuardedUnion,
    Nothing,
    Parts,
    Struct,
    Symbolic,
    SymbolicEnum,
    SymbolicList,
    SymbolicMap,
    SymbolicSet,
    Truth,
    kind,
)


def case_split(value: Symbolic, algebra: Algebra) -> list[tuple[Formula, Value]]:
    """Give all that the value can be, each with the formula that it is this.

    Raises: `EncodingError` where these are too many.
    """
    found = list(_cases(value, algebra))
    if len(found) > MAX_CASES:
        message = f"a value with more than {MAX_CASES} cases"
        raise EncodingError(message)
    return found


def _cases(value: Symbolic, algebra: Algebra) -> Iterable[tuple[Formula, Value]]:
    match value:
        case Truth(formula):
            every = _bool_cases(formula)
        case SymbolicInt(low=int() as low, high=int() as high) if high - low <= MAX_CASES:
            numbers = range(low, high + 1)
            every = [(algebra.numbers.equal(value, concrete(each)), each) for each in numbers]
        case SymbolicEnum(type_name, index):
            every = [
                (algebra.numbers.equal(index, concrete(at)), atom)
                for at, atom in enumerate(algebra.atoms[type_name])
            ]
        case Nothing():
            every = [(True, None)]
        case Struct(type_name, names, parts):
            every = [
                (guard, Record(type_name, names, values))
                for guard, values in _products(parts, algebra)
            ]
        case Parts(items):
            every = [(guard, values) for guard, values in _products(items, algebra)]
        case GuardedUnion(some):
            every = [
                (conj(guard, inner), each)
                for guard, option in some
                for inner, each in _cases(option, algebra)
            ]
        case SymbolicSet(of):
            every = _sets(of)
        case SymbolicMap(of):
            every = _maps(of, algebra)
        case SymbolicList(of):
            every = [
                (conj(is_it, guard), values)
                for is_it, items in of.values()
                for guard, values in _products(items, algebra)
            ]
        case Counts(of):
            every = [
                (
                    guard,
                    BagValue(zip(of, (n for n in values if isinstance(n, int)), strict=True)),
                )
                for guard, values in _products(tuple(of.values()), algebra)
            ]
        case _:
            message = f"the cases of {kind(value)[0]}"
            raise EncodingError(message)
    return [(guard, each) for guard, each in every if guard is not False]


def _bool_cases(formula: Formula) -> list[tuple[Formula, Value]]:
    return [(neg(formula), False), (formula, True)]


def _products(
    parts: tuple[Symbolic, ...], algebra: Algebra
) -> Iterable[tuple[Formula, tuple[Value, ...]]]:
    each = [case_split(part, algebra) for part in parts]
    _check_case_limit(map(len, each))
    for chosen in product(*each):
        guard = conj_all(formula for formula, _ in chosen)
        if guard is not False:
            yield guard, tuple(value for _, value in chosen)


def _sets(of: Mapping[Value, Formula]) -> list[tuple[Formula, Value]]:
    ways = [_bool_cases(each) for each in of.values()]
    lists = [list(way) for way in ways]
    _check_case_limit(map(len, lists))
    return [
        (
            conj_all(formula for formula, _ in chosen),
            frozenset(key for key, (_, there) in zip(of, chosen, strict=True) if there),
        )
        for chosen in product(*lists)
    ]


def _maps(
    of: Mapping[Value, tuple[Formula, Symbolic]], algebra: Algebra
) -> list[tuple[Formula, Value]]:
    lists: list[list[tuple[Formula, tuple[tuple[Value, Value], ...]]]] = []
    for key, (there, value) in of.items():
        ways = [(conj(there, guard), ((key, each),)) for guard, each in case_split(value, algebra)]
        absent: tuple[tuple[Value, Value], ...] = ()
        every = [(neg(there), absent), *ways]
        lists.append([way for way in every if way[0] is not False])
    _check_case_limit(map(len, lists))
    return [
        (
            conj_all(formula for formula, _ in chosen),
            MapValue([item for _, items in chosen for item in items]),
        )
        for chosen in product(*lists)
    ]


def _check_case_limit(sizes: Iterable[int]) -> None:
    cases = 1
    for size in sizes:
        cases *= max(size, 1)
        if cases > MAX_CASES:
            message = f"a value with more than {MAX_CASES} cases"
            raise EncodingError(message)
