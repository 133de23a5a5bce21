"""Specs whose state spaces are infinite, one that is only large, and one with too low a bound."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import Annotated

from annotated_types import Interval

from modelcheck.components import FifoLinks
from modelcheck.lang import Ghost, Spec, Symmetric, action, init, oneof, require


class Node(Symmetric, size=2): ...


@dataclass(frozen=True)
class Ping:
    round: int


@dataclass(frozen=True)
class Stop:
    by: Node


class Ticker(Spec):
    n: int

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def up(self) -> None:
        self.n += 1


class Queues(Spec):
    """Two fields grow independently, and a crash ends both."""

    inbox: dict[Node, list[bool]]
    debt: int | None
    crashed: bool

    @init
    def start(self) -> None:
        self.inbox = {n: [] for n in Node}
        self.debt = None
        self.crashed = False

    @action
    def send(self, n: Node) -> None:
        require(not self.crashed)
        self.inbox[n].append(oneof([False, True]))

    @action
    def receive(self, n: Node) -> None:
        require(len(self.inbox[n]) > 0)
        self.inbox[n].pop(0)

    @action
    def borrow(self) -> None:
        require(not self.crashed)
        self.debt = -1 if self.debt is None else self.debt - 1

    @action
    def crash(self) -> None:
        self.crashed = True


class Rounds(Spec):
    """The number is only ever inside a message."""

    wire: set[Ping | Stop]

    @init
    def start(self) -> None:
        self.wire = {Ping(0)}

    @action
    def answer(self, m: Ping) -> None:
        require(m in self.wire)
        self.wire.remove(m)
        self.wire.add(Ping(m.round + 1))


class Duplicates(Spec):
    copies: Counter[Node]

    @init
    def start(self) -> None:
        self.copies = Counter()

    @action
    def resend(self, n: Node) -> None:
        self.copies[n] += 1


class History(Spec):
    seen: Ghost[list[Node]]

    @init
    def start(self) -> None:
        self.seen = []

    @action
    def visit(self, n: Node) -> None:
        self.seen.append(n)


class Linked(Spec):
    links: FifoLinks[Node, bool]

    @init
    def start(self) -> None:
        self.links = FifoLinks(Node, self.deliver)

    def deliver(self, source: Node, target: Node, message: bool) -> None:
        pass

    @action
    def send(self, p: Node, q: Node) -> None:
        require(p != q)
        self.links.send(p, q, True)


class Large(Spec):
    x: int
    y: dict[Node, int]
    log: list[Node]

    @init
    def start(self) -> None:
        self.x = 0
        self.y = {n: 0 for n in Node}
        self.log = []

    @action
    def across(self) -> None:
        require(self.x < 1000)
        self.x += 1

    @action
    def up(self, n: Node) -> None:
        self.y[n] = (self.y[n] + 1) % 300

    @action
    def note(self, n: Node) -> None:
        require(len(self.log) < 40)
        self.log.append(n)


class Bounded(Spec):
    clock: dict[Node, Annotated[int, Interval(ge=0, le=7)]]

    @init
    def start(self) -> None:
        self.clock = {n: 0 for n in Node}

    @action
    def tick(self, n: Node) -> None:
        self.clock[n] += 2


class Timer(Spec):
    """Only the Python tier has floats."""

    elapsed: float

    @init
    def start(self) -> None:
        self.elapsed = 0

    @action
    def wait(self) -> None:
        self.elapsed += 0.5
