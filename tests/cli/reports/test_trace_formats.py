"""`--report itf`, `mermaid` and `dot`: traces for other tools, with the spec's text escaped."""

from __future__ import annotations

import json
import re
import subprocess
from pathlib import Path
from typing import Any, Final
from xml.etree import ElementTree as ET

import pytest
from support.programs import require_program
from support.sample_specs import SPEC, write_room_spec
from support.special_text import HOSTILE, VISIBLE

from modelcheck.cli.main import run

FORMS: Final = ("itf", "mermaid", "dot")
ODD_FILE_NAME: Final = "a;end #x%%{y}&lt;'.py"
"""A file name that needs escaping and is valid on every platform."""

POST: Final = '''"""A letter that may be lost again and again."""

from __future__ import annotations

from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import *


class Person(Symmetric, size=2):
    """Who writes."""


class Letter(NamedTuple):
    """From one to another."""

    writer: Person
    reader: Person


class Post(Spec):
    """Letters are written, and read or lost."""

    bag: set[Letter]
    stamps: Annotated[int, Interval(ge=0, le=9007199254740993)]
    read: dict[Person, Annotated[list[Person], MaxLen(1)]]

    @init
    def start(self) -> None:
        self.bag = set()
        self.stamps = 9007199254740993
        self.read = {p: [] for p in Person}

    @action
    def write(self, a: Person, b: Person) -> None:
        require(a != b and len(self.bag) == 0)
        self.bag.add(Letter(a, b))

    @action
    def fetch(self, b: Person, a: Person) -> None:
        require(Letter(a, b) in self.bag and len(self.read[b]) == 0)
        self.bag.remove(Letter(a, b))
        self.read[b].append(a)

    @action
    def lose(self) -> None:
        require(len(self.bag) > 0)
        self.bag = set()


class Read(Post):
    """A letter that is read."""

    @invariant
    def unread(self) -> bool:
        """Nobody reads."""
        return all(len(self.read[p]) == 0 for p in Person)


class Endless(Post):
    """Letters that are never read."""

    @action(fair="weak")
    def write(self, a: Person, b: Person) -> None:
        super().write(a, b)

    @action(fair="weak")
    def lose(self) -> None:
        super().lose()

    @temporal
    def arrives(self) -> Formula:
        """Somebody reads in the end."""
        return eventually(lambda: any(len(self.read[p]) > 0 for p in Person))


class Still(Post):
    """Nobody has to write."""

    @temporal
    def arrives(self) -> Formula:
        """Somebody reads in the end."""
        return eventually(lambda: any(len(self.read[p]) > 0 for p in Person))


class Broken(Post):
    """An error in a step."""

    @action
    def lose(self) -> None:
        require(len(self.bag) > 0)
        self.stamps = 1 // (self.stamps - self.stamps)
'''


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_room_spec(tmp_path)
    Path("post.py").write_text(POST, encoding="utf-8")
    Path(ODD_FILE_NAME).write_text(
        SPEC.replace("At most one lamp burns.", HOSTILE), encoding="utf-8"
    )


def report(form: str, *words: str, code: int) -> str:
    assert run([*words, "--report", form, "-o", "run"]) == code
    text = Path("run").read_text(encoding="utf-8")
    assert text.endswith("\n")
    return text


def read_itf(text: str) -> dict[str, Any]:
    """Parse an ITF trace, asserting that it conforms to Apalache's ADR-015."""
    trace = json.loads(text)
    assert {"vars", "states"} <= trace.keys() <= {"#meta", "params", "vars", "states", "loop"}
    assert trace["#meta"]["varTypes"].keys() == set(trace["vars"])
    for state in trace["states"]:
        assert isinstance(state.pop("#meta", {}), dict)
        assert state.keys() == set(trace["vars"])
        for value in state.values():
            assert_itf_expression(value)
    if "loop" in trace:
        assert trace["loop"] in range(len(trace["states"]))
    return trace


