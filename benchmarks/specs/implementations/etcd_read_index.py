"""ReadIndex in etcd's Raft library, across one leader change (etcd-io/etcd#7331).

A leader answers a linearizable read with its commit index, after a quorum of heartbeat responses
confirms its leadership. A new leader holds every committed entry, but its commit index can lag
behind its predecessor's, so the read can miss an acknowledged write.

The fix rejects reads until the leader has committed an entry in its own term.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto

from modelcheck import Spec, action, final, invariant, require

PEERS = (1, 2, 3)
QUORUM = len(PEERS) // 2 + 1


class Role(Enum):
    FOLLOWER = auto()
    CANDIDATE = auto()
    LEADER = auto()


class MsgType(Enum):
    VOTE = auto()
    VOTE_RESP = auto()
    APP = auto()
    APP_RESP = auto()
    HEARTBEAT = auto()
    HEARTBEAT_RESP = auto()


@dataclass(frozen=True)
class Entry:
    term: int
    data: str | None = None


@dataclass(frozen=True)
class Message:
    type: MsgType
    sender: int
    to: int
    term: int
    index: int = 0
    log_term: int = 0
    commit: int = 0
    entries: tuple[Entry, ...] = ()


@dataclass
class ReadIndexStatus:
    index: int
    acks: set[int]


@dataclass
class Raft:
    id: int
    role: Role = Role.FOLLOWER
    term: int = 1
    vote: int | None = 1
    log: list[Entry] = field(default_factory=lambda: [Entry(1)])
    committed: int = 1
    votes: set[int] = field(default_factory=set)
    match: dict[int, int] = field(default_factory=dict)
    pending_read: ReadIndexStatus | None = None
    read_states: list[int] = field(default_factory=list)
    msgs: list[Message] = field(default_factory=list)

    def send(self, type: MsgType, to: int, **fields) -> None:
        self.msgs.append(Message(type, self.id, to, self.term, **fields))

    def broadcast(self, type: MsgType, **fields) -> None:
        for peer in PEERS:
            if peer != self.id:
                self.send(type, peer, **fields)

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index else 0

    def reset(self, term: int, role: Role) -> None:
        if term != self.term:
            self.term, self.vote = term, None
        self.role = role
        self.votes.clear()
        self.match.clear()
        self.pending_read = None

    def campaign(self) -> None:
        self.reset(self.term + 1, Role.CANDIDATE)
        self.vote = self.id
        self.votes.add(self.id)
        self.broadcast(MsgType.VOTE, index=len(self.log), log_term=self.log[-1].term)

    def append_entry(self, data: str | None) -> None:
        self.log.append(Entry(self.term, data))
        self.match[self.id] = len(self.log)
        # Each term has one append, which carries the whole log.
        self.broadcast(MsgType.APP, entries=tuple(self.log), commit=self.committed)

    def maybe_commit(self) -> None:
        index = sorted((self.match.get(peer, 0) for peer in PEERS), reverse=True)[QUORUM - 1]
        if index > self.committed and self.term_at(index) == self.term:
            self.committed = index

    def read_index(self, check_term: bool) -> bool:
        if check_term and self.term_at(self.committed) != self.term:
            return False
        self.pending_read = ReadIndexStatus(self.committed, {self.id})
        self.broadcast(MsgType.HEARTBEAT)
        return True

    def step(self, m: Message) -> None:
        if m.term < self.term:
            return
        if m.term > self.term:
            self.reset(m.term, Role.FOLLOWER)
        match m.type:
            case MsgType.VOTE:
                up_to_date = (m.log_term, m.index) >= (self.log[-1].term, len(self.log))
                if up_to_date and self.vote in (None, m.sender):
                    self.vote = m.sender
                    self.send(MsgType.VOTE_RESP, m.sender)
            case MsgType.VOTE_RESP if self.role is Role.CANDIDATE:
                self.votes.add(m.sender)
                if len(self.votes) >= QUORUM:
                    self.reset(self.term, Role.LEADER)
                    self.append_entry(None)
            case MsgType.APP:
                self.log = list(m.entries)
                self.committed = max(self.committed, m.commit)
                self.send(MsgType.APP_RESP, m.sender, index=len(self.log))
            case MsgType.APP_RESP if self.role is Role.LEADER:
                self.match[m.sender] = max(self.match.get(m.sender, 0), m.index)
                self.maybe_commit()
            case MsgType.HEARTBEAT:
                self.send(MsgType.HEARTBEAT_RESP, m.sender)
            case MsgType.HEARTBEAT_RESP if self.pending_read is not None:
                self.pending_read.acks.add(m.sender)
                if len(self.pending_read.acks) >= QUORUM:
                    self.read_states.append(self.pending_read.index)
                    self.pending_read = None


class ReadIndex(Spec):
    CHECK_TERM = False

    nodes: dict[int, Raft] = {1: Raft(1, Role.LEADER), 2: Raft(2), 3: Raft(3)}
    network: set[Message] = set()
    proposed: bool = False
    committed_at_read: int | None = None

    def flush(self, node: Raft) -> None:
        self.network.update(node.msgs)
        node.msgs.clear()

    @action
    def propose(self) -> None:
        node = self.nodes[1]
        require(node.role is Role.LEADER and not self.proposed)
        self.proposed = True
        node.append_entry("x=1")
        self.flush(node)

    @action
    def election_timeout(self) -> None:
        node = self.nodes[2]
        require(node.term == 1)
        node.campaign()
        self.flush(node)

    @action
    def read(self, peer: int) -> None:
        require(peer in PEERS)
        node = self.nodes[peer]
        require(node.role is Role.LEADER and self.committed_at_read is None)
        if node.read_index(self.CHECK_TERM):
            self.committed_at_read = max(n.committed for n in self.nodes.values())
            self.flush(node)

    @action
    def deliver(self, m: Message) -> None:
        require(m in self.network)
        self.network.remove(m)
        node = self.nodes[m.to]
        node.step(m)
        self.flush(node)

    @invariant
    def no_stale_read(self) -> bool:
        return self.committed_at_read is None or all(
            index >= self.committed_at_read
            for node in self.nodes.values()
            for index in node.read_states
        )

    @final
    def quiescent(self) -> bool:
        return not self.network


class ReadIndexFixed(ReadIndex):
    CHECK_TERM = True
