"""Encode claim instances (claim id and arguments) as a table that native code reads.

An entry is a claim's index followed by the 64-bit words of each argument.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from math import ceil
from typing import Final

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.abi.packing import CapacityOverflow, pack
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.cells import spill_words
from modelcheck.explicit.codegen.values.packed_access import BitAddress
from modelcheck.explicit.codegen.values.sparse_encoding import SparseCodec
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    checked_width,
    fits_in_int64,
)
from modelcheck.ir import values
from modelcheck.ir.module import Claim
from modelcheck.ir.sparse import storage_type
from modelcheck.ir.types import IntType, Type

_WORD_BITS: Final = I64.width
_MASK: Final = (1 << _WORD_BITS) - 1

_MAX_ENTRIES: Final = 20
"""The capacity of a boxed argument. A type with larger values has too many to enumerate."""


@dataclass(frozen=True)
class TableLocation:
    """Where a context struct of 64-bit words stores a claim table."""

    address_field: int
    """The index of the field with the table's address."""
    count_field: int
    """The index of the field with the number of entries."""
    entry_words: int
    """The number of words per entry."""


def entry_words(claims: Iterable[Claim]) -> int:
    """Return the number of words per entry in a table of these claims.

    Raises: `Unsupported` if a parameter's type has no bit encoding.
    """
    parameters = (each.function.parameters for each in claims)
    return 1 + max(
        (sum(_word_count(parameter.type) for parameter in each) for each in parameters), default=0
    )


def encode_entry(
    claim_index: int, claim: Claim, arguments: Sequence[values.Value], size: int
) -> list[int]:
    """Return the entry for a claim and its arguments, zero-padded to `size` words.

    Raises: `Unsupported` if an argument has no bit encoding.
    """
    pairs = zip(arguments, claim.function.parameters, strict=True)
    words = [word for value, each in pairs for word in _encode_argument(value, each.type)]
    return [claim_index, *words, *[0] * (size - 1 - len(words))]


def emit_decode_argument(
    emitter: FunctionEmitter, words: Iterator[Value], type_: Type
) -> TypedValue:
    """Emit code that decodes one argument, consuming its words from `words`."""
    argument_words = islice(words, _word_count(type_))
    if isinstance(type_, IntType):
        return TypedValue(type_, tuple(argument_words))
    base = emitter.builder.inttoptr(spill_words(emitter, list(argument_words)), I64.as_pointer())
    return SparseCodec(emitter).decode(_stored(type_), BitAddress(base, 0), emitter.constant(0))


def _stored(type_: Type) -> Type:
    return storage_type(type_, lambda _: _MAX_ENTRIES)


def _word_count(type_: Type) -> int:
    if isinstance(type_, IntType):
        return 1
    return max(1, ceil(checked_width(_stored(type_)) / _WORD_BITS))


def _encode_argument(value: values.Value, type_: Type) -> Iterator[int]:
    if isinstance(type_, IntType):
        if not (isinstance(value, int) and fits_in_int64(value)):
            message = f"{value} does not fit in the 64-bit integers of compiled code"
            raise Unsupported(message)
        yield value & _MASK
        return
    try:
        packed = pack(value, _stored(type_))
    except CapacityOverflow:
        message = f"an argument of a temporal claim has more than {_MAX_ENTRIES} elements"
        raise Unsupported(message) from None
    for index in range(_word_count(type_)):
        yield packed >> index * _WORD_BITS & _MASK
