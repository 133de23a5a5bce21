"""Reference semantics of LTL and of weak and strong fairness on lasso traces.

This is the definition that the liveness searches must agree with; it favours clarity over speed.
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
"""The kind of each fairness constraint, by index."""


@dataclass(frozen=True, slots=True)
class Position:
    """A position in a trace: a state and the step that led to it, as bit masks.

    Bit n of `truths` is atomic proposition n.  Bit n of `taken` says that the incoming step belongs
    to fairness constraint n (0 without a step), and bit n of `enabled` that such a step is
    enabled.
    """

    truths: int
    taken: int = 0
    enabled: int = 0


@dataclass(frozen=True, slots=True)
class Lasso:
    """An ultimately periodic trace: the positions from index `loop` on repeat forever.

    Requires: `loop` is a valid index.
    """

    positions: tuple[Position, ...]
    loop: int


def satisfies(formula: Formula, lasso: Lasso, at: int = 0) -> bool:
    """Return whether the formula holds at position `at` of the lasso."""
    return truth_by_position(formula, lasso)[at]


def truth_by_position(formula: Formula, lasso: Lasso) -> list[bool]:
    """Return the formula's truth value at each position.

    Cost: O(formula size * positions).
    """
    positions = range(len(lasso.positions))
    match formula:
        case Proposition(number=number):
            return [bool(position.truths >> number & 1) for position in lasso.positions]
        case Always(of=of):
            inner = truth_by_position(of, lasso)
            last_false = max((j for j in positions if not inner[j]), default=-1)
            return [last_false not in _suffix_positions(i, lasso) for i in positions]
        case Eventually(of=of):
            inner = truth_by_position(of, lasso)
            last_true = max((j for j in positions if inner[j]), default=-1)
            return [last_true in _suffix_positions(i, lasso) for i in positions]
        case Implies(first=first, then=then):
            premise, conclusion = truth_by_position(first, lasso), truth_by_position(then, lasso)
            return [not premise[i] or conclusion[i] for i in positions]
        case Conjunction(of=parts):
            operand_truths = [truth_by_position(part, lasso) for part in parts]
            return [all(part[i] for part in operand_truths) for i in positions]
        case Disjunction(of=parts):
            operand_truths = [truth_by_position(part, lasso) for part in parts]
            return [any(part[i] for part in operand_truths) for i in positions]
        case _:
            assert_never(formula)


def is_fair(kinds: Fairness, lasso: Lasso) -> bool:
    """Return whether the lasso satisfies every fairness constraint."""
    return not violated_fairness(kinds, lasso)


def violated_fairness(kinds: Fairness, lasso: Lasso) -> tuple[int, ...]:
    """Return the indexes of the fairness constraints that the lasso violates."""
    return tuple(index for index, kind in enumerate(kinds) if _is_unfair(index, kind, lasso))


def _suffix_positions(position: int, lasso: Lasso) -> range:
    """Return the positions at or after `position`; inside the loop, that is the whole loop."""
    return range(min(position, lasso.loop), len(lasso.positions))


def _is_unfair(index: int, kind: Literal["weak", "strong"], lasso: Lasso) -> bool:
    """Return whether the loop never takes the constraint, though it is enabled often enough."""
    loop = lasso.positions[lasso.loop :]
    if any(position.taken >> index & 1 for position in loop):
        return False
    enabled = [bool(position.enabled >> index & 1) for position in loop]
    return all(enabled) if kind == "weak" else any(enabled)
