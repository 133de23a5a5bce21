"""State-based replication of Riak's observed-remove set without tombstones (basho/riak_dt#78).

Each element carries the dots of the additions that support it. A dot that a replica's version
vector covers but its entries lack has been removed. Replicas gossip their full state.

Bug: merge returns one operand unchanged if its version vector descends from the other's. Removal
does not advance the vector, so this shortcut discards removals.
Fix: always merge element by element.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import reduce
from itertools import combinations
from typing import NamedTuple

from modelcheck import Spec, Symmetric, action, invariant, require

ELEMENTS = frozenset({"milk", "eggs"})
MAX_UPDATES = 3
MAX_IN_FLIGHT = 1


class Actor(Symmetric, size=2): ...


class Dot(NamedTuple):
    actor: Actor
    counter: int


@dataclass(frozen=True)
class VClock:
    heads: frozenset[Dot] = frozenset()

    def __getitem__(self, actor: Actor) -> int:
        return max((dot.counter for dot in self.heads if dot.actor == actor), default=0)

    def __contains__(self, dot: Dot) -> bool:
        return dot.counter <= self[dot.actor]

    def __ge__(self, other: VClock) -> bool:
        return all(dot in self for dot in other.heads)

    def __or__(self, other: VClock) -> VClock:
        actors = {dot.actor for dot in self.heads | other.heads}
        return VClock(frozenset(Dot(a, max(self[a], other[a])) for a in actors))

    @classmethod
    def of(cls, *dots: Dot) -> VClock:
        return cls(frozenset(dots))


@dataclass(frozen=True)
class Orswot:
    clock: VClock = VClock()
    entries: frozenset[tuple[str, Dot]] = frozenset()

    @property
    def value(self) -> set[str]:
        return {element for element, _ in self.entries}

    def dots(self, element: str) -> frozenset[Dot]:
        return frozenset(dot for candidate, dot in self.entries if candidate == element)

    def add(self, actor: Actor, element: str) -> Orswot:
        dot = Dot(actor, self.clock[actor] + 1)
        return Orswot(self.clock | VClock.of(dot), self.remove(element).entries | {(element, dot)})

    def remove(self, element: str) -> Orswot:
        return replace(self, entries=frozenset(e for e in self.entries if e[0] != element))


def merge_entries(left: Orswot, right: Orswot) -> Orswot:
    """Keep the dots that both operands hold, and those that one has not yet observed."""

    def unseen(source: Orswot, observer: Orswot) -> set[tuple[str, Dot]]:
        return {(element, dot) for element, dot in source.entries if dot not in observer.clock}

    common = left.entries & right.entries
    return Orswot(left.clock | right.clock, common.union(unseen(left, right), unseen(right, left)))


def merge_with_shortcut(left: Orswot, right: Orswot) -> Orswot:
    if left.clock >= right.clock:
        return left
    if right.clock >= left.clock:
        return right
    return merge_entries(left, right)


@dataclass(frozen=True)
class Gossip:
    to: Actor
    state: Orswot
    removed: frozenset[Dot]


@dataclass(frozen=True)
class Vnode:
    state: Orswot = Orswot()
    # History variable: the tombstones that a conventional observed-remove set would keep.
    removed: frozenset[Dot] = frozenset()

    def add(self, actor: Actor, element: str) -> Vnode:
        return Vnode(self.state.add(actor, element), self.removed | self.state.dots(element))

    def remove(self, element: str) -> Vnode:
        return Vnode(self.state.remove(element), self.removed | self.state.dots(element))

    def receive(self, gossip: Gossip, merge) -> Vnode:
        return Vnode(merge(self.state, gossip.state), self.removed | gossip.removed)


class OrswotSync(Spec):
    vnodes: dict[Actor, Vnode] = {actor: Vnode() for actor in Actor}
    network: set[Gossip] = set()
    updates: int = 0

    def merge(self, left: Orswot, right: Orswot) -> Orswot:
        return merge_with_shortcut(left, right)

    @action
    def add(self, actor: Actor, element: str) -> None:
        require(element in ELEMENTS and self.updates < MAX_UPDATES)
        self.updates += 1
        self.vnodes[actor] = self.vnodes[actor].add(actor, element)

    @action
    def remove(self, actor: Actor, element: str) -> None:
        require(element in self.vnodes[actor].state.value and self.updates < MAX_UPDATES)
        self.updates += 1
        self.vnodes[actor] = self.vnodes[actor].remove(element)

    @action
    def gossip(self, source: Actor, target: Actor) -> None:
        require(source != target and len(self.network) < MAX_IN_FLIGHT)
        vnode = self.vnodes[source]
        self.network.add(Gossip(target, vnode.state, vnode.removed))

    @action
    def deliver(self, message: Gossip, duplicate: bool) -> None:
        require(message in self.network)
        if not duplicate:
            self.network.remove(message)
        self.vnodes[message.to] = self.vnodes[message.to].receive(message, self.merge)

    @invariant
    def removed_stays_removed(self, actor: Actor) -> bool:
        vnode = self.vnodes[actor]
        return vnode.removed.isdisjoint(dot for _, dot in vnode.state.entries)

    @invariant
    def same_history_same_value(self) -> bool:
        return all(
            a.state.value == b.state.value
            for a, b in combinations(self.vnodes.values(), 2)
            if (a.state.clock, a.removed) == (b.state.clock, b.removed)
        )

    @invariant
    def read_covers_every_replica(self) -> bool:
        states = [vnode.state for vnode in self.vnodes.values()]
        merged = reduce(self.merge, states)
        return all(merged.clock >= state.clock for state in states)


class OrswotSyncFixed(OrswotSync):
    def merge(self, left: Orswot, right: Orswot) -> Orswot:
        return merge_entries(left, right)
