"""The chat, over causal broadcast with a custom reliable broadcast below it."""

from collections.abc import Callable
from typing import TypeVar

from chat import Chat, User

from modelcheck import Elements, init
from modelcheck.components.broadcast import (
    BestEffortBroadcast,
    Broadcast,
    CausalBroadcast,
    CrashStopFaults,
    Layer,
)

P = TypeVar("P")
M = TypeVar("M")


class OneHop(Layer[P, M]):
    delivered: dict[P, set[tuple[P, M]]]
    lower: Broadcast[P, tuple[P, M]]

    def __init__(self, processes: Elements[P], deliver: Callable[[P, P, M], None]) -> None:
        self.processes = processes
        self.deliver = deliver
        self.delivered = {p: set() for p in processes}
        self.lower = BestEffortBroadcast(processes, self.receive)

    def broadcast(self, sender: P, message: M) -> None:
        self.lower.broadcast(sender, (sender, message))

    def receive(self, p: P, relayer: P, packet: tuple[P, M]) -> None:
        sender, message = packet
        if relayer == sender != p:
            self.lower.broadcast(p, packet)
        if packet not in self.delivered[p]:
            self.delivered[p].add(packet)
            self.deliver(p, sender, message)


class OneHopChat(Chat):
    @init
    def start(self) -> None:
        self.group = CausalBroadcast(User, deliver=self.show, over=OneHop)
        self.faults = CrashStopFaults(User, 1, stop=self.group.crash)
