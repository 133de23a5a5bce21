"""The expansion of processes keeps the meaning of the generators, or rejects them with a fix."""

from __future__ import annotations

import re
import subprocess
import sys
from pathlib import Path
from textwrap import dedent, indent
from typing import Final, get_args

import pytest
from support.oracles.generator_replay import Answer, search
from support.oracles.process_comparison import answer_of

from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import Options
from modelcheck.ir.types import show_type
from modelcheck.lang.processes import element_type, processes_of
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

HEADER: Final = """\
from typing import Annotated, Final
from annotated_types import Interval
from modelcheck.lang import *
class Node(Symmetric, size=2): ...
TOP: Final = 2
PORTS: Final = (3, 5)
"""
MEMBERS: Final = """\
class S(Spec):
    a: int = 0
    items: list[int] = [1, 2]
    table: dict[int, int] = {0: 1}
    @invariant
    def small(self) -> bool:
        return self.a < 2
"""


def spec(body: str, members: str = "", head: str = "@process;def run(self) -> Steps:") -> str:
    """Return a spec with one process; `;` ends a line, and a space indents it."""
    lines = f"{members};{head};{indent(body.replace(';', chr(10)), ' ')}".replace(";", "\n")
    return f"{HEADER}{MEMBERS}{indent(lines, '    ')}\n"


def load(text: str, name: str = "S") -> LoadedSpec:
    return select_tier(load_spec_file(Path("spec.py"), {}, text=text), name)


def answer(loaded: LoadedSpec) -> Answer:
    return answer_of(explore(build_program(loaded), Options(keep_going=True)))


