"""The watchdog, which aborts work from another thread. No test depends on timing."""

from __future__ import annotations

import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from types import FrameType

import pytest

from modelcheck.host import watchdog
from modelcheck.host.watchdog import run_with_watchdog


class AbortError(BaseException):
    """The exception that aborts the work."""


def abort_immediately() -> type[BaseException]:
    return AbortError


def loop_forever() -> None:
    while True:
        pass


def swallow_first_abort() -> None:
    try:
        loop_forever()
    except:  # noqa: E722  # as user code may do
        len("")
    loop_forever()


def sleep_forever() -> None:
    time.sleep(3600)


class EndlessFinalizer:
    def __del__(self) -> None:
        loop_forever()


class FailingFinalizer:
    def __del__(self) -> None:
        raise ValueError


@pytest.mark.thorough
def test_an_abort_that_hits_a_finalizer_is_repeated_and_not_reported(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    reported: list[type[BaseException]] = []
    monkeypatch.setattr(sys, "unraisablehook", lambda lost: reported.append(lost.exc_type))
    hook, is_late = sys.unraisablehook, threading.Event()

    def work() -> None:
        FailingFinalizer()
        is_late.set()
        EndlessFinalizer()
        loop_forever()

    with pytest.raises(AbortError):
        run_with_watchdog(work, lambda: AbortError if is_late.is_set() else None)
    assert reported == [ValueError]
    assert sys.unraisablehook is hook


def test_the_result_of_the_work_is_returned() -> None:
    assert run_with_watchdog(lambda: 3, lambda: None) == 3


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("work", [loop_forever, swallow_first_abort, sleep_forever])
def test_work_is_aborted_whether_it_loops_catches_or_sleeps(work: Callable[[], None]) -> None:
    with pytest.raises(AbortError):
        run_with_watchdog(work, abort_immediately)


@pytest.mark.thorough
@pytest.mark.parametrize("work", [loop_forever, swallow_first_abort])
def test_work_is_aborted_without_signals_and_in_any_thread(
    work: Callable[[], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(watchdog, "_pthread_kill", None)
    ended: list[bool] = []

    def try_it() -> None:
        with pytest.raises(AbortError):
            run_with_watchdog(work, abort_immediately)
        ended.append(True)

    try_it()
    thread = threading.Thread(target=try_it)
    thread.start()
    thread.join()
    assert ended == [True, True]


def test_work_that_cannot_be_aborted_triggers_the_give_up_callback(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watchdog, "_pthread_kill", None)
    monkeypatch.setattr(watchdog, "POLL_INTERVAL_S", 0.001)
    given_up = threading.Event()
    names: list[str] = []

    def give_up(frame: FrameType | None) -> None:
        names.append("" if frame is None else frame.f_code.co_name)
        given_up.set()

    def blocked() -> None:
        given_up.wait()

    with pytest.raises(AbortError):
        run_with_watchdog(blocked, abort_immediately, give_up)
    assert names == ["wait"]


def test_watchdogs_can_be_nested() -> None:
    def within() -> None:
        run_with_watchdog(sleep_forever, lambda: None)

    with pytest.raises(AbortError):
        run_with_watchdog(within, abort_immediately)


def test_nothing_is_raised_after_the_work_and_signal_handlers_are_restored(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(watchdog, "POLL_INTERVAL_S", 0.0001)
    before = signal.getsignal(signal.SIGALRM)
    for _ in range(200):
        try:
            run_with_watchdog(lambda: sum(range(1000)), abort_immediately)
        except AbortError:
            continue
    assert signal.getsignal(signal.SIGALRM) is before


TRACED = """
import sys
from modelcheck.host.watchdog import run_with_watchdog

class Over(BaseException):
    pass

def endless():
    while True:
        pass

try:
    run_with_watchdog(endless, lambda: Over)
except Over:
    sys.setprofile(lambda *_: None)
    (lambda: print("traced"))()
"""


@pytest.mark.thorough
def test_tracing_still_works_after_an_abort() -> None:
    command = [sys.executable, "-c", TRACED]
    process = subprocess.run(command, capture_output=True, check=True, text=True, timeout=120)
    assert process.stdout == "traced\n"


def test_the_work_does_not_start_without_memory_for_the_watchdog_thread(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def no_thread(_: object) -> None:
        message = "can't start new thread"
        raise RuntimeError(message)

    monkeypatch.setattr("modelcheck.host.watchdog.start_daemon_thread", no_thread)
    started: list[bool] = []
    with pytest.raises(MemoryError):
        run_with_watchdog(lambda: started.append(True), lambda: None)
    assert not started
