# go-back-N over a lossy fifo link
from collections import deque

from modelcheck import Spec, action, final, invariant, require

WINDOW = 2
MOD = 3
DATA = "abcd"


class GoBackN(Spec):
    base = 0
    nxt = 0
    wire = deque()
    acks = deque()
    got = []

    @action
    def send(self):
        require(self.nxt < min(self.base + WINDOW, len(DATA)))
        require(len(self.wire) < 2)
        self.wire.append((self.nxt % MOD, DATA[self.nxt]))
        self.nxt += 1

    @action
    def timeout(self):
        require(self.nxt > self.base)
        self.nxt = self.base

    @action
    def lose(self):
        require(self.wire)
        self.wire.popleft()

    @action
    def recv(self):
        require(self.wire and len(self.acks) < 2)
        seq, ch = self.wire.popleft()
        if seq == len(self.got) % MOD:
            self.got.append(ch)
        self.acks.append(len(self.got) % MOD)

    @action
    def recv_ack(self):
        require(self.acks)
        n = self.acks.popleft()
        self.base += (n - self.base) % MOD
        self.nxt = max(self.nxt, self.base)

    @invariant
    def in_order(self):
        return DATA.startswith("".join(self.got))

    @final
    def all_acked(self):
        return self.base == len(DATA)
