"""A `Final` field is no constant: it may change while a loop over it waits."""

from typing import Final

from modelcheck import Spec, Steps, action, final, invariant, process, require

LIMIT = 5


class Publisher(Spec):
    subscribers: Final[list[str]]
    notified: set[str]
    misses: int = 0

    def __init__(self):
        self.subscribers = ["a", "b", "c"]
        self.notified = set()

    @action
    def heartbeat(self, ok: bool):
        require(self.misses < LIMIT)
        self.misses = 0 if ok else self.misses + 1

    @action
    def evict(self):
        require(self.misses == LIMIT and "a" in self.subscribers)
        self.subscribers.remove("a")

    @process
    def publish(self) -> Steps:
        for name in self.subscribers:
            yield "send"
            self.notified.add(name)

    @invariant
    def nobody_is_skipped(self):
        return not self.publish.at("done") or self.notified >= set(self.subscribers)

    @final
    def anywhere(self):
        return True
