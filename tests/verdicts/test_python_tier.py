"""What a copy of a state would lose gives CPython's verdict on the Python tier, or a diagnostic."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path
from typing import Final, TypeAlias

import pytest
from support.python_tier import PRELUDE, depths, spec_with
from support.python_tier import check as check_text

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError


def outcome(path: Path, states: int = 5000) -> str:
    """Return "holds", the violated claims, or the code of the diagnostic."""
    try:
        file = load_spec_file(path, {})
        program = build_program(declare(file, file.main_spec().name))
        result = explore(program, Options(Limits(states=states)))
    except SpecError as error:
        return " ".join(each.code for each in error.diagnostics)
    return " ".join(depths(result)) or ("holds" if result.complete else "inconclusive")


IMPORTS: Final = """\
import array, collections, contextvars, enum, io, logging, operator, os, queue, random, re, sys
import threading
from collections.abc import Mapping
from fractions import Fraction
from functools import cache, cached_property, lru_cache
"""

Check: TypeAlias = Callable[..., str]


@pytest.fixture
def check(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Check:
    """Return `outcome` for the arguments of `spec_with`.  `library` is a module in `folder`."""

    def run(
        *parts: str, top: str = "", library: str = "", folder: str = "src", states: int = 5000
    ) -> str:
        for each in ("specs", folder):
            (tmp_path / each).mkdir(exist_ok=True)
        if library:
            lines = (each.removeprefix(" ") for each in library.split(";;"))
            (tmp_path / folder / "tier_library.py").write_text(PRELUDE + IMPORTS + "\n".join(lines))
            monkeypatch.syspath_prepend(tmp_path / folder)
            top = f"from tier_library import *;;{top}"
        path = tmp_path / "specs" / "spec.py"
        path.write_text(PRELUDE + IMPORTS + spec_with(*parts, top=top))
        try:
            return outcome(path, states)
        finally:
            sys.modules.pop("tier_library", None)

    return run


def claim(condition: str) -> str:
    return f"@invariant;;def c(self): return {condition}"


# Globals

COLOUR: Final = "class Colour(enum.Enum):;;     RED = 1;;Colour.RED.uses = 0"
SLOTS: Final = "class Box:;;     __slots__ = ('n',);;G = Box();;G.n = 0"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("top", "do", "undo"),
    [
        ("G = set()", "G.add(1)", "G.discard(1)"),
        ("G = set()", "G.add(1);; require(False)", "G.discard(1)"),
        ("G = False", "global G;; G = True", "global G; G = False"),
        ("G = {1: 0, 2: 0}", "G[1] = G.pop(1)", "G[2] = G.pop(2)"),
        ("G = {1: []}", "G.get(1).append(1)", "G[1].clear()"),
        ("G = H = []", "H.append(len(G))", "H.clear()"),
        ("G = []", "globals()['G'].append(1)", "pass"),
        ("G = [];;def f(x=G): return x", "f().append(1)", "f().clear()"),
        ("G = [0]", "g = G or [];; g[0] = 1", "pass"),
        ("G = [0];;def f(G): return lambda: G.__iadd__([1]);;g = f([])", "g()", "pass"),
        ("G = threading.Event()", "G.set()", "G.clear()"),
        ("G = threading.Lock()", "G.acquire()", "G.release()"),
        ("G = threading.RLock()", "G.acquire()", "G.release()"),
        ("G = threading.Semaphore()", "G.acquire()", "G.release()"),
        ("G = threading.local()", "G.n = 1", "del G.n"),
        ("G = queue.Queue()", "G.put(1)", "G.get()"),
        ("G = {'a': [queue.Queue()]}", "G['a'][0].put(1)", "G['a'][0].get()"),
        ("G = array.array('i', [0])", "G[0] = 1", "G[0] = 0"),
        ("G = io.StringIO()", "G.write('a')", "G.seek(0); G.truncate()"),
        ("G = collections.ChainMap()", "G[1] = 1", "G.clear()"),
        ("G = contextvars.ContextVar('G')", "G.set(1)", "G.set(None)"),
        ("G = random.Random(1)", "G.random()", "G.seed(1)"),
        ("import hashlib;;G = hashlib.sha256()", "G.update(b'a')", "pass"),
        ("import decimal;;G = decimal.Context()", "G.prec = 3", "G.prec = 28"),
        ("import decimal;;G = decimal.Context()", "G.divide(1, 3)", "G.flags"),
        ("G = itertools.count()", "next(G)", "pass"),
        ("G = iter([1, 2])", "next(G)", "pass"),
        ("put = [].append", "put(1)", "put.__self__.clear()"),
        ("put = queue.Queue().put", "put(1)", "put.__self__.get()"),
        ("put = functools.partial(list.append, [])", "put(1)", "put.args[0].clear()"),
        ("class L(list): pass;;G = L()", "G.n = 1", "del G.n"),
        ("class C:;;     e = threading.Event()", "C().e.set()", "C().e.clear()"),
        ("def f(e=threading.Event()): return e", "f().set()", "f().clear()"),
        (COLOUR, "Colour.RED.uses = 1", "Colour.RED.uses = 0"),
        (COLOUR, "Colour(1).uses = 1", "Colour(1).uses = 0"),
        (SLOTS, "G.n = 1", "G.n = 0"),
        (
            "@dataclass(frozen=True);;class C:;;     n: int = field(compare=False);;G = C(0)",
            "global G;; G = C(1)",
            "pass",
        ),
        (
            "@dataclass(frozen=True);;class C:;;     n: int = field(compare=False);;G = [C(0)]",
            "G[0] = C(1)",
            "pass",
        ),
        ("", "os.environ['TIER_FLAG'] = '1'", "os.environ.pop('TIER_FLAG')"),
    ],
)
def test_changing_a_global_is_rejected_although_the_next_action_undoes_it(
    check: Check, top: str, do: str, undo: str
) -> None:
    assert check("self.x = 0", do, f"@action;;def undo(self): {undo}", top=top) == "MC402"


def test_changing_a_global_is_rejected_although_the_next_choice_undoes_it(check: Check) -> None:
    assert check("self.x = 0", "G[0] = oneof((0, 1))", top="G = [1]") == "MC402"


@pytest.mark.parametrize(
    "value",
    [
        "queue.SimpleQueue()",
        "__import__('sqlite3').connect(':memory:')",
        "type('Q', (queue.SimpleQueue,), {})()",
        "(n for n in range(9));;next(G)",
    ],
)
@pytest.mark.parametrize(("step", "expected"), [("use()", "MC407"), ("pass", "holds")])
def test_a_global_that_cannot_be_watched_is_rejected_only_if_the_spec_may_use_it(
    check: Check, value: str, step: str, expected: str
) -> None:
    assert check("self.x = 0", step, library=f"G = {value};;def use(): return G") == expected


@pytest.mark.parametrize(
    ("top", "use"),
    [
        ("G = logging.getLogger('tier')", "G.debug('%s', self.x)"),
        ("G = logging.getLogger('tier').debug", "G('a')"),
        ("G = re.compile('a').match", "G('a')"),
        ("import json;;G = json.JSONDecoder()", "G.decode('1')"),
        ("G = functools.cmp_to_key(operator.sub)", "sorted([2, 1], key=G)"),
        ("with open(__file__, 'rb') as x: pass", "pass"),
        ("import hashlib;;G = hashlib.sha256()", "G.copy().update(b'a')"),
        ("import decimal;;G = decimal.Context(3)", "G.divide(1, 3)"),
        ("from sys import stderr", "stderr.write('')"),
        ("G = enum.Flag('G', 'A B')", "~G.A | G.B"),
        ("G = threading.Lock()", "with G: pass"),
        (
            "class K(enum.Enum):;;     A = 1;;     @cached_property;;     def n(s): return 1",
            "K.A.n",
        ),
        ("G = threading.Condition()", "with G: G.notify_all()"),
        ("G = threading.Event()", "G.is_set()"),
        ("G = queue.Queue()", "G.put(1);; G.get();; G.task_done()"),
        ("G = types.MappingProxyType({1: [2]})", "G[1]"),
        ("G = {1: 2}.keys()", "1 in G"),
        ("G = {'+': operator.add, 'len': str.__len__, 'get': {}.get}", "G['+'](1, 2)"),
        ("G = [Fraction(1, 3), slice(1), ..., list[int], int | None, Literal[1]]", "len(G)"),
        ("import datetime, struct;;G = datetime.UTC, struct.Struct('i')", "G[1].pack(1)"),
        ("from urllib.parse import urlsplit", "urlsplit('a')"),
        ("@functools.singledispatch;;def f(x): return 1", "f(self.x), f('a')"),
        ("import contextlib;;@contextlib.contextmanager;;def f(): yield", "with f(): pass"),
        ("import abc;;class C(abc.ABC): pass;;class D(C): pass", "isinstance(D(), C)"),
        ("class C(NamedTuple):;;     n: int = 0", "C().n"),
        (
            "@dataclass(slots=True);;class C:;;     n: list = field(default_factory=list)",
            "repr(C())",
        ),
        ("class C:;;     @cached_property;;     def n(self): return 1;;G = C()", "G.n"),
    ],
)
def test_using_a_global_without_changing_it_is_accepted(check: Check, top: str, use: str) -> None:
    assert check("self.x = 0", f"{use};; self.x = (self.x + 1) % 3", top=top) == "holds"


def test_a_default_that_holds_a_lock_is_rejected(check: Check) -> None:
    assert check("pass", "self.e.set()", "e: object = threading.Event()") == "MC407"


# Caches

PLACES: Final = pytest.mark.parametrize("place", ["top", "library"])
ATTRS: Final = "import attrs;;@attrs.frozen;;class A:;;     n: int;;@cache;;def f(a): return 1"
FROZEN: Final = "@dataclass(frozen=True);;class R:;;     n: object;;     @cached_property;;    "


@pytest.mark.thorough
@PLACES
@pytest.mark.parametrize(
    ("code", "step", "expected"),
    [
        ("@cache;;def f(): return []", "f().append(1)", "MC402"),
        ("@lru_cache(1);;def f(n): return ({n},)", "f(1)[0].add(2);; f(2)", "MC402"),
        ("def g(): return [];;f = lru_cache(None)(g)", "f().append(1)", "MC402"),
        ("@cache;;def f(): return [];;f()", "f().append(1)", "MC402"),
        ("@cache;;def f(): return [];;@cache;;def g(): return [f()]", "g()[0].append(1)", "MC402"),
        ("@cache;;def f(): return []", "self.x = self.x or [f()]", "holds"),
        ("@cache;;def f(): return []", "if self.x: self.x[0].append(1);; self.x = [f()]", "MC401"),
        ("memo = cache;;@memo;;def f(): return 1", "f()", "holds"),
        ("memo = [cache][0];;@memo;;def f(): return []", "f().append(1)", "MC402"),
        (
            "class C:;;     @cached_property;;     def n(s): return set();;G = C()",
            "G.n.add(1)",
            "MC402",
        ),
        ("class C: pass;;@cache;;def f(c): return 1", "f((C(),))", "MC407"),
        ("class C:;;     @property;;     @cache;;     def n(self): return 1", "C().n", "MC407"),
        ("@cache;;def f(n, m): return str(n)", "f(oneof((1, 1.0)), 0)", "MC407"),
        ("@cache;;def f(): return oneof(bool)", "self.x = f()", "MC404"),
        ("@cache;;def f(n, m): return n > m", "f(oneof((1, 1.0)), 0)", "holds"),
        ("@cache;;def f(n): return n < 2 or f(n - 1)", "f(9), f.cache_info()", "holds"),
        ("@cache;;def f(n): return [{n}]", "self.x = len(f(frozenset({self.x}))[0])", "holds"),
        ("@cache;;def f(): return []", "f.cache_clear();; self.x = f()", "holds"),
        ("class C: pass;;G = C();;@cache;;def f(c): return 1", "f(G)", "holds"),
        (
            "@dataclass(frozen=True);;class C:;;     @cache;;     def n(s): return 1",
            "C().n()",
            "holds",
        ),
        ("def f(c): return cache(lambda c: [])(c).append(1)", "f(object())", "holds"),
        ("m = functools.partial(lru_cache, 8);;@m();;def f(n): return n", "f(1)", "holds"),
        ("m = functools.partial(lru_cache, 8);;@m();;def f(): return []", "f().append(1)", "MC402"),
        (ATTRS, "f(A(1))", "holds"),
        (ATTRS.replace("frozen", "define(eq=False)"), "f(A(1))", "MC407"),
        (ATTRS.replace("frozen", "frozen(eq=False)"), "f(A([]))", "MC407"),
        ("@lru_cache(1);;def f(n): return object()", "f(1), f(2)", "MC407"),
        ("@cache;;def f(): return (object(),)", "f();; f.cache_clear()", "MC407"),
        ("@cache;;def f(): return []", "f.cache_clear();; self.x = f() is f()", "MC407"),
        ("@lru_cache(2);;def f(n): return object()", "f(1), f(2)", "holds"),
        ("@lru_cache(1);;def f(n): return [n]", "f(1), f(2)", "holds"),
        ("@cache;;def f(n): return n and f(n - 1)", "f(300)", "holds"),
        ("class Id(str): pass;;@cache;;def f(n): return 1", "f(Id('a'))", "holds"),
    ],
)
def test_a_cache_is_accepted_only_if_it_cannot_be_stale(
    check: Check, place: str, code: str, step: str, expected: str
) -> None:
    assert check("self.x = 0", step, **{place: code}) == expected


@pytest.mark.parametrize(
    ("method", "init", "step", "expected"),
    [
        (
            "len(s.n[0])",
            "R(([],))",
            "self.r.v;; self.r.n[0].append(1);; assert self.r.v",
            "evaluation",
        ),
        ("s.n", "R(0)", "self.r.v;; object.__setattr__(self.r, 'n', 1);; self.x += 1", "c"),
        ("[]", "R(0)", "self.r.v.append(1)", "MC402"),
        ("[]", "R(0);; self.r.v.append(1)", "assert self.r.v == [1]", "holds"),
        ("[s.n]", "R(0)", "assert self.r.v == [0]", "holds"),
        ("s.n + 1", "R(0)", "self.r = R(self.r.v % 3)", "holds"),
        ("len(s.n)", "R([])", "pass", "holds"),
    ],
)
def test_a_cached_property_of_a_frozen_dataclass_keeps_its_value(
    check: Check, method: str, init: str, step: str, expected: str
) -> None:
    top, holds = f"{FROZEN} def v(s): return {method}", claim("self.r.v != 0 or self.x < 2")
    assert check(f"self.x, self.r = 0, {init}", step, holds, top=top) == expected


def test_a_claim_may_fill_a_cached_property_beside_a_field_that_is_none(check: Check) -> None:
    top = f"{FROZEN} def v(s): return len(s.n)"
    assert check("self.r, self.x = R([1]), None", "pass", claim("self.r.v"), top=top) == "holds"


# Code outside the spec's folder


@pytest.mark.parametrize(
    ("library", "expected"),
    [
        ("NONE = object();;def f(x=NONE): return x is NONE", False),
        ("class C:;;     def f(self, x): return x.__class__ is C", False),
        ("from typing import TYPE_CHECKING;;if TYPE_CHECKING: import absent", False),
        ("def f(): import attrs, structlog", False),
        ("def f(): import absent", True),
        ("NONE = object();;def f(x, NONE): return x is NONE", True),
        ("ZERO = (0,);;def f(x): return x is ZERO", True),
    ],
)
def test_sharing_is_part_of_the_state_only_if_code_elsewhere_may_see_it(
    check: Check, library: str, expected: bool
) -> None:
    """If it is, the step leads to a second state."""
    top = "class T(NamedTuple):;;     n: int"
    parts = "self.a, self.b = T(0), T(0)", "self.a = self.b"
    verdict = check(*parts, top=top, library=library, states=1)
    assert verdict == ("inconclusive" if expected else "holds")


@pytest.mark.parametrize("folder", ["src", "site-packages"])
@pytest.mark.parametrize(
    "body",
    ["return len({id(t) for t in ts})", "return 1 + (ts[0] is not ts[1])"],
)
def test_code_elsewhere_may_compare_identities(check: Check, folder: str, body: str) -> None:
    top, library = "class T(NamedTuple):;;     n: int", f"def count(ts): {body}"
    parts = "self.ts, self.n = [T(5), T(5)], 0", "self.n = count(self.ts)", claim("self.n < 2")
    assert check(*parts, top=top, library=library, folder=folder) == "c"


@pytest.mark.parametrize("folder", ["src", "site-packages"])
@pytest.mark.parametrize(
    "library",
    [
        "class C:;;     def put(self): self.n = 1;;put = C().put",
        "def make(seen): return lambda: seen.add(1);;put = make(set())",
    ],
)
def test_an_object_from_elsewhere_is_watched(check: Check, folder: str, library: str) -> None:
    assert check("self.x = 0", "put()", library=library, folder=folder) == "MC402"


@pytest.mark.parametrize("folder", ["src", "site-packages"])
def test_code_elsewhere_may_write_to_a_frozen_object(check: Check, folder: str) -> None:
    top = "@dataclass(frozen=True);;class T:;;     n: int"
    library = "def bump(t): object.__setattr__(t, 'n', 1)"
    parts = "self.t = T(0)", "bump(self.t)", claim("self.t.n == 0")
    assert check(*parts, top=top, library=library, folder=folder) == "c"


@pytest.mark.parametrize(
    "differs",
    [
        "operator.is_not(*self.ts)",
        "len(set(map(id, self.ts))) == 2",
        "self.ts[0] is Limits.FIRST",
    ],
)
def test_any_comparison_of_identities_is_seen(check: Check, differs: str) -> None:
    top = "class T(NamedTuple):;;     n: int;;class Limits:;;     FIRST = T(5)"
    assert check("self.ts = [Limits.FIRST, T(5)]", "pass", claim(f"not {differs}"), top=top) == "c"


# The order of dicts

WORKER: Final = "@dataclass(order=True);;class W:;;     n: int = 0;;def new(): return W()"


@pytest.mark.parametrize(
    ("value", "step", "expected"),
    [
        ("W()", "sorted(self.d.values())[0].n = 1", "c"),
        ("W()", "max(w for w in self.d.values()).n = 1", "c"),
        ("W()", "min(self.d[k] for k in self.d).n = 1", "c"),
        ("[]", "min(self.d.values()).append(1)", "c"),
        ("new()", "min(self.d.values()).n = 1", "MC410"),
        ("new()", "sorted((0, w) for w in self.d.values())[0][1].n = 1", "MC410"),
        ("new()", "min(list(self.d.values())).n = 1", "c"),
        ("new()", "self.x = min(self.d.values()).n", "holds"),
    ],
)
def test_the_first_of_equal_objects_in_a_dict_wins(
    check: Check, value: str, step: str, expected: str
) -> None:
    """The tie comes up after so many steps that no sample includes it."""
    init = f"self.d = {{2: {value}, 1: {value}}};; self.t = self.x = 0"
    late = f"self.t = min(self.t + 1, 41);; if self.t == 40: {step}"
    assert check(init, late, claim(f"self.d[2] == {value}"), top=WORKER) == expected


def test_a_claim_that_breaks_a_tie_by_a_dropped_order_is_rejected(check: Check) -> None:
    holds = claim("self.t != 40 or min(self.d.values()) is self.d[1]")
    init, step = "self.d, self.t = {2: new(), 1: new()}, 0", "self.t = min(self.t + 1, 41)"
    assert check(init, step, holds, top=WORKER) == "MC410"


@pytest.mark.parametrize(
    ("values", "step"),
    [
        ("{2: J(0), 1: J(0)}", "for j in set(self.d.values()): j.n = 1"),
        ("{2: 1.0, 1: 1}", "self.x = min(self.d.values())"),
        ("{2: True, 1: 1}", "self.x = {v for v in self.d.values()}"),
    ],
)
def test_a_step_that_keeps_one_of_equal_values_is_rejected(
    check: Check, values: str, step: str
) -> None:
    top = "@dataclass(unsafe_hash=True);;class J:;;     n: int"
    late = f"self.t = min(self.t + 1, 41);; if self.t == 40:;;     {step}"
    assert check(f"self.d, self.t, self.x = {values}, 0, 0", late, top=top) == "MC410"


@pytest.mark.parametrize("step", ["self.x = len(self.d)", "self.d[self.ns[0]] ^= 1"])
def test_a_dict_may_have_keys_that_differ_only_in_identity(check: Check, step: str) -> None:
    init = "self.ns, self.x = [N(), N()], 0;; self.d = {self.ns[0]: 0, self.ns[1]: 0}"
    assert check(init, step, claim("not self.d[self.ns[1]]"), top="class N: pass") == "holds"


def test_equal_objects_in_a_dict_may_be_arguments(check: Check) -> None:
    work = "@action;;def work(self, w: W): require(w in self.d.values()); w.n = 1"
    assert check("self.d = {2: new(), 1: new()}", "pass", work, top=WORKER) == "holds"


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ("self.x = OrderedDict() | self.d == OrderedDict({2: 0, 1: 0})", "c"),
        ("self.o |= self.d;; self.x = self.o == OrderedDict({2: 0, 1: 0})", "c"),
        ("self.x = Map([(0, k) for k in self.d])[0] == 1", "c"),
        ("pairs = self.p.values();; self.x = Map(pairs)[0] == 1", "MC410"),
    ],
)
def test_a_mapping_that_is_filled_from_a_dict_sees_its_order(
    check: Check, step: str, expected: str
) -> None:
    init = (
        "self.d, self.o, self.x = {2: 0, 1: 0}, OrderedDict(), 0;; self.p = {2: (0, 2), 1: (0, 1)}"
    )
    assert check(init, step, claim("not self.x")) == expected


# The domains of parameters


def container(base: str, *methods: str) -> str:
    body = "".join(f";;     def {each}" for each in methods)
    return f"class C({base}):;;     held = frozenset({{2}}){body}"


EVEN: Final = "__contains__(self, n): return n % 2 == 0"
EMPTY: Final = "__iter__(self): return iter(())"
SIZE: Final = "__len__(self): return 0"
PRIVATE: Final = ";;     __held = held"
TABLE: Final = ";;     held = {2: 0}"


@pytest.mark.thorough
@PLACES
@pytest.mark.parametrize(
    ("code", "guard", "expected"),
    [
        (container("", EVEN), "n in C()", "MC161"),
        (container("set", EVEN), "n in C()", "MC161"),
        (container("", "__contains__(self, pair): return True", EMPTY), "(n, 0) in C()", "MC161"),
        (container("dict", "get(self, n): return 1"), "C().get(n)", "MC161"),
        (container("", EVEN, EMPTY), "n in C() and n in range(3)", "c"),
        (container("", EVEN, EMPTY), "0 <= n < 3 and n in C()", "c"),
        (container("", "__contains__(self, n): return n in self.held", EMPTY), "n in C()", "c"),
        (
            container("", "__contains__(self, n): return n in self.__held", EMPTY) + PRIVATE,
            "n in C()",
            "c",
        ),
        (
            container("", "__contains__(self, n): return n - 1 in self.held", EMPTY),
            "n in C()",
            "MC161",
        ),
        (
            container("Mapping", "__getitem__(s, n): return s.held[n]", EMPTY, SIZE) + TABLE,
            "n in C()",
            "c",
        ),
        (
            container("Mapping", "__getitem__(s, n): return n", EMPTY, SIZE),
            "n in C().keys()",
            "MC161",
        ),
        (
            container("Mapping", "__getitem__(s, n): return s.held[n]", EMPTY, SIZE)
            + ";;     held = [0, 0, 0]",
            "n in C()",
            "MC161",
        ),
        (container("collections.UserDict", EMPTY), "n in C({2: 1})", "c"),
        (container("", "__iter__(self): yield 2"), "n in C()", "c"),
        (container("set", EMPTY), "n in C({2})", "c"),
        (container("collections.UserDict"), "n in C({2: 1})", "c"),
        (container("collections.UserDict"), "C({2: 1}).get(n)", "c"),
        ("", "n in Map({1: 2}).values()", "c"),
        ("", "n in {1: 2}.values()", "c"),
        ("", "n in {2: 1}.keys()", "c"),
        ("", "n in types.MappingProxyType({2: 1})", "c"),
        ("", "n in deque([2])", "c"),
        (container("collections.deque", EMPTY), "n in C([2])", "c"),
        ("from sortedcontainers import SortedList", "n in SortedList([2])", "c"),
        ("from sortedcontainers import SortedList", "n in SortedList([2], key=abs)", "c"),
        ("", "n in bytearray([2])", "c"),
        ("", "n in [Fraction(4, 2)]", "c"),
        ("", "n == 4 / 2", "c"),
        ("", "(n, 0) in [(2.0, 0)]", "c"),
        ("", "n in [2.5, '2', None, float('nan')]", "holds"),
    ],
)
def test_a_parameter_takes_every_value_that_passes_its_guard(
    check: Check, place: str, code: str, guard: str, expected: str
) -> None:
    take = f"@action;;def take(self, n: int): require({guard}); self.x = n;;{claim('self.x != 2')}"
    assert check("self.x = 0", "pass", take, **{place: code}) == expected


def test_a_finite_type_gives_the_values_if_the_container_cannot(check: Check) -> None:
    take = "@action;;def take(self, n: Literal[1, 2]): require(n in C()); self.x = n"
    parts = "self.x = 0", "pass", f"{take};;{claim('self.x != 2')}"
    assert check(*parts, top=container("", EVEN, EMPTY)) == "c"


def test_a_container_may_delegate_in_a_spec_that_has_no_file() -> None:
    top = container("", "__contains__(self, n):;;         'Doc.';;         return n in self.held")
    take = f"@action;;def take(self, n: int): require(n in C()); self.x = n;;{claim('self.x != 2')}"
    assert depths(check_text(spec_with("self.x = 0", "pass", take, top=top))) == {"c": 1}


# Keys

JOB: Final = (
    "@dataclass(unsafe_hash=True);;class J:;;     n: int;;"
    "     note: int = field(default=0, compare=False)"
)


@pytest.mark.parametrize(
    "keys",
    [
        "{J(0)}",
        "frozenset({J(0)})",
        "Counter([J(0)])",
        "defaultdict(int, {J(0): 1})",
        "Map({J(0): 1})",
        "OrderedDict({J(0): 1})",
    ],
)
@pytest.mark.parametrize(("attribute", "expected"), [("n", "MC407"), ("note", "holds")])
def test_a_key_may_change_only_if_its_hash_does_not(
    check: Check, keys: str, attribute: str, expected: str
) -> None:
    step = f"for j in self.keys: j.{attribute} = 1"
    assert check(f"self.keys = {keys}", step, top=JOB) == expected


def test_a_key_inside_a_tuple_must_keep_its_hash(check: Check) -> None:
    assert check("self.keys = {(J(0), 1): 1}", "for j, _ in self.keys: j.n = 1", top=JOB) == "MC407"


def test_a_key_inside_a_tuple_inside_a_record_must_keep_its_hash(check: Check) -> None:
    step = "for k in self.keys: k.n[0].n = 1"
    assert check("self.keys = {J((J(0), 1))}", step, top=JOB) == "MC407"


def test_a_key_may_change_while_it_is_out_of_its_set(check: Check) -> None:
    step = "j = self.keys.pop();; j.n = 1 - j.n;; self.keys.add(j)"
    assert check("self.keys = {J(0)}", step, top=JOB) == "holds"


@pytest.mark.parametrize(
    ("base", "value"),
    [("Flag", "P.B"), ("IntFlag", "P.A | P.B"), ("IntFlag", "P.B & P.C"), ("Flag", "P.WIDE")],
)
def test_a_flag_parameter_takes_members_of_several_bits(
    check: Check, base: str, value: str
) -> None:
    top = f"P = enum.{base}('P', dict(A=1, B=6, C=12, WIDE=0xFFFF0))"
    extra = (
        f"@action;;def go(self, p: P): self.x = p == {value};;"
        "@invariant;;def ok(self): return not self.x"
    )
    assert check("self.x = False", "pass", extra, top=top) == "ok"
