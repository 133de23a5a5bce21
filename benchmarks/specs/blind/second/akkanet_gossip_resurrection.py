"""Akka.NET cluster membership: merging gossip brings a removed member back.

Report: akkadotnet/akka.net#8467, fixed by akkadotnet/akka.net#8484.

Bug: when only one of two conflicting gossips lists a member, the merge guesses from the member's
status whether the other side removed it. Exiting counts as removed and Leaving does not. So old
gossip that still says Leaving restores a member that has shut down. That member will never mark
gossip as seen, and the cluster cannot converge again.

Fix: the leader records a tombstone for each removal, gossip carries the tombstones, and the
merge drops every member that has one.

`MergeByStatus` has the bug and `MergeWithTombstones` has the fix. Here the old gossip is a
delayed message, which conflicts because a removal prunes the member from the vector clock.

This spec was written by a model from the README alone.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum, IntEnum, auto

from modelcheck import Spec, action, final, invariant, oneof, require

ADDRESSES = ("node-1", "node-2", "node-3")
LEAVER = "node-3"
MAX_IN_FLIGHT = 2


class MemberStatus(IntEnum):
    UP = 1
    LEAVING = 2
    EXITING = 3


class Ordering(Enum):
    SAME = auto()
    BEFORE = auto()
    AFTER = auto()
    CONCURRENT = auto()


@dataclass(frozen=True)
class VectorClock:
    versions: tuple[tuple[str, int], ...] = ()

    @classmethod
    def of(cls, versions: dict[str, int]) -> VectorClock:
        return cls(tuple(sorted((node, n) for node, n in versions.items() if n > 0)))

    def get(self, node: str) -> int:
        return dict(self.versions).get(node, 0)

    def increment(self, node: str) -> VectorClock:
        return VectorClock.of({**dict(self.versions), node: self.get(node) + 1})

    def merge(self, other: VectorClock) -> VectorClock:
        return VectorClock.of({node: max(self.get(node), other.get(node)) for node in ADDRESSES})

    def restrict(self, nodes: set[str]) -> VectorClock:
        return VectorClock.of({node: n for node, n in self.versions if node in nodes})

    def compare(self, other: VectorClock) -> Ordering:
        behind = any(self.get(node) < other.get(node) for node in ADDRESSES)
        ahead = any(self.get(node) > other.get(node) for node in ADDRESSES)
        if behind and ahead:
            return Ordering.CONCURRENT
        if behind:
            return Ordering.BEFORE
        return Ordering.AFTER if ahead else Ordering.SAME


@dataclass(frozen=True)
class Member:
    address: str
    status: MemberStatus


@dataclass(frozen=True)
class Gossip:
    members: frozenset[Member]
    seen: frozenset[str] = frozenset()
    version: VectorClock = VectorClock()
    tombstones: frozenset[str] = frozenset()

    @property
    def statuses(self) -> dict[str, MemberStatus]:
        return {member.address: member.status for member in self.members}

    @property
    def leader(self) -> str:
        return min(m.address for m in self.members if m.status is MemberStatus.UP)

    @property
    def has_converged(self) -> bool:
        return all(m.address in self.seen or m.status is MemberStatus.EXITING for m in self.members)

    def updated(self, author: str, statuses: dict[str, MemberStatus]) -> Gossip:
        return replace(
            self,
            members=frozenset(Member(*item) for item in statuses.items()),
            seen=frozenset({author}),
            version=self.version.increment(author).restrict(set(statuses)),
        )


@dataclass(frozen=True)
class GossipEnvelope:
    sender: str
    recipient: str
    gossip: Gossip


INITIAL = Gossip(frozenset(Member(a, MemberStatus.UP) for a in ADDRESSES), frozenset(ADDRESSES))


class MergeByStatus(Spec):
    latest: dict[str, Gossip] = {address: INITIAL for address in ADDRESSES}  # running nodes only
    in_flight: set[GossipEnvelope] = set()
    removed: dict[str, set[str]] = {address: set() for address in ADDRESSES}  # history

    def record_removal(self, gossip: Gossip, address: str) -> Gossip:
        return gossip

    def merge(self, local: Gossip, remote: Gossip) -> Gossip:
        ours, theirs = local.statuses, remote.statuses
        tombstones = local.tombstones | remote.tombstones
        members = set()
        for address in (ours.keys() | theirs.keys()) - tombstones:
            known = [side[address] for side in (ours, theirs) if address in side]
            if len(known) == 2 or known[0] is not MemberStatus.EXITING:
                members.add(Member(address, max(known)))
        version = local.version.merge(remote.version).restrict({m.address for m in members})
        return Gossip(frozenset(members), frozenset(), version, tombstones)

    def publish(self, address: str, gossip: Gossip) -> None:
        self.removed[address] |= self.latest[address].statuses.keys() - gossip.statuses.keys()
        self.latest[address] = gossip

    @action(by="leaver")
    def leave(self) -> None:
        require(LEAVER in self.latest)
        gossip = self.latest[LEAVER]
        require(gossip.statuses.get(LEAVER) is MemberStatus.UP)
        statuses = gossip.statuses | {LEAVER: MemberStatus.LEAVING}
        self.publish(LEAVER, gossip.updated(LEAVER, statuses))

    @action(by="leaver")
    def shut_down(self) -> None:
        require(LEAVER in self.latest)
        require(self.latest[LEAVER].statuses.get(LEAVER) is MemberStatus.EXITING)
        del self.latest[LEAVER]

    @action(by="leader")
    def leader_actions(self) -> None:
        address = oneof(sorted(self.latest))
        gossip = self.latest[address]
        require(gossip.leader == address and gossip.has_converged)
        statuses = gossip.statuses
        if statuses.get(LEAVER) is MemberStatus.LEAVING:
            statuses[LEAVER] = MemberStatus.EXITING
        else:
            require(statuses.get(LEAVER) is MemberStatus.EXITING and LEAVER not in self.latest)
            del statuses[LEAVER]
            gossip = self.record_removal(gossip, LEAVER)
        self.publish(address, gossip.updated(address, statuses))

    @action(by="node")
    def gossip_tick(self) -> None:
        require(len(self.in_flight) < MAX_IN_FLIGHT)
        sender = oneof(sorted(self.latest))
        gossip = self.latest[sender]
        recipient = oneof(sorted(set(gossip.statuses) - {sender}))
        self.in_flight.add(GossipEnvelope(sender, recipient, gossip))

    @action(by="node")
    def receive_gossip(self) -> None:
        require(len(self.in_flight) > 0)
        envelope = oneof(self.in_flight)
        self.in_flight.remove(envelope)
        local, remote = self.latest.get(envelope.recipient), envelope.gossip
        if local is None or envelope.sender not in local.statuses:
            return
        match local.version.compare(remote.version):
            case Ordering.SAME:
                winner = replace(local, seen=local.seen | remote.seen)
            case Ordering.BEFORE:
                winner = remote
            case Ordering.AFTER:
                winner = local
            case _:
                winner = self.merge(local, remote)
        self.publish(envelope.recipient, replace(winner, seen=winner.seen | {envelope.recipient}))

    @invariant
    def removed_members_stay_removed(self) -> bool:
        return all(
            self.removed[address].isdisjoint(gossip.statuses)
            for address, gossip in self.latest.items()
        )

    @final
    def leaver_is_gone(self) -> bool:
        return LEAVER not in self.latest


class MergeWithTombstones(MergeByStatus):
    def record_removal(self, gossip: Gossip, address: str) -> Gossip:
        return replace(gossip, tombstones=gossip.tombstones | {address})
