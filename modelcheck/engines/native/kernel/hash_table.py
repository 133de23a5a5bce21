"""Emit access to the state store: state vectors, the BFS tree, and a tagged hash table.

A 64-byte bucket holds an 8-bit tag per entry, the entry count, and up to 12 state ids of 32 bits or
6 of 64. Probing is linear over buckets. A matching tag is only a hint: membership is decided by
comparing the full state.

Entries are never removed, and a bucket's count is incremented last. So readers may run concurrently
with one writer, and find every state that was inserted before their lookup began.

Algorithm: an open-addressing visited set with tagged buckets.
"""

from __future__ import annotations

from typing import Final

from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.kernel_structs import SearchField, StateIdFormat
from modelcheck.engines.native.llvm.dsl import U64, Array, Bool, FunctionBuilder, define_function
from modelcheck.engines.native.llvm.emitter import LLVMObject

NOT_FOUND: Final = (1 << 64) - 1
_COUNT_OFFSET: Final = 12
"""The byte offset of a bucket's entry count, after the tags."""

_TAG_MASK: Final = 255
_REHASH_BATCH: Final = 64
_UNROLL_LIMIT: Final = 16
_LANES: Final = 4
"""The independent chains of multiplications in the hash of a long state."""
_FACTOR: Final = 0xD6E8FEB86659FD93
_LANE_FACTOR: Final = 0x9E3779B97F4A7C15
_FINAL_MULTIPLIER: Final = 0xA0761D6478BD642F


def home_bucket_index(hash_: U64, buckets: U64) -> U64:
    """Map a hash to a bucket index, by multiply-shift."""
    return hash_.high_product(buckets)


def bucket_at(table: Array, bucket_index: U64) -> Array:
    """Return a bucket as a byte array."""
    return table.offset(bucket_index * kernel_structs.BUCKET_BYTES)


def match_tags(bucket: Array, hash_: U64, count: U64) -> U64:
    """Return a mask of the bucket's entries whose tag matches the hash."""
    code = hash_.code
    occupied = (code.u64(1) << count) - 1
    return bucket.match_elements(hash_ & _TAG_MASK, 16, align=16) & occupied


def load_state_id(bucket: Array, id_format: StateIdFormat, slot: U64) -> U64:
    return bucket.with_width(id_format.bits)[slot + id_format.first_slot]


def load_entry_count(bucket: Array) -> U64:
    return bucket.load_acquire(_COUNT_OFFSET)


def insert_into_bucket(bucket: Array, id_format: StateIdFormat, hash_: U64, state_id: U64) -> None:
    """Add a state id to a bucket that is not full. The state must be stored already."""
    count = bucket[_COUNT_OFFSET]
    _write_entry(bucket, id_format, count, hash_, state_id)
    bucket.store_release(_COUNT_OFFSET, count + 1)


def _write_entry(
    bucket: Array, id_format: StateIdFormat, slot: U64, hash_: U64, state_id: U64
) -> None:
    bucket[slot] = hash_ & _TAG_MASK
    bucket.with_width(id_format.bits)[slot + id_format.first_slot] = state_id


