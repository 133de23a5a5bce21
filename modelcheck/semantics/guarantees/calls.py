"""Explain a violated guarantee of `CallHistory` by the first response that nothing allows."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final

from modelcheck.ir.values import Value, format_value
from modelcheck.semantics.events import (
    Event,
    GuaranteeViolation,
    format_operation,
    process_name,
    step_reference,
)


def _linearizable(events: Sequence[Event]) -> Iterator[GuaranteeViolation]:
    return _illegal_responses(events, "linearizable", "linearization", is_real_time=True)


def _sequentially_consistent(events: Sequence[Event]) -> Iterator[GuaranteeViolation]:
    order = "sequential order of the calls"
    return _illegal_responses(events, "sequentially_consistent", order, is_real_time=False)


def _illegal_responses(
    events: Sequence[Event], guarantee: str, order: str, *, is_real_time: bool
) -> Iterator[GuaranteeViolation]:
    """Yield the response that violates the guarantee, with the last call that must precede it."""
    pending: dict[Value, tuple[Event, tuple[Event, ...]]] = {}
    completed: list[tuple[Event, Event]] = []
    for event in events:
        if event.name == "call":
            earlier = [e for e in completed if is_real_time or e[0].process == event.process]
            pending[event.process] = event, earlier[-1] if earlier else ()
            continue
        if event.process not in pending:  # The spec has caught the error.
            continue
        call, previous = pending.pop(event.process)
        completed.append((call, event))
        allowed = dict(event.allowed).get(guarantee)
        if allowed is not None:
            results = " or ".join(map(format_value, allowed))
            expected = f"every {order} gives {results}" if allowed else f"no {order} allows that"
            yield GuaranteeViolation(
                f"{process_name(call.process)} called {format_operation(call)} "
                f"{step_reference(call)}{_predecessor_text(call, previous)} and got "
                f"{format_value(event.arguments[0])} {step_reference(event)}, but {expected}",
                (*previous, call, event),
            )


def _predecessor_text(call: Event, previous: tuple[Event, ...]) -> str:
    if not previous:
        return ""
    earlier, response = previous
    owner = "its own" if earlier.process == call.process else f"{process_name(earlier.process)}'s"
    result = "" if response.arguments[0] is None else f" {format_value(response.arguments[0])}"
    return (
        f" after {owner} {format_operation(earlier)} had returned{result} "
        f"{step_reference(response)},"
    )


WITNESSES: Final[dict[str, Callable[..., Iterator[GuaranteeViolation]]]] = {
    "linearizable": _linearizable,
    "sequentially_consistent": _sequentially_consistent,
}
