"""Best-effort broadcast: Basic Broadcast (algorithm 3.1)."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.components.broadcast.interface import Broadcast, M, P
from modelcheck.components.broadcast.links import CrashStopLinks
from modelcheck.lang import Elements, fail, require


class BestEffortBroadcast(Broadcast[P, M]):
    """Sends a message to every process; if the sender crashes, some may never deliver it.

    Tolerates any number of crashes.

    This is algorithm 3.1.
    """

    sent: dict[P, set[M]]
    links: CrashStopLinks[P, M]

    def __init__(self, processes: Elements[P], deliver: Callable[[P, P, M], None]) -> None:
        """Start with no messages; `deliver(p, sender, m)`: `p` delivers `m`."""
        self.processes = processes
        self.deliver = deliver
        self.sent = {p: set() for p in processes}
        self.links = CrashStopLinks(processes, deliver)

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast a message that the sender has not broadcast before."""
        require(self.is_up(sender))
        # The links and the layers above identify a message by its sender and its value.
        if message in self.sent[sender]:
            fail("a process broadcasts the same message twice: add a sequence number to it")
        self.sent[sender].add(message)
        self.links.send_to_all(sender, message)

    def crash(self, process: P) -> None:
        """Stop a process, and lose any subset of its messages in transit."""
        self.links.crash(process)

    def is_up(self, process: P) -> bool:
        """Return whether a process has not crashed."""
        return process not in self.links.crashed

    def is_quiet(self) -> bool:
        """Return whether no message is in transit."""
        return self.links.is_empty()
