"""Certificates of real protocols, answered by z3 and by cvc5: they agree on every obligation."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.certificates import certificate_of, obligations_of
from support.oracles.cvc5_solver import answer_of_cvc5, read_by_cvc5
from support.thoroughness import IS_FULL

from modelcheck.commands.proofs.certificates import serialize_certificate
from modelcheck.commands.proofs.prove import prove_all
from modelcheck.commands.proofs.recheck import recheck
from modelcheck.commands.proofs.request import ProveRequest
from modelcheck.manifests.discovery import find_specs
from modelcheck.manifests.parser import DEFAULT_MODEL, get_model, read_manifest
from modelcheck.report.results.outcome import Outcome
from modelcheck.semantics.results.certificate import InductionProof
from modelcheck.symbolic.smt.smtlib import check_script, fresh_context
from modelcheck.symbolic.smt.solver import Deadline, Sat, Unsat

SPECS = Path(__file__).parents[3] / "specs"


@pytest.mark.parametrize(
    ("spec", "for_all", "logic"),
    [
        ("all_n/srikanth_toueg", ("N", "T", "F"), "QF_LIA"),
        ("all_n/bracha", ("N", "T", "F"), "QF_LIA"),
        ("all_n/majority_vote", ("N", "F"), "QF_LIA"),
        ("two_phase_commit", (), "QF_BV"),
    ],
)
def test_another_solver_accepts_every_obligation(
    spec: str, for_all: tuple[str, ...], logic: str, tmp_path: Path
) -> None:
    path = str(SPECS / f"{spec}.py")
    certificate = certificate_of(path, *for_all)
    assert certificate.not_proved == ()
    every = obligations_of(certificate)
    for each in every:
        assert f"(set-logic {logic})" in each.smtlib
        assert answer_of_cvc5(each.smtlib) == each.answer.value, each.name
    saved = tmp_path / "proof.json"
    saved.write_text(serialize_certificate(certificate), encoding="utf-8")
    rechecked = recheck(saved, path, None)
    assert rechecked.open is None
    assert rechecked.answered == len(every)


MOST_SECONDS = 20.0
"""How long cvc5 may think about an obligation: some take it minutes."""
UNKNOWN = "unknown"
"""How its answer begins where it has none; then it may say why."""
DECLARED = [
    path
    for path in find_specs(SPECS)
    if (IS_FULL or path.stem in {"leases", "lock_service"})
    and get_model(read_manifest(path), DEFAULT_MODEL).expected.proved
]


@pytest.mark.parametrize("path", DECLARED, ids=[path.stem for path in DECLARED])
def test_another_solver_contradicts_no_proof_that_a_manifest_declares(
    path: Path, tmp_path: Path
) -> None:
    expected = get_model(read_manifest(path), DEFAULT_MODEL).expected
    request = ProveRequest(str(path), for_all=expected.for_all, k=1, certified=True)
    (found,) = prove_all(request)
    assert isinstance(found, Outcome)
    certificate = found.result.certificate
    assert certificate is not None
    assert {*expected.proved} <= {*certificate.claims}
    every = obligations_of(certificate)
    answers = [answer_of_cvc5(each.smtlib, MOST_SECONDS) for each in every]
    told = [
        (each.name, answer)
        for each, answer in zip(every, answers, strict=True)
        if answer != each.answer.value and not answer.startswith(UNKNOWN)
    ]
    assert not told
    assert not all(answer.startswith(UNKNOWN) for answer in answers)
    saved = tmp_path / "proof.json"
    saved.write_text(serialize_certificate(certificate), encoding="utf-8")
    assert recheck(saved, str(path), None).answered == len(every)


EVALUATION = [InductionProof(("evaluation",), 1)]


@pytest.mark.parametrize("spec", ["g_set", "perfect_links", "two_phase_set", "two_phase_commit"])
def test_both_solvers_give_the_same_answers_whatever_these_are(spec: str) -> None:
    certificate = certificate_of(str(SPECS / f"{spec}.py"), made=EVALUATION)
    context = fresh_context()
    for each in obligations_of(certificate):
        found = check_script(each.smtlib, Deadline(None), context)
        answer = "sat" if isinstance(found, Sat) else "unsat"
        assert isinstance(found, Sat | Unsat)
        assert answer_of_cvc5(each.smtlib) == answer, each.name


@pytest.mark.parametrize("spec", ["byzantine_generals_signed", "g_counter", "isis", "paxos"])
def test_states_of_every_type_are_written_in_words_of_the_standard(spec: str) -> None:
    certificate = certificate_of(str(SPECS / f"{spec}.py"), made=EVALUATION)
    for each in obligations_of(certificate):
        read_by_cvc5(each.smtlib)
