"""Brute-force oracle for lasso search on small graphs, from the semantics of LTL.

Truth and fairness on a cycle depend only on its set of edges, since all of them recur after every
position. So one cycle per strongly connected edge set suffices, plus stuttering in each state.

Truth at a position depends only on its propositions and on which `Always` and `Eventually`
subformulas hold at the next position. So lassos with the same first edge and the same true temporal
subformulas are equivalent, and only one of each class is extended backwards. There are finitely
many classes, and all are tried.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import combinations, pairwise

from fuzz.ltl_graphs import LabelledGraph, LtlProblem

from modelcheck.liveness.automata.graph import StateLasso, label_lasso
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
    is_fair,
    satisfies,
    truth_by_position,
    violated_fairness,
)
from support.lassos import find_lasso

Step = tuple[int, int]
"""(source, target); equal states mean a stuttering or initial position."""


def compare_with_brute_force(problem: LtlProblem) -> Counter[str]:
    """Assert that the lasso search agrees with brute force, and count the outcome."""
    formula, kinds, graph = problem.formula, problem.kinds, problem.graph
    everything = frozenset(range(len(kinds)))
    run = find_lasso(formula, kinds, graph)
    if run is not None:
        assert_counterexample(problem, run)
        return Counter(
            {"violated by stuttering" if run.is_stuttering else "violated by a cycle": 1}
        )
    assert not has_counterexample(problem, everything), "the search missed a counterexample"
    needs_fairness = has_counterexample(problem, frozenset())
    return Counter({"holds under fairness" if needs_fairness else "holds without fairness": 1})


def compare_single_behaviour(problem: LtlProblem, lasso: Lasso) -> Counter[str]:
    """Check the lasso search on a graph whose only fair behaviour is `lasso`."""
    run = find_lasso(problem.formula, problem.kinds, problem.graph)
    assert (run is None) == satisfies(problem.formula, lasso), run
    if run is not None:
        assert_counterexample(problem, run)
    return Counter({"single behaviours": 1})


def assert_counterexample(problem: LtlProblem, run: StateLasso) -> None:
    """Assert that `run` is a fair path of the graph that violates the formula."""
    graph = problem.graph
    assert run.states[0] in graph.starts
    assert all(after in graph.successors(before) for before, after in pairwise(run.states))
    assert run.is_stuttering or run.states[run.loop] in graph.successors(run.states[-1])
    positions = label_lasso(run, graph)
    assert is_fair(problem.kinds, positions), f"{run} is not fair"
    assert not satisfies(problem.formula, positions), f"{run} does not violate the formula"


def has_counterexample(problem: LtlProblem, sets: frozenset[int]) -> bool:
    """Return whether a behaviour that is fair for `sets` violates the formula."""
    graph = problem.graph
    parts = [p for p in set(subformulas(problem.formula)) if isinstance(p, Always | Eventually)]
    pending: list[tuple[Step, Lasso]] = []
    seen: set[tuple[Step, tuple[bool, ...]]] = set()

    def add(step: Step, true: tuple[bool, ...], lasso: Lasso) -> None:
        """Queue a lasso unless an equivalent one has been seen."""
        if (step, true) not in seen:
            seen.add((step, true))
            pending.append((step, lasso))

    for steps in _candidate_cycles(graph):
        positions = tuple(_position_after(graph, step) for step in steps)
        loop = Lasso(positions, 0)
        if sets.isdisjoint(violated_fairness(problem.kinds, loop)):
            true = [truth_by_position(part, loop) for part in parts]
            for index, step in enumerate(steps):
                add(
                    step,
                    tuple(each[index] for each in true),
                    Lasso(positions[index:] + positions[:index], 0),
                )
    while pending:
        (state, _), lasso = pending.pop()
        start = _prepend_position(_position_after(graph, (state, state)), lasso)
        if state in graph.starts and not satisfies(problem.formula, start):
            return True
        for before in range(len(graph.steps)):
            if state in graph.successors(before):
                longer = _prepend_position(_position_after(graph, (before, state)), lasso)
                add((before, state), tuple(satisfies(part, longer) for part in parts), longer)
    return False


def subformulas(formula: Formula) -> Iterator[Formula]:
    """Yield `formula` and all its subformulas."""
    yield formula
    match formula:
        case Proposition():
            pass
        case Always(of=operand) | Eventually(of=operand):
            yield from subformulas(operand)
        case Implies(first=first, then=then):
            yield from subformulas(first)
            yield from subformulas(then)
        case Conjunction(of=parts) | Disjunction(of=parts):
            for part in parts:
                yield from subformulas(part)


def _candidate_cycles(graph: LabelledGraph) -> Iterator[list[Step]]:
    """Yield each stuttering loop, and a covering cycle for each strongly connected edge set."""
    for state in range(len(graph.steps)):
        yield [(state, state)]
    steps = [(state, after) for state, successors in enumerate(graph.steps) for after in successors]
    for size in range(2, len(steps) + 1):
        for chosen in combinations(steps, size):
            if {before for before, _ in chosen} == {after for _, after in chosen}:
                loop = _covering_cycle(chosen)
                if loop is not None:
                    yield loop


def _covering_cycle(steps: tuple[Step, ...]) -> list[Step] | None:
    """Return a cycle that uses exactly these edges, if there is one."""
    loop = [steps[0]]
    for step in [*steps[1:], steps[0]]:
        paths = {loop[-1][1]: list[Step]()}
        """The shortest path to each state from the end of `loop`."""
        for state in (queue := list(paths)):
            for before, after in steps:
                if before == state and after not in paths:
                    paths[after] = [*paths[state], (before, after)]
                    queue.append(after)
        if step[0] not in paths:
            return None
        loop += [*paths[step[0]], step]
    return loop[:-1]


def _position_after(graph: LabelledGraph, step: Step) -> Position:
    before, after = step
    taken = graph.taken(before, after) if before != after else 0
    return Position(graph.label(before, after), taken, graph.enabled(after))


def _prepend_position(position: Position, lasso: Lasso) -> Lasso:
    return Lasso((position, *lasso.positions), lasso.loop + 1)
