from __future__ import annotations

from modelcheck.lang import Ordered, Spec, action, init


class Process(Ordered, size=2):
    """Processes."""


class Gossip(Spec):
    """Processes exchange their sets of known peers."""

    knows: dict[Process, set[Process]]

    @init
    def start(self) -> None:
        self.knows = {p: {p} for p in Process}

    @action
    def tell(self, p: Process, q: Process) -> None:
        before = self.knows[q]
        self.knows |= {p: {p}}
        self.knows[q] |= {p}
        if len(before) == 1:  # error: MC181
            self.knows[p].add(q)
