"""Trace validation against brute force, and ITF round trips, on generated specs and traces."""

from __future__ import annotations

import json
from collections import Counter
from itertools import product
from pathlib import Path
from random import Random
from typing import Final, TypeAlias

import pytest
from fuzz.runner import run_on_generated_specs
from fuzz.source.specs import GeneratedSpec
from support.fuzzing import fuzz_spec_count
from support.initial_states import initial_states

from modelcheck.commands.replay.action_inference import NoMatchingStep, infer_actions
from modelcheck.commands.replay.external import replay_external_trace
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.transition_system import successors
from modelcheck.engines.replay import AcceptedTrace, replay_trace
from modelcheck.report.trace_formats.itf import render_itf
from modelcheck.report.trace_formats.trace_selection import SelectedTrace
from modelcheck.runner.spec_loading import load_target, prepare_single_spec, resolve_single_target
from modelcheck.runner.speculation import prepare_compiled
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except(
    "test_a_cycle_of_the_spec_that_is_longer_than_the_loop_does_not_close_it"
)

State: TypeAlias = tuple[int, int]
Edges: TypeAlias = list[tuple[State, State]]
STATES: Final = list(product(range(2), range(3)))
HEADER: Final = """
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *

class Graph(Spec):
    x: Annotated[int, Interval(ge=0, le=1)]
    y: Annotated[int, Interval(ge=0, le=2)]

    @init
    def start(self) -> None:
        self.x = 0
        self.y = oneof(range(2))
"""
INITIAL: Final = {(0, 0), (0, 1)}
EDGE: Final = """
    @action
    def edge{number}(self) -> None:
        require(self.x == {before[0]} and self.y == {before[1]})
        self.x = {after[0]}
        self.y = {after[1]}
"""


def graph_program(edges: Edges, path: Path) -> Program:
    actions = (EDGE.format(number=n, before=a, after=b) for n, (a, b) in enumerate(edges))
    path.write_text(HEADER + "".join(actions), encoding="utf-8")
    return prepare_single_spec(str(path), ()).program


def matches(state: State, observed: dict[str, int]) -> bool:
    return observed.items() <= dict(zip("xy", state, strict=True)).items()


def first_unmatched_index(edges: Edges, word: list[dict[str, int]], loop: int | None) -> int | None:
    """Return the index of the first observation that no execution matches, if there is one.

    A path longer than the product of the graph and the lasso has a cycle, so that is long enough.
    """
    unrolled = word if loop is None else word + word[loop:] * (len(STATES) + 1)
    seen: set[tuple[int, State]] = set()
    pending = [(0, each) for each in INITIAL]
    while pending:
        at, state = node = pending.pop()
        if at < len(unrolled) and node not in seen and matches(state, unrolled[at]):
            seen.add(node)
            pending += [(at + 1, after) for before, after in edges if before == state]
            pending.append((at + 1, state))
    matched = len({at for at, _ in seen})
    if matched == len(unrolled):
        return None
    return matched if matched < len(word) else loop + (matched - loop) % (len(word) - loop)


def test_partial_traces_and_lassos_get_the_verdict_of_brute_force(tmp_path: Path) -> None:
    verdicts: Counter[tuple[bool, bool]] = Counter()
    for seed in range(fuzz_spec_count(25)):
        random = Random(seed)  # noqa: S311  # not for secrets
        edges = random.sample([*product(STATES, STATES)], random.randint(5, 12))
        program = graph_program(edges, tmp_path / f"graph{seed}.py")
        for _ in range(60):
            word = [{"x": 0}, *({"x": random.randrange(2)} for _ in range(random.randint(0, 4)))]
            for each in word:
                if random.random() < 0.15:
                    each["y"] = random.randrange(3)
            loop = random.choice([None, *range(len(word))])
            verdict = infer_actions(program, word, loop)
            rejected_at = verdict.number if isinstance(verdict, NoMatchingStep) else None
            assert rejected_at == first_unmatched_index(edges, word, loop), (edges, word, loop)
            verdicts[loop is None, rejected_at is None] += 1
            if rejected_at is None:
                steps = verdict.trace.steps
                assert isinstance(replay_trace(spec_model(program), verdict.trace), AcceptedTrace)
                assert loop is None or steps[verdict.loop].state == steps[-1].state
    assert len(verdicts) == 4


def test_a_cycle_of_the_spec_that_is_longer_than_the_loop_does_not_close_it(tmp_path: Path) -> None:
    edges = [((0, 0), (0, 2)), ((0, 2), (1, 0)), ((1, 0), (0, 0))]
    program = graph_program(edges, tmp_path / "triangle.py")
    assert isinstance(infer_actions(program, [{"x": 0}, {"x": 0}, {"x": 1}], 0), AcceptedTrace)
    assert isinstance(infer_actions(program, [{"x": 0}, {"x": 0}, {"x": 1}], 1), NoMatchingStep)


def test_a_random_walk_written_as_itf_is_allowed_with_and_without_a_field(tmp_path: Path) -> None:
    random = Random(0)  # noqa: S311  # not for secrets

    def check(generated: GeneratedSpec) -> None:
        path = tmp_path / f"made{random.getrandbits(48)}.py"
        path.write_text(generated.text, encoding="utf-8")
        spec = f"{path}::{generated.name}"
        try:
            # As in `mc check`, with presumptions, which decide how a string is stored.
            file, (cls,) = load_target(target := resolve_single_target(spec), ())
            prepared = prepare_compiled(target, (), file, cls, "this test")
        except SpecError:
            return
        steps, options = [], initial_states(prepared.program)
        while len(steps) < 4 and (options := [each for each in options if each.error is None]):
            steps.append(random.choice(options))
            options = successors(prepared.program, steps[-1].state)
        if not steps:
            return
        run = SelectedTrace(
            spec, prepared.loaded.module, Trace(tuple(steps)), "", "", (), is_violation=False
        )
        trace = json.loads(render_itf(run))
        verdict = replay_external_trace(spec, (), path, json.dumps(trace)).result
        assert isinstance(verdict, AcceptedTrace), generated.text
        assert verdict.trace.steps[-1].state == steps[-1].state, generated.text
        hidden = random.choice(trace["vars"])
        for state in trace["states"][1:]:
            del state[hidden]
        assert isinstance(
            replay_external_trace(spec, (), path, json.dumps(trace)).result, AcceptedTrace
        ), generated.text

    run_on_generated_specs(check, 3, seed=1)


@pytest.mark.parametrize(
    ("type_", "first", "second"),
    [
        ("str | None", None, "None"),
        ("frozenset[int] | tuple[int, int]", frozenset({1, 2}), (1, 2)),
        ("tuple[int, ...] | frozenset[int] | None", (1, 2), frozenset({1, 2})),
    ],
)
def test_members_of_a_union_that_look_alike_stay_distinct_in_itf(mc, write, type_, first, second):
    text = f"""
from modelcheck import Spec, action, invariant
class S(Spec):
    held: {type_} = {first!r}
    is_changed: bool = False
    @action
    def change(self) -> None:
        self.held, self.is_changed = {second!r}, True
    @invariant
    def is_unchanged(self) -> bool:
        return not self.is_changed
"""
    spec = write("spec.py", text)
    trace = spec.with_suffix(".json")
    mc("check --report itf -o", trace, spec)
    result = replay_external_trace(str(spec), (), trace, trace.read_text(encoding="utf-8")).result
    assert isinstance(result, AcceptedTrace)
    assert result.trace.depth == 1
