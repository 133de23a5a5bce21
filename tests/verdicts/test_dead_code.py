"""A green report names the code that never ran, and no code that did."""

from __future__ import annotations

import ast
import json
import re
import shutil
from pathlib import Path
from textwrap import indent

import coverage
import pytest
from support.documents.json_schema import schema_errors

from modelcheck.cli.main import run
from modelcheck.ir.traversal import transitive_callees
from modelcheck.loader.syntax import canonical_iteration, line_probes
from modelcheck.runner.cross_check import comparison as cross_check
from modelcheck.runner.dead_code import call_graph
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import prepare_single_spec

SPECS = Path(__file__).parents[2] / "specs"
SPEC = """
from modelcheck.lang import *
from collections.abc import Callable

FIXED = False

class Bell(Component):
    heard: Callable[[], None]
    has_rung: bool

    def __init__(self, heard: Callable[[], None]) -> None:
        self.heard = heard
        self.has_rung = False

    @action
    def ring(self):
        self.heard()

class S(Spec):
    STRICT = True
    n: int = 0
    mark: int = 0

    @action
    def tick(self):
        self.n = (self.n + 1) % 40
"""
UNCOMPILED = """
@invariant
def uncompiled(self):
    return eval("True")
"""
HANDLER = """
def forget(self):  # dead
    self.mark = 2  # dead

def on_stale(self):  # dead
    self.forget()  # dead

@action
def receive(self):
    if self.n > 50:
        self.on_stale()  # dead
    elif self.n == 37:
        self.mark = 1
    elif self.n < 0:
        self.mark = 3  # <b> # dead
"""
SWITCHES = """
def repair(self):
    self.mark = 2

@action
def receive(self):
    if FIXED and self.n > 3:
        self.repair()
    if not FIXED and self.n > 50:
        self.mark = 3  # dead
    if self.n > 60:
        assert False
    if self.STRICT:
        return
    self.mark = 1
"""
RARE_PATHS = """
def find(self) -> int:
    for k in range(40):
        if k * 100 + abs(self.n - 37) in range(101, 200):
            return 0
    return 1

@action
def cancelled(self):
    if self.n > 1:
        require(self.n == 29)
        self.mark = 1
    require(self.n == 0)

def options(self) -> set[int]:
    return {k for k in range(2) if k < self.mark}

@action
def search(self):
    require(self.find() < 2)

def shared(self, k: int) -> bool:
    if k == 123:
        return True
    return k >= 0

@action
def ask(self):
    require(self.shared(self.n))

@invariant
def claim(self):
    return self.shared(self.n + 100)

@action
def empty(self):
    require(self.n == 19)
    self.n = oneof(self.options())
"""
PROCESS = """
def pause(self) -> Steps:
    yield "wait"
    if self.n == 17:
        return
    if self.n > 50:
        self.mark = 2  # dead

@process
def worker(self) -> Steps:
    while True:
        yield from self.pause()
        if self.n == 31:
            break
    self.mark = 1
"""
CALLBACK = """
bell: Bell

@init
def start(self):
    self.bell = Bell(heard=self.on_ring)

def on_ring(self) -> None:
    if self.n > 50:
        self.mark = 1  # dead
"""
DICT_ORDER = """
table: dict[int, int] = {}

@action
def put(self, is_high: bool):
    self.table[int(is_high)] = 1
    if self.n == 33:
        self.mark = list(self.table)[0]
    if self.n > 50:
        self.mark = 2  # dead
"""
CHOOSING_GUARD = """
laps: int = 0

def accepts(self) -> bool:
    if oneof([0, 100_000]) + 100 * self.laps + self.n == 155_507:
        return False
    return True

@action
def lap(self):
    require(self.accepts())
    require(self.n == 39 and self.laps < 777)
    self.n, self.laps = 0, self.laps + 1
    if self.laps > 1000:
        self.mark = 2  # dead
"""
CASES = {
    "handler": HANDLER,
    "switches": SWITCHES,
    "rare paths": RARE_PATHS,
    "process": PROCESS,
    "callback": CALLBACK,
    "dict order": DICT_ORDER,
}


@pytest.fixture(autouse=True)
def _without_cross_check(tmp_path, monkeypatch):
    """The cross-check runs most lines of a small model, and so would hide a missing witness."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(cross_check, "cross_check", lambda _, result, *__: result)


@pytest.fixture
def write_spec(write):
    def fill_in(members):
        text = SPEC + indent(members, "    ")
        write("s.py", text)
        return [n for n, line in enumerate(text.splitlines(), 1) if line.endswith("# dead")]

    return fill_in


def report(kind, *arguments):
    run(["check", *arguments, "--report", kind, "-o", "out"])
    return Path("out").read_text(encoding="utf-8")


def dead_lines(*arguments):
    found = json.loads(report("json", *arguments))
    assert schema_errors(found) == []
    assert "engine" in found, found
    return {n for x in found.get("never_ran", ()) for n in range(x["line"], x["end_line"] + 1)}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("engine", ["native", "python", "tier"])
@pytest.mark.parametrize("case", CASES)
def test_exactly_the_dead_lines_are_reported(case, engine, write_spec):
    marked = write_spec(CASES[case] + (UNCOMPILED if engine == "tier" else ""))
    assert dead_lines("s.py", "--engine", engine.replace("tier", "auto")) == {*marked}


@pytest.mark.thorough
def test_a_line_that_only_a_skipped_choice_runs_is_not_reported(write_spec):
    marked = write_spec(CHOOSING_GUARD)
    assert dead_lines("s.py", "--engine", "native") == {*marked}


def test_a_dead_handler_is_named_once(write_spec):
    marked = write_spec(HANDLER)
    rows = f"never ran  on_stale (s.py:{marked[2]})\n           part of receive (s.py:{marked[-1]})"
    assert f"{rows}\nstates" in report("text", "s.py")


def test_a_handler_that_getattr_would_find_is_reported(write_spec):
    marked = write_spec(
        "def on_0(self):\n    pass\ndef on_1(self):  # dead\n    pass  # dead\n"
        "@action\ndef receive(self):\n    getattr(self, f'on_{self.mark}')()\n"
    )
    assert dead_lines("s.py") == {*marked}


@pytest.mark.thorough
def test_the_page_marks_the_dead_lines_as_text(write_spec):
    marked, page = write_spec(HANDLER), report("html", "s.py")
    assert page.count("<mark>!") == len(marked)
    assert "# &lt;b&gt; # dead</mark>" in page


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("options", ["--max-states 9", "--max-depth 3", "--store store"])
def test_nothing_is_dead_without_all_witnesses(options, write_spec):
    write_spec(HANDLER)
    assert not dead_lines("s.py", *options.split())


def test_a_failure_of_the_note_keeps_the_verdict(monkeypatch, write_spec):
    write_spec(HANDLER)
    monkeypatch.setattr(call_graph, "parse", None)
    assert run(["check", "s.py"]) == 0


SIBLINGS = """
from functools import cache
from modelcheck import *

