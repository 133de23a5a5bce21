"""`@recoverable` in every engine against the definition of AG EF, on random symmetric graphs."""

from __future__ import annotations

import random
from dataclasses import dataclass
from itertools import product
from pathlib import Path

import pytest
from support.fuzzing import fuzz_spec_count

from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.vacuity import NeverRecovered, RecoveryByFault
from modelcheck.results.verdict import (
    Holds,
    Inconclusive,
    Limits,
    Reason,
    Result,
    Violated,
)
from modelcheck.runner.drivers import native, python
from modelcheck.runner.spec_loading import build_program
from tests.support.engines import native_options

pytestmark = pytest.mark.thorough_except(
    "test_a_state_before_a_step_that_raises_is_no_counterexample",
    "test_a_condition_that_raises_is_an_evaluation_error",
)

State = tuple[int, ...]
"""The shared variable, then the location of each process."""

SIZE, LOCATIONS, VALUES = 3, 4, 3

ALL_RULES, NO_FAULTS = slice(None), slice(None, None, 2)

FIRST_SEED = 9
"""In this system, some process can always reach location 1, but not each of them."""

TEMPLATE = """\
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *
class P(Symmetric, size={size}): ...
class S(Spec):
    shared: Annotated[int, Interval(ge=0, le=2)]
    at: dict[P, Annotated[int, Interval(ge=0, le=3)]]
    @init
    def start(self) -> None:
        self.shared = 0
        self.at = {{p: 0 for p in P}}
    @final
    def anywhere(self) -> bool:
        return True
    @constraint
    def bounded(self) -> bool:
        return not any((self.shared, self.at[p]) == {cut} for p in P)
    @constraint
    def allowed(self) -> bool:
        return (old(self).shared, self.shared) != {cut_step}
"""
RULE = """\
    @action(fault={5})
    def rule{0}(self, p: P) -> None:
        require(self.shared == {1} and self.at[p] == {2})
        self.shared = {3}
        self.at[p] = {4}
"""
CLAIMS = """\
    @recoverable
    def someone{0}(self) -> bool:
        return any(self.at[p] == {0} for p in P)
    @recoverable
    def each{0}(self, p: P) -> bool:
        return self.at[p] == {0}
    @recoverable
    def pair{0}(self, p: P, q: P) -> bool:
        return p == q or self.at[p] == {0} or self.at[q] > self.at[p]
    @recoverable
    def value{0}(self, flag: bool) -> bool:
        return (self.shared == {0}) == flag
"""
CONDITIONS = {
    "someone": ([()], lambda s, k: k in s[1:]),
    "each": ([(p,) for p in range(SIZE)], lambda s, k, p: s[1 + p] == k),
    "pair": (
        list(product(range(SIZE), repeat=2)),
        lambda s, k, p, q: p == q or s[1 + p] == k or s[1 + q] > s[1 + p],
    ),
    "value": ([(False,), (True,)], lambda s, k, flag: (s[0] == k) == flag),
}


@dataclass(frozen=True)
class System:
    """Identical processes with rules over (shared, location); the odd ones are faults."""

    rules: tuple[tuple[int, ...], ...]
    cut: tuple[int, int]
    cut_step: tuple[int, int]

    def text(self) -> str:
        head = TEMPLATE.format(size=SIZE, cut=self.cut, cut_step=self.cut_step)
        rules = (RULE.format(index, *each, index % 2 == 1) for index, each in enumerate(self.rules))
        return "".join([head, *rules, *map(CLAIMS.format, range(VALUES))])

    def successors(self, state: State, rules: slice = ALL_RULES) -> set[State | None]:
        """Return the successors, with `None` for those that a constraint cuts."""
        targets = {
            (shared, *state[1:p], location, *state[p + 1 :])
            for p in range(1, SIZE + 1)
            for *guard, shared, location in self.rules[rules]
            if guard == [state[0], state[p]]
        }
        return {None if self._is_cut(state, each) else each for each in targets - {state}}

    def _is_cut(self, before: State, after: State) -> bool:
        is_outside = any((after[0], each) == self.cut for each in after[1:])
        return is_outside or (before[0], after[0]) == self.cut_step


def random_system(seed: int) -> System:
    rng = random.Random(seed)  # noqa: S311  # reproducible test data
    pairs = list(product(range(VALUES), range(LOCATIONS)))
    edges = [(pairs[0], rng.choice(pairs[1:]))]
    for _ in range(rng.randint(3, 5)):
        edges.append((rng.choice([after for _, after in edges]), rng.choice(pairs)))
    # Without steps back, nearly every claim is violated.
    edges += [(after, before) for before, after in edges if rng.random() < 0.7]
    rules = [(*before, *after) for before, after in edges]
    cut = rng.choice(pairs[1:]) if seed % 3 == 1 else (9, 9)
    cut_step = tuple(rng.sample(range(VALUES), 2)) if seed % 3 == 2 else (9, 9)
    return System(tuple(rules), cut, (cut_step[0], cut_step[1]))


