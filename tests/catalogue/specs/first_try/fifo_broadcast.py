"""FIFO broadcast over a reordering network, with sequence numbers and a hold-back buffer."""

from collections import defaultdict
from typing import NamedTuple

from modelcheck import Spec, action, final, init, invariant, require

N = 2
MAX_SENDS = 2


class Packet(NamedTuple):
    src: int
    dst: int
    seq: int


class FifoBroadcast(Spec):
    sent: list[int]
    network: set[Packet]
    held: list[set[Packet]]
    delivered: list[list[tuple[int, int]]]

    @init
    def start(self) -> None:
        self.sent = [0] * N
        self.network = set()
        self.held = [set() for _ in range(N)]
        self.delivered = [[] for _ in range(N)]

    def expected(self, dst: int, src: int) -> int:
        return sum(1 for s, _ in self.delivered[dst] if s == src)

    @action
    def broadcast(self, src: int) -> None:
        require(src in range(N))
        require(self.sent[src] < MAX_SENDS)
        self.network |= {Packet(src, dst, self.sent[src]) for dst in range(N)}
        self.sent[src] += 1

    @action
    def receive(self, p: Packet) -> None:
        require(p in self.network)
        self.network.remove(p)
        buffer = self.held[p.dst]
        buffer.add(p)
        while (ready := p._replace(seq=self.expected(p.dst, p.src))) in buffer:
            buffer.remove(ready)
            self.delivered[p.dst].append((ready.src, ready.seq))

    @invariant
    def fifo(self) -> bool:
        for log in self.delivered:
            by_sender = defaultdict(list)
            for src, seq in log:
                by_sender[src].append(seq)
            if any(seqs != list(range(len(seqs))) for seqs in by_sender.values()):
                return False
        return True

    @final
    def all_delivered(self) -> bool:
        return all(len(log) == N * MAX_SENDS for log in self.delivered)
