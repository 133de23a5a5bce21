"""Specs with plain integers and lists, whose values outgrow the first layout."""

from __future__ import annotations

from typing import NamedTuple

from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    constraint,
    cover,
    eventually,
    final,
    init,
    invariant,
    old,
    possible,
    refines,
    require,
    step_invariant,
    temporal,
)


class Node(Symmetric, size=3): ...


class Packet(NamedTuple):
    sender: Node
    number: int
    debt: int


class Senders(Spec):
    """Every kind of position grows, some below zero, and a dense set becomes sparse."""

    sent: dict[Node, int]
    wire: set[Packet]
    log: dict[int, list[Node]]
    numbers: set[int]
    last: int | None

    @init
    def start(self) -> None:
        self.sent = {n: 0 for n in Node}
        self.wire = set()
        self.log = {}
        self.numbers = {0, 1, 2}
        self.last = None

    @action
    def send(self, n: Node) -> None:
        require(sum(self.sent.values()) < 4)
        self.sent[n] += 1
        self.wire.add(Packet(n, 300 * (self.sent[n] // 3), 1 - self.sent[n]))

    @action
    def receive(self, p: Packet) -> None:
        require(p in self.wire)
        self.wire.remove(p)
        self.log[p.number] = [*self.log.get(p.number, []), p.sender]
        self.numbers.add(p.number)
        self.last = p.debt

    @constraint
    def small_steps(self) -> bool:
        return self.last != -2 or old(self).last is not None

    @step_invariant
    def in_order(self) -> bool:
        return self.last != 0 or old(self).last != -1

    @invariant
    def few_debts(self) -> bool:
        return self.last != -3

    @cover
    def far(self) -> bool:
        return 300 in self.numbers

    @final
    def quiet(self) -> bool:
        return not self.wire


class Overshoot(Spec):
    """Only values that no state has exceed the first layout."""

    level: dict[Node, int]
    queue: list[bool]

    @init
    def start(self) -> None:
        self.level = {n: 0 for n in Node}
        self.queue = [False]

    @action
    def rise(self, n: Node) -> None:
        self.level[n] -= 1000
        self.level[n] = min(self.level[n] + 1001, 2)
        self.queue += [True, False, True, False]
        self.queue = self.queue[-2:]

    @action
    def never(self, n: Node) -> None:
        self.level[n] += 100_000
        require(self.level[n] < 3)


class Ticks(Spec):
    now: int

    @init
    def start(self) -> None:
        self.now = 0

    @action
    def tick(self) -> None:
        self.now += 10


class Clocks(Spec):
    """Claims run the steps, and a refinement maps to larger values."""

    clock: dict[Node, int]

    @init
    def start(self) -> None:
        self.clock = {n: 0 for n in Node}

    @action(fair="weak")
    def tick(self, n: Node) -> None:
        require(self.clock[n] < 5)
        self.clock[n] += 1

    @invariant
    def can_tick(self, n: Node) -> bool:
        return self.clock[n] == 5 or possible(self.tick, n)

    @refines(Ticks)
    def total(self, mapped: Ticks) -> None:
        mapped.now = 10 * sum(self.clock.values())

    @temporal
    def ends(self, n: Node) -> Formula:
        return eventually(lambda: self.clock[n] == 5)

    @final
    def done(self) -> bool:
        return all(each == 5 for each in self.clock.values())


class Courier(Spec):
    """Fairness is per message, and the messages have plain integers."""

    wire: set[Packet]
    received: set[int]

    @init
    def start(self) -> None:
        self.wire = {Packet(n, 0, -5) for n in Node}
        self.received = set()

    @action(fair="weak")
    def forward(self, p: Packet) -> None:
        require(p in self.wire)
        self.wire.remove(p)
        self.received.add(p.number)
        if p.number < 10:
            self.wire.add(Packet(p.sender, p.number + 5, p.debt))

    @action
    def clear(self) -> None:
        self.received = set()

    @temporal
    def drains(self) -> Formula:
        return eventually(lambda: not self.wire)

    @temporal
    def collects(self) -> Formula:
        return eventually(lambda: len(self.received) == 3)


class Squares(Spec):
    value: int

    @init
    def start(self) -> None:
        self.value = 2

    @action
    def square(self) -> None:
        self.value *= self.value

    @invariant
    def small(self) -> bool:
        return self.value % 5 != 3


class Explodes(Spec):
    log: list[bool]

    @init
    def start(self) -> None:
        self.log = [True]

    @action
    def repeat(self) -> None:
        self.log = [each for each in self.log for _ in range(70)]


class Hashes(Spec):
    """A small result of a large product."""

    digest: dict[Node, int]

    @init
    def start(self) -> None:
        self.digest = {node: 2 for node in Node}

    @action
    def mix(self, node: Node) -> None:
        self.digest[node] = self.digest[node] * 6364136223846793005 % 4
