"""Tendermint has the counts of an independent search, and its livelock is the published one.

That search stores the age of each lock and the proposer's turn, instead of round numbers. Like the
checker, it distinguishes states by the shift of the step that enters them.
"""

from __future__ import annotations

import pytest
from support.state_counts import (
    NATIVE_NO_SYMMETRY,
    StateCounts,
    check_outcomes,
    engine_counts,
    temporal_verdicts,
)

from modelcheck.report.html.spec_view import build_spec_view

pytestmark = pytest.mark.thorough

SPEC = "specs/tendermint.py"


def cover_depths(decided: int) -> dict[str, int | None]:
    return {"conflicting_locks": 6, "lock_overridden": 7, "decided_against_a_lock": decided}


COUNTS = {
    "Tendermint": StateCounts(114542, 492706, 22, {}, cover_depths(8)),
    "WithoutValidValue": StateCounts(8998, 46262, 19, {}, cover_depths(8)),
    "StalePolka": StateCounts(99902, 439254, 34, {"agreement": 12}, cover_depths(8)),
    "ThreeProcesses": StateCounts(19780, 69578, 19, {"agreement": 7}, cover_depths(7)),
}


@pytest.mark.parametrize("name", COUNTS)
def test_tendermint_has_the_reference_counts(name: str) -> None:
    assert engine_counts(f"{SPEC}::{name}", "", NATIVE_NO_SYMMETRY) == COUNTS[name]


def test_tendermint_terminates() -> None:
    assert temporal_verdicts(SPEC, "") == ({"termination"}, set())


def test_the_report_of_the_livelock_shows_two_locks_renewed_in_turn() -> None:
    (outcome,) = check_outcomes(f"{SPEC}::WithoutValidValue", selected=("termination",))
    (finding,) = build_spec_view(outcome, "").findings
    assert finding.headline.startswith(
        "The loop never enables `stabilise`, `lock` or `decide`, and repeats"
    )
    assert finding.length.endswith("with every Round 4 higher")
    view = finding.trace
    assert view is not None
    assert view.loop is not None
    cycle = view.steps[view.loop + 1 :]
    first, second = (each for each in cycle if each.action == "lock_with_faulty_help")
    assert first.lane != second.lane
    assert {first.arguments, second.arguments} == {"A", "B"}
    for each in (first, second):
        assert any(x.field == "locked" for x in each.row.changes), each.row
    proposals = [each.row.changes for each in cycle if each.action == "propose"]
    rejections = [x.text[0] for changes in proposals for x in changes if x.field == "rejected_by"]
    assert rejections == ["+"] * 3
