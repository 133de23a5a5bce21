"""Cooperative cancellation and a memory watchdog for solver work."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from ctypes import ArgumentError
from threading import Event, Lock
from typing import Final, TypeAlias

from modelcheck.host.daemon_thread import start_daemon_thread
from modelcheck.host.resources import resident_bytes
from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.smt.terms import Z3Error, z3

_POLL_INTERVAL_S: Final = 0.02
"""How often the memory of the process is looked at."""

CancellationCheck: TypeAlias = Callable[[], None]
"""Called between pieces of work; raises `CancelledError` where there is to be no more of them."""


class CancelledError(Exception):
    """The work is not finished, for this reason."""

    def __init__(self, reason: Reason) -> None:
        """Take the reason."""
        super().__init__(reason)
        self.reason = reason


def never_cancel() -> None:
    """Let the work go on."""


def never() -> bool:
    """Tell that something has not come."""
    return False


@contextmanager
def memory_watchdog(most_bytes: int | None) -> Generator[Callable[[], bool]]:
    """Interrupt z3 once the process has more than this; tell whether it was.  `None` is no limit.

    z3 has a limit of its own, but ends the process where it reaches that while it cleans up.
    """
    full = Event()
    if most_bytes is None:
        yield full.is_set
        return
    # Here, since two threads that ask for it first may be given one each.
    context = z3.main_ctx()
    over, ended = Lock(), Lock()
    """Released when the work, and the watch, are over."""

    def watch() -> Generator[None]:
        while not over.acquire(timeout=_POLL_INTERVAL_S):
            with suppress(MemoryError):  # there may be some at the next look
                if resident_bytes() > most_bytes:
                    full.set()
                    with suppress(Z3Error):  # the last error of the thread that is interrupted
                        context.interrupt()
        ended.release()
        yield

    over.acquire()
    ended.acquire()
    start_daemon_thread(watch())
    try:
        yield full.is_set
    finally:
        over.release()
        ended.acquire()
        if full.is_set():  # an interrupt that came between two calls waits for the next
            with suppress(Z3Error):
                z3.Solver(ctx=context).check()


@contextmanager
def translate_z3_errors(is_full: Callable[[], bool] = never) -> Generator[None]:
    """Tell want of memory and Ctrl-C from errors, as which they come out of z3.

    Raises: `CancelledError` where z3 was interrupted for want of memory while it made a term;
    `KeyboardInterrupt`, which is an error of an argument where it comes as z3 is called.
    """
    try:
        yield
    except (Z3Error, ArgumentError) as error:
        if is_full():
            raise CancelledError(Reason.MEMORY) from None
        if KeyboardInterrupt.__name__ in str(error):
            raise KeyboardInterrupt from None
        raise
