"""Processes side by side: what is lost with one of them, and what is not."""

from __future__ import annotations

import os
import signal
import time

import pytest

from modelcheck.commands.common.supervisor import WorkerCrash, run_in_parallel
from modelcheck.source.diagnostic import InternalError


def test_each_piece_of_work_has_its_result() -> None:
    pieces = {n: (n, 3) for n in range(5)}
    assert dict(run_in_parallel(divmod, pieces, 2)) == {n: divmod(n, 3) for n in range(5)}


def test_a_process_that_ends_takes_only_its_own_work_with_it() -> None:
    pieces = {0: (0,), 1: (signal.SIGKILL,), 2: (0,)}
    found = dict(run_in_parallel(signal.raise_signal, pieces, 1))
    assert found == {0: None, 1: WorkerCrash(-signal.SIGKILL), 2: None}
    assert str(found[1]) == "its process was ended by SIGKILL"


def test_a_process_that_ends_well_without_a_result_is_told_as_well() -> None:
    ((_, lost),) = run_in_parallel(os._exit, {0: (0,)}, 1)
    assert str(lost) == "its process ended with code 0 before there was a result"


def test_what_work_raises_is_a_bug_with_the_traceback_of_its_process() -> None:
    with pytest.raises(InternalError, match="ZeroDivisionError"):
        list(run_in_parallel(divmod, {0: (1, 0)}, 1))


def test_whoever_stops_asking_ends_the_processes() -> None:
    results = run_in_parallel(time.sleep, {0: (0,), 1: (3600,)}, 2)
    assert next(results) == (0, None)
    results.close()  # would wait for an hour
