"""Leader election in NebulaGraph 1.1 (https://github.com/vesoft-inc/nebula/issues/2405).

A partition tracks the term of its leader separately from the last term in which
it voted. Accepting a leader overwrites both, so a delayed heartbeat erases a vote.
The fixed spec keeps the proposed term monotonic. Logs are equal and are omitted.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto

from modelcheck import Spec, action, final, invariant, require

HOSTS = ("a", "b", "c")
CANDIDATES = ("b", "c")
MAX_TERM = 2


class Role(Enum):
    FOLLOWER = auto()
    CANDIDATE = auto()
    LEADER = auto()


@dataclass(frozen=True)
class Message:
    src: str
    dst: str
    term: int


@dataclass(frozen=True)
class AskForVote(Message):
    pass


@dataclass(frozen=True)
class VoteGranted(Message):
    pass


@dataclass(frozen=True)
class Heartbeat(Message):
    pass


@dataclass
class RaftPart:
    host: str
    monotonic: bool
    role: Role = Role.FOLLOWER
    term: int = 1
    proposed_term: int = 1
    leader: str | None = "c"
    votes: set[str] = field(default_factory=set)

    @property
    def peers(self) -> list[str]:
        return [host for host in HOSTS if host != self.host]

    def step_down(self) -> None:
        self.role = Role.FOLLOWER
        self.leader = None
        self.votes.clear()

    def campaign(self) -> list[Message]:
        self.role = Role.CANDIDATE
        self.leader = None
        self.proposed_term += 1
        self.votes = {self.host}
        return [AskForVote(self.host, peer, self.proposed_term) for peer in self.peers]

    def handle(self, message: Message) -> list[Message]:
        match message:
            case AskForVote(src=candidate, term=term):
                return self.on_ask_for_vote(candidate, term)
            case VoteGranted(src=voter, term=term) if term == self.proposed_term:
                return self.on_vote(voter)
            case Heartbeat(src=leader, term=term) if term >= self.term:
                self.verify_leader(leader, term)
        return []

    def on_ask_for_vote(self, candidate: str, term: int) -> list[Message]:
        if term <= self.proposed_term:
            return []
        self.step_down()
        self.proposed_term = term
        return [VoteGranted(self.host, candidate, term)]

    def on_vote(self, voter: str) -> list[Message]:
        if self.role is not Role.CANDIDATE:
            return []
        self.votes.add(voter)
        if len(self.votes) <= len(HOSTS) // 2:
            return []
        self.role, self.leader = Role.LEADER, self.host
        self.term = self.proposed_term
        self.votes.clear()
        return [Heartbeat(self.host, peer, self.term) for peer in self.peers]

    def verify_leader(self, leader: str, term: int) -> None:
        if (leader, term) == (self.leader, self.term):
            return
        self.step_down()
        self.leader = leader
        if self.monotonic:
            self.term = term
            self.proposed_term = max(self.proposed_term, term)
        else:
            self.term = self.proposed_term = term


def make_cluster(*, monotonic: bool) -> dict[str, RaftPart]:
    parts = {host: RaftPart(host, monotonic) for host in HOSTS}
    parts["c"].role = Role.LEADER
    return parts


class Election(Spec):
    parts: dict[str, RaftPart] = make_cluster(monotonic=False)
    network: set[Message] = {Heartbeat("c", "a", 1)}
    campaigned: set[str] = set()

    @action
    def resign(self) -> None:
        part = self.parts["c"]
        require(part.role is Role.LEADER and part.term < MAX_TERM)
        part.step_down()

    @action
    def election_timeout(self, host: str) -> None:
        require(host in CANDIDATES and host not in self.campaigned)
        part = self.parts[host]
        require(part.role is Role.FOLLOWER and part.proposed_term < MAX_TERM)
        self.campaigned.add(host)
        self.network.update(part.campaign())

    @action
    def deliver(self, message: Message) -> None:
        require(message in self.network)
        self.network.remove(message)
        self.network.update(self.parts[message.dst].handle(message))

    @invariant
    def one_leader_per_term(self) -> bool:
        terms = [part.term for part in self.parts.values() if part.role is Role.LEADER]
        return len(terms) == len(set(terms))

    @final
    def quiescent(self) -> bool:
        return not self.network


class ElectionFixed(Election):
    parts: dict[str, RaftPart] = make_cluster(monotonic=True)
