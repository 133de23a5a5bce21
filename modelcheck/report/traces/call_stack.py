"""Show where an evaluation error was raised, with the innermost call first.

in Seats.book (seats.py:14)
called by Seats.handle (seats.py:11)
"""

from __future__ import annotations

from itertools import groupby
from typing import Final

from modelcheck.semantics.trace import CallStack
from modelcheck.source.quoting import escape_controls

_INNER_LINES, _OUTER_LINES = 5, 4
"""Of a long stack, the first are often in a library, and the last in the code that uses it."""
_MAX_LINES: Final = _INNER_LINES + 1 + _OUTER_LINES


def stack_lines(stack: CallStack) -> list[str]:
    """Return a line for each call.  Recursion is folded, and a long stack loses its middle."""
    lines: list[str] = []
    counts: list[int] = []
    for frame, repeats in groupby(reversed(stack)):
        counts.append(len([*repeats]))
        times = f", {counts[-1]} times" if counts[-1] > 1 else ""
        lines.append(escape_controls(f"{'called by' if lines else 'in'} {frame}{times}"))
    if len(lines) > _MAX_LINES:
        middle = slice(_INNER_LINES, -_OUTER_LINES)
        lines[middle] = [f"... {sum(counts[middle])} more calls"]
    return lines
