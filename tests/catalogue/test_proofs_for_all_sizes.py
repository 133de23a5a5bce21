"""Proofs for every N: the assumptions that each claim needs, and where thresholds fail.

The expected values are from Bracha (1987) and from Srikanth and Toueg (1987), cited in the specs.
Agreement, integrity, unforgeability and correctness need only F <= T; the rest also need N > 3 T.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path

import pytest
from support.first_search import without_first_search

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.prove.explicit.counterexamples import confirm_violation, instantiate_spec
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Completeness, Holds, Method, Violated
from modelcheck.runner.spec_loading import (
    PreparedSpec,
    load_target,
    prepare_single_spec,
    prepare_spec,
    resolve_single_target,
)

pytestmark = pytest.mark.thorough

ALL_N = Path(__file__).parents[2] / "specs" / "all_n"
RESILIENCE, FAULTS = "N > 3 * T", "F <= T"
SHARES_PROOFS = pytest.mark.xdist_group("cached proofs")
"""Keeps the tests that call `prove_cached` with the same arguments in one process."""


@cache
def prove_cached(name: str, for_all: str) -> Outcome:
    (outcome,) = prove_all(ProveRequest(str(ALL_N / name), for_all=tuple(for_all.split(","))))
    assert isinstance(outcome, Outcome), outcome
    return outcome


def needed_assumptions(outcome: Outcome, claim: str) -> set[str]:
    (proof,) = (each for each in outcome.result.proofs if each.name == claim)
    assert all(each.is_needed is not None for each in proof.assumption_necessity)
    return {each.text for each in proof.assumption_necessity if each.is_needed}


@pytest.mark.no_cover
@pytest.mark.parametrize(
    ("name", "for_all"),
    [
        ("bracha.py", "N,T,F"),
        ("srikanth_toueg.py", "N,T,F"),
        ("majority_vote.py", "N"),
    ],
)
@SHARES_PROOFS
def test_every_claim_is_proved_for_every_size(name: str, for_all: str) -> None:
    outcome = prove_cached(name, for_all)
    assert {each.verdict for each in outcome.result.properties} == {
        Holds(Completeness(Method.FOR_ALL, None))
    }
    assert outcome.exit_code == 0


@pytest.mark.no_cover
@pytest.mark.parametrize(
    ("name", "claim", "carried_by"),
    [
        ("bracha.py", "agreement", {FAULTS}),
        ("bracha.py", "integrity", {FAULTS}),
        ("bracha.py", "totality_when_quiet", {FAULTS, RESILIENCE}),
        ("bracha.py", "validity_when_quiet", {FAULTS, RESILIENCE}),
        ("srikanth_toueg.py", "unforgeability", {FAULTS}),
        ("srikanth_toueg.py", "correctness_when_quiet", {FAULTS}),
        ("srikanth_toueg.py", "relay_when_quiet", {FAULTS, RESILIENCE}),
    ],
)
@SHARES_PROOFS
def test_each_claim_needs_the_assumptions_that_the_literature_says(
    name: str, claim: str, carried_by: set[str]
) -> None:
    outcome = prove_cached(name, "N,T,F")
    assert needed_assumptions(outcome, claim) & {FAULTS, RESILIENCE} == carried_by
    (proof,) = (each for each in outcome.result.proofs if each.name == claim)
    for need in proof.assumption_necessity:
        if need.text in carried_by:
            assert need.counterexample is not None
            sizes = dict(need.counterexample.values)
            n, t, f = sizes["N"], sizes["T"], sizes["F"]
            assert isinstance(n, int)
            assert isinstance(t, int)
            assert isinstance(f, int)
            is_resilient, is_within = n > 3 * t, f <= t
            assert (is_resilient, is_within) == (need.text != RESILIENCE, need.text != FAULTS)
            again = instantiate_spec(prepare_all_n_spec(name), {"N": n, "T": t, "F": f})
            replayed = confirm_violation(again, claim, need.counterexample.trace)
            assert replayed is not None
            assert replayed.trace == need.counterexample.trace


def prepare_all_n_spec(name: str) -> PreparedSpec:
    target = resolve_single_target(str(ALL_N / name))
    file, (outcome,) = load_target(target, ())
    return prepare_spec(target, (), file, outcome)


@pytest.mark.no_cover
@pytest.mark.parametrize(
    ("variant", "claim", "for_all"),
    [
        ("bracha.py::EchoesOfTwo", "totality_when_quiet", "N,T,F"),
        ("bracha.py::AmplificationOfOne", "integrity", "N,T,F"),
        ("bracha.py::DeliveryOfTwo", "totality_when_quiet", "N,T,F"),
        ("srikanth_toueg.py::EchoOfOne", "unforgeability", "N,T,F"),
        ("srikanth_toueg.py::AcceptanceOfTwo", "relay_when_quiet", "N,T,F"),
    ],
)
def test_a_wrong_threshold_is_violated_at_small_sizes(
    variant: str, claim: str, for_all: str
) -> None:
    request = ProveRequest(
        str(ALL_N / variant), for_all=tuple(for_all.split(",")), properties=(claim,)
    )
    with without_first_search():
        (outcome,) = prove_all(request)
    assert isinstance(outcome, Outcome)
    (failed,) = outcome.result.properties
    (proof,) = outcome.result.proofs
    assert isinstance(failed.verdict, Violated)
    sizes = dict(proof.values)
    n, t, f = sizes["N"], sizes["T"], sizes["F"]
    assert isinstance(n, int)
    assert isinstance(t, int)
    assert isinstance(f, int)
    # The sizes satisfy the protocol's assumptions, so the threshold is at fault.
    assert n > 3 * t
    assert 0 <= f <= t
    assert n <= 10
    assert failed.verdict.trace.depth <= 8


@pytest.mark.no_cover
@pytest.mark.parametrize(
    ("variant", "claim", "for_all"),
    [
        ("fifo_numbers.py::SkippingGaps", "history.fifo_order", "Node,Msg"),
        ("vector_clocks.py::WithoutDependencies", "history.causal_order", "Node,Msg"),
        ("sequencer.py::SkippingGaps", "history.total_order", "Node,Msg"),
        ("isis_priorities.py::WithoutLearningNumbers", "history.total_order", "Node,Msg"),
        ("echo_broadcast.py::SmallQuorums", "history.consistency", "Node,Value,F"),
    ],
)
def test_a_broken_broadcast_is_not_proved(variant: str, claim: str, for_all: str) -> None:
    sizes = tuple(for_all.split(","))
    request = ProveRequest(str(ALL_N / variant), for_all=sizes, properties=(claim,))
    (outcome,) = prove_all(request)
    assert isinstance(outcome, Outcome)
    (result,) = outcome.result.properties
    assert isinstance(result.verdict, Violated)
    # The search has answered, so ask the prover too.
    assert not reprove(prepare_single_spec(request.spec, ()), [claim], None, sizes, 0).proved


@pytest.mark.no_cover
def test_the_consistency_of_echo_broadcast_needs_more_than_three_processes_per_fault() -> None:
    outcome = prove_cached("echo_broadcast.py", "Node,Value,F")
    assert "len(Node) >= 3 * F + 1" in needed_assumptions(outcome, "history.consistency")


@pytest.mark.no_cover
@pytest.mark.parametrize("variant", ["HalfIsEnough", "HalfMayCrash"])
def test_majority_vote_variants_are_violated_at_their_own_sizes(variant: str) -> None:
    with without_first_search():
        (outcome,) = prove_all(ProveRequest(str(ALL_N / f"majority_vote.py::{variant}")))
    assert isinstance(outcome, Outcome)
    failed = {each.name for each in outcome.result.properties if isinstance(each.verdict, Violated)}
    expected = {"HalfIsEnough": "agreement", "HalfMayCrash": "unanimity_when_quiet"}
    assert expected[variant] in failed


@pytest.mark.no_cover
@pytest.mark.parametrize("managers", [3, 5, 7])
def test_two_phase_commit_is_proved_for_some_numbers_of_managers(managers: int) -> None:
    path = ALL_N.parent / "two_phase_commit.py"
    given = (("ResourceManager", str(managers)),)
    (outcome,) = prove_all(ProveRequest(str(path), given))
    assert isinstance(outcome, Outcome)
    assert {each.verdict for each in outcome.result.properties} == {
        Holds(Completeness(Method.INDUCTION, None))
    }


WIDE = """\
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, action, assume, init, invariant, require

