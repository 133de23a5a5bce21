"""Emit iteration, lookup, update and construction of collections, whether dense or boxed.

An entry is a key and an item. A set or list has its elements as keys and no items; a bag's items
are its counts. An entry's position is its key's rank if the collection is dense, and its index
otherwise.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeAlias

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.codegen.values import array_runtime, cells, containers, ssa_values
from modelcheck.engines.native.codegen.values.canonical_order import key_comparator, search_entries
from modelcheck.engines.native.codegen.values.encoding import rank, unrank
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue
from modelcheck.engines.native.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality
from modelcheck.ir.sparse import is_boxed, is_rankable
from modelcheck.ir.type_relations import element_type, try_element_type
from modelcheck.ir.types import Type

EntryBody: TypeAlias = Callable[..., None]
"""Emits the body of a loop, given an entry's key and, for a map or bag, its item."""

COUNT: Final = ty.IntType(0, None)

_MAX_SMALL_DOMAIN: Final = 1024


def item_types(collection: Type) -> tuple[Type, ...]:
    """Return the type of a map's values or a bag's counts, and nothing for other collections."""
    match collection:
        case ty.MapType(value=value):
            return (value,)
        case ty.BagType(max_count=max_count):
            return (ty.IntType(0, max_count),)
        case _:
            return ()


def is_always_empty(collection: Type) -> bool:
    """Return whether the type is that of an empty literal."""
    parts = (element_type(collection), *item_types(collection))
    return any(isinstance(part, ty.NeverType) for part in parts)


def for_each_entry(
    emitter: FunctionEmitter, collection: TypedValue, body: EntryBody, *, with_items: bool = True
) -> None:
    """Emit a loop over a collection's entries: in canonical order, unless it is a list."""
    type_ = collection.type
    key_type = try_element_type(type_)
    if key_type is None:
        raise Unsupported(type_)
    if is_always_empty(type_):
        return

    if is_boxed(type_) or isinstance(type_, ty.ListType):
        positions = emitter.for_range(collection.parts[0])
    else:
        mask = containers.membership_mask(emitter, collection)
        positions = containers.for_each_set_bit(emitter, mask)
    with positions as position:
        if isinstance(type_, ty.ListType):
            key = containers.element_at(emitter, collection, position)
        elif is_boxed(type_):
            key = cells.view_cell(
                emitter, cells.entry_address(emitter, collection, position), key_type
            )
        else:
            key = unrank(emitter, position, key_type)
        if with_items and item_types(type_):
            body(key, item_at(emitter, collection, position))
        else:
            body(key)


def for_each_item(
    emitter: FunctionEmitter, collection: TypedValue, body: Callable[[TypedValue], None]
) -> None:
    """Emit a loop over the values of a map or the counts of a bag."""

    def visit(_: TypedValue, item: TypedValue) -> None:
        body(item)

    if is_boxed(collection.type) and not is_always_empty(collection.type):
        with emitter.for_range(collection.parts[0]) as index:
            body(item_at(emitter, collection, index))
    else:
        for_each_entry(emitter, collection, visit)


def entry_count(emitter: FunctionEmitter, collection: TypedValue) -> Value:
    """Emit `len(collection)`."""
    if is_boxed(collection.type):
        return collection.parts[0]
    if isinstance(collection.type, ty.ListType):
        # The bound decides the base case of a recursion over the list, which ends the inlining.
        return llvm.bounded(collection.parts[0], collection.type.length_bound)
    return ssa_values.popcount(emitter, containers.membership_mask(emitter, collection))


def item_at(emitter: FunctionEmitter, collection: TypedValue, position: Value) -> TypedValue:
    """Emit the value or count of the entry of a map or bag at `position`, which must exist."""
    if is_boxed(collection.type):
        entry = cells.entry_address(emitter, collection, position)
        address = cells.word_address(
            emitter, entry, cells.cell_words(element_type(collection.type))
        )
        return cells.view_cell(emitter, address, *item_types(collection.type))
    if isinstance(collection.type, ty.MapType):
        return containers.map_value_at(emitter, collection, position)
    (count_type,) = item_types(collection.type)
    return TypedValue(count_type, (containers.bag_count(emitter, collection, position),))


