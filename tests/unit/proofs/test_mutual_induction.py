"""A lemma and a claim that depend on each other are proved by mutual induction."""

from __future__ import annotations

from pathlib import Path

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.verdict import Holds
from modelcheck.runner.spec_loading import RejectedSpec

PAIR = """
from modelcheck.lang import Spec, action, init, invariant

class Pair(Spec):
    one: bool
    two: bool

    @init
    def start(self) -> None:
        self.one = False
        self.two = False

    @action
    def swap(self) -> None:
        self.one, self.two = self.two, self.one

    @invariant
    def not_one(self) -> bool:
        return not self.one

    @invariant(lemma=True)
    def not_two(self) -> bool:
        return not self.two
"""


def test_a_lemma_may_depend_on_the_claim_that_it_supports(tmp_path: Path) -> None:
    path = tmp_path / "pair.py"
    path.write_text(PAIR, encoding="utf-8")
    (outcome,) = prove_all(ProveRequest(str(path), k=1, wants_certificate=True))
    assert not isinstance(outcome, RejectedSpec), outcome.error
    assert all(isinstance(each.verdict, Holds) for each in outcome.result.properties)
    certificate = outcome.result.certificate
    assert certificate is not None
    assert {"not_one", "not_two"} in [{*each.claims} for each in certificate.inductions]
