"""IR pass that gives every unbounded integer and list in the state a capacity.

    count: int                    count: 0..255
    log: list[int]                log: list[0..255, at most 5]
    seen: set[int]                seen: set[0..7]

Compiled code bails out if a value does not fit, so any capacities are sound.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from modelcheck.explicit.abi.state_layout import state_layout
from modelcheck.explicit.capacities.extents import Extents, record_place
from modelcheck.explicit.capacities.type_propagation import with_field_types
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.module import Field, Module, Typed
from modelcheck.ir.sparse import has_boxed_part, sparsify
from modelcheck.ir.types import (
    BagType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
)

MAX_MAGNITUDE: Final = (1 << 60) - 1
"""Compiled code stores an integer as its rank in a range of fewer than 2**62 values."""

_SPARE_BITS: Final = (8, 6, 4)
"""The widths to try for small integers; bits that would be padding postpone an overflow."""

_MAX_TIGHT_KEY: Final = 31
"""Keys up to this one get little headroom, because a dense collection has room for every key."""

_MIN_LENGTH: Final = 3
_DOUBLING_LENGTH: Final = 16
"""A list of this length is probably infinite, so its capacity grows faster."""


def needs_capacity(field: Field) -> bool:
    """Return whether the layout of a field depends on the values that it takes."""
    return not is_bounded(field.type) or has_boxed_part(field.type)


def has_fixed_layout(module: Module) -> bool:
    """Return whether the declared types decide the layouts of a spec and of those it refines."""
    modules = (module, *(each.abstract for each in module.refinements))
    return not any(needs_capacity(field) for each in modules for field in each.fields)


def with_capacities(module: Typed, extents: Extents) -> Typed:
    """Return the module to compile: its fields hold `extents`, with headroom.

    Integers beyond `MAX_MAGNITUDE` do not fit.  A module with a fixed layout is returned unchanged.
    """
    if has_fixed_layout(module):
        return module

    def words(min_bits: int) -> int:
        bounded = replace(module, fields=_Bounds(extents, min_bits).fields(module))
        return state_layout(sparsify(bounded, extents.sizes)).words

    fewest = words(0)
    bounds = _Bounds(extents, next((bits for bits in _SPARE_BITS if words(bits) <= fewest), 0))
    generous = _Bounds(extents, max(_SPARE_BITS))  # abstract states are not stored
    refinements = tuple(
        replace(each, abstract=with_field_types(each.abstract, generous.fields(each.abstract)))
        for each in module.refinements
    )
    bounded = with_field_types(replace(module, refinements=refinements), bounds.fields(module))
    return sparsify(bounded, extents.sizes)


@dataclass(frozen=True, slots=True)
class _Bounds:
    """Chooses bounds for `extents`; an integer that is not part of a key gets `min_bits`."""

    extents: Extents
    min_bits: int

    def fields(self, module: Module) -> tuple[Field, ...]:
        keys = {place for each in module.fields for place in _key_records(each.type, is_key=False)}
        return tuple(
            replace(each, type=self._bound(each.type, each.name, keys, is_key=False))
            for each in module.fields
        )

    def _bound(self, type_: Type, place: str, key_records: set[str], *, is_key: bool) -> Type:
        def inner(part: Type, at: str, *, is_key: bool = is_key) -> Type:
            return self._bound(part, at, key_records, is_key=is_key)

        match type_:
            case _ if is_bounded(type_):
                return type_
            case IntType():
                return self._bound_int(type_, place, is_key=is_key)
            case RecordType(name=record, fields=parts):
                is_key = is_key or record in key_records
                bounded = (
                    (name, inner(part, record_place(place, type_, name), is_key=is_key))
                    for name, part in parts
                )
                return replace(type_, fields=tuple(bounded))
            case UnionType(options=options):
                numbered = enumerate(options)
                return UnionType(tuple(inner(each, f"{place}/{n}") for n, each in numbered))
            case ListType(element=element, max_length=length):
                length = self._list_capacity(place) if length is None else length
                return replace(type_, element=inner(element, f"{place}/element"), max_length=length)
            case SetType(element=element) | BagType(element=element):
                return replace(type_, element=inner(element, f"{place}/key", is_key=True))
            case MapType(key=key, value=value):
                key = inner(key, f"{place}/key", is_key=True)
                return replace(type_, key=key, value=inner(value, f"{place}/value"))
            case _:
                return type_

    def _bound_int(self, type_: IntType, place: str, *, is_key: bool) -> IntType:
        """Grow the range outwards from the declared value that is nearest to zero."""
        low, high = type_.low, type_.high
        origin = low if low is not None else min(0, 0 if high is None else high)
        least, greatest = self.extents.ranges.get(place, (origin, origin))
        if low is None:
            below = _with_headroom(origin - least, 0, is_key=is_key) if least < origin else 0
            low = min(origin, max(origin - below, -MAX_MAGNITUDE - 1))
        if high is None:
            above = _with_headroom(max(0, greatest - origin), self.min_bits, is_key=is_key)
            high = max(origin, min(origin + above, MAX_MAGNITUDE))
        return IntType(low, high)

    def _list_capacity(self, place: str) -> int:
        length = self.extents.lengths.get(place, 0)
        spare = length if length >= _DOUBLING_LENGTH else (length + 1) // 2
        return max(_MIN_LENGTH, length + spare)


def _with_headroom(magnitude: int, min_bits: int, *, is_key: bool) -> int:
    """Return a larger magnitude.  Its bits grow geometrically, so widenings are few."""
    if is_key and magnitude < _MAX_TIGHT_KEY:
        return (1 << max(2, (magnitude + 1).bit_length())) - 1
    bits = max(1, magnitude.bit_length())
    return (1 << max(min_bits, bits + max(1, bits // 2))) - 1


def _key_records(type_: Type, *, is_key: bool) -> set[str]:
    """Return the names of the records that are part of a key or a set member."""
    match type_:
        case RecordType(name=name, fields=parts):
            inner = (_key_records(part, is_key=is_key) for _, part in parts)
            return ({name} if is_key else set[str]()).union(*inner)
        case UnionType(options=options):
            return set[str]().union(*(_key_records(each, is_key=is_key) for each in options))
        case ListType(element=element):
            return _key_records(element, is_key=is_key)
        case SetType(element=element) | BagType(element=element):
            return _key_records(element, is_key=True)
        case MapType(key=key, value=value):
            return _key_records(key, is_key=True) | _key_records(value, is_key=is_key)
        case _:
            return set()
