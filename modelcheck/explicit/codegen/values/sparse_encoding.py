"""Emit code that decodes values with boxed parts from packed memory, and encodes them again.

The types here are storage types, with capacities (see `ir.sparse_types`). Each collection type has
one decoding and one encoding function, so the code does not grow with the capacities.
"""

from __future__ import annotations

from functools import partial

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values import array_runtime
from modelcheck.explicit.codegen.values.array_runtime import (
    arena_address,
    call_allocating,
    nonzero,
    outlined_function,
)
from modelcheck.explicit.codegen.values.bit_fields import join_words, split_into_words
from modelcheck.explicit.codegen.values.cells import (
    entry_address,
    entry_stride,
    load_entry,
    store_cell,
)
from modelcheck.explicit.codegen.values.encoding import pack, unpack
from modelcheck.explicit.codegen.values.entries import sort_entries
from modelcheck.explicit.codegen.values.packed_access import (
    BitAddress,
    PackedAccess,
    record_field_addresses,
)
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    checked_width,
    load_variable,
    store_variable,
    zero_value,
    zeroed_variable,
)
from modelcheck.ir.bit_width import SATURATION_LIMIT, bit_width
from modelcheck.ir.sparse import has_boxed_part, value_type
from modelcheck.ir.sparse_types import SparseType, as_entry_list
from modelcheck.ir.types import ListType, RecordType, Type, UnionType, show_type


