"""Safety checks on an acyclic graph give the verdicts of the full liveness search, or none."""

from __future__ import annotations

from dataclasses import replace
from itertools import count
from pathlib import Path
from typing import Final

import pytest
from support.engines import native_options
from support.oracles.erased_bounds import forced_widening
from support.oracles.sharded_comparison import simulated_cluster

from modelcheck.engines.native.search.interface import StopSearch
from modelcheck.engines.options import EngineOptions, Options, OptLevel
from modelcheck.engines.sharded import stored_levels
from modelcheck.engines.sharded.coordinator import Coordinator
from modelcheck.engines.sharded.store import checkpoint
from modelcheck.liveness.acyclic import topological_sort
from modelcheck.liveness.native import checker
from modelcheck.results.verdict import (
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Result,
    Violated,
)
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec

SPECS: Final = Path(__file__).parents[1] / "specs" / "liveness" / "acyclic.py"
NATIVE: Final = native_options(opt_level=OptLevel.NONE)
CLAIM: Final = Options(properties=frozenset({"claim"}))
thorough = pytest.mark.thorough


def check(name: str, options: Options = CLAIM, native: EngineOptions = NATIVE) -> Result:
    return search_and_cross_check(
        prepare_single_spec(f"{SPECS}::{name}", ()), options, native, None
    )


def verdict(result: Result) -> Holds | Violated | Inconclusive:
    return next(claim.verdict for claim in result.properties if claim.name == "claim")


@pytest.mark.parametrize(
    ("name", "expected", "is_reduced", "notes"),
    [
        ("Shortcut", Holds, True, 0),
        ("Token", Violated, False, 0),
        ("Crashes", Holds, True, 0),
        *(
            pytest.param(*case, marks=thorough)
            for case in (
                ("Finishing", Holds, True, 0),
                ("Compound", Holds, True, 0),
                ("FairSet", Holds, True, 0),
                ("Bounded", Inconclusive, True, 0),
                ("Grows", Holds, True, 0),
                ("NeverTriggered", Holds, True, 2),
                ("Passes", Holds, False, 0),
                ("ForcedFault", Holds, False, 1),
                ("NoFairEnd", Inconclusive, False, 1),
                ("Restarts", Violated, False, 0),
                ("Escapes", Violated, False, 0),
                ("Stuck", Violated, False, 0),
                ("NamesANode", Violated, False, 0),
                ("FairToOthers", Violated, False, 0),
                ("LosesTheChance", Violated, False, 0),
                ("ReadsTheStep", Violated, False, 0),
                ("NarrowFairSet", Violated, False, 0),
                ("Rises", Violated, False, 0),
                ("Raises", Inconclusive, False, 0),
                ("Recovers", Holds, True, 0),
                ("ForgetsWhileDown", Holds, False, 0),
                ("ForgetsAndCounts", Violated, False, 0),
                ("AllCrash", Holds, False, 1),
                ("AllCrashAndRecover", Holds, False, 1),
                ("PremiseIsLost", Violated, False, 0),
            )
        ),
    ],
)
def test_the_result_is_that_of_the_full_search(name, expected, is_reduced, notes):
    result, full = check(name), check(name, replace(CLAIM, reduces_liveness=False))
    assert isinstance(verdict(result), expected)
    assert (result.is_liveness_reduced, full.is_liveness_reduced) == (is_reduced, False)
    assert len(result.untested) == notes
    assert replace(result, liveness_states=None) == replace(full, liveness_states=None)


@pytest.mark.parametrize("memo", [None, pytest.param({}, marks=thorough)])
def test_no_states_are_counted_for_a_liveness_search_that_did_not_run(memo):
    native = replace(NATIVE, liveness_memo=memo)
    if memo is not None:
        check("Finishing", native=replace(native, uses_symmetry=False))
    result = check("Finishing", native=native)
    assert (result.is_liveness_reduced, result.liveness_states) == (True, None)


@thorough
@pytest.mark.parametrize(
    "name",
    ["Finishing", "Stuck", "Escapes", "Restarts", "NarrowFairSet", "RaisesLate", "RaisesOutside"],
)
def test_after_a_limit_the_result_is_that_of_the_search_for_lassos(name):
    spec, native = prepare_single_spec(f"{SPECS}::{name}", ()), replace(NATIVE, uses_symmetry=False)
    depths = (Limits(depth=depth) for depth in range(6))
    for limits in (*depths, *(Limits(states=states) for states in (1, 2, 5, 9, 14, 17, 22, 26))):
        options = replace(CLAIM, limits=limits, picks_best_traces=False)
        result = explore(spec.program, options, native)
        assert result == explore(spec.program, replace(options, reduces_liveness=False), native)


@thorough
@pytest.mark.parametrize("limits", [Limits(states=10), Limits(depth=3)])
def test_no_lassos_are_sought_after_a_limit_if_the_monitor_suspects_nothing(limits, monkeypatch):
    monkeypatch.delattr(checker, "check_liveness_natively")
    result = check("Finishing", replace(CLAIM, limits=limits), replace(NATIVE, uses_symmetry=False))
    assert verdict(result) == Inconclusive(Reason.STATES if limits.states else Reason.DEPTH)


def test_a_graph_whose_steps_all_lead_deeper_is_not_peeled(monkeypatch):
    monkeypatch.delattr(topological_sort, "is_acyclic")
    assert check("Finishing").is_liveness_reduced


