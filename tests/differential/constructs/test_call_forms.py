"""Nested functions, `*`, `**` and `reversed` leave the log that CPython leaves."""

from __future__ import annotations

import json
import runpy
from textwrap import indent

import pytest
from support.process_forms import outcome

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough_except(
    "test_no_handler_sees_a_change_of_a_reversed_deque",
    "a captured lock",
    "def f(): yield;yield;f()",
)

HEADER = """\
from collections import deque
from contextlib import contextmanager, suppress
from modelcheck import Spec, Steps, invariant, process
from modelcheck.components import Lock, Semaphore

ERRORS = (IndexError,)

def total(*xs, start=0):
    for x in xs:
        start += x
    return start

class S(Spec):
    log: int = 0
    items: list[int] = [1, 2, 3]
    table: dict[int, int] = {0: 1, 1: 2}
    line: deque[int] = deque([1])
    lock: Lock = Lock()
    slots: Semaphore = Semaphore(1)
    def note(self, n: int) -> None:
        self.log = self.log * 10 + n
"""
ADD = "def add(self, a, b=7):; yield 'add'; self.note(a); self.note(b)"
CALL = "def call(self, f, *xs, **ks):; yield 'call'; yield from f(*xs, **ks)"
ONE = "def one(self):; self.note(4); yield 'one'; return 1"
PLAIN = "def f(self):; self.note(3); return 1"
MAY_RAISE = "def f(self):; self.note(3); if self.items: raise NameError; return 1"
RAISES = "def f(self):; self.note(3); raise NameError"
WAITS_AND_RAISES = "def f(self):; self.note(3); yield 'f'; raise NameError"
SKIPS = "def show(self, n):; yield; self.note(n);def skip(self, g):; yield; return; yield from g"
BACKWARDS = "for x in reversed(self.items):; yield; self.note(x)"

