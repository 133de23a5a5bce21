"""Specs on which compiled code could differ from CPython get CPython's result, or a diagnostic."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, TypeAlias

import pytest
from support.python_tier import PRELUDE, spec_with

from modelcheck.cli.main import run

Check: TypeAlias = Callable[..., dict[str, Any]]

CASES: Final = Path(__file__).parent / "cases"
PYTHON_ENGINE: Final = ("--engine", "python")
UNCOMPILED: Final = ";; self.pad = 0.5"
"""Appended to `@init`, it puts a spec on the Python tier."""


@pytest.fixture
def check(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> Check:
    """Return a function that runs `mc check` on a file or on a spec's text, for its JSON report."""

    def check_spec(spec: Path | str, *options: str) -> dict[str, Any]:
        path = spec if isinstance(spec, Path) else tmp_path / "spec.py"
        if isinstance(spec, str):
            path.write_text(PRELUDE + spec, encoding="utf-8")
        run(["check", str(path), "--json", "--keep-going", "--cross-check", "off", *options])
        return json.loads(capsys.readouterr().out)

    return check_spec


def outcome(report: dict[str, Any]) -> str:
    """Return the codes of a rejection, else the violated claims, else the verdict."""
    if report["verdict"] is None:
        return " ".join(sorted({each["code"] for each in report["findings"]}))
    violated = (each["name"] for each in report["properties"] if each["verdict"] == "violated")
    return " ".join(sorted(violated)) or report["verdict"]


def uncompiled_codes(report: dict[str, Any]) -> set[str]:
    return {each["code"] for each in report.get("not_compiled", ())}


class TestListIndexes:
    @pytest.mark.parametrize(
        ("keys", "body", "result"),
        [
            ("{2: 0, 0: 0}", "xs.pop(i)", "[6, 8]"),
            ("{3: 1, -1: 2}", "xs[i] = self.d[i]", "[5, 6, 7, 2]"),
            ("{3: 1, -1: 2}", "xs[i] = xs[i] * 2 + self.d[i]", "[5, 6, 7, 36]"),
        ],
    )
    @pytest.mark.parametrize("is_local", [False, True])
    def test_a_loop_over_a_dict_changes_a_list_in_insertion_order(
        self, check: Check, keys: str, body: str, result: str, *, is_local: bool
    ) -> None:
        loop = f"for i in self.d: {body if is_local else body.replace('xs', 'self.xs')}"
        step = f"xs = list(self.xs);; {loop};; self.xs = xs" if is_local else loop
        text = spec_with(
            f"self.xs = [5, 6, 7, 8];; self.d = {keys}",
            f"self.xs = [5, 6, 7, 8];; {step};; assert self.xs == {result}",
        )
        assert outcome(check(text)) == "holds"
        report = check(text, *PYTHON_ENGINE)
        assert outcome(report) == "holds"
        assert uncompiled_codes(report) & {"MC187", "MC188"}

    def test_writes_that_commute_at_any_index_are_compiled(self, check: Check) -> None:
        init = "self.xs = [False, False];; self.d = {1: 0, -1: 0}"
        report = check(spec_with(init, "for i in self.d: self.xs[i] = True"), *PYTHON_ENGINE)
        assert (outcome(report), uncompiled_codes(report)) == ("holds", set())

    @pytest.mark.parametrize(
        ("items", "expected"),
        [
            ("self.xs[i] for i in range(2)", set()),
            ("self.xs[i] for i in range(1, -1, -1)", set()),
            ("self.xs[i] for i in range(1, -2, -2)", {"MC183"}),
            ("self.xs[i] for i in {-1, 1} | set()", {"MC183"}),
            ("self.xs[i] for i, _ in self.pairs", {"MC183"}),
        ],
    )
    def test_a_comprehension_shares_an_item_unless_its_indexes_are_distinct_places(
        self, check: Check, items: str, expected: set[str]
    ) -> None:
        text = spec_with(
            "self.xs = [[0], [0]];; self.pairs = {(0, 0): 0, (0, 1): 0}",
            f"self.xs = sorted([{items}])",
            "@action;;def touch(self):;;     self.xs[0][0] = 1",
        )
        report = check(text, *PYTHON_ENGINE)
        assert (outcome(report), uncompiled_codes(report)) == ("holds", expected)


