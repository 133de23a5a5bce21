"""Point-to-point links between processes.

The acting process comes first: `send(p, q, m)` sends from `p` to `q`, and the callback
`deliver(p, q, m)` delivers to `p` from `q`. A process may send to itself, except over `PeerLinks`.

**Only `FifoLinks` keeps equal messages apart.** The other links hold a set, so a message that is
sent twice before it arrives is delivered once. If a second copy matters, number the messages.

Source: C. Cachin, R. Guerraoui and L. Rodrigues, "Introduction to Reliable and Secure Distributed
Programming", Springer 2011, sections 2.4 and 3.9.
"""

from __future__ import annotations

from collections.abc import Callable
from collections.abc import Set as AbstractSet
from typing import Generic, TypeVar

from modelcheck.lang import Component, Elements, action, fail, oneof, require, subsets

P = TypeVar("P")
M = TypeVar("M")


class PerfectLinks(Component, Generic[P, M]):
    """Links that deliver in any order, and never lose, duplicate or invent a message.

    `net[p][q]` is the set of messages in transit from `p` to `q`.
    """

    processes: Elements[P]
    deliver: Callable[[P, P, M], None]
    net: dict[P, dict[P, set[M]]]

    def __init__(self, processes: Elements[P], deliver: Callable[[P, P, M], None]) -> None:
        """Start with no message in transit. `deliver(p, q, m)` hands `m` from `q` to `p`."""
        self.processes = processes
        self.deliver = deliver
        self.net = {p: {q: set() for q in processes} for p in processes}

    def send(self, source: P, target: P, message: M) -> None:
        """Send a message from one process to another, or to itself."""
        self.net[source][target].add(message)

    def send_to_all(self, source: P, message: M) -> None:
        """Send a message to every process, the sender included."""
        self.net[source] = {q: self.net[source][q] | {message} for q in self.processes}

    def multicast(self, source: P, targets: AbstractSet[P], message: M) -> None:
        """Send a message to some of the processes."""
        self.net[source] = {
            q: self.net[source][q] | ({message} if q in targets else set()) for q in self.processes
        }

    def lose_some(self, source: P) -> None:
        """Lose any subset of what `source` has in transit, as when it crashes while sending."""
        self.net[source] = {
            q: self.net[source][q] - oneof(subsets(self.net[source][q])) for q in self.processes
        }

    def is_idle(self, target: P) -> bool:
        """Return whether no message is in transit to `target`."""
        return all(len(self.net[p][target]) == 0 for p in self.processes)

    def pending(self) -> set[P]:
        """Return the processes to which some message is in transit."""
        return {q for q in self.processes if any(len(self.net[p][q]) > 0 for p in self.processes)}

    @action(fair="weak")
    def receive(self, target: P, source: P, message: M) -> None:
        """A message arrives."""
        require(message in self.net[source][target])
        self.net[source][target].discard(message)
        self.deliver(target, source, message)


class PeerLinks(PerfectLinks[P, M]):
    """`PerfectLinks` between distinct processes. Sending to oneself is an error."""

    def send(self, source: P, target: P, message: M) -> None:
        """Send a message from one process to another."""
        if source == target:
            fail("a process sends to itself")
        super().send(source, target, message)

    def multicast(self, source: P, targets: AbstractSet[P], message: M) -> None:
        """Send a message to some of the other processes."""
        if source in targets:
            fail("a process sends to itself")
        super().multicast(source, targets, message)

    def send_to_all(self, source: P, message: M) -> None:
        """Send a message to every other process."""
        super().multicast(source, {q for q in self.processes if q != source}, message)


class FairLossLinks(Component, Generic[P, M]):
    """Links that may lose any message, but deliver one that is sent again and again.

    `net[p][q]` is the set of messages in transit from `p` to `q`.
    """

    processes: Elements[P]
    deliver: Callable[[P, P, M], None]
    net: dict[P, dict[P, set[M]]]

    def __init__(self, processes: Elements[P], deliver: Callable[[P, P, M], None]) -> None:
        """Start with no message in transit. `deliver(p, q, m)` hands `m` from `q` to `p`."""
        self.processes = processes
        self.deliver = deliver
        self.net = {p: {q: set() for q in processes} for p in processes}

    def send(self, source: P, target: P, message: M) -> None:
        """Send a message from one process to another, or to itself."""
        self.net[source][target].add(message)

    def carries(self, source: P, target: P, message: M) -> bool:
        """Return whether `message` is in transit from `source` to `target`."""
        return message in self.net[source][target]

    @action(fair="strong")
    def receive(self, target: P, source: P, message: M) -> None:
        """A message arrives."""
        require(message in self.net[source][target])
        self.net[source][target].discard(message)
        self.deliver(target, source, message)

    @action(fault=True)
    def lose(self, source: P, target: P, message: M) -> None:
        """A message is lost."""
        require(message in self.net[source][target])
        self.net[source][target].discard(message)


class FifoLinks(Component, Generic[P, M]):
    """Links that lose nothing, and deliver in the order of sending.

    `queues[p][q]` is the list of messages in transit from `p` to `q`. To bound it, redeclare it in
    a subclass: `queues: dict[Process, dict[Process, Annotated[list[Message], MaxLen(2)]]]`.
    """

    processes: Elements[P]
    deliver: Callable[[P, P, M], None]
    queues: dict[P, dict[P, list[M]]]

    def __init__(self, processes: Elements[P], deliver: Callable[[P, P, M], None]) -> None:
        """Start with no message in transit. `deliver(p, q, m)` hands `m` from `q` to `p`."""
        self.processes = processes
        self.deliver = deliver
        self.queues = {p: {q: [] for q in processes} for p in processes}

    def send(self, source: P, target: P, message: M) -> None:
        """Send a message from one process to another, or to itself."""
        self.queues[source][target].append(message)

    def is_idle(self, target: P) -> bool:
        """Return whether no message is in transit to `target`."""
        return all(len(self.queues[p][target]) == 0 for p in self.processes)

    @action(fair="weak")
    def receive(self, target: P, source: P) -> None:
        """The message that was sent first arrives."""
        require(len(self.queues[source][target]) > 0)
        message = self.queues[source][target].pop(0)
        self.deliver(target, source, message)