N: Final[int] = 4


class Ballots(Spec):
    cast: Annotated[int, Interval(ge=0, le={bound})]

    @init
    def start(self) -> None:
        self.cast = 0

    @action
    def vote(self) -> None:
        require(self.cast < N)
        self.cast += 1

    @assume
    def somebody(self) -> bool:
        return N >= {least}

    @invariant
    def few(self) -> bool:
        return self.cast <= N
"""


def test_a_bound_that_is_wrong_for_some_size_is_an_evaluation_error(tmp_path: Path) -> None:
    path = tmp_path / "ballots.py"
    for bound, least, is_right in (("N", 0, True), ("N - 1", 1, False), ("2 * N - 1", 1, True)):
        path.write_text(WIDE.format(bound=bound, least=least), encoding="utf-8")
        (outcome,) = prove_all(ProveRequest(str(path), for_all=("N",)))
        assert isinstance(outcome, Outcome), outcome
        verdicts = {each.name: each.verdict for each in outcome.result.properties}
        assert isinstance(verdicts["evaluation"], Holds) == is_right
        assert isinstance(verdicts["evaluation"], Violated) != is_right
        assert outcome.exit_code == (0 if is_right else 75)


def test_a_bound_that_is_wrong_for_one_size_is_reported_at_that_size(tmp_path: Path) -> None:
    path = tmp_path / "ballots.py"
    path.write_text(WIDE.format(bound="2 * N - 2", least=1), encoding="utf-8")
    (outcome,) = prove_all(ProveRequest(str(path), for_all=("N",)))
    assert isinstance(outcome, Outcome), outcome
    proofs = {each.name: each for each in outcome.result.proofs}
    assert dict(proofs["evaluation"].values) == {"N": 1}
