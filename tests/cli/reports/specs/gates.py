"""Blocking code that `odd_labels.py` inlines."""

from dataclasses import dataclass

from modelcheck import Steps, oneof, require

LIMIT = 1


@dataclass
class Gate:
    inside: int = 0

    def enter(self) -> Steps:
        yield "enter gate"
        size = oneof([1])
        require(self.inside + size <= LIMIT)
        self.inside += size
