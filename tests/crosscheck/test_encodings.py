"""A fault in an encoder withdraws the proofs and bounded checks that rest on it."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.commands.prove.command import prove_all
from modelcheck.crosscheck.instance import LiveInstance
from modelcheck.engines.options import EngineOptions
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.one_size.encoding import concrete_steps
from modelcheck.proofs.one_size.encoding.encoder import _Encoder
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt.integers import BitVectorEncoding, UnboundedIntEncoding
from modelcheck.proofs.smt.terms import conj, z3
from modelcheck.report.text.result_line import overall_result
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import CrossCheck, Holds, Limits, Reason, Violated
from modelcheck.runner.request import CheckRequest
from modelcheck.source.exit_codes import ExitCode

HEAD: Final = """\
from typing import Annotated
from annotated_types import Interval
from modelcheck import Spec, Symmetric, action, assume, final, invariant, oneof, require, subsets
"""
COUNTER: Final = """
N = 3
class Counter(Spec):
    count: Annotated[int, Interval(ge=0, le=N)] = 0
    @action
    def add(self) -> None:
        require(self.count < N)
        self.count += 1
    @assume
    def allowed(self) -> bool:
        return 1 <= N <= {most}
    @invariant
    def small(self) -> bool:
        return self.count <= {bound}
    @final
    def done(self) -> bool:
        return True
"""
TRUE_COUNTER: Final = COUNTER.format(most=99, bound="N")
ROOM: Final = """
class Process(Symmetric, size=3): ...
class Room(Spec):
    joined: set[Process] = set()
    met: set[Process] = set()
    @action
    def join(self, p: Process) -> None:
        self.joined.add(p)
    @action
    def meet(self) -> None:
        require(len(self.joined) >= 5)
        self.met = set(oneof(subsets(self.joined, min=1)))
    @invariant
    def claim(self) -> bool:
        return {claim}
"""
TRUE_ROOM: Final = ROOM.format(claim="self.met <= self.joined")
LATE: Final = """
class Late(Spec):
    count: Annotated[int, Interval(ge=0, le=3)] = 0
    rings: Annotated[int, Interval(ge=0, le=3)] = 0
    @action
    def add(self) -> None:
        self.count += 1
        require(self.count <= 3)
    @action(timeout=True)
    def ring(self) -> None:
        self.rings = self.count
    @invariant
    def only_at_the_end(self) -> bool:
        return self.rings in (0, 3)
"""


IDLE: Final = LATE.replace("(timeout=True)", "").replace("self.rings = self.count", "pass")
NATURAL: Final = """
class Natural(Spec):
    count: Annotated[int, Interval(ge=0, le=3)] = 0
    @action
    def put(self, n: Annotated[int, Interval(ge=0)]) -> None:
        require(n in range(self.count - 2, 3))
        self.count = n
    @invariant
    def natural(self) -> bool:
        return self.count >= 0
