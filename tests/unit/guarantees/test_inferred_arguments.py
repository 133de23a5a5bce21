"""A history takes `is_quiet` from the spec's `@final`, and `open_group` from a call of `submit`."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler.pipeline import lower
from modelcheck.ir.printer.modules import show_typed
from modelcheck.loader.spec_file import load_spec_file

SPEC: Final = """\
from modelcheck import Spec, action, cover, final, init, require
from modelcheck.guarantees import BroadcastHistory, MulticastHistory

PROMISES = ("validity_when_quiet", "no_creation")


class Group(Spec):
    steps: int = 0

    @init
    def start(self) -> None:
        self.history = BroadcastHistory[int, str](range(2), promises=PROMISES)

    @action
    def send(self) -> None:
        require(self.steps == 0)
        self.steps = 1
        self.history.submit("client", "m")

    @action
    def deliver(self) -> None:
        require(1 <= self.steps <= 2)
        self.history.deliver(self.steps - 1, "m")
        self.steps += 1

    @final
    def quiet(self) -> bool:
        return self.steps == 3
"""
AS_DEFAULT: Final = {"@init\n    def start(self) -> None:\n        self.history": "history"}
NOT_COMPILED: Final = {"self.steps = 1": "self.steps = int(abs(1j))"}
TOO_EARLY: Final = {"self.steps == 3": "self.steps >= 2"}
SUBCLASS: Final = (
    "\n\nclass Sub(Group):\n    @final\n    def {}(self) -> bool:\n        return {}\n"
)
HOLDS, VIOLATED, EVALUATION, REJECTED = 0, 12, 75, 150


def write(folder: Path, edits: dict[str, str], extra: str = "") -> Path:
    text = SPEC
    for old, new in edits.items():
        assert old in text
        text = text.replace(old, new)
    path = folder / "group.py"
    path.write_text(text + extra, encoding="utf-8")
    return path


@pytest.mark.parametrize("place", [{}, AS_DEFAULT], ids=["init", "default"])
@pytest.mark.parametrize("engine", ["native", "python", "tier"])
def test_every_engine_checks_the_promise_in_the_final_states(
    place: dict[str, str], engine: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    edits, flags = (place | NOT_COMPILED, []) if engine == "tier" else (place, ["--engine", engine])
    assert run(["check", str(write(tmp_path, edits)), *flags]) == HOLDS
    output = capsys.readouterr()
    assert "4 distinct" in output.out
    assert "cross-check with plain CPython: all" in output.out
    assert ("not compiled" in output.err) == (engine == "tier")
    assert run(["check", str(write(tmp_path, edits | TOO_EARLY)), *flags]) == VIOLATED
    assert "validity_when_quiet" in capsys.readouterr().out


def test_the_ir_is_that_of_the_written_arguments(tmp_path: Path) -> None:
    written = {"=PROMISES": "=PROMISES, open_group=True, is_quiet=self.quiet"}
    inferred, explicit = (
        show_typed(lower(load_spec_file(write(tmp_path, edits), {}), "Group").module)
        for edits in ({}, written)
    )
    assert inferred == explicit


def test_a_multicast_is_opened_by_submit_to(tmp_path: Path) -> None:
    edits = {"= Broadcast": "= Multicast", 'submit("client", "m")': 'submit_to("c", "m", {0, 1})'}
    assert run(["check", str(write(tmp_path, edits))]) == HOLDS


@pytest.mark.parametrize("place", [{}, AS_DEFAULT], ids=["init", "default"])
def test_a_subclass_that_overrides_the_final_is_quiet_in_its_own_states(
    place: dict[str, str], tmp_path: Path
) -> None:
    path = write(tmp_path, place, SUBCLASS.format("quiet", "self.steps >= 2"))
    assert run(["check", f"{path}::Group"]) == HOLDS
    assert run(["check", f"{path}::Sub"]) == VIOLATED


@pytest.mark.parametrize(
    ("argument", "code"),
    [("is_quiet=lambda: self.steps == 2", VIOLATED), ("open_group=False", EVALUATION)],
)
def test_a_written_argument_wins(argument: str, code: int, tmp_path: Path) -> None:
    assert run(["check", str(write(tmp_path, {"=PROMISES": f"=PROMISES, {argument}"}))]) == code


def test_a_submit_that_is_overridden_leaves_the_group_closed(
    tmp_path: Path,
) -> None:
    extra = (
        "\n\nclass Sub(Group):\n    @action\n    def send(self) -> None:\n"
        "        require(self.steps == 0)\n        self.steps = 1\n"
        "        self.history.broadcast(0, 'm')\n"
    )
    module = lower(load_spec_file(write(tmp_path, {}, extra), {}), "Sub").module
    assert "history.submitted" not in module.field_names()


@pytest.mark.parametrize("tier", [{}, NOT_COMPILED], ids=["compiled", "tier"])
@pytest.mark.parametrize(
    ("edits", "extra", "fix"),
    [
        ({"@final": "@cover"}, "", "promises=PROMISES, is_quiet=self.<method>)`"),
        ({}, SUBCLASS.format("done", "False"), "promises=PROMISES, is_quiet=self.quiet)`"),
        (AS_DEFAULT, SUBCLASS.format("done", "False"), "in `@init`, write `self.history = "),
        ({"PROMISES)": "PROMISES)\n        self.send()"}, "", "PROMISES, open_group=True)`"),
    ],
)
def test_what_cannot_be_inferred_is_an_error_with_the_line_to_write(
    edits: dict[str, str],
    extra: str,
    fix: str,
    tier: dict[str, str],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    path = write(tmp_path, edits | tier, extra)
    assert run(["check", f"{path}::{'Sub' if extra else 'Group'}"]) == REJECTED
    errors = capsys.readouterr().err
    assert errors.count("error[") == errors.count("error[MC291]") == 1
    assert fix in errors


DEAD_SUBMIT: Final = 'self.history.broadcast(0, "m")\n        if {}:\n            {}'
SUBMIT: Final = 'self.history.submit("client", "m")'


@pytest.mark.parametrize("tier", [{}, NOT_COMPILED], ids=["compiled", "tier"])
@pytest.mark.parametrize(
    "edits",
    [
        {SUBMIT: DEAD_SUBMIT.format("self.steps > 3", SUBMIT)},
        {SUBMIT: DEAD_SUBMIT.format("self.history.open_group", SUBMIT)},
        {
            SUBMIT: 'self.history.broadcast(0, "m")',
            "PROMISES)": f"PROMISES)\n        if self.steps > 3:\n            {SUBMIT}",
        },
    ],
    ids=["action", "asks", "init"],
)
def test_a_submit_that_never_runs_changes_nothing(
    edits: dict[str, str], tier: dict[str, str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = str(write(tmp_path, edits | tier))
    assert run(["check", path]) == HOLDS
    assert "4 distinct" in capsys.readouterr().out
    if not tier:
        assert run(["dump", path]) == 0
        assert "history.submitted" not in capsys.readouterr().out


@pytest.mark.parametrize(
    ("edits", "extra", "spec"),
    [
        ({"@final": "@cover"}, "", "Group"),
        ({}, SUBCLASS.format("done", "False"), "Sub"),
        ({"-> bool": "-> int"}, "", "Group"),
    ],
    ids=["no final", "two finals", "an integer"],
)
def test_another_claim_is_checked_whatever_is_quiet_would_be(
    edits: dict[str, str], extra: str, spec: str, tmp_path: Path
) -> None:
    target = f"{write(tmp_path, edits, extra)}::{spec}"
    assert run(["check", target, "--property", "no_creation"]) == HOLDS


@pytest.mark.parametrize(
    "command",
    [["simulate", "--property", "no_creation"], ["prove", "--property", "no_creation"], ["export"]],
    ids=lambda command: command[0],
)
def test_a_command_that_needs_no_is_quiet_does_without(command: list[str], tmp_path: Path) -> None:
    path = write(tmp_path, {}, SUBCLASS.format("done", "False"))
    assert run([*command, f"{path}::Sub"]) != REJECTED
