"""Speculative execution of later files, classes or variants on idle cores, committed in order.

Most of a short check is Python on one core.  So while one job has its *turn*, the next ones run
*ahead* in forks.  Such a fork holds back its messages until its turn comes or it has finished.  It
then *commits*: it sends them, and goes on as an ordinary child.

A fork is discarded if, before it commits, it prints, fails, grows large or finds memory scarce.
Its job then runs in its turn, as if there had been no fork.  So the output is that of running the
jobs one after another, and a large search has the machine to itself.  No search ever waits for its
turn, which would distort the reported times and the clocks of the growth probe and the hunt.

The gate's `run_in_parallel` uses the same `Child`, but would not do here.  It yields one result
for each job, in any order, and its children neither report progress nor answer Ctrl-C.
"""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from typing import Final, Generic, TypeVar, cast

from modelcheck.engines.options import default_workers
from modelcheck.host import supervisor
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import SUPERVISION, Supervision
from modelcheck.host.resources import available_bytes, resident_bytes
from modelcheck.host.supervisor import Child, ChildCrash, ProgressCallback, Work
from modelcheck.limits import Progress

_T = TypeVar("_T")

_MAX_STATES_AHEAD: Final = 1_000_000
"""About a second of compiled search, which a discarded fork has wasted."""
_MAX_BYTES_AHEAD: Final = 512 << 20
_MIN_FREE_BYTES: Final = 2 * _MAX_BYTES_AHEAD
"""With so much, no fork is stopped for lack of memory that it would have had in its turn."""
_POLL_INTERVAL_S: Final = 0.05
_THREAD_POLLS: Final = 50
_THREAD_POLL_S: Final = 0.001
_STANDARD_STREAMS: Final = (0, 1, 2)


def in_order(
    jobs: Sequence[Callable[[ProgressCallback | None], Iterable[_T]]],
    on_progress: ProgressCallback | None,
    processes: int,
) -> Generator[_T]:
    """Yield the results of each job in turn, as if all ran in this process.

    So a job that ends its fork also ends this process, and the supervisor learns how.
    Raises: what a job raises.
    """
    with closing(run_ahead(jobs, processes)) as children:
        for job, child in zip(jobs, children, strict=True):
            if child is None:
                yield from job(on_progress)
                continue
            try:
                yield from child.results(on_progress)
            except ChildCrash as crash:
                children.close()
                cast("Supervision", SUPERVISION.get()).send("error", crash)
                os._exit(1)


def run_ahead(jobs: Sequence[Work[_T]], processes: int) -> Generator[Child[_T] | None]:
    """Yield for each job in turn the child that has its results, or `None` if it is yet to run.

    Fewer than `processes` jobs are ahead at a time, and none in a process without a supervisor.
    Closing the generator kills the children.
    """
    is_possible = len(jobs) > 1 and sys.platform == "linux" and SUPERVISION.get() is not None
    window = min(processes, default_workers()) if is_possible else 1
    forks: dict[int, _Fork[_T]] = {}
    try:
        for turn in range(len(jobs)):
            for later in range(turn + 1, min(turn + window, len(jobs))):
                if later not in forks and _can_fork_soon():
                    with suppress(OSError):  # Out of processes or files.
                        forks[later] = _Fork(jobs[later])
            yield forks[turn].give_turn() if turn in forks else None
            if turn in forks:
                forks.pop(turn).close()
    finally:
        for fork in forks.values():
            fork.close()


def _can_fork_soon() -> bool:
    """Wait a moment for threads that have been told to end, such as the loader's watchdog."""
    for _ in range(_THREAD_POLLS):
        if supervisor.can_fork():
            return True
        time.sleep(_THREAD_POLL_S)
    return False


class _Fork(Generic[_T]):
    """A job that starts before its turn.  Its first result only says that it commits."""

    def __init__(self, job: Work[_T]) -> None:
        from mmap import mmap  # A single job needs neither.
        from tempfile import TemporaryFile

        with ExitStack() as stack:
            self._has_turn = stack.enter_context(mmap(-1, 1))  # shared with the fork
            self._output = stack.enter_context(TemporaryFile())
            self._child = stack.enter_context(Child(partial(self._run, job)))
            self.close = stack.pop_all().close

    def _has_printed(self) -> bool:
        return os.fstat(self._output.fileno()).st_size > 0

    def give_turn(self) -> Child[_T] | None:
        """Wait until the fork commits and return it, or else kill it.

        Raises: `KeyboardInterrupt` after Ctrl-C, which may have reached the fork as well.
        """
        latch, child = current_latch(), self._child
        latch.raise_if_interrupted()
        self._has_turn[0] = 1
        while not self._has_printed():
            with latch.critical_section():  # Never read half a message.
                if child.is_ready():
                    break
            child.connection.poll(_POLL_INTERVAL_S)
        if not self._has_printed():
            with suppress(Exception):  # If the job is at fault, it will fail again.
                next(child.results())
                return child
        child.kill()
        return None

    def _run(self, job: Work[_T], _: ProgressCallback) -> Iterable[_T]:
        """Run `job` in the fork."""
        supervision = cast("Supervision", SUPERVISION.get())
        send, held = supervision.send, list[tuple[str, object]]()
        max_bytes = resident_bytes() + _MAX_BYTES_AHEAD
        originals = [os.dup(stream) for stream in _STANDARD_STREAMS]
        for stream in _STANDARD_STREAMS:  # A debugger must not take the input either.
            os.dup2(self._output.fileno(), stream)

        def hold(kind: str, payload: object) -> None:
            held.append((kind, payload))

        def commit() -> None:
            send("result", None)  # This flushes the streams, so both processes see the same output.
            if self._has_printed():
                os._exit(1)
            for stream, original in enumerate(originals):
                os.dup2(original, stream)
            supervision.send = send
            for message in held:
                send(*message)

        def check_ahead(states: int, *, is_finished: bool) -> None:
            if supervision.send is not hold:
                return
            if available_bytes() < _MIN_FREE_BYTES:
                os._exit(1)
            if is_finished or self._has_turn[0]:
                with current_latch().critical_section():
                    commit()
            elif states > _MAX_STATES_AHEAD or resident_bytes() > max_bytes:
                os._exit(1)

        def report(progress: Progress) -> None:
            supervision.send("progress", (progress,))
            check_ahead(progress.distinct, is_finished=False)

        supervision.send = hold
        for result in job(report):
            supervision.send("result", result)
            check_ahead(0, is_finished=False)
        check_ahead(0, is_finished=True)
        return ()
