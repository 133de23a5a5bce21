"""The stepping core, against the IR interpreter and the search."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Final

import pytest
from support.fuzzing import IS_FUZZING
from support.spec_library import SPECS

from modelcheck.explorer.stepper import Stepper, load_stepper
from modelcheck.explorer.trace_files import load_trace, save_trace
from modelcheck.results.state_analysis import TraceStatus
from modelcheck.runner.histories import with_events
from modelcheck.semantics.interpreter.transition_system import successors
from modelcheck.traces.disabled_actions import disabled_actions

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.explorer.position import Position


TABLE: Final = """\
from enum import Enum
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *

Seat = Annotated[int, Interval(ge=0, le=1)]
class Left(Enum):
    UP = 1
class Right(Enum):
    UP = 1

class Table(Spec):
    forks: set[Seat]
    waves: Left | Right | None

    @init
    def start(self) -> None:
        self.forks = set()
        self.waves = None

    @action
    def grab(self, philosopher: Seat, fork: Seat) -> None:
        require(fork == philosopher and fork not in self.forks)
        self.forks.add(fork)

    @action
    def wave(self, hand: Left | Right) -> None:
        require(self.waves is None)
        self.waves = hand

    @invariant
    def divisible(self) -> bool:
        return 2 // (2 - len(self.forks)) > 0
"""


@pytest.fixture(scope="module")
def table(tmp_path_factory: pytest.TempPathFactory) -> Stepper:
    path = tmp_path_factory.mktemp("table") / "table.py"
    path.write_text(TABLE)
    return load_stepper(str(path))


def walk(stepper: Stepper, length: int) -> Position:
    position, rng = stepper.root, Random(1)  # noqa: S311  # a seeded sample
    while position.depth < length and (step := position.random_step(rng)) is not None:
        position = position.take(step)
    return position


@pytest.mark.thorough
@pytest.mark.parametrize("path", SPECS, ids=lambda each: each.stem)
def test_a_walk_agrees_with_the_interpreter_and_survives_saving(path: Path) -> None:
    stepper = load_stepper(str(path))
    end = walk(stepper, 20 if IS_FUZZING else 4)
    # Of a process, only the labels at which an instance waits are listed.
    process_actions = [
        {place.action for place in process.places if place.action}
        for process in stepper.module.processes
    ]
    # A generated fault is listed only while it is enabled.
    faults = {f"{x.name}_{fault}" for x in stepper.module.processes for fault, _ in x.faults}
    for position in end.path:
        expected = [*successors(stepper.module, position.state or ())]
        assert [each.step for each in position.steps] == expected
        enabled = {(each.step.action, each.process) for each in position.steps}
        disabled = {(each.action, each.process) for each in position.disabled}
        listed = {name for name, _ in enabled | disabled}
        assert listed.union(faults, *process_actions) == {*stepper.action_indexes}
        values = dict(zip(stepper.module.field_names(), position.state, strict=True))
        for process, actions in zip(stepper.module.processes, process_actions, strict=True):
            waiting = {each.place.action for each in process.instances(values[process.name])}
            assert listed & actions == waiting - {None}  # An instance that has ended has none.
        assert not {each for each in enabled & disabled if each[1] is not None}
        assert not [each for each in position.claims if each.is_violated]
    recorded = with_events(stepper.spec, end.trace)
    assert [e.events for e in end.trace_with_events.steps] == [e.events for e in recorded.steps]
    assert load_trace(stepper, save_trace(end)).position.keys == end.keys


def test_steps_that_look_alike_have_distinct_keys(table: Stepper) -> None:
    first, second = table.start.steps_of("wave")
    assert (first.key, second.key) == ("wave(UP)", "wave(UP)#2")
    assert table.follow(["init", second.key]).position.state == second.step.state
    assert first.step.state != second.step.state


def test_a_deadlock_has_the_last_false_clause_of_each_integer_thread(table: Stepper) -> None:
    position = table.follow(["init", "grab(0, 0)", "grab(1, 1)", "wave(UP)"]).position
    assert position.status is TraceStatus.DEADLOCK
    assert disabled_actions(table.spec.program, position.state or ()) == position.disabled
    assert [(e.call, e.guard and e.guard.clauses[0].values) for e in position.disabled] == [
        ("grab(0, 0)", "0 not in {0, 1}"),
        ("grab(1, 1)", "1 not in {0, 1}"),
        ("wave(UP)", "UP is None"),
    ]


def test_enabled_and_disabled_actions_name_an_integer_thread_alike(table: Stepper) -> None:
    position = table.follow(["init", "grab(0, 0)"]).position
    assert [each.process for each in position.steps_of("grab")] == ["philosopher 1"]
    assert [each.process for each in position.disabled] == ["philosopher 0"]


@pytest.mark.thorough
def test_a_variant_does_not_show_the_lemmas_that_it_inherits() -> None:
    path = next(each for each in SPECS if each.stem == "isis")
    names = {each.name for each in load_stepper(f"{path}::WithoutTieBreak").start.claims}
    assert "history.total_order" in names
    assert "one_agreed_priority" not in names


def test_a_claim_that_raises_has_no_value(table: Stepper) -> None:
    (claim,) = table.follow(["init", "grab(0, 0)", "grab(1, 1)"]).position.claims
    assert (claim.value, claim.is_violated) == (None, False)
    assert "ZeroDivisionError" in str(claim.error)


@pytest.mark.parametrize(
    ("keys", "depth", "reason"),
    [
        (["init[3]", "wave(UP)"], -1, "init[3] is not an initial state"),
        (["init", "init"], 0, "there is no action init"),
        (["init", "eat(\x1b)", "wave(UP)"], 0, "there is no action eat"),
        (["init", "grab(7, 0)"], 0, "grab(7, 0) is not enabled"),
        (["init", "wave(UP)", "wave(UP)"], 1, "require(self.waves is None) at line 28"),
    ],
)
def test_following_stops_at_the_first_impossible_step(
    table: Stepper, keys: list[str], depth: int, reason: str
) -> None:
    followed = table.follow(keys)
    assert (followed.position.depth, followed.dropped) == (depth, len(keys) - depth - 1)
    assert str(followed.reason).endswith(reason)


def test_following_again_reuses_the_positions_even_after_an_undo(table: Stepper) -> None:
    keys = ["init", "grab(1, 1)", "wave(UP)"]
    end = table.follow(keys).position
    assert table.follow(keys[:2]).position is end.parent
    assert table.follow(keys).position is end
