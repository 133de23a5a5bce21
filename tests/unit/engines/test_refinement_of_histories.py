"""`@refines` with a target that has a history, whose fields the mapping does not give."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

ABSTRACT = """
from modelcheck import Ghost, Spec, Symmetric, action, final, init, invariant, require
from modelcheck.guarantees import BroadcastHistory


class Node(Symmetric, size=2): ...


class Once(Spec):
    got: set[Node]
    history: BroadcastHistory[Node, int]

    @init
    def start(self) -> None:
        self.got = set()
        self.history = BroadcastHistory(Node, promises=("no_duplication", "total_order"))

    @action
    def deliver(self, p: Node) -> None:
        require(p not in self.got)
        self.got.add(p)
        self.record(p)

    def record(self, p: Node) -> None:
        self.history.deliver(p, 1)

    @invariant(lemma=True)
    def recorded(self, p: Node) -> bool:
        return self.history.has_delivered(p, 1) == (p in self.got)
"""

CONCRETE = """
from once import Node, Once

from modelcheck import Ghost, Spec, action, final, init, refines, require, variant


class Both(Once):
    @action
    def deliver_both(self, p: Node, q: Node) -> None:
        self.deliver(p)
        self.deliver(q)


class Left(Spec):
    left: set[Node]

    @init
    def start(self) -> None:
        self.left = set(Node)

    @action
    def take(self, p: Node, q: Node) -> None:
        self.left -= {p, q}

    @final
    def done(self) -> bool:
        return not self.left

    @refines(Both)
    def mapped(self, abstract: Both) -> None:
        abstract.got = {p for p in Node if p not in self.left}


@variant(breaks="mapped")
class Returning(Left):
    @action
    def put_back(self, p: Node) -> None:
        self.left.add(p)
"""

READER = """
    seen: Ghost[bool] = False

    @action
    def look(self, p: Node) -> None:
        self.seen = self.history.has_delivered(p, 1)
"""

BLOCKING = """
class Blocking(BroadcastHistory[Node, int]):
    def _check_order(self, process: Node, message: int) -> None:
        require(False)


class Once(Spec):
"""

ENGINES = pytest.mark.parametrize("engine", ["python", "native", "Python tier"])


def check(folder: Path, engine: str, abstract: str = ABSTRACT, name: str = "") -> int:
    (folder / "once.py").write_text(abstract, encoding="utf-8")
    seen = "        abstract.seen = False\n" if "seen" in abstract else ""
    concrete = CONCRETE.replace("        abstract.got", f"{seen}        abstract.got")
    if engine == "Python tier":
        engine, concrete = "auto", concrete.replace("-= {p, q}", "-= {p, q}; repr(0.5)")
    (folder / "left.py").write_text(concrete, encoding="utf-8")
    return run(["check", f"{folder / 'left.py'}{name}", "--engine", engine, "--cross-check", "200"])


@pytest.mark.thorough
@ENGINES
@pytest.mark.full_cross_check
def test_a_mapping_without_the_fields_of_the_history_holds_and_is_cross_checked(
    engine: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert check(tmp_path, engine) == 0
    assert ["holds", "mapped"] in [line.split()[:2] for line in capsys.readouterr().out.split("\n")]
    module = select_tier(load_spec_file(tmp_path / "left.py", {}), "Left").module
    assert module.has_bodies == (engine != "Python tier")


@pytest.mark.thorough
@ENGINES
def test_a_step_that_the_spec_with_the_history_lacks_violates_the_mapping(
    engine: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    check(tmp_path, engine, name="::Returning")
    lines = [line.split()[:2] for line in capsys.readouterr().out.split("\n")]
    assert ["violated", "mapped"] in lines


@pytest.mark.thorough
@ENGINES
def test_a_target_whose_steps_read_its_history_is_rejected(
    engine: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert check(tmp_path, engine, ABSTRACT + READER) != 0
    assert "`Both` cannot be refined: it is dependent on its history" in capsys.readouterr().err


def test_a_history_whose_subclass_can_disable_a_step_is_not_erased(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    abstract = (
        ABSTRACT.replace("history: BroadcastHistory[Node, int]", "history: Blocking")
        .replace("= BroadcastHistory(", "= Blocking(")
        .replace('"total_order"', '"fifo_order"')
        .replace("class Once(Spec):\n", BLOCKING)
    )
    assert check(tmp_path, "python", abstract) != 0
    assert "it is made of components" in capsys.readouterr().err


@pytest.mark.thorough
def test_a_history_whose_subclass_only_adds_a_method_is_erased(tmp_path: Path) -> None:
    subclass = "class Mine(BroadcastHistory[Node, int]):\n    def is_mine(self) -> bool:\n"
    abstract = (
        ABSTRACT.replace("history: BroadcastHistory[Node, int]", "history: Mine")
        .replace("= BroadcastHistory(", "= Mine(")
        .replace("class Once(", f"{subclass}        return True\n\n\nclass Once(")
    )
    assert check(tmp_path, "python", abstract) == 0
