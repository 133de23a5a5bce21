"""Searches modulo the shifts of monotonic sorts give the verdicts of the unbounded spec."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
from fuzz.round_protocols import random_round_protocol
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.shifted_graphs import ShiftedGraph

from modelcheck.commands.check.growth import GrowthWatch
from modelcheck.commands.mutate.report import MutantStatus, Mutation, MutationKind
from modelcheck.commands.mutate.runner import Baseline, MutantRunner
from modelcheck.commands.replay.command import LoadedTrace
from modelcheck.commands.why import explain_counterexample
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.report.phrases import cycle_shift_text
from modelcheck.results.analyses import TraceAnalysis
from modelcheck.results.verdict import (
    NO_LIMITS,
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Result,
    Verdict,
    Violated,
)
from modelcheck.runner.drivers import python
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.shifted_search import search_modulo_shifts
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec

pytestmark = pytest.mark.thorough_except(
    "test_a_refinement_compares_real_rounds[python]",
    "test_an_interrupt_before_a_tracked_search_keeps_every_claim",
    "test_generated_protocols_have_the_verdicts_of_the_oracle[3]",
    "test_generated_protocols_have_the_verdicts_of_the_oracle[5]",
    "test_fairness_and_parameters_follow_the_concrete_round[python]",
)

ROUNDS: Final = Path(__file__).parents[1] / "specs" / "rounds.py"
ALL: Final = Options(Limits(states=100_000), keep_going=True)
PYTHON: Final = EngineOptions(Engine.PYTHON)
NATIVE: Final = EngineOptions(Engine.NATIVE, workers=1)


def verdicts(result: Result) -> dict[str, Verdict]:
    return {each.name: each.verdict for each in result.properties}


def explain(spec: PreparedSpec, name: str, violated: Violated) -> TraceAnalysis:
    loop = None if violated.loop is None else violated.loop.start
    loaded = LoadedTrace(spec, name, violated.trace, violated.binding, loop=loop)
    analysis = explain_counterexample(loaded, NO_LIMITS)
    assert isinstance(analysis, TraceAnalysis)
    return analysis


def compare_with_oracle(seed: int, folder: Path, *engines: EngineOptions) -> None:
    protocol, path = random_round_protocol(seed), folder / f"generated_{seed}.py"
    path.write_text(protocol.source())
    spec, oracle = prepare_single_spec(str(path), ()), ShiftedGraph(protocol)
    results = [search_and_cross_check(spec, ALL, each) for each in engines]
    for result in results:
        assert result.stopped in {None, Reason.CONSTRAINT}
        assert not result.slowdowns
        safe, live = verdicts(result)["safe"], verdicts(result)["live"]
        assert (safe.trace.depth if isinstance(safe, Violated) else None) == oracle.unsafe_depth()
        if isinstance(safe, Violated) and result is results[0]:
            explain(spec, "safe", safe)
        if not isinstance(live, Violated):
            assert isinstance(live, Holds) or live.reason is Reason.CONSTRAINT
            assert oracle.is_live()
            continue
        (value,) = [each for _, each in live.binding if isinstance(each, int)] or [None]
        assert not oracle.is_live(value)
        explain(spec, "live", live)
    assert len({each.statistics for each in results if each.symmetry.group_order == 1}) <= 1


@pytest.mark.parametrize("seed", range(1, 1 + fuzz_spec_count(6)))
def test_generated_protocols_have_the_verdicts_of_the_oracle(seed: int, tmp_path: Path) -> None:
    native = (NATIVE, replace(NATIVE, uses_symmetry=False)) if IS_FUZZING or seed == 1 else ()
    compare_with_oracle(seed, tmp_path, PYTHON, *native)


@pytest.mark.parametrize("engine", [PYTHON, NATIVE], ids=["python", "native"])
def test_fairness_and_parameters_follow_the_concrete_round(engine: EngineOptions) -> None:
    spec = prepare_single_spec(f"{ROUNDS}::Livelock", ())
    found = verdicts(search_and_cross_check(spec, ALL, engine))
    assert isinstance(found["passes"], Holds)
    assert found["passes_both"] == Inconclusive(Reason.UNTRACKED)
    decides, visits = found["decides"], found["visits"]
    assert isinstance(decides, Violated)
    assert decides.loop is not None
    assert [each.state and each.state[0] for each in decides.trace.steps[:3]] == [10, 12, 14]
    text = cycle_shift_text(spec.loaded.module, decides.trace, decides.loop.start)
    assert text == " with every Round 4 higher"
    assert isinstance(visits, Violated)
    assert visits.binding == (("r", 15),)
    assert explain(spec, "visits", visits).is_minimal


@pytest.mark.parametrize("raises", [False, True], ids=["as in python", "as in native"])
def test_an_interrupt_before_a_tracked_search_keeps_every_claim(*, raises: bool) -> None:
    tracked: list[str] = []

    def search(program: Program, options: Options, _: object) -> Result:
        if program.module.tracked is None:
            return python.explore(program, options)
        tracked.append(program.module.temporal[0].name)
        if raises:
            raise KeyboardInterrupt
        return python.empty_result(program, options, Reason.INTERRUPTED)

    program = prepare_single_spec(f"{ROUNDS}::Livelock", ()).program
    try:
        result = search_modulo_shifts(search, program, ALL, None, is_sharded=False)
    except KeyboardInterrupt:
        pytest.fail("the result of the main search is lost")
    found = verdicts(result)
    assert isinstance(found["decides"], Violated)
    assert found["passes"] == found["visits"] == Inconclusive(Reason.INTERRUPTED)
    assert tracked == ["passes"]


def test_rounds_are_shifted_in_every_container_and_in_shards(tmp_path: Path) -> None:
    spec = prepare_single_spec(f"{ROUNDS}::Containers", ())
    engines = PYTHON, NATIVE, replace(NATIVE, store=tmp_path / "store")
    results = [search_and_cross_check(spec, ALL, each) for each in engines]
    assert len({each.statistics for each in results}) == 1
    for result in results:
        assert all(isinstance(each, Holds) for each in verdicts(result).values())
        assert not result.slowdowns
        witness = result.covers[0].witness
        assert witness is not None
        assert witness.steps[-1].state is not None
        assert witness.steps[-1].state[:3] == (2, 6, (0, 1))


@pytest.mark.parametrize("engine", [PYTHON, NATIVE], ids=["python", "native"])
def test_a_refinement_compares_real_rounds(engine: EngineOptions) -> None:
    spec = prepare_single_spec(f"{ROUNDS}::Refining", ())
    result = search_and_cross_check(spec, ALL, engine)
    assert not result.slowdowns
    found = verdicts(result)
    assert isinstance(found["by_round"], Holds)
    violated = found["by_lock"]
    assert isinstance(violated, Violated)
    assert violated.unmatched is not None
    assert explain(spec, "by_lock", violated).is_no_return_decided
    assert (violated.unmatched.before, violated.unmatched.after) == ((7,), (11,))


def test_a_surviving_mutant_is_compared_modulo_shifts() -> None:
    spec = prepare_single_spec(f"{ROUNDS}::Clock", ())
    span = spec.loaded.module.action("tick").function.body[0].span
    assert span is not None
    runner = MutantRunner(spec, ROUNDS, Baseline(Limits(seconds=60)))
    survivor = runner.check_mutant(Mutation(MutationKind.THRESHOLD, span, "self.now += 4"))
    assert survivor.status is MutantStatus.UNNOTICED
    assert survivor.trace is not None
    assert [each.state for each in survivor.trace.steps] == [(7,), (11,)]


def test_the_constraint_that_is_suggested_for_a_growing_spread_ends_the_search(
    tmp_path: Path,
) -> None:
    spec, limits = prepare_single_spec(f"{ROUNDS}::Locking", ()), Limits(states=50)
    result = search_and_cross_check(spec, Options(limits), PYTHON)
    growth = GrowthWatch(spec, limits, None).add_growth(result).growth
    assert growth is not None
    import_line, _, *method = growth.constraint.lines()
    path = tmp_path / "bounded.py"
    path.write_text(
        "\n".join([ROUNDS.read_text(), import_line, "class Bounded(Locking):", *method])
    )
    bounded = search_and_cross_check(prepare_single_spec(f"{path}::Bounded", ()), ALL, PYTHON)
    assert bounded.stopped is Reason.CONSTRAINT
