"""SSA representation of values: records as scalarised fields, collections as bit vectors."""

from __future__ import annotations

from dataclasses import dataclass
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
"""The width of the largest collection that is held in registers and on the stack."""


@dataclass(frozen=True)
class TypedValue:
    """A spec value as a tuple of LLVM values.

    A scalar is one integer; a record has one part per field; a union has a tag and one part per
    member. A set is a bitset; a map is a bitset of keys and the packed values; a list is a length
    and the packed elements; a bag is the packed counts.
    """

    type: Type
    parts: tuple[Any, ...]

    @property
    def only(self) -> Value:
        """The single part of a scalar, set or bag."""
        return self.parts[0]


def checked_width(type_: Type) -> int:
    """Return the bit width of a type.

    Raises: `Unsupported` if it is too wide or unbounded.
    """
    return _check_width_limit(type_, 0 if isinstance(type_, NeverType) else bit_width(type_))


def _check_width_limit(type_: Type, width: int) -> int:
    if width > MAX_COLLECTION_BITS:
        raise _too_large_error(type_, width)
    return width


def checked_cardinality(type_: Type) -> int:
    """Return the number of values of a type. Raises `Unsupported` like `checked_width`."""
    count = 0 if isinstance(type_, NeverType) else cardinality(type_)
    if count > MAX_COLLECTION_BITS:
        raise _too_large_error(SetType(type_), count)
    return count


def _too_large_error(type_: Type, width: int) -> Unsupported:
    bits_ = "an unbounded number of" if width >= SATURATION_LIMIT else f"{width:,}"
    why = f"a `{show_type(type_)}` takes {bits_} bits, and the limit is {MAX_COLLECTION_BITS:,}"
    return Unsupported(why, _suggest_alternative(type_))


def _suggest_alternative(type_: Type) -> str | None:
    """Return a hint for a collection that is too large."""
    match type_:
        case SetType(element=IntType()) | BagType(element=IntType()):
            return "use tighter integer bounds"
        case SetType(element=element) | BagType(element=element):
            annotation = f"Annotated[list[{show_type(element)}], MaxLen(8)]"
            return f"if it holds few elements at a time, use a sorted `{annotation}`"
        case MapType():
            annotation = "Annotated[list[Entry], MaxLen(8)]"
            return (
                f"if it holds few keys at a time, use a sorted `{annotation}` of key-value records"
            )
        case ListType():
            return "use a smaller `MaxLen`"
        case _:
            return None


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
        case SetType(element=element):
            return (storage_int_type(checked_cardinality(element)),)
        case MapType(key=key, value=value):
            count = cardinality(key)
            if count > MAX_COLLECTION_BITS:
                raise _too_large_error(type_, bit_width(type_))
            return (
                storage_int_type(count),
                storage_int_type(_check_width_limit(type_, count * checked_width(value))),
            )
        case ListType(element=element, max_length=int() as capacity) if fits_in_int64(capacity):
            return (
                I64,
                storage_int_type(_check_width_limit(type_, capacity * checked_width(element))),
            )
        case BagType(element=element, max_count=int() as capacity) if fits_in_int64(capacity):
            return (
                storage_int_type(
                    _check_width_limit(type_, checked_cardinality(element) * capacity.bit_length())
                ),
            )
        case ListType(max_length=int() as capacity) | BagType(max_count=int() as capacity):
            message = f"{capacity:,} does not fit in the 64-bit integers of compiled code"
            raise Unsupported(message)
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
