"""Nothing holds back a violation: advice pays for its work, and drawing is linear and can end."""

import cProfile
import json
import sys
from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from modelcheck import limits
from modelcheck.cli.main import run
from modelcheck.cli.report_writer import ReportWriter
from modelcheck.engines import shortest_trace
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.formats import Renderers
from modelcheck.limits import Deadline
from modelcheck.report.traces.state_diff import Edit, diff_lists
from modelcheck.results.verdict import Advice
from modelcheck.semantics.interpreter import evaluation

ROUNDS = """
from modelcheck import *

COINS = 6


class Rounds(Spec):
    sides: list[bool] = []
    round: int = 0
    is_damaged: bool = False

    @action(fault=True)
    def skip(self):
        self.is_damaged = True
        self.round += 1

    @action
    def toss(self):
        self.sides = [oneof(bool) for _ in range(COINS)]
        self.round += 1

    @invariant
    def is_early(self):
        return self.round < 3
"""
"""Each state has 2**COINS + 1 steps.  The first trace that a search finds has only faults."""

LOSSY = """
from modelcheck import *

WORKERS = range(3)


class Lossy(Spec):
    done: list[int] = [0 for _ in WORKERS]
    seen: set[tuple[int, int]] = set()
    ahead: bool = False

    def finished(self, job: int) -> set[int]:
        return {w for w in WORKERS if any(pair == (w, job) for pair in self.seen)}

    @action(fair="weak")
    def work(self, w: int) -> None:
        require(w in WORKERS and self.done[w] < 4)
        self.seen.add((w, self.done[w]))
        self.done[w] += 1
        counts = {job: len(self.finished(job)) for job in range(4)}
        self.ahead = [job for job in counts if counts[job] == len(WORKERS)] == [0]

    @final
    def over(self) -> bool:
        return all(d == 4 for d in self.done)

    @temporal
    def goes_on(self) -> Formula:
        return eventually(lambda: self.done[0] == 5)
"""
"""The order of a dict may matter, so the interpreter runs its steps for the native engine."""

TABLE = """
from dataclasses import dataclass
from modelcheck import *

SIZE = 10


@dataclass(frozen=True)
class Message:
    src: int
    dst: int


class Table(Spec):
    rows: list[list[int]] = []
    network: set[Message] = set()
    phase: int = 0

    @action
    def receive(self):
        self.phase += 1
        self.rows = [[self.phase * SIZE + i] for i in range(SIZE + self.phase)]
        self.network = {Message(self.phase, i) for i in range(SIZE)}

    @invariant
    def is_early(self):
        return self.phase < 2
"""

NATIVE = ("--engine", "native")


@pytest.fixture
def check(monkeypatch, capsys, tmp_path):
    monkeypatch.chdir(tmp_path)

    def check(source, *options):
        Path("spec.py").write_text(source)
        assert run(["check", "spec.py", "--workers", "1", "--cross-check", "off", *options])
        return capsys.readouterr()

    return check


def count_calls_in_tidying(monkeypatch, owner, name):
    """Return a list that gets an entry for each call of a function while a trace is simplified."""
    calls, running = [], []
    function, advise = getattr(owner, name), Deadline.advise

    def counted(*arguments):
        if Advice.TRACES in running:
            calls.append(1)
        return function(*arguments)

    def watched(deadline, advice, work, **flags):
        running.append(advice)
        result = advise(deadline, advice, work, **flags)
        running.pop()
        return result

    monkeypatch.setattr(owner, name, counted)
    monkeypatch.setattr(Deadline, "advise", watched)
    return calls


def allow_python_steps(monkeypatch, steps):
    monkeypatch.setattr(limits, "ADVICE_ALLOWANCE", steps * limits.PYTHON_STEP_COST)


def trace_of(report):
    return next(claim["trace"] for claim in report["properties"] if claim["verdict"] == "violated")


@pytest.mark.thorough
def test_a_beam_of_costly_steps_narrows_and_still_avoids_faults(check, monkeypatch):
    allow_python_steps(monkeypatch, 2000)
    runs = count_calls_in_tidying(monkeypatch, TransitionSystem, "_run_once")
    report = json.loads(check(ROUNDS, "--json", *NATIVE).out)
    assert 0 < len(runs) < 2000
    assert [step["action"] for step in trace_of(report)[1:]] == ["toss"] * 3
    assert "cut_short" not in report
    assert trace_of(json.loads(check(ROUNDS, "--json", *NATIVE).out)) == trace_of(report)


@pytest.mark.thorough
def test_the_budget_ends_tidying_within_one_wide_step(check, monkeypatch):
    allow_python_steps(monkeypatch, 500)
    runs = count_calls_in_tidying(monkeypatch, TransitionSystem, "_run_once")
    source = ROUNDS.replace("round < 3", "round < 1")
    report = json.loads(check(source, "--json", "-p", "COINS=11", *NATIVE).out)
    assert len(runs) < 500
    assert report["verdict"] == "violated"
    assert report["cut_short"] == [{"advice": "simpler traces", "reason": "budget"}]


