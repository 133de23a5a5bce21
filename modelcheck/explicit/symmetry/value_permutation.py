"""Apply a permutation of sort elements to values and states, in Python."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TypeAlias, assert_never

from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value
from modelcheck.semantics.trace import State

Permutation: TypeAlias = Mapping[str, tuple[int, ...]]
"""The new index of each element, by sort name and old index. Other sorts are fixed."""


def permute_value(value: Value, renaming: Permutation) -> Value:
    """Return the value with each sort element replaced by its image."""
    match value:
        case None | bool() | int() | str():
            return value
        case Atom(type_name=name, index=index):
            if name not in renaming:
                return value
            after = renaming[name][index]
            return Atom(name, f"{name}{after + 1}", after)
        case Record(type_name=name, names=names, values=values):
            return Record(name, names, tuple(permute_value(each, renaming) for each in values))
        case frozenset():
            return frozenset(permute_value(each, renaming) for each in value)
        case tuple():
            return tuple(permute_value(each, renaming) for each in value)
        case MapValue(items=items):
            return MapValue(
                (permute_value(key, renaming), permute_value(item, renaming)) for key, item in items
            )
        case BagValue(counts=counts):
            return BagValue((permute_value(element, renaming), count) for element, count in counts)
        case _:
            assert_never(value)


def permute_state(state: State, renaming: Permutation) -> State:
    """Return the state with each sort element replaced by its image."""
    return tuple(permute_value(value, renaming) for value in state)
