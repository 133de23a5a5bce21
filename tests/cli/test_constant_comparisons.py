"""On the Python tier, comparing unrelated types in a claim gives a warning and `untested`."""

import subprocess
import sys

import pytest

from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

SPEC = """
import re
from dataclasses import dataclass
from enum import Enum, IntEnum, StrEnum

from modelcheck import Spec, Symmetric, action, cover, old, step_invariant

class Peer(Symmetric, size=2): ...
Phase = Enum("Phase", "IDLE BUSY")
Mode = Enum("Mode", "ON")
Level = IntEnum("Level", "LOW HIGH")
Role = StrEnum("Role", "LEADER")
NAMES = frozenset({{"a", "b"}})

class Anything:
    def __eq__(self, other): return True
    def __hash__(self): return 0

ANY = Anything()

@dataclass
class Node:
    term: int = 0
    signal: complex = 0j  # With this field, the compiler has no type for the class.
    def is_named(self): return self.term == "a"
    @property
    def label(self) -> str: return str(self.term)

class Plain:
    def __init__(self): self.count = 0; self.result = 0

def same(left, right): return left == right
def is_error(result: int | str): return result == "error"
def is_zero(value): return value == "0" if isinstance(value, str) else value == 0
def odd(value: "no[") -> "1 / 0": return value == 1

def has_text():
    items = [1]
    items.append("a")
    return "a" in items

class S(Spec):
    node: Node = Node()
    plain: Plain = Plain()
    terms: dict[int, int] = {{0: 0}}
    phase: Phase = Phase.IDLE
    either: int | str = 0
    maybe: int | None = None
    loose: int = 0
    leader: Node | None = None

    @action
    def go(self) -> None:
        self.node.term = (self.node.term + 1) % 3
        self.plain.result = re.escape("a")
        self.loose = "a"

{claims}
"""

CONSTANT = {
    "self.node.term != '2'": "always true for the declared types, int and str",
    "self.node.term == 'a'": "never true for the declared types, int and str",
    "self.node.term is Phase.IDLE": "never true for the declared types, int and Phase",
    "self.phase is not Mode.ON": "always true for the declared types, Phase and Mode",
    "self.node.term in NAMES": "never true for the declared types, int and str",
    "self.node.term not in ('a', 'b')": "always true for the declared types, int and str",
    "'a' in self.terms": "never true for the declared types, str and int",
    "self.terms[0] == 'a'": "int and str",
    "any(term == 'a' for term in self.terms.values())": "int and str",
    "any(peer == 0 for peer in Peer)": "Peer and int",
    "self.maybe == 'a'": "int | None and str",
    "old(self).node.term == 'a'": "int and str",
    "re.escape('') or self.node.term == 'b'": "int and str",
    "self.node.label == 1": "str and int",
    "self.node.is_named()": "`self.term == 'a'` is never true",
    "same(self.node.term, 'a')": "`left == right` is never true",
    "same(self.terms[0], 1) or same(self.terms[0], 'a')": "`left == right` is never true",
    "0 <= self.node.term != 'a'": "`self.node.term != 'a'` is always true",
    "self.leader is None or self.leader.term == 'a'": "int and str",
    "self.node.term == f'{1}'": "int and str",
    "self.node.is_named == True": "function and bool",
    "self.plain.count != 'a'": "always true for the inferred types, int and str",
}
POSSIBLE = [
    "self.node.term == 1.0",
    "self.node.term == True",
    "self.node.term == Level.LOW",
    "self.node.label == Role.LEADER",
    "self.node.term == ANY",
    "self.node.term in ('a', 1)",
    "self.node.term in ()",
    "self.node.term is None",
    "self.node.label in 'abc'",
    "self.either == 'a'",
    "self.loose == 'a'",
    "self.plain.result == 'a'",
    "{self.node.term} == frozenset({1})",
    "is_error(self.node.term)",
    "is_zero(self.node.term)",
    "has_text()",
    "odd(self.node.term)",
    "any(x == 'a' for x in NAMES) or any(x == 0 for x in self.terms)",
]


