"""Emit loads, stores and comparisons of packed state vectors."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Final

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.abi.state_layout import WORD_BITS, FieldSlot, Layout
from modelcheck.explicit.codegen.llvm.emitter import I64, Block, FunctionEmitter, Value
from modelcheck.explicit.codegen.values import array_runtime
from modelcheck.explicit.codegen.values.array_runtime import call_routine
from modelcheck.explicit.codegen.values.bit_fields import shift_left, shift_right
from modelcheck.explicit.codegen.values.cells import (
    cell_words,
    load_cell,
    load_words,
    store_cell,
    to_words,
    word_address,
)
from modelcheck.explicit.codegen.values.encoding import pack, unpack
from modelcheck.explicit.codegen.values.packed_access import BitAddress
from modelcheck.explicit.codegen.values.sparse_encoding import SparseCodec
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    alloca_value,
    load_variable,
    store_variable,
)
from modelcheck.ir.sparse import value_type

_MAX_UNROLLED_WORDS: Final = 16


class StateFields(Mapping[str, TypedValue]):
    """The fields of a packed state, unpacked into one stack variable each.

    A field with a boxed part is decoded only if some code uses it, into a cell of the `frame`. An
    action receives its caller's frame, so a state is decoded once for all its successors.
    """

    def __init__(
        self, emitter: FunctionEmitter, layout: Layout, state: Value, frame: Value = None
    ) -> None:
        """Emit the unpacking at the current position."""
        self._emitter, self.layout, self.state = emitter, layout, state
        self._variables: dict[str, TypedValue] = {}
        self._undecoded: dict[str, tuple[FieldSlot, Block]] = {}
        self._cell_offsets: dict[str, int] = {}
        self._is_frame_filled, self.frame = frame is not None, frame
        boxed = [slot for slot in layout.slots if slot.is_boxed]
        words = 0
        for slot in boxed:
            self._cell_offsets[slot.field.name] = words
            words += cell_words(value_type(slot.field.type))
        if boxed and frame is None:
            self.frame = emitter.builder.ptrtoint(emitter.builder.alloca(I64, words), I64)
        for slot in layout.slots:
            name, type_ = slot.field.name, slot.field.type
            if name in self._cell_offsets:
                self._undecoded[name] = slot, emitter.new_block("decode")
                emitter.continue_in(self._undecoded[name][1])
                emitter.continue_in(emitter.new_block("decoded"))
                continue
            with _located_at(slot):
                variable = self._variables[name] = alloca_value(emitter, type_, name)
                bits = _load_field_bits(emitter, state, slot)
                store_variable(emitter, unpack(emitter, bits, type_), variable)

    def __getitem__(self, name: str) -> TypedValue:
        """Return the variable of a field."""
        self.fill_frame([name])
        return self._variables[name]

    def fill_frame(self, names: Iterable[str]) -> None:
        """Make sure that these fields are decoded where the state is unpacked."""
        for name in names:
            if name in self._undecoded:
                slot, block = self._undecoded.pop(name)
                with self._emitter.builder.inserting_at(block, 0), _located_at(slot):
                    self._decode(slot)

    def __iter__(self) -> Iterator[str]:
        """Iterate over the field names."""
        return (slot.field.name for slot in self.layout.slots)

    def __len__(self) -> int:
        """Return the number of fields."""
        return len(self.layout.slots)

    @property
    def decoded(self) -> list[str]:
        """The fields with a boxed part that the code emitted so far uses."""
        return [name for name in self._cell_offsets if name not in self._undecoded]

    def _cell_address(self, name: str) -> Value:
        return word_address(self._emitter, self.frame, self._cell_offsets[name])

    def _decode(self, slot: FieldSlot) -> None:
        emitter, name, type_ = self._emitter, slot.field.name, value_type(slot.field.type)
        if self._is_frame_filled:
            value = load_cell(emitter, self._cell_address(name), type_)
        else:
            address = BitAddress(self.state, slot.offset)
            value = SparseCodec(emitter).decode(slot.field.type, address, emitter.constant(0))
            store_cell(emitter, value, self._cell_address(name))
        self._variables[name] = alloca_value(emitter, type_, name)
        store_variable(emitter, value, self._variables[name])

    def store_boxed_field(self, slot: FieldSlot, out: Value) -> None:
        """Store a field in the state at `out`: a copy of its bits if it has the same arrays."""
        emitter, builder, name = self._emitter, self._emitter.builder, slot.field.name

        def copy() -> None:
            addresses = (_slot_address(emitter, each, slot) for each in (out, self.state))
            call_routine(emitter, array_runtime.copy, *addresses, slot.words)

        if name in self._undecoded:
            copy()
            return
        value = load_variable(emitter, self[name])
        words, is_unchanged = to_words(emitter, value), emitter.true()
        for pair in zip(
            words, load_words(emitter, self._cell_address(name), len(words)), strict=True
        ):
            is_unchanged = builder.and_(is_unchanged, builder.icmp_unsigned("==", *pair))
        emitter.if_else(is_unchanged, copy, lambda: encode_field(emitter, slot, value, out))


@contextmanager
def _located_at(slot: FieldSlot) -> Generator[None]:
    try:
        yield
    except Unsupported as unsupported:
        unsupported.set_span(slot.field.span)
        raise


def _slot_address(emitter: FunctionEmitter, state: Value, slot: FieldSlot) -> Value:
    return word_address(emitter, emitter.builder.ptrtoint(state, I64), slot.word)


def encode_field(emitter: FunctionEmitter, slot: FieldSlot, value: TypedValue, out: Value) -> None:
    """Overwrite a field that has a boxed part; bail out if it exceeds a capacity."""
    call_routine(emitter, array_runtime.clear, _slot_address(emitter, out, slot), slot.words)
    with _located_at(slot):
        SparseCodec(emitter).encode(slot.field.type, BitAddress(out, slot.offset), value)


def store_state(
    emitter: FunctionEmitter, layout: Layout, fields: Mapping[str, TypedValue], out: Value
) -> None:
    """Pack the field variables into the state at `out`."""
    words = dict.fromkeys(range(layout.words), emitter.constant(0))
    for slot in layout.slots:
        if slot.is_boxed:
            if isinstance(fields, StateFields):
                fields.store_boxed_field(slot, out)
            else:
                encode_field(emitter, slot, load_variable(emitter, fields[slot.field.name]), out)
            for word in range(slot.word, slot.word + slot.words):
                del words[word]
            continue
        if slot.width == 0:
            continue
        packed = pack(emitter, load_variable(emitter, fields[slot.field.name]))
        first, last = slot.offset // WORD_BITS, (slot.offset + slot.width - 1) // WORD_BITS
        total = (last - first + 1) * WORD_BITS
        start = emitter.constant(slot.offset - first * WORD_BITS)
        shifted = shift_left(emitter, emitter.resize(packed, total), start)
        for word in range(first, last + 1):
            shift = emitter.constant((word - first) * WORD_BITS)
            part = emitter.resize(shift_right(emitter, shifted, shift), WORD_BITS)
            words[word] = emitter.builder.or_(words[word], part)
    for word, value in words.items():
        emitter.builder.store(value, emitter.builder.gep(out, [emitter.constant(word)]))


def states_equal(emitter: FunctionEmitter, layout: Layout, one: Value, other: Value) -> Value:
    """Emit a comparison of two packed states that ignores their excluded bits."""
    builder, difference, first = emitter.builder, emitter.constant(0), 0
    if layout.words > _MAX_UNROLLED_WORDS:
        first, total = layout.words - 1, emitter.alloca(I64)
        builder.store(difference, total)

        def compare_word(word: Value) -> None:
            pair = (builder.load(builder.gep(each, [word])) for each in (one, other))
            builder.store(builder.or_(builder.load(total), builder.xor(*pair)), total)

        emitter.for_range(emitter.constant(first), compare_word)
        difference = builder.load(total)
    for word in range(first, layout.words):
        index = [emitter.constant(word)]
        pair = (builder.load(builder.gep(each, index)) for each in (one, other))
        changed_bits = builder.xor(*pair)
        if layout.has_excluded_bit and word == layout.words - 1:
            changed_bits = builder.shl(changed_bits, emitter.constant(1))
        difference = builder.or_(difference, changed_bits)
    return builder.icmp_unsigned("==", difference, emitter.constant(0))


def set_excluded_if(
    emitter: FunctionEmitter, layout: Layout, condition: Value, state: Value
) -> None:
    """Set the state's excluded bit if the condition is true."""
    builder = emitter.builder
    last = builder.gep(state, [emitter.constant(layout.words - 1)])
    bit = builder.shl(builder.zext(condition, I64), emitter.constant(WORD_BITS - 1))
    builder.store(builder.or_(builder.load(last), bit), last)


def is_excluded(emitter: FunctionEmitter, layout: Layout, state: Value) -> Value:
    """Emit a test of the state's excluded bit."""
    last = emitter.builder.gep(state, [emitter.constant(layout.words - 1)])
    return emitter.builder.icmp_signed("<", emitter.builder.load(last), emitter.constant(0))


def _load_field_bits(emitter: FunctionEmitter, state: Value, slot: FieldSlot) -> Value:
    if slot.width == 0:
        return emitter.constant(0, 1)
    first, last = slot.offset // WORD_BITS, (slot.offset + slot.width - 1) // WORD_BITS
    total = (last - first + 1) * WORD_BITS
    bits = emitter.constant(0, total)
    for word in range(first, last + 1):
        loaded = emitter.builder.load(emitter.builder.gep(state, [emitter.constant(word)]))
        wide = emitter.resize(loaded, total)
        shift = emitter.constant((word - first) * WORD_BITS)
        bits = emitter.builder.or_(bits, shift_left(emitter, wide, shift))
    start = emitter.constant(slot.offset - first * WORD_BITS)
    return emitter.resize(shift_right(emitter, bits, start), slot.width)
