"""Place step labels in the sequence diagram so that they overlap as little as possible.

Lane positions are relative but label widths are not, so overlap is computed for the diagram's width
on a large screen.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.report.html.truncation import truncate_label

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from modelcheck.report.html.view_model import TraceView

_CHAR_WIDTH, _MAX_LABEL_LENGTH = 7.23, 28
"""The width of a character in pixels, and the maximum length of a label."""
_WIDTH: Final = 345
"""The assumed width of the diagram in pixels."""
_LABEL_HEIGHT: Final = 17
_BESIDE, _BELOW, _ABOVE = 8, 4, -21
"""A label's offset from its dot: horizontal, and vertical when below or above."""

Point: TypeAlias = tuple[float, float]
"""x as a percentage of the width, and y in pixels from the top."""
ArrowLabel: TypeAlias = tuple[str, Point, bool]
"""An arrow's label, its anchor, and whether it is to the right of the anchor."""
_Box: TypeAlias = tuple[float, float, float, float]
"""Left, top, right and bottom, in pixels."""


@dataclass(frozen=True, slots=True)
class StepLabel:
    """A box that shows a step's key change; `x` and `y` are pixel offsets from the step's dot."""

    text: str
    x: int
    y: int
    width: int


def place_step_labels(
    view: TraceView,
    dots: Sequence[Point],
    lines: Iterable[Sequence[Point]],
    names: Iterable[ArrowLabel],
) -> dict[int, StepLabel]:
    """Greedily place a label for each step that has key changes.

    `dots` has the position of each step, `lines` the arrows, and `names` the arrows' labels.
    """
    texts = [each.key_changes[0] for each in view.steps if each.key_changes]
    segments = [(_to_pixels(a), _to_pixels(b)) for line in lines for a, b in pairwise(line)]
    placed: dict[int, StepLabel] = {}
    occupied = [_dot_box(*_to_pixels(dot)) for dot in dots]
    occupied += [_arrow_label_box(*each) for each in names]
    for number, step in enumerate(view.steps):
        if not step.key_changes:
            continue
        text = truncate_label(step.key_changes[0], texts, _MAX_LABEL_LENGTH)
        width = round(len(text) * _CHAR_WIDTH) + 10
        x, y = _to_pixels(dots[number])
        # Ties go to the first candidate: below, on the side with more space.
        sides = (_BESIDE, -_BESIDE - width)
        sides = sides if step.lane != len(view.lanes) - 1 else sides[::-1]
        places = [(side, level) for level in (_BELOW, _ABOVE) for side in sides]
        boxes = {
            (x + side, y + level, x + side + width, y + level + _LABEL_HEIGHT): (side, level)
            for side, level in places
        }
        box = min(boxes, key=lambda each: _overlap_cost(each, occupied, segments))
        placed[number] = StepLabel(text, *boxes[box], width)
        occupied.append(box)
    return placed


def _to_pixels(point: Point) -> Point:
    return point[0] * _WIDTH / 100, point[1]


def _dot_box(x: float, y: float) -> _Box:
    return x - 6, y - 6, x + 6, y + 6


def _arrow_label_box(name: str, where: Point, is_right: bool) -> _Box:
    (x, y), width = _to_pixels(where), len(name) * _CHAR_WIDTH
    left = x + 7 if is_right else x - 7 - width
    return left, y - 14, left + width, y


def _overlap_cost(
    box: _Box, occupied: Iterable[_Box], segments: Iterable[tuple[Point, Point]]
) -> int:
    """Score what `box` would hide; a dot, a label or the border counts as four arrows."""
    left, top, right, bottom = box
    over = sum(a < right and left < c and b < bottom and top < d for a, b, c, d in occupied)
    beyond = (left < 0) + (right > _WIDTH + 40) + (top < 0)
    crossed = sum(_segment_intersects_box(box, *ends) for ends in segments)
    return 4 * (over + beyond) + crossed


def _segment_intersects_box(box: _Box, start: Point, end: Point) -> bool:
    """Return whether the segment from `start` to `end` intersects `box`."""
    left, top, right, bottom = box
    (x, y), (to_x, to_y) = sorted((start, end), key=lambda point: point[1])
    if to_y <= top or y >= bottom:
        return False
    slope = (to_x - x) / (to_y - y) if to_y > y else 0
    first, last = x + (max(top, y) - y) * slope, x + (min(bottom, to_y) - y) * slope
    return min(first, last) < right and max(first, last) > left
