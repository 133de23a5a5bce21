"""Reference semantics of LTL and of weak and strong fairness on lasso traces.

This is the definition: it is written to be read, and searches for runs must agree with it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal, TypeAlias, assert_never

from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)

Fairness: TypeAlias = tuple[Literal["weak", "strong"], ...]
"""How a run is to be fair to each set of steps, in the order of their numbers."""


@dataclass(frozen=True, slots=True)
class Position:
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

    moments: tuple[Position, ...]
    loop: int


def satisfies(formula: Formula, lasso: Lasso, at: int = 0) -> bool:
    """Say whether a formula is true at a moment of a run."""
    return truth_by_position(formula, lasso)[at]


def truth_by_position(formula: Formula, lasso: Lasso) -> list[bool]:
    """Say of each moment whether a formula is true at it.

    Cost: the length of the formula, times the square of the number of moments.
    """
    moments = range(len(lasso.moments))
    match formula:
        case Proposition(number=number):
            return [bool(moment.truths >> number & 1) for moment in lasso.moments]
        case Always(of=of):
            inner = truth_by_position(of, lasso)
            return [all(inner[j] for j in _suffix_positions(i, lasso)) for i in moments]
        case Eventually(of=of):
            inner = truth_by_position(of, lasso)
            return [any(inner[j] for j in _suffix_positions(i, lasso)) for i in moments]
        case Implies(first=first, then=then):
            premise, conclusion = truth_by_position(first, lasso), truth_by_position(then, lasso)
            return [not premise[i] or conclusion[i] for i in moments]
        case Conjunction(of=parts):
            each = [truth_by_position(part, lasso) for part in parts]
            return [all(part[i] for part in each) for i in moments]
        case Disjunction(of=parts):
            each = [truth_by_position(part, lasso) for part in parts]
            return [any(part[i] for part in each) for i in moments]
        case _:
            assert_never(formula)


def is_fair(kinds: Fairness, lasso: Lasso) -> bool:
    """Say whether a run is fair to every set."""
    return not violated_fairness(kinds, lasso)


def violated_fairness(kinds: Fairness, lasso: Lasso) -> tuple[int, ...]:
    """Give the numbers of the sets to which a run is not fair."""
    return tuple(number for number, kind in enumerate(kinds) if _is_unfair(number, kind, lasso))


def _suffix_positions(moment: int, lasso: Lasso) -> range:
    """Give the moments that are still to come, and this one: in the loop, that is all of it."""
    return range(min(moment, lasso.loop), len(lasso.moments))


def _is_unfair(number: int, kind: Literal["weak", "strong"], lasso: Lasso) -> bool:
    """Say whether no step of the loop is in the set, though it is possible often enough."""
    loop = lasso.moments[lasso.loop :]
    if any(moment.taken >> number & 1 for moment in loop):
        return False
    possible = [bool(moment.possible >> number & 1) for moment in loop]
    return all(possible) if kind == "weak" else any(possible)
