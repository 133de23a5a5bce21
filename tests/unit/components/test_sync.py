"""The synchronisation primitives behave like those of `asyncio` and `threading`."""

from __future__ import annotations

import asyncio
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
        results.append(None if name in {"acquire", "wait"} else result)
    return results


async def as_coroutine(obj, script):
    results = []
    try:
        for name, *arguments in script:
            result = getattr(obj, name)(*arguments)
            result = (await result) if name in BLOCKING else result
            results.append(None if name in {"acquire", "wait"} else result)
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


@pytest.mark.parametrize("errors", [*product([Cancelled, TimeoutError], repeat=2)])
def test_a_sleeper_that_is_interrupted_twice_regains_the_lock_and_notifies_another(errors):
    condition = sync.Condition()
    list(condition.acquire())
    task = condition.wait("first")
    assert (next(task), condition.locked()) == ("sleep", False)
    condition.sleepers += ["second", "third"]
    assert [task.throw(error) for error in errors] == ["acquire", "acquire"]
    with pytest.raises(Cancelled if Cancelled in errors else TimeoutError):
        next(task)
    assert (condition.locked(), condition.sleepers) == (True, ["third"])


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
