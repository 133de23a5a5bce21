"""Raft, leases, outbox, Chang-Roberts and German have the counts of an independent search."""

from __future__ import annotations

import pytest
from support.state_counts import NATIVE_NO_SYMMETRY, StateCounts, agreed_counts, engine_counts

pytestmark = pytest.mark.thorough


def raft_violation_depths(leader: int, machine: int) -> dict[str, int]:
    return {"leader_completeness": leader, "state_machine_safety": machine}


def raft_cover_depths(smaller: int | None, overwritten: int) -> dict[str, int | None]:
    return {"smaller": smaller, "overwritten": overwritten}


RAFT = [
    ("Raft", "ENTRIES=1", StateCounts(1990, 7711, 9, {}, raft_cover_depths(None, 5))),
    (
        "CountingOldEntries",
        "",
        StateCounts(5713, 28015, 11, raft_violation_depths(8, 10), raft_cover_depths(None, 5)),
    ),
    (
        "VotesForAnybody",
        "",
        StateCounts(754, 2350, 9, raft_violation_depths(5, 8), raft_cover_depths(None, 5)),
    ),
]


@pytest.mark.parametrize(("name", "given", "expected"), RAFT)
def test_raft_has_the_reference_counts(name: str, given: str, expected: StateCounts) -> None:
    assert engine_counts(f"specs/raft.py::{name}", given, NATIVE_NO_SYMMETRY) == expected


LEASE_COVERS: dict[str, int | None] = {"refused": 7, "passed_on": 7}
LEASES = [
    ("Leases", "", StateCounts(324, 572, 9, {}, LEASE_COVERS)),
    ("Leases", "Client=3", StateCounts(1804, 3844, 11, {}, LEASE_COVERS)),
    ("ForgetfulStorage", "", StateCounts(524, 1120, 10, {"no_late_write": 8}, LEASE_COVERS)),
    ("SlowClock", "", StateCounts(1269, 3656, 11, {"one_holder": 4}, LEASE_COVERS)),
]


@pytest.mark.parametrize(("name", "given", "expected"), LEASES)
def test_leases_have_the_reference_counts(name: str, given: str, expected: StateCounts) -> None:
    assert agreed_counts(f"specs/leases.py::{name}", given) == expected


OUTBOX_COVERS: dict[str, int | None] = {"told_again": 3}
OUTBOX = [
    ("Outbox", "", StateCounts(64, 273, 6, {}, OUTBOX_COVERS)),
    ("Outbox", "Order=3", StateCounts(512, 3265, 9, {}, OUTBOX_COVERS)),
    ("SentBeforeSaved", "", StateCounts(121, 617, 6, {"charged_if_saved": 2}, {"told_again": 2})),
    ("DeletedBeforeSent", "", StateCounts(36, 85, 6, {}, OUTBOX_COVERS)),
    ("WithoutMemory", "", StateCounts(144, 601, 8, {"charged_at_most_once": 4}, OUTBOX_COVERS)),
    ("MemoryApart", "", StateCounts(256, 1057, 10, {"charged_at_most_once": 4}, OUTBOX_COVERS)),
]


@pytest.mark.parametrize(("name", "given", "expected"), OUTBOX)
def test_the_outbox_has_the_reference_counts(name: str, given: str, expected: StateCounts) -> None:
    assert agreed_counts(f"specs/outbox.py::{name}", given) == expected


RING = [
    ("ChangRoberts", "", StateCounts(93, 202, 10, {}, {"against_the_order": 7})),
    ("ChangRoberts", "N=4", StateCounts(1030, 2932, 15, {}, {"against_the_order": 9})),
    (
        "PassingOnEverything",
        "",
        StateCounts(2386, 5402, 21, {"largest_leads": 4}, {"against_the_order": 7}),
    ),
    ("OnlyOneself", "", StateCounts(55, 103, 7, {"deadlock": 4}, {"against_the_order": 7})),
    ("LosingMessages", "", StateCounts(144, 480, 10, {"deadlock": 4}, {"against_the_order": 7})),
]


@pytest.mark.parametrize(("name", "given", "expected"), RING)
def test_chang_roberts_has_the_reference_counts(
    name: str, given: str, expected: StateCounts
) -> None:
    assert agreed_counts(f"specs/chang_roberts.py::{name}", given) == expected


def german_violation_depths(writer: int, value: int) -> dict[str, int]:
    return {"one_writer": writer, "newest_value": value}


def german_cover_depths(written_back: int | None) -> dict[str, int | None]:
    return {"shared": 8, "written_back": written_back}


GERMAN = [
    ("German", "", StateCounts(3390, 9914, 18, {}, german_cover_depths(10))),
    (
        "ForgottenReaders",
        "",
        StateCounts(7138, 19578, 27, german_violation_depths(9, 10), german_cover_depths(10)),
    ),
    (
        "KeptCopy",
        "",
        StateCounts(24408, 89710, 37, german_violation_depths(11, 12), german_cover_depths(10)),
    ),
    (
        "WithoutWritingBack",
        "",
        StateCounts(6294, 18242, 26, {"newest_value": 12}, german_cover_depths(None)),
    ),
]


@pytest.mark.parametrize(("name", "given", "expected"), GERMAN)
def test_germans_protocol_has_the_reference_counts(
    name: str, given: str, expected: StateCounts
) -> None:
    assert engine_counts(f"specs/german.py::{name}", given, NATIVE_NO_SYMMETRY) == expected