PAIR: Final = "@process(range(2));def run(self, i: int) -> Steps:"
ADD: Final = 'def add(self, n: int, m: int = 1) -> Steps[int]:; yield "add"; return n + m'
FORMS: Final = {
    "a search that returns": spec(
        "x = yield from self.find(2);self.a = x",
        'def find(self, n: int) -> Steps[int]:; yield "p"; for k in self.items:'
        ";  for j in range(2):;   if k + j == n:;    return k + 1; return 0",
    ),
    "a try that leaves a loop": spec(
        'while True:; yield "p"; try:;  x = self.table[self.a]; except KeyError:;  break'
        '; yield "q"; self.a += x'
    ),
    "cycles without a yield": spec(
        "for k in range(3):; x = yield from self.skip(k); self.a += x",
        "def skip(self, k: int) -> Steps[int]:; for j in range(2):;  if j == k:;   return j"
        ';  if k == 2:;   yield "p"; return 0',
    ),
    "keyword and default arguments": spec(
        "x = yield from self.add(m=2, n=self.a);self.table[x] = yield from self.add(x);self.a = x",
        ADD,
    ),
    "a local that hides a helper's global": spec(
        "TOP = oneof((0, 1));yield from self.top();self.a += TOP",
        'def top(self) -> Steps:; yield "p"; self.a = TOP - 1',
    ),
    "a comprehension variable named like a local": spec(
        'x = oneof((0, 1));self.a = x;yield "p";self.a = sum(x for x in self.items)'
    ),
    "a comprehension variable named like the identifier": spec(
        "yield from self.others(i)",
        'def others(self, me: int) -> Steps:; yield "p"; self.a += sum(i != me for i in range(2))',
        PAIR,
    ),
    "locals named like generated names": spec(
        'frame, action, len, isinstance = 1, 0, 0, 1;for _ in PORTS:; yield "p"'
        ";self.a = frame + action + len + isinstance"
    ),
    "a local of another method named like a builtin": spec(
        'for k in range(2):; yield "p"; self.a += self.twice(k)',
        "def twice(self, range: int) -> int:; return 2 * range",
    ),
    "snapshots": spec(
        'for k, x in tuple(enumerate(self.items)):; yield "p"; self.items = [k];'
        'for x in (self.a, 1):; yield "q"; self.a += x'
    ),
    "a match with captures": spec(
        'match (self.a, oneof((0, 1))):; case (0, x) if x:;  yield "p";  self.a = x + 1'
        '; case (_, 0):;  return;yield "q"'
    ),
    "an optional annotated local": spec(
        'x: int | None = None;if oneof(bool):; x = 2;yield "p";if x is not None:; self.a = x'
    ),
    "stopping another instance": spec('yield "p";self.run[1 - i].stop();yield "q"', head=PAIR),
    "an index with a choice": spec(
        'yield "p";require(self.run[oneof((0, 1))].at("p", "q"));yield "q";self.a += 1', head=PAIR
    ),
    "many early returns": spec(
        "yield from self.maybe();" * 12,
        'def maybe(self) -> Steps:; if self.a == 1:;  return; if self.a == 0:;  yield "p"'
        "; self.a += 1",
    ),
    "a field as the target of a loop": spec('a = 7;for self.a in range(2):; yield "p";self.a = a'),
    "a repeated label": spec('yield "p";self.a += 1;yield "p";self.a += 1'),
    "a method that only an unreachable handler calls": spec(
        'try:; yield "p";except OSError:; self.undo()', "def undo(self):; self.a = 2"
    ),
    "a loop that is left through a finally": spec(
        'yield "p";for k in PORTS:; try:;  break; finally:;  self.a = k'
    ),
    "a slice": spec('for x in self.items[1:]:; yield "p"; self.items = []; self.a = x'),
    "a negative default": spec(
        "yield from self.set()", 'def set(self, n: int = -2) -> Steps:; yield "p"; self.a = -n'
    ),
    "an action only called from a process": spec(
        'yield "p";self.bump()', "def bump(self):; self.a += 2"
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("form", FORMS)
def test_a_form_is_compiled_and_behaves_as_its_generator(form: str) -> None:
    loaded = load(FORMS[form])
    assert not loaded.reasons
    assert answer(loaded) == search(FORMS[form], "S")


def test_a_handler_catches_the_read_of_an_unassigned_local() -> None:
    text = spec('try:; yield "p"; if self.a: x = 0; self.a = x;except NameError:; self.a = 2')
    assert answer(declare(load_spec_file(Path("spec.py"), {}, text=text), "S")) == Answer(
        3, {"small": 2}
    )


def test_an_iterator_or_a_closure_may_be_used_within_a_step() -> None:
    text = spec('n = -1;x = map(lambda k: k * n, PORTS);x = tuple(x);yield "p";self.a = len(x)')
    assert answer(load(text)) == search(text, "S")


DOUBLING: Final = ";".join(
    f"def h{n}(self):" + f"; yield from self.h{n + 1}()" * 2 for n in range(7)
)
NESTED_FINALLY: Final = "".join(
    f"{' ' * n}{line};"
    for n in range(15)
    for line in ("try:", " if self.a: return", " if TOP: raise Cancelled", "finally:")
)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("text", "limit"),
    [
        (spec(f'{NESTED_FINALLY}{" " * 15}yield "p"'), "30,000"),
        (spec("yield from self.h0()", f'{DOUBLING};def h7(self):; yield "p"'), "200"),
    ],
    ids=["finally", "calls"],
)
def test_a_process_that_expands_exponentially_is_rejected(text: str, limit: str) -> None:
    with pytest.raises(SpecError, match=limit):
        load(f"from modelcheck import Cancelled\n{text}")


@pytest.mark.thorough
def test_a_step_whose_copies_would_be_exponential_behaves_as_its_generator() -> None:
    leaf = (
        'def h7(self):; if self.a:;  if self.a > 1:;   return; if self.a:;  yield "p"; self.a += 1'
    )
    text = spec("yield from self.h3()", f"{DOUBLING[DOUBLING.index('def h3') :]};{leaf}")
    assert answer(load(text)) == search(text, "S")


def test_the_bounds_of_a_long_range_are_found_without_listing_it() -> None:
    (bounds,) = get_args(element_type(range(10**30, 0, -1)))[1:]
    assert (bounds.ge, bounds.le) == (1, 10**30)


def test_a_loop_follows_a_class_constant_that_a_variant_overrides() -> None:
    text = spec('for k in self.L:; yield "p"; self.a = k', "L: ClassVar[tuple[int, ...]] = (0, 1)")
    text = f"from typing import ClassVar\n{text}class V(S):\n L = (0, 1, 7)\n"
    assert answer(load(text, "V")) == Answer(5, {"small": 4})


def test_a_helper_changes_the_list_that_it_is_given() -> None:
    helper = 'def grow(self, y: list[int]) -> Steps:; yield "p"; y.append(1)'
    text = spec("yield from self.grow(self.items);self.a = len(self.items) - 1", helper)
    assert answer(load(text)) == Answer(3, {"small": 2})


def test_a_saved_range_is_checked_by_the_python_engine() -> None:
    helper = 'def each(self, r) -> Steps:; for k in tuple(r):;  yield "p";  self.a = k + len(r)'
    text = spec("yield from self.each(range(3))", helper)
    assert answer(load(text)) == search(text, "S")


def test_a_list_that_is_changed_in_place_is_checked_by_the_python_engine() -> None:
    loaded = load(spec('x = [0];for k in range(2):; yield "p"; x.append(k);self.a = len(x)'))
    assert answer(loaded) == Answer(4, {"small": 3})


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("query", "depth"),
    [('self.run.local("x", int) == 1', 0), ('not self.run.at("p") or self.run.local("x", str)', 1)],
)
def test_a_local_that_is_dead_or_of_another_class_is_an_evaluation_error(
    query: str, depth: int
) -> None:
    claim = f"@invariant;def reads(self) -> bool:; return bool({query})"
    assert answer(load(spec('x = 1;yield "p";self.a = x', claim))).depths["evaluation"] == depth


