"""Helpers that allocate, loops over `zip` and named generators follow CPython, or are not compiled.

Each form has near misses, in which an object is really shared, or an iterator is read late.
"""

from __future__ import annotations

import ast
from collections.abc import Sequence
from pathlib import Path
from textwrap import indent
from typing import Final

import pytest
from support.engines import explore_native
from support.oracles.reference_comparison import compare_with_cpython

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.loader.syntax.iterator_locals import inline_iterators
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

SPEC: Final = """
import copy
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Literal

from modelcheck import Spec, action, init, require

BITS = [1, 0]
ROWS = [[0], [1]]


@dataclass
class Node:
    granted: set[int] = field(default_factory=set)
    spare: set[int] = field(default_factory=set)
    votes: defaultdict[int, set[int]] = field(default_factory=lambda: defaultdict(set))
    log: list[int] = field(default_factory=list)

    def reset(self) -> None:
        self.granted = set()

    def reset_unless(self, k: int) -> None:
        if k == 0:
            self.granted = empty()

    def reset_both(self) -> None:
        self.granted = self.spare = set()

    def adopt(self, granted: set[int]) -> None:
        self.granted = granted

    def vote(self, term: int, voter: int) -> None:
        self.votes[term].add(voter)


def empty() -> set[int]:
    return set()


class Made(Spec):
    n: int
    log: list[int]
    rows: set[int]
    nodes: list[Node]

    @init
    def start(self) -> None:
        self.n = 0
        self.log = [1, 0]
        self.rows = {1, 2, 3}
        self.nodes = [Node(), Node()]
"""
GRANT: Final = "self.nodes[k].granted.add(k)"
NEWER: Final = "newer = (row for row in self.rows if row > self.n + k)\n"
LATER: Final = "later = (x + self.n for x in self.log)\n"

COMPILED: Final = {
    "repeated helpers": [
        (
            "node = self.nodes[k]\nif k:\n    node.reset()\nif self.n == 0:\n    node.reset()\n"
            "node.granted.add(k)"
        ),
        "self.nodes[0].reset()\nself.nodes[1].reset()\nself.nodes[k].reset()\n" + GRANT,
        "self.nodes[0].reset_unless(k)\nself.nodes[1].reset_unless(k)\n" + GRANT,
        "for node in self.nodes:\n    node.reset()\n    self.nodes[k].reset()\n" + GRANT,
        "node = self.nodes[k]\nnode.vote(0, k)\nnode.vote(1, 0)\nself.nodes[0].vote(k, 1)",
    ],
    "the help of MC183": [
        (
            "none = empty()\nself.nodes[0].adopt(copy.deepcopy(none))\n"
            "self.nodes[1].adopt(copy.deepcopy(none))"
        ),
        (
            "self.nodes[0].adopt(copy.deepcopy(self.nodes[1].granted))\n"
            "self.nodes[k].reset()\nself.nodes[0].reset()"
        ),
        GRANT,
    ],
    "zip": [
        "for node, bit in zip(self.nodes, BITS):\n    node.log.append(bit)",
        "for bit, node in zip([k], self.nodes):\n    node.log.append(bit)",
        "for node, i, x in zip(self.nodes, range(5), self.log):\n    node.granted.add(i + x)",
        "for node, bit in zip(self.nodes, (k, 1, 0), strict=True):\n    node.granted.add(bit)",
        (
            "for node, i in zip(self.nodes, range(self.n, 2)):\n    self.n = 1 - i\n"
            "    node.log.append(i)"
        ),
        (
            "for node, bit in zip(self.nodes, reversed(BITS)):\n    if bit == k:\n        break\n"
            "    node.reset()\n    node.granted.add(bit)"
        ),
    ],
    "named generators": [
        NEWER + "self.log = sorted(newer)[:2]",
        NEWER + "self.n = sorted(newer)[0] % 2",
        NEWER + "self.n = 3 - len(list(newer))",
        NEWER + "require(k <= sum(newer) < 6)",
        LATER + "self.n = list(later).count(k)",
        LATER + "k += sum(later)\nself.n = k % 2",
    ],
}

