"""Dicts of every shape: missing keys, computed keys, union keys and nesting."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Map, Spec, Symmetric, action, init, invariant, oneof, require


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


class Ballot(NamedTuple):
    """A vote and its count."""

    thing: Thing | None
    times: Annotated[int, Interval(ge=0, le=2)]


class Tables(Spec):
    """Processes write into dicts."""

    vote: dict[Process, Ballot]
    partial: dict[Process, Thing]
    nested: dict[Process, dict[Thing, bool]]
    lacking: dict[Process, dict[Thing, Colour]]
    slots: dict[Annotated[int, Interval(ge=0, le=2)], Process | None]
    named: dict[Colour | Fruit, bool]
    flags: dict[bool, set[Process]]
    either: dict[Process | Thing, Colour]
    at: Annotated[int, Interval(ge=0, le=2)]
    who: Process | None

    @init
    def start(self) -> None:
        self.vote = {p: Ballot(None, 0) for p in Process}
        self.partial = {}
        self.nested = {p: {t: False for t in Thing} for p in Process}
        self.lacking = {p: {} for p in Process}
        self.slots = {0: None, 1: None, 2: None}
        self.named = {Colour.RED: True, Colour.BLUE: False, Fruit.RED: False, Fruit.PLUM: True}
        self.flags = {True: set(), False: set()}
        self.either = {p: Colour.RED for p in Process} | {t: Colour.BLUE for t in Thing}
        self.at = 0
        self.who = None

    @action
    def cast(self, p: Process, t: Thing) -> None:
        self.vote[p] = Ballot(t, self.vote[p].times + 1)
        self.partial[p] = t
        self.nested[p][t] = not self.nested[p][t]
        self.who = p

    @action
    def forget(self, p: Process) -> None:
        require(p in self.partial)
        del self.partial[p]
        self.lacking[p][oneof(Thing)] = Colour.BLUE
        self.either[p] = Colour.BLUE

    @action
    def move(self, p: Process) -> None:
        self.at += 1
        self.slots[self.at + 1] = p

    @action
    def swap(self, p: Process) -> None:
        self.named[Fruit.RED] = not self.named[Fruit.RED]
        self.flags[self.named[Fruit.RED]].add(p)

    @action
    def look(self, p: Process) -> None:
        require(self.who == p)
        self.vote[p] = Ballot(self.partial[p], 0)

    @action
    def again(self) -> None:
        self.partial = {p: self.vote[p].thing for p in Process if self.vote[p].thing is not None}  # type: ignore[misc]
        self.slots = {at: self.who for at in range(3)}

    @action
    def choose(self) -> None:
        self.partial = dict(oneof([Map({}), Map(self.partial)]))
        self.who = None

    @invariant
    def voted_twice(self) -> bool:
        return all(each.times < 2 for each in self.vote.values())

    @invariant
    def get_nothing(self) -> bool:
        return all(self.partial.get(p) is None for p in Process)

    @invariant
    def get_default(self) -> bool:
        return all(self.partial.get(p, self.vote[p].thing) == self.vote[p].thing for p in Process)

    @invariant
    def next_slot_is_there(self) -> bool:
        return self.at + 1 in self.slots

    @invariant
    def next_slot_is_free(self) -> bool:
        return self.slots.get(self.at + 1) is None

    @invariant
    def next_slot_raises(self) -> bool:
        return self.slots[self.at + 1] is None

    @invariant
    def who_is_a_key(self) -> bool:
        return self.who in self.vote

    @invariant
    def red(self) -> bool:
        return self.named[Fruit.RED] != self.named[Colour.RED]

    @invariant
    def flagged(self) -> bool:
        return self.flags[True] <= self.flags[False]

    @invariant
    def flags_differ(self) -> bool:
        return self.flags[True] != self.flags[False] or not self.flags[True]

    @invariant
    def nested_values(self) -> bool:
        return all(not held for inner in self.nested.values() for held in inner.values())

    @invariant
    def items(self) -> bool:
        return all(thing == self.vote[p].thing for p, thing in self.partial.items())

    @invariant
    def are_equal(self) -> bool:
        return self.partial == {p: self.vote[p].thing for p in Process if p in self.partial}

    @invariant
    def merged(self) -> bool:
        own = {p: t for p, t in self.partial.items() if self.vote[p].thing != t}
        return (own | {p: self.vote[p].thing for p in Process}) == own

    @invariant
    def few_keys(self) -> bool:
        return len(self.partial) <= 1 and set(self.partial) != set(Process)

    @invariant
    def either_way(self) -> bool:
        return all(self.either[p] == Colour.RED for p in Process)

    @invariant
    def lacking_nothing(self) -> bool:
        return any(self.lacking[p] == {} for p in Process)
