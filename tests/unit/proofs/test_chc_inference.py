"""Invariant inference with constrained Horn clauses (CHC), without the spec's own lemmas.

What the CHC solver finds, and how fast, depends on the machine. These tests therefore pin its
answer only for claims that it decides at once, and do not treat that answer as a proof.
"""

from __future__ import annotations

import ast
import json
from concurrent.futures import Future
from dataclasses import replace
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import Deadline
from modelcheck.proofs.find.spacer import invariant_inference, spacer
from modelcheck.proofs.find.spacer.spacer import ChcQuery, Safe
from modelcheck.proofs.one_size.induction.k_induction import (
    Proved,
    candidate_lemmas,
    claim_goals,
    houdini,
    prove_by_induction,
)
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt.context import import_term
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.outcome import Outcome
from modelcheck.results.proof import ClaimProof
from modelcheck.results.verdict import Holds, Inconclusive, Limits, Verdict, Violated
from modelcheck.runner.spec_loading import (
    PreparedSpec,
    RejectedSpec,
    Target,
    load_target,
    prepare_spec,
)
from modelcheck.source.exit_codes import ExitCode

pytestmark = pytest.mark.thorough

ALL_N = Path(__file__).parents[3] / "specs" / "all_n"
NTF = ("N", "T", "F")


def prove_single(request: ProveRequest) -> Outcome:
    (answer,) = prove_all(request)
    assert not isinstance(answer, RejectedSpec), answer.error
    return answer


def prove_with_inference(
    spec: str, *claims: str
) -> tuple[dict[str, Verdict], dict[str, ClaimProof]]:
    """Run `prove --find` on a spec in `all_n`, for all N, T and F."""
    path = str(ALL_N / spec)
    request = ProveRequest(path, properties=claims, for_all=NTF, find=True)
    result = prove_single(request).result
    return {each.name: each.verdict for each in result.properties}, {
        each.name: each for each in result.proofs
    }


def load_and_prepare(path: Path, name: str) -> PreparedSpec:
    target = Target(path, name)
    file, (cls,) = load_target(target, ())
    return prepare_spec(target, (), file, cls)


@cache
def inferred_conjuncts(spec: str, name: str, claim: str) -> tuple[str, ...]:
    """Return the conjuncts of the invariant inferred for `claim`."""
    _, proofs = prove_with_inference(f"{spec}::{name}", claim)
    return proofs[claim].inferred_invariant


def is_proved(path: Path, name: str, claim: str) -> bool:
    """Return whether 1-induction with the spec's lemmas proves `claim`."""
    theory = encode_spec(load_and_prepare(path, name), NTF, Deadline.after(None))
    inductive, _ = houdini(theory, candidate_lemmas(theory.system))
    (goal,) = (goal for goal in claim_goals(theory.system) if goal.name == claim)
    return isinstance(prove_by_induction(replace(theory, invariants=inductive), goal, 1), Proved)


def replace_lemmas(spec: str, name: str, lines: tuple[str, ...]) -> str:
    """Return the spec's source with its lemmas replaced by the conjunction of `lines`."""
    tree = ast.parse((ALL_N / spec).read_text(encoding="utf-8"))
    (cls,) = [each for each in tree.body if isinstance(each, ast.ClassDef) and each.name == name]
    cls.body = [each for each in cls.body if "lemma=True" not in ast.unparse(each)]
    tree.body = tree.body[: tree.body.index(cls) + 1]
    conjuncts = "".join(f"            and ({line})\n" for line in lines)
    pasted = f"""
    @invariant(lemma=True)
    def pasted(self) -> bool:
        return (
            True
{conjuncts}        )
"""
    return ast.unparse(tree) + (pasted if lines else "")


