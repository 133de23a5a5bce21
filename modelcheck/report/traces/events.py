"""Show a step's exceptions, and its events in place of the changes to the histories' fields.

    raises Conflict at line 25, caught at line 27                   a `raise`, also in a helper
    raises KeyError(5) at line 31, caught at line 30                an operation that failed
    throws Cancelled into client[0] at line 40, caught at line 42   a `throw` or a cancellation

In a process, a `raise` may show only its class, or a base class if it raises the exception of an
earlier step again. The handler is shown only if this step enters it, so not if a `finally` on the
way yields, returns or raises. An exception that nothing catches is the `error` of the step.

An event reads `delivers Message1`. JSON keeps the fields of the histories. A subclass of a history
is shown in the same way, but the claims and fields that it adds are reported like those of any
component.
"""

from __future__ import annotations

from pathlib import PurePath
from typing import TYPE_CHECKING

from modelcheck.ir.values import format_value
from modelcheck.report.traces.loop_activity import activity_lines
from modelcheck.report.traces.state_diff import StateChange, diff_states, diff_tracked
from modelcheck.semantics.trace import Event, Step, format_operation, instance_text, process_name
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import Module


def hidden_fields(module: Module, step: Step) -> frozenset[str]:
    """Return the counters of generated faults, and the fields that recorded events replace."""
    histories = () if step.events is None else module.histories
    counters = frozenset(name for process in module.processes for _, name in process.faults)
    return counters.union(*(history.fields for history in histories))


def visible_changes(module: Module, before: Step, step: Step) -> tuple[StateChange, ...]:
    """Return the changes of a step, except those that its events replace."""
    states = step.tracked.own if step.tracked else (before.state, step.state)
    hidden = hidden_fields(module, step)
    # A step that fails may leave no state, or delete a field.
    if any(len(state or ()) != len(module.fields) for state in states):
        return ()
    rows = zip(module.fields, *(state or () for state in states), strict=True)
    shown = [(field.name, old, new) for field, old, new in rows if field.name not in hidden]
    diff = diff_tracked if step.tracked else diff_states
    return diff(*zip(*shown, strict=True)) if shown else ()


def event_text(module: Module, event: Event, *, names_process: bool) -> str:
    """Return `Process1 delivers Message1`, after the history's path if there are several."""
    match event.name, event.arguments:
        case "call", _:
            text = f"calls {format_operation(event)}"
        case "respond", (result,):
            text = "returns" if result is None else f"returns {format_value(result)}"
        case "multicast" | "submit_to", (message, destinations):
            text = f"multicasts {format_value(message)} to {format_value(destinations)}"
        case "broadcast", (message, instance):
            text = f"broadcasts {format_value(message)}{instance_text(instance)}"
        case "deliver", (message, sender, instance):
            origin = f"from {process_name(sender)}{instance_text(instance)}"
            text = f"delivers {format_value(message)} {origin}"
        case _:
            text = f"{event.name}s {', '.join(map(format_value, event.arguments))}"
    text = f"{process_name(event.process)} {text}" if names_process else text
    return f"{event.history}: {text}" if len(module.histories) > 1 else text


def event_lines(module: Module, step: Step, who: str = "") -> list[str]:
    """Return a line for each turn of the event loop, each event, and each exception of a step.

    An event names its process, unless that is the actor, or is called `who`.
    """
    action = None if step.action is None or not step.events else module.action(step.action)
    actor = None if action is None or action.actor else action.shown_actor(step.arguments)
    known = {who} if actor is None else {who, process_name(actor)}
    events = (
        event_text(module, event, names_process=process_name(event.process) not in known)
        for event in step.events or ()
    )
    return [*activity_lines(step, who), *events, *exception_lines(module, step)]


def exception_lines(module: Module, step: Step) -> Iterator[str]:
    """Yield `raises Conflict at line 25, caught at line 27` for each exception of a step."""

    def line_text(path: str, line: int) -> str:
        name = escape_controls(PurePath(path).name)
        return f"line {line}" if path == module.span.path else f"{name}:{line}"

    for raised in step.raised:
        text = f"raises {raised.exception}"
        if raised.victim is not None:
            text = f"throws {raised.exception} into {raised.victim}"
        handler = "" if raised.handler is None else f", caught at {line_text(*raised.handler)}"
        yield f"{text} at {line_text(*raised.place)}{handler}"