def test_an_instance_that_stops_itself_by_a_computed_index_is_an_evaluation_error() -> None:
    loaded = load(spec('yield "p";self.run[self.a].stop()', head=PAIR))
    assert answer(loaded).depths["evaluation"] == 1


def test_stopping_an_instance_that_does_not_exist_is_an_evaluation_error() -> None:
    crash = "owner: Node | None = None;@action;def crash(self):; self.run[self.owner].stop()"
    loaded = load(spec('yield "p"', crash, "@process(Node);def run(self, n: Node) -> Steps:"))
    assert "evaluation" in answer(loaded).depths


@pytest.mark.parametrize(
    ("ids", "problem"), [("iter([True])", "not an iterator"), ("range(3)", "not a `bool`")]
)
def test_identifiers_for_which_no_step_would_be_tried_are_rejected(ids: str, problem: str) -> None:
    with pytest.raises(SpecError, match=problem):
        load(spec('yield "p"', head=f"@process({ids});def run(self, i: bool) -> Steps:"))


@pytest.mark.parametrize(
    "query", ['self.run.at("p")', 'self.run.at("p", "done")', 'self.run.local("x", int) > 0']
)
def test_a_diagnostic_quotes_a_query_as_it_is_written(query: str) -> None:
    with pytest.raises(SpecError) as raised:
        load(spec(SAVES_X, f"@temporal;def live(self) -> Formula:; return eventually({query})"))
    (error,) = raised.value.diagnostics
    assert "lambda: self.run." in error.help
    assert "_run_" not in error.message + error.help


def test_an_iterator_of_identifiers_is_rejected_if_annotations_are_not_evaluated() -> None:
    text = spec('yield "p"', head="@process(iter(PORTS));def run(self, i: int) -> Steps:")
    with pytest.raises(SpecError, match="not an iterator"):
        load(f"from __future__ import annotations\n{text}")


def test_an_identifier_of_another_class_is_rejected_if_annotations_are_not_evaluated() -> None:
    text = spec('yield "p"', head="@process(range(3));def run(self, i: bool) -> Steps:")
    with pytest.raises(SpecError, match="not a `bool`"):
        load(f"from __future__ import annotations\n{text}")


def test_a_helper_shares_a_local_with_its_caller() -> None:
    helper = 'def grow(self, y: list[int]) -> Steps:; yield "p"; y.append(1)'
    text = spec("x = [1];yield from self.grow(x);self.a = len(x)", helper)
    assert answer(load(text)) == Answer(3, {"small": 2})


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "body",
    [
        'x = 0;f = [lambda: x];yield "p";x = 2;self.a = len(f)',
        'x = (k for k in PORTS);yield "p";self.a = sum(x)',
        'x = (k for k in PORTS);y = [x];yield "p";self.a = sum(y[0])',
    ],
)
def test_a_closure_or_an_iterator_is_not_saved(body: str) -> None:
    with pytest.raises(SpecError) as raised:
        answer(load(spec(body)))
    assert [error.code for error in raised.value.diagnostics] == ["MC382"]


def test_a_loop_over_a_symmetric_sort_is_not_compiled_and_its_help_is() -> None:
    field = "last: Node | None = None"
    (reason,) = load(spec('for x in Node:; yield "p"; self.last = x', field)).reasons
    assert (reason.code, "`x = oneof(todo)`" in reason.help) == ("MC186", True)
    body = 'todo = frozenset(Node);while todo:; x = oneof(todo); todo -= {x}; yield "p"'
    claim = 'not self.run.at("p") or len(self.run.local("todo", frozenset)) < 2'
    assert not load(spec(f"{body}; self.last = x", f"{field};{CLAIM}{claim}")).reasons


