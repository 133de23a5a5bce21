"""The row of a step says where it happens and all that it changes, in every format."""

from __future__ import annotations

import re
from html import unescape
from pathlib import Path

import pytest

import modelcheck
from modelcheck.explorer.stepper import load_stepper
from modelcheck.report.html.trace_view import plain_trace_view
from modelcheck.report.html.view_model import TraceView

HEAD = """
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from modelcheck import *

class Node(Ordered, size=2): ...
"""


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def view_after(spec: str, *keys: str) -> TraceView:
    Path("spec.py").write_text(HEAD + spec, encoding="utf-8")
    stepper = load_stepper("spec.py")
    trace = stepper.follow(["init", *keys]).position.trace
    assert trace.depth == len(keys)
    claims = tuple(claim.function for claim in stepper.module.invariants())
    return plain_trace_view(stepper.module, stepper.spec.loaded.sources, trace, claims=claims)


def row_texts(view: TraceView, number: int) -> list[str]:
    row = view.steps[number].row
    return [*row.received, *map(str, row.changes), *row.sent]


MEMBERS = """
@dataclass
class Member:
    term: int = 0
    note: str = "a -> b"
    is_leading: bool = False
    acks: dict[int, int] = field(default_factory=dict)

class Group(Spec):
    nodes: dict[Node, Member] = {n: Member() for n in Node}
    seen: dict[Node, int] = {n: 0 for n in Node}
    term: int = 0

    @action
    def take_over(self, me: Node, other: Node) -> None:
        mine = self.nodes[me]
        mine.term, mine.note, mine.is_leading = 2, "c", True
        mine.acks[1] = 5
        self.term = 1
        for n in Node:
            self.seen[n] = 1

    @invariant
    def one_leader(self) -> bool:
        return sum(x.is_leading for x in self.nodes.values()) <= 1
"""


def test_a_row_has_every_change_and_first_those_that_the_claim_reads() -> None:
    view = view_after(MEMBERS, "take_over(Node1, Node2)")
    assert row_texts(view, 1) == [
        "is_leading: False → True",
        "nodes.term: 0 → 2",  # `term` is another field.
        'note: "a -> b" → "c"',
        "acks: + 1: 5",
        "seen[Node1|Node2]: 0 → 1",
        "term: 0 → 1",
    ]
    assert [change.place for change in view.steps[1].key_changes] == ["is_leading"]
    assert view.steps[1].arguments == "other=Node2"


def test_a_dict_of_lists_has_a_row_for_each_key() -> None:
    spec = """
class Topics(Spec):
    log: dict[int, list[int]] = {}

    @action
    def add(self) -> None:
        self.log[5] = [*self.log.get(5, []), 1]
"""
    view = view_after(spec, "add()", "add()")
    assert [place.row for place in view.places] == ["log[5]"]
    assert [step.cells for step in view.steps] == [("",), (("1",),), (("1", "1"),)]


def test_a_declared_name_shares_the_lane_of_the_node_with_that_name() -> None:
    spec = """
class Id(Enum):
    N1 = 1
    N2 = 2

class Terms(Spec):
    term: dict[Id, int] = {Id.N1: 0, Id.N2: 0}

    @action
    def campaign(self, me: Id) -> None:
        self.term[me] = 1

    @action(by="N2")
    def campaign_alone(self) -> None:
        self.term[Id.N2] = 2
"""
    view = view_after(spec, "campaign(N1)", "campaign_alone()")
    assert [lane.name for lane in view.lanes] == ["N1", "N2"]
    assert row_texts(view, 2) == ["term: 0 → 2"]


NETWORK = """
class Ping(NamedTuple):
    src: int
    dst: int
    round: int

class Pings(Spec):
    network: set[Ping] = set()
    seen: dict[int, int] = {0: 0, 1: 0, 2: 0}

    @action
    def ping(self, me: int) -> None:
        require(me in self.seen)
        self.seen[me] += 1
        self.network |= {Ping(me, other, 1) for other in self.seen if other != me}

    @action
    def receive(self, m: Ping) -> None:
        require(m in self.network)
        self.network.remove(m)
        self.seen[m.dst] += 1

    @action
    def tidy(self) -> None:
        self.network = set()
"""


def test_words_replace_a_change_to_a_network_only_if_they_say_all_of_it() -> None:
    keys = "ping(0)", "receive(Ping(0, 1, 1))"
    view = view_after(NETWORK, *keys)
    assert row_texts(view, 1) == ["seen: 0 → 1", "sends Ping(round=1) to node 1, node 2"]
    assert view.in_flight == 1
    view = view_after(NETWORK, *keys, "tidy()")
    _, network = sorted(row_texts(view, 1), reverse=True)
    assert network.count("+ Ping(") == 2


def test_a_row_of_a_table_that_gets_locked_is_no_message() -> None:
    spec = """
@dataclass(frozen=True)
class Row:
    key: str
    owner: Node | None = None

class Outbox(Spec):
    table: list[Row] = []

    @action(by="app")
    def write(self) -> None:
        self.table.append(Row("a"))

    @action
    def lock(self, me: Node) -> None:
        require(self.table)
        self.table[0] = Row(self.table[0].key, me)
"""
    view = view_after(spec, "write()", "lock(Node1)")
    assert view.messages == ()
    assert row_texts(view, 2) == ["table[0].owner: None → Node1"]


