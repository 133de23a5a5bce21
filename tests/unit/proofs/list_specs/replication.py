"""Replication over lists, in several styles and without lemmas."""
# ruff: noqa: RUF012

from typing import NamedTuple

from modelcheck import Spec, Steps, Symmetric, action, final, invariant, one, process, require

MAX = 3


class Node(Symmetric, size=2): ...


class Op(Symmetric, size=2): ...


LEADER = one(Node)


class Journal(Spec):
    journal: list[Op] = []
    seen: dict[Node, list[Op]] = {r: [] for r in Node}

    @action
    def write(self, e: Op) -> None:
        require(e not in self.journal)
        self.journal.append(e)

    @action
    def read(self, r: Node) -> None:
        require(len(self.seen[r]) < len(self.journal))
        self.seen[r].append(self.journal[len(self.seen[r])])

    @final
    def finished(self) -> bool:
        return True

    @invariant
    def same_story(self, r: Node, s: Node) -> bool:
        return len(self.seen[r]) != len(self.seen[s]) or self.seen[r] == self.seen[s]


class Append(NamedTuple):
    pos: int
    op: Op


class Records(Spec):
    log: list[Op] = []
    copies: dict[Node, list[Op]] = {b: [] for b in Node}
    sent: set[Append] = set()
    acked: dict[Node, int] = dict.fromkeys(Node, 0)
    committed: int = 0

    @action
    def submit(self, op: Op) -> None:
        require(op not in self.log)
        self.sent.add(Append(len(self.log), op))
        self.log.append(op)

    @action
    def store(self, b: Node, m: Append) -> None:
        require(m in self.sent and m.pos == len(self.copies[b]))
        self.copies[b].append(m.op)

    @action
    def ack(self, b: Node) -> None:
        self.acked[b] = len(self.copies[b])

    @action
    def commit(self) -> None:
        require(all(n > self.committed for n in self.acked.values()))
        self.committed += 1

    @invariant
    def prefixes(self) -> bool:
        return all(c == self.log[: len(c)] for c in self.copies.values())

    @invariant
    def durable(self, b: Node) -> bool:
        return self.copies[b][: self.committed] == self.log[: self.committed]


class Fifo(Spec):
    log: list[Op] = []
    copy: dict[Node, list[Op]] = {b: [] for b in Node}
    chan: dict[Node, list[Op]] = {b: [] for b in Node}
    acks: dict[Node, list[int]] = {b: [] for b in Node}
    nxt: dict[Node, int] = dict.fromkeys(Node, 0)
    acked: dict[Node, int] = dict.fromkeys(Node, 0)
    commit: int = 0

    @action
    def write(self, op: Op) -> None:
        require(len(self.log) < MAX)
        self.log.append(op)

    @action
    def ship(self, b: Node) -> None:
        require(self.nxt[b] < len(self.log))
        self.chan[b].append(self.log[self.nxt[b]])
        self.nxt[b] += 1

    @action
    def apply(self, b: Node) -> None:
        require(self.chan[b])
        self.copy[b].append(self.chan[b].pop(0))
        self.acks[b].append(len(self.copy[b]))

    @action
    def hear(self, b: Node) -> None:
        require(self.acks[b])
        self.acked[b] = self.acks[b].pop(0)

    @action
    def advance(self) -> None:
        self.commit = min(self.acked.values())

    @invariant
    def durable(self, b: Node) -> bool:
        return all(
            i < len(self.copy[b]) and self.copy[b][i] == self.log[i] for i in range(self.commit)
        )


class Failover(Spec):
    primary: Node = LEADER
    alive: set[Node] = set(Node)
    log: dict[Node, list[Op]] = {n: [] for n in Node}
    inbox: dict[Node, list[Op]] = {n: [] for n in Node}
    committed: list[Op] = []

    @action
    def write(self, op: Op) -> None:
        require(self.primary in self.alive and len(self.log[self.primary]) < MAX)
        self.log[self.primary].append(op)
        self.inbox = {
            n: self.inbox[n] + [op]
            if n != self.primary and n in self.alive
            else list(self.inbox[n])
            for n in Node
        }

    @action
    def apply(self, n: Node) -> None:
        require(n in self.alive and len(self.inbox[n]) > 0)
        self.log[n].append(self.inbox[n].pop(0))

    @action
    def commit(self) -> None:
        k = len(self.committed)
        require(self.primary in self.alive and all(len(self.log[n]) > k for n in self.alive))
        self.committed.append(self.log[self.primary][k])

    @action
    def crash(self, n: Node) -> None:
        require(n in self.alive)
        self.alive.remove(n)

    @action
    def promote(self, n: Node) -> None:
        require(self.primary not in self.alive and n in self.alive)
        require(all(len(self.log[m]) <= len(self.log[n]) for m in self.alive))
        self.primary = n
        self.inbox = {m: self.log[n][len(self.log[m]) :] for m in Node}

    @invariant
    def durable(self, n: Node) -> bool:
        return n not in self.alive or self.log[n][: len(self.committed)] == self.committed


class Follower(Spec):
    log: list[Op] = []
    copy: dict[Node, list[Op]] = {b: [] for b in Node}
    acked: dict[Node, int] = dict.fromkeys(Node, 0)

    @action
    def write(self, op: Op) -> None:
        require(len(self.log) < MAX)
        self.log.append(op)

    def fetch(self, b: Node) -> Steps:
        op = self.log[len(self.copy[b])]
        yield "store"
        self.copy[b].append(op)

    @process(Node)
    def follow(self, b: Node) -> Steps:
        while True:
            yield "poll"
            require(len(self.copy[b]) < len(self.log))
            yield from self.fetch(b)
            n = len(self.copy[b])
            yield "ack"
            self.acked[b] = n

    @invariant
    def durable(self, b: Node) -> bool:
        return self.copy[b][: self.acked[b]] == self.log[: self.acked[b]]


class LateBug(Records):
    """Commits without acknowledgements, but only in logs longer than the sampled ones."""

    @action
    def hurry(self) -> None:
        require(len(self.log) > 9)
        self.committed = len(self.log)
