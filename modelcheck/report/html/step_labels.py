"""Place step labels in the sequence diagram so that they overlap as little as possible.

Lanes are at percents of the width, and boxes as wide as their texts: what hides what is told for
the width that a picture has on a large screen.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.report.html.truncation import truncate_label

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from modelcheck.report.html.view_model import Run

_LETTER, _LETTERS = 7.23, 28
"""How wide a letter is in a box, and how many there are at most."""
_WIDTH: Final = 345
"""How wide a picture is, in pixels."""
_LABEL_HEIGHT: Final = 17
_BESIDE, _BELOW, _ABOVE = 8, 4, -21
"""How far a box is from its dot: to the side, and where it is below or above."""

Point: TypeAlias = tuple[float, float]
"""A percent of the width, and pixels from the top."""
Name: TypeAlias = tuple[str, Point, bool]
"""What is written beside a point, and whether that is to the right of it."""
_Box: TypeAlias = tuple[float, float, float, float]
"""The left, upper, right and lower end, in pixels."""


@dataclass(frozen=True, slots=True)
class StepLabel:
    """What a step does to what the run is about, in a box beside its dot; in pixels from there."""

    text: str
    x: int
    y: int
    width: int


def place_step_labels(
    run: Run,
    dots: Sequence[Point],
    lines: Iterable[Sequence[Point]],
    names: Iterable[Name],
) -> dict[int, StepLabel]:
    """Give the box of each step that has marks.

    `dots` has where each step stands, `lines` where messages go, and `names` what is written there.
    """
    texts = [each.marks[0] for each in run.moments if each.marks]
    stretches = [(_pixels(a), _pixels(b)) for line in lines for a, b in pairwise(line)]
    placed: dict[int, StepLabel] = {}
    taken = [_bounding_box(*_pixels(dot)) for dot in dots]
    taken += [_around_name(*each) for each in names]
    for number, moment in enumerate(run.moments):
        if not moment.marks:
            continue
        text = truncate_label(moment.marks[0], texts, _LETTERS)
        width = round(len(text) * _LETTER) + 10
        x, y = _pixels(dots[number])
        # The first is best where all are as good: on the side where there is more room, below.
        sides = (_BESIDE, -_BESIDE - width)
        sides = sides if moment.lane != len(run.lanes) - 1 else sides[::-1]
        places = [(side, level) for level in (_BELOW, _ABOVE) for side in sides]
        boxes = {
            (x + side, y + level, x + side + width, y + level + _LABEL_HEIGHT): (side, level)
            for side, level in places
        }
        box = min(boxes, key=lambda each: _overlap_cost(each, taken, stretches))
        placed[number] = StepLabel(text, *boxes[box], width)
        taken.append(box)
    return placed


def _pixels(point: Point) -> Point:
    return point[0] * _WIDTH / 100, point[1]


def _bounding_box(x: float, y: float) -> _Box:
    return x - 6, y - 6, x + 6, y + 6


def _around_name(name: str, where: Point, is_right: bool) -> _Box:
    (x, y), width = _pixels(where), len(name) * _LETTER
    left = x + 7 if is_right else x - 7 - width
    return left, y - 14, left + width, y


def _overlap_cost(
    box: _Box, taken: Iterable[_Box], stretches: Iterable[tuple[Point, Point]]
) -> int:
    """Tell how much a box would hide: a dot, another box or the edge count as several lines."""
    left, top, right, bottom = box
    over = sum(a < right and left < c and b < bottom and top < d for a, b, c, d in taken)
    beyond = (left < 0) + (right > _WIDTH + 40) + (top < 0)
    crossed = sum(_crosses(box, *ends) for ends in stretches)
    return 4 * (over + beyond) + crossed


def _crosses(box: _Box, start: Point, end: Point) -> bool:
    """Tell whether a line goes through a box: where it is as high, it is as far to the left."""
    left, top, right, bottom = box
    (x, y), (to_x, to_y) = sorted((start, end), key=lambda point: point[1])
    if to_y <= top or y >= bottom:
        return False
    slope = (to_x - x) / (to_y - y) if to_y > y else 0
    first, last = x + (max(top, y) - y) * slope, x + (min(bottom, to_y) - y) * slope
    return min(first, last) < right and max(first, last) > left
