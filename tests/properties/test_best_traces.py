"""The reported trace is the best of all shortest ones, checked by enumerating them.

Best means the fewest faults, then the fewest context switches, then the first in step order.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from typing import Final

import pytest
from campaigns.compare_engines import generate_seeded_spec
from support.engines import explore_native, load_program
from support.fuzzing import example_count

from modelcheck.engines.model import INIT_ACTION, StepError, Transition
from modelcheck.engines.options import Options, ShownCovers
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.fairness import FairnessEvaluator
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import all_bindings
from modelcheck.engines.python.temporal_claims import TemporalInstance
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.liveness.lasso_validation import lasso_violates
from modelcheck.results.verdict import Limits, PropertyResult, Result, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough

MAX_TRACES = 3000
"""The most traces to enumerate."""


def with_alternate_faults(program: Program) -> Program:
    module = program.module
    actions = [replace(each, fault=index % 2 == 0) for index, each in enumerate(module.actions)]
    return replace(program, module=Typed(replace(module, actions=tuple(actions))))


def enumerate_traces(
    system: TransitionSystem, length: int
) -> Iterator[tuple[tuple[int, ...], tuple[Transition, ...]]]:
    """Yield all traces of `length` steps in order, each with the indexes of its steps."""
    stack = [
        ((index,), (taken,)) for index, taken in enumerate(list(system.initial_transitions()))
    ][::-1]
    while stack:
        indexes, run = stack.pop()
        state = run[-1].target
        if len(run) > length:
            yield indexes, run
        elif not isinstance(state, StepError):
            steps = list(enumerate(list(system.successors(state))))
            stack += [((*indexes, index), (*run, taken)) for index, taken in reversed(steps)]


def trace_cost(program: Program, run: tuple[Transition, ...]) -> tuple[int, int]:
    """Return a trace's numbers of faults and of context switches."""
    actions = program.module.actions
    steps = [(actions[index], arguments) for index, arguments, _, _ in run if index != INIT_ACTION]
    actors = []
    for action, arguments in steps:
        names = [each.name for each in action.function.parameters]
        actors.append(action.actor if action.by is None else arguments[names.index(action.by)])
    changes = sum(one != other for one, other in pairwise(actors))
    return sum(action.fault for action, _ in steps), changes


def claims_hit(
    evaluator: ClaimEvaluator,
    system: TransitionSystem,
    run: tuple[Transition, ...],
    kind: ClaimKind,
) -> set[str]:
    """Return the claims of `kind` that the trace's last step or state violates or reaches."""
    last = run[-1].target
    if isinstance(last, StepError):
        return {"evaluation"} if kind is ClaimKind.EVALUATION else set()
    hits = evaluator.check_state(last) + evaluator.check_state_constraints(last)[1]
    before = run[-2].target if len(run) > 1 else None
    hits += (
        evaluator.check_initial_state(last) if len(run) == 1 else evaluator.check_step(before, last)
    )
    if kind is ClaimKind.DEADLOCK and not list(system.successors(last)):
        hits += evaluator.check_deadlock(last)
    return {each.name for each in hits if each.kind is kind}


def best_trace_by_enumeration(
    program: Program, kind: ClaimKind, name: str, depth: int, selected: frozenset[str]
) -> Trace | None:
    """Return the best trace for a claim or cover; `None` if there are too many or none."""
    system = TransitionSystem(program)
    evaluator = ClaimEvaluator(system, selected)
    candidates: list[tuple[tuple[int, int], tuple[int, ...], tuple[Transition, ...]]] = []
    with use_context(system.context):
        for number, (indexes, run) in enumerate(enumerate_traces(system, depth)):
            if number == MAX_TRACES:
                return None
            if name in claims_hit(evaluator, system, run, kind):
                candidates.append((trace_cost(program, run), indexes, run))
        if not candidates:
            return None
        _, _, run = min(candidates, key=lambda each: each[:2])
        return Trace(tuple(map(system.to_step, run)))


