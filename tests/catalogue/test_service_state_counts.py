"""Raft, leases, outbox, Chang-Roberts and German have the counts of an independent search."""

from __future__ import annotations

import pytest
from support.state_counts import EVERY_STATE, Numbers, numbers, numbers_by


def unsafe(leader: int, machine: int) -> dict[str, int]:
    return {"leader_completeness": leader, "state_machine_safety": machine}


def raft(smaller: int | None, overwritten: int) -> dict[str, int | None]:
    return {"smaller": smaller, "overwritten": overwritten}


RAFT = [
    ("Raft", "ENTRIES=1", Numbers(1990, 7711, 9, {}, raft(None, 5))),
    ("CountingOldEntries", "", Numbers(5713, 28015, 11, unsafe(8, 10), raft(None, 5))),
    ("VotesForAnybody", "", Numbers(754, 2350, 9, unsafe(5, 8), raft(None, 5))),
]


@pytest.mark.parametrize(("name", "given", "expected"), RAFT)
def test_raft_has_the_reference_counts(name: str, given: str, expected: Numbers) -> None:
    assert numbers_by(f"specs/raft.py::{name}", given, EVERY_STATE) == expected


LATE: dict[str, int | None] = {"refused": 7, "passed_on": 7}
LEASES = [
    ("Leases", "", Numbers(324, 572, 9, {}, LATE)),
    ("Leases", "Client=3", Numbers(1804, 3844, 11, {}, LATE)),
    ("ForgetfulStorage", "", Numbers(524, 1120, 10, {"no_late_write": 8}, LATE)),
    ("SlowClock", "", Numbers(1269, 3656, 11, {"one_holder": 4}, LATE)),
]


@pytest.mark.parametrize(("name", "given", "expected"), LEASES)
def test_leases_have_the_reference_counts(name: str, given: str, expected: Numbers) -> None:
    assert numbers(f"specs/leases.py::{name}", given) == expected


AGAIN: dict[str, int | None] = {"told_again": 3}
OUTBOX = [
    ("Outbox", "", Numbers(64, 273, 6, {}, AGAIN)),
    ("Outbox", "Order=3", Numbers(512, 3265, 9, {}, AGAIN)),
    ("SentBeforeSaved", "", Numbers(121, 617, 6, {"charged_if_saved": 2}, {"told_again": 2})),
    ("DeletedBeforeSent", "", Numbers(36, 85, 6, {}, AGAIN)),
    ("WithoutMemory", "", Numbers(144, 601, 8, {"charged_at_most_once": 4}, AGAIN)),
    ("MemoryApart", "", Numbers(256, 1057, 10, {"charged_at_most_once": 4}, AGAIN)),
]


@pytest.mark.parametrize(("name", "given", "expected"), OUTBOX)
def test_the_outbox_has_the_reference_counts(name: str, given: str, expected: Numbers) -> None:
    assert numbers(f"specs/outbox.py::{name}", given) == expected


RING = [
    ("ChangRoberts", "", Numbers(93, 202, 10, {}, {"against_the_order": 7})),
    ("ChangRoberts", "N=4", Numbers(1030, 2932, 15, {}, {"against_the_order": 9})),
    (
        "PassingOnEverything",
        "",
        Numbers(2386, 5402, 21, {"largest_leads": 4}, {"against_the_order": 7}),
    ),
    ("OnlyOneself", "", Numbers(55, 103, 7, {"deadlock": 4}, {"against_the_order": 7})),
    ("LosingMessages", "", Numbers(144, 480, 10, {"deadlock": 4}, {"against_the_order": 7})),
]


@pytest.mark.parametrize(("name", "given", "expected"), RING)
def test_chang_roberts_has_the_reference_counts(name: str, given: str, expected: Numbers) -> None:
    assert numbers(f"specs/chang_roberts.py::{name}", given) == expected


def incoherent(writer: int, value: int) -> dict[str, int]:
    return {"one_writer": writer, "newest_value": value}


def german(written_back: int | None) -> dict[str, int | None]:
    return {"shared": 8, "written_back": written_back}


GERMAN = [
    ("German", "", Numbers(3390, 9914, 18, {}, german(10))),
    ("ForgottenReaders", "", Numbers(7138, 19578, 27, incoherent(9, 10), german(10))),
    ("KeptCopy", "", Numbers(24408, 89710, 37, incoherent(11, 12), german(10))),
    ("WithoutWritingBack", "", Numbers(6294, 18242, 26, {"newest_value": 12}, german(None))),
]


@pytest.mark.parametrize(("name", "given", "expected"), GERMAN)
def test_germans_protocol_has_the_reference_counts(
    name: str, given: str, expected: Numbers
) -> None:
    assert numbers_by(f"specs/german.py::{name}", given, EVERY_STATE) == expected
