"""A spec that may observe an iteration order stays compiled exactly while no order matters.

Most cases are pairs: a harmless spec, and a twin in which one order changes a result.
"""

import json
from pathlib import Path
from textwrap import indent

import pytest

from modelcheck.proofs.prove.side_conditions import iteration_order

HEADER = """\
from collections import Counter
from functools import reduce
from modelcheck import *

class Node(Symmetric, size=3): ...

class S(Spec):
    d: dict[int, int] = {}
    x: int = 0
"""
PUT = """
@action
def put(self, k: int, v: int):
    require(k in range(3) and v in range(2))
    self.d[k] = v
"""


def method(decorator, *lines, name="use"):
    return f"\n@{decorator}\ndef {name}(self):\n" + indent("\n".join(lines), "    ") + "\n"


def step(*lines):
    return PUT + method("action", *lines)


def write(members):
    Path("s.py").write_text(HEADER + indent(members, "    "), encoding="utf-8")


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def check(mc):
    def call(members, options=""):
        write(members)
        # A cross-check that disagrees would also end the presumption.
        return json.loads(mc(f"check s.py --json --cross-check off {options}").out)

    return call


def is_compiled(report):
    return report["engine"] == "native" and "skipped_checks" not in report


BEST = "max(self.d.items(), key=lambda item: item[1], default=(0, 0))"
TWELVE = "lines: dict[int, int] = {}\n" + method(
    "action", "self.lines = {k: int(k in (3, 7)) for k in range(12)}", name="fill"
)
PAIRS = {
    "a tie": (step(f"self.x = {BEST}[1]"), step(f"self.x = {BEST}[0]")),
    "a third order": (
        step("require(len(self.d) == 3)", "self.x = list(self.d)[1] // 3"),
        step("require(len(self.d) == 3)", "self.x = list(self.d)[1] % 2"),
    ),
    "the first match": (
        step("self.x = next((v for v in self.d.values() if v), 0)"),
        step("self.x = next((k for k, v in self.d.items() if v), 0)"),
    ),
    "a stable sort": (
        step("self.x = len(sorted(self.d, key=lambda k: self.d[k])[1:])"),
        step("self.x = sum(sorted(self.d, key=lambda k: self.d[k])[1:])"),
    ),
    "pop": (
        step(
            "todo = set(self.d)",
            "self.x = 0",
            "while todo:",
            "    k = todo.pop()",
            "    self.x += k",
        ),
        step("todo = dict(self.d)", "for k in list(todo)[:1]:", "    self.x = todo.pop(k)"),
    ),
    "a dict comprehension": (
        TWELVE + step("self.x = {k + 1: k for k in self.lines}.get(2, 0)"),
        step("self.x = {v: k for k, v in self.d.items()}.get(1, 0)"),
    ),
    "a guard": (
        step("require(sum(list(self.d)[:3]) > 0)"),
        step("require(sum(list(self.d)[:2]) > 1)"),
    ),
    "an error": (
        step("for k in list(self.d)[:1]:", "    assert k < 3"),
        step("require(len(self.d) == 3)", "for k in list(self.d)[:1]:", "    assert k != 1"),
    ),
    "the options of a later choice": (
        step("self.x = oneof(range(1 + len(list(self.d)[:1])))"),
        step("self.x = 0 * oneof(range(1 + sum(list(self.d)[:1])))"),
    ),
    "an invariant": (
        PUT + method("invariant", "return reduce(lambda a, b: (a + b) % 5, self.d, 0) < 9"),
        PUT + method("invariant", "return len(self.d) < 3 or list(self.d)[1] == 1"),
    ),
    "a step invariant": (
        PUT + method("step_invariant", "return list(old(self).d)[:1] != [5]"),
        PUT + method("step_invariant", "return len(self.d) < 3 or list(self.d)[1] == 1"),
    ),
    "a final state": (
        *(
            method("action", "require(not self.d)", "self.d = {k: 0 for k in range(3)}", name="go")
            + method("final", f"return list(self.d)[1:2] {test}")
            for test in ("!= [5]", "== [1]")
        ),
    ),
    "init": (
        *(
            PUT + "up: set[Node] = set()\n" + method("init", f"self.up = set(list(Node)[:{size}])")
            for size in (3, 2)
        ),
    ),
    "idle elements": (
        *(
            TWELVE
            + method("action", "for k in list(self.lines):", "    if self.lines[k]:", *body)
            + method("action", "self.lines = {k: 0 for k in self.lines if k}", name="drop")
            for body in (
                ["        self.x = self.lines[k]"],
                ["        self.lines[k] = 0", "        self.lines[11] = int(k != 11)"],
            )
        ),
    ),
    "a step that only reorders, beside a timeout": (
        *(
            step(f"self.x = {BEST}[1]")
            + method("action(timeout=True)", "require(0 in self.d)", line, name="late")
            for line in ("del self.d[0]", "self.d[0] = self.d.pop(0)")
        ),
    ),
}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", PAIRS)
def test_the_presumption_fails_exactly_if_an_order_matters(name, check):
    harmless, dependent = PAIRS[name]
    report, on_tier = check(harmless), check(harmless, "--engine python")
    assert is_compiled(report)
    assert "not_compiled" in on_tier
    assert (report["verdict"], report["depth"]) == (on_tier["verdict"], on_tier["depth"])
    assert not is_compiled(check(dependent, "--keep-going"))


