"""Divide a log into the parts of `--split`, and compare a sender's messages across them.

A producer often does not know the partition of a message, so a broadcast without the key goes to
each part in which its message occurs.  If the shop sends 1, 2 and 3, and a worker delivers 1 in
partition 0 and 3 in partition 1, then 2 is left for the part `UNKNOWN`.  That part has no
deliveries, so its messages count as lost.  Every part keeps the order of each process.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator
from dataclasses import replace
from itertools import chain
from typing import Final

from modelcheck.conformance.classify.run import (
    Event,
    Process,
    Sequences,
    all_events,
    inputs_of,
    outputs_of,
)

UNKNOWN: Final = object()
"""The part of a broadcast that does not name one."""
_PLACEHOLDERS: Final = frozenset({"null", "None", "<nil>", "-1", ""})
"""What clients log for a partition that is not assigned yet."""


def place_broadcasts(
    sequences: Sequences, text: Callable[[Hashable], str]
) -> tuple[Sequences, set[Hashable]]:
    """Return the events with their parts, and the messages that thereby went to several.

    `text` gives the logged text of a part.
    """
    events = [*all_events(sequences)]
    unused = {it.part for it in events} - {it.part for it in outputs_of(events)}
    unknown = {part for part in unused if part is UNKNOWN or text(part) in _PLACEHOLDERS}
    if not unknown:
        return sequences, set()
    homes: dict[Hashable, list[Hashable]] = {it.value: [] for it in events if it.part in unknown}
    for event in events:
        parts = homes.get(event.value)
        if parts is not None and event.part not in unknown and event.part not in parts:
            parts.append(event.part)

    def placed(event: Event) -> Iterator[Event]:
        if event.part not in unknown:
            yield event
            return
        # Without a topic of its own, a message has its part as the topic.
        has_topic = event.topic not in {None, text(event.part)}
        for part in homes[event.value]:
            yield replace(event, part=part, topic=event.topic if has_topic else text(part))
        if not homes[event.value]:
            yield replace(event, part=UNKNOWN)

    result: Sequences = {
        process: [*chain.from_iterable(map(placed, own))] for process, own in sequences.items()
    }
    return result, {message for message, parts in homes.items() if len(parts) > 1}


def split_sequences(sequences: Sequences) -> dict[Hashable, Sequences]:
    """Return the events of each part."""
    parts: dict[Hashable, Sequences] = {}
    for process, events in sequences.items():
        for event in events:
            parts.setdefault(event.part, {}).setdefault(process, []).append(event)
    return parts


def accepted_messages(
    sequences: Sequences, senders: Iterable[Process]
) -> defaultdict[Hashable, set[Hashable]]:
    """Return, by part, each sender's messages up to its last one that anybody delivered.

    The sender was still running after it sent the earlier ones, so its crash did not lose them.
    The order spans all parts, and a retry keeps the position of the first attempt.
    """
    events = all_events(sequences)
    delivered = {(event.part, event.value) for event in outputs_of(events)}
    accepted: defaultdict[Hashable, set[Hashable]] = defaultdict(set)
    for sender in senders:
        own = sequences.get(sender, ())
        sent = [*dict.fromkeys((it.part, it.value) for it in inputs_of(own))]
        while sent and sent[-1] not in delivered:
            sent.pop()
        for part, message in sent:
            accepted[part].add(message)
    return accepted
