"""Truncate labels while keeping the part that distinguishes them.

`Proposal(Message1, Priority(1, Receiver1))` becomes `…Priority(1, Receiver1))` where another text
is `Proposal(Message1, Priority(2, Receiver2))`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.report.html.view_model import StepView, TraceView

_CUT_POINTS: Final = re.compile(r"(?<=[(\[{ ])(?=[^ ])")
"""The positions where a label that is cut at the front may begin."""


_LINE_WIDTH: Final = 37
"""The number of characters on a line beside the diagram."""
_FAULT_TAG_WIDTH: Final = 6
"""The width of the "fault" tag."""


def step_arguments_label(view: TraceView, step: StepView) -> str:
    """Return the step's arguments, truncated to fit after its action."""
    alike = [each.arguments for each in view.steps if each.action == step.action]
    width = _LINE_WIDTH - len(step.action) - 2 - step.is_fault * _FAULT_TAG_WIDTH
    return truncate_label(step.arguments, alike, max(width, _FAULT_TAG_WIDTH))


def step_change_labels(view: TraceView, step: StepView) -> list[str]:
    """Return a truncated line for each change that is not the step's label in the diagram."""
    every = [text for each in view.steps for text in (*each.key_changes, *each.other_changes)]
    return [
        truncate_label(each, every, _LINE_WIDTH)
        for each in (*step.key_changes[1:], *step.other_changes)
    ]


def truncate_label(text: str, others: Iterable[str], width: int) -> str:
    """Cut `text` to `width`: at the end, or at the front if that would make it equal to another."""
    if len(text) <= width:
        return text
    same = max((_common_prefix_length(text, each) for each in others if each != text), default=0)
    if same < width - 1:
        return _truncate_end(text, width)
    begins = [match.start() for match in _CUT_POINTS.finditer(text) if 0 < match.start() <= same]
    begin = next((each for each in begins if len(text) - each < width), max(begins, default=0))
    return _truncate_end(f"…{text[begin:]}" if begin else text, width)


def _truncate_end(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 1].rstrip()}…"


def _common_prefix_length(one: str, other: str) -> int:
    pairs = enumerate(zip(one, other, strict=False))
    return next((index for index, (a, b) in pairs if a != b), min(len(one), len(other)))