SEARCHES: Final = {
    "any": "self.ok = any(self.logs[k][-1] for k in ITEMS)",
    "all": "self.ok = all(self.logs[k][-1] == 0 for k in ITEMS)",
    "inner clause": "self.ok = any(self.logs[k][-1] > n for n in [0, 1] for k in ITEMS)",
    "outer clause": "self.ok = any(self.logs[k][-1] > n for k in ITEMS for n in [0, 1])",
    "filter": "self.ok = any(True for k in ITEMS if self.logs[k][-1])",
    "helper": "self.ok = any(self.last(k) for k in ITEMS)",
    "guard": "require(any(self.logs[k][-1] for k in ITEMS))",
    "returning loop": "self.ok = self.find()",
}
"""Each raises for the key of an empty log, and stops at any other."""
COMPILED_SEARCHES: Final = {
    "in": "self.ok = 7 in (self.logs[k][-1] for k in ITEMS)",
    "assert before require": "for k in ITEMS:;;     assert self.logs[k];;     require(k < 0)",
    "copy": "self.ok = any(self.logs[k][-1] for k in list(ITEMS))",
    "local list": "keys = [k for k in ITEMS];; self.ok = any(self.logs[k][-1] for k in keys)",
    "nested generator": "self.ok = any(x for x in (self.logs[k][-1] for k in ITEMS))",
}
"""For these the Python tier keeps the order of a dict."""
FIND: Final = (
    "def find(self):;;     for k in ITEMS:;;         if self.last(k): return True"
    ";;     return False"
)
HIDDEN, INVENTED = "{2: [], 1: [7]}", "{2: [7], 1: []}"


def search_spec(step: str, logs: str, items: str = "self.logs", tier: str = "") -> str:
    helpers = [FIND] if "find" in step else []
    if "tails" in step:
        helpers.append("def tails(self):;;     for x in self.logs.values():;;         yield x[-1]")
    elif helpers or "self.last" in step:
        helpers.append("def last(self, k: int) -> int:;;     return self.logs[k][-1]")
    init = (
        f"self.logs = {logs};; self.keys = {{1, 2}};; self.stock = {{7: 0}};; self.ok = False{tier}"
    )
    final = "@final;;def done(self):;;     return True"
    return spec_with(init, step, ";;".join([*helpers, final])).replace("ITEMS", items)


