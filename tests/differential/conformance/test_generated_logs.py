"""The searches, with each of their rules, agree with an exhaustive search on generated logs."""

from __future__ import annotations

from pathlib import Path

import pytest
from fuzz.logged_specs import generate_spec
from fuzz.logs import LogGenerator, bind_locations
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.oracles.naive_conformance import Answer, StateGraph, decide_naively, is_explanation

from modelcheck.conformance.growth import load_subject
from modelcheck.conformance.search.depth_first import ALL_RULES, NO_RULES, Rule
from modelcheck.conformance.search.general import search, search_all
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.conformance.search.witness import replay_witness
from modelcheck.conformance.trail.engine import search_in_place
from modelcheck.engines.python.spec_model import SpecModel
from modelcheck.engines.python.transition_system import TransitionSystem

pytestmark = pytest.mark.thorough_except(
    "test_every_rule_keeps_the_verdict_of_an_exhaustive_search[4]"
)

LOGS_PER_SPEC = 182
MAX_NODES = 300 if IS_FUZZING else 50
RULE_SETS = (NO_RULES, *Rule)


class Subject:
    """A generated spec, loaded."""

    def __init__(self, seed: int, folder: Path) -> None:
        self.spec = generate_spec(seed)
        path = folder / "generated.py"
        path.write_text(self.spec.source, encoding="utf-8")
        prepared = load_subject(str(path), ()).initial
        self.program = prepared.program
        self.model = SpecModel(TransitionSystem(self.program))
        self.graph = StateGraph(self.model)
        classes = prepared.loaded.classes  # It lacks the sorts that the spec does not use.
        self.locations = bind_locations(
            self.spec.locations, *(classes.get(s, [None]) for s in "PK")
        )

    def logs(self, seed: int):
        """Yield the logs that the oracle can decide, with its answers."""
        attempt = count = 0
        while count < LOGS_PER_SPEC:
            attempt += 1
            is_corrupted = attempt % 8 > 0
            generator = LogGenerator(self.graph, self.locations, 10_000 * seed + attempt)
            problem = generator.generate(is_corrupted=is_corrupted)
            if answer := decide_naively(self.graph, problem, MAX_NODES):
                assert answer.conforms or is_corrupted
                if is_corrupted and answer.conforms and attempt % 3:
                    continue  # Most corruptions are harmless, and rejections are the harder case.
                count += 1
                yield problem, answer

    def check(self, problem: Problem, answer: Answer, result: SearchResult, engine: object) -> None:
        def describe() -> str:
            events = (f"{n}: {each}" for n, chain in enumerate(problem.chains) for each in chain)
            unlogged = f"hidden {problem.hidden}, truncated {problem.truncated}"
            return "\n".join([f"{engine}: {result.status}", self.spec.source, unlogged, *events])

        if problem.truncated and result.status is SearchStatus.LIMIT:
            return  # A lost step of a process with a complete file is not searched for.
        expected = {SearchStatus.FOUND} if answer.conforms else {SearchStatus.EXHAUSTED}
        if answer.meets_error and not answer.conforms:
            expected = {SearchStatus.BOUND}
        assert result.status in expected, describe()
        assert is_explanation(self.graph, problem, result.moves, is_complete=answer.conforms), (
            describe()
        )


@pytest.mark.parametrize("seed", range(fuzz_spec_count(11)))
def test_every_rule_keeps_the_verdict_of_an_exhaustive_search(seed, tmp_path):
    subject = Subject(seed, tmp_path)
    logs = list(subject.logs(seed))
    for index, (problem, answer) in enumerate(logs):
        result = search(subject.model, problem)
        subject.check(problem, answer, result, ALL_RULES)
        if IS_FUZZING or index % 3 == 0:  # One rule could mask the fault of another.
            rules = RULE_SETS[index // 3 % len(RULE_SETS)]
            subject.check(problem, answer, search(subject.model, problem, rules=rules), rules)
            if result.status is SearchStatus.FOUND:
                assert replay_witness(subject.program, problem, result.moves).failure is None
        if IS_FUZZING or not problem.hidden:
            result = search_in_place(subject.program, problem, max_steps=4 * MAX_NODES)
            if result.status is not SearchStatus.LIMIT:
                subject.check(problem, answer, result, "in place")
    assert IS_FUZZING or not all(answer.conforms for _, answer in logs)

    keys = [each for each in logs if not each[0].truncated][:8]
    results = search_all(subject.model, [problem for problem, _ in keys])
    is_rejected = any(each.status is SearchStatus.EXHAUSTED for each in results)
    for (problem, answer), result in zip(keys, results, strict=True):
        if not (is_rejected and result.status is SearchStatus.LIMIT):
            subject.check(problem, answer, result, "split")