def assert_best_traces(program: Program, result: Result) -> Counter[ClaimKind]:
    """Assert that each trace of `result` is the best one; count the non-empty ones by kind."""
    module = program.module
    shown = [
        (each.kind, each.name, each.verdict.trace)
        for each in result.properties
        if isinstance(each.verdict, Violated)
    ]
    covers = [(each.name, each.witness) for each in result.covers if each.witness is not None]
    shown += [(ClaimKind.COVER, name, run) for name, run in covers]
    tally = Counter[ClaimKind]()
    for kind, name, trace in shown:
        if result.stopped is not None and trace.depth >= result.statistics.depth:
            continue  # this level was not fully explored
        reached = {other for other, run in covers if run.depth < trace.depth}
        selected = (
            {each.name for each in module.claims} - reached if name == "evaluation" else {name}
        )
        if kind is not ClaimKind.EVALUATION:
            selected |= {each.name for each in module.refinements}
        expected = best_trace_by_enumeration(program, kind, name, trace.depth, frozenset(selected))
        if expected is not None:
            steps = [(each.action, each.arguments, each.choices) for each in trace.steps]
            assert steps == [(e.action, e.arguments, e.choices) for e in expected.steps], name
            tally[kind] += trace.depth > 0
    return tally


MIN_SPECS: Final = 6
"""Stop after this many generated specs, once one has a counterexample."""


@pytest.mark.parametrize("seed", range(example_count(3, 6)))
def test_the_reported_trace_is_the_best_of_all_shortest_ones(seed: int, tmp_path: Path) -> None:
    tally = Counter[ClaimKind]()
    for number in range(60):
        if number >= MIN_SPECS and tally.total() > tally[ClaimKind.COVER]:
            break
        generated = generate_seeded_spec(seed, 16 * number + 1)
        path = tmp_path / "generated.py"
        path.write_text(generated.text, encoding="utf-8")
        try:
            program = with_alternate_faults(load_program(path, generated.name))
        except SpecError:
            continue
        options = Options(Limits(states=100), keep_going=True, shown_covers=ShownCovers.ALL)
        tally += assert_best_traces(program, explore(program, options))
    assert tally.total() > tally[ClaimKind.COVER]


def best_lasso_by_enumeration(
    program: Program, claim_result: PropertyResult, limit: int = MAX_TRACES
) -> Trace | None:
    """Return the best fair counterexample of the same length and with the same cycle."""
    assert isinstance(claim_result.verdict, Violated)
    assert claim_result.verdict.loop is not None
    shown, loop = claim_result.verdict.trace, claim_result.verdict.loop.start
    system = TransitionSystem(program)
    (claim,) = [each for each in program.module.temporal if each.name == claim_result.name]
    candidates: list[tuple[tuple[int, int], tuple[int, ...], tuple[Transition, ...]]] = []
    with use_context(system.context):
        fairness = FairnessEvaluator(system, system.predicates)
        (arguments,) = [
            each
            for each in all_bindings(claim.head, program.classes)
            if system.to_binding(claim.parameters, each) == claim_result.verdict.binding
        ]
        states = [system.instances.intern_values(each.state or ()) for each in shown.steps]
        instance, has_ended = (
            TemporalInstance(system, claim, arguments, states[0]),
            loop == shown.depth,
        )
        for number, (indexes, run) in enumerate(enumerate_traces(system, shown.depth)):
            if number == limit:
                return None
            taken = [each[3] for each in run if not isinstance(each[3], StepError)]
            if len(taken) < len(run) or not (has_ended or taken[loop:] == states[loop:]):
                continue
            once = taken if has_ended else taken[:-1]
            if lasso_violates(instance, once, loop) and not fairness.violated_constraints(
                once, loop
            ):
                candidates.append((trace_cost(program, run), indexes, run))
        return Trace(tuple(map(system.to_step, min(candidates, key=lambda each: each[:2])[2])))


LETTERS: Final = '''
"""Letters that may be lost, or stolen, while a lamp blinks or does not."""

from enum import Enum

from modelcheck.lang import *


class Letter(Ordered, size=2):
    """Each is sent once."""


class Is(Enum):
    """Where a letter is."""

    WRITTEN = 0
    SENT = 1
    GONE = 2
    READ = 3


class Letters(Spec):
    """A letter is read, unless something happens to it."""

    where: dict[Letter, Is]
    light: bool

    @init
    def start(self) -> None:
        self.where = {each: Is.WRITTEN for each in Letter}
        self.light = False

    @action(fault=True)
    def lose(self, letter: Letter) -> None:
        require(self.where[letter] == Is.SENT)
        self.where[letter] = Is.GONE

    @action(fair="weak")
    def send(self, letter: Letter) -> None:
        require(self.where[letter] == Is.WRITTEN)
        self.where[letter] = Is.SENT

    @action(fair="weak")
    def read(self, letter: Letter) -> None:
        require(self.where[letter] == Is.SENT)
        self.where[letter] = Is.READ

    @action
    def steal(self, thief: Letter, letter: Letter) -> None:
        require(self.where[letter] == Is.SENT and self.where[thief] == Is.READ)
        self.where[letter] = Is.GONE

    @temporal
    def is_read(self, letter: Letter) -> Formula:
        return eventually(lambda: self.where[letter] == Is.READ)


class Blinking(Letters):
    """The lamp blinks forever."""

    @action(fault=True)
    def flicker(self) -> None:
        self.light = not self.light

    @action(fair="weak")
    def blink(self) -> None:
        self.light = not self.light
'''