class TestSearches:
    @pytest.mark.thorough
    @pytest.mark.parametrize("items", ["self.logs", "self.keys"])
    @pytest.mark.parametrize("form", [*SEARCHES, *COMPILED_SEARCHES])
    def test_compiled_code_does_not_skip_an_error(
        self, check: Check, form: str, items: str
    ) -> None:
        step = (SEARCHES | COMPILED_SEARCHES)[form]
        assert outcome(check(search_spec(step, HIDDEN, items), "--engine", "native")) == "MC409"

    @pytest.mark.parametrize("form", [*SEARCHES, *COMPILED_SEARCHES])
    @pytest.mark.parametrize("logs", [HIDDEN, INVENTED])
    def test_the_python_engine_rejects_both_orders(
        self, check: Check, form: str, logs: str
    ) -> None:
        step = (SEARCHES | COMPILED_SEARCHES)[form]
        assert outcome(check(search_spec(step, logs), *PYTHON_ENGINE)) == "MC409"

    @pytest.mark.thorough
    @pytest.mark.parametrize("form", SEARCHES)
    @pytest.mark.parametrize(("logs", "items"), [(INVENTED, "self.logs"), (HIDDEN, "self.keys")])
    def test_the_python_tier_rejects_them_too(
        self, check: Check, form: str, logs: str, items: str
    ) -> None:
        assert outcome(check(search_spec(SEARCHES[form], logs, items, UNCOMPILED))) == "MC409"

    @pytest.mark.thorough
    @pytest.mark.parametrize("tier", ["", UNCOMPILED])
    @pytest.mark.parametrize(
        ("logs", "items", "expected"),
        [
            ("{2: [], 1: [0]}", "self.logs", "evaluation"),  # in every order
            (INVENTED, "self.keys", "evaluation"),  # in the canonical order of a set
            ("{2: [0], 1: [7]}", "self.logs", "holds"),
            (HIDDEN, "sorted(self.logs)", "holds"),
            ("OrderedDict({2: [7], 1: []})", "self.logs", "holds"),
        ],
    )
    @pytest.mark.parametrize("form", ["any", "returning loop"])
    def test_a_search_whose_outcome_is_defined_gets_a_verdict(
        self, check: Check, form: str, logs: str, items: str, expected: str, tier: str
    ) -> None:
        text = search_spec(SEARCHES[form], logs, items, tier)
        assert outcome(check(text, *PYTHON_ENGINE)) == expected

    @pytest.mark.parametrize(
        ("logs", "step"),
        [
            ("{1: [7], 2: []}", SEARCHES["any"]),
            (
                "{p: [7] if p == FIRST else [] for p in P}",
                "self.ok = any(x[-1] for x in self.logs.values())",
            ),
            (
                "{p: [7] if p == FIRST else [] for p in P}",
                "up = [p for p in P if not self.ok];; self.ok = any(self.logs[p][-1] for p in up)",
            ),
        ],
    )
    def test_an_order_that_is_canonical_in_cpython_too_is_not_rejected(
        self, check: Check, logs: str, step: str
    ) -> None:
        report = check("FIRST = one(P)\n" + search_spec(step, logs), "--engine", "native")
        assert outcome(report) == "holds"

    @pytest.mark.parametrize(
        "claim",
        [
            "@invariant;;def c(self):;;     return SEARCH",
            "@step_invariant;;def c(self):;;     return SEARCH",
            "@constraint;;def c(self):;;     return SEARCH",
            "@temporal;;def c(self):;;     return always(eventually(lambda: SEARCH))",
            "@action;;def a(self, n: int):;;     require(n in {k for k in self.logs if SEARCH})",
        ],
    )
    def test_claims_and_domains_do_not_skip_an_error(self, check: Check, claim: str) -> None:
        extra = claim.replace("SEARCH", "any(log[-1] for log in self.logs.values())")
        text = spec_with(f"self.logs = {HIDDEN};; self.n = 0", "self.n = 1 - self.n", extra)
        assert outcome(check(text, "--engine", "native")) == "MC409"

    @pytest.mark.parametrize(
        "step",
        [
            "self.ok = any(map(lambda log: log[-1], self.logs.values()))",
            "last = (log[-1] for log in self.logs.values());; self.ok = any(last)",
            "self.ok = any(self.tails())",
            "self.ok = {7}.isdisjoint(log[-1] for log in self.logs.values())",
            "self.ok = self.stock.keys().isdisjoint(log[-1] for log in self.logs.values())",
            "self.ok = {0}.issuperset(log[-1] for log in self.logs.values())",
        ],
    )
    @pytest.mark.parametrize(("logs", "expected"), [(HIDDEN, "evaluation"), (INVENTED, "holds")])
    def test_any_other_search_runs_in_the_order_of_insertion(
        self, check: Check, step: str, logs: str, expected: str
    ) -> None:
        assert outcome(check(search_spec(step, logs), *PYTHON_ENGINE)) == expected


