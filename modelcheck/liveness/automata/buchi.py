"""Translate LTL to a transition-based generalised Büchi automaton, on the fly.

A state is a set of obligations: formulas that must hold from the next position on. Each
`Eventually` subformula has an acceptance set, made of the transitions that do not postpone it. A
word is accepted if some run visits every acceptance set infinitely often.

Source: compare Gerth, Peled, Vardi and Wolper, "Simple on-the-fly automatic verification of linear
temporal logic", 1995.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import product
from typing import Final, TypeAlias, assert_never

from modelcheck.semantics.ltl import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Lasso,
    Position,
    Proposition,
    satisfies,
    subformulas,
)
from modelcheck.source.frozen import frozen

_Obligations: TypeAlias = frozenset[Formula]
_Branch: TypeAlias = tuple[_Obligations, _Obligations]
"""A tableau branch: the obligations for the next position, and the postponed eventualities."""
_NOTHING: _Obligations = frozenset()

TRUE: Final = Conjunction(())
FALSE: Final = Disjunction(())


@frozen(slots=True)
class Transition:
    """A transition to `target`, with the mask of its acceptance sets."""

    target: int
    acceptance: int


class BuchiAutomaton:
    """The automaton of a formula. States are numbered as they are reached.

    Requires: the formula is in the normal form that `negate` returns.
    """

    start = 0
    """The initial state."""

    def __init__(self, formula: Formula) -> None:
        eventualities = (part for part in subformulas(formula) if isinstance(part, Eventually))
        self._eventualities = tuple(dict.fromkeys(eventualities))
        self.acceptance_mask = (1 << len(self._eventualities)) - 1
        """The mask of all acceptance sets."""
        self._obligations: list[_Obligations] = [frozenset((formula,))]
        self._state_ids = {self._obligations[0]: 0}
        self._proposition_masks = [_proposition_mask(self._obligations[0])]
        self._transitions: dict[tuple[int, int], tuple[Transition, ...]] = {}
        self._stutter_cache: dict[tuple[int, int], bool] = {}

    def transitions(self, state: int, label: int) -> tuple[Transition, ...]:
        """Return the transitions from a state on a label (a mask of true propositions).

        Results are memoised on the state and on the propositions that it reads.
        """
        key = state, label & self._proposition_masks[state]
        cached = self._transitions.get(key)
        if cached is None:
            branches = _conjoin_branches(
                _tableau_branches(obligation, label) for obligation in self._obligations[state]
            )
            cached = tuple(
                Transition(self._intern_state(obligations), self._acceptance_sets(postponed))
                for obligations, postponed in branches
            )
            self._transitions[key] = cached
        return cached

    def accepts_stuttering(self, state: int, label: int) -> bool:
        """Return whether the state accepts the word that repeats this label forever."""
        key = state, label & self._proposition_masks[state]
        cached = self._stutter_cache.get(key)
        if cached is None:
            stuttering = Lasso((Position(label),), 0)
            cached = all(
                satisfies(obligation, stuttering) for obligation in self._obligations[state]
            )
            self._stutter_cache[key] = cached
        return cached

    def is_universal(self, state: int) -> bool:
        """Return whether a state has no obligations left, and so accepts every continuation."""
        return not self._obligations[state]

    def can_become_universal(self, state: int, labels: Iterable[int]) -> bool:
        """Return whether one step, with any of these labels, leads to a universal state."""
        return any(
            self.is_universal(move.target)
            for label in labels
            for move in self.transitions(state, label)
        )

    def _intern_state(self, obligations: _Obligations) -> int:
        state = self._state_ids.setdefault(obligations, len(self._obligations))
        if state == len(self._obligations):
            self._obligations.append(obligations)
            self._proposition_masks.append(_proposition_mask(obligations))
        return state

    def _acceptance_sets(self, postponed: _Obligations) -> int:
        return sum(
            1 << n
            for n, eventuality in enumerate(self._eventualities)
            if eventuality not in postponed
        )


def _tableau_branches(formula: Formula, label: int) -> list[_Branch]:
    """Return the tableau branches on which a formula can hold, given the current label."""
    match formula:
        case Proposition(number=number):
            return [(_NOTHING, _NOTHING)] if label >> number & 1 else []
        case Implies(first=Proposition(number=number), then=Disjunction(of=())):
            return [] if label >> number & 1 else [(_NOTHING, _NOTHING)]
        case Always(of=of):
            return _conjoin_branches(
                [_tableau_branches(of, label), [(frozenset((formula,)), _NOTHING)]]
            )
        case Eventually(of=of):
            later = frozenset((formula,))
            return _drop_subsumed([*_tableau_branches(of, label), (later, later)])
        case Conjunction(of=operands):
            return _conjoin_branches(_tableau_branches(operand, label) for operand in operands)
        case Disjunction(of=operands):
            return _drop_subsumed(
                branch for operand in operands for branch in _tableau_branches(operand, label)
            )
        case Implies():
            message = f"the formula is not in negation normal form: {formula}"
            raise ValueError(message)
        case _:
            assert_never(formula)


def _conjoin_branches(operands: Iterable[list[_Branch]]) -> list[_Branch]:
    branches = [(_NOTHING, _NOTHING)]
    for operand in operands:
        branches = _drop_subsumed(
            (_drop_implied_obligations(left[0] | right[0]), left[1] | right[1])
            for left, right in product(branches, operand)
        )
    return branches


def _drop_implied_obligations(obligations: _Obligations) -> _Obligations:
    """Drop each obligation `f` that is implied by an obligation `Always(f)`."""
    return frozenset(
        obligation for obligation in obligations if Always(obligation) not in obligations
    )


def _drop_subsumed(branches: Iterable[_Branch]) -> list[_Branch]:
    """Drop each branch that has a superset of another's obligations and postponements."""
    kept: list[_Branch] = []
    for branch in branches:
        if not any(_subsumes(other, branch) for other in kept):
            kept = [other for other in kept if not _subsumes(branch, other)]
            kept.append(branch)
    return kept


