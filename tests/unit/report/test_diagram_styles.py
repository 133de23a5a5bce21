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


# --- Styles that invite a false arrow or a wrong lane.

TRAPS = """
from dataclasses import dataclass
from typing import Literal

from modelcheck import *

Id = Literal[0, 1]


class Node(Ordered, size=3): ...


@dataclass(frozen=True)
class Message:
    kind: str
    src: int
    dst: int


class ClientsAndServers(Spec):
    net: set[Message] = set()
    waiting: list[bool] = [False, False]
    served: list[int] = [0, 0]

    @action
    def request(self, client: Id, server: Id):
        require(not self.waiting[client])
        self.waiting[client] = True
        self.net.add(Message("get", client, server))

    @action
    def receive(self, m: Message):
        require(m in self.net)
        self.net.remove(m)
        if m.kind == "get":
            self.served[m.dst] += 1
            self.net.add(Message("ok", m.dst, m.src))
        else:
            self.waiting[m.dst] = False


@dataclass(frozen=True)
class Packet:
    src: Node
    dst: Node
    n: int


class Base(Spec):
    net: set[Packet] = set()
    sent: dict[Node, int] = {n: 0 for n in Node}
    got: dict[Node, int] = {n: 0 for n in Node}

    @action
    def send(self, a: Node, b: Node):
        require(a != b and len(self.net) < 2)
        self.sent[a] += 1
        self.net.add(Packet(a, b, self.sent[a]))


class LossByChoice(Base):
    @action
    def deliver(self, m: Packet):
        require(m in self.net)
        self.net.remove(m)
        if oneof(bool):
            self.got[m.dst] += 1


class LossByArgument(Base):
    @action
    def deliver(self, m: Packet, lost: bool):
        require(m in self.net)
        self.net.remove(m)
        if not lost:
            self.got[m.dst] += 1


class CountedLoss(Base):
    losses: int = 0

    @action
    def vanish(self, m: Packet):
        require(m in self.net)
        self.net.remove(m)
        self.losses += 1


class Inboxes(Spec):
    inbox: dict[Node, list[Packet]] = {n: [] for n in Node}
    sent: dict[Node, int] = {n: 0 for n in Node}
    got: dict[Node, int] = {n: 0 for n in Node}

    @action
    def send(self, a: Node, b: Node):
        require(a != b and not any(self.inbox.values()))
        self.sent[a] += 1
        self.inbox[b].append(Packet(a, b, self.sent[a]))


class PowerOff(Inboxes):
    @action
    def power_off(self, n: Node):
        require(self.inbox[n])
        self.inbox[n] = []
        self.sent[n] += 10


class OnCrash(Inboxes):
    @action
    def on_crash(self, n: Node):
        require(self.inbox[n])
        self.inbox[n].clear()
        self.sent[n] += 10


class Relay(Spec):
    inbox: dict[int, list[Message]] = {0: [], 1: [], 2: []}
    got: list[int] = [0, 0, 0]

    @action
    def send(self):
        require(not any(self.inbox.values()))
        self.inbox[1].append(Message("data", 0, 2))

    @action
    def receive(self, node: Literal[0, 1, 2]):
        require(self.inbox[node])
        m = self.inbox[node].pop(0)
        if m.dst == node:
            self.got[node] += 1
        else:
            self.inbox[node + 1].append(m)


class Batch(Spec):
    inbox: dict[Node, list[Packet]] = {n: [] for n in Node}
    sent: dict[Node, int] = {n: 0 for n in Node}
    got: dict[Node, int] = {n: 0 for n in Node}

    @action
    def send(self, a: Node):
        require(not any(self.inbox.values()))
        self.sent[a] += 1
        for b in Node:
            self.inbox[b].append(Packet(a, b, self.sent[a]))

    @action
    def deliver_all(self):
        require(any(self.inbox.values()))
        for n in Node:
            for m in self.inbox[n]:
                self.got[n] += m.n
            self.inbox[n] = []


@dataclass(frozen=True)
class Write:
    key: int
    value: int


class DataTable(Spec):
    queue: list[Write] = []
    store: dict[int, int] = {0: 0, 1: 0}
    count: list[int] = [0, 0]

    @action
    def put(self, client: Id, key: Id):
        require(not self.queue)
        self.count[client] += 1
        self.queue.append(Write(key, self.count[client] + 10 * client))

    @action
    def apply(self):
        require(self.queue)
        w = self.queue.pop(0)
        self.store[w.key] = w.value


@dataclass(frozen=True)
class Lease:
    owner: Node
    epoch: int


class SharedLock(Spec):
    lease: Lease | None = None
    epoch: int = 0
    seen: dict[Node, int] = {n: 0 for n in Node}

    @action
    def acquire(self, n: Node):
        require(self.lease is None)
        self.epoch += 1
        self.lease = Lease(n, self.epoch)

    @action
    def revoke(self, n: Node):
        require(self.lease is not None)
        self.lease = None
        self.seen[n] += 1


class Pool(Spec):
    free: list[int] = [7]
    held: dict[Node, int] = {n: 0 for n in Node}

    @action
    def acquire(self, n: Node):
        require(self.free)
        self.held[n] = self.free.pop()

    @action
    def release(self, n: Node):
        require(self.held[n])
        self.free.append(self.held[n])
        self.held[n] = 0


class Waiters(Spec):
    waiters: list[int] = []
    pc: list[str] = ["run", "run", "run"]

    @action
    def wait(self, t: Literal[0, 1, 2]):
        require(self.pc[t] == "run" and len(self.waiters) < 2)
        self.pc[t] = "wait"
        self.waiters.append(t)

    @action
    def notify(self, t: Literal[0, 1, 2]):
        require(self.pc[t] == "run" and self.waiters)
        self.pc[self.waiters.pop(0)] = "run"


class Retransmission(Spec):
    net: set[Packet] = set()
    unacked: dict[Node, set[Packet]] = {n: set() for n in Node}
    count: int = 0
    got: dict[Node, int] = {n: 0 for n in Node}

    @action
    def send(self, a: Node, b: Node):
        require(a != b and not any(self.unacked.values()))
        self.count += 1
        self.unacked[a].add(Packet(a, b, self.count))

    @action
    def transmit(self, a: Node, m: Packet):
        require(m in self.unacked[a]); require(m not in self.net)
        self.net.add(m)

    @action
    def deliver(self, m: Packet):
        require(m in self.net)
        self.net.remove(m)
        self.got[m.dst] += 1


@dataclass(frozen=True)
class Row:
    value: int


class RecordTable(DataTable):
    rows: dict[int, Row] = {0: Row(0), 1: Row(0)}

    @action
    def apply(self):
        require(self.queue)
        w = self.queue.pop(0)
        self.rows[w.key] = Row(w.value)


@dataclass(frozen=True)
class Note:
    text: str


class Overwritten(Spec):
    slot: Note | None = None
    got: dict[Node, int] = {n: 0 for n in Node}

    @action
    def post(self, n: Node, text: Literal["a", "b"]):
        self.slot = Note(text)

    @action
    def receive(self, n: Node):
        require(self.slot is not None)
        self.slot = None
        self.got[n] += 1


@dataclass(frozen=True)
class Ping:
    to: Node
    term: int


class DeadMessages(Spec):
    net: set[Ping] = set()
    term: int = 0
    got: dict[Node, int] = {n: 0 for n in Node}

    @action
    def multicast(self, node: Node):
        self.net |= {Ping(n, self.term) for n in Node}

    @action
    def receive(self, m: Ping):
        require(m in self.net)
        self.net.remove(m)
        self.got[m.to] += 1
        self.term += 1
        self.net = {m for m in self.net if m.term >= self.term}


class Store(Ordered, size=2): ...


@dataclass(frozen=True)
class Call:
    caller: Node
    store: Store


class CountedCalls(Spec):
    calls: dict[Call, int] = {}
    version: dict[Store, int] = {s: 0 for s in Store}

    @action
    def write(self, store: Store):
        self.version[store] += 1

    @action
    def call(self, node: Node, store: Store):
        self.calls[Call(node, store)] = self.calls.get(Call(node, store), 0) + 1

    @action
    def serve(self, call: Call):
        require(self.calls.get(call, 0) > 0)
        self.calls[call] -= 1


@dataclass
class Tree:
    size: int = 0


class DataObject(Spec):
    mailbox: dict[Node, list[Call]] = {n: [] for n in Node}
    tree: Tree = Tree()
    seen: dict[Node, int] = {n: 0 for n in Node}

    @action
    def create(self, node: Node, server: Node):
        self.seen[node] += 1
        self.mailbox[server].append(Call(node, min(Store)))

    @action
    def serve(self, server: Node):
        require(len(self.mailbox[server]) > 0)
        call = self.mailbox[server].pop(0)
        self.tree.size += 1
        self.mailbox[call.caller].append(Call(server, call.store))

    @action
    def receive(self, node: Node):
        require(len(self.mailbox[node]) > 0)
        self.mailbox[node].pop(0)
        self.seen[node] += 1


class LeadersTable(Spec):
    net: set[Message] = set()
    matched: list[int] = [0, 0]
    log: list[int] = [0, 0]

    @action
    def acknowledge(self, node: Id):
        self.log[node] += 1
        self.net.add(Message("ack", node, 0))

    @action
    def receive(self, m: Message):
        require(m in self.net)
        self.net.remove(m)
        self.matched[m.src] += 1

    @action
    def forget(self, node: Id):
        self.matched[node] = 0


class TakesOrClears(Spec):
    replies: list[Call] = []
    is_broken: bool = False
    last: Node | None = None

    @action(by="server")
    def reply(self):
        self.replies.append(Call(min(Node), min(Store)))

    @action(by="client")
    def read(self):
        if self.is_broken:
            self.replies = []
        else:
            require(len(self.replies) > 0)
            self.last = self.replies.pop(0).caller


@dataclass(frozen=True)
class Account:
    number: int


class Bank(Spec):
    balance: dict[Account, int] = {Account(1): 0}
    did: dict[Node, int] = {n: 0 for n in Node}

    @action
    def deposit(self, node: Node):
        self.balance[Account(1)] += 3
        self.did[node] += 1

    @action
    def withdraw(self, node: Node):
        require(self.balance[Account(1)] > 0)
        self.balance[Account(1)] -= 1
        self.did[node] += 1


class Quotas(Spec):
    quota: dict[Call, int] = {Call(min(Node), min(Store)): 0}
    did: dict[Node, int] = {n: 0 for n in Node}

    @action
    def deposit(self, node: Node):
        self.quota[Call(min(Node), min(Store))] += 1000
        self.did[node] += 1

    @action
    def withdraw(self, node: Node):
        require(self.quota[Call(min(Node), min(Store))] > 0)
        self.quota[Call(min(Node), min(Store))] -= 1
        self.did[node] += 1


@dataclass(frozen=True)
class Request:
    client: Node
    dst: Node


class LockServer(Spec):
    net: set[Packet] = set()
    state: dict[Node, int] = {n: 0 for n in Node}

    @action
    def request(self, node: Node):
        self.net.add(Packet(node, min(Node), 1))

    @action
    def receive(self, m: Packet):
        require(m in self.net)
        self.net.remove(m)
        self.state[m.src] += 1

    @action
    def release(self, node: Node, to: Node):
        self.state[node] = 0
        self.net.add(Packet(node, to, 2))

    @action
    def revoke(self, node: Node):
        self.state[node] = 0
        self.net.add(Packet(min(Node), node, 3))

    @action(fault=True)
    def power_off(self, node: Node):
        self.state[node] = 0

    @action
    def crash(self, node: Node):
        self.state[node] = 0


class UnnamedSender(Spec):
    net: set[Request] = set()
    state: dict[Node, int] = {n: 0 for n in Node}

    @action
    def request(self, node: Node):
        self.net.add(Request(node, min(Node)))

    @action
    def wait(self, node: Node):
        self.state[node] += 1
        self.net.add(Request(node, min(Node)))

    @action
    def receive(self, m: Request):
        require(m in self.net)
        self.net.remove(m)
        self.state[m.client] += 1

    @action
    def leave(self, node: Node):
        self.state[node] = 0


@dataclass(frozen=True)
class Report:
    sender: Node
    suspect: Node


class Monitor(Spec):
    reports: set[Report] = set()
    net: set[Ping] = set()
    phase: dict[Node, int] = {n: 0 for n in Node}

    @action
    def report(self, node: Node, other: Node):
        self.phase[node] += 1
        self.reports.add(Report(node, other))

    @action
    def handle(self, r: Report):
        require(r in self.reports)
        self.reports.remove(r)
        self.net.add(Ping(r.sender, 0))


class WaitersAndMessages(Base):
    waiters: list[Node] = []

    @action
    def deliver(self, m: Packet):
        require(m in self.net)
        self.net.remove(m)
        self.got[m.dst] += 1

    @action
    def wait(self, n: Node):
        self.waiters.append(n)

    @action
    def notify(self, n: Node):
        require(self.waiters)
        self.waiters.pop(0)
        self.got[n] += 1

    @invariant
    def bounded(self):
        return len(self.waiters) + len(self.net) < 3
"""