@pytest.mark.parametrize(
    ("spec", "name", "claim"),
    [
        ("bracha.py", "BrachaCounters", "agreement"),
        ("bracha.py", "BrachaCounters", "totality_when_quiet"),
        ("bracha.py", "BrachaCounters", "validity_when_quiet"),
        ("bracha.py", "BrachaCounters", "integrity"),
        ("srikanth_toueg.py", "SrikanthTouegCounters", "relay_when_quiet"),
        ("srikanth_toueg.py", "SrikanthTouegCounters", "unforgeability"),
    ],
)
def test_an_inferred_invariant_pasted_into_the_spec_proves_the_claim(
    spec: str, name: str, claim: str, tmp_path: Path
) -> None:
    lines = inferred_conjuncts(spec, name, claim)
    path = tmp_path / "spec.py"
    path.write_text(replace_lemmas(spec, name, ()), encoding="utf-8")
    assert not is_proved(path, name, claim), "nothing had to be found"
    path.write_text(replace_lemmas(spec, name, lines), encoding="utf-8")
    assert is_proved(path, name, claim)


def test_the_lemmas_of_bracha_are_rediscovered() -> None:
    assert inferred_conjuncts("bracha.py", "BrachaCounters", "agreement") == (
        "sum(self.echoed.values()) + F <= N",
        "self.ready[Value.ZERO] == 0 or 2 * (self.echoed[Value.ZERO] + F) > N + T",
        "self.ready[Value.ONE] == 0 or 2 * (self.echoed[Value.ONE] + F) > N + T",
        "self.delivered[Value.ZERO] == 0 or self.ready[Value.ZERO] + F > 2 * T",
        "self.delivered[Value.ONE] == 0 or self.ready[Value.ONE] + F > 2 * T",
    )


def test_the_place_invariant_of_the_processes_is_inferred() -> None:
    lines = inferred_conjuncts("srikanth_toueg.py", "SrikanthTouegCounters", "relay_when_quiet")
    assert "sum(self.processes.values()) + F == N" in lines


def test_an_inferred_invariant_is_reported_with_the_assumptions_it_needs() -> None:
    verdicts, proofs = prove_with_inference("srikanth_toueg.py", "relay_when_quiet")
    assert isinstance(verdicts["relay_when_quiet"], Holds)
    needed = [
        each.text for each in proofs["relay_when_quiet"].assumption_necessity if each.is_needed
    ]
    assert "N > 3 * T" in needed
    assert proofs["relay_when_quiet"].inferred_invariant


@pytest.mark.parametrize(
    ("variant", "claims"),
    [
        ("srikanth_toueg.py::EchoOfOne", ("unforgeability",)),
        ("srikanth_toueg.py::AcceptanceOfTwo", ("relay_when_quiet",)),
        ("bracha.py::DeliveryOfTwo", ("totality_when_quiet",)),
        ("bracha.py::AmplificationOfOne", ("integrity", "totality_when_quiet")),
    ],
)
def test_a_variant_yields_a_counterexample_that_replays(
    variant: str, claims: tuple[str, ...]
) -> None:
    verdicts, _ = prove_with_inference(variant, *claims)
    assert [type(each) for each in verdicts.values()] == [Violated] * len(claims)


