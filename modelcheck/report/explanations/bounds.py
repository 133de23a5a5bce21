"""Say what to do about a declared bound that a step exceeds."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.semantics.state_measures import (
    Classes,
    ConstraintSuggestion,
    Quantity,
    declared_limit,
    measure_value,
    suggest_constraint,
)

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True, slots=True)
class BoundAdvice:
    """A sentence, and the constraint that it introduces, if one can help."""

    text: str
    constraint: ConstraintSuggestion | None = None


def exceeded_bound_advice(module: Module, trace: Trace) -> BoundAdvice | None:
    """Return advice if the last step of `trace` exceeds the bound of an integer or a list.

    Bounds are checked before constraints, so the constraint stops one such step short of the bound.
    """
    if not trace.exceeds_bound:
        return None
    classes: Classes = {}
    states = [step.state or () for step in trace.steps]
    for index, (field, value) in enumerate(zip(module.fields, states[-1], strict=False)):
        for measure, amount in measure_value(field.name, value, classes).items():
            limit = declared_limit(field.type, measure)
            if limit is None or amount <= limit:
                continue
            verb = "Lower" if measure.quantity is Quantity.MINIMUM else "Raise"
            history = [measure_value(field.name, each[index], classes) for each in states[:-1]]
            stride = amount - history[-1].get(measure, limit) if history else 0
            allowed = limit - stride
            if (
                not history
                or measure not in history[-1]
                or history[0].get(measure, allowed) > allowed
            ):
                return BoundAdvice(
                    f"If that value is intended, {verb.lower()} the bound or remove it."
                )
            text = f"{verb} the bound, or cut the search off with `@constraint(within=True)`:"
            return BoundAdvice(text, suggest_constraint(module, {measure: allowed}, classes))
    return None