def find_entry(
    emitter: FunctionEmitter,
    collection: TypedValue,
    key: TypedValue,
    fits: Value,
    *,
    to_insert: bool = False,
) -> tuple[Value, Value]:
    """Emit the pair (whether a set, map or bag has `key`, its position).

    `key` and `fits` are the results of converting a value to the key type. The position of an
    absent key in a boxed collection is meaningless without `to_insert`.
    """
    builder = emitter.builder
    if not is_boxed(collection.type):
        position = rank(emitter, key)
        if isinstance(collection.type, ty.BagType):
            count = containers.bag_count(emitter, collection, position)
            is_present = emitter.differs(count, 0)
        else:
            is_present = ssa_values.has_bit(emitter, collection.parts[0], position)
        return builder.and_(fits, is_present), position
    name, one = f"{search_name(emitter, collection, key)} if {fits.text}", emitter.constant(1)
    found = builder.recall(name, I64)
    if found is not None and builder.is_assumed(builder.trunc(found, I1)):
        return emitter.true(), builder.lshr(found, one)
    if found is None or to_insert:
        found = _search_boxed(emitter, collection, key, fits, to_insert=to_insert)
        builder.remember(name, found)
    return builder.trunc(found, I1), builder.lshr(found, one)


def search_name(emitter: FunctionEmitter, collection: TypedValue, key: TypedValue) -> str:
    """Return a text that determines the result of a search, since arrays are immutable."""
    operands = (*collection.parts, *cells.to_words(emitter, key))
    # Equal words may stand for different values in different types.
    types = emitter.type_numbers.setdefault((collection.type, key.type), len(emitter.type_numbers))
    return f"search {types} {[operand.text for operand in operands]}"


def _search_boxed(
    emitter: FunctionEmitter,
    collection: TypedValue,
    key: TypedValue,
    fits: Value,
    *,
    to_insert: bool,
) -> Value:
    """Emit twice the position of a key, plus 1 if it is present."""
    builder, (length, array) = emitter.builder, collection.parts
    result, one = emitter.alloca(I64), emitter.constant(1)
    # A key that does not fit the key type is meaningless, so it searches no entries.
    searched = TypedValue(
        collection.type, (builder.select(fits, length, emitter.constant(0)), array)
    )

    def search() -> None:
        builder.store(search_entries(emitter, searched, key, to_insert=to_insert), result)

    if isinstance(collection.type, ty.MapType) and _is_small_domain(key.type):
        # Such a map usually has every key, and then a key's index is its rank.
        size = emitter.constant(cardinality(key.type))
        emitter.if_else(
            builder.icmp_unsigned("==", searched.parts[0], size),
            lambda: builder.store(builder.or_(builder.shl(rank(emitter, key), one), one), result),
            search,
        )
    else:
        search()
    return builder.load(result)


def _is_small_domain(type_: Type) -> bool:
    return is_rankable(type_) and 0 < cardinality(type_) <= _MAX_SMALL_DOMAIN


def count_of(emitter: FunctionEmitter, bag: TypedValue, key: TypedValue, fits: Value) -> Value:
    """Emit the count of an element in a bag; `key` and `fits` are as in `find_entry`."""
    builder = emitter.builder
    if not is_boxed(bag.type):
        count = containers.bag_count(emitter, bag, rank(emitter, key))
        return builder.select(fits, count, emitter.constant(0))
    is_present, position = find_entry(emitter, bag, key, fits)
    result = emitter.variable(0)
    with emitter.if_then(is_present):
        builder.store(item_at(emitter, bag, position).only, result)
    return builder.load(result)


def with_entry(
    emitter: FunctionEmitter, collection: TypedValue, key: TypedValue, *item: TypedValue
) -> TypedValue:
    """Emit a copy of a set, map or bag that has this entry, whose types must be the collection's.

    A count may have any integer type. It bails out if it does not fit, and removes the key if 0.
    """
    builder, type_ = emitter.builder, collection.type
    if not is_boxed(type_):
        key_rank = rank(emitter, key)
        match type_:
            case ty.SetType():
                return containers.with_bit(emitter, collection, key_rank)
            case ty.MapType():
                return containers.with_item_at(emitter, collection, key_rank, *item)
            case _:
                return containers.with_count(emitter, collection, key_rank, item[0].only)
    is_present, index = find_entry(emitter, collection, key, emitter.true(), to_insert=True)
    if isinstance(type_, ty.MapType):
        removed = builder.zext(is_present, I64)
        copy = containers.spliced(emitter, collection, index, removed, emitter.constant(1))
        address = cells.entry_address(emitter, copy, index)
        cells.store_cell(emitter, _entry(type_, key, item), address)
        return copy
    result = ssa_values.new_variable(emitter, collection)
    # A set that has the member keeps its array, and so is not encoded again.
    with emitter.if_then(emitter.true() if item else builder.not_(is_present)):
        is_kept = _check_count(emitter, type_, item)
        removed, inserted = builder.zext(is_present, I64), builder.zext(is_kept, I64)
        copy = containers.spliced(emitter, collection, index, removed, inserted)
        with emitter.if_then(is_kept):
            cells.store_cell(
                emitter, _entry(type_, key, item), cells.entry_address(emitter, copy, index)
            )
        result.store(emitter, copy)
    return result.load(emitter)


