"""Both engines find lassos while the search runs, and when a limit ends it."""

from __future__ import annotations

import signal
from itertools import count
from types import SimpleNamespace

import pytest
from fuzz.ltl_graphs import random_problem
from fuzz.source.draw import RandomSource, seeded_randint
from support.engines import load_program, native_options
from support.fuzzing import example_count
from support.graph_specs import render_graph_spec
from support.oracles.brute_force_lassos import assert_counterexample
from support.oracles.partial_graphs import first_levels, is_violated

from modelcheck.cli.main import run
from modelcheck.engines.native.search.bfs import _ParallelBFS
from modelcheck.engines.options import Options
from modelcheck.host.interrupts import latch_interrupts
from modelcheck.limits import Deadline, Prefix, TimeLimitExceeded
from modelcheck.liveness.automata.graph import StateLasso
from modelcheck.liveness.early_detection import EarlyDetection
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.verdict import (
    NO_LIMITS,
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Violated,
)
from modelcheck.runner.drivers import native, python

pytestmark = pytest.mark.thorough_except(
    "options1",
    "options3",
    "Jams",
    "test_the_fairness_of_a_refinement_is_checked_early",
    "<lambda>-Reason.INTERRUPTED-python",
)

SPEC = """
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *

class Jams(Spec):
    n: int
    stuck: bool

    @init
    def start(self) -> None:
        self.n = 0
        self.stuck = False

    @action(fair="weak")
    def count(self) -> None:
        require(not self.stuck and self.n < 200)
        self.n += 1

    @action
    def jam(self) -> None:
        require(self.n == 3 or self.n == 200)
        self.stuck = True

    @temporal
    def finishes(self) -> Formula:
        return eventually(lambda: self.n == 200)

class Checked(Jams):
    @invariant
    def natural(self) -> bool:
        return self.n >= 0

    @temporal
    def stops(self) -> Formula:
        return eventually(lambda: self.stuck or self.n == 200)

class Deadlocks(Jams):
    @action
    def jam(self) -> None:
        require(self.n == 3)
        self.stuck = True

class Unguarded(Jams):
    @action
    def jam(self) -> None:
        self.stuck = True

class Asserts(Unguarded):
    @action
    def verify(self) -> None:
        assert self.n < 200

class Bounded(Unguarded):
    copy: Annotated[int, Interval(ge=0, le=199)] = 0

    @action
    def save(self) -> None:
        require(self.n == 200)
        self.copy = self.n

class Counter(Spec):
    n: int

    @init
    def start(self) -> None:
        self.n = 0

    @action(fair="weak")
    def count(self) -> None:
        require(self.n < 200)
        self.n += 1

class Refining(Jams):
    @refines(Counter, fair=True)
    def counts(self, abstract: Counter) -> None:
        abstract.n = self.n

class Uncompiled(Jams):
    log: object

    @init
    def start(self) -> None:
        super().start()
        self.log = None

class Worker(Symmetric, size=3): ...

class Workers(Jams):
    busy: set[Worker]

    @init
    def start(self) -> None:
        super().start()
        self.busy = set()

    @action
    def hire(self, w: Worker) -> None:
        self.busy.add(w)

class Member(Symmetric, size=24): ...

class Crowd(Jams):
    inside: set[Member]

    @init
    def start(self) -> None:
        super().start()
        self.inside = set()

    @action(fair="weak")
    def enter(self, m: Member) -> None:
        require(len(self.inside) < 6)
        self.inside.add(m)
"""
WIDE = """
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *

class Wide(Spec):
    n: Annotated[int, Interval(ge=0, le=200)]

    @init
    def start(self) -> None:
        self.n = oneof(range(200))

    @action(fair="weak")
    def finish(self) -> None:
        require(self.n > 0)
        self.n = 200

    @action
    def wait(self, k: Annotated[int, Interval(ge=1, le=20)]) -> None:
        pass

    @temporal
    def finishes(self) -> Formula:
        return eventually(lambda: self.n == 200)
"""
STATES = 201 + 2
ONLY_LIVENESS = Options(properties=frozenset({"finishes"}))

ENGINES = {
    "python": python.explore,
    "native": lambda program, options, observer=None: native.explore(
        program, options, native_options(), observer
    ),
}
both_engines = pytest.mark.parametrize("explore", ENGINES.values(), ids=ENGINES)


@pytest.fixture(scope="module")
def path(tmp_path_factory):
    path = tmp_path_factory.mktemp("early") / "jams.py"
    path.write_text(SPEC)
    return path


@pytest.fixture(scope="module")
def checked(path):
    return load_program(path, "Checked")


@pytest.fixture
def _checks_small_searches(monkeypatch):
    for engine in (native, python):
        monkeypatch.setattr(engine, "_EARLY_CHECK_STEPS", 1)


