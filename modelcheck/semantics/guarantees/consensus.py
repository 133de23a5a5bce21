"""Explain a violated guarantee of `ConsensusHistory`, like `broadcast.py`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise, product
from typing import Final

from modelcheck.ir.values import Value, format_value
from modelcheck.semantics.events import Event, GuaranteeViolation, process_name, step_reference


def _validity(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    proposed: set[tuple[Value, ...]] = set()
    for each in events:
        if each.name == "propose":
            proposed.add(each.arguments)
        elif each.process == process and each.arguments not in proposed:
            yield GuaranteeViolation(f"{_decided(each)}, which no process had proposed", (each,))


def _integrity(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    for first, second in pairwise(_decisions(events, process)):
        text = f"{process_name(process)} decided twice: {_cite(first)}, then {_cite(second)}"
        yield GuaranteeViolation(text, (first, second))


def _agreement(
    events: Sequence[Event], process: Value, other: Value
) -> Iterator[GuaranteeViolation]:
    for ours, theirs in product(_decisions(events, process), _decisions(events, other)):
        if ours.arguments != theirs.arguments:
            yield GuaranteeViolation(f"{_decided(ours)}, but {_decided(theirs)}", (ours, theirs))


def _termination(events: Sequence[Event], process: Value) -> Iterator[GuaranteeViolation]:
    if _decisions(events, process):
        return
    text = f"{process_name(process)}, which is correct, never decides"
    for each in events:
        if each.name == "decide":
            yield GuaranteeViolation(f"{text}, although {_decided(each)}", (each,))
    for each in events:
        if each.process == process:
            yield GuaranteeViolation(f"{text}, although it proposed {_cite(each)}", (each,))
    yield GuaranteeViolation(text, ())


def _decisions(events: Sequence[Event], process: Value) -> list[Event]:
    return [each for each in events if each.name == "decide" and each.process == process]


def _decided(event: Event) -> str:
    return f"{process_name(event.process)} decided {_cite(event)}"


def _cite(event: Event) -> str:
    return f"{format_value(event.arguments[0])} {step_reference(event)}"


WITNESSES: Final[dict[str, Callable[..., Iterator[GuaranteeViolation]]]] = {
    "validity": _validity,
    "integrity": _integrity,
    "agreement": _agreement,
    "uniform_agreement": _agreement,
    "termination": _termination,
}
