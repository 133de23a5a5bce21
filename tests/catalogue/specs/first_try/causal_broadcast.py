"""Causal broadcast with vector clocks among three processes."""

from dataclasses import dataclass

from modelcheck import Spec, action, final, init, invariant, require

PROCS = range(3)
MAX_MESSAGES = 3

Clock = tuple[int, ...]


@dataclass(frozen=True)
class Message:
    sender: int
    clock: Clock

    def happened_before(self, other: "Message") -> bool:
        return self != other and all(a <= b for a, b in zip(self.clock, other.clock))


def deliverable(m: Message, local: list[int]) -> bool:
    if m.clock[m.sender] != local[m.sender] + 1:
        return False
    return all(t <= local[k] + 1 for k, t in enumerate(m.clock) if k != m.sender)


class CausalBroadcast(Spec):
    clocks: dict[int, list[int]]
    messages: set[Message]
    log: dict[int, list[Message]]

    @init
    def start(self) -> None:
        self.clocks = {p: [0] * len(PROCS) for p in PROCS}
        self.messages = set()
        self.log = {p: [] for p in PROCS}

    @action
    def broadcast(self, p: int) -> None:
        require(p in PROCS)
        require(len(self.messages) < MAX_MESSAGES)
        self.clocks[p][p] += 1
        m = Message(p, tuple(self.clocks[p]))
        self.messages.add(m)
        self.log[p].append(m)

    @action
    def deliver(self, p: int, m: Message) -> None:
        require(p in PROCS)
        require(m in self.messages)
        require(deliverable(m, self.clocks[p]))
        self.clocks[p][m.sender] += 1
        self.log[p].append(m)

    @invariant
    def causal_order(self) -> bool:
        return not any(
            later.happened_before(earlier)
            for log in self.log.values()
            for i, earlier in enumerate(log)
            for later in log[i + 1 :]
        )

    @final
    def done(self) -> bool:
        return all(len(log) == MAX_MESSAGES for log in self.log.values())
