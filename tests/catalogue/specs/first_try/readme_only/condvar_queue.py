"""Bounded buffer with one condition variable and notify() instead of notify_all()."""
from typing import List, Set

from modelcheck import Spec, action, invariant, oneof, require

PRODUCERS = {"p1", "p2", "p3"}
CONSUMERS = {"c1", "c2"}
CAPACITY = 2


class BlockingQueue(Spec):
    buffer: List[str] = []
    waiting: Set[str] = set()

    @property
    def full(self) -> bool:
        return len(self.buffer) >= CAPACITY

    def notify(self) -> None:
        if self.waiting:
            self.waiting.remove(oneof(self.waiting))

    @action(by="thread")
    def put(self, thread: str) -> None:
        require(thread in PRODUCERS - self.waiting)
        if self.full:
            self.waiting.add(thread)
        else:
            self.buffer += [thread]
            self.notify()

    @action(by="thread")
    def take(self, thread: str) -> None:
        require(thread in CONSUMERS - self.waiting)
        if not self.buffer:
            self.waiting.add(thread)
        else:
            self.buffer = self.buffer[1:]
            self.notify()

    @invariant
    def bounded(self) -> bool:
        return 0 <= len(self.buffer) <= CAPACITY
