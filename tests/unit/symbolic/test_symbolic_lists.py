"""Lists of elements that may be missing: as formulas they are what Python makes of those there."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import product
from typing import Final, TypeAlias

import pytest

from modelcheck.ir.values import Value
from modelcheck.symbolic.smt.integers import BitVectorEncoding, SymbolicInt, concrete
from modelcheck.symbolic.smt.terms import Formula, Term, as_term, z3
from modelcheck.symbolic.values.algebra import Algebra, EncodingError
from modelcheck.symbolic.values.lists import (
    MAX_GUARDED_ELEMENTS,
    concatenated,
    make_list,
    sliced,
    sort_list,
)
from modelcheck.symbolic.values.types import Symbolic, SymbolicList, lift

ALGEBRA: Final = Algebra.over(BitVectorEncoding(), ())
UNORDERED: Final = (2, 0, 2, 1)

Where: TypeAlias = list[tuple[Term, Term]]
"""Constants, each with the value that it has."""


def elements(values: Sequence[int], name: str = "there") -> list[tuple[Formula, Symbolic]]:
    """Give the values, each with a constant that says whether it is there."""
    return [(z3.Bool(f"{name}{at}"), lift(value)) for at, value in enumerate(values)]


def ways(values: Sequence[int], name: str = "there") -> Iterator[tuple[list[int], Where]]:
    """Give those of the values that may be there, and a model in which they are."""
    for chosen in product((False, True), repeat=len(values)):
        yield (
            [value for value, there in zip(values, chosen, strict=True) if there],
            [(z3.Bool(f"{name}{at}"), z3.BoolVal(there)) for at, there in enumerate(chosen)],
        )


def is_true(formula: Formula, where: Where) -> bool:
    """Tell whether a formula is true where all of its constants have these values."""
    found = z3.simplify(z3.substitute(as_term(formula), *where))
    assert z3.is_true(found) or z3.is_false(found), found
    return bool(z3.is_true(found))


def value_of(row: SymbolicList, where: Where) -> tuple[int, ...]:
    """Give the list of integers that a row is: it has one length, and one value at each place."""
    ((_, items),) = [each for each in row.of.values() if is_true(each[0], where)]
    return tuple(
        next(n for n in range(4) if is_true(ALGEBRA.equal(each, concrete(n)), where))
        for each in items
    )


def test_a_list_has_the_elements_that_are_there_in_their_order() -> None:
    row = make_list(elements(UNORDERED), ALGEBRA)
    for there, where in ways(UNORDERED):
        assert value_of(row, where) == tuple(there)


@pytest.mark.parametrize("descending", [False, True])
@pytest.mark.parametrize("values", [UNORDERED, (0, 1, 1, 3), (3, 2, 2, 0)])
def test_a_list_is_sorted(values: tuple[int, ...], *, descending: bool) -> None:
    row = sort_list(elements(values), ALGEBRA, descending=descending)
    for there, where in ways(values):
        assert value_of(row, where) == tuple(sorted(there, reverse=descending))


def test_a_list_follows_another() -> None:
    left, right = (
        make_list(elements((1, 2), "a"), ALGEBRA),
        make_list(elements((3, 0), "b"), ALGEBRA),
    )
    both = concatenated(left, right, ALGEBRA)
    for (first, here), (second, there) in product(ways((1, 2), "a"), ways((3, 0), "b")):
        assert value_of(both, here + there) == (*first, *second)


def bound(name: str, value: int | None) -> tuple[SymbolicInt | None, Where]:
    """Give a bound that is a constant, and the value that it has."""
    if value is None:
        return None, []
    term, number = ALGEBRA.numbers.variable(name, -5, 5)
    return number, [(term, z3.BitVecVal(value, term.size()))]


@pytest.mark.parametrize("start", [None, -5, -2, 0, 1, 4])
@pytest.mark.parametrize("stop", [None, -4, -1, 0, 2, 5])
def test_a_part_of_a_list_has_the_bounds_of_python(start: int | None, stop: int | None) -> None:
    row = make_list(elements(UNORDERED), ALGEBRA)
    (low, is_low), (high, is_high) = bound("start", start), bound("stop", stop)
    by_name = sliced(row, low, high, ALGEBRA)
    by_value = sliced(
        row,
        None if start is None else concrete(start),
        None if stop is None else concrete(stop),
        ALGEBRA,
    )
    for there, where in ways(UNORDERED):
        expected = tuple(there[start:stop])
        assert value_of(by_value, where) == expected
        assert value_of(by_name, where + is_low + is_high) == expected


@pytest.mark.parametrize("or_equal", [False, True])
def test_lists_are_ordered_by_their_first_difference(*, or_equal: bool) -> None:
    left, right = (
        make_list(elements((1, 2), "a"), ALGEBRA),
        make_list(elements((1, 0, 2), "b"), ALGEBRA),
    )
    is_less = ALGEBRA.less(left, right, or_equal=or_equal)
    for (first, here), (second, there) in product(ways((1, 2), "a"), ways((1, 0, 2), "b")):
        expected = first <= second if or_equal else first < second
        assert is_true(is_less, here + there) is expected


def test_a_list_of_very_many_elements_that_may_be_missing_is_refused() -> None:
    values: list[Value] = list(range(MAX_GUARDED_ELEMENTS + 1))
    certain = make_list([(True, lift(each)) for each in values], ALGEBRA)
    assert list(certain.of) == [len(values)]
    with pytest.raises(EncodingError, match="more than 128 elements that may be missing"):
        make_list(elements(range(MAX_GUARDED_ELEMENTS + 1)), ALGEBRA)
