"""Each comparison of a set's size means in a proof for every size what it means in CPython."""

from __future__ import annotations

from typing import Final

import pytest
from support.oracles.first_order_comparison import load_finite_instance

SPEC: Final = """\
from modelcheck.lang import *
class Node(Symmetric, size=2): ...
class Seat(Symmetric, size=2): ...
class Room(Spec):
    inside: set[Node] = set()
    waiting: set[Node] = set()
    @action
    def enter(self, node: Node) -> None:
        self.inside.add(node)
    @action
    def wait(self, node: Node) -> None:
        self.waiting.add(node)
"""
OPERATORS: Final = ("<", "<=", "==", "!=", ">", ">=")


@pytest.mark.thorough_except(
    "len(self.inside) {} len(Node)", "len(self.inside) {} len(Seat)", "self.inside {} self.waiting"
)
@pytest.mark.parametrize(
    "comparison",
    [
        "len(self.inside) {} 0",
        "1 {} len(self.inside - self.waiting)",
        "len(self.inside) {} len(Node)",
        "len(Node) {} len(self.inside | self.waiting)",
        "len(self.inside) {} len(Seat)",
        "2 * len(self.inside) {} len(Node)",
        "len(self.inside & self.waiting) {} len(self.waiting)",
        "self.inside {} self.waiting",
    ],
)
def test_a_claim_has_the_values_of_the_python_engine(comparison, write):
    claims = (
        f"    @invariant\n    def claim{n}(self) -> bool: return {comparison.format(operator)}\n"
        for n, operator in enumerate(OPERATORS)
    )
    path = write("room.py", SPEC + "".join(claims))
    assert load_finite_instance(path, "Room", {"Node": 2, "Seat": 1}).compare_states(16) == 16
