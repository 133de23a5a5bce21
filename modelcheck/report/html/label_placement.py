"""Place the labels of steps and arrows greedily, so that they overlap as little as possible.

Lane positions are relative but label widths are not, so overlap is computed for the diagram's width
on a large screen.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from itertools import pairwise
from math import dist
from typing import TYPE_CHECKING, Final, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

_CHAR_WIDTH, _SMALL_CHAR_WIDTH = 7.23, 6.33
"""The width in pixels of a character of a step's label, and of an arrow's."""
_WIDTH: Final = 345
"""The assumed width of the diagram in pixels."""
_LABEL_HEIGHT: Final = 17
_BESIDE, _BELOW, _ABOVE = 8, 4, -21
"""A label's offset from its dot: horizontal, and vertical when below or above."""
_BAND_HEIGHT: Final = 32
"""Obstacles are indexed by the horizontal bands that they touch."""
_MAX_SEGMENTS_PER_BAND: Final = 12
"""In a denser band, every position hides some arrow, so further arrows are ignored."""
_FRACTIONS: Final = (0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8, 0.12, 0.88)
"""Where along an arrow its label may be, in order of preference."""
_MAX_REACH: Final = 400
"""The label of a longer arrow stays within this many pixels of the sender."""
_OVERLAP_COST: Final = 4
"""Hiding a dot or a label, or crossing the border, is as bad as hiding this many arrows."""

Point: TypeAlias = tuple[float, float]
"""x as a percentage of the width, and y in pixels from the top."""
_Box: TypeAlias = tuple[float, float, float, float]
"""Left, top, right and bottom, in pixels."""


@dataclass(frozen=True, slots=True)
class StepLabel:
    """A box that shows a step's key change; `x` and `y` are pixel offsets from the step's dot."""

    text: str
    x: int
    y: int
    width: int


class LabelPlacer:
    """Places one label at a time, avoiding the `dots`, the `lines` and the earlier labels."""

    def __init__(self, dots: Iterable[Point], lines: Sequence[Sequence[Point]]) -> None:
        self._lines = [[*map(_to_pixels, each)] for each in lines]
        self._boxes: defaultdict[int, list[_Box]] = defaultdict(list)
        self._segments: defaultdict[int, list[tuple[int, Point, Point]]] = defaultdict(list)
        for x, y in map(_to_pixels, dots):
            self._occupy((x - 8, y - 8, x + 8, y + 8))
        for number, line in enumerate(self._lines):
            for start, end in pairwise(line):
                for band in _bands(*sorted((start[1], end[1]))):
                    if len(self._segments[band]) < _MAX_SEGMENTS_PER_BAND:
                        self._segments[band].append((number, start, end))

    def reserve(self, text: str, point: Point, *, is_right: bool) -> None:
        """Keep later labels clear of a fixed text beside `point`."""
        (x, y), width = _to_pixels(point), len(text) * _CHAR_WIDTH + 10
        self._occupy((x, y - 7, x + width, y + 7) if is_right else (x - width, y - 7, x, y + 7))

    def place_step_label(self, text: str, dot: Point, *, prefers_left: bool) -> StepLabel:
        """Place a box at a corner of `dot`, preferably below it."""
        (x, y), width = _to_pixels(dot), round(len(text) * _CHAR_WIDTH) + 10
        sides = (-_BESIDE - width, _BESIDE) if prefers_left else (_BESIDE, -_BESIDE - width)
        boxes = {
            (x + side, y + level, x + side + width, y + level + _LABEL_HEIGHT): (side, level)
            for level in (_BELOW, _ABOVE)
            for side in sides
        }
        box = min(boxes, key=self._cost)
        self._occupy(box)
        return StepLabel(text, *boxes[box], width)

    def place_arrow_label(self, text: str, line: int, *, is_optional: bool) -> tuple[Point, bool]:
        """Return the center of a label on a line, and whether the label is to be shown.

        An optional label is shown only if it hides nothing.
        """
        half, points = len(text) * _SMALL_CHAR_WIDTH / 2 + 2, self._lines[line]
        shift = half + 20 if points[0][0] == points[-1][0] else 0  # beside a message to oneself
        best: tuple[int, _Box] | None = None
        for x, y in _points_along(points):
            box = x + shift - half, y - 6, x + shift + half, y + 6
            cost = self._cost(box, line)
            best = (cost, box) if best is None or cost < best[0] else best
            if not cost:
                break
        cost, box = best or (0, (0, 0, 0, 0))
        if is_shown := not (cost and is_optional):
            self._occupy(box)
        return (round((box[0] + half - shift) * 100 / _WIDTH, 2), round(box[1] + 6)), is_shown

    def _occupy(self, box: _Box) -> None:
        for band in _bands(box[1], box[3]):
            self._boxes[band].append(box)

    def _cost(self, box: _Box, own_line: int | None = None) -> int:
        """Score what `box` would hide."""
        left, top, right, bottom = box
        bands = _bands(top, bottom)
        boxes = {each for band in bands for each in self._boxes[band]}
        over = sum(a < right and left < c and b < bottom and top < d for a, b, c, d in boxes)
        beyond = (left < 0) + (right > _WIDTH + 40) + (top < 0)
        crossed = {
            number
            for band in bands
            for number, start, end in self._segments[band]
            if number != own_line and _segment_intersects_box(box, start, end)
        }
        return _OVERLAP_COST * (over + beyond) + len(crossed)


def _bands(top: float, bottom: float) -> range:
    return range(int(top // _BAND_HEIGHT), int(bottom // _BAND_HEIGHT) + 1)


def _to_pixels(point: Point) -> Point:
    return point[0] * _WIDTH / 100, point[1]


def _points_along(line: Sequence[Point]) -> Iterator[Point]:
    """Yield the candidate positions on a polyline."""
    segments = [(start, end, dist(start, end)) for start, end in pairwise(line)]
    reach = min(sum(length for _, _, length in segments), _MAX_REACH)
    for fraction in _FRACTIONS:
        left = fraction * reach
        for (x, y), (to_x, to_y), length in segments:
            if left <= length:
                part = left / (length or 1)
                yield x + (to_x - x) * part, y + (to_y - y) * part
                break
            left -= length


def _segment_intersects_box(box: _Box, start: Point, end: Point) -> bool:
    """Return whether the segment from `start` to `end` intersects `box`."""
    left, top, right, bottom = box
    (x, y), (to_x, to_y) = (start, end) if start[1] <= end[1] else (end, start)
    if to_y <= top or y >= bottom:
        return False
    slope = (to_x - x) / (to_y - y) if to_y > y else 0
    first, last = x + (max(top, y) - y) * slope, x + (min(bottom, to_y) - y) * slope
    return min(first, last) < right and max(first, last) > left
