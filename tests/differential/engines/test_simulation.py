"""Random simulation gives the same traces in both engines."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
from support.engines import native_options
from support.spec_library import lower_cached_spec

from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.runner import spec_loading
from modelcheck.runner.drivers.native_simulation import NativeStepper
from modelcheck.runner.drivers.simulation import simulate

pytestmark = pytest.mark.thorough_except("specs/isis.py-WithoutTieBreak")

ROOT = Path(__file__).parents[3]


@pytest.mark.parametrize(
    ("path", "name"),
    [
        ("specs/isis.py", "WithoutTieBreak"),
        ("specs/perfect_links.py", "NoisyLink"),
        ("specs/eager_reliable_broadcast.py", "WithoutDuplicateTest"),
        ("tests/differential/specs/empties.py", "Empties"),
        ("tests/differential/specs/mixed.py", "Mixed"),
    ],
)
def test_a_seed_gives_the_same_result_in_both_engines(path: str, name: str) -> None:
    program = spec_loading.build_program(lower_cached_spec(ROOT / path, name))
    runs = SimulationOptions(runs=12, max_length=30, seed=5)
    module = Capacities(program).module
    compiled = partial(NativeStepper, names=None, native=native_options(), compiled=module)
    result = simulate(program, runs, make_stepper=compiled)
    assert result.engine == "native"
    assert replace(result, engine="python") == simulate(program, runs)