def distances(system: System, start: State, rules: slice = ALL_RULES) -> dict[State | None, int]:
    found: dict[State | None, int] = {start: 0}
    queue = [start]
    for state in queue:
        for each in system.successors(state, rules) - found.keys():
            found[each] = found[state] + 1
            queue += [] if each is None else [each]
    return found


def assert_agrees(system: System, result: Result, limits: Limits) -> None:
    depths = distances(system, (0,) * (SIZE + 1))
    futures = {each: distances(system, each).keys() for each in depths if each is not None}
    fault_free = {each: distances(system, each, NO_FAULTS).keys() for each in futures}
    bound = 99 if limits.depth is None else limits.depth
    closed = {
        state: future
        for state, future in futures.items()
        if all(each is not None and depths[each] < bound for each in future)
    }
    verdicts = {each.name: each.verdict for each in result.properties}
    assert len(verdicts) == len(CONDITIONS) * VALUES
    for (name, (bindings, holds)), k in product(CONDITIONS.items(), range(VALUES)):
        lost = {
            (state, binding)
            for (state, future), binding in product(closed.items(), bindings)
            if not any(holds(each, k, *binding) for each in future)
        }
        verdict = verdicts[f"{name}{k}"]
        causes = {type(e.cause): e.cause for e in result.untested if e.name == f"{name}{k}"}
        stuck = [
            depths[state]
            for (state, future), binding in product(fault_free.items(), bindings)
            if not any(each is None or holds(each, k, *binding) for each in future)
        ]
        if limits == Limits() and stuck and not lost and NeverRecovered not in causes:
            assert causes[RecoveryByFault].trace.depth == min(stuck)
        elif limits == Limits():
            assert RecoveryByFault not in causes
        if isinstance(verdict, Violated):
            shared, at = verdict.trace.steps[-1].state
            last = (shared, *(location for _, location in at.items))
            assert (last, tuple(getattr(e, "index", e) for _, e in verdict.binding)) in lost
            if limits.states is None:
                assert verdict.trace.depth == min(depths[state] for state, _ in lost)
        elif isinstance(verdict, Holds):
            assert not lost
            assert closed == futures
        else:
            assert isinstance(verdict, Inconclusive)
            assert limits.states is not None or (not lost and closed != futures)


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + fuzz_spec_count(1)))
def test_every_engine_agrees_with_the_definition(seed: int) -> None:
    system = random_system(seed)
    file = load_spec_file(Path("spec.py"), {}, text=system.text())
    program, uncompiled = build_program(lower(file, "S")), build_program(declare(file, "S"))
    for limits in (
        Limits(),
        Limits(depth=3 + seed % 4),
        Limits(states=6 + seed % 30),
    ):
        options = Options(limits, keep_going=True)
        for result in (
            python.explore(program, options),
            python.explore(uncompiled, options),
            native.explore(program, options, native_options(is_symmetric=False)),
            native.explore(program, options, native_options(is_symmetric=True)),
        ):
            assert_agrees(system, result, limits)


COUNTER = """\
from modelcheck.lang import *
class P(Symmetric, size=2): ...
class S(Spec):
    n: dict[P, int]
    @init
    def start(self) -> None:
        self.n = {{p: 0 for p in P}}
    @action
    def up(self, p: P) -> None:
        self.n[p] = {step}
    @constraint
    def small(self) -> bool:
        return all(self.n[p] < 5 for p in P)
    @recoverable
    def goal(self, p: P) -> bool:
        return {goal}
"""


def check_counter(step: str, goal: str) -> list[Result]:
    file = load_spec_file(Path("spec.py"), {}, text=COUNTER.format(step=step, goal=goal))
    program, options = build_program(lower(file, "S")), Options(keep_going=True)
    return [
        python.explore(build_program(declare(file, "S")), options),
        native.explore(program, options, native_options()),
    ]


def test_a_condition_that_raises_is_an_evaluation_error() -> None:
    for result in check_counter("(self.n[p] + 1) % 3", "4 // (2 - self.n[p]) == 2"):
        goal, error = (each.verdict for each in result.properties)
        assert goal == Inconclusive(Reason.EVALUATION)
        assert isinstance(error, Violated)
        assert (error.raising_claim, error.trace.depth) == ("goal", 2)


def test_a_state_before_a_step_that_raises_is_no_counterexample() -> None:
    for result in check_counter("self.n[p] + 1 + 0 // (2 - self.n[p])", "self.n[p] == 0"):
        verdicts = {each.name: each.verdict for each in result.properties}
        assert verdicts["goal"] == Inconclusive(Reason.EVALUATION)


def test_a_condition_that_is_never_true_within_the_constraints_is_vacuous() -> None:
    for result in check_counter("self.n[p] + 1", "self.n[p] > 7"):
        assert [each.verdict for each in result.properties] == [Inconclusive(Reason.CONSTRAINT)]
        assert [type(each.cause) for each in result.untested] == [NeverRecovered]