# The body of the process, other members, and the engine. `;` ends a line.
FORMS = {
    "reversed": (BACKWARDS, "", "native"),
    "reversed, shrinking": (f"{BACKWARDS}; self.items.pop(0)", "", "native"),
    "reversed, cleared": (f"{BACKWARDS}; self.items.clear();else:; self.note(9)", "", "native"),
    "reversed, growing": (f"{BACKWARDS}; self.items.insert(0, 5)", "", "native"),
    "reversed, replaced": (f"{BACKWARDS}; self.items = [7]", "", None),
    "reversed, counted": (
        "for i, x in enumerate(reversed(self.items), 4):; yield; self.note(i); self.note(x)",
        "",
        "native",
    ),
    "reversed items": ("for k, v in reversed(self.table.items()):; yield; self.note(v)", "", None),
    "reversed local": ("xs = (1, 2);for x in reversed(xs):; yield; self.note(x)", "", "native"),
    "reversed range": ("for x in reversed(range(3)):; yield; self.note(x)", "", "native"),
    "reversed constant": ("for x in reversed((4, 1)):; yield; self.note(x)", "", "native"),
    "nonlocal that is not used": (
        "n = 1;def f():; nonlocal n; return 2;yield;self.note(sum(f() for _ in range(1)))",
        "",
        None,
    ),
    "nonlocal in a pattern": (
        "n = 1;def f():; nonlocal n; match 5:;  case n: pass; return 1;yield;self.note(n + f())",
        "",
        "native",
    ),
    "a keyword called self": (
        "ks = {'self': 1};try: yield from self.f(**ks);except TypeError: self.note(9);yield",
        "def f(self, **ks):; yield; self.note(len(ks))",
        None,
    ),
    "empty keywords of any type": (
        "yield from self.f()",
        (
            "def f(self, **ks):; yield; self.note(len(ks.get('name', 'ab')));"
            " for k, v in ks.items(): self.note(v); if 'k' not in ks: self.g(**ks)"
            ";def g(self, k=3): self.note(k)"
        ),
        "native",
    ),
    "another dict with the name of empty keywords": (
        "yield from self.f();self.note(sum(ks.get(1, 0) for ks in [self.table]))",
        "def f(self, **ks):; yield; self.note(ks.get('k', 1))",
        None,
    ),
    "closure": ("n = 1;def f(k): self.note(n + k);yield;f(1);n = 5;yield;f(k=2)", "", "native"),
    "nonlocal": (
        "n = 1;def f():; nonlocal n; n += 1; return n;yield;self.note(n + f());yield;self.note(n)",
        "",
        "native",
    ),
    "nonlocal in a kept loop": (
        "n = 0;def f(k):; nonlocal n; n += k;yield;for x in self.items: f(x);yield;self.note(n)",
        "",
        None,
    ),
    "nonlocal without a value": (
        "def f(k):; nonlocal n; n = k;yield;for x in self.items: f(x);yield;self.note(n);n = 0",
        "",
        None,
    ),
    "nested generator": (
        (
            "n = 1;def f(k: int) -> Steps[int]:; nonlocal n; x = k; yield 'f'; n += x; return n"
            ";x = 3;self.note((yield from f(2)));self.note((yield from f(x)))"
        ),
        "",
        "native",
    ),
    "in a comprehension": (
        (
            "n = 1;def big(x):; if x > n: return True; return False"
            ";yield;self.note(len([x for x in self.items if big(x)]))"
        ),
        "",
        "native",
    ),
    "as a key": ("n = -1;def f(x): return n * x;yield;self.note(min(self.items, key=f))", "", None),
    "a default": (
        "n = 1;def f(k=n): return k;n = 2;yield;self.note(f());self.note(sum(f() for _ in 'ab'))",
        "",
        None,
    ),
    "recursive": (
        "n = 1;def f(k): return n if k == 0 else 1 + f(k - 1);yield;self.note(f(7))",
        "",
        None,
    ),
    "two levels": (
        (
            "n = 1;def f():; m = 2; def g():;  nonlocal n, m;  yield;  n, m = m, n"
            "; yield from g(); self.note(m);yield from f();self.note(n)"
        ),
        "",
        "native",
    ),
    "in a helper that is called twice": (
        "n = 4;yield from self.h(1);yield from self.h(2);self.note(n)",
        "def h(self, n):; def f():;  nonlocal n;  n += 1; yield; f(); yield; self.note(n)",
        "native",
    ),
    "passed to a generator": (
        "n = 1;def f(k):; yield 'f'; self.note(n + k);yield from self.call(f, 2)",
        CALL,
        "native",
    ),
    "a plain one passed on": (
        "n = 1;def f():; nonlocal n; n += 1;yield from self.g(f);self.h(f);yield;self.note(n)",
        "def g(self, k):; yield; k();def h(self, k): k()",
        None,
    ),
    "raising": (
        (
            "class_ = 1;def f(k):; if k > class_: raise KeyError; return k"
            ";try:; yield; self.note(f(1)); self.note(sum(f(x) for x in self.items))"
            ";except KeyError:; yield; self.note(9)"
        ),
        "",
        None,
    ),
    "a generator of values": (
        "n = 2;def f():; yield n; yield 3;yield;self.note(sum(f()))",
        "",
        None,
    ),
    "a starred tuple": ("pair = (1, 2);yield;yield from self.add(*pair)", ADD, "native"),
    "a starred list": ("yield from self.add(*self.items[:1])", ADD, None),
    "a starred dict": ("ks = {'b': 2};yield;yield from self.add(1, **ks)", ADD, None),
    "a starred mismatch": (
        "try:; yield from self.add(*self.items);except TypeError:; self.note(9)",
        ADD,
        None,
    ),
    "a star after a generator": (
        "yield from self.call(self.add, *self.items[1:])",
        f"{ADD};{CALL}",
        None,
    ),
    "empty keywords": (
        "yield from self.create();yield from self.create(age=3)",
        "def create(self, **fields):; yield; self.note(fields.get('age', 1))",
        "native",
    ),
    "variadic generator": (
        "yield from self.each(1, 2);yield from self.each(3)",
        "def each(self, *xs):; for x in xs:;  yield;  self.note(x)",
        "native",
    ),
    "variadic function": (
        "yield;self.note(total(1, 2));self.note(total(start=4));self.note(total(1, start=4))",
        "",
        "native",
    ),
    "variadic method": (
        "yield;self.f(1, 2, 3, k=4);self.f(5, z=1)",
        (
            "def f(self, a, *xs: int, **ks: int) -> None:; self.note(a + len(xs) + sum(xs))"
            "; self.note(ks.get('k', 0)); if 'z' in ks: self.note(8)"
        ),
        "native",
    ),
    "forwarded": (
        "yield;self.f(1, b=2);self.f(3)",
        "def f(self, *xs, **ks): self.g(*xs, **ks);def g(self, a, *, b=5): self.note(a + b)",
        "native",
    ),
    "branches for other calls": (
        "yield;self.f();self.f(1, 'a', k=2)",
        (
            "def f(self, *xs, **ks):; if len(xs) > 1: self.note(xs[0] + len(xs[1]))"
            "; if ks.get('k') == 2: self.note(ks['k'] + ks.get('k'))"
        ),
        None,
    ),
    "optional arguments": (
        "yield;self.f();self.f(1, k=2)",
        "def f(self, *xs, **ks):; self.note(xs[0] if xs else 7); if 'k' in ks: self.note(ks['k'])",
        None,
    ),
    "variadic nested function": (
        "def f(*xs, k=1): return sum(xs) + k;yield;self.note(sum(f(x, 1) for x in self.items[:1]))",
        "",
        "native",
    ),
    "nested in a context manager": (
        "with self.held():; yield",
        "@contextmanager;def held(self):; n = 1; def f(): self.note(n); f(); yield; n = 2; f()",
        "native",
    ),
    "a name of the caller in a nested generator": (
        (
            "x = 1;def f():; x = 2; yield; self.note(x);def g():; yield from f(); self.note(x)"
            ";yield from g();x = 3;yield from g()"
        ),
        "",
        "native",
    ),
    "defined in a loop": (
        "for i in range(2):; def f(k=i):;  yield;  self.note(k + i); i = 5; yield from f()",
        "",
        "native",
    ),
    "nonlocal in a finally": (
        (
            "n = 1;def f():; nonlocal n; try:;  yield;  raise KeyError; finally:;  n = 2"
            ";try: n = yield from f();except KeyError: yield;self.note(n)"
        ),
        "",
        "native",
    ),
    "nonlocal in a test and an argument": (
        (
            "n = 0;def f():; nonlocal n; n += 1; return n;while f() < 3: yield"
            ";yield from self.add(n, f())"
        ),
        ADD,
        "native",
    ),
    "a captured list": (
        "xs = [];def f(k): xs.append(k);f(1);yield;f(2);yield;self.note(sum(xs))",
        "",
        None,
    ),
    "a captured lock": (
        "m = self.lock;def f():; with (yield from m.acquire()): self.note(1);yield from f()",
        "",
        "native",
    ),
    "modified keywords": (
        "yield;self.f(a=1)",
        "def f(self, **ks):; ks['a'] += 1; self.note(ks['a'])",
        None,
    ),
    "keywords in order": (
        "yield;self.f(b=1, a=2)",
        "def f(self, **ks):; for k, v in ks.items(): self.note(v)",
        None,
    ),
    "a cause that no handler has unbound": (
        (
            "e = None;try:; yield; if self.log: raise KeyError;except KeyError as e: return"
            ";try:; yield; raise ValueError from e;except ValueError: self.note(8)"
        ),
        "",
        "native",
    ),
    "a manager's local with the name of a captured one": (
        (
            "old = 2;def get(): return old;with self.cm(): yield"
            ";try: self.note(get());except UnboundLocalError: pass"
        ),
        "@contextmanager;def cm(self):; if self.items: old = 1; yield; self.note(old)",
        None,
    ),
    "try-lock": (
        (
            "for _ in range(2):; yield; if self.lock.acquire(blocking=False): self.note(1)"
            "; if not self.slots.acquire(False): self.note(2)"
            ";self.lock.release();yield from self.lock.acquire(blocking=True)"
        ),
        "",
        "native",
    ),
    **{
        f"{state} local {place}": (
            f"yield;if {test}: z = 2;try: {use};except NameError: self.note(9)",
            member,
            None,
        )
        for state, test in {"unassigned": "self.log", "assigned": "self.items"}.items()
        for place, (use, member) in {
            "before a generator": ("self.note(z + (yield from self.one()))", ONE),
            "before an argument": ("self.note(total(z, (yield from self.one())))", ONE),
            "in a chain": ("self.note(int(z < (yield from self.one()) < 5))", ONE),
            "before a call that raises": ("self.note(z + self.f())", MAY_RAISE),
            "before `:=`": ("self.note(z + (k := self.f()))", PLAIN),
            "in a label": ("yield f'{z}{self.f()}'", PLAIN),
            "before a call that never returns": ("self.note(z + self.f())", RAISES),
            "before a generator that never returns": (
                "z + (yield from self.f())",
                WAITS_AND_RAISES,
            ),
            "before a choice of those": ("z + (self.f() if self.log else self.f())", RAISES),
            "in a label that is never complete": ("yield f'{z}{self.f()}'", RAISES),
            "for a generator that never runs": ("yield from self.skip(self.show(z))", SKIPS),
        }.items()
    },
    **{
        f"{state} local of a context manager in `{use}`": (
            "yield;try:; with self.cm(): yield;except NameError: self.note(9)",
            f"@contextmanager;def cm(self):; if {test}: z = 2; {use}; yield;{member}",
            None,
        )
        for state, test in {"unassigned": "self.log", "assigned": "self.items"}.items()
        for use, member in (("self.note(z)", ""), ("self.note(z + self.f())", RAISES))
    },
    **{
        f"a name that `as` {effect}, {place}": (
            (
                f"e = None;yield;for _ in range(1):; {wait}; try: self.table[{key}]"
                f"; except KeyError as e: {leave};try: {use}"
                ";except NameError: self.note(9);except ValueError: self.note(8)"
            ),
            RAISES if "self.f" in use else "",
            None,
        )
        for effect, key in {"unbinds": 7, "does not unbind": 0}.items()
        for place, (wait, leave, use) in {
            "before a call": ("yield", "pass", "(e, self.f())"),
            "after a `break`": ("pass", "break", "(e, self.f())"),
            "across a `yield`": ("yield", "pass; yield", "(e,)"),
            "as a cause": ("yield", "yield", "raise ValueError from e"),
        }.items()
    },
    **{
        f"a name that `as` {effect} before {place}": (
            (
                f"yield;e = 1;{opening}; try: self.table[{key}]"
                f"; except KeyError as e: self.items[9]; {closing}"
            ),
            "",
            None,
        )
        for effect, key in {"unbinds": 7, "does not unbind": 0}.items()
        for place, (opening, closing) in {
            "an outer handler": (
                "try:",
                "return;except IndexError:; yield; if self.log: self.note(e)",
            ),
            "a real one": ("try:", "e = 2;except IndexError: pass;yield;if self.log: self.note(e)"),
            "a manager ends": ("with suppress(*ERRORS):", "e = 2;yield;if self.log: self.note(e)"),
        }.items()
    },
}


