"""Checks in a process of their own: from questions to answers."""

from __future__ import annotations

import os
import pickle
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from typing import IO, TYPE_CHECKING, Final

from modelcheck.api.errors import CheckError, Finding

if TYPE_CHECKING:
    from modelcheck.api.messages import WorkerRequest, WorkerResponse

_SERVE: Final = """
import os, pickle, sys
asking = os.fdopen(os.dup(0), "rb")
sys.path[:] = pickle.load(asking)
from modelcheck.api.serving import serve
serve(asking)
"""
"""What the process runs: first it is told where modules are."""
_UNFINISHED: Final = 20

_SERVING: Final = "modelcheck.api.serving"
"""The module that only the process has that checks."""


class Checker:
    """A process that answers one question after the other; it is there from the first one on.

    It ends with `end`, or with the process that asks.
    """

    def __init__(self) -> None:
        """Begin without a process."""
        self._process: subprocess.Popen[bytes] | None = None
        self._printed: IO[bytes] | None = None

    def ask(self, question: WorkerRequest) -> WorkerResponse:
        """Give the answer to a question; what the spec prints goes to standard error.

        Whoever is interrupted meanwhile ends the process.
        Raises: `RuntimeError` in the process that checks: the file of a spec must not check itself.
        """
        process = self._process or self._begun()
        try:
            answer = _exchanged(process, question)
        except BaseException:
            self.end()
            raise
        self._tell_what_was_printed()
        if answer is None:
            self.end()
            return _lost(process.returncode)
        return answer

    def end(self) -> None:
        """End the process; the next question begins another one."""
        process, printed = self._process, self._printed
        self._process = self._printed = None
        if process is not None:
            process.kill()
            with process:  # closes the pipes
                pass
        if printed is not None:
            printed.close()

    def _begun(self) -> subprocess.Popen[bytes]:
        if _SERVING in sys.modules:
            message = (
                "`check` is called while the file of a spec is read: "
                'call it in a function, or below `if __name__ == "__main__":`'
            )
            raise RuntimeError(message)
        # A file takes whatever is printed: a pipe could be full while nobody reads it.
        self._printed = tempfile.TemporaryFile()  # noqa: SIM115  # `end` closes it
        self._process = subprocess.Popen(  # noqa: S603  # our own code
            [sys.executable, "-P", "-c", _SERVE],  # no module beside us is taken for Python's
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=self._printed,
        )
        _send(self._process, sys.path)
        return self._process

    def _tell_what_was_printed(self) -> None:
        """Pass on what the process has printed since the last answer."""
        if self._printed is None:
            return
        self._printed.seek(0)
        said = self._printed.read().decode(errors="replace")
        if said:
            self._printed.seek(0)
            self._printed.truncate()
            if sys.stderr is not None:
                sys.stderr.write(said)


def asked(question: WorkerRequest) -> WorkerResponse:
    """Ask a new process, and give its answer, as `Checker.ask` does."""
    checker = Checker()
    try:
        return checker.ask(question)
    finally:
        checker.end()


def _send(process: subprocess.Popen[bytes], thing: object) -> None:
    """Send something to the process; one that has ended does not hear it."""
    if process.stdin is not None:
        with suppress(OSError):
            process.stdin.write(pickle.dumps(thing))
            process.stdin.flush()


def _exchanged(process: subprocess.Popen[bytes], question: WorkerRequest) -> WorkerResponse | None:
    """Put a question to the process, and wait for the answer; `None` if it ends without one.

    Its standard input stays open: when that is closed, nobody waits any more.
    """
    _send(process, (os.getcwd(), question))  # noqa: PTH109  # pathlib is slow to load
    answer: WorkerResponse | None = None
    if process.stdout is not None:
        with suppress(EOFError, pickle.UnpicklingError):
            answer = pickle.load(process.stdout)  # noqa: S301  # our own process made it
    if answer is None:
        process.wait()
    return answer


def _lost(code: int) -> CheckError:
    """Say that a process has ended without an answer."""
    known = {-each.value: each.name for each in signal.Signals}
    why = f"the process that checked was ended by {known.get(code, f'code {code}')}"
    advice = "look at what it printed; give `memory=` if the system has too little"
    found = Finding("MC374", f"there is no result: {why}", advice, None, None, None)
    text = f"error[{found.code}]: {found.message}\n  = help: {found.help}"
    return CheckError(text, (found,), _UNFINISHED)
