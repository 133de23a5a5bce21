"""A long search reports a bad prefix or a stuck state soon; a short one runs to its end."""

from __future__ import annotations

import pytest
from support.engines import load_program, native_options

from modelcheck.engines.options import Options
from modelcheck.results.verdict import Holds, Limits, Reason
from modelcheck.runner.drivers import native, python

pytestmark = pytest.mark.thorough_except(
    "test_a_long_search_stops_in_the_level_of_a_stuck_state[symmetry]"
)

SPEC = """
from modelcheck.lang import *

class Up(Spec):
    n: int = 0

    @action(fair="weak")
    def step(self):
        self.n += 1

    @temporal
    def negative(self):
        return always(lambda: self.n < 0)

    @temporal
    def small_once_positive(self):
        return always(implies(lambda: self.n > 0, always(lambda: self.n < 3)))

class Short(Up):
    @action(fair="weak")
    def step(self):
        self.n = min(self.n + 1, 100)

class P(Symmetric, size=3): ...

class Jams(Spec):
    work: dict[P, int] = {p: 0 for p in P}
    is_jammed: bool = False

    @action(fair="weak")
    def step(self, p: P):
        require(not self.is_jammed and self.work[p] < 9)
        self.work[p] += 1

    @action
    def jam(self):
        require(sum(self.work.values()) == 12 and max(self.work.values()) == 4)
        self.is_jammed = True

    @final
    def anywhere(self) -> bool:
        return True

    @temporal
    def finishes(self, p: P):
        return leads_to(lambda: self.work[p] > 0, lambda: self.work[p] == 9)

    @temporal
    def passes_three(self, p: P):
        return eventually(lambda: self.work[p] == 3)
"""

ENGINES = {
    "python": python.explore,
    "native": lambda program, options: native.explore(
        program, options, native_options(is_symmetric=False)
    ),
    "symmetry": lambda program, options: native.explore(program, options, native_options()),
}


@pytest.fixture(scope="module")
def path(tmp_path_factory):
    path = tmp_path_factory.mktemp("early") / "specs.py"
    path.write_text(SPEC)
    return path


def check(engine, path, spec, *claims):
    options = Options(Limits(states=20_000), properties=frozenset(claims))
    result = ENGINES[engine](load_program(path, spec), options)
    verdicts = {each.name: each.verdict for each in result.properties}
    return result, *(verdicts[claim] for claim in claims)


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_bad_prefix_ends_an_endless_search_of_narrow_levels(engine, path):
    result, *violations = check(engine, path, "Up", "negative", "small_once_positive")
    assert [(each.trace.depth, each.loop) for each in violations] == [(0, None), (3, None)]
    assert result.stopped is Reason.STOPPED


@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_short_search_with_a_bad_prefix_is_complete(engine, path):
    result, violation = check(engine, path, "Short", "negative")
    assert (result.complete, result.statistics.distinct) == (True, 101)
    assert violation.loop.start == 100


@pytest.mark.parametrize("engine", ENGINES)
def test_a_short_search_with_a_stuck_state_is_complete(engine, path):
    result, violation = check(engine, path, "Jams", "finishes")
    assert (result.complete, violation.trace.depth) == (True, 13)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_long_search_stops_in_the_level_of_a_stuck_state(engine, path, monkeypatch):
    for driver in (native, python):
        monkeypatch.setattr(driver, "_EARLY_CHECK_STEPS", 1)
    result, violation = check(engine, path, "Jams", "finishes")
    assert (violation.trace.depth, violation.loop.start) == (13, 13)
    assert (result.stopped, result.statistics.depth) == (Reason.STOPPED, 14)


@pytest.mark.parametrize("engine", ENGINES)
def test_a_stuck_state_is_no_counterexample_if_its_path_met_the_goal(engine, path, monkeypatch):
    for driver in (native, python):
        monkeypatch.setattr(driver, "_EARLY_CHECK_STEPS", 1)
    result, verdict = check(engine, path, "Jams", "passes_three")
    assert result.complete
    assert isinstance(verdict, Holds)
