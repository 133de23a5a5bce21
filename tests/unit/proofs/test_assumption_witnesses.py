"""A proof for every size names the assumptions that it needs, and says how far it has searched."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs import budgets
from modelcheck.proofs.prove.assumptions import assumption_witnesses
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.report.text.prove import required_assumption_text
from modelcheck.results.proof import AssumptionNecessity

SEATS: Final = """\
from typing import Final
from modelcheck import Spec, Symmetric, action, assume, invariant

SEATS: Final[int] = 3

class Guest(Symmetric, size=2): ...

class Table(Spec):
    seated: set[Guest] = set()

    @action
    def sit(self, guest: Guest) -> None:
        self.seated.add(guest)

    @assume
    def roomy(self) -> bool:
        return SEATS > len(Guest)

    @invariant
    def seat_is_left(self) -> bool:
        return len(self.seated) < SEATS

    @invariant
    def nobody_stands(self) -> bool:
        return len(self.seated) <= SEATS

    @invariant
    def only_guests(self) -> bool:
        return len(self.seated) <= len(Guest)
"""


def needs(folder: Path) -> dict[str, AssumptionNecessity]:
    (folder / "table.py").write_text(SEATS, encoding="utf-8")
    request = ProveRequest(str(folder / "table.py"), for_all=("Guest", "SEATS"), cross_check=0)
    (outcome,) = prove_all(request)
    return {x.name: need for x in outcome.result.proofs for need in x.assumption_necessity}


@pytest.mark.thorough
def test_the_smallest_weakening_is_tried_first_and_each_size_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    loaded: list[tuple[int, int]] = []
    load = counterexamples.instantiate_if_valid

    def record(spec, sizes):
        loaded.append((sizes["Guest"], sizes["SEATS"]))
        return load(spec, sizes)

    monkeypatch.setattr(counterexamples, "instantiate_if_valid", record)
    found = needs(tmp_path)
    assert required_assumption_text(found["seat_is_left"]) == (
        "SEATS > len(Guest): with SEATS >= len(Guest), Guest = 1, SEATS = 1 "
        "has a counterexample of 1 step"
    )
    assert required_assumption_text(found["nobody_stands"]) == (
        "SEATS > len(Guest): without it, Guest = 1, SEATS = 0 has a counterexample of 1 step"
    )
    assert found["only_guests"].is_needed is False
    assert loaded == [(1, 1), (2, 2), (3, 3), (1, 0)]


def test_a_search_that_ran_out_of_time_does_not_say_that_it_found_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(budgets, "WITNESS_PER_SIZE_S", 0.0)
    monkeypatch.setattr(assumption_witnesses, "_MAX_MODELS", 1)
    assert required_assumption_text(needs(tmp_path)["seat_is_left"]) == (
        "SEATS > len(Guest) (needed by this proof; the search without it reached a limit)"
    )
