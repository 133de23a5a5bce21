"""Inference of lemmas with `any`, and of bounds on faults, for every size."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.commands.prove import command
from modelcheck.proofs import budgets
from modelcheck.proofs.find import all_sizes_search
from modelcheck.proofs.prove.assumptions import assumption_witnesses
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Result, Violated

pytestmark = [pytest.mark.thorough, pytest.mark.usefixtures("short_searches")]

SPECS: Final = Path(__file__).parent / "existential_specs"
SERVICES: Final = Path(__file__).parents[3] / "benchmarks/specs/inference/held_out_services.py"
FAULTS: Final = "Node,BYZANTINE,SYMMETRIC,OMISSION,CRASH"


def prove(target: str, for_all: str, *, find: bool = True) -> Result:
    names = tuple(for_all.split(","))
    request = ProveRequest(str(SPECS / target), for_all=names, find=find, cross_check=0)
    (outcome,) = command.prove_all(request)
    assert isinstance(outcome, Outcome), outcome
    return outcome.result


def verdicts(result: Result) -> dict[str, type]:
    return {claim.name: type(claim.verdict) for claim in result.properties}


def test_a_lemma_searches_a_set_of_records_by_one_field() -> None:
    result = prove("work_sharing.py::WorkSharing", "Worker,Job")
    assert verdicts(result)["nothing_is_dropped"] is Holds
    (lemma,) = result.lemmas
    assert "any(i1.job == j for i1 in self.moving)" in lemma.condition


def test_a_lemma_reuses_the_any_of_the_claim(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(all_sizes_search, "try_clause_lemmas", lambda *_: None)  # It suffices too.
    result = prove("alarm.py", "F,Node")
    assert verdicts(result)["no_false_alarm"] is Holds
    assert "len(self.faulty) <= F" in [lemma.condition for lemma in result.lemmas]
    assert any("for p1 in self.saw_fire)" in lemma.condition for lemma in result.lemmas)


def test_a_lemma_quantifies_over_a_conjunction() -> None:
    assert verdicts(prove(f"{SERVICES}::ClientServer", "Node,Key,Value"))["was_requested"] is Holds


def test_faults_that_the_declared_size_lacks_get_their_lemmas(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    # On a slow machine, this search needs more than the default budget.
    monkeypatch.setattr(budgets, "LEMMAS_PER_CLAIM_S", 300.0)
    monkeypatch.setattr(assumption_witnesses, "_MAX_MODELS", 1)
    result = prove("hybrid_broadcast.py::HybridBroadcast", FAULTS)
    assert verdicts(result) == {"unforgeability": Holds, "evaluation": Holds}


def test_the_size_of_a_union_is_bounded_only_by_all_its_parts() -> None:
    found = verdicts(prove("fault_classes.py", "Node", find=False))
    assert (found["within_all"], found["within_three"]) == (Holds, Violated)


@pytest.mark.parametrize(
    ("target", "for_all", "claim"),
    [
        ("work_sharing.py::BrokenWorkSharing", "Worker,Job", "nothing_is_dropped"),
        ("hybrid_broadcast.py::BrokenHybridBroadcast", FAULTS, "unforgeability"),
    ],
)
def test_a_broken_variant_is_violated(target: str, for_all: str, claim: str) -> None:
    assert verdicts(prove(target, for_all))[claim] is Violated
