"""SSA representation of values: records as scalarised fields, collections as bit vectors."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final, TypeGuard

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.layout import WORD_BITS
from modelcheck.explicit.abi.ranking import union_members_in_order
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
"""The bits of the largest collection that is kept in registers and on the stack."""


@dataclass(frozen=True)
class TypedValue:
    """A value, as parts.

    Of a scalar one number; of a record a part per field; of a union the number of the option
    and a part per option; of a set its bits; of a map the bits of its keys and its values; of a
    list its length and its elements; of a bag its counts.
    """

    type: Type
    parts: tuple[Any, ...]

    @property
    def only(self) -> Value:
        """The number of a scalar, or the bits of a set or bag."""
        return self.parts[0]


def checked_width(type_: Type) -> int:
    """Give the bits of a value of the type.

    Raises: `Unsupported` when there are too many, as where a type has no bounds.
    """
    return _sized(type_, 0 if isinstance(type_, NeverType) else bit_width(type_))


def _sized(type_: Type, width: int) -> int:
    if width > MAX_COLLECTION_BITS:
        raise _too_large(type_, width)
    return width


def checked_cardinality(type_: Type) -> int:
    """Give how many values the type has; `Unsupported` is raised as by `checked_width`."""
    count = 0 if isinstance(type_, NeverType) else cardinality(type_)
    if count > MAX_COLLECTION_BITS:
        raise _too_large(SetType(type_), count)
    return count


def _too_large(type_: Type, width: int) -> Unsupported:
    bits_ = "no fixed number of" if width >= SATURATION_LIMIT else f"{width:,}"
    why = f"a `{show_type(type_)}` takes {bits_} bits, and {MAX_COLLECTION_BITS:,} are the most"
    return Unsupported(why, _suggest_alternative(type_))


def _suggest_alternative(type_: Type) -> str | None:
    """Say what to write for a collection that is too large."""
    match type_:
        case SetType(element=IntType()) | BagType(element=IntType()):
            return "bound the numbers more closely"
        case SetType(element=element) | BagType(element=element):
            few = f"Annotated[list[{show_type(element)}], MaxLen(8)]"
            return f"where few are there at a time, write `{few}`, and keep them in order"
        case MapType():
            few = "Annotated[list[Entry], MaxLen(8)]"
            return (
                f"where few keys are there at a time, write `{few}`, records of a key and its "
                "value, and keep them in order"
            )
        case ListType():
            return "make the list shorter, by a smaller `MaxLen`"
        case _:
            return None


def is_word(number: int) -> bool:
    """Tell whether a number is one of those with a sign that a word holds."""
    return -(1 << WORD_BITS - 1) <= number < 1 << WORD_BITS - 1


def _is_nested(kind: LLVMType) -> TypeGuard[tuple[LLVMType, ...]]:
    return isinstance(kind, tuple)


def llvm_types(type_: Type) -> tuple[LLVMType, ...]:
    """Give the LLVM types of the parts of a value, nested as the parts are."""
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
            return (I64, *(llvm_types(option) for option in union_members_in_order(type_)))
        case SetType(element=element):
            return (storage_int_type(checked_cardinality(element)),)
        case MapType(key=key, value=value):
            count = cardinality(key)
            if count > MAX_COLLECTION_BITS:
                raise _too_large(type_, bit_width(type_))
            return (
                storage_int_type(count),
                storage_int_type(_sized(type_, count * checked_width(value))),
            )
        case ListType(element=element, max_length=int() as most) if is_word(most):
            return (I64, storage_int_type(_sized(type_, most * checked_width(element))))
        case BagType(element=element, max_count=int() as most) if is_word(most):
            return (
                storage_int_type(_sized(type_, checked_cardinality(element) * most.bit_length())),
            )
        case ListType(max_length=int() as most) | BagType(max_count=int() as most):
            message = f"{most:,} goes beyond the numbers of compiled code, which have 64 bits"
            raise Unsupported(message)
        case NoneType() | NeverType():
            return ()
        case _:
            raise Unsupported(type_)


def zero_of(type_: Type) -> TypedValue:
    """Give the value whose bits are all 0: the first scalar, the empty collection."""
    if isinstance(type_, IntType):
        low = type_.low or 0
        return TypedValue(type_, (llvm.Constant(I64, low if is_word(low) else 0),))
    if isinstance(type_, RecordType):
        return TypedValue(type_, tuple(zero_of(part) for _, part in type_.fields))
    if isinstance(type_, TupleType):
        return TypedValue(type_, tuple(zero_of(item) for item in type_.items))
    if isinstance(type_, UnionType):
        inner = (zero_of(option) for option in union_members_in_order(type_))
        return TypedValue(type_, (llvm.Constant(I64, 0), *inner))
    return TypedValue(type_, tuple(llvm.Constant(kind, 0) for kind in llvm_types(type_)))


def alloca_value(emitter: FunctionEmitter, type_: Type, name: str = "") -> TypedValue:
    """Give the addresses of a new variable, as parts; `name` is what LLVM's text says."""
    return TypedValue(type_, _addresses(emitter, llvm_types(type_), name))


def _addresses(emitter: FunctionEmitter, kinds: tuple[LLVMType, ...], name: str) -> tuple[Any, ...]:
    return tuple(
        _addresses(emitter, kind, name) if _is_nested(kind) else emitter.variable(kind, name)
        for kind in kinds
    )


def _inner(type_: Type) -> tuple[Type | None, ...]:
    """Give the types of the parts that are values themselves; `None` for numbers."""
    match type_:
        case RecordType(fields=fields):
            return tuple(part for _, part in fields)
        case TupleType(items=items):
            return items
        case UnionType():
            return (None, *union_members_in_order(type_))
        case _:
            return tuple(None for _ in llvm_types(type_))


def load(emitter: FunctionEmitter, variable: TypedValue) -> TypedValue:
    """Give what a variable holds."""
    return TypedValue(variable.type, _loaded(emitter, variable.type, variable.parts))


def _loaded(emitter: FunctionEmitter, type_: Type, parts: tuple[Any, ...]) -> tuple[Any, ...]:
    return tuple(
        emitter.builder.load(part)
        if inner is None
        else TypedValue(inner, _loaded(emitter, inner, part))
        for inner, part in zip(_inner(type_), parts, strict=True)
    )


def store(emitter: FunctionEmitter, value: TypedValue, variable: TypedValue) -> None:
    """Put a value of the variable's type into it."""
    _store(emitter, value.type, value.parts, variable.parts)


def _store(
    emitter: FunctionEmitter, type_: Type, parts: tuple[Any, ...], addresses: tuple[Any, ...]
) -> None:
    for inner, part, address in zip(_inner(type_), parts, addresses, strict=True):
        if inner is None:
            emitter.builder.store(part, address)
        else:
            _store(emitter, inner, part.parts, address)


def zeroed_variable(emitter: FunctionEmitter, type_: Type) -> TypedValue:
    """Give a new variable that holds `zero_of` its type."""
    variable = alloca_value(emitter, type_)
    store(emitter, zero_of(type_), variable)
    return variable
