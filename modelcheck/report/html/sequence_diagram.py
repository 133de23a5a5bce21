"""Lay out the sequence diagram: lifelines, steps and message arrows.

x is a percentage of the width and y is in pixels, so one drawing fits every width.

- Each node has a lane. With more than eight, only those involved in the trace have one. The lane
  `others` has the steps whose node is not evident.
- A lane is marked `crashed` or `traitor` if its node is in a field named `crashed` or `traitors`.
- A box shows a step's changes to the state that the claim reads. In a livelock that state is
  constant, so it also shows the fields that change in the cycle, except resets to their initial
  values. A step of a process shows its write to a field that another instance reads or writes.
- A red box and ring mark an event in the explanation of a violated guarantee.
- An arrow is bold if the step that receives it has a box or violates the claim. Its label has the
  message's kind and as many values as fit, first those in which messages of that kind differ. `+2`
  counts further messages on the arrow. In a crowded multicast, only one arrow is labelled.
- A dashed line ends in a cross if its message is lost, and in a ring if it is still in flight.
- The point of no return is that of `mc why`. It is omitted if `--time` or `--memory` runs out
  first.
"""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import replace
from itertools import pairwise
from math import dist
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.report.processes.envelopes import MAX_LABEL
from modelcheck.report.traces.state_diff import common_prefix_length
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from modelcheck.report.html.view_model import StepView, TraceView
    from modelcheck.report.processes.lanes import Lane
    from modelcheck.report.processes.messages import Message


_ROW_HEIGHT: Final = 44
"""The height of a step in pixels; must equal `--row` in `page.css`."""
_BOTTOM_MARGIN: Final = 20
"""How far lifelines extend below the last step."""
_MIN_CLEARANCE, _DETOUR_OFFSET = 11, 15
"""An arrow that passes a step's dot within the first distance detours by the second."""
_LOST_FRACTION: Final = 0.7
"""The fraction of its last segment that a lost message's arrow covers."""

_MAX_STEP_LABEL: Final = 28
"""The maximum length of a step's label, in characters."""
_MAX_NARROW_LABEL: Final = 16
"""If the label of an arrow is longer, the diagram takes more of the page."""


@frozen(slots=True)
class Arrow:
    """A message's polyline; `status` is `got`, `lost` or `open`, and `until` is its last step.

    It `is_relevant` if it leads to a violating step or to one with key changes.
    """

    name: str
    status: str
    is_relevant: bool
    sent: int
    until: int
    points: tuple[Point, ...]

    @property
    def is_self_message(self) -> bool:
        """Whether the sender is also the receiver."""
        return self.points[0][0] == self.points[-1][0]


@frozen(slots=True)
class ArrowLabel:
    """An arrow's label, centered `shift` pixels to the right of `x` and `y`.

    Unless it `is_shown`, only selecting the arrow shows it.
    """

    text: str
    x: float
    y: float
    is_shown: bool
    shift: int


@frozen(slots=True)
class Lifeline:
    """A lane's vertical line, which turns dashed at `end` if the process crashes."""

    lane: Lane
    x: float
    end: float
    is_down: bool


@frozen(slots=True)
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


def is_broad(view: TraceView) -> bool:
    """Return whether the arrows have long labels, for which the diagram needs more room."""
    return any(len(message.label) > _MAX_NARROW_LABEL for message in view.messages)


def with_narrow_labels(view: TraceView) -> TraceView:
    """Return `view` for a narrow panel, where a long message has only its kind on its arrow."""
    messages = (
        replace(message, label=_truncate_end(message.kind or message.label, _MAX_NARROW_LABEL))
        if len(message.label) > _MAX_NARROW_LABEL
        else message
        for message in view.messages
    )
    return replace(view, messages=tuple(messages))


