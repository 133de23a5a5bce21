"""Say what to do about a declared bound that a step exceeds."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.semantics.state_measures import (
    DEFAULT_MAX_COUNT,
    Classes,
    ConstraintSuggestion,
    Part,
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
            is_default = measure.path[-1:] == (Part.COUNT,) and limit == DEFAULT_MAX_COUNT
            if (
                not history
                or measure not in history[-1]
                or history[0].get(measure, allowed) > allowed
            ):
                text = f"If that value is intended, {verb.lower()} the bound or remove it."
                return BoundAdvice(_count_advice(amount) if is_default else text)
            text = f"{verb} the bound, or cut the search off with `@constraint(within=True)`:"
            if is_default:
                text = f"{_count_advice(amount)} Or cut the search off with a constraint:"
            return BoundAdvice(text, suggest_constraint(module, {measure: allowed}, classes))
    return None


def _count_advice(count: int) -> str:
    return (
        f"A `Counter[T]` counts up to {DEFAULT_MAX_COUNT}. For more, declare it as "
        f"`Annotated[Counter[T], Interval(ge=0, le={10 ** (len(str(count)) + 1)})]`, with "
        "`from typing import Annotated` and `from annotated_types import Interval`."
    )
