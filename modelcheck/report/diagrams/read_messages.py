"""Find the messages that a step receives by reading them, as in specs whose network only grows.

Such a message is a value that one process adds to the state, and that another reads (see
`step_read_set`) in one of the ways in which specs model a receipt.  Anything else may be a shared
variable, and has no arrow.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.values import Atom, Record, Value
from modelcheck.report.diagrams import locations
from modelcheck.report.diagrams.transfers import is_named_receipt
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from modelcheck.report.diagrams.step_facts import StepFacts
    from modelcheck.semantics.trace import Step, Trace


@frozen(slots=True)
class _SentItem:
    """An item, and the process and step that added it; an entry `is_new` if its place was empty."""

    item: locations.StateItem
    source: Atom | None
    step: int
    thread: Value
    is_new: bool = True


def read_messages(
    trace: Trace, facts: Sequence[StepFacts], actors: Sequence[Atom | None]
) -> Iterator[tuple[locations.StateItem, int, int]]:
    """Yield each item that another process receives, the step that adds it, and the first reader.

    Requires: the spec is compiled, since only then is it known what a step reads.
    """
    named = (fact.thread for fact in facts if isinstance(fact.thread, str))
    processes = frozenset[Value]((*filter(None, actors), *named))
    elements: dict[locations.StateItem, _SentItem] = {}
    entries: dict[locations.StateItem, _SentItem] = {}
    readers: set[tuple[_SentItem, Atom | None]] = set()
    for number, (step, fact, actor) in enumerate(zip(trace.steps, facts, actors, strict=True)):
        if not number or step.state is None:
            continue
        for item in fact.item_changes[1]:
            elements.pop(item, None)
        for item in fact.read_set:
            sent = entries.get(item) or elements.get(item)
            if sent is None or sent.source == actor:
                continue
            is_received = (
                _is_entry_received(sent, item, actor, step, fact)
                if item in entries
                else _is_element_received(sent, item, actor, fact, processes)
            )
            if is_received and (sent, actor) not in readers:
                readers.add((sent, actor))
                yield item, sent.step, number
        _record_writes(elements, entries, fact, actor, number)


def _record_writes(
    elements: dict[locations.StateItem, _SentItem],
    entries: dict[locations.StateItem, _SentItem],
    fact: StepFacts,
    actor: Atom | None,
    number: int,
) -> None:
    """Note the step that adds each element, and that writes each map entry."""
    (added, gone), (written, replaced) = fact.item_changes, fact.entry_changes
    # What a step copies into another's part of the same field is replicated state.
    kept = {(read.field, read.value) for read in fact.read_set if read.path and read not in gone}
    elements.update(
        (item, _SentItem(item, actor, number, fact.thread))
        for item in added
        if (item.field, item.value) not in kept or _is_key(item, actor, fact.thread)
    )
    for item in replaced:
        entries.pop(item, None)
    old = {(item.field, item.path): item.value for item in replaced}
    for item in written:
        previous = old.get((item.field, item.path))
        # A record that takes the place of another is an update of its fields.
        if item.value is not None and not isinstance(previous, Record):
            entries[item] = _SentItem(item, actor, number, fact.thread, previous is None)


def _is_key(item: locations.StateItem, process: Atom | None, thread: Value) -> bool:
    """Return whether `item` is stored under a process, which may be the plain value `thread`."""
    return any(key is not None and key in item.path for key in (process, thread))


def _is_entry_received(
    sent: _SentItem, item: locations.StateItem, reader: Atom | None, step: Step, fact: StepFacts
) -> bool:
    """Return whether reading a map entry is a receipt."""
    written = {(x.field, x.path) for x in fact.entry_changes[0] if x.value is not None}
    is_emptied = item in fact.entry_changes[1] and (item.field, item.path) not in written
    if is_emptied and not (fact.writes_several_fields or is_named_receipt(step.action)):
        return False  # It may be dropping the message.
    if sent.source not in item.path:  # a mailbox of the reader
        is_first = sent.is_new and not isinstance(item.value, Record)
        return _is_key(item, reader, fact.thread) and (is_emptied or is_first)
    return is_emptied or item.is_counted or item.is_merged


def _is_element_received(
    sent: _SentItem,
    item: locations.StateItem,
    reader: Atom | None,
    fact: StepFacts,
    processes: Collection[Value],
) -> bool:
    """Return whether reading an element that stays in its collection is a receipt."""
    if item.value in processes:  # Only a list of recipients, as in `sent_to[source]`.
        return item.value == reader and sent.source in item.path
    if item.is_merged or _is_key(item, reader, fact.thread):
        return True
    if _is_key(item, sent.source, sent.thread) or any(key in processes for key in item.path):
        return item.is_counted and sent.source in item.path  # The state of another process.
    return not isinstance(item.value, int)  # A set of numbers is more likely data than a network.
