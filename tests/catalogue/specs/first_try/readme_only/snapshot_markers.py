"""Chandy-Lamport snapshot of two banks that send each other coins."""
from collections import deque
from itertools import permutations

from modelcheck import Spec, action, final, invariant, require

BANKS = "AB"
LINKS = list(permutations(BANKS, 2))
MARKER = "marker"


class Snapshot(Spec):
    coins = {b: 2 for b in BANKS}
    chan = {link: deque() for link in LINKS}
    saved = {}
    recording = set()
    in_transit = 0

    def record(self, b):
        self.saved[b] = self.coins[b]
        for src, dst in LINKS:
            if src == b:
                self.chan[src, dst].append(MARKER)
            elif dst == b:
                self.recording.add((src, dst))

    @action
    def pay(self, src, dst, amount):
        require((src, dst) in LINKS and amount in (1, 2))
        require(self.coins[src] >= amount and len(self.chan[src, dst]) < 2)
        self.coins[src] -= amount
        self.chan[src, dst].append(amount)

    @action
    def start(self):
        require(not self.saved)
        self.record("A")

    @action
    def receive(self, link):
        require(link in LINKS and self.chan[link])
        item = self.chan[link].popleft()
        dst = link[1]
        if item == MARKER:
            if dst not in self.saved:
                self.record(dst)
            self.recording.discard(link)
        else:
            self.coins[dst] += item
            if link in self.recording:
                self.in_transit += item

    @invariant
    def snapshot_is_consistent(self):
        if len(self.saved) < len(BANKS) or self.recording:
            return True
        return sum(self.saved.values()) + self.in_transit == 2 * len(BANKS)
