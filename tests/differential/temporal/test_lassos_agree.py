"""On generated graphs, the search finds a fair counterexample exactly if there is one.

`tests/campaigns/compare_lassos.py --seed K --cases N` compares more cases.
"""

from __future__ import annotations

import pytest
from fuzz.ltl_graphs import LtlProblem, ltl_problems, single_behaviour_problems
from hypothesis import given, settings
from support.fuzzing import example_count
from support.oracles.brute_force_lassos import compare_single_behaviour, compare_with_brute_force

from modelcheck.semantics.ltl import Lasso

pytestmark = pytest.mark.thorough_except(
    "test_a_lasso_is_found_exactly_if_one_violates_the_formula",
    "test_the_only_fair_behaviour_is_found_exactly_if_it_violates_the_formula",
)


@settings(deadline=None, max_examples=example_count(100, 200))
@given(ltl_problems())
def test_a_lasso_is_found_exactly_if_one_violates_the_formula(question: LtlProblem) -> None:
    compare_with_brute_force(question)


@settings(deadline=None, max_examples=example_count(250, 500))
@given(single_behaviour_problems())
def test_the_only_fair_behaviour_is_found_exactly_if_it_violates_the_formula(
    case: tuple[LtlProblem, Lasso],
) -> None:
    compare_single_behaviour(*case)