def layout_diagram(view: TraceView) -> Diagram:
    """Lay out the lifelines, arrows and labels of a trace."""
    height = len(view.steps) * _ROW_HEIGHT + _BOTTOM_MARGIN
    columns = tuple(_layout_lifeline(view, number, height) for number, _ in enumerate(view.lanes))
    arrows = tuple(_layout_arrow(view, message, height) for message in view.messages)
    dots = [
        (_lane_x(view, step_view.lane or 0), step_y(step))
        for step, step_view in enumerate(view.steps)
    ]
    width = _BROAD_WIDTH if is_broad(view) else _WIDTH
    placer = LabelPlacer(dots, [arrow.points for arrow in arrows], width)
    for arrow in arrows:
        if arrow.status == "lost":
            placer.reserve(f"{arrow.name} lost", arrow.points[-1], is_right=True)
    for column in columns:
        if column.is_down:
            placer.reserve("crashed", (column.x, column.end), is_right=column is not columns[-1])
    texts = {n: step.key_changes[0] for n, step in enumerate(view.steps) if step.key_changes}
    texts = {n: _without_shown(text, (), _MAX_STEP_LABEL) for n, text in texts.items()}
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
    for number, arrow in enumerate(arrows):
        if arrow.status != "lost":
            coinciding.setdefault(arrow.points, []).append(number)
    texts = {
        number: arrows[number].name + (f" +{len(others)}" if others else "")
        for number, *others in coinciding.values()
    }
    order = sorted(texts, key=lambda n: (not arrows[n].is_relevant, arrows[n].status != "got"))
    first: dict[tuple[int, str], int] = {}
    for number in order:
        first.setdefault((arrows[number].sent, texts[number]), number)
    required, labels = {*first.values()}, dict[int, ArrowLabel]()
    for number in sorted(order, key=lambda index: index not in required):
        text, is_optional = texts[number], number not in required
        labels[number] = placer.place_arrow_label(text, number, is_optional=is_optional)
    return labels


def step_y(step: int) -> int:
    """Return the y coordinate of a step."""
    return step * _ROW_HEIGHT + _ROW_HEIGHT // 2


def _lane_x(view: TraceView, lane: int) -> float:
    return round((lane + 0.5) / max(len(view.lanes), 1) * 100, 2)


def _layout_lifeline(view: TraceView, number: int, height: int) -> Lifeline:
    lane = view.lanes[number]
    crash_step = next((step for word, step in lane.marks if word == "crashed"), None)
    end = height if crash_step is None else step_y(crash_step)
    return Lifeline(lane, _lane_x(view, number), end, crash_step is not None)


def _layout_arrow(view: TraceView, message: Message, height: int) -> Arrow:
    is_instant = message.sent == message.taken  # drawn from above, like the others
    start = _lane_x(view, message.source), step_y(message.sent) - is_instant * _ROW_HEIGHT // 2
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
    name = truncate_label(message.label or message.what, (), MAX_LABEL + 2)
    return Arrow(name, status, is_relevant, message.sent, until, tuple(points))


def _detour_points(view: TraceView, start: Point, end: Point) -> list[Point]:
    """Return waypoints that keep an arrow clear of the dots of unrelated steps."""
    points: list[Point] = []
    for lane in range(len(view.lanes)):
        x = _lane_x(view, lane)
        if not min(start[0], end[0]) < x < max(start[0], end[0]):
            continue
        crossing = start[1] + (end[1] - start[1]) * (x - start[0]) / (end[0] - start[0])
        step = min(max(round(crossing / _ROW_HEIGHT - 0.5), 0), len(view.steps) - 1)
        dot = step_y(step)
        if view.steps[step].lane == lane and abs(dot - crossing) < _MIN_CLEARANCE:
            points.append((x, dot + (_DETOUR_OFFSET if crossing >= dot else -_DETOUR_OFFSET)))
    return points if start[0] < end[0] else points[::-1]


# --- Place the labels of steps and arrows greedily, so that they overlap as little as possible.
#
# Lane positions are relative but label widths are not, so overlap is computed for the diagram's
# width on a large screen.

_CHAR_WIDTH, _SMALL_CHAR_WIDTH = 7.23, 6.33
"""The width in pixels of a character of a step's label, and of an arrow's."""
_WIDTH, _BROAD_WIDTH = 345, 480
"""The assumed width of the diagram in pixels, and of one that `is_broad`."""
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


@frozen(slots=True)
class StepLabel:
    """A box that shows a step's key change; `x` and `y` are pixel offsets from the step's dot."""

    text: str
    x: int
    y: int
    width: int


