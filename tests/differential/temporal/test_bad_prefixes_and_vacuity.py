"""Bad prefixes and vacuous liveness on generated graphs, against brute-force definitions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import count, islice, pairwise, product
from pathlib import Path
from typing import Final

import pytest
from fuzz.ltl_graphs import LtlProblem, random_formula, random_problem
from fuzz.source.draw import RandomSource, seeded_randint
from support.engines import explore_native, load_program
from support.fuzzing import example_count
from support.graph_specs import render_graph_spec
from support.lassos import find_lasso
from support.oracles.method_comparison import only_result
from support.sample_specs import replace_once

from modelcheck.commands.check.command import check
from modelcheck.engines.options import Options, OptLevel
from modelcheck.report.explanations.vacuity import vacuity_trace
from modelcheck.results.vacuity import ForcedFault, NoFairBehaviour, UnsatisfiedPremise
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.request import CheckRequest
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
    has_bad_prefix,
    is_refuted,
    satisfies,
)
from modelcheck.semantics.trace import Trace

pytestmark = pytest.mark.thorough_except(
    "test_a_prefix_refutes_a_formula_exactly_if_no_continuation_satisfies_it"
)

FALSE: Final = Disjunction(())
MAX_OCCURRENCES: Final = 4
MAX_STEPS: Final = 6
OPTIONS: Final = Options(properties=frozenset({"claimed"}))

FAULT: Final = """
    @action(fault=True)
    def fail(self, to: Annotated[int, Interval(ge=0, le={outside})]) -> None:
        require(self.at * {many} + to in {steps})
        self.at = to
