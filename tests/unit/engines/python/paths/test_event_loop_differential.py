"""Generated asyncio programs do the same on the bundled event loop as on CPython's."""

import asyncio
import gc
import itertools
import selectors
import warnings
from contextlib import contextmanager
from unittest.mock import patch

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.fixtures import ABANDONS_TASKS

from modelcheck.components import EventLoop

pytestmark = ABANDONS_TASKS

START = 1000
DELAYS = st.integers(0, 3)
SIMPLE = st.one_of(
    st.tuples(st.sampled_from(["sleep", "later", "join", "cancel"]), DELAYS),
    st.tuples(st.sampled_from(["fail", "soon", "bad_callback", "set", "wait", "put", "get"])),
)


def compound(statements):
    block = st.lists(statements, max_size=3)
    return st.one_of(
        st.tuples(st.sampled_from(["spawn", "forget", "attempt", "locked", "shield"]), block),
        st.tuples(st.sampled_from(["timeout", "wait_for"]), DELAYS, block),
        st.tuples(st.sampled_from(["gather", "group", "race"]), block, block),
    )


PROGRAMS = st.lists(
    st.lists(st.recursive(SIMPLE, compound, max_leaves=8), max_size=4), min_size=1, max_size=3
)
FACTORIES = [None, lambda loop, coro, **options: asyncio.Task(coro, loop=loop, **options)]
FACTORIES += [asyncio.eager_task_factory] if hasattr(asyncio, "eager_task_factory") else []


class Interpreter:
    """Runs blocks of statements, each of which names a method, and logs what happens."""

    def __init__(self, loop):
        self.loop, self.log, self.tasks, self.names = loop, [], [], {}
        self.lock, self.event, self.queue = asyncio.Lock(), asyncio.Event(), asyncio.Queue(1)
        self.errors = itertools.count()

    def note(self, *what):
        self.log.append((round(self.loop.time()), *what))

    async def run(self, block):
        for name, *arguments in block:
            task = self.names.setdefault(asyncio.current_task().get_name(), len(self.names))
            self.note(task, name)
            if asyncio.iscoroutine(result := getattr(self, name)(*arguments)):
                await result
        self.note("end")

    def sleep(self, delay):
        return asyncio.sleep(delay)

    def fail(self):
        raise KeyError(next(self.errors))

    def soon(self):
        self.loop.call_soon(self.note, "callback")

    def later(self, delay):
        self.loop.call_later(delay, self.note, "timer")

    def bad_callback(self):
        self.loop.call_soon(self.fail)

    def set(self):
        self.event.set()

    def wait(self):
        return self.event.wait()

    def put(self):
        return self.queue.put(0)

    def get(self):
        return self.queue.get()

    def spawn(self, block):
        self.tasks.append(self.forget(block))

    def forget(self, block):
        return asyncio.create_task(self.run(block))

    async def join(self, index):
        # Only later tasks, since `cancel` does not end on a cycle of tasks.
        current = asyncio.current_task()
        if current.get_name() == "root" and index < len(self.tasks):
            await self.tasks[index]

    def cancel(self, index):
        for task in self.tasks[index : index + 1]:
            task.cancel()

    async def attempt(self, block):
        try:
            await self.run(block)
        except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001
            self.note(repr(error))

    async def locked(self, block):
        async with self.lock:
            await self.run(block)

    async def shield(self, block):
        await asyncio.shield(self.run(block))

    async def timeout(self, delay, block):
        async with asyncio.timeout(delay):
            await self.run(block)

    def wait_for(self, delay, block):
        return asyncio.wait_for(self.run(block), delay)

    async def gather(self, *blocks):
        await asyncio.gather(*map(self.run, blocks))

    async def group(self, first, second):
        async with asyncio.TaskGroup() as group:
            group.create_task(self.run(first))
            await self.run(second)

    async def race(self, *blocks):
        done, _ = await asyncio.wait([*map(self.forget, blocks)], return_when="FIRST_COMPLETED")
        self.note(len(done))

    def start(self, program):
        for number, block in enumerate(program):
            asyncio.create_task(self.run(block), name=None if number else "root")  # noqa: RUF006


class JumpingSelector(selectors.SelectSelector):
    """Instead of waiting, moves the clock of its loop, or stops it."""

    def select(self, timeout=None):
        if timeout is None:
            self.loop.stop()
        elif timeout > 0:
            self.loop.now = round(self.loop.now + timeout)
        return []


class VirtualTimeLoop(asyncio.SelectorEventLoop):
    """CPython's loop.  As with a real clock, of two equal delays the earlier call ends first."""

    def __init__(self):
        selector, self.now, self.calls = JumpingSelector(), START, itertools.count()
        selector.loop = self
        super().__init__(selector)

    def time(self):
        return self.now + 0.01

    def call_at(self, when, *arguments, **options):
        return super().call_at(round(when) + next(self.calls) * 1e-6, *arguments, **options)


def prepare(loop, program, factory, is_debugged):
    """Return the lists that receive the log of a program, and the reported exceptions."""
    interpreter, reports = Interpreter(loop), []

    def handle(_, context):
        # CPython says nothing of a stray cancellation, which the bundled loop reports.
        if not isinstance(error := context.get("exception"), RuntimeError | None):
            reports.append(repr(error))

    loop.set_exception_handler(handle)
    loop.set_task_factory(factory)
    loop.set_debug(is_debugged)
    assert (loop.get_exception_handler(), loop.get_task_factory()) == (handle, factory)
    assert loop.get_debug() is is_debugged
    loop.call_soon(interpreter.start, program)
    return interpreter.log, reports


def on_cpython(*setup):
    loop = VirtualTimeLoop()
    log, reports = prepare(loop, *setup)
    loop.run_forever()
    log = [*log]
    # What the collector would report, without running the `finally` of the tasks that hang.
    futures = [each for each in gc.get_objects(0) if isinstance(each, asyncio.Future)]
    for future in futures:
        if future.get_loop() is loop and future.done():
            future.__del__()
    reports = sorted(reports)
    loop.close()
    return log, reports


def on_bundled(*setup):
    loop = EventLoop(now=START)
    log, reports = prepare(loop, *setup)
    loop.settle()
    while loop.timers:
        loop.advance()
        loop.settle()
    loop.raise_unretrieved()
    return [*log], sorted(reports)


@contextmanager
def late_collection():
    """Collect abandoned tasks only at the end, and silence what their `finally` blocks raise."""
    with patch("sys.unraisablehook", lambda _: None), warnings.catch_warnings(action="ignore"):
        gc.disable()
        try:
            yield
        finally:
            gc.collect(0)
            gc.enable()


@settings(max_examples=150)
@given(PROGRAMS, st.sampled_from(FACTORIES), st.booleans())
def test_a_program_has_the_same_log_and_reports_the_same_exceptions(program, factory, is_debugged):
    with late_collection():
        assert on_bundled(program, factory, is_debugged) == on_cpython(
            program, factory, is_debugged
        )


@pytest.mark.parametrize("run", [on_bundled, on_cpython])
@pytest.mark.parametrize("statement", ["spawn", "forget"])
def test_the_comparison_sees_an_exception_that_nobody_retrieves(statement, run):
    with late_collection():
        assert run([[(statement, [("fail",)])]], None, False)[1] == ["KeyError(0)"]
