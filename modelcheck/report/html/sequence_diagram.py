"""Lay out the sequence diagram: lifelines, steps and message arrows.

Lanes are at percents of the width and steps at pixels, so one drawing fits every width.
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
    from modelcheck.report.html.view_model import Run
    from modelcheck.report.processes.lanes import Lane
    from modelcheck.report.processes.messages import Message

ROW_HEIGHT: Final = 44
"""How high a step is, in pixels: `--row` of `page.css`."""
_BELOW: Final = 20
"""How far lanes go on after the last step."""
_NEAR, _ASIDE = 11, 15
"""How close a line may come to the dot of a step, and how far it then keeps away."""
_LOST: Final = 0.7
"""How much of its last stretch a message goes that is lost."""

_NAMED: Final = 2
"""How many messages of one name have it beside them."""


@dataclass(frozen=True, slots=True)
class Arrow:
    """The way of a message; `fate` is `got`, `lost` or `open`, `until` the last step it is in.

    One that `matters` leads to a step that the run is about.
    """

    what: str
    fate: str
    matters: bool
    sent: int
    until: int
    points: tuple[Point, ...]

    @property
    def name(self) -> str:
        """What it is, without what is in it."""
        return self.what.partition("(")[0]

    @property
    def is_own(self) -> bool:
        """Whether it goes to its own sender."""
        return self.points[0][0] == self.points[-1][0]

    @property
    def goes_right(self) -> bool:
        """Whether its name stands to the right of it."""
        return self.points[-1][0] >= self.points[0][0]

    @property
    def label(self) -> Point:
        """Where its name stands: in the middle of its longest stretch."""
        (x, y), (to_x, to_y) = max(pairwise(self.points), key=lambda ends: ends[1][1] - ends[0][1])
        return (x + to_x) / 2, (y + to_y) / 2


@dataclass(frozen=True, slots=True)
class Lifeline:
    """The line of a lane; `end` is where a process stops that crashes."""

    lane: Lane
    x: float
    end: float
    is_down: bool


@dataclass(frozen=True, slots=True)
class Diagram:
    """The picture of a run, `height` pixels high; `chips` stand beside steps, by their numbers."""

    height: int
    columns: tuple[Lifeline, ...]
    arrows: tuple[Arrow, ...]
    chips: Mapping[int, StepLabel]

    @property
    def names(self) -> frozenset[str]:
        """The names that always stand beside messages that matter."""
        return _named(self.arrows)


def _named(arrows: Sequence[Arrow]) -> frozenset[str]:
    """Give the names of messages that matter, without those of more than a few: a crowd."""
    found = Counter(each.name for each in arrows if each.matters)
    return frozenset(name for name, count in found.items() if count <= _NAMED)


def layout_diagram(run: Run) -> Diagram:
    """Give the picture of a run."""
    height = len(run.moments) * ROW_HEIGHT + _BELOW
    arrows = tuple(_arrow(run, each, height) for each in run.messages)
    names = _named(arrows)
    named = [
        (each.name, each.label, each.goes_right)
        for each in arrows
        if each.matters and each.name in names
    ]
    dots = [(_x(run, each.lane or 0), step_y(step)) for step, each in enumerate(run.moments)]
    return Diagram(
        height,
        tuple(_column(run, number, height) for number, _ in enumerate(run.lanes)),
        arrows,
        place_step_labels(run, dots, [each.points for each in arrows], named),
    )


def step_y(step: int) -> int:
    """Give the height at which a step stands."""
    return step * ROW_HEIGHT + ROW_HEIGHT // 2


def _x(run: Run, lane: int) -> float:
    return round((lane + 0.5) / len(run.lanes) * 100, 2)


def _column(run: Run, number: int, height: int) -> Lifeline:
    lane = run.lanes[number]
    down = next((step for word, step in lane.marks if word == "crashed"), None)
    end = height if down is None else step_y(down)
    return Lifeline(lane, _x(run, number), end, down is not None)


def _arrow(run: Run, message: Message, height: int) -> Arrow:
    is_at_once = message.sent == message.taken  # it comes from above all the same, as the others
    start = _x(run, message.source), step_y(message.sent) - is_at_once * ROW_HEIGHT // 2
    bottom = height - 6 if message.taken is None else step_y(message.taken)
    end = _x(run, message.target), bottom
    points = [start, *_detour_points(run, start, end), end]
    if message.is_lost:  # it ends short of the lane that it never reached
        (x, y), (to_x, to_y) = points[-2:]
        points[-1] = round(x + (to_x - x) * _LOST, 2), round(y + (to_y - y) * _LOST)
    fate = "open" if message.taken is None else "lost" if message.is_lost else "got"
    until = len(run.moments) if message.taken is None else message.taken
    matters = fate == "got" and (until in run.broken or bool(run.moments[until].marks))
    return Arrow(message.what, fate, matters, message.sent, until, tuple(points))


def _detour_points(run: Run, start: Point, end: Point) -> list[Point]:
    """Give where a message steps aside, so that it runs through no step but its own two."""
    points: list[Point] = []
    for lane in range(len(run.lanes)):
        x = _x(run, lane)
        if not min(start[0], end[0]) < x < max(start[0], end[0]):
            continue
        crossing = start[1] + (end[1] - start[1]) * (x - start[0]) / (end[0] - start[0])
        step = min(max(round(crossing / ROW_HEIGHT - 0.5), 0), len(run.moments) - 1)
        dot = step_y(step)
        if run.moments[step].lane == lane and abs(dot - crossing) < _NEAR:
            points.append((x, dot + (_ASIDE if crossing >= dot else -_ASIDE)))
    return points if start[0] < end[0] else points[::-1]
