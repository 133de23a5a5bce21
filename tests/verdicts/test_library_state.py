"""What a library keeps outside the state gives CPython's verdict or a rejection, in any folder."""

from __future__ import annotations

import gc
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Final, TypeAlias

import pytest
from support.python_tier import PRELUDE, depths, spec_with

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.tiers import select_tier
from modelcheck.crosscheck import rules
from modelcheck.engines.options import Options
from modelcheck.engines.python.tier.audit import cache_audit
from modelcheck.lang import Component, Spec
from modelcheck.lang.defaults import find_sentinels
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.runner.speculation import Speculation
from modelcheck.source.diagnostic import SpecError

Check: TypeAlias = Callable[..., str]


@pytest.fixture(params=["src", "site-packages"])
def check(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Check]:
    """Return "holds", "violated" or a diagnostic, for a spec over the package `lib`."""

    def run(library: str, init: str, step: str, claim: str = "True", extra: str = "") -> str:
        package, path = tmp_path / request.param / "held", tmp_path / "specs" / "spec.py"
        package.mkdir(parents=True)
        path.parent.mkdir()
        (package / "__init__.py").write_text(library)
        (package / "other.py").write_text("SEEN = set()\nclass Base:\n  seen = set()")
        monkeypatch.syspath_prepend(package.parent)
        members = f"@invariant;;def c(self): return {claim};;{extra}"
        path.write_text(PRELUDE + spec_with(init, step, members, "import held as lib"))
        try:
            file = load_spec_file(path, {})
            result = Speculation().run(
                lambda options: explore(
                    build_program(declare(file, "S", (), options)), Options(Limits(states=100))
                ),
            )
        except SpecError as error:
            return f"{error.diagnostics[0].code} {error.diagnostics[0].message}"
        assert depths(result).keys() <= {"c"}
        return "violated" if depths(result) else "holds"

    yield run
    for name in "held", "held.other":
        sys.modules.pop(name, None)


PROMISE: Final = """
class Mark: pass
MARK, MARKS = object(), {{"new": Mark()}}
class Promise:
  MARK = Mark()
  def __init__(self): self.result = {0}
  def is_done(self): return self.result is not {0}
"""


@pytest.mark.parametrize("sentinel", ["MARK", "MARKS['new']", "self.MARK"])
@pytest.mark.parametrize(
    ("init", "default"), [("self.x = lib.Promise()", ""), ("pass", "x: object = lib.Promise()")]
)
def test_a_sentinel_keeps_its_identity(
    check: Check, sentinel: str, init: str, default: str
) -> None:
    assert check(PROMISE.format(sentinel), init, "pass", "self.x.is_done()", default) == "violated"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("write", "read"),
    [
        ("global flag; flag = True", "flag"),
        ("global count; count += 1", "count > 1000"),
        ("It.count += 1", "It.count > 1000"),
        ("self.seen.add(1)", "self.seen"),
        ("other.SEEN.add(1)", "other.SEEN"),
        ("log.append(1)", "len(log) > 1000"),
        ("It.count += 1", "It.count == 1000"),
        ("globals()['LOG'.lower()][:] = [1]", "globals()['LOG'.lower()]"),
        ("It.write.done = True", "hasattr(It.write, 'done')"),
        ("table.done = True", "hasattr(table, 'done')"),
        ("It.count += 1", "isinstance(It.count, int) and It.count > 1000"),
        ("modules[0].SEEN.add(1)", "modules[0].SEEN"),
        ("global _on_; _on_ = True", "globals().get('_on_')"),
        ("_seen_.add(1)", "_seen_"),
        ("assert next(ids) != 999", "False"),
    ],
)
def test_a_global_that_is_no_cache_is_rejected(check: Check, write: str, read: str) -> None:
    library = (
        "import itertools\nfrom . import other\nflag, count, ids = False, 0, itertools.count()\n"
        "_seen_ = set()\nclass Table(dict): pass\nlog, table, modules = [], Table(), [other]\n"
        f"class It(other.Base):\n  count = 0\n  def write(self): {write}\n"
        f"  def read(self): return {read}"
    )
    assert "MC402" in check(library, "self.x = lib.It()", "self.x.write()", "not self.x.read()")


def test_a_change_that_another_step_undoes_is_rejected(check: Check) -> None:
    library = "on = False\ndef put(value): global on; on = value\ndef get(): return on"
    extra = "@action;;def up(self): lib.put(True);;@action;;def zero(self): lib.put(False)"
    assert "MC402" in check(library, "self.x = False", "self.x = lib.get()", extra=extra)


CACHES: Final = [
    "memo = {}\ndef get(n): return memo.setdefault(n, [n + 1])",
    "def get(n, memo={}): return memo.setdefault(n, [n + 1])",
    "import functools\n@functools.cache\ndef get(n): return [n + 1]",
    "import functools\n@functools.lru_cache\ndef get(n): return [n + 1]",
    "rows = None\ndef get(n):\n  global rows\n  rows = rows or [[1], [2], [3]]\n  return rows[n]",
]


@pytest.mark.parametrize("library", CACHES)
def test_a_cache_is_accepted(check: Check, library: str) -> None:
    assert check(library, "self.x = [0]", "self.x = lib.get(self.x[0] % 3)") == "holds"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("library", CACHES)
def test_a_cached_value_in_a_state_is_no_copy(check: Check, library: str) -> None:
    outcome = check(library, "self.x = lib.get(0)", "self.x[0] = 5", "lib.get(0) == [1]")
    assert outcome.startswith(("MC401", "MC402"))


@pytest.mark.parametrize(
    ("init", "default"), [("self.x = lib.Table()", ""), ("pass", "x: object = lib.Table()")]
)
def test_a_stored_address_is_refused(check: Check, init: str, default: str) -> None:
    library = "class Table:\n  def __init__(self): self.job = []; self.known = {id(self.job): 1}"
    assert "holds the `id` of `self.x.job`" in check(library, init, "pass", extra=default)


POOL: Final = """
class Job:
  def __init__(self, name): self.name = name
class Pool:
  def __init__(self): self.idle = {Job("a"), Job("b")}
  def first(self): return next(iter(self.idle)).name
  def least(self): return min(job.name for job in self.idle)
"""


