"""CPython, the typed IR and the normal form agree on every library spec."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fuzzing import IS_FUZZING
from support.nearby_states import differs_from_base
from support.oracles.semantics_comparison import SemanticsComparison
from support.spec_library import (
    SPECS,
    cached_state_space,
    lower_cached_spec,
    main_spec_name,
    variant_names,
)

POOL_SIZE, VARIANT_POOL_SIZE = (300, 80) if IS_FUZZING else (80, 40)
"""States are sampled from this many, in BFS order."""
SAMPLE_SIZE, VARIANT_SAMPLE_SIZE = (POOL_SIZE, VARIANT_POOL_SIZE) if IS_FUZZING else (12, 5)

every_spec = pytest.mark.parametrize("path", SPECS, ids=[path.stem for path in SPECS])


@pytest.mark.thorough
@every_spec
def test_the_three_semantics_agree_on_a_spec(path: Path) -> None:
    explored = SemanticsComparison(cached_state_space(path, main_spec_name(path))).compare_states(
        SAMPLE_SIZE, POOL_SIZE
    )
    assert explored.errors == 0
    assert explored.steps > 0


@pytest.mark.thorough_except("fifo_refinement")
@every_spec
def test_the_three_semantics_agree_on_what_variants_change(path: Path) -> None:
    base = lower_cached_spec(path, main_spec_name(path)).module
    for name in variant_names(path):
        if IS_FUZZING or differs_from_base(lower_cached_spec(path, name).module, base):
            comparison = SemanticsComparison(
                cached_state_space(path, name), None if IS_FUZZING else base
            )
            assert comparison.compare_states(VARIANT_SAMPLE_SIZE, VARIANT_POOL_SIZE).errors == 0
