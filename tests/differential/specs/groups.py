"""Multicast with set-valued parameters, which range over all subsets of the processes."""

from __future__ import annotations

from enum import Enum
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Spec,
    Symmetric,
    action,
    cover,
    happened,
    init,
    invariant,
    require,
    step_invariant,
)


class Process(Symmetric, size=2):
    """A group member."""


class Topic(Enum):
    """The subject of a message."""

    WAR = "war"
    PEACE = "peace"


class Groups(Spec):
    """Groups of processes are told about topics."""

    heard: dict[Topic, set[Process]]
    told: Annotated[int, Interval(ge=0, le=2)]

    @init
    def start(self) -> None:
        self.heard = {topic: set() for topic in Topic}
        self.told = 0

    @action
    def tell(self, group: frozenset[Process], topics: frozenset[Topic] | None) -> None:
        """A group hears of some topics, or of war by default."""
        require(len(group) > 0 and topics != frozenset() and self.told < 2)
        for topic in Topic:
            if topic == Topic.WAR if topics is None else topic in topics:
                require(self.heard[topic].isdisjoint(group))
                self.heard[topic] |= group
        self.told += 1

    @invariant
    def nobody_hears_without_telling(self, some: frozenset[Process]) -> bool:
        return self.told > 0 or some.isdisjoint(self.heard[Topic.WAR])

    @step_invariant
    def peace_comes_to_few(self, some: frozenset[Process]) -> bool:
        return not happened(self.tell, some) or len(some) < 2 or self.told < 2

    @cover
    def all_know(self) -> bool:
        return all(len(self.heard[topic]) == len(Process) for topic in Topic)