def test_a_step_that_depends_on_the_addresses_in_a_set_is_rejected(check: Check) -> None:
    error = check(POOL, "self.x, self.y = lib.Pool(), ''", "self.y = self.x.first()")
    assert error.startswith("MC405")
    assert "`self.x.idle`" in error


def test_a_step_may_iterate_over_a_set_of_objects(check: Check) -> None:
    assert check(POOL, "self.x, self.y = lib.Pool(), ''", "self.y = self.x.least()") == "holds"


def test_a_global_of_a_method_that_is_never_called_is_ignored(check: Check) -> None:
    library = (
        "import ctypes, queue\nQUEUE = queue.SimpleQueue()\n"
        "class Address(ctypes.Structure): _fields_ = [('port', ctypes.c_short)]\n"
        "class Service:\n  def bind(self): QUEUE.put(Address())"
    )
    assert check(library, "self.x = lib.Service()", "pass") == "holds"


def test_a_large_integer_is_no_address(check: Check) -> None:
    library = "class Box:\n  def __init__(self): self.n, self.m = 0, []"
    step = "self.x[oneof([0, 1])].n += 1 << 40"
    assert (
        check(library, "self.x = [lib.Box(), lib.Box()]", step, "self.x[1].n < 9 << 40")
        == "violated"
    )


def test_a_counter_may_be_lent_to_a_library(check: Check) -> None:
    library = "from unittest.mock import patch\nn = 0\ndef bump(): global n; n += 1"
    step = "with lib.patch.object(lib, 'n', self.x): lib.bump(); self.x = lib.n"
    assert check(library, "self.x = 0", step, "self.x < 3") == "violated"


@pytest.mark.parametrize("sentinel", ["MARK", "MARKS['new']", "self.MARK"])
def test_the_cross_check_and_components_keep_sentinels(sentinel: str) -> None:
    library: dict[str, Any] = {"__name__": "held"}
    exec(PROMISE.format(sentinel), library)  # noqa: S102

    class Cache(Component):
        page = library["Promise"]()

    class Load(Spec):
        page = library["Promise"]()

    live = object.__new__(Load)
    rules.assign_defaults(live, ["page"], find_sentinels(Load, ["page"]))
    for owner in live, Cache():
        assert owner.page is not type(owner).page
        assert not owner.page.is_done()


@pytest.mark.parametrize("check", ["src"], indirect=True)
@pytest.mark.parametrize("place", ["QUEUES[0]", "self.queue", "default"])
def test_a_global_that_cannot_be_watched_is_refused_when_used(check: Check, place: str) -> None:
    default = "SimpleQueue()" if place == "default" else "None"
    library = (
        "from queue import SimpleQueue\nQUEUES = [SimpleQueue()]\nclass Service:\n"
        f"  queue = SimpleQueue()\n  def bind(self, default={default}): {place}.put(1)"
    )
    assert "cannot be detected" in check(library, "self.x = lib.Service()", "self.x.bind()")


CYCLE: Final = "self.y = []; self.y.append(self.y)"
"""Makes the state an object graph."""


@pytest.mark.thorough_except("src-memo[n]-holds-", "src-calls-MC402-", "site-packages-calls-MC402-")
@pytest.mark.parametrize("graph", ["", CYCLE])
@pytest.mark.parametrize(("result", "outcome"), [("memo[n]", "holds"), ("calls", "MC402")])
def test_statistics_may_be_written_but_not_read(
    check: Check, graph: str, result: str, outcome: str
) -> None:
    library = (
        "import collections\ncalls, log, memo, uses = 0, [], {}, collections.Counter()\n"
        "class Stats: total = 0\ndef get(n):\n  global calls; calls += 1; log.append(n)\n"
        f"  Stats.total += n; uses[n] += 1; memo[n] = (n + 1) % 3; return {result}"
    )
    assert outcome in check(library, f"self.x = 0; {graph}", "self.x = lib.get(self.x)")


def test_a_restart_forgets_the_changes_to_a_library(check: Check) -> None:
    library = "seen = set()\ndef is_first(): new = not seen; seen.add(1); return new"
    assert "MC402" in check(library, f"self.x = lib.is_first(); {CYCLE}", "pass", "not self.x")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("init", ["pass", CYCLE])
@pytest.mark.parametrize("default", ["lib.NODES", "list(lib.NODES)", "[lib.SPARE]"])
def test_a_default_copies_the_data_of_a_library(check: Check, init: str, default: str) -> None:
    library = "class Node: is_up = False\nNODES, SPARE = [Node(), Node()], Node()"
    step, claim = "self.x[0].is_up = bool(lib.NODES)", "not self.x[0].is_up"
    assert check(library, init, step, claim, f"x: list = {default}") == "violated"


@pytest.mark.parametrize(
    ("step", "extra"),
    [("lib.bump(self)", ""), ("self.bump()", "@lib.bumping;;def bump(self): pass")],
)
def test_a_library_may_reflect_on_the_spec(check: Check, step: str, extra: str) -> None:
    library = (
        "import functools\ndef bump(spec): spec.x = vars(spec).get('x', 0) + 1\n"
        "def bumping(method): return functools.wraps(method)(lambda self: bump(self))"
    )
    assert check(library, "self.x = 0", step, "self.x < 3", extra) == "violated"


def test_a_module_that_a_function_imports_is_watched(check: Check) -> None:
    library = "def seen():\n  from . import other\n  return other.SEEN"
    assert "MC402" in check(library, "self.x = 0", "lib.seen().add(1)", "not lib.seen()")


