"""For sorts of every size, a claim that is too hard or has no encoding costs no other verdict."""

from __future__ import annotations

from collections.abc import Callable
from math import inf
from pathlib import Path
from typing import Final

import pytest
from support.sorted_specs import write_spec

from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.every_size.solving import induction
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Result
from modelcheck.runner.spec_loading import prepare_single_spec

CHAIN: Final = """\
from modelcheck import Ordered, Spec, action, invariant, require

class P(Ordered, size=2): ...

class Chain(Spec):
    a: set[P] = set()
    b: set[P] = set()
    c: set[P] = set()

    @action
    def first(self, p: P) -> None:
        self.a.add(p)

    @action
    def second(self, p: P) -> None:
        require(p in self.a)
        self.b.add(p)

    @action
    def third(self, p: P) -> None:
        require(p in self.b)
        self.c.add(p)

    @invariant
    def easy(self) -> bool:
        return self.c <= self.b

    @invariant
    def dependent(self) -> bool:
        return self.c <= self.a

    @invariant(lemma=True)
    def support(self) -> bool:
        return self.b <= self.a
"""
SUPPORT: Final = "self.b <= self.a"
ALL: Final = {"easy", "dependent", "support", "evaluation"}


def prove(path: str, **options) -> Result:
    (outcome,) = prove_all(ProveRequest(path, for_all=("P",), **options))
    return outcome.result


def proved(result: Result) -> set[str]:
    return {claim.name for claim in result.properties if isinstance(claim.verdict, Holds)}


def make_prover(write, seconds: float | None = None, **options) -> ParameterizedProver:
    spec = prepare_single_spec(str(write("chain.py", CHAIN)), ())
    return ParameterizedProver(spec, ("P",), Deadline.after(seconds), **options)


def intercept(monkeypatch: pytest.MonkeyPatch, answer: Callable[[str, float], object]) -> None:
    """Let `answer`, given the claim and the effort, replace the solver unless it returns `None`."""
    solve = induction.InductionProver._solve  # noqa: SLF001

    def patched(self, query, *arguments):
        owner = next((name for name, own in self.conditions.queries.items() if query in own), None)
        replacement = answer(owner, self.effort) if owner and query.has_pre_state else None
        return replacement or solve(self, query, *arguments)

    monkeypatch.setattr(induction.InductionProver, "_solve", patched)


def needs_effort(claim: str, least: float) -> Callable[[str, float], object]:
    gave_up = induction._OUT_OF_EFFORT  # noqa: SLF001
    return lambda name, effort: gave_up if name == claim and effort < least else None


@pytest.mark.thorough
def test_a_lemma_without_an_encoding_is_reported_and_never_assumed(write, tmp_path: Path) -> None:
    path = str(
        write("chain.py", CHAIN.replace(SUPPORT, "all(p in self.a for p in sorted(self.b)[:9])"))
    )
    result = prove(path, wants_certificate=True)
    assert proved(result) == {"easy"}
    verdicts = {claim.name: claim.verdict for claim in result.properties}
    assert verdicts["support"] == Inconclusive(Reason.NOT_ENCODABLE)
    messages = {proof.name: proof.solver_message for proof in result.proofs}
    assert messages["support"].startswith("chain.py:34 uses the elements of a set or sort as a")
    assert messages["evaluation"] == "whether `support` raises"
    certificate = tmp_path / "proof.json"
    certificate.write_text(serialize_certificate(result.certificate), encoding="utf-8")
    assert recheck_certificate(certificate, path, None).claims == ("easy",)
    assert {*result.certificate.not_proved} == ALL - {"easy"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("divisor", "is_safe"), [("2", True), ("(2 - len(self.a) // 3 * 2)", False)]
)
def test_evaluation_covers_the_errors_of_a_claim_that_is_left_out(
    write, divisor: str, is_safe: bool
) -> None:
    count = "len({2 * i for i in range(len(self.a))})"
    lookup = "{2: 0}" + f"[{divisor}]"
    spec = prepare_single_spec(
        str(write("chain.py", CHAIN.replace(SUPPORT, f"{count} >= {lookup}"))), ()
    )
    names = ParameterizedProver(spec, ("P",), Deadline(None)).proved_names()
    assert names == ({"easy", "evaluation"} if is_safe else {"easy"})


