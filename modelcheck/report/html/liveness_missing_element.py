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
from modelcheck.semantics.ltl.grounding import ground_claim

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.results.verdict import Violated


@dataclass(frozen=True, slots=True)
class MissingElement:
    """A sentence about an element that the field `name` never contains."""

    text: str
    name: str


def find_missing_element(
    module: Module, claim_name: str, violated: Violated
) -> MissingElement | None:
    """Describe the first membership test of the claim that is false in every state, if any."""
    states = [each.state for each in violated.trace.steps if each.state is not None]
    conditions = (
        predicate
        for claim in module.temporal
        if claim.name == claim_name
        for predicate in ground_claim(claim, violated.binding).conditions
    )
    for predicate in conditions:
        match predicate.condition:
            case Membership(element, FieldRead(name) | Lookup(FieldRead(name)) as container):
                envs = [claim_env(module, predicate.names, each, each) for each in states]
                with suppress(EvaluationError):
                    if any(evaluate(predicate.condition, each) for each in envs):
                        continue
                    element_text = format_value(evaluate(element, envs[-1]))
                    if isinstance(container, FieldRead):
                        return MissingElement(f"{element_text} is never in `{name}`", name)
                    owner = format_value(evaluate(container.key, envs[-1]))
                    return MissingElement(f"{owner} never has {element_text} in `{name}`", name)
            case _:
                pass
    return None
