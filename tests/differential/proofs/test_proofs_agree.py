"""No proof of a generated spec is refuted; `tests/campaigns/compare_proofs.py` checks more."""

from __future__ import annotations

from pathlib import Path

import pytest
from campaigns import compare_proofs
from campaigns.compare_proofs import REFUTED, compare_all, compare_one_spec
from support.fuzzing import fuzz_spec_count
from support.oracles.method_comparison import limited_z3

from modelcheck.proofs.prove.stored.manifest_proofs import Reproof

pytestmark = pytest.mark.thorough_except("test_inferred_lemmas_are_valid_python[787]")


def test_explicit_search_refutes_no_proof() -> None:
    tallies = compare_all(seed=0, count=fuzz_spec_count(4))
    assert not any(each[REFUTED] for each in tallies.values())  # failing specs are printed
    assert all(each["claims proved"] for each in tallies.values())


@pytest.mark.parametrize("number", [787, 1462])
def test_inferred_lemmas_are_valid_python(number: int, tmp_path: Path) -> None:
    # These specs tempt lemma inference to use integers as Booleans, or to name a lemma after a
    # tuple.
    with limited_z3():
        assert not compare_one_spec(2026, number, tmp_path)[REFUTED]


def test_an_unsound_proof_is_detected(monkeypatch: pytest.MonkeyPatch) -> None:
    def prove_everything(_target: object, _given: object, names: list[str], *_: object) -> Reproof:
        return Reproof(frozenset(names), {})

    monkeypatch.setattr(compare_proofs, "reprove", prove_everything)
    tallies = compare_all(seed=0, count=1)
    assert any(each[REFUTED] for each in tallies.values())
