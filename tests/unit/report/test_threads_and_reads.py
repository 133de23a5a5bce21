"""Diagrams of plain threads: their lanes, the values that they read, and the labels of arrows."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.commands.check.command import check
from modelcheck.explorer.stepper import load_stepper
from modelcheck.ir.values import Atom, Record, Value, make_tuple_value
from modelcheck.report.diagrams.data_flow import Read
from modelcheck.report.diagrams.envelopes import message_contents, without_wrapper
from modelcheck.report.diagrams.lanes import Lane
from modelcheck.report.diagrams.messages import Message, drawn_messages
from modelcheck.report.diagrams.step_facts import StepAnalyser
from modelcheck.report.html.sequence_diagram import arrow_labels
from modelcheck.report.html.spec_view import build_spec_view
from modelcheck.report.html.trace_view import plain_trace_view
from modelcheck.report.html.view_model import StepView, TraceView
from modelcheck.report.step_rows import StepRow
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest

HEAD = """
from enum import Enum
from typing import Literal, NamedTuple

from modelcheck.lang import *


class Thread(Enum):
    A = 1
    B = 2


class Ping(NamedTuple):
    number: int


Two = Literal[0, 1]
Name = Literal["alice", "bob"]
"""

LOST_UPDATE = """
class Race(Spec):
    def __init__(self):
        self.counter = 0
        self.pc = [0, 0]
        self.seen = [-1, -1]

    @action
    def load(self, t: Two):
        require(self.pc[t] == 0)
        self.seen[t] = self.counter
        self.pc[t] = 1

    @action
    def store(self, t: Two):
        require(self.pc[t] == 1)
        self.counter = self.seen[t] + 1
        self.pc[t] = 2

    @invariant
    def none_lost(self):
        return self.pc != [2, 2] or self.counter == 2
"""

NOT_COMPILED = """
    @cover
    def uncompiled(self):
        return hasattr(self, "counter")
