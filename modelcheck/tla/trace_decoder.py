"""Convert untyped trace values to values of the spec's types."""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from typing import assert_never

from modelcheck.ir import types as ty
from modelcheck.ir.type_relations import is_unassigned, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value, is_tuple
from modelcheck.tla.trace_parser import RawFunction, RawValue, TraceParseError

_TAGS = ("type", "kind", "class", "record", "is")
"""The field names that may hold a record's class."""
_UNITS = ((), RawFunction(()), "U_OF_UNIT")
"""Encodings of the unit payload in current Quint, older Quint and Apalache."""
_SOME = re.compile(r"Some\d*")


def decode_value(raw: RawValue, type_: Type) -> Value:  # a case per type
    """Decode `raw` as a value of `type_`.

    Raises: `TraceParseError` if it does not have that type.
    """
    if (variant := _as_variant(raw, type_)) is not None:
        return _decode_variant(*variant, type_)
    match type_:
        case ty.BoolType() if isinstance(raw, bool):
            return raw
        case ty.IntType() if isinstance(raw, int) and not isinstance(raw, bool):
            return raw
        case ty.NoneType() if raw == "None":
            return None
        case ty.StrType(members=members) if raw in members:
            return str(raw)
        case ty.EnumType(name, members) if raw in members:
            return Atom(name, str(raw), members.index(str(raw)))
        case ty.EnumType(name) if isinstance(raw, str) and raw.startswith(f"{name}."):
            return decode_value(raw.removeprefix(f"{name}."), type_)
        case ty.SortType():
            return _decode_sort_element(raw, type_)
        case ty.RecordType(name) if is_unassigned(type_) and raw == "Unassigned":
            return Record(name, (), ())
        case ty.RecordType():
            return _decode_record(raw, type_)
        case ty.UnionType(options):
            return _decode_union(raw, options)
        case ty.SetType(element) if isinstance(raw, tuple):
            return frozenset(decode_value(item, element) for item in raw)
        case ty.ListType(element) if isinstance(raw, tuple):
            return tuple(decode_value(item, element) for item in raw)
        case ty.MapType(key, value):
            return MapValue(
                (decode_value(k, key), decode_value(v, value))
                for k, v in _function_items(raw, type_)
            )
        case ty.BagType(element):
            return BagValue(
                (decode_value(k, element), _decode_count(v)) for k, v in _function_items(raw, type_)
            )
        case ty.BoolType() | ty.IntType() | ty.NoneType() | ty.EnumType() | ty.SetType():
            raise _type_mismatch(raw, type_)
        case ty.ListType() | ty.TupleType() | ty.IterableType() | ty.NeverType():
            raise _type_mismatch(raw, type_)
        case _:
            assert_never(type_)


def rename_identifiers(raw: RawValue, names: Mapping[str, str]) -> RawValue:
    """Return `raw` with its strings and record fields replaced according to `names`."""
    match raw:
        case str():
            return names.get(raw, raw)
        case RawFunction(items):
            return RawFunction(
                tuple(
                    (rename_identifiers(k, names), rename_identifiers(v, names)) for k, v in items
                )
            )
        case tuple():
            return tuple(rename_identifiers(item, names) for item in raw)
        case _:
            return raw


def _as_variant(raw: RawValue, type_: Type) -> tuple[str, RawValue] | None:
    """Return the tag and payload, if `raw` has the shape of a variant of Quint or Apalache."""
    if not isinstance(raw, RawFunction) or isinstance(type_, ty.MapType | ty.BagType):
        return None
    fields = dict(raw.items)
    tag = fields.get("tag")
    if fields.keys() != {"tag", "value"} or not isinstance(tag, str):
        return None
    for option in union_members(type_):
        # A record of the spec may have just these fields, with an enum or a sort as its `tag`.
        if isinstance(option, ty.RecordType) and dict(option.fields).keys() == fields.keys():
            with suppress(TraceParseError):
                _decode_record(raw, option)
                return None
    return tag, fields["value"]


