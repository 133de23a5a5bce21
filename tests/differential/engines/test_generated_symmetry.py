"""Symmetry reduction preserves the results of generated specs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from itertools import count
from pathlib import Path
from typing import Final

import pytest
from campaigns.compare_engines import generate_seeded_spec
from fuzz.runner import run_on_generated_specs
from fuzz.source.draw import RandomSource
from fuzz.source.specs import GeneratedSpec, random_spec
from support.engines import load_program, native_options
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.brute_force_orbits import all_permutations, reachable_states
from support.oracles.engine_comparison import forced_sparse

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.symmetry_group import permute_state, symmetry_group
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import Limits, Reason, Result, Violated
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except(
    "test_generated_specs_have_the_same_results_with_and_without_symmetry"
)

SPECS: Final = 12
SPARSE_SPECS: Final = 2
SEED: Final = 3
LIMITS: Final = Limits(states=3000, depth=3)
MAX_BRUTE_FORCE_STATES: Final = 100
"""Orbits are counted by brute force up to this many states."""
MIN_COMPARED: Final = 0.5
"""The smallest fraction of specs that must be symmetric and small enough to compare."""


def mostly_symmetric_spec(rng: RandomSource) -> GeneratedSpec:
    """Generate a spec; in a few, constants may distinguish some or all of the processes."""
    rng.is_brief = not (IS_FUZZING or rng.one_in(4))
    return random_spec(rng, with_symmetry=rng.with_high_probability())


def symmetry_invariant_summary(result: Result) -> tuple[object, ...]:
    """Return the parts of a result that are invariant under symmetry."""
    return (
        result.stopped,
        result.statistics.depth,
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


def count_visited_orbits(program: Program) -> int:
    """Count the orbits of the visited states by brute force."""
    everything = list(all_permutations(symmetry_group(program.module)))
    return len(
        {
            frozenset(permute_state(state, each) for each in everything)
            for state in reachable_states(program, LIMITS.depth)
        }
    )


def compare_with_and_without_symmetry(generated: GeneratedSpec, folder: Path, number: int) -> str:
    """Compare a spec with and without symmetry reduction, and return a label for the outcome."""
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    try:
        program = load_program(path, generated.name)
    except SpecError:
        return "rejected"
    if symmetry_group(program.module).order == 1:
        return "without symmetry"
    options = Options(LIMITS, keep_going=True)
    opt_level = OptLevel.FULL if number % 8 == 0 else OptLevel.NONE  # twice as fast
    try:
        off = explore(program, options, native_options(is_symmetric=False, opt_level=opt_level))
    except Unsupported:
        return "unsupported"
    if off.stopped is Reason.STATES:
        return "large"
    on = explore(program, options, native_options(opt_level=opt_level))
    assert symmetry_invariant_summary(on) == symmetry_invariant_summary(off), (
        f"{generated.text}\n\nwith symmetry: {on}\n\nwithout: {off}"
    )
    if on.symmetry.group_order < symmetry_group(program.module).order:
        return "raising"
    assert on.statistics.distinct <= off.statistics.distinct
    has_constraint = any(each.kind is ClaimKind.CONSTRAINT for each in program.module.claims)
    if off.statistics.distinct <= MAX_BRUTE_FORCE_STATES and not has_constraint:
        assert on.statistics.distinct == count_visited_orbits(program), generated.text
        return "counted"
    return "equal"


def test_generated_specs_have_the_same_results_with_and_without_symmetry(
    tmp_path: Path, record_property: Callable[[str, object], None]
) -> None:
    outcomes: Counter[str] = Counter()

    def check_spec(generated: GeneratedSpec) -> None:
        outcomes[compare_with_and_without_symmetry(generated, tmp_path, outcomes.total())] += 1

    run_on_generated_specs(check_spec, SPECS, SEED, generate=mostly_symmetric_spec)
    for outcome, total in outcomes.items():
        record_property(outcome, total)
    assert outcomes["counted"] > 0
    assert outcomes["counted"] + outcomes["equal"] + outcomes[
        "raising"
    ] >= MIN_COMPARED * fuzz_spec_count(SPECS)


def test_symmetry_reduction_is_exact_on_sparse_collections(tmp_path: Path) -> None:
    compared = 0
    for number in count(1):
        with forced_sparse((0, 0, 3)[number % 3]):
            generated = generate_seeded_spec(SEED, number)
            outcome = compare_with_and_without_symmetry(generated, tmp_path, number)
        compared += outcome in {"counted", "equal"}
        if compared == fuzz_spec_count(SPARSE_SPECS):
            return
        assert number < 100 * (compared + 1)
