"""`CallHistory`, as an ordinary object, agrees with the definitions."""

from __future__ import annotations

import random
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field
from typing import Any

import pytest
from support.fuzzing import example_count
from support.oracles.brute_force_histories import (
    Event,
    Invocation,
    Response,
    is_linearizable,
    is_sequentially_consistent,
)

from modelcheck.guarantees import CallHistory
from modelcheck.lang import oneof, require
from modelcheck.lang.intrinsics import Failure

BOTH = ("linearizable", "sequentially_consistent")


@dataclass
class Register:
    value: int = 0

    def write(self, value: int) -> None:
        self.value = value

    def read(self) -> int:
        return self.value

    def swap_if(self, old: int, new: int) -> bool:
        is_swapped = self.value == old
        self.value = new if is_swapped else self.value
        return is_swapped


class Queue:
    def __init__(self) -> None:
        self.items: deque[int] = deque()

    def put(self, item: int) -> None:
        self.items.append(item)

    def poll(self) -> int | None:
        return self.items.popleft() if self.items else None

    def take(self) -> int:
        require(len(self.items) > 0)
        return self.items.popleft()


@dataclass(slots=True)
class Account:
    entries: list[int] = field(default_factory=list[int])


class Nested:
    """Has a field of every kind that a state can hold."""

    def __init__(self) -> None:
        self.accounts: defaultdict[int, Account] = defaultdict(Account)
        self.recent: OrderedDict[int, set[int]] = OrderedDict()
        self.window: tuple[deque[int], Counter[int]] = deque(maxlen=1), Counter()

    def add(self, key: int, *, amount: int = 1) -> None:
        self.accounts[key].entries.append(amount)
        self.recent.setdefault(key, set()).add(amount)
        self.recent.move_to_end(key)
        self.window[0].append(key)
        self.window[1][key] += 1

    def oldest(self) -> int:
        return next(iter(self.recent), 0)

    def size(self) -> int:
        return len(self.accounts[1].entries) + len(self.window[0]) - self.window[1][1]


class Lossy:
    """Chooses its first value, whether a write takes effect, and which entry to take."""

    def __init__(self) -> None:
        self.value = oneof((0, 1))
        self.written: dict[int, bool] = {}

    def write(self, value: int) -> None:
        self.written[value] = True
        self.value = oneof((self.value, value))

    def read(self) -> int:
        return self.value

    def take(self) -> int:
        key = oneof(self.written)
        require(key != self.value)
        del self.written[key]
        return key


# For each call: the method, its arguments, and the results to choose from.
CALLS: dict[type, list[tuple[str, tuple[int, ...], tuple[object, ...]]]] = {
    Register: [
        *(("write", (value,), (None,)) for value in (1, 2)),
        *[("read", (), (0, 1, 2))] * 2,
        ("swap_if", (1, 2), (False, True)),
    ],
    Queue: [
        *(("put", (item,), (None,)) for item in (1, 2)),
        ("poll", (), (None, 1, 2)),
        ("take", (), (1, 2)),
    ],
    Lossy: [
        *(("write", (value,), (None,)) for value in (1, 2)),
        *[("read", (), (0, 1, 2))] * 2,
        ("take", (), (1, 2)),
    ],
    Nested: [
        *(("add", (key,), (None,)) for key in (1, 2)),
        ("oldest", (), (0, 1, 2)),
        ("size", (), (0, 1)),
    ],
}


@pytest.mark.thorough
@pytest.mark.parametrize("cls", CALLS)
def test_the_verdicts_after_each_event_are_those_of_all_permutations(cls: type) -> None:
    rng, verdicts = random.Random(1), Counter[tuple[bool, bool]]()  # noqa: S311
    for _ in range(example_count(80, 1000)):
        history: CallHistory[int, Any] = CallHistory(range(3), cls, BOTH)
        events: list[Event] = []
        results: dict[int, tuple[object, ...]] = {}
        is_consistent = True
        while len(events) < 9 and is_consistent:
            process = rng.choice([*range(3), *results])
            if process in results:
                result = rng.choice(results.pop(process))
                events.append(Response(process, result))
                history.respond(process, result)
            else:
                method, arguments, results[process] = rng.choice(CALLS[cls])
                events.append(Invocation(process, method, arguments))
                history.call(process, getattr(cls, method), *arguments)
            is_consistent = is_sequentially_consistent(events, cls)
            expected = is_linearizable(events, cls), is_consistent
            assert (history.linearizable(), history.sequentially_consistent()) == expected, events
            verdicts[expected] += 1
    assert verdicts.keys() == {(True, True), (False, True), (False, False)}


def test_a_read_from_the_future_violates_sequential_consistency_for_good() -> None:
    history = CallHistory(range(2), Register, BOTH)
    history.call(0, Register.read)
    history.respond(0, 1)
    history.call(1, Register.write, 1)
    history.respond(1)
    assert not history.sequentially_consistent()


def test_the_allowed_results_of_a_read_after_a_write_differ_between_the_guarantees() -> None:
    history = CallHistory(range(2), Register, BOTH)
    history.call(0, Register.write, value=1)
    history.respond(0)
    history.call(1, Register.read)
    assert [history.allowed_results(1, each) for each in BOTH] == [{1}, {0, 1}]


@dataclass
class Awkward:
    first: list[int] = field(default_factory=list[int])
    second: list[int] = field(default_factory=list[int])
    table: dict[int, int] = field(default_factory=lambda: {1: 1, 2: 2})

    def replace(self, items: list[int]) -> list[int]:
        self.first = items
        self.first.append(0)
        return self.first

    def share(self) -> None:
        self.first = self.second

    def first_key(self) -> int:
        return next(iter(self.table))

    def choose(self) -> int:
        return oneof([next(iter(self.table)), 0])

    def extend(self, *items: int) -> None:
        self.first += items


def test_a_method_that_can_choose_forever_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    class Retrying:
        def wait(self) -> None:
            while oneof(bool):
                pass

    monkeypatch.setattr("modelcheck.lang.sequential._MAX_CHOICES", 1000)
    with pytest.raises(Failure, match="too many choices"):
        CallHistory(range(1), Retrying, BOTH).call(0, Retrying.wait)


def test_a_mutable_argument_is_copied_for_each_linearization() -> None:
    history, items = CallHistory(range(2), Awkward, BOTH), [1]
    history.call(0, Awkward.replace, items)
    items.clear()
    history.call(1, Awkward.replace, items)
    history.respond(0, [1, 0])
    history.respond(1, [0])
    assert (history.linearizable(), history.sequentially_consistent(), items) == (True, True, [])


@pytest.mark.parametrize(
    ("process", "method", "message"),
    [
        (0, Awkward.share, "holds one `list` in two places"),
        (0, Awkward.first_key, "`Awkward.first_key` depends on the order of a dict"),
        (0, Awkward.choose, "`Awkward.choose` depends on the order of a dict"),
        (0, Awkward.extend, "give each parameter a name"),
        (0, Awkward.replace, "missing a required argument: 'items'"),
        (0, Register.read, "`Register.read` is not a method of the class `Awkward`"),
        (0, "share", "pass one of `Awkward.choose`, "),
        (1, Awkward.share, "not one of the history's processes"),
    ],
)
def test_a_call_without_a_meaning_fails(process: int, method: Any, message: str) -> None:
    with pytest.raises(Failure, match=message):
        CallHistory(range(1), Awkward, BOTH).call(process, method)
