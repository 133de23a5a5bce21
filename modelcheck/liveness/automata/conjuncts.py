"""Split an LTL formula into conjuncts, which have smaller automata than the whole.

    G(p -> all_of(F q, F r))        ->        G(p -> F q),  G(p -> F r)

Each rule is an equivalence.  So a lasso or a prefix violates the formula exactly if it violates a
conjunct.  No proposition is lost, and there are never more conjuncts than leaves.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import assert_never

from modelcheck.semantics.ltl import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    GroundFormula,
    Implies,
    Proposition,
    subformulas,
)


def conjuncts(ground: GroundFormula) -> list[GroundFormula]:
    """Return formulas whose conjunction is equivalent to `ground`."""
    return [restrict(ground, part) for part in _split(ground.formula, is_positive=True)]


def _split(formula: Formula, *, is_positive: bool) -> list[Formula]:
    """Return the conjuncts of a formula if `is_positive`, and otherwise its disjuncts."""
    match formula, is_positive:
        case (Conjunction(of=()) | Disjunction(of=()), _):
            return [formula]
        case (Conjunction(of=operands), True) | (Disjunction(of=operands), False):
            return [part for each in operands for part in _split(each, is_positive=is_positive)]
        case (Always(of=of), True) | (Eventually(of=of), False):
            outer = Always if is_positive else Eventually
            return [outer(part) for part in _split(of, is_positive=is_positive)]
        case Eventually(of=Always() as inner), True:
            return [*map(Eventually, _split(inner, is_positive=True))]
        case Always(of=Eventually() as inner), False:
            return [*map(Always, _split(inner, is_positive=False))]
        case Implies(first=first, then=then), True:
            splits = _split(first, is_positive=False), _split(then, is_positive=True)
            return [Implies(*pair) for pair in _distribute((first, then), splits)]
        case (Disjunction(of=operands), True) | (Conjunction(of=operands), False):
            junction = Disjunction if is_positive else Conjunction
            splits = [_split(each, is_positive=is_positive) for each in operands]
            return [junction(parts) for parts in _distribute(operands, splits)]
        case _:
            return [formula]


def _distribute(
    operands: tuple[Formula, ...], splits: Sequence[list[Formula]]
) -> list[tuple[Formula, ...]]:
    """Return the operands once for each part of one of them: of the one that shrinks most.

    To distribute over several operands would multiply the numbers of their parts.
    """
    index = max(range(len(operands)), key=lambda n: _size(operands[n]) - max(map(_size, splits[n])))
    return [(*operands[:index], part, *operands[index + 1 :]) for part in splits[index]]


def _size(formula: Formula) -> int:
    return len([*subformulas(formula)])


def restrict(ground: GroundFormula, part: Formula) -> GroundFormula:
    """Return a formula over the propositions of `ground`, with only the conditions that it uses."""
    numbers: dict[int, int] = {}
    formula = _renumber(part, numbers)
    return GroundFormula(formula, tuple(ground.conditions[number] for number in numbers))


def _renumber(formula: Formula, numbers: dict[int, int]) -> Formula:
    """Renumber the propositions in order of occurrence, recording the numbers in `numbers`."""
    match formula:
        case Proposition(number=number):
            return Proposition(numbers.setdefault(number, len(numbers)))
        case Always(of=of) | Eventually(of=of):
            return type(formula)(_renumber(of, numbers))
        case Implies(first=first, then=then):
            return Implies(_renumber(first, numbers), _renumber(then, numbers))
        case Conjunction(of=parts) | Disjunction(of=parts):
            return type(formula)(tuple(_renumber(part, numbers) for part in parts))
        case _:
            assert_never(formula)
