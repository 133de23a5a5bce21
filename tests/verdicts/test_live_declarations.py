"""A declaration means what the executed class says, or is refused."""

from __future__ import annotations

import pytest

from modelcheck.cli.main import run

HEADER = """
from dataclasses import dataclass
from functools import wraps
from typing import Generic, Literal, TypeVar
from modelcheck import *
from config import Counter
"""
CONFIG = """
from modelcheck import *
LIMIT = 9
class Counter(Spec):
    n: int = 0
    @action
    def step(self): self.n = (self.n + 1) % 4
class Base(Counter):
    CAP = 9
    @invariant
    def ok(self): return self.n < min(LIMIT, self.CAP)
"""


@pytest.fixture
def check(tmp_path, capsys, monkeypatch):
    def check(text, arguments="", options="--cross-check off"):
        monkeypatch.chdir(tmp_path)
        (tmp_path / "config.py").write_text(CONFIG, encoding="utf-8")
        (tmp_path / "spec.py").write_text(HEADER + text, encoding="utf-8")
        code = run(f"check spec.py{arguments} {options}".split())
        return " ".join("".join(capsys.readouterr()).split()) + f" exit {code:d}"

    return check


def test_mixins_bind_a_shared_type_variable_separately(check):
    text = """
T = TypeVar("T")
class Client(Symmetric, size=3): ...
class Server(Symmetric, size=1): ...
class Joins(Generic[T]):
    members: set[T] = set()
    @action
    def join(self, who: T): self.members.add(who)
class Crashes(Generic[T]):
    down: set[T] = set()
    @action
    def crash(self, who: T): self.down.add(who)
class S(Joins[Client], Crashes[Server], Spec):
    @invariant
    def ok(self): return len(self.members) < 2
"""
    assert "violated ok" in check(text)


def test_bases_of_a_component_bind_a_shared_type_variable_separately(check):
    text = """
T = TypeVar("T")
class Writer(Component, Generic[T]):
    n: int = 0
    @action
    def put(self, k: T): self.n = k
class Reader(Component, Generic[T]):
    m: int = 0
    @action
    def get(self, k: T): self.m = k
class Both(Writer[Literal[0, 1, 2]], Reader[Literal[0, 1]]):
    def __init__(self): self.n = 0
class S(Spec):
    c: Both = Both()
    @invariant
    def ok(self): return self.c.n < 2
"""
    assert "violated ok" in check(text)


def test_a_base_does_not_rebind_the_type_variable_of_its_subclass(check):
    text = """
T = TypeVar("T")
class Cell(Component, Generic[T]):
    def __init__(self): self.n = 0
    @action
    def put(self, k: T): self.n = 2 if k is None else 0
class Nullable(Cell[T | None], Generic[T]):
    @action
    def poke(self, k: T): self.n = 5 if k is None else 0
class S(Spec):
    c: Nullable[bool] = Nullable()
    @invariant
    def not_two(self): return self.c.n != 2
    @invariant
    def not_five(self): return self.c.n != 5
"""
    assert "holds not_five" in check(text, " --property not_five")


def test_a_claim_of_a_compiled_record_is_refused(check):
    text = """
@dataclass
class Account:
    balance: int = 0
    @invariant
    def solvent(self): return self.balance >= 0
class S(Spec):
    a: Account = Account()
    @action
    def take(self): self.a.balance = -1
"""
    assert "MC370" in check(text)


def test_an_action_of_a_record_is_refused_on_the_python_tier(check):
    text = """
class Node:
    def __init__(self): self.up = True
    @action(fault=True)
    def crash(self): self.up = False
class S(Counter):
    ratio: float = 0.5
    node: Node = Node()
    @invariant
    def ok(self): return self.node.up
"""
    assert "MC370" in check(text)


def test_a_claim_inside_a_method_is_refused(check):
    text = """
class S(Counter):
    @action
    def reset(self):
        self.n = 0
        @invariant
        def ok(self): return self.n < 2
"""
    assert "MC370" in check(text)


def test_a_variant_that_is_not_a_spec_is_refused(check):
    text = """
class B(Counter):
    @invariant
    def ok(self): return self.n < 9
@variant(breaks="ok")
class V:
    @action
    def step(self): self.n = 1
"""
    assert "MC370" in check(text)


def test_a_reassigned_constant_is_reported_with_its_last_value(check):
    text = """
LIMIT = 5
try:
    from config import LIMIT
except ImportError:
    pass
class S(Counter):
    @invariant
    def ok(self): return self.n < LIMIT
"""
    assert "LIMIT=9" in check(text)


def test_a_reassigned_constant_cannot_be_set(check):
    text = """
LIMIT = 5
def configure():
    global LIMIT
    LIMIT = 9
configure()
class S(Counter):
    @invariant
    def ok(self): return self.n < LIMIT
"""
    assert "MC118" in check(text, " -p LIMIT=2")


