"""Each strategy of the hunt finds each kind of violation, whatever the workers."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from modelcheck.engines.hunt.jobs import WALKS, Strategy
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.limits import Deadline
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.hunt.driver import Hunt, run_hunt
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec

SPECS = """
from typing import NamedTuple, TypedDict

from modelcheck.lang import *


class Ladder(Spec):
    rung: int = 0
    noise: set[int] = set()

    @action
    def climb(self) -> None:
        require(self.rung < 9)
        self.rung += 1

    @action
    def toggle(self) -> None:
        self.noise ^= {oneof(range(3))}


class State(Ladder):
    @invariant
    def claim(self) -> bool:
        return self.rung < 7 or len(self.noise) != 2


class Step(Ladder):
    @step_invariant
    def claim(self) -> bool:
        return self.rung < 7 or self.rung == old(self).rung


class SelfLoop(Ladder):
    @action
    def stay(self) -> None:
        require(self.rung == 5)

    @step_invariant
    def claim(self) -> bool:
        return self.rung != old(self).rung or self.noise != old(self).noise


class ManyStarts(Spec):
    high: int
    low: int

    @init
    def start(self) -> None:
        self.high = oneof(range(8))
        self.low = 0
        for _ in range(5):
            self.low = 8 * self.low + oneof(range(8))

    @action
    def stay(self) -> None:
        pass

    @invariant
    def claim(self) -> bool:
        return self.high < 7


class Link(Ordered, size=30):
    pass


class Explosive(Spec):
    down: frozenset[Link] = frozenset()

    @action
    def fail(self) -> None:
        self.down = frozenset()
        for link in Link:
            if oneof([False, True]):
                self.down |= {link}


