"""`mc prove` on specs small enough to check by hand."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.outcome import Outcome
from modelcheck.results.proof import ClaimProof
from modelcheck.results.verdict import (
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Verdict,
    Violated,
)

COUNTER = """\
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, action, assume, constraint, init, invariant, old, oneof
from modelcheck.lang import require, step_invariant

N: Final[int] = 4


class Counter(Spec):
    x: Annotated[int, Interval(ge=0, le=9)]
    y: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.x = 0
        self.y = 0

    @action
    def go(self) -> None:
        {go}

{claims}
"""


def claim_source(name: str, condition: str, decorator: str = "invariant") -> str:
    return f"    @{decorator}\n    def {name}(self) -> bool:\n        return {condition}\n\n"


def prove_counter(
    folder: Path, go: str, claims: str, k: int = 3, properties: tuple[str, ...] = ()
) -> Outcome:
    path = folder / "spec.py"
    path.write_text(COUNTER.format(go=go, claims=claims), encoding="utf-8")
    (outcome,) = prove_all(ProveRequest(str(path), k=k, properties=properties))
    assert isinstance(outcome, Outcome), outcome
    return outcome


def verdict_of(outcome: Outcome, name: str) -> Verdict:
    return next(each.verdict for each in outcome.result.properties if each.name == name)


def proof_of(outcome: Outcome, name: str) -> ClaimProof:
    return next(each for each in outcome.result.proofs if each.name == name)


TWICE = "self.x, self.y = (self.x + 2) % 8, self.x % 2"


def test_an_inductive_claim_is_proved_with_k_1(tmp_path: Path) -> None:
    outcome = prove_counter(tmp_path, TWICE, claim_source("even", "self.x % 2 == 0"))
    assert isinstance(verdict_of(outcome, "even"), Holds)
    assert proof_of(outcome, "even").k == 1


LATER = "self.x = oneof((self.x, self.y))"
"""`y` never changes, so `x` stays 0 in reachable states but not where `y` is nonzero."""


@pytest.mark.thorough
def test_a_2_inductive_claim_is_not_proved_with_k_1(tmp_path: Path) -> None:
    go = "self.x, self.y = self.y, 0"
    low = claim_source("low", "self.x == 0")
    one = prove_counter(tmp_path, go, low, k=1)
    assert verdict_of(one, "low") == Inconclusive(Reason.INDUCTION)
    two = prove_counter(tmp_path, go, low, k=3)
    assert isinstance(verdict_of(two, "low"), Holds)
    assert proof_of(two, "low").k == 2


@pytest.mark.thorough
def test_a_counterexample_to_induction_is_one_unreachable_step(tmp_path: Path) -> None:
    outcome = prove_counter(tmp_path, LATER, claim_source("low", "self.x != 5"))
    assert verdict_of(outcome, "low") == Inconclusive(Reason.INDUCTION)
    obstacle = proof_of(outcome, "low").counterexample_to_induction
    assert obstacle is not None
    assert obstacle.is_reachable is False
    before, after = obstacle.trace.steps
    assert before.action is None
    assert before.state is not None
    assert before.state[1] == 5
    assert after.state is not None
    assert after.state[0] == 5


def test_a_lemma_that_excludes_the_counterexample_to_induction_proves_the_claim(
    tmp_path: Path,
) -> None:
    lemma = claim_source("nothing", "self.y == 0", "invariant(lemma=True)")
    outcome = prove_counter(tmp_path, LATER, claim_source("low", "self.x != 5") + lemma)
    assert outcome.exit_code == 0
    assert proof_of(outcome, "low").lemmas == ("nothing",)


@pytest.mark.thorough
def test_a_true_but_non_inductive_lemma_is_not_used(tmp_path: Path) -> None:
    lemma = claim_source("not_seven", "self.x != 7", "invariant(lemma=True)")
    outcome = prove_counter(tmp_path, LATER, claim_source("same", "self.y < 10") + lemma)
    assert isinstance(verdict_of(outcome, "same"), Holds)
    assert verdict_of(outcome, "not_seven") == Inconclusive(Reason.INDUCTION)
    assert "not_seven" not in proof_of(outcome, "same").lemmas
    assert outcome.exit_code == 20


def test_mutually_inductive_lemmas_are_proved_together(tmp_path: Path) -> None:
    lemmas = claim_source("first", "self.x == 0", "invariant(lemma=True)")
    lemmas += claim_source("second", "self.y == 0", "invariant(lemma=True)")
    go = "self.x, self.y = self.y, self.x"
    outcome = prove_counter(
        tmp_path, go, claim_source("both", "self.x + self.y == 0") + lemmas, k=1
    )
    assert outcome.exit_code == 0
    assert proof_of(outcome, "first").lemmas == ("second",)


def test_a_false_lemma_is_violated_and_not_used(tmp_path: Path) -> None:
    lemma = claim_source("few", "self.x < 3", "invariant(lemma=True)")
    go = "self.x = min(self.x + 1, 6)"
    outcome = prove_counter(tmp_path, go, claim_source("low", "self.x <= 6") + lemma)
    violation = verdict_of(outcome, "few")
    assert isinstance(violation, Violated)
    assert violation.trace.depth == 3
    assert isinstance(verdict_of(outcome, "low"), Holds)
    assert proof_of(outcome, "low").lemmas == ()
    assert outcome.exit_code == 12


@pytest.mark.thorough
def test_step_invariants_are_proved_and_refuted(tmp_path: Path) -> None:
    grows = claim_source("grows", "self.x >= old(self).x", "step_invariant")
    small = claim_source("small", "self.x <= old(self).x", "step_invariant")
    outcome = prove_counter(tmp_path, "self.x = min(self.x + 1, 6)", grows + small)
    assert isinstance(verdict_of(outcome, "grows"), Holds)
    violation = verdict_of(outcome, "small")
    assert isinstance(violation, Violated)
    assert violation.trace.depth == 1


def test_a_claim_with_a_counterexample_longer_than_k_is_violated(
    tmp_path: Path,
) -> None:
    outcome = prove_counter(
        tmp_path, "self.x = min(self.x + 1, 8)", claim_source("low", "self.x < 8"), k=1
    )
    violation = verdict_of(outcome, "low")
    assert isinstance(violation, Violated)
    assert violation.trace.depth == 8


@pytest.mark.thorough
def test_an_out_of_bounds_value_violates_evaluation(tmp_path: Path) -> None:
    outcome = prove_counter(tmp_path, "self.x += 1", claim_source("any", "True"))
    violation = verdict_of(outcome, "evaluation")
    assert isinstance(violation, Violated)
    assert violation.trace.depth == 10
    assert outcome.exit_code == 75


@pytest.mark.thorough
def test_induction_ignores_constraints(tmp_path: Path) -> None:
    constraint = claim_source("short", "self.x < 5", "constraint")
    outcome = prove_counter(
        tmp_path, "self.x = min(self.x + 1, 9)", claim_source("low", "self.x < 7") + constraint
    )
    assert isinstance(verdict_of(outcome, "low"), Inconclusive)
    true = prove_counter(
        tmp_path, "self.x = min(self.x + 1, 6)", claim_source("low", "self.x < 7") + constraint
    )
    assert isinstance(verdict_of(true, "low"), Holds)


def test_claims_are_inconclusive_without_an_initial_state(tmp_path: Path) -> None:
    text = COUNTER.format(go="self.x = 0", claims=claim_source("low", "self.x < 3"))
    path = tmp_path / "spec.py"
    path.write_text(
        text.replace("self.y = 0", "self.y = 0\n        require(self.x > 0)", 1), encoding="utf-8"
    )
    (outcome,) = prove_all(ProveRequest(str(path)))
    assert isinstance(outcome, Outcome)
    assert verdict_of(outcome, "low") == Inconclusive(Reason.EVALUATION)


@pytest.mark.thorough
def test_only_the_selected_property_is_reported(tmp_path: Path) -> None:
    claims = claim_source("low", "self.x <= 6") + claim_source("lower", "self.y == 0")
    outcome = prove_counter(tmp_path, "self.x = min(self.x + 1, 6)", claims, properties=("low",))
    assert [each.name for each in outcome.result.properties] == ["low"]
    assert [each.name for each in outcome.result.proofs] == ["low"]


@pytest.mark.thorough
def test_an_unselected_claim_is_still_used_as_a_lemma(tmp_path: Path) -> None:
    claims = claim_source("low", "self.x != 5") + claim_source("nothing", "self.y == 0")
    outcome = prove_counter(tmp_path, LATER, claims, properties=("low",))
    assert isinstance(verdict_of(outcome, "low"), Holds)


def test_a_zero_time_limit_proves_nothing(tmp_path: Path) -> None:
    path = tmp_path / "spec.py"
    path.write_text(
        COUNTER.format(go=TWICE, claims=claim_source("low", "self.x < 9")), encoding="utf-8"
    )
    (outcome,) = prove_all(ProveRequest(str(path), limits=Limits(seconds=0.0)))
    assert isinstance(outcome, Outcome)
    assert {each.verdict for each in outcome.result.properties} == {Inconclusive(Reason.TIME)}
    assert outcome.exit_code == 20


@pytest.mark.thorough
def test_ctrl_c_keeps_the_verdicts_so_far(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupted(*_: object) -> None:
        raise KeyboardInterrupt

    path = tmp_path / "spec.py"
    lemma = claim_source("nothing", "self.y == 0", "invariant(lemma=True)")
    text = COUNTER.format(go=LATER, claims=claim_source("low", "self.x != 5") + lemma)
    path.write_text(text, encoding="utf-8")
    monkeypatch.setattr("modelcheck.commands.prove.fixed_size.prove_by_induction", interrupted)
    (outcome,) = prove_all(ProveRequest(str(path)))
    assert isinstance(outcome, Outcome)
    assert isinstance(verdict_of(outcome, "nothing"), Holds)
    assert verdict_of(outcome, "low") == Inconclusive(Reason.INTERRUPTED)
    assert outcome.exit_code == 20
