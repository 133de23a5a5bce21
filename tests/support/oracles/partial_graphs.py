"""Compare the lasso search on the first levels of a graph with brute force."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from fuzz.ltl_graphs import LtlProblem

from support.lassos import find_lasso
from support.oracles.brute_force_lassos import assert_counterexample, has_counterexample


def first_levels(problem: LtlProblem, levels: int) -> LtlProblem:
    """Return the subgraph of the first BFS levels.  Edges that leave it still count as enabled."""
    graph = problem.graph
    expanded = set(graph.starts)
    for _ in range(levels - 1):
        expanded |= {after for state in expanded for after in graph.successors(state)}
    steps = tuple(
        tuple(after for after in successors if {state, after} <= expanded)
        for state, successors in enumerate(graph.steps)
    )
    return replace(problem, graph=replace(graph, steps=steps))


def is_violated(problem: LtlProblem) -> bool:
    """Return whether brute force finds a fair counterexample."""
    return has_counterexample(problem, frozenset(range(len(problem.kinds))))


def compare_partial_graph(problem: LtlProblem, levels: int) -> Counter[str]:
    """Assert that no lasso in the first levels is missed, and that each is one of the whole."""
    partial = first_levels(problem, levels)
    lasso = find_lasso(partial.formula, partial.kinds, partial.graph)
    if lasso is None:
        assert not is_violated(partial), "the search missed a counterexample in a partial graph"
        return Counter({"partial graphs without a lasso": 1})
    assert_counterexample(problem, lasso)
    return Counter({"partial graphs with a lasso": 1})
