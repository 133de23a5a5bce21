"""Emit updates of the clause-coverage bitmap used for vacuity detection.

    [n x i64] @unasked    a bit for each mark; it is cleared when the mark is come by

A claim gathers its marks in numbers of its own, and writes to what others read only where one is
new: mostly in a few states.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.coverage_bitmap import COVERAGE_SYMBOL, bitmap_words
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value

if TYPE_CHECKING:
    from collections.abc import Iterable

_WORD: Final = 64


def declare_coverage_bitmap(module: LLVMObject, count: int) -> None:
    """Add the bits of so many marks to a module, all of them set."""
    words = bitmap_words(count)
    kind = llvm.array(I64, words)
    left = (1 << count) - 1
    module.share(
        COVERAGE_SYMBOL, kind, [left >> _WORD * n & (1 << _WORD) - 1 for n in range(words)]
    )


def any_uncovered(emitter: FunctionEmitter, module: LLVMObject, numbers: Iterable[int]) -> Value:
    """Tell whether some of the marks were not come by."""
    builder, found = emitter.builder, emitter.number(0)
    for word, bits in _by_word(numbers).items():
        left = builder.load_atomic(_address(emitter, module, word), "monotonic", _WORD // 8)
        found = builder.or_(found, builder.and_(left, emitter.number(bits)))
    return builder.icmp_unsigned("!=", found, emitter.number(0))


def flush_probes(emitter: FunctionEmitter, module: LLVMObject) -> None:
    """Clear the bits of the marks that were come by since this was last written."""
    builder, zero = emitter.builder, emitter.number(0)
    for word, gathered in emitter.marks.items():
        address = _address(emitter, module, word)
        passed = builder.load(gathered)
        left = builder.load_atomic(address, "monotonic", _WORD // 8)
        with emitter.where(builder.icmp_unsigned("!=", builder.and_(left, passed), zero)):
            builder.atomic_rmw("and", address, builder.not_(passed), "monotonic")
    emitter.marks.clear()


def record_probe(emitter: FunctionEmitter, module: LLVMObject, number: int) -> None:
    """Clear the bit of one mark."""
    word, bit = divmod(number, _WORD)
    with emitter.where(any_uncovered(emitter, module, [number])):
        left = emitter.number(~(1 << bit) & (1 << _WORD) - 1)
        emitter.builder.atomic_rmw("and", _address(emitter, module, word), left, "monotonic")


def _address(emitter: FunctionEmitter, module: LLVMObject, word: int) -> Value:
    return emitter.builder.gep(
        module.shared[COVERAGE_SYMBOL], [emitter.number(0), emitter.number(word)]
    )


def _by_word(numbers: Iterable[int]) -> dict[int, int]:
    found: dict[int, int] = {}
    for number in numbers:
        word, bit = divmod(number, _WORD)
        found[word] = found.get(word, 0) | 1 << bit
    return found
