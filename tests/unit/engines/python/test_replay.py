"""Trace replay, the first step that it rejects, and preparing a step for the debugger."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated, NamedTuple

import pytest
from annotated_types import Interval
from support.manual_programs import program_from_class

from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import AcceptedTrace, RejectedStep, replay_trace
from modelcheck.ir.values import Atom, MapValue, Record, Value
from modelcheck.lang import Ordered, Spec, action, init, invariant, oneof, require
from modelcheck.results.verdict import Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.semantics.trace import Step, Trace
from modelcheck.traces.debugger_setup import DebugCall, prepare_step


class Node(Ordered, size=2):
    """Two nodes."""


class Note(NamedTuple):
    """A message."""

    number: Annotated[int, Interval(ge=0, le=3)]


class Network(Spec):
    """Sends a numbered message, and adds its number to a node's total."""

    notes: set[Note]
    kept: dict[Node, Annotated[int, Interval(ge=0, le=3)]]

    @init
    def start(self) -> None:
        self.notes = set()
        self.kept = dict.fromkeys(Node, oneof((0, 1)))

    @action
    def send(self) -> None:
        require(not self.notes)
        number = oneof((3, 2, 1))
        self.notes.add(Note(number))

    @action
    def keep(self, node: Node, note: Note) -> None:
        require(note in self.notes)
        self.kept[node] += note.number

    @invariant
    def different(self) -> bool:
        first, second = Node
        return not self.notes or self.kept[first] == self.kept[second]


ONE, TWO = Atom("Node", "Node1", 0), Atom("Node", "Node2", 1)


def note(number: int) -> Record:
    return Record("Note", ("number",), (number,))


def kept(first: int, second: int) -> MapValue:
    return MapValue([(ONE, first), (TWO, second)])


def keep(node: Value, number: int, first: int, second: int) -> Step:
    arguments = (("node", node), ("note", note(number)))
    return Step("keep", arguments, (), (frozenset({note(number)}), kept(first, second)))


START = Step(None, (), (0,), (frozenset(), kept(0, 0)))
SEND = Step("send", (), (2,), (frozenset({note(2)}), kept(0, 0)))
KEEP = keep(ONE, 2, 2, 0)
TRACE = Trace((START, SEND, KEEP))


def notes_of(spec: Network, _: Node) -> set[Note]:
    return spec.notes


@pytest.fixture
def program() -> Program:
    return program_from_class(Network, {("keep", "note"): notes_of})


def test_a_valid_trace_is_accepted(program: Program) -> None:
    assert replay_trace(spec_model(program), TRACE) == AcceptedTrace(TRACE)


def test_missing_choices_are_inferred_from_the_states(program: Program) -> None:
    without = Trace(tuple(replace(each, choices=()) for each in TRACE.steps))
    assert replay_trace(spec_model(program), without) == AcceptedTrace(TRACE)


def test_missing_choices_and_states_are_inferred_from_the_later_steps(program: Program) -> None:
    without = Trace(tuple(replace(each, choices=(), state=None) for each in TRACE.steps))
    assert replay_trace(spec_model(program), without) == AcceptedTrace(TRACE)


def test_every_counterexample_is_accepted(program: Program) -> None:
    for each in explore(program, Options(keep_going=True)).properties:
        assert isinstance(each.verdict, Violated)
        assert replay_trace(spec_model(program), each.verdict.trace) == AcceptedTrace(
            each.verdict.trace
        )


