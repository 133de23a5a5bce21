"""Mutants: where a protocol is changed, and which claims notice."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.json_schema import faults
from support.sample_specs import MANIFEST, SPEC, changed, write_room

from modelcheck.cli.main import run
from modelcheck.commands.mutate import MutateRequest, mutate
from modelcheck.report.results.mutants import Mutant, MutantStatus, MutationKind, MutationResult
from modelcheck.source.edits import diff_lines
from modelcheck.source.exit_codes import ExitCode


def tried(path: Path) -> MutationResult:
    """Try the mutants of the spec in this process."""
    (found,) = mutate(MutateRequest(str(path), processes=1), lambda _, __: None)
    assert isinstance(found, MutationResult)
    return found


def named(found: MutationResult, mutant: Mutant) -> str:
    """Give the first line that a mutant has instead of the protocol's."""
    return diff_lines(found.source, mutant.change.span, mutant.change.text)[1][0].strip()


LAX = changed(SPEC, "return len(self.on) <= 1", "return len(self.on) <= 2")
"""The room with a claim that says little."""


def test_each_change_is_noticed_by_a_claim_or_a_cover(tmp_path: Path) -> None:
    found = tried(write_room(tmp_path))
    fates = [(named(found, each), each.fate, each.by) for each in found.mutants]
    assert fates == [
        ("require(True)", MutantStatus.NOTICED, ("one_lamp",)),
        ("require(len(self.on) == -1)", MutantStatus.NOTICED, ("light",)),
        ("require(len(self.on) == 1)", MutantStatus.NOTICED, ("light",)),
        ("pass", MutantStatus.REFUSED, ()),  # nothing is left of the action
        ("pass", MutantStatus.REFUSED, ()),
    ]
    assert (found.counted, found.score) == (3, 100)


def test_what_no_claim_notices_is_shown_by_a_shortest_run_that_only_the_mutant_has(
    tmp_path: Path,
) -> None:
    found = tried(write_room(tmp_path, LAX, manifest=None))
    (mutant,) = found.having(MutantStatus.UNNOTICED)
    assert named(found, mutant) == "require(True)"
    assert mutant.run is not None
    assert [each.action for each in mutant.run.steps] == [None, "switch_on", "switch_on"]
    assert not mutant.lacks


def test_what_only_the_protocol_does_is_a_run_of_the_protocol(tmp_path: Path) -> None:
    guard = "require(len(self.on) == 0)"
    spec = changed(LAX, guard, "require(len(self.on) <= 1)")
    found = tried(write_room(tmp_path, spec, manifest=None))
    fewer = [each for each in found.having(MutantStatus.UNNOTICED) if each.lacks]
    assert [named(found, each) for each in fewer] == ["require(len(self.on) <= 0)"]
    (run_,) = (each.run for each in fewer)
    assert run_ is not None
    assert [each.action for each in run_.steps] == [None, "switch_on", "switch_on"]


def test_a_mutant_with_the_steps_of_the_protocol_is_not_counted(tmp_path: Path) -> None:
    change = "self.on.discard(lamp)"
    spec = changed(SPEC, change, f"require(lamp in self.on)\n        {change}")
    found = tried(write_room(tmp_path, spec, manifest=None))
    (same,) = found.having(MutantStatus.SAME)  # to switch off what is off changes nothing
    assert found.source.line(same.change.span.line).strip() == "require(lamp in self.on)"
    assert found.score == 100