def test_a_spec_with_processes_cannot_be_the_target_of_a_refinement() -> None:
    mapping = "class R(S):\n @refines(S)\n def same(self, s: S) -> None:\n  s.a = self.a\n"
    with pytest.raises(SpecError, match="a spec with processes"):
        load(spec('yield "p"') + mapping, "R")


def test_a_component_cannot_have_a_process() -> None:
    component = 'class C(Component):\n @process\n def run(self) -> Steps:\n  yield "p"\n'
    with pytest.raises(SpecError, match="only a spec can have a process"):
        load(spec('yield "p"') + component)


def test_identifiers_cursors_and_items_of_constants_have_bounds() -> None:
    body = 'for k in range(TOP):; for port in PORTS:;  yield "p";  self.a = k + port'
    (field,) = (x for x in load(spec(body, head=PAIR)).module.fields if x.name == "run")
    assert show_type(field.type).startswith("dict[0..1, ")
    frame = next(x for x in field.type.value.options if x.fields)
    assert [show_type(type_) for _, type_ in frame.fields] == ["0..1", "3..5", "0..2", "0..2"]


# --- Variants and imports

BASE: Final = HEADER + dedent("""
    Site = Slot = Location = None  # as the expansion's own imports are called
    class Base(Spec):
        a: int = 0
        def bump(self) -> Steps:
            yield "bump"
            self.a += 1
        @process(Node)
        def run(self, n: Node) -> Steps:
            yield "first"
            x = 0
            yield from self.bump()
            self.a += x
        @invariant
        def counted(self) -> bool:
            return self.a == sum(self.run[n].at("done") for n in Node)
        @invariant
        def zero(self, n: Node) -> bool:
            return not self.run[n].at("bump") or self.run[n].local("x", int) == 0
    class Other(Spec):
        @process
        def other(self) -> Steps:
            yield "only"
""")
SUBCLASSES: Final = {
    "overrides the process": """(Base):
    @process(Node)
    def run(self, n: Node) -> Steps:
        yield "read"
        seen = self.a
        yield "write"
        self.a = seen + 1""",
    "overrides a helper": """(Base):
    def bump(self) -> Steps:
        yield "bump"
        self.a += 2""",
    "calls a helper": """(Base):
    @process
    def more(self) -> Steps:
        yield from self.bump()""",
    "adds a claim": """(Base):
    @invariant
    def waits(self, n: Node) -> bool:
        return not self.run[n].at("bump")""",
    "adds a crash": """(Base):
    @action
    def crash(self, n: Node) -> None:
        require(self.run[n].at("first"))
        self.run[n].stop()""",
    "adds a final": """(Base):
    @final
    def never(self) -> bool:
        return self.a < 0""",
    "adds a process that never ends": """(Base):
    @process
    def blocked(self) -> Steps:
        while True:
            yield "wait"
            require(self.a < 0)""",
    "has two bases": """(Base, Other):
    pass""",
}
NEW_HELPER: Final = """(Base):
    def bump(self) -> Steps:
        yield "before"
        yield from super().bump()
        yield from super().bump()"""


@pytest.mark.thorough
@pytest.mark.parametrize("subclass", SUBCLASSES)
def test_a_subclass_in_another_file_behaves_as_its_generators(
    subclass: str, tmp_path: Path
) -> None:
    text = f"class S{SUBCLASSES[subclass]}\n"
    (tmp_path / "base.py").write_text(BASE)
    (tmp_path / "spec.py").write_text(f"from base import *\n{text}")
    file, expected = load_spec_file(tmp_path / "spec.py", {}), search(BASE + text, "S")
    compiled = select_tier(file, "S")
    assert not compiled.reasons
    assert answer(compiled) == answer(declare(file, "S")) == expected


def test_a_variant_that_overrides_a_helper_leaves_its_parent_as_it_was() -> None:
    text = f"{BASE}class S{NEW_HELPER}\n"
    # The oracle does not follow `super()`.
    inlined = text.replace("yield from super().bump()", 'yield "bump"; self.a += 1')
    for name in ("S", "Base"):
        loaded = load(text, name)
        assert not loaded.reasons
        assert answer(loaded) == search(inlined, name)
        (layout,) = processes_of(loaded.spec_class)
        assert {x.name for x in loaded.module.actions} == {x.action for x in layout.locations} - {
            None
        }


