"""An invariant that follows from others is proved in one state, and never from itself."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.oracles.cvc5_solver import solve_with_cvc5

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.verification_conditions import DERIVATION
from modelcheck.proofs.every_size.solving.certificate_obligations import proof_outline
from modelcheck.proofs.every_size.solving.induction import (
    InductionProver,
    NotInductive,
    ProvedForAllSizes,
)
from modelcheck.proofs.one_size.induction.certificate_obligations import InvalidCertificateError
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    recheck_certificate,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import ExpectedStatus, Hints, InductionProof, Obligation
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

RELAY: Final = """\
from modelcheck import Spec, Symmetric, action, invariant, require

class P(Symmetric, size=2): ...

class Relay(Spec):
    sent: set[P] = set()
    wire: set[P] = set()
    done: set[P] = set()

    @action
    def send(self, p: P) -> None:
        self.sent.add(p)
        self.wire.add(p)

    @action
    def receive(self, p: P) -> None:
        require(p in self.wire)
        self.wire.remove(p)
        self.done.add(p)
"""
LOSSY: Final = RELAY.replace("self.done.add(p)", "pass")
QUIET: Final = "len(self.wire) > 0 or self.sent <= self.done"
KEPT: Final = "self.sent <= self.wire | self.done"
CLOCKS: Final = """\
from typing import Annotated

from annotated_types import Interval
from modelcheck import Spec, Symmetric, action, invariant, require

K = 1
Ordinal = Annotated[int, Interval(ge=1, le=K)]

class P(Symmetric, size=2): ...

class Clocks(Spec):
    top: dict[P, dict[P, int]] = {p: {q: 0 for q in P} for p in P}
    seen: dict[P, set[tuple[P, Ordinal]]] = {p: set() for p in P}

    @action
    def bump(self, p: P) -> None:
        require(self.top[p][p] < K)
        self.top[p][p] += 1
        self.seen[p].add((p, self.top[p][p]))

    @action
    def merge(self, p: P, q: P) -> None:
        self.top[p] = {r: max(self.top[p][r], self.top[q][r]) for r in P}
        self.seen[p] |= self.seen[q]

    @invariant
    def converged(self, p: P, q: P) -> bool:
        return self.seen[p] != self.seen[q] or self.top[p] == self.top[q]

    @invariant(lemma=True)
    def first_are_seen(self, p: P, q: P, n: Ordinal) -> bool:
        return self.top[p][q] >= 0 and ((q, n) in self.seen[p]) == (n <= self.top[p][q])
