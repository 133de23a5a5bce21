"""The Python tier rejects a spec at the line where its verdict stops being trustworthy."""

from __future__ import annotations

from itertools import count
from pathlib import Path

import pytest
from support.python_tier import PRELUDE, check, depths, rejection, spec_with

from modelcheck.compiler.pipeline import lower
from modelcheck.engines.python.tier import claims, runs
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program

PLAIN = "class Node:;;     def __init__(self): self.n = 0"


@pytest.mark.parametrize(
    ("init", "step", "places"),
    [
        ("self.a = self.b = []", "self.a.append(1)  # here", "`self.a` and `self.b`"),
        ("self.a = [[0]] * 2", "self.a[1][0] = 1  # here", "`self.a[0]` and `self.a[1]`"),
        ("self.a = dict.fromkeys(P, set())", "self.a[oneof(P)].add(1)  # here", "`self.a[P2]`"),
        ("self.a = [Node()];; self.b = [*self.a]", "self.b[0].n = 1  # here", "`self.b[0]`"),
        ("self.a = EMPTY", "self.a.append(1)  # here", "`EMPTY` and `self.a`"),
        ("self.a = self.b = []", "self.a.append(1)  # here;; require(self.b)", "`self.b`"),
    ],
)
def test_mutating_a_shared_object_is_rejected(init: str, step: str, places: str) -> None:
    diagnostic = rejection(spec_with(init, step, top=f"EMPTY = [];;{PLAIN}"))
    assert diagnostic.code == "MC401"
    assert places in diagnostic.message


def test_mutating_a_deep_copy_of_shared_objects_is_rejected() -> None:
    step = "grid = copy.deepcopy(self.grid);; grid[0][0] = 1;; self.grid = grid"
    text = spec_with("self.grid = [[0]] * 2", step).replace("step(self):", "step(self):  # here")
    diagnostic = rejection(text)
    assert diagnostic.code == "MC401"
    assert "`self.grid[0]` and `self.grid[1]`" in diagnostic.message


def test_an_object_that_a_list_holds_twice_may_be_an_argument() -> None:
    extra = (
        "@action;;def drop(self, m: list):;;     require(m in self.net);;     self.net.remove(m)"
    )
    assert check(spec_with("self.net = [[0]] * 2", "pass", extra)).statistics.distinct == 3


def test_comparing_elements_of_a_sort_by_identity_adds_no_states() -> None:
    step = "self.b = oneof((self.a, [*self.a]))"
    claim = "@invariant;;def c(self, p: P): return any(p is q for q in P)"
    assert check(spec_with("self.a, self.b = [], []", step, claim)).statistics.distinct == 1


def test_sharing_is_remembered_when_it_moves_and_when_its_state_was_expanded_without_it() -> None:
    text = """
    class S(Spec):
        @init
        def start(self):
            self.a, self.b, self.c, self.turn = [], [], None, 0
        @action
        def move(self):
            require(self.c is None and self.turn == 0)
            self.c, self.b = self.b, None
        @action
        def mutate(self):
            require(self.c == [])
            self.c.append(1)  # here
        @action
        def wander(self):
            require(self.c is None)
            self.turn = (self.turn + 1) % 5
            if self.turn == 0:
                self.b = self.a
    """
    assert "`self.a` and `self.c`" in rejection(text).message


def test_sharing_without_mutation_is_accepted_and_adds_no_states() -> None:
    step = "self.b = oneof((self.a, self.a[:], EMPTY));; self.a = [*self.a, 0][:1]"
    result = check(spec_with("self.a, self.b = [], []", step, top="EMPTY = []"))
    assert (result.statistics.distinct, result.complete) == (3, True)


@pytest.mark.parametrize(
    ("make", "test"), [("Node()", "self.a == self.b"), ("[]", "self.a is self.b")]
)
def test_observable_sharing_is_part_of_the_state(make: str, test: str) -> None:
    claim = f"@invariant;;def distinct(self): return not {test}"
    result = check(spec_with(f"self.a, self.b = {make}, {make}", "self.b = self.a", claim, PLAIN))
    assert depths(result) == {"distinct": 1}


def test_a_constant_keeps_its_identity() -> None:
    text = spec_with("self.a = NOBODY", "assert self.a is NOBODY", top="NOBODY = object()")
    assert depths(check(text)) == {}