def _entry(collection: Type, key: TypedValue, item: tuple[TypedValue, ...]) -> TypedValue:
    return TypedValue(cells.entry_cell_type(collection), (key, *item)) if item else key


def _check_count(emitter: FunctionEmitter, type_: Type, item: tuple[TypedValue, ...]) -> Value:
    """Bail out if a bag's count does not fit; return whether the entry is stored."""
    if not isinstance(type_, ty.BagType):
        return emitter.true()
    limit = min(SATURATION_LIMIT, SATURATION_LIMIT if type_.max_count is None else type_.max_count)
    count = item[0].only
    emitter.bail_out_unless(emitter.builder.icmp_unsigned("<=", count, emitter.constant(limit)))
    return emitter.differs(count, 0)


def without_entry(emitter: FunctionEmitter, collection: TypedValue, position: Value) -> TypedValue:
    """Emit a copy of a set or map without the entry at `position`, which must exist."""
    if is_boxed(collection.type):
        return containers.spliced(
            emitter, collection, position, emitter.constant(1), emitter.constant(0)
        )
    if isinstance(collection.type, ty.SetType):
        return containers.without_bit(emitter, collection, position)
    return containers.without_item(emitter, collection, position)


def merge_entries(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue, keep: array_runtime.Keep
) -> TypedValue:
    """Emit the merge of two boxed sets or maps of the same type."""
    builder, stride = emitter.builder, emitter.constant(cells.entry_stride(left.type))
    result = ssa_values.new_variable(emitter, left)
    keeps_left = array_runtime.Keep.LEFT_ONLY in keep
    # A handler often sends nothing.  The result then shares its array, so it is not encoded again.
    with emitter.if_then(emitter.differs(right.parts[0], 0) if keeps_left else emitter.true()):
        words = builder.mul(builder.add(left.parts[0], right.parts[0]), stride)
        array = array_runtime.call_allocating(emitter, array_runtime.allocate, words)
        order = key_comparator(emitter, left.type)
        length = array_runtime.call_routine(
            emitter, array_runtime.merge, *left.parts, *right.parts, stride, order, int(keep), array
        )
        result.store(emitter, TypedValue(left.type, (length, array)))
    return result.load(emitter)


def sort_entries(emitter: FunctionEmitter, collection: TypedValue) -> None:
    """Sort a boxed collection by key, in place. No other value may share its array."""
    stride, order = cells.entry_stride(collection.type), key_comparator(emitter, collection.type)
    array_runtime.call_routine(emitter, array_runtime.sort, *collection.parts, stride, order)


class CollectionBuilder:
    """Emits code that builds a collection entry by entry, starting with an empty one."""

    def __init__(self, emitter: FunctionEmitter, type_: Type, *, is_sorted: bool = False) -> None:
        """`is_sorted` promises that the keys are added in strictly ascending order."""
        self._emitter, self.type = emitter, type_
        self._is_boxed = is_boxed(type_)
        self._appends = is_sorted or isinstance(type_, ty.ListType | ty.IterableType)
        self._variable = (
            TypedValue(type_, (cells.spill_words(emitter, [emitter.constant(0)] * 3),))
            if self._is_boxed
            else ssa_values.zeroed_variable(emitter, type_)
        )
        """A stack variable, or the vector that `array_runtime.insert` updates."""

    def value(self) -> TypedValue:
        """Emit the collection so far. The next `add` invalidates it."""
        if self._is_boxed:
            return TypedValue(
                self.type, tuple(cells.load_words(self._emitter, self._variable.only, 2))
            )
        return self._variable.load(self._emitter)

    def add(self, key: TypedValue, *item: TypedValue) -> None:
        """Append to a list, or set an entry as `with_entry` does; bail out if it does not fit.

        Requires: a count is not 0 if the bag already has the key.
        """
        emitter, type_ = self._emitter, self.type
        if not self._is_boxed:
            add = containers.list_append if isinstance(type_, ty.ListType) else with_entry
            self._variable.store(emitter, add(emitter, self.value(), key, *item))
            return
        if isinstance(type_, ty.ListType) and type_.max_length is not None:
            limit = emitter.constant(min(type_.max_length, SATURATION_LIMIT))
            emitter.bail_out_unless(
                emitter.builder.icmp_unsigned("<", self.value().parts[0], limit)
            )
        with emitter.if_then(_check_count(emitter, type_, item)):
            vector, stride = self._variable.only, cells.entry_stride(type_)
            if self._appends:
                slot = array_runtime.call_allocating(emitter, array_runtime.append, vector, stride)
            else:
                found = search_entries(emitter, self.value(), key, to_insert=True)
                slot = array_runtime.call_allocating(
                    emitter, array_runtime.insert, vector, stride, found
                )
            cells.store_cell(emitter, _entry(type_, key, item), slot)
