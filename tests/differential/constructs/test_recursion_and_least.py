"""Recursive helpers and `least` mean what they do in CPython."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from textwrap import indent
from typing import Final

import pytest
from support.engines import explore_native
from support.nearby_states import LazyStateSpace
from support.oracles.semantics_comparison import SemanticsComparison
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.encoding.encoder import encode_system
from modelcheck.proofs.smt.integers import BitVectorEncoding
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough

HEADER: Final = """\
from collections import Counter
from dataclasses import dataclass
from enum import Enum, IntEnum
from operator import add
from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck import Map, Ordered, Spec, Symmetric, action, invariant, least, oneof, require

Small = Annotated[int, Interval(ge=0, le=2)]

class Node(Ordered, size=3): ...
class Peer(Symmetric, size=2): ...

class Colour(Enum):
    RED = 2
    BLUE = 1

class Level(IntEnum):
    HIGH = 1
    LOW = 0

class Pair(NamedTuple):
    a: int
    b: int | None

@dataclass(frozen=True)
class Put:
    n: int
    colour: Colour = Colour.RED

    def steps(self):
        return 0 if self.n == 0 else 1 + Put(self.n - 1).steps()

@dataclass(frozen=True)
class Get:
    n: int

def total(s):
    if not s:
        return 0
    x = least(s)
    rest = total(s - {x})
    return x + rest

def typed_total(xs: tuple[int, ...], acc: int = 0) -> int:
    return typed_total(xs[1:], acc + xs[0]) if xs else acc

def fold(op, xs, acc):
    return fold(op, xs[1:], op(acc, xs[0])) if xs else acc

def backwards(xs):
    return () if not xs else backwards(xs[1:]) + (xs[0],)

def listed(s):
    if not s:
        return []
    rest = listed(s - {max(s)})
    return [*rest, max(s)]

def members(xs, acc):
    return members(xs[1:], acc | {xs[0]}) if xs else acc

def to_set(xs) -> frozenset[int]:
    return frozenset({xs[0]}) | to_set(xs[1:]) if xs else frozenset()

def table(xs) -> Map[int, int]:
    return table(xs[1:]) | {xs[0]: len(xs)} if xs else Map()

def find(xs, x):
    if not xs:
        return None
    if xs[0] == x:
        return 0
    at = find(xs[1:], x)
    return None if at is None else at + 1

def both(n):
    if n == 0:
        return 0, 1
    a, b = both(n - 1)
    return b, a + b

def weight(s):
    return least(s).n + 2 * weight(s - {least(s)}) if s else 0

def even(n):
    return n == 0 or odd(n - 1)

def odd(n):
    return n != 0 and even(n - 1)

def fib(n):
    return n if n < 2 else fib(n - 1) + fib(n - 2)

def height(n, s):
    return 1 + max((height(m, s) for m in s if m < n), default=0)

def below(n, s):
    return {n}.union(*(below(m, s) for m in s if m < n))

def climbs(p, n):
    return n == 0 or any(climbs(q, n - 1) for q in Node if q > p)

def totals(s):
    return total(s) + totals(s - {min(s)}) if s else 0

def fill(out, n):
    if n:
        out.append(n)
        fill(out, n - 1)

def nest(x, n):
    return nest((x, x), n - 1) if n else 0

def spell(text, n):
    return spell(text + "a", n - 1) if n else text

def countdown(n):
    for k in range(n):
        yield sum(countdown(k))

class Forms(Spec):
    xs: Annotated[tuple[Small, ...], MaxLen(2)] = ()
    s: frozenset[Small] = frozenset()
    r: Annotated[int, Interval(ge=-1, le=99)] = 0

    @action
    def push(self, x: Small):
        require(self.r == 0)
        self.xs = (*self.xs[-1:], x)
        self.s = frozenset(self.xs)

    @action
    def reset(self):
        self.r = 0
"""

METHODS: Final = {
    "self.drain": """\
