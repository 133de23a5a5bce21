"""Symbolic integers behave like Python's, within their known bounds."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import pytest
from hypothesis import given
from hypothesis import strategies as st

from modelcheck.symbolic.smt.integers import (
    BitVectorEncoding,
    IntEncoding,
    SymbolicInt,
    UnboundedIntEncoding,
    at_most,
    concrete,
    count,
    total,
)
from modelcheck.symbolic.smt.terms import Formula, Term, as_term, z3

OPERATIONS: Final[dict[str, Callable[[int, int], int]]] = {
    "plus": int.__add__,
    "minus": int.__sub__,
    "times": int.__mul__,
    "floordiv": int.__floordiv__,
    "mod": int.__mod__,
}
LEAST, MOST = -40, 40

kinds = pytest.mark.parametrize("numbers", [BitVectorEncoding(), UnboundedIntEncoding()])


@st.composite
def ranges(draw: st.DrawFn) -> tuple[int, int, int]:
    """Draw (low, value, high) with the value between the bounds."""
    low, value, high = sorted(draw(st.tuples(*[st.integers(LEAST, MOST)] * 3)))
    return low, value, high


class Free:
    """Creates symbolic variables, and evaluates terms under their concrete values."""

    def __init__(self, numbers: IntEncoding) -> None:
        self.numbers = numbers
        self.values: list[tuple[Term, Term]] = []

    def number(self, name: str, low: int, value: int, high: int) -> SymbolicInt:
        """Return a bounded integer variable that is assigned `value`."""
        constant, number = self.numbers.variable(name, low, high)
        self.values.append((constant, self.numbers.constant(concrete(value), low, high)))
        assert self.is_true(self.numbers.within(constant, low, high))
        return number

    def truth(self, name: str, *, value: bool) -> Formula:
        """Return a Boolean variable that is assigned `value`."""
        self.values.append((z3.Bool(name), z3.BoolVal(value)))
        return z3.Bool(name)

    def of(self, term: Term) -> Term:
        return z3.simplify(z3.substitute(term, *self.values))

    def is_true(self, formula: Formula) -> bool:
        """Evaluate a formula, asserting that it simplifies to a constant."""
        simplified = self.of(as_term(formula))
        assert z3.is_true(simplified) or z3.is_false(simplified)
        return bool(z3.is_true(simplified))

    def is_value(self, number: SymbolicInt, value: int) -> bool:
        """Return whether `number` evaluates to `value`, asserting that its bounds allow it."""
        assert number.low is not None
        assert number.high is not None
        assert number.low <= value <= number.high
        return self.is_true(self.numbers.equal(number, concrete(value)))


@kinds
@pytest.mark.parametrize("name", OPERATIONS)
@given(left=ranges(), right=ranges(), knows=st.sampled_from(["neither", "left", "right", "both"]))
def test_arithmetic_matches_python(
    numbers: IntEncoding,
    name: str,
    left: tuple[int, int, int],
    right: tuple[int, int, int],
    knows: str,
) -> None:
    assignment = Free(numbers)
    a, b = left[1], right[1]
    mine = concrete(a) if knows in {"left", "both"} else assignment.number("a", *left)
    theirs = concrete(b) if knows in {"right", "both"} else assignment.number("b", *right)
    result: SymbolicInt = getattr(numbers, name)(mine, theirs)
    if b != 0 or name not in {"floordiv", "mod"}:
        assert assignment.is_value(result, OPERATIONS[name](a, b))


@kinds
@given(left=ranges(), right=ranges())
def test_comparisons_match_python(
    numbers: IntEncoding, left: tuple[int, int, int], right: tuple[int, int, int]
) -> None:
    assignment = Free(numbers)
    a, b = assignment.number("a", *left), assignment.number("b", *right)
    assert assignment.is_true(numbers.less(a, b)) == (left[1] < right[1])
    assert assignment.is_true(numbers.equal(a, b)) == (left[1] == right[1])
    assert assignment.is_true(at_most(numbers, a, b)) == (left[1] <= right[1])


@kinds
@given(left=ranges(), right=ranges(), test=st.booleans(), is_known=st.booleans())
def test_if_then_else_selects_the_right_integer(
    numbers: IntEncoding,
    left: tuple[int, int, int],
    right: tuple[int, int, int],
    *,
    test: bool,
    is_known: bool,
) -> None:
    assignment = Free(numbers)
    a, b = assignment.number("a", *left), assignment.number("b", *right)
    result = numbers.either(test if is_known else assignment.truth("test", value=test), a, b)
    assert assignment.is_value(result, left[1] if test else right[1])


@kinds
@given(each=st.lists(ranges(), max_size=5), truths=st.lists(st.booleans(), max_size=5))
def test_sums_and_counts_match_python(
    numbers: IntEncoding, each: list[tuple[int, int, int]], truths: list[bool]
) -> None:
    assignment = Free(numbers)
    terms = [assignment.number(f"n{index}", *bounds) for index, bounds in enumerate(each)]
    tests = [assignment.truth(f"t{index}", value=truth) for index, truth in enumerate(truths)]
    assert assignment.is_value(total(numbers, terms), sum(value for _, value, _ in each))
    assert assignment.is_value(count(numbers, tests), sum(truths))


@kinds
@given(bounds=ranges())
def test_reading_a_constant_inverts_encoding_it(
    numbers: IntEncoding, bounds: tuple[int, int, int]
) -> None:
    low, value, high = bounds
    assignment = Free(numbers)
    term = assignment.of(numbers.constant(assignment.number("n", low, value, high), low, high))
    assert (numbers.read(term, low) if low < high else low) == value
