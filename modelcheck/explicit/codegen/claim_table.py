"""Encode claim instances (claim id and arguments) as a table that native code reads.

An entry has the number of a claim, and then the words of each value.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import islice
from math import ceil
from typing import Final

from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.packing import pack
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.values.bit_fields import shifted_left
from modelcheck.explicit.codegen.values.encoding import unpack
from modelcheck.explicit.codegen.values.representation import TypedValue, checked_width, is_word
from modelcheck.ir import values
from modelcheck.ir.module import Claim
from modelcheck.ir.types import IntType, Type

_WORD: Final = I64.width
_MASK: Final = (1 << _WORD) - 1


@dataclass(frozen=True)
class TableLocation:
    """Where a list is, among some numbers."""

    place: int
    """The place of its address."""
    count: int
    """The place of the number of its entries."""
    size: int
    """How many numbers an entry has."""


def entry_words(claims: Iterable[Claim]) -> int:
    """Give how many numbers an entry has in a list of these claims.

    Raises: `Unsupported` when a parameter has no bits.
    """
    parameters = (each.function.parameters for each in claims)
    return 1 + max((sum(_words(one.type) for one in each) for each in parameters), default=0)


def encode_entry(number: int, claim: Claim, given: Sequence[values.Value], size: int) -> list[int]:
    """Give the entry of a claim, by its number, for the values of its parameters.

    It is filled up to `size`.
    Raises: `Unsupported` when a value has no bits.
    """
    pairs = zip(given, claim.function.parameters, strict=True)
    words = [word for value, each in pairs for word in _words_of(value, each.type)]
    return [number, *words, *[0] * (size - 1 - len(words))]


def emit_decode_argument(
    emitter: FunctionEmitter, words: Iterator[Value], type_: Type
) -> TypedValue:
    """Write how the next of these words become a value."""
    own = islice(words, _words(type_))
    if isinstance(type_, IntType):
        return TypedValue(type_, tuple(own))
    width = max(1, checked_width(type_))
    packed = emitter.resized(next(own), width)
    for place, word in enumerate(own, 1):
        moved = shifted_left(emitter, emitter.resized(word, width), emitter.number(place * _WORD))
        packed = emitter.builder.or_(packed, moved)
    return unpack(emitter, packed, type_)


def _words(type_: Type) -> int:
    return 1 if isinstance(type_, IntType) else max(1, ceil(checked_width(type_) / _WORD))


def _words_of(value: values.Value, type_: Type) -> Iterator[int]:
    if isinstance(type_, IntType):
        if not (isinstance(value, int) and is_word(value)):
            message = f"{value} goes beyond the numbers of compiled code, which have 64 bits"
            raise Unsupported(message)
        yield value & _MASK
        return
    packed = pack(value, type_)
    for place in range(_words(type_)):
        yield packed >> place * _WORD & _MASK
