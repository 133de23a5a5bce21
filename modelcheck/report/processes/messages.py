"""Infer message sends, deliveries and losses from the states of a trace.

A message is a value that one process adds to the state, and that a later step of another process
removes or reads (see `step_read_set`).
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import Atom, Record, Value, format_value
from modelcheck.report.processes.lanes import external_sender
from modelcheck.report.processes.state_flattening import StateItem, is_channel_type, is_scalar

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.report.processes.step_facts import StepFacts
    from modelcheck.semantics.trace import Step, Trace

_CHANNEL_KEY_COUNT: Final = 2
"""The number of process keys that address a channel: sender and receiver."""


@dataclass(frozen=True, slots=True)
class Message:
    """A value that one process adds to the state and another later consumes.

    `source` and `target` are lane numbers; `sent` and `taken` are step numbers, and `taken` is
    `None` for a message in flight. A message is lost if a fault step of another process than its
    target removes it. A message from an external process is sent and taken in the same step.
    """

    what: str
    source: int
    target: int
    sent: int
    taken: int | None
    is_lost: bool = False


@dataclass(frozen=True, slots=True)
class _SentItem:
    """An item, and the process and step that added it."""

    item: StateItem
    source: Atom | None
    step: int


@dataclass(frozen=True, slots=True)
class _ItemHistory:
    """What happened to the items of a trace.

    `consumed` pairs items with their messages, and `pending` has the items still in the state.
    `emptied` names the fields that an item was removed from. `readers` has each item with every
    lane that has read it.
    """

    consumed: list[tuple[StateItem, Message]] = field(
        default_factory=list[tuple[StateItem, Message]]
    )
    pending: dict[StateItem, _SentItem] = field(default_factory=dict[StateItem, _SentItem])
    emptied: set[str] = field(default_factory=set[str])
    readers: set[tuple[_SentItem, int]] = field(default_factory=set[tuple[_SentItem, int]])


def infer_messages(
    module: Module,
    trace: Trace,
    facts: Sequence[StepFacts],
    actors: Sequence[Atom | None],
    participants: Sequence[Atom],
) -> tuple[Message, ...]:
    """Return the messages of `trace` between `participants`, ordered by sending step.

    `actors` has the actor of each step. Steps without one belong to an extra, last lane.
    """
    lanes: dict[Atom | None, int] = {each: number for number, each in enumerate(participants)}
    lanes[None] = len(participants)
    history = _track_items(module, trace, facts, actors, lanes)
    channel_fields = {each.name for each in module.fields if is_channel_type(each.type)}
    channels = {item.field for item, each in history.consumed if not each.is_lost} | channel_fields
    channels |= {
        item.field
        for item, each in history.consumed
        if each.taken is not None and _is_fault(module, trace.steps[each.taken])
    }
    channels -= _array_fields(module, trace)
    already_read = {sent for sent, _ in history.readers}
    in_flight = [
        (sent.item, Message(_message_label(sent.item), lanes[sent.source], target, sent.step, None))
        for sent in history.pending.values()
        # In other fields, sent items stay forever and are not in flight.
        if sent.item.field in history.emptied | channel_fields and sent not in already_read
        if (target := _recipient_lane(sent, lanes)) is not None
    ]
    # Distinct items may produce identical messages.
    candidates = [*history.consumed, *in_flight]
    shown = dict.fromkeys(each for item, each in candidates if item.field in channels)
    shown |= dict.fromkeys(_external_messages(module, trace, actors, lanes))
    end = len(trace.steps)
    return tuple(
        sorted(shown, key=lambda each: (each.sent, each.taken or end, each.target, each.what))
    )


def _array_fields(module: Module, trace: Trace) -> set[str]:
    """Return the lists that are never empty, and whose elements are only ever replaced."""
    states = [each.state for each in trace.steps if each.state is not None]
    return {
        field.name
        for index, field in enumerate(module.fields)
        if states
        and isinstance(first := states[0][index], tuple)
        and first
        and all(_is_full_array(each[index], len(first)) for each in states)
    }


def _is_full_array(value: Value, length: int) -> bool:
    items = value if isinstance(value, tuple) else ()
    return len(items) == length and all(each is not None and is_scalar(each) for each in items)


def _external_messages(
    module: Module,
    trace: Trace,
    actors: Sequence[Atom | None],
    lanes: Mapping[Atom | None, int],
) -> Iterator[Message]:
    """Yield the messages from external processes, which have no state."""
    for number, (step, actor) in enumerate(zip(trace.steps, actors, strict=True)):
        source = external_sender(module, step)
        if source is not None and step.action is not None:
            by = module.action(step.action).by
            label = ", ".join(format_value(value) for name, value in step.arguments if name != by)
            yield Message(label or step.action, lanes[source], lanes[actor], number, number)


def _is_fault(module: Module, step: Step) -> bool:
    return step.action is not None and module.action(step.action).fault


def _track_items(
    module: Module,
    trace: Trace,
    facts: Sequence[StepFacts],
    actors: Sequence[Atom | None],
    lanes: Mapping[Atom | None, int],
) -> _ItemHistory:
    history = _ItemHistory()
    writers: dict[StateItem, _SentItem] = {}
    for number, step in enumerate(trace.steps[1:], 1):
        if step.state is None:
            break
        actor, (added, gone) = actors[number], facts[number].item_changes
        written, replaced = facts[number].entry_changes
        removed = _sort_items(gone)
        history.emptied.update(each.field for each in removed)
        changed = [*added, *written]
        updated = _filter_processes([(*each.path, each.value)[0] for each in changed], lanes)
        is_fault = _is_fault(module, step)
        for item in removed:
            sent = history.pending.pop(item, None)
            if sent is None:
                continue
            message = _consumed_message(sent, actor, number, updated, lanes, is_fault=is_fault)
            if message is not None:
                history.consumed.append((item, message))
        # A step that takes from a queue does not receive the other messages in it.
        queues = {(each.field, each.path) for each in removed if each.path}
        for item in facts[number].read_set:
            sent = writers.get(item) or history.pending.get(item)
            is_itself = item.value == actor and not item.path  # Set membership is not a message.
            if (
                sent is None
                or sent.source == actor
                or is_itself
                or (item.field, item.path) in queues
            ):
                continue
            if (sent, lanes[actor]) not in history.readers:
                history.readers.add((sent, lanes[actor]))
                message = Message(
                    _message_label(item), lanes[sent.source], lanes[actor], sent.step, number
                )
                history.consumed.append((item, message))
        history.pending.update(
            (each, _SentItem(each, actor, number)) for each in _sort_items(added)
        )
        for each in replaced:
            writers.pop(each, None)
        writers |= {each: _SentItem(each, actor, number) for each in written}
    return history


def _consumed_message(
    sent: _SentItem,
    actor: Atom | None,
    number: int,
    updated: Sequence[Atom],
    lanes: Mapping[Atom | None, int],
    *,
    is_fault: bool,
) -> Message | None:
    """Return the message for an item that `actor` removes, or `None` if it is not a message.

    A process that removes its own record has sent it to itself, provided that the field is a
    channel. A message is lost only if a fault step removes it and it was for another process.
    `updated` has the processes whose state the step changes.
    """
    target, taker = _recipient_lane(sent, lanes), lanes[actor]
    message = Message(_message_label(sent.item), lanes[sent.source], taker, sent.step, number)
    if target is None:
        members = _filter_processes([sent.item.value], lanes)
        if (
            members
            and not sent.item.path
            and not is_fault
            and members[0] not in {actor, sent.source}
        ):
            return None  # A third process's membership in a set is not a message.
        is_message = actor != sent.source or isinstance(sent.item.value, Record)
        return message if is_message else None
    if is_fault:
        return replace(message, target=target, is_lost=target != taker)
    if target == taker:
        return message
    if len(_filter_processes(sent.item.path, lanes)) == _CHANNEL_KEY_COUNT:
        # `deliver(source, target)` is in the lane of its first parameter. A process that empties
        # its own `buffer[me][source]` looks the same, but changes nothing of the other.
        is_delivered = target in (lanes[each] for each in updated)
        return replace(message, target=target) if is_delivered else None
    return None if actor == sent.source else message  # Its sender has withdrawn it.


def _recipient_lane(sent: _SentItem, lanes: Mapping[Atom | None, int]) -> int | None:
    """Return the recipient's lane: from the item's keys, or else from the processes it names."""
    path = _filter_processes(sent.item.path, lanes)
    if len(path) == _CHANNEL_KEY_COUNT or (path and path[-1] != sent.source):
        return lanes[path[-1]]
    value = sent.item.value
    named = _filter_processes(value.values, lanes) if isinstance(value, Record) else []
    return next((lanes[each] for each in named if each != sent.source), None)


def _filter_processes(values: Sequence[Value], lanes: Mapping[Atom | None, int]) -> list[Atom]:
    return [each for each in values if isinstance(each, Atom) and each in lanes]


def _message_label(item: StateItem) -> str:
    """Return a message's label; a bare value is prefixed with its field."""
    is_on_link = len(item.path) == _CHANNEL_KEY_COUNT and isinstance(item.value, Atom)
    is_self_describing = isinstance(item.value, Record) or is_on_link
    return (
        format_value(item.value)
        if is_self_describing
        else f"{item.field}: {format_value(item.value)}"
    )


def _sort_items(items: Collection[StateItem]) -> list[StateItem]:
    if len(items) <= 1:
        return list(items)
    return sorted(
        items, key=lambda each: (each.field, *map(format_value, (*each.path, each.value)))
    )
