"""Copycat (Raft in Java): a follower commits an entry that the cluster has replaced.

Report: atomix/copycat#265.

Bug: a follower that accepts an append request raises its commit index to the leader's, limited
only by the length of its own log. A heartbeat has no entries, so it truncates nothing. A deposed
leader that still has an unreplicated entry after the matching prefix then commits that entry.

Fix: limit the commit index to the last position that the request has shown to match, which is
its previous index plus the number of its entries.

`CommitToLogEnd` has the bug and `CommitToMatchedPrefix` has the fix. An election is one step.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from enum import Enum, auto
from itertools import combinations

from modelcheck import Spec, action, final, invariant, oneof, require

SERVERS = ("a", "b", "c")
MAX_TERM = 2
MAX_COMMANDS = 1
MAX_IN_FLIGHT = 2


class Role(Enum):
    FOLLOWER = auto()
    LEADER = auto()


@dataclass(frozen=True)
class Entry:
    term: int
    command: str | None = None  # None marks the entry that opens a term


@dataclass(frozen=True)
class AppendRequest:
    source: str
    target: str
    term: int
    log_index: int
    log_term: int
    entries: tuple[Entry, ...]
    commit_index: int


@dataclass(frozen=True)
class AppendResponse:
    source: str
    target: str
    term: int
    succeeded: bool
    log_index: int


@dataclass
class MemberState:
    next_index: int
    match_index: int = 0


@dataclass
class ServerContext:
    name: str
    role: Role = Role.FOLLOWER
    term: int = 1
    log: list[Entry] = field(default_factory=lambda: [Entry(1)])
    commit_index: int = 1
    members: dict[str, MemberState] = field(default_factory=dict)

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index > 0 else 0

    @property
    def log_position(self) -> tuple[int, int]:
        return self.term_at(len(self.log)), len(self.log)

    def observe_term(self, term: int) -> None:
        if term > self.term:
            self.term = term
            self.role = Role.FOLLOWER
            self.members.clear()

    def become_leader(self) -> None:
        self.role = Role.LEADER
        self.members = {
            name: MemberState(len(self.log) + 1) for name in SERVERS if name != self.name
        }

    def advance_commit_index(self) -> None:
        matched = sorted([len(self.log), *(m.match_index for m in self.members.values())])
        quorum_index = matched[len(SERVERS) // 2]
        if self.term_at(quorum_index) == self.term:
            self.commit_index = max(self.commit_index, quorum_index)


def bootstrap() -> dict[str, ServerContext]:
    servers = {name: ServerContext(name) for name in SERVERS}
    servers["a"].become_leader()
    return servers


class CommitToLogEnd(Spec):
    servers: dict[str, ServerContext] = bootstrap()
    network: set[AppendRequest | AppendResponse] = set()
    commands: int = 0

    def commit_limit(self, server: ServerContext, request: AppendRequest) -> int:
        return len(server.log)

    @action(by="client")
    def submit(self) -> None:
        leader = self.servers[oneof(SERVERS)]
        require(leader.role is Role.LEADER and self.commands < MAX_COMMANDS)
        self.commands += 1
        leader.log.append(Entry(leader.term, f"put-{self.commands}"))

    @action(by="server")
    def elect(self) -> None:
        candidate = self.servers[oneof(SERVERS)]
        voter = self.servers[oneof([name for name in SERVERS if name != candidate.name])]
        term = candidate.term + 1
        require(candidate.role is Role.FOLLOWER and voter.term < term <= MAX_TERM)
        require(candidate.log_position >= voter.log_position)
        voter.observe_term(term)
        candidate.observe_term(term)
        candidate.become_leader()
        candidate.log.append(Entry(term))

    @action(by="server")
    def send_append(self) -> None:
        leader = self.servers[oneof(SERVERS)]
        require(leader.role is Role.LEADER and len(self.network) < MAX_IN_FLIGHT)
        target = oneof(sorted(leader.members))
        previous = leader.members[target].next_index - 1
        is_heartbeat = oneof([True, False])
        self.network.add(
            AppendRequest(
                source=leader.name,
                target=target,
                term=leader.term,
                log_index=previous,
                log_term=leader.term_at(previous),
                entries=() if is_heartbeat else tuple(leader.log[previous:]),
                commit_index=leader.commit_index,
            )
        )

    @action(by="network")
    def deliver(self) -> None:
        require(len(self.network) > 0)
        message = oneof(self.network)
        self.network.remove(message)
        server = self.servers[message.target]
        server.observe_term(message.term)
        if isinstance(message, AppendRequest):
            succeeded, index = self.handle_append(server, message)
            self.network.add(
                AppendResponse(server.name, message.source, server.term, succeeded, index)
            )
        else:
            self.handle_response(server, message)

    @action(by="network")
    def drop(self) -> None:
        require(len(self.network) > 0)
        self.network.remove(oneof(self.network))

    def handle_append(self, server: ServerContext, request: AppendRequest) -> tuple[bool, int]:
        if request.term < server.term or request.log_index > len(server.log):
            return False, len(server.log)
        if server.term_at(request.log_index) != request.log_term:
            return False, request.log_index - 1
        for index, entry in enumerate(request.entries, start=request.log_index + 1):
            if index <= len(server.log) and server.term_at(index) != entry.term:
                del server.log[index - 1 :]
            if index > len(server.log):
                server.log.append(entry)
        limit = self.commit_limit(server, request)
        server.commit_index = max(server.commit_index, min(request.commit_index, limit))
        return True, request.log_index + len(request.entries)

    def handle_response(self, leader: ServerContext, response: AppendResponse) -> None:
        if leader.role is not Role.LEADER or response.term != leader.term:
            return
        member = leader.members[response.source]
        if response.succeeded:
            member.match_index = max(member.match_index, response.log_index)
            member.next_index = member.match_index + 1
            leader.advance_commit_index()
        else:
            member.next_index = max(member.match_index, min(response.log_index, len(leader.log)))
            member.next_index += 1

    @invariant
    def committed_entries_agree(self) -> bool:
        for left, right in combinations(self.servers.values(), 2):
            common = min(left.commit_index, right.commit_index)
            if left.log[:common] != right.log[:common]:
                return False
        return True

    @final
    def all_commands_submitted(self) -> bool:
        return self.commands == MAX_COMMANDS


class CommitToMatchedPrefix(CommitToLogEnd):
    def commit_limit(self, server: ServerContext, request: AppendRequest) -> int:
        return request.log_index + len(request.entries)