{decorator}
def cost(level: int) -> int:
    if level > 5:
        return 2
    return 1

ON_IMPORT = cost(9)

class Tank(Spec):
    level: int = 0
    alarms: int = 0

    def top(self) -> int:
        return 3

    @action
    def fill(self) -> None:
        require(self.level < self.top())
        self.level += cost(self.level)
        if self.level > 2:
            self.alarms = 1

    @action
    def drain(self) -> None:
        self.level = 0

class Bounded(Tank):
    def top(self) -> int:
        return 2

class Larger(Tank):
    def top(self) -> int:
        return 4
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("decorator", ["", "@cache"])
@pytest.mark.parametrize("engine", ["python", "auto"])
def test_each_class_of_a_file_has_its_own_dead_code(mc, write, engine, decorator):
    text = SIBLINGS.format(decorator=decorator)
    done = mc(f"check --engine {engine}", write("s.py", text))
    line = text.splitlines().index("            self.alarms = 1") + 1
    before, _, after = done.out.partition("never ran")
    assert ("Bounded" in before, "Larger" in before, "never ran" in after) == (True, False, False)
    row = re.split(r"\n(?! )", after)[0]  # A long path is wrapped.
    assert re.findall(r"s\.py:(\d+)\)", "".join(row.split())) == [str(line)]


LIBRARY = {
    "byzantine_generals_oral": "N=2 F=0",
    "byzantine_generals_signed": "N=2 F=0",
    "causal_broadcast": "Process=1 K=1,",
    "chandy_lamport": "Process=1",
    "chang_roberts": "N=1",
    "fifo_broadcast": "Process=1 K=1,",
    "isis": "Message=1 Receiver=1",
    "leader_total_order": "Process=1 K=1,",
    "paxos": "Acceptor=1 Value=1 Number=1",
    "raft": "Server=1",
}
OMITTED = {"byzantine_generals_oral": 7, "leader_total_order": 2, "raft": 1}
"""Statements that are switched off, or not after the last guard of an action never taken."""


def measure_without_probes(path, parameters, monkeypatch):
    """Return the spec, its statements, and those that coverage.py misses in a Python search."""
    for source in SPECS.glob("*.py"):
        shutil.copy(source, ".")
    copy = Path(path.name).resolve()
    copy.write_text(path.read_text(encoding="utf-8") + "pass\n", encoding="utf-8")

    def probe_others(tree):  # Their code is cached for other tests.
        return tree if isinstance(tree.body[-1], ast.Pass) else line_probes.add_line_probes(tree)

    monkeypatch.setattr(canonical_iteration, "add_line_probes", probe_others)
    spec = prepare_single_spec(copy.name, tuple(tuple(x.split("=")) for x in parameters))
    assert line_probes.HITS_NAME not in spec.loaded.file.namespace
    measurement = coverage.Coverage(data_file=None, config_file=False, include=[str(copy)])
    with measurement.collect():
        explore(spec.program)
    _, statements, _, missing, _ = measurement.analysis2(str(copy))
    return spec, {*statements}, {*missing}


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["python", pytest.param("native", marks=pytest.mark.thorough)])
@pytest.mark.parametrize("name", LIBRARY)
def test_the_dead_lines_of_library_specs_agree_with_coverage_py(name, engine, monkeypatch):
    path, parameters = SPECS / f"{name}.py", LIBRARY[name].split()
    dead = dead_lines(str(path), "--engine", engine, *(f"-p{x}" for x in parameters))
    spec, statements, missing = measure_without_probes(path, parameters, monkeypatch)
    assert dead & statements <= missing
    functions = [action.function for action in spec.loaded.module.actions]
    starts = {
        x.span.line
        for x in (*functions, *transitive_callees(functions))
        if x.span.path == path.name
    }
    bodies = [
        x.body
        for x in ast.walk(spec.loaded.file.tree)
        if isinstance(x, ast.FunctionDef) and x.lineno in starts
    ]
    in_scope = {n for body in bodies for n in range(body[0].lineno, body[-1].end_lineno + 1)}
    omitted = [spec.loaded.file.source.line(n).strip() for n in missing & in_scope - dead]
    if (name, engine) == ("byzantine_generals_oral", "native"):
        # Lemmas call `report_of`, and compiled claims leave no witness for its two dead lines.
        assert (dead, len(omitted)) == (set(), OMITTED[name] + 2), omitted
        return
    assert dead
    assert len(omitted) == OMITTED.get(name, 0), omitted