def test_a_patched_constant_of_another_module_cannot_be_set(check):
    text = """
import config
config.LIMIT = 7
class S(config.Base): pass
"""
    assert "MC118" in check(text, " -p config.LIMIT=2")


def test_a_class_constant_that_is_copied_from_a_module_is_set(check):
    text = """
import config
class B(Counter):
    LIMIT = 8
    @invariant
    def ok(self): return self.n < self.LIMIT
class S(B):
    LIMIT = config.LIMIT
"""
    assert "violated ok" in check(text, "::S -p LIMIT=2")


def test_a_constant_that_is_set_only_in_a_sibling_gets_a_note(check):
    text = """
from config import Base
class Big(Base):
    CAP = 8
class S(Base): pass
"""
    assert "nothing in S depends on `CAP`" in check(text, "::S -p CAP=2")


def test_parameters_that_lose_to_a_parent_variant_are_refused(check):
    text = """
class B(Counter):
    CAP = 8
    @invariant
    def ok(self): return self.n < self.CAP
@variant(breaks=())
class W(B):
    CAP = 7
@variant(breaks="ok", parameters={"CAP": 2})
class V(W): pass
"""
    assert 'write `"W.CAP"`' in check(text, "::V")


@pytest.mark.thorough
def test_fairness_in_a_subclass_leaves_the_base_unfair(check):
    text = """
class B(Counter):
    @temporal
    def moves(self): return eventually(lambda: self.n == 2)
class S(B):
    step = action(fair="weak")(B.step)
"""
    assert "violated moves" in check(text, "::B")


def test_an_invariant_that_is_reused_as_a_cover_is_still_checked(check):
    text = """
class S(Counter):
    @invariant
    def ok(self): return self.n < 2
    reachable = cover(ok)
"""
    assert "violated ok" in check(text)


def test_two_roles_are_refused_under_any_name(check):
    text = """
lemma = invariant(lemma=True)
class S(Counter):
    @cover
    @lemma
    def ok(self): return self.n < 2
"""
    assert "MC170" in check(text)


def test_a_repeated_variant_decorator_is_refused(check):
    text = """
CAP = 8
class B(Counter):
    @invariant
    def ok(self): return self.n < CAP
@variant(breaks=(), parameters={"CAP": 5})
@variant(breaks=(), parameters={"CAP": 2})
class V(B): pass
"""
    assert "MC282" in check(text)


def test_a_claim_beneath_a_property_is_refused_under_any_name(check):
    text = """
lemma = invariant(lemma=True)
class S(Counter):
    @property
    @lemma
    def ok(self): return self.n < 2
"""
    assert "put `@lemma` above" in check(text)


def test_a_wrapper_sees_the_values_that_the_guard_rejects(check):
    text = """
def counted(f):
    @wraps(f)
    def w(self, k):
        if k not in self.todo:
            self.n = 1
            return
        f(self, k)
    return w
class S(Spec):
    n: int = 0
    todo: set[tuple[bool, bool]] = {(True, True)}
    @action
    @counted
    def put(self, k: tuple[bool, bool]): require(k in self.todo)
    @invariant
    def ok(self): return self.n == 0
"""
    assert "violated ok" in check(text)


def test_a_guard_reads_the_variables_of_its_closure(check):
    text = """
def setter(values):
    @action
    def put(self, k: int):
        require(k in values)
        self.n = k
    return put
values = (0, 1)
class S(Spec):
    n: int = 0
    small = setter(values)
    large = setter((2, 3))
    @invariant
    def ok(self): return self.n < 2
"""
    assert "violated ok" in check(text)


def test_the_def_that_was_executed_gives_the_domain(check):
    text = """
BIG = True
class S(Spec):
    n: int = 0
    @action
    def put(self, k: Literal[0, 1]): self.n = k
    if BIG:
        @action
        def put(self, k: Literal[0, 1, 2]): self.n = k
    @invariant
    def ok(self): return self.n < 2
"""
    assert "violated ok" in check(text)


def test_the_class_that_was_executed_gives_the_domain(check):
    text = """
BIG = True
if BIG:
    class M:
        @action
        def put(self, k: Literal[0, 1, 2]): self.n = k
else:
    class M:
        @action
        def put(self, k: Literal[0, 1]): self.n = k
class S(M, Spec):
    n: int = 0
    @invariant
    def ok(self): return self.n < 2
"""
    assert "violated ok" in check(text)


def test_a_subclass_of_a_sort_needs_a_size(check):
    text = """
class Node(Symmetric, size=2): ...
class Replica(Node): ...
class S(Counter):
    @invariant
    def ok(self): return all(self.n < 2 for p in Replica)
"""
    assert "MC281" in check(text)


