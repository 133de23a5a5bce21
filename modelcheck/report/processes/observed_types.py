"""Infer field types from the values in a trace, to lay out a spec that has no IR."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.ir.module import Typed
from modelcheck.ir.opaque import OPAQUE
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type
from modelcheck.ir.values import Atom, BagValue, MapValue, Value

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.semantics.trace import Trace


def with_observed_types(module: Typed, trace: Trace) -> Typed:
    """Return `module` with the shape that each field has in `trace`; a compiled one is kept."""
    if module.has_bodies:
        return module
    states = [each.state for each in trace.steps if each.state is not None]
    named = {each.type.name: each.type for each in module.named}
    fields = tuple(
        replace(field, type=_common_type([each[index] for each in states], named))
        for index, field in enumerate(module.fields)
    )
    return Typed(replace(module, fields=fields))


def _common_type(values: Sequence[Value], named: Mapping[str, Type]) -> Type:
    if len({type(each) for each in values}) != 1:
        return OPAQUE
    match values[0]:
        case Atom(name) if all(isinstance(x, Atom) and x.type_name == name for x in values):
            return named.get(name, OPAQUE)
        case MapValue():
            items = [item for each in values if isinstance(each, MapValue) for item in each.items]
            keys, entries = [key for key, _ in items], [entry for _, entry in items]
            return MapType(_common_type(keys, named), _common_type(entries, named))
        case frozenset():
            members = [x for each in values if isinstance(each, frozenset) for x in each]
            return SetType(_common_type(members, named))
        case tuple():
            return ListType(OPAQUE)
        case BagValue():
            return BagType(OPAQUE)
        case _:
            return OPAQUE
