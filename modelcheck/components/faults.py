"""Crash faults and Byzantine faults."""

from __future__ import annotations

from collections.abc import Callable
from typing import Generic, TypeVar

from modelcheck.lang import Component, Elements, action, oneof, require, subsets

P = TypeVar("P")
M = TypeVar("M")


class CrashFaults(Component, Generic[P]):
    """Up to `most` processes crash, and stay down. `crashed` is the set of those that have."""

    most: int
    stop: Callable[[P], None]
    crashed: set[P]

    def __init__(self, most: int, stop: Callable[[P], None]) -> None:
        """Start with every process up. `stop(p)` is called in the step in which `p` crashes."""
        self.most = most
        self.stop = stop
        self.crashed = set()

    def is_up(self, process: P) -> bool:
        """Return whether a process has not crashed."""
        return process not in self.crashed

    def has_crashed(self, process: P) -> bool:
        """Return whether a process has crashed."""
        return process in self.crashed

    @action(fault=True)
    def crash(self, process: P) -> None:
        """A process stops."""
        require(process not in self.crashed and len(self.crashed) < self.most)
        self.crashed.add(process)
        self.stop(process)


class ByzantineFaults(Component, Generic[P, M]):
    """Up to `most` processes are `traitors`, which can send any message to any process.

    Every choice of traitors is explored. `M` is the type of what they may send: a sort, an enum or
    a bounded integer.
    """

    processes: Elements[P]
    most: int
    send: Callable[[P, P, M], None]
    traitors: set[P]

    def __init__(self, processes: Elements[P], most: int, send: Callable[[P, P, M], None]) -> None:
        """Choose the traitors. `send(p, q, m)` is called when the traitor `p` sends `m` to `q`."""
        self.processes = processes
        self.most = most
        self.send = send
        self.traitors = set(oneof(subsets(processes, max=most)))

    def is_loyal(self, process: P) -> bool:
        """Return whether a process follows the protocol."""
        return process not in self.traitors

    @action(fault=True)
    def lie(self, traitor: P, target: P, message: M) -> None:
        """A traitor sends what it likes."""
        require(traitor in self.traitors)
        self.send(traitor, target, message)
