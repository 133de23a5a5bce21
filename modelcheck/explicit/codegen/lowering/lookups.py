"""Lower field access, `isinstance`, map lookup and list indexing."""

from __future__ import annotations

from modelcheck.explicit.abi.bailouts import Bailout
from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.abi.value_ranking import union_members_in_order
from modelcheck.explicit.codegen.llvm.emitter import FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.temporary_widths import join_types
from modelcheck.explicit.codegen.values.conversions import convert, try_convert
from modelcheck.explicit.codegen.values.entries import find_entry, item_at
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    load_variable,
    store_variable,
    zeroed_variable,
)
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.type_relations.bounds import same_erased_type
from modelcheck.ir.types import RecordType, Type, UnionType


def emit_attribute(emitter: FunctionEmitter, operand: TypedValue, name: str) -> TypedValue:
    """Emit a field read of a record or of a union of records."""
    if isinstance(operand.type, RecordType):
        names = [each for each, _ in operand.type.fields]
        part: TypedValue = operand.parts[names.index(name)]
        return part
    if not isinstance(operand.type, UnionType):
        raise Unsupported(operand.type)
    records = [part for part in operand.parts[1:] if isinstance(part.type, RecordType)]
    with_field = [part for part in records if part.type.field_type(name) is not None]
    if not with_field:
        raise Unsupported(name)
    if len(with_field) == 1:
        return emit_attribute(emitter, with_field[0], name)
    parts = [emit_attribute(emitter, part, name) for part in with_field]
    type_ = join_types([part.type for part in parts])
    result = zeroed_variable(emitter, type_)
    for index, member in enumerate(operand.parts[1:]):
        if member not in with_field:
            continue
        is_active = emitter.builder.icmp_unsigned("==", operand.parts[0], emitter.constant(index))
        with emitter.if_then(is_active):
            store_variable(
                emitter, convert(emitter, emit_attribute(emitter, member, name), type_), result
            )
    return load_variable(emitter, result)


def emit_isinstance(
    emitter: FunctionEmitter, operand: TypedValue, options: tuple[Type, ...]
) -> Value:
    """Emit `isinstance`, ignoring the bounds of the types."""

    def matches(type_: Type) -> bool:
        return any(same_erased_type(type_, option) for option in options)

    if not isinstance(operand.type, UnionType):
        return emitter.true() if matches(operand.type) else emitter.false()
    result = emitter.false()
    for index, option in enumerate(union_members_in_order(operand.type)):
        if matches(option):
            tag = emitter.constant(index)
            is_active = emitter.builder.icmp_unsigned("==", operand.parts[0], tag)
            result = emitter.builder.or_(result, is_active)
    return result


def find_key(emitter: FunctionEmitter, table: TypedValue, key: TypedValue) -> tuple[Value, Value]:
    """Emit the pair (whether a set, map or bag has `key`, the position of its entry)."""
    fits, converted = try_convert(emitter, key, element_type(table.type))
    return find_entry(emitter, table, converted, fits)


def emit_map_lookup(emitter: FunctionEmitter, table: TypedValue, key: TypedValue) -> TypedValue:
    """Emit `table[key]`; bail out if the key is missing."""
    is_present, position = find_key(emitter, table, key)
    emitter.bail_out_unless(is_present, Bailout.KEY)
    return item_at(emitter, table, position)


def normalise_index(emitter: FunctionEmitter, items: TypedValue, index: Value) -> Value:
    """Resolve a negative list index; bail out if it is out of range."""
    builder = emitter.builder
    length = items.parts[0]
    negative = builder.icmp_signed("<", index, emitter.constant(0))
    from_end = builder.add(index, length)
    absolute = builder.select(negative, from_end, index)
    emitter.bail_out_unless(builder.icmp_unsigned("<", absolute, length), Bailout.INDEX)
    return absolute
