"""Automata for formulas: small, and true to the definition on every run."""

from __future__ import annotations

import pytest
from fuzz.ltl_graphs import formulas, lassos
from hypothesis import given

from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.lasso import Lasso, satisfies

p, q, r, s = (Proposition(number) for number in range(4))


@given(formulas(), lassos())
def test_a_formula_is_true_where_its_opposite_is_false(formula: Formula, lasso: Lasso) -> None:
    assert satisfies(negate(formula), lasso) != satisfies(formula, lasso)


def states_of(formula: Formula) -> int:
    """Count the states of the automaton that looks for runs which break a formula."""
    automaton = BuchiAutomaton(negate(formula))
    seen, left = {automaton.start}, [automaton.start]
    while left:
        state = left.pop()
        for truths in range(16):
            new = {way.target for way in automaton.transitions(state, truths)} - seen
            seen |= new
            left += new
    return len(seen)


@pytest.mark.parametrize(
    ("formula", "states"),
    [
        (Always(p), 2),
        (Always(Implies(p, Eventually(q))), 2),
        (Always(Eventually(p)), 2),
        (Eventually(Always(p)), 1),
        (
            Implies(
                Conjunction(tuple(Always(Eventually(each)) for each in (p, q, r))), Eventually(s)
            ),
            2,
        ),
        (Conjunction(tuple(Always(Eventually(each)) for each in (p, q, r))), 4),
        (Disjunction(tuple(Always(Eventually(each)) for each in (p, q, r))), 2),
    ],
)
def test_few_states_are_made(formula: Formula, states: int) -> None:
    assert states_of(formula) == states


def test_only_the_form_of_opposites_is_read() -> None:
    with pytest.raises(ValueError, match="not in negation normal form"):
        BuchiAutomaton(Implies(p, q)).transitions(0, 1)
