"""Select the trace to write in formats that hold only one."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.module import Module, Typed
from modelcheck.report.phrases import claim_description, docstring_summary, violation_title
from modelcheck.semantics.trace import Binding, Step, Trace, format_binding
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.results.outcome import Outcome


@frozen(slots=True)
class SelectedTrace:
    """A trace of `module`, and the claim that it violates or the cover that it reaches.

    The steps after number `loop` repeat forever; if that is the last step, the trace stutters.
    """

    spec: str
    module: Typed
    trace: Trace
    name: str
    sentence: str
    binding: Binding
    is_violation: bool
    loop: int | None = None
    is_witness: bool = True
    """Whether it violates or reaches anything; if not, `name` only labels the trace."""

    @property
    def status(self) -> str:
        """The verdict word for the claim or cover."""
        if not self.is_witness:
            return "inconclusive"
        return "violated" if self.is_violation else "reached"

    @property
    def title(self) -> str:
        """A one-line title: `specs/isis.py::WithoutTieBreak: total_order is violated`."""
        binding = f" for {format_binding(self.binding)}" if self.binding else ""
        return escape_controls(f"{self.spec}: {self.name} is {self.status}{binding}")


def select_trace(outcome: Outcome) -> SelectedTrace | None:
    """Return the first counterexample, else the trace to a reached cover, else the first walk."""
    result = outcome.result
    for claim, verdict in result.violations:
        explanation = verdict.explanation
        sentence = claim_description(outcome, claim) if explanation is None else explanation.text
        return SelectedTrace(
            spec=outcome.spec,
            module=outcome.module_for_claim(claim.name),
            trace=verdict.trace,
            name=violation_title(claim),
            sentence=escape_controls(sentence),
            binding=verdict.binding,
            is_violation=True,
            loop=verdict.loop_start,
        )
    for cover in result.covers:
        if cover.witness is not None:
            return SelectedTrace(
                spec=outcome.spec,
                module=outcome.module,
                trace=cover.witness,
                name=cover.name,
                sentence=escape_controls(
                    docstring_summary(outcome.module.evaluated_claims()[cover.name]) or cover.name
                ),
                binding=cover.binding,
                is_violation=False,
            )
    return next(select_walks(outcome), None)


def select_walks(outcome: Outcome) -> Iterator[SelectedTrace]:
    """Yield the traces that a simulation or a replay has kept for no claim or cover."""
    for number, walk in enumerate(outcome.result.walks, start=1):
        sentence = f"trace {number} of a {outcome.result.method.value}"
        yield SelectedTrace(
            outcome.spec,
            outcome.module,
            walk,
            f"trace {number}",
            sentence,
            (),
            is_violation=False,
            is_witness=False,
        )


def step_text(module: Module, number: int, step: Step) -> str:
    """Format a step as `3. deliver(Receiver1, Message2)` or `3. handler at poll`."""
    if instance := module.acting_instance(step.action, step.arguments):
        return f"{number}. {instance}"
    arguments = (module.action(step.action or "").argument_text(*x) for x in step.arguments)
    return f"{number}. {step.action}({', '.join(arguments)})"
