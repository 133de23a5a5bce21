"""The native engine's sparse collections agree with the Python engine and with brute force."""

from __future__ import annotations

from dataclasses import replace
from itertools import product
from pathlib import Path
from typing import Final

import pytest
from campaigns.compare_engines import compare_all
from support.engines import explore_native, load_program, native_options
from support.fuzzing import fuzz_spec_count
from support.oracles.brute_force_orbits import all_permutations, reachable_states
from support.oracles.engine_comparison import compare_engines_sparse

from modelcheck.engines.native.jit import tiered_compilation
from modelcheck.engines.native.jit.compiler import compile_module
from modelcheck.engines.options import EngineOptions, OptLevel
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.engines.symmetry_group import permute_state, symmetry_group
from modelcheck.host.cache import Cache
from modelcheck.ir.bit_width import SparseSetType
from modelcheck.ir.sparse import sparsify, storage_type, value_type
from modelcheck.ir.types import IntType, SetType
from modelcheck.limits import Deadline
from modelcheck.proofs.prove.explicit.native_reachable_states import all_native_states
from modelcheck.proofs.prove.explicit.state_enumeration import states_within_constraints
from modelcheck.results.verdict import Holds, Limits, Violated
from modelcheck.runner.drivers.native import explore as explore_natively
from modelcheck.runner.drivers.native_simulation import simulate_natively
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.drivers.simulation import simulate

pytestmark = pytest.mark.thorough_except("Replication")

MESSAGES: Final = Path(__file__).parents[1] / "specs/many/messages.py"
NESTED: Final = MESSAGES.with_name("nested.py")
SPECS: Final = fuzz_spec_count(6)


@pytest.mark.parametrize("name", ["Exchange", "Chattering"])
@pytest.mark.parametrize("states", [17, 700])
def test_the_engines_agree_on_sparse_sets_of_messages(name: str, states: int) -> None:
    program = load_program(MESSAGES, name)
    options = Options(Limits(states=states), keep_going=True)
    result = explore_native(program, options, 1)
    assert result == explore(program, options)
    assert result.statistics.distinct == states


def test_temporal_claims_may_read_sparse_sets() -> None:
    program = load_program(MESSAGES, "Delivery")
    result = explore_native(program, Options(), 1, opt_levels=(OptLevel.NONE,))
    assert result == explore(program, Options())
    verdicts = {each.name: type(each.verdict) for each in result.properties}
    assert verdicts == {"one_is_heard": Holds, "all_stay": Violated}


def test_the_engines_agree_on_generated_specs_with_sparse_collections() -> None:
    tally = compare_all(seed=0, specs=SPECS, compare=compare_engines_sparse)
    assert tally["different"] == 0  # failing specs are printed
    assert tally["equal"] >= SPECS // 2


def test_a_spec_without_large_sets_is_unchanged() -> None:
    module = load_program(MESSAGES.parents[1] / "orders.py", "Lists").module
    assert sparsify(module) is module


@pytest.mark.parametrize("name", ["Replication", "Families", "Flooding", "Forgetful", "Tally"])
def test_the_engines_agree_on_nested_collections(name: str) -> None:
    program, options = load_program(NESTED, name), Options(Limits(states=400), keep_going=True)
    assert explore_native(program, options, 2, (OptLevel.NONE,)) == explore(program, options)


@pytest.mark.parametrize(
    ("name", "depth"), [("Replication", 5), ("Families", 4), ("Flooding", None), ("Tally", None)]
)
def test_symmetry_reduction_keeps_one_state_per_orbit(name: str, depth: int | None) -> None:
    program = load_program(NESTED, name)
    permutations = list(all_permutations(symmetry_group(program.module)))
    orbits = {
        frozenset(permute_state(state, each) for each in permutations)
        for state in reachable_states(program, depth)
    }
    options = Options(Limits(depth=depth), keep_going=True)
    result = explore_natively(program, options, native_options(opt_level=OptLevel.NONE))
    assert (result.statistics.distinct, result.slowdowns) == (len(orbits), ())


def test_the_engines_agree_on_short_and_long_arrays_of_records() -> None:
    program, options = load_program(NESTED, "Crowded"), Options(keep_going=True)
    result = explore_native(program, options, 1, (OptLevel.NONE,))
    assert result == explore(program, options)
    assert result.statistics.distinct == 1 + 3 * 70


def test_every_tier_of_sparse_code_finds_the_same_states(monkeypatch: pytest.MonkeyPatch) -> None:
    levels: list[OptLevel] = []

    def compile_and_record(text: str, level: OptLevel) -> bytes:
        levels.append(level)
        return compile_module(text, level)

    rates = dict.fromkeys(product(OptLevel, OptLevel), 0.0)
    monkeypatch.setattr(tiered_compilation, "_TIER_UP_S_PER_BYTE", rates)
    monkeypatch.setattr(tiered_compilation, "_LONG_CODE_BYTES", 0)
    monkeypatch.setattr(tiered_compilation, "compile_module", compile_and_record)
    program, options = load_program(NESTED, "Flooding"), Options(properties=frozenset({"deadlock"}))
    result = explore_natively(program, options, EngineOptions(custom_cache=Cache(None), workers=1))
    assert result.statistics.distinct == 10  # multisets of three nodes: idle, sent or arrived
    assert levels == [OptLevel.NONE] * 3 + [OptLevel.LIGHT] * 3 + [OptLevel.FULL] * 2


def test_a_large_set_is_stored_in_the_smaller_form() -> None:
    numbers = SetType(IntType(0, 1023))
    assert storage_type(numbers, lambda _: 8) == SparseSetType(IntType(0, 1023), capacity=8)
    assert storage_type(numbers, lambda _: 200) == numbers
    assert value_type(storage_type(numbers, lambda _: 8)) == numbers


def test_samples_for_lemma_inference_are_unpacked_from_a_sparse_layout(tmp_path: Path) -> None:
    path = tmp_path / "nested.py"
    path.write_text(NESTED.read_text().replace("1_000_000", "500"))
    program = load_program(path, "Growing")
    samples = all_native_states(program, Deadline(None), 100)
    assert len(samples) == 2**3
    assert samples == states_within_constraints(program, Deadline(None), 100).expanded


def test_simulation_takes_the_same_steps_in_both_engines() -> None:
    program = load_program(NESTED, "Replication")
    runs = SimulationOptions(runs=10, max_length=12, seed=1)
    native = native_options(opt_level=OptLevel.NONE)
    result = simulate_natively(program, runs, native)
    assert replace(result, engine="python") == simulate(program, runs)