@pytest.mark.parametrize(
    ("subclass", "problem"),
    [
        ("(Base):\n def bump(self):\n  return iter(())", "is not a generator"),
        ("(Base):\n @action\n def run(self):\n  pass", "overrides a process"),
    ],
)
def test_a_part_of_an_imported_process_is_not_overridden_by_another_kind(
    subclass: str, problem: str, tmp_path: Path
) -> None:
    (tmp_path / "base.py").write_text(BASE)
    (tmp_path / "spec.py").write_text(f"from base import *\nclass S{subclass}\n")
    with pytest.raises(SpecError) as raised:
        load_spec_file(tmp_path / "spec.py", {}, shown="spec.py")
    (error,) = raised.value.diagnostics
    assert (error.code, error.span.path) == ("MC380", "spec.py")
    assert problem in error.message


def test_a_subclass_inherits_the_expansion_of_its_second_base(tmp_path: Path) -> None:
    base = (
        f"{BASE}class A{SUBCLASSES['adds a crash']}\nclass B{SUBCLASSES['overrides the process']}\n"
    )
    text = "class S(A, B): pass\n"
    (tmp_path / "base.py").write_text(base)
    (tmp_path / "spec.py").write_text(f"from base import *\n{text}")
    loaded = select_tier(load_spec_file(tmp_path / "spec.py", {}), "S")
    assert answer(loaded) == search(base + text, "S")


def test_the_claims_of_a_second_base_may_query_its_own_labels() -> None:
    claim = (
        '\n    @invariant\n    def waits(self, n: Node) -> bool: return self.run[n].at("before")'
    )
    bases = f"class A{SUBCLASSES['overrides the process']}\nclass B{NEW_HELPER}{claim}\n"
    loaded = load(f"{BASE}{bases}class S(A, B): pass\n")
    assert (loaded.reasons, answer(loaded).depths["waits"]) == ((), 0)


def test_a_base_whose_processes_the_generated_final_would_miss_is_rejected() -> None:
    subclass = 'class S((Base,)[0]):\n @process\n def more(self) -> Steps:\n  yield "p"\n'
    with pytest.raises(SpecError, match="from which `S` inherits `run`"):
        load(BASE + subclass)


def test_a_private_name_cannot_be_inlined_into_a_subclass() -> None:
    with pytest.raises(SpecError, match="`__a` would change its meaning in `S`"):
        load(f"{BASE.replace('self.a += x', 'self.__a += x')}class S{NEW_HELPER}\n")


def test_a_method_that_returns_another_type_called_steps_is_no_helper() -> None:
    other = "from builtins import int as Steps\nclass R:\n def left(self) -> Steps: return 1\n"
    load(f"{HEADER}{other}{MEMBERS}    @action\n    def go(self) -> None: self.a = 1\n")


def test_an_error_in_an_imported_process_is_reported_in_its_file(tmp_path: Path) -> None:
    (tmp_path / "base.py").write_text(BASE.replace('at("done")', 'at("don")'))
    (tmp_path / "spec.py").write_text("from base import *\nclass S(Base): pass\n")
    with pytest.raises(SpecError) as raised:
        load_spec_file(tmp_path / "spec.py", {}, shown="spec.py")
    (error,) = raised.value.diagnostics
    assert (error.code, error.span.path, error.help) == ("MC381", "base.py", "did you mean `done`?")


def test_a_spec_without_processes_does_not_import_the_pass(tmp_path: Path) -> None:
    (tmp_path / "spec.py").write_text(f"{HEADER}{MEMBERS}# yield, or self.timer.stop()")
    program = (
        "import sys, pathlib; from modelcheck.loader.spec_file import load_spec_file;"
        "load_spec_file(pathlib.Path(sys.argv[1]), {});"
        "assert 'modelcheck.loader.syntax.processes' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", program, tmp_path / "spec.py"], check=True)


# --- Rejections. `«old→new»` applies the help, and the first edit is on the line of the error.