"""


def write_spec(folder: Path, text: str) -> str:
    (folder / "spec.py").write_text(HEAD + text, encoding="utf-8")
    return str(folder / "spec.py")


def prove(folder: Path, text: str, **options: Any) -> Outcome:
    (outcome,) = prove_all(ProveRequest(write_spec(folder, text), **options))
    assert isinstance(outcome, Outcome), outcome
    return outcome


def bmc(folder: Path, text: str, depth: int = 20, steps: int | None = None) -> Outcome:
    options = EngineOptions(cross_check=steps)
    request = CheckRequest(
        write_spec(folder, text), limits=Limits(depth=depth), engine_options=options
    )
    (outcome,) = check(replace(request, is_bounded=True))
    assert isinstance(outcome, Outcome), outcome
    return outcome


def summary(outcome: Outcome) -> CrossCheck:
    assert outcome.result.cross_check is not None
    return outcome.result.cross_check


def lose_sums(monkeypatch: pytest.MonkeyPatch) -> None:
    """Encode `a + b` as `a`."""
    for encoding in (BitVectorEncoding, UnboundedIntEncoding):
        monkeypatch.setattr(encoding, "plus", lambda _self, left, _right: left)


def change_step(monkeypatch: pytest.MonkeyPatch, action: str, **changes: Any) -> None:
    encode = FirstOrderSystem.encode_transition

    def changed(system: FirstOrderSystem, name: str | None, *rest: Any) -> Any:
        transition = encode(system, name, *rest)
        return replace(transition, **changes) if name == action else transition

    monkeypatch.setattr(FirstOrderSystem, "encode_transition", changed)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("text", "for_all"),
    [(TRUE_COUNTER, ()), (TRUE_COUNTER, ("N",)), (TRUE_ROOM, ("Process",)), (LATE, ())],
    ids=["fixed", "parameter", "sort with subsets", "timeout and late guard"],
)
def test_a_right_encoding_agrees(tmp_path: Path, text: str, for_all: tuple[str, ...]) -> None:
    outcome = prove(tmp_path, text, for_all=for_all)
    assert outcome.exit_code == ExitCode.HOLDS
    assert summary(outcome).steps >= 20


@pytest.mark.thorough
def test_a_claim_does_not_see_what_a_disabled_call_has_changed(tmp_path: Path) -> None:
    text = IDLE.replace("self.rings in (0, 3)", "self.count <= 3")
    assert prove(tmp_path, text).exit_code == ExitCode.HOLDS


@pytest.mark.thorough
@pytest.mark.parametrize("command", [("prove",), ("check", "--engine", "python")])
def test_a_parameter_stays_within_its_only_bound(tmp_path: Path, command: tuple[str, ...]) -> None:
    assert run([*command, write_spec(tmp_path, NATURAL)]) == 0


@pytest.mark.thorough
@pytest.mark.parametrize("union", ["", " | None"])
def test_a_parameter_stays_within_its_only_bound_on_the_python_tier(
    tmp_path: Path, union: str
) -> None:
    text = NATURAL.replace("ge=0)]", f"ge=0)]{union}") + "    ratio: float = 0.5\n"
    assert run(["check", write_spec(tmp_path, text)]) == 0


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "options",
    [{"wants_certificate": True}, {"for_all": ("N",)}, {"find": True}],
    ids=["fixed", "parameter", "find"],
)
def test_a_wrong_update_leaves_a_true_claim_unproved(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: dict[str, Any]
) -> None:
    lose_sums(monkeypatch)
    outcome = prove(tmp_path, TRUE_COUNTER, **options)
    found = summary(outcome).disagreement
    assert (outcome.exit_code, outcome.result.stopped) == (20, Reason.CROSS_CHECK)
    line = overall_result([outcome], outcome.exit_code, 0, is_interrupted=False)
    assert line[:2] == ("inconclusive", "the cross-check with plain CPython failed")
    assert not any(isinstance(each.verdict, Holds) for each in outcome.result.properties)
    assert outcome.result.certificate is None
    assert found is not None
    assert (found.steps, found.checker, found.python) == (("start", "add()"), "0", "1")
    assert (HEAD + TRUE_COUNTER).splitlines()[found.span.line - 1].endswith("add(self) -> None:")


def test_a_proof_from_lemmas_is_cross_checked_with_find(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_Encoder, "encode_action", lambda *_: [])
    assert prove(tmp_path, TRUE_ROOM, find=True).result.stopped is Reason.CROSS_CHECK


def test_bmc_reports_the_violation_that_its_encoding_lost(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    lose_sums(monkeypatch)
    text = COUNTER.format(most=99, bound=1)
    (claim,) = bmc(tmp_path, text, depth=3).result.properties
    assert isinstance(claim.verdict, Violated)
    assert [step.state for step in claim.verdict.trace.steps] == [(0,), (1,), (2,)]
    assert bmc(tmp_path, text, depth=3, steps=0).result.stopped is Reason.DEPTH


def test_bmc_walks_no_deeper_than_it_searched(tmp_path: Path) -> None:
    outcome = bmc(tmp_path, COUNTER.format(most=99, bound=2), depth=2)
    assert outcome.result.stopped is Reason.DEPTH
    assert summary(outcome).steps > 0


@pytest.mark.thorough
@pytest.mark.parametrize(("most", "size"), [(99, 16), (9, 9)])
def test_a_step_lost_beyond_a_threshold_is_found_at_the_nearest_large_size(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, most: int, size: int
) -> None:
    encode = _Encoder.encode_action

    def capped(encoder: _Encoder, step: Any) -> list[Any]:
        below = z3.Int("count") < 5
        return [replace(each, enabled=conj(each.enabled, below)) for each in encode(encoder, step)]

    monkeypatch.setattr(_Encoder, "encode_action", capped)
    outcome = prove(tmp_path, COUNTER.format(most=most, bound=5), for_all=("N",))
    assert outcome.exit_code == ExitCode.SAFETY
    assert outcome.result.proofs[0].values == (("N", size),)


@pytest.mark.thorough
def test_an_action_that_needs_five_processes_is_compared(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    change_step(monkeypatch, "meet", enabled=False)
    found = summary(prove(tmp_path, TRUE_ROOM, for_all=("Process",))).disagreement
    assert found is not None
    assert (found.subject, found.checker) == ("the last step with Process = 16", "no such step")


@pytest.mark.thorough
def test_a_lost_exception_violates_evaluation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    change_step(monkeypatch, "meet", raises=False)
    text = TRUE_ROOM.replace("require(len(self.joined) >= 5)", "assert len(self.joined) < 5")
    assert prove(tmp_path, text, for_all=("Process",)).exit_code == ExitCode.EVALUATION
    found = summary(prove(tmp_path, text, for_all=("Process",), properties=("claim",))).disagreement
    assert found is not None
    assert found.checker == "no error"


def test_a_type_invariant_that_excludes_a_reachable_state_is_found(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_Encoder, "_encode_domain_constraint", lambda self: self.now[0] != 2)
    found = summary(prove(tmp_path, TRUE_COUNTER)).disagreement
    assert found is not None
    assert (found.checker, found.state) == ("no such state", ("count = 2",))


@pytest.mark.thorough
def test_a_step_that_z3_cannot_decide_is_not_counted(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(concrete_steps, "is_satisfiable", lambda *_: None)
    assert summary(prove(tmp_path, TRUE_COUNTER)) == CrossCheck()


@pytest.mark.thorough
def test_a_counterexample_in_another_model_is_replayed_there(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = COUNTER.format(most=99, bound=3)
    outcome = prove(tmp_path, text, for_all=("N",), properties=("small",), k=5)
    assert (outcome.exit_code, summary(outcome)) == (ExitCode.SAFETY, CrossCheck(traces=1))
    monkeypatch.setattr(LiveInstance, "evaluate", lambda *_: True)
    outcome = prove(tmp_path, text, for_all=("N",), properties=("small",), k=5)
    assert (outcome.exit_code, outcome.result.stopped) == (20, Reason.CROSS_CHECK)


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["prove", "bmc"])
def test_the_option_sets_the_steps_that_the_reports_count(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], command: str
) -> None:
    call = [command, write_spec(tmp_path, TRUE_COUNTER), "--cross-check"]
    assert run([*call, "7"]) == 0
    assert "cross-check with plain CPython: 7 steps" in capsys.readouterr().out
    assert run([*call, "7", "--json"]) == 0
    assert json.loads(capsys.readouterr().out)["cross_check"]["steps"] == 7
    assert run([*call, "off"]) == 0
    assert "sampled" not in capsys.readouterr().out


BANK: Final = """
class Bank(Spec):
    balance: int = 0
    @action
    def withdraw(self, amount: int) -> None:
        require(0 <= amount <= self.balance)
        self.balance -= amount
    @action
    def reset(self) -> None:
        self.balance = oneof(range(self.balance, 10**12))
    @invariant
    def natural(self) -> bool:
        return self.balance >= 0
"""


@pytest.mark.thorough
def test_a_walk_does_not_list_a_huge_range(tmp_path: Path) -> None:
    outcome = prove(tmp_path, BANK)
    assert outcome.exit_code == ExitCode.HOLDS
    assert summary(outcome).steps >= 20
