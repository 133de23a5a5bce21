"""The accelerator of a spec that may depend on an iteration order agrees with the Python tier."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.tiers import require_compiled
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.ir.types import ListType
from modelcheck.results.verdict import Result
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, Target, load_target, prepare_spec
from modelcheck.source.diagnostic import SpecError
from tests.fuzz.ordered_loops import HEADER, generate
from tests.support.fuzzing import fuzz_spec_count


def _prepare(text: str) -> PreparedSpec:
    target = Target(Path("spec.py"), "S", text=text)
    file, (spec,) = load_target(target, ())
    return prepare_spec(target, (), file, spec)


def _search(text: str, engine: EngineOptions, *, keep_going: bool) -> Result | str:
    """Return the result, or the codes of the rejection."""
    options = Options(keep_going=keep_going, warns_of_stuck=True)
    try:
        return search_and_cross_check(_prepare(text), options, engine)
    except SpecError as error:
        return " ".join(diagnostic.code for diagnostic in error.diagnostics)


def engine_that_agrees(
    text: str,
    *,
    keep_going: bool = False,
    is_cross_checked: bool = False,
    may_differ_in_third_order: bool = False,
) -> str:
    """Check counts, verdicts and traces against the tier; return the engine, or the error codes."""
    if not _prepare(text).loaded.reasons:
        return "compiled"
    # The cross-check runs the tier, and so would hide a rejection that the search has missed.
    engine = EngineOptions(workers=1, cross_check=None if is_cross_checked else 0)
    actual = _search(text, engine, keep_going=keep_going)
    if isinstance(actual, Result) and actual.engine == "python":
        return "python"
    expected = _search(text, replace(engine, engine=Engine.PYTHON), keep_going=keep_going)
    if isinstance(actual, str):
        assert actual == expected or (may_differ_in_third_order and actual == "MC405"), text
        return actual
    assert actual.cross_check is None or actual.cross_check.disagreement is None, text
    assert replace(actual, engine="python", note=None) == expected, text
    return actual.engine


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(fuzz_spec_count(4)))
def test_a_generated_spec_has_the_result_of_the_tier(seed: int) -> None:
    # The tier tries only two orders of a set.  `test_generated_orders.py` checks MC405.
    engine_that_agrees(
        generate(seed),
        keep_going=seed % 2 == 0,
        is_cross_checked=True,
        may_differ_in_third_order=True,
    )


_IMPORTS = (
    "from dataclasses import dataclass\nfrom typing import *\nfrom annotated_types import *\n"
)
_RECORDS = "".join(
    f"@dataclass(frozen=True)\nclass {name}:\n    value: int\n" for name in ("A", "B", "C")
)


def _spec(fields: str, fill: str, use: str, extra: str = "", *, before: str = "") -> str:
    """Return a spec with the actions `fill` and `use`; lines are separated by `;;`."""

    def block(lines: str, indent: int) -> str:
        return "".join(f"{' ' * indent}{line}\n" for line in lines.split(";;"))

    return (
        f"{_IMPORTS}{HEADER}{_RECORDS}{block(before, 0)}"
        f"class S(Spec):\n{block(f'x: int = 0;;{fields}', 4)}"
        f"    @action\n    def fill(self, n: int):\n{block(f'require(n in range(3));;{fill}', 8)}"
        f"    @action\n    def use(self):\n{block(use, 8)}{block(extra, 4)}"
    )


_SET = "s: set[int] = set()", "self.s.add(n)"
_SINGLETON = "s: set[int] = set()", "self.s = {n}"
_DICT = "d: dict[int, int] = {}", "self.d[n] = n % 2"
_LAST = "for k in self.s:;;    self.x = k"
_NEWEST = "for k in self.d:;;    self.x = k"
_CLAIM = "@{};;def claim(self) -> bool:;;    return {}".format
_GAP = "s: set[int] = {0, 1, 2};;d: dict[int, int] = {0: 1, 2: 1}", "pass"
_ONCE = "require(self.x == 0);;self.x = len(list(self.s)[:1])"
_SEARCH = "any(self.d[k] for k in self.s)"
"""With the fields of `_GAP`, this raises in neither canonical nor reverse order."""
_TEMPORAL = "@temporal;;def claim(self):;;    return {}".format
_PROCESS = (
    "@process(Node, fair='weak');;def worker(self, me: Node):;;    seen = self.x;;    yield;;"
    "    for k in self.s:;;        self.x = max(k, seen)"
)
_BOX = (
    "class Box(Component):;;    used: bool;;    def __init__(self, size: int):;;"
    "        self.size = size;;        self.used = False;;"
    "def first(table):;;    for key in table:;;        return key"
)
_PICKER = (
    f"{_BOX};;class Picker(NamedTuple):;;    key: int;;"
    "    def __neg__(self):;;        return first({2: 0, 1: 0});;"
    "    def __getitem__(self, index):;;        return -self;;"
    "PICKER = Picker(0)"
)


def _with_constant(value: str, fields: str = "pass", extra: str = "", *, before: str) -> str:
    """Return a spec that may depend on an order, and whose claim is that `value` is 1."""
    claim = _CLAIM("invariant", f"{value} == 1")
    fields = f"{_SINGLETON[0]};;{fields}"
    return _spec(fields, _SINGLETON[1], _LAST, f"{extra};;{claim}", before=before)


def _with_history(start: str, events: str) -> str:
    """Return a spec that depends on the order of a dict, and whose `@init` makes a history."""
    return _spec(
        f"{_DICT[0]};;history: BroadcastHistory[Node, int]",
        _DICT[1],
        f"{_NEWEST};;{events}",
        f"@init;;def start(self):;;    self.history = BroadcastHistory(Node, {start})",
        before="from modelcheck.guarantees import BroadcastHistory",
    )


def _with_nested_boxes(size: str) -> str:
    """Return a spec whose `@init` makes a component that makes another."""
    crate = (
        "class Crate(Component):;;    def __init__(self, size: int):;;        self.box = Box(size)"
    )
    start = f"self.crate = Crate({size});;    self.x = oneof([0, 1])"
    return _with_constant(
        "self.crate.box.size",
        "crate: Crate",
        f"@init;;def start(self):;;    {start}",
        before=f"{_BOX};;{crate}",
    )


_SEND_ONCE = "require(self.x == 2 and len(self.d) == 1);;self.d[0] = 0;;n = oneof(Node)"
_QUICK = {
    "a set in which the order never matters": (_spec(*_SINGLETON, _LAST), "native"),
    "a set in which it does": (_spec(*_SET, _LAST), "MC405"),
    "a bug that needs the order of a dict": (
        _spec(*_DICT, _NEWEST, _CLAIM("invariant", "self.x != 1 or len(self.d) < 3")),
        "native",
    ),
}
_THOROUGH = {
    "a step that only canonical order enables": (
        _spec(*_SET, "a = 0;;for k in self.s:;;    require(k >= a);;    a = k"),
        "MC405",
    ),
    "a step that only reverse order enables": (
        _spec(*_SET, "a = 2;;for k in self.s:;;    require(k <= a);;    a = k"),
        "MC405",
    ),
    "an order-dependent guard": (_spec(*_SET, "require(list(self.s)[:1] == [1])"), "MC405"),
    "an order-dependent final": (
        _spec(
            "s: set[int] = set()",
            "require(n not in self.s);;self.s.add(n)",
            "require(self.x)",
            _CLAIM("final", "list(self.s)[:1] == [0]"),
        ),
        "MC405",
    ),
    "an order-dependent init": (
        _spec(*_SET, "pass", "@init;;def start(self):;;    self.x = list({1, 2})[0]"),
        "MC405",
    ),
    "an init in which the order does not matter": (
        _spec(*_SET, "pass", "@init;;def start(self):;;    self.x = list({1, 3})[0] % 2"),
        "native",
    ),
    "a search of a set that may raise between two matches": (
        _spec(
            "s: set[int] = set();;d: dict[int, int] = {0: 1, 2: 1}",
            "self.s = {0, 1, 2}",
            "self.x = self.has() * len(list(self.s)[:1])",
            "def has(self) -> int:;;    for k in self.s:;;        if self.d[k]:;;"
            "            return 1;;    return 0",
        ),
        "MC409",
    ),
    "a search of an ordered dict that may raise after a match": (
        _spec(
            "d: dict[int, int] = {}",
            "self.d = {1: 1, 0: 0}",
            f"require(any(1 // v for v in self.d.values()));;{_NEWEST}",
        ),
        "MC409",
    ),
    "equal dicts in different orders": (
        _spec(*_DICT, f"require(self.d == {{0: 0, 1: 1}});;{_NEWEST}"),
        "native",
    ),
    "a dict whose order only the tier's analysis keeps": (
        _spec(
            f"{_DICT[0]};;{_SINGLETON[0]}",
            f"{_DICT[1]};;{_SINGLETON[1]}",
            f"{_LAST};;for k in self.d:;;    self.d[k] = 0",
        ),
        "native",
    ),
    "a dict of lists": (
        _spec(
            "d: dict[int, list[int]] = {}",
            "require(len(self.d.get(n, [])) < 2);;self.d.setdefault(n, []).append(n)",
            "for k, items in self.d.items():;;    self.x = items.pop() if items else k",
        ),
        "native",
    ),
    "a dict with fixed symmetric keys": (
        _spec(
            "d: dict[Node, int] = {p: 0 for p in Node}",
            "self.d[oneof(Node)] = n",
            "for v in self.d.values():;;    self.x = v",
        ),
        "native",
    ),
    "a local dict": (
        _spec(
            "log: list[int] = []",
            "require(len(self.log) < 3);;self.log.append(n)",
            "seen = {};;for k in self.log:;;    seen[k] = seen.get(k, 0) + 1;;"
            "self.x = max(seen, key=lambda k: seen[k], default=0)",
        ),
        "native",
    ),
    "a process": (_spec(*_SINGLETON, "pass", _PROCESS), "native"),
    "a dict that is filled from a set": (
        _spec(
            f"{_SET[0]};;{_DICT[0]}",
            _SET[1],
            "self.d = {k: 0 for k in self.s};;self.x = len(list(self.d)[1:])",
        ),
        "python",
    ),
    "an inner dict whose order is stored": (
        _spec(
            f"d: dict[int, dict[int, int]] = {{0: {{}}}};;{_SINGLETON[0]}",
            f"self.d[0][n] = 1;;{_SINGLETON[1]}",
            f"{_LAST};;for k in self.d[0]:;;    self.d[0][k] = 0",
        ),
        "native",
    ),
    "a constant dict": (
        _spec(*_SET, "for k in {2: 0, 1: 0}:;;    self.x = k"),
        "native",
    ),
    "a choice after the loop": (_spec(*_SINGLETON, f"{_LAST};;self.x = oneof([0, 1])"), "native"),
    "a length bound that only the tier checks": (
        _spec("d: Annotated[dict[int, int], MaxLen(2)] = {}", _DICT[1], _NEWEST),
        "python",
    ),
    "a bound on an optional number": (
        _spec(
            f"y: Annotated[int | None, Le(1)] = None;;{_DICT[0]}",
            f"self.y = n;;{_DICT[1]}",
            _NEWEST,
        ),
        "python",
    ),
    "a dict that is updated from a `Map`, which is sorted": (
        _spec(
            _DICT[0],
            "self.d.update(Map({2: 0, 1: 0}))",
            _NEWEST,
            _CLAIM("invariant", "self.x != 2"),
        ),
        "python",
    ),
    "a dict that has all elements of a sort, and gains other keys": (
        _spec(
            f"d: dict[Node | int, int] = {{p: 0 for p in Node}};;{_SINGLETON[0]}",
            f"self.d[n] = 0;;{_SINGLETON[1]}",
            f"{_LAST};;for j in self.d:;;    self.d[j] = 0",
        ),
        "native",
    ),
    "the middle of a set of tuples, which the tier sorts by length": (
        _spec(
            "s: set[tuple[int, ...]] = {(2,), (0, 1), (0, 3, 4)}",
            "pass",
            "self.x = len(list(self.s)[1])",
            _CLAIM("invariant", "self.x != 2"),
        ),
        "MC405",
    ),
    "the middle of a set that `<` does not order, in init": (
        _spec(
            "s: set[A | B | C] = {A(2), B(0), C(1)}",
            "pass",
            "pass",
            "@init;;def start(self):;;    self.x = list(self.s)[1].value;;"
            + _CLAIM("invariant", "self.x != 0"),
        ),
        "MC405",
    ),
    "a search that may raise in init": (
        _spec(*_GAP, _ONCE, f"@init;;def start(self):;;    self.x = int({_SEARCH}) - 1"),
        "MC409",
    ),
    "a search that may raise in a final": (
        _spec(_GAP[0], "require(self.x == 0)", _ONCE, _CLAIM("final", _SEARCH)),
        "MC409",
    ),
    "a search that may raise in a recoverable claim": (
        _spec(*_GAP, _ONCE, _CLAIM("recoverable", _SEARCH)),
        "MC409",
    ),
    "a search that may raise in a temporal claim": (
        _spec(*_GAP, _ONCE, _TEMPORAL(f"always(eventually(lambda: {_SEARCH}))")),
        "MC409",
    ),
    "a search that may raise in a fair method": (
        _spec(
            *_GAP,
            _ONCE,
            f"@fair('weak');;def moves(self) -> bool:;;    return {_SEARCH};;"
            + _TEMPORAL("eventually(lambda: self.x == 1)"),
        ),
        "MC409",
    ),
    "a temporal claim that holds": (
        _spec(
            *_DICT,
            _NEWEST,
            "@fair('weak');;def grows(self) -> bool:;;    return len(self.d) > len(old(self).d);;"
            + _TEMPORAL("leads_to(lambda: 2 in self.d, lambda: len(list(self.d)[1:]) == 2)"),
        ),
        "native",
    ),
    "a constant that takes the order of a set on import": (
        _with_constant("9 - FIRST", before="FIRST = next(iter({8, 1}))"),
        "python",
    ),
    "a constant that takes the order of a `Map` on import": (
        _with_constant("KEYS[0]", before="KEYS = list(Map({1: 0, 0: 0}))"),
        "python",
    ),
    "a constant that sorts a set": (
        _with_constant("KEYS[0]", before="KEYS = sorted({8, 1})"),
        "native",
    ),
    "a component's argument that takes the order of a dict": (
        _with_constant("self.box.size", "box: Box = Box(first({2: 0, 1: 0}))", before=_BOX),
        "python",
    ),
    "a component's argument that takes the order of a set, in init": (
        _with_constant(
            "9 - self.box.size",
            "box: Box = Box(0)",
            "@init;;def start(self):;;    size = [*{8, 1}][0];;    self.box = Box(size)",
            before=_BOX,
        ),
        "MC405",
    ),
    **{
        f"a component's argument that takes an order in `{argument}`": (
            _with_constant("self.box.size", f"box: Box = Box({argument})", before=_PICKER),
            "python",
        )
        for argument in ("-PICKER", "PICKER[0]")
    },
    "a history that is made in init": (
        _with_history(
            "promises=('no_creation',)",
            f"{_SEND_ONCE};;self.history.broadcast(n, 1);;self.history.deliver(n, 1)",
        ),
        "native",
    ),
    "a violated history that is made in init, with a callback": (
        _with_history(
            "promises=('validity', 'no_creation'), is_correct=lambda n: self.x < 3",
            f"{_SEND_ONCE};;self.history.deliver(n, 1)",
        ),
        "native",
    ),
    "nested components that are made in init": (_with_nested_boxes("1"), "native"),
    "a violation in nested components that are made in init": (_with_nested_boxes("2"), "native"),
    "a nested component whose argument takes the order of a dict": (
        _with_nested_boxes("first({2: 0, 1: 0})"),
        "python",
    ),
    "a nested component whose argument takes the order of a set": (
        _with_nested_boxes("9 - [*{8, 1}][0]"),
        "MC405",
    ),
    "a component's argument that takes no order": (
        _with_constant("self.box.size", "box: Box = Box(len(range(3)) - 2)", before=_BOX),
        "native",
    ),
    "a default of a `defaultdict` that takes the order of a set": (
        _spec(
            f"d: defaultdict[int, list[int]] = defaultdict(lambda: list(KEYS));;{_SINGLETON[0]}",
            _SINGLETON[1],
            f"{_LAST};;self.x = self.d[0][0]",
            before="from collections import defaultdict;;KEYS = frozenset({8, 1})",
        ),
        "MC405",
    ),
    "an empty `Map` in a field that is declared as a dict": (
        _spec(
            "d: Mapping[int, int] = Map()",
            "require(n == 2 - len(self.d));;self.d = self.d | {n: 0}",
            "self.x = next(iter(self.d), 0)",
            _CLAIM("invariant", "self.x != 1"),
        ),
        "python",
    ),
    "an evaluation error": (_spec(*_DICT, f"{_NEWEST};;assert self.x < 2"), "python"),
}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        *(pytest.param(*case, id=name) for name, case in _QUICK.items()),
        *(pytest.param(*case, id=n, marks=pytest.mark.thorough) for n, case in _THOROUGH.items()),
    ],
)
def test_a_spec_is_searched_natively_only_where_that_gives_the_result_of_the_tier(
    text: str, expected: str
) -> None:
    assert engine_that_agrees(text, may_differ_in_third_order=expected == "MC405") == expected


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "use",
    [
        "self.e[0] = 1",
        "self.e[oneof([0, 1])] = 0",
        "self.e = dict(Map({0: 1}))",
        "self.e = {k: 0 for k in {0, 1}};;self.x = oneof([0, 1])",
    ],
)
def test_a_dict_is_not_made_a_list_because_another_field_of_its_type_is(use: str) -> None:
    text = _spec(f"{_DICT[0]};;e: dict[int, int] = {{}}", f"{_DICT[1]};;{_NEWEST}", use)
    fields = compile_accelerator(_prepare(text).loaded).module.fields
    assert [field.name for field in fields if isinstance(field.type, ListType)] == ["d"]


_OBSTACLES = {
    "`oneof`": (
        _spec(*_SINGLETON, f"{_LAST} * oneof([0, 1])"),
        ("in self.s:", "in sorted(self.s):"),
    ),
    "keep the iteration order of `self.c`": (
        _spec(
            f"{_DICT[0]};;c: Counter[int] = Counter()",
            f"{_DICT[1]};;self.c[n] = 1",
            f"{_NEWEST};;require(list(self.c)[:1] == [1])",
            before="from collections import Counter",
        ),
        ("list(self.c)", "sorted(self.c)"),
    ),
    "reads at two keys": (
        _spec(
            "d: defaultdict[int, int] = defaultdict(int)",
            "self.x = self.d[n] + self.d[0]",
            _NEWEST,
            before="from collections import defaultdict",
        ),
        (" + self.d[0]", "; self.x += self.d[0]"),
    ),
}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("cause", _OBSTACLES)
@pytest.mark.usefixtures("without_order_presumption")
def test_a_report_starts_with_what_prevents_an_accelerator_and_its_rewrite_works(
    cause: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text, rewrite = _OBSTACLES[cause]
    path = tmp_path / "spec.py"
    path.write_text(text, encoding="utf-8")
    run(["check", str(path), "--json"])
    assert cause in json.loads(capsys.readouterr().out)["not_compiled"][0]["message"]
    rewritten = _prepare(text.replace(*rewrite)).loaded
    assert not rewritten.reasons or compile_accelerator(rewritten)


@pytest.mark.parametrize(
    "build", ["keys = [k for k in self.d]", "keys = [0];;for k in self.d:;;    keys.append(k)"]
)
def test_a_note_names_the_dict_from_which_a_list_has_its_order(build: str) -> None:
    reasons = _prepare(_spec(*_DICT, f"{build};;self.x = keys[-1]")).loaded.reasons
    assert "`self.d`" in reasons[-1].message


def _with_identity_test(test: str) -> str:
    """Return a spec in which `a` and `b` are always equal, and sometimes one object."""
    return _spec(
        f"{_DICT[0]};;cells: list[Cell] = [Cell(), Cell()];;a: A = A(0);;b: A = A(0)",
        f"{_DICT[1]};;self.a = A(0);;self.b = self.a if n else A(0)",
        f"{_NEWEST};;if {test}:;;    self.x = 3",
        _CLAIM("invariant", "self.x != 3 or len(self.d) < 3"),
        before="@dataclass;;class Cell:;;    n: int = 0",
    )


@pytest.mark.thorough
def test_an_identity_test_of_objects_merges_only_the_sharing_of_frozen_records() -> None:
    text = _with_identity_test("self.cells[self.x % 2] is self.cells[1]")
    native = _search(text, EngineOptions(workers=1), keep_going=True)
    tier = _search(text, EngineOptions(keeps_counts=True), keep_going=True)
    by_keys = _search(
        _with_identity_test("self.x % 2 == 1"), EngineOptions(engine=Engine.PYTHON), keep_going=True
    )
    assert (native.engine, tier.engine) == ("native", "python")
    assert native.violated
    assert native.properties == tier.properties
    assert native.statistics == by_keys.statistics != tier.statistics


def test_an_identity_test_of_frozen_records_is_not_accelerated() -> None:
    with pytest.raises(SpecError):
        compile_accelerator(_prepare(_with_identity_test("self.a is self.b")).loaded)


def _with_counter(use: str) -> str:
    return _spec(
        f"{_DICT[0]};;c: Counter[int] = Counter()",
        "self.c[n] = 1",
        f"{use};;{_NEWEST}",
        _CLAIM("invariant", "self.x != 3"),
        before="from collections import Counter",
    )


@pytest.mark.thorough
def test_the_order_of_a_counter_that_nothing_observes_adds_no_states() -> None:
    text = _with_counter("total = 0;;for k in self.c:;;    total += k;;self.d[0] = self.x = total")
    native = _search(text, EngineOptions(workers=1), keep_going=True)
    tier = _search(text, EngineOptions(keeps_counts=True), keep_going=True)
    in_order = text.replace("in self.c:", "in sorted(self.c):")
    merged = _search(in_order, EngineOptions(engine=Engine.PYTHON), keep_going=True)
    assert (native.engine, tier.engine) == ("native", "python")
    assert native.cross_check.disagreement is None
    assert native.properties == tier.properties
    assert native.statistics == merged.statistics != tier.statistics


@pytest.mark.thorough_except(
    "self.d = dict(self.c)", "for k, _ in self.c.most_common(1):;;    self.x = k"
)
@pytest.mark.parametrize(
    "use",
    [
        "self.d = dict(self.c)",
        "self.d.update(self.c)",
        "self.d = {k: 0 for k in self.c}",
        "for k in self.c:;;    self.d[k] = 0",
        "for k, _ in self.c.most_common(1):;;    self.x = k",
        "self.x = max(self.c, key=lambda k: self.c[k], default=0)",
        "self.x = next(iter(self.c), 0)",
        "self.x = list(self.c.elements())[0]",
    ],
)
def test_an_observed_order_of_a_counter_is_not_accelerated(use: str) -> None:
    spec = _prepare(_with_counter(use)).loaded
    assert spec.reasons
    with pytest.raises(SpecError):
        compile_accelerator(spec)


_MERGED_CHANGES = {
    "counter": (
        "c: Counter[int] = Counter({0: 1, 1: 1})",
        "k = oneof([0, 1]);;del self.c[k];;self.c[k] = 1;;t = 0;;for j in self.c:;;    t += j",
    ),
    "sharing": (
        "cells: list[Cell] = [Cell(), Cell()];;a: A = A(0);;b: A = A(0)",
        "k = oneof([0, 1]);;self.b = self.a if self.cells[k] is self.cells[0] else A(0)",
    ),
}
_STUTTER_OBSERVERS = {
    "temporal": _TEMPORAL("always(lambda: not happened(self.use))"),
    "constraint": _CLAIM("constraint", "not happened(self.use)"),
    "possible": _CLAIM("invariant", "not possible(self.use)"),
    "timeout": "@action(timeout=True);;def late(self):;;    self.x = 7",
}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("observer", _STUTTER_OBSERVERS)
@pytest.mark.parametrize("change", _MERGED_CHANGES)
def test_states_are_not_merged_if_it_matters_whether_a_step_stutters(
    change: str, observer: str
) -> None:
    fields, use = _MERGED_CHANGES[change]
    text = _spec(
        f"{_DICT[0]};;{fields}",
        f"{_DICT[1]};;{_NEWEST}",
        use,
        _STUTTER_OBSERVERS[observer],
        before="from collections import Counter;;@dataclass;;class Cell:;;    n: int = 0",
    )
    with pytest.raises(SpecError) as raised:
        compile_accelerator(_prepare(text).loaded)
    assert observer in raised.value.diagnostics[0].message


def test_other_commands_see_no_ir_of_an_accelerated_spec() -> None:
    loaded = _prepare(_spec(*_SINGLETON, _LAST)).loaded
    assert not loaded.module.has_bodies
    with pytest.raises(SpecError, match="mc prove"):
        require_compiled(loaded, "`mc prove`")


@pytest.mark.thorough
def test_a_report_names_the_native_engine_and_the_checks_that_did_not_run(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "spec.py"
    path.write_text(_spec(*_DICT, _NEWEST, _CLAIM("invariant", "self.x < 3")), encoding="utf-8")
    assert run(["check", str(path), "--json", "--engine", "native"]) == 0
    report = json.loads(capsys.readouterr().out)
    assert (report["engine"], "not_compiled" in report) == ("native", False)
    assert report["skipped_checks"]


@pytest.mark.thorough
def test_a_report_advises_no_command_that_refuses_an_accelerated_spec(
    tmp_path: Path, capfd: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "spec.py"
    path.write_text(_spec(*_DICT, _NEWEST, _CLAIM("invariant", "self.x < 3")), encoding="utf-8")
    run(["check", str(path), "--max-depth", "2"])
    output = capfd.readouterr().out
    assert "--hunt" in output
    assert "mc prove" not in output
