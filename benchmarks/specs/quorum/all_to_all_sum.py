"""Every node sends its number to every other, and adds up what it receives.

Each delivery changes its receiver, so no message is ever dead.
"""

from typing import NamedTuple

from modelcheck import Spec, action, final, invariant, require

NODES = 5


class Message(NamedTuple):
    source: int
    target: int


class Sum(Spec):
    started: set[int] = set()
    heard: dict[int, set[int]] = {n: {n} for n in range(NODES)}
    total: dict[int, int] = {n: n for n in range(NODES)}
    network: set[Message] = set()

    @action
    def start(self, node: int) -> None:
        require(node in range(NODES) and node not in self.started)
        self.started.add(node)
        self.network |= {Message(node, other) for other in range(NODES) if other != node}

    @action
    def deliver(self, m: Message) -> None:
        require(m in self.network)
        self.network.remove(m)
        self.heard[m.target].add(m.source)
        self.total[m.target] += m.source

    @final
    def is_quiet(self) -> bool:
        return not self.network

    @invariant
    def totals_are_right(self) -> bool:
        return all(self.total[n] == sum(self.heard[n]) for n in range(NODES))
