"""RedisRaft: a new leader serves a stale read (RedisLabs/redisraft#22).

Reads bypass the log. The leader checks with a quorum that it still leads, and then answers from
its own state machine. A node that has just won an election holds every committed entry, but its
commit index can lag, so its state machine can lack a write that a client saw succeed.

The fix appends a no-op after each election. Reads wait until an entry of the leader's own term
is committed, which commits everything before it too.

An RPC and its reply are one step here. An RPC that is never sent stands for a lost one.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from enum import Enum

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

MAX_TERM = 2
MAX_WRITES = 2


class Node(Symmetric, size=3): ...


class Client(Symmetric, size=1): ...


class Role(Enum):
    FOLLOWER = "follower"
    LEADER = "leader"


@dataclass(frozen=True)
class Entry:
    term: int
    value: int | None  # None is a no-op


@dataclass
class Server:
    term: int = 0
    role: Role = Role.FOLLOWER
    log: list[Entry] = field(default_factory=list)
    commit_index: int = 0

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index > 0 else 0

    def log_position(self) -> tuple[int, int]:
        return self.term_at(len(self.log)), len(self.log)

    def value(self) -> int:
        """Return the register's value after all committed entries are applied."""
        for entry in reversed(self.log[: self.commit_index]):
            if entry.value is not None:
                return entry.value
        return 0


class RedisRaft(Spec):
    servers: dict[Node, Server] = {node: Server() for node in Node}
    writes: int = 0  # the n-th write stores n, so newer values are larger
    acknowledged: int = 0
    stale_read: bool = False

    def on_elected(self, server: Server) -> None:
        server.log.append(Entry(server.term, None))

    def can_serve_reads(self, server: Server) -> bool:
        return server.term_at(server.commit_index) == server.term

    @action(by="raft")
    def elect(self, node: Node, peer: Node) -> None:
        require(node != peer)
        candidate, voter = self.servers[node], self.servers[peer]
        term = candidate.term + 1
        require(term <= MAX_TERM and voter.term < term)
        require(candidate.log_position() >= voter.log_position())
        voter.term, voter.role = term, Role.FOLLOWER
        candidate.term, candidate.role = term, Role.LEADER
        self.on_elected(candidate)

    @action(by="client")
    def write(self, node: Node) -> None:
        server = self.servers[node]
        require(server.role is Role.LEADER and self.writes < MAX_WRITES)
        self.writes += 1
        server.log.append(Entry(server.term, self.writes))

    @action(by="raft")
    def append_entries(self, node: Node, peer: Node) -> None:
        require(node != peer)
        leader, follower = self.servers[node], self.servers[peer]
        require(leader.role is Role.LEADER)
        if follower.term > leader.term:
            leader.term, leader.role = follower.term, Role.FOLLOWER
            return
        follower.term, follower.role = leader.term, Role.FOLLOWER

        matched = 0
        for ours, theirs in zip(leader.log, follower.log):
            if ours != theirs:
                break
            matched += 1
        if matched < len(leader.log):
            follower.log = follower.log[:matched] + [leader.log[matched]]
            matched += 1
        follower.commit_index = max(follower.commit_index, min(leader.commit_index, matched))

        # The leader and one follower are a majority of three.
        if matched > leader.commit_index and leader.term_at(matched) == leader.term:
            leader.commit_index = matched
            self.acknowledged = max(self.acknowledged, leader.value())

    @process(Client)
    def read(self, me: Client) -> Steps:
        node = oneof(Node)
        require(self.servers[node].role is Role.LEADER)
        term = self.servers[node].term
        oldest_allowed = self.acknowledged
        yield "confirm_leadership"
        supporters = [peer for peer in Node if self.servers[peer].term <= term]
        if self.servers[node].term != term or len(supporters) < 2:
            return  # the client is redirected
        yield "reply"
        server = self.servers[node]
        if server.term != term:
            return
        require(self.can_serve_reads(server))
        self.stale_read = server.value() < oldest_allowed

    @invariant
    def reads_are_fresh(self) -> bool:
        return not self.stale_read

    @invariant
    def one_leader_per_term(self) -> bool:
        terms = [server.term for server in self.servers.values() if server.role is Role.LEADER]
        return len(terms) == len(set(terms))

    @invariant
    def committed_entries_agree(self) -> bool:
        for first in self.servers.values():
            for second in self.servers.values():
                common = min(first.commit_index, second.commit_index)
                if first.log[:common] != second.log[:common]:
                    return False
        return True


class NoEntryAfterElection(RedisRaft):
    """The reported bug. It should violate reads_are_fresh."""

    def on_elected(self, server: Server) -> None:
        pass

    def can_serve_reads(self, server: Server) -> bool:
        return True
