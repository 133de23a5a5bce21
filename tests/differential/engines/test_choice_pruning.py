"""Skipping the other choices of a closed guard loses no step and no evaluation error."""

from __future__ import annotations

from textwrap import indent
from typing import Final

import pytest
from support.engines import explore_native, load_program, native_options

from modelcheck.engines.options import Options, OptLevel
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.passes.guard_hoisting import is_closed_guard
from modelcheck.runner.drivers import python
from modelcheck.runner.drivers.native import explore

pytestmark = pytest.mark.thorough_except("a later guard fails")

SPEC: Final = """
from modelcheck.lang import *

def is_odd() -> bool:
    total = 0
    for _ in range(2):
        total += oneof([1, 2])
    return total % 2 == 1

def is_small() -> bool:
    k = oneof(range(3))
    assert k < 2
    return True

def is_checked(n: int) -> bool:
    k = oneof(range(3))
    require(oneof([0, 1]) < k)
    require(k + n > 1)
    return True

class Picks(Spec):
    n: int = 0
    mark: int = 0
    table: dict[int, int] = {0: 1}

    def is_marked(self) -> bool:
        self.mark = oneof(range(3))
        return True

    @action
    def remark(self):
        require(self.n == 3 and self.is_marked())

    @action
    def tick(self):
        self.n = (self.n + 1) % 4

    @action
    def pick(self):
"""

BODIES: Final = {
    "a later guard fails": (1, "require(is_odd())\nrequire(self.n > 1)\nself.mark = 1"),
    "an earlier choice": (1, "k = oneof(range(3))\nrequire(is_odd())\nrequire(k == self.n)"),
    "a later choice": (1, "require(is_odd())\nself.mark = oneof(range(3))\nrequire(self.mark)"),
    "a later empty choice": (1, "require(is_odd())\nself.mark = oneof(range(self.n))"),
    "two guards": (2, "require(is_odd())\nrequire(oneof([1, 2]) == self.n)\nrequire(self.n > 1)"),
    "a choice between two": (
        2,
        "require(is_odd())\nk = oneof(range(3))\nrequire(is_odd())\nrequire(k == self.n)",
    ),
    "in a loop": (1, "for k in range(2):\n    require(is_odd())\n    require(self.n > k)"),
    "in a branch": (1, "if oneof([False, True]):\n    require(is_odd())\nrequire(self.n > 1)"),
    "in a helper": (1, "require(is_checked(self.n))\nrequire(self.n < 2)"),
    "a later choice asserts": (0, "require(is_small())\nrequire(self.n > 9)"),
    "a later choice lacks a key": (
        0,
        "require(self.table[oneof([0, 1])] > 0)\nrequire(self.n > 9)",
    ),
    "a later choice divides by zero": (0, "require(6 // oneof([-1, 0]) < 0)\nrequire(self.n > 9)"),
    "the guard assigns a field": (0, "require(self.is_marked())\nrequire(self.mark == 2)"),
    "the guard assigns a local": (0, "require((k := oneof(range(3))) >= 0)\nrequire(k == 2)"),
}
"""The number of closed guards in an action, and its body."""

MANY_CHOICES: Final = """
from modelcheck.lang import *

class Many(Spec):
    is_on: bool = False

    @action
    def stay(self):
        self.is_on = False

    @action
    def pick(self):
        require(sum(oneof(range(10)) for _ in range(15)) >= 0)
        require(self.is_on)
"""


def load(folder, body):
    (folder / "picks.py").write_text(SPEC + indent(body, " " * 8))
    return load_program(folder / "picks.py", "Picks")


@pytest.mark.parametrize("case", BODIES)
def test_the_counts_and_errors_are_those_of_the_python_engine(case, tmp_path):
    closed, body = BODIES[case]
    program, options = load(tmp_path, body), Options(keep_going=True)
    assert explore_native(program, options, 1, [OptLevel.NONE]) == python.explore(program, options)
    nodes = walk_with_callees(*program.module.action("pick").function.body)
    assert sum(map(is_closed_guard, nodes)) == closed


def test_a_disabled_step_does_not_try_every_choice_of_its_guard(tmp_path):
    (tmp_path / "many.py").write_text(MANY_CHOICES)
    program = load_program(tmp_path / "many.py", "Many")
    result = explore(program, Options(), native_options(opt_level=OptLevel.NONE))
    assert (result.statistics.generated, result.complete) == (2, True)
