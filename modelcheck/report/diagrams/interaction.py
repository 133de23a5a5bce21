"""The contents of a sequence diagram: its participants, and the messages between them."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

from modelcheck.ir.values import Record, Value
from modelcheck.report.diagrams import lanes
from modelcheck.report.diagrams.messages import Message, infer_arrows, number_messages

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.diagrams.attribution import Attribution
    from modelcheck.report.diagrams.changes import Element
    from modelcheck.report.diagrams.locations import Location


class Interaction:
    """`participants` are the nodes that have a lane; steps without an actor are in one more.

    `messages` are between those lanes, ordered by sending step.  By step, `ending` has those that
    it receives or discards, and `sending` those that it sends to a node.  A message that stays in a
    shared set after it is read was sent to no one in particular.  `in_flight` counts the messages
    that are still on their way at the end.
    """

    def __init__(self, attribution: Attribution, named: Sequence[Value] = ()) -> None:
        """Infer the messages of a trace.  The processes in `named` have a lane even if idle."""
        self._attribution, trace = attribution, attribution.trace
        # An end without a participant is drawn only in the lane of its step.
        arrows = [
            arrow
            for arrow in infer_arrows(attribution)
            if (arrow.source or attribution.actors[arrow.sent] is None)
            and (arrow.target or arrow.taken is None or attribution.actors[arrow.taken] is None)
        ]
        ends = (end for arrow in arrows for end in (arrow.source, arrow.target))
        self.participants = lanes.trace_participants(
            attribution.module,
            trace,
            attribution.threads,
            [*attribution.names.plain_nodes()],
            [*attribution.actors, *ends],
            named,
        )
        self.messages = number_messages(arrows, self.participants, len(trace.steps))
        self._channels = attribution.inference.channels & {arrow.collection for arrow in arrows}
        self.ending: defaultdict[int | None, list[Message]] = defaultdict(list)
        self.sending: defaultdict[int, list[Message]] = defaultdict(list)
        removed = [{element.value for element in step.removed} for step in attribution.changes]
        for message in self.messages:
            self.ending[message.taken].append(message)
            is_consumed = message.taken is None or message.value in removed[message.taken]
            if message.is_mail and is_consumed:
                self.sending[message.sent].append(message)
        networks = {arrow.collection for arrow in arrows if arrow.taken is None}
        self.in_flight = sum(
            transfer.ended is None and transfer.element.place.collection in networks
            for transfer in attribution.transfers
        )

    def lane(self, number: int) -> int:
        """Return the lane of a step other than the initial one."""
        actor = self._attribution.actors[number]
        return len(self.participants) if actor is None else self.participants.index(actor)

    def lane_name(self, lane: int) -> str:
        """Return the heading of a lane."""
        return self.participants[lane].name if lane < len(self.participants) else lanes.OTHERS

    def argument_texts(self, number: int) -> list[str]:
        """Return a step's arguments, without its actor and the addresses that an arrow shows."""
        attribution = self._attribution
        step, omitted = attribution.trace.steps[number], attribution.actor_parameter(number)
        action = attribution.module.action(step.action or "")
        actor = dict(step.arguments).get(omitted or "")
        received: dict[Value, str] = {
            message.value: message.what
            for message in self.ending[number]
            if isinstance(message.value, Record) and not message.is_lost
        }
        return [
            received.get(value) or action.argument_text(name, value, actor)
            for name, value in step.arguments
            if name != omitted or action.is_by_recipient
        ]

    def mail_at(self, number: int, place: str) -> set[Value]:
        """Return the messages that are all of a step's change to `place`; else the empty set."""
        changes = self._attribution.changes[number]

        def is_within(location: Location) -> bool:
            return f"{location.name}.".startswith((f"{place}[", f"{place}."))

        added = [element for element in changes.added if is_within(element.place)]
        removed = [element for element in changes.removed if is_within(element.place)]
        taken = [message for message in self.ending[number] if message.is_mail]
        is_mail = (
            not any(map(is_within, changes.written))
            and all(element.place.collection in self._channels for element in (*added, *removed))
            and self._unaccounted(changes.added, self.sending[number]).isdisjoint(_values(added))
            and self._unaccounted(changes.removed, taken).isdisjoint(_values(removed))
        )
        return {*_values([*added, *removed])} if is_mail else set()

    def _unaccounted(self, elements: Sequence[Element], messages: Sequence[Message]) -> set[Value]:
        """Return the values of which the channels gain or lose more copies than have a message."""
        copies = [element for element in elements if element.place.collection in self._channels]
        return {*(_values(copies) - _values(messages))}


def _values(items: Sequence[Element | Message]) -> Counter[Value]:
    return Counter(item.value for item in items)
