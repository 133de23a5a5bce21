"""The one analysis of who does what in a trace, for the text, HTML, Mermaid and the explorer."""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING

from modelcheck.ir.values import Atom, Record, Value
from modelcheck.report.processes import lanes
from modelcheck.report.processes.actors import ActorInference
from modelcheck.report.processes.changes import trace_changes
from modelcheck.report.processes.envelopes import RECIPIENT
from modelcheck.report.processes.messages import Arrow, Message, infer_arrows, number_messages
from modelcheck.report.processes.node_names import NodeNames
from modelcheck.report.processes.transfers import trace_transfers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.processes.step_facts import StepAnalyser
    from modelcheck.semantics.trace import Trace


class Interaction:
    """The participants of a trace, the one that takes each step, and the messages between them.

    `actors` has `None` for a step without one.  Messages are inferred on first use.
    """

    def __init__(
        self,
        analyser: StepAnalyser,
        trace: Trace,
        given: Sequence[Atom | None] | None = None,
        named: Sequence[Value] = (),
    ) -> None:
        """Analyse a trace whose actors a log may have `given`.  Those in `named` always get a lane."""
        module, threads = analyser.module, analyser.threads
        self.module, self.trace, self._threads, self._named = module, trace, threads, named
        self.facts = analyser.analyse(trace)
        self.changes = trace_changes(module, trace)
        self.transfers = trace_transfers(module, trace, self.changes, self.facts)
        self.inference = ActorInference(
            module, trace, threads, self.facts, self.changes, self.transfers, given
        )
        self.names = NodeNames(module, trace, threads, self.inference)
        self.actors = tuple(
            self.names.of_step(step, ends.actor, is_receiver=ends.actor == ends.receiver)
            for step, ends in zip(self.inference.evidence, self.inference.ends, strict=True)
        )

    def actor_parameter(self, number: int) -> str | None:
        """Return the parameter of a step whose argument is its actor, and so need not be shown."""
        step, ends = self.inference.evidence[number], self.inference.ends[number]
        if step.step.action is None or ends.actor is None:
            return None
        action = self.module.action(step.step.action)
        thread = self._threads.parameter(action)
        named = action.by if thread is None else thread.name
        for position, (name, value) in enumerate(step.step.arguments):
            is_first_name = position == 0 and not isinstance(value, int)  # 1 may be an amount.
            if value == ends.actor and (
                name == named or is_first_name or RECIPIENT.fullmatch(name)
            ):
                return name
        return None

    def arguments_text(self, number: int) -> str:
        """Return a step's arguments, without its actor and the addresses that an arrow shows."""
        step, omitted = self.trace.steps[number], self.actor_parameter(number)
        action = self.module.action(step.action or "")
        shown = self._received.get(number, {})
        return ", ".join(
            shown.get(value) or action.argument_text(name, value)
            for name, value in step.arguments
            if name != omitted or action.is_by_recipient
        )

    @cached_property
    def _received(self) -> dict[int | None, dict[Value, str]]:
        """The text of each record that a step receives, by step."""
        received: dict[int | None, dict[Value, str]] = {}
        for message in self.messages:
            if isinstance(message.value, Record) and not message.is_lost:
                received.setdefault(message.taken, {})[message.value] = message.what
        return received

    @cached_property
    def _arrows(self) -> list[Arrow]:
        return infer_arrows(self)

    @cached_property
    def participants(self) -> tuple[Atom, ...]:
        """The nodes that have a lane.  Steps without an actor are in one more."""
        ends = (end for arrow in self._arrows for end in (arrow.source, arrow.target))
        nodes = [*self.names.plain_nodes()]
        others = [*self.actors, *ends]
        return lanes.trace_participants(
            self.module, self.trace, self._threads, nodes, others, self._named
        )

    @cached_property
    def messages(self) -> tuple[Message, ...]:
        """The messages between the lanes, ordered by sending step."""
        return number_messages(self._arrows, self.participants, len(self.trace.steps))