@pytest.mark.parametrize(
    "wrong",
    [
        z3.Int("processes[ECHOED]") <= 0,  # not an invariant
        z3.Int("processes[ECHOED]") >= 0,  # too weak
        # not expressible in Python
        z3.Exists([z3.Int("x")], z3.Int("x") > z3.Int("processes[ECHOED]")),
    ],
)
def test_a_wrong_invariant_from_the_chc_solver_proves_nothing(
    wrong: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fake_search(_query: ChcQuery, _clock: Deadline) -> Safe:
        return Safe(import_term(wrong))

    monkeypatch.setattr(invariant_inference, "solve_chc", fake_search)
    verdicts, proofs = prove_with_inference("srikanth_toueg.py", "unforgeability")
    assert isinstance(verdicts["unforgeability"], Inconclusive)
    assert proofs["unforgeability"].inferred_invariant == ()
    assert proofs["unforgeability"].solver_message


def test_a_zero_time_limit_is_inconclusive() -> None:
    path = str(ALL_N / "bracha.py")
    request = ProveRequest(path, for_all=NTF, find=True, limits=Limits(seconds=0.0))
    result = prove_single(request).result
    assert {type(each.verdict) for each in result.properties} == {Inconclusive}


COUNTS = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant, require


class Stairs(Spec):
    up: Annotated[int, Interval(ge=0, le=40)]
    down: Annotated[int, Interval(ge=0, le=40)]

    @init
    def start(self) -> None:
        self.up = 0
        self.down = 40

    @action
    def climb(self) -> None:
        require(self.down > 1)
        self.up += 2
        self.down -= 2

    @invariant
    def even(self) -> bool:
        return self.up + self.down == 40

    @invariant
    def not_three(self) -> bool:
        return self.up != {never}
"""


def test_a_counterexample_is_found_for_a_bounded_spec(tmp_path: Path) -> None:
    path = tmp_path / "spec.py"
    path.write_text(COUNTS.format(never=6), encoding="utf-8")
    request = ProveRequest(str(path), properties=("not_three",), find=True)
    (answer,) = prove_single(request).result.properties
    assert isinstance(answer.verdict, Violated)
    assert answer.verdict.trace.depth == 3


def test_an_invariant_is_inferred_for_a_bounded_spec_and_printed_one_conjunct_per_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "spec.py"
    path.write_text(COUNTS.format(never=41), encoding="utf-8")
    call = ["prove", str(path), "--find"]
    assert run(call) == ExitCode.HOLDS
    lines = [line.strip() for line in capsys.readouterr().out.splitlines()]
    assert [line.split()[0] for line in lines[:3]] == ["proved"] * 3
    assert run([*call, "--json"]) == ExitCode.HOLDS
    claims = json.loads(capsys.readouterr().out)["properties"]
    conjuncts = [each for claim in claims for each in claim["proof"].get("invariant", ())]
    assert conjuncts
    for each in conjuncts:
        assert any(line.endswith(each) for line in lines)


def test_a_certificate_carries_the_inferred_invariant_as_lemmas(tmp_path: Path) -> None:
    path = tmp_path / "proof.json"
    call = ["prove", str(ALL_N / "bracha.py"), "--for-all", "N,T,F", "--find"]
    assert run([*call, "--property", "agreement", "--certificate", str(path)]) == ExitCode.HOLDS
    content = json.loads(path.read_text(encoding="utf-8"))
    assert {"agreement", "inferred_1"} <= {*content["claims"]}
    assert run(["prove", call[1], "--recheck", str(path)]) == ExitCode.HOLDS


NO_INITIAL_STATE = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, init, invariant, require


class Nowhere(Spec):
    at: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.at = 3
        require(self.at > 5)

    @action
    def go(self) -> None:
        self.at = 4

    @invariant
    def impossible(self) -> bool:
        return self.at > 9
"""


def test_nothing_holds_for_a_spec_without_initial_states(tmp_path: Path) -> None:
    path = tmp_path / "spec.py"
    path.write_text(NO_INITIAL_STATE, encoding="utf-8")
    result = prove_single(ProveRequest(str(path), find=True)).result
    assert not any(isinstance(each.verdict, Holds) for each in result.properties)


def test_an_invariant_is_inferred_for_a_lemma_selected_by_name() -> None:
    verdicts, _ = prove_with_inference("srikanth_toueg.py", "every_process_is_somewhere")
    assert [type(each) for each in verdicts.values()] == [Holds]


def test_stopping_other_searches_ignores_their_errors() -> None:
    # z3 raises an interrupted search's last error in the thread that interrupts it.
    running: Future[Any] = Future()

    class Context:
        def interrupt(self) -> None:
            running.set_result(None)
            message = "canceled"
            raise z3.Z3Exception(message)

    search = SimpleNamespace(reachable=SimpleNamespace(ctx=Context()))
    spacer.interrupt_workers({running: search})  # type: ignore[dict-item]
    assert running.done()
