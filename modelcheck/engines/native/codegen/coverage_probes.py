"""Emit the code that reports hits of probes: on the clauses of claims, and the branches of actions.

A function accumulates its hits in local words, and writes to shared memory only for a new hit,
which is rare.  For clauses, the global `[n x i64] @coverage_bitmap` has one bit per probe, which is
cleared on a hit; vacuity detection reads it.  For branches, see `abi.branches`.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.branches import BRANCH_TABLE_SYMBOL, LOG_ENTRY_WORDS, BranchField
from modelcheck.engines.native.abi.claim_bits import COVERAGE_SYMBOL, bitmap_words
from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.native.llvm.emitter import I64, Block, FunctionEmitter, LLVMObject, Value

_RECORD_FUNCTION: Final = "record_branches"
_TABLE: Final = llvm.Value(llvm.WORDS, f"@{BRANCH_TABLE_SYMBOL}")
"""The address of the table, which is defined last, once its size is known."""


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


# --- Branches of actions


class BranchProbes:
    """Gives the functions of a module their words in the table of branches."""

    def __init__(self, module: LLVMObject) -> None:
        self._module = module
        self._words = 0
        define_function(module, _RECORD_FUNCTION, (0, 0, 0, 0), _define_record)

    def report_guards(self, emitter: FunctionEmitter, state: Value) -> None:
        """End a function that has only run guards, whose hits count as those of a disabled step."""
        self._emit_report(emitter, state, None)
        self._words += 2 * len(emitter.probe_hits)

    def report_step(
        self, emitter: FunctionEmitter, state: Value, out: Value, disabled: Block
    ) -> None:
        """End an action: here with the successor `out`, or in the empty block `emitter.disabled`.

        From there, it goes on to `disabled`.
        """
        builder, end = emitter.builder, emitter.builder.block
        builder.position_at_end(emitter.disabled)
        self._emit_report(emitter, state, None)
        builder.branch(disabled)
        builder.position_at_end(end)
        emitter.probe_branch()  # An action without conditions has only this one.
        self._emit_report(emitter, state, out)
        self._words += 2 * len(emitter.probe_hits)

    def _emit_report(self, emitter: FunctionEmitter, state: Value, out: Value | None) -> None:
        builder, record = emitter.builder, self._module.functions[_RECORD_FUNCTION]
        for index, accumulator in emitter.probe_hits.items():
            word = self._words + 2 * index + (1 if out is None else 0)
            pending = builder.load(emitter.element(_TABLE, BranchField.PENDING + word))
            hits = builder.and_(builder.load(accumulator), pending)
            with emitter.if_then(emitter.differs(hits, 0)):
                source = builder.ptrtoint(state, I64)
                target = emitter.constant(0) if out is None else builder.ptrtoint(out, I64)
                builder.call(record, [emitter.constant(word), hits, source, target])

    def define_table(self) -> None:
        """Add the table, once all functions have been emitted."""
        words = [0] * (BranchField.PENDING + self._words)
        words[BranchField.WORDS] = self._words
        self._module.add_global_array(BRANCH_TABLE_SYMBOL, llvm.array(I64, len(words)), words)


def _define_record(code: FunctionBuilder, word: U64, hits: U64, state: U64, out: U64) -> None:
    """Record the pending hits of a step from `state` to `out`, which is 0 if it is disabled."""
    table = Array(code, _TABLE)
    first_states = table.load_array(BranchField.FIRST_STATES).offset(word * WORD_BITS)
    # The least address, and not the earliest hit, so that the result does not depend on threads.
    with code.for_each_set_bit(hits) as bit, code.loop() as retries:
        least = first_states.load_acquire(bit)
        retries.break_if(least <= state)
        first_states.compare_and_swap(bit, least, state)
    cursor = table[BranchField.LOG_CURSOR]
    with code.when(out.differs(0) & (cursor < table[BranchField.LOG_END])):
        entry = table.load_array(BranchField.LOG_CURSOR)
        entry[0], entry[1], entry[2] = out, word, hits
        table[BranchField.LOG_CURSOR] = cursor + LOG_ENTRY_WORDS * WORD_BITS // 8
    code.ret(0)
