"""`run_within_budget` ends Python code by its work, and leaves nothing behind."""

from __future__ import annotations

import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from modelcheck.host.work_budget import run_within_budget


def count_within(max_work: int, until: int) -> int:
    counted = 0

    def count() -> None:
        nonlocal counted
        for _ in range(until):
            counted += 1

    run_within_budget(count, max_work)
    return counted


def test_a_loop_without_calls_ends_at_the_same_point_each_time() -> None:
    assert 100 < count_within(1000, 10**6) == count_within(1000, 10**6) <= 1000


def test_cheap_code_runs_to_its_end() -> None:
    assert count_within(1000, 100) == 100


def test_an_error_passes_and_the_counting_ends() -> None:
    tracer = sys.gettrace()
    with pytest.raises(ZeroDivisionError):
        run_within_budget(lambda: 1 / 0, 10)
    assert sys.gettrace() is tracer
    assert sum(1 for _ in range(1000)) == 1000


def test_another_thread_has_its_own_budget() -> None:
    counts: list[int] = []
    with ThreadPoolExecutor(1) as pool:
        run_within_budget(
            lambda: counts.append(pool.submit(count_within, 50_000, 10**6).result()), 5000
        )
    assert 5000 < counts[0] <= 50_000