SEND = "send(Node1, Node2)"
PACKET = "Packet(Node1, Node2, 1)"


def diagram(name, keys):
    """Return the lane of each step, and the arrows as `sender@step -> recipient@step`."""
    Path("traps.py").write_text(TRAPS, encoding="utf-8")
    stepper = load_stepper(f"traps.py::{name}")
    followed = stepper.follow(["init", *keys])
    assert not followed.dropped, followed.reason
    view = plain_trace_view(stepper.module, stepper.spec.loaded.sources, followed.position.trace)
    names = [lane.name for lane in view.lanes]
    arrows = [
        f"{names[x.source]}@{x.sent} {'-x' if x.is_lost else '->'} {names[x.target]}@{x.taken}"
        for x in view.messages
        if x.taken
    ]
    return [names[step.lane] for step in view.steps[1:]], arrows


@pytest.mark.parametrize(
    ("name", "choice"), [("LossByChoice", ")[{}]"), ("LossByArgument", ", {})")]
)
def test_a_message_that_deliver_chooses_to_lose_is_not_received(name, choice):
    first, second = ("True", "False") if name == "LossByChoice" else ("False", "True")
    received = f"deliver({PACKET}{choice.format(first)}"
    lost = f"deliver(Packet(Node1, Node2, 2){choice.format(second)}"
    assert diagram(name, [SEND, received, SEND, lost])[1] == ["Node1@1 -> Node2@2"]


