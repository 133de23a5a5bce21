"""Numbers in formulas are those of Python, within the bounds that are known of them."""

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
    """Make up bounds, and an integer that keeps them."""
    low, value, high = sorted(draw(st.tuples(*[st.integers(LEAST, MOST)] * 3)))
    return low, value, high


class Free:
    """Numbers of which formulas know no more than their bounds, and what each of them is."""

    def __init__(self, numbers: IntEncoding) -> None:
        self.numbers = numbers
        self.values: list[tuple[Term, Term]] = []

    def number(self, name: str, low: int, value: int, high: int) -> SymbolicInt:
        """Give a number with these bounds, which is `value`."""
        constant, number = self.numbers.variable(name, low, high)
        self.values.append((constant, self.numbers.constant(concrete(value), low, high)))
        assert self.is_true(self.numbers.within(constant, low, high))
        return number

    def truth(self, name: str, *, value: bool) -> Formula:
        """Give a formula which is true if `value` is."""
        self.values.append((z3.Bool(name), z3.BoolVal(value)))
        return z3.Bool(name)

    def of(self, term: Term) -> Term:
        """Give what a term is."""
        return z3.simplify(z3.substitute(term, *self.values))

    def is_true(self, formula: Formula) -> bool:
        """Tell whether a formula is true, and make sure that it is false otherwise."""
        found = self.of(as_term(formula))
        assert z3.is_true(found) or z3.is_false(found)
        return bool(z3.is_true(found))

    def is_value(self, number: SymbolicInt, value: int) -> bool:
        """Tell whether the number is the value, and its bounds know that it may be."""
        assert number.low is not None
        assert number.high is not None
        assert number.low <= value <= number.high
        return self.is_true(self.numbers.equal(number, concrete(value)))


@kinds
@pytest.mark.parametrize("name", OPERATIONS)
@given(left=ranges(), right=ranges(), knows=st.sampled_from(["neither", "left", "right", "both"]))
def test_operations_give_what_python_gives(
    numbers: IntEncoding,
    name: str,
    left: tuple[int, int, int],
    right: tuple[int, int, int],
    knows: str,
) -> None:
    free = Free(numbers)
    a, b = left[1], right[1]
    mine = concrete(a) if knows in {"left", "both"} else free.number("a", *left)
    theirs = concrete(b) if knows in {"right", "both"} else free.number("b", *right)
    made: SymbolicInt = getattr(numbers, name)(mine, theirs)
    if b != 0 or name not in {"floordiv", "mod"}:
        assert free.is_value(made, OPERATIONS[name](a, b))


@kinds
@given(left=ranges(), right=ranges())
def test_comparisons_say_what_python_says(
    numbers: IntEncoding, left: tuple[int, int, int], right: tuple[int, int, int]
) -> None:
    free = Free(numbers)
    a, b = free.number("a", *left), free.number("b", *right)
    assert free.is_true(numbers.less(a, b)) == (left[1] < right[1])
    assert free.is_true(numbers.equal(a, b)) == (left[1] == right[1])
    assert free.is_true(at_most(numbers, a, b)) == (left[1] <= right[1])


@kinds
@given(left=ranges(), right=ranges(), test=st.booleans(), is_known=st.booleans())
def test_a_choice_between_numbers_gives_the_one_that_is_meant(
    numbers: IntEncoding,
    left: tuple[int, int, int],
    right: tuple[int, int, int],
    *,
    test: bool,
    is_known: bool,
) -> None:
    free = Free(numbers)
    a, b = free.number("a", *left), free.number("b", *right)
    made = numbers.either(test if is_known else free.truth("test", value=test), a, b)
    assert free.is_value(made, left[1] if test else right[1])


@kinds
@given(each=st.lists(ranges(), max_size=5), truths=st.lists(st.booleans(), max_size=5))
def test_sums_and_counts_are_those_of_python(
    numbers: IntEncoding, each: list[tuple[int, int, int]], truths: list[bool]
) -> None:
    free = Free(numbers)
    found = [free.number(f"n{at}", *bounds) for at, bounds in enumerate(each)]
    tests = [free.truth(f"t{at}", value=truth) for at, truth in enumerate(truths)]
    assert free.is_value(total(numbers, found), sum(value for _, value, _ in each))
    assert free.is_value(count(numbers, tests), sum(truths))


@kinds
@given(bounds=ranges())
def test_a_constant_is_read_as_what_was_written(
    numbers: IntEncoding, bounds: tuple[int, int, int]
) -> None:
    low, value, high = bounds
    free = Free(numbers)
    found = free.of(numbers.constant(free.number("n", low, value, high), low, high))
    assert (numbers.read(found, low) if low < high else low) == value
