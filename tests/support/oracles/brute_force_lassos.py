"""Compare the search for runs with one that only asks the definition, on small graphs.

What is true in a loop, and what is fair, depends on the set of its steps alone, not on their order:
from any of its moments, all of them are still to come.  So it is enough to try one loop for each
strongly connected set of steps, and every state in which a run may end.

What is true at a moment depends on its own truths, and on which `Always` and `Eventually` of the
formula are true at the next one.  So of all runs that begin with a step and of which the same of
these are true, it is enough to lead up to one.  There are finitely many such kinds of runs, and
each is tried.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from itertools import combinations, pairwise

from fuzz.ltl_graphs import MadeGraph, Question

from modelcheck.explicit.liveness.automata.emptiness import find_lasso
from modelcheck.explicit.liveness.automata.graph import StateLasso, positions_of
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.lasso import (
    Lasso,
    Position,
    is_fair,
    satisfies,
    truth_by_position,
    violated_fairness,
)

Step = tuple[int, int]
"""The states before and after; where they are the same, no step led there."""


def compare(question: Question) -> Counter[str]:
    """Compare what is found with what there is, and count it; raise if it differs."""
    formula, kinds, graph = question.formula, question.kinds, question.graph
    everything = frozenset(range(len(kinds)))
    run = find_lasso(formula, kinds, graph)
    if run is not None:
        judge(question, run)
        return Counter({"broken by a run that ends" if run.has_ended else "broken by a loop": 1})
    assert not is_broken(question, everything), "a run that breaks the formula was not found"
    needs_fairness = is_broken(question, frozenset())
    return Counter({"true of every fair run" if needs_fairness else "true of every run": 1})


def compare_only_run(question: Question, lasso: Lasso) -> Counter[str]:
    """Compare what is found in a graph with only one fair run with what is true of that."""
    run = find_lasso(question.formula, question.kinds, question.graph)
    assert (run is None) == satisfies(question.formula, lasso), run
    if run is not None:
        judge(question, run)
    return Counter({"only runs": 1})


def judge(question: Question, run: StateLasso) -> None:
    """Check that a run goes through the graph, is fair, and breaks the formula."""
    graph = question.graph
    assert run.states[0] in graph.starts
    assert all(after in graph.ways(before) for before, after in pairwise(run.states))
    assert run.has_ended or run.states[run.loop] in graph.ways(run.states[-1])
    moments = positions_of(run, graph)
    assert is_fair(question.kinds, moments), f"{run} is not fair"
    assert not satisfies(question.formula, moments), f"{run} does not break the formula"


def is_broken(question: Question, sets: frozenset[int]) -> bool:
    """Say whether a run that is fair to these sets breaks the formula; nothing is searched for."""
    graph = question.graph
    parts = [p for p in set(parts_of(question.formula)) if isinstance(p, Always | Eventually)]
    left: list[tuple[Step, Lasso]] = []
    seen: set[tuple[Step, tuple[bool, ...]]] = set()

    def add(step: Step, true: tuple[bool, ...], lasso: Lasso) -> None:
        """Note a run that begins with a step, unless the same is true of another that does."""
        if (step, true) not in seen:
            seen.add((step, true))
            left.append((step, lasso))

    for steps in _loops(graph):
        moments = tuple(_moment(graph, step) for step in steps)
        loop = Lasso(moments, 0)
        if sets.isdisjoint(violated_fairness(question.kinds, loop)):
            true = [truth_by_position(part, loop) for part in parts]
            for at, step in enumerate(steps):
                add(step, tuple(each[at] for each in true), Lasso(moments[at:] + moments[:at], 0))
    while left:
        (state, _), lasso = left.pop()
        start = _after(_moment(graph, (state, state)), lasso)
        if state in graph.starts and not satisfies(question.formula, start):
            return True
        for before in range(len(graph.steps)):
            if state in graph.ways(before):
                longer = _after(_moment(graph, (before, state)), lasso)
                add((before, state), tuple(satisfies(part, longer) for part in parts), longer)
    return False


def parts_of(formula: Formula) -> Iterator[Formula]:
    """Give a formula and all formulas in it."""
    yield formula
    match formula:
        case Proposition():
            pass
        case Always(of=of) | Eventually(of=of):
            yield from parts_of(of)
        case Implies(first=first, then=then):
            yield from parts_of(first)
            yield from parts_of(then)
        case Conjunction(of=parts) | Disjunction(of=parts):
            for part in parts:
                yield from parts_of(part)


def _loops(graph: MadeGraph) -> Iterator[list[Step]]:
    """Give the ends of runs, and for each connected set of steps a loop that takes them all."""
    for state in range(len(graph.steps)):
        yield [(state, state)]
    steps = [(state, after) for state, ways in enumerate(graph.steps) for after in ways]
    for size in range(2, len(steps) + 1):
        for chosen in combinations(steps, size):
            if {before for before, _ in chosen} == {after for _, after in chosen}:
                loop = _around(chosen)
                if loop is not None:
                    yield loop


def _around(steps: tuple[Step, ...]) -> list[Step] | None:
    """Give a loop that takes all of these steps and no other, if there is one."""
    loop = [steps[0]]
    for step in [*steps[1:], steps[0]]:
        ways = {loop[-1][1]: list[Step]()}
        """The shortest way to each state from where the loop is."""
        for state in (queue := list(ways)):
            for before, after in steps:
                if before == state and after not in ways:
                    ways[after] = [*ways[state], (before, after)]
                    queue.append(after)
        if step[0] not in ways:
            return None
        loop += [*ways[step[0]], step]
    return loop[:-1]


def _moment(graph: MadeGraph, step: Step) -> Position:
    before, after = step
    taken = graph.taken(before, after) if before != after else 0
    return Position(graph.truths(before, after), taken, graph.possible(after))


def _after(moment: Position, lasso: Lasso) -> Lasso:
    return Lasso((moment, *lasso.moments), lasso.loop + 1)
