"""A shallow bug needs no machine code, and advice does not repeat the search."""

import json
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest

from modelcheck.cli.main import run
from modelcheck.engines.native.search import hidden_deadlock
from modelcheck.engines.sequential_bfs import SequentialBFS
from modelcheck.runner.accelerator import tier_trial

CASES = Path(__file__).parent / "speed"
TRIAL_STEPS = "modelcheck.commands.check.plan.TIER_TRIAL_STEPS"


@pytest.fixture
def check(capsys):
    def check(name, *options):
        run(["check", str(CASES / f"{name}.py"), "--json", "--cross-check", "off", *options])
        return json.loads(capsys.readouterr().out)

    return check


@pytest.mark.thorough
def test_the_tier_reports_a_shallow_bug_as_the_accelerator_does(check, monkeypatch):
    monkeypatch.setattr(TRIAL_STEPS, 2000)
    tried = check("slow_start")
    assert (tried["verdict"], tried["engine"]) == ("violated", "python")
    monkeypatch.setattr(TRIAL_STEPS, 10)
    compiled = check("slow_start")
    assert compiled["engine"] == "native"
    differing = {key for key in tried | compiled if tried.get(key) != compiled.get(key)}
    assert differing <= {"engine", "seconds", "workers"}


@pytest.mark.thorough
def test_a_trial_that_is_cut_off_leaves_the_result_to_the_accelerator(check, monkeypatch):
    monkeypatch.setattr(TRIAL_STEPS, 2000)
    assert check("slow_start", "--max-depth", "1")["engine"] == "native"


SMALL = """
from collections import Counter
from modelcheck import Spec, action, invariant, oneof, possible

class Small(Spec):
    count: int = 0
    ticks: dict[int, int] = {77: 0}

    @action
    def tick(self):
        self.count = (self.count + 1) % 40
        self.ticks = {self.count: 0, 77: 0}

    @invariant
    def needs_an_order(self):
        return list(self.ticks)[0] >= 0
"""
SET_ORDER = """
    @invariant
    def needs_the_order_of_a_set(self):
        return list({self.count, 77})[0] >= 0
"""
POSSIBLE = """
    @invariant
    def can_tick(self):
        return possible(self.tick)
"""
COUNTER = """
    votes: Counter[bool] = Counter()
    seen: dict[bool, bool] = {}

    @action
    def vote(self, side: bool):
        self.votes[side] = 1
        self.seen[True] = True
        self.count = int(list(self.seen)[0]) + len([key for key in self.votes])
"""
WIDE = """
    digits: int = 0

    @action
    def shift(self):
        self.digits = (10 * self.digits + oneof(range(10))) % 1000
"""
LONG_LOOP = """
    @action
    def spin(self):
        for _ in range(1000 * (self.count < 40)):
            pass
"""


@pytest.fixture
def check_small(tmp_path, capsys, monkeypatch, request):
    request.getfixturevalue("without_order_presumption")
    monkeypatch.setattr(TRIAL_STEPS, 2000)

    def check(members, *options):
        (tmp_path / "small.py").write_text(SMALL + members, encoding="utf-8")
        assert run(["check", str(tmp_path / "small.py"), "--json", *options]) == 0
        return json.loads(capsys.readouterr().out)

    return check


@pytest.mark.thorough
@pytest.mark.parametrize(
    "option", ["--engine native", "--keep-going", "--memory 4G", "--profile", "--cross-check all"]
)
def test_the_tier_finishes_a_small_model_unless_an_option_needs_machine_code(option, check_small):
    tried, compiled = check_small(""), check_small("", *option.split())
    assert (tried["engine"], compiled["engine"]) == ("python", "native")
    differing = {key for key in tried | compiled if tried.get(key) != compiled.get(key)}
    assert differing <= {"engine", "seconds", "workers", "cross_check", "limits", "profile"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "members", [POSSIBLE, COUNTER, SET_ORDER], ids=["cross-check", "counts", "orders"]
)
def test_the_accelerator_searches_where_the_tier_would_report_otherwise(members, check_small):
    assert check_small(members)["engine"] == "native"


def test_the_trial_ends_early_if_its_queue_outgrows_the_budget(check_small, monkeypatch):
    expand, expanded = SequentialBFS._expand, []  # noqa: SLF001
    monkeypatch.setattr(SequentialBFS, "_expand", lambda *args: expanded.append(expand(*args)))
    assert check_small(WIDE, "--cross-check", "off")["engine"] == "native"
    assert 0 < len(expanded) < 50  # With 11 steps each, the budget would last for 181 states.


@pytest.mark.thorough
def test_the_trial_counts_the_work_within_a_step(check_small, monkeypatch):
    monkeypatch.setattr(tier_trial, "_MAX_LINES", 100_000)
    tracer = sys.gettrace()
    sys.settrace(None)  # The meter leaves a tracer, such as that of coverage, alone.
    try:
        assert check_small(LONG_LOOP.replace("1000", "2"))["engine"] == "python"
        assert check_small(LONG_LOOP)["engine"] == "native"
    finally:
        sys.settrace(tracer)


@pytest.mark.thorough
def test_one_step_rules_out_a_candidate_for_a_hidden_deadlock(check, monkeypatch):
    prune, budget = hidden_deadlock._prune_to_fixpoint, Mock()  # noqa: SLF001
    monkeypatch.setattr(hidden_deadlock, "NATIVE_THRESHOLD", 1)
    monkeypatch.setattr(hidden_deadlock, "_BATCH_SIZE", 16)
    monkeypatch.setattr(
        hidden_deadlock, "_prune_to_fixpoint", lambda *args: prune(*args[:-1], budget)
    )
    report = check("second_search")
    assert (report["distinct"], report["untested"]) == (3**6, [])
    assert 0 < sum(call.args[0] for call in budget.count.call_args_list) <= 3**6
