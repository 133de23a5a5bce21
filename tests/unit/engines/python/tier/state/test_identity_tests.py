"""`mc check` interns records despite `is`, unless that could change a verdict."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from support.python_tier import PRELUDE, check, depths, spec_with

import modelcheck

TOP = """\
import operator
class Cell: ...
class Pair(NamedTuple): n: int
@dataclass(frozen=True)
class Frozen: n: int
def same(a, b):
    with memoryview(b""): return a is b  # The compiler would reject some operands.
def caught(a, b):
    try: return a is b
    except BaseException: return True"""
CELLS = "same(self.cells[0], self.cells[1])"


def sharing_spec(value: str, test: str, extra: str = "") -> str:
    """Return a spec in which `a` and `b` are always equal, and sometimes one object."""
    return spec_with(
        f"self.cells = [Cell(), Cell()];; self.n = 0.5;; self.a = self.b = {value}"
        ";; self.same = True",
        f"self.b = self.a if oneof([False, True]) else {value}",
        f"@action;;def compare(self): self.same = {test}"
        f";;@invariant;;def is_same(self): return self.same;;{extra}",
        TOP,
    )


def counts(text: str, folder: Path) -> tuple[int, int]:
    """Return the states with and without the presumption, whose verdicts must agree."""
    path = folder / "spec.py"
    path.write_text(PRELUDE + text, encoding="utf-8")
    report: Any = json.loads(
        modelcheck.check(path, keep_going=True, cross_check="off").report("json")
    )
    exact = check(text)
    violated = {x["name"] for x in report["properties"] if x["verdict"] == "violated"}
    assert violated == depths(exact).keys() >= {"is_same"}
    return report["distinct"], exact.statistics.distinct


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("value", ["Frozen(self.n)", "(self.n, 1)"])
def test_comparing_mutable_objects_does_not_store_the_sharing_of_records(
    value: str, tmp_path: Path
) -> None:
    assert counts(sharing_spec(value, CELLS), tmp_path) == (2, 4)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("value", "test"),
    [
        ("Frozen(self.n)", "same(self.a, self.b)"),
        ("Pair(self.n)", "None is not self.a is self.b"),
        ("(self.n, 1)", "caught(self.a, self.b)"),
        ("(self.n, 1)", "operator.is_(self.a, self.b)"),
        ("(self.n, self.cells)", "same(self.a, self.b)"),
        ("(self.n, [])", "same(self.a[1], self.b[1])"),
    ],
)
def test_sharing_that_is_compared_stays_in_the_state(value: str, test: str, tmp_path: Path) -> None:
    assert counts(sharing_spec(value, test), tmp_path) == (4, 4)


def test_a_process_that_only_changes_sharing_keeps_all_states(tmp_path: Path) -> None:
    body = "while True:;;         yield 'idle';;         self.b = self.a"
    text = sharing_spec("Frozen(self.n)", CELLS, f"@process;;def share(self):;;     {body}")
    presumed, exact = counts(text, tmp_path)
    assert presumed == exact


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "extra",
    [
        "@invariant;;def shared(self): return caught(self.a, self.b)",
        "@action;;def pick(self, k): require(k in [int(same(self.a, self.b))])",
        "@action(timeout=True);;def expire(self): self.n = 0.5",
        "@constraint;;def steady(self): return old(self).n == self.n",
        "@temporal;;def differs(self): return eventually(lambda: not self.same)",
    ],
)
def test_claims_domains_and_observers_of_stuttering_keep_all_states(
    extra: str, tmp_path: Path
) -> None:
    assert counts(sharing_spec("Frozen(self.n)", CELLS, extra), tmp_path) == (4, 4)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("member", "test"),
    [
        ("def __eq__(self, other): return self is other", "self.a in [self.b]"),
        ("def method(self): ...", "self.a.method == self.b.method"),
        ("def method(self): ...", "getattr(self.a, 'method') == getattr(self.b, 'method')"),
        (
            "import pickle",
            "len({self.a.pickle.dumps([self.a.n, x.n]) for x in (self.a, self.b)}) < 2",
        ),
    ],
)
def test_sharing_that_is_observed_without_is_stays_in_the_state(member, test, tmp_path):
    text = sharing_spec("Frozen((self.n, 1))", test)
    text = text.replace("class Frozen: n: int", f"class Frozen:\n    n: tuple\n    {member}")
    assert counts(text, tmp_path) == (4, 4)
