"""The stores and saved traces of specs that are compiled with order sites."""

from __future__ import annotations

import io
import json
from pathlib import Path

import pytest
from support.sample_specs import replace_once

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check(capsys, *options: str) -> dict:
    capsys.readouterr()
    run(["check", "spec.py", "--json", *options])
    return json.loads(capsys.readouterr().out)


SCORES = """\
from modelcheck import Spec, Symmetric, action, invariant, oneof
class Player(Symmetric, size=3): ...
class Scores(Spec):
    scores: dict[Player, int] = {}
    best: int = 0
    @action
    def score(self, player: Player):
        self.scores[player] = oneof(range(2))
        self.best = self.scores[max(self.scores, key=lambda each: self.scores[each])]
    @invariant
    def is_best(self):
        return all(score <= self.best for score in self.scores.values())
"""
LEAVING = (
    SCORES
    + """\
    @action
    def leave(self):
        if self.scores:
            del self.scores[oneof(self.scores)]
    @invariant
    def is_held(self):
        return len(self.scores) < 2 or self.best in self.scores.values()
"""
)


def test_a_store_resumes_with_symmetry(capsys):
    Path("spec.py").write_text(SCORES)
    assert check(capsys, "--store", "store", "--max-depth", "1")["verdict"] == "inconclusive"
    report = check(capsys, "--store", "store")
    assert (report["verdict"], report["distinct"]) == ("holds", 10)  # multisets of up to 3 bits
    assert report["sharding"]["resumed"]["distinct"] > 0


FIRST_KEY = """\
from modelcheck import Spec, action, invariant, require
class FirstKey(Spec):
    table: dict[int, int] = {}
    first: int = 0
    @action
    def put(self, n: int):
        require(n in range(2))
        self.table[n] = 0
    @action
    def look(self):
        require(len(self.table) == 2)
        self.first = next(iter(self.table))
    @invariant
    def is_sorted(self):
        return self.first == 0
"""
"""The claim holds if keys are taken in ascending order, as compiled code first takes them."""


def test_a_store_gives_no_verdict_once_an_order_matters(capsys):
    Path("spec.py").write_text(FIRST_KEY)
    assert check(capsys, "--store", "store", "--max-depth", "1")["distinct"] > 0
    for _ in range(2):  # What the failed attempt leaves in the store must not pass either.
        assert run(["check", "spec.py", "--store", "store"]) == 20
        assert "may depend on an iteration order" in capsys.readouterr().err
    assert check(capsys)["verdict"] == "violated"


def test_the_gate_does_not_pass_a_model_with_a_store_once_an_order_matters():
    Path("spec.toml").write_text('holds = ["is_sorted"]\nstore = "store"\n')
    Path("spec.py").write_text(replace_once(FIRST_KEY, "table))", "table)) // 2"))
    assert run(["gate", "spec.py"]) == 0
    Path("spec.py").write_text(FIRST_KEY)
    assert run(["gate", "spec.py"]) == 20


REINSERTION = """\
from modelcheck import Spec, action, eventually, require, temporal
class Reinsertion(Spec):
    table: dict[int, int] = {}
    top: int = 0
    @action(fair="weak")
    def fill(self):
        require(len(self.table) == 0)
        for n in range(2):
            self.table[n] = 0
    @action(fair="weak")
    def drop(self):
        require(len(self.table) == 2)
        del self.table[0]
    @action(fair="weak")
    def put(self):
        require(len(self.table) == 1)
        self.table[0] = 0
        self.top = self.table[max(self.table, key=lambda n: self.table[n])]
    @temporal
    def rises(self):
        return eventually(lambda: self.top == 1)
"""
"""Its cycle returns to the same items, but at first in another order."""


@pytest.mark.parametrize("text", [LEAVING, REINSERTION], ids=["choices", "lasso"])
def test_a_saved_counterexample_is_replayed_explained_and_debugged(capsys, monkeypatch, text):
    Path("spec.py").write_text(text)
    report = check(capsys)
    assert (report["verdict"], report["engine"]) == ("violated", "native")
    Path("run.json").write_text(json.dumps(report))
    monkeypatch.setattr("sys.stdin", io.StringIO("c\n"))
    for command in ("replay spec.py run.json", "why run.json", "debug spec.py --trace run.json"):
        assert run(command.split()) == 0, capsys.readouterr()


def test_a_saved_lasso_is_not_explained_once_its_claim_holds(capsys):
    Path("spec.py").write_text(REINSERTION)
    Path("run.json").write_text(json.dumps(check(capsys)))
    Path("spec.py").write_text(replace_once(REINSERTION, "top == 1", "top == 0"))
    assert run(["why", "run.json"]) == 2
    assert "MC375" in capsys.readouterr().err
