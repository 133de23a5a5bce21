"""An ordered sort: minimum, maximum and comparisons."""

from __future__ import annotations

from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import (
    Ordered,
    Spec,
    Symmetric,
    action,
    init,
    invariant,
    one,
    oneof,
    require,
    the,
)


class Round(Ordered, size=2):
    """A round."""


class Process(Symmetric, size=2):
    """A process."""


LEADER: Final = one(Process)


class Ranks(Spec):
    """Processes go through rounds."""

    now: dict[Process, Round]
    seen: set[Round]
    last: Round | None
    count: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.now = {p: min(Round) for p in Process}
        self.seen = set()
        self.last = None
        self.count = 0

    @action
    def pass_on(self, p: Process) -> None:
        later = {r for r in Round if r > self.now[p]}
        self.now[p] = min(later, default=self.now[p])
        self.seen.add(self.now[p])

    @action
    def look(self, p: Process) -> None:
        self.last = max(self.seen)
        self.count = max(self.count, 1 if self.now[p] == self.last else 2)

    @action
    def choose(self) -> None:
        self.last = oneof({r for r in Round if r not in self.seen})
        self.count = min(self.count + 1, 3)

    @action
    def eager(self, p: Process) -> None:
        require(p == LEADER)
        self.last = max(self.seen, default=max(r for r in Round if r > self.now[p]))

    @action
    def raises_first(self, p: Process) -> None:
        self.last = max(self.seen)
        self.now[p] = oneof(self.seen)

    @invariant
    def nobody_is_ahead(self) -> bool:
        return all(self.now[p] <= self.now[q] for p in Process for q in Process)

    @invariant
    def most_is_seen(self) -> bool:
        return max(self.now[p] for p in Process) in self.seen

    @invariant
    def last_is_last(self) -> bool:
        return self.last is None or all(r <= self.last for r in self.seen)

    @invariant
    def last_is_early(self) -> bool:
        return self.last is None or self.last < max(Round)

    @invariant
    def least_of_each(self) -> bool:
        return all(
            min({self.now[p], self.now[q]}) == self.now[LEADER] for p in Process for q in Process
        )

    @invariant
    def the_only_one(self) -> bool:
        return the((r for r in self.seen), default=min(Round)) == min(Round)

    @invariant
    def raises_if_unseen(self) -> bool:
        return max(self.seen) >= min(self.seen)

    @invariant
    def numbers(self) -> bool:
        return self.count // 2 == 0 and self.count % 2 <= 1 and -self.count * 2 + 3 > 0
