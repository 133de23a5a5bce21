"""Soundness regression tests: claims that `mc prove` must not prove."""

from __future__ import annotations

from ctypes import ArgumentError
from pathlib import Path

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import CancelledError
from modelcheck.proofs.one_size.induction.k_induction import (
    Goal,
    ProofContext,
    ProofResult,
    prove_by_induction,
)
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Violated
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.exit_codes import ExitCode

_CTYPES_INTERRUPT_MESSAGE = "argument 1: KeyboardInterrupt: "
ALL_N = Path(__file__).parents[3] / "specs" / "all_n"

STARTS = """\
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, action, assume, init, invariant, oneof, require

M: Final[int] = 4


class Halves(Spec):
    x: Annotated[int, Interval(ge=0, le=M)]

    @init
    def start(self) -> None:
        self.x = oneof(range(0, M + 1))
        require({guard})

    @action
    def go(self) -> None:
        require(self.x > 1)
        self.x -= 1

    @assume
    def some(self) -> bool:
        return M >= 2

    @invariant
    def small(self) -> bool:
        return self.x <= M
"""


def prove_verdicts(spec: str, for_all: tuple[str, ...] = ()) -> dict[str, object]:
    """Return the verdict of each claim."""
    (outcome,) = prove_all(ProveRequest(spec, for_all=for_all))
    assert not isinstance(outcome, RejectedSpec), outcome.error
    assert isinstance(outcome, Outcome)
    return {each.name: each.verdict for each in outcome.result.properties}


@pytest.mark.thorough
def test_a_false_assumption_of_a_variant_proves_nothing() -> None:
    verdicts = prove_verdicts(f"{ALL_N / 'bracha.py'}::ThreeProcesses")
    assert not isinstance(verdicts["totality_when_quiet"], Holds)
    assert not isinstance(verdicts["validity_when_quiet"], Holds)


@pytest.mark.thorough
def test_an_init_that_raises_is_an_evaluation_error(write) -> None:
    spec = str(write("spec.py", STARTS.format(guard="10 // self.x >= 0")))
    for for_all in ((), ("M",)):
        verdict = prove_verdicts(spec, for_all)[ClaimKind.EVALUATION.value]
        assert isinstance(verdict, Violated)
        assert "ZeroDivisionError" in str(verdict.trace.steps[0].error)


def test_a_spec_without_an_initial_state_is_an_evaluation_error(write) -> None:
    spec = str(write("spec.py", STARTS.format(guard="self.x > M")))
    verdict = prove_verdicts(spec)[ClaimKind.EVALUATION.value]
    assert isinstance(verdict, Violated)
    assert "no initial state" in str(verdict.trace.steps[0].error)


def test_an_init_that_is_disabled_before_it_sets_its_fields_is_an_evaluation_error(
    write,
) -> None:
    # The unset fields must not cause an internal error.
    text = STARTS.replace("self.x = oneof(range(0, M + 1))", "require(1 > 2)\n        self.x = 0")
    verdicts = prove_verdicts(str(write("spec.py", text.format(guard="True"))))
    assert isinstance(verdicts[ClaimKind.EVALUATION.value], Violated)
    assert verdicts["small"] == Inconclusive(Reason.EVALUATION)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("guard", "always"),
    [
        ("True", True),
        ("self.x == M", True),
        ("self.x > M - 2 and self.x != M", True),
        ("self.x != 0 or M != 5", True),
        ("M < 6", False),
        ("self.x + 3 < 10 - M", False),
        ("self.x == 7 - M", False),
        ("self.x > M", False),
        ("self.x != 0 and M != 5", False),
    ],
)
def test_every_size_must_be_proved_to_have_an_initial_state(
    write, guard: str, *, always: bool
) -> None:
    # With the guard `M < 6`, M = 6 has no initial state, so nothing may be proved for all M.
    spec = str(write("spec.py", STARTS.format(guard=guard)))
    verdicts = prove_verdicts(spec, ("M",))
    if always:
        assert all(isinstance(each, Holds) for each in verdicts.values())
        return
    assert verdicts["small"] == Inconclusive(Reason.EVALUATION)
    violation = verdicts[ClaimKind.EVALUATION.value]
    assert isinstance(violation, Violated)
    assert "no initial state" in str(violation.trace.steps[0].error)


