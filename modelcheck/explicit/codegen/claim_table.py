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
from modelcheck.explicit.abi.packing import pack
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.bit_fields import shift_left
from modelcheck.explicit.codegen.values.encoding import unpack
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
    checked_width,
    fits_in_int64,
)
from modelcheck.ir import values
from modelcheck.ir.module import Claim
from modelcheck.ir.types import IntType, Type

_WORD_BITS: Final = I64.width
_MASK: Final = (1 << _WORD_BITS) - 1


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
    width = max(1, checked_width(type_))
    packed = emitter.resize(next(argument_words), width)
    for index, word in enumerate(argument_words, 1):
        shifted = shift_left(
            emitter, emitter.resize(word, width), emitter.constant(index * _WORD_BITS)
        )
        packed = emitter.builder.or_(packed, shifted)
    return unpack(emitter, packed, type_)


def _word_count(type_: Type) -> int:
    return 1 if isinstance(type_, IntType) else max(1, ceil(checked_width(type_) / _WORD_BITS))


def _encode_argument(value: values.Value, type_: Type) -> Iterator[int]:
    if isinstance(type_, IntType):
        if not (isinstance(value, int) and fits_in_int64(value)):
            message = f"{value} does not fit in the 64-bit integers of compiled code"
            raise Unsupported(message)
        yield value & _MASK
        return
    packed = pack(value, type_)
    for index in range(_word_count(type_)):
        yield packed >> index * _WORD_BITS & _MASK
