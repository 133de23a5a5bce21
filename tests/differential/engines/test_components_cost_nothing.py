"""A spec built from components has the states and steps of its flat equivalent."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import means, natively, one_of, program_of
from support.oracles.semantics_comparison import Comparison
from support.spec_library import opened, reachable

from modelcheck.explicit.engines.native import explore
from modelcheck.explicit.engines.reference import Options
from modelcheck.explicit.engines.reference import explore as explore_in_python
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.semantics.results.verdict import Statistics, Violated

FILES = sorted((Path(__file__).parents[1] / "specs" / "layers").glob("*.py"))
TWINS = [
    (path, each.name) for path in FILES for each in opened(path).specs if each.variant is not None
]
ALL = Options(keep_going=True)
AMONG, MOST = 400, 60
"""The size of the BFS pool, and of the sample from it on which the semantics are compared."""

files = pytest.mark.parametrize("path", FILES, ids=[path.stem for path in FILES])


@files
def test_a_layered_spec_has_the_counts_of_the_flat_spec_in_both_engines(
    path: Path,
) -> None:
    layered, flat = (program_of(path, name) for name in ("Layered", "Flat"))
    result = explore_in_python(layered, ALL)
    assert natively(layered, ALL, workers=1, cares=one_of(layered)) == result
    assert result.figures == natively(flat, ALL, workers=1, cares=(OptLevel.QUICK,)).figures
    assert result.complete


@files
def test_a_layered_spec_has_the_orbits_of_the_flat_spec(path: Path) -> None:
    programs = [program_of(path, name) for name in ("Layered", "Flat")]
    layered, flat = (explore(each, ALL, means()) for each in programs)
    assert (layered.engine, flat.engine) == ("native", "native")
    assert layered.symmetry.group_order > 1
    assert (layered.figures, layered.symmetry) == (flat.figures, flat.symmetry)


@files
def test_the_three_semantics_agree_on_a_layered_spec(path: Path) -> None:
    explored = Comparison(reachable(path, "Layered")).explore(MOST, AMONG)
    assert explored.complete or explored.states == MOST
    assert explored.errors == 0


@pytest.mark.parametrize(("path", "name"), TWINS)
def test_a_variant_may_replace_a_component_or_handler(path: Path, name: str) -> None:
    program = program_of(path, name)
    result = explore_in_python(program, ALL)
    assert natively(program, ALL, workers=1, cares=(OptLevel.QUICK,)) == result
    violated = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
    mark = opened(path).named(name).variant
    assert mark is not None
    assert tuple(violated) == mark.breaks


def test_layered_perfect_links_have_the_counts_of_the_catalogue() -> None:
    (path,) = (each for each in FILES if each.stem == "layered_links")
    good, forgetful = (
        explore_in_python(program_of(path, name), ALL) for name in ("Layered", "WithoutMemory")
    )
    assert good.figures == Statistics(25, 71, 6)
    assert forgetful.figures == Statistics(49, 141, 10)
