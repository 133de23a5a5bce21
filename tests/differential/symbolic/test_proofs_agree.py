"""No proof of a made-up spec is refuted: `python tests/compare_proofs.py` looks at more of them."""

from __future__ import annotations

from pathlib import Path

import compare_proofs
import pytest
from compare_proofs import WRONG, compare_all, told_of
from support.oracles.method_comparison import limited_z3
from support.thoroughness import made_up


def test_the_explorer_refutes_no_proof() -> None:
    told = compare_all(seed=0, count=made_up(4))
    assert not any(each[WRONG] for each in told.values())  # the specs are printed
    assert all(each["claims proved"] for each in told.values())


@pytest.mark.parametrize("number", [787, 1462])
def test_what_was_found_once_is_still_python(number: int, tmp_path: Path) -> None:
    # Of these specs a search took numbers for truths, or named a lemma after a tuple.
    with limited_z3():
        assert not told_of(2026, number, tmp_path)[WRONG]


def test_a_proof_that_is_wrong_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    def all_(_target: object, _given: object, names: list[str], *_: object) -> frozenset[str]:
        return frozenset(names)

    monkeypatch.setattr(compare_proofs, "reprove_claims", all_)
    told = compare_all(seed=0, count=1)
    assert any(each[WRONG] for each in told.values())