WAIT: Final = 'def wait(self) -> Steps:; yield "w"'
CLAIM: Final = "@invariant;def claim(self) -> bool:; return "
SAVES_X: Final = 'x = 1;yield "p";self.a = x'
SYNC: Final = (
    "import asyncio\nfrom contextlib import contextmanager\nfrom modelcheck import Cancelled\n"
    "from modelcheck.components import Lock, Semaphore\n"
)
LOCK: Final = "m: Lock = Lock()"
REJECTIONS: Final = [
    ("MC380", "an iterator", spec('for x in «→tuple»(zip(self.items, PORTS)):; yield "p"')),
    (
        "MC380",
        "one unconditional",
        SYNC
        + spec('with «→»held():; yield "p"')
        + "@contextmanager\ndef held():\n «if TOP: →»yield\n",
    ),
    (
        "MC380",
        "has a `finally`",
        spec('yield "p";for k in self.items:; try:;  «return→x = 1»; finally:;  self.a = 1'),
    ),
    (
        "MC382",
        "could keep",
        spec(
            "for k in PORTS:; f = yield from self.make(k)",
            'def make(self, n):; yield "p"; return lambda«→ n=n»: n',
        ),
    ),
    ("MC380", "failed `require`", spec('try:; yield "p";except «Disabled→KeyError»:; pass')),
    ("MC380", "does not keep", spec('try:; yield "p";except KeyError as e: x = e«.__cause__→»')),
    ("MC380", "bare `raise`", spec('try:; yield "p";finally:; «raise→pass»')),
    (
        "MC380",
        "does not wait",
        SYNC + spec('with «self.m→(yield from self.m.acquire())»:; yield "p"', LOCK),
    ),
    (
        "MC380",
        "does not wait",
        SYNC + spec('yield "p";with «self.m→(yield from self.m.acquire())»:; pass', LOCK),
    ),
    ("MC380", "does nothing", SYNC + spec('yield "p";«→yield from »self.m.acquire()', LOCK)),
    (
        "MC380",
        "does nothing",
        SYNC + spec('yield "p"', f"{LOCK};@action;def take(self):; self.m.acquire«→_nowait»()"),
    ),
    (
        "MC380",
        "any of",
        SYNC + spec("yield from «oneof([self.m, Semaphore()])→self.m».acquire()", LOCK),
    ),
    (
        "MC380",
        "what `cancels=` throws",
        SYNC
        + spec(
            'try:; yield "p";except «asyncio.CancelledError→Cancelled»:; pass',
            head="@process(cancels=1);def run(self):",
        ),
    ),
    ("MC381", "must be a string", spec('yield «1→"next step"»')),
    ("MC381", "must be a string", spec("yield «→from »self.wait()", WAIT)),
    ("MC381", "has ended", spec('yield "done«→_step»"', f'{CLAIM}«→»self.run.at("done")')),
    (
        "MC381",
        "and of the step",
        spec('yield "a b";yield "a-«b→c»"', head="@process;def «→»run(self):"),
    ),
    ("MC383", "throw into itself", spec('yield "p";«self.run.throw(KeyError)→raise KeyError»')),
    (
        "MC383",
        "exception class",
        spec('yield "p"', "@action;def hit(self):; self.run.throw(«self.a→KeyError»)"),
    ),
    ("MC382", "two underscores", spec('yield "p"', head="@process;def run(self):«; __x = 1→»")),
    ("MC280", "never called", spec('yield "p"', f"«→@process;»{WAIT}")),
    ("MC380", "as a value", spec('«x = →»yield "p"')),
    ("MC380", "does nothing", spec('yield "p";«→yield from »self.wait()', WAIT)),
    ("MC380", "must call a method", spec('yield from «["p"]→self.wait()»', WAIT)),
    ("MC380", "has no generator", spec("yield from self.«wiat→wait»()", WAIT)),
    ("MC380", "do not match", spec("yield from self.add(1, 2«, 3→»)", ADD)),
    ("MC380", "do not match", spec("yield from self.add(1, «n→m»=2)", ADD)),
    ("MC380", "no parameter `k`", spec("yield from self.add(1, «k→m»=2)", ADD)),
    ("MC380", "delete a local", spec(f"{SAVES_X};«del x→»")),
    ("MC380", "`global`", spec(f"«global y→»;{SAVES_X}")),
    ("MC380", "nested function", spec(f"def f(): pass;«x = f→f()»;{SAVES_X}")),
    ("MC380", "call `locals`", spec('x = 1;yield "p";self.a = «locals()["x"]→x»')),
    ("MC380", "not a generator", spec("self.a = 1", head='@process;def run(self):«→; yield "p"»')),
    ("MC380", "begin with `_`", spec('yield "p"', head="@process;def «_→»run(self):")),
    ("MC380", "`async def`", spec('yield "p"', head="@process;«async →»def run(self):")),
    (
        "MC380",
        "match its `@process`",
        spec('yield "p"', head="@process(Node);def run(self«→, n: Node»):"),
    ),
    (
        "MC282",
        "takes identifiers",
        spec('yield "p"', head='@process(unfair=«"p"→("p",)»);def run(self):'),
    ),
    ("MC381", "no label `q`", spec('yield "p"', head='@process(unfair=("«q→p»",));def run(self):')),
    ("MC381", "must be a literal", spec('yield "p"', f'{CLAIM}self.run.at(«*PORTS→"p"»)')),
    ("MC381", "name of the step", spec('yield "p"', "«run_p→b»: int = 0")),
    ("MC382", "cannot be assigned", spec('yield "p";«i→j» = 0', head=PAIR)),
    ("MC382", "no local `y`", spec(SAVES_X, f'{CLAIM}self.run.local("«y→x»", int) > 0')),
    ("MC383", "stop itself", spec('yield "p";«self.run.stop()→return»')),
    ("MC383", "restart itself", spec('yield "p";self.run[«i→1 - i»].restart()', head=PAIR)),
    (
        "MC383",
        "could stop itself",
        spec('yield "p";self.end()', "def end(self):; «self.run.stop()→pass»"),
    ),
    ("MC383", "several instances", spec('yield "p"', f'{CLAIM}self.run«→[0]».at("p")', PAIR)),
    ("MC383", "wrong arguments", spec(SAVES_X, f'{CLAIM}self.run.local("x"«→, int») > 0')),
    ("MC383", "not a value", spec('yield "p"', f'{CLAIM}«possible(self.run)→self.run.at("p")»')),
]
_EDIT: Final = re.compile("«(.*?)→(.*?)»", re.DOTALL)


