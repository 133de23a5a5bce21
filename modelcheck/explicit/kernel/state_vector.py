"""Emit copy, comparison and hashing of state vectors, unrolled when they are short."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder

_UNROLL_LIMIT: Final = 8
_SEED: Final = 0x9E3779B97F4A7C15
_FACTOR: Final = 0xD6E8FEB86659FD93
_FINAL_MULTIPLIER: Final = 0xA0761D6478BD642F


def copy_state(code: FunctionBuilder, words: int, source: Array, target: Array) -> None:
    if words <= _UNROLL_LIMIT:
        for word in range(words):
            target[word] = source[word]
        return
    with code.for_range(0, words) as index:
        target[index] = source[index]


def states_differ(code: FunctionBuilder, words: int, one: Array, other: Array) -> U64:
    """Emit a word that is 0 exactly if the two states are equal."""
    if words <= _UNROLL_LIMIT:
        difference = one[0] ^ other[0]
        for word in range(1, words):
            difference = difference | (one[word] ^ other[word])
        return difference
    word_difference, index = code.variable(0), code.variable(0)
    with code.loop() as loop:
        word_difference.set(one[index.get()] ^ other[index.get()])
        loop.break_if(word_difference.get().differs(0))
        index.set(index.get() + 1)
        loop.break_if(index.get() >= words)
    return word_difference.get()


def hash_state(code: FunctionBuilder, words: int, state: Array) -> U64:
    """Emit a 64-bit hash of a state.

    Each word is mixed in by a folded 128-bit multiplication, as in wyhash (Wang Yi,
    https://github.com/wangyi-fudan/wyhash).
    """
    total = code.variable(_SEED)
    if words <= _UNROLL_LIMIT:
        for word in range(words):
            total.set((total.get() ^ state[word]).product_folded(_FACTOR))
    else:
        with code.for_range(0, words) as index:
            total.set((total.get() ^ state[index]).product_folded(_FACTOR))
    return total.get().product_folded(_FINAL_MULTIPLIER)
