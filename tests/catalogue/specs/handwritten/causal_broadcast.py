"""Causal broadcast with handwritten claims in place of promises: a frozen copy."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import Annotated, Final, NamedTuple, TypeAlias

from annotated_types import Interval, MaxLen

from modelcheck.components import PerfectLinks
from modelcheck.guarantees import BroadcastHistory
from modelcheck.lang import (
    Formula,
    Ghost,
    Ordered,
    Spec,
    action,
    cover,
    each,
    final,
    init,
    invariant,
    leads_to,
    require,
    temporal,
    variant,
)


class Process(Ordered, size=3):
    """A process.  Identifiers break ties between deliverable messages."""


K: Final = each(Process, (1, 1, 1))
"""The number of messages that each process broadcasts."""

LIMIT: Final[int] = max(K.values())
"""The maximum number of messages from one process."""

TOTAL: Final[int] = sum(K.values())
"""The total number of messages."""

Count: TypeAlias = Annotated[int, Interval(ge=0, le=LIMIT)]

Ordinal: TypeAlias = Annotated[int, Interval(ge=1, le=LIMIT)]


class Message(NamedTuple):
    """A message, identified by its source and sequence number."""

    source: Process
    ordinal: Ordinal


def has_no_gap(numbers: Sequence[int]) -> bool:
    """Whether the numbers are 1, 2, ..., n for some n."""
    return all(numbers[i] == i + 1 for i in range(len(numbers)))


def respects(log: Sequence[Message], causes: Mapping[Message, AbstractSet[Message]]) -> bool:
    """Whether every message in the log comes after all of its causes."""
    return all(all(cause in log[:i] for cause in causes[log[i]]) for i in range(len(log)))


def with_causes(
    direct: AbstractSet[Message], causes: Mapping[Message, AbstractSet[Message]]
) -> set[Message]:
    """Return the messages in `direct` and their causal past.

    Requires: `causes` is transitively closed.
    """
    return {m for m in causes if m in direct or any(m in causes[last] for last in direct)}


class CausalBroadcast(Spec):
    """No message is delivered before one that happened before it."""

    broadcasts: dict[Process, Count]
    dependencies: dict[Message, dict[Process, Count]]
    buffer: dict[Process, set[Message]]
    log: dict[Process, Annotated[list[Message], MaxLen(TOTAL)]]
    happened_before: Ghost[dict[Message, frozenset[Message]]]
    links: PerfectLinks[Process, Ordinal]
    """Links carry only the sequence number; the link itself identifies the source."""
    # A default, so that a subclass can replace it and still call `start`.
    history: BroadcastHistory[Process, Message] = BroadcastHistory(Process)

    @init
    def start(self) -> None:
        """No message has been broadcast."""
        self.broadcasts = {p: 0 for p in Process}
        self.dependencies = {}
        self.buffer = {p: set() for p in Process}
        self.log = {p: [] for p in Process}
        self.happened_before = {}
        self.links = PerfectLinks(Process, deliver=self.receive)

    @action
    def broadcast(self, p: Process) -> None:
        """A process broadcasts its next message with its vector clock."""
        require(self.broadcasts[p] < K[p])
        m = Message(p, self.broadcasts[p] + 1)
        self.dependencies[m] = {q: self.dependency(p, q) for q in Process}
        self.links.send_to_all(p, m.ordinal)
        self.happened_before[m] = self.past(p)
        self.broadcasts[p] += 1
        self.history.broadcast(p, m)

    def dependency(self, p: Process, q: Process) -> int:
        """Return entry `q` of the vector clock of the next message of `p`."""
        return self.broadcasts[p] if p == q else self.delivered(p, q)

    def receive(self, p: Process, source: Process, ordinal: int) -> None:
        """Buffer the message, then deliver buffered messages until none is deliverable."""
        self.buffer[p].add(Message(source, ordinal))
        for _ in range(TOTAL):
            ready = {kept for kept in self.buffer[p] if self.can_deliver(p, kept)}
            if len(ready) == 0:
                break
            first = min(ready)
            self.buffer[p].remove(first)
            self.deliver(p, first)

    def deliver(self, p: Process, m: Message) -> None:
        """Deliver `m` to the application; the last delivery discards its vector clock."""
        self.log[p].append(m)
        self.history.deliver(p, m)
        if all(m in self.log[q] for q in Process):
            del self.dependencies[m]

    def can_deliver(self, p: Process, m: Message) -> bool:
        """Whether `p` has delivered all dependencies of `m`."""
        return all(self.dependencies[m][q] <= self.delivered(p, q) for q in Process)

    def delivered(self, p: Process, source: Process) -> int:
        """Return the number of messages from `source` that `p` has delivered."""
        return len(self.ordinals(p, source))

    def ordinals(self, p: Process, source: Process) -> list[int]:
        """Return the sequence numbers from `source` that `p` has delivered, in order."""
        return [m.ordinal for m in self.log[p] if m.source == source]

    def past(self, p: Process) -> frozenset[Message]:
        """Return the causal past of the next message of `p`.

        This is the transitive closure of the messages that `p` has delivered or broadcast.
        """
        direct = {m for m in self.happened_before if m in self.log[p] or m.source == p}
        return frozenset(with_causes(direct, self.happened_before))

    @final
    def quiet(self) -> bool:
        """No message is in flight."""
        return len(self.links.pending()) == 0

    @invariant
    def causal_order(self, p: Process) -> bool:
        """A message is delivered only after all messages that happened before it."""
        return respects(self.log[p], self.happened_before)

    @invariant
    def fifo_order(self, p: Process, source: Process) -> bool:
        """A message is delivered only after all earlier messages from its source."""
        return has_no_gap(self.ordinals(p, source))

    @invariant
    def no_duplication(self, p: Process) -> bool:
        """No process delivers a message twice."""
        return len(set(self.log[p])) == len(self.log[p])

    @invariant
    def all_delivered_when_quiet(self, p: Process, source: Process) -> bool:
        """At quiescence, every process has delivered every broadcast message."""
        return not self.quiet() or self.delivered(p, source) == self.broadcasts[source]

    @temporal
    def delivery(self, p: Process, source: Process, ordinal: Ordinal) -> Formula:
        """Every broadcast message is eventually delivered by every process."""
        return leads_to(
            lambda: ordinal <= self.broadcasts[source],
            lambda: Message(source, ordinal) in self.log[p],
        )

    @cover
    def done(self) -> bool:
        """Every process has delivered every message."""
        return all(len(self.log[p]) == TOTAL for p in Process)

    @cover
    def buffered(self, p: Process) -> bool:
        """A message arrives early and is buffered."""
        return len(self.buffer[p]) > 0

    @cover
    def concurrent_different_order(self, p: Process, q: Process) -> bool:
        """Two processes deliver the same messages in different orders: the order is not total."""
        return set(self.log[p]) == set(self.log[q]) and self.log[p] != self.log[q]

    @cover
    def chain_of_three(self) -> bool:
        """Two messages happened before a third one."""
        return any(len(past) > 1 for past in self.happened_before.values())


@variant(breaks="causal_order")
class WithoutDependencies(CausalBroadcast):
    """Omit delivered messages from the vector clock."""

    def dependency(self, p: Process, q: Process) -> int:
        """Depend on one's own messages only: this is FIFO broadcast."""
        return self.broadcasts[p] if p == q else 0


@variant(breaks=("causal_order", "fifo_order"), parameters={"K": (2, 1, 0)})
class DependingOnOwnDeliveries(CausalBroadcast):
    """The sender's own entry counts its delivered messages instead of its broadcasts."""

    def dependency(self, p: Process, q: Process) -> int:
        """Use the delivery count for every entry."""
        return self.delivered(p, q)


@variant(breaks=("all_delivered_when_quiet", "delivery"))
class DependingOnItself(CausalBroadcast):
    """The vector clock counts the message itself as a dependency."""

    def dependency(self, p: Process, q: Process) -> int:
        """Depend on one message too many."""
        return self.broadcasts[p] + 1 if p == q else self.delivered(p, q)


@variant(breaks="causal_order")
class WithoutBuffer(CausalBroadcast):
    """Deliver every message on arrival."""

    def receive(self, p: Process, source: Process, ordinal: int) -> None:
        """Deliver immediately."""
        self.deliver(p, Message(source, ordinal))
