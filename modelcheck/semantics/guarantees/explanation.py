"""Explain a violated guarantee by the events of its counterexample."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.semantics.guarantees import broadcast, calls, consensus

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.events import GuaranteeViolation
    from modelcheck.semantics.trace import Binding, Trace

_WITNESSES: Final = {
    "BroadcastHistory": broadcast.WITNESSES,
    "ConsensusHistory": consensus.WITNESSES,
    "CallHistory": calls.WITNESSES,
}


def explain_guarantee(
    module: Module, name: str, binding: Binding, trace: Trace
) -> GuaranteeViolation | None:
    """Return why the claim `name` is violated; `None` if it is no guarantee, or no event shows it.

    Requires: `trace` violates the claim for `binding`.
    """
    path, _, guarantee = name.rpartition(".")
    history = next((each for each in module.histories if name in dict(each.promises)), None)
    witnesses = None if history is None else _WITNESSES.get(history.kind, {}).get(guarantee)
    if witnesses is None or trace.steps[0].events is None:
        return None
    if len(binding) != len(module.evaluated_claims()[name].parameters):  # an edited report
        return None
    events = [each for step in trace.steps for each in step.events or () if each.history == path]
    return next(witnesses(events, *(value for _, value in binding)), None)
