"""Regression tests for LLVM miscompilations on narrow integers."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native, load_program

from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except("test_equal_dict_entries_compare_equal_at_every_width[4]")

SPEC = '''"""Processes deliver one value each."""

from __future__ import annotations

from enum import Enum

from modelcheck.lang import Spec, Symmetric, action, final, init, invariant, require


class Process(Symmetric, size=3):
    """A process."""


class Value(Enum):
    """What is delivered."""

    ZERO = 0
    ONE = 1


class Agreeing(Spec):
    """All deliver the same."""

    delivered: dict[Process, Value]

    @init
    def start(self) -> None:
        self.delivered = {}

    @action
    def deliver(self, p: Process) -> None:
        require(p not in self.delivered)
        self.delivered[p] = Value.ONE

    @final
    def done(self) -> bool:
        return len(self.delivered) == len(Process)

    @invariant
    def agreement(self, p: Process, q: Process) -> bool:
        return (
            p not in self.delivered
            or q not in self.delivered
            or self.delivered[p] == self.delivered[q]
        )
'''


# This claim reduces to `x >> 2 == x & 1` on 3-bit integers, which LLVM 22 miscompiles to a
# comparison of x with a rotation of x. See NOTE(widths) in
# modelcheck/engines/native/llvm/emitter.py.
@pytest.mark.parametrize("size", range(2, 10))
def test_equal_dict_entries_compare_equal_at_every_width(size: int, tmp_path: Path) -> None:
    path = tmp_path / "agreeing.py"
    path.write_text(SPEC, encoding="utf-8")
    program = load_program(path, "Agreeing", Process=str(size))
    options = Options(keep_going=True)
    assert explore_native(program, options, workers=1) == explore_in_python(program, options)


CHOSEN: Final = '''
"""A lamp that is lit or not, by two choices, beside much else."""

from __future__ import annotations

from collections import Counter
from typing import Annotated, Final

from annotated_types import Interval
from modelcheck.lang import Ordered, Spec, action, init, invariant, one, oneof


class Rank(Ordered, size=2):
    """A place."""


LIMIT: Final[int] = 3
FIRST: Final = one(Rank)


class Lamp(Spec):
    lit: Annotated[int, Interval(ge=0, le=1)]
    table: dict[Rank, bool]
    bags: dict[Rank, Annotated[Counter[Rank], Interval(le=2)]]

    @init
    def start(self) -> None:
        self.lit = 1
        self.table = {FIRST: True, FIRST: False}
        self.bags = {r: Counter() for r in Rank}

    @action
    def press(self) -> None:
        self.lit = oneof([0, 1]) if oneof([False, True]) else min(max(LIMIT, 0), 1)
        self.table = {FIRST: True, FIRST: False}
        self.bags = {r: Counter() for r in Rank}

    @invariant
    def is_lit(self) -> bool:
        return self.lit == 1
'''


# LLVM 22 folds the choice of 0 or 1 to 1 if it is loaded from a constant array. See NOTE(tables) in
# modelcheck/engines/native/llvm/module.py.
def test_a_choice_among_constants_yields_each_constant(tmp_path: Path) -> None:
    path = tmp_path / "lamp.py"
    path.write_text(CHOSEN, encoding="utf-8")
    program, options = load_program(path, "Lamp"), Options(keep_going=True)
    assert explore_native(program, options, workers=1) == explore_in_python(program, options)