ORDERED: Final = """
class Box:
  def __init__(self, items): self.items = items
  def first(self): return first(self.items)
  def least(self): return min(self.items)
def first(items): return next(iter(items))
def rotate(items): key = first(items); items[key] = items.pop(key)
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("graph", ["", CYCLE])
@pytest.mark.parametrize(
    ("items", "step", "claim", "expected"),
    [
        ("{0, 8}", "self.z = self.x.first()", "True", "MC405"),
        ("{'a', 'b'}", "self.z = self.x.first()", "True", "MC405"),
        ("{'a', 'b'}", "pass", "self.x.first() == 'a'", "MC405"),
        ("{'a', 'b'}", "self.z = self.x.least()", "self.x.least() == 'a'", "holds"),
        ("{0, 1}", "self.z = self.x.first()", "self.z == 0", "holds"),
        ("{0: 0, 1: 0}", "lib.rotate(self.x.items)", "self.x.first() == 0", "violated"),
    ],
)
def test_an_order_that_a_library_sees_is_stored_or_varied(
    check: Check, items: str, step: str, claim: str, expected: str, graph: str
) -> None:
    init = f"self.x, self.z = lib.Box({items}), 0; {graph}"
    assert check(ORDERED, init, step, claim).startswith(expected)


@pytest.mark.parametrize(
    ("items", "step", "expected"),
    [("{0, 8}", "pass", "MC405"), ("{0: 0, 1: 0}", "lib.rotate(self.x)", "violated")],
)
def test_a_library_function_sees_the_order_of_a_field(
    check: Check, items: str, step: str, expected: str
) -> None:
    assert check(ORDERED, f"self.x = {items}", step, "lib.first(self.x) == 0").startswith(expected)


REFERENCES: Final = """
from collections import Counter
class Table:
  def __init__(self): self.counts, self.nested, self.blind = Counter(), [Counter()], Counter()
  def size(self): return len(self.counts) + len(self.nested[0]) + self.blind[1]
"""


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("graph", ["", CYCLE])
@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ("self.x.counts[1] = 0", "violated"),
        ("self.x.nested[0][1] = 0", "violated"),
        ("self.x.counts = self.z; self.z[1] = 0", "violated"),
        ("self.z[1] = self.x.blind[1] = 0", "holds"),
    ],
)
def test_only_the_zero_counts_that_a_library_may_see_are_kept(
    check: Check, step: str, expected: str, graph: str
) -> None:
    init = f"self.x, self.z = lib.Table(), lib.Counter(); {graph}"
    claim = "self.x.size() + len(self.z) + len(self.x.blind) == 0"
    assert check(REFERENCES, init, step, claim) == expected


def test_an_accepted_change_does_not_reach_the_next_spec(
    check: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    namespaces: list[dict[str, object]] = []
    monkeypatch.setattr(sys, "namespaces", namespaces, raising=False)
    library = (
        "import sys; sys.namespaces.append(globals())\non = False\ndef put(): global on; on = True"
    )
    assert check(library, "self.x = 0", "lib.put()") == "holds"
    assert {namespace["on"] for namespace in namespaces} == {False}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("argument", "spec"),
    [
        ("self.helper", "it.__self__"),
        ("super()", "it.__self__"),
        ("lambda: self.x", "it.__closure__[0].cell_contents"),
        ("locals()", "it['self']"),
    ],
)
def test_a_library_that_extracts_the_spec_sees_its_fields(
    check: Check, argument: str, spec: str
) -> None:
    library = f"def peek(it): return vars({spec}).get('x', 0)"
    step, helper = f"self.z = lib.peek({argument})", "def helper(self): pass"
    assert check(library, "self.x, self.z = 1, 0", step, "self.z == 0", helper) == "violated"


def test_a_rejection_names_the_counter_and_not_the_cache_beside_it(check: Check) -> None:
    library = "import itertools\nmemo, ids = {}, itertools.count()\n"
    library += "def f(): memo[1] = 1; assert next(ids) != 999"
    assert "ids`" in check(library, "self.x = 0", "lib.f()")


COMPILABLE: Final = """
from collections import Counter
from dataclasses import dataclass, field
@dataclass
class Table:
    counts: Counter[bool] = field(default_factory=Counter)
    def use(self) -> None:
        self.counts[True] += 1
        self.counts[True] -= 1
    def size(self) -> int:
        return len(self.counts)
"""
USER: Final = """
from modelcheck import Spec, action, init, invariant
from refs import Table
class S(Spec):
    t: Table
    @init
    def start(self) -> None: self.t = Table()
    @action
    def go(self) -> None: self.t.use()
    @invariant
    def empty(self) -> bool: return self.t.size() == 0
