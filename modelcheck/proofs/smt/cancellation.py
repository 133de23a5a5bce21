"""Cooperative cancellation and a memory watchdog for solver work."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from ctypes import ArgumentError
from dataclasses import replace
from threading import Event, Lock
from typing import Final, TypeAlias

from modelcheck.host.resources import resident_bytes
from modelcheck.host.watchdog import start_daemon_thread
from modelcheck.limits import CancelledError, Deadline, always_false, stop_reason
from modelcheck.proofs.smt.context import current_context
from modelcheck.proofs.smt.terms import Term, Z3Error, z3
from modelcheck.results.verdict import Reason

_POLL_INTERVAL_S: Final = 0.02

CANCELLATIONS: Final = (CancelledError, MemoryError, KeyboardInterrupt)
"""The exceptions that end solver work with a partial result."""

CancellationCheck: TypeAlias = Callable[[], None]
"""Called between units of work; raises `CancelledError` to stop."""


def never_cancel() -> None:
    """Do nothing: the `CancellationCheck` for work without limits."""


def time_share(deadline: Deadline, fraction: float) -> Deadline:
    """Return the deadline for this fraction of the remaining time, and of the remaining budget."""
    share = deadline.with_processor_budget(0, extra_s=fraction * deadline.remaining_budget_s)
    if deadline.expires_at is None:
        return share
    return replace(share, expires_at=deadline.now() + fraction * deadline.remaining_s)


@contextmanager
def memory_watchdog(max_bytes: int | None) -> Generator[Callable[[], bool]]:
    """Interrupt z3 when resident memory exceeds `max_bytes` (`None` for no limit).

    Yields a function that returns whether that happened.  z3's own limit is not used, because z3
    aborts the process if it hits the limit while cleaning up.
    """
    exceeded = Event()
    if max_bytes is None:
        yield exceeded.is_set
        return
    # The work may change contexts.  Only it may create one: two racing threads would get one each.
    interrupted: set[Term] = {z3.main_ctx()}
    work_done, watchdog_done = Lock(), Lock()
    """Released when the work and the watchdog thread, respectively, have finished."""

    def watch() -> Generator[None]:
        while not work_done.acquire(timeout=_POLL_INTERVAL_S):
            with suppress(MemoryError):  # try again at the next poll
                if resident_bytes() > max_bytes:
                    exceeded.set()
                    interrupted.add(current_context())
                    for context in filter(None, interrupted):
                        with suppress(Z3Error):  # the interrupted thread's last error
                            context.interrupt()
        watchdog_done.release()
        yield

    work_done.acquire()
    watchdog_done.acquire()
    start_daemon_thread(watch())
    try:
        yield exceeded.is_set
    finally:
        work_done.release()
        watchdog_done.acquire()
        if exceeded.is_set():  # consume an interrupt that arrived between two calls
            for context in filter(None, interrupted):
                with suppress(Z3Error):
                    z3.Solver(ctx=context).check()


@contextmanager
def translate_z3_errors(is_out_of_memory: Callable[[], bool] = always_false) -> Generator[None]:
    """Convert the z3 errors that stand for the memory limit or for Ctrl-C.

    Raises: `CancelledError` if the watchdog interrupted z3 while it built a term;
    `KeyboardInterrupt` if ctypes wrapped one in an `ArgumentError`.
    """
    try:
        yield
    except (Z3Error, ArgumentError) as error:
        if is_out_of_memory():
            raise CancelledError(Reason.MEMORY) from None
        if KeyboardInterrupt.__name__ in str(error):
            raise KeyboardInterrupt from None
        raise


@contextmanager
def catch_cancellation(deadline: Deadline) -> Generator[None]:
    """Suppress cancellation and Ctrl-C in the block, and record the reason in `deadline`."""
    try:
        with translate_z3_errors(deadline.is_out_of_memory):
            yield
    except CANCELLATIONS as error:
        deadline.stopped = stop_reason(error)
