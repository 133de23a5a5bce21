"""The bundled event loop schedules as asyncio's own does, and does no I/O."""

import asyncio

import pytest

from modelcheck.components import EventLoop
from modelcheck.components.event_loop import BlockingCall
from modelcheck.lang import Disabled


async def program(log):
    """Mix tasks, callbacks and timers that are already due, so that no real time matters."""
    loop = asyncio.get_running_loop()

    async def worker(name):
        for round_ in range(3):
            log.append((name, round_))
            loop.call_at(-1 - round_ - ord(name), log.append, ("timer", name, round_))
            loop.call_soon(log.append, ("soon", name, round_))
            await asyncio.sleep(0)

    loop.call_later(0, log.append, "cancelled").cancel()
    async with asyncio.TaskGroup() as group:
        for name in "abc":
            group.create_task(worker(name))
    await asyncio.gather(worker("d"), worker("e"))


def test_the_order_of_callbacks_is_that_of_the_real_loop():
    expected, actual, loop = [], [], EventLoop()
    asyncio.run(program(expected))
    loop.start(program(actual))
    loop.settle()
    assert actual == expected


def test_time_passes_only_by_advance_and_to_the_earliest_deadline():
    loop = EventLoop()
    late, early = loop.start(asyncio.sleep(5)), loop.start(asyncio.sleep(2))
    loop.settle()
    assert (loop.time(), early.done()) == (0, False)
    loop.advance()
    loop.settle()
    assert (loop.time(), early.done(), late.done()) == (2, True, False)
    late.cancel()
    loop.settle()
    for method in (loop.advance, loop.step):
        with pytest.raises(Disabled):
            method()


def test_only_a_task_from_start_raises_in_its_step():
    async def failing():
        raise KeyError

    loop = EventLoop()
    task = loop.create_task(failing())
    loop.settle()
    assert isinstance(task.exception(), KeyError)
    loop.start(failing())
    with pytest.raises(KeyError):
        loop.settle()


@pytest.mark.parametrize(
    ("call", "name"),
    [
        (lambda: asyncio.open_connection("localhost", 1), "create_connection"),
        (lambda: asyncio.to_thread(print), "run_in_executor"),
    ],
)
def test_a_call_that_needs_io_is_an_error_that_a_library_does_not_swallow(call, name):
    async def careless():
        try:
            await call()
        except Exception:  # noqa: BLE001
            return

    loop = EventLoop()
    loop.create_task(careless())
    with pytest.raises(BlockingCall, match=f"`loop.{name}` would block"):
        loop.settle()
