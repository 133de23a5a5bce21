"""Symmetry reduction visits one state per orbit and preserves all results.

The expected counts are those of models in the literature, computed by other tools.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest
from support.engines import native_options
from support.oracles.brute_force_orbits import count_orbits
from support.spec_library import SPECS, lower_cached_spec, main_spec_name, spec_names

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import OptLevel, ShownCovers
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.symmetry_group import symmetry_group
from modelcheck.liveness.result import LivenessMemo
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Result
from modelcheck.runner import spec_loading
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except("two_phase_commit-parameters0-2-56-34")

MORE = Path(__file__).parents[1] / "specs"

TWO_PHASE, EAGER, ISIS = "two_phase_commit", "eager_reliable_broadcast", "isis"


PATHS = {path.stem: path for path in (*SPECS, *sorted(MORE.glob("*.py")))}
CLASSES = [
    (path.stem, name)
    for path in PATHS.values()
    if path.stem != "raising" and "(Symmetric" in path.read_text(encoding="utf-8")
    for name in spec_names(path)
]
"""The specs with symmetries."""
SYMMETRIC_PARAMETERS = {"fifo_broadcast": {"Process": "2", "K": "1,1"}}
"""Parameters that make the processes symmetric."""


def load_by_stem(stem: str, parameters: Mapping[str, str], name: str | None = None) -> Program:
    path = PATHS[stem]
    if not parameters:
        return spec_loading.build_program(lower_cached_spec(path, name or main_spec_name(path)))
    loaded = load_spec_file(path, dict(parameters))
    return spec_loading.build_program(lower(loaded, name or loaded.main_spec().name))


COUNTED = [
    (TWO_PHASE, {"ResourceManager": "2"}, 2, 56, 34),
    (TWO_PHASE, {"ResourceManager": "3"}, 6, 288, 80),
    (ISIS, {}, 2, 434, 218),
    ("counters", {}, 6, 123, 29),
    ("sets", {"Process": "2"}, 4, 81, 27),
    ("sets", {}, 12, 729, 92),
    ("votes", {}, 24, 343, 27),
    ("links", {"Message": "2"}, 2, 25, 15),
    ("links", {}, 24, 625, 70),
    ("fifo", {"SENDS": "2,1,0"}, 1, 1537, 1537),
    ("fifo", {"Process": "2", "SENDS": "2,2"}, 2, 984, 508),
    (EAGER, {}, 2, 2533, 1311),
    (TWO_PHASE, {"ResourceManager": "4"}, 24, 1568, 166),
    ("counters", {"K": "2"}, 6, 2616, 480),
    ("votes", {"Voter": "4"}, 96, 2401, 65),
    ("fifo", {}, 6, 4496, 776),
]


@pytest.mark.parametrize(("stem", "parameters", "order", "states", "orbits"), COUNTED)
def test_there_is_one_canonical_state_per_orbit(
    stem: str, parameters: dict[str, str], order: int, states: int, orbits: int
) -> None:
    program = load_by_stem(stem, parameters)
    assert symmetry_group(program.module).order == order
    assert count_orbits(program) == (states, orbits, orbits)


@pytest.mark.parametrize("count", range(5, 11))
def test_two_phase_commit_has_the_published_orbit_counts(count: int) -> None:
    program = load_by_stem(TWO_PHASE, {"ResourceManager": str(count)})
    known = {5: 314, 6: 553, 7: 920, 8: 1461, 9: 2232, 10: 3300}
    result = explore(program, Options(), native_options(opt_level=OptLevel.FULL))
    assert result.statistics.distinct == known[count]


def test_two_phase_commit_with_twenty_managers_completes() -> None:
    program = load_by_stem(TWO_PHASE, {"ResourceManager": "20"})
    result = explore(program, Options(), native_options())
    assert result.complete
    assert result.statistics.depth == 3 * 20 + 1


def comparable_summary(result: Result, options: Options) -> tuple[object, ...]:
    """Return a result without its counts, which symmetry reduction changes.

    Unless covers are shown, only their depths are kept, since any shortest witness is valid.
    """
    lengths = [(each.name, each.witness and each.witness.depth) for each in result.covers]
    covers = result.covers if options.shown_covers is ShownCovers.ALL else lengths
    return result.complete, result.statistics.depth, result.properties, covers


@pytest.mark.parametrize(("stem", "name"), CLASSES)
def test_results_are_equal_with_and_without_symmetry(stem: str, name: str) -> None:
    program = load_by_stem(stem, SYMMETRIC_PARAMETERS.get(stem, {}), name)
    shown = ShownCovers.ALL if len(stem + name) % 3 == 0 else ShownCovers.SELECTED
    options = Options(keep_going=True, shown_covers=shown)
    # Mix both optimisation levels; the full one takes three times as long.
    opt_level = OptLevel.NONE if len(stem + name) % 4 else OptLevel.FULL
    on = explore(program, options, native_options(opt_level=opt_level))
    off = explore(program, options, native_options(is_symmetric=False, opt_level=OptLevel.NONE))
    assert comparable_summary(on, options) == comparable_summary(off, options)
    assert on.statistics.distinct <= off.statistics.distinct


@pytest.mark.parametrize("name", spec_names(PATHS["raising"]))
def test_symmetry_does_not_hide_order_dependent_exceptions(name: str) -> None:
    program = load_by_stem("raising", {}, name)
    options = Options(keep_going=True)
    on = explore(program, options, native_options(opt_level=OptLevel.FULL))
    off = explore(program, options, native_options(is_symmetric=False))
    assert comparable_summary(on, options) == comparable_summary(off, options)
    assert (not on.slowdowns) is (name == "Chosen")
    assert all(each.cause.span.line for each in on.slowdowns)
    assert explore_in_python(program, options).properties == off.properties


@pytest.mark.parametrize("name", ["PerfectLinks", "SendingOnce"])
def test_liveness_results_are_reused_after_an_unreduced_search(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    program, options = load_by_stem("perfect_links", {}, name), Options(keep_going=True)
    memo: LivenessMemo = {}
    explore(
        program,
        Options(properties=frozenset()),
        replace(native_options(is_symmetric=False), liveness_memo=memo),
    )
    expected = explore(program, options, native_options())
    assert expected.liveness_states is not None
    assert (
        explore(program, options, replace(native_options(), liveness_memo=dict(memo))) == expected
    )
    explore(program, options, replace(native_options(is_symmetric=False), liveness_memo=memo))
    monkeypatch.delattr("modelcheck.liveness.native.checker.check_liveness_natively")
    monkeypatch.delattr("modelcheck.runner.drivers.native.decide")
    assert explore(program, options, replace(native_options(), liveness_memo=memo)) == expected
