"""NATS server (JetStream's Raft groups): one term gets two leaders.

Report: nats-io/nats-server#7698.

Bug: a server forgets its vote when it steps down as leader, and also when it hears of a
leadership transfer to some other server. The term stays the same in both cases, so a delayed
vote request from a rival in that term can get a second vote and win.

Fix: clear the vote only when the term increases.

`VoteClearedOnStepDown` has the bug and `VoteKeptForTerm` has the fix. All logs are equally up to
date, so they are left out.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from enum import Enum

from modelcheck import Spec, Symmetric, action, final, invariant, oneof, require

CLUSTER_SIZE = 3
QUORUM = CLUSTER_SIZE // 2 + 1
MAX_CAMPAIGNS = 2


class Peer(Symmetric, size=CLUSTER_SIZE): ...


class RaftState(Enum):
    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


@dataclass(frozen=True)
class Message:
    sender: Peer
    to: Peer
    term: int


@dataclass(frozen=True)
class VoteRequest(Message):
    pass


@dataclass(frozen=True)
class VoteResponse(Message):
    granted: bool


@dataclass(frozen=True)
class AppendEntry(Message):
    transfer_to: Peer | None = None


@dataclass
class RaftNode:
    id: Peer
    state: RaftState = RaftState.FOLLOWER
    term: int = 0
    vote: Peer | None = None
    votes: set[Peer] = field(default_factory=set)

    def switch_to_follower(self) -> None:
        self.state = RaftState.FOLLOWER
        self.votes.clear()

    def switch_to_candidate(self) -> None:
        self.state = RaftState.CANDIDATE
        self.term += 1
        self.vote = self.id
        self.votes = {self.id}

    def adopt_term(self, term: int) -> None:
        if term > self.term:
            self.term = term
            self.vote = None
            self.switch_to_follower()


class VoteClearedOnStepDown(Spec):
    nodes: dict[Peer, RaftNode] = {peer: RaftNode(peer) for peer in Peer}
    in_flight: set[Message] = set()
    campaigns: int = 0
    elected: set[tuple[int, Peer]] = set()  # history of (term, leader)

    def on_leadership_released(self, node: RaftNode) -> None:
        node.vote = None

    def others(self, node: RaftNode) -> list[Peer]:
        return [peer for peer in Peer if peer != node.id]

    def campaign(self, node: RaftNode) -> None:
        self.campaigns += 1
        node.switch_to_candidate()
        self.in_flight |= {VoteRequest(node.id, peer, node.term) for peer in self.others(node)}

    @action(by="timer")
    def election_timeout(self) -> None:
        node = self.nodes[oneof(Peer)]
        require(node.state is not RaftState.LEADER and self.campaigns < MAX_CAMPAIGNS)
        self.campaign(node)

    @action(by="operator")
    def step_down(self) -> None:
        node = self.nodes[oneof(Peer)]
        require(node.state is RaftState.LEADER)
        preferred = oneof([None, *self.others(node)])
        if preferred is not None:
            for peer in self.others(node):
                self.in_flight.add(AppendEntry(node.id, peer, node.term, transfer_to=preferred))
        node.switch_to_follower()
        self.on_leadership_released(node)

    @action(by="network")
    def deliver(self) -> None:
        require(bool(self.in_flight))
        message = oneof(self.in_flight)
        self.in_flight.discard(message)
        node = self.nodes[message.to]
        node.adopt_term(message.term)
        match message:
            case VoteRequest():
                self.process_vote_request(node, message)
            case VoteResponse(granted=True):
                self.process_vote(node, message)
            case AppendEntry():
                self.process_append_entry(node, message)

    def process_vote_request(self, node: RaftNode, request: VoteRequest) -> None:
        granted = request.term == node.term and node.vote in (None, request.sender)
        if granted:
            node.vote = request.sender
        self.in_flight.add(VoteResponse(node.id, request.sender, node.term, granted))

    def process_vote(self, node: RaftNode, response: VoteResponse) -> None:
        if node.state is not RaftState.CANDIDATE or response.term != node.term:
            return
        node.votes.add(response.sender)
        if len(node.votes) < QUORUM:
            return
        node.state = RaftState.LEADER
        node.votes.clear()
        self.elected.add((node.term, node.id))
        for peer in self.others(node):
            self.in_flight.add(AppendEntry(node.id, peer, node.term))

    def process_append_entry(self, node: RaftNode, entry: AppendEntry) -> None:
        if entry.term < node.term:
            return
        node.switch_to_follower()
        if entry.transfer_to is None:
            return
        if entry.transfer_to != node.id:
            self.on_leadership_released(node)
        elif self.campaigns < MAX_CAMPAIGNS:
            self.campaign(node)

    @invariant
    def one_leader_per_term(self) -> bool:
        terms = [term for term, _ in self.elected]
        return len(terms) == len(set(terms))

    @final
    def quiet(self) -> bool:
        return not self.in_flight


class VoteKeptForTerm(VoteClearedOnStepDown):
    def on_leadership_released(self, node: RaftNode) -> None:
        """Keep the vote: it is valid until the term ends."""
