"""On graphs that are made up, both engines find the runs that the search on the graph itself finds.

Each graph becomes a spec: its states, the steps between them, and what is claimed of its runs.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Final

from fuzz.ltl_graphs import Question, questions
from hypothesis import HealthCheck, given, settings
from support.engines import natively, program_of
from support.graph_specs import spec_of
from support.oracles.method_comparison import result_of, whole_runs
from support.thoroughness import examples

from modelcheck.commands.bmc import check_bounded
from modelcheck.commands.common.request import CheckRequest
from modelcheck.explicit.engines.reference import explore
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.liveness.automata.emptiness import find_lasso
from modelcheck.explicit.options import Options
from modelcheck.semantics.results.verdict import Limits, Result, Violated

GRAPHS: Final = examples(20, 40)
BOUNDED: Final = examples(12, 25)
LONGEST: Final = 9
"""Of how many steps runs are looked at where there is none to be found."""


def compare(question: Question, folder: Path) -> bool:
    """Compare what is said of a graph; tell whether a run breaks its formula."""
    text = spec_of(question)
    path = folder / "graph.py"
    path.write_text(text, encoding="utf-8")
    program = program_of(path, "Graph")
    options = Options(properties=frozenset({"claimed"}))
    found, expected = (
        natively(program, options, workers=1, cares=(OptLevel.QUICK,)),
        explore(program, options),
    )
    assert found.properties == expected.properties, f"{text}\n\n{found}\n\n{expected}"
    run = find_lasso(question.formula, question.kinds, question.graph)
    assert _has_lasso(found) == (run is not None), f"{text}\n\n{found}\n\n{run}"
    return run is not None


def _has_lasso(result: Result) -> bool:
    """Bad prefixes are compared in `test_bad_prefixes_and_vacuity.py`."""
    verdicts = (each.verdict for each in result.properties)
    return any(isinstance(each, Violated) and each.loop is not None for each in verdicts)


def compare_bounded(question: Question, folder: Path) -> bool:
    """Compare what z3 gave up on a graph; tell whether a run breaks its formula."""
    path = folder / "bounded.py"
    path.write_text(spec_of(question), encoding="utf-8")
    options = Options(properties=frozenset({"claimed"}))
    expected = whole_runs(explore(program_of(path, "Graph"), options))
    depth = expected.get("claimed", LONGEST)
    request = CheckRequest(str(path), limits=Limits(depth=depth), properties=("claimed",))
    bounded = result_of(check_bounded(request))
    assert bounded is not None
    found = whole_runs(bounded)
    assert found.keys() == expected.keys(), f"{path.read_text()}\n\n{found}\n\n{expected}"
    return bool(found)


def test_engines_find_the_runs_that_are_in_a_graph(tmp_path: Path) -> None:
    look_at(GRAPHS, lambda question: compare(question, tmp_path))


def test_z3_finds_the_runs_that_are_in_a_graph(tmp_path: Path) -> None:
    look_at(BOUNDED, lambda question: compare_bounded(question, tmp_path))


def look_at(graphs: int, is_broken: Callable[[Question], bool]) -> None:
    """Look at so many graphs; some runs break their formulas, and some do not."""
    answers: Counter[bool] = Counter()

    @settings(
        max_examples=graphs,
        deadline=None,
        database=None,
        suppress_health_check=[HealthCheck.too_slow],
    )
    @given(questions())
    def look(question: Question) -> None:
        answers[is_broken(question)] += 1

    look()
    assert min(answers[True], answers[False]) >= graphs // 8
