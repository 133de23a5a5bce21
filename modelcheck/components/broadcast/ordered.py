"""FIFO broadcast by sequence numbers, causal broadcast by vector clocks (algorithms 3.12, 3.15)."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.components.broadcast.interface import Broadcast, BroadcastFactory, Layer, M, P
from modelcheck.components.broadcast.reliable import EagerReliableBroadcast
from modelcheck.lang import Elements, Map, oneof


class FifoBroadcast(Layer[P, M]):
    """Delivers the messages of each sender in the order in which it broadcast them.

    Tolerates the crashes that the layer below does. A packet is a sequence number and a message.

    This is algorithm 3.12.
    """

    sent: dict[P, int]
    delivered: dict[P, dict[P, int]]
    """How many messages each process has delivered from each sender."""
    pending: dict[P, dict[tuple[P, int], M]]
    """The hold-back queue of each process, by sender and sequence number."""
    lower: Broadcast[P, tuple[int, M]]

    def __init__(
        self,
        processes: Elements[P],
        deliver: Callable[[P, P, M], None],
        over: BroadcastFactory = EagerReliableBroadcast,
    ) -> None:
        """Start with no messages; `over` is a reliable broadcast."""
        self.processes = processes
        self.deliver = deliver
        self.over = over
        self.sent = dict.fromkeys(processes, 0)
        self.delivered = {p: dict.fromkeys(processes, 0) for p in processes}
        self.pending = {p: {} for p in processes}
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast a message with the sender's next sequence number."""
        number = self.sent[sender]
        self.sent[sender] += 1  # first: the layer below may deliver at once, causing a broadcast
        self.lower.broadcast(sender, (number, message))

    def receive(self, process: P, sender: P, packet: tuple[int, M]) -> None:
        """Queue a message, and deliver those of its sender that are next in sequence."""
        number, message = packet
        self.pending[process][sender, number] = message
        for _ in range(len(self.pending[process])):  # unlike `while`, bounded for solvers
            if (sender, self.delivered[process][sender]) not in self.pending[process]:
                break
            message = self.pending[process].pop((sender, self.delivered[process][sender]))
            self.delivered[process][sender] += 1
            self.deliver(process, sender, message)


class CausalBroadcast(Layer[P, M]):
    """Delivers a message after all that its sender had broadcast or delivered before it.

    Tolerates the crashes that the layer below does. A packet is a vector clock and a message.

    This is algorithm 3.15.
    """

    sent: dict[P, int]
    delivered: dict[P, dict[P, int]]
    """How many messages each process has delivered from each sender: its vector clock."""
    pending: dict[P, set[tuple[P, Map[P, int], M]]]
    """The hold-back queue of each process: senders, vector clocks and messages."""
    lower: Broadcast[P, tuple[Map[P, int], M]]

    def __init__(
        self,
        processes: Elements[P],
        deliver: Callable[[P, P, M], None],
        over: BroadcastFactory = EagerReliableBroadcast,
    ) -> None:
        """Start with no messages; `over` is a reliable broadcast."""
        self.processes = processes
        self.deliver = deliver
        self.over = over
        self.sent = dict.fromkeys(processes, 0)
        self.delivered = {p: dict.fromkeys(processes, 0) for p in processes}
        self.pending = {p: set() for p in processes}
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast a message with the number of its causes from each process."""
        clock = Map({**self.delivered[sender], sender: self.sent[sender]})
        self.sent[sender] += 1  # first, as in `FifoBroadcast`
        self.lower.broadcast(sender, (clock, message))

    def receive(self, process: P, sender: P, packet: tuple[Map[P, int], M]) -> None:
        """Queue a message, and deliver, in any order, those whose causes are delivered."""
        clock, message = packet
        self.pending[process].add((sender, clock, message))
        for _ in range(len(self.pending[process])):
            if not any(self.is_ready(process, each[1]) for each in self.pending[process]):
                break
            entry = oneof(each for each in self.pending[process] if self.is_ready(process, each[1]))
            self.pending[process].remove(entry)
            self.delivered[process][entry[0]] += 1
            self.deliver(process, entry[0], entry[2])

    def is_ready(self, process: P, clock: Map[P, int]) -> bool:
        """Return whether a process has delivered all the messages that a vector clock counts."""
        return all(clock[q] <= self.delivered[process][q] for q in self.processes)
