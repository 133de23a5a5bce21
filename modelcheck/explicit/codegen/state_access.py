"""Emit loads, stores and comparisons of packed state vectors."""

from __future__ import annotations

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.abi.state_layout import WORD_BITS, FieldSlot, Layout
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.bit_fields import shift_left, shift_right
from modelcheck.explicit.codegen.values.encoding import pack, unpack
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    alloca_value,
    load_variable,
    store_variable,
)


def load_state(emitter: FunctionEmitter, layout: Layout, state: Value) -> dict[str, TypedValue]:
    """Unpack a state into one stack variable per field."""
    fields: dict[str, TypedValue] = {}
    for slot in layout.slots:
        name, type_ = slot.field.name, slot.field.type
        try:
            fields[name] = alloca_value(emitter, type_, name)
            store_variable(
                emitter,
                unpack(emitter, _load_field_bits(emitter, state, slot), type_),
                fields[name],
            )
        except Unsupported as unsupported:
            unsupported.set_span(slot.field.span)
            raise
    return fields


def store_state(
    emitter: FunctionEmitter, layout: Layout, fields: dict[str, TypedValue], out: Value
) -> None:
    """Pack the field variables into the state at `out`."""
    words: list[Value] = [emitter.constant(0)] * layout.words
    for slot in layout.slots:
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
    for word, value in enumerate(words):
        emitter.builder.store(value, emitter.builder.gep(out, [emitter.constant(word)]))


def states_equal(emitter: FunctionEmitter, layout: Layout, one: Value, other: Value) -> Value:
    """Emit a comparison of two packed states that ignores their excluded bits."""
    builder, difference = emitter.builder, emitter.constant(0)
    for word in range(layout.words):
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
