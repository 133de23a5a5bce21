"""The safety checks for liveness agree with the full search on generated specs."""

from __future__ import annotations

from collections import Counter
from typing import Final

import pytest
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.acyclic_comparison import compare_generated

pytestmark = pytest.mark.thorough_except(
    "test_the_rules_prove_and_refute_only_what_the_full_search_does"
)

STUTTERING_FAIR_SETS: Final = (3, 6)
"""Specs with a false proof if a stuttering step enabled a `@fair` set."""
PASSED_TOKENS: Final = (30, 34)
"""Specs with a false proof if a step within an orbit counted as stuttering."""


def test_the_rules_prove_and_refute_only_what_the_full_search_does(tmp_path):
    sample = (*STUTTERING_FAIR_SETS, *PASSED_TOKENS, 8, 11, 19)
    tally = Counter()
    for seed in range(fuzz_spec_count(0)) if IS_FUZZING else sample:
        tally += compare_generated(seed, tmp_path, is_end_to_end=seed % 20 == 3)
    assert tally["claims proved by the rules"] >= tally["specs"] / 2
    assert tally["claims refuted by a stuck state"] >= tally["specs"] / 2
    assert tally["claims proved by the rules end to end"]
    assert tally["claims with a premise proved by the rules"]