"""


@pytest.mark.parametrize(("header", "codes"), [("", {"MC193"}), ("import modelcheck", set())])
def test_a_library_that_sees_the_zero_of_an_earlier_step_is_not_compiled(
    tmp_path: Path, header: str, codes: set[str]
) -> None:
    (tmp_path / "refs.py").write_text(header + COMPILABLE)
    (tmp_path / "spec.py").write_text(USER)
    spec = select_tier(load_spec_file(tmp_path / "spec.py", {}), "S")
    assert {reason.code for reason in spec.reasons} == codes


@pytest.mark.parametrize(
    ("cleanup", "codes"),
    [
        ("if self.counts[True] == 0: del self.counts[True]", set()),
        ("if not self.counts[True]: del self.counts[True]", set()),
        ("if self.counts[True] == 1: del self.counts[True]", {"MC193"}),
        ("if self.counts[True] == 0: del self.counts[False]", {"MC193"}),
    ],
)
def test_a_library_that_deletes_its_zeros_is_compiled(
    tmp_path: Path, cleanup: str, codes: set[str]
) -> None:
    (tmp_path / "refs.py").write_text(COMPILABLE.replace("-= 1", f"-= 1\n        {cleanup}"))
    (tmp_path / "spec.py").write_text(USER)
    spec = select_tier(load_spec_file(tmp_path / "spec.py", {}), "S")
    assert {reason.code for reason in spec.reasons} == codes


def test_a_library_that_inspects_its_own_objects_leaves_the_spec_lazy(check: Check) -> None:
    library = (
        "class Box:\n  def __init__(self): self.items = {0, 8}\n"
        "def size(box): return len(vars(box)['items'])"
    )
    init, step = "self.x, self.z = lib.Box(), 0", "self.z = 1"
    assert check(library, init, step, "lib.size(self.x) == 2") == "holds"


def test_a_callback_of_the_garbage_collector_may_read_the_clock(check: Check) -> None:
    # Hypothesis installs one, which runs within whichever step starts a collection.
    gc.callbacks.append(callback := lambda *_: time.perf_counter())
    try:
        assert check("import gc\ndef f(): gc.collect(0)", "self.x = 0", "lib.f()") == "holds"
    finally:
        gc.callbacks.remove(callback)


@pytest.mark.parametrize(
    "body",
    [
        "def inner():\n    from held.other import SEEN\n    return SEEN\n  return inner()",
        "return __import__('held.other').other.SEEN",
    ],
)
def test_a_global_behind_an_indirect_import_is_watched(check: Check, body: str) -> None:
    library = f"import held.other\ndef seen():\n  {body}"
    step = "lib.seen().add(len(lib.seen()))"
    assert "MC402" in check(library, "self.x = 0", step, "len(lib.seen()) < 1000")


@pytest.mark.parametrize("argument", ["[]", "box=[]"])
def test_the_arguments_of_a_partial_method_are_watched(check: Check, argument: str) -> None:
    library = (
        "import functools\nclass It:\n  def _get(self, box): return box\n"
        f"  get = functools.partialmethod(_get, {argument})"
    )
    assert "MC402" in check(library, "self.x = 0", "lib.It().get()[:] = [1]", "not lib.It().get()")


def test_a_deleted_class_attribute_that_was_none_is_restored(check: Check) -> None:
    library = "class It: mark = None\ndef drop():\n  if hasattr(It, 'mark'): del It.mark"
    assert "MC402" in check(library, "self.x = 0", "lib.drop()", "hasattr(lib.It, 'mark')")


def test_the_order_of_a_dict_that_was_empty_is_watched(check: Check) -> None:
    library = (
        "turns = {}\ndef fill(): turns.update({0: 0, 1: 0})\n"
        "def rotate():\n  if turns: turns[0] = turns.pop(0)\n"
        "def first(): return next(iter(turns), 0)"
    )
    assert "MC402" in check(library, "self.x = 0; lib.fill()", "lib.rotate()", "lib.first() == 0")


@pytest.mark.parametrize("name", ["late", "tabnanny"])  # Python has a `tabnanny` too.
@pytest.mark.parametrize("top", ["", "import {}"])
def test_the_only_library_is_watched_whatever_its_name_and_wherever_it_is_imported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, top: str
) -> None:
    (tmp_path / f"{name}.py").write_text("SEEN = set()")
    monkeypatch.syspath_prepend(tmp_path)
    local = "" if top else f"import {name}; "
    claim = f"@invariant;;def c(self): {local}return not {name}.SEEN"
    spec = spec_with("self.x = 0", f"{local}{name}.SEEN.add(1)", claim, top.format(name))
    (path := tmp_path / "spec.py").write_text(PRELUDE + spec)
    try:
        with pytest.raises(SpecError) as raised:
            explore(build_program(declare(load_spec_file(path, {}), "S")), Options(Limits()))
    finally:
        sys.modules.pop(name, None)
    assert raised.value.diagnostics[0].code == "MC402"


@pytest.mark.parametrize("check", ["src"], indirect=True)
def test_nondeterminism_beside_a_loop_over_a_set_blames_its_own_action(
    check: Check, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Python's own modules are not watched.  Only the second and third runs differ from the first.
    monkeypatch.setattr(sys, "draws", iter([0, 1, 2]), raising=False)
    draw = "@action;;def draw(self): self.x = len(list({1, 2})) + next(lib.sys.draws, 0)"
    assert "`draw()`" in check("import sys", "self.x = 0", "pass", extra=draw)


Install: TypeAlias = Callable[[str, str], None]


@pytest.fixture
def install(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Install]:
    """Put a package, given by its name and source, on the path without importing it."""
    names: list[str] = []

    def write(name: str, source: str) -> None:
        (folder := tmp_path.joinpath("path", *name.split("."))).mkdir(parents=True)
        (folder / "__init__.py").write_text(source)
        monkeypatch.syspath_prepend(tmp_path / "path")
        names.append(name)

    yield write
    for name in names:
        sys.modules.pop(name, None)


@pytest.mark.parametrize("check", ["src"], indirect=True)
@pytest.mark.parametrize(
    ("statement", "afterwards"),
    [
        ("import late as it", ""),
        ("from late import it", ""),
        ("import late as it", "import late.it"),
    ],
)
def test_a_change_by_the_run_that_first_imports_a_library_is_seen(
    check: Check, install: Install, statement: str, afterwards: str
) -> None:
    install("late", "SEEN = set()")
    install("late.it", "SEEN = set()")
    step = f"{statement}; it.SEEN.add(1); {afterwards}"
    read = f"@action;;def read(self): {statement}; self.x = 0 if it.SEEN else 1"
    assert "MC402" in check("", "self.x = 0", step, "self.x == 0", read)


@pytest.mark.parametrize("check", ["src"], indirect=True)
@pytest.mark.parametrize("imported", ["late", "sys"])
@pytest.mark.parametrize(("use", "expected"), [("add(1)", "MC402"), ("copy()", "violated")])
def test_a_failed_import_hides_no_change_to_a_library(
    check: Check, install: Install, imported: str, use: str, expected: str
) -> None:
    install("late", "SEEN = set()")
    install("speedups", f"import {imported}\nraise ImportError")
    library = "def load():\n try: import speedups\n except ImportError: pass"
    step = f"lib.load(); import late; late.SEEN.{use}"
    read = "@action;;def read(self): import late; self.x = 0 if late.SEEN else 1"
    assert expected in check(library, "self.x = 0", step, "self.x == 0", read)


@pytest.mark.parametrize("check", ["src"], indirect=True)
@pytest.mark.parametrize(
    ("init", "use", "expected"),
    [
        ("", "late.MEMO.setdefault(0, late.ROWS[2][0])", "holds"),
        ("", "late.ROWS[2].pop() if late.ROWS[2] else 0", "MC402"),
        ("import late", "len(late.ROWS)", "MC402"),
    ],
)
def test_the_imports_of_one_run_may_initialise_each_other(
    check: Check, install: Install, init: str, use: str, expected: str
) -> None:
    install("late", "import random\nMEMO, ROWS, RANDOM = {}, {0: [], 1: []}, random.Random(0)")
    install("late.plugin", "import late\nlate.ROWS[2] = [1]\nlate.RANDOM.random()")
    finders, step = [*sys.meta_path], f"import late.plugin; late.RANDOM; self.x = {use}"
    assert expected in check("", f"self.x = 0; {init}", step)
    assert sys.meta_path == finders


@pytest.mark.parametrize("check", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    ("decorator", "clear"), [("cache", "get.cache_clear"), ("lru_cache", "clear")]
)
@pytest.mark.parametrize(("use", "expected"), [("add(1)", "MC402"), ("copy()", "holds")])
def test_the_values_of_a_refilled_cache_are_watched(
    check: Check, decorator: str, clear: str, use: str, expected: str
) -> None:
    library = f"import functools\n@functools.{decorator}\ndef get(): return set()\n"
    library += "clear = get.cache_clear"
    refill, extra = f"lib.{clear}(); lib.get()", f"@action;;def use(self): lib.get().{use}"
    assert expected in check(library, "self.x = 0", refill, "not lib.get()", extra)


@pytest.mark.parametrize("check", ["src"], indirect=True)
def test_a_late_import_with_a_standard_name_may_compare_identities(
    check: Check, install: Install
) -> None:
    install("tabnanny", "def same(a, b): return a is b")
    same = "def same(self): import tabnanny; return tabnanny.same(self.a, self.b)"
    init = "self.a = []; self.b = []"
    assert check("", init, "self.b = self.a", "not self.same()", same) == "violated"


COUNTERS: Final = {
    "closure": """
