"""Single-decree Paxos. Each proposer has one ballot, and that of the first skips phase 1.

Source: L. Lamport, "Paxos Made Simple", 2001.

Assumptions: messages are delayed and reordered, but not lost or duplicated; nobody crashes.
"""

from enum import Enum
from typing import NamedTuple

from modelcheck import Spec, action, cover, final, invariant, oneof, require

ACCEPTORS = 3
BALLOTS = 3
VALUES = 2


class Kind(Enum):
    PREPARE = 1
    PROMISE = 2
    ACCEPT = 3
    ACCEPTED = 4


class Phase(Enum):
    IDLE = 1
    PREPARING = 2
    ACCEPTING = 3
    DECIDED = 4


class Vote(NamedTuple):
    ballot: int
    value: int


NO_VOTE = Vote(0, 0)


class Message(NamedTuple):
    kind: Kind
    ballot: int
    acceptor: int
    vote: Vote


class Paxos(Spec):
    promised: dict[int, int] = {a: 0 for a in range(ACCEPTORS)}
    voted: dict[int, Vote] = {a: NO_VOTE for a in range(ACCEPTORS)}
    phase: dict[int, Phase] = {b: Phase.IDLE for b in range(1, BALLOTS + 1)}
    replies: dict[int, int] = {b: 0 for b in range(1, BALLOTS + 1)}
    best: dict[int, Vote] = {b: NO_VOTE for b in range(1, BALLOTS + 1)}
    decided: set[int] = set()
    network: set[Message] = set()

    @action
    def propose(self, ballot: int) -> None:
        require(ballot in range(1, BALLOTS + 1) and self.phase[ballot] == Phase.IDLE)
        if ballot == 1:  # Nobody can have voted in a lower ballot.
            self.ask_to_accept(Vote(ballot, oneof(range(VALUES))))
        else:
            self.phase[ballot] = Phase.PREPARING
            self.network |= {Message(Kind.PREPARE, ballot, a, NO_VOTE) for a in range(ACCEPTORS)}

    def ask_to_accept(self, vote: Vote) -> None:
        self.phase[vote.ballot] = Phase.ACCEPTING
        self.network |= {Message(Kind.ACCEPT, vote.ballot, a, vote) for a in range(ACCEPTORS)}

    @action
    def deliver(self, m: Message) -> None:
        require(m in self.network)
        self.network.remove(m)
        if m.kind == Kind.PREPARE:
            self.on_prepare(m.acceptor, m.ballot)
        elif m.kind == Kind.PROMISE:
            self.on_promise(m.ballot, m.vote)
        elif m.kind == Kind.ACCEPT:
            self.on_accept(m.acceptor, m.vote)
        else:
            self.on_accepted(m.vote)

    def on_prepare(self, acceptor: int, ballot: int) -> None:
        if ballot > self.promised[acceptor]:
            self.promised[acceptor] = ballot
            self.network.add(Message(Kind.PROMISE, ballot, acceptor, self.voted[acceptor]))

    def on_promise(self, ballot: int, vote: Vote) -> None:
        if self.phase[ballot] != Phase.PREPARING:
            return
        self.replies[ballot] += 1
        if vote.ballot > self.best[ballot].ballot:
            self.best[ballot] = vote
        if 2 * self.replies[ballot] > ACCEPTORS:
            best = self.best[ballot]
            value = oneof(range(VALUES)) if best == NO_VOTE else best.value
            self.replies[ballot] = 0
            self.best[ballot] = NO_VOTE
            self.ask_to_accept(Vote(ballot, value))

    def on_accept(self, acceptor: int, vote: Vote) -> None:
        if vote.ballot >= self.promised[acceptor]:
            self.promised[acceptor] = vote.ballot
            self.voted[acceptor] = vote
            self.network.add(Message(Kind.ACCEPTED, vote.ballot, acceptor, vote))

    def on_accepted(self, vote: Vote) -> None:
        if self.phase[vote.ballot] != Phase.ACCEPTING:
            return
        self.replies[vote.ballot] += 1
        if 2 * self.replies[vote.ballot] > ACCEPTORS:
            self.phase[vote.ballot] = Phase.DECIDED
            self.decided.add(vote.value)

    @final
    def is_quiet(self) -> bool:
        return not self.network

    @invariant
    def agreement(self) -> bool:
        return len(self.decided) <= 1

    @cover
    def all_decide(self) -> bool:
        return all(phase == Phase.DECIDED for phase in self.phase.values())
