"""Hide idle processes from sequence diagrams with many lanes."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.report.html.view_model import TraceView

MAX_UNFILTERED_LANES: Final = 8
"""Up to this many lanes fit beside the step panel, and are all drawn."""


def drop_idle_lanes(view: TraceView) -> TraceView:
    """If there are many lanes, drop those without steps, messages, alias or fault label."""
    if len(view.lanes) <= MAX_UNFILTERED_LANES:
        return view
    busy = {each.lane for each in view.steps}
    busy |= {lane for each in view.messages for lane in (each.source, each.target)}
    busy |= {number for number, each in enumerate(view.lanes) if each.alias or each.marks}
    kept = [number for number in range(len(view.lanes)) if number in busy]
    new_index = {lane: number for number, lane in enumerate(kept)}
    return replace(
        view,
        lanes=tuple(view.lanes[number] for number in kept),
        idle=tuple(each.name for number, each in enumerate(view.lanes) if number not in new_index),
        steps=tuple(
            each if each.lane is None else replace(each, lane=new_index[each.lane])
            for each in view.steps
        ),
        messages=tuple(
            replace(each, source=new_index[each.source], target=new_index[each.target])
            for each in view.messages
        ),
    )
