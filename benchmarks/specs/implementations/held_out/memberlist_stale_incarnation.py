"""SWIM gossip in HashiCorp's memberlist, where a restarted node stays dead to a peer.

Sources: https://github.com/hashicorp/memberlist/issues/311
         https://github.com/hashicorp/memberlist/pull/345

A restart resets a node's incarnation number. A peer that recorded its death at a higher number
ignores its announcement, and the node never hears an accusation to refute. The proposed fix
gossips the accusation again in answer to a stale announcement. The model tracks one subject,
omits push/pull synchronization, and loses only packets addressed to a stopped node.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from typing import Literal, NamedTuple

from modelcheck import Spec, action, final, invariant, require

NODES = 3
SUBJECT = 0
INITIAL_INCARNATION = 2
MAX_RESTARTS = 1
MAX_FAILED_PROBES = 1


@dataclass(frozen=True)
class Rumor(ABC):
    incarnation: int

    @abstractmethod
    def apply(self, member: "Member") -> "Rumor | None":
        """Return the rumor that the member gossips after hearing this one."""


@dataclass(frozen=True)
class Alive(Rumor):
    def apply(self, member):
        if self.incarnation > member.incarnation:
            if member.is_subject:
                return member.refute(self.incarnation)
            member.record("alive", self.incarnation)
            return self
        if member.repeats_accusations:
            return member.accusation()
        return None


@dataclass(frozen=True)
class Suspect(Rumor):
    def apply(self, member):
        if self.incarnation < member.incarnation or member.status != "alive":
            return None
        if member.is_subject:
            return member.refute(self.incarnation)
        member.record("suspect", self.incarnation)
        return self


@dataclass(frozen=True)
class Dead(Rumor):
    def apply(self, member):
        if self.incarnation < member.incarnation or member.status == "dead":
            return None
        if member.is_subject:
            return member.refute(self.incarnation)
        member.record("dead", self.incarnation)
        return self


class Datagram(NamedTuple):
    to: int
    rumor: Rumor


@dataclass
class Member:
    """One node's view of the subject."""

    address: int
    repeats_accusations: bool = False
    incarnation: int = INITIAL_INCARNATION
    status: Literal["alive", "suspect", "dead"] = "alive"

    @property
    def is_subject(self) -> bool:
        return self.address == SUBJECT

    def record(self, status, incarnation):
        self.status = status
        self.incarnation = incarnation

    def refute(self, incarnation: int) -> Alive:
        self.incarnation = max(self.incarnation, incarnation) + 1
        return Alive(self.incarnation)

    def accusation(self) -> Rumor | None:
        if self.status == "alive":
            return None
        kind = Dead if self.status == "dead" else Suspect
        return kind(self.incarnation)

    def gossip(self, rumor: Rumor) -> set[Datagram]:
        return {Datagram(peer, rumor) for peer in range(NODES) if peer != self.address}

    def hear(self, rumor: Rumor) -> set[Datagram]:
        response = rumor.apply(self)
        return self.gossip(response) if response else set()


class X(Spec):
    """A stale announcement is dropped silently."""

    members: dict[int, Member] = {address: Member(address) for address in range(NODES)}
    network: set[Datagram] = set()
    is_running: bool = True
    restarts: int = 0
    failed_probes: int = 0

    @action
    def stop(self) -> None:
        require(self.is_running and self.restarts < MAX_RESTARTS)
        self.is_running = False

    @action
    def restart(self) -> None:
        require(not self.is_running)
        self.is_running = True
        self.restarts += 1
        subject = self.members[SUBJECT]
        subject.record("alive", 1)
        self.network |= subject.gossip(Alive(subject.incarnation))

    @action
    def probe_timeout(self, address: int) -> None:
        require(address in self.members and address != SUBJECT)
        require(not self.is_running and self.failed_probes < MAX_FAILED_PROBES)
        self.failed_probes += 1
        member = self.members[address]
        self.network |= member.hear(Suspect(member.incarnation))

    @action
    def suspicion_timeout(self, address: int) -> None:
        require(address in self.members)
        member = self.members[address]
        require(member.status == "suspect")
        self.network |= member.hear(Dead(member.incarnation))

    @action
    def deliver(self, datagram: Datagram) -> None:
        require(datagram in self.network)
        self.network.discard(datagram)
        to, rumor = datagram
        if to != SUBJECT or self.is_running:
            self.network |= self.members[to].hear(rumor)

    @invariant
    def running_node_rejoins(self) -> bool:
        if self.network or not self.is_running:
            return True
        return all(member.status != "dead" for member in self.members.values())

    @final
    def quiescent(self) -> bool:
        return self.is_running and not self.network


class XFixed(X):
    """A stale announcement is answered with the accusation."""

    members: dict[int, Member] = {
        address: Member(address, repeats_accusations=True) for address in range(NODES)
    }
