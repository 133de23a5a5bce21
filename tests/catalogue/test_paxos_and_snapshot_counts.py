"""The Paxos and Chandy-Lamport specs have the counts of an independent search."""

from __future__ import annotations

import pytest
from support.state_counts import NATIVE_NO_SYMMETRY, StateCounts, agreed_counts, engine_counts

pytestmark = pytest.mark.thorough


def agreement_violation_depths(agreement: int, higher: int, stays: int) -> dict[str, int]:
    return {"agreement": agreement, "higher_proposals_agree": higher, "chosen_stays": stays}


def paxos_cover_depths(
    adopted: int | None, twice: int | None, overtaken: int | None
) -> dict[str, int | None]:
    return {"adopted": adopted, "chosen_twice": twice, "overtaken": overtaken}


PAXOS_OF_TWO = [
    ("Paxos", StateCounts(392, 648, 13, {}, paxos_cover_depths(11, 12, None))),
    (
        "WithoutPromises",
        StateCounts(
            586, 1078, 13, agreement_violation_depths(12, 10, 11), paxos_cover_depths(11, 12, 11)
        ),
    ),
    (
        "OwnValues",
        StateCounts(
            394, 650, 13, agreement_violation_depths(12, 10, 11), paxos_cover_depths(None, None, 11)
        ),
    ),
    (
        "SmallQuorums",
        StateCounts(
            4120, 9780, 13, agreement_violation_depths(8, 7, 8), paxos_cover_depths(8, 8, None)
        ),
    ),
    ("AnyValue", StateCounts(724, 1212, 13, {"validity": 6}, paxos_cover_depths(6, 12, None))),
    (
        "CountedByValue",
        StateCounts(400, 664, 13, {"only_chosen_is_learned": 11}, paxos_cover_depths(11, 12, None)),
    ),
]

PAXOS_OF_THREE = [
    ("Paxos", StateCounts(22648, 60796, 17, {}, paxos_cover_depths(11, 12, 11))),
    (
        "WithoutPromises",
        StateCounts(
            51606,
            171468,
            17,
            agreement_violation_depths(12, 10, 11),
            paxos_cover_depths(11, 12, 11),
        ),
    ),
    (
        "OwnValues",
        StateCounts(
            23514,
            63204,
            17,
            agreement_violation_depths(12, 10, 11),
            paxos_cover_depths(None, None, 11),
        ),
    ),
    (
        "SmallQuorums",
        StateCounts(
            154504, 523378, 17, agreement_violation_depths(8, 7, 8), paxos_cover_depths(8, 8, None)
        ),
    ),
    ("AnyValue", StateCounts(50516, 137724, 17, {"validity": 6}, paxos_cover_depths(6, 12, 11))),
    (
        "CountedByValue",
        StateCounts(
            23236, 63208, 17, {"only_chosen_is_learned": 11}, paxos_cover_depths(11, 12, 11)
        ),
    ),
]


@pytest.mark.parametrize(("name", "expected"), PAXOS_OF_TWO)
def test_paxos_with_two_acceptors_has_the_reference_counts(
    name: str, expected: StateCounts
) -> None:
    assert agreed_counts(f"specs/paxos.py::{name}", "Acceptor=2") == expected


@pytest.mark.parametrize(("name", "expected"), PAXOS_OF_THREE)
def test_paxos_with_three_acceptors_has_the_reference_counts(
    name: str, expected: StateCounts
) -> None:
    assert engine_counts(f"specs/paxos.py::{name}", "", NATIVE_NO_SYMMETRY) == expected


def test_paxos_with_four_acceptors_has_the_reference_counts() -> None:
    counts = engine_counts("specs/paxos.py", "Acceptor=4", NATIVE_NO_SYMMETRY)
    assert counts == StateCounts(115704, 347624, 21, {}, paxos_cover_depths(14, 16, 14))


def snapshot_violation_depths(
    conservation: int, cut: int | None, recorded: int, end: int | None
) -> dict[str, int]:
    depths = {
        "conservation": conservation,
        "consistent_cut": cut,
        "recorded_is_reachable": recorded,
        "end_is_reachable": end,
    }
    return {name: steps for name, steps in depths.items() if steps is not None}