def _subsumes(first: _Branch, second: _Branch) -> bool:
    return first[0] <= second[0] and first[1] <= second[1]


def _proposition_mask(obligations: Iterable[Formula]) -> int:
    parts = {part for obligation in obligations for part in subformulas(obligation)}
    return sum(1 << part.number for part in parts if isinstance(part, Proposition))


# --- Negate an LTL formula and simplify it in negation normal form.
#
# For example, G(p -> F q) becomes F(p and G not q). The only `Implies` left is
# `Implies(Proposition(n), FALSE)`, a negated proposition. Operators are merged where possible: F p
# or F q becomes F(p or q), GF p or GF q becomes GF(p or q), and FG p and FG q becomes FG(p and q).


def negate(formula: Formula) -> Formula:
    """Return the negation of a formula, in negation normal form."""
    return _to_nnf(formula, is_positive=False)


def _to_nnf(formula: Formula, *, is_positive: bool) -> Formula:
    """Return the normal form of the formula if `is_positive`, else of its negation."""
    both, either = (
        (_make_conjunction, _make_disjunction)
        if is_positive
        else (_make_disjunction, _make_conjunction)
    )
    match formula:
        case Proposition():
            return formula if is_positive else Implies(formula, FALSE)
        case Always(of=of):
            inner = _to_nnf(of, is_positive=is_positive)
            return _make_always(inner) if is_positive else _make_eventually(inner)
        case Eventually(of=of):
            inner = _to_nnf(of, is_positive=is_positive)
            return _make_eventually(inner) if is_positive else _make_always(inner)
        case Implies(first=first, then=then):
            premise = _to_nnf(first, is_positive=not is_positive)
            return either([premise, _to_nnf(then, is_positive=is_positive)])
        case Conjunction(of=operands):
            return both([_to_nnf(operand, is_positive=is_positive) for operand in operands])
        case Disjunction(of=operands):
            return either([_to_nnf(operand, is_positive=is_positive) for operand in operands])
        case _:
            assert_never(formula)


def _make_always(inner: Formula) -> Formula:
    match inner:
        case Always() | Eventually(of=Always()) | Conjunction(of=()) | Disjunction(of=()):
            return inner
        case _:
            return Always(inner)


def _make_eventually(inner: Formula) -> Formula:
    match inner:
        case Eventually() | Always(of=Eventually()) | Conjunction(of=()) | Disjunction(of=()):
            return inner
        case _:
            return Eventually(inner)


def _make_conjunction(operands: Sequence[Formula]) -> Formula:
    others: list[Formula] = []
    persistent: list[Formula] = []  # the operands of FG
    for operand in operands:
        for conjunct in operand.of if isinstance(operand, Conjunction) else (operand,):
            match conjunct:
                case Disjunction(of=()):
                    return FALSE
                case Eventually(of=Always(of=of)):
                    persistent.append(of)
                case _:
                    others.append(conjunct)
    if persistent:
        others.append(_make_eventually(_make_always(_make_conjunction(persistent))))
    return others[0] if len(others) == 1 else Conjunction(tuple(dict.fromkeys(others)))


def _make_disjunction(operands: Sequence[Formula]) -> Formula:
    others: list[Formula] = []
    eventual: list[Formula] = []  # the operands of F
    recurrent: list[Formula] = []  # the operands of GF
    for operand in operands:
        for disjunct in operand.of if isinstance(operand, Disjunction) else (operand,):
            match disjunct:
                case Conjunction(of=()):
                    return TRUE
                case Eventually(of=of):
                    eventual.append(of)
                case Always(of=Eventually(of=of)):
                    recurrent.append(of)
                case _:
                    others.append(disjunct)
    if eventual:
        others.append(_make_eventually(_make_disjunction(eventual)))
    if recurrent:
        others.append(_make_always(_make_eventually(_make_disjunction(recurrent))))
    return others[0] if len(others) == 1 else Disjunction(tuple(dict.fromkeys(others)))
