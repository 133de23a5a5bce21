"""Emit range-checked conversions between bounded types, and into and out of unions."""

from __future__ import annotations

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.abi.value_ranking import union_members_in_order
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I1, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.bit_fields import extract_field
from modelcheck.explicit.codegen.values.containers import (
    bag_count,
    element_at,
    for_each_set_bit,
    list_append,
    map_insert,
    set_insert,
    with_count,
)
from modelcheck.explicit.codegen.values.encoding import rank, unpack, unrank
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    alloca_value,
    checked_cardinality,
    checked_width,
    fits_in_int64,
    load_variable,
    store_variable,
    zero_value,
    zeroed_variable,
)
from modelcheck.ir.type_relations.bounds import same_erased_type
from modelcheck.ir.types import (
    BagType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    StrType,
    TupleType,
    Type,
    UnionType,
)


def convert(emitter: FunctionEmitter, value: TypedValue, type_: Type) -> TypedValue:
    """Convert a value to another type; bail out if it does not fit."""
    fits, converted = try_convert(emitter, value, type_)
    if not _is_constant_true(fits):
        emitter.bail_out_unless(fits)
    return converted


def try_convert(
    emitter: FunctionEmitter, value: TypedValue, type_: Type
) -> tuple[Value, TypedValue]:
    """Return whether a value fits another type, and the converted value, valid if it does.

    A collection with an element that does not fit bails out.
    """
    if value.type == type_:
        return emitter.true(), value
    match [value.type, type_]:
        case IntType() as have, IntType() as into:
            return _in_range(emitter, value, have, into), TypedValue(type_, value.parts)
        case StrType() as have, StrType() as into:
            return _convert_string(emitter, value, have, into)
        case UnionType(), _:
            return _convert_from_union(emitter, value, type_)
        case _, UnionType() as into:
            return _convert_to_union(emitter, value, into)
        case RecordType(), RecordType(fields=fields):
            return _convert_parts(emitter, value, type_, tuple(part for _, part in fields))
        case TupleType(), TupleType(items=items):
            return _convert_parts(emitter, value, type_, items)
        case NeverType(), _:
            return emitter.false(), zero_value(type_)
        case _, NeverType():
            return emitter.false(), zero_value(type_)
        case SetType(element=element), SetType(element=other) as into:
            return emitter.true(), _convert_set(emitter, value, element, into, other)
        case MapType() as have, MapType() as into:
            return emitter.true(), _convert_map(emitter, value, have, into)
        case ListType() as have, ListType() as into:
            return emitter.true(), _convert_list(emitter, value, have, into)
        case BagType() as have, BagType() as into:
            return emitter.true(), _convert_bag(emitter, value, have, into)
        case (NoneType() | EnumType() | SortType(), _) | (_, NoneType() | EnumType() | SortType()):
            return emitter.false(), zero_value(type_)
        case _:
            raise Unsupported((value.type, type_))


def _convert_string(
    emitter: FunctionEmitter, value: TypedValue, source_type: StrType, type_: StrType
) -> tuple[Value, TypedValue]:
    """Map an index among one type's strings to the index among another's."""
    builder, fits = emitter.builder, emitter.true()
    if source_type.members == type_.members:
        return fits, TypedValue(type_, value.parts)
    result = emitter.constant(0)
    for index, string in enumerate(source_type.members):
        is_this = builder.icmp_unsigned("==", value.only, emitter.constant(index))
        if string in type_.members:
            result = builder.select(is_this, emitter.constant(type_.members.index(string)), result)
        else:
            fits = builder.and_(fits, builder.not_(is_this))
    return fits, TypedValue(type_, (result,))


def _convert_parts(
    emitter: FunctionEmitter, value: TypedValue, type_: Type, types: tuple[Type, ...]
) -> tuple[Value, TypedValue]:
    if len(value.parts) != len(types):
        return emitter.false(), zero_value(type_)
    fits = emitter.true()
    parts: list[TypedValue] = []
    for part, into in zip(value.parts, types, strict=True):
        fits_here, converted = try_convert(emitter, part, into)
        fits = emitter.builder.and_(fits, fits_here)
        parts.append(converted)
    return fits, TypedValue(type_, tuple(parts))


def _in_range(
    emitter: FunctionEmitter, value: TypedValue, source_type: IntType, type_: IntType
) -> Value:
    within = emitter.true()
    if type_.low is not None and (source_type.low is None or source_type.low < type_.low):
        within = _compare_with_bound(emitter, ">=", value, type_.low)
    if type_.high is not None and (source_type.high is None or source_type.high > type_.high):
        below = _compare_with_bound(emitter, "<=", value, type_.high)
        within = below if _is_constant_true(within) else emitter.builder.and_(within, below)
    return within


def _compare_with_bound(
    emitter: FunctionEmitter, relation: str, value: TypedValue, bound: int
) -> Value:
    """Compare an integer with a constant that may not fit in 64 bits."""
    if fits_in_int64(bound):
        return emitter.builder.icmp_signed(relation, value.only, emitter.constant(bound))
    holds = (bound < 0) == (relation == ">=")
    return emitter.true() if holds else emitter.false()


