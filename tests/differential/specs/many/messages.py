"""Sparse sets: the message type is huge, but few messages exist at a time."""

from __future__ import annotations

from typing import Annotated, NamedTuple, TypeAlias

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    action,
    always,
    cover,
    eventually,
    final,
    init,
    invariant,
    require,
    step_invariant,
    temporal,
    variant,
)

Number: TypeAlias = Annotated[int, Interval(ge=0, le=99)]


class Node(Ordered, size=2):
    """A sender."""


class Ask(NamedTuple):
    """A question, with two numbers."""

    source: Node
    term: Number
    index: Number


class Reply(NamedTuple):
    """An answer."""

    source: Node
    heard: frozenset[Node]
    term: Number


class Exchange(Spec):
    """Questions are asked, answered, lost and forgotten."""

    sent: set[Ask | Reply]
    seen: dict[Node, set[Ask]]

    @init
    def start(self) -> None:
        self.sent = {Ask(min(Node), 7, 0)}
        self.seen = {n: set() for n in Node}

    @action
    def ask(self, n: Node) -> None:
        require(len(self.sent) < 5)
        asked = {Ask(n, 9 * len(self.sent), 99), Ask(n, 1, 1)}
        require(not asked <= self.sent)
        self.sent |= asked

    @action
    def answer(self, n: Node, m: Ask) -> None:
        require(m in self.sent and m not in self.seen[n])
        self.seen[n].add(m)
        self.sent.discard(m)
        self.sent.add(Reply(n, frozenset({n, m.source}), m.term))

    @action
    def lose(self, m: Reply) -> None:
        require(m in self.sent)
        self.sent.remove(m)

    @action
    def forget(self, n: Node) -> None:
        require(len(self.seen[n]) > 1)
        self.seen[n] &= {m for m in self.seen[n] if m.index == 99}
        self.sent ^= {Ask(n, 1, 1), Reply(n, frozenset(), 3)}

    @final
    def over(self) -> bool:
        return self.sent == set()

    @invariant
    def few(self) -> bool:
        return len(self.sent) < 7

    @step_invariant
    def known(self, n: Node) -> bool:
        return not self.seen[n] > {Ask(n, 1, 1), Ask(n, 0, 99)} or self.seen[n] - self.sent != set()

    @cover
    def all_seen(self) -> bool:
        return all(self.seen[n] >= {Ask(min(Node), 7, 0)} for n in Node)


@variant(breaks="few")
class Chattering(Exchange):
    """Exceeds the initial capacity of a sparse set."""

    @action
    def ask(self, n: Node) -> None:
        require(len(self.sent) < 11)
        self.sent |= {Ask(n, 9 * len(self.sent), k) for k in range(5)}


class Delivery(Spec):
    """Questions eventually arrive, unless they are lost forever."""

    sent: set[Ask]
    heard: set[Ask]

    @init
    def start(self) -> None:
        self.sent = {Ask(n, 1, 1) for n in Node}
        self.heard = set()

    @action(fair="weak")
    def hear(self, m: Ask) -> None:
        require(m in self.sent)
        self.heard.add(m)
        self.sent.remove(m)

    @action
    def repeat(self) -> None:
        require(self.heard > {Ask(min(Node), 1, 1)})
        self.sent = set(self.heard)
        self.heard = set()

    @final
    def over(self) -> bool:
        return not self.sent

    @temporal
    def one_is_heard(self) -> Formula:
        return eventually(lambda: self.heard != set())

    @temporal
    def all_stay(self) -> Formula:
        return eventually(always(lambda: self.heard >= {Ask(n, 1, 1) for n in Node}))
