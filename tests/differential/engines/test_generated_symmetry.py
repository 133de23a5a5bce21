"""Symmetry reduction preserves the results of generated specs."""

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
"""Most of this seed's specs have symmetries."""
LIMITS: Final = Limits(states=3000, depth=3)
TINY: Final = 100
"""Orbits are counted by brute force up to this many states."""
COMPARED: Final = 0.3
"""The smallest fraction of specs that must be symmetric and small enough to compare."""


def told(result: Result) -> tuple[object, ...]:
    """Return the parts of a result that are invariant under symmetry."""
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
    """Count the orbits of the visited states by brute force."""
    everything = list(renamings(symmetry_group(program.module)))
    return len(
        {
            frozenset(permute_state(state, each) for each in everything)
            for state in reachable(program, LIMITS.depth)
        }
    )


def compare(generated: MadeUp, folder: Path, number: int) -> str:
    """Compare a spec with and without symmetry reduction, and return a label for the outcome."""
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    try:
        program = program_of(path, generated.name)
    except SpecError:
        return "rejected"
    if symmetry_group(program.module).order == 1:
        return "without symmetry"
    options = Options(LIMITS, keep_going=True)
    opt_level = OptLevel.FULL if number % 8 == 0 else OptLevel.QUICK  # twice as fast
    try:
        off = explore(program, options, means(is_symmetric=False, care=opt_level))
    except Unsupported:
        return "unsupported"
    if off.stopped is Reason.STATES:
        return "large"
    on = explore(program, options, means(care=opt_level))
    assert told(on) == told(off), f"{generated.text}\n\nwith symmetry: {on}\n\nwithout: {off}"
    if on.note is not None:
        return "raising"
    assert on.figures.distinct <= off.figures.distinct
    has_constraint = any(each.kind is ClaimKind.CONSTRAINT for each in program.module.claims)
    if off.figures.distinct <= TINY and not has_constraint:
        assert on.figures.distinct == orbits(program), generated.text
        return "counted"
    return "equal"


def test_generated_specs_have_the_same_results_with_and_without_symmetry(
    tmp_path: Path, record_property: Callable[[str, object], None]
) -> None:
    outcomes: Counter[str] = Counter()

    def check_spec(generated: MadeUp) -> None:
        outcomes[compare(generated, tmp_path, outcomes.total())] += 1

    try_specs(check_spec, SPECS, WHICH)
    for outcome, count in outcomes.items():
        record_property(outcome, count)
    assert outcomes["counted"] > 0
    assert outcomes["counted"] + outcomes["equal"] + outcomes["raising"] >= COMPARED * made_up(
        SPECS
    )
