"""A spec that uses most kinds of IR node, on purpose."""

from collections import Counter
from dataclasses import dataclass
from enum import Enum
from typing import Annotated, Final, Literal, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck import (
    Formula, Ordered, Spec, Symmetric, action, assume, constraint, cover, final, init, invariant,
    leads_to, old, oneof, require, step_invariant, subsets, temporal, the,
)

LIMIT: Final[int] = 2


class Clerk(Symmetric, size=2): ...


class Desk(Ordered, size=2): ...


class Rate(Enum):
    SLOW = "slow"
    FAST = "fast"


class Letter(NamedTuple):
    rate: Rate
    weight: Literal[1, 3]


@dataclass(frozen=True)
class Parcel:
    desk: Desk


class Mailroom(Spec):
    tray: Annotated[list[Letter | Parcel], MaxLen(LIMIT)]
    done: dict[Clerk, Annotated[int, Interval(ge=0, le=LIMIT)]]
    away: set[Clerk]
    stamps: Counter[Rate]
    last: dict[Clerk, Literal[1, 3] | None]
    mode: Literal["open", "closed"]
    posted: Annotated[int, Interval(ge=0, le=LIMIT)]
    sign: str

    @init
    def start(self) -> None:
        self.tray = []
        self.done = {c: 0 for c in Clerk}
        self.away = set()
        self.stamps = Counter()
        self.last = {}
        self.mode = "open"
        self.posted = 0
        self.sign = ""

    @assume
    def has_room(self) -> bool:
        return LIMIT > 0

    @action
    def post(self, weight: Literal[1, 3]) -> None:
        require(self.mode == "open" and self.posted < LIMIT)
        self.posted += 1
        self.tray.append(Letter(Rate.FAST if weight == 1 else Rate.SLOW, weight))
        self.sign = f"{self.posted} posted"
        seen = 0
        for rank in reversed([1, 2, 3]):
            if rank % 2 == self.posted:
                break
            seen += 1
        require(seen < 4)

    @action
    def drop(self) -> None:
        require(self.posted == 0)
        self.posted = 1
        self.tray = self.tray + [Parcel(oneof(Desk))]

    @action
    def handle(self, c: Clerk) -> None:
        require(c not in self.away and len(self.tray) > 0)
        item = self.tray.pop(0)
        self.done[c] += 1
        match item:
            case Letter(rate, weight):
                self.stamp(rate)
                self.last[c] = weight
            case Parcel(desk):
                assert desk <= max(Desk)
                self.last[c] = None

    def stamp(self, rate: Rate) -> None:
        self.stamps[rate] += 1
        self.sign = rate.name.lower()

    @action
    def close(self) -> None:
        require(not self.tray)
        self.mode = "closed"
        self.sign = self.mode.upper()
        for c, count in self.done.items():
            if count == 0:
                continue
            self.away.add(c)

    @action
    def recall(self) -> None:
        group = oneof(subsets(self.away))
        for c in group:
            if c in self.last:
                del self.last[c]
        self.away -= group

    def weights(self) -> list[int]:
        return [each.weight for each in self.tray if isinstance(each, Letter)]

    def has_idle_clerk(self) -> bool:
        for count in self.done.values():
            if count == 0:
                return True
        return False

    @constraint
    def light(self) -> bool:
        return sum(self.weights()) <= 3 * LIMIT

    @invariant
    def conserved(self) -> bool:
        return sum(self.done.values()) + len(self.tray) == self.posted

    @invariant
    def stamped(self) -> bool:
        one = Counter([Rate.FAST])
        most, least = self.stamps | one, self.stamps & one
        return most + least == self.stamps + one and (self.stamps - one).total() <= self.posted

    @invariant
    def sorted_counts(self) -> bool:
        counts = sorted(self.done.values())
        ascending = all(counts[i] <= counts[i + 1] for i in range(len(counts) - 1))
        return ascending and counts[:1].count(LIMIT) == 0

    @invariant
    def first_is_first(self) -> bool:
        left = len(self.tray)
        while left > 1:
            left //= 2
        return left == 0 or self.tray.index(self.tray[0]) == -min(0, left)

    @invariant
    def partitioned(self, c: Clerk) -> bool:
        busy = {each for each in Clerk if self.done[each] > 0}
        known = set(self.last.keys())
        return (busy | known) ^ (busy & known) == busy - known and self.last.get(c, None) != 2

    @invariant
    def one_champion(self) -> bool:
        champion = the((c for c in Clerk if self.done[c] == LIMIT), default=None)
        prices = self.done | {c: 1 for c in self.away}
        return (champion is None or self.has_idle_clerk()) and len(prices) == len(Clerk)

    @invariant
    def someone_stays(self) -> bool:
        return any(c not in self.away for c in Clerk)

    @step_invariant
    def only_more(self) -> bool:
        return self.posted >= old(self).posted and self.mode in {"open", "closed"}

    @temporal
    def emptied(self) -> Formula:
        return leads_to(lambda: len(self.tray) > 0, lambda: len(self.tray) == 0)

    @cover
    def full(self) -> bool:
        return self.sign.startswith("2")

    @final
    def closed(self) -> bool:
        return self.mode == "closed"
