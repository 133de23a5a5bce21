"""One protocol, written in many styles, has the same lanes and arrows in each.

The oracle is a simulation of the protocol in this file, which knows who does what.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import product
from pathlib import Path
from random import Random

import pytest

from modelcheck.explorer.stepper import load_stepper
from modelcheck.report.html.trace_view import plain_trace_view

NODES = {
    "sort": "class Node(Ordered, size=3): ...\nNODES = list(Node)",
    "integers": "Node = int\nNODES = [0, 1, 2]",
    "strings": 'Node = str\nNODES = ["a", "b", "c"]',
    "enum": "class Node(Enum):\n    A = 1\n    B = 2\n    C = 3\nNODES = list(Node)",
}

MESSAGES = {  # the declaration, and how to make and read a message
    "dataclass": (
        (
            "@dataclass(frozen=True)\nclass Message:\n    kind: str\n    src: Node\n    dst: Node\n"
            "    term: int"
        ),
        "Message(kind, a, b, term)",
        "m.kind, m.src, m.dst, m.term",
    ),
    "unconventional names": (
        (
            "class Message(NamedTuple):\n    kind: str\n    origin: Node\n    goal: Node\n"
            "    term: int"
        ),
        "Message(kind, a, b, term)",
        "m",
    ),
    "tuple": (
        "Message = tuple[Node, Node, str, int]",
        "(b, a, kind, term)",
        "m[2], m[1], m[0], m[3]",
    ),
}

NETWORKS = {  # the initial value, how to send, the parameters and the body of `receive`
    "set": (
        "set()",
        "self.net.add(m)",
        "m: Message",
        "require(m in self.net); self.net.remove(m)",
    ),
    "set without dead messages": (
        "set()",
        "self.net.add(m)",
        "m: Message",
        (
            "require(m in self.net); "
            "self.net = {x for x in self.net - {m} if self.read(x)[3] >= self.read(m)[3]}"
        ),
    ),
    "growing set": ("set()", "self.net.add(m)", "m: Message", "require(m in self.net)"),
    "inboxes": (
        "{n: [] for n in NODES}",
        "self.net[b].append(m)",
        "at: Node",
        "require(at in NODES); require(self.net[at]); m = self.net[at].pop(0)",
    ),
    "links": (
        "{(a, b): [] for a in NODES for b in NODES}",
        "self.net[a, b].append(m)",
        "a: Node, b: Node",
        "require((a, b) in self.net); require(self.net[a, b]); m = self.net[a, b].pop(0)",
    ),
}

STATES = {  # the initial value, and a node's count of the messages that it has handled
    "counts": ("{n: 0 for n in NODES}", "self.state[{}]"),
    "objects": ("{n: Peer() for n in NODES}", "self.state[{}].handled"),
}

SPEC = """
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple

from modelcheck import *

{nodes}

{message}


@dataclass
class Peer:
    handled: int = 0


class Echo(Spec):
    def __init__(self):
        self.net = {network}
        self.state = {state}
        self.term = 0

    def send(self, kind, a, b, term):
        m = {make}
        {send}

    def read(self, m):
        return {read}

    @action
    def campaign(self, node: Node):
        require(node in NODES and self.term < 3)
        self.term += 1
        {own_count} += 1
        for other in NODES:
            self.send("ping", node, other, self.term)

    @action
    def receive(self, {parameters}):
        {take}
        kind, sender, me, term = self.read(m)
        {count} += 1
        if kind == "ping":
            self.send("pong", me, sender, term)
"""

STYLES = [*product(NODES, MESSAGES, NETWORKS, STATES)]


@dataclass(frozen=True)
class Sent:
    kind: str
    source: int
    target: int
    term: int


def spec_text(nodes, message, network, state):
    declaration, make, read = MESSAGES[message]
    initial, send, parameters, take = NETWORKS[network]
    entries, count = STATES[state]
    return SPEC.format(
        nodes=NODES[nodes],
        message=declaration,
        make=make,
        read=read,
        network=initial,
        send=send,
        parameters=parameters,
        take=take,
        state=entries,
        own_count=count.format("node"),
        count=count.format("me"),
    )


def index_of(node):
    return "abc".index(node) if isinstance(node, str) else getattr(node, "index", node)


def taken_message(step, style, in_flight):
    """Return the message that a step of `receive` takes; `in_flight` has them in sending order."""
    _, message, network, _ = style
    arguments = [value for _, value in step.arguments]
    if network == "inboxes":
        return next(m for m in in_flight if m.target == index_of(arguments[0]))
    if network == "links":
        return next(m for m in in_flight if [m.source, m.target] == [*map(index_of, arguments)])
    parts = arguments[0].values
    kind, source, target, term = (
        (parts[2], parts[1], parts[0], parts[3]) if message == "tuple" else parts
    )
    return Sent(kind, index_of(source), index_of(target), term)


def simulate(trace, style):
    """Return the node of each step, each receipt, and all that was sent."""
    actors, receipts, sent, in_flight, term = [], set(), {}, [], 0
    for number, step in enumerate(trace.steps[1:], 1):
        if step.action == "campaign":
            actor, term = index_of(step.arguments[0][1]), term + 1
            outgoing = [Sent("ping", actor, other, term) for other in range(3)]
        else:
            taken = taken_message(step, style, in_flight)
            if style[2] != "growing set":
                in_flight.remove(taken)
            actor = taken.target
            receipts.add((taken.kind, taken.source, actor, sent[taken], number))
            outgoing = [Sent("pong", actor, taken.source, taken.term)] * (taken.kind == "ping")
        actors.append(actor)
        in_flight += outgoing
        sent = dict.fromkeys(outgoing, number) | sent
    return actors, receipts, {(m.kind, m.source, m.target, number) for m, number in sent.items()}


def check_style(style, seed):
    Path("spec.py").write_text(spec_text(*style), encoding="utf-8")
    stepper, random = load_stepper("spec.py"), Random(seed)  # noqa: S311  # seeded
    position = stepper.root
    while position.depth < 12 and position.steps:
        position = position.take(random.choice(position.steps))
    view = plain_trace_view(stepper.module, stepper.spec.loaded.sources, position.trace)
    actors, receipts, sent = simulate(position.trace, style)

    assert len(view.lanes) == 3, view.lanes
    assert [step.lane for step in view.steps[1:]] == actors, view.lanes
    arrows = [(x.label[:4], x.source, x.target, x.sent, x.taken) for x in view.messages]
    assert {arrow for arrow in arrows if arrow[-1] is not None} == receipts
    assert {arrow[:-1] for arrow in arrows} <= sent
    columns = [place.column for place in view.places if place.field == "state"]
    assert columns == [lane.name for lane in view.lanes]


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("style", STYLES[::37], ids=", ".join)
def test_a_diagram_shows_what_happened_in_some_styles(style):
    check_style(style, 0)


@pytest.mark.thorough
@pytest.mark.parametrize("style", STYLES, ids=", ".join)
def test_a_diagram_shows_what_happened_in_every_style(style):
    check_style(style, STYLES.index(style))
