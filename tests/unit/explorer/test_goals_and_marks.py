"""Paths to a goal from a given state, and the marks of unavoidable violations.

The expected values are worked out by hand from the small specs below.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

import pytest

from modelcheck.engines.python.spec_model import spec_model
from modelcheck.explorer import goals
from modelcheck.explorer.goals import find_path
from modelcheck.explorer.marks import mark_steps
from modelcheck.results.verdict import Limits
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import TypeAlias

    Load: TypeAlias = Callable[[str], PreparedSpec]

SPECS = """
from modelcheck.lang import *

class Walk(Spec):
    # From 0 to the end at 2, or down the slope 10, 11, 12.
    at: int = 0

    @action
    def walk(self) -> None:
        require(self.at < 2)
        self.at += 1

    @action
    def slip(self) -> None:
        require(self.at == 1)
        self.at = 10

    @action
    def slide(self) -> None:
        require(10 <= self.at < 13)
        self.at += 1

    @final
    def is_over(self) -> bool:
        return self.at in (2, 13)

    @invariant
    def dry(self) -> bool:
        return self.at != 12

    @invariant
    def positive(self) -> bool:
        return self.at >= 0

    @cover
    def home(self) -> bool:
        return self.at == 2

class Plain(Walk):
    @action
    def slip(self) -> None:
        require(self.at == 1)
        self.at = int(float("10"))

class Raising(Walk):
    @action
    def slide(self) -> None:
        require(self.at >= 10)
        self.at //= self.at - 10

class Live(Walk):
    @action
    def slide(self) -> None:
        require(self.at >= 10)
        self.at = 21 - self.at

    @fair("weak")
    def moving(self) -> bool:
        return happened(self.walk) or happened(self.slide)

    @temporal
    def arrives(self) -> Formula:
        return eventually(lambda: self.at == 2)

    @temporal
    def passes_one(self) -> Formula:
        return eventually(lambda: self.at == 1)

class Switches(Spec):
    on: bool = False

    @action
    def upstairs(self) -> None:
        self.on = not self.on

    @action
    def downstairs(self) -> None:
        self.on = not self.on

class Count(Spec):
    n: int = 0

    @action
    def up(self) -> None:
        self.n += 1

    @cover
    def five(self) -> bool:
        return self.n == 5

class Tens(Spec):
    n: int = 0

    @action
    def up(self) -> None:
        self.n += 1

    @refines(Count)
    def counts(self, abstract: Count) -> None:
        abstract.n = self.n

class Voter(Symmetric, size=3): ...

class Vote(Spec):
    voted: set[Voter]
    clock: int = 0

    @init
    def start(self) -> None:
        self.voted = set()

    @action
    def vote(self, v: Voter) -> None:
        self.voted.add(v)

    @action
    def tick(self) -> None:
        self.clock += 1

    @cover
    def all_voted(self) -> bool:
        return len(self.voted) == 3
"""

ROUNDS = """
from modelcheck.lang import *

class Round(Monotonic): ...

class Race(Spec):
    hare: Round = Round(0)
    tortoise: Round = Round(0)

    @action
    def both(self) -> None:
        require(self.hare == self.tortoise)
        self.hare += 1
        self.tortoise += 1

    @action
    def sprint(self) -> None:
        require(self.hare - self.tortoise < 2)
        self.hare += 1

    @action
    def rest(self) -> None:
        require(self.hare - self.tortoise == 2)

    @invariant
    def close(self) -> bool:
        return self.hare - self.tortoise < 2
