"""Choices and loops that expose the iteration order of sets, maps and subsets."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Map,
    Ordered,
    Spec,
    Symmetric,
    action,
    final,
    init,
    invariant,
    oneof,
    require,
    subsets,
)

MANY: Final[int] = 2**62

Small = Annotated[int, Interval(ge=0, le=2)]


class Rank(Ordered, size=3):
    """A reader."""


class Clerk(Symmetric, size=2):
    """A writer."""


class Seen(NamedTuple):
    """A message, and who has read it."""

    by: frozenset[Rank]
    at: Small


class Subsets(Spec):
    """A choice of a subset of some size, and of one of some subsets."""

    few: set[Small]
    views: set[frozenset[Rank]]
    view: frozenset[Rank]

    @init
    def start(self) -> None:
        self.few = {0, 1, 2}
        self.views = set(subsets(Rank))
        self.view = frozenset()

    @action
    def lose(self) -> None:
        self.few = set(oneof(subsets(self.few, min=1, max=2)))

    @action
    def keep_two(self) -> None:
        require(len(self.few) == 2)
        self.few = set(oneof(subsets(self.few | {0}, size=2)))

    @action
    def look(self) -> None:
        self.view = oneof(self.views)

    @action
    def keep_many(self) -> None:
        """No subset is that large, and the size must not be used to allocate memory."""
        self.few = set(oneof(subsets(self.few, size=MANY)))

    @final
    def quiet(self) -> bool:
        return True

    @invariant
    def neither(self) -> bool:
        return self.few not in ({2}, {0, 1})

    @invariant
    def alone(self) -> bool:
        return self.view != {max(Rank)} and len(self.view) != 2


class Lists(Spec):
    """Subsets of a list are iterated in list order, but chosen from in set order."""

    log: Annotated[list[Small], MaxLen(4)]
    found: Annotated[list[frozenset[Small]], MaxLen(8)]

    @init
    def start(self) -> None:
        self.log = [2, 0, 1, 0]
        self.found = []

    @action
    def find(self) -> None:
        require(self.found == [])
        self.found = list(subsets(self.log))

    @action
    def draw(self) -> None:
        self.log = sorted(oneof(subsets(self.log, size=2)))

    @final
    def quiet(self) -> bool:
        return True

    @invariant
    def sorted_pairs(self) -> bool:
        return self.log not in ([0, 2], [1, 2])

    @invariant
    def none_found(self) -> bool:
        return len(self.found) == 0

    @invariant
    def two_before_one(self) -> bool:
        """The item that raises comes before the one that short-circuits."""
        return len(self.log) > 2 or any(
            s == {1} or 1 // (min(s) - 2) > 9 for s in subsets([2, 1], min=1)
        )


class Maps(Spec):
    """A choice of a map, of a message that holds a set, and of one such message or none."""

    tables: set[Map[Clerk, Small]]
    table: Map[Clerk, Small]
    net: set[Seen]
    last: Seen

    @init
    def start(self) -> None:
        self.tables = {Map({c: n for c in s}) for s in subsets(Clerk) for n in range(3)}
        self.table = Map({})
        self.net = {Seen(s, n) for s in subsets(Rank) for n in range(3)}
        self.last = Seen(frozenset(), 0)

    @action
    def write(self) -> None:
        require(len(self.net) > 1 and len(self.last.by) == 0)
        self.table = oneof(self.tables)

    @action
    def read(self, message: Seen) -> None:
        require(message in self.net)
        require(len(self.table) == 0)
        self.last = message

    @action
    def lose(self) -> None:
        require(len(self.table) + len(self.last.by) == 0)
        self.net = set(oneof(subsets(self.net, max=1)))

    @invariant
    def few(self) -> bool:
        return sum(self.table.values()) != 2

    @invariant
    def no_two(self) -> bool:
        return len(self.last.by) != 2 and max(Rank) not in self.last.by

    @invariant
    def nobody(self) -> bool:
        return all(m.by != {max(Rank)} for m in self.net) or len(self.net) > 2
