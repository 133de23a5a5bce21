"""A `@constraint` that reads `old(self)` excludes steps, like TLC's ACTION_CONSTRAINT."""

from __future__ import annotations

from itertools import product
from pathlib import Path

import pytest
from support.engines import explore_native, load_program, native_options
from support.oracles.tlc import needs_tlc, run_tlc
from support.sample_specs import replace_once

from modelcheck.cli.main import run
from modelcheck.engines.options import OptLevel
from modelcheck.engines.random_walk import SimulationOptions
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Result, Violated
from modelcheck.runner.drivers.native_simulation import NativeStepper
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.drivers.simulation import simulate

pytestmark = pytest.mark.thorough_except(
    "test_a_state_with_only_excluded_steps_is_no_deadlock", "test_bmc_respects_step_constraints[3]"
)

SPEC = '''"""Counters that go up by one or two, and are looked at where they go up by one."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula, Spec, Symmetric, action, constraint, eventually, final, init, invariant, old, oneof,
    require, temporal,
)


class Process(Symmetric, size=3):
    """One that counts."""


class Counters(Spec):
    """Each counts up to five."""

    x: dict[Process, Annotated[int, Interval(ge=0, le=6)]]

    @init
    def start(self) -> None:
        self.x = {p: 0 for p in Process}

    @action(fair="weak")
    def up(self, p: Process) -> None:
        require(self.x[p] < 5)
        self.x[p] += oneof((1, 2))

    @constraint(within=True)
    def by_one(self) -> bool:
        return all(self.x[p] != old(self).x[p] + 2 for p in Process)

    @final
    def is_over(self) -> bool:
        return all(self.x[p] >= 5 for p in Process)

    @invariant
    def in_bounds(self) -> bool:
        return all(self.x[p] <= 6 for p in Process)

    @temporal
    def all_arrive(self, p: Process) -> Formula:
        return eventually(lambda: self.x[p] >= 5)
'''


def explore_in_both_engines(folder: Path, *change: str) -> Result:
    """Explore the spec with an optional text replacement, asserting that the engines agree."""
    path = folder / "counters.py"
    path.write_text(replace_once(SPEC, *change) if change else SPEC, encoding="utf-8")
    program, options = load_program(path, "Counters"), Options()
    result = explore(program, options)
    assert explore_native(program, options, 1, (OptLevel.NONE,)) == result
    return result


def test_an_excluded_step_is_generated_but_its_target_is_not_stored(tmp_path: Path) -> None:
    result = explore_in_both_engines(tmp_path)
    # TLC, with the conjunction as ACTION_CONSTRAINT: 1081 states generated, 216 distinct, depth 16.
    figures = result.statistics
    assert (figures.distinct, figures.generated, figures.depth) == (216, 1081, 15)
    assert result.stopped is Reason.CONSTRAINT
    ends = product(range(7), repeat=3)  # the targets of steps by two
    assert result.excluded_states == sum(max(x) >= 2 and x.count(6) <= 1 for x in ends)


@needs_tlc
def test_tlc_has_the_same_counts_on_the_exported_module(tmp_path: Path) -> None:
    (tmp_path / "counters.py").write_text(SPEC, encoding="utf-8")
    folder = tmp_path / "tla"
    call = ["export", str(tmp_path / "counters.py"), "-o", str(folder), "--symmetry", "off"]
    assert run(call) == 0
    assert "ACTION_CONSTRAINTS\n    by_one" in (folder / "Counters.cfg").read_text(encoding="utf-8")
    answer = run_tlc(folder, "Counters.tla", "Counters.cfg")
    assert (answer.verdict, answer.distinct, answer.generated) == (Holds, 216, 1081)


def test_the_target_of_an_excluded_step_is_checked_but_not_expanded(tmp_path: Path) -> None:
    result = explore_in_both_engines(tmp_path, "<= 6 for", "!= 6 for")
    violated = next(each.verdict for each in result.properties if each.name == "in_bounds")
    assert isinstance(violated, Violated)
    assert violated.trace.depth == 5
    # A counter at 6 has no successor, but that is no deadlock. TLC agrees.
    assert all(each.name != "deadlock" for each in result.properties)


def test_a_state_with_only_excluded_steps_is_no_deadlock(tmp_path: Path) -> None:
    result = explore_in_both_engines(tmp_path, "!= old(self).x[p] + 2", "== old(self).x[p]")
    assert result.statistics.distinct == 1
    assert {type(each.verdict) for each in result.properties} == {Inconclusive}


def test_the_search_is_complete_if_no_step_is_excluded(tmp_path: Path) -> None:
    result = explore_in_both_engines(tmp_path, "!= old(self).x[p] + 2", ">= old(self).x[p]")
    assert result.complete
    assert {type(each.verdict) for each in result.properties} == {Holds}


def test_liveness_checking_respects_step_constraints(tmp_path: Path) -> None:
    """A behaviour that skips 3 is excluded; without the constraint it violates the claim."""
    without_three = ("lambda: self.x[p] >= 5", "lambda: self.x[p] == 3")
    constrained = next(
        each
        for each in explore_in_both_engines(tmp_path, *without_three).properties
        if each.name == "all_arrive"
    )
    assert constrained.verdict == Inconclusive(Reason.CONSTRAINT)
    text = replace_once(
        replace_once(SPEC, *without_three), "!= old(self).x[p] + 2", ">= old(self).x[p]"
    )
    (tmp_path / "free.py").write_text(text, encoding="utf-8")
    free = explore(load_program(tmp_path / "free.py", "Counters"), Options())
    unconstrained = next(each for each in free.properties if each.name == "all_arrive")
    assert isinstance(unconstrained.verdict, Violated)


def test_simulation_stops_at_an_excluded_step_in_both_engines(tmp_path: Path) -> None:
    (tmp_path / "counters.py").write_text(SPEC, encoding="utf-8")
    program, runs = load_program(tmp_path / "counters.py", "Counters"), SimulationOptions(50, 20, 3)
    in_python = simulate(program, runs)
    compiled = simulate(
        program, runs, make_stepper=lambda machine: NativeStepper(machine, None, native_options())
    )
    assert in_python.statistics == compiled.statistics
    assert in_python.lengths == compiled.lengths


@pytest.mark.parametrize("depth", [3, 6])
def test_bmc_respects_step_constraints(
    depth: int, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = replace_once(replace_once(SPEC, "size=3", "size=1"), "self.x[p] <= 6", "self.x[p] != 4")
    (tmp_path / "counters.py").write_text(text, encoding="utf-8")
    call = [str(tmp_path / "counters.py"), "--property", "in_bounds", "--max-depth", str(depth)]
    run(["bmc", *call])
    output = capsys.readouterr().out
    # Two steps by one reach 2, and a third, excluded step reaches 4.
    assert "run        3 steps" in output, output
