"""Idioms that the process fuzzer does not generate leave the log that the real generator leaves."""

from __future__ import annotations

import json
import runpy
from textwrap import indent

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough_except("test_no_handler_sees_an_ordered_dict_change_its_size")

HEADER = """\
from collections import deque
from contextlib import contextmanager, suppress
from modelcheck import Spec, Steps, invariant, process
from modelcheck.components import Lock

class S(Spec):
    log: int = 0
    items: list[int] = [1, 2, 3]
    table: dict[int, int] = {0: 1, 1: 2}
    line: deque[int] = deque([1, 2])
    locks: dict[int, Lock] = {0: Lock(), 1: Lock()}
    def note(self, n: int) -> None:
        self.log = self.log * 10 + n
"""
MANAGER = (
    "@contextmanager;def held(self, n: int):; self.note(n); try:;  yield n + 1"
    "; except OSError:;  self.note(7); else:;  self.note(8); finally:;  self.note(n)"
)
FETCH = "def fetch(self, n: int = 4):; yield 'fetch'; self.note(n); return n"
TWICE = f"{FETCH};def twice(self, f):; for _ in range(2):;  yield from f()"
CHANGED = ";except RuntimeError:; self.note(9)"

# The body of the process, other members, and the engine. `;` ends a line.
IDIOMS = {
    "a lookup within a finally": (
        "try:; self.note(1); x = self.table[5];except KeyError:; yield;finally:; self.note(2)",
        "",
        "native",
    ),
    "a lock named like a field of the library": (
        "with (yield from self.free.acquire()):; self.note(1)",
        "free: Lock = Lock()",
        "native",
    ),
    "a list that shrinks": (
        "for x in self.items:; yield; self.note(x); self.items.pop(0)",
        "",
        "native",
    ),
    "a list that is replaced": (
        "for x in self.items:; yield; self.note(x); self.items = []",
        "",
        "native",
    ),
    "a local list": (
        "xs = list(self.items);for i, x in enumerate(xs, 1):; yield; self.note(i + x)",
        "",
        "native",
    ),
    "a dict whose values change": (
        "for k, v in self.table.items():; yield; self.note(v); self.table[1] = 5",
        "",
        None,
    ),
    "a dict that grows": (
        f"try:; for k in self.table:;  yield;  self.table[7] = k;  continue{CHANGED}",
        "",
        None,
    ),
    "a deque that grows": (
        f"try:; for k in self.line:;  yield;  self.line.append(1){CHANGED}",
        "",
        "native",
    ),
    "a manager with a value": (
        "with self.held(1) as a, self.held(3) as b:; yield; self.note(a + b)",
        MANAGER,
        "native",
    ),
    "a manager that suppresses": (
        "with self.held(1):; yield; raise OSError;self.note(2)",
        MANAGER,
        "native",
    ),
    "a manager that does not": (
        "with suppress(EOFError), self.held(1):; yield; raise EOFError",
        MANAGER,
        "native",
    ),
    "jumps out of a manager": (
        (
            "for k in range(3):; with self.held(k):;  yield;  if k == 0: continue;  break"
            "; self.note(5)"
        ),
        MANAGER,
        "native",
    ),
    "a return through a manager": (
        "self.note((yield from self.get()))",
        f"{MANAGER};def get(self):; with self.held(1) as a:;  yield;  return a; return 6",
        "native",
    ),
    "recursion": (
        "yield from self.down(3)",
        "def down(self, n: int):; yield; if n:;  yield from self.down(n - 1); self.note(n)",
        "native",
    ),
    "a method as an argument": ("yield from self.twice(self.fetch)", TWICE, "native"),
    "a lambda as an argument": (
        "k = 1;yield from self.twice(lambda: self.fetch(self.log + k))",
        TWICE,
        "native",
    ),
    "a generator as an argument": (
        "yield from self.later(self.fetch(self.log + 1))",
        f"{FETCH};def later(self, steps):; self.note(5); yield from steps",
        "native",
    ),
    "forwarded arguments": (
        "yield from self.call(self.fetch, 1);yield from self.call(self.fetch, n=self.log + 1)",
        f"{FETCH};def call(self, f, *xs, **ks):; self.note(5); yield from f(*xs, **ks)",
        "native",
    ),
    "variadic parameters": (
        "yield from self.each(1, 2, last=3)",
        "def each(self, *xs: int, **ks):; for x in xs:;  yield;  self.note(x + ks['last'])",
        None,
    ),
    "a loop that must break": (
        "for k in range(2):; yield; if k: break;else:; assert False",
        "",
        "native",
    ),
    "a jump through a finally and a with": (
        "for k in range(2):; with self.held(k):;  try:;   break;  finally:;   self.note(5); yield",
        MANAGER,
        "native",
    ),
    "a lock in a local": (
        (
            "k = 0;m = self.locks[k];k = 1;with (yield from m.acquire()):"
            "; self.note(k + self.locks[0].is_held)"
        ),
        "",
        "native",
    ),
    "a computed class": (
        (
            "kinds = (OSError, EOFError);for k in range(2):; try:;  yield;  raise EOFError"
            "; except kinds[k]:;  self.note(1); except Exception:;  self.note(2)"
        ),
        "",
        "python",
    ),
}