def make():
  calls = 0
  def tick():
    nonlocal calls
    calls += 1
    return calls
  return tick
tick = make()
""",
    "attribute": "def tick(): tick.calls += 1; return tick.calls\ntick.calls = 0",
    "count": "ids = count()\ndef tick(): return next(ids)",
    "count_in_class": "class Job: ids = count(1)\ndef tick(): return next(Job.ids)",
    "count_in_dict": "IDS = {'job': count()}\ndef tick(): return next(IDS['job'])",
    "count_in_closure": "def make():\n  ids = count()\n  return lambda: next(ids)\ntick = make()",
}
"""Libraries in which `tick()` advances a counter and returns its value."""


def with_counter(kind: str, body: str) -> str:
    header = "import functools, logging\nfrom itertools import count\nmemo = {}\n"
    return f"{header}{COUNTERS[kind]}\ndef get(n):\n  {body}\n  return (n + 1) % 3"


@pytest.mark.thorough_except("src-tick()-closure", "site-packages-tick()-count")
@pytest.mark.parametrize("kind", COUNTERS)
@pytest.mark.parametrize(
    "body",
    [
        "tick()",
        "if n == 2: tick()",
        "if n not in memo: memo[n] = n; tick()",
        "logging.getLogger('held').log(1, 'call %d', tick())",
    ],
)
def test_a_counter_that_nothing_reads_is_accepted(check: Check, kind: str, body: str) -> None:
    library = with_counter(kind, body)
    assert check(library, "self.x = 0", "self.x = lib.get(self.x)", "lib.get(0) == 1") == "holds"


@pytest.mark.thorough_except("src-return tick()-closure", "site-packages-return tick()-count")
@pytest.mark.parametrize("kind", ["closure", "count", "count_in_closure"])
@pytest.mark.parametrize(
    "body",
    [
        "return tick()",
        "if tick() == 999: return 7",
        "if tick() > 999 and n == 2: return 7",
        "calls = tick()\n  if n == 2 and calls > 999: return 7",
        "([0] * 999)[tick()]",
        "if {999: True}.get(tick()): return 7",
        "if f'job-{tick()}' == 'job-999': return 7",
        "if '%d' % tick() == '999': return 7",
        "try: n += tick() > 999\n  except Exception: pass",
        "try: n += (tick() | 1) > 999\n  except: pass",
        "if n not in memo: memo[n] = tick()\n  if memo[n] == 999: return 7",
        "return id_of(n) // 999\n@functools.cache\ndef id_of(n):\n  return tick()",
    ],
)
def test_a_counter_that_is_read_is_rejected(check: Check, kind: str, body: str) -> None:
    library = with_counter(kind, body)
    assert check(library, "self.x = 0", "self.x = lib.get(self.x)").startswith("MC402")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("alias", "step"),
    [
        ("def peek(ids=ids): return repr(ids)", "self.x = lib.peek() == 'count(999)'"),
        ("peek = ids.__next__", "self.x = lib.peek() == 999"),
        ("import sys; sys.held_ids = ids", "self.x = next(lib.sys.held_ids) == 999"),
    ],
)
def test_a_count_that_is_read_through_an_alias_is_rejected(
    check: Check, monkeypatch: pytest.MonkeyPatch, alias: str, step: str
) -> None:
    monkeypatch.setattr(sys, "held_ids", None, raising=False)
    library = f"{with_counter('count', 'tick()')}\n{alias}"
    assert check(library, "self.x = 0", f"lib.get(0); {step}").startswith("MC402")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(("result", "outcome"), [("0", "holds"), ("misses > 999", "MC402")])
def test_a_memoising_decorator_may_count_hits_and_misses(
    check: Check, result: str, outcome: str
) -> None:
    library = f"""
def memoised(function):
  memo, hits, misses = {{}}, 0, 0
  def wrapper(n):
    nonlocal hits, misses
    if n in memo: hits += 1
    else: misses += 1; memo[n] = function(n)
    return memo[n]
  wrapper.info = lambda: {result}
  return wrapper
@memoised
def get(n): return (n + 1) % 3
"""
    step, claim = "self.x = lib.get(self.x)", "not lib.get.info()"
    assert check(library, "self.x = 0", step, claim).startswith(outcome)


TIMED: Final = """
import collections, logging, time
from time import monotonic_ns
log = logging.getLogger("held")
total, TIMES, STATS, FIRST = 0.0, [], {{"seconds": 0.0, "get": 0.0, "last": 0.0, "times": []}}, {{}}
SUMS, USES = collections.defaultdict(float), collections.Counter()
class Meter:
  total = 0.0
  def __init__(self): self.seconds, self.recent = 0.0, collections.deque(maxlen=9)
  def record(self, seconds): self.seconds += seconds
METER = Meter()
def reset(): STATS["seconds"] = 0.0
def get(n, name="get"):
  global total
  start = {clock}()
  result = (n + 1) % 3
  elapsed = {clock}() - start
  {body}
  return result
