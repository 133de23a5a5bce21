"""What formulas and fairness mean, on a run whose end repeats for ever.

This is the definition: it is written to be read, and searches for runs must agree with it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, TypeAlias, assert_never

from modelcheck.semantics.formula import (
    AllOf,
    Always,
    AnyOf,
    Condition,
    Eventually,
    Formula,
    Implies,
)

Fairness: TypeAlias = tuple[Literal["weak", "strong"], ...]
"""How a run is to be fair to each set of steps, in the order of their numbers."""


@dataclass(frozen=True, slots=True)
class Moment:
    """A state of a run, together with the step that led to it.

    Bit n of `truths` says that condition n is true, bit n of `taken` that the step is in fair set
    n (0 where no step led here), bit n of `possible` that a step of fair set n begins here.
    """

    truths: int
    taken: int = 0
    possible: int = 0


@dataclass(frozen=True, slots=True)
class Lasso:
    """A run: its moments, of which those from number `loop` on repeat for ever.

    Requires: `loop` is the number of a moment.
    """

    moments: tuple[Moment, ...]
    loop: int


def is_true(formula: Formula, lasso: Lasso, at: int = 0) -> bool:
    """Say whether a formula is true at a moment of a run."""
    return where_true(formula, lasso)[at]


def where_true(formula: Formula, lasso: Lasso) -> list[bool]:
    """Say of each moment whether a formula is true at it.

    Cost: the length of the formula, times the square of the number of moments.
    """
    moments = range(len(lasso.moments))
    match formula:
        case Condition(number=number):
            return [bool(moment.truths >> number & 1) for moment in lasso.moments]
        case Always(of=of):
            inner = where_true(of, lasso)
            return [all(inner[j] for j in _from(i, lasso)) for i in moments]
        case Eventually(of=of):
            inner = where_true(of, lasso)
            return [any(inner[j] for j in _from(i, lasso)) for i in moments]
        case Implies(first=first, then=then):
            premise, conclusion = where_true(first, lasso), where_true(then, lasso)
            return [not premise[i] or conclusion[i] for i in moments]
        case AllOf(of=parts):
            each = [where_true(part, lasso) for part in parts]
            return [all(part[i] for part in each) for i in moments]
        case AnyOf(of=parts):
            each = [where_true(part, lasso) for part in parts]
            return [any(part[i] for part in each) for i in moments]
        case _:
            assert_never(formula)


def is_fair(kinds: Fairness, lasso: Lasso) -> bool:
    """Say whether a run is fair to every set."""
    return not objections(kinds, lasso)


def objections(kinds: Fairness, lasso: Lasso) -> tuple[int, ...]:
    """Give the numbers of the sets to which a run is not fair."""
    return tuple(number for number, kind in enumerate(kinds) if _is_unfair(number, kind, lasso))


def _from(moment: int, lasso: Lasso) -> range:
    """Give the moments that are still to come, and this one: in the loop, that is all of it."""
    return range(min(moment, lasso.loop), len(lasso.moments))


def _is_unfair(number: int, kind: Literal["weak", "strong"], lasso: Lasso) -> bool:
    """Say whether no step of the loop is in the set, though it is possible often enough."""
    loop = lasso.moments[lasso.loop :]
    if any(moment.taken >> number & 1 for moment in loop):
        return False
    possible = [bool(moment.possible >> number & 1) for moment in loop]
    return all(possible) if kind == "weak" else any(possible)
