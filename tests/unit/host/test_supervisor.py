"""The supervisor, with forked and with spawned children."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import pytest

from modelcheck.host import supervisor
from modelcheck.host.interrupts import latch_interrupts
from modelcheck.host.supervisor import ChildCrash, call_in_child, run_in_parallel, stream_from_child


@pytest.fixture(autouse=True, params=["fork", "spawn"])
def _start_method(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "spawn":
        monkeypatch.setattr(supervisor, "can_fork", lambda: False)


def count_to_two(on_progress: Callable[[int], None]) -> Iterator[int]:
    for number in (1, 2):
        on_progress(-number)
        yield number


def wait_for_interrupt(on_progress: Callable[[], None]) -> Iterator[str]:
    try:
        on_progress()
        for _ in range(6000):  # A signal that comes just before a sleep does not end it.
            time.sleep(0.01)
    except KeyboardInterrupt:
        yield "partial"


@pytest.mark.thorough
def test_every_task_gets_a_process_and_a_result() -> None:
    assert dict(run_in_parallel(divmod, {n: (n, 2) for n in range(3)}, 2)) == {
        n: divmod(n, 2) for n in range(3)
    }
    assert len({pid for _, pid in run_in_parallel(os.getpid, {0: (), 1: ()}, 1)}) == 2


@pytest.mark.mostly_thorough
def test_a_crash_loses_only_its_own_task() -> None:
    tasks = {0: (0,), 1: (signal.SIGKILL,), 2: (0,)}
    results = dict(run_in_parallel(signal.raise_signal, tasks, 1))
    assert [str(results[n]) for n in tasks] == ["None", "its process was killed by SIGKILL", "None"]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("leave", [os._exit, sys.exit])
def test_exit_code_0_without_a_result_is_a_crash(leave: Callable[[int], None]) -> None:
    with pytest.raises(ChildCrash, match="exited with code 0 before there was a result"):
        call_in_child(leave, 0)


@pytest.mark.mostly_thorough
def test_an_exception_is_raised_in_the_parent_with_its_traceback() -> None:
    with pytest.raises(ZeroDivisionError) as caught:
        call_in_child(divmod, 1, 0)
    assert "Traceback" in caught.value.__notes__[0]


@pytest.mark.mostly_thorough
def test_progress_and_results_arrive_in_order() -> None:
    events: list[int] = []
    for result in stream_from_child(count_to_two, events.append):
        events += [result]
    assert events == [-1, 1, -2, 2]


@pytest.mark.mostly_thorough
def test_ctrl_c_is_forwarded_and_starts_no_further_child() -> None:
    with latch_interrupts() as latch:

        def interrupt() -> None:
            with latch.deferred():
                signal.raise_signal(signal.SIGINT)

        assert list(stream_from_child(wait_for_interrupt, interrupt)) == ["partial"]
        with pytest.raises(KeyboardInterrupt):
            call_in_child(os.getpid)


@pytest.mark.mostly_thorough
def test_a_wait_that_ctrl_c_ends_with_an_error_keeps_the_partial_result(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """On Windows, a wait for a pipe is not retried after a signal handler has returned."""
    real_wait = supervisor.wait
    has_started = False

    def on_progress() -> None:
        nonlocal has_started
        has_started = True

    def wait(*arguments: object) -> object:
        if has_started and not latch.count:
            signal.raise_signal(signal.SIGINT)
            raise InterruptedError
        return real_wait(*arguments)

    monkeypatch.setattr(supervisor, "wait", wait)
    with latch_interrupts() as latch:
        assert list(stream_from_child(wait_for_interrupt, on_progress)) == ["partial"]


def test_an_interrupted_poll_is_not_the_exit_of_the_child(monkeypatch: pytest.MonkeyPatch) -> None:
    def poll() -> bool:
        raise InterruptedError

    with supervisor.Child(supervisor.single_call(time.sleep, 3600)) as child:
        monkeypatch.setattr(child.connection, "poll", poll)
        assert not child.is_ready()


@pytest.mark.mostly_thorough
def test_closing_the_results_kills_the_children() -> None:
    results = run_in_parallel(time.sleep, {0: (0,), 1: (3600,)}, 2)
    assert next(results) == (0, None)
    results.close()  # Waiting would take an hour.


def test_without_the_launcher_a_child_is_the_interpreter_of_this_environment():
    python, env = supervisor.without_launcher()
    command = [python, "-c", "import os, sys; print(os.getpid(), sys.prefix)"]
    with subprocess.Popen(command, env=env, stdout=subprocess.PIPE, text=True) as child:
        assert child.communicate()[0] == f"{child.pid} {sys.prefix}\n"
