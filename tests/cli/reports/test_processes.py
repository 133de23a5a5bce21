"""Reports on a spec with processes show its labels, lines and locals, and nothing generated."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from support.fixtures import Mc, Write

from modelcheck.explorer.page_view import PageRenderer
from modelcheck.explorer.stepper import load_stepper
from modelcheck.report.html.trace_view import plain_trace_view

if TYPE_CHECKING:
    from playwright.sync_api import Page

SPECS = """\
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *


class Thread(Symmetric, size=2): ...


class Race(Spec):
    counter: int = 0

    @process(Thread)
    def increment(self, t: Thread) -> Steps:
        yield "read"
        seen = self.counter
        unused = seen + 1
        yield "write"
        self.counter = seen + 1
        if self.counter > 5:
            yield "overflow"

    @invariant
    def no_lost_update(self) -> bool:
        is_over = all(self.increment[t].at("done", "stopped") for t in Thread)
        return not is_over or self.counter == 2

    @invariant
    def fresh(self, t: Thread) -> bool:
        if self.increment[t].at("write", "overflow"):
            return self.increment[t].local("seen", int) == self.counter
        return True

    @invariant
    def is_positive(self, t: Thread) -> bool:
        return self.increment[t].local("seen", int) >= 0

    @invariant
    def overflows_late(self, t: Thread) -> bool:
        return not self.increment[t].at("overflow") or self.counter > 5

    @invariant
    def somewhere(self, t: Thread) -> bool:
        return self.increment[t].at("start", "read", "write", "done", "overflow")


class Forks(Spec):
    held: set[int] = set()

    def take(self, fork: int) -> Steps:
        yield "take"
        require(fork not in self.held)
        self.held.add(fork)

    @process(range(2), fair="weak", unfair=("think",))
    def diner(self, i: int) -> Steps:
        while True:
            yield "think"
            fork = i
            yield from self.take(fork)
            yield from self.take(1 - fork)
            yield "eat"
            self.held.discard(fork)
            self.held.discard(1 - fork)

    @action(fault=True)
    def choke(self, i: int) -> None:
        require(i in range(2))
        require(self.diner[i].at("eat", "think") and len(self.held) > 2)
        self.diner[i].stop()


class Spin(Spec):
    lock: bool = False

    @process(("a", "b"), fair="weak")
    def worker(self, w: str) -> Steps:
        while True:
            yield "acquire"
            require(not self.lock)
            self.lock = True
            for k in range(2):
                yield "work"
            yield "release"
            self.lock = False

    @temporal
    def works(self) -> Formula:
        return eventually(lambda: self.worker["a"].at("work"))


class Raises(Spec):
    table: dict[int, int] = {0: 1}

    def look(self, key: int) -> Steps[int]:
        yield "look"
        return self.table[key]

    @process
    def reader(self) -> Steps:
        key = yield from self.look(0)
        other = yield from self.look(key)
        self.table[key] = other


class Bound(Spec):
    @process(range(2))
    def retry(self, i: int) -> Steps:
        attempts: Annotated[int, Interval(ge=0, le=2)] = 0
        while True:
            yield "attempt"
            attempts += 1


class Crossed(Spec):
    sent: set[Thread] = set()

    @process(Thread)
    def sender(self, t: Thread) -> Steps:
        yield "send"
        self.sent.add(t)

    @process(Thread)
    def receiver(self, t: Thread) -> Steps:
        for item in tuple([len(self.sent), 7]):
            yield "receive"
            require(t in self.sent and item < 7)
