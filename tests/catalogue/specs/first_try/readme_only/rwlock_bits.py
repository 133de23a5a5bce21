from enum import IntEnum

from modelcheck import Spec, action, invariant, require

THREADS = 4
WRITER = 1 << 7
READERS = WRITER - 1


class PC(IntEnum):
    IDLE = 0
    READING = 1
    UPGRADING = 2
    WRITING = 3


class UpgradableLock(Spec):
    """One word: a bit per reader and a writer bit. Upgraders can wait for each other."""

    word: int = 0
    pc: tuple[PC, ...] = (PC.IDLE,) * THREADS

    def goto(self, t: int, where: PC) -> None:
        self.pc = self.pc[:t] + (where,) + self.pc[t + 1:]

    @action(by="t")
    def read_lock(self, t: int):
        require(t in range(THREADS) and self.pc[t] == PC.IDLE)
        require(not self.word & WRITER)
        self.word |= 1 << t
        self.goto(t, PC.READING)

    @action(by="t")
    def want_upgrade(self, t: int):
        require(t in range(THREADS) and self.pc[t] == PC.READING)
        self.goto(t, PC.UPGRADING)

    @action(by="t")
    def upgrade(self, t: int):
        require(t in range(THREADS) and self.pc[t] == PC.UPGRADING)
        require(self.word == 1 << t)
        self.word = WRITER
        self.goto(t, PC.WRITING)

    @action(by="t")
    def unlock(self, t: int):
        require(t in range(THREADS) and self.pc[t] in {PC.READING, PC.WRITING})
        self.word &= ~(WRITER | 1 << t)
        self.goto(t, PC.IDLE)

    @invariant
    def writer_is_alone(self):
        return PC.WRITING not in self.pc or sum(p > PC.IDLE for p in self.pc) == 1

    @invariant
    def reader_count(self):
        return bin(self.word & READERS).count("1") == sum(PC.READING <= p <= PC.UPGRADING for p in self.pc)
