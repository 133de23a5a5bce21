"""Flatten a state layout into scalar bit fields, each with its presence condition."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TypeAlias

from modelcheck.explicit.abi.layout import Layout
from modelcheck.explicit.abi.ranking import union_members_in_order
from modelcheck.ir.bit_width import bit_width, cardinality
from modelcheck.ir.types import (
    BagType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    Type,
    UnionType,
)
from modelcheck.semantics.packed_states import BitField

_PresenceConditions: TypeAlias = tuple[tuple[BitField, tuple[int, ...]], ...]


def scalar_fields(layout: Layout) -> tuple[BitField, ...]:
    """Give the cells of a state, field by field.

    A record has those of its parts; a union that of its kind, and then those of every option; a
    set one for each element that it may have; a map for each key one that says whether it is
    there, and those of its value; a list that of its length, and those of each element.
    """
    return tuple(
        cell for slot in layout.slots for cell in _flatten(slot.field.type, slot.offset, ())
    )


def _flatten(type_: Type, offset: int, options: _PresenceConditions) -> Iterator[BitField]:
    match type_:
        case NoneType():
            return
        case RecordType(fields=fields):
            for _, of in fields:
                yield from _flatten(of, offset, options)
                offset += bit_width(of)
        case UnionType(kinds):
            inorder = union_members_in_order(type_)
            kind = BitField(offset, (len(kinds) - 1).bit_length())
            numbers = tuple(map(kinds.index, inorder))
            yield replace(kind, options=options, numbers=numbers)
            for each in kinds:
                taken = (kind, (inorder.index(each),))
                yield from _flatten(each, offset + kind.width, (*options, taken))
        case SetType(element):
            yield from (BitField(offset + at, 1, 0, options) for at in range(cardinality(element)))
        case MapType(key, value):
            count, width = cardinality(key), bit_width(value)
            for at in range(count):
                there = BitField(offset + at, 1)
                yield replace(there, options=options)
                yield from _flatten(value, offset + count + at * width, (*options, (there, (1,))))
        case ListType(element, int(most)):
            length, width = BitField(offset, most.bit_length()), bit_width(element)
            yield replace(length, options=options)
            for at in range(most):
                longer = (length, tuple(range(at + 1, most + 1)))
                yield from _flatten(element, offset + length.width + at * width, (*options, longer))
        case BagType(element, int(most)):
            width = most.bit_length()
            for at in range(cardinality(element)):
                yield BitField(offset + at * width, width, 0, options)
        case IntType(int(low)):
            yield BitField(offset, bit_width(type_), low, options)
        case _:
            yield BitField(offset, bit_width(type_), 0, options)
