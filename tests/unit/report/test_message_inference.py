"""A diagram has an arrow only where a message was sent and received, and shows records by field."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.explorer.stepper import load_stepper
from modelcheck.report.diagrams.messages import Message
from modelcheck.report.html.trace_view import plain_trace_view
from modelcheck.report.html.view_model import TraceView

SPEC = """
from dataclasses import dataclass, field

from modelcheck.lang import *


class P(Ordered, size=2):
    pass


@dataclass
class Node:
    leader: bool = False
    inbox: list[str] = field(default_factory=list)


class S(Spec):
    nodes: dict[P, Node] = {p: Node() for p in P}
    flag: dict[P, bool] = {p: False for p in P}
    slot: dict[P, str] = {}
    seen: dict[P, set[str]] = {p: set() for p in P}
    shared: dict[str, int] = {"x": 0}
    ids: set[int] = set()
    waiting: set[P] = set()
    clocks: dict[P, list[int]] = {p: [0, 0] for p in P}

    @action
    def first(self, p: P, q: P):
        FIRST

    @action(fault=FAULT)
    def second(self, p: P, q: P):
        SECOND
"""

SEND = 'self.nodes[q].inbox.append("hi")'
POP = "require(self.nodes[p].inbox); self.nodes[p].inbox.pop(0)"
DELETE = 'require(self.slot[p] == "a"); del self.slot[p]'


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def view_of(first: str, second: str, *, fault: bool = False) -> TraceView:
    """Return the view of a trace in which P1 executes `first`, and then P2 `second`."""
    text = SPEC.replace("FIRST", first).replace("SECOND", second).replace("FAULT", str(fault))
    Path("spec.py").write_text(text, encoding="utf-8")
    stepper = load_stepper("spec.py")
    assert stepper.module.has_bodies
    followed = stepper.follow(["init", "first(P1, P2)", "second(P2, P1)"])
    assert not followed.dropped, followed.reason
    return plain_trace_view(stepper.module, stepper.spec.loaded.sources, followed.position.trace)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        (SEND, f"require(not self.nodes[p].leader); self.nodes[p].leader = True; {SEND}"),
        (SEND, 'self.nodes[p].inbox.append("me")'),
        (SEND, "require(not self.nodes[p].leader); self.nodes[p].inbox.clear()"),
        ("self.nodes[p].leader = True", "require(self.nodes[q].leader)"),
        ("self.flag[p] = True", "require(self.flag[q]); self.flag[p] = True"),
        ('self.shared["x"] = 1', 'self.shared["x"] += 1'),
        ("self.clocks[q][0] = 1", "self.clocks[p][0] += 1"),
        ("self.ids.add(1)", "require(1 in self.ids)"),
        ("self.waiting.add(p)", "require(q in self.waiting); self.waiting.remove(q)"),
        ('self.seen[p].add("a")', 'require("a" in self.seen[q])'),
        (SEND, POP),
        ('self.slot[q] = "a"', DELETE),
        (
            'self.seen[p].add("a"); self.seen[q] |= self.seen[p]',
            'require("a" in self.seen[p]); self.seen[p].remove("a"); self.flag[p] = True',
        ),
    ],
)
def test_shared_state_is_not_a_received_message(first: str, second: str) -> None:
    assert [each for each in view_of(first, second).messages if each.taken] == []


@pytest.mark.parametrize(
    ("first", "second", "label"),
    [
        (SEND, f"{POP}; self.nodes[p].leader = True", 'nodes.inbox: "hi"'),
        (SEND, f"{POP}; self.flag[p] = False", 'nodes.inbox: "hi"'),
        (SEND, 'require("hi" in self.nodes[p].inbox)', 'nodes.inbox: "hi"'),
        ('self.slot[q] = "a"', f"{DELETE}; self.flag[p] = True", 'slot: "a"'),
        ('self.seen[p].add("a")', "self.seen[p] |= self.seen[q]", 'seen: "a"'),
        ("self.flag[p] = True", "require(sum(self.flag[r] for r in P) == 1)", "flag: True"),
    ],
)
def test_a_receipt_has_an_arrow(first: str, second: str, label: str) -> None:
    arrows = view_of(first, second).messages
    assert [each for each in arrows if each.taken] == [Message(label, 0, 1, 1, 2)]


def test_a_message_that_a_crash_of_its_recipient_discards_is_lost() -> None:
    (message,) = view_of(SEND, "self.nodes[p].inbox = []", fault=True).messages
    assert (message.target, message.is_lost) == (1, True)


def test_records_are_shown_by_field() -> None:
    view = view_of(SEND, "require(not self.nodes[p].leader); self.nodes[p].leader = True")
    cells = zip(view.places, view.steps[2].cells, strict=True)
    assert [(place.row, cell) for place, cell in cells if place.column == "P2"][:2] == [
        ("nodes.leader", "True"),
        ("nodes.inbox", ('"hi"',)),
    ]
    assert [each.text for each in view.steps[2].reads] == ["nodes[P2].leader = False"]


ONE_LANE = """
from modelcheck.lang import *


class S(Spec):
    n: int = 0

    @action
    def up(self):
        self.n += 1

    @invariant
    def small(self):
        return self.n < 2
"""


@pytest.mark.parametrize("report", ["mermaid", "html"])
def test_a_diagram_with_one_lane_suggests_by(report: str) -> None:
    for decorator, is_suggested in (("@action", True), ('@action(by="me")', False)):
        Path("spec.py").write_text(ONE_LANE.replace("@action", decorator), encoding="utf-8")
        run(["check", "spec.py", "--engine", "python", "--report", report, "-o", "out"])
        assert ("No step names its process" in Path("out").read_text("utf-8")) is is_suggested