def verdicts(result):
    return {each.name: each.verdict for each in result.properties}


def stop_after_levels(monkeypatch, levels, stop):
    """Call `stop` once the search has expanded this many levels."""
    expanded = set()

    def record_counts(_, search):
        expanded.add(search.expanded)
        if len(expanded) > levels:
            stop()
        return False

    monkeypatch.setattr(EarlyDetection, "record_counts", record_counts)


def run_out_of_time():
    raise TimeLimitExceeded


def run_out_of_memory():
    raise MemoryError


@both_engines
@pytest.mark.usefixtures("_checks_small_searches")
def test_a_search_for_a_temporal_claim_alone_stops_at_its_lasso(explore, checked):
    result = explore(checked, ONLY_LIVENESS)
    lasso = verdicts(result)["finishes"]
    assert (lasso.trace.depth, lasso.loop.start, result.stopped) == (4, 4, Reason.STOPPED)
    assert result.statistics.distinct < STATES


@both_engines
@pytest.mark.usefixtures("_checks_small_searches")
def test_with_other_claims_the_lasso_is_shown_once_and_the_result_is_unchanged(explore, checked):
    reports = []
    result = explore(checked, Options(), reports.append)
    (report,) = [each for each in reports if each.violations]
    assert [each.name for each in report.violations] == ["finishes"]
    assert report.distinct < STATES == result.statistics.distinct
    assert isinstance(verdicts(result)["stops"], Holds)
    assert result == explore(checked, Options(finds_lassos_early=False))


@pytest.mark.parametrize(
    "options",
    [
        Options(properties=frozenset({"finishes"}), keep_going=True),
        Options(properties=frozenset({"finishes"}), needs_fairness=True),
        Options(properties=frozenset({"finishes", "deadlock"})),
        Options(properties=frozenset({"finishes", "stops"})),
    ],
)
@pytest.mark.usefixtures("_checks_small_searches")
def test_the_search_goes_on_while_a_question_is_open(options, checked):
    assert python.explore(checked, options).complete


@pytest.mark.parametrize(
    ("name", "claim"),
    [("Deadlocks", "deadlock"), ("Asserts", "evaluation"), ("Bounded", "evaluation")],
)
@pytest.mark.usefixtures("_checks_small_searches")
def test_a_lasso_does_not_hide_a_deeper_violation_of_a_default_check(name, claim, path):
    found = verdicts(python.explore(load_program(path, name), Options()))
    assert found[claim].trace.depth >= 200
    assert isinstance(found["finishes"], Violated)


@pytest.mark.usefixtures("_checks_small_searches")
def test_a_search_stops_at_the_lasso_if_no_default_check_can_fail(path):
    result = python.explore(load_program(path, "Unguarded"), Options())
    assert isinstance(verdicts(result)["finishes"], Violated)
    assert result.statistics.distinct < STATES


def test_a_search_has_its_whole_time_limit(checked, monkeypatch):
    clock = SimpleNamespace(monotonic=lambda: 0.0)
    monkeypatch.setattr("modelcheck.limits.time", clock)
    stop_after_levels(monkeypatch, 6, lambda: setattr(clock, "monotonic", lambda: 999.0))
    assert python.explore(checked, Options(Limits(seconds=1000))).complete


@both_engines
@pytest.mark.parametrize(
    ("stop", "reason"),
    [
        (run_out_of_time, Reason.TIME),
        (run_out_of_memory, Reason.MEMORY),
        (lambda: signal.raise_signal(signal.SIGINT), Reason.INTERRUPTED),
    ],
)
def test_the_explored_part_is_checked_at_a_limit(explore, stop, reason, checked, monkeypatch):
    stop_after_levels(monkeypatch, 6, stop)
    with latch_interrupts():
        found = verdicts(explore(checked, Options(Limits(seconds=1000))))
    assert found["finishes"].trace.depth == 4
    assert found["stops"] == found["natural"] == Inconclusive(reason)


def test_the_explored_part_is_checked_if_the_search_stops_while_rehashing(checked, monkeypatch):
    expand_level = _ParallelBFS._expand_level  # noqa: SLF001  # no option times the limit so

    def expand_and_grow(bfs, *arguments):
        expand_level(bfs, *arguments)
        if bfs.arrays.stored_count > 8:
            bfs._grow_table()  # noqa: SLF001  # as above

    monkeypatch.setattr(_ParallelBFS, "_expand_level", expand_and_grow)
    monkeypatch.setattr(_ParallelBFS, "_rehash", lambda *_: run_out_of_time())
    result = ENGINES["native"](checked, Options())
    assert (verdicts(result)["finishes"].trace.depth, result.stopped) == (4, Reason.TIME)
    assert not result.slowdowns


