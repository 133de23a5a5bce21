"""Say what the tasks and callbacks of an event loop do in a step.

    starts get#1: Cache.get(key="a")
    runs from its start to cache.py:20 > store.py:8, waits in Lock.acquire
    runs from cache.py:20 > store.py:8 (with CancelledError) and is cancelled
    fires for asyncio.timeout
    cancels get#1

A position lists the calls in the user's code, outermost first.  The outer calls that a task has not
left in a turn are omitted.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.report.traces.state_diff import common_prefix_length
from modelcheck.results.verdict import PropertyResult, Violated
from modelcheck.semantics.loop_activity import Line, Turn, Wait
from modelcheck.semantics.trace import Step
from modelcheck.source.quoting import escape_controls

_PUBLIC_NAMES: Final = {
    "_set_result_unless_cancelled": "asyncio.sleep",
    "Timeout._on_timeout": "asyncio.timeout",
    "_release_waiter": "asyncio.wait or wait_for",
}
"""What sets the timers that call asyncio's private functions."""


def activity_lines(step: Step, who: str) -> Iterator[str]:
    """Yield the lines for each turn of a step.  They name its actor, unless that is `who`."""
    for turn in step.activity.turns if step.activity else ():
        subject = "" if turn.actor in {who, ""} else f"{turn.actor} "
        texts = [] if turn.kind == "action" else [_turn_text(turn)]
        for effect in turn.effects:
            call = f": {effect.call}" if effect.call else ""
            texts.append(f"{effect.verb} {effect.task}{call}")
        yield from (escape_controls(subject + text) for text in texts)


def deadlocked_tasks(result: PropertyResult) -> Iterator[str]:
    """Yield where each unfinished task waits, if `result` is a deadlock."""
    if result.kind is not ClaimKind.DEADLOCK or not isinstance(result.verdict, Violated):
        return
    activity = result.verdict.trace.steps[-1].activity
    for name, wait in activity.unfinished if activity else ():
        text = "has not begun" if wait is None else f"waits{_at('at', wait.lines)}{_cause(wait)}"
        yield escape_controls(f"{name} {text}")


def _turn_text(turn: Turn) -> str:
    if turn.kind == "callback":
        return "runs as a callback"
    if turn.kind == "timer":
        return f"fires for {_PUBLIC_NAMES.get(turn.name, turn.name)}"
    start, end = (wait.lines if wait else () for wait in (turn.start, turn.end))
    shared = common_prefix_length(start[:-1], end[:-1])
    text = "runs from its start" if turn.start is None else f"runs{_at('from', start[shared:])}"
    if turn.thrown:
        text += f" (with {turn.thrown})"
    if turn.end is not None:
        cause = _cause(turn.end)
        return f"{text}{_at('to', end[shared:])}{cause and f', waits{cause}'}"
    endings = {"raised": f"raises {turn.exception}", "cancelled": "is cancelled"}
    return f"{text} and {endings.get(turn.outcome or '', 'returns')}"


def _cause(wait: Wait) -> str:
    """Return ` in wait_for on get#1`, or the part of it that is known."""
    within = f" in {wait.within}" if wait.within else ""
    return f"{within} on {wait.awaits}" if wait.awaits else within


def _at(preposition: str, lines: Sequence[Line]) -> str:
    """Return ` at cache.py:20 > store.py:8`, or "" without lines."""
    texts: list[str] = []
    for file, line in lines:
        path = PurePath(file)
        name = f"{path.parent.name}/{path.name}" if path.name == "__init__.py" else path.name
        texts.append(f"{name}:{line}")
    return f" {preposition} {' > '.join(texts)}" if texts else ""
