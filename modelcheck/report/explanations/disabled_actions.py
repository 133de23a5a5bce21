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

    from modelcheck.results.state_analysis import DisabledAction


def disabled_action_lines(
    disabled: Iterable[DisabledAction], width: int, *, is_grouped: bool = False
) -> list[str]:
    """Return a heading for each action and its reasons below, wrapped to `width` columns.

    If `is_grouped`, the calls of an action that have identical reasons share a heading.
    """
    groups: dict[tuple[str | int, str, tuple[str, ...]], list[str]] = {}
    for index, action in enumerate(disabled):
        guard = action.guard
        place = "" if guard is None else f"  {escape_controls(guard.path)}:{guard.line}"
        texts = [*reasons(action)]
        if action.instance is not None:  # The heading locates its `yield`.
            first = 0 if action.awaited is None else 1
            if not _is_guard_hidden(action):
                texts[first : first + 1] = ["".join([*texts[first : first + 1], place])]
            place = f"  {escape_controls(action.instance.location)}"
        key = (action.action if is_grouped else index, place, tuple(texts))
        groups.setdefault(key, []).append(action.call)
    lines: list[str] = []
    for (_, place, shared_reasons), calls in groups.items():
        lines += _wrap(f"{', '.join(calls)}{place}", width, "")
        for reason in shared_reasons:
            lines += _wrap(reason, width, "  ")
    return lines


def reasons(disabled: DisabledAction) -> Iterator[str]:
    """Yield what is awaited, the guard, the clauses that decide it with their values, the note."""
    guard = disabled.guard
    if (awaited := disabled.awaited) is not None:
        own = disabled.instance.name if disabled.instance else ""
        holders = " and ".join(
            f"{'itself' if holder.name == own else holder.name} since step {holder.step}"
            + (" (it has ended)" if holder.has_ended else "")
            for holder in awaited.holders
        )
        remark = f"held by {holders}" if holders else awaited.remark
        yield f"waits for {awaited.name}, {remark}" if remark else f"waits for {awaited.name}"
    if guard is not None and not _is_guard_hidden(disabled):
        if guard.text:
            yield guard.text
        for clause in guard.clauses:
            values = f": {clause.values}" if clause.values else ""
            yield f"{clause.text} is {str(clause.is_true).lower()}{values}"
    if disabled.note:
        yield disabled.note


def _is_guard_hidden(disabled: DisabledAction) -> bool:
    """Return whether the guard is a detail of a bundled component, whose name says more."""
    return bool(disabled.awaited and disabled.guard and disabled.guard.is_bundled)


def _wrap(text: str, width: int, indent: str) -> list[str]:
    return wrap_words(text, width, indent, f"{indent}    ", splits_strings=False)