get.seconds = 0.0
"""
TIMERS: Final = {
    "STATS['seconds'] += elapsed": "lib.STATS['seconds']",
    "total += elapsed": "lib.total",
    "total += int(elapsed / 1000)": "lib.total",
    "if n == 2: total += elapsed": "lib.total",
    "log.debug(f'took {elapsed:.3f}'); total += elapsed": "lib.total",
    "STATS[name] += elapsed": "lib.STATS['get']",
    "get.seconds += elapsed": "lib.get.seconds",
    "Meter.total += elapsed": "lib.Meter.total",
    "METER.record(elapsed)": "lib.METER.seconds",
    "METER.recent.append(elapsed)": "sum(lib.METER.recent)",
    "TIMES.append((n, elapsed))": "len(lib.TIMES)",
    "STATS['times'].append(elapsed)": "sum(lib.STATS['times'])",
}
"""Statements that add a time to a statistic, with an expression that reads it."""


def check_timed(
    check: Check, body: str, claim: str = "True", extra: str = "", clock: str = "time.perf_counter"
) -> str:
    library = TIMED.format(body=body, clock=clock)
    return check(library, "self.x = 0", "self.x = lib.get(self.x)", claim, extra)


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("body", TIMERS)
def test_a_time_that_only_feeds_a_statistic_is_accepted(check: Check, body: str) -> None:
    assert check_timed(check, body, "lib.get(self.x) < 3") == "holds"


@pytest.mark.thorough
@pytest.mark.parametrize("clock", ["time.time", "time.monotonic", "time.time_ns", "monotonic_ns"])
def test_any_clock_may_feed_a_statistic(check: Check, clock: str) -> None:
    assert check_timed(check, "total += elapsed", clock=clock) == "holds"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("reader", ["claim", "action"])
@pytest.mark.parametrize("body", TIMERS)
def test_a_timed_statistic_that_is_read_later_is_rejected(
    check: Check, body: str, reader: str
) -> None:
    is_fast = f"{TIMERS[body]} < 999"
    action = f"@action;;def read(self): self.x = self.x if self.x or {is_fast} else 7"
    claim, extra = (is_fast, "") if reader == "claim" else ("True", action)
    assert check_timed(check, body, claim, extra).startswith("MC402")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("caller", ["action", "claim"])
@pytest.mark.parametrize(
    ("body", "code"),
    [
        ("total += elapsed\n  if total > 999: return 7", "MC402"),
        ("total += elapsed\n  try: result += total > 999\n  except: pass", "MC402"),
        ("total = 0; total += elapsed; result += total > 999", "MC402"),
        ("reset(); STATS['seconds'] += elapsed; result += STATS['seconds'] > 999", "MC402"),
        ("total += elapsed\n  if n == 9 and elapsed > 999: return 7", "MC297"),
        ("total += elapsed; result += elapsed > 999", "MC297"),
        ("if elapsed > 999: result += 1", "MC297"),
        ("if elapsed > 999: total += 1\n  result += total", "MC297"),
        ("total += elapsed; return elapsed", "MC297"),
        ("STATS['last'] = elapsed; result += STATS['last'] > 999", "MC297"),
        ("result += FIRST.setdefault(n, start) < 0", "MC297"),
        ("SUMS[int(elapsed)] += 1", "MC297"),
        ("meter = Meter(); meter.seconds += elapsed; result += meter.seconds > 999", "MC297"),
        ("TIMES = []; TIMES.append(elapsed); result += TIMES[0] > 999", "MC297"),
    ],
)
def test_a_time_that_is_used_is_rejected(check: Check, body: str, code: str, caller: str) -> None:
    library = TIMED.format(body=body, clock="time.perf_counter")
    step, claim = ("self.x = lib.get(self.x)", "True")
    if caller == "claim":
        step, claim = "pass", "lib.get(0) < 3"
    assert check(library, "self.x = 0", step, claim).startswith(code)


@pytest.mark.thorough
def test_a_timer_that_is_cleared_and_put_back_is_rejected(check: Check) -> None:
    library = """
import time
total = 0.0
def timed():
  global total
  start = time.time()
  total += time.time() - start
def is_slow():
  global total
  outer, total = total, 0.0
  timed()
  inner, total = total, outer + total
  return inner > 999
"""
    assert check(library, "self.x = False", "self.x = lib.is_slow()").startswith("MC402")


def test_a_time_may_not_be_added_to_an_object_of_the_state(check: Check) -> None:
    library = TIMED.format(body="name.seconds += elapsed", clock="time.time")
    assert check(library, "self.x = lib.Meter()", "lib.get(0, self.x)").startswith("MC297")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(("claim", "outcome"), [("True", "holds"), ("lib.total < 999", "MC402")])
def test_no_mask_outlives_a_check(
    check: Check, monkeypatch: pytest.MonkeyPatch, claim: str, outcome: str
) -> None:
    namespaces: list[dict[str, Any]] = []
    monkeypatch.setattr(sys, "namespaces", namespaces, raising=False)
    body = "total += elapsed; TIMES.append(elapsed); tick(); next(ids)"
    library = TIMED.format(body=body, clock="time.time") + COUNTERS["closure"]
    library += "import itertools, sys\nids = itertools.count()\nsys.namespaces.append(globals())"
    assert check(library, "self.x = 0", "self.x = lib.get(self.x)", claim).startswith(outcome)
    for names in namespaces:
        values = names["total"], names["TIMES"], names["tick"](), next(names["ids"])
        assert [*map(type, values)] == [float, list, int, int]


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["closure", "count"])
@pytest.mark.parametrize(
    ("store", "read"),
    [
        ("lib.last = lib.last or lib.tick()", "lib.last"),
        ("lib.last = lib.last or lib.Job(lib.tick())", "lib.last and lib.last.id"),
    ],
)
def test_a_counter_that_is_copied_after_many_versions_is_rejected(
    check: Check, kind: str, store: str, read: str
) -> None:
    library = with_counter(kind, "tick(); memo[n] = n") + "\nlast = None\n"
    library += "class Job:\n  def __init__(self, id): self.id = id"
    step = f"lib.get(self.x); self.x = min(self.x + 1, 40);;if self.x == 40: {store}"
    assert check(library, "self.x = 0", step, f"self.x < 0 or ({read}) != 999").startswith("MC402")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("write", "read"), [("lib.get(0)", "lib.total"), ("next(lib.ids)", "len(repr(lib.ids))")]
)
@pytest.mark.parametrize(
    ("kept", "reader", "outcome"), [(50, 20, "MC402"), (50, -1, "holds"), (10, 20, "MC402")]
)
def test_a_statistic_may_have_been_read_long_before_its_first_change(
    check: Check,
    monkeypatch: pytest.MonkeyPatch,
    write: str,
    read: str,
    kept: int,
    reader: int,
    outcome: str,
) -> None:
    monkeypatch.setattr(cache_audit, "_SAMPLED_OBSERVERS", 5)
    monkeypatch.setattr(cache_audit, "_MAX_OBSERVERS", kept)
    library = TIMED.format(body="total += elapsed", clock="time.time")
    library += "import itertools\nids = itertools.count()"
    step = f"self.x = (self.x + 1) % 40;;if self.x == 39: {write}"
    claim = f"self.x != {reader} or {read} < 999"
    assert check(library, "self.x = 0", step, claim).startswith(outcome)


HIDDEN_READS: Final = {
    "cache": "return f()\n@functools.cache\ndef f(): return {0} > 999",
    "lru_cache": "return n == 2 and f(n)\n@functools.lru_cache(8)\ndef f(n): return {0} > 999",
    "cached_property": "return JOB.is_late\nclass Late:\n  @functools.cached_property\n"
    "  def is_late(self): return {0} > 999\nJOB = Late()",
    "type": "calls = {0}; return type(calls) in (int, float) and calls > 999",
    "generator": "return f([{0}])\ndef f(x): return any(type(y) in KINDS and y > 9 for y in x)",
    "mapped_type": "calls = {0}; return {{*map(type, [calls])}} <= KINDS and calls > 999",
    "type_alias": "calls = {0}; return kind(calls) in KINDS and calls > 999\nkind = type",
    "type_argument": "return f({0})\ndef f(x, kind=type): return kind(x) in KINDS and x > 999",
    "type_error": "try: return timedelta({0}).days > 999\n  except Exception: return False",
    "method": "return (999.0).__lt__({0}) is True",
    "hasattr": "calls = {0}; return not hasattr(calls, 'append') and calls > 999",
    "identity": "return {0} is LIMIT\nLIMIT = 250",
}
"""Bodies of a function that read a statistic, although a mask alone would not show that."""
CLOCKED: Final = """
import time
total = 0.0
def tick():
  global total
  start = time.time()
  total += time.time() - start
  return total
