"""Sharing and uses of `self` leave the caches on, and what is still slow is reported."""

from __future__ import annotations

import random
import sys
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.python_tier import PRELUDE, check, declared_program, depths, spec_with

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options
from modelcheck.engines.python.tier import runs, steps, system
from modelcheck.engines.python.tier.memo.bindings import Callee
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.report.notes import slowdowns_json
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers import python
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import NO_SPAN
from modelcheck.tier_runtime.slow_modes import EAGER_MODES, SlowMode

CELL = "@dataclass;;class Cell:;;     n: int = 0"
BOX = "class Box(Component):;;     def __init__(self): self.items = [0]"
HOLDER = "@process;;def hold(self):;;     cell = self.a;;     yield 'held';;     cell.n = 1"


@pytest.mark.parametrize(
    ("start", "step", "extra", "top"),
    [
        ("self.a = Lock()", "pass", "", "from modelcheck.components import Lock"),
        (
            "self.a = Cell()",
            "self.a.join([])",
            "",
            f"{CELL};;     def join(self, xs): xs.append(self)",
        ),
        (
            "self.a = Cell()",
            "self.a.show()",
            "",
            f"{CELL};;     def show(self): text = f'{{self}}'",
        ),
        ("self.a = 0", "types.SimpleNamespace(spec=self).spec.a = 1", "", ""),
        ("self.a = Cell()", "self.a.x = 1;; del self.a.x", "", CELL),
        ("self.a, self.b = [], []", "self.b = self.a", "", ""),
        ("self.a = self.b = []", "require(self.a is self.b);; self.b = []", "", ""),
        ("self.a = Cell()", "self.a.n = 0", HOLDER, CELL),
    ],
)
def test_steps_do_not_run_again_for_each_value_of_an_unread_field(
    start: str, step: str, extra: str, top: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    calls: list[object] = []
    run = runs.MethodRunner.run_choices
    monkeypatch.setattr(runs.MethodRunner, "run_choices", lambda *args: calls.append(run(*args)))
    monkeypatch.setattr(steps, "THOROUGH_RUNS", 1)
    result = check(spec_with(f"self.unread = oneof(range(100));; {start}", step, extra, top))
    assert len(calls) < result.statistics.distinct / 2


def test_an_instance_at_another_label_is_disabled_whatever_it_holds(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    names: list[str] = []
    monkeypatch.setattr(Callee, "count_miss", lambda callee: names.append(callee.method.name))
    holder = HOLDER.replace("@process", "@process([0])").replace("(self)", "(self, k)")
    check(spec_with("self.a = Cell()", "self.a.n = oneof(range(30))", holder, CELL))
    assert names.count("hold_start") < 45  # It is enabled in 30 states, and disabled in 60.


def outcome(text: str, *, is_cached: bool) -> object:
    """Return the result of a search; without the caches, each run thaws the whole state."""
    spec = declare(load_spec_file(Path("spec.py"), {}, text=PRELUDE + text), "S")
    assert spec.description is not None
    assert EAGER_MODES.isdisjoint(spec.description.observations.slow_modes)
    if not is_cached:
        seen = replace(spec.description.observations, slow_modes={SlowMode.REFLECTION: NO_SPAN})
        spec = replace(spec, description=replace(spec.description, observations=seen))
    try:
        result = python.explore(build_program(spec), Options(Limits(states=150), keep_going=True))
    except SpecError as error:
        return [(each.message, each.span) for each in error.diagnostics]
    return result.statistics.distinct, result.statistics.generated, result.actions, depths(result)


def generated_spec(seed: int) -> str:
    """Return a spec whose actions and processes move, share, compare and mutate cells."""
    rng = random.Random(seed)  # noqa: S311  # to be repeatable
    places = ["self.a", "self.b", "self.d[1]", "self.d[2]", "self.box.items[0]"]
    test = rng.choice(["is", "=="])
    moves = ["{0} = Cell()", "{0} = Cell(1 - {1}.n)", "{0}, {1} = {1}, {0}", "self.out = {0}.n"]
    moves += [f"require({{0}} {test} {{1}}); self.out = 2", "self.d[0] = 0", "self.d.pop(0, 0)"]
    moves += ["self.box = Box()", "{0}, {1} = copy.deepcopy(({0}, {1}))"]
    share, mutate = "{0} = {1}", "{0}.n = 1 - {0}.n"
    risky = rng.choice([[share], [mutate], [share, mutate]])
    lines = [
        x.format(*rng.sample(places, 2)) for x in rng.choices(risky, k=2) + rng.sample(moves, 4)
    ]
    extra = [f"@action;;def act_{n}(self): {line}" for n, line in enumerate(lines[1:])]
    first, second, third = rng.sample(places, 3)
    extra.append(f"@invariant;;def apart(self): return not ({first} {test} {second} and self.out)")
    if share not in risky or rng.random() < 0.5:
        use = rng.choice(risky).format(*rng.sample(["cell", third], 2))
        body = [f"cell = {first} if k else {second}", "yield 'held'", "require(not cell.n)", use]
        wrapped = rng.choice(["[cell]", "deque([0, cell])", "{0: 0, -1: cell}", "(cell,)"])
        body += [f"kept, seen = {wrapped}, cell.n", "yield 'kept'", "require(seen == k)"]
        body.append(f"self.out = int(kept[-1] {test} {first})")
        fault = rng.choice(["", "cancels=1", "crashes=1", "restarts=1"])
        extra.append(";;     ".join([f"@process(range(2), {fault});;def hold(self, k):", *body]))
    start = "self.a, self.b, self.d, self.out = Cell(), Cell(), {2: Cell(), 1: Cell()}, 0"
    cell = CELL.replace("@dataclass", f"@dataclass(eq={rng.random() < 0.7})")
    top = f"{cell};;{BOX.replace('[0]', '[Cell()]')}"
    return spec_with(f"{start};; self.box = Box()", lines[0], ";;".join(extra), top)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("seed", range(8))
def test_the_caches_change_no_result_of_a_spec_with_sharing(seed: int) -> None:
    text = generated_spec(seed)
    assert outcome(text, is_cached=True) == outcome(text, is_cached=False)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("start", "step", "use"),
    [
        ("self.a = {}", "self.a[oneof([1, 2])] = 0", "self.out = [*held]"),
        ("self.a = {}", "self.a[oneof([1, 2])] = 0;; self.out = [*self.a]", "held.pop(1, 0)"),
        ("self.a = Counter()", "self.a[0] = 1", "held[0] = 0"),
        (
            "self.a = Cell();; self.b = {self.a, Cell()}",
            "self.out = oneof(self.b) is self.a",
            "self.a = Cell()",
        ),
        ("self.a = TABLE", "self.a = []", "self.out = len(held)"),
        ("self.a = TABLE", "self.a = []", "held.append(1)"),
    ],
)
def test_the_caches_respect_the_orders_and_ties_of_held_objects(
    start: str, step: str, use: str
) -> None:
    hold = f"@process;;def hold(self):;;     held = self.a;;     yield 'held';;     {use}"
    top = "TABLE = [0];;class Cell: ..."
    text = spec_with(f"self.out, self.unread = None, oneof(range(3));; {start}", step, hold, top)
    assert outcome(text, is_cached=True) == outcome(text, is_cached=False)


@pytest.mark.parametrize(
    "step",
    [
        "copy.copy(self).f[0] = 1",
        "copy.copy(self.box).items[0] = 1",
        "self.f[0] = 1;; other = copy.deepcopy(self);; other.f[0] += 1;; self.n = other.f[0]",
        "self.n = [self][0].__class__.n + 1",
    ],
)
def test_a_copy_and_the_class_of_a_lazy_instance_behave_as_in_cpython(step: str) -> None:
    claim = "@invariant;;def zero(self): return self.f[0] + self.box.items[0] + self.n == 0"
    text = spec_with("self.f = [0];; self.box = Box()", step, f"n: int = 0;;{claim}", BOX)
    assert depths(check(text)) == {"zero": 1}


@pytest.mark.parametrize(
    ("mode", "step", "line"),
    [
        (SlowMode.REFLECTION, "self.b = len(vars(self))", "vars"),
        (SlowMode.REFLECTION, "del self.b;; self.b = 1", "del"),
        (SlowMode.OPAQUE_MODULE, "import pprint;; self.b = len([self])", "import"),
        (SlowMode.IDENTITY, "require(self.a is not self.b)", "is not"),
        (SlowMode.FROZEN_WRITES, "object.__setattr__(self, 'b', 1)", "__setattr__"),
        (SlowMode.RAW_ACCESS, "import gc", "import"),
        (SlowMode.PACKAGE, "import pluggy", "import"),
        (SlowMode.SHARING, "self.b = self.a", "def step"),
        (SlowMode.MIRRORS, "self.a = {k: 0 for k in {1, 2}};; list(self.a)", "def step"),
        (SlowMode.TIES, "self.b = {0: 1, 1: 1.0}", "def step"),
    ],
)
def test_a_long_search_names_the_line_of_a_slow_mode(
    mode: SlowMode, step: str, line: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = spec_with("self.a, self.b = [], []", step)
    program = declared_program(text)
    assert not slowdowns_json(python.explore(program))
    monkeypatch.setattr(system, "_MIN_SLOW_STATES", 1)
    (slowdown,) = python.explore(program).slowdowns
    reason, fix = mode.value
    assert slowdown.cause.reason == reason.format(step="step", cls="list")
    assert slowdown.cause.help == fix
    assert line in (PRELUDE + text).splitlines()[slowdown.cause.span.line - 1]


def test_the_shadows_of_a_single_state_make_a_search_long(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system, "_MIN_SLOW_STATES", 3)
    step = "self.a[oneof(range(3))] = self.a[oneof(range(3))]"
    text = spec_with("self.a = [Cell(), Cell(), Cell()]", step, "", CELL)
    result = python.explore(declared_program(text))
    assert result.statistics.distinct == 1
    (slowdown,) = result.slowdowns
    assert slowdown.cause.reason == "`step` leaves a mutable `Cell` in two places"


@pytest.mark.parametrize(
    ("top", "step"),
    [
        ("import installed", "self.out = 'items' in installed.fields(self.box)"),
        ("import installed", "self.out = 'f' in installed.get(self)"),
        ("import builtins", "self.out = 'f' in builtins.vars(self)"),
        ("import operator", "self.out = 'items' in operator.attrgetter('box.__dict__')(self)"),
        ("", "self.out = eval('len(vars(spec))', {'spec': self}) > 0"),
        ("", "self.out = hasattr(functools.update_wrapper(lambda: 0, self), 'f')"),
        (
            "from unittest.mock import patch",
            "self.f[0] = 1;; with patch.object(self, 'f', []): pass;; self.out = self.f[0]",
        ),
        ("", "self.out = not hasattr(type(self), 'f')"),
        ("", "self.out = not hasattr(type(self), 'box')"),
        ("", "self.out = type(self)().default"),
    ],
)
def test_code_that_is_handed_the_spec_sees_its_fields_as_in_cpython(
    top: str, step: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(sys.modules, "installed", SimpleNamespace(fields=vars, get=vars))
    extra = "default: int = 1;;@invariant;;def zero(self): return not self.out"
    top = f"{top};;{BOX};;{CELL};;     def join(self, cells): cells.append(self)"
    text = spec_with("self.out, self.f = 0, [0];; self.box = Box()", step, extra, top)
    assert depths(check(text)) == {"zero": 1}


@pytest.mark.parametrize("call", ["fields(self.box)", "total(self)"])
def test_a_package_sees_the_fields_of_a_spec_or_component_that_only_it_is_given(call, monkeypatch):
    monkeypatch.setitem(sys.modules, "installed", SimpleNamespace(fields=vars, total=vars))
    step = f"self.out = not {{'f', 'items'}}.isdisjoint(installed.{call})"
    claim = "@invariant;;def zero(self): return not self.out"
    start = "self.out, self.f = 0, [0];; self.box = Box()"
    assert depths(check(spec_with(start, step, claim, f"import installed;;{BOX}"))) == {"zero": 1}
