"""SSA representation of values: records as their fields, collections as bits or arrays."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final, TypeGuard

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.abi.state_layout import WORD_BITS
from modelcheck.explicit.abi.value_ranking import union_members_in_order
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import (
    I1,
    I64,
    FunctionEmitter,
    LLVMType,
    Value,
    storage_int_type,
)
from modelcheck.ir.bit_width import SATURATION_LIMIT, bit_width, cardinality
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.types import (
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    TupleType,
    Type,
    UnionType,
    show_type,
)

MAX_COLLECTION_BITS: Final = 1 << 13
"""The width of the largest value that is packed into one integer."""

_MAX_ENUMERATED_VALUES: Final = 1 << 20


@dataclass(frozen=True)
class TypedValue:
    """A spec value as a tuple of LLVM values.

    A scalar is one integer; a record has one part per field; a union has a tag and one part per
    member. A set is a bitset; a map is a bitset of keys and the packed values; a list is a length
    and the packed elements; a bag is the packed counts. A boxed collection (see `ir.sparse`) is a
    length and the address of its entries (see `cells`).
    """

    type: Type
    parts: tuple[Any, ...]
    encoding: Value = field(default=None, compare=False)
    """The bits from which the value was unpacked, if any; they save packing it again."""

    @property
    def only(self) -> Value:
        """The single part of a scalar, set or bag."""
        return self.parts[0]


@dataclass(frozen=True)
class ReadOnlyVariable(TypedValue):
    """A variable that is never assigned, so it is its value and needs no stack memory."""


def checked_width(type_: Type) -> int:
    """Return the bit width of a type.

    Raises: `Unsupported` if it is too wide or unbounded.
    """
    width = bit_width(type_)
    if width > MAX_COLLECTION_BITS:
        bits = "an unbounded number of" if width >= SATURATION_LIMIT else f"{width:,}"
        why = f"a `{show_type(type_)}` takes {bits} bits, and the limit is {MAX_COLLECTION_BITS:,}"
        raise Unsupported(why, "use tighter bounds")
    return width


def checked_cardinality(type_: Type) -> int:
    """Return the number of values of a type. Raises `Unsupported` if they are too many to list."""
    count = cardinality(type_)
    if count > _MAX_ENUMERATED_VALUES:
        why = f"`{show_type(type_)}` has more than {_MAX_ENUMERATED_VALUES:,} values to try"
        raise Unsupported(why, "use tighter bounds")
    return count


def fits_in_int64(number: int) -> bool:
    """Return whether `number` fits in a signed 64-bit integer."""
    return -(1 << WORD_BITS - 1) <= number < 1 << WORD_BITS - 1


def _is_nested(ir_type: LLVMType) -> TypeGuard[tuple[LLVMType, ...]]:
    return isinstance(ir_type, tuple)


def llvm_types(type_: Type) -> tuple[LLVMType, ...]:
    """Return the LLVM types of a value's parts, nested like the parts."""
    match type_:
        case BoolType():
            return (I1,)
        case IntType() | EnumType() | SortType():
            return (I64,)
        case RecordType(fields=fields):
            return tuple(llvm_types(part) for _, part in fields)
        case TupleType(items=items):
            return tuple(llvm_types(item) for item in items)
        case UnionType():
            return (I64, *(llvm_types(member) for member in union_members_in_order(type_)))
        case _ if is_boxed(type_):
            return (I64, I64)
        case SetType() | BagType():
            return (storage_int_type(bit_width(type_)),)
        case MapType(key=key, value=value):
            count = cardinality(key)
            return (storage_int_type(count), storage_int_type(count * bit_width(value)))
        case ListType(element=element, max_length=int() as capacity):
            return (I64, storage_int_type(capacity * bit_width(element)))
        case NoneType() | NeverType():
            return ()
        case _:
            raise Unsupported(type_)


def zero_value(type_: Type) -> TypedValue:
    """Return the value whose encoding is all zeros: the first scalar, or an empty collection."""
    if isinstance(type_, IntType):
        low = type_.low or 0
        return TypedValue(type_, (llvm.Constant(I64, low if fits_in_int64(low) else 0),))
    if isinstance(type_, RecordType):
        return TypedValue(type_, tuple(zero_value(part) for _, part in type_.fields))
    if isinstance(type_, TupleType):
        return TypedValue(type_, tuple(zero_value(item) for item in type_.items))
    if isinstance(type_, UnionType):
        inner = (zero_value(member) for member in union_members_in_order(type_))
        return TypedValue(type_, (llvm.Constant(I64, 0), *inner))
    return TypedValue(type_, tuple(llvm.Constant(ir_type, 0) for ir_type in llvm_types(type_)))


def alloca_value(emitter: FunctionEmitter, type_: Type, name: str = "") -> TypedValue:
    """Allocate a stack variable whose parts are addresses; `name` labels it in the IR."""
    return TypedValue(type_, _alloca_parts(emitter, llvm_types(type_), name))


def _alloca_parts(
    emitter: FunctionEmitter, ir_types: tuple[LLVMType, ...], name: str
) -> tuple[Any, ...]:
    return tuple(
        _alloca_parts(emitter, ir_type, name)
        if _is_nested(ir_type)
        else emitter.alloca(ir_type, name)
        for ir_type in ir_types
    )


def _part_types(type_: Type) -> tuple[Type | None, ...]:
    """Return the type of each part that is a spec value, and `None` for each raw integer."""
    match type_:
        case RecordType(fields=fields):
            return tuple(part for _, part in fields)
        case TupleType(items=items):
            return items
        case UnionType():
            return (None, *union_members_in_order(type_))
        case _:
            return tuple(None for _ in llvm_types(type_))


def load_variable(emitter: FunctionEmitter, variable: TypedValue) -> TypedValue:
    if isinstance(variable, ReadOnlyVariable):
        return TypedValue(variable.type, variable.parts, variable.encoding)
    return TypedValue(variable.type, _load_parts(emitter, variable.type, variable.parts))


def _load_parts(emitter: FunctionEmitter, type_: Type, parts: tuple[Any, ...]) -> tuple[Any, ...]:
    return tuple(
        emitter.builder.load(part)
        if inner is None
        else TypedValue(inner, _load_parts(emitter, inner, part))
        for inner, part in zip(_part_types(type_), parts, strict=True)
    )


def store_variable(emitter: FunctionEmitter, value: TypedValue, variable: TypedValue) -> None:
    """Store a value, which must have the variable's type."""
    _store_parts(emitter, value.type, value.parts, variable.parts)


def _store_parts(
    emitter: FunctionEmitter, type_: Type, parts: tuple[Any, ...], addresses: tuple[Any, ...]
) -> None:
    for inner, part, address in zip(_part_types(type_), parts, addresses, strict=True):
        if inner is None:
            emitter.builder.store(part, address)
        else:
            _store_parts(emitter, inner, part.parts, address)


def zeroed_variable(emitter: FunctionEmitter, type_: Type) -> TypedValue:
    """Allocate a stack variable initialised to `zero_value(type_)`."""
    variable = alloca_value(emitter, type_)
    store_variable(emitter, zero_value(type_), variable)
    return variable
