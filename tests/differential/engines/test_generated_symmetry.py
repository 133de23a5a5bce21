"""Of made-up specs, too, what is found with one state per orbit is what is found in every state."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Final

from fuzz.runner import try_specs
from fuzz.source.specs import MadeUp
from support.engines import means, program_of
from support.oracles.brute_force_orbits import reachable, renamings
from support.thoroughness import made_up

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.engines.native import explore
from modelcheck.explicit.engines.reference import Options
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.explicit.symmetry.value_permutation import permute_state
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.results.verdict import Limits, Reason, Result, Violated
from modelcheck.source.diagnostic import SpecError

SPECS: Final = 20
WHICH: Final = 3
"""Most of these specs have symmetries."""
LIMITS: Final = Limits(states=3000, depth=3)
TINY: Final = 100
"""Of how many states orbits are counted, too."""
COMPARED: Final = 0.3
"""Which part of the specs has symmetries, and few enough states, at the least."""


def told(result: Result) -> tuple[object, ...]:
    """Give what a result says, up to the names of elements."""
    return (
        result.stopped,
        result.figures.depth,
        [
            (
                each.name,
                type(each.verdict),
                each.verdict.trace.depth if isinstance(each.verdict, Violated) else None,
            )
            for each in result.properties
        ],
        [(each.name, each.witness and each.witness.depth) for each in result.covers],
        [(each.name, each.taken > 0) for each in result.actions],
        result.assumptions,
    )


def orbits(program: Program) -> int:
    """Give the number of orbits of the states that are visited, by brute force."""
    everything = list(renamings(symmetry_group(program.module)))
    return len(
        {
            frozenset(permute_state(state, each) for each in everything)
            for state in reachable(program, LIMITS.depth)
        }
    )


def compare(made: MadeUp, folder: Path, number: int) -> str:
    """Compare a made-up spec with and without symmetry; tell what became of it."""
    path = folder / "made_up.py"
    path.write_text(made.text, encoding="utf-8")
    try:
        program = program_of(path, made.name)
    except SpecError:
        return "refused"
    if symmetry_group(program.module).order == 1:
        return "without symmetry"
    options = Options(LIMITS, keep_going=True)
    care = OptLevel.FULL if number % 8 == 0 else OptLevel.QUICK  # which takes half the time
    try:
        off = explore(program, options, means(is_symmetric=False, care=care))
    except Unsupported:
        return "left"
    if off.stopped is Reason.STATES:
        return "large"
    on = explore(program, options, means(care=care))
    assert told(on) == told(off), f"{made.text}\n\nwith symmetry: {on}\n\nwithout: {off}"
    if on.note is not None:
        return "raising"
    assert on.figures.distinct <= off.figures.distinct
    is_open = any(each.kind is ClaimKind.CONSTRAINT for each in program.module.claims)
    if off.figures.distinct <= TINY and not is_open:
        assert on.figures.distinct == orbits(program), made.text
        return "counted"
    return "alike"


def test_made_up_specs_say_the_same_with_and_without_symmetry(
    tmp_path: Path, record_property: Callable[[str, object], None]
) -> None:
    became: Counter[str] = Counter()

    def look(made: MadeUp) -> None:
        became[compare(made, tmp_path, became.total())] += 1

    try_specs(look, SPECS, WHICH)
    for what, many in became.items():
        record_property(what, many)
    assert became["counted"] > 0
    assert became["counted"] + became["alike"] + became["raising"] >= COMPARED * made_up(SPECS)