def test_a_step_that_counts_a_loss_loses_its_message():
    assert diagram("CountedLoss", [SEND, f"vanish({PACKET})"])[1] == ["Node1@1 -x Node2@2"]


@pytest.mark.parametrize(("name", "action"), [("PowerOff", "power_off"), ("OnCrash", "on_crash")])
def test_clearing_an_inbox_with_one_message_is_no_receipt(name, action):
    assert diagram(name, [SEND, f"{action}(Node2)"]) == (["Node1", "Node2"], [])


def test_a_server_does_not_share_the_lane_of_the_client_with_its_number():
    keys = ["request(0, 0)", 'receive(Message("get", 0, 0))', 'receive(Message("ok", 0, 0))']
    _, arrows = diagram("ClientsAndServers", keys)
    assert arrows == ["client 0@1 -> node 0@2", "node 0@2 -> client 0@3"]


def test_a_relay_is_not_the_recipient_of_what_it_forwards():
    lanes, arrows = diagram("Relay", ["send()", "receive(1)", "receive(2)"])
    assert (lanes, arrows) == (["node 0", "node 1", "node 2"], ["node 0@1 -> node 2@3"])


def test_a_sender_that_transmits_from_its_buffer_receives_nothing():
    keys = [SEND, f"transmit(Node1, {PACKET})", f"deliver({PACKET})"]
    assert diagram("Retransmission", keys) == (["Node1", "Node1", "Node2"], ["Node1@2 -> Node2@3"])


