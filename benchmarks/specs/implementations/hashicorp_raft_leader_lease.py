"""The leader lease of hashicorp/raft, with three voters and a non-voter (hashicorp/raft#308).

A leader steps down unless it has contacted a quorum within the lease timeout. The check counts
non-voters, so a leader that reaches only a non-voter keeps its lease while the voters elect
another. The fix counts only voters.

RPCs are synchronous, clocks advance together, and the log is omitted.
"""

import enum
from typing import Dict, NamedTuple, Optional, Set, Union

from modelcheck import Spec, action, invariant, require

LEASE_TIMEOUT = 2
HEARTBEAT_TIMEOUT = 3
MAX_TERM = 2


class Suffrage(enum.Enum):
    VOTER = "voter"
    NONVOTER = "nonvoter"


class State(enum.IntEnum):
    FOLLOWER = 0
    CANDIDATE = 1
    LEADER = 2


CONFIGURATION = {
    "s1": Suffrage.VOTER,
    "s2": Suffrage.VOTER,
    "s3": Suffrage.VOTER,
    "s4": Suffrage.NONVOTER,
}


class AppendEntriesRequest(NamedTuple):
    term: int
    leader: str


class RequestVoteRequest(NamedTuple):
    term: int
    candidate: str


class Response(NamedTuple):
    term: int
    success: bool


Request = Union[AppendEntriesRequest, RequestVoteRequest]


def has_vote(server_id: str) -> bool:
    return CONFIGURATION[server_id] == Suffrage.VOTER


def quorum_size() -> int:
    return len(list(filter(has_vote, CONFIGURATION))) // 2 + 1


class Server:
    def __init__(self, server_id: str, voters_only: bool) -> None:
        self.id = server_id
        self.voters_only = voters_only
        self.state = State.FOLLOWER
        self.term = 1
        self.voted_for: Optional[str] = None
        self.votes: Set[str] = set()
        self.idle_ticks = 0
        self.contact_age: Dict[str, int] = {}

    @property
    def is_leader(self) -> bool:
        return self.state == State.LEADER

    @property
    def timed_out(self) -> bool:
        return not self.is_leader and self.idle_ticks >= HEARTBEAT_TIMEOUT

    def step_down(self) -> None:
        self.state = State.FOLLOWER
        self.votes = set()
        self.contact_age = {}

    def observe_term(self, term: int) -> None:
        if term > self.term:
            self.term = term
            self.voted_for = None
            self.step_down()

    def become_leader(self) -> None:
        self.state = State.LEADER
        self.votes = set()
        self.idle_ticks = 0
        self.contact_age = {peer: 0 for peer in CONFIGURATION if peer != self.id}

    def elect_self(self) -> None:
        self.observe_term(self.term + 1)
        self.state = State.CANDIDATE
        self.voted_for = self.id
        self.votes = {self.id}

    def process_rpc(self, request: Request) -> Response:
        if request.term < self.term:
            return Response(self.term, False)
        if isinstance(request, AppendEntriesRequest):
            self.observe_term(request.term)
            self.step_down()
        elif isinstance(request, RequestVoteRequest):
            if not self.timed_out:
                return Response(self.term, False)
            self.observe_term(request.term)
            if self.voted_for not in (None, request.candidate):
                return Response(self.term, False)
            self.voted_for = request.candidate
        else:
            raise TypeError(f"unexpected RPC: {request!r}")
        self.idle_ticks = 0
        return Response(self.term, True)

    def heartbeat(self, peer: "Server") -> None:
        response = peer.process_rpc(AppendEntriesRequest(self.term, self.id))
        self.observe_term(response.term)
        if response.success:
            self.contact_age[peer.id] = 0

    def request_vote(self, peer: "Server") -> None:
        term, granted = peer.process_rpc(RequestVoteRequest(self.term, self.id))
        self.observe_term(term)
        if granted:
            self.votes.add(peer.id)
            if len(self.votes) >= quorum_size():
                self.become_leader()

    def tick(self) -> None:
        if not self.is_leader:
            self.idle_ticks = min(self.idle_ticks + 1, HEARTBEAT_TIMEOUT)
            return
        for peer, age in self.contact_age.items():
            self.contact_age[peer] = min(age + 1, LEASE_TIMEOUT)
        self.check_leader_lease()

    def check_leader_lease(self) -> None:
        contacted = 1
        for peer, age in self.contact_age.items():
            if self.voters_only and not has_vote(peer):
                continue
            if age < LEASE_TIMEOUT:
                contacted += 1
        if contacted < quorum_size():
            self.step_down()


def bootstrap(voters_only: bool) -> Dict[str, Server]:
    servers = {server_id: Server(server_id, voters_only) for server_id in CONFIGURATION}
    servers["s1"].become_leader()
    return servers


class LeaderLease(Spec):
    servers: Dict[str, Server] = bootstrap(voters_only=False)

    @action
    def tick(self) -> None:
        for server in self.servers.values():
            server.tick()

    @action
    def heartbeat(self, source: str, target: str) -> None:
        require(source in self.servers and target in self.servers and source != target)
        require(self.servers[source].is_leader)
        self.servers[source].heartbeat(self.servers[target])

    @action
    def start_election(self, server_id: str) -> None:
        require(server_id in self.servers)
        server = self.servers[server_id]
        require(has_vote(server_id) and server.timed_out and server.term < MAX_TERM)
        server.elect_self()

    @action
    def request_vote(self, source: str, target: str) -> None:
        require(source in self.servers and target in self.servers and source != target)
        candidate, voter = self.servers[source], self.servers[target]
        require(candidate.state == State.CANDIDATE and has_vote(target))
        candidate.request_vote(voter)

    @invariant
    def at_most_one_lease_holder(self) -> bool:
        return sum(server.is_leader for server in self.servers.values()) <= 1


class LeaderLeaseFixed(LeaderLease):
    servers: Dict[str, Server] = bootstrap(voters_only=True)