def test_a_size_without_an_initial_state_is_detected_when_one_claim_is_selected(
    write,
) -> None:
    spec = str(write("spec.py", STARTS.format(guard="M < 6")))
    (outcome,) = prove_all(ProveRequest(spec, for_all=("M",), properties=("small",)))
    assert isinstance(outcome, Outcome)
    assert outcome.exit_code == ExitCode.EVALUATION
    (claim,) = (each for each in outcome.result.proofs if each.name == "evaluation")
    assert claim.values == (("M", 6),)


@pytest.mark.thorough
def test_a_claim_that_raises_in_some_state_is_an_evaluation_error(write) -> None:
    text = STARTS.format(guard="True").replace("self.x <= M", "8 // (self.x - 2) < 9")
    for for_all in ((), ("M",)):
        verdicts = prove_verdicts(str(write("spec.py", text)), for_all)
        assert verdicts["small"] == Inconclusive(Reason.EVALUATION)
        violation = verdicts[ClaimKind.EVALUATION.value]
        assert isinstance(violation, Violated)
        assert violation.raising_claim == "small"


RING = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant


class Ring(Spec):
    token: Annotated[int, Interval(ge=0, le=9)]
    other: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.token = 0
        self.other = 0

    @action
    def pass_on(self) -> None:
        self.token = (self.token + 1) % 10
        self.other = (self.other + 1) % 10

    @action
    def divide(self) -> None:
        self.token = self.token + 0 // (1 + self.token - self.other)

    @invariant
    def never_at_seven(self) -> bool:
        return self.token != 7

    @invariant
    def together(self) -> bool:
        return self.token != 0 or self.other != 5
