"""The bundled event loop schedules as asyncio's own does, and does no I/O."""

import asyncio
import math
import socket
import subprocess
import sys
import time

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


def test_an_abandoned_asynchronous_generator_is_closed_as_by_the_real_loop():
    async def numbers(log):
        try:
            yield 1
        finally:
            log.append("closing")
            await asyncio.sleep(0)
            log.append("closed")

    async def first(log):
        async for _ in numbers(log):
            break
        for turn in range(4):
            log.append(turn)
            await asyncio.sleep(0)

    expected, actual, loop, hooks = [], [], EventLoop(), sys.get_asyncgen_hooks()
    asyncio.run(first(expected))
    loop.start(first(actual))
    loop.settle()
    assert (actual, sys.get_asyncgen_hooks()) == (expected, hooks)


def test_an_infinite_sleep_does_not_end():
    loop = EventLoop()
    loop.start(asyncio.sleep(math.inf))
    loop.settle()
    with pytest.raises(Disabled):
        loop.advance()


def test_a_plain_socket_connects_only_outside_the_loop():
    with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as client:
        with EventLoop(), pytest.raises(BlockingCall, match=r"`socket\.connect` would block"):
            client.connect(server.getsockname())
        client.connect(server.getsockname())


@pytest.mark.skipif(sys.version_info < (3, 13), reason="`time.sleep` has no audit event")
def test_a_blocking_sleep_is_an_error():
    with EventLoop(), pytest.raises(BlockingCall, match=r"`time\.sleep` would block"):
        time.sleep(0.001)


def test_an_audit_event_is_harmless_after_the_interpreter_has_cleared_the_module():
    script = """
import os, sys
from modelcheck.components import event_loop

class Late:
    def __del__(self, audit=sys.audit):
        audit("late")

with event_loop.EventLoop():
    os.kept = event_loop, Late()
"""
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, check=True)
    assert done.stderr == b""
