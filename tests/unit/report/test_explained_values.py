"""Explanations show the user's values, the false guards of a lasso, and an unfair `oneof`."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.explorer.stepper import load_stepper
from modelcheck.report.explanations.violations import explain_violation
from modelcheck.results.verdict import PropertyResult, Violated


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


VALUES = """
from modelcheck.lang import *


class S(Spec):
    s: set[int] = {7, 8}
    t: set[int] = {7}
    n: int | None = 4
    w: str = "ab"
    xs: list[int] = [0, 2]
    d: dict[str, int] = {"v": 1, "w": 2}

    @action
    def go(self):
        pass
"""

EXPLANATIONS = {
    "not self.s & self.t": "this is true: self.s & self.t {7}",
    "not self.n": "this is true: self.n 4",
    "not self.w": 'this is true: self.w "ab"',
    "not len(self.s)": "this is true: len(self.s) 2",
    "len(self.s) > 2": "this is false: len(self.s) > 2 2 > 2",
    "self.s.isdisjoint(self.t)": "this is false: self.s.isdisjoint(self.t) {7, 8}, {7}",
    "not any(self.xs)": "this is true: self.xs[1] 2",
    "not any(self.t)": "this is true: self.t (an element) 7",
    "all([x > 0 for x in self.xs])": "for x = 0, this is false: x > 0 0 > 0",
    "all(x < 2 for x in self.d.values())": 'for x = 2, its key = "w", this is false: x < 2 2 < 2',
    "all(map(abs, self.xs))": "for element = 0, this is false: abs 0",
    "not all(self.d.values())": (
        'this is true, element by element: all(self.d.values()) self.d["v"] 1 self.d["w"] 2'
    ),
}


def test_an_explanation_has_the_values_that_python_gives() -> None:
    claims = (
        f"    @invariant\n    def c{number}(self):\n        return {each}\n"
        for number, each in enumerate(EXPLANATIONS)
    )
    Path("spec.py").write_text(VALUES + "".join(claims), encoding="utf-8")
    stepper = load_stepper("spec.py")
    module, sources = stepper.module, stepper.spec.loaded.sources
    results = (
        PropertyResult(x.name, x.kind, Violated(stepper.start.trace, ())) for x in module.claims
    )
    texts = (" ".join(explain_violation(module, sources, each, 200)) for each in results)
    assert [" ".join(each.split()) for each in texts] == [*EXPLANATIONS.values()]


LIVENESS = """
from modelcheck.lang import *


class S(Spec):
    phase: int = 0
    staged: bool = False
    done: bool = False

    @action(fair="weak")
    def work(self):
        BODY

    @action
    def unfair(self):
        require(self.phase == 7)

    @final
    def over(self):
        return True

    @temporal
    def ends(self):
        return eventually(lambda: self.done)
"""


def printed(capsys: pytest.CaptureFixture[str], spec: str, *words: str) -> str:
    Path("spec.py").write_text(spec, encoding="utf-8")
    run([*words, "spec.py"])
    return " ".join(capsys.readouterr().out.split())


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", [("check", "--engine", "python"), ("why",)])
def test_a_lasso_that_stutters_shows_the_false_guards_of_fair_actions(
    capsys: pytest.CaptureFixture[str], command: tuple[str, ...]
) -> None:
    spec = LIVENESS.replace("BODY", "require(not self.staged); self.staged = True")
    shown = printed(capsys, spec, *command)
    assert "blocked work() spec.py:12 require(not self.staged) self.staged is true" in shown
    assert "unfair()" not in shown


@pytest.mark.thorough
@pytest.mark.parametrize("fairness", ['fair="weak"', ""])
def test_needs_fairness_names_the_branch_that_a_cycle_avoids(
    capsys: pytest.CaptureFixture[str], fairness: str
) -> None:
    spec = LIVENESS.replace('fair="weak"', fairness).replace(
        "BODY", "self.phase = 1 - self.phase; self.done = oneof((False, True))"
    )
    shown = printed(capsys, spec, "check", "--engine", "python", "--needs-fairness")
    assert "avoids the branch True of a `oneof` in work (spec.py:11)" in shown


def test_needs_fairness_blames_no_branch_of_a_cycle_without_choices(
    capsys: pytest.CaptureFixture[str],
) -> None:
    spec = LIVENESS.replace("BODY", "self.phase = 1 - self.phase")
    shown = printed(capsys, spec, "check", "--engine", "python", "--needs-fairness")
    assert "no fairness condition on actions would make the claim hold" in shown
