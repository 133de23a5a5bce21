"""Work that could go on after the time limit does not.  The clock is simulated."""

from __future__ import annotations

import weakref
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING
from unittest.mock import Mock

import pytest

from modelcheck.commands.check import growth
from modelcheck.engines.native.jit import compiler
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.limits import Progress
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner import engine_selection
from modelcheck.runner.drivers.python import empty_result
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec

if TYPE_CHECKING:
    from modelcheck.runner.spec_loading import PreparedSpec

INFINITE = Path(__file__).parents[2] / "differential/specs/widening/infinite.py"

SPEC = """
from modelcheck.lang import Spec, action, init

class Count(Spec):
    n: int

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def step(self) -> None:
        self.n += 1
"""


@pytest.fixture(scope="module")
def spec(tmp_path_factory: pytest.TempPathFactory) -> PreparedSpec:
    path = tmp_path_factory.mktemp("deadline") / "count.py"
    path.write_text(SPEC, encoding="utf-8")
    return prepare_single_spec(str(path), ())


def test_loading_llvm_counts_against_the_limit(
    spec: PreparedSpec, monkeypatch: pytest.MonkeyPatch
) -> None:
    now, limits = [0.0], list[float | None]()

    def explore(_: object, options: Options, *__: object) -> object:
        limits.append(options.limits.seconds)
        return empty_result(spec.program, options, Reason.TIME)

    monkeypatch.setattr(engine_selection, "time", SimpleNamespace(monotonic=lambda: now[-1]))
    monkeypatch.setattr(engine_selection, "native_unavailable_reason", lambda: now.append(3.0))
    monkeypatch.setattr("modelcheck.runner.drivers.native.explore", explore)
    search_and_cross_check(spec, Options(Limits(seconds=10)), EngineOptions())
    assert limits == [7]


@pytest.mark.parametrize(("elapsed", "budgets"), [(1, [2]), (20, [0.3]), (21, [])])
def test_the_growth_probe_ends_soon_after_the_limit(
    spec: PreparedSpec, elapsed: float, budgets: list[float], monkeypatch: pytest.MonkeyPatch
) -> None:
    now, seen = [0.0], list[float]()

    def find_growth(_: object, __: object, seconds: float, **___: bool) -> None:
        seen.append(seconds)

    monkeypatch.setattr(growth, "time", SimpleNamespace(monotonic=lambda: now[-1]))
    monkeypatch.setattr("modelcheck.commands.check.growth_probe.find_growth", find_growth)
    watch = growth.GrowthWatch(spec, Limits(seconds=20), None)
    now.append(elapsed)
    watch.add_growth(empty_result(spec.program, Options(), Reason.TIME))
    assert seen == pytest.approx(budgets)


@pytest.mark.thorough
def test_without_a_time_limit_a_busy_machine_does_not_cut_the_growth_probe_short(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    timer = prepare_single_spec(f"{INFINITE}::Timer", ())
    # A walk reads the clock at each step, and needs 240 steps to tell.
    clock = SimpleNamespace(monotonic=count(step=0.01).__next__)
    monkeypatch.setattr("modelcheck.limits.time", clock)
    watch = growth.GrowthWatch(timer, Limits(depth=12), None)
    assert watch.add_growth(empty_result(timer.program, Options(), Reason.DEPTH)).growth


@pytest.mark.parametrize(
    ("limit", "expected"),
    [(None, [(2, True), (10, False)]), (8, [(2, True), (4, False)]), (4, [(2, False)])],
)
def test_the_full_growth_probe_waits_for_a_long_search(
    spec: PreparedSpec,
    limit: float | None,
    expected: list[tuple[int, bool]],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now, probes = [0], list[tuple[int, bool]]()

    def find_growth(*_: object, is_quick: bool, **__: float) -> None:
        probes.append((now[-1], is_quick))

    monkeypatch.setattr(growth, "time", SimpleNamespace(monotonic=lambda: now[-1]))
    monkeypatch.setattr("modelcheck.commands.check.growth_probe.find_growth", find_growth)
    watch = growth.GrowthWatch(spec, Limits(seconds=limit), None)
    for seconds in range(30):
        now.append(seconds)
        watch.observe(Progress(0, 0, 0, 0, seconds))
    assert probes == expected


def test_a_long_compilation_does_not_start_the_growth_probe(
    spec: PreparedSpec, monkeypatch: pytest.MonkeyPatch
) -> None:
    find_growth = Mock(return_value=None)
    monkeypatch.setattr("modelcheck.commands.check.growth_probe.find_growth", find_growth)
    watch = growth.GrowthWatch(spec, Limits(), None)
    for seconds, probes in [(20, 0), (21, 0), (22, 1)]:
        watch.observe(Progress(0, 0, 0, 0, seconds))
        assert find_growth.call_count == probes


def test_no_engine_is_freed_during_a_compilation(monkeypatch: pytest.MonkeyPatch) -> None:
    loaded = [compiler.load_objects([])]
    engine, was_alive = weakref.ref(loaded[0]), list[bool]()

    def drop_engine() -> None:
        loaded.clear()
        was_alive.append(engine() is not None)

    monkeypatch.setattr(compiler, "_initialise_llvm", drop_engine)
    compiler.compile_module("", compiler.OptLevel.NONE)
    assert (was_alive, engine()) == ([True], None)
