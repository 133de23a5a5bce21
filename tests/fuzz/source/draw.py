"""The generators' source of random decisions and fresh names."""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from typing import TypeAlias, TypeVar

T = TypeVar("T")

RandInt: TypeAlias = Callable[[int, int], int]
"""Returns a random integer between two inclusive bounds."""

Lines: TypeAlias = list[str]


def seeded_randint(seed: int, number: int) -> RandInt:
    """Return the random function for case `number` of a seed, the same on every machine."""
    draw = random.Random(f"{seed}.{number}").random  # noqa: S311  # not for cryptography

    def roll(low: int, high: int) -> int:
        return low + int(draw() * (high - low + 1))

    return roll


class RandomSource:
    """Makes random decisions. The first option of each is the simplest, to help shrinking."""

    def __init__(self, roll: RandInt, *, is_brief: bool = False) -> None:
        self.number = roll
        self.is_brief = is_brief
        """Whether to generate short specs; taken together they are just as varied."""
        self._used: dict[str, int] = {}
        self._joint = self.pick(("", "", "_"))
        self.choices = 0
        """How many more `oneof` choices the current body may contain."""
        self.risk = 0
        """One in this many operations may fail, such as on a missing key; 0 means none."""

    def pick(self, options: Sequence[T]) -> T:
        return options[self.number(0, len(options) - 1)]

    def one_in(self, odds: int) -> bool:
        return self.number(1, odds) == odds

    def takes_risk(self) -> bool:
        """Return whether to emit an operation that may raise or exceed a bound."""
        return self.risk > 0 and self.one_in(self.risk)

    def with_high_probability(self) -> bool:
        return not self.one_in(6)

    def sample(self, options: Sequence[T], least: int, most: int) -> list[T]:
        """Sample between `least` and `most` distinct options, keeping their order."""
        remaining = list(range(len(options)))
        count = self.number(least, min(most, len(options)))
        chosen = [remaining.pop(self.number(0, len(remaining) - 1)) for _ in range(count)]
        return [options[index] for index in sorted(chosen)]

    def fresh_name(self, name_hint: str) -> str:
        self._used[name_hint] = self._used.get(name_hint, 0) + 1
        return f"{name_hint}{self._joint}{self._used[name_hint]}"

    def fresh_or_odd_name(self, name_hint: str, odd: Sequence[str]) -> str:
        """Return an unused name, occasionally one of the `odd` ones."""
        if not self.one_in(20):
            return self.fresh_name(name_hint)
        name = self.pick(odd)
        self._used[name] = self._used.get(name, 0) + 1
        return name if self._used[name] == 1 else self.fresh_name(name_hint)

    def max_depth(self, most: int) -> int:
        """Return the maximum expression depth: `most`, or at most 2 for brief specs."""
        return min(most, 2) if self.is_brief else most

    def may_choose(self) -> bool:
        """Decide whether to emit a `oneof`, and if so deduct it from the budget."""
        if self.choices <= 0 or not self.one_in(3):
            return False
        self.choices -= 1
        return True


def indented(lines: Sequence[str]) -> Lines:
    return [f"    {line}" if line else line for line in lines]
