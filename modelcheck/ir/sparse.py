"""Choose between the dense and the sparse representation of each collection type.

A dense collection is a bit vector with room for every possible element.  A collection for which
that is too large, or impossible, is *boxed*: compiled code refers to a sorted array of its entries,
and a state stores that array inline, up to a capacity (see `SparseType`), unless the bit vector
is smaller.

The type alone decides.  A dense collection has at most 512 bits, and a dense bag at most 64
possible elements.  An element that has no rank, or is boxed itself, makes its collection boxed.
Boxed temporaries are immutable arrays in an arena on the stack.  Only fields have capacities, which
grow on overflow (decision 036), so no analysis has to predict the size of a temporary.

Bit vectors are fastest while they fit in a few registers, but their compile time and cost per
operation grow with the number of possible elements.  Arrays cost what they hold, and share one
small run-time library (`engines/native/codegen/values/array_runtime.py`).  Inline storage keeps a
state a flat vector that depends only on its content, so the kernel hashes, compares and copies it
without knowing its type.

The price is that every state has room for the largest value of each field, and that symmetry
reduction sorts the arrays again after each permutation.  If the temporaries exceed the arena's 512
KiB, compiled code bails out to the Python engine.  It does the same for an unrepresentable value or
an evaluation error, so it never formats a message.

Rejected: interning values needs a table that all workers share, and makes order and colouring
depend on the order of discovery.  Arrays that are held in wide integers compile as slowly as bit
vectors of their size.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import lru_cache
from types import MappingProxyType
from typing import Any, Final, TypeVar

from modelcheck.ir import bit_width as bit_widths
from modelcheck.ir import types as ty
from modelcheck.ir.module import Field, Typed
from modelcheck.ir.type_relations import element_type
from modelcheck.ir.types import Type
from modelcheck.ir.values import BagValue, MapValue, Record, Value

MAX_DENSE_BITS: Final = 512
"""The widest dense collection. Beyond it, bit vectors are slow to compile and mostly empty."""

MAX_DENSE_BAG_ELEMENTS: Final = 64
"""The most possible elements of a dense bag, whose operations visit every one of them."""

MAX_RANKED_BITS: Final = 13
"""The widest set or map that a lookup table can rank, as an element of a dense collection."""

MIN_CAPACITY: Final = 4

_MIN_ABSTRACT_CAPACITY: Final = 32
"""The states of a refined spec are not stored, so spare capacity costs no memory."""

_NO_SIZES: Final = MappingProxyType[str, int]({})

_T = TypeVar("_T", bound=ty.SetType | ty.MapType | ty.BagType | ty.ListType)


@lru_cache(maxsize=4096)  # the code generator asks at each use of a value
def is_boxed(type_: Type) -> bool:
    """Return whether the type is a collection that is represented as an array of entries."""
    match type_:
        case ty.SetType(element=key):
            is_dense = is_rankable(key)
        case ty.MapType(key=key, value=value):
            is_dense = is_rankable(key) and is_flat(value)
        case ty.BagType(element=key, max_count=count):
            is_small = is_rankable(key) and bit_widths.cardinality(key) <= MAX_DENSE_BAG_ELEMENTS
            is_dense = is_small and count is not None and count < bit_widths.SATURATION_LIMIT
        case ty.ListType(element=element, max_length=length):
            is_dense = (
                is_flat(element) and length is not None and length < bit_widths.SATURATION_LIMIT
            )
        case _:
            return isinstance(type_, ty.IterableType)
    return not is_dense or bit_widths.bit_width(type_) > MAX_DENSE_BITS


def is_flat(type_: Type) -> bool:
    """Return whether the values of the type are packed into bits, without any boxed part."""
    match type_:
        case ty.IntType(low=int() as low, high=int() as high):
            return max(high - low, -low, high) < bit_widths.SATURATION_LIMIT
        case ty.IntType() | ty.TupleType():
            return False
        case ty.RecordType() | ty.UnionType():
            return all(map(is_flat, _part_types(type_)))
        case _:
            return not is_boxed(type_)


def has_boxed_part(type_: Type) -> bool:
    """Return whether the type is boxed, or is a record or union with a boxed part."""
    return is_boxed(type_) or any(map(has_boxed_part, _part_types(type_)))


def is_rankable(type_: Type) -> bool:
    """Return whether compiled code can number the values of the type in canonical order."""
    match type_:
        case ty.RecordType() | ty.UnionType():
            has_ranks = all(map(is_rankable, _part_types(type_)))
            return has_ranks and bit_widths.cardinality(type_) < bit_widths.SATURATION_LIMIT
        case ty.MapType(value=value) if not is_rankable(value):
            return False
        case ty.SetType() | ty.MapType():
            return bit_widths.bit_width(type_) <= MAX_RANKED_BITS and not is_boxed(type_)
        case ty.ListType() | ty.BagType():
            return False
        case _:
            return is_flat(type_)


def _part_types(type_: Type) -> tuple[Type, ...]:
    match type_:
        case ty.RecordType(fields=fields):
            return tuple(part for _, part in fields)
        case ty.UnionType(options=parts) | ty.TupleType(items=parts):
            return parts
        case _:
            return ()


def sparsify(module: Typed, sizes: Mapping[str, int] = _NO_SIZES) -> Typed:
    """Return the module with a capacity for each boxed collection in its fields.

    `sizes` has the number of entries that must fit, by place; see `collection_sizes`. A module
    without such a collection is returned unchanged.

    Requires: the field types are bounded.
    """
    spare = max(_MIN_ABSTRACT_CAPACITY, 2 * max(sizes.values(), default=0))
    fields = sparse_fields(module.fields, lambda place: _with_headroom(sizes.get(place, 0)))
    refinements = tuple(
        replace(
            refinement,
            abstract=replace(
                refinement.abstract,
                fields=sparse_fields(refinement.abstract.fields, lambda _: spare),
            ),
        )
        for refinement in module.refinements
    )
    if (fields, refinements) == (module.fields, module.refinements):
        return module
    return replace(module, fields=fields, refinements=refinements)


def sparse_fields(fields: tuple[Field, ...], capacity: Callable[[str], int]) -> tuple[Field, ...]:
    """Return the fields with the capacity that `capacity` gives for each place."""
    return tuple(
        replace(field, type=storage_type(field.type, capacity, field.name)) for field in fields
    )


def _with_headroom(size: int) -> int:
    """Grow geometrically, because each overflow restarts the search."""
    return max(MIN_CAPACITY, size + (size + 1) // 2)


def storage_type(type_: Type, capacity: Callable[[str], int] | None, place: str = "") -> Type:
    """Return the type with the given capacities, or without any if `capacity` is `None`."""

    def inner(part: Type, step: str = "") -> Type:
        return storage_type(part, capacity, place + step)

    def smaller(
        dense: ty.SetType | ty.MapType | ty.BagType, sparse_class: type[bit_widths.SparseType]
    ) -> Type:
        if capacity is None or not is_boxed(value_type(dense)):
            return dense
        key = value_type(element_type(dense))
        sparse = _recast(
            sparse_class, dense, capacity=min(capacity(place), bit_widths.cardinality(key))
        )
        return dense if is_rankable(key) and is_dense_smaller(dense, sparse) else sparse

    match type_:
        case ty.RecordType(name=name, fields=fields):
            parts = tuple((field, inner(part, f"/{name}.{field}")) for field, part in fields)
            return replace(type_, fields=parts)
        case ty.UnionType(options=options):
            return ty.UnionType(tuple(map(inner, options)))
        case ty.ListType(element=element, max_length=length):
            dense = _recast(ty.ListType, type_, element=inner(element, "/element"))
            if capacity and is_boxed(value_type(dense)) and (length or 0) > 4 * capacity(place):
                return _recast(bit_widths.SparseListType, dense, capacity=capacity(place))
            return dense
        case ty.SetType(element=element):
            return smaller(
                _recast(ty.SetType, type_, element=inner(element, "/key")), bit_widths.SparseSetType
            )
        case ty.MapType(key=key, value=value):
            key, value = inner(key, "/key"), inner(value, "/value")
            return smaller(
                _recast(ty.MapType, type_, key=key, value=value), bit_widths.SparseMapType
            )
        case ty.BagType(element=element):
            return smaller(
                _recast(ty.BagType, type_, element=inner(element, "/key")), bit_widths.SparseBagType
            )
        case _:
            return type_


def _recast(cls: type[_T], source: Type, **changes: object) -> _T:
    """Return an instance of `cls` with the attributes that it shares with `source`."""
    names = (field.name for field in dataclasses.fields(cls) if hasattr(source, field.name))
    attributes: dict[str, Any] = {name: getattr(source, name) for name in names} | changes
    return cls(**attributes)


def is_dense_smaller(dense: Type, sparse: Type) -> bool:
    """Return whether a bit vector takes no more room than an array."""
    return bit_widths.bit_width(dense) <= bit_widths.bit_width(sparse)


def value_type(type_: Type) -> Type:
    """Return a storage type without its capacities."""
    return storage_type(type_, None)


def collection_sizes(field: Field, value: Value) -> dict[str, int]:
    """Return the largest number of entries of the collections in a value, by place."""
    sizes: dict[str, int] = {}
    for place, size in _sizes(value, field.name):
        sizes[place] = max(size, sizes.get(place, 0))
    return sizes


def _sizes(value: Value, place: str) -> Iterator[tuple[str, int]]:
    match value:
        case Record(type_name=name, names=names, values=values):
            for field, part in zip(names, values, strict=True):
                yield from _sizes(part, f"{place}/{name}.{field}")
        case tuple():
            yield place, len(value)
            for element in value:
                yield from _sizes(element, f"{place}/element")
        case frozenset():
            yield place, len(value)
            for member in value:
                yield from _sizes(member, f"{place}/key")
        case MapValue(items=items) | BagValue(counts=items):
            yield place, len(items)
            for key, item in items:
                yield from _sizes(key, f"{place}/key")
                yield from _sizes(item, f"{place}/value")
        case _:
            return
