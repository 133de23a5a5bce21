"""The contents of a sequence diagram: its participants, and the messages between them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.values import Record, Value
from modelcheck.report.processes import lanes
from modelcheck.report.processes.messages import infer_arrows, number_messages

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.processes.attribution import Attribution


class Interaction:
    """`participants` are the nodes that have a lane; steps without an actor are in one more.

    `messages` are between those lanes, ordered by sending step.  `channels` are the collections
    whose changes their arrows show.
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
        self.channels = attribution.inference.channels & {arrow.collection for arrow in arrows}
        self._received: dict[tuple[int | None, Value], str] = {
            (message.taken, message.value): message.what
            for message in self.messages
            if isinstance(message.value, Record) and not message.is_lost
        }

    def arguments_text(self, number: int) -> str:
        """Return a step's arguments, without its actor and the addresses that an arrow shows."""
        attribution = self._attribution
        step, omitted = attribution.trace.steps[number], attribution.actor_parameter(number)
        action = attribution.module.action(step.action or "")
        return ", ".join(
            self._received.get((number, value)) or action.argument_text(name, value)
            for name, value in step.arguments
            if name != omitted or action.is_by_recipient
        )
