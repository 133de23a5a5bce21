"""Levels that the kernel begins itself give the results of a search that returns after each."""

import pytest
from support.engines import load_program, native_options

from modelcheck.engines.native.abi.kernel_structs import IDS_32
from modelcheck.engines.native.search import bfs
from modelcheck.engines.native.search.array_store import ArrayStateStore
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.native.search.state_store import U64Array
from modelcheck.engines.native.search.thread_pool import ThreadPool
from modelcheck.engines.options import Options
from modelcheck.results.verdict import Holds, Limits, Reason, Violated
from modelcheck.runner.drivers import native

SPEC = """
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *

class Chain(Spec):
    n: Annotated[int, Interval(ge=0, le=1000)] = 0
    side: bool = False

    @action(fair="weak")
    def count(self) -> None:
        self.n = min(self.n + 1, 1000)
        self.side = oneof([False, True])

class Violates(Chain):
    @invariant
    def small(self) -> bool:
        return self.n != 700

class ViolatesEarly(Chain):
    @invariant
    def small(self) -> bool:
        return self.n != 3

class Steps(Chain):
    @step_invariant
    def avoids(self) -> bool:
        return old(self).n != 700

class Constrained(Chain):
    @constraint
    def small(self) -> bool:
        return self.n < 700 and not self.side

class Raises(Chain):
    @action
    def verify(self) -> None:
        assert self.n != 700

class Finishes(Chain):
    @temporal
    def finishes(self) -> Formula:
        return eventually(lambda: self.n == 1000)

class LateCycle(Finishes):
    @action(fair="weak")
    def count(self) -> None:
        self.n = oneof([699, 701]) if self.n == 700 else min(self.n + 1, 1000)

class EarlyCycle(Finishes):
    @action
    def back(self) -> None:
        require(self.n == 40)
        self.n = 39

class Jams(Finishes):
    @action(fair="weak")
    def count(self) -> None:
        require(self.n != 700 or not self.side)
        self.n = min(self.n + 1, 1000)
        self.side = self.n == 700 and oneof([False, True])
"""


@pytest.fixture(scope="module")
def path(tmp_path_factory):
    path = tmp_path_factory.mktemp("narrow") / "chains.py"
    path.write_text(SPEC)
    return path


def assert_agrees_in_fewer_calls(program, options, monkeypatch):
    calls, run_all = [], ThreadPool.run_all
    monkeypatch.setattr(ThreadPool, "run_all", lambda *args: calls.append(1) or run_all(*args))
    monkeypatch.setattr(bfs, "_LEVELS_PER_CALL", 100)
    result = native.explore(program, options, native_options(2))
    assert len(calls) < result.statistics.depth / 3
    monkeypatch.setattr(bfs._ParallelBFS, "_allow_narrow_levels", lambda *_: None)  # noqa: SLF001  # no option
    assert result == native.explore(program, options, native_options(2))
    return result


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "options", "depth", "stopped"),
    [
        ("Chain", Options(), 1000, None),
        ("Chain", Options(Limits(depth=555)), 555, Reason.DEPTH),
        ("Chain", Options(Limits(states=1001)), 500, Reason.STATES),
        ("Chain", Options(Limits(states=1002)), 501, Reason.STATES),
        ("Violates", Options(), 700, Reason.STOPPED),
        ("Violates", Options(keep_going=True), 1000, None),
        ("Steps", Options(), 701, Reason.STOPPED),
        ("Constrained", Options(), 699, Reason.CONSTRAINT),
        ("Raises", Options(), 701, Reason.STOPPED),
    ],
)
def test_a_deep_search_stops_at_the_right_level(name, options, depth, stopped, path, monkeypatch):
    result = assert_agrees_in_fewer_calls(load_program(path, name), options, monkeypatch)
    assert (result.statistics.depth, result.stopped) == (depth, stopped)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "verdict", "stopped"),
    [
        ("Finishes", Holds, None),
        ("LateCycle", Violated, None),
        ("EarlyCycle", Violated, Reason.STOPPED),
        ("Jams", Violated, Reason.STOPPED),
    ],
)
def test_the_monitor_and_the_early_checks_miss_no_level(name, verdict, stopped, path, monkeypatch):
    monkeypatch.setattr(native, "_EARLY_CHECK_STEPS", 1)
    options = Options(properties=frozenset({"finishes"}))
    result = assert_agrees_in_fewer_calls(load_program(path, name), options, monkeypatch)
    verdicts = {claim.name: type(claim.verdict) for claim in result.properties}
    assert (verdicts["finishes"], result.stopped) == (verdict, stopped)


def test_an_interrupted_call_reports_the_depth_that_it_reached(path, monkeypatch):
    run_worker = bfs._ParallelBFS._run_worker  # noqa: SLF001  # no option times an interrupt

    def interrupt(*arguments):
        run_worker(*arguments)
        raise KeyboardInterrupt

    monkeypatch.setattr(bfs, "_LEVELS_PER_CALL", 50)  # within the steps of a first call
    monkeypatch.setattr(bfs._ParallelBFS, "_run_worker", interrupt)  # noqa: SLF001  # as above
    result = native.explore(load_program(path, "Chain"), Options(), native_options())
    assert result.stopped is Reason.INTERRUPTED
    assert (result.statistics.depth, result.statistics.distinct) == (51, 103)


def test_a_short_trace_does_not_visit_the_deeper_levels(path, monkeypatch):
    depths, level = [], ArrayStateStore.level
    monkeypatch.setattr(
        ArrayStateStore, "level", lambda *args: depths.append(args[1]) or level(*args)
    )
    native.explore(load_program(path, "ViolatesEarly"), Options(keep_going=True), native_options())
    assert max(depths) <= 3


def store_with_levels(count):
    store = ArrayStateStore(1, IDS_32, 1, 16, MemoryBudget(16 << 20))
    store.begin_levels(U64Array(count), count)
    return store


def test_levels_count_against_the_memory_budget():
    shallow, deep = store_with_levels(1), store_with_levels(1_000_001)
    assert deep.used_bytes - shallow.used_bytes == 8_000_000
    assert shallow.grow_table(800_000)
    assert not deep.grow_table(800_000)


def test_widening_does_not_copy_the_levels():
    narrow, wide = store_with_levels(100), store_with_levels(1)
    wide.copy_search_tree(narrow)
    assert wide.level_starts is narrow.level_starts
