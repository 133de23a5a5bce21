"""The engines and BMC find the same lassos as a direct search of a generated graph.

Each graph is rendered as a spec with one temporal claim.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Final

import pytest
from fuzz.ltl_graphs import LtlProblem, ltl_problems
from hypothesis import HealthCheck, given, settings
from support.engines import explore_native, load_program
from support.fuzzing import example_count
from support.graph_specs import render_graph_spec
from support.lassos import find_lasso
from support.oracles.method_comparison import lasso_lengths, only_result

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Options, OptLevel
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.request import CheckRequest

pytestmark = pytest.mark.thorough_except("test_both_engines_find_the_lassos_of_a_graph")

GRAPHS: Final = example_count(20, 40)
BOUNDED: Final = example_count(12, 25)
LONGEST: Final = 9
"""The BMC depth when there is no lasso."""


def compare_engines_on_graph(question: LtlProblem, folder: Path) -> bool:
    """Compare both engines with the direct search; return whether the formula is violated."""
    text = render_graph_spec(question)
    path = folder / "graph.py"
    path.write_text(text, encoding="utf-8")
    program = load_program(path, "Graph")
    options = Options(properties=frozenset({"claimed"}))
    actual, expected = (
        explore_native(program, options, workers=1, opt_levels=(OptLevel.NONE,)),
        explore(program, options),
    )
    assert actual.properties == expected.properties, f"{text}\n\n{actual}\n\n{expected}"
    lasso = find_lasso(question.formula, question.kinds, question.graph)
    assert _has_lasso(actual) == (lasso is not None), f"{text}\n\n{actual}\n\n{lasso}"
    return lasso is not None


def _has_lasso(result: Result) -> bool:
    """Bad prefixes are compared in `test_bad_prefixes_and_vacuity.py`."""
    verdicts = (each.verdict for each in result.properties)
    return any(isinstance(each, Violated) and each.loop is not None for each in verdicts)


def compare_bmc_on_graph(question: LtlProblem, folder: Path) -> bool:
    """Compare BMC with the Python engine; return whether the formula is violated."""
    path = folder / "bounded.py"
    path.write_text(render_graph_spec(question), encoding="utf-8")
    options = Options(properties=frozenset({"claimed"}))
    expected = lasso_lengths(explore(load_program(path, "Graph"), options))
    depth = expected.get("claimed", LONGEST)
    request = CheckRequest(str(path), limits=Limits(depth=depth), properties=("claimed",))
    bounded = only_result(check(replace(request, is_bounded=True)))
    assert bounded is not None
    actual = lasso_lengths(bounded)
    assert actual.keys() == expected.keys(), f"{path.read_text()}\n\n{actual}\n\n{expected}"
    return bool(actual)


def test_both_engines_find_the_lassos_of_a_graph(tmp_path: Path) -> None:
    run_on_random_graphs(GRAPHS, lambda question: compare_engines_on_graph(question, tmp_path))


def test_bmc_finds_the_lassos_of_a_graph(tmp_path: Path) -> None:
    run_on_random_graphs(BOUNDED, lambda question: compare_bmc_on_graph(question, tmp_path))


def run_on_random_graphs(graphs: int, is_violated: Callable[[LtlProblem], bool]) -> None:
    """Run a comparison on random graphs, asserting that both verdicts occur often enough."""
    answers: Counter[bool] = Counter()

    @settings(
        max_examples=graphs,
        deadline=None,
        database=None,
        suppress_health_check=[HealthCheck.too_slow],
    )
    @given(ltl_problems())
    def check_graph(question: LtlProblem) -> None:
        answers[is_violated(question)] += 1

    check_graph()
    assert min(answers[True], answers[False]) >= graphs // 8