def source(body, members):
    lines = f"{members};@process;def work(self) -> Steps:; {body.replace(';', '; ')}"
    return HEADER + indent(lines.replace(";", "\n"), "    ") + "\n"


def report(path, capsys):
    run(["check", str(path), "--cross-check", "all", "--json"])
    return json.loads(capsys.readouterr().out)


@pytest.mark.parametrize("idiom", IDIOMS)
def test_an_idiom_ends_with_the_log_of_its_generator(idiom, tmp_path, capsys):
    body, members, engine = IDIOMS[idiom]
    (path := tmp_path / "spec.py").write_text(text := source(body, members))
    real = runpy.run_path(str(path))["S"]()
    yields = len([*real.work.function(real)])
    claim = f'def same(self): return not self.work.at("done") or self.log == {real.log}'
    path.write_text(f"{text}    @invariant\n    {claim}\n")
    result = report(path, capsys)
    assert (result["verdict"], result["distinct"]) == ("holds", yields + 2)
    assert engine in {None, result["engine"]}


def test_recursion_beyond_the_limit_does_not_hold(tmp_path, capsys):
    body = "with suppress(Exception):; yield from self.down(5)"
    (path := tmp_path / "spec.py").write_text(source(body, IDIOMS["recursion"][1]))
    result = report(path, capsys)
    assert result["exit_code"] != 0
    assert "recurses beyond 5 calls" in json.dumps(result)


def test_no_handler_sees_a_change_that_keeps_the_size_of_a_deque(tmp_path):
    body = f"try:; for k in self.line:;  yield;  self.line[1] = 5{CHANGED}"
    (path := tmp_path / "spec.py").write_text(source(body, ""))
    assert run(["check", str(path), "--cross-check", "off"]) == 75


@pytest.mark.parametrize("ids", ["Node", "range(2)", "['a', 'b']", "[(0, 1), (1, 0)]", "[1, 'a']"])
def test_an_identifier_needs_no_annotation(ids, tmp_path, capsys):
    sort = "from modelcheck import Ordered\nclass Node(Ordered, size=2): ...\n"
    text = source("yield;self.note(1)", "").replace("@process", f"@process({ids})")
    (path := tmp_path / "spec.py").write_text(sort + text.replace("work(self)", "work(self, me)"))
    result = report(path, capsys)
    assert (result["verdict"], result["distinct"]) == ("holds", 4)


def test_a_process_may_have_hundreds_of_labels(tmp_path):
    labels = "".join(f"yield 'at{n}';" for n in range(450))
    (path := tmp_path / "spec.py").write_text(source(f"{labels}self.note(1)", ""))
    assert run(["check", str(path), "--engine", "python", "--cross-check", "off"]) == 0


def test_no_handler_sees_an_ordered_dict_change_its_size(tmp_path):
    body = f"try:; for k in self.recent:;  yield;  self.recent[7] = k{CHANGED}"
    text = source(body, "recent: OrderedDict[int, int] = OrderedDict({0: 1})")
    (path := tmp_path / "spec.py").write_text(f"from collections import OrderedDict\n{text}")
    assert run(["check", str(path), "--cross-check", "off"]) == 75
