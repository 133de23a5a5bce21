"""Lower field access, `isinstance`, map lookup and list indexing."""

from __future__ import annotations

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.ranking import union_members_in_order
from modelcheck.explicit.codegen.llvm.emitter import FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.type_bounds import join_types
from modelcheck.explicit.codegen.values.bit_fields import has_bit
from modelcheck.explicit.codegen.values.containers import item_at
from modelcheck.explicit.codegen.values.conversions import convert, try_convert
from modelcheck.explicit.codegen.values.encoding import rank
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    load,
    store,
    zeroed_variable,
)
from modelcheck.ir.type_relations.bounds import same_erased_type
from modelcheck.ir.types import MapType, RecordType, Type, UnionType


def attribute(emitter: FunctionEmitter, operand: TypedValue, name: str) -> TypedValue:
    """Give the field of a record, also where that is one of several kinds."""
    if isinstance(operand.type, RecordType):
        names = [each for each, _ in operand.type.fields]
        part: TypedValue = operand.parts[names.index(name)]
        return part
    if not isinstance(operand.type, UnionType):
        raise Unsupported(operand.type)
    found = [part for part in operand.parts[1:] if isinstance(part.type, RecordType)]
    having = [part for part in found if part.type.field_type(name) is not None]
    if not having:
        raise Unsupported(name)
    if len(having) == 1:
        return attribute(emitter, having[0], name)
    parts = [attribute(emitter, part, name) for part in having]
    type_ = join_types([part.type for part in parts])
    result = zeroed_variable(emitter, type_)
    for number, option in enumerate(operand.parts[1:]):
        if option not in having:
            continue
        is_it = emitter.builder.icmp_unsigned("==", operand.parts[0], emitter.number(number))
        with emitter.where(is_it):
            store(emitter, convert(emitter, attribute(emitter, option, name), type_), result)
    return load(emitter, result)


def is_instance(emitter: FunctionEmitter, operand: TypedValue, options: tuple[Type, ...]) -> Value:
    """Tell whether a value is of one of the types, whatever their bounds."""

    def wanted(type_: Type) -> bool:
        return any(same_erased_type(type_, option) for option in options)

    if not isinstance(operand.type, UnionType):
        return emitter.true() if wanted(operand.type) else emitter.false()
    held = emitter.false()
    for number, option in enumerate(union_members_in_order(operand.type)):
        if wanted(option):
            tag = emitter.number(number)
            is_it = emitter.builder.icmp_unsigned("==", operand.parts[0], tag)
            held = emitter.builder.or_(held, is_it)
    return held


def find_key(emitter: FunctionEmitter, table: TypedValue, key: TypedValue) -> tuple[Value, Value]:
    """Tell whether a map has a key, and give the key's number."""
    if not isinstance(table.type, MapType):
        raise Unsupported(table.type)
    fits, converted = try_convert(emitter, key, table.type.key)
    number = rank(emitter, converted)
    return emitter.builder.and_(fits, has_bit(emitter, table.parts[0], number)), number


def lookup(emitter: FunctionEmitter, table: TypedValue, key: TypedValue) -> TypedValue:
    """Give what a map has under a key; slow where it has none."""
    there, number = find_key(emitter, table, key)
    emitter.slow_unless(there)
    return item_at(emitter, table, number)


def normalise_index(emitter: FunctionEmitter, items: TypedValue, index: Value) -> Value:
    """Give a list's index from its start; slow where it is outside of the list."""
    builder = emitter.builder
    length = items.parts[0]
    negative = builder.icmp_signed("<", index, emitter.number(0))
    from_end = builder.add(index, length)
    at = builder.select(negative, from_end, index)
    emitter.slow_unless(builder.icmp_unsigned("<", at, length))
    return at
