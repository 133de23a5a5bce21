"""Every command accepts the forms on records and tuples, and claims with a guard."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

CASES = Path(__file__).parent / "subset"
NATIVE = ("--engine", "native")
BASE = """\
from dataclasses import dataclass
from typing import ClassVar, Final, TypedDict
from modelcheck import *

N: Final = 2

class Node(Symmetric, size=3): ...

@dataclass
class Budget:
    LIMIT: ClassVar[int] = N
    FIRST: ClassVar[Node] = one(Node)
    used: int = 0

class Row(TypedDict):
    old: int
    new: int

class S(Spec):
    table: dict[int, int] = {0: 0, 2: 0}
    up: set[Node] = set()

    @action(fair="weak")
    def flip(self):
        self.table[0] = 1 - self.table[0]

    @action
    def boot(self, p: Node):
        self.up.add(p)
"""


@pytest.fixture
def spec(tmp_path):
    """Write the base spec with more members."""

    def write(*lines):
        (path := tmp_path / "spec.py").write_text("\n    ".join([BASE, *lines]) + "\n", "utf-8")
        return str(path)

    return write


@pytest.mark.parametrize(
    ("case", "states"),
    [
        ("idioms.py::ReplaceEveryField", 3),
        ("idioms.py::StarInTuple", 2),
        ("idioms.py::OrderOfOptional", 3),
        ("idioms.py::ComputedKey", 2),
        ("idioms.py::RemoveIfPresent", 2),
        ("class_constant.py", 3),
        ("records_and_choices.py", 8),
        ("guarded_claim.py", 4),
    ],
)
def test_a_case_is_compiled_proved_and_exported(case, states, mc, tmp_path):
    path = str(CASES / case)
    report = mc("check --json", path, *NATIVE)
    assert (report.code, report.json["distinct"]) == (0, states)
    assert run(["prove", path, "--find"]) == 0
    assert run(["bmc", path, "--max-depth", "3"]) in {0, 20}
    assert run(["export", path, "-o", str(tmp_path)]) == 0


def test_a_guard_that_is_never_true_is_reported(capsys):
    run(["check", str(CASES / "guarded_claim.py")])
    text = capsys.readouterr().out
    assert 'other_is_ready: `p in range(2) and self.ctl[p] == "req"` is never true' in text
    assert 'answered: `self.ctl[0] == "req"` is never true' in text


@pytest.mark.parametrize(
    ("kind", "parameter", "guard", "result", "holds"),
    [
        ("invariant", "int", "p in {0, 2} and self.table[p]", "p == 0", True),
        ("invariant", "int", "p in {0, 2} and self.table[p]", "p == 2", False),
        ("invariant", "int", "0 <= p < 2 and self.table[p]", "True", False),
        ("invariant", "Node", "p in self.up", "len(self.up) > 0", True),
        ("step_invariant", "Node", "p in old(self).up", "p in self.up", True),
        ("cover", "int", "p in {0, 2} and self.table[p]", "p != 0", False),
        ("recoverable", "int", "p in range(3) and p != 1", "self.table[p] == 0", True),
        (
            "temporal",
            "int",
            "p in range(3) and p < 1",
            "eventually(lambda: self.table[p] > 0)",
            True,
        ),
        ("temporal", "int", "p in {0, 2}", "eventually(lambda: self.table[p] > 0)", False),
    ],
)
def test_a_guard_in_a_claim_means_what_it_does_on_the_python_tier(
    kind, parameter, guard, result, holds, mc, spec
):
    claim = (f"@{kind}", f"def claim(self, p: {parameter}): require({guard}); return {result}")
    expected = mc("check --json", spec(*claim, "level: float = 0.5"))
    assert (expected.code == 0) == holds
    for engine in ("native", "python"):
        report = mc("check --json", spec(*claim), "--engine", engine)
        assert (report.code, report.verdicts) == (expected.code, expected.verdicts)
        assert report.json["covers"] == expected.json["covers"]


def test_a_claim_does_not_raise_for_a_value_that_a_later_guard_excludes(mc, spec):
    claim = "def claim(self, p: int): require(self.table[p] and p in {0, 2}); return p == 0"
    assert mc("check --json", spec("@invariant", claim)).code == 0


def test_bmc_does_not_evaluate_a_formula_for_a_value_that_its_guard_excludes(mc, spec):
    claim = "def claim(self, p): require(p in {0, 2}); return always(lambda: self.table[p] < 2)"
    assert (
        mc("bmc --json", spec("@temporal", claim), "--max-depth", "2").verdicts["claim"]
        == "inconclusive"
    )


def test_a_class_constant_follows_its_parameter(mc, spec):
    path = spec("@invariant", "def claim(self): return self.table[0] < Budget().LIMIT")
    assert mc("check --json", path, *NATIVE).verdicts["claim"] == "holds"
    assert mc("check --json", path, *NATIVE, "-p", "N=1").verdicts["claim"] == "violated"
    assert "MC343" in mc("prove --json", path, "--for-all", "N").out


@pytest.mark.parametrize("test", ["in", "not in"])
def test_symmetry_respects_a_class_constant(test, mc, spec):
    claim = f"def claim(self): return len(self.up) != 1 or Budget.FIRST {test} self.up"
    assert mc("check --json", spec("@invariant", claim), *NATIVE).verdicts["claim"] == "violated"


@pytest.mark.parametrize(("key", "verdict"), [("new", "holds"), ("other", "violated")])
def test_a_store_that_adds_a_key_is_left_to_cpython(key, verdict, mc, spec):
    path = spec(
        'row: Row = {"old": 0, "new": 0}',
        "@action",
        f'def write(self, k: str): require(k in ("old", "{key}")); self.row[k] = 1',
        "@invariant",
        'def claim(self): return "other" not in self.row',
    )
    assert mc("check --json", path).verdicts["claim"] == verdict
    assert (run(["prove", path, "--find"]) == 0) == (verdict == "holds")


def test_a_process_that_catches_a_value_error_has_a_certificate(spec, tmp_path):
    path = spec(
        "waiters: list[int] = [1]",
        "@process",
        "def worker(self):",
        "    try:",
        '        yield "cancel"',
        "        self.waiters.remove(0)",
        "    except ValueError:",
        "        self.waiters.clear()",
        "@invariant",
        "def claim(self): return len(self.waiters) < 2",
    )
    certificate = str(tmp_path / "certificate")
    assert run(["prove", path, "--find", "--certificate", certificate]) == 0
    assert run(["prove", path, "--recheck", certificate]) == 0