"""


@pytest.fixture(scope="module")
def load(tmp_path_factory: pytest.TempPathFactory) -> Load:
    folder = tmp_path_factory.mktemp("goals")

    @cache
    def prepare(name: str) -> PreparedSpec:
        path = folder / f"{name.lower()}.py"
        path.write_text(ROUNDS if name == "Race" else SPECS)
        return prepare_single_spec(f"{path}::{name}", ())

    return prepare


def walk(spec: PreparedSpec, *actions: str) -> tuple[Trace, list[Step]]:
    """Take the last step of each action; return the trace and the steps after it."""
    model = spec_model(spec.program)
    with model.activate():
        path = [*model.initial_transitions()]
        for name in actions:
            options = [*model.successors(path[-1].target)]
            path.append([each for each in options if model.to_step(each).action == name][-1])
        trace = Trace(tuple(map(model.to_step, path)))
        enabled = [] if trace.steps[-1].error else [*model.successors(path[-1].target)]
    return trace, [*map(model.to_step, enabled)]


def actions_of(trace: Trace | None) -> list[str | None]:
    assert trace is not None
    return [each.action for each in trace.steps[1:]]


def marks_after(spec: PreparedSpec, *actions: str, states: int = 100) -> list[list[str]]:
    marks = mark_steps(spec, *walk(spec, *actions), Limits(states=states))
    return [
        [" ".join((each.outlook.value, *each.claims)) for each in part]
        for part in (marks.trace, marks.steps)
    ]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", ["Walk", "Plain"])
def test_a_path_continues_the_trace_on_both_tiers(load: Load, name: str) -> None:
    spec = load(name)
    assert bool(spec.loaded.reasons) == (name == "Plain")
    found = find_path(spec, walk(spec, "walk")[0], None)
    assert actions_of(found.trace) == ["walk", "slip", "slide", "slide"]
    assert found.message == "dry is violated after 3 steps."
    lost = find_path(spec, walk(spec, "walk", "slip")[0], "home")
    assert (lost.trace, lost.is_exhaustive) == (None, True)


def test_an_empty_trace_is_extended_from_the_initial_states(load: Load) -> None:
    assert actions_of(find_path(load("Walk"), Trace(()), "home").trace) == ["walk", "walk"]


def test_an_unknown_goal_is_an_error(load: Load) -> None:
    with pytest.raises(ConfigError):
        find_path(load("Walk"), Trace(()), "hom")


def test_a_limit_never_shows_that_a_goal_is_unreachable(load: Load) -> None:
    spec = load("Count")
    result = find_path(spec, walk(spec, *["up"] * 6)[0], "five", Limits(states=20))
    assert not result.is_exhaustive
    assert result.message == "Not found within the limit on states (20 states searched)."


def test_an_infinite_search_stops_at_the_cover(load: Load) -> None:
    spec = load("Count")
    assert find_path(spec, walk(spec, "up")[0], "five").message == "five is reached after 4 steps."


@pytest.mark.thorough
def test_the_native_engine_searches_from_an_asymmetric_state(
    load: Load, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(goals, "_PYTHON_ENGINE_S", 60.0)  # above the time limit: skip that engine
    spec = load("Vote")
    start = walk(spec, "tick", "vote")[0]
    found = find_path(spec, start, "all_voted").trace
    assert found is not None
    assert found.steps[:3] == start.steps
    assert actions_of(found) == ["tick", "vote", "vote", "vote"]


def test_the_current_state_need_not_refine_an_initial_state(load: Load) -> None:
    spec = load("Tens")
    assert find_path(spec, walk(spec, "up")[0], "counts", Limits(states=5)).trace is None


def test_a_lasso_must_violate_its_claim_together_with_the_trace(load: Load) -> None:
    spec = load("Live")
    start = walk(spec, "walk", "slip")[0]
    found = find_path(spec, start, "arrives")
    assert (actions_of(found.trace), found.loop) == (["walk", "slip", "slide", "slide"], 2)
    satisfied = find_path(spec, start, "passes_one")
    assert (satisfied.trace, satisfied.is_exhaustive) == (None, False)


def test_monotonic_values_are_searched_modulo_shifts_and_shown_as_they_are(load: Load) -> None:
    spec = load("Race")
    start = walk(spec, "both", "both")[0]
    found = find_path(spec, start, "close").trace
    assert found is not None
    assert found.steps[-1].state == (4, 2)
    assert find_path(spec, start, "deadlock").is_exhaustive
    assert marks_after(spec, "both", "both", "sprint")[1] == ["violated close"]


@pytest.mark.parametrize("name", ["Walk", "Plain"])
def test_the_step_onto_the_slope_is_marked(load: Load, name: str) -> None:
    assert marks_after(load(name), "walk") == [["avoidable"] * 2, ["avoidable", "unavoidable dry"]]
    assert marks_after(load(name), "walk", "slip", "slide", "slide") == [
        ["avoidable", "avoidable", "unavoidable dry", "unavoidable dry", "violated dry"],
        ["violated dry"],
    ]


def test_an_unavoidable_error_is_not_blamed_on_the_claims(load: Load) -> None:
    marks = marks_after(load("Raising"), "walk", "slip", "slide")
    assert marks[0][2:] == ["unavoidable evaluation", "violated evaluation"]


def test_a_lost_liveness_claim_is_marked(load: Load) -> None:
    assert marks_after(load("Live"), "walk")[1] == ["avoidable", "unavoidable arrives"]


def test_two_actions_with_one_effect_are_both_taken_in_a_fair_cycle(load: Load) -> None:
    assert marks_after(load("Switches")) == [["avoidable"], ["avoidable"] * 2]


def test_a_search_that_reaches_its_limit_leaves_the_mark_unknown(load: Load) -> None:
    assert marks_after(load("Count"), states=10) == [["unknown"], ["unknown"]]


def test_initial_states_are_marked_before_one_is_chosen(load: Load) -> None:
    spec = load("Walk")
    (mark,) = mark_steps(spec, Trace(()), walk(spec)[0].steps, Limits(states=50_000)).steps
    assert mark.outlook.value == "avoidable"
