"""A set of records in the state, and a copy of it in the IR."""

from dataclasses import dataclass
from fractions import Fraction

from modelcheck import Spec, Symmetric, action, eventually, invariant, require, temporal, variant


class Node(Symmetric, size=2): ...


@dataclass(frozen=True)
class Letter:
    to: Node


class Post(Spec):
    sent: set[Letter] = set()
    seen: frozenset[Letter] = frozenset()

    @action
    def send(self, to: Node) -> None:
        self.sent.add(Letter(to))

    @action
    def look(self) -> None:
        self.seen = frozenset(self.sent)

    @invariant
    def sees_only_sent(self) -> bool:
        return self.seen <= self.sent


@variant(breaks=["sees_only_sent"])
class Losing(Post):
    @action
    def lose(self, to: Node) -> None:
        self.sent.discard(Letter(to))


class Unread(Post):
    @invariant
    def is_unread(self) -> bool:
        return not self.seen


class Blinker(Spec):
    count: int = 0

    @action(fair="weak")
    def blink(self) -> None:
        self.count = 1 - self.count

    @temporal
    def reaches_two(self):
        return eventually(lambda: self.count == 2)


class Halves(Spec):
    share: Fraction = Fraction(1)

    @action
    def halve(self) -> None:
        require(self.share > Fraction(1, 8))
        self.share /= 2

    @invariant
    def is_large(self) -> bool:
        return self.share > Fraction(1, 4)
