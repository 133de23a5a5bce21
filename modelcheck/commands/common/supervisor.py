"""Run jobs in child processes and survive a child's crash.

A piece of work whose process ends has no result: that is said of it alone, and a new process
goes on with the others.
"""

from __future__ import annotations

import signal
import traceback
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from multiprocessing import get_context
from multiprocessing.connection import wait
from typing import Any, Final, Generic, TypeAlias, TypeVar

from modelcheck.host.endings import flush_and_exit, outliving
from modelcheck.host.runtime_tuning import tune_runtime
from modelcheck.source.diagnostic import InternalError

_T = TypeVar("_T")

_Pipe: TypeAlias = Any  # its class is another one on each system

_POLL_INTERVAL_S: Final = 0.5
"""How long a process may be dead before that is seen, where one that it forked has its pipe."""


@dataclass(frozen=True)
class WorkerCrash:
    """The process that did a piece of work ended before there was a result."""

    exit_code: int | None

    def __str__(self) -> str:
        """Say how it ended."""
        code = self.exit_code
        if code is None or code >= 0:
            return f"its process ended with code {code} before there was a result"
        known = {each.value: each.name for each in signal.Signals}
        return f"its process was ended by {known.get(-code, f'signal {-code}')}"


def run_in_parallel(
    work: Callable[..., _T], pieces: Mapping[int, tuple[object, ...]], processes: int
) -> Iterator[tuple[int, _T | WorkerCrash]]:
    """Do `work` on each of the pieces, in so many processes; give the results as they come.

    Whoever stops asking ends the processes.  `work` and all that it takes and gives can be
    pickled.
    Raises: `InternalError` with the traceback where `work` raises.
    """
    waiting = [*pieces][::-1]
    busy: dict[_Worker[_T], int] = {}
    try:
        while waiting or busy:
            while waiting and len(busy) < processes:
                worker = _Worker(work)
                busy[worker] = waiting.pop()
                worker.begin(pieces[busy[worker]])
            wait([each.pipe for each in busy], _POLL_INTERVAL_S)
            for worker in [each for each in busy if each.is_done]:
                number, result = busy.pop(worker), worker.result()
                if waiting and not isinstance(result, WorkerCrash):
                    busy[worker] = waiting.pop()
                    worker.begin(pieces[busy[worker]])
                else:
                    worker.end()
                yield number, result
    finally:
        for each in busy:
            each.end()


class _Worker(Generic[_T]):
    """A process, and our end of the pipe between us."""

    def __init__(self, work: Callable[..., _T]) -> None:
        # A fresh process has no threads, locks or signals of this one's.
        context = get_context("spawn")
        self.pipe: _Pipe
        self.pipe, other = context.Pipe()
        self._process = context.Process(target=_worker_loop, args=(work, other), daemon=True)
        self._process.start()
        other.close()

    def begin(self, piece: tuple[object, ...]) -> None:
        """Hand over a piece of work; whether it arrives is seen later."""
        try:
            self.pipe.send(piece)
        except OSError:
            return

    @property
    def is_done(self) -> bool:
        """Whether there is a result, or none to be had."""
        return self.pipe.poll() or not self._process.is_alive()

    def result(self) -> _T | WorkerCrash:
        """Give what came of the work."""
        try:
            result, error = self.pipe.recv() if self.pipe.poll() else (self._lost(), None)
        except (EOFError, OSError):
            return self._lost()
        if error is not None:
            raise InternalError(error)
        return result

    def _lost(self) -> WorkerCrash:
        self._process.join()
        return WorkerCrash(self._process.exitcode)

    def end(self) -> None:
        """End the process, whatever threads and handlers a spec has left in it."""
        self.pipe.close()
        self._process.kill()
        self._process.join()


def _worker_loop(work: Callable[..., object], pipe: _Pipe) -> None:
    """Do what comes through the pipe, until nobody is there any more."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the process that gives out work
    tune_runtime()
    with outliving():
        try:
            while True:
                piece = pipe.recv()
                try:
                    answer = work(*piece), None
                except Exception:  # noqa: BLE001  # whatever it is, it is told
                    answer = None, traceback.format_exc()
                pipe.send(answer)
        except (EOFError, OSError, SystemExit):
            flush_and_exit(0)
