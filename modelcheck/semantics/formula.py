"""Formulas about runs, whose leaves are conditions on a moment, known by their numbers.

What they mean is written in `lasso.py`.  `leads_to(f, g)` is `Always(Implies(f, Eventually(g)))`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TypeAlias


@dataclass(frozen=True, slots=True)
class Condition:
    """The condition of this number is true now."""

    number: int


@dataclass(frozen=True, slots=True)
class Always:
    """From now on, `of` is true at every moment."""

    of: Formula


@dataclass(frozen=True, slots=True)
class Eventually:
    """Now or at some later moment, `of` is true."""

    of: Formula


@dataclass(frozen=True, slots=True)
class Implies:
    """If `first` is true now, so is `then`."""

    first: Formula
    then: Formula


@dataclass(frozen=True, slots=True)
class AllOf:
    """All are true now; of none, this is true."""

    of: tuple[Formula, ...]


@dataclass(frozen=True, slots=True)
class AnyOf:
    """At least one is true now; of none, this is false."""

    of: tuple[Formula, ...]


Formula: TypeAlias = Condition | Always | Eventually | Implies | AllOf | AnyOf


def premises(formula: Formula) -> Iterator[int]:
    """Give the conditions on which something else depends: "if this is true, ..."."""
    match formula:
        case Condition():
            return
        case Implies(first=first, then=then):
            if isinstance(first, Condition):
                yield first.number
            yield from premises(first)
            yield from premises(then)
        case Always(of=of) | Eventually(of=of):
            yield from premises(of)
        case AllOf(of=parts) | AnyOf(of=parts):
            for each in parts:
                yield from premises(each)