class LabelPlacer:
    """Places one label at a time, avoiding the `dots`, the `lines` and the earlier labels."""

    def __init__(self, dots: Iterable[Point], lines: Sequence[Sequence[Point]], width: int) -> None:
        self._width = width
        self._lines = [[*map(self._to_pixels, line)] for line in lines]
        self._boxes: defaultdict[int, list[_Box]] = defaultdict(list)
        self._segments: defaultdict[int, list[tuple[int, Point, Point]]] = defaultdict(list)
        for x, y in map(self._to_pixels, dots):
            self._occupy((x - 8, y - 8, x + 8, y + 8))
        for number, line in enumerate(self._lines):
            for start, end in pairwise(line):
                for band in _bands(*sorted((start[1], end[1]))):
                    if len(self._segments[band]) < _MAX_SEGMENTS_PER_BAND:
                        self._segments[band].append((number, start, end))

    def reserve(self, text: str, point: Point, *, is_right: bool) -> None:
        """Keep later labels clear of a fixed text beside `point`."""
        (x, y), width = self._to_pixels(point), len(text) * _CHAR_WIDTH + 10
        self._occupy((x, y - 7, x + width, y + 7) if is_right else (x - width, y - 7, x, y + 7))

    def place_step_label(self, text: str, dot: Point, *, prefers_left: bool) -> StepLabel:
        """Place a box at a corner of `dot`, preferably below it."""
        (x, y), width = self._to_pixels(dot), round(len(text) * _CHAR_WIDTH) + 10
        sides = (-_BESIDE - width, _BESIDE) if prefers_left else (_BESIDE, -_BESIDE - width)
        boxes = {
            (x + side, y + level, x + side + width, y + level + _LABEL_HEIGHT): (side, level)
            for level in (_BELOW, _ABOVE)
            for side in sides
        }
        box = min(boxes, key=self._cost)
        self._occupy(box)
        return StepLabel(text, *boxes[box], width)

    def place_arrow_label(self, text: str, line: int, *, is_optional: bool) -> ArrowLabel:
        """Place a label on a line.

        An optional label is shown only if it hides nothing.
        """
        half, points = len(text) * _SMALL_CHAR_WIDTH / 2 + 2, self._lines[line]
        shift = 0.0
        if points[0][0] == points[-1][0]:  # beside a message to oneself
            has_room = points[0][0] + 2 * half + 20 <= self._width + 10
            shift = half + 20 if has_room else -half - 6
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
        x = round((box[0] + half - shift) * 100 / self._width, 2)
        return ArrowLabel(text, x, round(box[1] + 6), is_shown, round(shift))

    def _to_pixels(self, point: Point) -> Point:
        return point[0] * self._width / 100, point[1]

    def _occupy(self, box: _Box) -> None:
        for band in _bands(box[1], box[3]):
            self._boxes[band].append(box)

    def _cost(self, box: _Box, own_line: int | None = None) -> int:
        """Score what `box` would hide."""
        left, top, right, bottom = box
        bands = _bands(top, bottom)
        boxes = {other for band in bands for other in self._boxes[band]}
        over = sum(a < right and left < c and b < bottom and top < d for a, b, c, d in boxes)
        beyond = (left < 0) + (right > self._width + 40) + (top < 0)
        crossed = {
            number
            for band in bands
            for number, start, end in self._segments[band]
            if number != own_line and _segment_intersects_box(box, start, end)
        }
        return _OVERLAP_COST * (over + beyond) + len(crossed)


