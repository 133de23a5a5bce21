"""A spec built from components has the states and steps of its flat equivalent."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import explore_native, load_program, native_options, sample_opt_levels
from support.fuzzing import IS_FUZZING
from support.oracles.semantics_comparison import SemanticsComparison
from support.spec_library import cached_state_space, load_cached_file

from modelcheck.engines.options import OptLevel
from modelcheck.results.verdict import Limits, Statistics, Violated
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except(
    "test_a_layered_spec_has_the_orbits_of_the_flat_spec[layered_broadcast]"
)

FILES = sorted((Path(__file__).parents[1] / "specs" / "layers").glob("*.py"))
VARIANTS = [
    (path, each.name)
    for path in FILES
    for each in load_cached_file(path).specs
    if each.variant is not None
]
ALL = Options(keep_going=True)
POOL_SIZE, SAMPLE_SIZE = (400, 60) if IS_FUZZING else (150, 20)
"""The size of the BFS pool, and of the sample from it on which the semantics are compared."""

files = pytest.mark.parametrize("path", FILES, ids=[path.stem for path in FILES])


@files
def test_a_layered_spec_has_the_counts_of_the_flat_spec_in_both_engines(
    path: Path,
) -> None:
    layered, flat = (load_program(path, name) for name in ("Layered", "Flat"))
    result = explore_in_python(layered, ALL)
    assert explore_native(layered, ALL, workers=1, opt_levels=sample_opt_levels(layered)) == result
    assert (
        result.statistics
        == explore_native(flat, ALL, workers=1, opt_levels=(OptLevel.NONE,)).statistics
    )
    assert result.complete


@files
def test_a_layered_spec_has_the_orbits_of_the_flat_spec(path: Path) -> None:
    programs = [load_program(path, name) for name in ("Layered", "Flat")]
    layered, flat = (explore(each, ALL, native_options()) for each in programs)
    assert (layered.engine, flat.engine) == ("native", "native")
    assert layered.symmetry.group_order > 1
    assert (layered.statistics, layered.symmetry) == (flat.statistics, flat.symmetry)


@files
def test_the_three_semantics_agree_on_a_layered_spec(path: Path) -> None:
    explored = SemanticsComparison(cached_state_space(path, "Layered")).compare_states(
        SAMPLE_SIZE, POOL_SIZE
    )
    assert explored.complete or explored.states == SAMPLE_SIZE
    assert explored.errors == 0


@pytest.mark.parametrize(("path", "name"), VARIANTS)
def test_a_variant_may_replace_a_component_or_handler(path: Path, name: str) -> None:
    program = load_program(path, name)
    options = ALL if IS_FUZZING else Options(Limits(states=1000), keep_going=True)
    result = explore_in_python(program, options)
    assert explore_native(program, options, workers=1, opt_levels=(OptLevel.NONE,)) == result
    violated = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
    mark = load_cached_file(path).get_spec(name).variant
    assert mark is not None
    assert tuple(violated) == mark.breaks


def test_layered_perfect_links_have_the_counts_of_the_catalogue() -> None:
    (path,) = (each for each in FILES if each.stem == "layered_links")
    good, forgetful = (
        explore_in_python(load_program(path, name), ALL) for name in ("Layered", "WithoutMemory")
    )
    assert good.statistics == Statistics(25, 71, 6)
    assert forgetful.statistics == Statistics(49, 141, 10)
