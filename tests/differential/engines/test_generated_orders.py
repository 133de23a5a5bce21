"""Generated specs that iterate have the verdicts and the states of CPython over all orders.

`tests/campaigns/compare_orders.py --seed K --specs N` compares more specs.
"""

from __future__ import annotations

from collections import Counter

import pytest
from campaigns.compare_orders import compare
from fuzz.order_sites import generate
from support.fuzzing import fuzz_spec_count
from support.oracles.all_orders import Orders, explore
from support.oracles.order_comparison import compare_orders

_SEED = 1
_QUICK_COUNT = 40
_MIDDLE = """\
from modelcheck import *
class S(Spec):
    x: int = 1
    items: {}
    @action
    def pick(self) -> None:
        self.x = list(self.items)[1]
    @invariant
    def safe(self) -> bool:
        return self.x == 1
"""
_VIOLATED_FIRST = """\
from modelcheck import *
class S(Spec):
    s: set[int] = set()
    @action
    def fill(self, n: int) -> None:
        require(n in range(3))
        self.s.add(n)
    @invariant
    def claim1(self) -> bool:
        return len(self.s) == 0 or (len(self.s) == 3 and {}(self.s)[1] != 0)
    @invariant
    def safe(self) -> bool:
        return len(self.s) < 4
"""


@pytest.mark.parametrize(
    ("items", "orders", "states"),
    [
        ("set[int] = {0, 1, 2}", Orders.ALL, 3),
        ("set[int] = {0, 1, 2}", Orders.OF_SETS, 3),
        ("set[int] = {0, 1, 2}", Orders.TWO, 1),
        ("dict[int, int] = {0: 0, 1: 0, 2: 0}", Orders.ALL, 3),
        ("dict[int, int] = {0: 0, 1: 0, 2: 0}", Orders.OF_SETS, 1),
    ],
)
def test_the_oracle_finds_each_possible_middle(items: str, orders: Orders, states: int) -> None:
    found = explore(_MIDDLE.format(items), orders)
    assert found.states == states
    assert (found.hits, found.dependences) == (
        ({"safe": 1}, {"pick": 0}) if states > 1 else ({}, {})
    )


@pytest.mark.parametrize(
    ("listing", "keep_going", "is_rejected"),
    [("list", True, True), ("list", False, False), ("sorted", True, False)],
)
def test_keeping_going_finds_that_a_violated_invariant_depends_on_an_order(
    listing, keep_going, is_rejected, tmp_path
):
    (case,) = compare_orders(_VIOLATED_FIRST.format(listing), tmp_path, keep_going=keep_going)
    assert ("rejected" in case) == is_rejected


@pytest.mark.parametrize(
    "numbers",
    [
        pytest.param(range(_QUICK_COUNT), id="first"),
        pytest.param(
            range(_QUICK_COUNT, _QUICK_COUNT + fuzz_spec_count(90)),
            id="further",
            marks=pytest.mark.thorough,
        ),
    ],
)
def test_generated_specs_agree_with_cpython_in_all_orders(numbers: range) -> None:
    tally = Counter[str]()
    for number in numbers:
        text = generate(_SEED, number)
        try:
            tally += compare(text, number, baseline=None)
        except AssertionError as error:
            pytest.fail(f"{text}seed {_SEED}, spec {number}: {error}")
    # A presumption that always failed would agree too.
    independent = sum(count for case, count in tally.items() if case.startswith("independent"))
    assert tally["independent: presumption kept"] >= independent // 2, tally