class TestImplicitCalls:
    RECORD: Final = "@dataclass(frozen=True);;class R:;;     n: int;;     {}"

    def test_a_cover_behind_a_step_that_raises_is_not_reached(self, check: Check) -> None:
        cover = "    @cover\n    def empty(self):\n        return not self.replica.entries\n"
        source = (CASES / "displayed_object.py").read_text(encoding="utf-8")
        report = check(source.replace("    @invariant\n", f"{cover}    @invariant\n"))
        assert (outcome(report), report["exit_code"]) == ("evaluation", 75)

    @pytest.mark.parametrize(
        ("method", "step"),
        [
            ("def __repr__(self): return str(1 // self.n)", "print([self.r])"),
            ("def __str__(self): return str(1 // self.n)", "r = self.r;; print(r)"),
            ("def __format__(self, spec): return str(1 // self.n)", "print(f'{self.r}')"),
            ("__repr__ = None", "print(repr(self.r))"),
            ("__hash__ = None", "self.n = len({self.r})"),
            ("__eq__ = None", "self.n = int(self.r == R(1))"),
        ],
    )
    def test_a_special_method_of_a_record_runs(self, check: Check, method: str, step: str) -> None:
        text = spec_with("self.r = R(0);; self.n = 0", step, top=self.RECORD.format(method))
        assert outcome(check(text)) == "evaluation"

    def test_the_repr_of_the_spec_runs(self, check: Check) -> None:
        text = spec_with("self.n = 0", "print(self)", "def __repr__(self): return str(1 // self.n)")
        assert outcome(check(text)) == "evaluation"

    @pytest.mark.parametrize(
        ("method", "step"),
        [
            ("pass", "print(self, self.r, f'{[self.r]}', self.p)"),
            ("def __repr__(self): return 'R'", "print(self.r.n)"),
            ("def __repr__(self): return 'R'", "assert self.r.n == 0, f'{self.r}'"),
        ],
    )
    def test_a_display_that_cannot_change_the_outcome_is_compiled(
        self, check: Check, method: str, step: str
    ) -> None:
        text = spec_with("self.r = R(0);; self.p = oneof(P)", step, top=self.RECORD.format(method))
        report = check(text, *PYTHON_ENGINE)
        assert (outcome(report), uncompiled_codes(report)) == ("holds", set())


GHOSTS: Final = """\
import modelcheck
@dataclass
class Node:
    n: int = 0
    def bump(self, by: int) -> None: self.n = by
@dataclass(frozen=True)
class Clock:
    n: int
    def bump(self, by: int) -> int: return self.n + by
    def add(self, by: int) -> int: return self.n + by
@dataclass
class Entry:
    n: int
    seen: set[int]
class Part(Component):
    n: int
    calls: Ghost[int]
    def __init__(self) -> None: self.n, self.calls = 0, 0
    def bump(self) -> None: self.n = 1
    def count(self) -> int:
        assert self.calls < 5
        return self.calls
class S(Spec):
    g: Ghost[int]
    past: Ghost[dict[int, set[int]]]
    seen: set[int]
    @init
    def start(self):
        self.g, self.n, self.past, self.seen, self.node = 0, 0, {0: set()}, set(), Node()
        self.part, self.clock, self.keys, self.tally = Part(), Clock(0), {0}, defaultdict(int)
        TIER
    def put(self, value: int) -> None: self.n = value
    def put_second(self, first: int, second: int) -> None: self.n = second
    @action
    def step(self):
        self.put(0); self.node.bump(0); self.part.bump(); self.part.count()
        self.put_second(self.clock.add(0), self.clock.bump(0))
        BODY
"""


def ghost_spec(body: str, tier: str) -> str:
    lines = body.replace(";; ", "\n" + " " * 8)
    return GHOSTS.replace("BODY", lines).replace("TIER", tier.removeprefix(";; ") or "pass")


