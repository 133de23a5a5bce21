"""Reports show why a deadlocked spec is stuck, and what a simulation did."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from support.fixtures import Mc, Write

WAITING = """\
from modelcheck.lang import Spec, Symmetric, action, init, require


class Thread(Symmetric, size=2): ...


class Waiting(Spec):
    waiting: set[Thread]
    note: str

    @init
    def start(self) -> None:
        self.waiting = set()
        self.note = "<b>"

    @action
    def wait(self, t: Thread) -> None:
        require(t not in self.waiting)
        self.waiting.add(t)

    @action
    def wake(self) -> None:
        require(self.note == "go")
        self.waiting.clear()
"""
PYTHON_TIER = WAITING.replace("self.waiting.add(t)", "getattr(self, 'waiting').add(t)")
NUMBERED = """\
from modelcheck.lang import Spec, action, init, require


class Numbered(Spec):
    held: set[int]

    @init
    def start(self) -> None:
        self.held = set()

    @action
    def step(self, t: int) -> None:
        require(0 <= t < 2)
        if t == 0:
            require(not self.held)
        else:
            require(0 not in self.held)
        TAKE
"""
WALKER = """\
from modelcheck.lang import Spec, action, init, oneof


class Walker(Spec):
    at: int

    @init
    def start(self) -> None:
        self.at = 0

    @action
    def move(self) -> None:
        self.at = (self.at + oneof([1, 2])) % 7
"""
Command = Callable[..., str]


@pytest.fixture
def output_of(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Command:
    monkeypatch.chdir(tmp_path)

    def output(source: str, command: str, *options: str) -> str:
        write("spec.py", source)
        engine = ["--engine", "python"] if command == "check" else []
        return mc(command, "spec.py", *engine, *options).text

    return output


@pytest.mark.parametrize("source", [WAITING, PYTHON_TIER], ids=["compiled", "python"])
def test_a_deadlock_shows_the_last_state_and_each_false_guard(
    output_of: Command, source: str
) -> None:
    lines = [" ".join(each.split()) for each in output_of(source, "check").splitlines()]
    assert any("is not compiled" in each for each in lines) == (source is PYTHON_TIER)
    assert lines[2:4] == ["state waiting: {Thread1, Thread2}", 'note: "<b>"']
    assert [each for each in lines[4:13] if "is false" not in each] == [
        "blocked wait(Thread1) spec.py:18",
        "require(t not in self.waiting)",
        "wait(Thread2) spec.py:18",
        "require(t not in self.waiting)",
        "wake() spec.py:23",
        'require(self.note == "go")',
    ]


@pytest.mark.parametrize("source", [WAITING, PYTHON_TIER], ids=["compiled", "python"])
def test_each_thread_of_an_enum_has_its_own_false_guard(output_of: Command, source: str) -> None:
    source = "import enum\n" + source.replace(
        "(Symmetric, size=2): ...", "(enum.Enum): A = 1; B = 2"
    )
    assert re.findall(r"(\S+)  spec.py:19", output_of(source, "check")) == ["wait(A)", "wait(B)"]


@pytest.mark.parametrize("take", ["self.held.add(t)", "getattr(self, 'held').add(t)"])
def test_each_thread_that_a_guard_declares_has_its_own_false_guard(
    output_of: Command, take: str
) -> None:
    text = output_of(NUMBERED.replace("TAKE", take), "check")
    assert re.findall(r"(\S+)  spec.py:(\d+)", text) == [("step(0)", "15"), ("step(1)", "17")]


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("source", [WAITING, PYTHON_TIER], ids=["compiled", "python"])
def test_a_guard_that_other_choices_pass_is_not_blamed(output_of: Command, source: str) -> None:
    body = "k = oneof((1, 2)) + oneof((0, 5))\n        require(k == 7)\n        require(k < 3)"
    source = source.replace('require(self.note == "go")', body).replace("init,", "init, oneof,")
    assert "k < 3 is false: 7 < 3" in output_of(source, "check")


@pytest.mark.thorough
def test_the_json_and_html_reports_have_the_false_guards(output_of: Command) -> None:
    (deadlock,) = json.loads(output_of(WAITING, "check", "--json"))["properties"]
    assert [(each["action"], each["process"], each["place"]) for each in deadlock["blocked"]] == [
        ("wait", "Thread1", "spec.py:18"),
        ("wait", "Thread2", "spec.py:18"),
        ("wake", None, "spec.py:23"),
    ]
    page = output_of(WAITING, "check", "--report", "html")
    assert "t not in self.waiting is false: Thread2 not in {Thread1, Thread2}" in page
    assert '"<b>"' not in page


@pytest.mark.thorough
def test_many_processes_at_one_guard_are_listed_only_on_request(output_of: Command) -> None:
    source = WAITING.replace("set()", "set(Thread)").replace("size=2", "size=13")
    brief = output_of(source, "check")
    assert (brief.count("spec.py:18"), brief.count("spec.py:23")) == (1, 1)
    assert "and 12 more at the same guards" in brief
    assert output_of(source, "check", "--full").count("spec.py:18") == 13


@pytest.mark.parametrize(
    ("options", "count"),
    [("", 0), ("--full", 1), ("--runs 1", 1), ("--traces 2", 2), ("--traces 9", 3)],
)
def test_simulate_prints_as_many_traces_as_requested(
    output_of: Command, options: str, count: int
) -> None:
    text = output_of(WALKER, "simulate", "--runs", "3", "--length", "4", *options.split())
    assert text.count("4 steps (random trace)") == count
    assert text.count("  move") == 4 * count


def test_the_printed_traces_are_the_walks_that_the_statistics_count(output_of: Command) -> None:
    options = ["--runs", "2", "--length", "2", "--json"]
    report = json.loads(output_of(WALKER, "simulate", *options, "--traces", "2"))
    walks = [[step["state"]["at"] for step in each] for each in report["traces"]]
    assert all(a == 0 and {b - a, c - b} <= {1, 2} for a, b, c in walks)
    assert report["distinct"] == len({*walks[0], *walks[1]})
    assert report["distinct"] == json.loads(output_of(WALKER, "simulate", *options))["distinct"]
