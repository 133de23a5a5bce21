"""The synchronisation primitives behave like those of `asyncio` and `threading`."""

from __future__ import annotations

import asyncio
import queue
import sys
import threading
from contextlib import suppress
from itertools import product
from random import Random
from unittest.mock import patch

import pytest

import modelcheck
from modelcheck import Cancelled
from modelcheck.components import sync


class Model:
    """Runs real generators, oldest first.  A replay undoes a step whose guard is false."""

    def __init__(self, name, arguments):
        self._new = lambda: getattr(sync, name)(*arguments)
        self._log, self.tasks = [], {}
        self._replay()

    def close(self):
        for task in self.tasks.values():
            with suppress(KeyError):
                while True:
                    task.throw(KeyError)

    def _replay(self):
        self.close()
        self.object, self.tasks, self.results = self._new(), {}, {}
        for entry in self._log:
            self._run(*entry)

    def _run(self, task, verb, *arguments):
        try:
            if verb == "start":
                self.tasks[task] = as_generator(self.object, task, *arguments)
            if verb == "cancel":
                self.tasks[task].throw(Cancelled)
            else:
                next(self.tasks[task])
        except StopIteration as end:
            self.results[task] = end.value
        except (Cancelled, RuntimeError, sync.QueueEmpty, sync.QueueFull) as error:
            self.results[task] = type(error).__name__

    def take(self, *entry):
        guards = []  # `Disabled` would not leave a `finally` that yields
        with patch.object(sync, "require", guards.append), suppress(IndexError):
            self._run(*entry)
        if not all(guards):
            self._replay()
            return False
        self._log.append(entry)
        return True

    def pending(self):
        return [task for task in self.tasks if task not in self.results]

    def settle(self):
        while any(self.take(task, "next") for task in self.pending()):
            pass


BLOCKING = {"acquire", "wait", "get", "put"}


def as_generator(obj, task, script):
    results = []
    for name, *arguments in script:
        needs_caller = name == "wait" and isinstance(obj, sync.Condition)
        result = getattr(obj, name)(*([task] if needs_caller else arguments))
        result = (yield from result) if name in BLOCKING else result
        results.append(None if name == "acquire" else result)
    return results


async def as_coroutine(obj, script):
    results = []
    try:
        for name, *arguments in script:
            result = getattr(obj, name)(*arguments)
            result = (await result) if name in BLOCKING else result
            results.append(None if name == "acquire" else result)
    except asyncio.CancelledError:
        return "Cancelled"
    except (RuntimeError, asyncio.QueueEmpty, asyncio.QueueFull) as error:
        return type(error).__name__
    return results


def scripts(text):
    """Parse `a 1, b; c` as the scripts `a(1); b()` and `c()`."""
    return [
        [(name, *map(int, rest)) for name, *rest in map(str.split, script.split(","))]
        for script in text.split(";")
    ]


LOCK = "acquire; acquire; release; locked; cancel"
QUEUE = "put 1; put 2; get; put_nowait 3; get_nowait; qsize, empty, full; cancel"
CONDITION = (
    "acquire, wait, locked, release; "
    * 4
    + "acquire, notify, release; acquire, notify 2, release; acquire, notify 0, release;"
    " acquire, notify_all, release; wait; notify; notify_all; release; locked"
)


@pytest.mark.parametrize(
    ("name", "arguments", "text"),
    [
        ("Lock", (), LOCK),
        ("Semaphore", (), LOCK),
        ("Semaphore", (0,), LOCK),
        ("Semaphore", (2,), LOCK),
        ("Event", (), "wait; wait, clear; set; clear; set, clear; is_set; cancel"),
        ("Queue", (), QUEUE),
        ("Queue", (1,), QUEUE),
        ("Queue", (2,), QUEUE),
        ("Condition", (), CONDITION),
    ],
    ids=lambda value: str(value)[:9],
)
def test_random_calls_block_return_and_raise_as_in_asyncio(name, arguments, text):
    async def compare(random):
        real, model, tasks = getattr(asyncio, name)(*arguments), Model(name, arguments), {}
        for number, script in enumerate(random.choices(scripts(text), k=12)):
            if script != [("cancel",)]:
                tasks[number] = asyncio.create_task(as_coroutine(real, script))
                model.take(number, "start", script)
            elif model.pending():
                victim = random.choice(model.pending())
                tasks[victim].cancel()
                model.take(victim, "cancel")
            model.settle()
            for _ in range(4):
                await asyncio.sleep(0)
            assert model.results == {n: task.result() for n, task in tasks.items() if task.done()}
        model.close()
        if name == "Condition":  # A cancelled sleeper would keep the lock from the others.
            await as_coroutine(real, *scripts("acquire, notify_all, release"))
            await asyncio.gather(*tasks.values())

    for seed in range(15):
        asyncio.run(compare(Random(seed)))  # noqa: S311


