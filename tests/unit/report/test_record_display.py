"""Reports name the fields of wide records, the places of objects and the payloads of messages."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

import modelcheck
from modelcheck.cli.main import run

SPEC = """
from dataclasses import dataclass, field
from modelcheck import Spec, Symmetric, action, invariant, require

class Server(Symmetric, size=2): ...

@dataclass(frozen=True)
class Append:
    term: int
    commit: int = 0
    entries: tuple[int, ...] = ()
    catchup: bool = False
    nonce: int = field(default=0, repr=False)

@dataclass(frozen=True)
class Packet:
    src: Server
    dst: Server
    body: Append

class Node:
    def __init__(self):
        self.term = 0
        self.alive = True

class Wire(Spec):
    network: set[Packet] = set()
    nodes: dict[Server, Node] = {s: Node() for s in Server}
    kept: set[Append] = {Append(2, nonce=1)}

    @action
    def send(self, s: Server):
        body = Append(1, catchup=True, nonce=7)
        self.network |= {Packet(s, to, body) for to in Server if to != s}

    @action
    def receive(self, packet: Packet):
        require(packet in self.network)
        self.network.remove(packet)
        self.nodes[packet.dst].term = packet.body.term
        self.kept = {Append(2, nonce=2)}

    @invariant
    def untouched(self):
        return all(node.term == 0 for node in self.nodes.values())
"""
PYTHON_TIER = SPEC + "\n    ratio: float = 0.5\n"
PACKET = "Packet(Server1, Server2, Append(term=1, catchup=True))"
BOTH_TIERS = pytest.mark.parametrize("source", [SPEC, PYTHON_TIER], ids=["compiled", "python"])


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def report(source: str, form: str = "text") -> str:
    Path("spec.py").write_text(source, encoding="utf-8")
    run(["check", "spec.py", "--engine", "python", "--report", form, "-o", "out"])
    return " ".join(Path("out").read_text(encoding="utf-8").replace("<wbr>", "").split())


@pytest.mark.mostly_thorough
@BOTH_TIERS
def test_defaults_and_hidden_fields_are_omitted_unless_they_tell_records_apart(source: str) -> None:
    text = report(source)
    assert f"+ {PACKET}" in text
    assert "- Append(term=2, nonce=1)" in text
    assert "+ Append(term=2, nonce=2)" in text


@pytest.mark.thorough
def test_a_plain_object_has_its_attributes_in_the_order_of_its_initialiser() -> None:
    assert "Node(term=1, alive=True)" in report(
        PYTHON_TIER.replace("all(node.term", "all(node.alive and node.term")
    )


@pytest.mark.thorough
def test_an_object_is_called_by_its_place_unless_another_equals_it() -> None:
    assert "node = nodes[Server2]," in report(SPEC)
    assert "node = Node(term=0, alive=True)," in report(SPEC.replace("term == 0", "term == 1"))


@pytest.mark.thorough
@BOTH_TIERS
def test_an_arrow_has_the_payload_and_its_step_has_the_fields(source: str) -> None:
    assert "p0-)p1: Append(term=1, catchup=True) (sent in step 1)" in report(source, "mermaid")
    page = report(source.replace("Append", "AppendEntry"), "html")
    assert "<span>AppendEntry</span>" in page
    assert "</b>(AppendEntry(term=1, catchup=True))" in page


def test_json_has_every_field() -> None:
    assert '"commit": 0, "entries": [], "catchup": true, "nonce": 7' in report(SPEC, "json")


@pytest.mark.parametrize("text", [PACKET, "Packet(Server1, Server2, Append(1, 0, [], True, 7))"])
def test_either_text_of_a_record_selects_a_step(text: str) -> None:
    Path("spec.py").write_text(SPEC, encoding="utf-8")
    state = modelcheck.load("spec.py").initial_state.take("send", "Server1").take("receive", text)
    assert not state["network"]


BROKER = """
from typing import NamedTuple
from modelcheck import Spec, action, invariant, require

class Join(NamedTuple):
    generation: int

class Group:
    def __init__(self):
        self.members = {}

class Broker(Spec):
    ratio: float = 0.5
    group: Group = Group()
    requests: list[Join] = []
    sent: int = 0

    @action(by="client")
    def join(self):
        require(self.sent < 3)
        self.sent += 1
        self.requests.append(Join(self.sent))

    @action(by="broker")
    def serve(self):
        require(self.requests)
        self.group.members["client"] = self.requests.pop(0)

    @invariant
    def is_first(self):
        return Join(2) not in self.group.members.values()
