"""Quotients, sums and products in proofs for every size."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.parameters.recompilation import recompile_for_proof
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.results.verdict import Violated
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

COUNTER: Final = """\
from math import ceil, floor
from typing import Final
from modelcheck import Spec, action, invariant

N: Final[int] = 3
F: Final[int] = 1
{constant}

class Count(Spec):
    x: int = 0

    @action
    def step(self) -> None:
        self.x = (self.x + 1) % 9

    @invariant
    def claim(self) -> bool:
        x = self.x
        return {claim}
"""
VOTE: Final = """\
from modelcheck import Spec, Symmetric, action, assume, invariant, require

F = 1

class Node(Symmetric, size=4): ...

class Vote(Spec):
    votes: set[Node] = set()
    weight: dict[Node, int] = {{}}
    won: bool = False

    @action
    def vote(self, p: Node) -> None:
        self.votes.add(p)
        self.weight[p] = 2

    @action
    def win(self) -> None:
        require(len(self.votes) > (len(Node) + F) / 2)
        self.won = True

    @assume
    def few_faults(self) -> bool:
        return 0 <= F < len(Node) / 3

    @invariant
    def claim(self) -> bool:
        return {claim}
"""
SIZES: Final = ("Node", "F")


@pytest.fixture
def write_spec(write):
    def fill_in(template: str, claim: str, constant: str = "") -> str:
        return str(write("spec.py", template.format(claim=claim, constant=constant)))

    return fill_in


def is_proved(path: str) -> bool:
    return "claim" in reprove(prepare_single_spec(path, ()), ["claim"], None, ("N", "F")).proved


@pytest.mark.thorough
@pytest.mark.parametrize(
    "claim",
    [
        *(
            f"(x {op} N / 2) == (2 * x {op} N) and (2 * N / 3 {op} F) == (2 * N {op} 3 * F)"
            for op in ("<", "<=", "==", "!=", ">=", ">")
        ),
        "(N / 3 < x <= BOTH / 2) == (N < 3 * x and 2 * x <= N + F)",
        "ceil(N / 2) + floor(N / 2) == N",
    ],
)
def test_a_quotient_is_exact_for_every_value(claim: str, write_spec) -> None:
    assert is_proved(write_spec(COUNTER, claim, "BOTH = N + F"))


@pytest.mark.thorough
@pytest.mark.parametrize("claim", ["x != N / 2", "N / 100 < 7", "ceil(N / 100) <= 1"])
def test_a_quotient_does_not_keep_its_declared_value(claim: str, write_spec) -> None:
    assert not is_proved(write_spec(COUNTER, claim))


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("claim", "constant"),
    [
        ("x < N / 2 + 9", ""),
        ("x < 90 / N", ""),
        ("x < N / F", ""),
        ("x > N / -2", ""),
        ("F / 2 < N / 3", ""),
        ("x < round(N / 2)", ""),
        ("x < HALF", "HALF = N / 2"),
    ],
)
def test_the_help_for_any_other_quotient_offers_floor_division(
    claim: str, constant: str, write_spec
) -> None:
    with pytest.raises(ConfigError) as refusal:
        is_proved(write_spec(COUNTER, claim, constant))
    diagnostic = refusal.value.diagnostics[0]
    assert diagnostic.code == "MC343"
    assert "`N // 2`" in diagnostic.advice


def test_a_quotient_of_fixed_constants_keeps_the_form_that_certificates_have(write_spec) -> None:
    spec = prepare_single_spec(write_spec(COUNTER, "x + F > N / 2"), ())
    assert recompile_for_proof(spec, ("F",)) is spec


@pytest.mark.thorough
def test_a_proof_with_quotients_in_a_guard_and_an_assumption_rechecks(
    tmp_path: Path, write_spec
) -> None:
    path = write_spec(VOTE, "not self.won or len(self.votes) > 2 * F")
    (outcome,) = prove_all(ProveRequest(path, for_all=SIZES, wants_certificate=True))
    certificate = tmp_path / "proof.json"
    certificate.write_text(serialize_certificate(outcome.result.certificate), encoding="utf-8")
    assert recheck_certificate(certificate, path, None).claims == ("claim", "evaluation")


@pytest.mark.thorough
def test_a_threshold_that_suffices_only_at_the_declared_size_is_violated(write_spec) -> None:
    path = write_spec(VOTE, "not self.won or len(self.votes) > 1")
    (outcome,) = prove_all(ProveRequest(path, for_all=SIZES))
    verdicts = {claim.name: claim.verdict for claim in outcome.result.properties}
    assert isinstance(verdicts["claim"], Violated)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("number", "is_safe"),
    [
        ("sum(self.weight.values())", True),
        ("sum(self.weight[p] for p in Node if p in self.weight)", True),
        ("sum(self.weight[p] for p in Node)", False),
        ("sum(F for p in Node if self.weight[p] > 0)", False),
        ("{True: 0}[sum(self.weight.values()) < 99]", False),
        ("len(self.votes) * F", True),
        ("max(self.weight.values()) * F", False),
    ],
)
def test_a_sum_or_product_is_arbitrary_for_evaluation_but_its_operands_may_raise(
    number: str, is_safe: bool, write_spec
) -> None:
    spec = prepare_single_spec(write_spec(VOTE, f"{number} >= 0"), ())
    prover = ParameterizedProver(
        recompile_for_proof(spec, SIZES),
        SIZES,
        Deadline(None),
        selected=("claim", "evaluation"),
    )
    assert prover.conditions.unencoded is None
    assert prover.proved_names() == ({"evaluation"} if is_safe else set())


@pytest.mark.thorough
@pytest.mark.parametrize(("others", "is_true"), [("q != p", True), ("q not in {p, r}", False)])
def test_only_a_set_that_lacks_one_element_has_all_but_one(
    others: str, is_true: bool, write_spec
) -> None:
    count = f"len({{q for q in Node if {others}}})"
    path = write_spec(VOTE, f"all({count} == len(Node) - 1 for p in Node for r in Node)")
    proved = reprove(prepare_single_spec(path, ()), ["claim"], None, SIZES, 0).proved
    assert ("claim" in proved) == is_true


def scope(path: str, names: tuple[str, ...]) -> str:
    """Return the scope of a proof, which its recheck must repeat."""
    (outcome,) = prove_all(ProveRequest(path, for_all=names, wants_certificate=True))
    saved = Path(path).with_suffix(".json")
    saved.write_text(serialize_certificate(outcome.result.certificate), encoding="utf-8")
    assert recheck_certificate(saved, path, None).abstractions == outcome.result.abstractions
    return " ".join(outcome.result.abstractions)


@pytest.mark.thorough
@pytest.mark.parametrize("op", ["/", "//"])
def test_the_scope_says_if_a_quotient_is_taken_as_exact(op: str, write_spec) -> None:
    path = write_spec(COUNTER, f"(x > N {op} 2) == (2 * x > N)")
    assert ("`/` is exact" in scope(path, ("N",))) == (op == "/")


@pytest.mark.thorough
@pytest.mark.parametrize("relation", ["==", "<="])
def test_the_scope_says_if_a_fixed_constant_limits_a_sort(relation: str, write_spec) -> None:
    template = VOTE.replace("0 <= F < len(Node) / 3", f"len(Node) {relation} 3 * F + 1")
    path = write_spec(template, "True")
    assert "limit `Node` to a size of 4" in scope(path, ("Node",))
    assert "limit" not in scope(path, SIZES)