def assert_itf_expression(value: object) -> None:
    match value:
        case str() | bool():  # Apalache writes Booleans like this, though the ADR omits them
            pass
        case list():
            for each in value:
                assert_itf_expression(each)
        case {"#bigint": str(digits)} if len(value) == 1:
            assert re.fullmatch("-?[0-9]+", digits)
        case {"#set": list(items)} | {"#tup": list(items)} if len(value) == 1:
            assert_itf_expression(items)
        case {"#map": list(pairs)} if len(value) == 1:
            for key, each in pairs:
                assert_itf_expression([key, each])
        case dict():
            assert not [name for name in value if name.startswith("#")]
            assert_itf_expression(list(value.values()))
        case _:
            pytest.fail(f"{value!r} is not an expression")


NAME: Final = r"p\d+|mc"
TEXT: Final = r"(?:[\w .,()=+/'-]|#\d+;|<br/>)+"
ROW: Final = re.compile(
    rf"  (?:title {TEXT}|participant (?:{NAME})(?: as {TEXT})?|loop forever|end"
    rf"|Note over (?:{NAME})(?:,(?:{NAME}))?: {TEXT}|p\d+(?:-\)|--\)|-x)p\d+: {TEXT})",
    re.ASCII,
)


def read_mermaid(text: str) -> list[str]:
    """Return a diagram's rows as displayed, asserting that each is fully escaped."""
    first, *rows = text.rstrip("\n").split("\n")
    assert first == "sequenceDiagram"
    assert [row for row in rows if not ROW.fullmatch(row)] == []
    shown = [row.strip().replace("<br/>", " ") for row in rows]
    return [re.sub(r"#(\d+);", lambda escape: chr(int(escape[1])), row) for row in shown]


def read_dot(text: str) -> list[str]:
    """Return the text labels that Graphviz renders."""
    program = require_program("dot")
    drawn = subprocess.run(  # trusted arguments
        [program, "-Tsvg"], input=text.encode(), capture_output=True, check=True
    )
    assert not [line for line in drawn.stderr.split(b"\n") if b"rror" in line]
    root = ET.fromstring(drawn.stdout)  # noqa: S314  # trusted input
    return ["".join(each.itertext()) for each in root.iter("{http://www.w3.org/2000/svg}text")]


@pytest.mark.thorough
def test_a_trace_has_each_state_in_the_informal_trace_format() -> None:
    trace = read_itf(report("itf", "check", "post.py::Read", code=12))
    start, sent, fetched = trace["states"]
    unread = [["Person1", []], ["Person2", []]]
    stamps = {"#bigint": "9007199254740993"}
    assert start == {"bag": {"#set": []}, "stamps": stamps, "read": {"#map": unread}}
    (letter,) = sent["bag"]["#set"]
    assert letter == {"is": "Letter", "writer": letter["writer"], "reader": letter["reader"]}
    assert [letter["reader"], [letter["writer"]]] in fetched["read"]["#map"]
    assert trace["#meta"]["property"] == "unread"
    assert "loop" not in trace


def test_a_diagram_has_an_arrow_for_each_message() -> None:
    rows = read_mermaid(report("mermaid", "check", "post.py::Read", code=12))
    assert rows[:3] == [
        "title post.py::Read: unread is violated",
        "participant p0 as Person1",
        "participant p1 as Person2",
    ]
    assert [row for row in rows if "Letter" in row] == [
        "Note over p0: 1. write(Person1, Person2) sends Letter to Person2",
        "p0-)p1: Letter (sent in step 1)",
    ]
    assert rows[-1] == "Note over p0,p1: violated: Nobody reads."


@pytest.mark.thorough
def test_the_loop_of_a_lasso_is_marked_in_each_format() -> None:
    words = ("check", "post.py::Endless")
    trace = read_itf(report("itf", *words, code=13))
    first, _, last = trace["states"]
    assert first == last
    assert trace["loop"] == 1  # looping to state 0 would repeat it twice in a row
    rows = read_mermaid(report("mermaid", *words, code=13))
    inside = rows[rows.index("loop forever") + 1 : rows.index("end")]
    assert len([row for row in inside if row.startswith("Note")]) == 2
    assert "  1 -> 0 [" in report("dot", *words, code=13)


