"""Akka's delta-state observed-remove set, where a removal also deletes an unrelated element.

Sources: https://github.com/akka/akka-core/issues/22890
         https://github.com/akka/akka-core/pull/23597

A remove delta carries its sender's whole version vector. A receiver that merges it claims to have
seen additions by third nodes that are still in transit, and later treats them as removed. The fix
merges only the sender's own entry. Deltas are FIFO per sender, and full-state gossip is atomic.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import permutations
from typing import NamedTuple

from modelcheck import Spec, action, final, invariant, require

SCRIPTS = (
    (("add", "apple"), ("add", "plum")),
    (("add", "pear"), ("remove", "pear")),
    (),
)
MAX_GOSSIPS = 1
NODES = len(SCRIPTS)
LINKS = tuple(permutations(range(NODES), 2))


class Dot(NamedTuple):
    node: int
    counter: int


@dataclass(frozen=True)
class VersionVector:
    counters: tuple[int, ...] = (0,) * NODES

    def covers(self, dot: Dot) -> bool:
        return dot.counter <= self.counters[dot.node]

    def latest(self, node: int) -> Dot:
        return Dot(node, self.counters[node])

    def including(self, dot: Dot) -> VersionVector:
        counters = list(self.counters)
        counters[dot.node] = max(counters[dot.node], dot.counter)
        return VersionVector(tuple(counters))

    def __or__(self, other: VersionVector) -> VersionVector:
        return VersionVector(tuple(max(a, b) for a, b in zip(self.counters, other.counters)))


@dataclass(frozen=True)
class AddDelta:
    element: str
    dot: Dot


@dataclass(frozen=True)
class RemoveDelta:
    element: str
    dot: Dot
    context: VersionVector


@dataclass(frozen=True)
class ORSet:
    entries: frozenset[tuple[str, Dot]] = frozenset()
    vector: VersionVector = VersionVector()

    @property
    def elements(self) -> set[str]:
        return {element for element, _ in self.entries}

    def prepare(self, node: int, verb: str, element: str) -> AddDelta | RemoveDelta:
        dot = self.vector.latest(node)
        if verb == "add":
            return AddDelta(element, dot._replace(counter=dot.counter + 1))
        return RemoveDelta(element, dot, self.vector)

    def with_addition(self, delta: AddDelta) -> ORSet:
        if self.vector.covers(delta.dot):
            return self
        return ORSet(self.entries | {(delta.element, delta.dot)}, self.vector.including(delta.dot))

    def surviving(self, delta: RemoveDelta) -> frozenset[tuple[str, Dot]]:
        return frozenset(
            (element, dot)
            for element, dot in self.entries
            if element != delta.element or not delta.context.covers(dot)
        )

    def merge(self, other: ORSet) -> ORSet:
        """Return the join, which omits entries that either side has seen and removed."""

        def unseen(source: ORSet, target: ORSet):
            return {entry for entry in source.entries if not target.vector.covers(entry[1])}

        entries = (self.entries & other.entries) | unseen(self, other) | unseen(other, self)
        return ORSet(entries, self.vector | other.vector)


class X(Spec):
    """A remove delta advances the whole version vector."""

    replicas: list[ORSet] = [ORSet()] * NODES
    links: dict[tuple[int, int], tuple[AddDelta | RemoveDelta, ...]] = {link: () for link in LINKS}
    positions: list[int] = [0] * NODES
    expected: set[str] = set()
    gossips: int = 0

    @staticmethod
    def vector_after(vector: VersionVector, delta: RemoveDelta) -> VersionVector:
        return vector | delta.context

    def apply(self, replica: ORSet, delta: AddDelta | RemoveDelta) -> ORSet:
        if isinstance(delta, AddDelta):
            return replica.with_addition(delta)
        return ORSet(replica.surviving(delta), self.vector_after(replica.vector, delta))

    @action
    def update(self, node: int) -> None:
        require(node in range(NODES))
        require(self.positions[node] < len(SCRIPTS[node]))
        verb, element = SCRIPTS[node][self.positions[node]]
        self.positions[node] += 1
        delta = self.replicas[node].prepare(node, verb, element)
        self.replicas[node] = self.apply(self.replicas[node], delta)
        for peer in range(NODES):
            if peer != node:
                self.links[node, peer] += (delta,)
        if verb == "add":
            self.expected.add(element)
        else:
            self.expected.discard(element)

    @action
    def receive_delta(self, src: int, dst: int) -> None:
        require((src, dst) in LINKS)
        require(self.links[src, dst] != ())
        delta, *rest = self.links[src, dst]
        self.links[src, dst] = tuple(rest)
        self.replicas[dst] = self.apply(self.replicas[dst], delta)

    @action
    def gossip(self, src: int, dst: int) -> None:
        require((src, dst) in LINKS)
        require(self.gossips < MAX_GOSSIPS)
        self.gossips += 1
        self.replicas[dst] = self.replicas[dst].merge(self.replicas[src])

    @invariant
    def no_element_is_lost(self) -> bool:
        if any(self.links.values()):
            return True
        return all(self.expected <= replica.elements for replica in self.replicas)

    @final
    def quiescent(self) -> bool:
        return not any(self.links.values())


class XFixed(X):
    """A remove delta advances only its sender's entry."""

    @staticmethod
    def vector_after(vector: VersionVector, delta: RemoveDelta) -> VersionVector:
        return vector.including(delta.dot)