"""


@pytest.mark.thorough
@pytest.mark.parametrize("statistic", ["closure", "count", "timer"])
@pytest.mark.parametrize("form", HIDDEN_READS)
def test_a_read_that_a_mask_would_miss_is_rejected(check: Check, form: str, statistic: str) -> None:
    library = "import functools\nfrom datetime import timedelta\nfrom itertools import count\n"
    library += "KINDS = {int, float}\n"
    library += COUNTERS.get(statistic, CLOCKED)
    library += "\ndef is_late(n):\n  " + HIDDEN_READS[form].format("tick()")
    step = "lib.tick(); self.x = 7 if lib.is_late(self.x) else (self.x + 1) % 3"
    assert check(library, "self.x = 0", step, "self.x < 3").startswith("MC402")


@pytest.mark.thorough
def test_a_library_with_a_counter_may_ask_for_the_type_of_self(check: Check) -> None:
    library = COUNTERS["closure"] + "class Job:\n  def run(self, n=None):\n"
    library += "    tick(); return type(self).__name__ if n is None else n"
    assert check(library, "self.x = lib.Job()", "self.x.run()") == "holds"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "body",
    [
        "old = dict(STATS); STATS['seconds'] += int(elapsed); result += STATS != old",
        "old = dict(STATS)\n  if elapsed > 9: STATS['seconds'] += 1\n  result += STATS != old",
        "outer, total = total, 0.0\n  total += elapsed\n  result += total > 9\n  total = outer",
        "old = [total]; total += int(elapsed); result += old != [total]",
        "total += int(elapsed); get.seconds += int(-elapsed); result += [total] != [get.seconds]",
        "is_new = name not in SUMS; SUMS[name] += elapsed; result += is_new and SUMS[name] > 9",
        "is_new = name not in USES; USES[name] += elapsed; result += is_new and USES[name] > 9",
        "if not FIRST: FIRST[0] = 0; FIRST[0] += time.time(); result += FIRST[0] < 0",
    ],
)
def test_a_timer_that_is_read_behind_its_mask_is_rejected(check: Check, body: str) -> None:
    assert check_timed(check, body).startswith(("MC297", "MC402"))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("closed", "opened"),
    [("False", "True"), ("0", "None"), ("0", "OPEN"), ("State.CLOSED", "State.OPEN")],
)
def test_a_flag_in_a_closure_is_no_statistic(check: Check, closed: str, opened: str) -> None:
    library = f"""
import enum
class State(enum.IntEnum):
  CLOSED, OPEN = 0, 1
OPEN = 1
def make():
  state = {closed}
  def trip():
    nonlocal state
    state = {opened}
  return trip, lambda: state is {opened}
trip, is_open = make()
"""
    trip = "@action;;def trip(self):;;  if self.x == 2: lib.trip()"
    step = "self.x = 7 if self.x == 0 and lib.is_open() else (self.x + 1) % 3"
    assert check(library, "self.x = 0", step, "self.x < 3", trip).startswith("MC402")


@pytest.mark.thorough
def test_a_timer_that_a_step_turns_into_a_flag_is_rejected(check: Check) -> None:
    library = CLOCKED.replace("total += ", "if total is not None: total += ")
    stop = "@action;;def stop(self):;;  if self.x == 2: lib.total = None"
    step = "lib.tick(); self.x = 7 if self.x == 0 and lib.total is None else (self.x + 1) % 3"
    assert check(library, "self.x = 0", step, "self.x < 3", stop).startswith(("MC297", "MC402"))


@pytest.mark.thorough
def test_two_counters_that_are_compared_within_dicts_are_rejected(check: Check) -> None:
    library = "SENT, ACKED = {'n': 0}, {'n': 0}\n"
    library += "def send(is_acked): SENT['n'] += 1; ACKED['n'] += is_acked"
    step = "lib.send(self.x < 2); self.x = min(self.x + 1, 2)"
    claim = "self.x < 2 or lib.SENT == lib.ACKED"
    assert check(library, "self.x = 0", step, claim).startswith(("MC402", "violated"))


@pytest.mark.thorough
@pytest.mark.filterwarnings("ignore::SyntaxWarning")
def test_a_counter_that_is_tested_by_is_with_a_literal_is_rejected(check: Check) -> None:
    library = with_counter("closure", "if tick() is 250: return 7")
    assert check(library, "self.x = 0", "self.x = lib.get(self.x)").startswith("MC402")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "use",
    [
        "if STATS != old: logging.getLogger('held').debug('changed')",
        "assert type(n) is int",
        "double(n)\n@functools.cache\ndef double(n): return 2 * n",
    ],
)
def test_a_plain_counter_needs_none_of_these_precautions(check: Check, use: str) -> None:
    library = "import functools, logging\nSTATS = {'calls': 0}\n"
    library += f"def get(n):\n  old = dict(STATS); STATS['calls'] += 1\n  {use}"
    assert check(library, "self.x = 0", "lib.get(self.x)") == "holds"


PLAIN: Final = """
import collections, functools
from datetime import timedelta
KINDS, memo = {int, float}, {}
errors, STATS, USES, log = 0, {"errors": 0, "is_late": 0}, collections.Counter(), []
class Meter:
  def __init__(self): self.failures = 0
