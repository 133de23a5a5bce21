"""Propositional LTL formulas over numbered atomic propositions.

What they mean is written in `lasso.py`.  `leads_to(f, g)` is `Always(Implies(f, Eventually(g)))`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TypeAlias


@dataclass(frozen=True, slots=True)
class Proposition:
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
class Conjunction:
    """All are true now; of none, this is true."""

    of: tuple[Formula, ...]


@dataclass(frozen=True, slots=True)
class Disjunction:
    """At least one is true now; of none, this is false."""

    of: tuple[Formula, ...]


Formula: TypeAlias = Proposition | Always | Eventually | Implies | Conjunction | Disjunction


def antecedents(formula: Formula) -> Iterator[int]:
    """Give the conditions on which something else depends: "if this is true, ..."."""
    match formula:
        case Proposition():
            return
        case Implies(first=first, then=then):
            if isinstance(first, Proposition):
                yield first.number
            yield from antecedents(first)
            yield from antecedents(then)
        case Always(of=of) | Eventually(of=of):
            yield from antecedents(of)
        case Conjunction(of=parts) | Disjunction(of=parts):
            for each in parts:
                yield from antecedents(each)
