"""Lay out the sequence diagram: lifelines, steps and message arrows.

x is a percentage of the width and y is in pixels, so one drawing fits every width.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from modelcheck.report.html.step_labels import place_step_labels

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.report.html.step_labels import Point, StepLabel
    from modelcheck.report.html.view_model import TraceView
    from modelcheck.report.processes.lanes import Lane
    from modelcheck.report.processes.messages import Message

ROW_HEIGHT: Final = 44
"""The height of a step in pixels; must equal `--row` in `page.css`."""
_BOTTOM_MARGIN: Final = 20
"""How far lifelines extend below the last step."""
_MIN_CLEARANCE, _DETOUR_OFFSET = 11, 15
"""An arrow that passes a step's dot within the first distance detours by the second."""
_LOST_FRACTION: Final = 0.7
"""The fraction of its last segment that a lost message's arrow covers."""

_MAX_LABELED_PER_NAME: Final = 2
"""Arrows are labeled by default only if at most this many share a name."""


@dataclass(frozen=True, slots=True)
class Arrow:
    """A message's polyline; `status` is `got`, `lost` or `open`, and `until` is its last step.

    It `is_relevant` if it leads to a violating step or to one with key changes.
    """

    what: str
    status: str
    is_relevant: bool
    sent: int
    until: int
    points: tuple[Point, ...]

    @property
    def name(self) -> str:
        """The message's name, without its fields."""
        return self.what.partition("(")[0]

    @property
    def is_self_message(self) -> bool:
        """Whether the sender is also the receiver."""
        return self.points[0][0] == self.points[-1][0]

    @property
    def goes_right(self) -> bool:
        """Whether the arrow points right, which puts its label on the right."""
        return self.points[-1][0] >= self.points[0][0]

    @property
    def label(self) -> Point:
        """The label's position: the midpoint of the tallest segment."""
        (x, y), (to_x, to_y) = max(pairwise(self.points), key=lambda ends: ends[1][1] - ends[0][1])
        return (x + to_x) / 2, (y + to_y) / 2


@dataclass(frozen=True, slots=True)
class Lifeline:
    """A lane's vertical line, which turns dashed at `end` if the process crashes."""

    lane: Lane
    x: float
    end: float
    is_down: bool


@dataclass(frozen=True, slots=True)
class Diagram:
    """The layout of a trace, `height` pixels high, with `step_labels` by step number."""

    height: int
    columns: tuple[Lifeline, ...]
    arrows: tuple[Arrow, ...]
    step_labels: Mapping[int, StepLabel]

    @property
    def names(self) -> frozenset[str]:
        """The message names that are shown without selecting a step."""
        return _names_to_label(self.arrows)


def _names_to_label(arrows: Sequence[Arrow]) -> frozenset[str]:
    """Return the names of relevant arrows, except names so frequent that they would clutter."""
    counts = Counter(each.name for each in arrows if each.is_relevant)
    return frozenset(name for name, count in counts.items() if count <= _MAX_LABELED_PER_NAME)


def layout_diagram(view: TraceView) -> Diagram:
    """Lay out the lifelines, arrows and step labels of a trace."""
    height = len(view.steps) * ROW_HEIGHT + _BOTTOM_MARGIN
    arrows = tuple(_layout_arrow(view, each, height) for each in view.messages)
    names = _names_to_label(arrows)
    named = [
        (each.name, each.label, each.goes_right)
        for each in arrows
        if each.is_relevant and each.name in names
    ]
    dots = [(_lane_x(view, each.lane or 0), step_y(step)) for step, each in enumerate(view.steps)]
    return Diagram(
        height,
        tuple(_layout_lifeline(view, number, height) for number, _ in enumerate(view.lanes)),
        arrows,
        place_step_labels(view, dots, [each.points for each in arrows], named),
    )


def step_y(step: int) -> int:
    """Return the y coordinate of a step."""
    return step * ROW_HEIGHT + ROW_HEIGHT // 2


def _lane_x(view: TraceView, lane: int) -> float:
    return round((lane + 0.5) / max(len(view.lanes), 1) * 100, 2)


def _layout_lifeline(view: TraceView, number: int, height: int) -> Lifeline:
    lane = view.lanes[number]
    crash_step = next((step for word, step in lane.marks if word == "crashed"), None)
    end = height if crash_step is None else step_y(crash_step)
    return Lifeline(lane, _lane_x(view, number), end, crash_step is not None)


def _layout_arrow(view: TraceView, message: Message, height: int) -> Arrow:
    is_instant = message.sent == message.taken  # drawn from above, like the others
    start = _lane_x(view, message.source), step_y(message.sent) - is_instant * ROW_HEIGHT // 2
    bottom = height - 6 if message.taken is None else step_y(message.taken)
    end = _lane_x(view, message.target), bottom
    points = [start, *_detour_points(view, start, end), end]
    if message.is_lost:  # Stop short of the target's lane.
        (x, y), (to_x, to_y) = points[-2:]
        points[-1] = (
            round(x + (to_x - x) * _LOST_FRACTION, 2),
            round(y + (to_y - y) * _LOST_FRACTION),
        )
    status = "open" if message.taken is None else "lost" if message.is_lost else "got"
    until = len(view.steps) if message.taken is None else message.taken
    is_relevant = status == "got" and (
        until in view.violating_steps or bool(view.steps[until].key_changes)
    )
    return Arrow(message.what, status, is_relevant, message.sent, until, tuple(points))


def _detour_points(view: TraceView, start: Point, end: Point) -> list[Point]:
    """Return waypoints that keep an arrow clear of the dots of unrelated steps."""
    points: list[Point] = []
    for lane in range(len(view.lanes)):
        x = _lane_x(view, lane)
        if not min(start[0], end[0]) < x < max(start[0], end[0]):
            continue
        crossing = start[1] + (end[1] - start[1]) * (x - start[0]) / (end[0] - start[0])
        step = min(max(round(crossing / ROW_HEIGHT - 0.5), 0), len(view.steps) - 1)
        dot = step_y(step)
        if view.steps[step].lane == lane and abs(dot - crossing) < _MIN_CLEARANCE:
            points.append((x, dot + (_DETOUR_OFFSET if crossing >= dot else -_DETOUR_OFFSET)))
    return points if start[0] < end[0] else points[::-1]
