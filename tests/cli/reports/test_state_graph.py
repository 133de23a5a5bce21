"""`mc check --graph` and `--show`.  The expected graphs are worked out by hand."""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import TYPE_CHECKING, Final, TypeAlias
from xml.etree import ElementTree as ET

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.check import graph_builder, graph_scan, state_graph
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.runner.spec_loading import prepare_single_spec

if TYPE_CHECKING:
    from modelcheck.results.analyses import StateGraph

LIBRARY: Final = Path(__file__).parents[3] / "specs"

SPECS: Final = r"""
from enum import Enum
from modelcheck.lang import *

class Node(Symmetric, size=3): ...

class Mode(Enum):
    IDLE = 0
    BUSY = 1
    DONE = 2

class Tally(Component):
    count: int

    def __init__(self) -> None:
        self.count = 0

    def add(self) -> None:
        self.count += 1

class Work(Spec):
    mode: dict[Node, Mode]
    last: Node | None = None
    tally: Tally

    @init
    def start(self) -> None:
        self.mode = {n: Mode.IDLE for n in Node}
        self.tally = Tally()

    @action
    def begin(self, n: Node) -> None:
        require(self.mode[n] == Mode.IDLE)
        self.mode[n] = Mode.BUSY

    @action
    def finish(self, n: Node) -> None:
        require(self.mode[n] == Mode.BUSY)
        self.mode[n] = Mode.DONE
        self.last = n
        self.tally.add()

    @invariant
    def one_busy(self) -> bool:
        return sum(1 for n in Node if self.mode[n] == Mode.BUSY) <= 2

    @step_invariant
    def first_is_last(self) -> bool:
        return old(self).last is None or old(self).last == self.last

    @cover
    def all_done(self) -> bool:
        return self.tally.count == 3

class Count(Spec):
    n: int = 0
    is_odd: bool = False

    @action
    def up(self) -> None:
        self.n += 1
        self.is_odd = not self.is_odd

class Bounded(Count):
    @action
    def divide(self) -> None:
        require(self.n == 1)
        self.n //= self.n - 1

    @constraint
    def small(self) -> bool:
        return self.n < 2

class Blink(Spec):
    on: bool = False

    @action(fair="weak")
    def switch(self) -> None:
        self.on = not self.on

    @temporal
    def settles(self) -> Formula:
        return eventually(always(lambda: self.on))

class Truthy(Spec):
    x: bool | int | None = None

    @action
    def choose(self) -> None:
        require(self.x is None)
        self.x = oneof((True, 1))

    @action
    def reset(self) -> None:
        require(self.x is True)
        self.x = None

class Named(Spec):
    up: dict[str, bool]

    @init
    def start(self) -> None:
        self.up = {"ann": False, 'b], "c': False}

    @action
    def boot(self, name: str) -> None:
        require(name in self.up)
        self.up[name] = True

class Grid(Spec):
    x: int = 0
    y: int = 0

    @action
    def move(self) -> None:
        self.x, self.y = oneof(((self.x + 1, self.y), (self.x, self.y + 1)))

class Plain(Spec):
    @init
    def start(self):
        self.table = {"key": float(0)}

    @action
    def write(self):
        self.table["key"] = '<b>"&amp;\\N\x1b'
"""

ROUNDS: Final = """
from modelcheck.lang import *

class Round(Monotonic, period=2): ...

class Clock(Spec):
    now: Round = Round(0)

    @action
    def tick(self) -> None:
        self.now += 1
"""

Drawn: TypeAlias = tuple[dict[str, list[str]], dict[tuple[str, str], list[str]]]
"""The further lines of each node and the lines of each edge, by the first lines of the nodes."""


@pytest.fixture(autouse=True)
def _in_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("s.py").write_text(SPECS)


