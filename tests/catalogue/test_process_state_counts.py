"""The library's processes have the counts of an independent search with explicit counters."""

from __future__ import annotations

import pytest
from support.state_counts import StateCounts, agreed_counts

pytestmark = pytest.mark.thorough

PETERSON = [
    ("Peterson", StateCounts(48, 98, 10, {}, {"contended": 6})),
    ("GivingWayFirst", StateCounts(70, 142, 11, {"mutual_exclusion": 9}, {"contended": 7})),
    ("TakingTheTurn", StateCounts(72, 146, 12, {"mutual_exclusion": 9}, {"contended": 6})),
    ("OnlyFlags", StateCounts(34, 62, 7, {"deadlock": 6}, {"contended": 6})),
    ("OnlyTurn", StateCounts(28, 48, 7, {}, {"contended": 7})),
]


@pytest.mark.parametrize(("name", "expected"), PETERSON)
def test_peterson_has_the_reference_counts(name: str, expected: StateCounts) -> None:
    assert agreed_counts(f"specs/peterson.py::{name}", "") == expected


HANDLER = [
    ("IdempotentHandler", StateCounts(118, 265, 15, {}, {"duplicate": 9})),
    ("ChargingFirst", StateCounts(193, 403, 19, {"charged_at_most_once": 11}, {"duplicate": 10})),
    ("RecordingFirst", StateCounts(177, 375, 17, {"charged_if_answered": 11}, {"duplicate": 9})),
    ("SharedLock", StateCounts(250, 656, 18, {"charged_at_most_once": 10}, {"duplicate": 8})),
    ("AbandonedLock", StateCounts(142, 271, 15, {"deadlock": 9}, {"duplicate": 9})),
]


@pytest.mark.parametrize(("name", "expected"), HANDLER)
def test_the_idempotent_handler_has_the_reference_counts(name: str, expected: StateCounts) -> None:
    assert agreed_counts(f"specs/idempotent_handler.py::{name}", "") == expected


POOL = [
    ("ConnectionPool", StateCounts(31, 69, 8, {}, {"survives": 5})),
    ("WithoutReconnect", StateCounts(43, 77, 8, {"own_reply": 8}, {"survives": 5})),
    ("WithoutFinally", StateCounts(37, 71, 8, {"no_leak": 3, "deadlock": 4}, {"survives": 5})),
    ("UnshieldedCleanup", StateCounts(51, 99, 10, {"no_leak": 5, "deadlock": 6}, {"survives": 5})),
]


@pytest.mark.parametrize(("name", "expected"), POOL)
def test_the_connection_pool_has_the_reference_counts(name: str, expected: StateCounts) -> None:
    assert agreed_counts(f"specs/connection_pool.py::{name}", "") == expected


BUFFER = [
    ("ConditionVariable", StateCounts(109, 213, 10, {}, {"producer_sleeps": 3})),
    ("WithoutLoop", StateCounts(118, 224, 12, {"within_bounds": 10}, {"producer_sleeps": 3})),
    ("NotifyingOne", StateCounts(119, 213, 12, {"deadlock": 12}, {"producer_sleeps": 3})),
]


@pytest.mark.parametrize(("name", "expected"), BUFFER)
def test_the_condition_variable_has_the_reference_counts(name: str, expected: StateCounts) -> None:
    assert agreed_counts(f"specs/condition_variable.py::{name}", "") == expected
