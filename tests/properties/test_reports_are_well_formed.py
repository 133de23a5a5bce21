"""Reports are well formed whatever characters a name or a message contains."""

from __future__ import annotations

import json
import re
from xml.etree import ElementTree as ET

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from modelcheck.formats import GATE, OUTCOME
from modelcheck.gate.report import gate_github_annotations, gate_json
from modelcheck.report.ci.junit import gate_junit
from modelcheck.report.errors import NoResult
from modelcheck.report.no_verdict import (
    NoVerdict,
    NoVerdictReason,
    no_verdict_json,
    no_verdict_text,
)
from modelcheck.report.terminal import ANSI_ESCAPES, RenderOptions, Style, ansi_color
from modelcheck.report.text.gate import gate_markdown, gate_text
from modelcheck.results.gate import GateResult, GateRow
from modelcheck.source.quoting import escape_controls, escape_controls_multiline
from modelcheck.source.span import Span

# All of Unicode, including controls, lone surrogates and noncharacters.
ANY = st.text(st.characters(exclude_categories=()))
NASTY = "a\nb\r\x1b[31m]]>&<\"'|`%::,\0\ud800\ufffe\u2028\x85\t\x9b2J"


def failing_gate_result(name: str, message: str) -> GateResult:
    finding = NoResult(message, "run it again", span=Span(name, 1, 1, 1, 2))
    row = GateRow(f"{name}::Room", name, None, None, None, 0.0, (finding,), 14)
    return GateResult(name, (row,), 0.0, 14)


@pytest.mark.thorough
@settings(deadline=None)
@given(ANY, ANY)
@example(NASTY, NASTY)
def test_junit_is_xml(name: str, message: str) -> None:
    for text in (
        gate_junit(failing_gate_result(name, message)),
        GATE.render_no_verdict(
            NoVerdict(name, NoVerdictReason.BUG, 255, (NoResult(message, ""),)), "junit"
        ),
    ):
        root = ET.fromstring(text.encode())  # noqa: S314  # our own output
        (problem,) = (*root.iter("failure"), *root.iter("error"))
        assert problem.get("message") == f"there is no result: {escape_controls(message)}"


@pytest.mark.thorough
@settings(deadline=None)
@given(ANY, ANY)
@example(NASTY, NASTY)
def test_json_is_one_valid_line(name: str, message: str) -> None:
    no_verdict = NoVerdict(name, NoVerdictReason.REFUSED, 2, (NoResult(message, ""),))
    for line in (gate_json(failing_gate_result(name, message)), no_verdict_json(no_verdict)):
        assert "\n" not in line
        read = json.loads(line.encode())
        json.dumps(read, ensure_ascii=False).encode()  # no lone surrogates


@pytest.mark.thorough
@settings(deadline=None)
@given(ANY, ANY)
@example(NASTY, NASTY)
def test_trace_formats_are_well_formed(name: str, message: str) -> None:
    no_verdict = NoVerdict(name, NoVerdictReason.REFUSED, 2, (NoResult(message, ""),))
    trace = json.loads(OUTCOME.render_no_verdict(no_verdict, "itf").encode())
    assert trace["states"] == []
    graph = OUTCOME.render_no_verdict(no_verdict, "dot")
    graph.encode()
    assert re.fullmatch(r'digraph \{\n  label="(?:[^"\\\n]|\\.)*";\n[^\0]*\n\}', graph)
    diagram = OUTCOME.render_no_verdict(no_verdict, "mermaid")
    head, title, participant, *notes = diagram.split("\n")
    assert (head, participant, len(notes)) == ("sequenceDiagram", "  participant mc", 1)
    for row in (title, notes[0].replace("<br/>", "").replace(": ", "", 1)):
        assert re.fullmatch(r"(?:[\w .,()=+/'-]|#\d+;)+", row, re.ASCII)


@pytest.mark.thorough
@settings(deadline=None)
@given(ANY, ANY)
@example(NASTY, NASTY)
def test_an_annotation_is_one_command(name: str, message: str) -> None:
    text = gate_github_annotations(failing_gate_result(name, message))
    assert "\n" not in text
    assert "\r" not in text
    properties, body = text.removeprefix("::error ").split("::", 1)
    keys = [each.partition("=")[0] for each in properties.split(",")]
    assert keys == ["file", "line", "col", "endLine", "endColumn", "title"]
    unescaped = body.replace("%0A", "\n").replace("%0D", "\r").replace("%25", "%")
    assert unescaped == f"there is no result: {escape_controls(message)}; run it again"


@pytest.mark.thorough
@settings(deadline=None)
@given(ANY, ANY)
@example(NASTY, NASTY)
def test_a_table_has_one_line_per_row(name: str, message: str) -> None:
    first, _, table = gate_markdown(failing_gate_result(name, message)).partition("\n\n")
    assert first == "### The gate did not pass: 1 run, 1 not as declared"
    head, _, row = table.removesuffix("\n").split("\n")
    borders = [line.replace("\\|", "").count("|") for line in (head, row)]
    assert borders == [6, 6]
    assert len(gate_text(failing_gate_result(name, message), RenderOptions()).split("\n")) == 5


@settings(deadline=None)
@given(ANY)
@example(NASTY)
def test_escaped_text_has_no_controls_and_can_be_encoded(text: str) -> None:
    shown = escape_controls(text)
    assert "\n" not in shown
    assert not any(character < " " or "\x7f" <= character < "\xa0" for character in shown)
    shown.encode()
    lines = escape_controls_multiline(text)
    assert lines.count("\n") == text.count("\n")
    assert "\x1b" not in lines
    no_verdict = NoVerdict(text, NoVerdictReason.REFUSED, 2, (NoResult(text, ""),))
    assert len(no_verdict_text(no_verdict, {}).split("\n")) in {3, 4}


def test_our_own_colours_are_not_escaped() -> None:
    for tone in Style:
        painted = ansi_color("holds", tone)
        assert escape_controls_multiline(painted, ANSI_ESCAPES) == painted
        assert "\x1b" not in escape_controls_multiline(painted)
    assert escape_controls_multiline("\x1b[31m\x1b[2J", ANSI_ESCAPES) == "\\x1b[31m\\x1b[2J"
