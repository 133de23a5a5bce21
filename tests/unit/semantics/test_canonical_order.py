"""The memo of `in_order` never changes its result."""

from dataclasses import dataclass
from unittest.mock import patch

from modelcheck.lang import order


def test_a_large_frozen_set_is_sorted_once() -> None:
    rows = frozenset((a, b) for a in range(8) for b in range(8))
    assert [*order.in_order(rows)] == sorted(rows)
    with patch.object(order, "place_of", side_effect=AssertionError):
        assert [*order.in_order(rows)] == sorted(rows)


def test_an_equal_set_yields_its_own_members() -> None:
    numbers, mixed = frozenset(range(50)), frozenset([False, *range(1, 50)])
    assert [type(order.in_order(each)[0]) for each in (numbers, mixed)] == [int, bool]


def test_members_that_change_are_sorted_again() -> None:
    @dataclass(eq=False)
    class Cell:
        value: int

    cells = frozenset((Cell(n),) for n in range(50))
    ((first,), *_) = order.in_order(cells)
    first.value = 99
    assert order.in_order(cells)[-1] == (first,)
