"""Generate the operators, sequences and library calls that the front end desugars.

Each template computes an integer that cannot raise, from random integers `{a}` and `{b}` and a
random condition `{c}`.
"""

from __future__ import annotations

from typing import Final

from fuzz.source import expressions
from fuzz.source.declarations import Var
from fuzz.source.draw import Lines, RandomSource
from fuzz.source.scope import Scope
from modelcheck.ir.types import BOOL, INT

_EXPRESSIONS: Final = (
    "({a} + {c})",
    "int({c} ^ bool({a}))",
    "sum(x > 1 for x in ({a}, {b}))",
    "({a} ^ 1)",
    "({a} & 6 | 1)",
    "(({a} << 1) + ({b} >> 1))",
    "(({a} % 3) ** 2 + (1 << {b} % 3))",
    "abs({a})",
    "({a}.bit_length() + bin({b}).count('1'))",
    "len('-'.join(['ab' if {c} else '', 'c']))",
    "divmod({a}, 2)[1]",
    "sum([{a}] * 2, {b})",
    "[{a}, 1, {b}][::-2][0]",
    "(tuple([{a}]) + ({b},))[-1]",
    "int(tuple([{a}, 1]) < ({b},))",
    "max(({a}, 0), (1, {b}))[1]",
    "max({a}, {b}, key=abs)",
    "sum(map(abs, filter(None, [{a}, {b}])))",
    "len(set().union(*[{{{a} % 3}}, {{{b} % 3}}]))",
    "sum(x - y for x, y in itertools.combinations([{a}, {b}, 1], 2))",
    "int(all(x != y for x, y in itertools.combinations({{{a} % 3, {b} % 3}}, 2)))",
    "sum(x < y for x, y in itertools.permutations([{a}, {b}], 2))",
    "sum(x < y for x, y in itertools.product([{a}, 1], [{b}]))",
    "sum(y - x for x, y in itertools.pairwise(itertools.chain([{a}], [{b}])))",
    "max(itertools.accumulate(itertools.islice([{a}, {b}, 1], 2)))",
    "len(list(itertools.takewhile(lambda x: x > 0, [{a}, {b}])))",
    "bisect.bisect_left([{a}, 1, {b}], 1)",
    "sum(heapq.nsmallest({a} % 3, copy.copy([{b}, 1])))",
    "sum(x - y for x, y in zip(*[[{a}, 1], [{b}]]))",
    "sum(x - sum(y) for x, *y in [[{a}], [1, {b}]])",
    "Counter({{0: 2, 1: 1}})[{a} % 3]",
    "Counter([{a} % 2, {b} % 2]).most_common(1)[0][1]",
)
_BLOCKS: Final = (
    ("{t} = deque([{a}, 0], maxlen=2)", "{t}.append({b})", "{t}.rotate(1)", "{v} = {t}.popleft()"),
    ("{t} = deque([{a}])", "{t}.appendleft({b})", "del {t}[-1]", "{v} = {t}[0]"),
    (
        "{t}: dict[int, int] = defaultdict(int)",
        "{t}[{a} % 2] += 1",
        "{v} = {t}[{b} % 3]",
        "{v} += len({t})",
    ),
    ("{t} = [{a}, 1, 2]", "{t}[1:2] = [{b}]", "del {t}[:1]", "{t}.reverse()", "{v} = {t}[-1]"),
    ("{t} = [{a}, 1]", "heapq.heappush({t}, {b})", "{v} = heapq.heappop({t}) - {t}[0]"),
    ("{t} = [{a}, 1]", "bisect.insort({t}, {b})", "heapq.heapify({t})", "{v} = {t}[1]"),
    ("{t} = ('a', {a}) if {c} else ('b', 'x', {b})", "{v} = len({t}) + {t}[-1]"),
    ("_, *{t} = ('a', {a}) if {c} else ('b', 1, {b})", "{v} = sum({t})"),
    ("{v} = {a}", "{t} = [{b}]", "try:", "    {v} = {t}[{v}]", "except IndexError:", "    pass"),
    ("{t} = Counter([{a} % 2])", "{t}.update([{b} % 2])", "{v} = {t}[0]"),
    ("{t} = zip([{a}, 1], [{b}])", "{v} = sum(x - y for x, y in {t})"),
    ("{t}, {v} = map(abs, [{a}, {b}])", "{v} += {t}"),
    ("{t} = list({{{a} % 3, {b} % 3}})", "{v} = len({t}) + sum({t})"),
    ("{t} = {{{a} % 2, {b} % 2}}", "{v} = 2", "if len({t}) == 1:", "    {v} = {t}.pop()"),
    ("{v} = 0", "for {t} in {{{a} % 3, {b} % 3}}:", "    {v} += {t}"),
)
"""Statements that compute the local `{v}` by way of the local `{t}`."""


class _Operands(dict[str, str]):
    """Generates each operand when a template first names it."""

    def __init__(self, rng: RandomSource, scope: Scope) -> None:
        self._rng, self._scope = rng, scope.without_choices()

    def __missing__(self, name: str) -> str:
        text = expressions.random_expr(self._rng, self._scope, BOOL if name == "c" else INT)
        return self.setdefault(name, f"({text})")


def random_desugared_int(rng: RandomSource, scope: Scope) -> str:
    return rng.pick(_EXPRESSIONS).format_map(_Operands(rng, scope))


def random_desugared_block(rng: RandomSource, scope: Scope) -> tuple[Lines, Scope]:
    """Generate statements that declare an integer local."""
    names = _Operands(rng, scope.with_less_depth())
    names.update(t=rng.fresh_name("held"), v=rng.fresh_name("v"))
    lines = [line.format_map(names) for line in rng.pick(_BLOCKS)]
    return lines, scope.with_vars(Var(names["v"], INT, is_assignable=True))
