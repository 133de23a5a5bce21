"""The search explains logs with hidden steps, missing arguments and truncated files."""

from __future__ import annotations

import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from support.fuzzing import example_count

from modelcheck.conformance.growth import GrowableSpec, load_subject
from modelcheck.conformance.search.depth_first import ALL_RULES, NO_RULES, Rule
from modelcheck.conformance.search.general import search
from modelcheck.conformance.search.matching import ObservationError
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.logs.events import ANY, LogEvent, Observation, Origin, StepPattern
from modelcheck.results.verdict import Limits

SOURCE = """
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import Spec, Symmetric, action, init, one, require


class Worker(Symmetric, size=4):
    pass


LEADER: Final = one(Worker)


class Jobs(Spec):
    stage: dict[Worker, int]
    clock: int
    credits: Annotated[int, Interval(ge=0, le=1)]

    @init
    def start(self) -> None:
        self.stage = {w: 0 for w in Worker}
        self.clock = 0
        self.credits = 0

    @action
    def begin(self, w: Worker) -> None:
        require(self.stage[w] == 0)
        self.stage[w] = 1

    @action
    def work(self, w: Worker) -> None:
        require(self.stage[w] in {1, 2, 3})
        self.stage[w] += 1

    @action
    def finish(self, w: Worker) -> None:
        require(self.stage[w] == 4)
        self.stage[w] = 5

    @action
    def cancel(self, w: Worker) -> None:
        require(self.stage[w] == 1)
        self.stage[w] = 0

    @action
    def poll(self, w: Worker) -> None:
        require(self.stage[w] > 0)

    @action
    def announce(self) -> None:
        require(self.stage[LEADER] > 0)

    @action
    def tick(self) -> None:
        self.clock += 1

    @action
    def earn(self) -> None:
        self.credits += 1
"""


class Jobs:
    """The model of `SOURCE`, with a short notation for its logs."""

    def __init__(self, spec: GrowableSpec, size: int) -> None:
        grown = spec.grow({"Worker": size})
        self.model = spec_model(grown.program)
        sort: Any = grown.loaded.classes["Worker"]
        self.workers: list[object] = list(sort)
        self.actions = [each.name for each in self.model.signature.actions]

    def step(self, action: str, worker: int | None = None, *seen: Observation) -> StepPattern:
        index = self.actions.index(action)
        argument = ANY if worker is None else self.workers[worker]
        count = len(self.model.signature.actions[index].parameters)
        return StepPattern(index, (argument,) * count, None, seen)

    def check(
        self,
        *files: list[StepPattern],
        hidden: tuple[str, ...] = (),
        truncated: tuple[int, ...] = (),
        rules: Rule = ALL_RULES,
    ) -> SearchResult:
        chains = tuple(
            tuple(
                LogEvent(Origin(str(number), line), "event", (each,), rank=line)
                for line, each in enumerate(file, 1)
            )
            for number, file in enumerate(files)
        )
        problem = Problem(chains, tuple(map(self.actions.index, hidden)), frozenset(truncated))
        return search(self.model, problem, Limits(states=3000), rules=rules)

    def names(self, result: SearchResult) -> list[str]:
        return [self.actions[each.action] for each in result.moves[1:] if each.action is not None]


def sees(location: Callable[[Any], object], value: object) -> StepPattern:
    return StepPattern(None, observations=(Observation(location, value),))


def clock(state: Any) -> object:
    return state.clock


@pytest.fixture(scope="module")
def spec(tmp_path_factory: pytest.TempPathFactory) -> GrowableSpec:
    path: Path = tmp_path_factory.mktemp("jobs") / "jobs.py"
    path.write_text(SOURCE)
    loaded = load_subject(str(path), ())
    assert isinstance(loaded, GrowableSpec)
    return loaded


@pytest.fixture(scope="module")
def few(spec: GrowableSpec) -> Jobs:
    return Jobs(spec, 4)


@pytest.fixture(scope="module")
def many(spec: GrowableSpec) -> Jobs:
    return Jobs(spec, 16)


def test_a_rejection_has_the_farthest_trace_and_every_blocked_head(few: Jobs) -> None:
    first = [few.step("poll", 1), few.step("finish", 1)]
    result = few.check(first, [few.step("begin", 1), few.step("begin", 1)])
    assert (result.status, few.names(result)) == (SearchStatus.EXHAUSTED, ["begin", "poll"])
    assert {each.origin for each in result.blocked} == {("0", 2), ("1", 2)}


@pytest.mark.thorough
def test_a_log_longer_than_the_recursion_limit_is_explained(few: Jobs) -> None:
    assert len(few.check([few.step("tick")] * 2000).moves) == 2001


def test_a_missing_argument_is_found_by_backtracking(few: Jobs) -> None:
    result = few.check([few.step("begin"), few.step("tick"), few.step("cancel", 3)])
    assert (result.status, result.moves[1].arguments) == (SearchStatus.FOUND, (few.workers[3],))


def test_infinitely_many_hidden_steps_do_not_starve_the_search(few: Jobs) -> None:
    # After a wrong first guess, the clock ticks forever without enabling `cancel`.
    log = [few.step("begin"), few.step("cancel", 3), sees(clock, 100), sees(clock, 200)]
    result = few.check(log, hidden=("tick",))
    assert (result.status, few.names(result).count("tick")) == (SearchStatus.FOUND, 200)


