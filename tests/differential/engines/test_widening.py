"""The native engine widens its layout for plain integers and lists, and the results are exact."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final
from unittest.mock import patch

import pytest
from campaigns.compare_engines import compare_all
from support.engines import explore_native, load_program, native_options
from support.fuzzing import fuzz_spec_count
from support.oracles.erased_bounds import compare_erased_bounds, forced_widening, summarise

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.kernel_structs import IDS_32, IDS_64
from modelcheck.engines.native.capacities.bounded_module import Extents
from modelcheck.engines.native.capacities.widening import Capacities, sample_walks
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.limits import Deadline, TimeLimitExceeded
from modelcheck.proofs.prove.explicit.native_reachable_states import all_native_states
from modelcheck.proofs.prove.explicit.state_enumeration import states_within_constraints
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.drivers.native import explore as explore_natively
from modelcheck.runner.drivers.native_simulation import simulate_natively
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.drivers.simulation import simulate

pytestmark = pytest.mark.thorough_except("test_simulation_and_reachable_states_widen_too")

UNBOUNDED: Final = Path(__file__).parents[1] / "specs/widening/unbounded.py"
SPECS: Final = fuzz_spec_count(5)
ALL: Final = Options(keep_going=True)
QUICK: Final = (OptLevel.NONE,)


@pytest.mark.parametrize(("name", "resumes"), [("Senders", True), ("Clocks", False)])
def test_a_widened_search_has_the_result_of_the_python_engine(name: str, *, resumes: bool) -> None:
    program = load_program(UNBOUNDED, name)
    with forced_widening(resumes=resumes):
        actual = explore_native(program, ALL, 2, QUICK)
    assert actual == explore(program, ALL)


@pytest.mark.parametrize(("name", "orbits"), [("Senders", None), ("Clocks", 56), ("Overshoot", 10)])
def test_widening_keeps_symmetry_and_avoids_the_slow_path(name: str, orbits: int | None) -> None:
    program, native = load_program(UNBOUNDED, name), native_options(opt_level=OptLevel.NONE)
    with patch.object(PythonFallback, "expand", side_effect=AssertionError):
        estimated = explore_natively(program, ALL, native)
        with forced_widening(resumes=True):
            resumed = explore_natively(program, ALL, native)
    assert summarise(resumed) == summarise(estimated)
    assert (resumed.symmetry.group_order, resumed.slowdowns) == (6, ())
    assert orbits in {None, resumed.statistics.distinct}  # multisets of three counters


def test_fairness_per_message_is_checked_natively() -> None:
    program = load_program(UNBOUNDED, "Courier")
    slow_path = "modelcheck.liveness.native.checker.PythonStateGraph"
    with patch(slow_path, side_effect=AssertionError), forced_widening(resumes=True):
        actual = explore_native(program, ALL, 1, QUICK)
    assert actual == explore(program, ALL)


def test_the_first_capacities_suffice_for_a_small_protocol() -> None:
    with patch.object(Capacities, "widen", side_effect=AssertionError):
        explore_natively(load_program(UNBOUNDED, "Clocks"), ALL, native_options())


def test_a_search_goes_on_with_wider_state_ids() -> None:
    program, options = load_program(UNBOUNDED, "Ticks"), Options(Limits(states=40))
    choose_ids = "modelcheck.engines.native.jit.tiered_compilation.state_id_format"
    with (
        forced_widening(resumes=True),
        patch(choose_ids, lambda _, bits, __: IDS_32 if bits < 7 else IDS_64),
    ):
        assert explore_native(program, options, 1, QUICK) == explore(program, options)


def test_a_limit_during_widening_keeps_the_states_so_far() -> None:
    with patch.object(Capacities, "widen", side_effect=TimeLimitExceeded):
        result = explore_natively(load_program(UNBOUNDED, "Ticks"), ALL, native_options())
    assert result.stopped is Reason.TIME
    assert result.statistics.distinct > 48


@pytest.mark.parametrize(
    ("name", "reason", "line"),
    [
        ("Squares", "`value` holds an integer of more than 60 bits", "value: int"),
        ("Explodes", "`log` holds a collection of more than 4,096 elements", "log: list[bool]"),
    ],
)
def test_a_huge_value_is_left_to_the_python_engine(name: str, reason: str, line: str) -> None:
    with pytest.raises(Unsupported) as raised:
        explore_natively(load_program(UNBOUNDED, name), Options(), native_options())
    assert raised.value.reason == reason
    assert UNBOUNDED.read_text().splitlines()[raised.value.span.line - 1].strip() == line


def test_the_note_names_the_arithmetic_that_turns_symmetry_off() -> None:
    native = native_options(opt_level=OptLevel.NONE)
    (slowdown,) = explore_natively(load_program(UNBOUNDED, "Hashes"), ALL, native).slowdowns
    line = 1 + UNBOUNDED.read_text().partition("6364136223846793005")[0].count("\n")
    assert (slowdown.cause.span.line, slowdown.effects[0]) == (line, Effect.NO_SYMMETRY)
    assert "exceeds the 64 bits" in slowdown.cause.reason


def test_simulation_and_reachable_states_widen_too() -> None:
    program, walks = load_program(UNBOUNDED, "Overshoot"), SimulationOptions(10, 10, seed=1)
    native = native_options(is_symmetric=False, opt_level=OptLevel.NONE)
    with forced_widening(resumes=True):
        simulated = simulate_natively(program, walks, native)
        states = all_native_states(program, Deadline(None), 100)
    assert simulated == replace(simulate(program, walks), engine="native")
    assert states == states_within_constraints(program, Deadline(None), 100).expanded
    assert len(states) == 27


def test_generated_specs_keep_their_results_when_their_bounds_are_erased() -> None:
    tally = compare_all(seed=0, specs=SPECS, compare=compare_erased_bounds)
    assert tally["different"] == 0  # failing specs are printed
    assert tally["equal"] >= SPECS // 2


SPARSE_GUARD: Final = """
from modelcheck import Spec, action, oneof, require

class Needle(Spec):
    count: int = 0

    @action
    def find(self) -> None:
        found = oneof(range(40)) * 40 + oneof(range(40))
        require(found == 1599)
        self.count = (self.count + found) % 7
"""


def test_sampling_ends_early_if_most_choices_are_rejected(tmp_path: Path) -> None:
    (path := tmp_path / "needle.py").write_text(SPARSE_GUARD)
    program = load_program(path, "Needle")
    system = TransitionSystem(program)
    sample_walks(system, Extents())
    assert 1600 <= system.context.backtracks <= 20 * 1600  # a whole sample has 240 steps
    assert explore_native(program, ALL, 1, QUICK).statistics.distinct == 7
