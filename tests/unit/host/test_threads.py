"""Starting threads, in child processes that have exhausted their address space."""

from __future__ import annotations

import gc
import subprocess
import sys
import threading
from collections.abc import Generator
from pathlib import Path

import pytest

from modelcheck.host.watchdog import raise_in_thread, start_daemon_thread

WITHOUT_MEMORY = """
import resource, sys, time
from _thread import start_new_thread
from pathlib import Path
from threading import Lock

from modelcheck.engines.native.search.thread_pool import ThreadPool
from modelcheck.host.watchdog import run_with_watchdog

def pages():
    return int(Path("/proc/self/statm").read_text().split()[0])

def sum_up():
    return sum(range(10))

ran = Lock()
ran.acquire()
start_new_thread(ran.release, ())  # its stack is kept for the next thread
ran.acquire()
while len(list(Path("/proc/self/task").iterdir())) > 1:
    time.sleep(0.01)
before = resource.getrlimit(resource.RLIMIT_AS)
resource.setrlimit(resource.RLIMIT_AS, (pages() * resource.getpagesize(), before[1]))
"""
WITH_MEMORY = """
resource.setrlimit(resource.RLIMIT_AS, before)  # the C library needs some to end a thread
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("work", "says"),
    [
        ("print(run_with_watchdog(sum_up, lambda: None))", "45\n"),
        (
            "try:\n    ThreadPool(1).run_all(print, sum_up)\nexcept MemoryError:\n    print(0)",
            "0\n",
        ),
    ],
)
def test_a_thread_without_memory_reports_that_to_its_starter(work: str, says: str) -> None:
    if not Path("/proc/self/statm").exists():
        pytest.skip("this system does not tell what address space a process has")
    process = subprocess.run(
        [sys.executable, "-c", WITHOUT_MEMORY + work + WITH_MEMORY],
        capture_output=True,
        check=False,
        text=True,
        timeout=120,
    )
    assert (process.stdout, process.stderr) == (says, "")


class StopError(BaseException):
    """The exception raised in the starting thread."""


def test_a_started_thread_runs_even_if_an_exception_hits_its_starter() -> None:
    ran: list[int] = []
    done = threading.Semaphore(0)

    def work(number: int) -> Generator[None]:
        ran.append(number)
        done.release()
        yield

    before = sys.getswitchinterval()
    sys.setswitchinterval(1)  # keep the new thread from running before the exception is set
    try:
        for number in range(20):
            try:
                start_daemon_thread(work(number))
                raise_in_thread(threading.get_ident(), StopError)
                len("")
            except StopError:
                pass
            assert done.acquire(timeout=120)
    finally:
        sys.setswitchinterval(before)
    assert ran == list(range(20))


@pytest.mark.thorough
def test_the_work_does_not_run_if_the_thread_cannot_start(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail_to_start(*_: object) -> None:
        message = "can't start new thread"
        raise RuntimeError(message)

    def work() -> Generator[None]:
        ran.append(True)
        yield

    ran: list[bool] = []
    monkeypatch.setattr("modelcheck.host.watchdog.start_new_thread", fail_to_start)
    with pytest.raises(RuntimeError, match="new thread"):
        start_daemon_thread(work())
    gc.collect()  # the discarded generator may warn when collected
    assert not ran
