"""Emit comparison functions that order cells as `ir.values.canonical_key` orders values."""

from __future__ import annotations

from modelcheck.explicit.abi.value_ranking import union_members_in_order
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.explicit.codegen.values import array_runtime
from modelcheck.explicit.codegen.values.array_runtime import (
    EQUAL,
    GREATER,
    LESS,
    call_routine,
    outlined_function,
)
from modelcheck.explicit.codegen.values.bit_fields import has_bit, popcount
from modelcheck.explicit.codegen.values.cells import (
    WORD_BYTES,
    cell_words,
    entry_stride,
    load_cell,
    load_words,
    spill,
    word_address,
)
from modelcheck.explicit.codegen.values.containers import (
    bag_count,
    element_at,
    for_each_set_bit,
    map_value_at,
    membership_mask,
)
from modelcheck.explicit.codegen.values.ssa_values import TypedValue
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.sparse_types import entry_type
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import (
    BagType,
    IterableType,
    ListType,
    MapType,
    RecordType,
    SetType,
    TupleType,
    Type,
    UnionType,
)


def comparator(emitter: FunctionEmitter, type_: Type) -> Value:
    """Return the address of `i64 (i64 left, i64 right)`, which compares two cells of this type."""
    return emitter.builder.ptrtoint(_comparison_function(emitter, type_), I64)


def _comparison_function(emitter: FunctionEmitter, type_: Type) -> LLVMObject:
    def body(inner: FunctionEmitter, left: Value, right: Value) -> Value:
        inner.builder.function.attributes.append("alwaysinline")
        _return_if_cells_differ(inner, type_, left, right)
        return inner.constant(EQUAL)

    return outlined_function(emitter, "compare", type_, 2, body)


def search_entries(emitter: FunctionEmitter, collection: TypedValue, key: TypedValue) -> Value:
    """Emit a binary search: twice the index at which `key` belongs, plus 1 if it is there."""
    stride = entry_stride(collection.type) * WORD_BYTES

    def body(inner: FunctionEmitter, count: Value, array: Value, wanted: Value) -> Value:
        builder, one = inner.builder, inner.constant(1)
        low, high = inner.alloca(I64), inner.alloca(I64)
        builder.store(inner.constant(0), low)
        builder.store(count, high)
        again = inner.new_block("again")
        inner.continue_in(again)
        start, stop = builder.load(low), builder.load(high)
        _return_if(inner, builder.icmp_unsigned(">=", start, stop), builder.shl(start, one))
        middle = builder.lshr(builder.add(start, stop), one)
        entry = builder.add(array, builder.mul(middle, inner.constant(stride)))
        order = builder.call(_comparison_function(inner, key.type), [entry, wanted])
        is_equal = builder.icmp_unsigned("==", order, inner.constant(EQUAL))
        _return_if(inner, is_equal, builder.or_(builder.shl(middle, one), one))
        is_less = builder.icmp_unsigned("==", order, inner.constant(LESS))
        builder.store(builder.select(is_less, builder.add(middle, one), start), low)
        builder.store(builder.select(is_less, stop, middle), high)
        inner.jump(again)
        return start

    function = outlined_function(emitter, "search", collection.type, 3, body)
    return emitter.builder.call(function, [*collection.parts, spill(emitter, key)])


def key_comparator(emitter: FunctionEmitter, collection: Type) -> Value:
    """Return the comparator for the entries of a collection by their keys, which come first."""
    return comparator(emitter, element_type(collection))


def compare_entries(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue, length: Value
) -> Value:
    """Emit a comparison of the first `length` entries of two boxed collections of one type."""
    order = comparator(emitter, entry_type(left.type))
    arrays = left.parts[1], right.parts[1]
    return call_routine(
        emitter, array_runtime.compare, length, *arrays, entry_stride(left.type), order
    )


def _return_if(emitter: FunctionEmitter, condition: Value, result: Value) -> None:
    decided, undecided = emitter.new_block("decided"), emitter.new_block("equal")
    emitter.builder.cbranch(condition, decided, undecided)
    emitter.builder.position_at_end(decided)
    emitter.builder.ret(result)
    emitter.builder.position_at_end(undecided)