@pytest.mark.parametrize("name", ["Letters", "Blinking"])
def test_the_reported_lasso_is_the_best_with_and_without_a_final_cycle(
    name: str, tmp_path: Path
) -> None:
    path = tmp_path / "letters.py"
    path.write_text(LETTERS, encoding="utf-8")
    program = load_program(path, name)
    options = Options(properties=frozenset({"is_read"}))
    result = explore(program, options)
    (claim_result,) = result.properties
    assert isinstance(claim_result.verdict, Violated)
    assert claim_result.verdict.trace == best_lasso_by_enumeration(
        program, claim_result, limit=12_000
    )
    steps = [each.action for each in claim_result.verdict.trace.steps[1:]]
    assert (
        steps
        == {
            "Letters": ["send", "send", "read", "steal"],
            "Blinking": [
                "send",
                "lose",
                "send",
                "lose",
                "blink",
                "blink",
            ],  # the stem and cycle that were found
        }[name]
    )
    assert explore_native(program, options, workers=1) == result


def test_the_reported_lasso_of_a_generated_spec_is_the_best(tmp_path: Path) -> None:
    tally = Counter[bool]()
    for number in range(1, 60):
        if number >= MIN_SPECS and tally[True]:
            break
        generated = generate_seeded_spec(0, number, with_temporal=True)
        path = tmp_path / "generated.py"
        path.write_text(generated.text, encoding="utf-8")
        try:
            program = with_alternate_faults(load_program(path, generated.name))
        except SpecError:
            continue
        claims = frozenset(each.name for each in program.module.temporal)
        result = explore(program, Options(Limits(states=100), properties=claims))
        for each in result.properties:
            if isinstance(each.verdict, Violated) and each.verdict.loop is not None:
                assert best_lasso_by_enumeration(program, each) in {None, each.verdict.trace}, (
                    generated.text
                )
                tally[each.verdict.trace.depth > 1] += 1
    assert tally[True]


LAMPS: Final = '''
"""Lamps that processes switch on, and a count of them that may go up by one only."""

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, action, cover, init, invariant, refines, require


class Lamp(Ordered, size=3):
    """Each switches itself on."""


class Count(Spec):
    """How many are on: none goes out."""

    on: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.on = 0

    @action
    def up(self) -> None:
        require(self.on < 3)
        self.on += 1


class Lamps(Spec):
    """A storm puts a lamp out, and so may any lamp that is on beside another."""

    on: set[Lamp]
    burnt: set[Lamp]

    @init
    def start(self) -> None:
        self.on = set()
        self.burnt = set()

    @action(fault=True)
    def storm(self, lamp: Lamp) -> None:
        require(lamp in self.on)
        self.on.remove(lamp)
        self.burnt.add(lamp)

    @action
    def light(self, lamp: Lamp) -> None:
        require(lamp not in self.on)
        self.on.add(lamp)

    @action
    def dim(self, lamp: Lamp, other: Lamp) -> None:
        require(other in self.on and lamp != other and lamp in self.on)
        self.on.remove(other)
        self.burnt.add(other)

    @refines(Count)
    def counted(self, count: Count) -> None:
        count.on = len(self.on)

    @invariant
    def a_lamp_is_left(self) -> bool:
        return 3 // (2 - len(self.burnt)) > -9

    @cover
    def two_have_burnt(self) -> bool:
        return len(self.burnt) == 2
'''


def test_both_engines_report_the_best_trace_for_refinements_errors_and_covers(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "lamps.py"
    path.write_text(LAMPS, encoding="utf-8")
    program = load_program(path, "Lamps")
    options = Options(keep_going=True, shown_covers=ShownCovers.ALL)
    result = explore(program, options)
    assert assert_best_traces(program, result).keys() == {
        *(ClaimKind.REFINEMENT, ClaimKind.EVALUATION, ClaimKind.COVER)
    }
    assert explore_native(program, options, workers=2) == result
    monkeypatch.setattr("modelcheck.traces.native_shortest._OPTIMISED_STEPS", 0)
    assert explore_native(program, options, workers=2) == result  # as after a long search
