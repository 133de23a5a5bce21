"""Specs whose collections are nested, and far too large for a dense layout."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import Annotated, NamedTuple, TypeAlias

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Formula,
    Map,
    Spec,
    Symmetric,
    action,
    always,
    eventually,
    final,
    init,
    invariant,
    oneof,
    refines,
    require,
    subsets,
    temporal,
    variant,
)

Big: TypeAlias = Annotated[int, Interval(ge=-5, le=1_000_000)]


class Node(Symmetric, size=3): ...


class Entry(NamedTuple):
    term: Big
    author: Node


@dataclass(frozen=True)
class Push:
    target: Node
    log: Map[Big, Entry]


@dataclass(frozen=True)
class Ack:
    source: Node
    seen: frozenset[Entry]


class Replication(Spec):
    """Messages carry logs, in a network that duplicates them."""

    log: dict[Node, dict[Big, Entry]]
    network: Annotated[Counter[Push | Ack], Interval(ge=0, le=2)]
    last: Ack | None

    @init
    def start(self) -> None:
        self.log = {n: {} for n in Node}
        self.network = Counter()
        self.last = None

    @action
    def append(self, n: Node) -> None:
        require(sum(len(each) for each in self.log.values()) < 2)
        self.log[n][1000 * len(self.log[n]) - 1] = Entry(len(self.log[n]), n)

    @action
    def push(self, n: Node, to: Node) -> None:
        require(n != to and len(self.log[n]) > 0 and self.network.total() < 2)
        self.network[Push(to, Map(self.log[n]))] += 1

    @action
    def receive(self, m: Push) -> None:
        require(m in self.network)
        self.network[m] -= 1
        self.log[m.target] = self.log[m.target] | {i: m.log[i] for i in m.log}
        self.network[Ack(m.target, frozenset(m.log.values()))] += 1

    @action
    def acknowledge(self, m: Ack) -> None:
        require(m in self.network)
        self.network[m] -= 1
        self.last = m

    @invariant
    def acknowledged_entries_stay(self) -> bool:
        return self.last is None or self.last.seen <= set(self.log[self.last.source].values())


class Families(Spec):
    """Sets of sets of sets, and a list with a generous bound."""

    families: set[frozenset[frozenset[Node]]]
    picked: Annotated[list[Node], MaxLen(10_000_000)]

    @init
    def start(self) -> None:
        self.families = set()
        self.picked = []

    @action
    def found(self, a: Node, b: Node) -> None:
        require(len(self.families) < 2)
        self.families.add(frozenset({frozenset({a}), frozenset({a, b})}))

    @action
    def pick(self) -> None:
        require(len(self.picked) < 2)
        self.picked.append(oneof(oneof(oneof(self.families))))

    @action
    def thin(self) -> None:
        self.families = set(oneof(subsets(self.families)))

    @invariant
    def picks_differ(self) -> bool:
        return len(set(self.picked)) == len(self.picked)


class Crowded(Spec):
    """A set and a bag of records grow through every size at which the search for a key changes."""

    members: set[Entry]
    copies: Counter[Entry]

    @init
    def start(self) -> None:
        self.members = set()
        self.copies = Counter()

    @action
    def add(self, n: Node) -> None:
        require(len(self.members) < 70 and all(each.author == n for each in self.members))
        entry = Entry(len(self.members) * 37 % 71, n)
        self.members.add(entry)
        self.copies[entry] += 2

    @action
    def add_again(self, m: Entry) -> None:
        require(m in self.members)
        self.members.add(m)

    @invariant
    def agree(self, n: Node) -> bool:
        terms = {each.term for each in self.members if each.author == n}
        return all(
            (Entry(term, n) in self.members) == (term in terms) == (self.copies[Entry(term, n)] > 0)
            for term in range(0, 71, 5)
        )


class Growing(Spec):
    """The abstract spec of `Flooding`."""

    known: set[Entry]

    @init
    def start(self) -> None:
        self.known = set()

    @action
    def learn(self, n: Node) -> None:
        self.known.add(Entry(7, n))


class Flooding(Spec):
    """Entries are sent, and eventually arrive."""

    sent: set[Entry]
    arrived: set[Entry]

    @init
    def start(self) -> None:
        self.sent = set()
        self.arrived = set()

    @action(fair="weak")
    def send(self, n: Node) -> None:
        require(Entry(7, n) not in self.arrived)
        self.sent.add(Entry(7, n))

    @action(fair="weak")
    def arrive(self, m: Entry) -> None:
        require(m in self.sent)
        self.sent.remove(m)
        self.arrived.add(m)

    @final
    def over(self) -> bool:
        return len(self.arrived) == len(Node)

    @refines(Growing)
    def grows(self, abstract: Growing) -> None:
        abstract.known = set(self.arrived)

    @temporal
    def all_arrive(self, n: Node) -> Formula:
        return eventually(always(lambda: Entry(7, n) in self.arrived))


@variant(breaks=("grows", "all_arrive"))
class Forgetful(Flooding):
    """Entries that have arrived are forgotten."""

    @action
    def forget(self) -> None:
        self.arrived = set()


class Tally(Spec):
    """Local collections that no dense layout holds."""

    votes: dict[Node, bool]
    total: Annotated[int, Interval(ge=0, le=1000)]

    @init
    def start(self) -> None:
        nodes = range(3)
        self.votes = {}
        self.total = sum(n for n in nodes)

    @action
    def vote(self, n: Node, yes: bool) -> None:
        self.votes[n] = yes

    @action
    def count(self, yes: bool) -> None:
        tally = Counter(self.votes.values())
        tally[yes] += 300
        squares: list[int] = []
        last = (0, 0)
        for n in range(500):
            squares += [n * n * tally[yes]]
            last = (last[1], last[0] + n)
        remainders = {each % 101 for each in sorted(squares[-9:], reverse=True)}
        self.total = len(remainders) + tally[yes] + last[0] % 7
