"""Start daemon threads in a way that cannot hang when memory is exhausted."""

from __future__ import annotations

from _thread import start_new_thread
from collections.abc import Generator


def start_daemon_thread(work: Generator[None]) -> None:
    """Run a generator, which yields at its end, in a thread that ends with the process.

    A thread makes the frame of a function that it runs.  Where there is no memory for that, no
    code of the function hears of it: Python complains on standard error, and `Thread.start` waits
    for ever.  A generator brings its frame along, and can catch the `MemoryError` of what it calls.
    Raises: `RuntimeError` if there can be no more threads.
    """
    thread = _ignore_stray_exception(work)
    next(thread)
    start_new_thread(next, (thread, None))


def _ignore_stray_exception(work: Generator[None]) -> Generator[None]:
    """Run `work` from the second `next` on, without an exception meant for the thread before.

    Until a thread runs, Python 3.11 takes it for the one that began it, and may raise in it what
    was to end that one.  It comes as soon as the generator goes on: here.
    """
    try:
        yield
    except GeneratorExit:  # there is no thread
        raise
    except BaseException:  # noqa: BLE001, S110  # there may be no memory to call `suppress`
        pass
    yield from work