@pytest.mark.parametrize("tier", ["", UNCOMPILED])
class TestGhosts:
    @pytest.mark.thorough
    @pytest.mark.parametrize(
        "body",
        [
            "if self.g: return;; self.n = 1",
            "for i in range(2):;;     if self.g: continue;;     self.n = i",
            "for i in range(2):;;     if self.g: break;; else: self.n = 1",
            "x = y = 0;; for i in range(2):;;     x = y;;     y = self.g;; self.n = x",
            "x = 0;; if self.g: x = 1;; self.n = x",
            "self.put(self.g)",
            "self.node.bump(self.g)",
            "if self.g: self.part.bump()",
            "self.n = self.part.count()",
            "require(self.part.calls == 0)",
            "assert self.g == 0",
            "seen = self.seen;; seen.add(self.g)",
            "seen = self.seen;; seen |= {self.g}",
            "xs = [0];; ys = xs;; ys.append(self.g);; self.n = xs[-1]",
            "match self.g:;;     case 0: self.n = 1",
            "try: x = self.past[1];; except KeyError: self.n = 1",
            "self.n = max([0, 1], key=lambda i: i * self.g)",
            "self.n = sum(1 for i in range(2) if i in self.past)",
            "self.g = min([0, 1], key=lambda i: i);; require(self.g == 0)",
            "self.g = sorted([0, 1], key=lambda i: -i)[0];; self.n = self.g",
            "modelcheck.require(self.g == 0)",
            "self.g = self.tally[self.g]",
            "pair = (0, self.g);; self.put_second(*pair)",
            "seen = {0};; self.seen = seen;; seen.add(self.g)",
            "keys = self.keys;; keys |= {self.g}",
            "for i in [0]:;;     x = self.g;;     if self.n: break;;     x = 0;; self.n = x",
        ],
    )
    def test_a_ghost_that_affects_behaviour_is_rejected(
        self, check: Check, body: str, tier: str
    ) -> None:
        assert outcome(check(ghost_spec(body, tier))) == "MC192"

    @pytest.mark.thorough
    @pytest.mark.parametrize(
        "body",
        [
            "self.n = 1;; if self.g: return;; self.g = 1",
            "x = self.g;; self.g = x;; x = 1;; self.n = x",
            "x = self.n;; x += self.g;; self.g = min(x, 1)",
            "seen = set(self.seen);; seen.add(self.g);; self.past[0] = seen",
            "self.past.setdefault(self.n, set()).add(self.g)",
            "for i in range(2):;;     if self.g: break;;     self.g = i;; self.n = 1",
            "self.g, self.n = 1 - self.g, 1",
            "self.g = self.clock.add(self.g) + self.clock.bump(self.g)",
            "past = {k: {0} for k in self.keys};; past[0].add(self.g);; self.past = past",
            "entry = Entry(self.n, set());; entry.seen.add(self.g);; self.past[0] = entry.seen",
        ],
    )
    def test_a_ghost_that_only_affects_ghosts_is_accepted(
        self, check: Check, body: str, tier: str
    ) -> None:
        assert outcome(check(ghost_spec(body, tier), *PYTHON_ENGINE)) == "holds"


@pytest.mark.thorough_except("del self.past[0]-True")
@pytest.mark.parametrize(
    ("statement", "is_warned"),
    [
        ("self.g = min(self.past)", True),
        ("self.past.popitem()", True),
        ("self.g = 1 // self.g", True),
        ("(self.g,) = self.past", True),
        ("del self.past[0]", True),
        ("if self.g: self.g = max(self.seen)", True),
        ("self.g = len(self.past) % 2", False),
        ("self.past[0] = {min(self.seen)}", False),
    ],
)
def test_a_ghost_that_may_decide_whether_a_handler_runs_gets_a_warning(
    statement, is_warned, tmp_path, capsys
):
    path = tmp_path / "spec.py"
    body = f"try:;;     {statement};; except Exception: self.n = 1"
    path.write_text(PRELUDE + ghost_spec(body, ""), encoding="utf-8")
    assert run(["check", str(path), *PYTHON_ENGINE, "--cross-check", "off"]) == 0
    assert ("warning[MC192]" in capsys.readouterr().err) == is_warned


@pytest.mark.thorough
def test_a_ghost_of_a_component_in_a_list_may_be_assigned(check: Check) -> None:
    text = ghost_spec("self.parts[0].calls = self.g", ";; self.parts = [Part()]")
    assert outcome(check(text)) == "holds"


@pytest.mark.thorough
def test_the_ghost_analysis_ends_on_methods_that_all_call_each_other(check: Check) -> None:
    term = "@dataclass(frozen=True);;class T{0}:;;     a: object;;     def f(self): return {1}"
    classes = ";;".join(term.format(n, "self.a.f() if self.a else 0") for n in range(12))
    text = spec_with("self.t = T0(T1(None))", "self.t.f()", "g: Ghost[int] = 0", classes)
    assert outcome(check(text)) == "holds"


@pytest.mark.parametrize("power", ["pow(10, -1)", "10**-1"])
def test_a_negative_exponent_gives_a_float(check: Check, power: str) -> None:
    report = check(spec_with("self.x = 0", f"self.x = {power}"), *PYTHON_ENGINE)
    assert (outcome(report), uncompiled_codes(report)) == ("holds", {"MC136"})
