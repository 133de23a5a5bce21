"""Emit copy, comparison and hashing of state vectors, unrolled when they are short."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder

_UNROLL_LIMIT: Final = 16
_LANES: Final = 4
"""The independent chains of multiplications in the hash of a long state."""

_FACTOR: Final = 0xD6E8FEB86659FD93
_LANE_FACTOR: Final = 0x9E3779B97F4A7C15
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
    """Emit a 64-bit hash of a state, which is 0 for the state of all zeros.

    Each word is mixed in by a folded 128-bit multiplication, as in wyhash (Wang Yi,
    https://github.com/wangyi-fudan/wyhash).
    """
    rounds = 0 if words <= 2 * _LANES else words // _LANES
    lanes = [code.variable(0) for _ in range(_LANES if rounds else 0)]
    if rounds:
        with code.for_range(0, rounds) as index:
            block = state.offset(index * _LANES)
            for word, lane in enumerate(lanes):
                lane.set((lane.get() ^ block[word]).product_folded(_FACTOR))
    total = code.u64(0)
    for lane in lanes:
        total = (total ^ lane.get()).product_folded(_LANE_FACTOR)
    for word in range(rounds * _LANES, words):
        total = (total ^ state[word]).product_folded(_FACTOR)
    return total.product_folded(_FINAL_MULTIPLIER)