@pytest.mark.thorough
def test_an_overridden_process_leaves_no_crash_budget(check):
    text = """
class B(Spec):
    ratio: float = 0.5
    n: int
    @init
    def begin(self): self.n = 0
    @process(crashes=1)
    def run(self):
        self.n += 1
        yield "a"
    @invariant
    def ok(self): return self.n < 2
class S(B):
    @process
    def run(self):
        self.n += 1
        yield "a"
"""
    assert "exit 0" in check(text, "::S", options="")


@pytest.mark.thorough
def test_an_overridden_process_leaves_no_restart_budget(check):
    text = """
class B(Spec):
    ratio: float = 0.5
    n: int = 0
    @process(restarts=1)
    def run(self):
        self.n += 1
        yield "a"
    @invariant
    def ok(self): return self.n < 2
class S(B):
    @process
    def run(self):
        self.n += 1
        yield "a"
"""
    assert "exit 0" in check(text, "::S", options="")


def test_a_claim_that_a_mixin_defines_twice_is_refused(check):
    text = """
class M:
    @invariant(lemma=True)
    def ok(self): return self.n < 2
    @invariant
    def ok(self): return self.n < 9
class S(M, Counter): ...
"""
    assert "MC178" in check(text)


def test_an_assumption_cannot_read_a_default_that_init_replaces(check):
    text = """
class S(Counter):
    ratio: float = 0.5
    limit: int = 9
    @init
    def begin(self): self.limit = 2
    @assume
    def big(self): return self.limit > 5
    @invariant
    def ok(self): return self.n < 9
"""
    assert "MC199" in check(text)


def test_the_wrapper_of_a_cover_may_read_the_old_state(check):
    text = """
def step_of(f):
    @wraps(f)
    def w(self): return old(self).n != self.n and f(self)
    return w
class S(Counter):
    @cover
    @step_of
    def reaches(self): return self.n == 2
"""
    assert "exit 0" in check(text)


@pytest.mark.thorough
def test_a_qualified_parameter_replaces_the_constant_of_a_parent_variant(check):
    text = """
class B(Counter):
    CAP = 8
    @invariant
    def ok(self): return self.n < self.CAP
@variant(breaks=())
class W(B):
    CAP = 7
@variant(breaks="ok", parameters={"W.CAP": 2})
class V(W): pass
"""
    assert "violated ok" in check(text, "::V")


def test_an_unused_mixin_or_sort_is_accepted(check):
    text = """
class Node(Symmetric, size=2): ...
class Unused(Node): ...
class Claims:
    @invariant
    def never(self): return False
class S(Counter):
    ratio: float = 0.5
"""
    assert "exit 0" in check(text)


def test_a_parameter_has_the_annotation_that_python_evaluated(check):
    text = """
def setter(Key):
    @action
    def put(self, k: Key): self.n = k
    return put
Key = Literal[0, 1]
class S(Spec):
    n: int = 0
    put = setter(Literal[0, 1, 2])
    @invariant
    def ok(self): return self.n < 2
"""
    assert "violated ok" in check(text)


def test_an_infinite_type_beneath_a_wrapper_gets_a_warning(check):
    text = """
def logged(method):
    return wraps(method)(lambda self, k: method(self, k))
class S(Counter):
    @action
    @logged
    def put(self, k: int): require(k in range(2))
"""
    output = check(text)
    assert "warning[MC232]: `k` outside its guard" in output
    assert "exit 0" in output


def test_a_constant_that_is_only_converted_and_a_counter_without_bounds_are_accepted(tmp_path):
    path = tmp_path / "ledger.py"
    path.write_text("""
from collections import Counter
from typing import Final
from modelcheck import Spec, action, invariant
KEYS: Final = (0, 1)
KEYS = frozenset(KEYS)
class Book:
    def __init__(self): self.balance: Counter[int] = Counter()
class Ledger(Spec):
    ratio: float = 0.5
    book: Book = Book()
    @action
    def borrow(self): self.book.balance[max(KEYS)] = -1
    @invariant
    def only_five(self): return set(self.book.balance) <= {5}
""")
    assert run(["check", str(path), "-p", "KEYS=4,5"]) == 0


@pytest.mark.thorough
def test_a_repeated_for_all_generalises_every_name(tmp_path):
    path = tmp_path / "pair.py"
    path.write_text("""
from modelcheck import Spec, action, invariant
M = 1
N = 1
class Pair(Spec):
    n: int = 0
    @action
    def copy(self): self.n = N
    @invariant
    def small(self): return M < 2
""")
    assert run(["prove", str(path), "--for-all", "M", "--for-all", "N"]) == 12
