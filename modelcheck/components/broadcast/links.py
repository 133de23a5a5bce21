"""Perfect point-to-point links between crash-stop processes (module 2.3)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Generic, TypeVar

from modelcheck.lang import Component, Elements, action, oneof, require, subsets

P = TypeVar("P")
M = TypeVar("M")


class CrashStopLinks(Component, Generic[P, M]):
    """Links that reorder messages, and lose only those from or to a crashed process.

    Unlike `PerfectLinks`, they discard the messages to a crashed process, which would only
    multiply the states.
    """

    processes: Elements[P]
    deliver: Callable[[P, P, M], None]
    net: dict[P, dict[P, set[M]]]
    crashed: set[P]

    def __init__(self, processes: Elements[P], deliver: Callable[[P, P, M], None]) -> None:
        """Start with no message in transit; `deliver(p, q, m)`: `p` receives `m` from `q`."""
        self.processes = processes
        self.deliver = deliver
        self.net = {p: {q: set() for q in processes} for p in processes}
        self.crashed = set()

    def send(self, source: P, target: P, message: M) -> None:
        """Send a message that is not already in transit; disabled if the source has crashed."""
        require(source not in self.crashed)
        if target not in self.crashed:
            self.net[source][target].add(message)

    def send_to_all(self, source: P, message: M) -> None:
        """Send a message to every process, including the source."""
        require(source not in self.crashed)
        for target in self.processes:
            if target not in self.crashed:
                self.net[source][target].add(message)

    def crash(self, process: P) -> None:
        """Stop a process, and lose any subset of its messages in transit."""
        self.crashed.add(process)
        for source in self.processes:
            self.net[source][process] = set()
        self.net[process] = {q: set(oneof(subsets(self.net[process][q]))) for q in self.processes}

    def is_empty(self) -> bool:
        """Return whether no message is in transit."""
        return all(len(self.net[p][q]) == 0 for p in self.processes for q in self.processes)

    @action(fair="weak")
    def receive(self, target: P, source: P, message: M) -> None:
        """A message arrives."""
        require(message in self.net[source][target])
        self.net[source][target].discard(message)
        self.deliver(target, source, message)
