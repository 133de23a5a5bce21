"""Choose and label the arrows of a sequence diagram.

No arrow is better than a false one.  So a message has an arrow only if its sender is known, and it
ends at the step that takes it only if that step is of its recipient.

A message is a value that one node adds to the state, and another receives in one of these ways:

    self.network.remove(m)                               `m`
    require(m in self.sent)                              `m`
    {m for m in self.sent if m.number == n}              each selected `m`
    sum(1 for p in Process if self.echoed.get(p) == v)   each counted `self.echoed[p]`
    self.nodes[me].inbox.pop(0)                          the element
    m = self.slot[me]; del self.slot[me]                 `m`
    self.seen[me] |= self.seen[other]                    each element of `self.seen[other]`
    gossip(src, dst) changes the entry of `dst`          the call

There is no arrow for:

- what may be shared data, such as another node's state, a number in a shared set, a pool, a lease
  or a wait queue;
- a key of a `dict[Record, int]`, unless the counts are small and the keys have addresses;
- a step like `deliver(m, lost)` that has a Boolean argument or choice, and only removes the
  message;
- a dead message that a step discards beside the one it takes, or an inbox that is cleared unread;
- an action that only removes messages, unless its name has a word such as `receive`, `deliver` or
  `handle`;
- a message that is sent by a step that changes several nodes;
- a step that empties the inboxes of several nodes.

A spec that is not compiled has arrows only for messages that a step removes or has as an argument.
A message is *lost* if a step with `fault=True`, or with a name such as `drop` or `crash`, removes
it.

A message's text leaves out the addresses and the envelope. `Message(PROMISE, src=1, dst=0, term=2)`
becomes `PROMISE(term=2)`, and `Packet(src, dst, body)` shows its body.  Its label is `PROMISE`.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import field
from typing import TYPE_CHECKING

from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, Record, Value, format_value
from modelcheck.report.diagrams import envelopes, lanes, locations
from modelcheck.report.diagrams.changes import Element
from modelcheck.report.diagrams.envelopes import Contents, message_fields
from modelcheck.report.diagrams.read_messages import read_messages
from modelcheck.report.diagrams.transfers import is_named_receipt
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from modelcheck.report.diagrams.attribution import Attribution
    from modelcheck.report.diagrams.transfers import Transfer


@frozen(slots=True)
class Message:
    """A value that one process adds to the state and another later consumes.

    `source` and `target` are lane numbers; `sent` and `taken` are step numbers, and `taken` is
    `None` for a message in flight.  For a lost message it is the step that loses it.  A message
    that is never in the state, as from an external process, is sent and taken in the same step.

    `what` is the message without its addresses, and `label` its kind, for the arrow.  `value`
    is the message as the state has it.  It `is_mail` if it is a record or on a link, and has an
    address or an evident receipt.  Anything else that passes from node to node, such as the entry
    of a wait queue, is described only by the changes to the state.
    """

    what: str
    source: int
    target: int
    sent: int
    taken: int | None
    is_lost: bool = False
    label: str = field(default="", compare=False)
    value: Value = field(default=None, compare=False)
    is_mail: bool = field(default=False, compare=False)


@frozen(slots=True)
class Arrow:
    """A `Message` between participants; `None` is the lane of the steps without an actor.

    `collection` is where the state has the message, if anywhere.
    """

    contents: Contents
    source: Atom | None
    target: Atom | None
    sent: int
    taken: int | None
    is_lost: bool = False
    value: Value = None
    collection: str | None = None
    is_mail: bool = False


def infer_arrows(attribution: Attribution) -> list[Arrow]:
    """Return the arrows of a trace, in no particular order."""
    transferred = [
        (transfer.element, arrow)
        for transfer in attribution.transfers
        if transfer.sent and (arrow := _transfer_arrow(attribution, transfer))
    ]
    links = {x.name for x in attribution.module.fields if locations.is_channel_type(x.type)}
    # A node that takes back its own element has not sent it, unless others use that field too.
    channels = links | {
        element.place.collection
        for element, arrow in transferred
        if arrow.taken and (arrow.source != arrow.target or _has_recipient(element))
    }
    channels -= _shared_collections(attribution)
    emptied = {x.place.collection for changes in attribution.changes for x in changes.removed}
    read = [*_read_arrows(attribution, emptied)]
    seen = {(arrow.value, arrow.sent, arrow.target) for arrow in read}
    # Where elements stay forever, nothing shows that one is still on its way.
    consumed = emptied | links
    arrows = [
        arrow
        for element, arrow in transferred
        if element.place.collection in channels
        if arrow.taken
        or (
            element.place.collection in consumed
            and (arrow.value, arrow.sent, arrow.target) not in seen
        )
    ]
    return [*arrows, *read, *_direct_arrows(attribution)]


def _has_recipient(element: Element) -> bool:
    return envelopes.named_recipient(message_fields(element.value)) is not None


def _shared_collections(attribution: Attribution) -> set[str]:
    """Return the common fields whose plain values are a pool of resources, or nodes that wait."""
    inference = attribution.inference
    actors = {ends.actor for ends in inference.ends}
    plain: set[str] = set()
    pools: set[str] = set()
    queues: set[str] = set()
    for transfer in attribution.transfers:
        place, value = transfer.element.place, transfer.element.value
        if place.keys or message_fields(value) or not transfer.is_taken:
            continue
        plain.add(place.collection)
        sender = inference.ends[transfer.sent].sender
        taker = inference.ends[transfer.ended or 0].receiver
        is_member = value in (actors - {taker} if isinstance(value, Atom) else {sender})
        if not transfer.sent:
            pools.add(place.collection)
        elif not is_member or taker in inference.names:
            queues.add(place.collection)
    return pools | (plain - queues)


def _transfer_arrow(attribution: Attribution, transfer: Transfer) -> Arrow | None:
    inference, names, element = attribution.inference, attribution.names, transfer.element
    sending = inference.ends[transfer.sent]
    if sending.sender is None and sending.actor is not None:
        return None  # The step has changed several nodes.
    source = names.of_step(
        inference.evidence[transfer.sent],
        sending.sender,
        is_receiver=sending.sender == sending.receiver,
    )
    number, recipient = transfer.ended, inference.recipient(element, sending.sender)
    if number is None or transfer.is_lost:
        target = names.of_recipient(element, recipient)
        if target is None:
            return None
    else:
        receiver = inference.ends[number].receiver
        target = names.of_step(inference.evidence[number], receiver, is_receiver=True)
        if recipient not in {None, receiver}:
            return None
    if None in (source, target) and not message_fields(element.value):
        return None  # A plain value is as likely to be shared data.
    taker = attribution.trace.steps[number or 0]
    is_argument = element.value in dict(taker.arguments).values()
    is_delivered = recipient is not None or is_argument or is_named_receipt(taker.action)
    is_bare_value = not message_fields(element.value) and len(element.place.keys) <= 1
    return Arrow(
        _contents(attribution, element),
        source,
        target,
        transfer.sent,
        number,
        transfer.is_lost,
        element.value,
        element.place.collection,
        is_mail=is_delivered and not is_bare_value,
    )


def _read_arrows(attribution: Attribution, consumed: set[str]) -> Iterator[Arrow]:
    """Yield the arrows of the messages that are read, in fields other than `consumed`."""
    if not attribution.module.has_bodies:
        return
    actors, ends = attribution.actors, attribution.inference.ends
    for item, sent, taken in read_messages(attribution.trace, attribution.facts, actors):
        element = Element(locations.Location(item.field, item.path), item.value)
        recipient = envelopes.named_recipient(message_fields(item.value))
        recipient = attribution.inference.aliases.get(recipient, recipient)
        _, emptied = attribution.facts[taken].entry_changes
        is_plain_slot = item in emptied and not isinstance(item.value, Record)
        is_followed = item.field in consumed and not is_plain_slot
        if not is_followed and recipient in {None, ends[taken].receiver}:
            contents = _contents(attribution, element)
            yield Arrow(
                contents,
                actors[sent],
                actors[taken],
                sent,
                taken,
                value=item.value,
                collection=element.place.collection,
            )


def _direct_arrows(attribution: Attribution) -> Iterator[Arrow]:
    """Yield the messages that are never in the state: see `hears` and `ActorInference.exchange`."""
    module, inference = attribution.module, attribution.inference
    for number, step in enumerate(inference.evidence):
        if step.step.action is None:
            continue
        arguments, target = step.step.arguments, attribution.actors[number]
        if (source := lanes.external_sender(module, step.step)) is not None:
            by = module.action(step.step.action).by
            text = ", ".join(format_value(value) for name, value in arguments if name != by)
            yield Arrow(Contents("", (), text or step.step.action), source, target, number, number)
        elif (pair := inference.exchange(step)) is not None:
            source, target = (attribution.names.of_step(step, node) for node in pair)
            yield Arrow(Contents("", (), step.step.action), source, target, number, number)


def _contents(attribution: Attribution, element: Element) -> Contents:
    """Return what an arrow says: a message without the addresses that its ends show."""
    value, place, inference = element.value, element.place, attribution.inference
    fields = message_fields(value)
    if not fields:
        text = format_value(value)
        is_on_link = len(place.keys) > 1 and isinstance(value, Atom)
        if is_on_link:
            return Contents(text, (), text)
        return Contents(place.collection, (), f"{place.collection}: {text}")
    recipient = envelopes.named_recipient(fields)
    addresses = {
        name
        for name, part in fields.items()
        if (envelopes.is_recipient_name(name) and part == recipient)
        or (envelopes.SENDER.fullmatch(name) and (place.collection, name) in inference.sender_slots)
    }
    for slots in (inference.sender_slots, inference.recipient_slots):
        learned = [
            name
            for name, part in fields.items()
            if (place.collection, name) in slots and (name.isdecimal() or not isinstance(part, int))
        ]
        if len(fields) > 1 and addresses.isdisjoint(learned):
            addresses.add(next(iter(learned), ""))  # A later one may equal it by chance.
    contents = envelopes.message_contents(value, addresses, dict(attribution.module.record_styles))
    if contents.kind:
        types = (named.type for named in attribution.module.named)
        sorts = {type_.name for type_ in types if isinstance(type_, SortType)}
        return envelopes.without_wrapper(contents, sorts)
    return Contents(place.collection, contents.fields, f"{place.collection}: {contents.text}")


def number_messages(
    arrows: Sequence[Arrow], participants: Sequence[Atom], end: int
) -> tuple[Message, ...]:
    """Return the distinct messages of a trace of `end` steps, ordered by sending step."""
    numbers: dict[Atom | None, int] = {each: number for number, each in enumerate(participants)}
    numbers[None] = len(participants)
    messages = {
        Message(
            x.contents.text,
            numbers[x.source],
            numbers[x.target],
            x.sent,
            x.taken,
            x.is_lost,
            x.contents.kind or x.contents.text,
            x.value,
            x.is_mail,
        )
        for x in arrows
    }
    return tuple(
        sorted(messages, key=lambda x: (x.sent, x.taken or end, x.target, x.what, x.source))
    )


def drawn_messages(messages: Sequence[Message]) -> list[Message]:
    """Return the messages that have a line: those received, and the only loss of a step."""
    losses = Counter(message.taken for message in messages if message.is_lost)
    return [
        message
        for message in messages
        if message.taken is not None and (not message.is_lost or losses[message.taken] == 1)
    ]