"""
GENERATED = re.compile(
    r"__at__|\d__|_checked_|all_processes|isinstance|fork_\d"
    r"|(increment|diner|worker|reader|retry|sender|receiver)_"
)

TIERS = ["s.py", pytest.param("tier/s.py", marks=pytest.mark.thorough)]

Command = Callable[..., str]


def line_of(text: str) -> int:
    return SPECS[: SPECS.index(text)].count("\n") + 1


def place_of(text: str) -> str:
    return f"s.py:{line_of(text)}"


@pytest.fixture
def output_of(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Command:
    """Run a command, and return its output with single spaces; a text has no generated name."""
    monkeypatch.chdir(tmp_path)
    write("s.py", SPECS)
    write("tier/s.py", SPECS.replace("self.held.add", "getattr(self, 'held').add"))

    def output(command: str) -> str:
        words = command.split()
        engine = ["--engine=python", "--cross-check=off"] if words[0] == "check" else []
        done = mc(*words, *engine)
        if "--json" in words:
            return done.out
        assert not GENERATED.search(done.text), done.text
        return done.flat

    return output


@pytest.mark.thorough
def test_a_trace_row_has_the_process_its_label_its_line_and_its_locals(output_of: Command) -> None:
    text = output_of("check s.py::Race --property fresh")
    read, write = place_of('yield "read"'), place_of('yield "write"')
    assert f"1 increment[Thread1] read {read} at write(seen=0)" in text
    assert f"write {write} counter: 0 -> 1 at done" in text
    assert 'self.increment[t].at("write", "overflow") write(seen=0)' in text


@pytest.mark.thorough
@pytest.mark.parametrize("path", TIERS)
def test_a_deadlock_has_only_the_current_label_of_each_instance(
    output_of: Command, path: str
) -> None:
    text = output_of(f"check {path}::Forks").replace("tier/", "")
    waits, guard = place_of('yield "take"'), place_of("require(fork not")
    for own, other in ((0, 1), (1, 0)):
        assert (
            f"diner[{own}] at take(fork={other}) {waits} "
            f"require(fork not in self.held) {guard} "
            f"fork not in self.held is false: {other} not in {{0, 1}}"
        ) in text
    assert len(re.findall(r"diner\[\d\] at", text)) == 2
    assert 'self.diner[i].at("eat", "think") is false: take(fork=1)' in text


@pytest.mark.thorough
def test_a_deadlock_does_not_quote_the_generated_final(output_of: Command) -> None:
    text = output_of("check s.py::Crossed")
    assert "and not every process has ended" in text
    assert "receiver[Thread1] at receive(item=7)" in text


@pytest.mark.thorough
def test_a_lasso_explains_the_fairness_of_the_labels_that_it_visits(output_of: Command) -> None:
    text = output_of("check s.py::Spin --needs-fairness")
    assert "at work" in text
    assert "k=" not in text
    assert 'fair worker["a"] at acquire: disabled in the state after step 1' in text
    assert 'worker["a"] at work' not in text
    assert "it would hold if worker at acquire were strongly fair" in text


def test_notes_and_warnings_name_the_written_lines(output_of: Command) -> None:
    text = output_of("check s.py::Race --property overflows_late --property somewhere")
    overflow = line_of('yield "overflow"')
    assert f"never taken increment at overflow (line {overflow})" in text
    assert text.count("untested ") == text.count("(1 untested)") == 1
    assert '`self.increment[t].at("overflow")` is never true' in text
    assert re.findall(r"assigned to `(\w+)` is never read", text) == ["unused"]


@pytest.mark.thorough
def test_an_evaluation_error_has_the_written_line(output_of: Command) -> None:
    assert f"no key 1 (line {line_of('return self.table')})" in output_of("check s.py::Raises")
    dead = line_of('local("seen", int) >= 0')
    assert f"(line {dead})" in output_of("check s.py::Race --property is_positive")


@pytest.mark.thorough
def test_the_constraint_that_is_suggested_for_a_local_works(output_of: Command) -> None:
    text = output_of("check s.py::Bound")
    assert "MC296" not in text
    (condition,) = re.findall(r"return (.*) model", text)
    method = f"    @constraint(within=True)\n    def limit(self) -> bool: return {condition}\n"
    Path("s.py").write_text(SPECS.replace("class Bound(Spec):\n", f"class Bound(Spec):\n{method}"))
    assert "within limit:" in output_of("check s.py::Bound")


@pytest.mark.thorough
@pytest.mark.parametrize("path", TIERS)
def test_a_saved_trace_has_the_instances_and_replays(output_of: Command, path: str) -> None:
    report = json.loads(text := output_of(f"check {path}::Forks --json"))
    (deadlock,) = (entry for entry in report["properties"] if entry["trace"])
    place = place_of('yield "take"').replace("s.py", path)
    waiting = {"process": "diner", "id": 0, "label": "take", "place": place}
    assert waiting | {"locals": {"fork": 1}} in deadlock["trace"][-1]["instances"]
    assert waiting | {"locals": {"fork": 1}} == deadlock["blocked"][0]["instance"]
    assert waiting in [step.get("resumes") for step in deadlock["trace"]]
    Path("saved.json").write_text(text)
    assert "diner[0] think" in output_of(f"replay {path}::Forks saved.json")


@pytest.mark.thorough
def test_a_replay_says_where_a_process_is_instead(output_of: Command) -> None:
    report = json.loads(output_of("check s.py::Forks --json"))
    (trace,) = (entry["trace"] for entry in report["properties"] if entry["trace"])
    del trace[1]
    Path("saved.json").write_text(json.dumps(report))
    assert "because diner[0] is at think" in output_of("replay s.py::Forks saved.json")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "lanes"),
    [
        ("Race", ["Thread1", "Thread2"]),
        ("Forks", ["diner[0]", "diner[1]"]),
        ("Raises", ["reader"]),
        ("Crossed", [f"{x}[Thread{n}]" for x in ("sender", "receiver") for n in (1, 2)]),
    ],
)
def test_each_instance_has_a_lane(output_of: Command, spec: str, lanes: list[str]) -> None:
    text = (
        output_of(f"check s.py::{spec} --report mermaid").replace("#91;", "[").replace("#93;", "]")
    )
    assert re.findall(r"participant p\d as (\S+)", text) == lanes


@pytest.mark.thorough
@pytest.mark.usefixtures("output_of")
def test_the_explorer_offers_labels_and_explains_only_the_current_ones() -> None:
    stepper = load_stepper("s.py::Forks")
    keys = ["init", "diner_think(0)", "diner_take(0)", "diner_think(1)", "diner_take(0)"]
    position = stepper.follow(keys).position
    page = " ".join(PageRenderer(stepper).render(position).values())
    assert not GENERATED.search(re.sub(r'data-key="[^"]*"', "", page))
    assert [x.call for x in position.disabled if x.instance] == ["diner[1] at take(fork=1)"]


@pytest.mark.thorough
@pytest.mark.usefixtures("output_of")
def test_the_executed_lines_of_a_step_are_those_that_the_generator_runs() -> None:
    stepper = load_stepper("s.py::Race")
    position = stepper.follow(["init", "increment_read(Thread1)", "increment_write(Thread1)"])
    view = plain_trace_view(stepper.module, stepper.spec.loaded.sources, position.position.trace)
    write = line_of('yield "write"')
    ((snippet, lines),) = view.steps[2].executed
    assert lines == (write, write + 1, write + 2)
    assert view.steps[2].waiting == ((snippet, line_of('yield "read"'), "Thread2"),)


@pytest.mark.thorough
def test_a_page_of_documentation_quotes_the_process(output_of: Command) -> None:
    Path("one.py").write_text(SPECS[: SPECS.index("class Forks")])
    assert "## Processes" in (text := output_of("doc one.py"))
    assert 'yield "read" seen = self.counter' in text


@pytest.mark.thorough
def test_the_html_report_marks_where_each_process_waits(
    output_of: Command, browser_tab: Page
) -> None:
    output_of("check s.py::Forks --report html -o page.html")
    browser_tab.goto(Path("page.html").resolve().as_uri())
    marked = browser_tab.locator(".source span:has(mark)").all_inner_texts()
    assert {" ".join(line.split()[1:]) for line in marked} == {
        'yield "take" ◀ diner[0], diner[1]',
        "yield from self.take(1 - fork) ◀ diner[0], diner[1]",
    }
    assert not GENERATED.search(browser_tab.inner_text("body"))
