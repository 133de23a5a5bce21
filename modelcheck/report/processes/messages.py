"""Infer message sends, deliveries and losses from the states of a trace.

A message is a value that a step of one process puts into the state, and that leaves it in a later
step of another, or that such a step goes by: see `step_read_set`.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import Atom, Record, Value, format_value
from modelcheck.report.processes.lanes import external_sender
from modelcheck.report.processes.read_sets import step_read_set
from modelcheck.report.processes.state_items import (
    StateItem,
    collection_items,
    is_channel_type,
    scalar_entries,
)

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import Step, Trace

_LINK: Final = 2
"""How many processes lead to a message that is on a link: from whom, to whom."""


@dataclass(frozen=True, slots=True)
class Message:
    """A value that one process puts into the state, and a later step of another takes out.

    `source` and `target` are numbers of lanes, `sent` and `taken` of steps; one that is never
    taken is still on its way.  One that is lost goes in a fault step that is not its target's.
    What is heard of somebody who takes no steps is sent as it is taken.
    """

    what: str
    source: int
    target: int
    sent: int
    taken: int | None
    is_lost: bool = False


@dataclass(frozen=True, slots=True)
class _Sent:
    """An item that a process put there in a step."""

    item: StateItem
    source: Atom | None
    step: int


@dataclass(frozen=True, slots=True)
class _ItemHistory:
    """What became of the items of a run.

    `taken` are messages with their items, `left` is what is still there, `emptied` has the fields
    that something left, and `known` who has heard of what.
    """

    taken: list[tuple[StateItem, Message]] = field(default_factory=list[tuple[StateItem, Message]])
    left: dict[StateItem, _Sent] = field(default_factory=dict[StateItem, _Sent])
    emptied: set[str] = field(default_factory=set[str])
    known: set[tuple[_Sent, int]] = field(default_factory=set[tuple[_Sent, int]])


def infer_messages(
    module: Module, trace: Trace, acting: Sequence[Atom | None], among: Sequence[Atom]
) -> tuple[Message, ...]:
    """Give the messages of `trace` between the processes `among`, in the order of their sending.

    `acting` has who takes each step.  Steps that are nobody's are those of one more process, whose
    number is the next.
    """
    lanes: dict[Atom | None, int] = {each: number for number, each in enumerate(among)}
    lanes[None] = len(among)
    found = _track_items(module, trace, acting, lanes)
    links = {each.name for each in module.fields if is_channel_type(each.type)}
    channels = {item.field for item, each in found.taken if not each.is_lost} | links
    channels |= {
        item.field
        for item, each in found.taken
        if each.taken is not None and _is_fault(module, trace.steps[each.taken])
    }
    known = {sent for sent, _ in found.known}
    waiting = [
        (sent.item, Message(_text(sent.item), lanes[sent.source], target, sent.step, None))
        for sent in found.left.values()
        # Elsewhere all stays that was ever sent.
        if sent.item.field in found.emptied | links and sent not in known
        if (target := _recipient(sent, lanes)) is not None
    ]
    # Two values that go the same way at once may look alike.
    every = [*found.taken, *waiting]
    shown = dict.fromkeys(each for item, each in every if item.field in channels)
    shown |= dict.fromkeys(_external_messages(module, trace, acting, lanes))
    end = len(trace.steps)
    return tuple(
        sorted(shown, key=lambda each: (each.sent, each.taken or end, each.target, each.what))
    )


def _external_messages(
    module: Module,
    trace: Trace,
    acting: Sequence[Atom | None],
    lanes: Mapping[Atom | None, int],
) -> Iterator[Message]:
    """Give what steps hear of those of whom the state knows nothing."""
    for number, (step, who) in enumerate(zip(trace.steps, acting, strict=True)):
        source = external_sender(module, step)
        if source is not None and step.action is not None:
            by = module.action(step.action).by
            said = ", ".join(format_value(value) for name, value in step.arguments if name != by)
            yield Message(said or step.action, lanes[source], lanes[who], number, number)


def _is_fault(module: Module, step: Step) -> bool:
    return step.action is not None and module.action(step.action).fault


def _track_items(
    module: Module,
    trace: Trace,
    acting: Sequence[Atom | None],
    lanes: Mapping[Atom | None, int],
) -> _ItemHistory:
    found = _ItemHistory()
    wrote: dict[StateItem, _Sent] = {}
    there, held = (
        collection_items(module, trace.steps[0].state),
        scalar_entries(module, trace.steps[0].state),
    )
    for number, step in enumerate(trace.steps[1:], 1):
        before = trace.steps[number - 1].state
        if before is None or step.state is None:
            break
        who, was, had = acting[number], there, held
        there, held = collection_items(module, step.state), scalar_entries(module, step.state)
        gone = _ordered(was - there)
        found.emptied.update(each.field for each in gone)
        changed = [*(there - was), *(held - had)]
        updated = _processes([(*each.path, each.value)[0] for each in changed], lanes)
        is_fault = _is_fault(module, step)
        for item in gone:
            sent = found.left.pop(item, None)
            if sent is None:
                continue
            message = _consumed_message(sent, who, number, updated, lanes, is_fault=is_fault)
            if message is not None:
                found.taken.append((item, message))
        for item in step_read_set(module, before, step):
            sent = wrote.get(item) or found.left.get(item)
            is_itself = item.value == who and not item.path  # to be in a set is not a message
            if sent is None or sent.source == who or is_itself:
                continue
            if (sent, lanes[who]) not in found.known:
                found.known.add((sent, lanes[who]))
                message = Message(_text(item), lanes[sent.source], lanes[who], sent.step, number)
                found.taken.append((item, message))
        found.left.update((each, _Sent(each, who, number)) for each in _ordered(there - was))
        wrote = {each: sent for each, sent in wrote.items() if each in held}
        wrote |= {each: _Sent(each, who, number) for each in held - had}
    return found


def _consumed_message(
    sent: _Sent,
    who: Atom | None,
    number: int,
    updated: Sequence[Atom],
    lanes: Mapping[Atom | None, int],
    *,
    is_fault: bool,
) -> Message | None:
    """Give the message that goes in a step of `who`; `None` if it is none.

    A process that takes its own record has sent it to itself, if others take some there too.
    It is lost only if a fault step takes it, and it was for another.  `updated` has the
    processes whose state the step changes.
    """
    target, taker = _recipient(sent, lanes), lanes[who]
    message = Message(_text(sent.item), lanes[sent.source], taker, sent.step, number)
    if target is None:
        is_said = who != sent.source or isinstance(sent.item.value, Record)
        return message if is_said else None
    if is_fault:
        return replace(message, target=target, is_lost=target != taker)
    if target == taker:
        return message
    if len(_processes(sent.item.path, lanes)) == _LINK:
        # `deliver(source, target)` is in the lane of its first parameter. A process that empties
        # its own `buffer[me][source]` looks the same, but changes nothing of the other.
        is_delivered = target in (lanes[each] for each in updated)
        return replace(message, target=target) if is_delivered else None
    return None if who == sent.source else message  # Its sender has withdrawn it.


def _recipient(sent: _Sent, lanes: Mapping[Atom | None, int]) -> int | None:
    """Give the lane that a message is for: by where it is, or else by whom it names."""
    path = _processes(sent.item.path, lanes)
    if len(path) == _LINK or (path and path[-1] != sent.source):
        return lanes[path[-1]]
    value = sent.item.value
    named = _processes(value.values, lanes) if isinstance(value, Record) else []
    return next((lanes[each] for each in named if each != sent.source), None)


def _processes(values: Sequence[Value], lanes: Mapping[Atom | None, int]) -> list[Atom]:
    return [each for each in values if isinstance(each, Atom) and each in lanes]


def _text(item: StateItem) -> str:
    """Give a message as a person says it; a value alone says little without its field."""
    is_on_link = len(item.path) == _LINK and isinstance(item.value, Atom)
    is_said = isinstance(item.value, Record) or is_on_link
    return format_value(item.value) if is_said else f"{item.field}: {format_value(item.value)}"


def _ordered(found: Collection[StateItem]) -> list[StateItem]:
    """Give items in an order that is the same in every run."""
    return sorted(
        found, key=lambda each: (each.field, *map(format_value, (*each.path, each.value)))
    )