def define_find(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `find(table, buckets, store, hash, state, free_bucket)`.

    It returns the state's id. Otherwise it returns `NOT_FOUND`, and stores in `free_bucket` the
    index of the bucket in which to insert the state.
    """

    def emit_body(
        code: FunctionBuilder,
        table: Array,
        buckets: U64,
        store: Array,
        hash_: U64,
        state: Array,
        free_bucket: Array,
    ) -> None:
        bucket_index = code.variable(home_bucket_index(hash_, buckets))
        with code.loop():
            bucket = bucket_at(table, bucket_index.get())
            count = load_entry_count(bucket)
            matches = code.variable(match_tags(bucket, hash_, count))
            with code.loop() as loop:
                loop.break_if(matches.get().equals(0))
                state_id = load_state_id(bucket, id_format, matches.get().trailing_zeros())
                other = store.offset(state_id * words)
                with code.when(states_differ(code, words, other, state).equals(0)):
                    code.ret(state_id)
                matches.set(matches.get() & (matches.get() - 1))
            # An insertion takes the first bucket with room and nothing is removed, so the state
            # cannot lie beyond one that has room.
            with code.when(count.differs(id_format.slots)):
                free_bucket[0] = bucket_index.get()
                code.ret(NOT_FOUND)
            bucket_index.set(_next_bucket(code, bucket_index.get(), buckets))

    define_function(module, "kernel.find", (8, 0, 64, 0, 64, 64), emit_body, is_inlined=True)


class Finder:
    """Emits calls of `find`.

    The addresses and the free bucket's slot are set up on construction, so create it outside loops.
    """

    def __init__(self, code: FunctionBuilder, words: int, search: Array) -> None:
        self._code, self._words = code, words
        self.table = search.load_array(SearchField.TABLE, 8)
        self._buckets = search[SearchField.BUCKETS]
        self.store = search.load_array(SearchField.STORE)
        self.free_bucket = code.alloca_array(1)

    def find(self, state: Array, hash_: U64 | None = None) -> U64:
        """Emit the id of a canonical state, or `NOT_FOUND`; pass its hash if that is known."""
        if hash_ is None:
            hash_ = hash_state(self._code, self._words, state)
        table = self.table, self._buckets, self.store
        return self._code.call("kernel.find", *table, hash_, state, self.free_bucket)


def define_lookup(module: LLVMObject, words: int) -> None:
    """Define `lookup(search, state)`, which returns the result of `find` to the driver."""

    def emit_body(code: FunctionBuilder, search: Array, state: Array) -> None:
        code.ret(Finder(code, words, search).find(state))

    define_function(module, "lookup", (64, 64), emit_body, is_public=True)


def seed_cache(code: FunctionBuilder, words: int, cache: Array) -> None:
    """Keep the first entry of a direct-mapped cache of at least two states from matching any.

    A cleared cache would contain the zero state, which hashes to that entry.
    """
    with code.loop() as loop:
        loop.break_if((hash_state(code, words, cache) >> 63).differs(0))
        cache[0] = cache[0] + 1


def _next_bucket(code: FunctionBuilder, bucket_index: U64, buckets: U64) -> U64:
    after = bucket_index + 1
    return code.select(after.equals(buckets), 0, after)


def define_rehash(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `refill(search, from, until)`, which inserts stored states into the table.

    Calls may run concurrently with each other, but with no other access to the table.
    Requires: the states are not in the table, and it has room for them.
    """

    def emit_body(code: FunctionBuilder, search: Array, start: U64, until: U64) -> None:
        table = search.load_array(SearchField.TABLE, 8)
        store, buckets = search.load_array(SearchField.STORE), search[SearchField.BUCKETS]
        hashes = code.alloca_array(_REHASH_BATCH)
        begin = code.variable(start)
        with code.loop() as loop:
            first = begin.get()
            loop.break_if(first >= until)
            remaining = until - first
            count = code.select(remaining < _REHASH_BATCH, remaining, _REHASH_BATCH)
            with code.for_range(0, count) as offset:
                hash_ = hash_state(code, words, store.offset((first + offset) * words))
                hashes[offset] = hash_
                bucket_at(table, home_bucket_index(hash_, buckets)).prefetch()
            with code.for_range(0, count) as offset:
                _probe_and_insert(code, id_format, table, buckets, hashes[offset], first + offset)
            begin.set(first + count)
        code.ret(0)

    define_function(module, "refill", (64, 0, 0), emit_body, is_public=True)


def _probe_and_insert(
    code: FunctionBuilder,
    id_format: StateIdFormat,
    table: Array,
    buckets: U64,
    hash_: U64,
    state_id: U64,
) -> None:
    bucket_index = code.variable(home_bucket_index(hash_, buckets))
    with code.loop() as loop:
        bucket = bucket_at(table, bucket_index.get())
        count = load_entry_count(bucket)
        with code.when(count < id_format.slots):
            # Unlike an insertion, this raises the count first, to claim the slot against other
            # writers.  Nothing reads the table meanwhile.
            is_claimed = bucket.compare_and_swap(_COUNT_OFFSET, count, count + 1)
            with code.when(is_claimed):
                _write_entry(bucket, id_format, count, hash_, state_id)
            loop.break_if(is_claimed)
        with code.when(count.equals(id_format.slots)):
            bucket_index.set(_next_bucket(code, bucket_index.get(), buckets))


# --- Emit copy, comparison and hashing of state vectors, unrolled when they are short.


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


# --- Emit access to the BFS tree; `search.array_store` describes its encoding.


def is_included(search: Array, state_id: U64) -> Bool:
    """Emit a test that a stored state is within the constraints."""
    # Atomic, because another worker may be marking a new state in the same word.
    word = search.load_array(SearchField.EXCLUDED_BITS).load_acquire(state_id >> 6)
    return (word >> (state_id & 63) & 1).equals(0)


def mark_excluded(search: Array, state_id: U64) -> None:
    _set_bit(search.load_array(SearchField.EXCLUDED_BITS), state_id)


def record_parent(
    code: FunctionBuilder, id_format: StateIdFormat, search: Array, state_id: U64, parent: U64
) -> None:
    """Append a state to the tree.  Requires: no earlier state has a later parent."""
    # The mask wraps `no_parent + 1` to 0, so an initial state sets the bit of its own id.
    position = state_id + (parent + 1 & id_format.no_parent)
    _set_bit(search.load_array(SearchField.PARENT_BITS), position)
    with code.when((state_id & (1 << kernel_structs.PARENT_SAMPLE_SHIFT) - 1).equals(0)):
        samples = search.load_array(SearchField.PARENT_SAMPLES)
        samples[state_id >> kernel_structs.PARENT_SAMPLE_SHIFT] = position


def _set_bit(bits: Array, index: U64) -> None:
    bits.store_release(index >> 6, bits[index >> 6] | index.code.u64(1) << (index & 63))