"""


@cache
def separate_occurrences(claim: Formula) -> tuple[Formula, tuple[int, ...]]:
    """Return the formula with a new proposition for each occurrence, and their old numbers."""
    old: list[int] = []

    def rename(part: Formula) -> Formula:
        match part:
            case Proposition(number=number):
                old.append(number)
                return Proposition(len(old) - 1)
            case Always(of=of) | Eventually(of=of):
                return type(part)(rename(of))
            case Implies(first=first, then=then):
                return Implies(rename(first), rename(then))
            case Conjunction(of=parts) | Disjunction(of=parts):
                return type(part)(tuple(map(rename, parts)))

    return rename(claim), tuple(old)


@cache
def is_bad_prefix(claim: Formula, labels: tuple[int, ...]) -> bool:
    """Try every continuation of up to two positions that ends in a cycle."""
    renamed, old = separate_occurrences(claim)
    prefix = [sum((label >> was & 1) << n for n, was in enumerate(old)) for label in labels]
    return not any(
        satisfies(renamed, Lasso(tuple(map(Position, (*prefix, *rest))), len(prefix) + loop))
        for length in (1, 2)
        for rest in product(range(1 << len(old)), repeat=length)
        for loop in range(length)
    )


def small_formula(rng: RandomSource) -> Formula:
    return next(
        f
        for _ in count()
        if len(separate_occurrences(f := random_formula(rng))[1]) <= MAX_OCCURRENCES
    )


def test_a_prefix_refutes_a_formula_exactly_if_no_continuation_satisfies_it() -> None:
    answers: Counter[bool] = Counter()
    for number in range(example_count(400, 20_000)):
        rng = RandomSource(seeded_randint(1, number))
        claim = small_formula(rng)
        labels = tuple(rng.number(0, 7) for _ in range(rng.number(1, 4)))
        expected = is_bad_prefix(claim, labels)
        assert is_refuted(claim, labels) == expected, (claim, labels)
        assert has_bad_prefix(claim) or not expected
        answers[expected] += 1
    assert min(answers[True], answers[False]) >= 40


def problems_without_lassos(seed: int) -> Iterator[LtlProblem]:
    """Yield problems that have no fair counterexample within the constraint."""
    for number in count():
        rng = RandomSource(seeded_randint(seed, number))
        problem = replace(random_problem(rng), formula=small_formula(rng))
        if find_lasso(problem.formula, problem.kinds, problem.graph) is None:
            yield problem


def successors(problem: LtlProblem, state: int) -> Sequence[int]:
    """Return the successors in the spec of the graph, which has one state beyond the cut."""
    graph, outside = problem.graph, len(problem.graph.steps)
    if state == outside:
        return ()
    within = graph.steps[state]
    leaves = any(
        graph.enabled_masks[state] >> n & 1
        and not any(graph.taken(state, to) >> n & 1 for to in within)
        for n in range(len(problem.kinds))
    )
    return (*within, outside) if leaves else within


def is_bad_path(problem: LtlProblem, path: Sequence[int]) -> bool:
    labels = (problem.graph.labels.get(step, (0, 0))[0] for step in pairwise((path[0], *path)))
    return is_bad_prefix(problem.formula, tuple(labels))


def shortest_bad_path(problem: LtlProblem) -> int | None:
    paths = [(start,) for start in problem.graph.starts]
    for steps in range(MAX_STEPS + 1):
        if any(is_bad_path(problem, path) for path in paths):
            return steps
        paths = [(*path, to) for path in paths for to in successors(problem, path[-1])]
    return None


def is_open_at_cut(problem: LtlProblem, path: Sequence[int]) -> bool:
    """Return whether a path ends beyond the cut, and violates the claim if it stutters there."""
    steps = pairwise((path[0], *path, path[-1]))
    positions = tuple(Position(problem.graph.labels.get(step, (0, 0))[0]) for step in steps)
    is_cut = path[-1] == len(problem.graph.steps)
    return is_cut and not satisfies(problem.formula, Lasso(positions, len(path)))


def has_open_path_to_cut(problem: LtlProblem) -> bool:
    paths = [(start,) for start in problem.graph.starts]
    for _ in range(MAX_STEPS):
        paths = [(*path, to) for path in paths for to in successors(problem, path[-1])]
        if any(is_open_at_cut(problem, path) for path in paths):
            return True
    return False


def checked_path(problem: LtlProblem, trace: Trace) -> list[int]:
    """Return the states of a trace, having checked that it is a path of the graph."""
    path = [at for step in trace.steps for at in step.state or () if isinstance(at, int)]
    assert path[0] in problem.graph.starts
    assert all(to in successors(problem, state) for state, to in pairwise(path))
    return path


def results_by_engine(path: Path, text: str, *, in_all_engines: bool) -> list[Result]:
    """Return the Python engine's result and optionally BMC's, asserting that native agrees."""
    path.write_text(text, encoding="utf-8")
    program = load_program(path, "Graph")
    result = explore(program, OPTIONS)
    if not in_all_engines:
        return [result]
    native = explore_native(program, OPTIONS, workers=1, opt_levels=(OptLevel.NONE,))
    assert (native.properties, native.untested) == (result.properties, result.untested), text
    request = CheckRequest(str(path), limits=Limits(depth=MAX_STEPS), properties=("claimed",))
    bounded = only_result(check(replace(request, is_bounded=True)))
    assert bounded is not None
    return [result, bounded]


def uses_all_engines(seen: int) -> bool:
    """Return whether a case is among the first of its kind, which all engines check."""
    return seen < example_count(2, 60)


def test_engines_report_the_shortest_bad_prefix_and_nothing_else(tmp_path: Path) -> None:
    answers: Counter[str] = Counter()
    refutable = (each for each in problems_without_lassos(2) if has_bad_prefix(each.formula))
    for problem in islice(refutable, example_count(60, 1500)):
        expected = shortest_bad_path(problem)
        kind = "none" if expected is None else "steps" if expected else "initial"
        text = render_graph_spec(problem)
        for result in results_by_engine(
            tmp_path / "graph.py", text, in_all_engines=uses_all_engines(answers[kind])
        ):
            (claim,) = result.properties
            steps = None
            if isinstance(claim.verdict, Violated):
                assert claim.verdict.loop is None
                assert is_bad_path(problem, checked_path(problem, claim.verdict.trace)), text
                steps = claim.verdict.trace.depth
            assert steps == expected or (expected is None and (steps or 0) > MAX_STEPS), text
        answers[kind] += 1
    assert len(answers) == 3


def with_faults(problem: LtlProblem) -> tuple[str, LtlProblem]:
    """Return the spec with a fault for every step to a lower state, and no such step fair."""
    graph, outside = problem.graph, len(problem.graph.steps)
    faults = {(a, b) for a, targets in enumerate(graph.steps) for b in targets if b < a}
    labels = {
        step: (truths, 0 if step in faults else sets)
        for step, (truths, sets) in graph.labels.items()
    }
    enabled = list(graph.enabled_masks)
    for state, targets in enumerate(graph.steps):
        for to in targets:
            enabled[state] &= ~graph.taken(state, to)
        for to in targets:
            enabled[state] |= labels[state, to][1]
    steps = {99, *(a * (outside + 1) + b for a, b in faults)}
    text = replace_once(
        render_graph_spec(problem),
        "self.at = to\n",
        "require(to > self.at)\n        self.at = to\n",
    )
    text += FAULT.format(outside=outside, many=outside + 1, steps=steps)
    return text, replace(problem, graph=replace(graph, labels=labels, enabled_masks=tuple(enabled)))


def expected_vacuity(
    problem: LtlProblem, premise: Formula, without_faults: LtlProblem
) -> type | None:
    if find_lasso(FALSE, problem.kinds, problem.graph) is None:
        return NoFairBehaviour
    if find_lasso(Implies(premise, FALSE), problem.kinds, problem.graph) is None:
        return UnsatisfiedPremise
    if find_lasso(problem.formula, problem.kinds, without_faults.graph) is not None:
        return ForcedFault
    return None


@pytest.mark.parametrize(
    "premise",
    [Proposition(0), Always(Eventually(Proposition(0))), Eventually(Always(Proposition(0)))],
)
def test_engines_report_vacuity_exactly_where_the_graph_has_it(
    tmp_path: Path, premise: Formula
) -> None:
    claim = Implies(premise, Eventually(Proposition(1)))
    answers: Counter[type | None] = Counter()
    wanted = example_count(4, 60)
    for number in range(example_count(1500, 20_000)):
        problem = replace(random_problem(RandomSource(seeded_randint(3, number))), formula=claim)
        if find_lasso(claim, problem.kinds, problem.graph) is not None:
            continue
        text, without_faults = with_faults(problem)
        expected = expected_vacuity(problem, premise, without_faults)
        if answers[expected] >= wanted:
            continue
        is_thorough = answers[expected] < example_count(int(premise == Proposition(0)), 20)
        result, *bounded = results_by_engine(
            tmp_path / "graph.py", text, in_all_engines=is_thorough
        )
        notes = [each.cause for each in result.untested if each.name == "claimed"]
        if not all(each.is_vacuous_liveness for each in result.untested if each.name == "claimed"):
            assert expected is UnsatisfiedPremise  # reported as a condition that is never true
            continue
        assert [*map(type, notes)] == ([] if expected is None else [expected]), text
        traces = [trace for each in result.untested if (trace := vacuity_trace(each)) is not None]
        assert traces or expected is not NoFairBehaviour or not has_open_path_to_cut(problem), text
        assert all(is_open_at_cut(problem, checked_path(problem, each)) for each in traces), text
        for other in bounded:
            is_exhaustive = other.properties == result.properties or other.complete
            kinds = [type(each.cause) for each in other.untested]
            assert kinds == ([*map(type, notes)] if is_exhaustive else []), text
        answers[expected] += 1
    assert len(answers) == 4
