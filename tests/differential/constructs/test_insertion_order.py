"""A dict's order is compiled only if it is ascending in every state."""

from __future__ import annotations

from pathlib import Path
from textwrap import indent
from typing import Final

import pytest

from modelcheck.compiler.checks.driver import ORDER_DIAGNOSTICS
from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.semantics.interpreter.transition_system import initial_states, successors
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except("(self.d[key] for key in self.d)")

SOURCE: Final = """\
from modelcheck import Spec, action, require

class Table(Spec):
    seen: list[int] = []
    d: dict[int, int] = {initial}

    @action
    def observe(self):
        self.seen = list(self.d.values())

    @action
    def change(self, k: int):
{change}
"""

ASCENDING: Final = "{0: 7, 2: 5}"
ANY_KEY: Final = "require(k in range(3))\n"
OWN_KEY: Final = "require(k in self.d)\n"


def lower_table(initial: str, change: str, folder: Path) -> LoadedSpec:
    path = folder / "table.py"
    text = SOURCE.format(initial=initial, change=indent(change, " " * 8))
    path.write_text(text, encoding="utf-8")
    return lower(load_spec_file(path, {}), "Table")


def has_only_order_diagnostics(initial: str, change: str, folder: Path) -> bool:
    with pytest.raises(SpecError) as caught:
        lower_table(initial, change, folder)
    return all(isinstance(each, ORDER_DIAGNOSTICS) for each in caught.value.diagnostics)


@pytest.mark.parametrize(
    "change",
    [
        f"{OWN_KEY}self.d[k] = 0",
        f"{ANY_KEY}self.d[k] += 1",
        f"{ANY_KEY}self.d[2] = k",
        f"{ANY_KEY}require(self.d[k] > 0)\nself.d[k] = 0",
        f"{ANY_KEY}for key in self.d:\n    self.d[key] = k",
        f"{ANY_KEY}self.d = {{0: k, 2: k}}",
    ],
)
def test_a_dict_whose_keys_never_change_is_ordered(change: str, tmp_path: Path) -> None:
    module = lower_table(ASCENDING, change, tmp_path).module
    (start,) = initial_states(module)
    assert start.state is not None
    (step,) = (each for each in successors(module, start.state) if each.action == "observe")
    assert step.state is not None
    assert step.state[0] == (7, 5)


@pytest.mark.parametrize(
    "change",
    [
        f"{ANY_KEY}self.d[k] = 0",
        f"{ANY_KEY}self.d[1] = k",
        f"{ANY_KEY}self.d[k] = self.d.get(k, 0) + 1",
        f"{ANY_KEY}self.d[k] = self.d[0] + 1",
        f"{ANY_KEY}self.d.setdefault(k, 0)",
        f"{ANY_KEY}self.d |= {{k: 0}}",
        f"{ANY_KEY}self.d = {{2: k, 0: k}}",
        f"{ANY_KEY}alias = self.d\nalias[k] = 0",
        f"{ANY_KEY}require(self.d.get(k, 1) > 0)\nself.d[k] = 0",
        f"{ANY_KEY}require(k == 1 or k in self.d)\nself.d[k] = 0",
        f"{ANY_KEY}for value in sorted(self.d.values()):\n    self.d[value] = k",
        f"{OWN_KEY}self.d[k] = self.d.pop(k)",
        f"{OWN_KEY}k -= 1\nself.d[k] = 0",
    ],
)
def test_a_dict_that_may_gain_a_key_is_not_ordered(change: str, tmp_path: Path) -> None:
    assert has_only_order_diagnostics(ASCENDING, change, tmp_path)


@pytest.mark.parametrize(
    "initial",
    [
        "{2: 5, 0: 7}",
        "{k: k for k in [2, 0]}",
        "{k: k for k in range(2, -1, -1)}",
        "{2 - k: k for k in range(3)}",
    ],
)
def test_a_dict_that_is_not_built_in_ascending_order_is_not_ordered(
    initial: str, tmp_path: Path
) -> None:
    assert has_only_order_diagnostics(initial, f"{OWN_KEY}self.d[k] = 0", tmp_path)


@pytest.mark.parametrize("values", ["self.d.values()", "(self.d[key] for key in self.d)"])
def test_a_loop_that_writes_the_values_it_reads_is_not_compiled(
    values: str, tmp_path: Path
) -> None:
    change = f"{ANY_KEY}for value in {values}:\n    self.seen.append(value)\n    self.d[2] = k"
    with pytest.raises(SpecError):
        lower_table(ASCENDING, change, tmp_path)