def snapshot_cover_depths(
    on_a_channel: int | None, moved_on: int, meet: int = 2, behind: int = 2
) -> dict[str, int | None]:
    return {
        "on_a_channel": on_a_channel,
        "moved_on": moved_on,
        "markers_meet": meet,
        "behind_the_marker": behind,
    }


INCOMPLETE = {"complete_when_quiet": 2, "end_is_reachable": 3}
INCOMPLETE_OF_THREE = {"complete_when_quiet": 3, "end_is_reachable": 3, "consistent_cut": 4}

SNAPSHOT_OF_TWO = [
    ("Snapshot", StateCounts(638, 1262, 8, {}, snapshot_cover_depths(5, 4))),
    (
        "Unordered",
        StateCounts(
            1752, 3182, 8, snapshot_violation_depths(4, 3, 3, 4), snapshot_cover_depths(5, 4)
        ),
    ),
    (
        "LateMarkers",
        StateCounts(
            3136, 6344, 10, snapshot_violation_depths(7, 3, 6, 2), snapshot_cover_depths(7, 6, 4, 3)
        ),
    ),
    (
        "EmptyChannels",
        StateCounts(
            638, 1262, 8, snapshot_violation_depths(5, None, 5, 3), snapshot_cover_depths(None, 4)
        ),
    ),
    (
        "PastTheMarker",
        StateCounts(
            650, 1264, 8, snapshot_violation_depths(5, None, 4, None), snapshot_cover_depths(5, 4)
        ),
    ),
    ("NotSentOn", StateCounts(884, 1502, 8, INCOMPLETE, snapshot_cover_depths(6, 5))),
]

SNAPSHOT_OF_THREE = [
    ("Snapshot", StateCounts(9516, 35631, 13, {}, snapshot_cover_depths(9, 8))),
    (
        "Unordered",
        StateCounts(
            75615, 269631, 14, snapshot_violation_depths(8, 3, 3, 4), snapshot_cover_depths(9, 8)
        ),
    ),
    (
        "LateMarkers",
        StateCounts(
            130680,
            458868,
            17,
            snapshot_violation_depths(12, 3, 6, 2),
            snapshot_cover_depths(12, 11, 4, 3),
        ),
    ),
    (
        "EmptyChannels",
        StateCounts(
            9516,
            35631,
            13,
            snapshot_violation_depths(9, None, 5, 3),
            snapshot_cover_depths(None, 8),
        ),
    ),
    (
        "PastTheMarker",
        StateCounts(
            10662,
            38247,
            13,
            snapshot_violation_depths(9, None, 4, None),
            snapshot_cover_depths(9, 8),
        ),
    ),
    (
        "NotSentOn",
        StateCounts(19842, 58119, 15, INCOMPLETE_OF_THREE, snapshot_cover_depths(11, 10)),
    ),
]


@pytest.mark.parametrize(("name", "expected"), SNAPSHOT_OF_TWO)
def test_snapshots_of_two_processes_have_the_reference_counts(
    name: str, expected: StateCounts
) -> None:
    spec = f"specs/chandy_lamport.py::{name}"
    assert agreed_counts(spec, "Process=2 Token=2 SENDS=2") == expected


@pytest.mark.parametrize(("name", "expected"), SNAPSHOT_OF_THREE)
def test_snapshots_of_three_processes_have_the_reference_counts(
    name: str, expected: StateCounts
) -> None:
    assert engine_counts(f"specs/chandy_lamport.py::{name}", "", NATIVE_NO_SYMMETRY) == expected


def test_snapshots_of_three_tokens_have_the_reference_counts() -> None:
    counts = engine_counts(
        "specs/chandy_lamport.py", "Process=2 Token=3 SENDS=5", NATIVE_NO_SYMMETRY
    )
    assert counts == StateCounts(31326, 74066, 14, {}, snapshot_cover_depths(5, 4))