"""


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def key_reads(step: StepView) -> list[str]:
    return [read.text for read in step.reads if read.is_key and read.is_brief]


def view_after(spec: str, *keys: str) -> TraceView:
    Path("spec.py").write_text(HEAD + spec, encoding="utf-8")
    stepper = load_stepper("spec.py")
    followed = stepper.follow(["init", *keys])
    assert not followed.dropped, followed.reason
    return plain_trace_view(stepper.module, stepper.spec.loaded.sources, followed.position.trace)


def spec_with(*actions: str) -> str:
    """Return a spec with an action for each of `signature: statement`, or `decorator|...`."""
    text = "class S(Spec):\n    def __init__(self):\n        self.n = 0\n"
    text += "        self.a = [0, 0]\n        self.b = [0, 0]\n"
    for each in actions:
        options, _, method = each.rpartition("|")
        text += f"    @action({options})\n    def {method}\n"
    return text


@pytest.mark.parametrize(
    ("actions", "keys", "lanes", "actors"),
    [
        (["go(self, t: Two): self.n = 1"], ["go(1)"], ["t=0", "t=1"], [1]),
        (["go(self, who: Name): self.n = 1"], ['go("bob")'], ["alice", "bob"], [1]),
        (["go(self, w: Thread): self.n = 1"], ["go(B)", "go(A)"], ["A", "B"], [1, 0]),
        (
            ['by="q"|go(self, v: Two, q: Two): self.n = v'],
            ["go(0, 1)"],
            ["process 0", "process 1"],
            [1],
        ),
        (
            ["up(self, z: Two): self.a[z] = 1", "down(self, z: Two): self.a[z] = 0"],
            ["up(1)", "down(0)"],
            ["z=0", "z=1"],
            [1, 0],
        ),
        (
            ["put(self, writer: Two): self.a[writer] = 1", "get(self, reader: Two): self.n = 1"],
            ["get(0)", "put(0)"],
            ["writer 0", "writer 1", "reader 0", "reader 1"],
            [2, 0],
        ),
        (
            ["up(self, t: Two): self.a[t] = 1", "down(self, tid: Two): self.a[tid] = 0"],
            ["up(1)", "down(1)"],
            ["t=0", "t=1"],
            [1, 1],
        ),
        (
            ["add(self, size: Two): self.n += size", "take(self, size: Two): self.n -= size"],
            ["add(1)", "take(0)"],
            ["steps"],
            [0, 0],
        ),
        (
            ["put(self, key: Two): self.a[key] = 1", "drop(self, key: Two): self.a[key] = 0"],
            ["put(1)", "drop(0)"],
            ["steps"],
            [0, 0],
        ),
    ],
    ids=[
        "integer",
        "string",
        "enum",
        "declared",
        "index",
        "two-kinds",
        "two-names",
        "amount",
        "key",
    ],
)
def test_threads_have_lanes_and_data_has_none(
    actions: list[str], keys: list[str], lanes: list[str], actors: list[int]
) -> None:
    view = view_after(spec_with(*actions), *keys)
    assert [each.name for each in view.lanes] == lanes
    assert [each.lane for each in view.steps[1:]] == actors


@pytest.mark.thorough
@pytest.mark.parametrize("extra", ["", NOT_COMPILED], ids=["compiled", "python"])
def test_a_lost_update_shows_that_both_threads_read_the_same_value(extra: str) -> None:
    Path("spec.py").write_text(HEAD + LOST_UPDATE + extra, encoding="utf-8")
    (outcome,) = check(CheckRequest("spec.py", properties=("none_lost",)))
    assert isinstance(outcome, Outcome)
    assert outcome.module.has_bodies == (not extra)
    view = build_spec_view(outcome, "").findings[0].trace
    assert view is not None
    assert [(x.lane, x.action, x.arguments, key_reads(x)) for x in view.steps[1:]] == [
        (0, "load", "", ["counter = 0"]),
        (1, "load", "", ["counter = 0"]),
        (0, "store", "", []),
        (1, "store", "", ["seen[1] = 0"]),
    ]
    assert Read("counter = 0", written=0, overwritten=3, is_key=True) in view.steps[2].reads
    assert Read("seen[1] = 0", written=2, overwritten=None, is_key=True) in view.steps[4].reads
    assert [each.column for each in view.places if each.field == "pc"] == ["t=0", "t=1"]
    assert view.messages == ()


@pytest.mark.parametrize("extra", ["", NOT_COMPILED], ids=["compiled", "python"])
@pytest.mark.parametrize(
    ("body", "reads"),
    [
        ("self.n = self.a[t] if t == 0 else 5", []),
        ("require(t == 1 or self.n > 0)", []),
        ("self.n = 7; self.b[0] = self.n", []),
        ("self.n += self.a[t]", ["n = 0", "a[1] = 0"]),
        ("require(t not in self.a)", ["1 not in a"]),
        ("self.a.append(t)", []),
    ],
)
def test_a_step_reads_only_what_it_evaluates_of_the_state_before(
    body: str, reads: list[str], extra: str
) -> None:
    view = view_after(spec_with(f"go(self, t: Two): {body}") + extra, "go(1)")
    assert [each.text for each in view.steps[1].reads] == reads


def test_a_step_that_raises_shows_what_it_read() -> None:
    view = view_after(spec_with("go(self, t: Two): self.a[0] = 1 // self.n"), "go(1)")
    assert view.violating_steps == (1,)
    assert key_reads(view.steps[1]) == ["n = 0"]


def test_a_list_that_threads_do_not_own_has_no_column_for_them() -> None:
    view = view_after(spec_with("go(self, t: Two): self.a[1 - t] = 1"), "go(1)")
    assert {each.column for each in view.places} == {""}


INBOXES = """
class Inboxes(Spec):
    inbox: list[list[Ping]]

    def __init__(self):
        self.inbox = [[], []]

    @action
    def send(self, p: Two):
        self.inbox[1 - p].append(Ping(len(self.inbox[1 - p])))

    @action
    def receive(self, p: Two):
        require(len(self.inbox[p]) > 0)
        self.inbox[p].pop(0)
