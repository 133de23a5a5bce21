"""Sequence diagrams: who receives a message, and which steps lose one."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.cli.main import run

HEAD: Final = """
from typing import NamedTuple

from modelcheck.lang import *


class Node(Symmetric, size=2): ...


class Msg(NamedTuple):
    ack: bool
    node: Node
"""
POST: Final = """
class Post(Spec):
    network: set[Msg]
    got: set[Node]
    done: set[Node]

    @init
    def start(self) -> None:
        self.network = set()
        self.got = set()
        self.done = set()

    @action
    def hello(self, n: Node) -> None:
        self.network.add(Msg(True, n))

    @action(by="the server")
    def send(self) -> None:
        require(any(m.ack for m in self.network))
        for n in Node:
            self.network.add(Msg(False, n))

    @action({options})
    def receive(self, m: Msg) -> None:
        require(m in self.network and not m.ack)
        self.network.remove(m)
        self.got.add(m.node)
        self.network.add(Msg(True, m.node))

    @action
    def finish(self, n: Node) -> None:
        require(n in self.got)
        self.done.add(n)

    @invariant
    def never_done(self) -> bool:
        return not self.done
"""
LINKS: Final = """
class Links(Spec):
    link: dict[Node, dict[Node, set[bool]]]
    got: set[Node]

    @init
    def start(self) -> None:
        self.link = {{a: {{b: set() for b in Node}} for a in Node}}
        self.got = set()

    @action
    def send(self, a: Node, b: Node) -> None:
        require(a != b)
        self.link[a][b].add(True)

    @action({options})
    def take(self, a: Node, b: Node) -> None:
        require(True in self.link[a][b])
        self.link[a][b].remove(True)
        self.got.add(b)

    @invariant
    def goes_on(self) -> bool:
        return not self.got
"""


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def report(spec: str, options: str, form: str = "mermaid") -> str:
    Path("spec.py").write_text(HEAD + spec.format(options=options), encoding="utf-8")
    assert run(["check", "spec.py", "--engine", "python", "--report", form, "-o", "out"]) == 12
    return Path("out").read_text(encoding="utf-8")


@pytest.mark.parametrize("options", ["", 'by="m.node"'])
def test_a_message_arrives_in_the_lane_of_the_receiver_that_it_names(options: str) -> None:
    diagram = report(POST, options)
    assert "p2-)p0: Msg(ack=False) (sent in step 2)" in diagram
    assert "Note over p0: 3" in diagram
    assert "lost" not in diagram
    assert "others" not in diagram


@pytest.mark.thorough
def test_the_page_draws_a_loss_only_for_a_fault_step() -> None:
    assert 'class="message lost' not in report(LINKS, "", "html")
    assert 'class="message lost' in report(LINKS, "fault=True", "html")


@pytest.mark.thorough
def test_a_fault_step_that_takes_a_message_loses_it() -> None:
    assert "p0-xp1: link#58; True (sent in step 1, discarded)" in report(LINKS, "fault=True")


@pytest.mark.thorough
def test_a_discarded_message_without_an_evident_recipient_is_a_plain_change() -> None:
    diagram = report(POST, "fault=True")
    assert "-xp" not in diagram
    assert "network#58; - Msg(False, Node1)" in diagram


def test_a_delivery_that_names_the_sender_first_is_no_loss() -> None:
    assert "p0-)p1: link#58; True (sent in step 1)" in report(LINKS, "")


def test_a_process_that_empties_its_own_buffer_sends_nothing() -> None:
    assert "sent in step" not in report(LINKS.replace("got.add(b)", "got.add(a)"), "")


def test_the_acting_field_is_in_the_who_column() -> None:
    rows = [line.split()[:3] for line in report(POST, 'by="m.node"', "text").split("\n")]
    assert any(row[:2] == ["3", "Node1"] and row[2].startswith("receive(") for row in rows)


def test_by_cannot_name_an_item_of_a_tuple() -> None:
    spec = POST.format(options="").replace(
        "@action\n    def hello(self, n: Node) -> None:",
        '@action(by="pair.0")\n    def hello(self, n: Node, pair: tuple[Node, bool]) -> None:',
    )
    Path("spec.py").write_text(HEAD + spec, encoding="utf-8")
    assert run(["check", "spec.py"]) == 150


@pytest.mark.parametrize("by", ["m.sender", "x.node", "m.node.name", "m."])
def test_by_must_name_a_field_that_the_parameter_has(by: str, capsys) -> None:
    Path("spec.py").write_text(HEAD + POST.format(options=f'by="{by}"'), encoding="utf-8")
    assert run(["check", "spec.py"]) == 150
    assert "error[MC172]" in capsys.readouterr().err
