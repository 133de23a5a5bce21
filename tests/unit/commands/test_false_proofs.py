"""What `mc prove` must not prove: each of these was once said to be proved."""

from __future__ import annotations

from ctypes import ArgumentError
from pathlib import Path

import pytest

from modelcheck.commands.common.rejected_spec import RejectedSpec
from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.ir.claims import ClaimKind
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.verdict import Holds, Inconclusive, Reason, Violated
from modelcheck.source.exit_codes import ExitCode
from modelcheck.symbolic.induction.k_induction import Goal, Proof, ProofContext, prove
from modelcheck.symbolic.smt.cancellation import CancelledError

pytestmark = pytest.mark.slow

_AS_CTYPES_SAYS_IT = "argument 1: KeyboardInterrupt: "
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


def proved(spec: str, for_all: tuple[str, ...] = ()) -> dict[str, object]:
    """Give the verdict on each claim."""
    (found,) = prove_all(ProveRequest(spec, for_all=for_all))
    assert not isinstance(found, RejectedSpec), found.error
    assert isinstance(found, Outcome)
    return {each.name: each.verdict for each in found.result.properties}


def written(folder: Path, text: str) -> str:
    path = folder / "spec.py"
    path.write_text(text, encoding="utf-8")
    return str(path)


def test_a_false_assumption_of_a_variant_proves_nothing() -> None:
    verdicts = proved(f"{ALL_N / 'bracha.py'}::ThreeProcesses")
    assert not isinstance(verdicts["totality_when_quiet"], Holds)
    assert not isinstance(verdicts["validity_when_quiet"], Holds)


def test_a_start_that_raises_is_an_evaluation_error(tmp_path: Path) -> None:
    spec = written(tmp_path, STARTS.format(guard="10 // self.x >= 0"))
    for for_all in ((), ("M",)):
        verdict = proved(spec, for_all)[ClaimKind.EVALUATION.value]
        assert isinstance(verdict, Violated)
        assert "ZeroDivisionError" in str(verdict.trace.steps[0].error)


def test_a_spec_without_a_start_is_an_evaluation_error(tmp_path: Path) -> None:
    spec = written(tmp_path, STARTS.format(guard="self.x > M"))
    verdict = proved(spec)[ClaimKind.EVALUATION.value]
    assert isinstance(verdict, Violated)
    assert "no initial state" in str(verdict.trace.steps[0].error)


def test_a_start_that_never_gets_to_its_fields_starts_nothing(tmp_path: Path) -> None:
    # Fields without a value were a bug of the checker here.
    text = STARTS.replace("self.x = oneof(range(0, M + 1))", "require(1 > 2)\n        self.x = 0")
    verdicts = proved(written(tmp_path, text.format(guard="True")))
    assert isinstance(verdicts[ClaimKind.EVALUATION.value], Violated)
    assert verdicts["small"] == Inconclusive(Reason.EVALUATION)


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
def test_that_every_size_starts_is_to_be_proved(
    tmp_path: Path, guard: str, *, always: bool
) -> None:
    # With `M < 6`, everything was said to be proved for every M: of M = 6 nothing starts.
    spec = written(tmp_path, STARTS.format(guard=guard))
    verdicts = proved(spec, ("M",))
    if always:
        assert all(isinstance(each, Holds) for each in verdicts.values())
        return
    assert verdicts["small"] == Inconclusive(Reason.EVALUATION)
    broken = verdicts[ClaimKind.EVALUATION.value]
    assert isinstance(broken, Violated)
    assert "no initial state" in str(broken.trace.steps[0].error)


def test_of_sizes_without_a_start_nothing_is_proved_when_one_claim_is_asked_for(
    tmp_path: Path,
) -> None:
    spec = written(tmp_path, STARTS.format(guard="M < 6"))
    (found,) = prove_all(ProveRequest(spec, for_all=("M",), properties=("small",)))
    assert isinstance(found, Outcome)
    assert found.exit_code == ExitCode.EVALUATION
    (claim,) = (each for each in found.result.proofs if each.name == "evaluation")
    assert claim.values == (("M", 6),)


def test_a_claim_that_raises_in_some_state_is_an_evaluation_error(tmp_path: Path) -> None:
    text = STARTS.format(guard="True").replace("self.x <= M", "8 // (self.x - 2) < 9")
    for for_all in ((), ("M",)):
        verdicts = proved(written(tmp_path, text), for_all)
        assert verdicts["small"] == Inconclusive(Reason.EVALUATION)
        broken = verdicts[ClaimKind.EVALUATION.value]
        assert isinstance(broken, Violated)
        assert broken.raiser == "small"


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