@pytest.fixture(scope="module")
def messages(tmp_path_factory):
    """The warning for each claim, by its expression."""
    tests = {f"c{n}": test for n, test in enumerate([*CONSTANT, *POSSIBLE])}
    claims = (f"    @step_invariant\n    def {x}(self) -> bool: return {tests[x]}\n" for x in tests)
    path = tmp_path_factory.mktemp("comparisons") / "spec.py"
    path.write_text(SPEC.format(claims="".join(claims)))
    warnings = select_tier(load_spec_file(path, {}), "S").warnings
    return {tests.get(x, x): found.message for found in warnings for x in found.claims}


@pytest.mark.thorough
@pytest.mark.parametrize("test", CONSTANT)
def test_a_comparison_of_unrelated_types_gets_a_warning(messages, test):
    assert CONSTANT[test] in messages[test]


@pytest.mark.thorough
@pytest.mark.parametrize("test", POSSIBLE)
def test_a_comparison_that_may_be_meant_gets_none(messages, test):
    assert test not in messages


MISTYPED = """
from dataclasses import dataclass
from modelcheck import Spec, action, invariant

@dataclass
class Node:
    term: int = 0

    def __post_init__(self) -> None:
        pass

class S(Spec):
    node: Node = Node()

    @action
    def go(self) -> None:
        self.node.term = (self.node.term + 1) % 3

    @invariant
    def never_two(self) -> bool:
        return self.node.term != "2"

    @invariant
    def small(self) -> bool:
        return self.node.term < 3
"""
SAYS = "`self.node.term != '2'` is always true for the declared types, int and str"
RELEASED_MANIFEST = """
claims = "d9cae79a"

[models.default]
time = "fast"
result = "success"
distinctStates = 3
totalStates = 4
stateDepth = 2
holds = ["never_two", "small"]
untested = []
"""


def test_the_claim_holds_with_a_warning_and_an_untested_row(mc, write):
    done = mc("check", write("spec.py", MISTYPED))
    assert done.code == 0
    assert f"warning[MC233]: {SAYS}" in done.flat
    assert done.flat_out.count(f"untested never_two: {SAYS}") == 1
    assert "2 claims (1 untested)" in done.flat_out


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("form", "label"),
    [
        ("json", "untested"),
        ("html", "untested"),
        ("sarif", "untested"),
        ("markdown", "vacuous claim"),
    ],
)
def test_each_report_has_the_row(mc, write, tmp_path, form, label):
    report = tmp_path / "report"
    assert mc("check", write("spec.py", MISTYPED), "--report", form, "-o", report).code == 0
    assert label in report.read_text()
    assert "is always true for the declared types" in report.read_text()


@pytest.mark.thorough
def test_a_claim_that_is_violated_or_not_selected_has_no_row(mc, write):
    assert mc("check --json --property small", write("a.py", MISTYPED)).json["untested"] == []
    done = mc("check --json", write("b.py", MISTYPED.replace("!=", "==")))
    assert done.code == 12
    assert not done.json.get("untested")


@pytest.mark.thorough
def test_the_gate_passes_and_keeps_the_manifest_of_a_release(mc, write, tmp_path):
    write("spec.py", MISTYPED)
    manifest = write("spec.toml", RELEASED_MANIFEST)
    done = mc("gate", tmp_path)
    assert done.code == 0
    assert "[MC233]" in done.flat
    assert mc("gate --write --yes", tmp_path).code == 0
    assert "untested = []" in manifest.read_text()


@pytest.mark.thorough
def test_pytest_passes_where_warnings_are_errors(write, tmp_path):
    command = [sys.executable, "-m", "pytest", write("spec.py", MISTYPED), "-W", "error"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0
    assert "vacuous claim: never_two" in done.stdout