class SparseCodec(PackedAccess):
    """Emits decoding and encoding. It touches no word beyond the value."""

    is_padded = False

    def decode(self, type_: Type, address: BitAddress, must_sort: Value) -> TypedValue:
        """Emit the value at `address`; bail out if the arena is full.

        `must_sort` is 1 if the entries of sets, maps and bags may be out of order, and else 0.
        """
        emitter, decoded = self.emitter, value_type(type_)
        if not has_boxed_part(decoded):
            width = checked_width(type_)
            words = [self.load_bits(*each) for each in self.word_chunks(address, width)]
            return unpack(emitter, join_words(emitter, words, width), type_)
        match type_:
            case RecordType():
                parts = record_field_addresses(address, type_)
                return TypedValue(decoded, tuple(self.decode(t, at, must_sort) for at, t in parts))
            case UnionType():
                return self._decode_union(type_, address, must_sort)
            case _:
                function = outlined_function(
                    emitter,
                    "decode",
                    type_,
                    5,
                    partial(_decoding_function, type_),
                )
                length = self.load_bits(address, _capacity(type_).bit_length())
                arguments = [arena_address(emitter), length, *self._flatten(address), must_sort]
                array = nonzero(emitter, self.builder.call(function, arguments))
                return TypedValue(decoded, (length, array))

    def _decode_union(self, type_: UnionType, address: BitAddress, must_sort: Value) -> TypedValue:
        emitter, decoded = self.emitter, value_type(type_)
        result = zeroed_variable(emitter, decoded)

        def decode_member(index: int, at: BitAddress, member: Type) -> None:
            _, *members = zero_value(decoded).parts
            members[index] = self.decode(member, at, must_sort)
            value = TypedValue(decoded, (emitter.constant(index), *members))
            store_variable(emitter, value, result)

        self.switch_on_union_tag(address, type_, decode_member)
        return load_variable(emitter, result)

    def decode_entries(self, type_: Type, *arguments: Value) -> Value:
        """Emit the body of a decoding function, which returns the array."""
        emitter, decoded = self.emitter, value_type(type_)
        emitter.arena, length, base, offset, must_sort = arguments
        words = self.builder.mul(length, emitter.constant(entry_stride(decoded)))
        array = call_allocating(emitter, array_runtime.allocate, words)
        result, start = TypedValue(decoded, (length, array)), self._unflatten(base, offset)

        def decode_entry(index: Value) -> None:
            entry = self.decode(*self._entry(type_, start, index), must_sort)
            store_cell(emitter, entry, entry_address(emitter, result, index))

        emitter.for_range(length, decode_entry)
        if not isinstance(type_, ListType):
            with emitter.if_then(self.builder.trunc(must_sort, I1)):
                sort_entries(emitter, result)
        return array

    def encode(self, type_: Type, address: BitAddress, value: TypedValue) -> None:
        """Store a value at `address`, whose bits must be 0; bail out if it exceeds a capacity."""
        emitter = self.emitter
        if not has_boxed_part(value.type):
            chunks = list(self.word_chunks(address, checked_width(type_)))
            words = split_into_words(emitter, pack(emitter, value), len(chunks))
            for (at, width), word in zip(chunks, words, strict=True):
                self.store_bits(at, word, width)
            return
        match type_:
            case RecordType():
                fields = record_field_addresses(address, type_)
                for (at, part_type), part in zip(fields, value.parts, strict=True):
                    self.encode(part_type, at, part)
            case UnionType(options=options):
                tag, *members = value.parts
                self.store_bits(address, tag, (len(options) - 1).bit_length())
                self.switch_on_union_tag(
                    address,
                    type_,
                    lambda index, at, member: self.encode(member, at, members[index]),
                )
            case _:
                function = outlined_function(
                    emitter,
                    "encode",
                    type_,
                    4,
                    partial(_encoding_function, type_),
                )
                arguments = [*value.parts, *self._flatten(address)]
                nonzero(emitter, self.builder.call(function, arguments))

    def encode_entries(self, type_: Type, *arguments: Value) -> Value:
        """Emit the body of an encoding function, which returns 1."""
        emitter, capacity = self.emitter, _capacity(type_)
        length, array, base, offset = arguments
        value, start = TypedValue(value_type(type_), (length, array)), self._unflatten(base, offset)
        emitter.bail_out_unless(
            self.builder.icmp_unsigned("<=", length, emitter.constant(capacity))
        )
        self.store_bits(start, length, capacity.bit_length())
        emitter.for_range(
            length,
            lambda index: self.encode(
                *self._entry(type_, start, index), load_entry(emitter, value, index)
            ),
        )
        return emitter.constant(1)

    def _entry(self, type_: Type, start: BitAddress, index: Value) -> tuple[Type, BitAddress]:
        element, first = _as_list(type_).element, start.offset_by(_capacity(type_).bit_length())
        return element, self.element_address(first, index, bit_width(element))

    def _flatten(self, address: BitAddress) -> tuple[Value, Value]:
        offset = self.emitter.constant(address.static_offset)
        if address.dynamic_offset is not None:
            offset = self.builder.add(address.dynamic_offset, offset)
        return self.builder.ptrtoint(address.base, I64), offset

    def _unflatten(self, base: Value, offset: Value) -> BitAddress:
        return BitAddress(self.builder.inttoptr(base, I64.as_pointer()), 0, offset)


def _decoding_function(type_: Type, emitter: FunctionEmitter, *arguments: Value) -> Value:
    return SparseCodec(emitter).decode_entries(type_, *arguments)


def _encoding_function(type_: Type, emitter: FunctionEmitter, *arguments: Value) -> Value:
    return SparseCodec(emitter).encode_entries(type_, *arguments)


def _as_list(type_: Type) -> ListType:
    if bit_width(type_) < SATURATION_LIMIT:
        if isinstance(type_, SparseType):
            return as_entry_list(type_)
        if isinstance(type_, ListType):
            return type_
    message = f"a `{show_type(type_)}` has no layout in a state"
    raise Unsupported(message)


def _capacity(type_: Type) -> int:
    return _as_list(type_).max_length or 0


def decoded_words(type_: Type) -> int:
    """Return the most arena words that decoding a value of a storage type takes."""
    match type_:
        case _ if not has_boxed_part(value_type(type_)):
            return 0
        case RecordType(fields=fields):
            return sum(decoded_words(part) for _, part in fields)
        case UnionType(options=options):
            return max(map(decoded_words, options))
        case _:
            entry = entry_stride(value_type(type_)) + decoded_words(_as_list(type_).element)
            return _capacity(type_) * entry
