"""The search records a witness for each branch, and the cross-check compares it."""

from __future__ import annotations

import json
from pathlib import Path
from textwrap import indent

import pytest
from support.documents.json_schema import schema_errors

from modelcheck.cli.main import run
from modelcheck.crosscheck import sampling
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.spec_loading import prepare_single_spec

SPEC = """
from modelcheck.lang import *

DIFFERS = "__live__" in globals()  # only in the module of the live instance
N = 30
RARE = 2204

class S(Spec):
    sent: int = 0
    acked: int = 0
    mark: int = 0

    @action
    def send(self):
        require(self.sent < N)
        self.sent += 1

    @action
    def ack(self):
        require(self.acked < self.sent)
        self.acked += 1

    def is_rare(self) -> bool:
        return 100 * self.sent + self.acked == RARE

    @final
    def over(self):
        return True

{members}
"""
UNCOMPILED = """
@invariant
def uncompiled(self):
    return eval("True")
"""
PRESUMING = """
@invariant
def presumes(self):
    return f"mark{self.mark}" != "none"
"""
ACCELERATED = """
@invariant
def sees_an_order(self):
    return list({self.mark, 7})[0] >= 0
"""
TIERS = pytest.mark.parametrize(
    "tier",
    ["", pytest.param(PRESUMING, marks=pytest.mark.thorough), ACCELERATED, UNCOMPILED],
    ids=["native", "presumed", "accelerated", "python"],
)

FAULTS = {
    "if": "if self.is_rare():\n    self.mark += DIFFERS",
    "else": "if not self.is_rare():\n    pass\nelse:\n    self.mark += DIFFERS",
    "conditional": "self.mark += int(DIFFERS) if self.is_rare() else 0",
    "and": "self.mark += int(self.is_rare() and DIFFERS)",
    "or": "self.mark += 1 - int(not self.is_rare() or not DIFFERS)",
    "loop": "for _ in range(int(self.is_rare())):\n    self.mark += DIFFERS",
    "one binding": "if self.is_rare() and k == 5:\n    self.mark += DIFFERS",
    "lost step": "if self.is_rare():\n    require(DIFFERS)",
    "second guard": "require(self.is_rare())\nrequire(DIFFERS)",
    "lost in a guard": "require(self.is_rare() and DIFFERS)",
}
TWO_LOCATIONS = """
def note(self, amount: int):
    if self.is_rare():
        self.mark += amount

def pause(self) -> Steps:
    yield "wait"

@process
def worker(self) -> Steps:
    yield from self.pause()
    self.note(0)
    yield from self.pause()
    self.note(int(DIFFERS))
"""
DELAYED = """
@process
def worker(self) -> Steps:
    yield "look"
    count = 3 if self.is_rare() else 0
    yield "first"
    yield "second"
    yield "third"
    self.mark = count * DIFFERS
"""


@pytest.fixture
def write_spec(write):
    def fill_in(members):
        write("s.py", SPEC.format(members=indent(members, "    ")))

    return fill_in


def action(body):
    return "@action\ndef poke(self, k: int):\n" + indent(
        f"require(k in range(8))\n{body}\n", "    "
    )


@pytest.fixture
def mc_check(tmp_path, monkeypatch, mc, write_spec, request):
    request.getfixturevalue("without_order_presumption")
    monkeypatch.chdir(tmp_path)

    def call(members, options=""):
        write_spec(members)
        done = mc(f"check s.py --report json -o out {options}")
        report = json.loads(Path("out").read_text(encoding="utf-8"))
        assert schema_errors(report) == []
        assert (report["engine"] == "python") == (UNCOMPILED in members)
        assert ("order may matter" in done.err) == (ACCELERATED in members)
        return done.code, report["cross_check"]

    return call


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize("fault", FAULTS)
def test_a_difference_behind_a_rare_branch_is_found(mc_check, fault, tier):
    code, summary = mc_check(action(FAULTS[fault]) + tier)
    assert code == 20
    assert summary["disagreement"]["steps"][-1].startswith("poke(")


@pytest.mark.mostly_thorough
@TIERS
def test_the_other_walks_miss_such_a_difference(mc_check, monkeypatch, tier):
    monkeypatch.setattr(sampling.Sampler, "_follow_witnesses", lambda *_: [])
    code, summary = mc_check(action(FAULTS["if"]) + tier)
    assert code == 0
    assert summary["branches"]["compared"] == summary["branches"]["taken"] - 1


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize("members", [TWO_LOCATIONS, DELAYED], ids=["second location", "delayed"])
def test_a_difference_in_a_process_is_found(mc_check, members, tier):
    code, summary = mc_check(members + tier)
    assert (code, summary["disagreement"]["subject"]) == (20, "mark")


@pytest.mark.thorough
@TIERS
def test_the_report_counts_the_branches_that_transitions_take(mc_check, tier):
    # One for each of the three actions, and two for `is_rare`; `self.mark` is never 1.
    body = "if self.is_rare():\n    if self.mark == 1:\n        self.mark = 0"
    members = action(body) + tier
    assert mc_check(members)[1]["branches"] == {"compared": 6, "taken": 6}
    run(["check", "s.py", "-o", "out"])
    assert "compared 6 of the 6 branches that ran\n" in Path("out").read_text(encoding="utf-8")


@pytest.mark.thorough
@TIERS
def test_a_difference_for_some_values_of_a_rare_branch_is_found(mc_check, tier):
    body = "if self.sent + self.acked == 70 and not self.is_rare():\n"
    body += "    self.mark += DIFFERS * min(1, self.acked)"
    assert mc_check(action(body) + tier, "-p N=120")[0] == 20


@pytest.mark.thorough
def test_a_witness_beyond_the_budget_is_reported_as_not_compared(mc_check):
    code, summary = mc_check(action(FAULTS["if"]), "--cross-check 1 -p RARE=2820")
    assert code == 0
    assert summary["branches"]["compared"] < summary["branches"]["taken"]
    run(["check", "s.py", "-o", "out", "--cross-check", "1", "-p", "RARE=2820"])
    assert "(raise --cross-check)" in Path("out").read_text(encoding="utf-8")


WIDE = """
bits: set[int] = set()

@action
def flip(self, k: int):
    require(k in range(13) and k not in self.bits)
    if sum(self.bits) == 40 and len(self.bits) == 6 and not self.is_rare():
        self.mark = 0
    elif k == 12 and len(self.bits) == 7 and 0 not in self.bits:
        self.mark = 0
    self.bits.add(k)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("workers", [1, 3])
def test_a_witness_is_the_first_state_that_takes_its_branch(
    tmp_path, monkeypatch, workers, write_spec
):
    monkeypatch.chdir(tmp_path)
    write_spec(WIDE)
    spec, searches = prepare_single_spec("s.py", [("N", "1")]), []
    explore(spec.program, Options(on_searched=searches.append), EngineOptions(workers=workers))
    tree = searches[0].visited.tree
    first_states = {}
    for state_id in range(tree.level_starts[-1]):
        for step in tree.branch_runs(tree.path_to(state_id)[-1]):
            for branch in step.branches:
                first_states.setdefault(branch, state_id)
    assert max(first_states.values()) > 5000  # in a level that the workers share
    assert {*tree.witnesses()} >= {*first_states.values()}
    assert {x for branches in tree.witnesses().values() for x in branches} == {*first_states}
