"""Emit reads and writes of packed values at dynamic bit offsets in memory.

An access may touch the following word too, so the memory needs one word of padding. `alloca_buffer`
provides it.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import ClassVar, Final

from modelcheck.engines.native.abi.packing import field_strides, union_members_in_order
from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.native.codegen.values import array_runtime
from modelcheck.engines.native.codegen.values.array_runtime import call_routine
from modelcheck.engines.native.codegen.values.containers import for_each_set_bit
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.ir.bit_width import bit_width, cardinality
from modelcheck.ir.types import BagType, MapType, RecordType, SortType, Type, UnionType
from modelcheck.source.frozen import frozen

_UNROLL_LIMIT: Final = 4
"""The most words of a bitset that are scanned without a loop."""

_MAX_UNROLLED_STORES: Final = 32

_SHIFT: Final = 6
"""`offset >> 6` is the index of a bit's word."""


@frozen(slots=True)
class BitAddress:
    """A bit in memory: `base` plus a constant offset and an optional run-time offset.

    With `is_local`, `base` is a stack variable of one word, which LLVM keeps in a register.
    """

    base: Value
    static_offset: int
    dynamic_offset: Value = None
    is_local: bool = False

    def offset_by(self, distance: int) -> BitAddress:
        return replace(self, static_offset=self.static_offset + distance)


