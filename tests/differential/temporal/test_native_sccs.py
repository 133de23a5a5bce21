"""The native engine refines SCCs and builds cycles in compiled code, as the Python engine would."""

from __future__ import annotations

from pathlib import Path
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import explore_native, load_program

from modelcheck.engines.options import Options, OptLevel
from modelcheck.liveness.native.emptiness import CsrStateGraph, NativeProduct
from modelcheck.results.verdict import Violated
from modelcheck.runner.drivers.python import explore

pytestmark = pytest.mark.thorough_except(
    "test_a_fair_method_that_raises_in_an_scc_already_found_unfair_is_reported"
)

HEAD: Final = """
from typing import Annotated
from annotated_types import Interval
from modelcheck import Formula, Spec, action, eventually, fair, require, temporal

class Model(Spec):
    x: Annotated[int, Interval(ge=0, le=31)] = 0
    y: Annotated[int, Interval(ge=0, le=31)] = 0
    is_on: bool = False
    is_done: bool = False

    @temporal
    def ends(self) -> Formula:
        return eventually(lambda: self.is_done)
"""
FINISH: Final = ("strong", "require(not self.is_on); self.is_done = True")


@pytest.fixture
def write_spec(write):
    def fill_in(*actions: tuple[str | None, str]) -> Path:
        methods = (
            f"\n    @action{f'(fair={fair!r})' if fair else ''}\n"
            f"    def go{n}(self) -> None: {body}\n"
            for n, (fair, body) in enumerate(actions)
        )
        return write("model.py", HEAD + "".join(methods))

    return fill_in


def is_violated_on_both_engines(path: Path) -> bool:
    program, options = load_program(path, "Model"), Options(properties=frozenset({"ends"}))
    actual = explore_native(program, options, workers=1, opt_levels=(OptLevel.NONE,))
    assert actual.properties == explore(program, options).properties
    return any(isinstance(each.verdict, Violated) for each in actual.properties)


def test_python_visits_only_the_cycle_in_an_scc_of_1024_states(write_spec) -> None:
    path = write_spec(
        ("weak", "self.x = (self.x + 1) % 32"), ("weak", "self.y = (self.y + 1) % 32")
    )
    successors = NativeProduct.successors
    with patch.object(NativeProduct, "successors", autospec=True, side_effect=successors) as spy:
        assert is_violated_on_both_engines(path)
    assert 0 < spy.call_count < 300


def test_1024_unfair_sccs_take_few_kernel_calls(write_spec) -> None:
    path = write_spec(
        (None, "require(self.x < 31); self.x += 1"),
        (None, "require(self.y < 31); self.y += 1"),
        ("weak", "self.is_on = not self.is_on"),
        FINISH,
    )
    with patch.object(CsrStateGraph, "run", autospec=True, side_effect=CsrStateGraph.run) as spy:
        assert not is_violated_on_both_engines(path)
    assert 0 < spy.call_count < 100


def test_two_actions_with_the_same_step_give_the_same_cycle_on_both_engines(write_spec) -> None:
    path = write_spec(
        (None, "self.is_on = not self.is_on"),
        (None, "self.x = 1 - self.x"),
        ("weak", "self.y = 1 - self.y"),
        ("weak", "self.x = 1 - self.x"),
    )
    assert is_violated_on_both_engines(path)


def test_a_fair_method_that_raises_in_an_scc_already_found_unfair_is_reported(write_spec) -> None:
    path = write_spec(
        ("weak", "self.is_on = not self.is_on"),
        (None, "require(self.x < 3); self.x = (self.x + 1) % 3"),
        ("weak", "require(self.x < 3); self.x = 3"),
        (None, "require(self.x == 3); self.is_done = True"),
    )
    method = """
    @fair("weak")
    def finishes(self) -> bool:
        return 10 // (2 * self.x + int(self.is_on) - 5) != 0 and self.is_done
"""
    path.write_text(path.read_text(encoding="utf-8") + method, encoding="utf-8")
    assert is_violated_on_both_engines(path)
