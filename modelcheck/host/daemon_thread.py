"""Start daemon threads in a way that cannot hang when memory is exhausted."""

from __future__ import annotations

from _thread import start_new_thread
from collections.abc import Generator


def start_daemon_thread(work: Generator[None]) -> None:
    """Run a generator, whose only `yield` is at its end, on a daemon thread.

    A new thread must allocate the frame of an ordinary function.  If that fails, the function
    cannot handle it: Python prints an error and `Thread.start` waits forever.  A generator's frame
    already exists, so it can catch the `MemoryError` of whatever it calls.
    Raises: `RuntimeError` if no thread can be started.
    """
    thread = _ignore_stray_exception(work)
    next(thread)
    start_new_thread(next, (thread, None))


def _ignore_stray_exception(work: Generator[None]) -> Generator[None]:
    """Run `work` from the second `next` on, discarding an exception meant for the parent thread.

    Until a thread runs, Python 3.11 gives it the id of the thread that started it, so an
    asynchronous exception can hit the wrong one.  It arrives when this generator resumes.
    """
    try:
        yield
    except GeneratorExit:  # The thread never started.
        raise
    except BaseException:  # noqa: BLE001, S110  # `suppress` needs memory.
        pass
    yield from work