def _decode_variant(tag: str, payload: RawValue, type_: Type) -> Value:
    """Return the value of a variant whose tag is a class name, an enum member, `None` or `Some`."""
    for option in union_members(type_):
        if isinstance(option, ty.NoneType) and tag == "None" and payload in _UNITS:
            return None  # even if the string "None" is a value of the type too
        if isinstance(option, ty.RecordType) and option.name == tag:
            with suppress(TraceParseError):
                return _decode_record(payload, option)
            # The fields may also be given by position: `Ack(2)`, `Vote((1, true))`.
            names = [name for name, _ in option.fields]
            values = payload if isinstance(payload, tuple) and len(names) != 1 else (payload,)
            if len(values) != len(names):
                raise _type_mismatch(payload, option)
            return _decode_record(RawFunction(tuple(zip(names, values, strict=True))), option)
        if (
            isinstance(option, ty.EnumType | ty.SortType)
            and option.name == tag
            and payload not in _UNITS
        ):
            return decode_value(payload, option)
    if _SOME.fullmatch(tag):
        others = [member for member in union_members(type_) if member != ty.NoneType()]
        # A set and a tuple look alike, so `Some2` tries the second member first.
        ordered = sorted(others, key=lambda member: tag != f"Some{others.index(member) + 1}")
        return _decode_union(payload, tuple(ordered))
    if payload in _UNITS:
        return decode_value(tag, type_)
    message = f"{tag}({format_raw(payload)}) is not a value of {ty.show_type(type_)}"
    raise TraceParseError(message)


def _type_mismatch(raw: RawValue, type_: Type) -> TraceParseError:
    return TraceParseError(f"{format_raw(raw)} is not a value of {ty.show_type(type_)}")


def _decode_count(raw: RawValue) -> int:
    if isinstance(raw, int) and not isinstance(raw, bool):
        return raw
    raise _type_mismatch(raw, ty.IntType())


def _decode_sort_element(raw: RawValue, type_: ty.SortType) -> Value:
    """Decode a sort element from its name or, for an ordered sort, its 1-based number."""
    for index in range(type_.size):
        name = f"{type_.name}{index + 1}"
        if raw == name or (not type_.symmetric and raw == index + 1 and raw is not True):
            return Atom(type_.name, name, index)
    raise _type_mismatch(raw, type_)


def _decode_record(raw: RawValue, type_: ty.RecordType) -> Value:
    names = tuple(name for name, _ in type_.fields)
    if is_tuple(type_.name):
        if not isinstance(raw, tuple) or len(raw) != len(names):
            raise _type_mismatch(raw, type_)
        raw_fields = dict(zip(names, raw, strict=True))
    elif isinstance(raw, RawFunction):
        raw_fields = {str(key): value for key, value in raw.items}
        for tag in _TAGS:
            if tag not in names and raw_fields.pop(tag, type_.name) != type_.name:
                raise _type_mismatch(raw, type_)
    else:
        raise _type_mismatch(raw, type_)
    if raw_fields.keys() != set(names):
        raise _type_mismatch(raw, type_)
    values = tuple(decode_value(raw_fields[name], field_type) for name, field_type in type_.fields)
    return Record(type_.name, names, values)


def _decode_union(raw: RawValue, options: tuple[Type, ...]) -> Value:
    # In a union with integers, a number is an integer: ordered elements are named there.
    for option in sorted(options, key=lambda member: isinstance(member, ty.SortType)):
        with suppress(TraceParseError):
            return decode_value(raw, option)
    raise _type_mismatch(raw, ty.UnionType(options))


def _function_items(raw: RawValue, type_: Type) -> tuple[tuple[RawValue, RawValue], ...]:
    """Return the items of a function; TLA+ prints one with domain `1..n` as a sequence."""
    if isinstance(raw, RawFunction):
        return raw.items
    if isinstance(raw, tuple):
        return tuple(enumerate(raw, start=1))
    raise _type_mismatch(raw, type_)


def format_raw(raw: RawValue) -> str:
    """Format a raw value for an error message."""
    match raw:
        case RawFunction(items):
            entries = (f"{format_raw(key)} |-> {format_raw(value)}" for key, value in items)
            return f"[{', '.join(entries)}]"
        case tuple():
            return f"<<{', '.join(map(format_raw, raw))}>>"
        case _:
            return str(raw)
