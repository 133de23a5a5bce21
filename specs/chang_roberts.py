"""Chang and Roberts: processes on a ring elect the one with the largest number.

Whoever wants an election sends its number to the next process.  A process passes on what is larger
than its own number; in place of a smaller one it sends its own, if it has not done so before.  A
number that comes back to its process has passed all others.  That process leads, and tells all.

Source: E. Chang and R. Roberts, "An improved algorithm for decentralized extrema-finding in
circular configurations of processes", CACM 22(5), 1979.

Assumptions: no process stops, and no message is lost; messages may overtake each other.

Modelled: the processes sit on the ring in any order.  The first has the first seat, as turning the
ring changes nothing.
"""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final, NamedTuple, TypeAlias

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    action,
    cover,
    final,
    init,
    invariant,
    leads_to,
    old,
    oneof,
    require,
    step_invariant,
    temporal,
    the,
    variant,
)

N: Final[int] = 3
"""So many processes are on the ring."""

Seat: TypeAlias = Annotated[int, Interval(ge=0, le=N - 1)]


class Process(Ordered, size=N):
    """A process; the later of two has the larger number."""


class Kind(Enum):
    """What a message is about."""

    CANDIDATE = "candidate"
    LEADER = "leader"


class Message(NamedTuple):
    """A process on the ring is told of another one."""

    kind: Kind
    about: Process
    to: Process


class ChangRoberts(Spec):
    """All processes get to know the same leader, who has the largest number."""

    seat: dict[Process, Seat]
    network: set[Message]
    took_part: set[Process]
    leader: dict[Process, Process | None]

    @init
    def start(self) -> None:
        """The processes sit on the ring in some order, and there is no leader."""
        self.seat = {p: oneof(range(N)) for p in Process}
        require(set(self.seat.values()) == set(range(N)) and self.seat[min(Process)] == 0)
        self.network = set()
        self.took_part = set()
        self.leader = {p: None for p in Process}

    @action
    def stand(self, p: Process) -> None:
        """A process wants an election."""
        require(p not in self.took_part)
        self.tell_next(p, Kind.CANDIDATE, p)

    @action(fair="weak")
    def compare(self, p: Process, candidate: Process) -> None:
        """A process compares the number of a candidate with its own."""
        self.receive(Message(Kind.CANDIDATE, candidate, p))
        if candidate == p:
            self.leader[p] = p
            self.tell_next(p, Kind.LEADER, p)
        elif self.passes_on(p, candidate):
            self.tell_next(p, Kind.CANDIDATE, candidate)
        elif p not in self.took_part:
            self.tell_next(p, Kind.CANDIDATE, p)

    @action(fair="weak")
    def learn(self, p: Process, leader: Process) -> None:
        """A process hears who leads, and passes it on, but for the leader."""
        self.receive(Message(Kind.LEADER, leader, p))
        if leader != p:
            self.leader[p] = leader
            self.tell_next(p, Kind.LEADER, leader)

    def passes_on(self, p: Process, candidate: Process) -> bool:
        """Return whether a process passes on the number of a candidate."""
        return candidate > p

    def tell_next(self, p: Process, kind: Kind, about: Process) -> None:
        """Send a message to the next process on the ring."""
        after = the(q for q in Process if self.seat[q] == (self.seat[p] + 1) % N)
        self.network.add(Message(kind, about, after))
        self.took_part.add(p)

    def receive(self, m: Message) -> None:
        """Take a message that has come."""
        require(m in self.network)
        self.network.remove(m)

    @final
    def quiet(self) -> bool:
        """All know the leader, and no message is on its way."""
        return None not in self.leader.values() and len(self.network) == 0

    @invariant
    def largest_leads(self, p: Process) -> bool:
        """Only the process with the largest number is taken for the leader."""
        return self.leader[p] is None or self.leader[p] == max(Process)

    @invariant(lemma=True)
    def one_process_each_seat(self, p: Process, q: Process) -> bool:
        """No two processes share a seat, and the smallest has the first."""
        return (p == q or self.seat[p] != self.seat[q]) and self.seat[min(Process)] == 0

    @invariant(lemma=True)
    def passed_on_by_smaller_ones(self, p: Process, to: Process, q: Process) -> bool:
        """Who is between a candidate and where its number has come has a smaller one."""
        passed = (self.seat[q] - self.seat[p]) % N
        distance = (self.seat[to] - self.seat[p] - 1) % N + 1
        return Message(Kind.CANDIDATE, p, to) not in self.network or passed >= distance or q <= p

    @invariant(lemma=True)
    def only_the_largest_is_told(self, p: Process, to: Process) -> bool:
        """Nobody but the process with the largest number is told to lead."""
        return Message(Kind.LEADER, p, to) not in self.network or p == max(Process)

    @invariant
    def candidates_take_part(self) -> bool:
        """Whose number is on its way has taken part."""
        return all(each.about in self.took_part for each in self.network)

    @step_invariant
    def stands_once(self, p: Process) -> bool:
        """A process that has taken part does not send its own number to the next one."""
        return p not in old(self).took_part or all(
            each.kind != Kind.CANDIDATE
            or each.about != p
            or self.seat[each.to] != (self.seat[p] + 1) % N
            for each in self.network - old(self).network
        )

    @temporal
    def elected(self, p: Process) -> Formula:
        """Once somebody wants an election, every process gets to know a leader."""
        return leads_to(lambda: len(self.took_part) > 0, lambda: self.leader[p] is not None)

    @cover
    def against_the_order(self) -> bool:
        """All know the leader on a ring on which the numbers fall."""
        return self.quiet() and all(
            self.seat[p] > self.seat[q] for p in Process for q in Process if min(Process) < p < q
        )


@variant(breaks="largest_leads")
class PassingOnEverything(ChangRoberts):
    """Processes also forward smaller numbers, so every number returns to its owner."""

    def passes_on(self, p: Process, candidate: Process) -> bool:
        """Forward every number."""
        return True


@variant(breaks=("elected", "deadlock"))
class OnlyOneself(ChangRoberts):
    """A process that has sent its own number passes on no other: none comes back."""

    def passes_on(self, p: Process, candidate: Process) -> bool:
        """Pass on a larger number, unless the process has taken part."""
        return candidate > p and p not in self.took_part


@variant(breaks=("elected", "deadlock"))
class LosingMessages(ChangRoberts):
    """A message may be lost, and nobody sends it again."""

    @action(fault=True)
    def lose(self, m: Message) -> None:
        """A message is lost."""
        require(m in self.network)
        self.network.remove(m)