def test_a_round_of_all_nodes_is_in_the_lane_of_none():
    assert diagram("Batch", ["send(Node1)", "deliver_all()"]) == (["Node1", "others"], [])


def test_the_key_of_a_table_of_records_is_not_a_node():
    assert diagram("RecordTable", ["put(0, 1)", "apply()"])[0] == ["client 0", "others"]


@pytest.mark.parametrize(
    ("name", "keys"),
    [
        ("SharedLock", ["acquire(Node1)", "revoke(Node2)"]),
        ("Pool", ["acquire(Node1)", "release(Node1)", "acquire(Node2)"]),
        ("Waiters", ["wait(0)", "notify(1)"]),
    ],
)
def test_shared_data_has_no_arrow(name, keys):
    assert diagram(name, keys)[1] == []


def test_an_overwritten_message_is_not_received_in_place_of_an_equal_one():
    overwritten = ['post(Node1, "a")', 'post(Node1, "b")', "receive(Node3)"]
    _, arrows = diagram("Overwritten", [*overwritten, 'post(Node2, "a")', "receive(Node3)"])
    assert arrows == ["Node2@4 -> Node3@5"]


@pytest.mark.parametrize("recipient", ["Node1", "Node2"])
def test_a_step_receives_its_own_message_and_not_the_dead_ones_that_it_discards(recipient):
    found = diagram("DeadMessages", ["multicast(Node1)", f"receive(Ping({recipient}, 0))"])
    assert found == (["Node1", recipient], [f"Node1@1 -> {recipient}@2"])