def _convert_from_union(
    emitter: FunctionEmitter, value: TypedValue, type_: Type
) -> tuple[Value, TypedValue]:
    builder = emitter.builder
    tag, *members = value.parts
    result = alloca_value(emitter, type_)
    fits = emitter.alloca(I1)
    store_variable(emitter, zero_value(type_), result)
    builder.store(emitter.false(), fits)
    for index, member in enumerate(members):
        if not _may_convert(member.type, type_):
            continue
        is_active = builder.icmp_unsigned("==", tag, emitter.constant(index))
        with emitter.if_then(is_active):
            fits_here, converted = try_convert(emitter, member, type_)
            builder.store(fits_here, fits)
            store_variable(emitter, converted, result)
    return builder.load(fits), load_variable(emitter, result)


def _convert_to_union(
    emitter: FunctionEmitter, value: TypedValue, type_: UnionType
) -> tuple[Value, TypedValue]:
    members = union_members_in_order(type_)
    chosen = next((i for i, o in enumerate(members) if same_erased_type(value.type, o)), None)
    if chosen is None:
        return emitter.false(), zero_value(type_)
    parts = [zero_value(member) for member in members]
    fits, parts[chosen] = try_convert(emitter, value, members[chosen])
    return fits, TypedValue(type_, (emitter.constant(chosen), *parts))


def _convert_set(
    emitter: FunctionEmitter, value: TypedValue, element: Type, type_: SetType, target_element: Type
) -> TypedValue:
    if element == target_element:
        return TypedValue(type_, value.parts)
    result = zeroed_variable(emitter, type_)

    def add(element_rank: Value) -> None:
        member = convert(emitter, unrank(emitter, element_rank, element), target_element)
        store_variable(emitter, set_insert(emitter, load_variable(emitter, result), member), result)

    for_each_set_bit(emitter, value.only, add)
    return load_variable(emitter, result)


def _convert_map(
    emitter: FunctionEmitter, value: TypedValue, source_type: MapType, type_: MapType
) -> TypedValue:
    if source_type.key == type_.key and source_type.value == type_.value:
        return TypedValue(type_, value.parts)
    result = zeroed_variable(emitter, type_)

    def add(key_rank: Value) -> None:
        key = convert(emitter, unrank(emitter, key_rank, source_type.key), type_.key)
        inner = unpack(
            emitter,
            extract_field(emitter, value.parts[1], key_rank, checked_width(source_type.value)),
            source_type.value,
        )
        converted = convert(emitter, inner, type_.value)
        store_variable(
            emitter, map_insert(emitter, load_variable(emitter, result), key, converted), result
        )

    for_each_set_bit(emitter, value.parts[0], add)
    return load_variable(emitter, result)


def _convert_list(
    emitter: FunctionEmitter, value: TypedValue, source_type: ListType, type_: ListType
) -> TypedValue:
    length, data = value.parts
    capacity = type_.max_length
    if capacity is None or source_type.max_length is None:
        raise Unsupported(type_)
    if source_type.max_length > capacity:
        fits = emitter.builder.icmp_unsigned("<=", length, emitter.constant(capacity))
        emitter.bail_out_unless(fits)
    if source_type.element == type_.element:
        width = capacity * checked_width(type_.element)
        return TypedValue(type_, (length, emitter.resize(data, width)))
    result = zeroed_variable(emitter, type_)

    def add(index: Value) -> None:
        element = convert(emitter, element_at(emitter, value, index), type_.element)
        store_variable(
            emitter, list_append(emitter, load_variable(emitter, result), element), result
        )

    emitter.for_range(length, add)
    return load_variable(emitter, result)


def _convert_bag(
    emitter: FunctionEmitter, value: TypedValue, source_type: BagType, type_: BagType
) -> TypedValue:
    if source_type == type_:
        return value
    if source_type.max_count is None or type_.max_count is None:
        raise Unsupported(type_)
    result = zeroed_variable(emitter, type_)

    def add(element_rank: Value) -> None:
        count = bag_count(emitter, value, element_rank)
        with emitter.if_then(emitter.builder.icmp_unsigned("!=", count, emitter.constant(0))):
            member = convert(
                emitter, unrank(emitter, element_rank, source_type.element), type_.element
            )
            store_variable(
                emitter,
                with_count(emitter, load_variable(emitter, result), rank(emitter, member), count),
                result,
            )

    emitter.for_range(emitter.constant(checked_cardinality(source_type.element)), add)
    return load_variable(emitter, result)


def _may_convert(member: Type, type_: Type) -> bool:
    """Return whether some value of a union member can have the type."""
    targets = type_.options if isinstance(type_, UnionType) else (type_,)
    return any(same_erased_type(member, target) for target in targets)


def _is_constant_true(condition: Value) -> bool:
    return isinstance(condition, llvm.Constant) and bool(condition.constant)
