"""Lay out the sequence diagram: lifelines, steps and message arrows.

x is a percentage of the width and y is in pixels, so one drawing fits every width.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from modelcheck.report.html.label_placement import LabelPlacer
from modelcheck.report.html.truncation import truncate_label

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.report.html.label_placement import Point, StepLabel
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

_MAX_STEP_LABEL, _MAX_ARROW_LABEL = 28, 16
"""The maximum lengths of labels, in characters."""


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
        """The message if it is short, and otherwise its name without the fields."""
        name = self.what.partition("(")[0]
        is_named = len(self.what) > _MAX_ARROW_LABEL and name.isidentifier()
        return name if is_named else truncate_label(self.what, (), _MAX_ARROW_LABEL + 4)

    @property
    def is_self_message(self) -> bool:
        """Whether the sender is also the receiver."""
        return self.points[0][0] == self.points[-1][0]


@dataclass(frozen=True, slots=True)
class ArrowLabel:
    """An arrow's label and its center.  Unless it `is_shown`, only selecting the arrow shows it."""

    text: str
    x: float
    y: float
    is_shown: bool


@dataclass(frozen=True, slots=True)
class Lifeline:
    """A lane's vertical line, which turns dashed at `end` if the process crashes."""

    lane: Lane
    x: float
    end: float
    is_down: bool


@dataclass(frozen=True, slots=True)
class Diagram:
    """The layout of a trace, `height` pixels high.

    `step_labels` are by step number, and `arrow_labels` by the index of the arrow.  A lost message
    is labeled at its cross instead.
    """

    height: int
    columns: tuple[Lifeline, ...]
    arrows: tuple[Arrow, ...]
    step_labels: Mapping[int, StepLabel]
    arrow_labels: Mapping[int, ArrowLabel]


def layout_diagram(view: TraceView) -> Diagram:
    """Lay out the lifelines, arrows and labels of a trace."""
    height = len(view.steps) * ROW_HEIGHT + _BOTTOM_MARGIN
    columns = tuple(_layout_lifeline(view, number, height) for number, _ in enumerate(view.lanes))
    arrows = tuple(_layout_arrow(view, each, height) for each in view.messages)
    dots = [(_lane_x(view, each.lane or 0), step_y(step)) for step, each in enumerate(view.steps)]
    placer = LabelPlacer(dots, [each.points for each in arrows])
    for arrow in arrows:
        if arrow.status == "lost":
            placer.reserve(f"{arrow.name} lost", arrow.points[-1], is_right=True)
    for column in columns:
        if column.is_down:
            placer.reserve("crashed", (column.x, column.end), is_right=column is not columns[-1])
    texts = {n: each.key_changes[0] for n, each in enumerate(view.steps) if each.key_changes}
    step_labels = {
        number: placer.place_step_label(
            truncate_label(text, texts.values(), _MAX_STEP_LABEL),
            dots[number],
            prefers_left=view.steps[number].lane == len(view.lanes) - 1,
        )
        for number, text in texts.items()
    }
    return Diagram(height, columns, arrows, step_labels, _label_arrows(arrows, placer))


def _label_arrows(arrows: Sequence[Arrow], placer: LabelPlacer) -> dict[int, ArrowLabel]:
    """Label one arrow of each multicast, and then the others where there is room.

    Arrows that coincide share a label, such as `Vote +2`.
    """
    coinciding: dict[tuple[Point, ...], list[int]] = {}
    for number, each in enumerate(arrows):
        if each.status != "lost":
            coinciding.setdefault(each.points, []).append(number)
    texts = {
        number: arrows[number].name + (f" +{len(others)}" if others else "")
        for number, *others in coinciding.values()
    }
    order = sorted(texts, key=lambda n: (not arrows[n].is_relevant, arrows[n].status != "got"))
    first: dict[tuple[int, str], int] = {}
    for number in order:
        first.setdefault((arrows[number].sent, texts[number]), number)
    required, labels = {*first.values()}, dict[int, ArrowLabel]()
    for number in sorted(order, key=lambda each: each not in required):
        text, is_optional = texts[number], number not in required
        point, is_shown = placer.place_arrow_label(text, number, is_optional=is_optional)
        labels[number] = ArrowLabel(text, *point, is_shown)
    return labels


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
