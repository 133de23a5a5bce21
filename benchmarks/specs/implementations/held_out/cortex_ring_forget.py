"""Gossiped hash ring of Cortex (https://github.com/cortexproject/cortex/pull/3603).

The ring is a last-writer-wins map. Forgetting an ingester writes a tombstone that
inherits the timestamp of the last heartbeat seen locally, so a later heartbeat
still in transit restores the ingester. The fix stamps it with the current time.
"""

import copy
from dataclasses import dataclass, field, replace
from itertools import combinations
from typing import Callable, Literal

from modelcheck import Spec, Symmetric, action, final, invariant, leads_to, require, temporal

INGESTER = "ingester-0"
MAX_HEARTBEATS = 2


class Distributor(Symmetric, size=2): ...


@dataclass(frozen=True, kw_only=True)
class Instance:
    state: Literal["ACTIVE", "LEFT"] = "ACTIVE"
    timestamp: int = 0
    tokens: tuple[int, ...] = ()

    @property
    def has_left(self) -> bool:
        return self.state == "LEFT"

    def __gt__(self, other: "Instance") -> bool:
        # A tombstone wins a tie.
        return (self.timestamp, self.has_left) > (other.timestamp, other.has_left)


@dataclass(frozen=True)
class Gossip:
    to: Distributor
    changes: tuple[tuple[str, Instance], ...]


Instances = dict[str, Instance]


def initial_instances() -> Instances:
    return {INGESTER: Instance(tokens=(10,)), "ingester-1": Instance(tokens=(20,))}


@dataclass
class Ring:
    instances: Instances = field(default_factory=initial_instances)

    def __contains__(self, name: str) -> bool:
        return name in self.visible()

    def visible(self) -> Instances:
        return {
            name: instance for name, instance in self.instances.items() if not instance.has_left
        }

    def merge(self, incoming: Instances) -> Instances:
        """Merge the entries and return those that changed the ring."""
        changes = {}
        for name, theirs in incoming.items():
            if (ours := self.instances.get(name)) is None or theirs > ours:
                changes[name] = theirs
        self.instances |= changes
        return changes

    def update(self, edit: Callable, tombstone: Callable[[Instance], Instance]) -> Instances:
        """Apply a local edit, turning removed entries into tombstones."""
        before = self.visible()
        after = copy.copy(before)
        edit(after)
        removed = {name: tombstone(before[name]) for name in before.keys() - after.keys()}
        return self.merge({**after, **removed})

    def owner(self, key: int) -> str:
        tokens = sorted(
            (token, name) for name, inst in self.visible().items() for token in inst.tokens
        )
        for token, name in tokens:
            if token > key:
                return name
        return tokens[0][1]


@dataclass
class Lifecycler:
    name: str
    tokens: tuple[int, ...]
    running: bool = True

    def heartbeat(self, now: int) -> Instances:
        return {self.name: Instance(timestamp=now, tokens=self.tokens)}


class RingForget(Spec):
    rings: dict[Distributor, Ring] = {node: Ring() for node in Distributor}
    ingester: Lifecycler = Lifecycler(INGESTER, (10,))
    packets: frozenset[Gossip] = frozenset()
    now: int = 0
    forgotten_at: Distributor | None = None

    def tombstone(self, instance: Instance) -> Instance:
        return replace(instance, state="LEFT", tokens=())

    def gossip(self, changes: Instances, *targets: Distributor) -> None:
        if changes:
            self.packets |= {Gossip(to, tuple(changes.items())) for to in targets}

    @staticmethod
    def peers(node: Distributor) -> set[Distributor]:
        return set(Distributor) - {node}

    @action(by="ingester")
    def heartbeat(self, to: Distributor) -> None:
        require(self.ingester.running and self.now < MAX_HEARTBEATS)
        self.now += 1
        self.gossip(self.ingester.heartbeat(self.now), to)

    @action(by="ingester")
    def crash(self) -> None:
        require(self.ingester.running)
        self.ingester.running = False

    @action(by="operator")
    def forget(self, node: Distributor) -> None:
        require(not self.ingester.running and self.forgotten_at is None)
        changes = self.rings[node].update(lambda ring: ring.pop(INGESTER), self.tombstone)
        self.forgotten_at = node
        self.gossip(changes, *self.peers(node))

    @action(fair="weak")
    def receive(self, packet: Gossip) -> None:
        require(packet in self.packets)
        self.packets -= {packet}
        changes = self.rings[packet.to].merge(dict(packet.changes))
        self.gossip(changes, *self.peers(packet.to))

    @invariant
    def stays_forgotten(self) -> bool:
        return self.forgotten_at is None or INGESTER not in self.rings[self.forgotten_at]

    @temporal
    def traffic_moves(self, node: Distributor):
        return leads_to(
            lambda: self.forgotten_at is not None,
            lambda: self.rings[node].owner(5) != INGESTER,
        )

    @final
    def converged(self) -> bool:
        return all(left == right for left, right in combinations(self.rings.values(), 2))


class RingForgetFixed(RingForget):
    def tombstone(self, instance: Instance) -> Instance:
        return replace(super().tombstone(instance), timestamp=self.now)