"""


@pytest.mark.thorough
def test_a_request_that_only_updates_an_object_has_an_arrow_and_shows_the_update() -> None:
    page = report(BROKER, "html")
    assert "<span>Join</span>" in page
    assert "].generation:</span> 1 → 2" in page


def test_a_drop_that_an_object_counts_is_no_receipt() -> None:
    source = BROKER.replace("def serve", "def drop").replace("members = {}", "lost = 0")
    source = source.replace('members["client"] = self.requests', "lost += 1; self.requests")
    source = source.replace("Join(2) not in self.group.members.values()", "not self.group.lost")
    diagram = report(source, "mermaid")
    assert "2. drop()" in diagram
    assert "p0-)p1" not in diagram


@pytest.mark.thorough
def test_the_other_fields_of_an_envelope_follow_its_payload() -> None:
    source = SPEC.replace("    body: Append", "    body: Append\n    seq: int = 4")
    assert "p0-)p1: Append(term=1, catchup=True), seq=4 (" in report(source, "mermaid")
    page = report(source.replace("Append", "AppendEntry"), "html")
    assert "<span>AppendEntry</span>" in page
    assert "</b>(AppendEntry(term=1, catchup=True), seq=4)" in page


@pytest.mark.thorough
def test_a_long_message_is_whole_in_its_row() -> None:
    source = SPEC.replace("Append(1,", "Append(1, 5, (1, 2, 3),")
    assert "</b>(Append(term=1, commit=5, entries=[1, 2, 3], catchup=True))" in report(
        source, "html"
    )


@pytest.mark.thorough
def test_receipts_that_differ_only_at_the_end_have_different_rows() -> None:
    source = SPEC.replace(
        "Append(1, catchup=True,", "Append(1, 5, (*range(7), self.nodes[s].term),"
    )
    source = source.replace("all(node.term == 0", "any(node.term == 0")
    source = source.replace("        body = ", "        require(not self.network)\n        body = ")
    first, second = re.findall(r"</b>\(Append[^<]*", report(source, "html"))
    assert first != second


BALLOTS = """
from dataclasses import dataclass
from typing import NamedTuple
from modelcheck import Spec, action, invariant, require

class Ballot(NamedTuple):
    round: int
    node: int

@dataclass(frozen=True)
class Promise:
    source: int
    target: int
    ballot: Ballot = Ballot(0, 0)
    accepted: Ballot = Ballot(0, 0)

class Votes(Spec):
    network: set[Promise] = {Promise(0, 1, Ballot(1, 0))}

    @action
    def receive(self, message: Promise):
        require(message in self.network)
        self.network = {Promise(1, 0, accepted=Ballot(0, 1))}

    @invariant
    def unanswered(self):
        return all(message.source == 0 for message in self.network)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("extra", ["", "\n    ratio: float = 0.5\n"], ids=["compiled", "python"])
def test_a_step_omits_default_records_and_does_not_repeat_its_long_argument(extra: str) -> None:
    text = report(BALLOTS + extra)
    assert "+ Promise(source=1, target=0, accepted=Ballot(0, 1))" in text
    assert "- (the argument)" in text
    assert "ballot=Ballot(1, 0)))" in text
    assert "Ballot(0, 0)" not in text


@pytest.mark.thorough
@pytest.mark.parametrize("rest", ["", ", accepted=Ballot(0, 0)"])
def test_a_text_selects_a_step_with_or_without_its_default_records(rest: str) -> None:
    Path("spec.py").write_text(BALLOTS, encoding="utf-8")
    text = f"Promise(source=0, target=1, ballot=Ballot(1, 0){rest})"
    assert modelcheck.load("spec.py").initial_state.take("receive", text).violated_claims


@pytest.mark.thorough
def test_a_record_is_not_named_by_a_text_that_a_line_break_could_split() -> None:
    spec = """
from typing import NamedTuple
from modelcheck import Spec, action, invariant

class Command(NamedTuple):
    text: str
    term: int

class Log(Spec):
    log: list[tuple[Command, int]] = []

    @action
    def append(self):
        self.log.append((Command("set the key to some long value", 77), len(self.log)))

    @invariant
    def is_short(self):
        return len(self.log) < 2
"""
    Path("spec.py").write_text(spec, encoding="utf-8")
    assert "77" in modelcheck.check("spec.py").report("mermaid")
