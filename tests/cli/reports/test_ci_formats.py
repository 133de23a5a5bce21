"""Reports for CI: SARIF, GitHub annotations, JUnit and Markdown."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import pytest

from modelcheck.cli.main import run
from modelcheck.report.ci.annotations import join_annotations

ROOM = '''
"""Lamps."""

from modelcheck.lang import Spec, Symmetric, action, cover, init, invariant, require, variant


class Lamp(Symmetric, size=2):
    """A lamp."""


class Room(Spec):
    """At most one lamp is on."""

    on: set[Lamp]

    @init
    def start(self) -> None:
        self.on = set()

    @action
    def switch_on(self, lamp: Lamp) -> None:
        require(lamp not in self.on)
        self.on.add(lamp)

    @action
    def switch_off(self, lamp: Lamp) -> None:
        self.on.discard(lamp)

    @invariant
    def few(self) -> bool:
        """One lamp is enough."""
        return len(self.on) <= 1


@variant(breaks=())
class Dark(Room):
    """Lamps stay off."""

    @action
    def switch_on(self, lamp: Lamp) -> None:
        require(False)

    @cover
    def light(self) -> bool:
        return len(self.on) == 1
'''
_TEXT = {"type": "object", "required": ["text"], "properties": {"text": {"type": "string"}}}
_LOCATION = {
    "type": "object",
    "required": ["physicalLocation"],
    "additionalProperties": False,
    "properties": {
        "message": _TEXT,
        "physicalLocation": {
            "type": "object",
            "required": ["artifactLocation"],
            "additionalProperties": False,
            "properties": {
                "artifactLocation": {"required": ["uri"]},
                "region": {
                    "required": ["startLine", "startColumn", "endLine", "endColumn"],
                    "additionalProperties": {"type": "integer", "minimum": 1},
                },
            },
        },
    },
}


@pytest.fixture(autouse=True)
def _room(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("room.py").write_text(ROOM, encoding="utf-8")


def check_output(capsys: pytest.CaptureFixture[str], *args: str) -> str:
    run(["check", *args])
    return capsys.readouterr().out


@pytest.mark.thorough
def test_sarif_has_the_trace_as_a_code_flow(capsys: pytest.CaptureFixture[str]) -> None:
    log = json.loads(check_output(capsys, "room.py", "--report", "sarif"))
    (result,) = log["runs"][0]["results"]
    assert result["ruleId"] == "invariant"
    assert result["message"]["text"] == "`few` is violated after 2 steps: One lamp is enough."
    location = result["locations"][0]["physicalLocation"]
    assert (location["artifactLocation"]["uri"], location["region"]["startLine"]) == ("room.py", 30)
    steps = result["codeFlows"][0]["threadFlows"][0]["locations"]
    assert [each["location"]["message"]["text"] for each in steps] == [
        "start",
        "1. Lamp1 switch_on: on: + Lamp1",
        "2. Lamp2 switch_on: on: + Lamp2",
    ]
    for each in (result["locations"][0], *(each["location"] for each in steps)):
        validate_against(_LOCATION, each)


def validate_against(schema: dict[str, Any], instance: object) -> None:
    """Validate a part of a SARIF log against a JSON schema."""
    jsonschema = pytest.importorskip("jsonschema")
    jsonschema.Draft202012Validator(schema).validate(instance)


@pytest.mark.thorough
def test_a_fingerprint_is_stable_when_lines_move(capsys: pytest.CaptureFixture[str]) -> None:
    def fingerprints() -> str:
        log = json.loads(check_output(capsys, "room.py", "--report", "sarif"))
        return str(log["runs"][0]["results"][0]["partialFingerprints"])

    before = fingerprints()
    Path("room.py").write_text(f"\n\n\n{ROOM}", encoding="utf-8")
    assert fingerprints() == before


def test_an_error_without_a_result_is_a_failed_invocation_in_sarif(
    capsys: pytest.CaptureFixture[str],
) -> None:
    log = json.loads(check_output(capsys, "room.py", "-p", "Lump=3", "--report", "sarif"))
    (invocation,) = log["runs"][0]["invocations"]
    assert not invocation["executionSuccessful"]
    output = invocation["toolExecutionNotifications"][0]["message"]["text"]
    assert output == "the spec has no parameter `Lump`; it has `Lamp`; did you mean `Lamp`?"


@pytest.mark.thorough
def test_github_annotates_the_claim_and_gets_the_diagram_in_the_job_summary(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    output = check_output(capsys, "room.py", "--variant", "all", "--report", "github")
    first, second = output.splitlines()
    assert first.startswith("::error file=room.py,line=30,col=9,endLine=30,endColumn=12,title=inv")
    assert second.endswith("::the variant is not as declared: unreached cover: light")
    summary = Path("summary.md").read_text(encoding="utf-8")
    assert "```mermaid\nsequenceDiagram" in summary
    assert "violated   few" in summary


def test_at_most_ten_annotations_are_shown_one_per_location_and_code() -> None:
    lines = [f"::error file=a.py,line={n // 2},title=MC1 in {n}::text {n}" for n in range(24)]
    *first, last = join_annotations(lines).splitlines()
    assert [re.findall(r"line=(\d+)", each) for each in first] == [[str(n)] for n in range(10)]
    assert last == "::notice::2 more errors are in the job summary"


def test_junit_has_a_case_for_each_claim(capsys: pytest.CaptureFixture[str]) -> None:
    result = ET.fromstring(check_output(capsys, "room.py", "--report", "junit"))  # noqa: S314  # trusted input
    (suite,) = result
    (case,) = suite
    assert (suite.get("tests"), suite.get("failures"), case.get("name")) == ("1", "1", "few")
    assert "2  Lamp2  switch_on  on: + Lamp2" in (case[0].text or "")


@pytest.mark.thorough
def test_markdown_has_one_line_for_a_spec_that_holds(capsys: pytest.CaptureFixture[str]) -> None:
    Path("room.py").write_text(ROOM.replace("<= 1", "<= 2"), encoding="utf-8")
    assert (
        check_output(capsys, "room.py", "--report", "markdown")
        == "- `room.py::Room`: holds, 3 states\n"
    )


@pytest.mark.thorough
def test_a_vacuous_claim_is_a_warning(
    capsys: pytest.CaptureFixture[str],
) -> None:
    room = ROOM.replace("len(self.on) <= 1", "len(self.on) <= 2 or self.on == set()")
    Path("room.py").write_text(room, encoding="utf-8")
    output = check_output(capsys, "room.py", "--report", "github")
    assert output.startswith("::warning file=room.py,line=32,col=37,")
    assert output.endswith("vacuous claim: few: `len(self.on) <= 2` is always true (line 32)\n")
    log = json.loads(check_output(capsys, "room.py", "--report", "sarif"))
    (result,) = log["runs"][0]["results"]
    assert (result["ruleId"], result["level"]) == ("untested", "warning")


CLIMB = """
from modelcheck import Spec, action, cover

class Climb(Spec):
    height: int = 0

    @action
    def up(self) -> None:
        self.height += 1

    @cover
    def summit(self) -> bool:
        return self.height == 99
"""


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["summit", "deadlock"])
@pytest.mark.parametrize("form", ["junit", "sarif", "github", "markdown"])
def test_an_undecided_check_passes_in_no_format(
    name: str, form: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (path := tmp_path / "climb.py").write_text(CLIMB, encoding="utf-8")
    words = ["--property", name, "--max-depth", "3", "--engine", "python", "--report", form]
    assert run(["check", str(path), *words, "-o", "-"]) == 20
    expected = 'errors="1" tests="1"' if form == "junit" else "Climb is not verified"
    assert expected in capsys.readouterr().out