MAIL = '''"""A letter is sent, and arrives."""

from __future__ import annotations

from typing import Annotated, Final, NamedTuple

from annotated_types import Interval

from modelcheck.lang import (
    Formula, Ghost, Ordered, Spec, action, cover, eventually, final, init, invariant, require,
    temporal,
)

ENOUGH: Final[int] = 2


class Person(Ordered, size=2):
    """People."""


class Letter(NamedTuple):
    """A letter."""

    to: Person


class Mail(Spec):
    """Everybody gets a letter."""

    sent: bool
    post: set[Letter]
    got: set[Person]
    seen: Ghost[set[Person]]
    is_done: bool

    @init
    def start(self) -> None:
        self.sent = False
        self.post = set()
        self.got = set()
        self.seen = set()
        self.is_done = False

    @action(fair="weak")
    def send(self) -> None:
        require(not self.sent)
        self.sent = True
        self.post |= {Letter(p) for p in Person}

    @action(fair="weak")
    def take(self, p: Person) -> None:
        require(any(each.to == p for each in self.post))
        self.post.remove(Letter(p))
        self.got.add(p)
        self.seen.add(p)

    @action(fair="weak")
    def end(self) -> None:
        require(self.has_enough() and not self.is_done)
        self.is_done = True

    def has_enough(self) -> bool:
        return len(self.got) >= ENOUGH

    @final
    def over(self) -> bool:
        return self.has_enough()

    @invariant
    def knows(self) -> bool:
        return self.seen == self.got

    @temporal
    def ends(self) -> Formula:
        return eventually(lambda: self.is_done)
'''


def test_only_the_protocol_is_changed_and_runs_without_end_count(tmp_path: Path) -> None:
    path = tmp_path / "mail.py"
    path.write_text(MAIL, encoding="utf-8")
    found = tried(path)
    kinds = {(each.change.kind, named(found, each)) for each in found.mutants}
    assert (MutationKind.QUANTIFIER, "require(all(each.to == p for each in self.post))") in kinds
    lost = "if oneof(bool): self.post |= {Letter(p) for p in Person}"
    assert (MutationKind.MESSAGE, lost) in kinds
    assert (MutationKind.CRASH, "if oneof(bool): return") in kinds
    lines = {found.source.line(each.change.span.line).strip() for each in found.mutants}
    assert "self.seen.add(p)" not in lines  # only a claim reads it
    assert "return len(self.got) >= ENOUGH" not in lines  # a claim uses it as well
    silent = [
        each.by
        for each in found.mutants
        if each.change.kind is MutationKind.ASSIGNMENT
        and each.change.span.line == _line("self.post |")
    ]
    assert silent == [("deadlock", "ends")]


def _line(text: str) -> int:
    return MAIL[: MAIL.index(text)].count("\n") + 1


@pytest.mark.parametrize(("floor", "code"), [(66, ExitCode.HOLDS), (67, ExitCode.UNREACHED)])
def test_the_manifest_says_how_many_must_be_noticed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], floor: int, code: ExitCode
) -> None:
    path = write_room(tmp_path, LAX, f"mutation.floor = {floor}\n{MANIFEST}")
    assert run(["mutate", str(path), "--workers", "1", "--json"]) == code
    report = json.loads(capsys.readouterr().out)
    assert (report["score"], report["floor"], report["exit_code"]) == (66, floor, code)
    assert report["counts"]["unnoticed"] == 1
    pytest.importorskip("jsonschema")
    assert faults(report) == []


@pytest.mark.parametrize(("floor", "code"), [(66, 0), (67, 14)])
def test_a_gate_that_runs_all_holds_the_floor(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], floor: int, code: int
) -> None:
    alone, brief = LAX[: LAX.index("@variant(")], 'holds = ["one_lamp"]'
    path = write_room(tmp_path, alone, f"mutation.floor = {floor}\n{brief}\n")
    assert run(["gate", str(path), "--workers", "1"]) == 0  # it takes too long for every gate
    assert run(["gate", str(path), "--workers", "1", "--all"]) == code
    said = capsys.readouterr()
    assert "mutants  66 % noticed" in said.out
    assert ("mismatched `floor`: expected 67, found 66" in said.err) == (code == 14)


@pytest.mark.parametrize(
    ("floor", "wanted"),
    [
        ("0", "`floor` is 0, but must be a positive integer"),
        ("101", "`floor` is 101, but must be a percentage from 1 to 100"),
        ('"all"', '`floor` is "all", but must be a positive integer'),
    ],
)
def test_a_floor_is_a_part_of_a_hundred(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], floor: str, wanted: str
) -> None:
    path = write_room(tmp_path, manifest=f"{MANIFEST}\n[mutation]\nfloor = {floor}\n")
    assert run(["mutate", str(path)]) == ExitCode.USAGE
    said = capsys.readouterr().err
    assert "room.toml:32:1" in said
    assert wanted in said