@pytest.mark.parametrize(("name", "released"), [("Lock", ()), ("Semaphore", (2,))])
def test_acquire_nowait_is_a_nonblocking_acquire_of_threading(name, released):
    real, model = getattr(threading, name)(), getattr(sync, name)()
    for _ in range(2):
        for _ in range(3):
            assert model.acquire_nowait() == real.acquire(blocking=False)
        real.release(*released)
        model.release(*released)


@pytest.mark.parametrize("name", ["Lock", "Semaphore", "Condition"])
def test_with_releases_when_its_body_is_cancelled(name):
    def body(lock):
        with (yield from lock.acquire()):
            yield "inside"

    lock = getattr(sync, name)()
    task = body(lock)
    assert (next(task), next(task), lock.locked()) == ("acquire", "inside", True)
    with pytest.raises(Cancelled):
        task.throw(Cancelled)
    assert not lock.locked()


@pytest.mark.parametrize("name", ["Lock", "Condition"])
def test_with_alone_says_how_to_acquire(name):
    with pytest.raises(RuntimeError, match="yield from"), getattr(sync, name)():
        pass


@pytest.mark.parametrize("passes_on", [False, True])
@pytest.mark.parametrize("errors", [*product([Cancelled, TimeoutError], repeat=2)])
def test_a_sleeper_that_is_interrupted_twice_regains_the_lock(errors, passes_on, monkeypatch):
    monkeypatch.setattr(sync, "oneof", lambda _: passes_on)
    condition = sync.Condition()
    list(condition.acquire())
    task = condition.wait("first")
    assert (next(task), condition.locked()) == ("sleep", False)
    condition.sleepers += ["second", "third"]
    assert [task.throw(error) for error in errors] == ["acquire", "acquire"]
    with pytest.raises(Cancelled if Cancelled in errors else TimeoutError):
        next(task)
    asleep = ["third"] if passes_on and Cancelled in errors else ["second", "third"]
    assert (condition.locked(), condition.sleepers) == (True, asleep)


# In the scenarios below, two waiters sleep.  While a third party holds the lock, it interrupts the
# first and calls `notify()`, in either order.  The outcome is whether the second one wakes.
ORDERS = [("interrupt", "notify"), ("notify", "interrupt")]


def model_outcomes(order, error):
    outcomes = set()
    for passes_on in (False, True):
        condition = sync.Condition()
        first, second = condition.wait("first"), condition.wait("second")
        for waiter in (first, second):
            list(condition.acquire())
            next(waiter)
        list(condition.acquire())
        for event in order:
            if event == "notify":
                condition.notify()
            else:
                first.throw(error)
        condition.release()
        with patch.object(sync, "oneof", return_value=passes_on), pytest.raises(error):
            next(first)
        outcomes.add("second" not in condition.sleepers)
        condition.notify_all()
        condition.release()
        list(second)
    return outcomes


class TimedLock:
    """The lock on which a thread sleeps in `Condition.wait`.  The test decides when time is up."""

    def __init__(self):
        self._lock = threading.Lock()
        self.release = self._lock.release
        self._deadline, self._expired = queue.SimpleQueue(), queue.SimpleQueue()

    def time_out(self):
        self._deadline.put(True)
        self._expired.get(timeout=60)

    def acquire(self, blocking=True, timeout=-1):  # noqa: FBT002
        if timeout < 0:
            return self._lock.acquire(blocking)
        self._deadline.get(timeout=60)
        is_notified = self._lock.acquire(blocking=False)
        self._expired.put(True)
        return is_notified


def sleeping_thread(condition, call, lock):
    """Start a thread, and return it once `call` has made it sleep on `lock`, in `condition`."""
    is_asleep, allocate = queue.SimpleQueue(), threading._allocate_lock  # noqa: SLF001

    def allocate_lock():
        if threading.current_thread() is not thread:
            return allocate()
        is_asleep.put(True)
        return lock

    thread = threading.Thread(target=call, daemon=True)
    with patch.object(threading, "_allocate_lock", allocate_lock):
        thread.start()
        is_asleep.get(timeout=60)
    with condition:  # `wait` releases it when the thread is in the queue
        return thread