class Error(Ladder):
    @action
    def divide(self) -> None:
        require(1 // (self.rung - 7) > 5)


class ErrorInClaim(Ladder):
    @invariant
    def claim(self) -> bool:
        return 1 // (self.rung - 7) < 5


class Deadlock(Ladder):
    @action
    def toggle(self) -> None:
        require(self.rung < 9)
        self.noise ^= {oneof(range(3))}


class Stutter(Ladder):
    @action(fair="weak")
    def climb(self) -> None:
        require(self.rung < 9 and (self.rung < 5 or 1 not in self.noise))
        self.rung += 1

    @temporal
    def claim(self) -> Formula:
        return eventually(lambda: self.rung == 9)


class Unmonitored(Stutter):
    @temporal
    def claim(self) -> Formula:
        return any_of(eventually(lambda: self.rung == 9), always(lambda: self.rung == 0))


class Fair(Stutter):
    @action(fair="weak")
    def climb(self) -> None:
        require(self.rung < 9)
        self.rung += 1


class SlowPath(State):
    @action
    def climb(self) -> None:
        require(self.rung < 9)
        self.rung = (self.rung + 1) * 10**15 * 10**15 // 10**15 // 10**15


class Wide(State):
    @action
    def toggle(self) -> None:
        self.noise ^= {oneof(range(150)) % 3}

    @action
    def climb(self) -> None:
        require(self.rung < 9 and oneof(range(150)) >= 0)
        self.rung += 1


class Growing(Spec):
    count: int = 0

    @action
    def up(self) -> None:
        self.count += 1

    @invariant
    def claim(self) -> bool:
        return self.count < 300


class Shortcut(State):
    @action
    def jump(self) -> None:
        require(self.rung == 0)
        self.rung = -1

    @action
    def land(self) -> None:
        require(self.rung == -1)
        self.rung = 6

    @constraint
    def above_ground(self) -> bool:
        return self.rung >= 0


class Excluded(State):
    @constraint
    def slow(self) -> bool:
        return self.rung < 5 or self.rung == old(self).rung


class MayStop(Spec):
    @final
    def anywhere(self) -> bool:
        return True


class Late(MayStop):
    # Message 0 must wait while all 29 others are sent and delivered.
    sent: int = 1
    network: set[int] = {0}

    @action
    def step(self, message: int) -> None:
        require(message in range(30))
        if message in self.network:
            self.network.remove(message)
        else:
            require(message == self.sent and len(self.network) < 2)
            self.network.add(message)
            self.sent += 1

    @invariant
    def claim(self) -> bool:
        return not (self.sent == 30 and self.network == {0})


class Packet(NamedTuple):
    number: int
    payload: tuple[int, ...] | None


class LateRecord(MayStop):
    sent: int = 1
    network: set[Packet] = {Packet(0, None)}

    @action
    def deliver(self, packet: Packet) -> None:
        require(packet in self.network)
        self.network.remove(packet)
        if self.sent < 30 and packet.number:
            self.send_next()

    @action
    def begin(self) -> None:
        require(self.sent == 1)
        self.send_next()

    def send_next(self) -> None:
        self.network.add(Packet(self.sent, (self.sent,) * 8 if self.sent % 2 else None))
        self.sent += 1

    @invariant
    def claim(self) -> bool:
        return not (self.sent == 30 and self.network == {Packet(0, None)})


class SameLabel(MayStop):
    # The packets differ from others that are not adjacent only in a collection.
    network: set[tuple[tuple[int, ...], int]] = {((1,), 0), ((1,), 1), ((2,), 0), ((2,), 1)}

    @action
    def deliver(self, packet: tuple[tuple[int, ...], int]) -> None:
        require(packet in self.network)
        self.network.remove(packet)

    @invariant
    def claim(self) -> bool:
        return self.network != {((1,), 0), ((1,), 1)}


class Entry(TypedDict):
    key: int


class Unhashable(Spec):
    entries: list[Entry] = [{"key": 1}, {"key": 2}]
    total: int = 0

    @action
    def add(self, entry: Entry) -> None:
        require(entry in self.entries)
        self.total = (self.total + entry["key"]) % 7

    @invariant
    def claim(self) -> bool:
        return self.total < 6


class Quorum(Spec):
    # A repeated vote loses the others, so only a return to the largest sets makes progress.
    votes: set[int] = set()

    @action
    def vote(self, voter: int) -> None:
        require(voter in range(24))
        self.votes = set() if voter in self.votes else self.votes | {voter}

    @invariant
    def claim(self) -> bool:
        return len(self.votes) < 24


class Counted(Ladder):
    @cover
    def anywhere(self) -> bool:
        return True

    @cover
    def climbed(self) -> bool:
        return self.rung > old(self).rung

    @cover
    def nowhere(self) -> bool:
        return self.rung > 9
"""

PYTHON = EngineOptions(Engine.PYTHON)
NATIVE = EngineOptions(Engine.NATIVE, workers=1)
BUGS = ["State", "Step", "Error", "ErrorInClaim", "Deadlock", "Stutter", "Unmonitored"]
BUGS += ["SlowPath", "Wide", "Shortcut", "SelfLoop", "SameLabel", "Unhashable"]


@pytest.fixture(scope="module")
def load(tmp_path_factory):
    path = tmp_path_factory.mktemp("hunt") / "ladder.py"
    path.write_text(SPECS)
    return lambda name: prepare_single_spec(f"{path}::{name}", ())


def no_limit() -> None:
    pass


def hunted(spec, engine, jobs, strategies=None, seed=0):
    hunt = Hunt(spec, None, engine, seed)
    hunt.schedule = replace(hunt.schedule, strategies=strategies or hunt.schedule.strategies)
    hunt.advance(jobs, no_limit)
    return hunt


def depths(result):
    return {name: violation.trace.depth for name, violation in result.violated.items()}


@pytest.mark.thorough
@pytest.mark.parametrize("name", BUGS)
def test_every_strategy_finds_what_the_search_finds_and_shortens_it_as_far(load, name):
    spec = load(name)
    expected = depths(search_and_cross_check(spec, Options(), PYTHON))
    assert len(expected) == 1
    for engine, strategies in ((NATIVE, Strategy), (PYTHON, WALKS)):
        for strategy in strategies:
            hunt = hunted(spec, engine, 8, [strategy])
            assert hunt.violated == [*expected], (engine, strategy)
        hunt.shorten(no_limit)
        assert depths(hunt.result(Reason.STOPPED, Deadline(None))) == expected


@pytest.mark.thorough
@pytest.mark.parametrize("engine", [NATIVE, PYTHON], ids=["native", "python"])
@pytest.mark.parametrize("name", ["Fair", "Excluded"])
def test_no_violation_is_unfair_or_lies_beyond_a_constraint(load, name, engine):
    hunt = hunted(load(name), engine, 12)
    assert (hunt.violated, hunt.next_job) == ([], 12)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("engine", [NATIVE, PYTHON], ids=["native", "python"])
def test_covers_and_actions_are_counted(load, engine):
    result = hunted(load("Counted"), engine, 6).result(Reason.HUNT, Deadline(None))
    hits = {cover.name: cover.hits for cover in result.covers}
    taken = {action.name: action.taken for action in result.actions}
    assert (hits["climbed"], hits["nowhere"]) == (taken["climb"], 0)
    assert hits["anywhere"] > sum(taken.values()) > 100  # the initial states count too
    assert [*result.cover_depths] == ["anywhere", "climbed"]


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["Growing", "Counted", "Stutter", "LateRecord", "SlowPath"])
def test_a_seed_gives_one_result_with_any_number_of_workers(load, name):
    def result(workers, seed):
        engine = replace(NATIVE, workers=workers)
        return hunted(load(name), engine, 30, seed=seed).result(Reason.HUNT, Deadline(None))

    assert result(1, 3) == result(2, 3) == result(5, 3) != result(1, 4)


@pytest.mark.thorough
@pytest.mark.parametrize("engine", [NATIVE, PYTHON], ids=["native", "python"])
@pytest.mark.parametrize("name", ["Late", "LateRecord"])
def test_delays_keep_one_message_late_where_a_choice_of_action_cannot(load, name, engine):
    jobs = 4 if engine is NATIVE else 8
    assert hunted(load(name), engine, jobs, [Strategy.DELAYS]).violated == ["claim"]
    assert hunted(load(name), engine, jobs, [Strategy.WEIGHTS]).violated == []


@pytest.mark.thorough
def test_sizes_follow_a_growing_set_where_walks_cannot(load):
    assert hunted(load("Quorum"), NATIVE, 10, [Strategy.SIZES]).violated == ["claim"]
    assert hunted(load("Quorum"), NATIVE, 10, [Strategy.DELAYS]).violated == []


@pytest.mark.thorough
def test_the_last_of_many_initial_states_are_tried_too(load):
    assert depths(hunted(load("ManyStarts"), NATIVE, 1).result(Reason.STOPPED, Deadline(None))) == {
        "claim": 0
    }
    assert (
        "only some"
        in hunted(load("ManyStarts"), PYTHON, 1).result(Reason.HUNT, Deadline(None)).note
    )


@pytest.mark.thorough
@pytest.mark.parametrize("engine", [NATIVE, PYTHON], ids=["native", "python"])
def test_a_billion_successors_are_not_listed(load, engine):
    hunt = Hunt(load("Explosive"), None, engine)
    hunt.schedule = replace(hunt.schedule, max_depth=1)
    hunt.advance(1, no_limit)
    assert 10_000 <= hunt.total.successors < 200_000


@pytest.mark.thorough
def test_walks_grow_longer_and_the_layout_widens(load):
    result = run_hunt(load("Growing"), Options(Limits(seconds=600)), NATIVE, 0)
    assert depths(result) == {"claim": 300}


@pytest.mark.thorough
def test_shrinking_deletes_a_send_together_with_its_delivery():
    path = Path(__file__).parents[3] / "specs" / "fifo_broadcast.py"
    names = frozenset({"history.fifo_order"})
    spec = prepare_single_spec(f"{path}::WithoutBuffer", (("K", "3,2,2"),))
    hunt = Hunt(spec, names, PYTHON)
    hunt.advance(None, no_limit)
    hunt.shorten(no_limit)
    shortest = search_and_cross_check(spec, Options(properties=names), PYTHON)
    assert depths(hunt.result(Reason.STOPPED, Deadline(None))) == depths(shortest)
