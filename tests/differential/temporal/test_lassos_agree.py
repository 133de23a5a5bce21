"""On generated graphs, the search finds a fair counterexample exactly if there is one.

`python tests/compare_lassos.py --seed K --cases N` compares more cases.
"""

from __future__ import annotations

from fuzz.ltl_graphs import Question, only_runs, questions
from hypothesis import given, settings
from support.oracles.brute_force_lassos import compare, compare_only_run

from modelcheck.semantics.ltl.lasso import Lasso


@settings(deadline=None, max_examples=200)
@given(questions())
def test_a_lasso_is_found_exactly_if_one_violates_the_formula(question: Question) -> None:
    compare(question)


@settings(deadline=None, max_examples=500)
@given(only_runs())
def test_the_only_fair_behaviour_is_found_exactly_if_it_violates_the_formula(
    case: tuple[Question, Lasso],
) -> None:
    compare_only_run(*case)
