"""Infer the most precise type of a constant value."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import BOOL, NEVER, IntType, ListType, MapType, RecordType, SetType, Type
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value


def type_of_value(value: Value, declared: Type) -> Type:
    """Give the narrowest type that has a value; `declared` tells what its empty parts hold."""
    match value:
        case bool():
            return BOOL
        case int():
            return IntType(value, value)
        case tuple() if isinstance(declared, ListType):
            found: Type = NEVER
            for item in value:
                found = interval_join(found, type_of_value(item, declared.element))
            return ListType(found, len(value))
        case frozenset() if isinstance(declared, SetType):
            found = NEVER
            for member in value:
                found = interval_join(found, type_of_value(member, declared.element))
            return SetType(found, frozen=declared.frozen)
        case MapValue(items=items) if isinstance(declared, MapType):
            key: Type = NEVER
            inner: Type = NEVER
            for name, under in items:
                key = interval_join(key, type_of_value(name, declared.key))
                inner = interval_join(inner, type_of_value(under, declared.value))
            return MapType(key, inner, frozen=declared.frozen)
        case Record(values=values) if isinstance(declared, RecordType):
            parts = zip(declared.fields, values, strict=True)
            narrowed = tuple((each, type_of_value(v, t)) for (each, t), v in parts)
            return replace(declared, fields=narrowed)
        case Atom() | BagValue() | None | tuple() | frozenset() | MapValue() | Record():
            return declared
