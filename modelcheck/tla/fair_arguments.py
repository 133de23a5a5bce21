"""Finite ranges for the parameters of fair actions, found by a search of the reachable states.

TLC expands `Fairness` over constant, finite sets.  So a plain `int` in such a parameter ranges over
the integers that the search meets there, and the action asserts that it takes no others.

The search gives up beyond 20,000 steps or a depth of 200.  The parameter then needs a finite type.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.module import Module
from modelcheck.ir.monotonic import sorts_in
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import ListType
from modelcheck.ir.values import BagValue, MapValue, Record, Value
from modelcheck.passes.temporal_analysis import reads_state
from modelcheck.semantics.interpreter.transition_system import reachable_steps
from modelcheck.semantics.trace import State
from modelcheck.tla.syntax import Term
from modelcheck.tla.value_encoding import ValueEncoding

_MAX_STEPS: Final = 20_000
_MAX_DEPTH: Final = 200
"""Ends the search of a collection that grows for ever, which takes quadratic memory."""


def fair_ranges(module: Module, values: ValueEncoding) -> dict[tuple[str, str], Term]:
    """Return a finite set for each action and parameter that needs one; none for a large spec."""
    parameters = {
        (action.name, parameter.name): parameter
        for action in module.actions
        for parameter in action.function.parameters
        if action.fair is not None and _needs_range(parameter)
    }
    seen = {key: set[int]() for key in parameters}
    depths: dict[State | None, int] = {None: 0}
    for count, (old, step) in enumerate(reachable_steps(module) if parameters else ()):
        if count == _MAX_STEPS or depths.setdefault(step.state, depths[old] + 1) > _MAX_DEPTH:
            return {}
        for name, value in step.arguments:
            seen.get((step.action or "", name), set()).update(_integers(value))
    return {
        key: replace(values, integers=frozenset(seen[key])).type_set(parameter.type, parameter.span)
        for key, parameter in parameters.items()
    }


def _needs_range(parameter: Parameter) -> bool:
    type_, domain = parameter.type, parameter.domain
    if domain is None or is_bounded(type_) or sorts_in(type_) or not reads_state(domain):
        return False
    return not any(isinstance(x, ListType) and x.max_length is None for x in nested_types(type_))


def _integers(value: Value) -> Iterator[int]:
    match value:
        case int() if not isinstance(value, bool):
            yield value
        case Record(values=parts) | MapValue(items=parts) | BagValue(counts=parts):
            yield from _integers(parts)
        case tuple() | frozenset():
            for part in value:
                yield from _integers(part)
        case _:
            pass
