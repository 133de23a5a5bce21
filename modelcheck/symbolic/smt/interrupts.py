"""Make z3 checks interruptible by SIGINT, using a watcher thread.

While it checks, z3 has a handler of its own for Ctrl-C, and forgets what it has heard if the
answer is there at that moment.  So it has none here.  Python notes the signal, but would do
nothing before z3 is done: another thread is woken by it, and interrupts z3.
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
"""How long z3 has to heed an interrupt before it is interrupted again."""


def interruptible_check(solver: Term, milliseconds: int, *questions: Term) -> Term:
    """Give what a solver of z3 says of the questions within a time, as its `check` does.

    Raises: `KeyboardInterrupt` if Ctrl-C came meanwhile, whether there is an answer or not; what
    `check` raises.
    """
    with latch_interrupts() as interrupts:
        with interrupts.held(), _signal_wakeup(_RunningCheck(solver)):
            solver.set(ctrl_c=False, timeout=milliseconds)
            answer = solver.check(*questions)
        interrupts.heed()
    return answer


@dataclass(eq=False)
class _RunningCheck:
    """A call of a solver; nothing but the thread that made it may be the last to let it go."""

    solver: Term
    lock: Lock = field(default_factory=Lock)

    def interrupt(self) -> bool:
        """Interrupt z3 if it is still at work; tell whether it was."""
        with self.lock:
            if self.solver is not None:
                self.solver.interrupt()
            return self.solver is not None

    def end(self) -> None:
        """Leave z3 alone from now on."""
        with self.lock:
            self.solver = None


@contextmanager
def _signal_wakeup(call: _RunningCheck) -> Generator[None]:
    """Interrupt the call as soon as Ctrl-C comes; signals come to the main thread only."""
    if current_thread() is not main_thread():
        yield
        return
    reading, writing = os.pipe()
    if hasattr(os, "set_blocking"):  # Windows has it since Python 3.12, and does not ask for it
        os.set_blocking(writing, False)
    before = signal.set_wakeup_fd(writing, warn_on_full_buffer=False)
    try:
        start_daemon_thread(
            _watch(reading, call)
        )  # `Thread` waits until it runs, for each question
    except RuntimeError:  # there can be no more: Ctrl-C waits for z3
        os.close(reading)
    try:
        yield
    finally:
        call.end()
        signal.set_wakeup_fd(before)
        os.close(writing)


def _watch(reading: int, call: _RunningCheck) -> Generator[None]:
    """Wait for Ctrl-C or the end, whichever comes first."""
    while (said := os.read(reading, 1)) not in {b"", bytes([signal.SIGINT])}:
        pass
    while said and call.interrupt():
        time.sleep(_INTERRUPT_RETRY_S)
    os.close(reading)
    yield
