"""Total-order broadcast by a fixed sequencer, and by agreed priorities (ISIS).

Sources: X. Défago, A. Schiper and P. Urbán, "Total order broadcast and multicast algorithms:
taxonomy and survey", ACM Computing Surveys 36(4), 2004 (the unicast-broadcast variant); K. Birman
and T. Joseph, "Reliable communication in the presence of failures", ACM TOCS 5(1), 1987 (ABCAST).
"""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.components.broadcast.best_effort import BestEffortBroadcast
from modelcheck.components.broadcast.interface import Broadcast, BroadcastFactory, Layer, M, P
from modelcheck.components.broadcast.links import CrashStopLinks
from modelcheck.components.broadcast.ordered import FifoBroadcast
from modelcheck.lang import Elements, fail, require, the


class SequencerBroadcast(Layer[P, M]):
    """Senders pass their messages to one process, which broadcasts them in FIFO order.

    Tolerates crashes of all processes but the sequencer. If that crashes, the order is still total,
    but no further message is ordered. A packet is a sender and its message.

    With `sequencer=LEADER`, where `LEADER: Final = one(Process)`, the other processes stay
    interchangeable.
    """

    sequencer: P
    sent: dict[P, set[M]]
    requests: CrashStopLinks[P, M]
    lower: Broadcast[P, tuple[P, M]]

    def __init__(
        self,
        processes: Elements[P],
        deliver: Callable[[P, P, M], None],
        sequencer: P,
        over: BroadcastFactory = FifoBroadcast,
    ) -> None:
        """Start with no messages; `over` is a FIFO broadcast."""
        self.processes = processes
        self.deliver = deliver
        self.over = over
        self.sequencer = sequencer
        self.sent = {p: set() for p in processes}
        self.requests = CrashStopLinks(processes, self.order)
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Send the sequencer a message that the sender has not broadcast before."""
        require(self.is_up(sender))
        if message in self.sent[sender]:
            fail("a process broadcasts the same message twice: add a sequence number to it")
        self.sent[sender].add(message)
        self.requests.send(sender, self.sequencer, message)

    def order(self, sequencer: P, sender: P, message: M) -> None:
        """Broadcast a request as the next message in the order."""
        self.lower.broadcast(sequencer, (sender, message))

    def receive(self, process: P, _sequencer: P, packet: tuple[P, M]) -> None:
        """Deliver the next message from the sequencer."""
        sender, message = packet
        self.deliver(process, sender, message)

    def crash(self, process: P) -> None:
        """Stop a process, and lose any subset of its messages in transit."""
        self.requests.crash(process)
        self.lower.crash(process)

    def is_quiet(self) -> bool:
        """Return whether no request is in transit, and the layers below are quiescent."""
        return self.requests.is_empty() and self.lower.is_quiet()


class IsisBroadcast(Layer[P, M]):
    """Every process proposes a priority for a message, and its sender announces the largest.

    Tolerates no crash: the order stays total, but deliveries stop. Processes must be ordered, since
    a priority is a number and, to break ties, its proposer. A packet is a message with its agreed
    priority, or with `None` to ask for proposals.
    """

    clock: dict[P, int]
    """The largest number that each process has proposed, or seen in an agreed priority."""
    queue: dict[P, dict[tuple[P, M], tuple[int, P]]]
    """The hold-back queue of each process: a priority for each sender and message."""
    agreed: dict[P, set[tuple[P, M]]]
    """The queued messages whose priority is final."""
    proposed: dict[P, set[tuple[M, int, P]]]
    """The proposals that each sender has collected."""
    proposals: CrashStopLinks[P, tuple[M, int]]
    lower: Broadcast[P, tuple[M, tuple[int, P] | None]]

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
        self.clock = dict.fromkeys(processes, 0)
        self.queue = {p: {} for p in processes}
        self.agreed = {p: set() for p in processes}
        self.proposed = {p: set() for p in processes}
        self.proposals = CrashStopLinks(processes, self.collect)
        self.lower = over(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        """Ask for proposals for a message that the sender has not broadcast before."""
        self.lower.broadcast(sender, (message, None))

    def receive(self, process: P, sender: P, packet: tuple[M, tuple[int, P] | None]) -> None:
        """Propose a priority for a new message, or record its agreed priority."""
        message, priority = packet
        if priority is None:
            self.clock[process] += 1
            self.queue[process][sender, message] = (self.clock[process], process)
            self.proposals.send(process, sender, (message, self.clock[process]))
        else:
            self.clock[process] = max(self.clock[process], priority[0])
            self.queue[process][sender, message] = priority
            self.agreed[process].add((sender, message))
            self.deliver_agreed(process)

    def collect(self, sender: P, proposer: P, proposal: tuple[M, int]) -> None:
        """Record a proposal, and announce the largest once all processes have proposed."""
        message, number = proposal
        self.proposed[sender].add((message, number, proposer))
        received = {each for each in self.proposed[sender] if each[0] == message}
        if len(received) == len(self.processes):
            self.proposed[sender] -= received
            self.lower.broadcast(sender, (message, max((n, p) for _, n, p in received)))

    def deliver_agreed(self, process: P) -> None:
        """Deliver the head of the queue while its priority is final."""
        for _ in range(len(self.agreed[process])):
            if not any(self.is_head(process, each) for each in self.agreed[process]):
                break
            head = the(each for each in self.agreed[process] if self.is_head(process, each))
            self.agreed[process].remove(head)
            del self.queue[process][head]
            self.deliver(process, head[0], head[1])

    def is_head(self, process: P, entry: tuple[P, M]) -> bool:
        """Return whether a queued message has the least priority."""
        return self.queue[process][entry] == min(self.queue[process].values())

    def crash(self, process: P) -> None:
        """Stop a process, and lose any subset of its messages in transit."""
        self.proposals.crash(process)
        self.lower.crash(process)

    def is_quiet(self) -> bool:
        """Return whether no proposal is in transit, and the layers below are quiescent."""
        return self.proposals.is_empty() and self.lower.is_quiet()
