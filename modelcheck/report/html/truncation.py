"""Truncate labels while keeping the part that distinguishes them.

`Proposal(Message1, Priority(1, Receiver1))` becomes `…Priority(1, Receiver1))` where another text
is `Proposal(Message1, Priority(2, Receiver2))`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.report.html.view_model import Run, StepView

_PARTS: Final = re.compile(r"(?<=[(\[{ ])(?=[^ ])")
"""Where a text may begin that is cut."""


_LINE: Final = 37
"""How many characters there are on a line beside the picture."""
_FAULT: Final = 6
"""How many the word takes that stands behind a fault."""


def step_arguments_label(run: Run, moment: StepView) -> str:
    """Give the arguments of a step that there is room for behind its action."""
    alike = [each.given for each in run.moments if each.action == moment.action]
    room = _LINE - len(moment.action) - 2 - moment.is_fault * _FAULT
    return truncate_label(moment.given, alike, max(room, _FAULT))


def step_change_labels(run: Run, moment: StepView) -> list[str]:
    """Give what else a step changes, a line each."""
    every = [text for each in run.moments for text in (*each.marks, *each.told)]
    return [truncate_label(each, every, _LINE) for each in (*moment.marks[1:], *moment.told)]


def truncate_label(text: str, others: Iterable[str], room: int) -> str:
    """Give a text of at most `room` characters; it is cut at its end, or else before a part."""
    if len(text) <= room:
        return text
    same = max((_common_prefix_length(text, each) for each in others if each != text), default=0)
    if same < room - 1:
        return _cut(text, room)
    begins = [found.start() for found in _PARTS.finditer(text) if 0 < found.start() <= same]
    begin = next((each for each in begins if len(text) - each < room), max(begins, default=0))
    return _cut(f"…{text[begin:]}" if begin else text, room)


def _cut(text: str, room: int) -> str:
    return text if len(text) <= room else f"{text[: room - 1].rstrip()}…"


def _common_prefix_length(one: str, other: str) -> int:
    """Give with how many characters both begin."""
    pairs = enumerate(zip(one, other, strict=False))
    return next((at for at, (a, b) in pairs if a != b), min(len(one), len(other)))
