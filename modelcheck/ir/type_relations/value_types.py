"""Infer the most precise type of a constant value."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import (
    BOOL,
    NEVER,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    literal_type,
)
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value


def type_of_value(value: Value, declared: Type) -> Type:
    """Return the narrowest type of `value`; `declared` supplies what the value leaves open."""
    match value:
        case bool():
            return BOOL
        case int():
            return IntType(value, value)
        case str():
            return literal_type([value])
        case tuple() if isinstance(declared, ListType):
            element_type: Type = NEVER
            for item in value:
                element_type = interval_join(element_type, type_of_value(item, declared.element))
            return ListType(element_type, len(value))
        case frozenset() if isinstance(declared, SetType):
            element_type = NEVER
            for member in value:
                element_type = interval_join(element_type, type_of_value(member, declared.element))
            return SetType(element_type, frozen=declared.frozen)
        case MapValue(items=items) if isinstance(declared, MapType):
            key_type: Type = NEVER
            value_type: Type = NEVER
            for item_key, item_value in items:
                key_type = interval_join(key_type, type_of_value(item_key, declared.key))
                value_type = interval_join(value_type, type_of_value(item_value, declared.value))
            return MapType(key_type, value_type, frozen=declared.frozen)
        case Record(values=values) if isinstance(declared, RecordType):
            pairs = zip(declared.fields, values, strict=True)
            narrowed = tuple((each, type_of_value(v, t)) for (each, t), v in pairs)
            return replace(declared, fields=narrowed)
        case Atom() | BagValue() | None | tuple() | frozenset() | MapValue() | Record():
            return declared
