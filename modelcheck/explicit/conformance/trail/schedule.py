"""A ready queue of the next events of a log, in which blocked events watch what they read."""

from __future__ import annotations

from collections import defaultdict
from heapq import heappop, heappush
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.explicit.conformance.trail.journal import Journal, Write
    from modelcheck.logs.events import Chains, LogEvent


class Schedule:
    """Offers the chains whose next event is due, by rank.  `cut` counts their past events."""

    def __init__(
        self,
        chains: Chains,
        cut: list[int],
        assumed: Mapping[LogEvent, Sequence[tuple[int, int]]],
    ) -> None:
        """Start at `cut`, which it updates.  `assumed` extends the `after` of some events."""
        self._chains = chains
        self.cut = cut
        self._assumed = assumed
        self._ready: list[tuple[float, int]] = []
        self._waiting: dict[tuple[int, int], list[int]] = {}
        self.blocked: set[int] = set()
        """The chains whose next event is due, but has no step in the current state."""
        self._watchers: defaultdict[object, set[int]] = defaultdict(set)
        self._polling: list[int] = []
        """The blocked chains whose reads are unknown, which any write wakes."""
        for chain in range(len(chains)):
            self._enqueue(chain)

    @property
    def is_complete(self) -> bool:
        """Whether every event is past."""
        return self.cut == [len(each) for each in self._chains]

    def head(self, chain: int) -> LogEvent:
        """Return the next event of a chain."""
        return self._chains[chain][self.cut[chain]]

    def pop(self) -> int | None:
        """Remove and return the ready chain of least rank, to be blocked or advanced."""
        return heappop(self._ready)[1] if self._ready else None

    def due(self) -> list[int]:
        """Return the ready and the blocked chains, by rank."""
        blocked = ((self.head(each).rank, each) for each in self.blocked)
        return [chain for _, chain in sorted((*self._ready, *blocked))]

    def block(self, chain: int, journal: Journal) -> None:
        """Hold a chain back until something that the journal has read changes."""
        self.blocked.add(chain)
        if not journal.has_all_reads:
            self._polling.append(chain)
            return
        for location in journal.reads:
            self._watchers[location].add(chain)
        for container, _ in journal.scans:
            self._watchers[container].add(chain)

    def advance(self, chain: int, writes: Sequence[Write]) -> None:
        """Note that the next event of a chain took a step with these writes."""
        self.cut[chain] += 1
        self.blocked.discard(chain)
        self._enqueue(chain)
        if self._waiting:
            for each in self._waiting.pop((chain, self.cut[chain]), ()):
                self._enqueue(each)
        if not self.blocked:
            self._watchers.clear()
        elif writes:
            woken = self._polling
            self._polling = []
            for node, key, _, _ in writes if self._watchers else ():
                woken += (*self._watchers.pop((node.id, key), ()), *self._watchers.pop(node.id, ()))
            for each in woken:
                if each in self.blocked:
                    self.blocked.remove(each)
                    heappush(self._ready, (self.head(each).rank, each))

    def _enqueue(self, chain: int) -> None:
        events, cut = self._chains[chain], self.cut
        if cut[chain] == len(events):
            return
        event = events[cut[chain]]
        edges = (*event.after, *self._assumed[event]) if event in self._assumed else event.after
        for edge in edges:
            if cut[edge[0]] < edge[1]:
                self._waiting.setdefault(edge, []).append(chain)
                return
        heappush(self._ready, (event.rank, chain))