@thorough
@pytest.mark.parametrize("name", ["Grows", "JamsEarly"])
def test_the_checks_survive_a_widening(name):
    with forced_widening(resumes=True):
        result = check(name)
    assert verdict(result) == verdict(check(name, replace(CLAIM, reduces_liveness=False)))
    assert result.is_liveness_reduced == (name == "Grows")


@thorough
def test_the_needed_fairness_comes_from_the_full_search():
    found = verdict(check("Finishing", replace(CLAIM, needs_fairness=True)))
    assert isinstance(found, Holds)
    assert [need.name for need in found.needs] == ["finish"]


@pytest.mark.thorough_except("Crashes")
@pytest.mark.parametrize("name", ["Finishing", "Bounded", "NeverTriggered", "Stuck", "Crashes"])
def test_a_store_has_the_verdict_of_the_search_in_memory(name, tmp_path):
    result, expected = check(name, native=replace(NATIVE, store=tmp_path)), check(name)
    assert result.untested == expected.untested
    found, wanted = verdict(result), verdict(expected)
    if isinstance(found, Violated) and isinstance(wanted, Violated):
        assert (found.trace.depth, found.loop is None) == (wanted.trace.depth, wanted.loop is None)
    else:
        assert found == wanted


@thorough
def test_a_cluster_decides_liveness():
    with simulated_cluster(3):
        assert verdict(check("Finishing", native=replace(NATIVE, cluster="local"))) == verdict(
            check("Finishing")
        )


@pytest.mark.thorough_except("AllCrash")
@pytest.mark.parametrize(
    "name", ["Token", "Restarts", "Rises", "Escapes", "Shortcut", "ForgetsWhileDown", "AllCrash"]
)
def test_a_store_is_inconclusive_where_the_safety_checks_do_not_apply(name, tmp_path):
    result = check(name, native=replace(NATIVE, store=tmp_path))
    assert verdict(result) == Inconclusive(Reason.NOT_SHARDED)
    assert "check claim without `--store`" in str(result.note)


@thorough
def test_a_store_names_a_step_that_raises_as_the_obstacle(tmp_path):
    options = replace(CLAIM, keep_going=True)
    result = check("StepRaises", options, replace(NATIVE, store=tmp_path))
    assert verdict(result) == Inconclusive(Reason.NOT_SHARDED)
    assert str(result.note).endswith("a step raises an exception")


@thorough
def test_a_store_stops_at_the_level_of_a_stuck_state(tmp_path):
    result = check("JamsEarly", native=replace(NATIVE, store=tmp_path))
    assert isinstance(verdict(result), Violated)
    assert result.statistics.depth == 5


@pytest.mark.thorough_except("Finishing-False-Holds")
@pytest.mark.parametrize(
    ("name", "is_same_build", "expected"),
    [("Finishing", True, Holds), ("Finishing", False, Holds), ("Stuck", True, Violated)],
)
def test_a_resumed_store_keeps_its_verdict(name, is_same_build, expected, tmp_path, monkeypatch):
    native, options = replace(NATIVE, store=tmp_path), replace(CLAIM, keep_going=True)
    with monkeypatch.context() as first_run:
        if not is_same_build:
            first_run.setattr(checkpoint, "source_digest", lambda: "another build")
        stopped = check(name, replace(options, limits=Limits(depth=2)), native)
    assert verdict(stopped) == Inconclusive(Reason.DEPTH)
    for _ in range(2):  # the second run finds a store that this build has written
        assert isinstance(verdict(check(name, options, native)), expected)


@thorough
@pytest.mark.parametrize(
    ("name", "has_symmetry"),
    [
        ("Finishing", False),
        ("Restarts", False),
        ("Stuck", False),
        ("Token", True),
        ("Bounded", True),
    ],
)
def test_the_checks_of_another_build_are_repeated_across_interruptions(
    name, has_symmetry, tmp_path, monkeypatch
):
    native = replace(NATIVE, uses_symmetry=has_symmetry, store=tmp_path / "upgraded")
    options, slices = replace(CLAIM, keep_going=True), count(1)
    expected = check(name, options, replace(native, store=tmp_path / "new"))

    def stop_often(coordinator: Coordinator) -> None:
        if not coordinator.has_ended and next(slices) % 17 == 0:
            raise StopSearch(Reason.TIME)

    monkeypatch.setattr(stored_levels, "SLICE_S", 0.0)  # one block or shard in each slice
    monkeypatch.setattr(Coordinator, "_end_slice", stop_often)
    for run in count():
        # The second upgrade comes while the levels of the first are being checked.
        monkeypatch.setattr(checkpoint, "source_digest", lambda run=run: f"build {min(run, 2)}")
        with simulated_cluster(1 + run % 2):
            result = check(name, options, native)
        if run >= 2 and result.stopped is not Reason.TIME:
            break
    assert (verdict(result), result.statistics) == (verdict(expected), expected.statistics)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "claims"),
    [
        ("OpenGroup", None),
        *(
            pytest.param(*case, marks=thorough)
            for case in (
                ("Broadcast", None),
                ("Recovery", frozenset({"history.agreement", "history.uniform_agreement"})),
                ("Consensus", None),
            )
        ),
    ],
)
def test_the_promises_of_a_history_are_decided_without_a_second_search(name, claims):
    spec = prepare_single_spec(f"{SPECS.with_name('acyclic_histories.py')}::{name}", ())
    result, full = (
        search_and_cross_check(spec, Options(properties=claims, reduces_liveness=reduces), NATIVE)
        for reduces in (True, False)
    )
    assert result.is_liveness_reduced
    assert replace(result, liveness_states=None) == replace(full, liveness_states=None)