@pytest.mark.parametrize("form", FORMS)
def test_a_form_ends_with_the_log_of_its_generator(form, tmp_path, capsys):
    _assert_same_log(*FORMS[form], tmp_path, capsys)


@pytest.mark.xfail(strict=True, raises=AssertionError, reason="the known bug in soundness.md")
def test_an_inner_handler_unbinds_the_name_of_an_outer_one(tmp_path, capsys):
    body = (
        "try:; yield; raise KeyError;except KeyError as e:"
        "; try:;  yield;  raise KeyError; except KeyError as e: pass"
        "; try: (e,); except NameError: self.note(9)"
    )
    _assert_same_log(body, "", None, tmp_path, capsys)


def _assert_same_log(body, members, engine, tmp_path, capsys):
    lines = f"{members};@process;def work(self) -> Steps:; {body.replace(';', '; ')}"
    text = HEADER + indent(lines.replace(";", "\n"), "    ") + "\n"
    (path := tmp_path / "spec.py").write_text(text)
    real = runpy.run_path(str(path))["S"]()
    steps = len([*real.work.function(real)])
    claim = f'def same(self): return not self.work.at("done") or self.log == {real.log}'
    path.write_text(f"{text}    @invariant\n    {claim}\n")
    run(["check", str(path), "--cross-check", "all", "--json"])
    result = json.loads(capsys.readouterr().out)
    assert result.get("verdict") == "holds", result
    assert result["distinct"] in {steps + 1, steps + 2}  # it may begin at its first `yield`
    assert engine in {None, result["engine"]}


