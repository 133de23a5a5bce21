"""With symmetry one state per orbit is visited, and what is found is what is found without it.

Numbers are those of the literature's models, found by other programs.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import pytest
from support.engines import means
from support.oracles.brute_force_orbits import orbits_by_brute_force
from support.spec_library import SPECS, main, names, spec_of, twins
from support.thoroughness import IS_FULL

from modelcheck.commands.common import loader
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.engines.native import explore
from modelcheck.explicit.engines.reference import Options
from modelcheck.explicit.engines.reference import explore as reference
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.liveness.result import LivenessMemo
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import lower
from modelcheck.semantics.results.verdict import Result

MORE = Path(__file__).parents[1] / "specs"

TWO_PHASE, EAGER, ISIS = "two_phase_commit", "eager_reliable_broadcast", "isis"


PATHS = {path.stem: path for path in (*SPECS, *sorted(MORE.glob("*.py")))}
CLASSES = [
    (path.stem, name)
    for path in PATHS.values()
    if path.stem != "raising" and "(Symmetric" in path.read_text(encoding="utf-8")
    for name in (names(path) if IS_FULL or path not in SPECS else twins(path)[:1])
]
"""Those that have symmetries.  Of the library's specs, `mc gate specs` compares the rest."""
ALIKE = {"fifo_broadcast": {"Process": "2", "K": "1,1"}}
"""Parameters with which processes do alike."""


def program_of(stem: str, parameters: Mapping[str, str], name: str | None = None) -> Program:
    path = PATHS[stem]
    if not parameters:
        return loader.program_of(spec_of(path, name or main(path)))
    loaded = load_spec_file(path, dict(parameters))
    return loader.program_of(lower(loaded, name or loaded.main().name))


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
]
LARGE = [
    (EAGER, {}, 2, 2533, 1311),
    (TWO_PHASE, {"ResourceManager": "4"}, 24, 1568, 166),
    ("counters", {"K": "2"}, 6, 2616, 480),
    ("votes", {"Voter": "4"}, 96, 2401, 65),
    ("fifo", {}, 6, 4496, 776),
]


@pytest.mark.parametrize(
    ("stem", "parameters", "order", "states", "orbits"), [*COUNTED, *(LARGE if IS_FULL else [])]
)
def test_the_canonical_states_are_one_per_orbit(
    stem: str, parameters: dict[str, str], order: int, states: int, orbits: int
) -> None:
    program = program_of(stem, parameters)
    assert symmetry_group(program.module).order == order
    assert orbits_by_brute_force(program) == (states, orbits, orbits)


@pytest.mark.parametrize("count", range(5, 11))
def test_two_phase_commit_has_as_many_orbits_as_is_known(count: int) -> None:
    program = program_of(TWO_PHASE, {"ResourceManager": str(count)})
    known = {5: 314, 6: 553, 7: 920, 8: 1461, 9: 2232, 10: 3300}
    found = explore(program, Options(), means(care=OptLevel.FULL))
    assert found.figures.distinct == known[count]


def test_two_phase_commit_of_twenty_is_in_reach() -> None:
    program = program_of(TWO_PHASE, {"ResourceManager": "20"})
    found = explore(program, Options(), means())
    assert found.complete
    assert found.figures.depth == 3 * 20 + 1


def told(result: Result, options: Options) -> tuple[object, ...]:
    """Give all that a result says but for its figures, which are of orbits or of states.

    Of covers that are not shown, that is how far away they are: the run to one is any shortest.
    """
    lengths = [(each.name, each.witness and each.witness.depth) for each in result.covers]
    covers = result.covers if options.shows_covers else lengths
    return result.complete, result.figures.depth, result.properties, covers


@pytest.mark.parametrize(("stem", "name"), CLASSES)
def test_what_is_found_with_symmetry_is_found_without(stem: str, name: str) -> None:
    program = program_of(stem, ALIKE.get(stem, {}), name)
    options = Options(keep_going=True, shows_covers=len(stem + name) % 3 == 0)
    # Both kinds of code take turns; the one that is optimised takes three times the time.
    care = OptLevel.QUICK if len(stem + name) % 4 else OptLevel.FULL
    on = explore(program, options, means(care=care))
    off = explore(program, options, means(is_symmetric=False, care=OptLevel.QUICK))
    assert told(on, options) == told(off, options)
    assert on.figures.distinct <= off.figures.distinct


@pytest.mark.parametrize("name", names(PATHS["raising"]))
def test_what_one_order_of_evaluation_hides_is_found(name: str) -> None:
    program = program_of("raising", {}, name)
    options = Options(keep_going=True)
    on = explore(program, options, means(care=OptLevel.FULL))
    off = explore(program, options, means(is_symmetric=False))
    assert told(on, options) == told(off, options)
    assert (on.note is None) is (name == "Chosen")
    assert reference(program, options).properties == off.properties


@pytest.mark.parametrize("name", ["PerfectLinks", "SendingOnce"])
def test_whole_runs_are_not_looked_for_again_where_every_state_was_visited(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    program, options = program_of("perfect_links", {}, name), Options(keep_going=True)
    memo: LivenessMemo = {}
    explore(program, Options(properties=frozenset()), means(is_symmetric=False), None, memo)
    expected = explore(program, options, means())
    assert expected.states_for_runs is not None
    assert explore(program, options, means(), None, dict(memo)) == expected
    explore(program, options, means(is_symmetric=False), None, memo)
    monkeypatch.delattr("modelcheck.explicit.engines.native.check_liveness_natively")
    assert explore(program, options, means(), None, memo) == expected
