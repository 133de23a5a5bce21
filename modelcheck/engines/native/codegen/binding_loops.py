"""Emit loops over parameter bindings and choice vectors; encode tables of claim instances."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from math import ceil
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.kernel_structs import (
    CHOICE_COUNT,
    CHOICE_VECTOR_WORDS,
    OPTION_COUNTS_OFFSET,
    PREFIX_LENGTH,
    SELECTED_OFFSET,
)
from modelcheck.engines.native.abi.packing import CapacityOverflow, pack
from modelcheck.engines.native.codegen.lowering.context import EmitScope, LoweringContext
from modelcheck.engines.native.codegen.lowering.loops import for_each_element
from modelcheck.engines.native.codegen.values import ssa_values
from modelcheck.engines.native.codegen.values.cells import load_cell, spill, spill_words
from modelcheck.engines.native.codegen.values.constants import for_each_value
from modelcheck.engines.native.codegen.values.conversions import try_convert
from modelcheck.engines.native.codegen.values.encoding import rank, unrank
from modelcheck.engines.native.codegen.values.packed_access import BitAddress
from modelcheck.engines.native.codegen.values.sparse_encoding import SparseCodec
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue
from modelcheck.engines.native.llvm.emitter import I64, Block, FunctionEmitter, Value
from modelcheck.ir import values
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Convert, Expr
from modelcheck.ir.module import Claim
from modelcheck.ir.sparse import is_boxed, storage_type
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.types import IntType, IterableType, ListType, SetType, Type
from modelcheck.source.frozen import frozen

_WORD_BITS: Final = I64.width
_MASK: Final = (1 << _WORD_BITS) - 1
_MAX_ENTRIES: Final = 20
"""The capacity of a boxed argument. A type with larger values has too many to enumerate."""


def for_each_binding(
    context: LoweringContext,
    scope: EmitScope,
    parameters: tuple[Parameter, ...],
    body: Callable[[list[Value]], None],
    leading_arguments: tuple[Value, ...] = (),
) -> None:
    """Emit nested loops over the parameters' values; `body` receives them as argument words."""
    if not parameters:
        body(list(leading_arguments))
        return
    emitter = context.emitter
    first, *rest = parameters

    def bind(value: TypedValue, word: Value) -> None:
        inner = scope.with_bindings({first.name: value})
        for_each_binding(context, inner, tuple(rest), body, (*leading_arguments, word))

    if first.domain is None and is_boxed(SetType(first.type)):
        for_each_value(emitter, first.type, lambda value: bind(value, to_argument(emitter, value)))
        return
    if first.domain is None:
        with emitter.for_range(ssa_values.checked_cardinality(first.type)) as index:
            bind(unrank(emitter, index, first.type), index)
        return

    def bind_element(value: TypedValue) -> None:
        fits, converted = try_convert(emitter, value, first.type)
        with emitter.if_then(fits):
            bind(converted, to_argument(emitter, converted))

    for_each_element(emitter, context.emit_value(_as_set(first.domain), scope), bind_element)


def to_argument(emitter: FunctionEmitter, value: TypedValue) -> Value:
    """Emit the word that passes a value: its rank if its type is small, else a cell's address."""
    return spill(emitter, value) if is_boxed(SetType(value.type)) else rank(emitter, value)


def from_argument(emitter: FunctionEmitter, word: Value, type_: Type) -> TypedValue:
    """Emit the value that an argument word passes: the inverse of `to_argument`."""
    if is_boxed(SetType(type_)):
        return load_cell(emitter, word, type_)
    return unrank(emitter, llvm.bounded(word, max(0, cardinality(type_) - 1)), type_)


def alloca_choice_vector(emitter: FunctionEmitter) -> Value:
    return emitter.alloca_array(CHOICE_VECTOR_WORDS)


def for_each_choice_vector(
    emitter: FunctionEmitter, choices: Value, body: Callable[[], None]
) -> None:
    """Emit a loop over all choice vectors of a step, like an odometer with one digit per choice."""
    builder = emitter.builder
    builder.store(emitter.constant(0), emitter.element(choices, PREFIX_LENGTH))
    again, after = emitter.new_block("again"), emitter.new_block("chosen")
    emitter.continue_in(again)
    builder.store(emitter.constant(0), emitter.element(choices, CHOICE_COUNT))
    body()
    advance_choices(emitter, choices, again, after)
    builder.position_at_end(after)


def advance_choices(emitter: FunctionEmitter, choices: Value, again: Block, after: Block) -> None:
    """Advance to the next choice vector and jump to `again`, or to `after` if there is none."""
    builder = emitter.builder
    one, length = emitter.constant(1), emitter.element(choices, PREFIX_LENGTH)
    builder.store(builder.load(emitter.element(choices, CHOICE_COUNT)), length)
    head, last = emitter.new_block("digit"), emitter.new_block("last")
    emitter.continue_in(head)
    digits = builder.load(length)
    has_digits = builder.icmp_unsigned(">", digits, emitter.constant(0))
    builder.cbranch(has_digits, last, after)
    builder.position_at_end(last)
    slot = builder.gep(choices, [builder.add(digits, emitter.constant(SELECTED_OFFSET - 1))])
    digit = builder.add(builder.load(slot), one)
    builder.store(digit, slot)
    radix = builder.load(
        builder.gep(choices, [builder.add(digits, emitter.constant(OPTION_COUNTS_OFFSET - 1))])
    )
    carry = emitter.new_block("carry")
    builder.cbranch(builder.icmp_unsigned("<", digit, radix), again, carry)
    builder.position_at_end(carry)
    builder.store(builder.sub(digits, one), length)
    builder.branch(head)


def _as_set(domain: Expr) -> Expr:
    """Convert a list-valued domain to a set, so that each element is visited once."""
    match domain.type:
        case ListType(element=element) | IterableType(element=element):
            return Convert(domain, SetType(element, frozen=True), span=domain.span)
        case _:
            return domain


# --- Encode claim instances (claim id and arguments) as a table that native code reads.
#
# An entry is a claim's index followed by the 64-bit words of each argument.


@frozen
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
    parameters = (claim.function.parameters for claim in claims)
    return 1 + max(
        (sum(_word_count(parameter.type) for parameter in signature) for signature in parameters),
        default=0,
    )


def encode_entry(
    claim_index: int, claim: Claim, arguments: Sequence[values.Value], size: int
) -> list[int]:
    """Return the entry for a claim and its arguments, zero-padded to `size` words.

    Raises: `Unsupported` if an argument has no bit encoding.
    """
    pairs = zip(arguments, claim.function.parameters, strict=True)
    words = [word for value, parameter in pairs for word in _encode_argument(value, parameter.type)]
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
    return max(1, ceil(ssa_values.checked_width(_stored(type_)) / _WORD_BITS))


def _encode_argument(value: values.Value, type_: Type) -> Iterator[int]:
    if isinstance(type_, IntType):
        if not (isinstance(value, int) and ssa_values.fits_in_int64(value)):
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
