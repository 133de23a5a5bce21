"""A spec's strings stay text in every report, survive a saved trace, and can be parameters."""

from __future__ import annotations

import json
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.ir.values import MapValue
from modelcheck.report.html.state_table import cell_paths
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.threads import Threads

SPEC = r"""
from typing import Literal

from modelcheck import Spec, Symmetric, action, init, invariant

GREETING = "<script>"
NAMES = ("Node1", "b")


class Node(Symmetric, size=2): ...


class Chat(Spec):
    heard: dict[str, str]
    last: str | Node
    log: str

    @init
    def start(self) -> None:
        self.heard = {name: GREETING for name in NAMES}
        self.last = GREETING
        self.log = ""

    @action
    def say(self, n: Node, word: Literal['"\\\x1b\n\u202eä']) -> None:
        self.heard[word] = word
        self.last = word if self.log else GREETING
        self.log += "]]>"

    @invariant
    def short(self) -> bool:
        return len(self.log) < 6
"""
WORD = '"\\\x1b\n\u202eä'


@pytest.fixture
def spec(tmp_path: Path) -> str:
    path = tmp_path / "chat.py"
    path.write_text(SPEC, encoding="utf-8")
    return str(path)


def report(spec: str, form: str, *options: str) -> str:
    path = Path(spec).with_suffix(f".{form}")
    arguments = ["check", spec, "--engine", "python", "--report", form, "-o", str(path), *options]
    assert run(arguments) == 12
    return path.read_text(encoding="utf-8")


def test_a_trace_shows_strings_as_python_literals(spec: str) -> None:
    text = report(spec, "text")
    assert r'"\"\\\x1b\n\u202eä"' in text
    assert 'log: "]]>" -> "]]>]]>"' in text


@pytest.mark.parametrize("form", ["html", "dot", "mermaid", "junit"])
def test_a_string_is_never_markup_or_a_control_character(spec: str, form: str) -> None:
    text = report(spec, form)
    assert not {"\x1b", "\u202e"} & set(text)
    if form == "junit":
        ET.fromstring(text)  # noqa: S314  # our own output
    elif form != "dot":
        assert '"<script>' not in text


def test_a_saved_trace_with_string_parameters_replays(
    spec: str, capsys: pytest.CaptureFixture[str]
) -> None:
    saved = json.loads(report(spec, "json", "-p", "GREETING=1+1, 'x'", "-p", "NAMES=if_,'c d'"))
    assert saved["parameters"] == {"GREETING": "1+1, 'x'", "NAMES": ["if_", "c d"], "Node": 2}
    assert json.dumps(WORD) in json.dumps(saved)
    assert run(["replay", spec, str(Path(spec).with_suffix(".json"))]) == 0
    assert """last: "1+1, 'x'" ->""" in capsys.readouterr().out


def test_a_page_gives_no_column_to_a_string_that_is_never_a_key(spec: str) -> None:
    module = prepare_single_spec(spec, ()).loaded.module
    paths = cell_paths(module, [(MapValue([("b", "b")]), "b", ())], (), Threads(module), {})
    assert [each.place.column for each in paths] == ["", "", ""]


def test_a_page_calls_the_first_step_start_if_fields_have_defaults(tmp_path: Path) -> None:
    path = tmp_path / "defaults.py"
    fields, rest = SPEC.split("    @init", maxsplit=1)[0], SPEC.split("    @action")[1]
    defaults = fields.replace("str]", "str] = {}").replace("log: str", 'log: str = ""')
    path.write_text(f"{defaults.replace('| Node', '= GREETING')}    @action{rest}", "utf-8")
    assert "_start_with_defaults" not in report(str(path), "html")