@pytest.mark.thorough
def test_a_selection_without_any_encoding_is_refused(write) -> None:
    path = str(write("chain.py", CHAIN.replace(SUPPORT, "len(sorted(self.b)[:9]) >= 0")))
    (outcome,) = prove_all(ProveRequest(path, for_all=("P",), properties=("support",)))
    assert [diagnostic.code for diagnostic in outcome.error.diagnostics] == ["MC356"]


def test_a_step_without_an_encoding_is_refused_before_any_search(tmp_path, monkeypatch) -> None:
    monkeypatch.delattr("modelcheck.commands.prove.command.find_counterexamples")
    path = write_spec(tmp_path, {"members": "owner: dict[tuple[P, ...], P] = {}"})
    (outcome,) = prove_all(ProveRequest(str(path), for_all=("P",), find=True))
    assert [diagnostic.code for diagnostic in outcome.error.diagnostics] == ["MC356"]


@pytest.mark.thorough
def test_a_hopeless_lemma_costs_only_the_claims_that_need_it(write, monkeypatch) -> None:
    intercept(monkeypatch, needs_effort("support", inf))
    assert make_prover(write).proved_names() == {"easy", "evaluation"}
    assert make_prover(write, seconds=600).proved_names() == ALL


@pytest.mark.thorough
def test_a_claim_is_tried_again_once_its_lemma_is_proved(write, monkeypatch) -> None:
    intercept(monkeypatch, needs_effort("support", 2_000_000))
    assert make_prover(write).proved_names() == ALL


@pytest.mark.thorough
@pytest.mark.parametrize("reason", [Reason.TIME, Reason.MEMORY])
def test_a_limit_keeps_only_the_closed_proofs(write, monkeypatch, reason: Reason) -> None:
    def cancel(name: str, _: float) -> None:
        if name == "support":  # `dependent` is discharged by now, and cites it
            raise CancelledError(reason)

    intercept(monkeypatch, cancel)
    result = prove(str(write("chain.py", CHAIN)), wants_certificate=True)
    assert (proved(result), result.stopped) == ({"easy"}, reason)
    assert result.certificate.claims == ("easy",)


@pytest.mark.thorough
def test_a_claim_that_is_neither_selected_nor_cited_is_not_tried(write, monkeypatch) -> None:
    tried: set[str] = set()
    intercept(monkeypatch, lambda name, _: tried.add(name))
    assert make_prover(write, selected=("easy",)).proved_names() == tried == {"easy"}
    assert make_prover(write, selected=("dependent",)).proved_names() >= {"dependent", "support"}


@pytest.mark.thorough
def test_a_selected_claim_does_not_rest_on_a_false_lemma(write) -> None:
    text = CHAIN.replace("require(p in self.a)", "require(p in self.a or len(P) > 2)")
    assert proved(prove(str(write("chain.py", text)), properties=("dependent",))) == set()


@pytest.mark.thorough
@pytest.mark.parametrize(("bound", "is_complete"), [("2 * len(P)", True), ("0", False)])
def test_a_lemma_without_an_encoding_fails_only_if_refuted(write, bound, is_complete) -> None:
    lemma = f"""
    @invariant(lemma=True)
    def few(self) -> bool:
        return len(self.a) * len(self.b) <= {bound} * len(P)
"""
    result = prove(str(write("chain.py", CHAIN + lemma)), cross_check=0)
    assert (proved(result), result.complete) == (ALL, is_complete)
    assert (result.note == "not proved, and not needed: `few`") is is_complete


@pytest.mark.thorough
def test_an_undecided_step_is_named(write, monkeypatch) -> None:
    intercept(monkeypatch, needs_effort("support", inf))
    message = prove(str(write("chain.py", CHAIN)), cross_check=0).proof("support").solver_message
    assert message.startswith("the solver could not decide whether `first` preserves it")