def drain(self, n):
    if not self.s:
        return n
    self.s -= {least(self.s)}
    self.r += 1
    return 1 + self.drain(n)
""",
    "self.toss": """\
def toss(self, n):
    require(self.r < 2)
    if n:
        self.r += oneof([0, 1])
        self.toss(n - 1)
    return True
""",
}

RECURSIVE: Final = [
    "self.r = total(self.s)",
    "self.r = typed_total(self.xs)",
    "self.r = fold(add, self.xs, 1)",
    "self.xs = backwards(self.xs)",
    "self.xs = tuple(listed(self.s))",
    "self.r = sum(members(self.xs, frozenset()))",
    "self.r = sum(to_set(self.xs))",
    "self.r = table(self.xs).get(1, 7)",
    "at = find(self.xs, 1)\nself.r = -1 if at is None else at",
    "self.r = both(len(self.xs))[1]",
    "self.r = weight({Put(x) for x in self.s})",
    "self.r = int(all(even(x) for x in self.s))",
    "self.r = fib(sum(self.xs))",
    "self.r = height(2, self.s)",
    "self.r = len(below(2, self.s))",
    "self.r = sum(climbs(p, len(self.xs)) for p in Node)",
    "self.r = totals(self.s)",
    "self.r = Put(len(self.xs)).steps()",
    "out = [0]\nfill(out, len(self.xs))\nself.r = sum(out)",
    "k = len(self.s)\ndef times(n):\n    return k + times(n - 1) if n else 0\nself.r = times(k)",
    "self.r += self.drain(3)",
    "self.toss(len(self.xs))",
]

VALUES: Final = [
    "'b' if x else 'c'",
    "Colour.RED if x else Colour.BLUE",
    "Level.HIGH if x else Level.LOW",
    "None if x == 1 else x",
    "'a' if x == 1 else x",
    "Put(x % 2, Colour.RED if x else Colour.BLUE)",
    "Get(x) if x == 1 else Put(-x)",
    "Pair(x % 2, None if x else 1)",
    "self.xs[x:] if x else self.xs",
    "('a', x, x) if x else ('b', x)",
    "frozenset({x, 2})",
    "frozenset({frozenset({x, 1}), self.s})",
    "Map({x % 2: -x})",
    "[x, 1] if x else [2]",
    "{x, 1}",
    "{'k': -x}",
]
"""Values that depend on `x`, among which `least` chooses."""


def choice_among(value: str) -> str:
    first = f"first = least(({value}) for x in self.xs)"
    return f"require(len(self.xs) > 0)\n{first}\nself.r = sum(x + 1 for x in self.s if ({value}) == first)"


def write_forms(forms: Sequence[str], folder: Path) -> Path:
    members = [text for name, text in METHODS.items() if any(name in form for form in forms)]
    for n, form in enumerate(forms):
        body = indent(f"require(self.r == 0)\n{form}\n", "    ")
        members.append(f"@action\ndef form_{n}(self):\n{body}")
    path = folder / "forms.py"
    path.write_text(HEADER + indent("\n".join(members), "    "))
    return path


def lower_forms(forms: Sequence[str], folder: Path) -> LoadedSpec:
    return lower(load_spec_file(write_forms(forms, folder), {}), "Forms")


@pytest.mark.parametrize("form", [*RECURSIVE, *map(choice_among, VALUES)])
def test_a_form_has_the_same_steps_in_every_engine(form: str, tmp_path: Path) -> None:
    spec = lower_forms([form], tmp_path)
    assert SemanticsComparison(LazyStateSpace(spec)).compare_states().errors == 0
    program, options = build_program(spec), Options(keep_going=True)
    assert explore_native(program, options, 1, [OptLevel.NONE]) == explore(program, options)
    comparison = SmtComparison(encode_system(normalise(spec.module), BitVectorEncoding()))
    comparison.compare_states(first_states_with_steps(spec.module, 12)[-3:])
