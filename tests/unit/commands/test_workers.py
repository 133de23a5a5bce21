"""The worker process pool: results, crashes and shutdown."""

from __future__ import annotations

import os
import signal
import time

import pytest

from modelcheck.commands.common.supervisor import WorkerCrash, run_in_parallel
from modelcheck.source.diagnostic import InternalError


def test_each_task_yields_its_result() -> None:
    tasks = {n: (n, 3) for n in range(5)}
    assert dict(run_in_parallel(divmod, tasks, 2)) == {n: divmod(n, 3) for n in range(5)}


def test_a_killed_worker_loses_only_its_own_task() -> None:
    tasks = {0: (0,), 1: (signal.SIGKILL,), 2: (0,)}
    results = dict(run_in_parallel(signal.raise_signal, tasks, 1))
    assert results == {0: None, 1: WorkerCrash(-signal.SIGKILL), 2: None}
    assert str(results[1]) == "its process was ended by SIGKILL"


def test_a_worker_that_exits_with_zero_without_a_result_is_a_crash() -> None:
    ((_, crash),) = run_in_parallel(os._exit, {0: (0,)}, 1)
    assert str(crash) == "its process ended with code 0 before there was a result"


def test_an_exception_in_a_task_is_an_internal_error_with_the_worker_traceback() -> None:
    with pytest.raises(InternalError, match="ZeroDivisionError"):
        list(run_in_parallel(divmod, {0: (1, 0)}, 1))


def test_closing_the_iterator_terminates_the_workers() -> None:
    results = run_in_parallel(time.sleep, {0: (0,), 1: (3600,)}, 2)
    assert next(results) == (0, None)
    results.close()  # would otherwise wait for an hour
