"""The cross-check compares as much on the accelerated path as on the others, and says how much."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors

from modelcheck.cli.main import run
from modelcheck.compiler.lowering.statements import assignments
from modelcheck.engines.python.tier.system import PythonTierSystem
from modelcheck.runner.cross_check.engine_views import CodeView, EngineView

GROUP = Path(__file__).parent / "specs/accelerated_group.py"
CASES = Path(__file__).parents[1] / "verdicts/cases"
ALL = ("--cross-check", "all")


@pytest.fixture
def check(capsys):
    def check(path, *options):
        code = run(["check", str(path), "--json", *options])
        report = json.loads(capsys.readouterr().out)
        assert schema_errors(report) == []
        return code, report

    return check


def group_with(members, folder, imports="from modelcheck import *"):
    path = folder / "group.py"
    path.write_text(f"{imports}\n{GROUP.read_text(encoding='utf-8')}\n{members}", encoding="utf-8")
    return path


@pytest.mark.thorough
def test_all_compares_every_transition_of_an_accelerated_spec_that_uses_is(check):
    code, report = check(GROUP, *ALL)
    tour = report["cross_check"]["transitions"]
    # `@init`, 15 ways to join for each pair of terms, and two ways to advance in each state.
    assert (tour["taken"], tour["complete"]) == (1 + 15 * 16 + 2 * 256, True)
    assert (code, report["engine"]) == (0, "native")


@pytest.mark.thorough
def test_the_sample_of_an_accelerated_spec_has_each_branch_and_some_stored_states(check):
    summary = check(GROUP)[1]["cross_check"]
    assert summary["branches"]["compared"] == summary["branches"]["taken"] > 0
    assert summary["stored_states"] > 0


@pytest.mark.thorough
@pytest.mark.parametrize("options", [(), ALL], ids=["default", "all"])
@pytest.mark.parametrize("case", ["tuple_assignment_in_try", "tuple_assignment_beside_is"])
def test_a_miscompiled_accelerator_is_refuted(case, options, check, monkeypatch):
    monkeypatch.setattr(assignments, "_observes_stores", lambda *_: False)
    assert check(CASES / f"{case}.py", "--cross-check", "off")[0] == 0
    code, report = check(CASES / f"{case}.py", *options)
    assert (code, report["cross_check"]["refuted"]) == (12, "never_refuses")


@pytest.mark.thorough
def test_a_step_that_only_the_accelerator_takes_is_shown(check, monkeypatch):
    successors = CodeView.successors
    monkeypatch.setattr(
        CodeView, "successors", lambda code, state: {*successors(code, state), ("advance", state)}
    )
    code, report = check(GROUP)
    found = report["cross_check"]["disagreement"]
    assert (code, found["checker"], found["python"]) == (20, "no change", "no such step")


@pytest.mark.thorough
def test_a_claim_with_happened_is_compared_on_the_steps_of_walks(check, monkeypatch, tmp_path):
    claim = "    @step_invariant\n    def moves(self): return happened(self.join) or self.head < 3"
    path = group_with(claim, tmp_path)
    assert check(path)[0] == 0
    monkeypatch.setattr(EngineView, "hits", lambda *_: {"moves": True})
    found = check(path)[1]["cross_check"]["disagreement"]
    assert found["subject"].startswith("moves after")
    assert found["steps"]


@pytest.mark.thorough
def test_a_step_constraint_of_an_accelerated_spec_raises_no_alarm(check, tmp_path):
    bound = "    @constraint\n    def bound(self): return self.head <= old(self).head + 1"
    code, report = check(group_with(bound, tmp_path), "--within", "bound", *ALL)
    assert (code, report["engine"]) == (0, "native")
    assert report["cross_check"]["transitions"]["complete"]


@pytest.mark.thorough
def test_a_field_that_is_not_compared_is_named(check, tmp_path, capsys):
    path = group_with("    fee: Decimal = Decimal(1)", tmp_path, "from decimal import Decimal")
    assert check(path, *ALL)[1]["cross_check"]["uncompared"] == ["fee"]
    run(["check", str(path)])
    assert "fields not compared: fee\n" in capsys.readouterr().out


@pytest.mark.thorough
def test_the_report_says_if_an_error_leaves_only_a_sample(tmp_path, capsys):
    path = group_with("    @action\n    def divide(self): self.head //= self.head", tmp_path)
    run(["check", str(path), "--keep-going", *ALL])
    assert "only a sample: `all` needs a complete search" in capsys.readouterr().out


def test_a_tour_chooses_each_of_several_equal_objects(check):
    tour = check(GROUP.with_name("equal_workers.py"))[1]["cross_check"]["transitions"]
    assert (tour["taken"], tour["complete"]) == (33, True)


UNOBSERVED_CHANGES = {
    "order of a Counter": """
    votes: Counter[int] = Counter({1: 1, 2: 1})
    @action
    def change(self):
        del self.votes[1]
        self.votes[1] = 1
        for voter in self.votes: assert voter > 0
""",
    "sharing of a tuple": """
    first: tuple[int, int] = (0, 0)
    second: tuple[int, int] = (0, 0)
    @action
    def change(self): self.second = self.first
    @action
    def copy(self):
        possible = self.first  # With this name in the source, the tier stores all sharing.
        self.second = (possible[0], possible[1])
""",
}
IDLE = """
    @action
    def idle(self): pass
    @step_invariant
    def is_idle(self): return happened(self.idle) or not happened(self.change)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("change", UNOBSERVED_CHANGES)
def test_happened_tells_apart_the_states_that_the_tier_does(change, check, tmp_path):
    imports = "from collections import Counter\nfrom modelcheck import *"
    path = group_with(UNOBSERVED_CHANGES[change] + IDLE, tmp_path, imports)
    assert check(path, "--engine", "python")[0] == 12
    assert check(path)[0] == 12


@pytest.mark.thorough
def test_the_initial_states_are_not_listed_again_for_each_stored_state(
    check, monkeypatch, tmp_path
):
    listings, initial_transitions = [], PythonTierSystem.initial_transitions

    def record(system):
        listings.append(system)
        return initial_transitions(system)

    monkeypatch.setattr(PythonTierSystem, "initial_transitions", record)
    members = "    seed: int = 0\n    def __init__(self): self.seed = oneof(range(50))"
    _, report = check(group_with(members, tmp_path), "--cross-check", "240")
    assert report["cross_check"]["stored_states"] >= 20
    assert len(listings) < 5


EQUAL_ARGUMENTS = """
from modelcheck import *
class Worker:
    def __init__(self): self.is_busy = False
class Pool(Spec):
    workers: list[Worker] = [Worker(), Worker()]
    @action
    def toggle(self, worker: Worker):
        require(worker in self.workers)
        worker.is_busy = not worker.is_busy
"""


@pytest.mark.thorough
def test_the_gate_says_if_it_could_not_compare_all_transitions(tmp_path, capfd):
    path = tmp_path / "pool.py"
    path.write_text(EQUAL_ARGUMENTS, encoding="utf-8")
    assert run(["gate", str(path), "--write", "--yes"]) == 0
    assert "cross-check" not in "".join(capfd.readouterr())
    assert run(["gate", str(path), *ALL]) == 0
    assert "9 transitions; the others cannot be replayed" in "".join(capfd.readouterr())
