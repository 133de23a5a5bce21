"""A child that overruns a limit is killed.  Each limit here has passed when it is announced."""

from __future__ import annotations

import signal
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from types import SimpleNamespace

import psutil
import pytest

from modelcheck.host import overrun, supervisor
from modelcheck.host.interrupts import current_latch, latch_interrupts
from modelcheck.host.overrun import Overrun, cooperating, enforced, exempt, postpone_deadline
from modelcheck.host.supervisor import (
    ChildOverrun,
    call_in_child,
    keep,
    run_in_parallel,
    stream_from_child,
)

Work = Callable[[Callable[[], None]], Iterator[str]]


@pytest.fixture(autouse=True)
def _short_margins(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(overrun, "MARGIN_S", 0.05)
    monkeypatch.setattr(overrun, "_SECOND_INTERRUPT_MARGIN_S", 0.05)


def spin() -> int:
    return sum(range(10**15))


def spin_past_the_deadline() -> int:
    keep("found")
    with enforced(0):
        return spin()


@pytest.mark.thorough
@pytest.mark.parametrize("forks", [True, False])
def test_a_builtin_is_ended_and_named(forks: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if not forks:
        monkeypatch.setattr(supervisor, "can_fork", lambda: False)
    with pytest.raises(ChildOverrun, match=r"`spin` \(test_overrun.py:\d+\) did not") as caught:
        call_in_child(spin_past_the_deadline)
    assert (caught.value.limit, caught.value.kept) == (Overrun.TIME, ["found"])


@pytest.mark.thorough
def test_a_parallel_task_is_ended_too() -> None:
    ((_, result),) = run_in_parallel(spin_past_the_deadline, {0: ()}, 1)
    assert isinstance(result, ChildOverrun)


def report_forever(on_progress: Callable[[], None]) -> Iterator[str]:
    with enforced(0):
        while True:
            on_progress()
    yield "never"


@pytest.mark.thorough
def test_progress_reports_do_not_put_off_the_end() -> None:
    with pytest.raises(ChildOverrun):
        next(stream_from_child(report_forever))


def sleep_past_the_deadline() -> None:
    with enforced(0):
        time.sleep(3600)


def test_a_blocked_child_is_ended_where_it_counts_as_running(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(overrun, "sys", SimpleNamespace(platform="darwin"))
    monkeypatch.setattr(psutil.Process, "status", lambda _: psutil.STATUS_RUNNING)
    with pytest.raises(ChildOverrun):
        call_in_child(sleep_past_the_deadline)


def allocate() -> int:
    with enforced(None, 1):
        return len(set(range(50_000_000)))


@pytest.mark.thorough
def test_an_allocation_is_ended() -> None:
    with pytest.raises(ChildOverrun, match="memory limit"):
        call_in_child(allocate)


def finish_slowly(how: str) -> str:
    with exempt(), enforced(0):
        time.sleep(0.3)
    # The limit is announced as exempt first, so that no delay here can end the process.
    with exempt(), enforced(0):
        if how == "postponed":
            postpone_deadline(3600)
        else:
            with cooperating(3600):
                pass
        supervision = overrun.SUPERVISION.get()
        assert supervision is not None
        supervision.announce(replace(supervision.allowance, is_exempt=False))
        time.sleep(0.3)
        if how == "stuck again":
            with cooperating(0):
                spin()
    return "done"


@pytest.mark.parametrize("how", ["postponed", "stopping"])
def test_a_child_that_cooperates_may_finish_late(how: str) -> None:
    assert call_in_child(finish_slowly, how) == "done"


@pytest.mark.thorough
def test_a_child_that_is_stuck_while_it_finishes_is_ended() -> None:
    with pytest.raises(ChildOverrun, match="`spin`"):
        call_in_child(finish_slowly, "stuck again")


def defer_interrupts(on_progress: Callable[[], None]) -> Iterator[str]:
    with current_latch().deferred():
        on_progress()
        time.sleep(3600)
    yield "never"


def ignore_interrupts(on_progress: Callable[[], None]) -> Iterator[str]:
    with current_latch().deferred():
        on_progress()
        while not current_latch().is_set:
            time.sleep(0.01)
        on_progress()
        time.sleep(3600)
    yield "never"


@pytest.mark.parametrize("work", [defer_interrupts, ignore_interrupts])
def test_a_child_is_ended_if_it_misses_ctrl_c_or_gets_a_second(work: Work) -> None:
    with latch_interrupts() as latch:

        def interrupt() -> None:
            with latch.deferred():
                signal.raise_signal(signal.SIGINT)

        with pytest.raises(ChildOverrun, match="Ctrl-C"):
            next(stream_from_child(work, interrupt))