@pytest.mark.parametrize(
    ("top", "step", "name"),
    [
        ("SEEN = {1: set()}", "SEEN[1].add(1)  # here", "SEEN[1]"),
        ("N = 0", "global N;; N = 1  # here", "N"),
        ("class C:;;     count = 0", "C.count = 1  # here", "C.count"),
        ("def f(log=[]):;;     log.append(1)  # here", "f()", "a default argument of f"),
        (f"{PLAIN};;ROOT = Node()", "ROOT.n += 1  # here", "ROOT"),
        ("", "type(self).count = 1  # here", "S.count"),
    ],
)
def test_mutating_a_global_is_rejected(top: str, step: str, name: str) -> None:
    diagnostic = rejection(spec_with("self.x = 0", step, top=top))
    assert diagnostic.code == "MC402"
    assert f"`{name}`" in diagnostic.message


def test_a_claim_that_seldom_mutates_a_global_is_rejected_at_its_line() -> None:
    claim = "@invariant;;def c(self):;;     return self.x != 40 or not LOG.append(1)  # here"
    text = spec_with("self.x = 0", "self.x = (self.x + 1) % 50", claim, "LOG = []")
    assert rejection(text).code == "MC402"


def test_a_claim_that_returns_a_coroutine_is_an_error() -> None:
    claim = "async def f(self): return False;;@invariant;;def c(self): return self.f()"
    assert depths(check(spec_with("self.x = 0", "pass", claim))) == {"evaluation": 0}


@pytest.mark.parametrize("role", ["invariant", "step_invariant", "cover", "constraint"])
def test_a_claim_that_mutates_the_state_is_rejected(role: str) -> None:
    claim = f"@{role};;def c(self):;;     x = self.x;;     x.sort()  # here;;     return True"
    assert rejection(spec_with("self.x = [2, 1]", "pass", claim)).code == "MC403"


def test_a_claim_may_fill_a_cached_property() -> None:
    claim = (
        "@functools.cached_property;;def y(self): return 1;;@invariant;;def c(self): return self.y"
    )
    assert depths(check(spec_with("self.x = 0", "pass", claim))) == {}


def test_a_claim_may_read_a_missing_key_of_a_defaultdict() -> None:
    claims = (
        "@invariant;;def a(self): return not self.x[1];;@invariant;;def b(self): return not self.x"
    )
    assert depths(check(spec_with("self.x = defaultdict(set)", "pass", claims))) == {}


@pytest.mark.parametrize(
    "method",
    [
        "@action;;def draw(self):  # here;;     self.x = next(types.ids)",
        "@action;;def draw(self):  # here;;     require(next(types.ids) % 2)",
        "@invariant;;def draw(self):  # here;;     return next(types.ids) % 2",
    ],
)
def test_nondeterminism_is_rejected(method: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("types.ids", count(), raising=False)  # the hidden state of a library
    assert rejection(spec_with("self.x = 0", "pass", method)).code == "MC404"


CLASS_FACTORY = f"{PLAIN};;def make(): return type('Event', (), {{}});;Fixed = make()"


@pytest.mark.parametrize(
    ("method", "body", "place"),
    [
        ("start", "self.a = make()", "self.a"),
        ("step", "self.a = [Fixed(), Node()];; self.a[1].n = make()()", "self.a[...].n"),
        ("step", "e = make()();; self.a = lambda: e", "self.a"),
    ],
)
def test_a_class_that_each_run_defines_is_named(method: str, body: str, place: str) -> None:
    bodies = {"start": "self.a = None", "step": "pass", method: body}
    text = spec_with(bodies["start"], bodies["step"], top=CLASS_FACTORY)
    diagnostic = rejection(text.replace(f"{method}(self):", f"{method}(self):  # here"))
    assert diagnostic.code == "MC404"
    assert f"a new class `Event`, kept in `{place}`" in diagnostic.message
    assert "__class__" in diagnostic.help


def test_an_instance_of_a_new_class_may_be_given_a_fixed_class() -> None:
    step = "self.a = make()();; self.a.__class__ = Fixed"
    assert check(spec_with("self.a = None", step, top=CLASS_FACTORY)).statistics.distinct == 2


def test_a_fixed_class_is_not_blamed_for_nondeterminism(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("types.ids", count(), raising=False)
    draw = "@action;;def draw(self):  # here;;     self.a = [Fixed, Node][next(types.ids) % 2]()"
    diagnostic = rejection(spec_with("self.a = None", "pass", draw, top=CLASS_FACTORY))
    assert diagnostic.message == "`draw()` gives different results from the same state"


@pytest.mark.parametrize(
    "step",
    [
        "self.x = next(iter(self.s))  # here",
        "self.x = set(self.s).pop()  # here",
        "self.x = list(self.s)  # here",
        "self.x = [*self.s]  # here",
        "self.x, _ = self.s  # here",
        "self.x = min(self.s, key=len)  # here",
        "self.x = max({frozenset(k) for k in self.s})  # here",
        "self.x = ''.join(self.s)  # here",
        "self.x = {len(k): k for k in self.s}  # here",
        "for k in self.s:  # here;;     self.x = k",
        "d = {k: 0 for k in self.s}  # here;; self.x = max(d, key=d.get)",
        "q = [1, 2];; self.x = {(k, q.pop()) for k in self.s}  # here",
        "def take(k):;;     self.x = k;;     return True;; any(take(k) for k in self.s)  # here",
    ],
)
def test_a_result_that_depends_on_set_order_is_rejected(step: str) -> None:
    assert rejection(spec_with("self.s, self.x = {'a', 'b'}, 0", step)).code == "MC405"


def test_a_claim_that_depends_on_set_order_is_rejected() -> None:
    claim = "@invariant;;def c(self):;;     return list(self.s) == [1, 2]  # here"
    assert rejection(spec_with("self.s = {1, 2}", "pass", claim)).code == "MC405"


def test_a_loop_over_a_set_whose_order_does_not_matter_is_accepted() -> None:
    step = "self.x = {};;for k in self.s:;;     self.x[k] = oneof(bool)"
    assert check(spec_with("self.s, self.x = {1, 2}, 0", step)).statistics.distinct == 5


def test_changing_the_size_of_a_set_in_a_loop_over_it_raises_as_in_cpython() -> None:
    result = check(spec_with("self.s = {1, 2}", "for k in self.s:;;     self.s.discard(k)"))
    assert depths(result) == {"evaluation": 1}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "step",
    [
        "while True:  # here;;     try: pass;;     except BaseException: pass",
        "self.x = sum(itertools.count())  # here",
        "while oneof(bool):  # here;;     pass",
        "self.step()  # here",
    ],
)
def test_a_step_that_does_not_end_is_stopped(step: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (runs, claims):
        monkeypatch.setattr(module, "MAX_ITERATIONS", 1000)
    assert rejection(spec_with("self.x = 0", step)).code == "MC406"


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ("self.x = [(n for n in ())]  # here", "`self.x` holds a `generator`"),
        ("self.x = [];; self.x.append(self.x)  # here", "`self.x` holds a cyclic structure"),
        ("setattr(self, 'y', 1)  # here", "`y` is set on `S`, but is not a field"),
    ],
)
def test_an_unfreezable_value_is_rejected_with_its_field_and_step(step: str, problem: str) -> None:
    diagnostic = rejection(spec_with("self.x = 0", step))
    assert diagnostic.code == "MC407"
    assert diagnostic.message.startswith(f"in `step()`, {problem}")


