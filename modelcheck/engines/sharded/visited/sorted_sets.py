"""Union, difference and delta coding of sorted arrays of distinct states.

The difference tests each visited state against a blocked Bloom filter of the candidates, and
searches the candidates only on a hit. Its cost is linear in the visited states, however many runs
hold them. The filter only saves searches: equality is decided on full states.
"""

from __future__ import annotations

from typing import Final

from modelcheck.engines.native.llvm.dsl import U64, Array
from modelcheck.engines.sharded.visited.run import SEED
from modelcheck.engines.sharded.visited.states import States

PADDING_BYTES: Final = 8
"""They let every delta be read and written as a whole word."""


def emit_merge(
    states: States,
    left: Array,
    left_count: U64,
    right: Array,
    right_count: U64,
    out: Array,
    capacity: U64,
    taken: Array,
) -> None:
    """Merge until an input ends or `out` is full, and return the number of states written.

    `taken` receives the numbers of states read from the two inputs.
    """
    code = states.code
    i, j, size = code.variable(0), code.variable(0), code.variable(0)
    with code.loop() as loop:
        loop.break_if((i.get() >= left_count) | (j.get() >= right_count) | (size.get() >= capacity))
        one, other = states.at(left, i.get()), states.at(right, j.get())
        a, b = states.deciding_words(one, other)
        target = states.at(out, size.get())
        with states.each_word() as word:
            target[word] = code.select(a <= b, one[word], other[word])
        i.set(i.get() + (a <= b).as_u64())
        j.set(j.get() + (b <= a).as_u64())
        size.set(size.get() + 1)
    taken[0], taken[1] = i.get(), j.get()
    code.ret(size.get())


def emit_fill_filter(states: States, source: Array, count: U64, bloom: Array, size: U64) -> None:
    """Add states to a Bloom filter of `size` words."""
    with states.code.for_range(0, count) as index:
        word, bits = _filter_bits(states, states.at(source, index), size)
        bloom[word] = bloom[word] | bits
    states.code.ret(0)


def emit_mark(
    states: States,
    visited: Array,
    visited_count: U64,
    candidates: Array,
    count: U64,
    bloom: Array,
    size: U64,
    flags: Array,
) -> None:
    """Set the flags of the candidates that are in `visited`, and return how many there are."""
    code = states.code
    position, marked = code.variable(0), code.variable(0)
    with code.for_range(0, visited_count) as index:
        state = states.at(visited, index)
        word, bits = _filter_bits(states, state, size)
        with code.when((bloom[word] & bits).equals(bits)):
            found = states.lower_bound(
                lambda index: states.at(candidates, index), position.get(), count, state
            )
            with code.when(found.equals(count)):
                code.ret(marked.get())
            position.set(found)
            with code.when(states.is_equal(states.at(candidates, found), state)):
                flags[found] = 1
                marked.set(marked.get() + 1)
    code.ret(marked.get())


def _filter_bits(states: States, state: Array, size: U64) -> tuple[U64, U64]:
    """Return the word and the bits of a state. A weak hash will do, and this is the inner loop."""
    code = states.code
    total, one = code.variable(0), code.u64(1)
    with states.each_word() as word:
        total.set((total.get() << 7 | total.get() >> 57) + state[word].product_folded(SEED))
    hash_ = total.get()
    bits = one << (hash_ & 63) | one << (hash_ >> 6 & 63) | one << (hash_ >> 12 & 63)
    return hash_.high_product(size), bits


def emit_select(
    states: States, source: Array, count: U64, flags: Array, is_flagged: U64, out: Array
) -> None:
    """Copy the flagged states, or the others, and return how many there are.

    `out` has room for `count` states, and may be `source`.
    """
    code = states.code
    size = code.variable(0)
    with code.for_range(0, count) as index:
        states.copy(states.at(source, index), states.at(out, size.get()))
        size.set(size.get() + flags[index].differs(0).as_u64().equals(is_flagged).as_u64())
    code.ret(size.get())


