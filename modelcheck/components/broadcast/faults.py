"""Crash faults among processes of any type."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.components.faults import CrashFaults, P
from modelcheck.lang import Elements


class CrashStopFaults(CrashFaults[P]):
    """`CrashFaults` that is given its processes, so that they may be integers or strings.

    For a sort, either class works.
    """

    processes: Elements[P]

    def __init__(self, processes: Elements[P], most: int, stop: Callable[[P], None]) -> None:
        """Let up to `most` processes crash; `stop(p)`: `p` has just crashed."""
        self.processes = processes
        self.most = most
        self.stop = stop
        self.crashed = set()
