"""Shorten long traces for display by collapsing repeats and omitting the middle.

In a, b, c, b, c, b, c, d, steps 4 to 7 repeat steps 2 and 3.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from itertools import takewhile
from typing import TYPE_CHECKING, Final, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

MAX_UNELIDED_STEPS: Final = 30
"""Traces up to this length are shown in full."""
_HEAD_ROWS, _TAIL_ROWS = 8, 12
"""The rows kept at each end when the middle is omitted."""
_MAX_PERIOD: Final = 12
"""The longest repeating pattern that is detected: four steps for each of three processes."""
_MIN_ELIDED_STEPS: Final = 4
"""Shorter repeats are not worth a row of their own."""
_NUMBER: Final = re.compile(r"(?<!\w)-?\d+")


@dataclass(frozen=True, slots=True)
class ElidedSteps:
    """The omitted steps `first` to `last`.

    If `period` is not 0, they repeat the preceding `period` steps: exactly if `is_exact`, and
    otherwise up to the numbers in them.
    """

    first: int
    last: int
    period: int = 0
    is_exact: bool = True


TraceRow: TypeAlias = int | ElidedSteps
"""A row of a step table: a step number, or a range of omitted steps."""


def elide_steps(summaries: Sequence[str], first: int, last: int) -> list[TraceRow]:
    """Return the rows for the steps `first` to `last`; the last one is always shown.

    `summaries` has the text of each step by number. A step repeats another if their texts are equal
    apart from numbers.
    Cost: linear.
    """
    rows = list(_collapse_repeats(summaries, first, last))
    if len(rows) <= MAX_UNELIDED_STEPS:
        return rows
    end = len(rows) - _TAIL_ROWS
    for index, each in enumerate(rows[end:], end):
        if isinstance(each, ElidedSteps) and index - end < each.period:
            end = index + 1  # The pattern that it refers to is omitted.
    middle = rows[_HEAD_ROWS:end]
    return [
        *rows[:_HEAD_ROWS],
        ElidedSteps(_first_step(middle[0]), _last_step(middle[-1])),
        *rows[end:],
    ]


def _first_step(row: TraceRow) -> int:
    return row.first if isinstance(row, ElidedSteps) else row


def _last_step(row: TraceRow) -> int:
    return row.last if isinstance(row, ElidedSteps) else row


def _collapse_repeats(summaries: Sequence[str], first: int, last: int) -> Iterator[TraceRow]:
    patterns = [_NUMBER.sub("#", each) for each in summaries]
    index = first
    while index <= last:
        # On a tie, the shortest period wins.
        period = max(
            range(1, _MAX_PERIOD + 1),
            key=lambda each: _count_repeated_steps(patterns, index, each, last),
        )
        repeated = _count_repeated_steps(patterns, index, period, last)
        if repeated < _MIN_ELIDED_STEPS:
            yield index
            index += 1
            continue
        begin = index + period
        yield from range(index, begin)
        index = begin + repeated
        is_exact = all(summaries[each] == summaries[each - period] for each in range(begin, index))
        yield ElidedSteps(begin, index - 1, period, is_exact)


def _count_repeated_steps(patterns: Sequence[str], start: int, period: int, last: int) -> int:
    """Count the steps before `last` that repeat the `period` steps at `start`, in whole periods."""
    begin = start + period
    same = takewhile(lambda each: patterns[each] == patterns[each - period], range(begin, last))
    return sum(1 for _ in same) // period * period


def elision_text(elided: ElidedSteps) -> str:
    """Describe the omitted steps and how to show them."""
    number = elided.last - elided.first + 1
    hint = "(use --full to show)"
    if not elided.period:
        return f"{number} steps omitted, {elided.first} to {elided.last} {hint}"
    begin, end = elided.first - elided.period, elided.first - 1
    between = "and" if elided.period == 2 else "to"  # noqa: PLR2004  # a pair
    pattern = f"step {begin}" if elided.period == 1 else f"steps {begin} {between} {end}"
    numbers = "" if elided.is_exact else " with different numbers"
    times = number // elided.period
    return f"steps {elided.first} to {elided.last} repeat {pattern}{numbers}, {times} times {hint}"