def test_no_lemma_is_asked_for_where_a_run_breaks_the_claim(tmp_path: Path) -> None:
    # The run has more steps than the induction, so z3 finds none.
    (found,) = prove_all(ProveRequest(written(tmp_path, RING), k=2))
    assert isinstance(found, Outcome)
    verdicts = {each.name: each.verdict for each in found.result.properties}
    broken = verdicts["never_at_seven"]
    assert isinstance(broken, Violated)
    assert broken.trace.depth == 7
    assert verdicts["together"] == Inconclusive(Reason.INDUCTION)
    obstacles = {each.name: each.obstacle for each in found.result.proofs}
    assert obstacles["together"] is not None
    assert obstacles["together"].is_reachable is False
    assert found.exit_code == ExitCode.SAFETY


def test_what_is_in_the_way_of_evaluation_is_the_step_that_raises(tmp_path: Path) -> None:
    (found,) = prove_all(ProveRequest(written(tmp_path, RING), k=1, properties=("evaluation",)))
    assert isinstance(found, Outcome)
    (claim,) = found.result.proofs
    assert claim.obstacle is not None
    before, step = claim.obstacle.trace.steps
    assert step.action == "divide"
    assert "ZeroDivisionError" in str(step.error)
    assert before.state is not None
    token, other = before.state
    assert isinstance(token, int)
    assert other == token + 1


def test_without_time_for_formulas_the_explorer_finds_the_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def late(*_: object) -> None:
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr("modelcheck.commands.proofs.prove.encode_spec", late)
    verdicts = proved(written(tmp_path, RING))
    assert isinstance(verdicts["never_at_seven"], Violated)
    assert verdicts["together"] == Inconclusive(Reason.TIME)


def test_a_certificate_that_there_is_no_time_for_is_not_passed_over(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def late(*_: object) -> None:
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr("modelcheck.commands.proofs.prove.build_certificate", late)
    spec = written(tmp_path, STARTS.format(guard="True"))
    (found,) = prove_all(ProveRequest(spec, certified=True))
    assert isinstance(found, Outcome)
    assert found.result.note is not None
    assert found.exit_code == ExitCode.INCONCLUSIVE


def test_an_assumption_is_needed_where_only_runs_that_leave_bounds_break_a_claim(
    tmp_path: Path,
) -> None:
    text = STARTS.format(guard=True).replace("oneof(range(0, M + 1))", "0").replace(">= 2", ">= 0")
    (found,) = prove_all(ProveRequest(written(tmp_path, text), for_all=("M",)))
    assert isinstance(found, Outcome)
    (needed,) = next(each.needs for each in found.result.proofs if each.name == "small")
    assert (needed.is_needed, needed.shown_by) == (True, None)


def test_a_longer_run_shows_a_need_where_shorter_ones_leave_bounds(tmp_path: Path) -> None:
    text = (
        STARTS.format(guard=True)
        .replace("oneof(range(0, M + 1))", "2")
        .replace("M >= 2", "M // 5 >= 1")
    )
    text = text.replace("self.x > 1", "self.x < M").replace("self.x -= 1", "self.x += 1")
    text = text.replace("self.x <= M", "self.x <= M and (M >= 5 or self.x < 4)")
    (found,) = prove_all(ProveRequest(written(tmp_path, text), for_all=("M",)))
    assert isinstance(found, Outcome)
    (needed,) = next(each.needs for each in found.result.proofs if each.name == "small")
    assert needed.shown_by is not None


def test_ctrl_c_as_z3_is_called_ends_a_proof_with_what_is_known(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    asked: list[str] = []

    def interrupted(theory: ProofContext, goal: Goal, k: int) -> Proof:
        asked.append(goal.name)
        if len(asked) > 1:
            raise ArgumentError(_AS_CTYPES_SAYS_IT)
        return prove(theory, goal, k)

    monkeypatch.setattr("modelcheck.commands.proofs.prove.prove", interrupted)
    verdicts = proved(str(ALL_N / "majority_vote.py"))
    assert isinstance(verdicts[asked[0]], Holds)
    assert Inconclusive(Reason.INTERRUPTED) in verdicts.values()


def test_ctrl_c_as_z3_is_called_is_ctrl_c_wherever_proofs_begin(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def interrupted(*_: object) -> None:
        raise ArgumentError(_AS_CTYPES_SAYS_IT)

    monkeypatch.setattr("modelcheck.commands.proofs.prove.encode_spec", interrupted)
    with pytest.raises(KeyboardInterrupt):
        proved(str(ALL_N / "majority_vote.py"))