class PackedAccess:
    """Emits reads and writes of packed values in memory."""

    is_padded: ClassVar[bool] = True
    """Whether the word after a value may be accessed, which saves a few instructions."""

    def __init__(self, emitter: FunctionEmitter) -> None:
        self.emitter = emitter

    @property
    def builder(self) -> LLVMObject:
        return self.emitter.builder

    def alloca_buffer(self, words: int) -> Value:
        """Allocate `words` uninitialised words, plus one of padding."""
        return self.emitter.alloca_array(words + 1)

    def zero_buffer(self, memory: Value, words: int) -> None:
        """Zero a buffer and its padding word."""
        if words > _MAX_UNROLLED_STORES:
            address = self.builder.ptrtoint(memory, I64)
            call_routine(self.emitter, array_runtime.clear, address, words + 1)
            return
        for word in range(words + 1):
            self.store_word(memory, word, self.emitter.constant(0))

    def load_word(self, memory: Value, index: int | Value) -> Value:
        return self.builder.load(self.emitter.element(memory, index))

    def store_word(self, memory: Value, index: int | Value, value: Value) -> None:
        self.builder.store(value, self.emitter.element(memory, index))

    def element_address(self, address: BitAddress, index: Value, width: int) -> BitAddress:
        """Return the address `index * width` bits further on."""
        distance = self.builder.mul(index, self.emitter.constant(width))
        if address.dynamic_offset is not None:
            distance = self.builder.add(address.dynamic_offset, distance)
        return replace(address, dynamic_offset=distance)

    def load_bits(self, address: BitAddress, width: int) -> Value:
        """Load `width` bits, at most 64, zero-extended to a word."""
        if width == 0:
            return self.emitter.constant(0)
        builder, number = self.builder, self.emitter.constant
        if address.is_local:
            value = builder.lshr(builder.load(address.base), self.bit_offset(address))
        elif address.dynamic_offset is None:
            word, shift = divmod(address.static_offset, WORD_BITS)
            value = builder.lshr(self.load_word(address.base, word), number(shift))
            if shift + width > WORD_BITS:
                rest = builder.shl(
                    self.load_word(address.base, word + 1), number(WORD_BITS - shift)
                )
                value = builder.or_(value, rest)
        else:
            word, shift = self._word_and_shift(address)
            value = builder.lshr(self.load_word(address.base, word), shift)
            if width > 1:
                following = self.load_word(address.base, self._next_word(word, shift, width))
                # Two shifts, because one by 64 bits, when `shift` is 0, would be poison.
                back = builder.sub(number(WORD_BITS - 1), shift)
                rest = builder.shl(builder.shl(following, number(1)), back)
                value = builder.or_(value, rest)
        return value if width == WORD_BITS else builder.and_(value, number((1 << width) - 1))

    def store_bits(self, address: BitAddress, value: Value, width: int) -> None:
        """Store `width` bits, at most 64. The target bits must be 0."""
        if width == 0:
            return
        builder, number = self.builder, self.emitter.constant
        if address.is_local:
            self._or_into_word(address.base, 0, builder.shl(value, self.bit_offset(address)))
            return
        if address.dynamic_offset is None:
            word, shift = divmod(address.static_offset, WORD_BITS)
            self._or_into_word(address.base, word, builder.shl(value, number(shift)))
            if shift + width > WORD_BITS:
                self._or_into_word(
                    address.base, word + 1, builder.lshr(value, number(WORD_BITS - shift))
                )
            return
        word, shift = self._word_and_shift(address)
        # The rest often goes to the same word.  Loading that first avoids a wait for the store.
        first = builder.or_(self.load_word(address.base, word), builder.shl(value, shift))
        if width > 1:
            back = builder.sub(number(WORD_BITS - 1), shift)
            rest = builder.lshr(builder.lshr(value, number(1)), back)
            self._or_into_word(address.base, self._next_word(word, shift, width), rest)
        self.store_word(address.base, word, first)

    def _next_word(self, word: Value, shift: Value, width: int) -> Value:
        """Emit the index of the word for the bits that cross a word boundary, if there are any."""
        step = self.emitter.constant(1)
        if not self.is_padded:
            limit = self.emitter.constant(WORD_BITS - width)
            step = self.builder.zext(self.builder.icmp_unsigned(">", shift, limit), I64)
        return self.builder.add(word, step)

    def bit_offset(self, address: BitAddress) -> Value:
        """Emit the distance in bits from the address's base."""
        offset = self.emitter.constant(address.static_offset)
        if address.dynamic_offset is None:
            return offset
        return self.builder.add(address.dynamic_offset, offset)

    def _word_and_shift(self, address: BitAddress) -> tuple[Value, Value]:
        offset = self.bit_offset(address)
        return (
            self.builder.lshr(offset, self.emitter.constant(_SHIFT)),
            self.builder.and_(offset, self.emitter.constant(WORD_BITS - 1)),
        )

    def _or_into_word(self, memory: Value, index: int | Value, bits_: Value) -> None:
        address = self.emitter.element(memory, index)
        self.builder.store(self.builder.or_(self.builder.load(address), bits_), address)

    def for_each_member_rank(
        self, address: BitAddress, count: int, body: Callable[[Value], None]
    ) -> None:
        """Emit a loop over the indexes of the set bits among `count` bits at `address`."""

        def scan_word(word_start: BitAddress, first: Value, width: int) -> None:
            mask = self.load_bits(word_start, width)
            with for_each_set_bit(self.emitter, mask) as bit:
                body(self.builder.add(bit, first))

        full_words = count // WORD_BITS
        if full_words <= _UNROLL_LIMIT:
            for word in range(full_words):
                scan_word(
                    address.offset_by(word * WORD_BITS),
                    self.emitter.constant(word * WORD_BITS),
                    WORD_BITS,
                )
        else:
            with self.emitter.for_range(full_words) as index:
                scan_word(
                    self.element_address(address, index, WORD_BITS),
                    self.builder.mul(index, self.emitter.constant(WORD_BITS)),
                    WORD_BITS,
                )
        if count % WORD_BITS:
            word_start = address.offset_by(full_words * WORD_BITS)
            scan_word(word_start, self.emitter.constant(full_words * WORD_BITS), count % WORD_BITS)

    # Records and unions

    def field_ranks(self, rank: Value, type_: RecordType) -> Iterator[tuple[Value, Type, int]]:
        """Yield the rank, type and stride of each field of the record that has this rank."""
        for (_, part), stride in zip(type_.fields, field_strides(type_.fields), strict=True):
            step = self.emitter.constant(stride)
            yield self.builder.udiv(rank, step), part, stride
            rank = self.builder.urem(rank, step)

    def switch_on_union_rank(
        self, rank: Value, type_: UnionType, body: Callable[[int, Value, Type, int], None]
    ) -> None:
        """Emit a switch on the union member of the value that has this rank.

        `body` receives the member's index, the value's rank within it, the member's type and its
        first rank.
        """
        first_rank = 0
        for index, member in enumerate(union_members_in_order(type_)):
            start = self.emitter.constant(first_rank)
            end = self.emitter.constant(first_rank + cardinality(member))
            from_here = self.builder.icmp_unsigned(">=", rank, start)
            is_active = self.builder.and_(from_here, self.builder.icmp_unsigned("<", rank, end))
            with self.emitter.if_then(is_active):
                body(index, self.builder.sub(rank, start), member, first_rank)
            first_rank += cardinality(member)

    def switch_on_union_tag(
        self, address: BitAddress, type_: UnionType, body: Callable[[int, BitAddress, Type], None]
    ) -> None:
        """Emit a switch on the tag of the packed union at `address`."""
        members = union_members_in_order(type_)
        width = (len(members) - 1).bit_length()
        tag = self.load_bits(address, width)
        for index, member in enumerate(members):
            is_active = self.emitter.equals(tag, index)
            with self.emitter.if_then(is_active):
                body(index, address.offset_by(width), member)

    # Collections

    def map_value_address(self, address: BitAddress, type_: MapType, key: Value) -> BitAddress:
        """Emit the address of the value for the key of rank `key`, in a dense map."""
        values = address.offset_by(cardinality(type_.key))
        return self.element_address(values, key, bit_width(type_.value))

    @contextmanager
    def for_each_bag_element(
        self, address: BitAddress, type_: BagType
    ) -> Generator[tuple[Value, Value]]:
        """Emit a loop over the rank and the count of each element that a dense bag has."""
        width = type_.count_bound.bit_length()
        with self.emitter.for_range(cardinality(type_.element)) as rank:
            count = self.load_bits(self.element_address(address, rank, width), width)
            with self.emitter.if_then(self.emitter.differs(count, 0)):
                yield rank, count

    def word_chunks(self, address: BitAddress, width: int) -> Iterator[tuple[BitAddress, int]]:
        """Split `width` bits into pieces of at most one word; yield each address and width."""
        for start in range(0, width, WORD_BITS):
            yield address.offset_by(start), min(WORD_BITS, width - start)

    def spill_to_stack(self, code: Value) -> BitAddress:
        """Store an encoding of at most one word in a stack variable, and return its address."""
        memory = self.emitter.variable(code)
        return BitAddress(memory, 0, is_local=True)

    def localised(self, address: BitAddress, type_: Type) -> BitAddress:
        """Return the address of a local copy of a value if it fits a word, else `address`."""
        width = bit_width(type_)
        if address.is_local or width > WORD_BITS or isinstance(type_, SortType):
            return address
        return self.spill_to_stack(self.load_bits(address, width))


def record_field_addresses(
    address: BitAddress, type_: RecordType
) -> Iterator[tuple[BitAddress, Type]]:
    """Yield the address and type of each field of a packed record."""
    for _, part in type_.fields:
        yield address, part
        address = address.offset_by(bit_width(part))