@pytest.mark.parametrize("order", ORDERS, ids="-".join)
def test_a_waiter_that_times_out_absorbs_a_notification_as_in_threading(order):
    condition, timed, untimed, results = threading.Condition(), TimedLock(), threading.Lock(), []

    def wait(timeout):
        with condition:
            results.append(condition.wait(timeout))

    first = sleeping_thread(condition, lambda: wait(1), timed)
    second = sleeping_thread(condition, lambda: wait(None), untimed)
    with condition:
        for event in order:
            if event == "notify":
                condition.notify()
            else:
                timed.time_out()
    first.join(60)
    with condition:
        is_second_awake = untimed not in condition._waiters  # noqa: SLF001
        condition.notify_all()
    second.join(60)
    assert results == [order[0] == "notify", True]
    assert model_outcomes(order, TimeoutError) == {is_second_awake} == {False}


@pytest.mark.parametrize("order", ORDERS, ids="-".join)
def test_the_model_has_the_outcome_of_a_cancelled_waiter_in_asyncio(order):
    async def wakes_second():
        condition = asyncio.Condition()

        async def wait():
            async with condition:
                await condition.wait()

        first, second = asyncio.create_task(wait()), asyncio.create_task(wait())
        await asyncio.sleep(0)
        async with condition:
            for event in order:
                if event == "notify":
                    condition.notify()
                else:
                    first.cancel()
        for _ in range(10):  # turns of the event loop
            await asyncio.sleep(0)
        assert first.cancelled()
        return second.done()

    is_second_awake = asyncio.run(wakes_second())
    assert is_second_awake == (order[0] == "interrupt" or sys.version_info >= (3, 13))
    assert is_second_awake in model_outcomes(order, Cancelled)
    assert model_outcomes(order, Cancelled) == (
        {True} if order[0] == "interrupt" else {False, True}
    )


def test_an_event_that_is_set_and_cleared_wakes_its_sleeper_as_in_threading():
    real, results = threading.Event(), []
    condition = real._cond  # noqa: SLF001
    thread = sleeping_thread(condition, lambda: results.append(real.wait()), threading.Lock())
    model = Model("Event", ())
    model.take(0, "start", [("wait",)])
    model.settle()
    for event in (real, model.object):
        event.set()
        event.clear()
    thread.join(60)
    assert model.take(0, "next")
    assert model.results[0] == results == [True]


EVERY_METHOD = """
from modelcheck import *
from modelcheck.components import Condition, Event, Lock, Queue, QueueEmpty, QueueFull, Semaphore

class Methods(Spec):
    lock: Lock = Lock()
    slots: Semaphore = Semaphore(0)
    started: Event = Event()
    jobs: Queue[int] = Queue(maxsize=1)
    log: Queue[int] = Queue()
    changed: Condition[int] = Condition()

    @process(range(2))
    def worker(self, w: int) -> Steps:
        yield from self.started.wait()
        try:
            self.log.put_nowait(self.jobs.get_nowait())
        except QueueEmpty:
            with (yield from self.changed.acquire()):
                yield from self.changed.wait(w)

    @process
    def main(self) -> Steps:
        yield from self.jobs.put(1)
        try:
            self.jobs.put_nowait(2)
        except QueueFull:
            self.slots.release(2)
        if self.lock.acquire_nowait() and self.slots.acquire_nowait():
            self.started.set()
            self.started.clear()
        yield from self.log.get()
        with (yield from self.changed.acquire()):
            self.changed.notify(2)

    @final
    def anywhere(self) -> bool:
        return True

    @cover
    def all_done(self) -> bool:
        return (
            all(self.worker[w].at("done") for w in range(2))
            and self.lock.locked() and self.jobs.empty() and self.log.qsize() == 0
            and not (self.slots.locked() or self.started.is_set() or self.changed.locked())
        )
"""


@pytest.mark.thorough
def test_the_methods_compile_and_agree_with_real_generators(tmp_path):
    (path := tmp_path / "methods.py").write_text(EVERY_METHOD)
    result = modelcheck.check(str(path), engine="native", cross_check="all")
    assert result, result.report()
    assert not result.slowdowns


@pytest.mark.thorough
def test_an_annotation_may_name_a_queue_through_its_package(tmp_path):
    (path := tmp_path / "qualified.py").write_text(
        "from __future__ import annotations\n"
        "from modelcheck import Spec, action, init\n"
        "import modelcheck.components as components\n"
        "class S(Spec):\n"
        "    jobs: components.Queue[int]\n"
        "    @init\n"
        "    def start(self): self.jobs = components.Queue()\n"
        "    @action\n"
        "    def put(self):\n"
        "        if self.jobs.empty(): self.jobs.put_nowait(1)\n"
    )
    assert modelcheck.check(str(path), engine="native").figures.distinct == 2