"""


def make_prover(folder: Path, text: str, **claims: str) -> ParameterizedProver:
    for name, condition in claims.items():
        text += f"\n    @invariant\n    def {name}(self) -> bool:\n        return {condition}\n"
    (folder / "relay.py").write_text(text, encoding="utf-8")
    spec = prepare_single_spec(str(folder / "relay.py"), ())
    return ParameterizedProver(spec, ("P", "K") if "K = " in text else ("P",), Deadline(None))


def derived(prover: ParameterizedProver) -> set[str]:
    proofs = prover.prove().results.items()
    return {
        name for name, x in proofs if isinstance(x, ProvedForAllSizes) and DERIVATION in x.hints
    }


def recheck(folder: Path, prover: ParameterizedProver, outline: list[InductionProof]) -> set[str]:
    certificate = build_parameterized_certificate(prover, outline)
    (folder / "proof.json").write_text(serialize_certificate(certificate), encoding="utf-8")
    return {*recheck_certificate(folder / "proof.json", str(folder / "relay.py"), None).claims}


def give_up_on_steps(monkeypatch: pytest.MonkeyPatch, *names: str) -> None:
    prove_steps = InductionProver._prove_steps  # noqa: SLF001

    def patched(self: InductionProver, name: str) -> object:
        return Unknown(Reason.UNKNOWN, "") if name in names else prove_steps(self, name)

    monkeypatch.setattr(InductionProver, "_prove_steps", patched)


def derivation(claim: str, *lemmas: str) -> Obligation:
    return Obligation(f"{claim}: {DERIVATION}", ExpectedStatus.UNSATISFIABLE, "", Hints(lemmas))


@pytest.mark.thorough
def test_a_quiet_claim_is_derived_and_both_solvers_confirm_it(tmp_path: Path) -> None:
    prover = make_prover(tmp_path, RELAY, done_when_quiet=QUIET, kept=KEPT)
    assert derived(prover) == {"done_when_quiet"}
    outline = proof_outline(prover.conditions, prover.prove().results)
    assert recheck(tmp_path, prover, outline) == {"done_when_quiet", "kept", "evaluation"}
    for obligation in build_parameterized_certificate(prover, outline).inductions[0].obligations:
        assert solve_with_cvc5(obligation.smtlib) == "unsat", obligation.name


@pytest.mark.thorough
def test_a_derivation_falls_with_the_lemma_that_it_cites(tmp_path: Path) -> None:
    prover = make_prover(tmp_path, LOSSY, done_when_quiet=QUIET, kept=KEPT)
    assert prover.proved_names() == {"evaluation"}


def test_two_false_quiet_claims_are_not_derived_from_each_other(tmp_path: Path) -> None:
    prover = make_prover(tmp_path, LOSSY, one_when_quiet=QUIET, other_when_quiet=QUIET)
    assert prover.proved_names() == {"evaluation"}


@pytest.mark.thorough
def test_a_spurious_counterexample_does_not_prevent_a_derivation(tmp_path: Path) -> None:
    prover = make_prover(tmp_path, CLOCKS)
    assert derived(prover) == {"converged"}
    outline = proof_outline(prover.conditions, prover.prove().results)
    assert recheck(tmp_path, prover, outline) == {"converged", "first_are_seen", "evaluation"}


@pytest.mark.thorough
def test_a_consequence_of_a_false_lemma_about_integers_is_not_proved(tmp_path: Path) -> None:
    prover = make_prover(tmp_path, CLOCKS.replace("self.seen[p] |= self.seen[q]", "pass"))
    assert prover.proved_names().isdisjoint({"converged", "first_are_seen"})


@pytest.mark.thorough
def test_a_claim_that_repeats_a_false_bound_keeps_its_counterexample(tmp_path: Path) -> None:
    text = CLOCKS.replace("    top:", "    bumps: Annotated[int, Interval(le=9)] = 0\n    top:")
    text = text.replace("+= 1", "+= 1\n        self.bumps += 1")
    prover = make_prover(tmp_path, text, few="self.bumps <= 9")
    assert isinstance(prover.prove().results["few"], NotInductive)


@pytest.mark.thorough
def test_any_invariant_is_derived_if_its_steps_diverge(tmp_path: Path, monkeypatch) -> None:
    give_up_on_steps(monkeypatch, "hard")
    assert derived(make_prover(tmp_path, RELAY, hard=QUIET, kept=KEPT)) == {"hard"}


@pytest.mark.thorough
@pytest.mark.parametrize("names", ["ab", "abc"])
def test_equivalent_claims_whose_steps_diverge_form_no_cycle(
    tmp_path: Path, monkeypatch, names: str
) -> None:
    give_up_on_steps(monkeypatch, *names)
    prover = make_prover(tmp_path, LOSSY, **dict.fromkeys(names, KEPT))
    assert prover.proved_names() == {"evaluation"}


@pytest.mark.thorough
def test_a_derivation_is_redone_once_what_it_cites_is_derived(tmp_path: Path, monkeypatch) -> None:
    give_up_on_steps(monkeypatch, "a", "b")
    prover = make_prover(tmp_path, RELAY, a=QUIET, b=QUIET, kept=KEPT)
    assert [prover.prove().results[name].hints[DERIVATION].lemmas for name in "ab"] == [
        ("kept",)
    ] * 2


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "inductions",
    [
        [{"a": ["a"]}],
        [{"a": ["b"], "b": ["a"]}],
        [{"a": ["b"]}, {"b": ["a"]}],
        [{"a": ["b"]}],
    ],
)
def test_a_certificate_cannot_derive_claims_in_a_cycle(
    tmp_path: Path, inductions: list[dict[str, list[str]]]
) -> None:
    outline = [
        InductionProof((*group,), 1, tuple(derivation(name, *group[name]) for name in group))
        for group in inductions
    ]
    with pytest.raises(InvalidCertificateError):
        build_parameterized_certificate(make_prover(tmp_path, LOSSY, a=KEPT, b=KEPT), outline)


@pytest.mark.thorough
def test_a_certificate_still_has_to_prove_the_steps_of_what_a_derivation_cites(tmp_path) -> None:
    prover = make_prover(tmp_path, LOSSY, a=KEPT, b=KEPT)
    with pytest.raises(ConfigError) as error:
        recheck(tmp_path, prover, [InductionProof(("a", "b"), 1, (derivation("a", "b"),))])
    assert [diagnostic.code for diagnostic in error.value.diagnostics] == ["MC362"]