@pytest.mark.thorough
def test_a_finite_trace_stutters_in_its_last_state() -> None:
    words = ("check", "post.py::Still")
    trace = read_itf(report("itf", *words, code=13))
    assert trace["loop"] == len(trace["states"]) - 1
    assert "Note over p0: the last state stutters forever" in read_mermaid(
        report("mermaid", *words, code=13)
    )
    assert '0 -> 0 [label="forever"' in report("dot", *words, code=13)


@pytest.mark.thorough
def test_a_failing_step_is_shown_although_it_has_no_state() -> None:
    words = ("check", "post.py::Broken")
    trace = read_itf(report("itf", *words, code=75))
    assert trace["#meta"]["failed"]["action"] == "lose"
    assert len(trace["states"]) == 2
    assert any("error: " in row for row in read_mermaid(report("mermaid", *words, code=75)))
    assert "error: " in report("dot", *words, code=75)


def test_spec_text_is_escaped_in_itf() -> None:
    about = read_itf(report("itf", "check", f"{ODD_FILE_NAME}::Bright", code=12))["#meta"]
    assert about["source"] == f"{ODD_FILE_NAME}::Bright"
    assert about["description"] == VISIBLE


def test_spec_text_is_escaped_in_mermaid() -> None:
    rows = read_mermaid(report("mermaid", "check", f"{ODD_FILE_NAME}::Bright", code=12))
    assert rows[0] == f"title {ODD_FILE_NAME}::Bright: one_lamp is violated"
    assert rows[-1] == f"Note over p0,p1: violated: {VISIBLE}"


def test_spec_text_is_escaped_in_dot() -> None:
    drawn = read_dot(report("dot", "check", f"{ODD_FILE_NAME}::Bright", code=12))
    assert drawn[0] == f"{ODD_FILE_NAME}::Bright: one_lamp is violated"
    assert VISIBLE in " ".join(drawn)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "code", "expected"),
    [
        ("check room.py", 0, "light is reached"),
        ("check room.py --max-depth 0", 20, "inconclusive (no trace to show)"),
        ("check none.py", 2, "no verdict (refused)"),
        ("bmc room.py::Bright --max-depth 3", 12, "one_lamp is violated"),
        ("simulate room.py::Bright --runs 20", 12, "one_lamp is violated"),
        ("prove room.py", 0, "no trace to show"),
    ],
)
def test_every_outcome_has_a_report_in_each_format(words: str, code: int, expected: str) -> None:
    read_itf(report("itf", *words.split(), code=code))
    assert expected in read_mermaid(report("mermaid", *words.split(), code=code))[0]
    assert expected in report("dot", *words.split(), code=code)


@pytest.mark.thorough
def test_without_a_trace_only_dot_has_the_state_graph() -> None:
    words = ["check", "post.py::Post", "--property", "deadlock"]
    read_itf(report("itf", *words, code=0))
    assert "holds (no trace to show)" in read_mermaid(report("mermaid", *words, code=0))[0]
    drawn = read_dot(report("dot", *words, code=0))
    assert drawn[0] == "post.py::Post: holds"
    assert "bag = {}" in drawn


@pytest.mark.thorough
def test_several_specs_get_one_trace_each(capsys: pytest.CaptureFixture[str]) -> None:
    words = ["check", "room.py", "--variant", "all"]
    for form in FORMS:
        assert run([*words, "--report", form]) == 0
    shown = capsys.readouterr().out
    first, second, *rest = shown.split("\n")
    assert [read_itf(each)["#meta"]["status"] for each in (first, second)] == [
        "reached",
        "violated",
    ]
    diagrams, graphs = "\n".join(rest).split("digraph", 1)
    fenced = re.findall("```mermaid\n(.*?)```", diagrams, re.DOTALL)
    assert [read_mermaid(each)[0] for each in fenced] == [
        "title room.py::Room: light is reached",
        "title room.py::Bright: one_lamp is violated",
    ]
    assert graphs.count("digraph") == 1
