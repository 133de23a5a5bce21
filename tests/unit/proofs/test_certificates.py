"""Proof certificates: their contents, and that the recheck accepts only valid proofs."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from support.certificates import all_obligations, build_test_certificate
from support.oracles.cvc5_solver import solve_with_cvc5

from modelcheck.cli.main import run
from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import CancelledError
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import read_certificate, serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.results.proof import (
    Certificate,
    ExpectedStatus,
    InductionProof,
    Obligation,
)
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Callable

DOCS = Path(__file__).parents[3] / "docs"

SPEC = '''\
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import (
    Spec, action, assume, final, init, invariant, old, require, step_invariant, variant
)

N: Final[int] = 4


class Stairs(Spec):
    """Two walk up N stairs, one behind the other, until both are at the top."""

    first: Annotated[int, Interval(ge=0, le=N)]
    second: Annotated[int, Interval(ge=0, le=N)]

    @init
    def start(self) -> None:
        self.first = 0
        self.second = 0

    @action
    def go(self) -> None:
        require(self.first < N and self.first <= self.second)
        self.first += 1

    @action
    def follow(self) -> None:
        require(self.second < self.first)
        self.second = self.first

    @assume
    def some_stairs(self) -> bool:
        return N >= 1

    @final
    def at_the_top(self) -> bool:
        return self.second == N

    @step_invariant
    def never_down(self) -> bool:
        return self.first >= old(self).first

    @invariant
    def behind(self) -> bool:
        return self.second <= self.first

    @invariant
    def together_or_one_apart(self) -> bool:
        return self.first - self.second <= 1

    @invariant
    def low_together(self) -> bool:
        """It is inductive only with the lemma."""
        return self.first != 1 or self.second <= 1

    @invariant(lemma=True)
    def close(self) -> bool:
        return 0 <= self.first - self.second <= 1


@variant(breaks="together_or_one_apart")
class Ahead(Stairs):
    """The first does not wait."""

    @action
    def go(self) -> None:
        require(self.first < N)
        self.first += 1
'''

OTHER = SPEC.replace("class Stairs", "class Steps").replace("(Stairs)", "(Steps)")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("stairs.py").write_text(SPEC, encoding="utf-8")
    Path("steps.py").write_text(OTHER, encoding="utf-8")
    return tmp_path


@cache
def cached_certificate(spec: str = "stairs.py", *for_all: str) -> Certificate:
    """Return the cached certificate of an unmodified spec in the test folder."""
    return fresh_certificate(spec, *for_all)


def fresh_certificate(spec: str, *for_all: str) -> Certificate:
    """Prove the spec as it is now, and return its certificate."""
    request = ProveRequest(spec, k=3, for_all=for_all, wants_certificate=True)
    (outcome,) = prove_all(request)
    assert not isinstance(outcome, RejectedSpec), outcome.error
    assert outcome.result.certificate is not None
    return outcome.result.certificate


def write_certificate_file(certificate: Certificate) -> Path:
    path = Path("proof.json")
    path.write_text(serialize_certificate(certificate), encoding="utf-8")
    return path


def rejection_code(certificate: Certificate, spec: str | None = None) -> str:
    """Return the diagnostic code with which the recheck rejects `certificate`."""
    with pytest.raises(ConfigError) as raised:
        recheck_certificate(write_certificate_file(certificate), spec, None)
    (diagnostic,) = raised.value.diagnostics
    assert diagnostic.message
    return diagnostic.code


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("for_all", [(), ("N",)])
def test_a_certificate_of_proofs_is_accepted(for_all: tuple[str, ...]) -> None:
    certificate = cached_certificate("stairs.py", *for_all)
    outcome = recheck_certificate(write_certificate_file(certificate), None, None)
    assert outcome.undecided is None
    assert outcome.certificate == certificate
    assert set(certificate.claims) == {
        "close",
        "never_down",
        "behind",
        "together_or_one_apart",
        "low_together",
        "evaluation",
    }
    assert certificate.not_proved == ()
    assert {*certificate.claims} <= {*outcome.claims}


@pytest.mark.thorough
def test_a_certificate_records_the_spec_assumptions_and_claims() -> None:
    certificate = cached_certificate("stairs.py", "N")
    assert certificate.spec == "stairs.py::Stairs"
    assert certificate.unknowns == ("N",)
    assert certificate.assumptions == (("some_stairs", "N >= 1"),)
    first, *others = certificate.inductions
    assert first.claims == ("bounds of first", "bounds of second", "close")
    assert [each.claims for each in others] == [
        ("never_down",),
        ("behind",),
        ("together_or_one_apart",),
        ("low_together",),
        ("evaluation",),
    ]


@pytest.mark.thorough
def test_a_certificate_has_parameters_but_no_timings_or_absolute_paths(folder: Path) -> None:
    call = ["prove", str(folder / "stairs.py"), "-p", "N=5", "--certificate", "proof.json"]
    assert run(call) == 0
    text = Path("proof.json").read_text(encoding="utf-8")
    assert json.loads(text)["parameters"] == {"N": "5"}
    assert str(folder) not in text
    assert "time" not in text
    assert "seconds" not in text
    assert run(["prove", "--recheck", "proof.json"]) == 0
    assert run(["prove", "--recheck", "proof.json", str(folder / "stairs.py")]) == 0


@pytest.mark.thorough
def test_an_absolute_spec_path_is_reduced_to_the_file_name(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    elsewhere = folder / "elsewhere"
    elsewhere.mkdir()
    monkeypatch.chdir(elsewhere)
    certificate = fresh_certificate(str(folder / "stairs.py"))
    assert certificate.spec == "stairs.py::Stairs"
    path = write_certificate_file(certificate)
    assert recheck_certificate(path, str(folder / "stairs.py"), None).undecided is None
    assert run(["prove", "--recheck", str(path)]) == 2
    assert fresh_certificate("../stairs.py").spec == "../stairs.py::Stairs"


@pytest.mark.thorough
def test_the_same_proofs_give_the_same_bytes() -> None:
    texts = {serialize_certificate(fresh_certificate("stairs.py", "N"))}
    assert fresh_certificate("steps.py").claims
    texts.add(serialize_certificate(fresh_certificate("stairs.py", "N")))
    call = ["prove", "stairs.py", "--for-all", "N", "--certificate", "proof.json"]
    script = f"from modelcheck.cli.main import run; assert run({call}) == 0"
    for seed in ("1", "2"):
        environment = {**os.environ, "PYTHONHASHSEED": seed}
        subprocess.run([sys.executable, "-c", script], env=environment, check=True)
        texts.add(Path("proof.json").read_text(encoding="utf-8"))
    assert len(texts) == 1


@pytest.mark.thorough
def test_unproved_claims_are_listed() -> None:
    certificate = cached_certificate("stairs.py::Ahead")
    assert "together_or_one_apart" in certificate.not_proved
    assert "close" in certificate.not_proved
    assert "together_or_one_apart" not in certificate.claims
    assert recheck_certificate(write_certificate_file(certificate), None, None).undecided is None


@pytest.mark.thorough
def test_any_changed_byte_is_rejected() -> None:
    obligation = Obligation("start 0", ExpectedStatus.UNSATISFIABLE, "(check-sat)\n")
    certificate = Certificate(
        spec="stairs.py::Stairs",
        spec_hash="sha256:0",
        parameters=(("N", "4"),),
        unknowns=("M",),
        assumptions=(("more", "M > 1"),),
        claims=("close",),
        not_proved=("behind",),
        sizes=(obligation,),
        inductions=(InductionProof(("close",), 1, (obligation,)),),
    )
    good = serialize_certificate(certificate).encode()
    path = Path("proof.json")
    path.write_bytes(good)
    assert read_certificate(path) == certificate
    for offset, byte in enumerate(good):
        path.write_bytes(bytes((*good[:offset], byte ^ 1, *good[offset + 1 :])))
        with pytest.raises(ConfigError) as raised:
            read_certificate(path)
        assert raised.value.diagnostics[0].code in {"MC357", "MC358"}, offset
    for text in (good + b"\n", good[:-1], good[1:], b" " + good, b"\xff"):
        path.write_bytes(text)
        with pytest.raises(ConfigError):
            read_certificate(path)


@pytest.mark.parametrize(
    "text",
    [
        "",
        "[]",
        "{}",
        '{"schema": "modelcheck/1"}',
        '{"schema": "modelcheck/certificate/1", "spec": 1}',
        '{"schema": "modelcheck/certificate/3"}',
        "[" * 100_000,
    ],
)
def test_a_file_that_is_not_a_certificate_is_rejected(text: str) -> None:
    Path("proof.json").write_text(text, encoding="utf-8")
    with pytest.raises(ConfigError) as raised:
        read_certificate(Path("proof.json"))
    assert [each.code for each in raised.value.diagnostics] == ["MC357"]


@pytest.mark.thorough
def test_a_certificate_of_another_spec_is_rejected() -> None:
    certificate = cached_certificate()
    assert rejection_code(certificate, "steps.py") == "MC359"
    assert rejection_code(certificate, "stairs.py::Ahead") == "MC359"


def test_a_certificate_of_a_modified_spec_is_rejected() -> None:
    certificate = cached_certificate()
    Path("stairs.py").write_text(SPEC.replace("N: Final[int] = 4", "N: Final[int] = 5"), "utf-8")
    assert rejection_code(certificate) == "MC360"
    assert rejection_code(certificate, "stairs.py") == "MC360"


def _with_obligations(
    certificate: Certificate, change: Callable[[Obligation], Obligation]
) -> Certificate:
    *others, last = certificate.inductions
    changed = replace(last, obligations=tuple(map(change, last.obligations)))
    return replace(certificate, inductions=(*others, changed))


def _forgeries(original: Certificate) -> dict[str, Certificate]:
    """Return tampered copies of a certificate, whose digests will be valid once written."""
    return {
        "another question": _with_obligations(
            original, lambda each: replace(each, smtlib="(check-sat)")
        ),
        "another name": _with_obligations(original, lambda each: replace(each, name="other")),
        "more claims": replace(original, claims=(*original.claims, "wealth")),
        "more claims not proved": replace(original, not_proved=("wealth",)),
        "no assumptions": replace(original, assumptions=()),
        "no sizes": replace(original, sizes=()),
        "known sizes": replace(original, unknowns=()),
        "other parameters": replace(original, parameters=(("N", "5"),), unknowns=()),
        "no lemmas": replace(original, inductions=original.inductions[1:]),
        "lemmas at the end": replace(original, inductions=original.inductions[::-1]),
        "no claim": replace(original, inductions=(InductionProof(("wealth",), 1, original.sizes),)),
        "nothing": replace(original, inductions=(InductionProof((), 1, original.sizes),)),
        "a step and a state": replace(
            original, inductions=(InductionProof(("behind", "never_down"), 1, original.sizes),)
        ),
    }


@pytest.mark.thorough
def test_a_tampered_certificate_with_a_valid_digest_is_rejected() -> None:
    for name, forged in _forgeries(cached_certificate("stairs.py", "N")).items():
        assert rejection_code(forged) == "MC361", name


def _as_version_1(certificate: Certificate) -> Certificate:
    *sizes, _ = certificate.sizes
    return replace(certificate, sizes=tuple(sizes), version=1)


@pytest.mark.thorough
@pytest.mark.parametrize("for_all", [(), ("N",)])
def test_a_version_1_certificate_is_checked_against_the_current_obligations(
    for_all: tuple[str, ...],
) -> None:
    certificate = cached_certificate("stairs.py", *for_all)
    path = write_certificate_file(_as_version_1(certificate))
    assert '"schema": "modelcheck/certificate/1"' in path.read_text(encoding="utf-8")
    outcome = recheck_certificate(path, None, None)
    assert outcome.undecided is None
    assert outcome.answered == len(all_obligations(certificate))


@pytest.mark.thorough
def test_a_certificate_is_rejected_if_some_size_has_no_initial_state() -> None:
    text = SPEC.replace("self.second = 0\n", "self.second = 0\n        require(N < 6)\n", 1)
    Path("stairs.py").write_text(text, encoding="utf-8")
    certificate = build_test_certificate(
        "stairs.py", "N", inductions=[InductionProof(("close",), 1)]
    )
    assert rejection_code(certificate) == "MC362"
    assert rejection_code(_as_version_1(certificate)) == "MC362"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("for_all", [(), ("N",)])
def test_a_certificate_of_a_false_claim_is_rejected(for_all: tuple[str, ...]) -> None:
    certificate = build_test_certificate(
        "stairs.py::Ahead", *for_all, inductions=[InductionProof(("close",), 1)]
    )
    assert rejection_code(certificate) == "MC362"
    answers = [solve_with_cvc5(each.smtlib) for each in all_obligations(certificate)[-2:]]
    assert answers == ["unsat", "sat"]


def test_a_certificate_of_a_true_but_non_inductive_claim_is_rejected() -> None:
    alone = [InductionProof(("low_together",), 1)]
    assert rejection_code(build_test_certificate("stairs.py", inductions=alone)) == "MC362"
    late = [*alone, InductionProof(("close",), 1)]
    assert rejection_code(build_test_certificate("stairs.py", inductions=late)) == "MC362"
    in_order = build_test_certificate("stairs.py", inductions=late[::-1])
    assert recheck_certificate(write_certificate_file(in_order), None, None).undecided is None


def test_a_k_induction_proof_has_an_obligation_for_each_base_case() -> None:
    proofs = [InductionProof(("close",), 1), InductionProof(("together_or_one_apart",), 3)]
    certificate = build_test_certificate("stairs.py", inductions=proofs)
    _, last = certificate.inductions
    assert [each.name for each in last.obligations] == ["start 0", "start 1", "start 2", "step"]
    assert recheck_certificate(write_certificate_file(certificate), None, None).undecided is None


def test_a_recheck_that_times_out_is_inconclusive() -> None:
    path = write_certificate_file(cached_certificate())
    outcome = recheck_certificate(path, None, 1e-9)
    assert outcome.undecided is not None
    assert outcome.answered == 0
    assert outcome.claims == ()
    assert run(["prove", "--recheck", str(path), "--time", "0.000001"]) == 20


def test_an_unwritable_certificate_path_is_rejected_before_the_proof(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["prove", "stairs.py", "--certificate", "no/such/proof.json"]) == 2
    printed = capsys.readouterr()
    assert "MC306" in printed.err
    assert printed.out == ""


@pytest.mark.thorough
def test_a_recheck_lists_the_claims_it_checked(capsys: pytest.CaptureFixture[str]) -> None:
    path = write_certificate_file(cached_certificate())
    assert run(["prove", "--recheck", str(path)]) == 0
    lines = capsys.readouterr().out.splitlines()
    names = [line.split()[1] for line in lines if line.startswith("rechecked")]
    assert names == [name for each in cached_certificate().inductions for name in each.claims]
    assert lines[-3].startswith("sum ")
    assert lines[-1].startswith("result     rechecked: ")


@pytest.mark.parametrize(
    "options", [["-p", "N=3"], ["--k", "2"], ["--for-all", "N"], ["--certificate", "x"], ["--json"]]
)
def test_a_recheck_rejects_options_that_the_certificate_fixes(options: list[str]) -> None:
    path = write_certificate_file(cached_certificate())
    assert run(["prove", "--recheck", str(path), *options]) == 2


def test_prove_without_a_spec_is_a_usage_error() -> None:
    assert run(["prove"]) == 2


@pytest.mark.thorough
def test_the_documented_script_exports_obligations_that_cvc5_confirms(folder: Path) -> None:
    page = (DOCS / "reference" / "certificates.md").read_text(encoding="utf-8")
    (script,) = re.findall(r"^```python\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    write_certificate_file(cached_certificate("stairs.py", "N"))
    subprocess.run([sys.executable, "-c", script], check=True)
    paths = sorted(folder.glob("*.smt2"))
    assert len(paths) > 10
    for path in paths:
        _, answer, _ = path.name.split(".")
        assert solve_with_cvc5(path.read_text(encoding="utf-8")) == answer


def test_generating_obligations_can_be_cancelled() -> None:
    certificate = cached_certificate()
    ticks = iter(range(3))

    def tick() -> None:
        if next(ticks, None) is None:
            raise CancelledError(Reason.TIME)

    with pytest.raises(CancelledError):
        build_test_certificate("stairs.py", inductions=certificate.inductions, tick=tick)