METER = Meter()
def fail():
  global errors
  errors += 1; STATS["errors"] += 1; STATS["is_late"] += 1; USES[0] += 1; METER.failures += 1
  log.append(0)
def total(): return errors
def is_late(n):
  """
"""Counters and a log, and the start of a function that may read them."""
PLAIN_READS: Final = {name: HIDDEN_READS[name] for name in HIDDEN_READS if name != "identity"} | {
    "memo": "if n not in memo: memo[n] = {0} > 999\n  return memo[n]",
    "keywords": "return f(n, limit=999)\n@functools.lru_cache(8, typed=True)\n"
    "def f(n, *, limit): return n == 0 and limit == 999 and {0} > limit",
    "nested_caches": "return f((n, n))\n@functools.cache\ndef f(pair): return g(*pair)\n"
    "@functools.cache\ndef g(n, _): return {0} > 999",
    "copy_in_cache": "return f() > 999\n@functools.cache\ndef f(): return {0}",
    "copy_in_a_tuple": "return f()[0] > 999\n@functools.cache\ndef f(): return ({0} + 1,)",
    "type_in_place": "return type({0}) is int and {0} > 999",
    "type_of_local": "calls = {0}\n  if type(calls) is int:\n    return calls == 999",
    "type_in_cache": "return f()\n@functools.cache\ndef f(): return type({0}) is int and {0} > 999",
}


def check_plain(check: Check, body: str, moment: int = 0) -> str:
    """Check a spec that calls `is_late` in its first state, and `fail` in the given one."""
    step = "if self.x == 0 and lib.is_late(self.x): self.x = 7;;else: self.x = (self.x + 1) % 3"
    fail = f"@action;;def fail(self):;;  if self.x == {moment}: lib.fail()"
    return check(PLAIN + body, "self.x = 0", step, "self.x < 3", fail)


@pytest.mark.thorough_except("src-cache-0", "site-packages-cache-0", "src-type-0")
@pytest.mark.parametrize("moment", [0, 2])
@pytest.mark.parametrize("form", PLAIN_READS)
def test_a_hidden_read_of_a_plain_counter_is_rejected(check: Check, form: str, moment: int) -> None:
    body = PLAIN_READS[form].format("errors").replace("n == 2", "n == 0")
    assert check_plain(check, body, moment).startswith("MC402")


@pytest.mark.thorough
@pytest.mark.parametrize("form", ["cache", "memo", "type_in_place", "type_error"])
@pytest.mark.parametrize("counter", ["STATS['errors']", "USES[0]", "METER.failures", "total()"])
def test_a_hidden_read_is_rejected_wherever_the_counter_is(check: Check, form, counter) -> None:
    assert check_plain(check, PLAIN_READS[form].format(counter)).startswith("MC402")


@pytest.mark.thorough_except("src-cache", "site-packages-cache", "src-type")
@pytest.mark.parametrize("form", PLAIN_READS)
def test_the_same_code_may_read_a_constant_beside_a_plain_counter(check: Check, form: str) -> None:
    body = PLAIN_READS[form].format("ZERO").replace("n == 2", "n == 0") + "\nZERO = 0"
    assert check_plain(check, body) == "holds"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "body",
    [
        "return f(n)\n@functools.cache\ndef f(n): fail(); print(n); return False",
        "return False\n@functools.cache\ndef unused(): return errors > 999",
        (
            "return JOB.a\nclass Job:\n  a = functools.cached_property(lambda self: False)\n"
            "  b = functools.cached_property(lambda self: errors)\nJOB = Job()"
        ),
        "return f(n) is not f(n)\n@functools.cache\ndef f(n): return object()",
        "return f(n)\n@functools.cache\ndef f(n, errors=0): return errors > 9",
        "USES[type(n).__name__] += 1",
        "if type(n) is int: total()",
        "return type(STATS['label']) is not str\nSTATS['label'] = 'a'",
        "return f()\n@functools.cache\ndef f(): return errors > 999\nf()",
        "try: f(n, STATS)\n  except TypeError: pass\ndef f(n, stats): return len(n)",
        "errors = n\n  return type(errors) is not int",
        "return type(METER) is not Meter",
        "if n > 5:\n    return type(errors) is int",
        (
            "try: JOB.is_late(n)\n  except TypeError: fail()\n"
            "class Job:\n  def is_late(self, n): return len(n)\nJOB = Job()"
        ),
        "return f(n)\n@functools.cache\ndef f(n): assert n not in memo; memo[n] = n",
    ],
)
def test_a_plain_counter_that_nothing_reads_is_accepted(check: Check, body: str) -> None:
    assert check_plain(check, body) == "holds"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("factory", "test", "outcome"),
    [
        ("lambda: next(ids)", "Job().id == 999", "MC402"),
        ("lambda: next(ids)", "not Job()", "holds"),
        ("ids.__next__", "Job().id == 999", "MC402"),
        ("count().__next__", "Job().id == 999", "MC402"),
        ("partial(next, ids)", "Job().id == 999", "MC402"),
        ("lambda: 1", "Job().id == 999", "holds"),
        ("list", "Job().id == 999", "holds"),
    ],
)
def test_a_counter_is_watched_behind_a_default_factory(check: Check, factory, test, outcome):
    library = f"""
from dataclasses import dataclass, field
from functools import partial
from itertools import count
ids = count()
@dataclass
class Job: id: object = field(default_factory={factory})
def get(n): return 7 if {test} else (n + 1) % 3
"""
    assert check(library, "self.x = 0", "self.x = lib.get(self.x)").startswith(outcome)
