"""Every reason to fall back to the Python engine, with its source line and suggested fix.

Add any new reason here, with a minimal spec.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import explore_native, load_program, native_options

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.codegen.entry_points import compile_actions
from modelcheck.engines.options import OptLevel
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except("test_checking_liveness_in_python_is_reported")

SPEC: Final = '''
"""Something that takes many bits."""

from __future__ import annotations

from collections import Counter
from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import Ordered, Spec, action, init, require


class Cell(Ordered, size=100):
    """One of a row."""


class Part(Ordered, size=14):
    """One of a few."""


class Pair(NamedTuple):
    left: Cell
    right: Cell


class Board(Spec):
    held: {type}

    @init
    def start(self) -> None:
        self.held = {empty}

    @action
    def add(self, c: Cell) -> None:
        require(c != min(Cell))
        {change}
'''
PAIR: Final = "Pair(min(Cell), c)"
HIGH: Final = "Annotated[int, Interval(ge=0, le={high})]"
LARGE: Final = {
    "a bag": ("Annotated[Counter[Pair], Interval(le=1)]", "Counter()", f"self.held[{PAIR}] = 1"),
    "a dict": ("dict[Pair, Cell]", "{}", f"self.held[{PAIR}] = c"),
    "a long list": ("Annotated[list[Pair], MaxLen(1000)]", "[]", f"self.held.append({PAIR})"),
    "sets in a set": ("set[frozenset[Part]]", "set()", "self.held.add(frozenset(Part))"),
}
"""Per case: the field type, initial value and update of a collection with a huge dense layout."""
REASONS: Final = {
    "a number of more than 64 bits": (
        (HIGH.format(high="2**70"), "0", "self.held = 5"),
        "`0..1180591620717411303424` does not fit in the 64-bit integers of compiled code",
        "keep integers below 2**63",
        (HIGH.format(high="2**60"), "0", "self.held = 5"),
    ),
}
"""Per case: (field type, initial value, update), the reason, the hint, and the fixed version."""


def write_board_spec(folder: Path, parts: tuple[str, str, str]) -> Path:
    path, (type_, empty, change) = folder / "board.py", parts
    text = SPEC.replace("{type}", type_).replace("{empty}", empty).replace("{change}", change)
    path.write_text(text, encoding="utf-8")
    return path


@pytest.mark.parametrize(("parts", "why", "instead", "fixed"), REASONS.values(), ids=REASONS)
def test_a_fallback_names_its_cause_and_a_fix_that_works(
    parts: tuple[str, str, str],
    why: str,
    instead: str,
    fixed: tuple[str, str, str],
    tmp_path: Path,
) -> None:
    path = write_board_spec(tmp_path, parts)
    line = next(n for n, each in enumerate(path.read_text().splitlines(), 1) if "held:" in each)
    with pytest.raises(Unsupported) as raised:
        compile_actions(load_program(path, "Board").module)
    assert (raised.value.message, raised.value.hint) == (f"{why}, in line {line}", instead)
    compile_actions(load_program(write_board_spec(tmp_path, fixed), "Board").module)


@pytest.mark.parametrize("parts", LARGE.values(), ids=LARGE)
def test_a_large_collection_is_compiled(parts: tuple[str, str, str], tmp_path: Path) -> None:
    program = load_program(write_board_spec(tmp_path, parts), "Board")
    options = Options(Limits(states=150))
    result = explore_native(program, options, 1, (OptLevel.NONE,))
    assert result == explore_in_python(program, options)


RUNS: Final = '''
"""A lamp that goes on in the end."""

from __future__ import annotations

from modelcheck.lang import Formula, Spec, action, eventually, init, temporal


class Lamp(Spec):
    lit: bool

    @init
    def start(self) -> None:
        self.lit = False

    @action(fair="weak")
    def press(self) -> None:
        self.lit = True

    @temporal
    def goes_on(self) -> Formula:
        return eventually(lambda: self.lit and len({9223372036854775808 * n for n in range(3)}) > 1)
'''


def test_checking_liveness_in_python_is_reported(tmp_path: Path) -> None:
    path = tmp_path / "lamp.py"
    path.write_text(RUNS, encoding="utf-8")
    program, options = load_program(path, "Lamp"), Options()
    with patch("modelcheck.liveness.native.checker._NATIVE_THRESHOLD", 0):
        result = explore(program, options, native_options())
    (slowdown,) = result.slowdowns
    assert (slowdown.effects, slowdown.cause.span.line) == ((Effect.LIVENESS,), 22)
    assert (slowdown.cause.reason, slowdown.cause.help) == (
        "`9223372036854775808` does not fit in the 64-bit integers of compiled code",
        "keep integers below 2**63",
    )
    assert replace(result, engine="python", note=None) == explore_in_python(program, options)
