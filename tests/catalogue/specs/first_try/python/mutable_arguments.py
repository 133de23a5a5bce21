"""Unannotated fields that change through aliases, and parameters whose values are mutable."""

import heapq

from modelcheck import Spec, action, require


class MutableArguments(Spec):
    messages = [{"to": 1, "text": "x"}]
    pairs = [(1, [2]), None, (3,)]
    heap = [(0, 1)]
    seen = []
    is_up = True

    @action
    def receive(self, message):
        require(self.is_up)
        require(message in self.messages)
        self.messages.remove(message)

    @action
    def unpair(self, a, b):
        require((a, b) in self.pairs)
        self.pairs.remove((a, b))

    @action
    def choose(self, n):
        require(self.heap)
        require(n in range(2))
        top = heapq.heappop(self.heap)
        require(n in top)
        seen = self.seen
        seen.append(n)
