"""Make z3 checks interruptible by SIGINT, using a watcher thread.

z3's own SIGINT handler loses a signal that arrives just as the check finishes, so it is disabled.
Python's handler cannot run until z3 returns, so the signal wakes another thread, which interrupts
z3.
"""

from __future__ import annotations

import os
import signal
import time
from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass, field
from threading import Lock, current_thread, main_thread
from typing import Final

from modelcheck.host.daemon_thread import start_daemon_thread
from modelcheck.host.interrupts import latch_interrupts
from modelcheck.symbolic.smt.terms import Term

_INTERRUPT_RETRY_S: Final = 0.02
"""How long to wait for z3 to react to an interrupt before repeating it."""


def interruptible_check(solver: Term, timeout_ms: int, *assumptions: Term) -> Term:
    """Call `solver.check(*assumptions)` with a timeout.

    Raises: `KeyboardInterrupt` if Ctrl-C arrived during the call, even if it finished; whatever
    `check` raises.
    """
    with latch_interrupts() as interrupts:
        with interrupts.deferred(), _signal_wakeup(_RunningCheck(solver)):
            solver.set(ctrl_c=False, timeout=timeout_ms)
            answer = solver.check(*assumptions)
        interrupts.raise_if_interrupted()
    return answer


@dataclass(eq=False)
class _RunningCheck:
    """A solver call in progress.  Only the calling thread may drop the last solver reference."""

    solver: Term
    lock: Lock = field(default_factory=Lock)

    def interrupt(self) -> bool:
        """Interrupt z3 if the call is still running; return whether it was."""
        with self.lock:
            if self.solver is not None:
                self.solver.interrupt()
            return self.solver is not None

    def finish(self) -> None:
        """Mark the call as finished and drop the solver reference."""
        with self.lock:
            self.solver = None


@contextmanager
def _signal_wakeup(call: _RunningCheck) -> Generator[None]:
    """Interrupt `call` on SIGINT.  Does nothing off the main thread, which gets no signals."""
    if current_thread() is not main_thread():
        yield
        return
    read_fd, write_fd = os.pipe()
    if hasattr(os, "set_blocking"):  # missing on Windows before Python 3.12, and not needed there
        os.set_blocking(write_fd, False)
    previous_fd = signal.set_wakeup_fd(write_fd, warn_on_full_buffer=False)
    try:
        start_daemon_thread(
            _watch_for_sigint(read_fd, call)
        )  # `Thread.start` would block on every query
    except RuntimeError:  # out of threads: Ctrl-C takes effect when z3 returns
        os.close(read_fd)
    try:
        yield
    finally:
        call.finish()
        signal.set_wakeup_fd(previous_fd)
        os.close(write_fd)


def _watch_for_sigint(read_fd: int, call: _RunningCheck) -> Generator[None]:
    """Wait for SIGINT or the end of the call, and on SIGINT interrupt z3 until it stops."""
    while (received := os.read(read_fd, 1)) not in {b"", bytes([signal.SIGINT])}:
        pass
    while received and call.interrupt():
        time.sleep(_INTERRUPT_RETRY_S)
    os.close(read_fd)
    yield