def test_a_server_that_changes_nothing_takes_its_call_from_a_dict_of_counts():
    keys = ["write(Store1)", "call(Node1, Store2)", "serve(Call(Node1, Store2))"]
    assert diagram("CountedCalls", keys) == (["Store1", "Node1", "Store2"], ["Node1@2 -> Store2@3"])


def test_the_data_object_of_a_node_sends_nothing_itself():
    _, arrows = diagram("DataObject", ["create(Node1, Node2)", "serve(Node2)", "receive(Node1)"])
    assert arrows == ["Node1@1 -> Node2@2", "Node2@2 -> Node1@3"]


def test_a_step_takes_the_head_of_a_queue_that_its_action_could_also_clear():
    assert diagram("TakesOrClears", ["reply()", "read()"])[1] == ["server@1 -> client@2"]


def test_a_step_that_changes_the_leaders_table_of_followers_is_the_leaders():
    keys = ["acknowledge(1)", 'receive(Message("ack", 1, 0))', "forget(1)"]
    assert diagram("LeadersTable", keys)[0] == ["node 1", "node 0", "node 0"]


@pytest.mark.parametrize("name", ["Bank", "Quotas"])
def test_a_dict_of_amounts_is_not_a_network(name):
    assert diagram(name, ["deposit(Node1)", "withdraw(Node2)"]) == (["Node1", "Node2"], [])


@pytest.mark.parametrize(
    ("key", "lane"),
    [
        ("release(Node2, Node1)", "Node2"),
        ("release(Node2, Node3)", "Node2"),
        ("power_off(Node2)", "Node2"),
        ("crash(Node2)", "Node2"),
        ("revoke(Node2)", "Node1"),
    ],
)
def test_the_keeper_of_a_table_does_not_send_or_crash_for_another_node(key, lane):
    keys = ["request(Node2)", "receive(Packet(Node2, Node1, 1))", key]
    assert diagram("LockServer", keys)[0] == ["Node2", "Node1", lane]


RECEIVE_REQUEST = "receive(Request(Node2, Node1))"


def test_the_keeper_of_a_table_does_not_send_the_requests_that_it_gets():
    keys = ["request(Node2)", RECEIVE_REQUEST, "wait(Node2)"]
    assert diagram("UnnamedSender", keys)[0] == ["Node2", "Node1", "Node2"]


@pytest.mark.parametrize("rounds", [3, 4])
def test_a_table_that_both_ends_of_a_message_change_has_no_keeper(rounds, monkeypatch):
    monkeypatch.setattr("modelcheck.report.diagrams.actors._ROUNDS", rounds)
    found = diagram("UnnamedSender", ["wait(Node2)", RECEIVE_REQUEST, "leave(Node2)"])
    assert found == (["Node2", "Node1", "Node2"], ["Node2@1 -> Node1@2"])


def test_the_subject_of_a_message_is_not_its_recipient():
    found = diagram("Monitor", ["report(Node1, Node2)", "handle(Report(Node1, Node2))"])
    assert found == (["Node1", "others"], ["Node1@1 -> others@2"])


def test_a_change_that_the_claim_reads_has_either_an_arrow_or_a_label():
    Path("traps.py").write_text(TRAPS, encoding="utf-8")
    stepper = load_stepper("traps.py::WaitersAndMessages")
    keys = ["init", SEND, f"deliver({PACKET})", "wait(Node1)", "notify(Node2)"]
    view = plain_trace_view(
        stepper.module,
        stepper.spec.loaded.sources,
        stepper.follow(keys).position.trace,
        claims=tuple(claim.function for claim in stepper.module.invariants()),
    )
    assert [(message.sent, message.taken) for message in view.messages] == [(1, 2)]
    labels = [" ".join(map(str, step.key_changes)) for step in view.steps[1:]]
    assert ["waiters" in label for label in labels] == [False, False, True, True]
    assert not any("net" in label for label in labels)