def draw(words: str, code: int) -> Drawn:
    assert run(["check", *shlex.split(words), "--engine", "python", "--graph", "g.dot"]) == code
    text = Path("g.dot").read_text()

    def lines(label: str) -> list[str]:
        return [each.strip() for each in label.split("\\l")[:-1]]

    nodes = {n: lines(label) for n, label in re.findall(r'(?m)^  (\d+) \[label="(.*?\\l)"', text)}
    edges = re.findall(r'(?m)^  (\d+) -> (\d+) \[label="(.*?\\l)"', text)
    return (
        {first: rest for first, *rest in nodes.values()},
        {(nodes[a][0], nodes[b][0]): lines(label) for a, b, label in edges},
    )


def test_a_projection_onto_one_process_is_its_state_machine_with_the_marks() -> None:
    idle, busy, done = (f"mode[Node2] = {each}" for each in ("IDLE", "BUSY", "DONE"))
    nodes, edges = draw("s.py::Work --show mode[Node2]", 12)
    assert nodes == {idle: [], busy: ["violates one_busy"], done: ["deadlock", "reaches all_done"]}
    violation = ["finish", "violates first_is_last"]
    assert edges == {
        (idle, busy): ["begin"],
        **dict.fromkeys([(idle, idle), (busy, busy), (busy, done), (done, done)], violation),
    }


def test_a_component_stands_for_its_fields() -> None:
    nodes, _ = draw("s.py::Work --show tally", 12)
    assert [*nodes] == [f"tally.count = {each}" for each in range(4)]


def test_true_and_one_are_different_nodes() -> None:
    nodes, edges = draw("s.py::Truthy", 11)
    assert nodes == {"x = None": [], "x = True": [], "x = 1": ["deadlock"]}
    assert {*edges} == {("x = None", "x = True"), ("x = None", "x = 1"), ("x = True", "x = None")}


@pytest.mark.thorough
@pytest.mark.parametrize("key", ["ann", '"ann"', "'ann'", r'"b], \"c"'])
def test_a_string_key_may_be_quoted_as_reports_print_it(key: str) -> None:
    _, edges = draw(f"s.py::Named --show {shlex.quote(f'up[{key}]')}", 0)
    assert [*edges.values()] == [["boot"]]


@pytest.mark.thorough
def test_the_whole_graph_has_the_published_number_of_states(
    capsys: pytest.CaptureFixture[str],
) -> None:
    spec = str(LIBRARY / "two_phase_commit.py")
    assert run(["check", spec, "--engine", "python", "--graph", "g.dot"]) == 0
    assert "graph in g.dot: 288 nodes" in capsys.readouterr().err  # as TLC counts for TwoPhase


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "show"),
    [
        ("s.py::Work", "mode[Node2],last"),
        ("s.py::Work", "mode"),
        ("s.py::Bounded", "is_odd"),
        pytest.param(f"{LIBRARY}/two_phase_commit.py::LateAbort", "rm", id="LateAbort"),
        pytest.param(
            f"{LIBRARY}/isis.py::WithoutTieBreak", "phase[Message2]", id="WithoutTieBreak"
        ),
    ],
)
def test_the_native_projection_with_symmetry_equals_that_of_cpython(
    spec: str, show: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(state_graph, "_PYTHON_STATES", 0)
    prepared = prepare_single_spec(spec, ())

    def graph(engine: Engine) -> StateGraph:
        return state_graph.build_state_graph(prepared, show, Options(), EngineOptions(engine))

    assert graph(Engine.NATIVE) == graph(Engine.PYTHON)


def test_errors_and_the_edge_of_a_constraint_are_shown() -> None:
    nodes, edges = draw("s.py::Bounded --show n", 75)
    assert nodes == {"n = 0": [], "n = 1": ["evaluation error in divide"], "n = 2": []}
    assert [*edges] == [("n = 0", "n = 1"), ("n = 1", "n = 2")]
    text = Path("g.dot").read_text()
    assert re.search(r'"n = 2\\l", style="[a-z,]*dashed', text)
    assert "incomplete: states outside the constraint" in text


def test_report_dot_draws_a_spec_that_holds_within_its_constraint() -> None:
    options = ["--within", "small", "--engine", "python", "--report", "dot", "-o", "g.dot"]
    Path("s.py").write_text(SPECS.replace("self.n == 1", "self.n == 5"))
    assert run(["check", "s.py::Bounded", *options]) == 0
    assert "3 nodes, 2 edges" in Path("g.dot").read_text()


@pytest.mark.thorough
def test_a_limit_gives_a_graph_that_says_it_is_incomplete() -> None:
    nodes, _ = draw("s.py::Count --max-depth 2", 20)
    assert [*nodes] == ["n = 0", "n = 1", "n = 2"]
    assert "3 nodes, 2 edges; incomplete: depth limit reached" in Path("g.dot").read_text()


def test_the_cycle_of_a_liveness_violation_is_marked() -> None:
    _, edges = draw("s.py::Blink", 13)
    assert [*edges.values()] == [["switch", "violates settles"]] * 2


def test_monotonic_values_are_drawn_modulo_shifts() -> None:
    Path("rounds.py").write_text(ROUNDS)
    assert [*draw("rounds.py", 0)[1]] == [("now = 0", "now = 1"), ("now = 1", "now = 0")]


@pytest.mark.thorough
@pytest.mark.needs("dot")
def test_values_stay_text_in_an_svg_of_the_python_tier() -> None:
    assert run(["check", "s.py::Plain", "--graph", "g.svg", "--show", "table[key]"]) == 0
    drawn = "".join(ET.parse("g.svg").getroot().itertext())  # noqa: S314  # our own output
    assert r"<b>\"&amp;\\N\x1b" in drawn


@pytest.mark.thorough
def test_a_large_graph_is_refused_before_the_check_with_a_field_to_show(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "s.py::Count", "--graph", "g.dot"]) == 2  # the check would never end
    error = capsys.readouterr().err
    assert "more than 2,000 nodes" in error
    assert "--show is_odd" in error
    assert not Path("g.dot").exists()


