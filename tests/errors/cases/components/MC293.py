from __future__ import annotations

from typing import Generic, TypeVar

from modelcheck.lang import Component, Elements, Spec, Symmetric, action, final, init, require

P = TypeVar("P")


class Counts(Component, Generic[P]):
    """How many messages each process sent."""

    processes: Elements[P]
    spoken: set[P]

    def __init__(self, processes: Elements[P]) -> None:
        self.processes = processes
        self.spoken = set()

    def note(self, p: P) -> None:
        self.spoken.add(p)

    def has_spoken(self, p: P) -> bool:
        return p in self.spoken

    @final
    def all_spoken(self) -> bool:  # error: MC293
        return len(self.spoken) == len(self.processes)

class Process(Symmetric, size=2):
    """Processes."""


class Chat(Spec):
    """The sender."""

    counts: Counts[Process]

    @init
    def start(self) -> None:
        self.counts = Counts(Process)

    @action
    def say(self, p: Process) -> None:
        require(not self.counts.has_spoken(p))
        self.counts.note(p)