NOT_COMPILED: Final = {
    "one argument for two calls": [
        "none = empty()\nself.nodes[0].adopt(none)\nself.nodes[1].adopt(none)",
        GRANT,
    ],
    "a helper that shares": ["self.nodes[0].reset_both()\nself.nodes[1].reset_both()", GRANT],
    "a chained assignment": ["self.nodes[0].granted = self.nodes[1].granted = set()", GRANT],
    "a chained call": ["self.nodes[0].granted = self.nodes[1].granted = empty()", GRANT],
    "sharing after two calls": [
        "self.nodes[0].reset()\nself.nodes[1].reset()\nself.nodes[0].adopt(self.nodes[1].granted)",
        GRANT,
    ],
    "a repeated list": ["self.nodes = [Node()] * 2", GRANT],
    "zip of shared nodes": [
        "node = Node()\nself.nodes = [node, node]",
        "for node, bit in zip(self.nodes, BITS):\n    node.log.append(bit)",
    ],
    "zip that stores a constant": [
        "for node, row in zip(self.nodes, ROWS):\n    node.log = row\n    node.log.append(k)"
    ],
    "zip with a slice of the nodes": [
        "for a, b, bit in zip(self.nodes, self.nodes[1:], BITS):\n    b.log.append(bit)"
    ],
    "zip of a list that grows": [
        (
            "for node, i in zip(self.nodes, range(3)):\n    node.log.append(i)\n"
            "    self.nodes.append(Node())"
        )
    ],
    "zip of a list that is replaced": [
        (
            "for node, bit in zip(self.nodes, BITS):\n    self.nodes = [Node(), Node()]\n"
            "    node.log.append(bit)"
        )
    ],
    "zip with a stale generator": [
        (
            "for node, x in zip(self.nodes, (self.n + bit for bit in BITS)):\n    self.n = 1\n"
            "    node.log.append(x)"
        )
    ],
    "zip with a stale iterator": [
        (
            "for node, x in zip(self.nodes, reversed(self.log)):\n    self.log[0] = 5\n"
            "    node.log.append(x)"
        )
    ],
    "a generator that is read twice": [NEWER + "self.log = sorted(newer)[:1] + sorted(newer)"],
    "a generator that is read again": [NEWER + "self.log = sorted(newer)[:1]\nself.n = sum(newer)"],
    "a generator in a loop": [NEWER + "for i in range(2):\n    self.log = sorted(newer)[:2]"],
    "a generator in a while": [NEWER + "while sorted(newer)[:1]:\n    self.n += 1"],
    "a generator in a comprehension": [NEWER + "self.log = [1 + sum(newer) for i in range(2)][:2]"],
    "a generator whose source changes": [LATER + "self.log = [2]\nself.n = sorted(later)[0]"],
    "a generator after an effect": [LATER + "self.n = self.log.pop() + sum(later)"],
    "a generator as an index": [LATER + "self.n = [self.log.pop(), 0][sum(later) % 2]"],
    "a generator that may be skipped": [LATER + "require(k < 1 < sum(later))"],
}


def load(bodies: Sequence[str], folder: Path) -> LoadedSpec:
    actions = (
        f"\n    @action\n    def act{index}(self, k: Literal[0, 1]) -> None:\n"
        + indent(body, " " * 8)
        for index, body in enumerate(bodies)
    )
    path = folder / "made.py"
    path.write_text("\n".join((SPEC, *actions, "")), encoding="utf-8")
    return lower(load_spec_file(path, {}), "Made")


@pytest.mark.parametrize("group", COMPILED)
def test_both_engines_follow_cpython(group: str, tmp_path: Path) -> None:
    spec = load(COMPILED[group], tmp_path)
    assert spec.is_newly_compiled
    compare_with_cpython(spec, walks=10)
    program, options = build_program(spec), Options(keep_going=True, limits=Limits(depth=2))
    assert explore_native(program, options, 1, (OptLevel.NONE,)) == explore(program, options)


@pytest.mark.parametrize("name", NOT_COMPILED)
def test_a_near_miss_is_not_compiled(name: str, tmp_path: Path) -> None:
    with pytest.raises(SpecError) as caught:
        load(NOT_COMPILED[name], tmp_path)
    codes = {diagnostic.code for diagnostic in caught.value.diagnostics}
    assert codes <= {"MC180", "MC181", "MC182", "MC183", "MC184", "MC210", "MC227"}


def test_a_long_sum_after_a_generator_is_read_once() -> None:
    total = " + ".join(["k"] * 60)
    code = f"def step(k):\n    ks = (k for _ in 'ab')\n    n = {total}\n    return n + sum(ks)"
    module = ast.parse(code)
    assert inline_iterators(module, {}, is_extended=True) is module