"""


def test_numbered_processes_exchange_messages_through_a_list_of_inboxes() -> None:
    view = view_after(INBOXES, "send(0)", "send(0)", "receive(1)", "receive(1)")
    assert view.messages == (Message("Ping(0)", 0, 1, 1, 3), Message("Ping(1)", 0, 1, 2, 4))


def test_a_message_that_is_overtaken_in_a_queue_is_not_received() -> None:
    spec = INBOXES.replace("list[list[Ping]]", "dict[Two, list[Ping]]").replace("pop(0)", "pop()")
    view = view_after(spec.replace("[[], []]", "{0: [], 1: []}"), *["send(0)"] * 2, "receive(1)")
    assert view.messages == (Message("Ping(1)", 0, 1, 2, 3),)


def test_an_initialiser_that_raises_has_a_view() -> None:
    Path("spec.py").write_text(
        HEAD + spec_with("go(self): pass").replace("n = 0", "n = 1 // len([1][1:])")
    )
    stepper = load_stepper("spec.py")
    trace = stepper.root.take(stepper.root.steps[0]).trace
    view = plain_trace_view(stepper.module, stepper.spec.loaded.sources, trace)
    assert (view.violating_steps, view.places) == ((0,), ())


def test_an_analyser_that_has_seen_other_traces_gives_the_same_view() -> None:
    Path("spec.py").write_text(HEAD + INBOXES, encoding="utf-8")
    stepper = load_stepper("spec.py")
    module, sources = stepper.module, stepper.spec.loaded.sources
    analyser = StepAnalyser(module)
    for keys in (["send(0)", "receive(1)"], ["send(0)", "send(1)", "receive(1)"], ["send(1)"]):
        trace = stepper.follow(["init", *keys]).position.trace
        shared = plain_trace_view(module, sources, trace, analyser=analyser)
        assert shared == plain_trace_view(module, sources, trace)


def diagram_of(messages: list[Message], actors: list[int], count: int = 3) -> TraceView:
    lanes = tuple(Lane(f"Node{number}", "Node", "", ()) for number in range(count))
    steps = tuple(StepView(lane, "act", "", "", StepRow(), (), ()) for lane in (None, *actors))
    return TraceView(lanes, steps, tuple(messages), (), (), (), ())


def test_a_label_is_in_the_row_where_its_arrow_ends() -> None:
    messages = [Message("Ask(1)", 0, 2, 1, 4, label="Ask"), Message("No", 2, 0, 2, 3, label="No")]
    labels = arrow_labels(diagram_of(messages, [0, 2, 0, 2]))
    assert {step: (each.text, each.is_left) for step, each in labels.items()} == {
        3: ("No", False),
        4: ("Ask", True),
    }


def test_arrows_that_end_in_one_step_share_a_label() -> None:
    messages = [Message(f"Announcement({n})", 0, 1, 1, 2, label="Announcement") for n in range(3)]
    labels = arrow_labels(diagram_of(messages, [0, 1]))
    assert [each.text for each in labels.values()] == ["Announcement"]


def test_only_receipts_and_the_only_loss_of_a_step_are_drawn() -> None:
    received, lost = Message("A", 0, 1, 1, 2), Message("B", 0, 1, 1, 3, is_lost=True)
    discarded = [Message(what, 0, 1, 1, 4, is_lost=True) for what in "CD"]
    in_flight = Message("E", 0, 1, 1, None)
    assert drawn_messages([received, lost, *discarded, in_flight]) == [received, lost]


def record(type_name: str, **fields: Value) -> Record:
    return Record(type_name, tuple(fields), tuple(fields.values()))


@pytest.mark.parametrize(
    ("message", "kind", "text"),
    [
        (record("Ack", number=1), "Ack", "Ack(1)"),
        (record("Vote", term=1, granted=True), "Vote", "Vote(term=1, granted=True)"),
        (record("Message", kind="ping", src=0, dst=1), "ping", "ping"),
        (make_tuple_value(("prepare", 1)), "prepare", "prepare(1)"),
        (record("Message", code=Atom("Code", "COMMIT", 0), term=1), "COMMIT", "COMMIT, term=1"),
        (record("Message", about=Atom("Node", "Node1", 0)), "Message", "Message(Node1)"),
        (record("Message", term=1), "Message", "Message(1)"),
    ],
)
def test_a_message_has_a_kind_for_its_arrow_and_a_text_for_its_row(
    message: Record, kind: str, text: str
) -> None:
    contents = without_wrapper(message_contents(message, ("src", "dst"), {}), sorts={"Node"})
    assert (contents.kind, contents.text) == (kind, text)
