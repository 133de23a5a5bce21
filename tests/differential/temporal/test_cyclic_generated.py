"""Native liveness agrees with the Python engine on generated cyclic specs."""

from __future__ import annotations

from collections import Counter
from typing import Final

import pytest
from support.fuzzing import fuzz_spec_count
from support.oracles.cyclic_comparison import FEATURES, compare_generated

from modelcheck.liveness.native import compilation

pytestmark = pytest.mark.thorough_except(
    "test_both_engines_agree_if_edges_show_the_enabled_actions"
)

SAMPLE: Final = (1, 2, 3, 6, 7, 9)
"""Specs 3 and 7 have an SCC of more than 1,000 states."""


def test_both_engines_give_the_same_verdicts_on_cyclic_specs(tmp_path):
    tally = Counter()
    for seed in sorted({*SAMPLE, *range(fuzz_spec_count(0))}):
        tally += compare_generated(seed, tmp_path)
    assert min(tally["claims: holds"], tally["claims: violated"]) >= tally["specs"]
    assert all(tally[f"specs with {feature}"] for feature in FEATURES)
    assert tally["specs checked on the quotient"] == tally["specs with symmetry"]


def test_both_engines_agree_if_edges_show_the_enabled_actions(tmp_path, monkeypatch):
    edge_names, selections = compilation._edge_names, []  # noqa: SLF001  # to lower its limit

    def with_too_few_bits(module, fair):
        monkeypatch.setattr(compilation, "_MAX_NAMES", len(fair) + len(module.fair) - 1)
        selections.append(edge_names(module, fair))
        return selections[-1]

    monkeypatch.setattr(compilation, "_edge_names", with_too_few_bits)
    for seed in sorted({1, 2, *range(fuzz_spec_count(0))}):
        compare_generated(seed, tmp_path)
    assert any(selections)
