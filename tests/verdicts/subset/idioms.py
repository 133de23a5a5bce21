"""Common idioms on records, tuples and lists, each of which is compiled."""

from typing import NamedTuple, TypedDict

from modelcheck import Spec, action, invariant, require


class Token(NamedTuple):
    at: int
    hops: int


class Row(TypedDict):
    old: int
    new: int


class ReplaceEveryField(Spec):
    token: Token = Token(0, 0)

    @action
    def move(self):
        self.token = self.token._replace(at=1 - self.token.at, hops=1)

    @invariant
    def on_ring(self):
        return self.token.at < 2


class StarInTuple(Spec):
    pair: tuple[int, int] = (0, 1)
    entry: tuple[int, int, bool] = (0, 0, False)

    @action
    def agree(self):
        self.entry = (*self.pair, True)

    @invariant
    def small(self):
        return self.entry[1] < 2


class OrderOfOptional(Spec):
    stamp: int | None = None
    wanted: bool = False

    @action
    def toggle(self):
        self.wanted = not self.wanted
        self.stamp = 1

    @invariant
    def first(self):
        return not self.wanted or (self.stamp, 0) < (2, 1)


class ComputedKey(Spec):
    row: Row = {"old": 0, "new": 0}
    migrated: bool = False

    @action
    def flip(self):
        self.migrated = not self.migrated

    @invariant
    def readable(self):
        column = "new" if self.migrated else "old"
        return self.row[column] == 0


class RemoveIfPresent(Spec):
    waiters: list[int] = [1]

    @action
    def cancel(self, i: int):
        require(i in range(2))
        try:
            self.waiters.remove(i)
        except ValueError:
            pass

    @invariant
    def few(self):
        return len(self.waiters) < 2
