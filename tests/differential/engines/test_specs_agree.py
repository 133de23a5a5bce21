"""CPython, the typed IR and the normal form agree on every library spec."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.nearby_states import has_otherwise
from support.oracles.semantics_comparison import Comparison
from support.spec_library import SPECS, main, reachable, spec_of, twins
from support.thoroughness import IS_FULL

AMONG, AMONG_OF_TWINS = (300, 80) if IS_FULL else (120, 40)
"""States are sampled from this many, in BFS order."""
MOST, MOST_OF_TWINS = (AMONG, AMONG_OF_TWINS) if IS_FULL else (24, 8)

every_spec = pytest.mark.parametrize("path", SPECS, ids=[path.stem for path in SPECS])


@every_spec
def test_the_three_semantics_agree_on_a_spec(path: Path) -> None:
    explored = Comparison(reachable(path, main(path))).explore(MOST, AMONG)
    assert explored.errors == 0
    assert explored.steps > 0


@every_spec
def test_the_three_semantics_agree_on_what_variants_change(path: Path) -> None:
    base = spec_of(path, main(path)).module
    for name in twins(path):
        if IS_FULL or has_otherwise(spec_of(path, name).module, base):
            comparison = Comparison(reachable(path, name), None if IS_FULL else base)
            assert comparison.explore(MOST_OF_TWINS, AMONG_OF_TWINS).errors == 0
