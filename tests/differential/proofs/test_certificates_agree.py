"""z3 and cvc5 agree on every obligation in the certificates of real protocols.

Each library spec is proved once. Its certificate goes to cvc5, to a recheck and then to the gate.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

import pytest
from support.certificates import all_obligations, build_test_certificate
from support.certified_gate import Certified, run_certified_gate
from support.fuzzing import example_count
from support.oracles.cvc5_solver import parse_with_cvc5, solve_with_cvc5
from support.spec_library import BY_SPEC

from modelcheck.commands.prove.command import prove_all
from modelcheck.gate.job import Job
from modelcheck.gate.job_collection import collect_jobs
from modelcheck.limits import Deadline
from modelcheck.manifests.discovery import discover
from modelcheck.manifests.parser import DEFAULT_MODEL, get_model, read_manifest
from modelcheck.proofs.one_size.induction import certificate_obligations
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.proofs.smt.smtlib import check_script, to_smtlib
from modelcheck.proofs.smt.solver import Sat, Unsat
from modelcheck.proofs.smt.terms import Formula, Term, as_term, z3
from modelcheck.results.outcome import Outcome
from modelcheck.results.proof import InductionProof

pytestmark = pytest.mark.thorough_except(
    "two_phase_commit-for_all3-QF_BV",
    "test_both_solvers_agree_on_valid_and_invalid_obligations[g_set]",
)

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
def test_cvc5_accepts_every_obligation(
    spec: str, for_all: tuple[str, ...], logic: str, tmp_path: Path
) -> None:
    path = str(SPECS / f"{spec}.py")
    certificate = build_test_certificate(path, *for_all)
    assert certificate.not_proved == ()
    obligations = all_obligations(certificate)
    for each in obligations:
        assert f"(set-logic {logic})" in each.smtlib
        assert solve_with_cvc5(each.smtlib) == each.answer.value, each.name
    saved = tmp_path / "proof.json"
    saved.write_text(serialize_certificate(certificate), encoding="utf-8")
    rechecked = recheck_certificate(saved, path, None)
    assert rechecked.undecided is None
    assert rechecked.answered == len(obligations)


RESOURCE_LIMIT = example_count(150_000, 2_000_000)
"""cvc5's limit per obligation, in its own deterministic units; some would take it minutes."""
UNKNOWN = "unknown"
"""The prefix of cvc5's answer when it gives up; a reason may follow."""
DECLARED = [
    path
    for path in discover(SPECS).specs
    if get_model(read_manifest(path), DEFAULT_MODEL).expected.proved
]


@pytest.fixture(scope="module")
def certified() -> list[Certified]:
    """Return the list of the library's proofs that have passed both solvers in this process."""
    return []


@pytest.fixture
def _scripts_printed_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Reuse a script when the recheck has encoded the very same terms; z3 prints 1 MB a second.

    Equal terms of one context have one id, for as long as they are alive.  The proof and the
    recheck have a context each, so both are copied into a third.  Any other term is printed afresh.
    """
    common = z3.Context()
    scripts: dict[object, tuple[str, list[Term]]] = {}

    def print_once(formulas: Iterable[Formula], comment: str) -> str:
        formulas = [*formulas]
        terms = [as_term(formula).translate(common) for formula in formulas]
        key = (comment, *(term.get_id() for term in terms))
        if key not in scripts:
            scripts[key] = to_smtlib(formulas, comment), terms
        return scripts[key][0]

    monkeypatch.setattr(certificate_obligations, "to_smtlib", print_once)


@pytest.mark.usefixtures("_scripts_printed_once")
@pytest.mark.parametrize("path", DECLARED, ids=[path.stem for path in DECLARED])
def test_cvc5_contradicts_no_proof_that_a_manifest_declares(
    path: Path, tmp_path: Path, certified: list[Certified]
) -> None:
    expected = get_model(read_manifest(path), DEFAULT_MODEL).expected
    # Temporal claims are proved only on request.
    names = expected.proved if expected.for_all else ()
    request = ProveRequest(
        str(path), properties=names, for_all=expected.for_all, k=1, wants_certificate=True
    )
    (outcome,) = prove_all(request)
    assert isinstance(outcome, Outcome)
    certificate = outcome.result.certificate
    assert certificate is not None
    assert {*expected.proved} <= {*certificate.claims}
    obligations = all_obligations(certificate)
    answers = [solve_with_cvc5(each.smtlib, RESOURCE_LIMIT) for each in obligations]
    contradictions = [
        (each.name, answer)
        for each, answer in zip(obligations, answers, strict=True)
        if answer != each.answer.value and not answer.startswith(UNKNOWN)
    ]
    assert not contradictions
    assert not all(answer.startswith(UNKNOWN) for answer in answers)
    saved = tmp_path / "proof.json"
    saved.write_text(serialize_certificate(certificate), encoding="utf-8")
    rechecked = recheck_certificate(saved, str(path), None)
    assert rechecked.answered == len(obligations)
    certified.append(
        Certified(
            certificate.spec_hash,
            outcome.module.name,
            certificate.unknowns,
            certificate.claims,
            rechecked.unchecked_axioms,
        )
    )


@BY_SPEC
def test_a_library_spec_passes_the_gate(
    path: Path, certified: list[Certified], tmp_path: Path
) -> None:
    # It follows the test above, and proves whatever that has not certified.
    done = run_certified_gate(path, certified, tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_library_has_its_declared_counts_and_no_orphan_manifest() -> None:
    plan = collect_jobs(SPECS, slow=False)
    assert plan.folder.min_specs is not None
    assert [step for step in plan.steps if not isinstance(step, Job)] == []


EVALUATION = [InductionProof(("evaluation",), 1)]


@pytest.mark.parametrize("spec", ["g_set", "perfect_links", "two_phase_set", "two_phase_commit"])
def test_both_solvers_agree_on_valid_and_invalid_obligations(spec: str) -> None:
    certificate = build_test_certificate(str(SPECS / f"{spec}.py"), inductions=EVALUATION)
    context = z3.Context()
    for each in all_obligations(certificate):
        outcome = check_script(each.smtlib, Deadline(None), context)
        answer = "sat" if isinstance(outcome, Sat) else "unsat"
        assert isinstance(outcome, Sat | Unsat)
        assert solve_with_cvc5(each.smtlib) == answer, each.name


@pytest.mark.parametrize("spec", ["byzantine_generals_signed", "g_counter", "paxos", "isis"])
def test_every_state_type_is_encoded_in_standard_smt_lib(spec: str) -> None:
    certificate = build_test_certificate(str(SPECS / f"{spec}.py"), inductions=EVALUATION)
    for each in all_obligations(certificate):
        parse_with_cvc5(each.smtlib)
