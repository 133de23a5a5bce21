"""Flatten a state layout into scalar bit fields, each with its presence condition."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.explicit.abi.packing import pack_state, unpack_state
from modelcheck.explicit.abi.state_layout import WORD_BITS, Layout, layout_fields
from modelcheck.explicit.abi.value_ranking import union_members_in_order
from modelcheck.ir.bit_width import bit_width, cardinality
from modelcheck.ir.sparse import value_type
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
from modelcheck.semantics.packed_states import BitField, PackedStates

_PresenceConditions: TypeAlias = tuple[tuple[BitField, tuple[int, ...]], ...]

_MAX_DENSE_STATE_BITS: Final = 1 << 23
_MAX_REPACKED_BITS: Final = 1 << 25
"""Bounds the time to convert states from a sparse layout."""


def to_packed_states(states: bytes, layout: Layout, *, is_complete: bool) -> PackedStates:
    """Return concatenated states with their scalar fields.

    Those need a dense layout, so sparse states are converted, as many as is affordable.
    """
    size = layout.words * WORD_BITS // 8
    count = len(states) // size
    dense = layout_fields(
        tuple(replace(slot.field, type=value_type(slot.field.type)) for slot in layout.slots)
    )
    if dense.slots == layout.slots:
        return PackedStates(count, size, states, scalar_fields(layout), is_complete=is_complete)
    if dense.used_bits > _MAX_DENSE_STATE_BITS:
        return PackedStates(0, size, b"", (), is_complete=False)
    kept = min(count, _MAX_REPACKED_BITS // dense.used_bits)
    dense_size = dense.words * WORD_BITS // 8
    sparse = (int.from_bytes(states[n * size : (n + 1) * size], "little") for n in range(kept))
    packed = b"".join(
        pack_state(unpack_state(each, layout), dense).to_bytes(dense_size, "little")
        for each in sparse
    )
    is_complete = is_complete and kept == count
    return PackedStates(kept, dense_size, packed, scalar_fields(dense), is_complete=is_complete)


def scalar_fields(layout: Layout) -> tuple[BitField, ...]:
    """Return the scalar bit fields of a dense layout, in field order.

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
