"""Raft's leader election, with the new leader's first heartbeat and without logs.

Source: D. Ongaro and J. Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014.

Assumptions: messages are delayed and reordered, but not lost or duplicated; nobody crashes; there
are at most `TIMEOUTS` election timeouts in all.
"""

from enum import Enum
from typing import NamedTuple

from modelcheck import Spec, action, cover, final, invariant, require

SERVERS = 3
TIMEOUTS = 4


class Kind(Enum):
    REQUEST_VOTE = 1
    GRANTED = 2
    REFUSED = 3
    HEARTBEAT = 4


class Role(Enum):
    FOLLOWER = 1
    CANDIDATE = 2
    LEADER = 3


class Message(NamedTuple):
    kind: Kind
    term: int
    source: int
    target: int


class RaftElection(Spec):
    term: dict[int, int] = {s: 0 for s in range(SERVERS)}
    role: dict[int, Role] = {s: Role.FOLLOWER for s in range(SERVERS)}
    voted_for: dict[int, int | None] = {s: None for s in range(SERVERS)}
    votes: dict[int, set[int]] = {s: set() for s in range(SERVERS)}
    timeouts: int = 0
    network: set[Message] = set()

    def broadcast(self, kind: Kind, source: int) -> None:
        for target in range(SERVERS):
            if target != source:
                self.network.add(Message(kind, self.term[source], source, target))

    @action
    def time_out(self, server: int) -> None:
        require(server in range(SERVERS) and self.role[server] != Role.LEADER)
        require(self.timeouts < TIMEOUTS)
        self.timeouts += 1
        self.term[server] += 1
        self.role[server] = Role.CANDIDATE
        self.voted_for[server] = server
        self.votes[server] = {server}
        self.broadcast(Kind.REQUEST_VOTE, server)

    @action
    def deliver(self, m: Message) -> None:
        require(m in self.network)
        self.network.remove(m)
        server = m.target
        if m.term < self.term[server]:
            return
        if m.term > self.term[server]:
            self.term[server] = m.term
            self.voted_for[server] = None
            self.step_down(server)
        if m.kind == Kind.REQUEST_VOTE:
            self.on_request(server, m.source)
        elif m.kind == Kind.GRANTED:
            self.on_granted(server, m.source)
        elif m.kind == Kind.HEARTBEAT:
            self.step_down(server)

    def step_down(self, server: int) -> None:
        self.role[server] = Role.FOLLOWER
        self.votes[server] = set()

    def on_request(self, server: int, candidate: int) -> None:
        if self.voted_for[server] is None:
            self.voted_for[server] = candidate
            self.network.add(Message(Kind.GRANTED, self.term[server], server, candidate))
        else:
            self.network.add(Message(Kind.REFUSED, self.term[server], server, candidate))

    def on_granted(self, server: int, voter: int) -> None:
        if self.role[server] != Role.CANDIDATE:
            return
        self.votes[server].add(voter)
        if 2 * len(self.votes[server]) > SERVERS:
            self.role[server] = Role.LEADER
            self.broadcast(Kind.HEARTBEAT, server)

    @final
    def is_quiet(self) -> bool:
        return not self.network

    @invariant
    def one_leader_per_term(self) -> bool:
        leaders = {s for s in range(SERVERS) if self.role[s] == Role.LEADER}
        return len({self.term[s] for s in leaders}) == len(leaders)

    @cover
    def stale_leader(self) -> bool:
        return len({s for s in range(SERVERS) if self.role[s] == Role.LEADER}) > 1