@pytest.mark.thorough
@pytest.mark.usefixtures("without_order_presumption")
def test_an_interpreted_step_of_a_lasso_pays_for_its_loops(check, monkeypatch):
    allow_python_steps(monkeypatch, 5000)
    operations = count_calls_in_tidying(monkeypatch, evaluation.Env, "_with_variables")
    assert json.loads(check(LOSSY, "--json", *NATIVE).out)["verdict"] == "violated"
    assert 0 < len(operations) < 10_000  # Two of them cost as much as a step.


def test_the_point_of_no_return_has_a_budget(check, monkeypatch):
    options = ("--engine", "python", "--report", "mermaid")
    source = ROUNDS.replace("round < 3", "round < 2")
    allow_python_steps(monkeypatch, 20)
    runs = count_calls_in_tidying(monkeypatch, TransitionSystem, "_run_once")
    check(source, *options)
    assert len(runs) <= 20


def test_the_steps_with_the_fewest_faults_are_found_in_linear_time():
    comparisons = []

    class Faults(int):
        def __add__(self, other):
            return self

        def __lt__(self, other):
            comparisons.append(other)
            return False

    model = Mock(is_fault=lambda _: False, actor=lambda _: None)
    steps = [shortest_trace.NextStep(index, None, index, Faults()) for index in range(100)]
    oracle = Mock(next_steps=lambda *_: steps)
    assert shortest_trace.best_trace(model, 0, oracle, limits.AdviceBudget()) == (None,)
    assert len(comparisons) < 100


@pytest.fixture
def stderr_before_tidying(monkeypatch, capsys):
    """What had been written to standard error whenever a search for a simpler trace began."""
    seen, best_trace = [], shortest_trace.best_trace

    def watched(*arguments):
        seen.append(capsys.readouterr().err)
        return best_trace(*arguments)

    monkeypatch.setattr(shortest_trace, "best_trace", watched)
    return seen


def test_a_terminal_names_the_violation_before_any_tidying(
    check, monkeypatch, stderr_before_tidying
):
    monkeypatch.setattr(type(sys.stderr), "isatty", lambda _: True, raising=False)
    output = check(ROUNDS, "--engine", "python", "-p", "COINS=1")
    assert "\rRounds violates `is_early`; " in stderr_before_tidying[0]
    assert "violates" not in output.out


@pytest.mark.parametrize(
    ("options", "is_noted"), [((), True), (("--json",), False), (("--quiet",), False)]
)
def test_a_log_names_the_violation_before_noticeable_tidying(
    check, monkeypatch, stderr_before_tidying, options, is_noted
):
    monkeypatch.setattr(limits, "NOTICEABLE_STEPS", 100, raising=False)
    check(ROUNDS, "--engine", "python", "-p", "COINS=1", *options)
    note = "note: Rounds violates `is_early`; the report follows\n"
    assert stderr_before_tidying == [note if is_noted else ""]


def test_a_log_has_no_note_if_the_report_follows_at_once(check):
    assert check(ROUNDS, "--engine", "python", "-p", "COINS=1").err == ""


def test_drawing_a_trace_is_linear_in_the_size_of_its_states(check, monkeypatch):
    calls, render = [], Renderers.render

    def profiled(*arguments):
        profile = cProfile.Profile()
        text = profile.runcall(render, *arguments)
        calls.append(sum(entry.callcount for entry in profile.getstats()))
        return text

    monkeypatch.setattr(Renderers, "render", profiled)
    for size in (1, 50, 200):  # The first run imports modules.
        check(TABLE, "--engine", "python", "-p", f"SIZE={size}")
    assert calls[2] < 4.5 * calls[1]


def test_a_long_queue_is_compared_in_linear_time():
    comparisons = []

    class Item(int):
        __hash__ = int.__hash__

        def __eq__(self, other):
            comparisons.append(other)
            return int.__eq__(self, other)

        def __ne__(self, other):
            return not self == other

    old, new = (*map(Item, [0] * 2000), Item(1)), (*map(Item, [0] * 2000),)
    assert diff_lists(old, new) == (Edit(2000, (1,), 2000, ()),)
    assert len(comparisons) < 20 * len(old)


@pytest.mark.parametrize("form", ["text", "html"])
def test_the_time_limit_ends_drawing_and_leaves_the_plain_trace(check, monkeypatch, form):
    render_as, watch = ReportWriter.render_as, limits.run_with_watchdog

    def at_once(work, check_limit):
        if error := check_limit():
            raise error
        return watch(work, check_limit)

    def late(writer, outcome, *rest):
        monkeypatch.setattr(limits, "run_with_watchdog", at_once)
        seconds = replace(outcome.seconds, total=1001)
        return render_as(writer, replace(outcome, seconds=seconds), *rest)

    monkeypatch.setattr(ReportWriter, "render_as", late)
    options = ("--engine", "python", "--time", "1000", "--report", form)
    assert "for lack of time" not in check(TABLE, *options).out
    monkeypatch.setattr(limits, "DRAWING_S", 0, raising=False)
    text = check(TABLE, *options).out
    assert "violated is_early" in text
    assert "2. receive()" in text
    assert "no explanations, for lack of time (raise --time)" in text