"""


@pytest.mark.thorough
def test_a_claim_with_a_counterexample_is_violated_instead_of_non_inductive(write) -> None:
    # The counterexample is longer than k, so z3 does not find it.
    (outcome,) = prove_all(ProveRequest(str(write("spec.py", RING)), k=2))
    assert isinstance(outcome, Outcome)
    verdicts = {each.name: each.verdict for each in outcome.result.properties}
    violation = verdicts["never_at_seven"]
    assert isinstance(violation, Violated)
    assert violation.trace.depth == 7
    assert verdicts["together"] == Inconclusive(Reason.INDUCTION)
    obstacles = {each.name: each.counterexample_to_induction for each in outcome.result.proofs}
    assert obstacles["together"] is not None
    assert obstacles["together"].is_reachable is False
    assert outcome.exit_code == ExitCode.SAFETY


def test_the_counterexample_to_induction_of_evaluation_is_the_step_that_raises(
    write,
) -> None:
    (outcome,) = prove_all(
        ProveRequest(str(write("spec.py", RING)), k=1, properties=("evaluation",))
    )
    assert isinstance(outcome, Outcome)
    (claim,) = outcome.result.proofs
    assert claim.counterexample_to_induction is not None
    before, step = claim.counterexample_to_induction.trace.steps
    assert step.action == "divide"
    assert "ZeroDivisionError" in str(step.error)
    assert before.state is not None
    token, other = before.state
    assert isinstance(token, int)
    assert other == token + 1


def test_the_explicit_search_finds_a_counterexample_if_encoding_times_out(
    write, monkeypatch: pytest.MonkeyPatch
) -> None:
    def time_out(*_: object) -> None:
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr("modelcheck.commands.prove.fixed_size.encode_spec", time_out)
    verdicts = prove_verdicts(str(write("spec.py", RING)))
    assert isinstance(verdicts["never_at_seven"], Violated)
    assert verdicts["together"] == Inconclusive(Reason.TIME)


def test_a_certificate_that_times_out_makes_the_result_inconclusive(
    write, monkeypatch: pytest.MonkeyPatch
) -> None:
    def time_out(*_: object) -> None:
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr("modelcheck.commands.prove.fixed_size.build_certificate", time_out)
    spec = str(write("spec.py", STARTS.format(guard="True")))
    (outcome,) = prove_all(ProveRequest(spec, wants_certificate=True))
    assert isinstance(outcome, Outcome)
    assert outcome.result.note is not None
    assert outcome.exit_code == ExitCode.INCONCLUSIVE


@pytest.mark.thorough
def test_an_assumption_is_needed_even_if_only_out_of_bounds_traces_violate_the_claim(
    write,
) -> None:
    text = STARTS.format(guard=True).replace("oneof(range(0, M + 1))", "0").replace(">= 2", ">= 0")
    (outcome,) = prove_all(ProveRequest(str(write("spec.py", text)), for_all=("M",)))
    assert isinstance(outcome, Outcome)
    (needed,) = next(
        each.assumption_necessity for each in outcome.result.proofs if each.name == "small"
    )
    assert (needed.is_needed, needed.counterexample) == (True, None)


@pytest.mark.thorough
def test_a_longer_trace_shows_the_need_for_an_assumption_if_shorter_ones_go_out_of_bounds(
    write,
) -> None:
    text = (
        STARTS.format(guard=True)
        .replace("oneof(range(0, M + 1))", "2")
        .replace("M >= 2", "M // 5 >= 1")
    )
    text = text.replace("self.x > 1", "self.x < M").replace("self.x -= 1", "self.x += 1")
    text = text.replace("self.x <= M", "self.x <= M and (M >= 5 or self.x < 4)")
    (outcome,) = prove_all(ProveRequest(str(write("spec.py", text)), for_all=("M",)))
    assert isinstance(outcome, Outcome)
    (needed,) = next(
        each.assumption_necessity for each in outcome.result.proofs if each.name == "small"
    )
    assert needed.counterexample is not None


@pytest.mark.thorough
def test_ctrl_c_in_a_z3_call_ends_a_proof_with_partial_results(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    goal_names: list[str] = []

    def interrupted(theory: ProofContext, goal: Goal, k: int) -> ProofResult:
        goal_names.append(goal.name)
        if len(goal_names) > 1:
            raise ArgumentError(_CTYPES_INTERRUPT_MESSAGE)
        return prove_by_induction(theory, goal, k)

    monkeypatch.setattr("modelcheck.commands.prove.fixed_size.prove_by_induction", interrupted)
    verdicts = prove_verdicts(str(ALL_N / "majority_vote.py"))
    assert isinstance(verdicts[goal_names[0]], Holds)
    assert Inconclusive(Reason.INTERRUPTED) in verdicts.values()


@pytest.mark.thorough
def test_ctrl_c_in_a_z3_call_during_encoding_leaves_the_claims_interrupted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def interrupted(*_: object) -> None:
        raise ArgumentError(_CTYPES_INTERRUPT_MESSAGE)

    monkeypatch.setattr("modelcheck.commands.prove.fixed_size.encode_spec", interrupted)
    (outcome,) = prove_all(ProveRequest(str(ALL_N / "majority_vote.py")))
    assert outcome.result.stopped is Reason.INTERRUPTED
    assert {x.verdict for x in outcome.result.properties} == {Inconclusive(Reason.INTERRUPTED)}


@pytest.mark.thorough
def test_a_variant_is_proved_with_its_own_parameters(write) -> None:
    text = STARTS.format(guard=True).replace("require\n", "require, variant\n")
    text = text.replace("= 4\n", "= 4\nSPARE: Final[int] = 0\nTOP: Final[int] = M + SPARE\n")
    text = text.replace("le=M", "le=TOP").replace("M + 1", "TOP + 1")
    text += '\n@variant(breaks="small", parameters={"SPARE": 1})\nclass More(Halves): ...\n'
    spec = f"{write('spec.py', text)}::More"
    (outcome,) = prove_all(ProveRequest(spec, for_all=("M",), cross_check=0))
    assert isinstance(outcome, Outcome)
    assert [claim.name for claim, _ in outcome.result.violations] == ["small"]
