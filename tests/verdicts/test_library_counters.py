"""A library's `Counter` keeps its zeros if code may read it without naming its attribute."""

from __future__ import annotations

import ast
import sys
from collections import Counter
from types import ModuleType

import pytest

from modelcheck.tier_runtime.library_counters import LibraryCounters

PLAIN = "class Table:"
RECORD = "from dataclasses import dataclass\n@dataclass\nclass Table:"
REGISTERED = """
from dataclasses import dataclass
KINDS = []
def register(kind): KINDS.append(kind); return kind
@register
@dataclass
class Table:"""
MATCHING = f"""{RECORD}
  def is_empty(self):
    self.empty = Table(dict())
    match self:
      case self.empty: return True"""


@pytest.mark.parametrize(
    ("header", "view"),
    [
        (f"from operator import attrgetter as pick\n{PLAIN}", "len(pick('counts')(self))"),
        (f"from builtins import vars as pick\n{PLAIN}", "len(pick(self)['counts'])"),
        (f"from dataclasses import astuple as pick\n{RECORD}", "len(pick(self)[0])"),
        (f"import inspect\n{PLAIN}", "len(inspect.getattr_static(self, 'counts'))"),
        (f"import pickle\n{PLAIN}", "pickle.dumps(self)"),
        (PLAIN, "len(eval('self.counts'))"),
        (PLAIN, "len(self.__reduce_ex__(2)[2]['counts'])"),
        (PLAIN, "'{0.counts}'.format(self)"),
        (RECORD, "repr(self)"),
        (RECORD, "list(map(str, [self]))"),
        (RECORD, "f'{self}'"),
        (RECORD, "'%s' % self"),
        (RECORD, "'{}'.format(self)"),
        (RECORD, "self.__repr__()"),
        (RECORD, "self == Table({})"),
        (RECORD, "[Table(dict())].count(self)"),
        (RECORD, "self == type(self)({})"),
        (
            f"{RECORD}\n  def reset(self): self.counts = {{}}; return self",
            "self == Table().reset()",
        ),
        (REGISTERED, "self == KINDS[0]({})"),
        # All comparisons share one operator node, also with those in annotations.
        (
            f"from typing import Annotated\nsize: Annotated[int, 1 == 1]\n{RECORD}",
            "self == Table({})",
        ),
        # These call `__eq__` without `==` or `in`.
        (f"{RECORD}\n  def __lt__(self, other): return False", "(self, 0) < (Table({}), 1)"),
        (MATCHING, "self.is_empty()"),
        # These make a mapping without naming `dict`.
        (f"from collections import UserDict\n{RECORD}", "self == Table(UserDict())"),
        (f"from collections import ChainMap\n{RECORD}", "self == Table(ChainMap())"),
        (f"def make(**counts): return Table(counts)\n{RECORD}", "self == make()"),
        # These give the name `Counter` to something else.
        (f"class Counter(dict): pass\n{RECORD}", "self == Table(Counter())"),
        (f"class Old: Counter = dict\n{RECORD}", "self == Table(Old.Counter())"),
        (f"def make(Counter=dict): return Table(Counter())\n{RECORD}", "self == make()"),
        (f"from collections import UserDict as Counter\n{RECORD}", "self == Table(Counter())"),
        # These see no zero.
        (RECORD.replace("@dataclass", "@dataclass(eq=True)"), "self.counts[0] == {0: 1}[0]"),
        (RECORD, "self.counts[0] == {0: 1}[0], Table() is self"),
        (PLAIN, "self == {}"),
        (RECORD, "'a'.replace('a', 'b')"),
        (PLAIN, "f'{self}' + '{}'.format(self)"),
        (RECORD, "max(self.counts['a'], 1) % 2, isinstance(self, str)"),
        (f"import math, dataclasses\n{RECORD}", "math.floor(self.counts.total())"),
    ],
)
def test_a_zero_is_kept_if_it_changes_a_result_in_cpython(
    monkeypatch: pytest.MonkeyPatch, header: str, view: str
) -> None:
    source = (
        f"from collections import Counter\n{header}\n"
        f"  counts: Counter[str] = None\n  def view(self): return {view}"
    )
    monkeypatch.setitem(sys.modules, "held", library := ModuleType("held"))
    exec(source, vars(library))  # noqa: S102
    table = library.Table()
    table.counts = Counter()
    without_zero = table.view()
    table.counts["a"] = 0
    kept = LibraryCounters((), {"held": ast.parse(source)}).find([table])
    assert bool(kept) == (table.view() != without_zero)


@pytest.mark.parametrize(
    "source",
    [
        "from . import speedups",
        "from dataclasses import replace",
        "import dataclasses as dc\nclone = dc.replace",
        "import copy\ndef clone(table): return copy.replace(table)",
    ],
)
def test_a_zero_is_kept_for_code_without_source(
    monkeypatch: pytest.MonkeyPatch, source: str
) -> None:
    monkeypatch.setitem(sys.modules, "held.speedups", ModuleType("held.speedups"))
    table = type("Table", (), {"__module__": "held"})()
    vars(table)["counts"] = Counter(a=0)
    assert LibraryCounters((), {"held": ast.parse(source)}).find([table])


@pytest.mark.parametrize("name", ["Pool", "Pool_", "My__Pool"])
def test_a_zero_is_kept_in_a_private_attribute(name: str) -> None:
    source = f"class {name}:\n def size(self): return len(self.__counts)"
    pool = type(name, (), {"__module__": "held"})()
    vars(pool)[f"_{name}__counts"] = Counter(a=0)
    assert LibraryCounters((), {"held": ast.parse(source)}).find([pool])


def test_a_zero_is_kept_if_the_constructor_takes_the_counter(monkeypatch) -> None:
    source = (
        f"from collections import Counter\n{RECORD}\n"
        "  counts: Counter[str]\n  def view(self): return self == Table(Counter())"
    )
    monkeypatch.setitem(sys.modules, "held", library := ModuleType("held"))
    exec(source, vars(library))  # noqa: S102
    table = library.Table(Counter(a=0))
    # The library passes a `Counter`, but the spec may pass a dict.
    assert library.Table(Counter()) == library.Table({}) != table
    assert LibraryCounters((), {"held": ast.parse(source)}).find([table])
