"""Translate LTL to a transition-based generalised Büchi automaton, on the fly.

Its states are what is still owed: formulas that must be true from the next moment on.  A mark for
each `Eventually` says that what it promises is not put off once more.  A run is accepted if some
way through the automaton bears each mark again and again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import reduce
from typing import TypeAlias, assert_never

from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.lasso import Lasso, Position, satisfies

_Obligations: TypeAlias = frozenset[Formula]
_Branch: TypeAlias = tuple[_Obligations, _Obligations]
"""What a moment leaves to be true from the next on, and which promises are put off."""
_NOTHING: _Obligations = frozenset()


@dataclass(frozen=True, slots=True)
class Transition:
    """A way on to state `target`, with a bit for each mark that it bears."""

    target: int
    marks: int


class BuchiAutomaton:
    """The automaton of a formula, whose states get their numbers as they are reached.

    Requires: the formula is one that `opposite` gives.
    """

    start = 0
    """The state before the first moment."""

    def __init__(self, formula: Formula) -> None:
        """Make the automaton, with its first state."""
        promises = (each for each in _subformulas(formula) if isinstance(each, Eventually))
        self._promises = tuple(dict.fromkeys(promises))
        self.marks = (1 << len(self._promises)) - 1
        """The marks that a run must bear again and again, a bit each."""
        self._owed: list[_Obligations] = [frozenset((formula,))]
        self._numbers = {self._owed[0]: 0}
        self._reads = [_reads(self._owed[0])]
        self._transitions: dict[tuple[int, int], tuple[Transition, ...]] = {}
        self._rests: dict[tuple[int, int], bool] = {}

    def transitions(self, state: int, truths: int) -> tuple[Transition, ...]:
        """Give the ways on from a state, by a moment at which these conditions are true.

        They are computed once for each state and the truths of the conditions that matter to it.
        """
        key = state, truths & self._reads[state]
        known = self._transitions.get(key)
        if known is None:
            ways = _together(_expand(each, truths) for each in self._owed[state])
            known = tuple(Transition(self._number(owed), self._borne(off)) for owed, off in ways)
            self._transitions[key] = known
        return known

    def accepts_rest(self, state: int, truths: int) -> bool:
        """Say whether a run is accepted in which the same moment repeats for ever from here on."""
        key = state, truths & self._reads[state]
        known = self._rests.get(key)
        if known is None:
            rest = Lasso((Position(truths),), 0)
            known = all(satisfies(each, rest) for each in self._owed[state])
            self._rests[key] = known
        return known

    def is_universal(self, state: int) -> bool:
        """Return whether a state has no obligations left, and so accepts every continuation."""
        return not self._owed[state]

    def _number(self, owed: _Obligations) -> int:
        number = self._numbers.setdefault(owed, len(self._owed))
        if number == len(self._owed):
            self._owed.append(owed)
            self._reads.append(_reads(owed))
        return number

    def _borne(self, off: _Obligations) -> int:
        return sum(1 << n for n, each in enumerate(self._promises) if each not in off)


def _expand(formula: Formula, truths: int) -> list[_Branch]:
    """Give the ways in which a formula can be true at a moment, as far as this moment tells."""
    match formula:
        case Proposition(number=number):
            return [(_NOTHING, _NOTHING)] if truths >> number & 1 else []
        case Implies(first=Proposition(number=number), then=Disjunction(of=())):
            return [] if truths >> number & 1 else [(_NOTHING, _NOTHING)]
        case Always(of=of):
            return _together([_expand(of, truths), [(frozenset((formula,)), _NOTHING)]])
        case Eventually(of=of):
            later = frozenset((formula,))
            return _drop_subsumed([*_expand(of, truths), (later, later)])
        case Conjunction(of=parts):
            return _together(_expand(part, truths) for part in parts)
        case Disjunction(of=parts):
            return _drop_subsumed(way for part in parts for way in _expand(part, truths))
        case Implies():
            message = f"an automaton is made of what `opposite` gives: {formula}"
            raise ValueError(message)
        case _:
            assert_never(formula)


def _together(parts: Iterable[list[_Branch]]) -> list[_Branch]:
    """Give the ways in which all parts are true."""
    return reduce(
        lambda some, others: _drop_subsumed(
            (_without_repeats(owed | more), off | also)
            for owed, off in some
            for more, also in others
        ),
        parts,
        [(_NOTHING, _NOTHING)],
    )


def _without_repeats(owed: _Obligations) -> _Obligations:
    """Leave out what another formula says of every moment."""
    return frozenset(each for each in owed if Always(each) not in owed)


def _drop_subsumed(ways: Iterable[_Branch]) -> list[_Branch]:
    """Leave out the ways that owe what another owes, and more: what they accept, it accepts."""
    kept: list[_Branch] = []
    for owed, off in ways:
        if not any(less <= owed and fewer <= off for less, fewer in kept):
            kept = [way for way in kept if not (owed <= way[0] and off <= way[1])]
            kept.append((owed, off))
    return kept


def _reads(owed: Iterable[Formula]) -> int:
    """Give a bit for each condition that the formulas speak of."""
    leaves = {leaf for each in owed for leaf in _subformulas(each) if isinstance(leaf, Proposition)}
    return sum(1 << leaf.number for leaf in leaves)


def _subformulas(formula: Formula) -> Iterator[Formula]:
    """Give a formula and all of its parts."""
    yield formula
    match formula:
        case Proposition():
            return
        case Always(of=of) | Eventually(of=of):
            yield from _subformulas(of)
        case Implies(first=first, then=then):
            yield from _subformulas(first)
            yield from _subformulas(then)
        case Conjunction(of=parts) | Disjunction(of=parts):
            for part in parts:
                yield from _subformulas(part)
        case _:
            assert_never(formula)