def _return_if_numbers_differ(emitter: FunctionEmitter, left: Value, right: Value) -> None:
    builder = emitter.builder
    is_less = builder.icmp_signed("<", left, right)
    result = builder.select(is_less, emitter.constant(LESS), emitter.constant(GREATER))
    _return_if(emitter, builder.icmp_signed("!=", left, right), result)


def _return_if_cells_differ(
    emitter: FunctionEmitter, type_: Type, left: Value, right: Value
) -> None:
    def compare_part(part: Type, offset: int) -> None:
        addresses = (word_address(emitter, each, offset) for each in (left, right))
        _return_if_cells_differ(emitter, part, *addresses)

    def compare_parts(parts: tuple[Type, ...]) -> None:
        offset = 0
        for part in parts:
            compare_part(part, offset)
            offset += cell_words(part)

    def compare_first_words() -> Value:
        (one,), (other,) = load_words(emitter, left, 1), load_words(emitter, right, 1)
        _return_if_numbers_differ(emitter, one, other)
        return one

    match type_:
        case RecordType(fields=fields):
            compare_parts(tuple(part for _, part in fields))
        case TupleType(items=items):
            compare_parts(items)
        case UnionType():
            tag = compare_first_words()
            for index, member in enumerate(union_members_in_order(type_)):
                is_active = emitter.builder.icmp_unsigned("==", tag, emitter.constant(index))
                with emitter.if_then(is_active):
                    compare_part(member, 1)
        case ListType() | IterableType():
            _return_if_lists_differ(
                emitter, load_cell(emitter, left, type_), load_cell(emitter, right, type_)
            )
        case SetType() | MapType() | BagType():
            one, other = load_cell(emitter, left, type_), load_cell(emitter, right, type_)
            if is_boxed(type_):
                _return_if_numbers_differ(emitter, one.parts[0], other.parts[0])
                _return_if_entries_differ(emitter, one, other, one.parts[0])
            else:
                _return_if_dense_collections_differ(emitter, one, other)
        case _ if cell_words(type_):
            compare_first_words()
        case _:
            pass


def _return_if_values_differ(emitter: FunctionEmitter, left: TypedValue, right: TypedValue) -> None:
    _return_if_cells_differ(emitter, left.type, spill(emitter, left), spill(emitter, right))


def _return_if_entries_differ(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue, length: Value
) -> None:
    result = compare_entries(emitter, left, right, length)
    differs = emitter.builder.icmp_unsigned("!=", result, emitter.constant(EQUAL))
    _return_if(emitter, differs, result)


def _return_if_lists_differ(emitter: FunctionEmitter, left: TypedValue, right: TypedValue) -> None:
    lengths = left.parts[0], right.parts[0]
    common = emitter.builder.select(emitter.builder.icmp_unsigned("<", *lengths), *lengths)
    if is_boxed(left.type):
        _return_if_entries_differ(emitter, left, right, common)
    else:
        emitter.for_range(
            common,
            lambda index: _return_if_values_differ(
                emitter, element_at(emitter, left, index), element_at(emitter, right, index)
            ),
        )
    _return_if_numbers_differ(emitter, *lengths)


def _return_if_dense_collections_differ(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue
) -> None:
    """Compare the sizes, then key by key: of two collections, the one that has the key is less."""
    builder = emitter.builder
    one, other = membership_mask(emitter, left), membership_mask(emitter, right)
    _return_if_numbers_differ(emitter, popcount(emitter, one), popcount(emitter, other))

    def compare_at(key: Value) -> None:
        present = (builder.zext(has_bit(emitter, each, key), I64) for each in (other, one))
        _return_if_numbers_differ(emitter, *present)
        if isinstance(left.type, MapType):
            _return_if_values_differ(
                emitter, map_value_at(emitter, left, key), map_value_at(emitter, right, key)
            )
        elif isinstance(left.type, BagType):
            _return_if_numbers_differ(
                emitter, bag_count(emitter, left, key), bag_count(emitter, right, key)
            )

    keys = builder.xor(one, other) if isinstance(left.type, SetType) else builder.or_(one, other)
    for_each_set_bit(emitter, keys, compare_at)