@pytest.mark.parametrize(
    "body",
    [
        "n = 0;def f(): return n;g = f;yield;n = 1;self.n = g()",
        "n = 0;def f(): return n;self.keep(f);yield;n = 1;self.n = self.g()",
        "n = 0;def f(): return n;g = [];g.extend([f]);yield;n = 1;self.n = g[0]()",
        "n = 0;def f(): return n;g = dict(key=f);yield;n = 1;self.n = g['key']()",
        "n = 0;def f(): return n;g = next(iter(()), f);yield;n = 1;self.n = g()",
        "n = 0;def f(): return n;g = lambda: f();yield;n = 1;self.n = g()",
        "n = 0;def f(): return lambda: n;g = f();yield;n = 1;self.n = g()",
        "n = 0;def f():; def h(): return n; return h;g = [f() for _ in 'a'];yield;n = 1;g[0]()",
        "def f(): yield;yield;f()",
        "yield;if self.n:; def f(): pass;f()",
        "def f(): g();yield;f();def g(): pass",
        "def f(): pass;yield;def f(): self.n = 1;f()",
        "def f(): self.n = 1;def g():; nonlocal f; def f(): pass;yield;g();f()",
        "def f(): return n;yield;try: f();except UnboundLocalError: pass;n = 1",
    ],
)
def test_a_function_that_may_escape_or_be_another_is_rejected(body, tmp_path):
    members = "g: object = None;def keep(self, f): self.g = f" if "keep" in body else ""
    assert outcome(tmp_path, body, members) in {"MC380", "MC382"}