OFFERS = """
offers: dict[Node, int] = {}

@action
def bid(self, node: Node, price: int):
    require(price in (1, 2))
    self.offers[node] = price
    self.x = max(self.offers.items(), key=lambda item: item[1])[1]

@invariant
def highest(self):
    return all(price <= self.x for price in self.offers.values())
"""


def test_symmetry_applies_and_no_order_is_stored(check):
    # A state is a multiset of at most three prices out of two: 1 + 2 + 3 + 4.
    assert check(OFFERS)["distinct"] == 10
    assert check(OFFERS, "--symmetry off")["distinct"] == 3**3


@pytest.mark.thorough
def test_an_error_in_every_order_is_a_violation_of_the_compiled_spec(check):
    report = check(step(f"assert {BEST}[1] == 0"))
    assert is_compiled(report)
    assert report["verdict"] == "violated"


def _members(size, line):
    return f"s: set[int] = set(range({size}))\n" + method("action", line)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("command", ["check", "prove", "bmc", "export"])
def test_the_middle_of_a_set_gets_no_verdict(command, mc):
    write(
        _members(3, "self.x = list(self.s)[1]")
        + method("invariant", "return self.x < 2", name="low")
    )
    done = mc(f"{command} s.py")
    assert done.code == 150
    assert ("MC405" if command == "check" else "MC186") in done.err
    assert "s.py:14" in done.err


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("size", "line", "has_note"),
    [
        (5, "self.x = sum(list(self.s)[:9])", False),
        (7, "self.x = sum(list(self.s)[:9])", True),
        (3, "self.x = int(list(self.s) == list(self.s))", True),
    ],
)
def test_the_report_says_if_only_two_orders_were_tried(size, line, has_note, check, mc):
    report = check(_members(size, line))
    assert report["verdict"] == "holds"
    assert report.get("untried_orders", False) == has_note
    assert ("only two orders of a set were tried" in mc("check s.py").out) == has_note


@pytest.mark.thorough
def test_a_step_invariant_that_depends_on_a_third_order_is_rejected(mc):
    claim = method("step_invariant", "return list(old(self).s)[1] == 1", name="middle")
    write(_members(3, "self.x = 1") + claim)
    assert "error[MC405]: the result of `middle()`" in mc("check s.py").err


def test_a_spec_without_an_accelerator_has_that_note_too(check):
    count = method("action", "self.c[0] = 1", "for k in self.c:", "    self.d[0] = k", name="count")
    report = check(f"c: Counter[int] = Counter()\n{_members(3, 'self.x = list(self.s)[1]')}{count}")
    assert (report["engine"], report["untried_orders"]) == ("python", True)


@pytest.mark.parametrize(("items", "has_note"), [("list", True), ("sorted", False)])
def test_a_spec_that_is_not_compiled_for_another_reason_has_it_too(items, has_note, check):
    report = check(f"ratio: float = 0.5\n{_members(3, f'self.x = {items}(self.s)[1]')}")
    assert (report["engine"], report.get("untried_orders", False)) == ("python", has_note)


@pytest.mark.thorough
def test_a_cover_that_is_reached_in_every_order_may_depend_on_it_later(check):
    grow = method("action", "self.s.add(min(len(self.s), 1))", name="grow")
    cover = method("cover", "return next(iter(self.s), 9) == 0")
    assert check(f"s: set[int] = set()\n{grow}{cover}", "--keep-going")["verdict"] == "holds"


# --- Proofs.  The counter has no bound, so no search can show that the orders agree.

COUNTING = """
scores: dict[bool, int] = {{False: 0, True: 0}}
seen: set[bool] = set()

@action
def score(self, side: bool):
    self.scores[side] += 1
    self.seen.add(side)
    self.x = {}

@invariant
def natural(self):
    return self.x >= 0 and all(n >= 0 for n in self.scores.values())
"""
WINNER = "max(self.seen, key=lambda side: self.scores[side])"


@pytest.fixture
def short_order_search(monkeypatch):
    monkeypatch.setattr("modelcheck.runner.speculation._MAX_SEARCHED_STATES", 200)
    monkeypatch.setattr(f"{iteration_order.explore.__module__}._MAX_SEARCHED_STATES", 200)


@pytest.mark.thorough
@pytest.mark.usefixtures("short_order_search")
def test_an_induction_shows_that_no_order_matters(mc):
    write(COUNTING.format(f"self.scores[{WINNER}]"))
    assert mc("prove s.py --certificate proof.json").code == 0
    assert mc("prove s.py --recheck proof.json").code == 0
    assert "without z3" not in mc("bmc s.py --max-depth 3").out


@pytest.mark.thorough
@pytest.mark.usefixtures("short_order_search")
@pytest.mark.parametrize(
    "members",
    [
        COUNTING.format(
            f"-int({WINNER} and min(self.scores.values()) == 900 == self.scores[True])"
        ),
        COUNTING.format("0")
        + method(
            "invariant",
            "is_early = min(self.scores.values()) < 900",
            "return is_early or False not in self.seen or not list(self.seen)[0]",
        ),
    ],
    ids=["step", "claim"],
)
def test_nothing_is_proved_if_an_order_matters_beyond_the_search(members, mc):
    write(members)
    done = mc("prove s.py")
    assert done.code == 20
    assert "the iteration order in line" in " ".join(done.out.split())
    assert not [line for line in done.out.splitlines() if line.startswith("proved")]
