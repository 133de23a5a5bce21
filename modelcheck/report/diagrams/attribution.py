"""The one analysis of who takes each step, for the text, HTML, Mermaid and the explorer."""

from __future__ import annotations

from itertools import count
from typing import TYPE_CHECKING

from modelcheck.ir.values import Atom
from modelcheck.report.diagrams.actors import ActorInference
from modelcheck.report.diagrams.changes import trace_changes
from modelcheck.report.diagrams.envelopes import RECIPIENT
from modelcheck.report.diagrams.lanes import NO_SORT
from modelcheck.report.diagrams.node_names import NodeNames
from modelcheck.report.diagrams.transfers import trace_transfers
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.report.diagrams.step_facts import StepAnalyser
    from modelcheck.semantics.trace import Trace


class Attribution:
    """The participant that takes each step of a trace; `actors` has `None` for a step without one.

    The other attributes are the stages of the analysis, in order.
    """

    def __init__(
        self, analyser: StepAnalyser, trace: Trace, given: Sequence[Atom | None] | None = None
    ) -> None:
        """Analyse a trace, whose actors a log may have `given`."""
        module, threads = analyser.module, analyser.threads
        self.module, self.trace, self.threads = module, trace, threads
        self.facts = analyser.analyse(trace)
        self.changes = trace_changes(module, trace)
        self.transfers = trace_transfers(module, trace, self.changes, self.facts)
        self.inference = ActorInference(
            module, trace, threads, self.facts, self.changes, self.transfers, given
        )
        self.names = NodeNames(module, trace, threads, self.inference)
        inferred = (
            self.names.of_step(step, ends.actor, is_receiver=ends.actor == ends.receiver)
            for step, ends in zip(self.inference.evidence, self.inference.ends, strict=True)
        )
        self.actors = tuple(map(self._with_task, count(), inferred))

    def _with_task(self, number: int, inferred: Atom | None) -> Atom | None:
        name = self._task_name(number)
        if name is None:
            return inferred
        return Atom(NO_SORT, escape_controls(name), 0) if name else None

    def _task_name(self, number: int) -> str | None:
        """Return the actor of a step's turns; `None` without an event loop, or with `by=`.

        With an event loop, neither an argument nor the changed object tells who takes a step.
        """
        step = self.trace.steps[number]
        if step.activity is None or step.action is None:
            return None
        action = self.module.action(step.action)
        return None if action.actor or action.by else step.activity.actor

    def actor_parameter(self, number: int) -> str | None:
        """Return the parameter of a step whose argument is its actor, and so need not be shown."""
        step, ends = self.inference.evidence[number], self.inference.ends[number]
        if step.step.action is None or ends.actor is None or self._task_name(number) is not None:
            return None
        action = self.module.action(step.step.action)
        thread = self.threads.parameter(action)
        named = action.by if thread is None else thread.name
        for position, (name, value) in enumerate(step.step.arguments):
            is_first_name = position == 0 and not isinstance(value, int)  # 1 may be an amount.
            if value == ends.actor and (
                name == named or is_first_name or RECIPIENT.fullmatch(name)
            ):
                return name
        return None
