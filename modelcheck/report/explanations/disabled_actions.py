"""Format the actions that are disabled in a state, with their false guards.

enter(Road2)  light.py:28
  require(self.turn == r and len(self.green) == 0)
  self.turn == r is false: Road1 == Road2
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.report.terminal import wrap_words
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.semantics.results.state_analysis import DisabledAction


def disabled_action_lines(disabled: Iterable[DisabledAction], width: int) -> list[str]:
    """Return a heading for each action and its reasons below, wrapped to `width` columns."""
    lines: list[str] = []
    for action in disabled:
        guard = action.guard
        place = "" if guard is None else f"  {escape_controls(guard.path)}:{guard.line}"
        texts = [*reasons(action)]
        if action.instance is not None:  # The heading locates its `yield`.
            texts[:1] = ["".join([*texts[:1], place])]
            place = f"  {escape_controls(action.instance.location)}"
        lines += _wrap(f"{action.call}{place}", width, "")
        for reason in texts:
            lines += _wrap(reason, width, "  ")
    return lines


def reasons(disabled: DisabledAction) -> Iterator[str]:
    """Yield the guard, each clause that decides it with its values, and the note."""
    guard = disabled.guard
    if guard is not None:
        if guard.text:
            yield guard.text
        for clause in guard.clauses:
            values = f": {clause.values}" if clause.values else ""
            yield f"{clause.text} is {str(clause.is_true).lower()}{values}"
    if disabled.note:
        yield disabled.note


def _wrap(text: str, width: int, indent: str) -> list[str]:
    return wrap_words(text, width, indent, f"{indent}    ", splits_strings=False)
