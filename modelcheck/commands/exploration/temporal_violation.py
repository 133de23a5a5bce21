"""What makes a trace a counterexample of a claim that has no value in a single state.

The page keeps it beside the trace, as text, and the server checks it again on each use.
"""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from modelcheck.commands.replay import LoadedTrace, replay_trace
from modelcheck.explicit.explanation.explainer import is_counterexample
from modelcheck.explicit.traces.replay import RejectedStep
from modelcheck.ir.claims import ClaimKind
from modelcheck.report.json_values import DecodeError, decode, encode
from modelcheck.semantics.results.verdict import LassoLoop, Violated

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.commands.exploration.position import Position
    from modelcheck.semantics.trace import Binding


@dataclass(frozen=True, slots=True)
class TemporalViolation:
    """A violated temporal claim or fair refinement; in a lasso, the steps after `loop` repeat."""

    name: str
    kind: ClaimKind
    binding: Binding
    loop: int | None

    @property
    def text(self) -> str:
        """The form that `parse_violation` reads."""
        binding = {name: encode(value) for name, value in self.binding}
        return json.dumps([self.name, binding, self.loop], separators=(",", ":"))


def parse_violation(position: Position, text: str) -> TemporalViolation | None:
    """Return the violation that `text` describes, if the trace to `position` shows it."""
    try:
        parts = json.loads(text)
    except (ValueError, RecursionError):
        return None
    match parts:
        case [str(name), dict(binding), int() | None as loop]:
            return confirm_violation(position, name, binding, loop)
        case _:
            return None


def confirm_violation(
    position: Position, name: str, encoded_binding: Mapping[str, object], loop: int | None
) -> TemporalViolation | None:
    """Return the violation of the claim `name`, if the trace to `position` shows it."""
    spec, module = position.shared.spec, position.shared.module
    kinds = {each.name: ClaimKind.TEMPORAL for each in module.temporal}
    if loop is not None:
        kinds |= {each.name: ClaimKind.REFINEMENT for each in module.refinements}
    if name not in kinds or not 0 <= (loop or 0) <= position.depth or position.has_failed:
        return None
    parameters = module.evaluated_claims()[name].parameters
    try:
        binding = tuple((e.name, decode(encoded_binding[e.name], e.type)) for e in parameters)
    except (KeyError, DecodeError):
        return None
    replayed = replay_trace(LoadedTrace(spec, name, position.trace, binding, None, loop=loop))
    if isinstance(replayed, RejectedStep):  # The loop does not close.
        return None
    violated = Violated(replayed.trace, binding)
    if loop is not None:
        violated = replace(violated, loop=LassoLoop(loop))
    if not is_counterexample(spec.program, name, violated):
        return None
    return TemporalViolation(name, kinds[name], binding, loop)
