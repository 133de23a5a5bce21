"""Flatten a state layout into scalar bit fields, each with its presence condition."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TypeAlias

from modelcheck.explicit.abi.state_layout import Layout
from modelcheck.explicit.abi.value_ranking import union_members_in_order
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
    """Return the scalar bit fields of a state, in field order.

    A record contributes those of its fields; a union its tag and those of every member; a set one
    bit per possible element; a map a presence bit and those of the value, per key; a list its
    length and those of each element.
    """
    return tuple(
        cell for slot in layout.slots for cell in _flatten_type(slot.field.type, slot.offset, ())
    )


def _flatten_type(type_: Type, offset: int, conditions: _PresenceConditions) -> Iterator[BitField]:
    match type_:
        case NoneType():
            return
        case RecordType(fields=fields):
            for _, field_type in fields:
                yield from _flatten_type(field_type, offset, conditions)
                offset += bit_width(field_type)
        case UnionType(members):
            inorder = union_members_in_order(type_)
            tag = BitField(offset, (len(members) - 1).bit_length())
            numbers = tuple(map(members.index, inorder))
            yield replace(tag, options=conditions, numbers=numbers)
            for each in members:
                is_active = (tag, (inorder.index(each),))
                yield from _flatten_type(each, offset + tag.width, (*conditions, is_active))
        case SetType(element):
            yield from (
                BitField(offset + index, 1, 0, conditions) for index in range(cardinality(element))
            )
        case MapType(key, value):
            count, width = cardinality(key), bit_width(value)
            for index in range(count):
                present = BitField(offset + index, 1)
                yield replace(present, options=conditions)
                yield from _flatten_type(
                    value, offset + count + index * width, (*conditions, (present, (1,)))
                )
        case ListType(element, int(capacity)):
            length, width = BitField(offset, capacity.bit_length()), bit_width(element)
            yield replace(length, options=conditions)
            for index in range(capacity):
                longer = (length, tuple(range(index + 1, capacity + 1)))
                yield from _flatten_type(
                    element, offset + length.width + index * width, (*conditions, longer)
                )
        case BagType(element, int(capacity)):
            width = capacity.bit_length()
            for index in range(cardinality(element)):
                yield BitField(offset + index * width, width, 0, conditions)
        case IntType(int(low)):
            yield BitField(offset, bit_width(type_), low, conditions)
        case _:
            yield BitField(offset, bit_width(type_), 0, conditions)
