"""Python constructs that have no direct counterpart in TLA+. All claims hold."""

from __future__ import annotations

from collections import Counter
from typing import Annotated

from annotated_types import Interval, MaxLen

from modelcheck.lang import (
    Ordered,
    Spec,
    Symmetric,
    action,
    init,
    invariant,
    old,
    oneof,
    require,
    step_invariant,
)


class Client(Symmetric, size=2): ...


class Node(Ordered, size=3): ...


class Lift(Ordered, size=2): ...


def others(n: Node) -> list[Node]:
    return [m for m in Node if m != n]


class Constructs(Spec):
    vote: Client | None
    line: Annotated[list[Client], MaxLen(2)]
    told: set[Node]
    first: Node | None
    place: Annotated[int, Interval(ge=1, le=2)] | Lift
    marks: dict[Client, Annotated[int, Interval(ge=0, le=1)]]

    @init
    def start(self) -> None:
        self.vote = None
        self.line = []
        self.told = set()
        self.first = None
        self.place = 1
        self.marks = dict.fromkeys(Client, 1)

    @action
    def pick(self) -> None:
        self.vote = oneof([None, *Client])

    @action
    def schedule(self) -> None:
        waiting = set(Client)
        self.line = []
        for _ in range(3):
            if len(waiting) == 0:
                break
            c = oneof(waiting)
            waiting.remove(c)
            self.line.append(c)

    @action
    def tell(self, n: Node) -> None:
        for m in others(n):
            self.told.add(m)

    @action
    def tell_some(self) -> None:
        require(len(self.told) == 0)
        for n in Node:
            self.told.add(oneof(others(n)))

    @action
    def choose_first(self) -> None:
        self.first = next((n for n in Node if n not in self.told), None)

    @action
    def move(self, c: Client) -> None:
        # The choice is skipped where it would have no option.
        is_there = len(self.line) == 0 or oneof(self.line) == c
        self.place = max(Lift) if is_there else 2

    @invariant
    def a_floor_is_no_lift(self) -> bool:
        return self.place != min(Lift)

    @invariant
    def lists_keep_their_order(self) -> bool:
        return (
            next(n for n in Node if n != min(Node)) == others(min(Node))[0] < others(min(Node))[-1]
            and sorted(Lift, reverse=True) == [max(Lift), min(Lift)]
            and [i + j for i in range(5, 0, -3) for j in range(2)][-3:] == [6, 2, 3]
        )

    @invariant
    def duplicates_count(self) -> bool:
        return sorted(self.marks.values()) == [1, 1] and Counter(self.marks.values())[1] == 2

    def has_voted_for(self, c: Client | None) -> bool:
        return self.vote == c

    @step_invariant
    def arguments_keep_their_state(self) -> bool:
        return self.has_voted_for(old(self).vote) == (self.vote == old(self).vote)
