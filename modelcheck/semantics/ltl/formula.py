"""Propositional LTL formulas over numbered atomic propositions.

`lasso.py` defines their semantics.  `leads_to(f, g)` is `Always(Implies(f, Eventually(g)))`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TypeAlias


@dataclass(frozen=True, slots=True)
class Proposition:
    """The atomic proposition with this index."""

    number: int


@dataclass(frozen=True, slots=True)
class Always:
    """G: `of` holds at this and every later position."""

    of: Formula


@dataclass(frozen=True, slots=True)
class Eventually:
    """F: `of` holds at this or some later position."""

    of: Formula


@dataclass(frozen=True, slots=True)
class Implies:
    """`first` implies `then`."""

    first: Formula
    then: Formula


@dataclass(frozen=True, slots=True)
class Conjunction:
    """N-ary conjunction; the empty one is true."""

    of: tuple[Formula, ...]


@dataclass(frozen=True, slots=True)
class Disjunction:
    """N-ary disjunction; the empty one is false."""

    of: tuple[Formula, ...]


Formula: TypeAlias = Proposition | Always | Eventually | Implies | Conjunction | Disjunction


def antecedents(formula: Formula) -> Iterator[int]:
    """Yield the atomic propositions that are the left side of an implication."""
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
