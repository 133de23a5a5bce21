"""A component that is a field's default is the one that `@init` would construct."""

from __future__ import annotations

import runpy
from pathlib import Path

import pytest
from support import python_tier

from modelcheck.cli.main import run
from modelcheck.compiler.histories import with_histories
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import Options
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program

SPEC = """\
from typing import ClassVar
from modelcheck import *
from modelcheck.components import CrashFaults
from modelcheck.guarantees import BroadcastHistory

NODES = ["a", "b"]

class Tally(Component):
    count: int = 0
    def __init__(self, most: int) -> None:
        self.most = most
    @action
    def tick(self) -> None:
        require(self.count < self.most)
        self.count += 1

class Nest(Component):
    tally: Tally = Tally(1)
    def __init__(self) -> None:
        pass

class S(Spec):
    MOST: ClassVar[int] = 2
    sent: int = 0
    nest = Nest()
    history: BroadcastHistory[str, str] = BroadcastHistory(NODES, ("no_duplication",))
    # members

    @action
    def send(self) -> None:
        require(self.sent < self.MOST)
        if self.sent == 0:
            self.history.broadcast("a", "m")
        self.sent += 1
        self.history.deliver("b", "m")

    @final
    def done(self) -> bool:
        return True

@variant(breaks="history.no_duplication")
class Inherits(S):
    MOST: ClassVar[int] = 3

class Replaces(S):
    history: BroadcastHistory[str, str] = BroadcastHistory(NODES, ("no_creation",))

class Constructs(S):
    @init
    def start(self) -> None:
        self.history = BroadcastHistory(NODES, ("no_creation",))

class Restores(Constructs):
    @init
    def start(self) -> None:
        self.sent = 0
"""
DEFAULT = 'BroadcastHistory(NODES, ("no_duplication",))'
DUPLICATED = {"history.no_duplication": 2}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.thorough
@pytest.mark.parametrize("is_compiled", [True, False])
@pytest.mark.parametrize(
    ("name", "depths"),
    [
        ("S", DUPLICATED),
        ("Inherits", DUPLICATED),
        ("Replaces", {}),
        ("Constructs", {}),
        ("Restores", DUPLICATED),
    ],
)
def test_a_default_has_its_claims_and_actions(name: str, depths: dict, is_compiled: bool) -> None:
    text = SPEC if is_compiled else SPEC.replace("# members", "ratio: float = 0.5")
    spec = with_histories(select_tier(load_spec_file(Path("spec.py"), {}, text=text), name))
    assert bool(spec.reasons) != is_compiled, spec.reasons
    assert {action.name for action in spec.module.actions} == {"send", "nest.tally.tick"}
    result = explore(build_program(spec), Options(keep_going=True))
    assert python_tier.depths(result) == depths
    claim, span = spec.module.histories[0].promises[0]
    line = text.splitlines()[span.line - 1]
    assert f"history.{line[span.column : span.end_column - 2]}" == claim


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "members", "code", "text"),
    [
        ("check", "", 12, "spec.py:26"),
        ("check", "ratio: float = 0.5", 12, "spec.py:26"),
        ("classify", "", 0, "violated   no_duplication"),
        ("prove", "", 12, "history.no_duplication"),
    ],
)
def test_the_commands_see_the_history(command, members, code, text, capsys) -> None:
    Path("spec.py").write_text(SPEC.replace("# members", members))
    assert run([command, "spec.py::S"]) == code
    assert text in capsys.readouterr().out


@pytest.mark.parametrize(
    ("members", "default"),
    [
        ("", "BroadcastHistory(NODES, is_correct=self.is_up)"),
        ("", "BroadcastHistory(NODES, is_correct=lambda p: self.sent == 0)"),
        ("def is_up(self, p: str) -> bool: return True", "BroadcastHistory(NODES, (), is_up)"),
        (
            "faults: CrashFaults[bool] = CrashFaults(1, lambda p: None)",
            "BroadcastHistory(NODES, is_correct=faults.is_up)",
        ),
        ("", "[BroadcastHistory(NODES)][0]"),
    ],
)
@pytest.mark.thorough
def test_a_default_that_needs_self_is_sent_to_init(members: str, default: str, capsys) -> None:
    text = SPEC.replace("nest = Nest()", members).replace(DEFAULT, default)
    Path("spec.py").write_text(text)
    assert run(["check", "spec.py::S"]) == 150
    errors = capsys.readouterr().err
    assert errors.count("error[") == 1, errors
    assert "in `@init`, as `self." in errors


@pytest.mark.thorough
def test_a_guard_cannot_read_the_ghosts_of_a_default(capsys) -> None:
    Path("spec.py").write_text(
        SPEC.replace("self.sent < self.MOST", "not self.history.some_delivery()")
    )
    assert run(["check", "spec.py::S"]) == 150
    assert "MC192" in capsys.readouterr().err


def test_the_file_is_an_ordinary_module() -> None:
    Path("spec.py").write_text(SPEC)
    assert runpy.run_path("spec.py")["S"].history.promises == ("no_duplication",)
