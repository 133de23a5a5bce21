"""The sample reaches rare states, lost states and liveness."""

from __future__ import annotations

import json
import re
from itertools import count
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors

from modelcheck import check, limits
from modelcheck.crosscheck import sampling
from modelcheck.crosscheck.interface import Verdicts
from modelcheck.runner.cross_check import comparison as cross_check

HEADER = """
from modelcheck.lang import *

DIFFERS = "__live__" in globals()  # only in the module of the live instance
"""
GRID = f"""{HEADER}
N = 3

class S(Spec):
    x: int = 0
    y: int = 0

    @action(fair="weak")
    def right(self):
        require(self.x < N)
        self.x += 1

    @action(fair="weak")
    def up(self):
        require(self.y < N)
        self.y += 1

    @final
    def over(self):
        return True
"""
HEARTBEATS = f"""{HEADER}
LIMIT = 12
NOISE = 1

class S(Spec):
    misses: int = 0
    noise: int = 0
    alarms: int = 0

    @action
    def heartbeat(self, ok: bool):
        require(self.misses < LIMIT)
        self.misses = 0 if ok else self.misses + 1

    @action
    def jitter(self):
        self.noise = oneof(range(NOISE))

    @action
    def alarm(self):
        require(self.misses == LIMIT and not self.alarms)
        self.alarms = 2 if DIFFERS else 1
"""
TOGGLE = f"""{HEADER}
class S(Spec):
    on: bool = False
    done: bool = False

    @action(fair="weak")
    def toggle(self):
        self.on = not self.on

    @action(fair=FAIRNESS)
    def finish(self):
        require(self.on and not self.done)
        self.done = True

    @temporal
    def ends(self):
        return eventually(lambda: self.done)

    @temporal
    def answers(self):
        return leads_to(lambda: self.on, lambda: self.done)

    @temporal
    def recurs(self):
        return always(eventually(lambda: self.on))

    @temporal
    def settles(self):
        return eventually(always(lambda: self.done))

    @temporal
    def stays_on(self):
        return eventually(always(lambda: self.on))

    @recoverable
    def can_end(self):
        return self.done

    @recoverable
    def can_restart(self):
        return not self.done
"""
SYMMETRIC = f"""{HEADER}
class P(Symmetric, size=7): ...

class S(Spec):
    joined: set[P] = set()

    @action(fair="weak")
    def join(self, p: P):
        require(p not in self.joined)
        self.joined.add(p)

    @final
    def over(self):
        return True

    @temporal
    def joins(self, p: P):
        return eventually(lambda: p in self.joined)
"""
LIVENESS = ["ends", "answers", "recurs", "settles", "stays_on", "can_end", "can_restart"]


@pytest.fixture
def mc_check(tmp_path, monkeypatch, mc, write):
    monkeypatch.chdir(tmp_path)

    def call(source, options="", form="json"):
        write("s.py", source)
        code = mc(f"check s.py --report {form} -o out {options}").code
        text = Path("out").read_text(encoding="utf-8")
        if form == "text":
            return code, " ".join(text.split())
        assert schema_errors(json.loads(text)) == []
        return code, json.loads(text)["cross_check"]

    return call


def grid_transitions(n):
    return 1 + 2 * n * (n + 1)


@pytest.mark.thorough
@pytest.mark.parametrize("options", ["--engine python", "--engine native", "--store store"])
def test_every_transition_of_a_small_model_is_taken(mc_check, options):
    code, summary = mc_check(GRID, options)
    assert (code, summary["looked_up"]) == (0, 16)
    assert f"all {grid_transitions(3)} transitions" in mc_check(GRID, options, "text")[1]


@pytest.mark.thorough
def test_a_larger_model_is_toured_only_on_request(mc_check):
    assert "transitions" not in mc_check(GRID, "-p N=12 --engine python")[1]
    tour = mc_check(GRID, "-p N=12 --engine python --cross-check all")[1]["transitions"]
    assert (tour["taken"], tour["complete"]) == (grid_transitions(12), True)


@pytest.mark.thorough
def test_a_step_that_mutates_before_its_guard_does_not_shorten_the_tour():
    gossip = Path(__file__).parents[2] / "specs" / "gossip.py"
    result = check(f"{gossip}::FanoutOne", engine="python", keep_going=True, cross_check="all")
    assert "all 73 transitions" in " ".join(result.report().split())


@pytest.mark.thorough
@pytest.mark.parametrize("noise", [1, 30], ids=["small", "large"])
def test_a_difference_behind_twelve_missed_heartbeats_is_found(mc_check, noise):
    code, summary = mc_check(HEARTBEATS, f"-p NOISE={noise} --engine python")
    assert (code, summary["disagreement"]["subject"]) == (20, "alarms")


@pytest.mark.thorough
def test_a_rare_action_is_reached_even_if_it_leads_to_no_deep_state(mc_check):
    source = HEARTBEATS.replace("self.misses == LIMIT and not self.alarms", "self.misses == 9")
    source = source.replace("self.alarms = 2 if DIFFERS else 1", "self.alarms = int(DIFFERS)")
    code, summary = mc_check(source, "-p NOISE=30 -p LIMIT=20 --engine python")
    assert (code, summary["disagreement"]["subject"]) == (20, "alarms")