def test_no_handler_sees_a_change_of_a_reversed_deque(tmp_path):
    body = "try:; for x in reversed(self.d):;  yield;  self.d.pop(); self.n = 1;except Exception: 0"
    members, before = "d: deque[int] = deque([1])", "from collections import deque"
    assert outcome(tmp_path, body, members, before) == "evaluation"


def _output(tmp_path, capsys, body, members):
    outcome(tmp_path, body, members, "from modelcheck.components import Lock")
    run(["check", str(tmp_path / "spec.py")])
    return "".join(capsys.readouterr())


@pytest.mark.parametrize(
    ("call", "words"),
    [
        ("yield from self.lock.acquire(timeout=1)", "`acquire` has no parameter `timeout`"),
        ("self.lock.acquire(timeout=1)", "`acquire` has no parameter `timeout`"),
        ("yield from self.lock.acquire(blocking=False)", "remove the `yield from`"),
        ("self.lock.acquire(blocking=self.n > 0)", "`True` or `False`"),
    ],
)
def test_a_mismatch_names_its_cause(call, words, tmp_path, capsys):
    assert words in _output(tmp_path, capsys, f"yield;{call}", "lock: Lock = Lock()")


@pytest.mark.parametrize(
    ("body", "message"),
    [
        ("yield from self.add(*[1, 2, 3])", "S.add() takes from 2 to 3 positional arguments but 4"),
        ("def abs(a): pass;yield;abs(*[])", "abs() missing 1 required positional argument: 'a'"),
    ],
)
def test_a_type_error_names_the_function_as_it_is_written(body, message, tmp_path, capsys):
    members = "def add(self, a, b=7): yield" if "add" in body else ""
    output = _output(tmp_path, capsys, body, members)
    assert f"TypeError: {message}" in " ".join(output.split())


def test_a_frame_keeps_empty_keywords_as_released_traces_do(tmp_path, capsys):
    members = "def f(self, **ks):; yield 'f'; self.n = ks.get('n', 1)"
    outcome(tmp_path, "yield from self.f()", members)
    run(["check", str(tmp_path / "spec.py"), "--json"])
    report = json.loads(capsys.readouterr().out)
    assert report["engine"] == "native"
    assert "call1__ks" in json.dumps(report["properties"])


@pytest.mark.parametrize(
    ("members", "example"),
    [
        ("d: dict[int, dict[str, list]] = {0: {'a': []}}", "`d: dict[int, dict[str, list[Type]]]`"),
        ("def f(self, **ks):; yield; print(ks)", "`ks: dict[Key, Value]`"),
    ],
)
def test_advice_keeps_the_value_and_the_name(members, example, tmp_path, capsys):
    body = "yield from self.f();yield from self.f()" if "def" in members else "yield"
    output = _output(tmp_path, capsys, body, members)
    assert example in output
    assert "ks_" not in output


LIBRARY = """\
from modelcheck import Component, Steps
STEP = 1
def largest(*xs, floor=0):
    return max(floor, *xs)
class Counter(Component):
    n: int
    def __init__(self) -> None:
        self.n = 0
    def bump(self, *amounts, **options):
        self.n = (self.n + sum(amounts) * options.get("times", 1)) % 4
    def slowly(self, amount=STEP) -> Steps:
        def len_(k: int) -> Steps:
            nonlocal amount
            yield "bump"
            amount += STEP
            self.bump(k)
        yield from len_(amount)
        yield from len_(amount)
"""
USER = """\
from call_forms_library import Counter, largest
from modelcheck import Spec, Steps, action, invariant, process
from modelcheck.components import Lock
class Base(Spec):
    counter: Counter = Counter()
    lock: Lock = Lock()
    @action
    def toggle(self):
        if not self.lock.acquire(blocking=False):
            self.lock.release()
            self.counter.bump(1, 1, times=2)
    @process
    def work(self) -> Steps:
        amounts = (1,)
        yield from self.counter.slowly(*amounts)
class S(Base):
    @invariant
    def total(self):
        return largest(self.counter.n, 1, floor=2) == 3 or not self.work.at("done")
"""


def test_the_forms_compile_in_components_actions_and_claims(tmp_path, capsys):
    (tmp_path / "call_forms_library.py").write_text(LIBRARY)
    (path := tmp_path / "spec.py").write_text(USER)
    run(["check", f"{path}::S", "--cross-check", "all", "--json"])
    result = json.loads(capsys.readouterr().out)
    # Four locations, each with the lock free or held.
    assert (result["verdict"], result["engine"], result["distinct"]) == ("holds", "native", 8)