def _bands(top: float, bottom: float) -> range:
    return range(int(top // _BAND_HEIGHT), int(bottom // _BAND_HEIGHT) + 1)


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


# --- Truncate labels while keeping the part that distinguishes them.
#
# `Proposal(Message1, Priority(1, Receiver1))` becomes `…Priority(1, Receiver1))` where another text
# is `Proposal(Message1, Priority(2, Receiver2))`.

_CUT_POINTS: Final = re.compile(r"(?<=[(\[{ ])(?=[^ ])")
"""The positions where a label that is cut at the front may begin."""


_LINE_WIDTH, _BROAD_LINE_WIDTH = 37, 50
"""The number of characters on a line beside the diagram, and beside one that `is_broad`."""
_FAULT_TAG_WIDTH: Final = 6
"""The width of the "fault" tag."""


def _line_width(view: TraceView) -> int:
    return _BROAD_LINE_WIDTH if is_broad(view) else _LINE_WIDTH


def step_arguments_label(view: TraceView, step: StepView) -> str:
    """Return the step's arguments, truncated to fit after its action."""
    width = _line_width(view) - len(step.action) - 2 - step.is_fault * _FAULT_TAG_WIDTH
    taken = _records_at(view, step, "taken")
    text = _without_shown(step.arguments, taken, width)
    alike = (other.arguments for other in view.steps if other.action == step.action)
    if any(record in step.arguments for record in taken):  # Compare it with what is cut likewise.
        alike = (_without_shown(x.what, [x.what], width) for x in view.messages if x.taken)
    return truncate_label(text, alike, max(width, _FAULT_TAG_WIDTH))


def step_change_labels(view: TraceView, step: StepView) -> list[str]:
    """Return truncated lines with the changes that are not the step's label in the diagram."""
    sent, taken = _records_at(view, step, "sent"), _records_at(view, step, "taken")
    changes = [*step.key_changes[1:], *step.other_changes]
    if not step.cited:  # Only two lines fit, so what is sent goes first, and a mere receipt last.
        changes.sort(key=lambda x: any(f"- {m}" in x for m in taken) - any(m in x for m in sent))
    width = _line_width(view)
    texts = (_without_shown(change, sent, width) for change in changes)
    lines: list[str] = []
    for text in texts:
        fits = lines and view.messages and not step.cited and len(f"{lines[-1]}; {text}") <= width
        if fits:
            lines[-1] += f"; {text}"
        else:
            lines.append(truncate_label(text, _all_changes(view), width))
    return lines


def _records_at(view: TraceView, step: StepView, end: str) -> list[str]:
    """Return the records on the arrows that are `sent` or `taken` in a step."""
    arrows = (arrow for arrow in view.messages if view.steps[getattr(arrow, end) or 0] is step)
    return [record[0] for arrow in arrows if (record := re.match(r"\w+\(.*\)", arrow.what))]


def _without_shown(text: str, records: Iterable[str], width: int) -> str:
    """Cut from a long text what an arrow shows (envelope, then class), or else an object's key."""
    if len(text) <= width:
        return text
    for record in records:
        if record in text:
            fields = record.partition("(")[2][:-1]
            if len(fields) >= width:  # The end will be cut, and a set flag marks a special case.
                fields = re.sub(r"^(.*), (\w+=True)$", r"\2, \1", fields)
            return record if len(record) <= width else f"…{fields}"
    return re.sub(r"^(\w+)[\w.]*\[[^]]*\]\.", r"\1…", text)


def _all_changes(view: TraceView) -> Iterator[str]:
    return (text for step in view.steps for text in (*step.key_changes, *step.other_changes))


def step_read_label(step: StepView) -> str:
    """Return a line with as many of the step's key reads as fit, the overwritten ones first."""
    shown: list[str] = []
    for read in sorted(step.reads, key=lambda read: read.overwritten is None):
        if read.is_key and len(f"read {', '.join([*shown, read.text])}") <= _LINE_WIDTH:
            shown.append(read.text)
    return f"read {', '.join(shown)}" if shown else ""


def truncate_label(text: str, others: Iterable[str], width: int) -> str:
    """Cut `text` to `width`: at the end, or at the front if that would make it equal to another."""
    if len(text) <= width:
        return text
    kept = text[: width - 1]
    alike = {other for other in others if other.startswith(kept)} - {text}
    if not alike:
        return _truncate_end(text, width)
    same = max(common_prefix_length(text, other) for other in alike)
    begins = [match.start() for match in _CUT_POINTS.finditer(text) if 0 < match.start() <= same]
    begin = next((start for start in begins if len(text) - start < width), max(begins, default=0))
    return _truncate_end(f"…{text[begin:]}" if begin else text, width)


def _truncate_end(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 1].rstrip()}…"


# --- Hide idle processes from sequence diagrams with many lanes.

MAX_UNFILTERED_LANES: Final = 8
"""Up to this many lanes fit beside the step panel, and are all drawn."""


def drop_idle_lanes(view: TraceView) -> TraceView:
    """If there are many lanes, drop those without steps, messages, alias or fault label."""
    if len(view.lanes) <= MAX_UNFILTERED_LANES:
        return view
    busy = {step.lane for step in view.steps}
    busy |= {lane for message in view.messages for lane in (message.source, message.target)}
    busy |= {number for number, lane in enumerate(view.lanes) if lane.alias or lane.marks}
    kept = [number for number in range(len(view.lanes)) if number in busy]
    new_index = {lane: number for number, lane in enumerate(kept)}
    return replace(
        view,
        lanes=tuple(view.lanes[number] for number in kept),
        idle=tuple(lane.name for number, lane in enumerate(view.lanes) if number not in new_index),
        steps=tuple(
            step if step.lane is None else replace(step, lane=new_index[step.lane])
            for step in view.steps
        ),
        messages=tuple(
            replace(message, source=new_index[message.source], target=new_index[message.target])
            for message in view.messages
        ),
    )
