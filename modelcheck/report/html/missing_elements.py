"""Find the element that a violated liveness claim expects and no state contains.

`Message(source, ordinal) in self.log[p]`  "Process1 never has Message(Process1, 2) in `log`"
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.ir.expr import FieldRead, Lookup, Membership
from modelcheck.ir.values import format_value
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.interpreter.expressions import evaluate
from modelcheck.semantics.interpreter.transition_system import claim_env
from modelcheck.semantics.ltl.grounding import ground

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import Violated


@dataclass(frozen=True, slots=True)
class MissingElement:
    """What is said of the field `name`."""

    said: str
    name: str


def find_missing_element(
    module: Module, claim_name: str, violated: Violated
) -> MissingElement | None:
    """Give the first thing that a claim looks for and no state of the run has."""
    states = [each.state for each in violated.trace.steps if each.state is not None]
    conditions = (
        asked
        for claim in module.temporal
        if claim.name == claim_name
        for asked in ground(claim, violated.binding).conditions
    )
    for asked in conditions:
        match asked.condition:
            case Membership(element, FieldRead(name) | Lookup(FieldRead(name)) as held):
                moments = [claim_env(module, asked.names, each, each) for each in states]
                with suppress(EvaluationError):
                    if any(evaluate(asked.condition, each) for each in moments):
                        continue
                    what = format_value(evaluate(element, moments[-1]))
                    if isinstance(held, FieldRead):
                        return MissingElement(f"{what} is never in `{name}`", name)
                    who = format_value(evaluate(held.key, moments[-1]))
                    return MissingElement(f"{who} never has {what} in `{name}`", name)
            case _:
                pass
    return None
