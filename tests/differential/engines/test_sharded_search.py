"""A sharded search has the answer of the search in memory, wherever it is interrupted."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Any, Final
from unittest.mock import patch

import pytest
from campaigns.compare_engines import compare_all
from support.engines import load_program, native_options
from support.fuzzing import fuzz_spec_count
from support.oracles.erased_bounds import forced_widening
from support.oracles.sharded_comparison import (
    answer,
    assert_same_answer,
    compare_sharded,
    simulated_cluster,
)

from modelcheck.engines.options import EngineOptions, Options, OptLevel
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import Deadline, Progress, TimeLimitExceeded
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Holds, Inconclusive, Limits, Reason, Violated
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.search import search_and_cross_check as explore_with_engine
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough_except(
    "test_a_limit_in_a_widening_is_explained",
    "hidden_deadlocks.py-Safe",
    "test_a_lost_node_without_a_store_is_inconclusive",
)

SPECS: Final = Path(__file__).parents[1] / "specs"
SHARDED: Final = SPECS / "sharded.py"
ALL: Final = Options(keep_going=True, picks_best_traces=False)
GENERATED_SPECS: Final = fuzz_spec_count(10)


def with_store(folder: Path) -> EngineOptions:
    return replace(native_options(opt_level=OptLevel.NONE), store=folder / "store")


def test_generated_specs_have_the_same_answer_in_memory_and_in_shards() -> None:
    tally = compare_all(32, GENERATED_SPECS, compare_sharded)
    assert not tally["different"]
    assert tally["equal"] >= 0.7 * GENERATED_SPECS


@pytest.mark.parametrize(
    ("file", "name"),
    [
        ("hidden_deadlocks.py", "Safe"),
        ("hidden_deadlocks.py", "Table"),
        ("sharded.py", "Refining"),
    ],
)
def test_vacuity_and_refinement_are_the_same(file: str, name: str, tmp_path: Path) -> None:
    result = assert_same_answer(load_program(SPECS / file, name), ALL, with_store(tmp_path))
    assert result.untested or result.refinement_coverage


def test_widening_keeps_symmetry_hits_and_excluded_states(tmp_path: Path) -> None:
    with forced_widening(resumes=True), simulated_cluster(2):
        result = assert_same_answer(load_program(SHARDED, "Growing"), ALL, with_store(tmp_path))
    assert (result.symmetry.group_order, result.stopped) == (2, Reason.CONSTRAINT)
    assert result.statistics.distinct == 21  # the unordered pairs of 0..5


def test_an_error_turns_symmetry_off_also_for_a_second_run(tmp_path: Path) -> None:
    program, native = load_program(SHARDED, "Failing"), with_store(tmp_path)
    with forced_widening(resumes=True):
        first = assert_same_answer(program, ALL, native)
        again = explore(program, ALL, native)
    assert (again, again.slowdowns) == (first, first.slowdowns)
    assert again.slowdowns[0].effects == (Effect.NO_SYMMETRY, Effect.SLOW_PATH)
    assert again.sharding is not None
    assert (again.sharding.resumed, again.sharding.checkpoints) == (first.statistics, 0)
    assert answer(explore(program, ALL, native)) == answer(first)  # in a more generous layout


def stop_after(polls: int) -> Callable[..., Reason | None]:
    counter = count()
    return lambda *_, **__: Reason.TIME if next(counter) >= polls else None


def test_a_search_that_is_stopped_again_and_again_has_the_same_result(tmp_path: Path) -> None:
    program = load_program(SHARDED, "Failing")
    with forced_widening(resumes=True):
        expected = explore(program, ALL, with_store(tmp_path / "whole"))
        for run in range(20):
            poll = stop_after(6 * run + 4)  # a widening must fit into one run
            with patch.object(Deadline, "poll", poll), simulated_cluster(1 + run % 3):
                actual = explore(program, ALL, with_store(tmp_path))
            if actual.stopped is not Reason.TIME:
                break
            assert not any(isinstance(each.verdict, Holds) for each in actual.properties)
    assert run >= 2
    assert (actual, actual.slowdowns) == (expected, expected.slowdowns)


def time_out(*arguments: Any) -> None:
    """Stand in for a phase whose last argument polls the limits."""
    with patch.object(Deadline, "poll", stop_after(0)):
        arguments[-1]()


def test_a_limit_in_a_widening_is_explained(tmp_path: Path) -> None:
    program, native = load_program(SHARDED, "Growing"), with_store(tmp_path)
    with forced_widening(resumes=True):
        with patch("modelcheck.engines.sharded.stored_levels.repartition", time_out):
            result = explore(program, ALL, native)
        assert result.stopped is Reason.TIME
        assert "must fit into one run" in str(result.note)
        assert assert_same_answer(program, ALL, native).note is None


def test_claims_hold_if_only_the_traces_of_covers_are_missing(tmp_path: Path) -> None:
    with patch("modelcheck.engines.sharded.stored_levels.find_predecessors", time_out):
        result = explore(load_program(SHARDED, "Covered"), ALL, with_store(tmp_path))
    assert [type(each.verdict) for each in result.properties] == [Holds]
    assert (result.cutoff, result.covers[0].witness) == (Reason.TIME, None)
    assert not result.is_exhaustive_within_constraints  # so the cover is not called unreachable


def test_a_limit_while_traces_are_rebuilt_is_inconclusive_and_explained(tmp_path: Path) -> None:
    program, native = load_program(SHARDED, "Growing"), with_store(tmp_path)
    with (
        patch("modelcheck.engines.sharded.stored_levels.find_predecessors", time_out),
        patch("modelcheck.limits.Deadline.overtime_error", return_value=TimeLimitExceeded),
    ):
        result = explore(program, ALL, native)
    assert "run the same command again" in str(result.note)
    violated = assert_same_answer(program, ALL, native).violated
    for claim in result.properties:
        depth = violated[claim.name].trace.depth if claim.name in violated else None
        assert claim.verdict == Inconclusive(Reason.TIME, unconfirmed_depth=depth)


def test_lost_nodes_cost_only_the_work_since_the_last_checkpoint(tmp_path: Path) -> None:
    program = load_program(SHARDED, "Growing")
    with patch("modelcheck.engines.sharded.coordinator.CHECKPOINT_INTERVAL_S", 0):
        with simulated_cluster(1) as whole:
            expected = explore(program, ALL, with_store(tmp_path / "whole"))
        with simulated_cluster(3, (2, whole.calls // 2, whole.calls - 1)) as cluster:
            actual = explore(program, ALL, with_store(tmp_path))
    assert actual == expected
    assert actual.sharding is not None
    assert actual.sharding.lost_nodes == 3
    assert cluster.calls < 1.5 * whole.calls


def test_a_lost_node_without_a_store_is_inconclusive() -> None:
    native = replace(native_options(opt_level=OptLevel.NONE), cluster="local")
    with simulated_cluster(2, (8,)):
        result = explore(load_program(SPECS / "sharded.py", "Refining"), ALL, native)
    assert {each.verdict for each in result.properties} == {Inconclusive(Reason.NODE_LOST)}


def test_a_search_that_a_limit_or_a_violation_ended_can_go_on(tmp_path: Path) -> None:
    program, native = load_program(SHARDED, "Growing"), with_store(tmp_path)
    assert_same_answer(program, replace(ALL, limits=Limits(depth=1)), native)
    limited = explore(program, replace(ALL, limits=Limits(states=3)), native)
    assert (limited.stopped, limited.statistics.distinct) == (Reason.STATES, 4)  # a whole level
    assert assert_same_answer(program, Options(), native).stopped is Reason.STOPPED
    assert_same_answer(program, ALL, native)


def test_claims_that_share_a_bit_are_distinguished(tmp_path: Path) -> None:
    claim = "\n    @invariant\n    def below_{0}(self) -> bool:\n        return self.n < {1}\n"
    claims = "".join(claim.format(n, 66 - n) for n in range(64))
    path = tmp_path / "many.py"
    text = SHARDED.read_text(encoding="utf-8")
    path.write_text(f'{text}\n\nclass Many(Counter):\n    """Doc."""\n{claims}', encoding="utf-8")
    program, native = load_program(path, "Many"), with_store(tmp_path)
    first = assert_same_answer(program, ALL, native)
    shutil.rmtree(tmp_path / "store" / "shared-claims")  # as if killed between the two searches
    limited = explore(program, replace(ALL, limits=Limits(states=1)), native)
    for result in (first, limited):
        violated = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
        assert violated == ["below_62", "below_63"]


def test_liveness_on_steps_is_announced_and_inconclusive(tmp_path: Path) -> None:
    reports: list[Progress] = []
    result = explore(
        load_program(SHARDED, "LiveOnSteps"), ALL, with_store(tmp_path), reports.append
    )
    assert "finishes will be inconclusive" in str(reports[0].note)
    verdicts = {each.kind: each.verdict for each in result.properties}
    assert verdicts[ClaimKind.TEMPORAL] == Inconclusive(Reason.NOT_SHARDED)
    assert isinstance(verdicts[ClaimKind.INVARIANT], Holds)


def test_the_python_tier_is_announced_and_inconclusive(tmp_path: Path) -> None:
    reports: list[Progress] = []
    path = tmp_path / "floats.py"
    text = SHARDED.read_text(encoding="utf-8")
    path.write_text(text.replace("self.n >= 0", "self.n**0.5 >= 0"), encoding="utf-8")
    spec = prepare_single_spec(f"{path}::Live", ())
    result = explore_with_engine(spec, ALL, EngineOptions(store=tmp_path / "s"), reports.append)
    assert "is not compiled, so it cannot use" in str(reports[-1].note)
    assert [each.verdict for each in result.properties] == [Inconclusive(Reason.NOT_SHARDED)] * 2
