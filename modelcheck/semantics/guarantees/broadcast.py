"""Explain a violated guarantee of `BroadcastHistory`.

Each function takes the history's events and the claim's arguments, and yields every witness.  The
claim is known to be violated, so the processes that it requires to be correct are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import combinations
from typing import Final

from modelcheck.ir.values import Value, format_value
from modelcheck.semantics.events import Event, GuaranteeViolation, process_name, step_reference

_ORDINALS: Final = ("first", "second", "third")


def _no_creation(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    for delivery in _select(events, "deliver", process):
        if not _broadcasts_of(delivery, _before(delivery, events)):
            text = f"{process_name(process)} delivered {_cite(delivery)}"
            yield GuaranteeViolation(f"{text}, which no process had broadcast", (delivery,))


def _no_duplication(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    for first, second in combinations(_select(events, "deliver", process), 2):
        if first.arguments == second.arguments:
            text = f"{process_name(process)} delivered {_message(first)} twice"
            yield GuaranteeViolation(f"{text} {step_reference(first, second)}", (first, second))


def _validity(
    events: Sequence[Event], sender: Value, process: Value
) -> Iterator[GuaranteeViolation]:
    receiver = "" if sender == process else f"{process_name(process)}, which is also correct, "
    for broadcast in _undelivered(_select(events, "broadcast", sender), events, process):
        text = f"{process_name(sender)}, which is correct, broadcast {_cite(broadcast)}"
        yield GuaranteeViolation(f"{text}, but {receiver}never delivers it", (broadcast,))


def _agreement(
    events: Sequence[Event], process: Value, other: Value
) -> Iterator[GuaranteeViolation]:
    for delivery in _undelivered(_select(events, "deliver", process), events, other):
        yield GuaranteeViolation(
            f"{process_name(process)} delivered {_cite(delivery)}, "
            f"but {process_name(other)}, which is correct, never does",
            (delivery,),
        )


def _fifo_order(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    return _overtaken_causes(events, process, ("broadcast",))


def _causal_order(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    # The first delivery that misses an indirect cause also misses a direct one.
    return _overtaken_causes(events, process, ("broadcast", "deliver"))


def _overtaken_causes(
    events: Sequence[Event], process: Value, names: Sequence[str]
) -> Iterator[GuaranteeViolation]:
    """Yield the deliveries that precede that of a message in an earlier event of the sender."""
    for delivery in _select(events, "deliver", process):
        for broadcast in _broadcasts_of(delivery, events):  # It may even follow the delivery.
            sender, past = broadcast.process, _before(broadcast, events)
            causes = [each for name in names for each in _select(past, name, sender)]
            for cause in _undelivered(causes, [*_before(delivery, events), delivery], process):
                verb = "broadcast" if cause.name == "broadcast" else "delivered"
                yield GuaranteeViolation(
                    f"{process_name(process)} delivered {_cite(delivery)} before "
                    f"{_message(cause)}, which {process_name(sender)} had {verb} "
                    f"{step_reference(cause)} before it broadcast {_cite(broadcast)}",
                    (cause, broadcast, delivery),
                )


def _pairwise_total_order(
    events: Sequence[Event], process: Value, other: Value
) -> Iterator[GuaranteeViolation]:
    ours, theirs = _first_deliveries(events, process), _first_deliveries(events, other)
    for a, b in combinations([each for each in ours if each in theirs], 2):
        if _position(theirs[b]) < _position(theirs[a]):
            yield GuaranteeViolation(
                f"{process_name(process)} delivered {_cite(ours[a])} before {_cite(ours[b])}, "
                f"but {process_name(other)} delivered {_cite(theirs[b])} before {_cite(theirs[a])}",
                (ours[a], ours[b], theirs[b], theirs[a]),
            )


def _total_order(
    events: Sequence[Event], process: Value, other: Value
) -> Iterator[GuaranteeViolation]:
    logs = _select(events, "deliver", process), _select(events, "deliver", other)
    for number, (ours, theirs) in enumerate(zip(*logs, strict=False)):
        if ours.arguments != theirs.arguments:
            place = _ORDINALS[number] if number < len(_ORDINALS) else f"in position {number + 1}"
            first, second = (
                f"{process_name(each.process)} delivered {_message(each)} {place} "
                f"{step_reference(each)}"
                for each in (ours, theirs)
            )
            yield GuaranteeViolation(f"{first}, but {second}", (ours, theirs))


def _select(events: Sequence[Event], name: str, process: Value) -> list[Event]:
    return [each for each in events if each.name == name and each.process == process]


def _position(event: Event) -> tuple[int, int]:
    return event.step, event.index


def _before(event: Event, events: Sequence[Event]) -> list[Event]:
    return [each for each in events if _position(each) < _position(event)]


def _broadcasts_of(delivery: Event, events: Sequence[Event]) -> list[Event]:
    return [
        each for each in events if each.name == "broadcast" and each.arguments == delivery.arguments
    ]


def _first_deliveries(events: Sequence[Event], process: Value) -> dict[tuple[Value, ...], Event]:
    first: dict[tuple[Value, ...], Event] = {}
    for each in _select(events, "deliver", process):
        first.setdefault(each.arguments, each)
    return first


def _undelivered(
    candidates: Sequence[Event], events: Sequence[Event], process: Value
) -> list[Event]:
    """Return the candidates whose message `process` does not deliver in `events`."""
    delivered = _first_deliveries(events, process)
    return [each for each in candidates if each.arguments not in delivered]


def _message(event: Event) -> str:
    (message,) = event.arguments
    return f"message {message}" if type(message) is int else format_value(message)


def _cite(event: Event) -> str:
    return f"{_message(event)} {step_reference(event)}"


WITNESSES: Final[dict[str, Callable[..., Iterator[GuaranteeViolation]]]] = {
    "no_creation": _no_creation,
    "no_duplication": _no_duplication,
    "validity": _validity,
    "agreement": _agreement,
    "uniform_agreement": _agreement,
    "fifo_order": _fifo_order,
    "causal_order": _causal_order,
    "pairwise_total_order": _pairwise_total_order,
    "total_order": _total_order,
}