def emit_find_blocks(
    states: States, keys: Array, stride: U64, blocks: U64, candidates: Array, count: U64, out: Array
) -> None:
    """List the blocks whose key range contains a candidate, and return how many there are.

    The first and the last state of block `i` start at `keys[i * stride]`.
    """
    code = states.code
    block, position, size = code.variable(0), code.variable(0), code.variable(0)

    def last_state(index: U64) -> Array:
        return keys.offset(index * stride + states.words)

    with code.loop() as loop:
        loop.break_if(block.get() >= blocks)
        first = keys.offset(block.get() * stride)
        position.set(
            states.lower_bound(
                lambda index: states.at(candidates, index), position.get(), count, first
            )
        )
        loop.break_if(position.get() >= count)
        candidate = states.at(candidates, position.get())
        found = states.lower_bound(last_state, block.get(), blocks, candidate)
        is_inside = found.equals(block.get())
        with code.when(is_inside):
            out[size.get()] = found
            size.set(size.get() + 1)
        block.set(found + is_inside.as_u64())
    code.ret(size.get())


# --- Delta coding of sorted states, with separate control and data bytes, as in Stream VByte.
#
# Lemire, Kurz and Rupp, "Stream VByte: faster byte-oriented integer compression", 2018.
#
# Each word is coded against the same word of the previous state, or of the zero state: by the
# difference if states have one word, and by XOR otherwise. Its control byte is `16 * skipped +
# length`: the delta has `skipped` zero bytes at its low end, then `length` data bytes, least
# significant first. A block is all the control bytes, all the data bytes, and 8 zero bytes.


def max_coded_bytes(total_words: int) -> int:
    return 9 * total_words + PADDING_BYTES


def emit_encode(states: States, source: Array, count: U64, out: Array) -> None:
    """Code at least one state, and return the number of bytes.

    A decompressed block has a control byte for each word of each state, then the data bytes, then 8
    zero bytes. A word is coded against the same word of the previous state in the block, or against
    0. The delta is the difference if states have one word, and the XOR otherwise.

    The control byte is `16 * skipped + length`. The delta has `skipped` zero bytes at its low end,
    followed by `length` data bytes, least significant first.
    """
    code, total = states.code, states.words * count
    position = code.variable(total)

    def encode(index: U64, delta: U64) -> None:
        skipped = (delta | delta.equals(0).as_u64()).trailing_zeros() >> 3
        data = delta >> skipped * 8
        length = (data.bit_length() + 7) >> 3
        out[index] = skipped << 4 | length
        out.store_unaligned(position.get(), data)
        position.set(position.get() + length)

    with states.each_word() as index:
        encode(index, source[index])
    with code.for_range(states.words, total) as index:
        word, previous = source[index], source[index - states.words]
        encode(index, word - previous if states.is_one_word else word ^ previous)
    out.store_unaligned(position.get(), code.u64(0))
    code.ret(position.get() + PADDING_BYTES)


def emit_decode(states: States, coded: Array, size: U64, count: U64, out: Array) -> None:
    """Decode at least one state, and return the number of bytes that the coding claims to have.

    It reads at most `size` bytes. Requires: `size` covers the control bytes and the padding.
    """
    code, total = states.code, states.words * count
    position = code.variable(total)

    def decode(index: U64) -> U64:
        control = coded[index]
        length = control & 15
        data = coded.load_unaligned(states.minimum(position.get(), size - PADDING_BYTES))
        position.set(position.get() + length)
        mask = (code.u64(1) << length * 4 << length * 4) - 1  # one shift by 64 is undefined
        return (data & mask) << (control >> 1 & 56)

    if states.is_one_word:
        state = code.variable(0)
        with code.for_range(0, total) as index:
            state.set(state.get() + decode(index))
            out[index] = state.get()
    else:
        with states.each_word() as index:
            out[index] = decode(index)
        with code.for_range(states.words, total) as index:
            out[index] = out[index - states.words] ^ decode(index)
    code.ret(position.get() + PADDING_BYTES)
