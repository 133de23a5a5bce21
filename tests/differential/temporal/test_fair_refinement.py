"""The compiled check of `@refines(fair=True)` gives the verdicts worked out by hand."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import load_program, native_options

from modelcheck.engines.options import Options
from modelcheck.liveness.lasso_finder import PythonLassoFinder
from modelcheck.results.verdict import Holds, Result, Violated
from modelcheck.runner.drivers import native, python

pytestmark = pytest.mark.thorough_except("weak-expected0")

SPECS = """
from dataclasses import dataclass
from modelcheck.lang import *

class Client(Symmetric, size=2): ...

@dataclass(frozen=True)
class Request:
    client: Client
    size: int

class Server(Spec):
    waiting: set[Request]
    is_open: bool

    @init
    def start(self):
        self.waiting = set()
        self.is_open = True

    @action
    def ask(self, c: Client):
        self.waiting.add(Request(c, 1))

    @action
    def serve(self, r: Request):
        require(r in self.waiting and self.is_open)
        self.waiting.remove(r)

    @action
    def toggle(self):
        self.is_open = not self.is_open

class WeakAction(Server):
    @action(fair="weak")
    def serve(self, r: Request):
        require(r in self.waiting)
        super().serve(r)

class StrongAction(Server):
    @action(fair="strong")
    def serve(self, r: Request):
        require(r in self.waiting)
        super().serve(r)

class WeakMethod(Server):
    @fair("weak")
    def served(self, c: Client) -> bool:
        return happened(self.serve, Request(c, 1))

class StrongMethod(Server):
    @fair("strong")
    def served(self, c: Client) -> bool:
        return Request(c, 1) in old(self).waiting - self.waiting

class Asking(Server):
    @action(fair="weak")
    def ask(self, c: Client):
        super().ask(c)

class Concrete(Spec):
    waiting: set[Client]
    is_closed: bool
    noise: bool

    @init
    def start(self):
        self.waiting = set()
        self.is_closed = False
        self.noise = False

    @action
    def ask(self, c: Client):
        self.waiting.add(c)

    @action(fair="KIND")
    def serve(self, c: Client):
        require(c in self.waiting and not self.is_closed)
        self.waiting.remove(c)

    @action
    def toggle(self):
        self.is_closed = not self.is_closed

    @action(fair="weak")
    def tick(self):
        self.noise = not self.noise
"""
MAPPING = """
    @refines({0}, fair=True)
    def as_{0}(self, abstract: {0}) -> None:
        abstract.waiting = {{Request(c, 1) for c in self.waiting}}
        abstract.is_open = not self.is_closed
"""
ABSTRACT = ("WeakAction", "StrongAction", "WeakMethod", "StrongMethod", "Asking")


def violated(result: Result) -> set[str]:
    assert all(isinstance(each.verdict, Holds | Violated) for each in result.properties)
    return {each.name for each in result.properties if isinstance(each.verdict, Violated)}


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        ("weak", {"as_StrongAction", "as_StrongMethod", "as_Asking"}),
        ("strong", {"as_Asking"}),  # `tick` goes on, but it stutters in the abstract spec
    ],
)
def test_both_engines_find_the_unfair_mappings(
    kind: str, expected: set[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "server.py"
    text = SPECS.replace("KIND", kind) + "".join(map(MAPPING.format, ABSTRACT))
    path.write_text(text, encoding="utf-8")
    program, options = load_program(path, "Concrete"), Options(keep_going=True)
    assert violated(python.explore(program, options)) == expected
    monkeypatch.delattr(PythonLassoFinder, "find")  # no fallback to CPython
    assert violated(native.explore(program, options, native_options())) == expected
