"""Threads where no memory is left, in processes that take themselves the rest."""

from __future__ import annotations

import gc
import subprocess
import sys
import threading
from collections.abc import Generator
from pathlib import Path

import pytest

from modelcheck.host.daemon_thread import start_daemon_thread
from modelcheck.host.watchdog import raise_in

WITHOUT_MEMORY = """
import resource, sys, time
from _thread import start_new_thread
from pathlib import Path
from threading import Lock

from modelcheck.explicit.search.thread_pool import ThreadPool
from modelcheck.host.watchdog import run_with_watchdog

def pages():
    return int(Path("/proc/self/statm").read_text().split()[0])

def sum_up():
    return sum(range(10))

ran = Lock()
ran.acquire()
start_new_thread(ran.release, ())  # its stack is kept for the next thread
ran.acquire()
time.sleep(0.1)
before = resource.getrlimit(resource.RLIMIT_AS)
resource.setrlimit(resource.RLIMIT_AS, (pages() * resource.getpagesize(), before[1]))
"""
WITH_MEMORY = """
resource.setrlimit(resource.RLIMIT_AS, before)  # the C library needs some to end a thread
"""


@pytest.mark.parametrize(
    ("work", "says"),
    [
        ("print(run_with_watchdog(sum_up, lambda: None))", "45\n"),
        (
            "try:\n    ThreadPool(1).call(print, sum_up)\nexcept MemoryError:\n    print(0)",
            "0\n",
        ),
    ],
)
def test_a_thread_that_has_no_memory_says_so_to_whoever_began_it(work: str, says: str) -> None:
    if not Path("/proc/self/statm").exists():
        pytest.skip("this system does not tell what address space a process has")
    found = subprocess.run(
        [sys.executable, "-c", WITHOUT_MEMORY + work + WITH_MEMORY],
        capture_output=True,
        check=False,
        text=True,
        timeout=20,
    )
    assert (found.stdout, found.stderr) == (says, "")


class OverError(BaseException):
    """What is raised in the thread that begins others."""


def test_a_thread_that_begins_runs_whatever_is_raised_in_the_one_that_began_it() -> None:
    ran: list[int] = []
    done = threading.Semaphore(0)

    def work(number: int) -> Generator[None]:
        ran.append(number)
        done.release()
        yield

    before = sys.getswitchinterval()
    sys.setswitchinterval(1)  # so that the new thread does not run before the exception is there
    try:
        for number in range(20):
            try:
                start_daemon_thread(work(number))
                raise_in(threading.get_ident(), OverError)
                len("")
            except OverError:
                pass
            assert done.acquire(timeout=20)
    finally:
        sys.setswitchinterval(before)
    assert ran == list(range(20))


def test_where_no_thread_can_begin_the_work_does_not(monkeypatch: pytest.MonkeyPatch) -> None:
    def refused(*_: object) -> None:
        message = "can't start new thread"
        raise RuntimeError(message)

    def work() -> Generator[None]:
        ran.append(True)
        yield

    ran: list[bool] = []
    monkeypatch.setattr("modelcheck.host.daemon_thread.start_new_thread", refused)
    with pytest.raises(RuntimeError, match="new thread"):
        start_daemon_thread(work())
    gc.collect()  # what is thrown away here may complain
    assert not ran
