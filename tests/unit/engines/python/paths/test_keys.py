"""The key of a live object graph distinguishes pairs of objects that behave differently."""

import asyncio
import gc
import itertools
import sys

import pytest

from modelcheck.components import EventLoop
from modelcheck.engines.python.paths.keys import Fingerprinter

PENDING, DONE = object(), object()


def after(steps, generator):
    for _ in range(steps):
        next(generator)
    return generator


def loop_over(items):
    for _ in items:
        del _
        yield


def half_evaluated(items):
    yield items.pop() + (yield)


def delegating(items):
    yield from half_evaluated(items)


def binding_one(items):
    if items.pop():
        first = 1  # noqa: F841
    else:
        second = 1  # noqa: F841
    yield


def returning(items):
    try:
        return items.pop()
    finally:
        yield


def handling(items):
    try:
        raise items.pop()
    except KeyError:
        yield


async def waiting():
    await asyncio.get_running_loop().create_future()


def task(*, is_started=True, is_cancelled=False):
    loop = EventLoop()
    made = loop.create_task(waiting())
    if is_started:
        loop.step()
    if is_cancelled:
        made.cancel()
    return loop


def future(change):
    made = EventLoop().create_future()
    change(made)
    return made


class Slotted:
    __slots__ = ("value",)

    def __init__(self, value):
        self.value = value


PAIRS = {
    "loop over a range": lambda n: after(1 + n, loop_over(range(3))),
    "half-evaluated expression": lambda n: after(1, half_evaluated([n])),
    "delegate": lambda n: after(1, delegating([n])),
    "unbound local": lambda n: after(1, binding_one([n])),
    "pending return value": lambda n: after(1, returning([n])),
    "handled exception": lambda n: after(1, handling([KeyError(n)])),
    "started task": lambda n: task(is_started=n),
    "task that must cancel": lambda n: task(is_started=False, is_cancelled=n),
    "cancelled future": lambda n: future(lambda f: n and f.cancel()),
    "result": lambda n: future(lambda f: f.set_result(n)),
    "result or exception": lambda n: future(
        lambda f: (f.set_result, f.set_exception)[n](KeyError())
    ),
    "order of callbacks": lambda n: future(
        lambda f: [*map(f.add_done_callback, (print, repr)[:: 1 - 2 * n])]
    ),
    "sentinel": lambda n: [(PENDING, DONE)[n]],
    "slot": Slotted,
    "member of a set": lambda n: {Slotted(0), Slotted(1), Slotted(2 + n)},
    "sharing": lambda n: [[]] * 2 if n else [[], []],
    "int or bool": lambda n: (1, True)[n],
}


@pytest.fixture
def key(monkeypatch):
    """Return the function from an object to its key, and discard abandoned coroutines quietly."""
    monkeypatch.setattr(sys, "unraisablehook", lambda _: None)
    gc.collect(0)
    yield Fingerprinter([globals(), vars(sys.modules[EventLoop.__module__])]).key
    gc.collect(1)


@pytest.mark.parametrize("name", PAIRS)
def test_equal_objects_have_one_key_and_different_ones_two(name, key):
    first, again, other = (key(PAIRS[name](n)) for n in (0, 0, 1))
    assert None is not first == again != other


@pytest.mark.xfail(sys.version_info >= (3, 15), reason="the collector does not show the position")
@pytest.mark.parametrize("items", [[0, 0, 0], (0, 0, 0), "aaa"])
def test_the_key_has_the_position_of_a_loop_in_a_sequence(items, key):
    assert key(after(1, loop_over(items))) != key(after(2, loop_over(items)))


def test_an_unknown_object_of_c_code_has_no_key(key):
    assert key([itertools.cycle([0, 1])]) is None