LIE = """
class Vote(NamedTuple):
    sender: Node
    value: int

class Round(Spec):
    accepted: dict[Node, int] = {n: 0 for n in Node}
    backlog: dict[Node, set[Vote]] = {n: set() for n in Node}

    @action
    def vote(self, me: Node, other: Node) -> None:
        require(me < other and self.accepted[me] == 0)
        self.accepted[me] = 1
        self.backlog[other].add(Vote(me, 1))

    @action(fault=True)
    def lie(self, victim: Node) -> None:
        require(len(self.backlog[victim]) > 0)
        self.accepted[victim] = 2
        self.backlog[victim] = set()

    @invariant
    def agree(self) -> bool:
        return 2 not in self.accepted.values()
"""


@pytest.mark.thorough
def test_a_lie_happens_at_its_victim_and_nothing_is_called_lost() -> None:
    Path("spec.py").write_text(HEAD + LIE, encoding="utf-8")
    result = modelcheck.check("spec.py")
    chart = result.report("html").partition('<div class="chart">')[2].partition("</ol>")[0]
    text = unescape(re.sub(r"<[^>]*>", "", chart))
    assert "at Node2: \nlie(victim=Node2)" in text
    assert "lost" not in text + result.report("mermaid")


NAMES = r"""
ANN, BOB = "ann", "bob\n::error::\x1b[2J"

class Msg(NamedTuple):
    src: str
    dst: str

class Names(Spec):
    network: set[Msg] = {Msg(ANN, BOB)}
    seen: dict[str, bool] = {ANN: False, BOB: False}

    @action
    def receive(self, m: Msg) -> None:
        require(m in self.network)
        self.network = {Msg(m.dst, m.src)}
        self.seen[m.dst] = True

    @invariant
    def someone_waits(self) -> bool:
        return not all(self.seen.values())
"""


@pytest.mark.thorough
def test_control_characters_in_the_name_of_a_node_stay_text() -> None:
    Path("spec.py").write_text(HEAD + NAMES, encoding="utf-8")
    result = modelcheck.check("spec.py")
    assert r"1  bob\n::error::\x1b[2J  receive" in result.report("text")
    for form in ("text", "markdown", "html", "mermaid", "dot", "junit", "sarif", "github", "json"):
        report = result.report(form)
        assert "\x1b" not in report, form
        assert not re.search(r"bob\n", report), form


DUPLICATING = """
from collections import Counter

class Ping(NamedTuple):
    src: Node
    dst: Node

class Pings(Spec):
    network: Counter[Ping] = Counter()
    heard: dict[Node, int] = {n: 0 for n in Node}

    @action
    def send(self, me: Node, to: Node) -> None:
        self.network[Ping(me, to)] += 1

    @action(by="network")
    def duplicate(self, ping: Ping) -> None:
        require(ping in self.network)
        self.network[ping] += 1

    @action(by="ping.dst")
    def receive(self, ping: Ping) -> None:
        require(ping in self.network)
        self.network -= Counter([ping])
        self.heard[ping.dst] += 1
"""


def test_a_copy_that_the_network_makes_later_is_not_said_to_be_sent() -> None:
    later = (f"{name}(Ping(Node1, Node2))" for name in ("duplicate", "receive", "receive"))
    view = view_after(DUPLICATING, "send(Node1, Node2)", *later)
    (line,) = view.steps[1].row.sent
    assert line.endswith(" to Node2")


def test_a_change_to_the_own_entry_does_not_look_like_one_to_the_dict() -> None:
    spec = """
class Graph(Spec):
    edges: dict[Node, set[Node]] = {n: set(Node) for n in Node}

    @action
    def evict(self, me: Node, other: Node) -> None:
        require(me != other and me in self.edges and other in self.edges)
        del self.edges[other]
        self.edges[me].discard(other)
"""
    view = view_after(spec, "evict(Node1, Node2)")
    assert row_texts(view, 1) == ["edges: - Node2", "edges[Node1]: - Node2"]


def test_a_message_that_the_network_delivers_keeps_its_recipient() -> None:
    spec = """
class Ping(NamedTuple):
    src: Node
    dst: Node
    round: int

class Pings(Spec):
    queue: list[Ping] = []
    heard: dict[Node, int] = {n: 0 for n in Node}

    @action
    def send(self, me: Node, to: Node) -> None:
        self.queue.append(Ping(me, to, 1))

    @action(by="network")
    def deliver(self) -> None:
        require(self.queue)
        self.heard[self.queue.pop(0).dst] += 1
"""
    view = view_after(spec, "send(Node1, Node2)", "deliver()")
    assert row_texts(view, 1) == ["sends Ping(round=1) to Node2"]
    assert row_texts(view, 2)[0] == "receives Ping(round=1) from Node1 for Node2"