@pytest.mark.thorough
def test_the_deepest_state_of_a_large_model_is_compared(mc_check):
    source = GRID.replace("self.y += 1", "self.y += 1 + (DIFFERS and self.x + self.y == 2 * N - 1)")
    source = source.replace(
        "self.x += 1", "self.x += 1 + (DIFFERS and self.x + self.y == 2 * N - 1)"
    )
    assert mc_check(source, "-p N=40 --engine python --cross-check 20")[0] == 20


def forget_states(monkeypatch):
    """Make the visited set lack one state in four."""
    view = cross_check.VisitedView

    def forgetful(visited, *others):
        def find_missing(states):
            return {*visited.find_missing(states), *states[3::4]}

        return view(visited._replace(find_missing=find_missing), *others)

    monkeypatch.setattr(cross_check, "VisitedView", forgetful)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("size", [3, 20])
def test_a_state_that_the_visited_set_lacks_is_inconclusive(mc_check, monkeypatch, size):
    forget_states(monkeypatch)
    code, text = mc_check(GRID, f"-p N={size} --engine python", "text")
    assert code == 20
    assert "not in the visited set" in text


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("options", ["--engine python", "--engine native", "--store store"])
def test_a_state_that_was_never_reached_is_not_found(mc_check, monkeypatch, options):
    view, answers = cross_check.VisitedView, []

    def probing(visited, *others):
        absent = (99, 99) if "python" in options else (1 << 40) - 1
        answers.append(visited.find_missing([absent]) == {absent})
        return view(visited, *others)

    monkeypatch.setattr(cross_check, "VisitedView", probing)
    assert (mc_check(GRID, options)[0], answers) == (0, [True])


def stop_after(monkeypatch, polls):
    """Let the time run out at this poll of the cross-check."""
    run_sampler, calls = sampling.Sampler.run, count(1)

    def poll(*_):
        return limits.Reason.TIME if next(calls) >= polls else None

    def limited(*arguments):
        monkeypatch.setattr(limits.Deadline, "poll", poll)
        return run_sampler(*arguments)

    monkeypatch.setattr(sampling.Sampler, "run", limited)


def test_a_tour_that_runs_out_of_time_says_how_far_it_got(mc_check, monkeypatch):
    stop_after(monkeypatch, 60)
    code, text = mc_check(GRID, "-p N=12 --engine python --cross-check all --time 600", "text")
    found = re.search(r"(\d+) of at least \d+ transitions; then a limit was reached", text)
    assert code == 0
    assert 20 <= int(found[1]) < 60


def test_a_tour_that_runs_out_of_time_still_looks_up_its_states(mc_check, monkeypatch):
    stop_after(monkeypatch, 60)
    forget_states(monkeypatch)
    assert mc_check(GRID, "-p N=12 --engine python --cross-check all --time 600")[0] == 20


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("fairness", "violated"),
    [
        ("strong", {"stays_on", "can_restart"}),
        ("weak", {"ends", "answers", "settles", "stays_on", "can_restart"}),
    ],
)
def test_liveness_is_decided_again(mc, write, tmp_path, fairness, violated):
    spec, saved = write("s.py", TOGGLE.replace("FAIRNESS", repr(fairness))), tmp_path / "out"
    printed = mc("check --keep-going --engine python --report json", spec, "-o", saved).out
    summary = json.loads(saved.read_text(encoding="utf-8"))["cross_check"]
    assert (sorted(summary["liveness"]), summary["disagreement"]) == (sorted(LIVENESS), None)
    assert {claim for claim in LIVENESS if claim in printed} == violated


@pytest.mark.thorough
def test_a_tour_up_to_symmetry_says_how_to_decide_liveness_again(mc_check):
    code, text = mc_check(SYMMETRIC, "", "text")
    assert code == 0
    assert "up to symmetry liveness not decided again: joins (use --cross-check all)" in text
    code, text = mc_check(SYMMETRIC, "--cross-check all", "text")
    assert f"all {1 + 7 * 2**6} transitions liveness decided again: joins" in text


def test_fairness_is_read_from_the_decorators(mc_check):
    source = TOGGLE.replace("FAIRNESS", '"weak" if DIFFERS else "strong"')
    code, summary = mc_check(source, "--property ends --engine python")
    assert (code, summary["disagreement"]["subject"]) == (20, "ends")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("claim", LIVENESS)
def test_the_opposite_liveness_verdict_is_contradicted(mc_check, monkeypatch, claim):
    def flipped(selected, violated, unhit, liveness):
        return Verdicts(selected, violated, unhit, {claim: not liveness[claim]})

    monkeypatch.setattr(cross_check, "Verdicts", flipped)
    _, summary = mc_check(TOGGLE.replace("FAIRNESS", '"strong"'), "--keep-going --engine python")
    assert summary["disagreement"]["subject"] == claim


@pytest.mark.thorough
@pytest.mark.parametrize(("option", "code"), [("", 0), ("--cross-check all", 20)])
def test_liveness_of_a_large_model_is_decided_again_on_request(mc_check, option, code):
    source = GRID.replace('fair="weak"', 'fair=None if DIFFERS else "weak"', 1) + (
        "\n    @temporal\n    def arrives(self):\n        return eventually(lambda: self.x == N)\n"
    )
    assert mc_check(source, f"-p N=12 --engine python {option}")[0] == code
