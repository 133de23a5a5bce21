"""Reliable broadcast: eager, lazy and majority-ack uniform (algorithms 3.3, 3.2 and 3.5).

A packet is the pair of a message's original sender and the message.
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.components.broadcast.best_effort import BestEffortBroadcast
from modelcheck.components.broadcast.interface import Broadcast, BroadcastFactory, Layer, M, P
from modelcheck.lang import Elements, action, require


class EagerReliableBroadcast(Layer[P, M]):
    """Every process relays a message when it first receives it.

    Tolerates any number of crashes.

    This is algorithm 3.3.
    """

    delivered: dict[P, set[tuple[P, M]]]
    lower: Broadcast[P, tuple[P, M]]

    def __init__(
        self,
        processes: Elements[P],
        deliver: Callable[[P, P, M], None],
        over: BroadcastFactory = BestEffortBroadcast,
    ) -> None:
        """Start with no messages; `over` is a best-effort broadcast."""
        self.processes = processes
        self.deliver = deliver
        self.over = over
        self.delivered = {p: set() for p in processes}
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast a message that the sender has not broadcast before."""
        self.lower.broadcast(sender, (sender, message))

    def receive(self, process: P, _relayer: P, packet: tuple[P, M]) -> None:
        """Relay and deliver the first copy of a message."""
        sender, message = packet
        if packet not in self.delivered[process]:
            self.delivered[process].add(packet)
            if process != sender:  # The sender's broadcast serves as its relay.
                self.lower.broadcast(process, packet)
            self.deliver(process, sender, message)


class LazyReliableBroadcast(Layer[P, M]):
    """A process relays a message only once it detects that the sender has crashed.

    Tolerates any number of crashes, given a perfect failure detector. The detector has no state:
    `relay` is enabled by the crash and weakly fair, so detection takes an arbitrary, finite time.

    This is algorithm 3.2.
    """

    delivered: dict[P, set[tuple[P, M]]]
    unrelayed: dict[P, dict[P, set[M]]]
    """What each process has delivered from each other process, and not relayed."""
    lower: Broadcast[P, tuple[P, M]]

    def __init__(
        self,
        processes: Elements[P],
        deliver: Callable[[P, P, M], None],
        over: BroadcastFactory = BestEffortBroadcast,
    ) -> None:
        """Start with no messages; `over` is a best-effort broadcast."""
        self.processes = processes
        self.deliver = deliver
        self.over = over
        self.delivered = {p: set() for p in processes}
        self.unrelayed = {p: {q: set() for q in processes} for p in processes}
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast a message that the sender has not broadcast before."""
        self.lower.broadcast(sender, (sender, message))

    def receive(self, process: P, _relayer: P, packet: tuple[P, M]) -> None:
        """Deliver the first copy of a message, and keep it in case its sender crashes."""
        sender, message = packet
        if packet not in self.delivered[process]:
            self.delivered[process].add(packet)
            self.unrelayed[process][sender].add(message)
            self.deliver(process, sender, message)

    @action(fair="weak")
    def relay(self, process: P, sender: P, message: M) -> None:
        """A process detects that the sender of a message has crashed, and relays the message."""
        require(message in self.unrelayed[process][sender])
        require(self.is_up(process) and not self.is_up(sender))
        self.unrelayed[process][sender].discard(message)
        self.lower.broadcast(process, (sender, message))

    def is_quiet(self) -> bool:
        """Return whether the layers below are quiescent, and no relay is due."""
        return self.lower.is_quiet() and not any(
            self.is_up(p) and not self.is_up(sender) and len(self.unrelayed[p][sender]) > 0
            for p in self.processes
            for sender in self.processes
        )


class UniformReliableBroadcast(Layer[P, M]):
    """A process delivers a message once a majority has relayed it.

    Tolerates crashes of fewer than half of the processes.

    This is algorithm 3.5.
    """

    acks: dict[P, dict[P, set[tuple[P, M]]]]
    """The packets that each process has received from each process."""
    lower: Broadcast[P, tuple[P, M]]

    def __init__(
        self,
        processes: Elements[P],
        deliver: Callable[[P, P, M], None],
        over: BroadcastFactory = BestEffortBroadcast,
    ) -> None:
        """Start with no messages; `over` is a best-effort broadcast."""
        self.processes = processes
        self.deliver = deliver
        self.over = over
        self.acks = {p: {q: set() for q in processes} for p in processes}
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast a message that the sender has not broadcast before."""
        self.lower.broadcast(sender, (sender, message))

    def receive(self, process: P, relayer: P, packet: tuple[P, M]) -> None:
        """Relay the first copy of a message, and deliver the copy that completes a majority."""
        sender, message = packet
        self.acks[process][relayer].add(packet)
        copies = sum(1 for q in self.processes if packet in self.acks[process][q])
        if copies == 1 and process != sender:
            self.lower.broadcast(process, packet)
        if copies == len(self.processes) // 2 + 1:
            self.deliver(process, sender, message)

    def crash(self, process: P) -> None:
        """Stop a process, and discard its acknowledgements, which would only multiply states."""
        self.acks[process] = {q: set() for q in self.processes}
        self.lower.crash(process)
