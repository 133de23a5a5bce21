"""Limits that stop a search early, and the partial results."""

from __future__ import annotations

import time
from typing import Annotated

import pytest
from annotated_types import Interval
from support.manual_programs import program_from_class

from modelcheck.lang import Ordered, Spec, action, cover, final, init, invariant, oneof, require
from modelcheck.limits import Deadline, Progress, StageProgress
from modelcheck.results.verdict import (
    NO_LIMITS,
    Completeness,
    Holds,
    Inconclusive,
    Limits,
    Method,
    Reason,
    Result,
    Statistics,
    Verdict,
    Violated,
)
from modelcheck.runner.drivers.python import Options, explore


class Node(Ordered, size=3):
    """Three nodes."""


class Grid(Spec):
    """Each node counts to three: 64 states, depth 9."""

    count: dict[Node, Annotated[int, Interval(ge=0, le=3)]]

    @init
    def start(self) -> None:
        self.count = dict.fromkeys(Node, 0)

    @action
    def up(self, node: Node) -> None:
        require(self.count[node] < 3)
        self.count[node] += 1

    @invariant
    def natural(self) -> bool:
        return min(self.count.values()) >= 0

    @invariant
    def small(self) -> bool:
        return sum(self.count.values()) != 2

    @cover
    def last(self) -> bool:
        return sum(self.count.values()) == 9

    @final
    def full(self) -> bool:
        return sum(self.count.values()) == 9


def explore_grid(limits: Limits) -> Result:
    return explore(program_from_class(Grid), Options(limits, keep_going=True))


def verdict(result: Result, name: str) -> Verdict:
    return next(each.verdict for each in result.properties if each.name == name)


def test_a_state_limit_stops_the_search_at_exactly_that_count() -> None:
    result = explore_grid(Limits(states=10))
    assert result.statistics.distinct == 10
    assert result.stopped is Reason.STATES
    assert not result.complete
    assert verdict(result, "natural") == Inconclusive(Reason.STATES)
    assert isinstance(verdict(result, "small"), Violated)
    assert result.covers[0].witness is None


def test_a_state_limit_equal_to_the_state_count_is_not_reached() -> None:
    assert explore_grid(Limits(states=64)).complete
    assert not explore_grid(Limits(states=63)).complete


def test_states_at_the_depth_limit_are_found_but_not_expanded() -> None:
    result = explore_grid(Limits(depth=2))
    assert result.statistics == Statistics(distinct=10, generated=13, depth=2)
    assert result.stopped is Reason.DEPTH
    assert verdict(result, "natural") == Inconclusive(Reason.DEPTH)
    assert isinstance(verdict(result, "small"), Violated)


def test_a_depth_limit_beyond_the_last_state_is_not_reached() -> None:
    assert explore_grid(Limits(depth=9)).stopped is Reason.DEPTH
    result = explore_grid(Limits(depth=10))
    assert result.complete
    assert verdict(result, "natural") == Holds(Completeness(Method.EXHAUSTIVE, None))


def test_a_depth_limit_of_zero_leaves_the_initial_states() -> None:
    assert explore_grid(Limits(depth=0)).statistics == Statistics(distinct=1, generated=1, depth=0)


def test_a_zero_time_limit_stops_the_search() -> None:
    result = explore_grid(Limits(seconds=0))
    assert result.stopped is Reason.TIME
    assert verdict(result, "natural") == Inconclusive(Reason.TIME)
    assert result.statistics.distinct >= 1


def test_the_memory_limit_stops_even_a_short_search() -> None:
    assert explore_grid(Limits(memory_bytes=1)).stopped is Reason.MEMORY
    assert explore_grid(Limits(memory_bytes=1 << 50)).complete


def use_fast_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Advance the clock by one second each time it is read."""
    seconds = iter(range(1_000_000))
    monkeypatch.setattr(time, "monotonic", lambda: next(seconds))


def test_the_observer_receives_progress_reports(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fast_clock(monkeypatch)
    reports: list[Progress] = []
    result = explore(program_from_class(Grid), Options(keep_going=True), reports.append)
    phases = [each.stage for each in reports if isinstance(each, StageProgress)]
    assert "vacuity" in phases
    del reports[-len(phases) :]  # They follow the search.
    assert len(reports) >= 64
    assert [each.seconds for each in reports] == sorted(each.seconds for each in reports)
    assert [each.distinct for each in reports] == sorted(each.distinct for each in reports)
    assert reports[-1].distinct == result.statistics.distinct
    assert reports[-1].frontier == 0
    assert reports[0].depth == 0
    assert all(each.frontier <= each.distinct <= each.generated for each in reports)


def test_the_time_limit_is_polled_after_every_step(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fast_clock(monkeypatch)  # claims with many bindings make a step slow
    result = explore_grid(Limits(seconds=5))
    assert result.stopped is Reason.TIME
    assert result.statistics.generated <= 5


class Many(Spec):
    """A million initial states."""

    number: Annotated[int, Interval(ge=0, le=999_999)]

    @init
    def start(self) -> None:
        self.number = 1000 * oneof(range(1000)) + oneof(range(1000))


def test_the_time_limit_is_polled_between_initial_states(monkeypatch: pytest.MonkeyPatch) -> None:
    use_fast_clock(monkeypatch)
    result = explore(program_from_class(Many), Options(Limits(seconds=5)))
    assert result.stopped is Reason.TIME
    assert result.statistics.generated <= 5


def test_no_progress_is_reported_in_the_first_200_ms() -> None:
    reports: list[Progress] = []
    deadline = Deadline.start(NO_LIMITS, reports.append)
    assert deadline.poll(lambda seconds: Progress(1, 1, 1, 0, seconds)) is None
    assert reports == []


def test_an_interruption_ends_the_search_with_the_figures_so_far() -> None:
    calls = iter(range(40))

    class Interrupted(Grid):
        """Somebody presses Ctrl-C during the search."""

        @action
        def up(self, node: Node) -> None:
            if next(calls, None) is None:
                raise KeyboardInterrupt
            super().up(node)

        @invariant
        def small(self) -> bool:
            return True

    result = explore(program_from_class(Interrupted))
    assert result.stopped is Reason.INTERRUPTED
    assert 10 < result.statistics.distinct < 64
    assert verdict(result, "natural") == Inconclusive(Reason.INTERRUPTED)


def test_low_system_memory_stops_a_search_without_a_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    use_fast_clock(monkeypatch)
    assert explore_grid(NO_LIMITS).stopped is None
    monkeypatch.setattr("modelcheck.limits.is_memory_low", lambda: True)
    assert explore_grid(NO_LIMITS).stopped is Reason.MEMORY


def test_a_memory_error_stops_the_search() -> None:
    class Huge(Grid):
        """Needs more memory than there is."""

        @action
        def up(self, node: Node) -> None:
            require(node is max(Node))
            raise MemoryError

    assert explore(program_from_class(Huge)).stopped is Reason.MEMORY
