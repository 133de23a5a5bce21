"""Generate actions without annotations, over a fixed state with defaults and optional fields."""

from __future__ import annotations

from collections.abc import Sequence
from textwrap import indent
from typing import Final

from fuzz.source.draw import RandomSource, indented

SPEC: Final = '''
"""A spec that leaves its types to inference."""

from typing import Annotated, NamedTuple

from annotated_types import MaxLen

from modelcheck import Spec, action, oneof, require

N = 2
KEYS = range(N)
NEXT = {0: [1], 1: []}
EDGES = {(0, 1), (1, 1)}
half = lambda n: n // 2


class Put(NamedTuple):
    key: int
    value: int


class Get(NamedTuple):
    key: int


def larger(a, b):
    if a > b:
        return a
    return b


def first(items):
    for item in items:
        return item


class Made(Spec):
    LIMIT = 3
    n = 0
    best = None
    log: Annotated[list, MaxLen(4)] = []
    pairs: Annotated[list[tuple[int, int] | None], MaxLen(2)] = [None, (1, 0)]
    message: Put | Get | None = Get(1)

    @property
    def is_full(self):
        return len(self.log) >= self.LIMIT

    @staticmethod
    def wrap(n):
        return n % Made.LIMIT

    def _is_key(self, i):
        return 0 <= i < N

    def record(self, value):
        require(not self.is_full)
        self.log.append(self.wrap(value))

    @action
    def vary(self, k):
        require(0 <= k < N)
        self.record(k)
        self.best = k if self.best is None else None
        self.pairs[k] = None if self.pairs[k] else (k, 1)
        self.message = oneof([None, Put(k, 1)])
'''

RANGE_GUARDS: Final = ("require(k in KEYS)", "require(k >= 0 and N > k)")
GUARDS: Final = (
    *RANGE_GUARDS,
    "require(self._is_key(k))",
    "require(k in self.log and k < N)",
    "require(self.best is not None and k == self.best)",
    "require(self.log and k in NEXT[self.log[0] % N])",
)

STATEMENTS: Final = (
    "self.record({v})",
    "self.n = self.wrap(larger({v}, k))",
    "self.n = larger((k, 1), (self.n, 0))[0]",
    "a, b = self.pairs[k]\nself.record(a + b)",
    "self.n = first(self.log) or 0",
    "self.record(first(self.log) + 1)",
    "new = []\nfor x in self.log:\n    if x not in new:\n        new.append(x)\nself.log = new",
    "groups = {{}}\nfor x in self.log:\n    groups[x] = groups.get(x, 0) + 1\nself.n = len(groups)",
    "m = None\nfor x in self.log:\n    if m is None or x > m:\n        m = x\nself.best = m",
    "for x in [True, False]:\n    self.n = 1 if x else self.n\nfor x in KEYS:\n    self.n = x",
    "y = {{k}}\nself.n = len(y)\ny = self.n + 1\nself.record(y)",
    "if {c}:\n    maybe = {v}\nself.record(maybe)",
    "N = {v}\nself.record(N)",
    "pass",
)
CLOSURES: Final = (
    "def plus(d):\n    return base + d + self.n\nbase = 1\nbase += k\nself.record(plus({v}))",
    "twice = lambda d: 2 * d + k\nself.record(twice({v}))",
)
_VALUES: Final = (
    *("k", "self.n", "self.best + 1", "self.message.key", "self.message.value"),
    *("self.pairs[k][0]", "len(NEXT[self.best])", "half(self.LIMIT)"),
)
_CONDITIONS: Final = (
    *("self.best", "self.message", "self.is_full", "(k, self.n) in EDGES"),
    *("self.best < k", "self.pairs[k]"),
)


def spec_source(bodies: Sequence[str]) -> str:
    """Return the spec with one more action for each body."""
    actions = (
        f"\n    @action\n    def act{index}(self, k):\n{indent(body, ' ' * 8)}\n"
        for index, body in enumerate(bodies)
    )
    return SPEC + "".join(actions)


def random_body(draw: RandomSource, template: str, guards: Sequence[str] = GUARDS) -> str:
    """Return the body of an action that has the statement `template`, and maybe another."""

    def fill(text: str) -> list[str]:
        return text.format(v=draw.pick(_VALUES), c=draw.pick(_CONDITIONS)).split("\n")

    guard = "require(k in KEYS)" if "N = " in template else draw.pick(guards)
    lines = [guard, *fill(template)]
    if draw.one_in(2):
        other = draw.pick([each for each in STATEMENTS if "N = " not in each])
        condition = draw.pick(_CONDITIONS)
        if condition == "self.message":  # Inside, it is a union without `None`: MC214 as a test.
            other = other.replace("{c}", "self.message.key")
        lines += [f"if {condition}:", *indented(fill(other))]
    return "\n".join(lines)