@pytest.mark.thorough
@pytest.mark.parametrize(("code", "problem", "text"), REJECTIONS, ids=[x[1] for x in REJECTIONS])
def test_an_unsupported_form_is_rejected_at_its_line_and_its_rewrite_is_accepted(
    code: str, problem: str, text: str
) -> None:
    with pytest.raises(SpecError) as raised:
        load(_EDIT.sub(r"\1", text))
    (error,) = raised.value.diagnostics
    assert (error.code, error.span.line) == (code, text.partition("«")[0].count("\n") + 1)
    assert problem in error.message
    load(_EDIT.sub(r"\2", text))


def test_all_errors_of_a_file_are_reported_in_one_run() -> None:
    body = 'for x in iter(self.items):; yield "p";y = yield "p";yield from self.nothing();yield 1'
    with pytest.raises(SpecError) as raised:
        load(spec(body, f'{CLAIM}self.run.at("q")'))
    codes = [error.code for error in raised.value.diagnostics]
    assert codes == ["MC381", "MC380", "MC380", "MC380", "MC381"]


@pytest.mark.thorough
def test_an_edit_of_an_inlined_file_is_seen_by_the_next_load(tmp_path: Path) -> None:
    (tmp_path / "spec.py").write_text("from parts import add\n" + spec("yield from add(self)"))
    for amount, depths in ((1, {}), (2, {"small": 2})):
        (tmp_path / "parts.py").write_text(f'def add(spec):\n yield "p"\n spec.a += {amount}\n')
        loaded = select_tier(load_spec_file(tmp_path / "spec.py", {}), "S")
        assert answer(loaded) == Answer(3, depths)


@pytest.mark.parametrize("items", ["range(4 // (TOP - 2))", "range(PORTS[TOP])", "(1, PORTS[TOP])"])
def test_a_loop_that_yields_is_refused_if_its_constant_raises(items: str) -> None:
    """The loop evaluates its constant outside the handlers, so an answer would be wrong."""
    text = spec(f'try:; for k in {items}:;  yield "p";except Exception:; self.a = 2')
    with pytest.raises(SpecError) as refusal:
        load(text)
    assert [diagnostic.code for diagnostic in refusal.value.diagnostics] == ["MC208"]
    twin = text.replace("TOP: Final = 2", "TOP: Final = 1")
    assert answer(load(twin)) == search(twin, "S")