def test_a_formula_that_depends_on_the_state_is_rejected() -> None:
    claim = "@temporal;;def c(self):;;     x = self.x  # here;;     return always(lambda: x == 0)"
    assert rejection(spec_with("self.x = 0", "self.x = 1", claim)).code == "MC408"


def test_a_parameter_without_a_finite_domain_is_rejected() -> None:
    action = "@action;;def put(self, n: int):  # here;;     self.x = n"
    assert "require(n in range(3))" in rejection(spec_with("self.x = 0", "pass", action)).help


def test_output_goes_to_standard_error_and_is_cut_short(capsys: pytest.CaptureFixture[str]) -> None:
    check(spec_with("self.x = 0", "print(self.x);; self.x = (self.x + 1) % 100"))
    out, err = capsys.readouterr()
    assert out == ""
    assert err.splitlines() == [
        *map(str, range(20)),
        "note: further output of the spec is not shown",
    ]


def test_a_lowered_spec_prints_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    text = PRELUDE + spec_with("self.x = False", "print(self.x);; self.x = True", "x: bool")
    explore(build_program(lower(load_spec_file(Path("spec.py"), {}, text=text), "S")))
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize(
    ("start", "mutation"),
    [
        ("{1, 2}", "self.x ^= {2, 3}"),
        ("{1, 2}", "self.x.add(2.5)"),
        ("{1: 2}", "self.x[1] = 2.0"),
        ("{1: [2]}", "self.x[1][0] = 3"),
    ],
)
def test_a_claim_may_not_change_one_entry_of_a_set_or_a_dict(start: str, mutation: str) -> None:
    claim = f"@invariant;;def holds(self):;;     {mutation}  # here;;     return True"
    assert rejection(spec_with(f"self.x = {start}", "pass", claim)).code == "MC403"


@pytest.mark.parametrize("table", ["{0: 0, 1: 2, 2: 1}", "{0: 1, 1: 2, 2: 0}"])
def test_a_search_goes_on_after_an_element_that_decides_it_or_raises(table: str) -> None:
    step = "self.x = any(2 // n == 2 for n in self.table.values())  # here"
    assert rejection(spec_with(f"self.table, self.x = {table}, False", step)).code == "MC409"