@pytest.mark.parametrize("name", ["Jams", "Uncompiled", "Workers"])
@pytest.mark.usefixtures("_checks_small_searches")
def test_mc_check_stops_at_the_lasso_on_both_tiers_and_with_symmetry(name, path, capsys):
    assert run(["check", f"{path}::{name}", "--workers", "1", "--property", "finishes"]) == 13
    output = capsys.readouterr()
    assert "stopped at the first violation" in " ".join(output.out.split())
    assert "goes on" not in output.err


@pytest.mark.usefixtures("_checks_small_searches")
def test_mc_check_prints_the_lasso_while_the_search_goes_on(path, capsys):
    assert run(["check", f"{path}::Checked", "--engine", "python"]) == 13
    note = capsys.readouterr().err
    assert "Checked violates `finishes`: 4 steps, then stutters forever" in note
    assert "jam" in note


@both_engines
@pytest.mark.usefixtures("_checks_small_searches")
def test_a_search_stops_within_a_wide_level(explore, tmp_path, monkeypatch):
    for module in ("engines.native.search.bfs", "engines.sequential_bfs"):
        monkeypatch.setattr(f"modelcheck.{module}._MIN_PAUSE_INTERVAL", 8)
    (tmp_path / "wide.py").write_text(WIDE)
    result = explore(load_program(tmp_path / "wide.py", "Wide"), ONLY_LIVENESS)
    assert verdicts(result)["finishes"].trace.depth == 0
    assert result.stopped is Reason.STOPPED
    assert result.statistics.generated < 200 * 21


@pytest.mark.usefixtures("_checks_small_searches")
def test_large_orbits_are_checked_early_on_the_quotient(path):
    result = ENGINES["native"](load_program(path, "Crowd"), ONLY_LIVENESS)
    assert (verdicts(result)["finishes"].trace.depth, result.stopped) == (4 + 6, Reason.STOPPED)


def test_the_second_search_without_symmetry_stops_at_a_lasso(path, monkeypatch):
    program = load_program(path, "Workers")
    options = Options(properties=frozenset({"finishes", "deadlock"}))
    whole = ENGINES["native"](program, options)
    monkeypatch.setattr(native, "LEVEL_COST", 0)
    monkeypatch.setattr(native, "_EARLY_CHECK_STEPS", whole.statistics.generated + 1)
    result = ENGINES["native"](program, options)
    assert (result.statistics, result.complete) == (whole.statistics, True)
    assert result.properties == whole.properties
    assert result.liveness_states < whole.liveness_states == STATES * 2**3


@both_engines
@pytest.mark.usefixtures("_checks_small_searches")
def test_the_fairness_of_a_refinement_is_checked_early(explore, path):
    reports = []
    result = explore(load_program(path, "Refining"), Options(Limits(seconds=1000)), reports.append)
    assert {each.name for report in reports for each in report.violations} == {"counts", "finishes"}
    assert result.complete


@pytest.mark.parametrize("level_sizes", [[7] * 3000, [2**n for n in range(30)], [9, 10**6, 5, 5]])
def test_the_early_checks_see_at_most_a_quarter_of_the_steps(level_sizes, checked):
    options = Options(properties=frozenset({"stops"}))
    detection = EarlyDetection(checked.module, options, Deadline.start(NO_LIMITS), 1)
    steps, sizes = 0, []

    def check(prefix, *_):
        sizes.append(prefix.generated)
        return LivenessResult(())

    for size in level_sizes:
        steps += size
        if detection.record_counts(Prefix(steps, steps, steps, steps)):
            detection.check_due_prefix(check, None)
        assert sum(sizes) <= steps / 4
    assert sizes


def test_a_limit_leaves_exactly_the_lassos_among_the_expanded_states(tmp_path, monkeypatch):
    rng = RandomSource(seeded_randint(33, 0))
    for number in range(example_count(6, 60)):
        expected = number % 2 == 0
        cases = ((random_problem(rng), rng.number(1, 3)) for _ in count())
        problem, levels = next(
            each for each in cases if is_violated(first_levels(*each)) == expected
        )
        path = tmp_path / f"graph{number}.py"
        path.write_text(render_graph_spec(problem))
        program = load_program(path, "Graph")
        for explore in list(ENGINES.values())[: 1 if number % 3 else 2]:
            stop_after_levels(monkeypatch, levels, run_out_of_memory)
            options = Options(Limits(seconds=1000), properties=frozenset({"claimed"}))
            verdict = verdicts(explore(program, options))["claimed"]
            has_lasso = isinstance(verdict, Violated) and verdict.loop is not None
            assert has_lasso == expected, path.read_text()
            if has_lasso:
                states = [step.state[0] for step in verdict.trace.steps]
                end = max(verdict.loop.start + 1, len(states) - 1)
                assert_counterexample(problem, StateLasso(tuple(states[:end]), verdict.loop.start))