@pytest.mark.parametrize(
    ("steps", "number", "message"),
    [
        (
            (START, replace(SEND, action="post")),
            1,
            "there is no action post; there are send, keep",
        ),
        ((START, replace(SEND, arguments=(("n", 1),))), 1, "send takes (), not (n)"),
        (
            (START, SEND, replace(KEEP, arguments=(("node", ONE),))),
            2,
            "keep takes (node, note), not (node)",
        ),
        ((START, SEND, SEND), 2, "send() is disabled here"),
        (
            (START, SEND, keep(ONE, 3, 3, 0)),
            2,
            "keep(Node1, Note(3)) is disabled here",
        ),
        (
            (START, replace(SEND, choices=(0,))),
            1,
            "the choices (0) are not offered; there are (1) or (2) or (3)",
        ),
        (
            (START, SEND, replace(KEEP, state=(frozenset({note(2)}), kept(0, 2)))),
            2,
            "kept is {Node1: 2, Node2: 0} after it, not {Node1: 0, Node2: 2}",
        ),
        (
            (replace(START, choices=(), state=(frozenset(), kept(2, 2))),),
            0,
            "kept is {Node1: 0, Node2: 0} after it, not {Node1: 2, Node2: 2}",
        ),
        (
            (START, SEND, KEEP, keep(ONE, 2, 3, 0)),
            3,
            "it is an evaluation error: kept[Node1] is 4, outside 0..3",
        ),
        (
            (START, SEND, replace(KEEP, error="KeyError")),
            2,
            "it succeeds, but the trace records this error: KeyError",
        ),
        ((START, START), 1, "the trace has a second initial state"),
        ((SEND,), 0, "the trace begins with a step, not with an initial state"),
        (
            (START, SEND, KEEP, replace(keep(ONE, 2, 3, 0), error="out"), SEND),
            4,
            "the trace continues after an evaluation error",
        ),
    ],
)
def test_the_first_step_that_is_not_allowed_is_named(
    program: Program, steps: tuple[Step, ...], number: int, message: str
) -> None:
    rejection = replay_trace(spec_model(program), Trace(steps))
    assert isinstance(rejection, RejectedStep)
    assert (rejection.step, rejection.action) == (number, steps[number].action)
    assert rejection.reason.message == message


def prepare_debug_call(program: Program, number: int) -> DebugCall:
    entry = prepare_step(program, TRACE, number)
    assert isinstance(entry, DebugCall)
    return entry


def test_a_prepared_step_starts_from_its_pre_state(program: Program) -> None:
    entry = prepare_debug_call(program, 2)
    first, second = Node
    assert vars(entry.instance) == {"notes": {Note(2)}, "kept": {first: 0, second: 0}}
    assert entry.arguments == (first, Note(2))
    entry.context.run(entry.method, *entry.arguments)
    assert entry.instance.kept == {first: 2, second: 0}


def test_a_prepared_step_makes_the_recorded_choices(program: Program) -> None:
    entry = prepare_debug_call(program, 1)
    entry.context.run(entry.method, *entry.arguments)
    assert entry.instance.notes == {Note(2)}
    assert "Network" in repr(entry.instance)


def test_a_prepared_init_starts_with_no_field_set(program: Program) -> None:
    entry = prepare_debug_call(program, 0)
    assert not vars(entry.instance)
    entry.context.run(entry.method, *entry.arguments)
    assert set(entry.instance.kept.values()) == {0}


def test_a_rejected_step_cannot_be_prepared(program: Program) -> None:
    rejection = prepare_step(program, Trace((START, SEND, SEND)), 2)
    assert isinstance(rejection, RejectedStep)
    assert rejection.step == 2
    assert isinstance(prepare_step(program, Trace((START, SEND, SEND)), 1), DebugCall)


class Switch(Ordered, size=40):
    """Too many switches to enumerate all settings."""


class Board(Spec):
    """Every switch is on or off."""

    on: dict[Switch, bool]

    @init
    def start(self) -> None:
        self.on = dict.fromkeys(Switch, False)

    @action
    def set_all(self) -> None:
        self.on = {switch: oneof((False, True)) for switch in Switch}


def test_recorded_choices_are_replayed_without_enumerating_the_others() -> None:
    settings = tuple(number % 3 == 0 for number in range(40))
    trace = Trace((Step(None, (), (), None), Step("set_all", (), settings, None)))
    outcome = replay_trace(spec_model(program_from_class(Board)), trace)
    assert isinstance(outcome, AcceptedTrace)
    last = outcome.trace.steps[-1]
    assert last.choices == settings
    assert last.state is not None
    (on,) = last.state
    assert isinstance(on, MapValue)
    assert tuple(value for _, value in on.items) == settings
