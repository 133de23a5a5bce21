"""The process that checks for a program: questions in, answers out.

What a spec does to the process it is read in, and what memory a search takes, is all one to the
program: its threads, streams and modules are its own.
"""

from __future__ import annotations

import os
import pickle
import signal
import sys
import tempfile
from contextlib import chdir, suppress
from pathlib import Path
from queue import SimpleQueue
from typing import TYPE_CHECKING, BinaryIO

from modelcheck.api.messages import WorkerRequest
from modelcheck.api.worker import handle_request
from modelcheck.host.daemon_thread import start_daemon_thread
from modelcheck.host.endings import flush_and_exit, outliving
from modelcheck.host.runtime_tuning import tune_runtime
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Generator

    from modelcheck.api.messages import WorkerResponse


def serve(asking: BinaryIO) -> None:
    """Answer the questions in `asking`, until that is closed: nobody waits any more then."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # whoever asks hears it, and ends this process
    tune_runtime()
    answering = os.fdopen(os.dup(1), "wb")
    nothing = os.open(os.devnull, os.O_RDONLY)
    os.dup2(nothing, 0)
    os.dup2(2, 1)  # what the spec prints is not an answer
    sys.stdout = sys.stderr
    waiting = SimpleQueue[tuple[str, WorkerRequest]]()
    start_daemon_thread(_read(asking, waiting))
    with outliving():
        while True:
            folder, question = waiting.get()
            os.chdir(folder)
            answering.write(pickle.dumps(_answer(question)))
            answering.flush()


def _read(asking: BinaryIO, waiting: SimpleQueue[tuple[str, WorkerRequest]]) -> Generator[None]:
    """Read questions while others are answered, and end the process where there are no more."""
    with suppress(EOFError):
        while True:
            waiting.put(pickle.load(asking))  # noqa: S301  # our own process made it
    flush_and_exit(ExitCode.INCONCLUSIVE)
    yield


def _answer(question: WorkerRequest) -> WorkerResponse:
    if question.text is None:
        return handle_request(question)
    sys.path[:] = [os.path.abspath(each) for each in sys.path]  # noqa: PTH100  # that of "" too
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        Path(question.spec.partition("::")[0]).write_text(question.text, encoding="utf-8")
        return handle_request(question)
