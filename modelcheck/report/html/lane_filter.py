"""Hide idle processes from sequence diagrams with many lanes."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.report.html.view_model import Run

MAX_UNFILTERED_LANES: Final = 8
"""So many lanes stand beside the chosen step, and all of them are drawn."""


def drop_idle_lanes(run: Run) -> Run:
    """Leave out who neither acts nor is sent anything nor named, where there are many lanes."""
    if len(run.lanes) <= MAX_UNFILTERED_LANES:
        return run
    busy = {each.lane for each in run.moments}
    busy |= {lane for each in run.messages for lane in (each.source, each.target)}
    busy |= {number for number, each in enumerate(run.lanes) if each.alias or each.marks}
    kept = [number for number in range(len(run.lanes)) if number in busy]
    at = {lane: number for number, lane in enumerate(kept)}
    return replace(
        run,
        lanes=tuple(run.lanes[number] for number in kept),
        idle=tuple(each.name for number, each in enumerate(run.lanes) if number not in at),
        moments=tuple(
            each if each.lane is None else replace(each, lane=at[each.lane]) for each in run.moments
        ),
        messages=tuple(
            replace(each, source=at[each.source], target=at[each.target]) for each in run.messages
        ),
    )
