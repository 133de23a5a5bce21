"""Emit updates of the clause-coverage bitmap used for vacuity detection.

The global `[n x i64] @coverage_bitmap` has one bit per probe, which is cleared on a hit.  A claim
accumulates its hits in local words and writes to the shared bitmap only for a first hit, which is
rare.
"""

from __future__ import annotations

from collections.abc import Iterable

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.claim_bits import COVERAGE_SYMBOL, bitmap_words
from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value


def declare_coverage_bitmap(module: LLVMObject, count: int) -> None:
    """Add the bitmap for `count` probes to a module, with every bit set."""
    words = bitmap_words(count)
    all_set = (1 << count) - 1
    elements = [all_set >> WORD_BITS * n & (1 << WORD_BITS) - 1 for n in range(words)]
    module.add_global_array(COVERAGE_SYMBOL, llvm.array(I64, words), elements)


def any_uncovered(emitter: FunctionEmitter, module: LLVMObject, probes: Iterable[int]) -> Value:
    """Emit a test of whether any of these probes has not been hit yet."""
    builder, uncovered = emitter.builder, emitter.constant(0)
    for word, bits in _masks_by_word(probes).items():
        pending = builder.load_atomic(
            _bitmap_word_address(emitter, module, word), "monotonic", WORD_BITS // 8
        )
        uncovered = builder.or_(uncovered, builder.and_(pending, emitter.constant(bits)))
    return emitter.differs(uncovered, 0)


def flush_probes(emitter: FunctionEmitter, module: LLVMObject) -> None:
    """Emit code that clears the bits of the probes hit since the last flush."""
    builder, zero = emitter.builder, emitter.constant(0)
    for word, accumulator in emitter.probe_hits.items():
        address = _bitmap_word_address(emitter, module, word)
        hits = builder.load(accumulator)
        pending = builder.load_atomic(address, "monotonic", WORD_BITS // 8)
        with emitter.if_then(builder.icmp_unsigned("!=", builder.and_(pending, hits), zero)):
            builder.atomic_rmw("and", address, builder.not_(hits), "monotonic")
    emitter.probe_hits.clear()


def record_probe(emitter: FunctionEmitter, module: LLVMObject, probe: int) -> None:
    """Emit code that clears one probe's bit."""
    word, bit = divmod(probe, WORD_BITS)
    with emitter.if_then(any_uncovered(emitter, module, [probe])):
        keep_mask = emitter.constant(~(1 << bit) & (1 << WORD_BITS) - 1)
        emitter.builder.atomic_rmw(
            "and", _bitmap_word_address(emitter, module, word), keep_mask, "monotonic"
        )


def _bitmap_word_address(emitter: FunctionEmitter, module: LLVMObject, word: int) -> Value:
    indexes = [emitter.constant(0), emitter.constant(word)]
    return emitter.builder.gep(module.globals[COVERAGE_SYMBOL], indexes)


def _masks_by_word(probes: Iterable[int]) -> dict[int, int]:
    masks: dict[int, int] = {}
    for probe in probes:
        word, bit = divmod(probe, WORD_BITS)
        masks[word] = masks.get(word, 0) | 1 << bit
    return masks
