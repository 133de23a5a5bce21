"""Visited set: single-writer open-addressing hash table with tagged cache-line buckets.

A 64-byte bucket holds an 8-bit tag per entry, the entry count, and up to 12 state ids of 32 bits or
6 of 64. Probing is linear over buckets. A matching tag is only a hint: membership is decided by
comparing the full state.

Entries are never removed, and a bucket's count is incremented last. So readers may run concurrently
with one writer, and find every state that was inserted before their lookup began.
"""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.kernel_structs import SearchField
from modelcheck.explicit.abi.state_ids import BUCKET_BYTES, StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.state_vector import hash_state, states_differ

NOT_FOUND: Final = (1 << 64) - 1
_COUNT_OFFSET: Final = 12
"""The byte offset of a bucket's entry count, after the tags."""

_TAG_MASK: Final = 255
_REHASH_BATCH: Final = 64


def home_bucket_index(hash_: U64, buckets: U64) -> U64:
    """Map a hash to a bucket index, by multiply-shift."""
    return hash_.high_product(buckets)


def bucket_at(table: Array, bucket_index: U64) -> Array:
    """Return a bucket as a byte array."""
    return table.offset(bucket_index * BUCKET_BYTES)


def match_tags(bucket: Array, hash_: U64, count: U64) -> U64:
    """Return a mask of the bucket's entries whose tag matches the hash."""
    code = hash_.code
    occupied = (code.u64(1) << count) - 1
    return bucket.match_bytes(hash_ & _TAG_MASK) & occupied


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
            with code.when(count.differs(id_format.slots)):
                free_bucket[0] = bucket_index.get()
                code.ret(NOT_FOUND)
            bucket_index.set(_next_bucket(code, bucket_index.get(), buckets))

    define_function(module, "kernel.find", (8, 0, 64, 0, 64, 64), emit_body, is_inlined=True)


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
            is_claimed = bucket.compare_and_swap(_COUNT_OFFSET, count, count + 1)
            with code.when(is_claimed):
                _write_entry(bucket, id_format, count, hash_, state_id)
            loop.break_if(is_claimed)
        with code.when(count.equals(id_format.slots)):
            bucket_index.set(_next_bucket(code, bucket_index.get(), buckets))
