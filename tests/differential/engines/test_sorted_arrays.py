"""The native engine handles short lists of a type too large for a bitset."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native, load_program

from modelcheck.engines.options import OptLevel
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python

pytestmark = pytest.mark.thorough_except("all")

SPEC: Final = '''
"""Messages of a type with 320,000 values, few at a time."""

from __future__ import annotations

from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.lang import Ordered, Spec, action, init, invariant, oneof, require


class Node(Ordered, size=2):
    """It sends."""


class Hello(NamedTuple):
    source: Node
    term: Annotated[int, Interval(ge=0, le=79_999)]


class Stop(NamedTuple):
    target: Node
    code: Annotated[int, Interval(ge=0, le=79_999)]
    now: bool


class Net(Spec):
    network: Annotated[list[Hello | Stop], MaxLen(3)]
    heard: Annotated[int, Interval(ge=0, le=79_999)]
    waits: Annotated[list[Hello], MaxLen(2)]

    @init
    def start(self) -> None:
        self.network = []
        self.heard = 7
        self.waits = []

    @action
    def send(self, n: Node) -> None:
        require(len(self.network) < 3)
        message = Hello(n, oneof(range(self.heard, 80_000, 30_000)))
        self.network = [message, *self.network]

    @action
    def stop(self, n: Node) -> None:
        require(len(self.network) == 2)
        self.network.append(Stop(n, self.heard, True))

    @action
    def hear(self, m: Hello) -> None:
        require(m in self.network)
        self.network.remove(m)
        self.heard = oneof((m.term, 79_999 - m.term, self.heard))
        self.waits = sorted([m, *self.waits], reverse=True)[:2]

    @action
    def end(self, m: Stop) -> None:
        require(m in self.network)
        self.network = []

    @invariant
    def few(self) -> bool:
        return self.heard != 49_992 or len(self.waits) < 2
'''


@pytest.mark.parametrize("keep_going", [False, True], ids=["first", "all"])
def test_the_engines_agree_on_a_list_of_messages_of_a_large_type(
    tmp_path: Path, keep_going: bool
) -> None:
    path = tmp_path / "net.py"
    path.write_text(SPEC, encoding="utf-8")
    program, options = (
        load_program(path, "Net"),
        Options(Limits(states=2500), keep_going=keep_going),
    )
    assert explore_native(program, options, workers=1) == explore_in_python(program, options)


MERGES: Final = """
from modelcheck.lang import *

KEYS = [(k * 1000, k * 77) for k in range(12)]

class Merges(Spec):
    left: set[tuple[int, int]] = set()
    right: set[tuple[int, int]] = set()

    @action
    def add_left(self):
        self.left.add(oneof(KEYS[:3]))

    @action
    def fill_left(self):
        self.left.update(KEYS[4:10])

    @action
    def add_right(self):
        require(len(self.right) < 3)
        self.right.add(oneof(KEYS))

    @invariant
    def merges_agree_with_membership(self) -> bool:
        a, b = self.left, self.right
        return (
            a | b == b | a == {k for k in KEYS if k in a or k in b}
            and a & b == b & a == {k for k in a if k in b}
            and a - b == {k for k in a if k not in b}
            and b - a == {k for k in b if k not in a}
            and a ^ b == {k for k in KEYS if (k in a) != (k in b)}
            and {k: 0 for k in a} | {k: 1 for k in b} == {k: int(k in b) for k in a | b}
        )
"""


def test_merges_keep_the_right_entries_for_runs_of_every_length(tmp_path: Path) -> None:
    (tmp_path / "merges.py").write_text(MERGES, encoding="utf-8")
    program = load_program(tmp_path / "merges.py", "Merges")
    result = explore_native(program, Options(), 1, [OptLevel.NONE])
    # 16 left sets, and 1 + 12 + 66 + 220 right ones
    assert (result.statistics.distinct, result.violated, result.slowdowns) == (16 * 299, {}, ())


LONG_LISTS: Final = """
from modelcheck.lang import *

class LongLists(Spec):
    n: int = 0

    @action
    def toggle(self):
        self.n = 1 - self.n

    @invariant
    def flat(self) -> bool:
        items = [i for i in range(40_000 + self.n)]
        return len(items) == 40_000 + self.n and all(items[i] == i for i in range(len(items)))

    @invariant
    def nested(self) -> bool:  # Each row is allocated after the outer array, which has to move.
        rows = [[i * 99 + j for j in range(i + self.n)] for i in range(40 + self.n)]
        return len(rows) == 40 + self.n and all(
            len(rows[i]) == i + self.n and all(rows[i][j] == i * 99 + j for j in range(i + self.n))
            for i in range(len(rows))
        )
"""


def test_a_comprehension_may_fill_most_of_the_arena(tmp_path: Path) -> None:
    (tmp_path / "lists.py").write_text(LONG_LISTS, encoding="utf-8")
    program = load_program(tmp_path / "lists.py", "LongLists")
    result = explore_native(program, Options(), 1, [OptLevel.NONE, OptLevel.FULL])
    assert (result.statistics.distinct, result.violated, result.slowdowns) == (2, {}, ())
