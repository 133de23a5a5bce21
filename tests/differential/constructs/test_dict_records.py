"""Dicts with fixed keys, plain classes and special methods keep their meaning when compiled."""

from __future__ import annotations

from pathlib import Path
from textwrap import indent
from typing import Final

import pytest
from support.engines import explore_native
from support.ir_verifier import verify_module
from support.nearby_states import LazyStateSpace
from support.oracles.semantics_comparison import SemanticsComparison

from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program

pytestmark = pytest.mark.thorough_except("box4", "self.n = int(self.tallies[k] > self.tallies[0])")

SOURCE: Final = """
from modelcheck import Spec, action, invariant, require

class Tally:
    def __init__(self, start):
        self.count = start
        self.seen = set()

    def __len__(self):
        return len(self.seen)

    def __contains__(self, key):
        return key in self.seen

    def __getitem__(self, key):
        return key if key in self.seen else None

    def __lt__(self, other):
        return self.count > other.count

class Records(Spec):
    messages = [{"kind": "ask", "to": 0}, {"kind": "vote", "to": 1, "ok": True}]
    node = {"phase": "idle", "term": 0}
    tallies = [Tally(0), Tally(1)]
    n: int = 0

    @action
    def mark(self, k: int):
        require(k in range(2))
        self.tallies[k].seen.add(k)
        self.node["term"] = k

    @action
    def step(self, k: int):
        require(k in range(2))
        m = self.messages[k]
BODY

    @invariant
    def is_valid(self):
        return self.messages[0]["to"] >= 0
"""

COMPILED: Final = [
    'self.n = 1 if m.get("ok") else 2 if "ok" in m else 3 + m.get("none", 1)',
    'self.n = int(m["ok"])',
    'self.messages[k] = {**m, "to": 2}\nself.node = dict(self.node, phase="busy")',
    'self.n = int(m == {"to": 0, "kind": "ask"}) + k',
    'match m:\n    case {"ok": True, "to": to}:\n        self.n = to + 1',
    "a = self.tallies[k]\nself.n = len(a) + 2 * (k in a) + (4 if a else 0)",
    "self.n = int(self.tallies[k] > self.tallies[0])",
    "found = self.tallies[k][k]\nself.n = 5 if found is None else found",
]

NOT_COMPILED: Final = [
    "self.n = int(self.tallies[k] == Tally(k))",
    "self.n = int(Tally(k) in self.tallies)",
    "self.n = self.tallies.count(Tally(k))",
    'self.node["leader"] = k\nself.node["term"] += 0',
    "self.n = len([key for key in m])",
]


INITIALISER: Final = "\n    def __init__(self):\n        self.a = 1"

CLASSES_THAT_ARE_NOT_RECORDS: Final = [
    f"class Box:{INITIALISER}\n        if self.a > 1:\n            self.b = 2",
    f"class Box:{INITIALISER}\n        for k in range(0):\n            self.b = k",
    f"class Box:\n    __len__ = None{INITIALISER}",
    f"class Box:\n    __slots__ = ('b',){INITIALISER}",
    f"class Slot:\n    def __set__(self, box, v): ...\nclass Box:\n    a = Slot(){INITIALISER}",
]


def load(body: str, folder: Path, classes: str = "") -> LoadedSpec:
    path = folder / "records.py"
    text = SOURCE.replace("BODY", indent(body, " " * 8))
    path.write_text(f"{text}\n{classes}\n", encoding="utf-8")
    return select_tier(load_spec_file(path, {}), "Records")


@pytest.mark.parametrize("body", COMPILED)
def test_both_engines_agree(body: str, tmp_path: Path) -> None:
    spec, options = load(body, tmp_path), Options(keep_going=True)
    assert not spec.reasons
    verify_module(spec.module)
    SemanticsComparison(LazyStateSpace(spec)).compare_states(4)
    program = build_program(spec)
    python, native = (
        explore(program, options),
        explore_native(program, options, 1, (OptLevel.NONE,)),
    )
    assert native.statistics.distinct == python.statistics.distinct
    assert [type(e.verdict) for e in native.properties] == [
        type(e.verdict) for e in python.properties
    ]


@pytest.mark.parametrize("body", NOT_COMPILED)
def test_what_a_record_cannot_express_runs_on_the_python_tier(body: str, tmp_path: Path) -> None:
    assert load(body, tmp_path).reasons


@pytest.mark.parametrize("box", CLASSES_THAT_ARE_NOT_RECORDS)
def test_a_class_that_is_not_a_record_runs_on_the_python_tier(box: str, tmp_path: Path) -> None:
    assert [each.code for each in load("self.n = Box().a", tmp_path, box).reasons] == ["MC203"]


def test_a_field_may_be_assigned_in_both_branches(tmp_path: Path) -> None:
    branches = "if self.a:\n    self.b = 2\nelse:\n    self.b = 3"
    box = f"class Box:{INITIALISER}\n{indent(branches, ' ' * 8)}"
    assert not load("self.n = Box().b", tmp_path, box).reasons