@pytest.mark.thorough
def test_a_projection_that_grows_slowly_but_forever_is_refused(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(state_graph, "_PYTHON_STATES", 0)
    monkeypatch.setattr(graph_scan, "_FIRST_ROUND_STATES", 10)
    monkeypatch.setattr(graph_scan, "MAX_NODES", 20)  # the first round finds fewer
    options = ["--graph", "g.dot", "--show", "x", "--max-states", "5000"]  # x stays below 100
    assert run(["check", "s.py::Grid", *options]) == 2
    assert "`--show`" in capsys.readouterr().err


@pytest.mark.thorough
def test_a_graph_of_exactly_the_limit_is_drawn(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(graph_builder, "MAX_NODES", 3)
    assert len(draw("s.py::Count --max-depth 2", 20)[0]) == 3
    assert run(["check", "s.py::Count", "--max-depth", "3", "--graph", "g.dot"]) == 2


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("s.py::Work --graph g.dot --show mod", "did you mean `mode`"),
        ("s.py::Work --graph g.dot --show mode[Node4]", "there is no key `Node4`"),
        ("s.py::Work --graph g.dot --show mode[Node1].x", "a value that has no entries"),
        ("s.py::Work --graph g.dot --show mode[", "'[' was never closed, at column 5"),
        ("s.py::Work --graph g.dot --show ,", "not a field with keys"),
        ("s.py::Work --graph g.dot --show len(mode)", "write `self.mode`"),
        ("s.py::Plain --graph g.dot --show table[other]", "no reachable state has this entry"),
        ("s.py::Work --show mod", "did you mean `mode`"),
        ("s.py::Work --graph s.py", "MC373"),
        ("s.py::Work --graph g.dot -o g.dot", "MC373"),
        ("s.py::Work --graph none/g.dot", "MC306"),
        ("s.py::Work --graph g.png", "only DOT and SVG"),
        ("s.py::Work --graph g.svg", "install Graphviz"),
        ("s.py::Work --graph g.dot --variant all", "MC312"),
        ("s.py::Work --graph g.dot --store states", "MC312"),
        (". --graph g.dot", "MC312"),
    ],
)
def test_bad_input_is_refused_and_writes_nothing(
    words: str, expected: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", "")
    assert run(["check", *words.split()]) == 2
    assert expected in capsys.readouterr().err
    assert [each.name for each in Path().iterdir() if each.is_file()] == ["s.py"]
    assert Path("s.py").read_text() == SPECS