@pytest.mark.thorough
def test_infinitely_many_hidden_steps_never_give_a_rejection(few: Jobs) -> None:
    result = few.check([few.step("finish", 0)], hidden=("tick",))
    assert (result.status, result.detail) == (SearchStatus.LIMIT, "max-states")
    assert [each.origin.line for each in result.blocked] == [1]


@pytest.mark.thorough
def test_the_hidden_steps_that_concern_a_blocked_event_come_first(many: Jobs) -> None:
    log = [*(many.step("begin", each) for each in range(16)), many.step("finish", 15)]
    result = many.check(log, hidden=("work",), rules=~Rule.SYMMETRY)
    assert [each.arguments for each in result.moves[17:]] == [(many.workers[15],)] * 4
    plain = many.check(log, hidden=("work",), rules=~(Rule.SYMMETRY | Rule.RELEVANCE))
    assert result.visited < 100 < plain.visited


def test_the_farthest_trace_has_the_hidden_steps_that_enable_a_wrong_event(few: Jobs) -> None:
    log = [few.step("begin", 0), few.step("finish", 0, Observation(clock, 7))]
    result = few.check(log, hidden=("work",))
    assert (result.status, few.names(result)) == (SearchStatus.EXHAUSTED, ["begin", *["work"] * 3])


def test_a_step_beyond_a_bound_prevents_a_rejection(few: Jobs) -> None:
    result = few.check([few.step("earn"), few.step("earn")])
    assert result.status is SearchStatus.BOUND
    assert "credits" in str(result.detail)


@pytest.mark.thorough
def test_a_truncated_file_may_have_lost_steps_of_its_own_process_only(few: Jobs) -> None:
    own, other = [few.step("begin", 1)], [few.step("begin", 2)]
    advanced = [sees(lambda s, w=w: s.stage[w], 2) for w in few.workers]
    assert few.check(own, [*other, advanced[1]]).status is SearchStatus.EXHAUSTED
    assert few.check(own, [*other, advanced[1]], truncated=(0,)).status is SearchStatus.FOUND
    assert few.check(own, [*other, advanced[2]], truncated=(0,)).status is SearchStatus.LIMIT


def test_a_fault_before_the_end_of_a_truncated_file_is_a_rejection(few: Jobs) -> None:
    assert few.check([few.step("finish", 1)], truncated=(0,)).status is SearchStatus.EXHAUSTED


def test_a_missing_key_is_a_mismatch_and_another_exception_a_faulty_mapping(few: Jobs) -> None:
    assert few.check([sees(lambda s: s.stage[7], 0)]).status is SearchStatus.EXHAUSTED
    with pytest.raises(ObservationError) as raised:
        few.check([few.step("tick"), sees(lambda s: s.stages, 0)])
    assert raised.value.event.origin.line == 2
    assert isinstance(raised.value.__cause__, AttributeError)


def test_ctrl_c_gives_the_trace_so_far(few: Jobs) -> None:
    def interrupt(_state: object) -> object:
        raise KeyboardInterrupt

    result = few.check([few.step("tick"), sees(interrupt, 0)])
    assert (result.status, result.detail) == (SearchStatus.LIMIT, "interrupted")
    assert few.names(result) == ["tick"]


@pytest.mark.parametrize("is_named_later", [False, True])
def test_unnamed_elements_are_interchangeable(many: Jobs, *, is_named_later: bool) -> None:
    later = [many.step("poll", each) for each in range(16)] if is_named_later else []
    result = many.check([*[many.step("begin")] * 8, many.step("finish"), *later])
    # Up to symmetry, a state says only whether the leader has begun.
    assert (result.status, result.visited) == (SearchStatus.EXHAUSTED, 1 + 2 * 8)


def test_an_element_that_a_constant_names_is_not_interchangeable(few: Jobs) -> None:
    log = [few.step("begin"), few.step("begin"), few.step("cancel"), few.step("announce")]
    assert few.check(log).status is SearchStatus.FOUND


def test_an_element_that_only_a_location_names_is_not_interchangeable(few: Jobs) -> None:
    log = [few.step("begin"), few.step("tick"), sees(lambda s: s.stage[few.workers[3]], 1)]
    assert few.check(log).status is SearchStatus.FOUND


@pytest.mark.thorough
def test_the_rules_do_not_change_the_verdict(few: Jobs) -> None:
    rng, verdicts = random.Random(0), set[SearchStatus]()  # noqa: S311  # seeded
    actions = ["begin", "begin", "begin", "work", "cancel", "poll", "announce"]
    for _ in range(example_count(100, 10_000)):
        files = [
            [
                few.step(each, rng.choice([None, None, 1, 2, 3]))
                for each in rng.choices(actions, k=k)
            ]
            for k in (rng.randrange(7), rng.randrange(4))
        ]
        hidden = rng.choice([(), (), ("cancel",)])
        expected = few.check(*files, hidden=hidden, rules=NO_RULES).status
        assert few.check(*files, hidden=hidden).status is expected, files
        verdicts.add(expected)
    assert verdicts == {SearchStatus.FOUND, SearchStatus.EXHAUSTED}
