"""Sets of every element type: membership, cardinality and binary operations."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, Final, NamedTuple

from annotated_types import Interval

from modelcheck.lang import (
    Spec,
    Symmetric,
    action,
    init,
    invariant,
    one,
    oneof,
    require,
    subsets,
    the,
)


class Process(Symmetric, size=2):
    """A process."""


class Thing(Symmetric, size=2):
    """An item."""


class Colour(Enum):
    """A colour."""

    RED = "red"
    BLUE = "blue"


class Fruit(Enum):
    """A fruit, one of which has the name of a colour."""

    RED = "red"
    PLUM = "plum"


class Holds(NamedTuple):
    """A process and an item that it holds."""

    who: Process
    what: Thing | None


LEADER: Final = one(Process)


class Bags(Spec):
    """Processes add items, integers and enum members to sets."""

    here: set[Process]
    there: set[Process]
    things: set[Thing]
    low: set[Annotated[int, Interval(ge=0, le=1)]]
    high: set[Annotated[int, Interval(ge=1, le=3)]]
    words: set[Colour | Fruit]
    held: set[Holds]
    pairs: set[tuple[Process, Process]]
    some: Process | None
    on: bool

    @init
    def start(self) -> None:
        self.here = set()
        self.there = set()
        self.things = set()
        self.low = {0}
        self.high = {1, 3}
        self.words = {Colour.RED}
        self.held = set()
        self.pairs = set()
        self.some = None
        self.on = False

    @action
    def come(self, p: Process) -> None:
        require(p not in self.here)
        self.here.add(p)
        self.some = p

    @action
    def go(self, p: Process) -> None:
        self.here.remove(p)
        self.there |= {p}

    @action
    def take(self, p: Process, t: Thing) -> None:
        require(p in self.here)
        self.things = self.things ^ {t}
        self.held.add(Holds(p, t if self.on else None))
        self.on = not self.on

    @action
    def pair(self, p: Process, other: Process) -> None:
        require(len(self.pairs) < 2)
        self.pairs.add((other, p))
        self.words = {Fruit.PLUM} if self.on else {Fruit.RED, Colour.BLUE}

    @action
    def count(self) -> None:
        self.high = {each + 1 for each in self.high if each < 3}
        self.low = {0, 1} - self.low

    @action
    def choose(self) -> None:
        self.there = set(oneof(subsets(self.here, min=1, max=1)))
        self.here = self.here - self.there

    @action
    def choose_any(self) -> None:
        chosen = oneof(subsets(Process))
        self.there = {p for p in Process if p not in chosen}

    @action
    def only(self) -> None:
        require(len(self.here) > 0)
        self.some = the(self.here)

    @invariant
    def symmetric_difference(self) -> bool:
        return len(self.low ^ self.high) == 3

    @invariant
    def union_of_numbers(self) -> bool:
        return len(self.low | self.high) == 3

    @invariant
    def empty_first(self) -> bool:
        nobody: set[Process] = set()
        return nobody ^ self.here == self.here

    @invariant
    def some_is_here(self) -> bool:
        return self.some in self.here

    @invariant
    def some_is_a_process(self) -> bool:
        return self.some in set(Process)

    @invariant
    def word(self) -> bool:
        return Fruit.RED not in self.words

    @invariant
    def words_are_few(self) -> bool:
        return len(self.words) <= 1

    @invariant
    def out_of_range(self) -> bool:
        return all(n + 1 not in self.high for n in self.high)

    @invariant
    def pairs_are_of_the_same(self) -> bool:
        return all((p, p) in self.pairs for p in Process)

    @invariant
    def unpacked_pairs(self) -> bool:
        return all(a == b for a, b in self.pairs)

    @invariant
    def nothing_is_held(self) -> bool:
        return not any(Holds(p, None) in self.held for p in Process)

    @invariant
    def held_is_there(self) -> bool:
        return all(each.what is None or each.what in self.things for each in self.held)

    @invariant
    def leader_is_here(self) -> bool:
        return LEADER in self.here

    @invariant
    def others_are_not(self) -> bool:
        return self.here <= {LEADER}

    @invariant
    def fewer_here(self) -> bool:
        return len(self.here) < len(self.there)

    @invariant
    def as_many_when_on(self) -> bool:
        mine = {p for p in Process if self.on}
        return len(mine) == len({t for t in Thing if self.on})

    @invariant
    def strictly_within(self) -> bool:
        return self.there < self.here or self.here >= self.there or self.here.isdisjoint(self.there)

    @invariant
    def several_here(self) -> bool:
        return len(self.here) > 1

    @invariant
    def one_here(self) -> bool:
        return len(self.here) < 2

    @invariant
    def everybody_here(self) -> bool:
        return len(self.here) >= len(Process)

    @invariant
    def counted_one_by_one(self) -> bool:
        return sum(1 for p in Process if p in self.here) * 2 > len(Process)

    @invariant
    def intersection(self) -> bool:
        return len(self.here & self.there) != 1 and self.high & self.low != {1}
