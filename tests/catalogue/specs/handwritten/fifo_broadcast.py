"""FIFO broadcast with handwritten claims in place of promises: a frozen copy."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Final, NamedTuple, TypeAlias

from annotated_types import Interval, MaxLen

from modelcheck.components import PerfectLinks
from modelcheck.guarantees import BroadcastHistory
from modelcheck.lang import (
    Formula,
    Spec,
    Symmetric,
    action,
    cover,
    each,
    final,
    init,
    invariant,
    leads_to,
    require,
    temporal,
    the,
    variant,
)


class Process(Symmetric, size=3):
    """A process; those that broadcast the same number of messages are interchangeable."""


K: Final = each(Process, (2, 1, 0))
"""The number of messages that each process broadcasts."""

LIMIT: Final[int] = max(K.values())
"""The maximum number of messages from one process."""

TOTAL: Final[int] = sum(K.values())
"""The total number of messages."""

Ordinal: TypeAlias = Annotated[int, Interval(ge=1, le=LIMIT)]

Number: TypeAlias = Annotated[int, Interval(ge=1, le=LIMIT * len(Process))]
"""A sequence number; it exceeds `LIMIT` only in the variant `IncrementPerDestination`."""


class Message(NamedTuple):
    """A message, identified by its source and sequence number."""

    source: Process
    ordinal: Ordinal


class Packet(NamedTuple):
    """A message on the wire; the protocol reads only its sequence number."""

    ordinal: Ordinal
    number: Number


def is_ascending(numbers: Sequence[int]) -> bool:
    """Whether the numbers are strictly increasing; gaps are allowed."""
    return all(numbers[i] < numbers[i + 1] for i in range(len(numbers) - 1))


def has_no_gap(numbers: Sequence[int]) -> bool:
    """Whether the numbers are 1, 2, ..., n for some n."""
    return all(numbers[i] == i + 1 for i in range(len(numbers)))


class FifoBroadcast(Spec):
    """No message is delivered before an earlier one of the same source."""

    broadcasts: dict[Process, Annotated[int, Interval(ge=0, le=LIMIT)]]
    buffer: dict[Process, dict[Process, set[Packet]]]
    """The out-of-order packets at each process, by source."""
    log: dict[Process, Annotated[list[Message], MaxLen(TOTAL)]]
    links: PerfectLinks[Process, Packet]
    # A default, so that a subclass can replace it and still call `start`.
    history: BroadcastHistory[Process, Message] = BroadcastHistory(Process)

    @init
    def start(self) -> None:
        """No message has been broadcast."""
        self.broadcasts = {p: 0 for p in Process}
        self.buffer = {p: {q: set() for q in Process} for p in Process}
        self.log = {p: [] for p in Process}
        self.links = PerfectLinks(Process, deliver=self.receive)

    @action
    def broadcast(self, p: Process) -> None:
        """A process broadcasts its next message."""
        require(self.broadcasts[p] < K[p])
        self.broadcasts[p] += 1
        self.history.broadcast(p, Message(p, self.broadcasts[p]))
        self.send_to_all(p, self.broadcasts[p])

    def send_to_all(self, p: Process, ordinal: int) -> None:
        """Send a message to every process, including `p`, with a single sequence number."""
        self.links.send_to_all(p, Packet(ordinal, number=ordinal))

    def receive(self, p: Process, source: Process, packet: Packet) -> None:
        """Buffer the packet, then deliver buffered packets while one is next in sequence."""
        self.buffer[p][source].add(packet)
        for _ in range(LIMIT):
            waiting = self.buffer[p][source]
            ready = the((kept for kept in waiting if self.is_next(p, source, kept)), default=None)
            if ready is None:
                break
            self.buffer[p][source].remove(ready)
            self.deliver(p, source, ready)

    def deliver(self, p: Process, source: Process, packet: Packet) -> None:
        """Deliver the message to the application."""
        m = Message(source, packet.ordinal)
        self.log[p].append(m)
        self.history.deliver(p, m)

    def is_next(self, p: Process, source: Process, packet: Packet) -> bool:
        """Whether the packet is the next one that `p` expects from `source`."""
        return packet.number == len(self.ordinals(p, source)) + 1

    def ordinals(self, p: Process, source: Process) -> list[int]:
        """Return the sequence numbers from `source` that `p` has delivered, in order."""
        return [m.ordinal for m in self.log[p] if m.source == source]

    @final
    def quiet(self) -> bool:
        """No message is in flight."""
        return len(self.links.pending()) == 0

    @invariant
    def fifo_order(self, p: Process, source: Process) -> bool:
        """Messages from one source are delivered in the order in which they were broadcast.

        This alone is weak: a process that skips messages does not violate it.
        """
        return is_ascending(self.ordinals(p, source))

    @invariant
    def no_gap(self, p: Process, source: Process) -> bool:
        """Strong FIFO: a message is delivered only after all earlier ones from its source."""
        return has_no_gap(self.ordinals(p, source))

    @invariant
    def no_duplication(self, p: Process) -> bool:
        """No process delivers a message twice."""
        return len(set(self.log[p])) == len(self.log[p])

    @invariant
    def no_creation(self, p: Process) -> bool:
        """A message is delivered only if it was broadcast."""
        return all(m.ordinal <= self.broadcasts[m.source] for m in self.log[p])

    @invariant
    def all_delivered_when_quiet(self, p: Process) -> bool:
        """At quiescence, every process has delivered every broadcast message."""
        return not self.quiet() or all(
            len(self.ordinals(p, source)) == self.broadcasts[source] for source in Process
        )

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
        return any(len(self.buffer[p][source]) > 0 for source in Process)

    @cover
    def different_orders(self, p: Process, q: Process) -> bool:
        """Two processes deliver the same messages in different orders: the order is not total."""
        return set(self.log[p]) == set(self.log[q]) and self.log[p] != self.log[q]


@variant(breaks=("fifo_order", "no_gap"))
class WithoutBuffer(FifoBroadcast):
    """Deliver every message on arrival."""

    def receive(self, p: Process, source: Process, packet: Packet) -> None:
        """Deliver immediately."""
        self.deliver(p, source, packet)


@variant(breaks=("no_gap", "all_delivered_when_quiet", "delivery"))
class SkippingGaps(FifoBroadcast):
    """Deliver any message newer than the last one from its source, and discard the rest.

    `fifo_order` holds: ascending sequence numbers do not rule out gaps.
    """

    def receive(self, p: Process, source: Process, packet: Packet) -> None:
        """Deliver a newer message, and discard an older one."""
        if packet.ordinal > max(self.ordinals(p, source), default=0):
            self.deliver(p, source, packet)


@variant(breaks=("all_delivered_when_quiet", "delivery"))
class WithoutRescan(FifoBroadcast):
    """Examine only the arriving packet."""

    def receive(self, p: Process, source: Process, packet: Packet) -> None:
        """Deliver the packet if it is next in sequence; otherwise buffer it forever."""
        if self.is_next(p, source, packet):
            self.deliver(p, source, packet)
        else:
            self.buffer[p][source].add(packet)


@variant(breaks=("all_delivered_when_quiet", "delivery"))
class IncrementPerDestination(FifoBroadcast):
    """Increment the sequence number for every destination.

    The loop visits processes in decreasing order of their message counts. Processes with equal
    counts are symmetric, so a loop cannot order them, and they share a sequence number instead of
    getting one each.
    """

    def send_to_all(self, p: Process, ordinal: int) -> None:
        """Send the message with a different sequence number to each destination."""
        before = (ordinal - 1) * len(Process)
        for q in Process:
            self.links.send(p, q, Packet(ordinal, number=before + self.place(q)))

    def place(self, q: Process) -> int:
        """Return the position of a destination in the loop."""
        return 1 + sum(1 for p in Process if K[p] > K[q])
