"""Comparing results with a manifest: with and without symmetry, each mismatch reported once."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest
from support.sample_specs import write_room_spec

from modelcheck.commands.check.command import check
from modelcheck.engines.options import EngineOptions, SearchFlags
from modelcheck.gate.comparison import ActualResult, find_mismatches, result_kind
from modelcheck.ir.claims import ClaimKind
from modelcheck.manifests.manifest import LOOP, ResultKind, TraceLength
from modelcheck.manifests.parser import read_manifest
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import (
    AbstractActionCoverage,
    AssumptionResult,
    CoverResult,
    LassoLoop,
    PropertyResult,
    Reason,
    Statistics,
    Violated,
)
from modelcheck.runner.request import CheckRequest


def actual_result(path: Path, name: str) -> ActualResult:
    """Check a spec class with and without symmetry reduction."""

    def check_once(*, is_symmetric: bool) -> Outcome:
        means = EngineOptions(uses_symmetry=is_symmetric, workers=1)
        request = CheckRequest(
            f"{path}::{name}",
            flags=SearchFlags(keep_going=True),
            engine_options=means,
            regardless=True,
        )
        actual = next(check(request))
        assert isinstance(actual, Outcome)
        return actual

    full, orbits = check_once(is_symmetric=False), check_once(is_symmetric=True)
    return ActualResult(name, full.module, full.result, orbits.result, "look")


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_room_spec(tmp_path_factory.mktemp("house"))


@pytest.fixture(scope="module")
def room(path: Path) -> ActualResult:
    return actual_result(path, "Room")


def mismatch_messages(path: Path, actual: ActualResult) -> list[str]:
    """Return the messages of the mismatches with the default model."""
    default, *_ = read_manifest(path).models
    return [each.message for each in find_mismatches(default.expected, actual)]


@pytest.mark.thorough
def test_an_expected_result_has_no_mismatches(path: Path, room: ActualResult) -> None:
    assert mismatch_messages(path, room) == []


@pytest.mark.thorough
def test_a_mismatch_mentions_symmetry_only_if_it_occurs_only_with_symmetry(
    path: Path, room: ActualResult
) -> None:
    assert room.orbits is not None
    unreached = replace(room.orbits, covers=(CoverResult("light", None, ()),))
    assert mismatch_messages(path, replace(room, orbits=unreached)) == [
        "`light` is listed in `covers`, but it is not reached with symmetry"
    ]
    both = replace(room, orbits=unreached, result=replace(room.result, covers=()))
    assert mismatch_messages(path, both) == ["`light` is listed in `covers`, but it is not reached"]


def test_a_longer_trace_with_symmetry_is_a_mismatch(path: Path, room: ActualResult) -> None:
    assert room.orbits is not None
    (cover,) = room.orbits.covers
    assert cover.witness is not None
    steps = (*cover.witness.steps, cover.witness.steps[-1])
    longer = replace(cover, witness=replace(cover.witness, steps=steps))
    assert mismatch_messages(
        path, replace(room, orbits=replace(room.orbits, covers=(longer,)))
    ) == ["mismatched `covers.light`: expected 1 step, found 2 steps with symmetry"]


def test_expected_orbits_without_a_symmetric_sort_are_a_mismatch(
    path: Path, room: ActualResult
) -> None:
    assert mismatch_messages(path, replace(room, orbits=None)) == [
        "mismatched `orbits`: expected 2, found none (no sort is symmetric)"
    ]


def test_either_search_being_incomplete_is_a_mismatch(path: Path, room: ActualResult) -> None:
    assert room.orbits is not None
    stopped = replace(
        room.orbits, complete=False, stopped=Reason.MEMORY, statistics=Statistics(1, 1, 0)
    )
    assert mismatch_messages(path, replace(room, orbits=stopped)) == [
        "the check of `Room` did not finish: reason memory"
    ]


def test_a_lasso_is_expected_as_a_loop_instead_of_a_length(path: Path, room: ActualResult) -> None:
    witness = room.result.covers[0].witness
    assert witness is not None
    violation = PropertyResult(
        "one_lamp", ClaimKind.TEMPORAL, Violated(witness, (), loop=LassoLoop(0))
    )
    actual = replace(room, result=replace(room.result, properties=(violation,)), orbits=None)
    default, *_ = read_manifest(path).models
    rest = replace(default.expected, result=ResultKind.LIVENESS, orbits=None, holds=())

    def mismatches(*violated: tuple[str, TraceLength]) -> list[str]:
        return [each.message for each in find_mismatches(replace(rest, violated=violated), actual)]

    assert mismatches(("one_lamp", LOOP)) == []
    assert mismatches(("one_lamp", 1)) == [
        "mismatched `violated.one_lamp`: expected 1 step, found a loop"
    ]
    assert mismatches() == [
        "the claim `one_lamp` is violated by a loop, but the manifest does not list this"
    ]


def test_an_unmatched_abstract_action_is_a_mismatch(path: Path, room: ActualResult) -> None:
    matched = AbstractActionCoverage("counted", "Lamps", ("off",), ("on",))
    full = replace(room.result, refinement_coverage=(matched,))
    assert mismatch_messages(path, replace(room, result=full, orbits=None))[1:] == [
        "the action `on` of `Lamps` is never taken, but the manifest does not list this"
    ]


def test_the_result_kind_follows_the_most_severe_violation(room: ActualResult) -> None:
    result = room.result
    witness = result.covers[0].witness
    assert witness is not None
    violated = Violated(witness, ())
    deadlock = PropertyResult("deadlock", ClaimKind.DEADLOCK, violated)
    raised = PropertyResult("evaluation", ClaimKind.EVALUATION, violated)
    unsafe = PropertyResult("one_lamp", ClaimKind.INVARIANT, violated)
    liveness = PropertyResult("lit", ClaimKind.TEMPORAL, violated)
    outside = replace(result, assumptions=(AssumptionResult("few", holds=False),))
    assert result_kind(result) is ResultKind.SUCCESS
    assert result_kind(outside) is ResultKind.ASSUMPTION
    assert result_kind(replace(outside, properties=(deadlock,))) is ResultKind.DEADLOCK
    assert result_kind(replace(result, properties=(liveness,))) is ResultKind.LIVENESS
    assert result_kind(replace(result, properties=(deadlock, unsafe))) is ResultKind.SAFETY
    assert (
        result_kind(replace(result, properties=(deadlock, unsafe, raised))) is ResultKind.EVALUATION
    )


LIVENESS_SPEC = '''
from modelcheck.lang import Formula, Spec, action, eventually, fair, final, happened, init, require
from modelcheck.lang import temporal


class Lamp(Spec):
    """A lamp that is switched on some time."""

    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action(fair="weak")
    def switch(self) -> None:
        require(not self.on)
        self.on = True

    @final
    def burns(self) -> bool:
        return self.on

    @fair("weak")
    def goes_out(self) -> bool:
        return happened(self.switch) and not self.on

    @temporal
    def lit(self) -> Formula:
        return eventually(self.burns)
'''
EXPECTED = """
claims = ""

[models.default]
time = "fast"
result = "success"
distinctStates = 2
totalStates = 2
stateDepth = 1
holds = ["lit"]
untested = ["goes_out"]
"""


@pytest.mark.thorough
def test_a_vacuous_fairness_constraint_may_be_declared_untested(tmp_path: Path) -> None:
    path = tmp_path / "lamp.py"
    path.write_text(LIVENESS_SPEC, encoding="utf-8")
    path.with_suffix(".toml").write_text(EXPECTED, encoding="utf-8")
    lamp = actual_result(path, "Lamp")
    assert mismatch_messages(path, replace(lamp, orbits=None)) == []
    path.with_suffix(".toml").write_text(EXPECTED.replace('"goes_out"', ""), encoding="utf-8")
    assert mismatch_messages(path, replace(lamp, orbits=None)) == [
        "no state exercises `goes_out`, but the manifest does not list this"
    ]
