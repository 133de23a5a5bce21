"""Shorten long traces for display by collapsing repeats and omitting the middle.

Of the steps a, b, c, b, c, b, c, d the fourth to the seventh repeat the second and third.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from itertools import takewhile
from typing import TYPE_CHECKING, Final, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

MAX_UNELIDED_STEPS: Final = 30
"""How many steps a run may have that is shown whole."""
_FIRST, _LAST = 8, 12
"""How many rows stay at either end where the middle is left out."""
_MAX_PERIOD: Final = 12
"""How many steps are looked at as one thing that repeats: as four of each of three processes."""
_LEAST: Final = 4
"""How many steps a row must spare that says so."""
_NUMBER: Final = re.compile(r"(?<!\w)-?\d+")


@dataclass(frozen=True, slots=True)
class ElidedSteps:
    """Steps `first` to `last`, which are not shown.

    They repeat the `period` steps before them, if that is not 0; with other numbers in them, unless
    `is_exact`.
    """

    first: int
    last: int
    period: int = 0
    is_exact: bool = True


TraceRow: TypeAlias = int | ElidedSteps
"""A row of a run: a step by its number, or those that are left out."""


def elide_steps(told: Sequence[str], first: int, last: int) -> list[TraceRow]:
    """Give the rows for the steps `first` to `last`, of which the last one is always shown.

    `told` has what is said of each step, by its number.  Steps repeat others if the same is said
    of them, numbers aside.
    Cost: linear.
    """
    rows = list(_without_repeated(told, first, last))
    if len(rows) <= MAX_UNELIDED_STEPS:
        return rows
    end = len(rows) - _LAST
    for at, each in enumerate(rows[end:], end):
        if isinstance(each, ElidedSteps) and at - end < each.period:
            end = at + 1  # what it repeats is not shown
    middle = rows[_FIRST:end]
    return [*rows[:_FIRST], ElidedSteps(_first_of(middle[0]), _last_of(middle[-1])), *rows[end:]]


def _first_of(row: TraceRow) -> int:
    return row.first if isinstance(row, ElidedSteps) else row


def _last_of(row: TraceRow) -> int:
    return row.last if isinstance(row, ElidedSteps) else row


def _without_repeated(told: Sequence[str], first: int, last: int) -> Iterator[TraceRow]:
    alike = [_NUMBER.sub("#", each) for each in told]
    at = first
    while at <= last:
        # Of several that spare as many, the shortest.
        period = max(range(1, _MAX_PERIOD + 1), key=lambda each: _repeats(alike, at, each, last))
        spared = _repeats(alike, at, period, last)
        if spared < _LEAST:
            yield at
            at += 1
            continue
        begin = at + period
        yield from range(at, begin)
        at = begin + spared
        is_exact = all(told[each] == told[each - period] for each in range(begin, at))
        yield ElidedSteps(begin, at - 1, period, is_exact)


def _repeats(alike: Sequence[str], at: int, period: int, last: int) -> int:
    """Give how many steps before the `last` repeat the `period` steps from `at` on, wholly."""
    begin = at + period
    same = takewhile(lambda each: alike[each] == alike[each - period], range(begin, last))
    return sum(1 for _ in same) // period * period


def elision_text(fold: ElidedSteps) -> str:
    """Say which steps are not shown, and how to see them."""
    number = fold.last - fold.first + 1
    see = "(use --full to show)"
    if not fold.period:
        return f"{number} steps omitted, {fold.first} to {fold.last} {see}"
    begin, end = fold.first - fold.period, fold.first - 1
    between = "and" if fold.period == 2 else "to"  # noqa: PLR2004  # a pair
    pattern = f"step {begin}" if fold.period == 1 else f"steps {begin} {between} {end}"
    numbers = "" if fold.is_exact else " with different numbers"
    times = number // fold.period
    return f"steps {fold.first} to {fold.last} repeat {pattern}{numbers}, {times} times {see}"
