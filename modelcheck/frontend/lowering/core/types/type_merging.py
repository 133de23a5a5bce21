"""Merge the types of the values that one variable holds."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.type_relations.bounds import erase_bounds, same_erased_type
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.type_relations.overlap import is_overlapping
from modelcheck.ir.types import (
    NEVER,
    BagType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    TupleType,
    Type,
    UnionType,
)
from modelcheck.ir.values import is_tuple


def merge_types(known: Type, new: Type) -> Type | None:
    """Return the least type that extends `known` by the values of `new`.

    Return `None` if that needs a union whose members overlap, like `bool | int`.
    """
    if is_assignable(new, known):
        return known
    members = [each for each in union_members(known) if each != NEVER]
    for added in union_members(erase_bounds(new)):
        if isinstance(added, IterableType | TupleType):
            return None
        for index, member in enumerate(members):
            if (merged := merge_same_kind(member, added)) is not None:
                members[index] = merged
                break
        else:
            if any(_is_ambiguous(member, added) for member in members):
                return None
            members.append(added)
    return members[0] if len(members) == 1 else UnionType(tuple(members))


def _is_ambiguous(left: Type, right: Type) -> bool:
    are_records = isinstance(left, RecordType) and isinstance(right, RecordType)
    return is_overlapping(left, right) or (are_records and same_erased_type(left, right))


def merge_same_kind(known: Type, new: Type) -> Type | None:
    """Merge two collections or tuples of one kind part by part; return `None` for other types."""
    merged: Type | None = known
    match known, new:
        case (SetType(), SetType()) | (ListType(), ListType()) | (BagType(), BagType()):
            element = merge_types(known.element, new.element)
            merged = element and replace(known, element=element)
        case MapType(), MapType():
            key, value = merge_types(known.key, new.key), merge_types(known.value, new.value)
            merged = key and value and replace(known, key=key, value=value)
        case RecordType(name, fields), RecordType(other, parts) if name == other and is_tuple(name):
            pairs = zip(fields, parts, strict=True)
            items = [(index, merge_types(left, right)) for (index, left), (_, right) in pairs]
            merged = replace(known, fields=tuple((index, it or NEVER) for index, it in items))
        case RecordType(name), RecordType(other) if name == other and is_assignable(known, new):
            merged = new  # an earlier round knew less about the record's fields
        case _:
            pass
    return merged if merged is not None and is_assignable(new, merged) else None
