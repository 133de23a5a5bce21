"""Convert between the two forms of a tuple (record or sequence) and a string (scalar or list)."""

from __future__ import annotations

from modelcheck.ir import types as ty
from modelcheck.ir.type_relations import find_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import BagValue, MapValue, Record, Text, Value, is_tuple
from modelcheck.source.frozen import memoised


def as_declared(value: Value, type_: Type) -> Value:
    """Return `value` with its tuples as sequences wherever `type_` has a `tuple[T, ...]`.

    A string becomes a `Text` wherever `type_` stores it as a list.
    """
    if not isinstance(value, (Record, str, tuple, frozenset, MapValue, BagValue)):
        return value  # most values are scalars
    for member in union_members(type_):
        match [value, member]:
            case Record(name, _, items), ty.ListType(element, kind=ty.ListKind.TUPLE) if is_tuple(
                name
            ):
                return tuple(as_declared(part, element) for part in items)
            case Record(name, names, items), ty.RecordType(other, fields) as record if (
                name == other
            ):
                if not _has_converted_part(record):
                    return value
                pairs = zip(items, fields, strict=True)
                return Record(name, names, tuple(as_declared(a, b) for a, (_, b) in pairs))
            case str(characters) | tuple(characters), ty.ListType(kind=ty.ListKind.STR):
                return Text("".join(map(str, characters)))
            case Text(), _:
                return value
            case tuple(items), ty.ListType(element):
                return tuple(as_declared(part, element) for part in items)
            case frozenset(members), ty.SetType(element):
                return frozenset(as_declared(part, element) for part in members)
            case MapValue(entries), ty.MapType(key, item):
                return MapValue((as_declared(k, key), as_declared(v, item)) for k, v in entries)
            case BagValue(counts), ty.BagType(element):
                return BagValue((as_declared(part, element), n) for part, n in counts)
            case _:
                pass
    return value


def with_plain_strings(value: Value) -> Value:
    """Return `value` with a `str` in place of each `Text`."""
    match value:
        case Text():
            return "".join(value)
        case Record(name, names, items):
            return Record(name, names, tuple(map(with_plain_strings, items)))
        case tuple(items):
            return tuple(map(with_plain_strings, items))
        case frozenset(members):
            return frozenset(map(with_plain_strings, members))
        case MapValue(entries):
            return MapValue((with_plain_strings(k), with_plain_strings(v)) for k, v in entries)
        case BagValue(counts):
            return BagValue((with_plain_strings(part), n) for part, n in counts)
        case _:
            return value


@memoised
def _has_converted_part(record: ty.RecordType) -> bool:
    """Return whether `as_declared` may change a value of this type."""
    kinds = {part.kind for part in find_types(ty.ListType, record)}
    return not kinds.isdisjoint({ty.ListKind.TUPLE, ty.ListKind.STR})


def has_variadic_tuple(type_: Type) -> bool:
    """Return whether a `tuple[T, ...]` occurs in an immutable type."""
    match type_:
        case ty.ListType(kind=kind):
            return kind is ty.ListKind.TUPLE
        case ty.RecordType(fields=fields):
            return any(has_variadic_tuple(part) for _, part in fields)
        case ty.UnionType(options):
            return any(map(has_variadic_tuple, options))
        case ty.SetType(element):
            return has_variadic_tuple(element)
        case ty.MapType(key, value):
            return has_variadic_tuple(key) or has_variadic_tuple(value)
        case _:
            return False
