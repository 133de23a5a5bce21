"""The standard links and faults behave as the page "Networks and faults" says."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

REORDERING = """
from modelcheck import Spec, final, init, old, step_invariant
from modelcheck.components import PerfectLinks


class Reordering(Spec):
    version: int = 0
    links: PerfectLinks[str, int]

    @init
    def start(self) -> None:
        self.links = PerfectLinks(("primary", "backup"), deliver=self.arrived)
        self.links.send("primary", "backup", 1)
        self.links.send("primary", "backup", 2)

    def arrived(self, target: str, source: str, version: int) -> None:
        self.version = version

    @final
    def done(self) -> bool:
        return self.links.is_idle("backup")

    @step_invariant
    def never_goes_back(self) -> bool:
        return self.version >= old(self).version
"""

BYZANTINE = """
from modelcheck import Ordered, Spec, Symmetric, action, final, init, invariant, require
from modelcheck.components import ByzantineFaults, PerfectLinks


class Node(Ordered, size=3): ...


class Value(Symmetric, size=2): ...


class Byzantine(Spec):
    proposed: bool = False
    decided: dict[Node, Value] = {}
    links: PerfectLinks[Node, Value]
    faults: ByzantineFaults[Node, Value]

    @init
    def start(self) -> None:
        self.links = PerfectLinks(Node, deliver=self.arrived)
        self.faults = ByzantineFaults(Node, 1, send=self.links.send)

    @action
    def propose(self, value: Value) -> None:
        require(self.faults.is_loyal(min(Node)) and not self.proposed)
        self.proposed = True
        self.links.send_to_all(min(Node), value)

    def arrived(self, target: Node, source: Node, value: Value) -> None:
        if self.faults.is_loyal(target) and source == min(Node) and target not in self.decided:
            self.decided[target] = value

    @final
    def done(self) -> bool:
        return self.proposed

    @invariant
    def agreement(self) -> bool:
        return len(set(self.decided.values())) <= 1
"""


def check(source: str, folder: Path) -> int:
    path = folder / "spec.py"
    path.write_text(source, encoding="utf-8")
    return run(["check", str(path)])


def test_perfect_links_reorder_messages(tmp_path: Path, capsys: pytest.CaptureFixture) -> None:
    assert check(REORDERING, tmp_path) == 12
    assert "version: 2 -> 1" in capsys.readouterr().out


def test_fifo_links_keep_the_order(tmp_path: Path) -> None:
    assert check(REORDERING.replace("PerfectLinks", "FifoLinks"), tmp_path) == 0


def test_a_traitorous_leader_equivocates(tmp_path: Path, capsys: pytest.CaptureFixture) -> None:
    assert check(BYZANTINE, tmp_path) == 12
    report = capsys.readouterr().out
    assert "faults.traitors: {Node1}" in report
    assert re.findall(r"faults\.lie\(target=(\w+),.*\n +(\w+)\)", report) == [
        ("Node2", "Value1"),
        ("Node3", "Value2"),
    ]


def test_a_lie_can_be_delivered_at_once(tmp_path: Path) -> None:
    source = BYZANTINE.replace("self.links.send)", "lambda p, q, m: self.arrived(q, p, m))")
    assert check(source, tmp_path) == 12
