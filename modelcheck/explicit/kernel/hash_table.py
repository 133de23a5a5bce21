"""Visited set: single-writer open-addressing hash table with tagged cache-line buckets.

It is an array of buckets of one line of memory, 64 bytes: a tag of 8 bits for each index, the
number of indexes that are there, and up to 12 indexes of 32 bits or 6 of 64.  A state stands in
the bucket that its hash points to or, where that is full, in the next that is not.  A tag that
fits only says where to look: whether a state is there is decided by comparing it with the stored
one, whole.

Entries are only ever added, and the number in a bucket is raised last: so a thread may look
for a state while one other adds some, and will find all that were added before it began.
"""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.search_context import SearchField
from modelcheck.explicit.abi.state_ids import BUCKET_BYTES, StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.state_vector import hash_state, states_differ

NOT_FOUND: Final = (1 << 64) - 1
_COUNT: Final = 12
"""Where a bucket has the number of its indexes: beyond the tags."""

_TAG: Final = 255
_BATCH: Final = 64


def bucket_of(hash_: U64, buckets: U64) -> U64:
    """Give the number of the bucket that a hash points to."""
    return hash_.high_product(buckets)


def bucket_at(table: Array, number: U64) -> Array:
    """Give the bucket with this number, as bytes."""
    return table.from_(number * BUCKET_BYTES)


def match_tags(bucket: Array, hash_: U64, count: U64) -> U64:
    """Give a bit per index in the bucket whose tag fits the hash."""
    code = hash_.code
    there = (code.number(1) << count) - 1
    return bucket.which_equal(hash_ & _TAG) & there


def index_in(bucket: Array, indexes: StateIdFormat, slot: U64) -> U64:
    """Give an index that the bucket holds."""
    return bucket.as_(indexes.bits)[slot + indexes.first_slot]


def count_in(bucket: Array) -> U64:
    """Give how many indexes the bucket holds."""
    return bucket.acquire(_COUNT)


def insert_into_bucket(bucket: Array, indexes: StateIdFormat, hash_: U64, index: U64) -> None:
    """Add an index to a bucket that is not full; what it names must be written already."""
    count = bucket[_COUNT]
    bucket[count] = hash_ & _TAG
    bucket.as_(indexes.bits)[count + indexes.first_slot] = index
    bucket.release(_COUNT, count + 1)


def define_find(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `find(places, table, buckets, store, hash, state, where)`.

    It gives the index of the state, or `NOT_FOUND`; then `where` is the number of the bucket
    that it belongs to.
    """

    def write(
        code: FunctionBuilder,
        table: Array,
        buckets: U64,
        store: Array,
        hash_: U64,
        state: Array,
        where: Array,
    ) -> None:
        number = code.variable(bucket_of(hash_, buckets))
        with code.loop():
            bucket = bucket_at(table, number.get())
            count = count_in(bucket)
            left = code.variable(match_tags(bucket, hash_, count))
            with code.loop() as loop:
                loop.leave_if(left.get().equals(0))
                index = index_in(bucket, indexes, left.get().lowest())
                other = store.from_(index * words)
                with code.when(states_differ(code, words, other, state).equals(0)):
                    code.give(index)
                left.set(left.get() & (left.get() - 1))
            with code.when(count.differs(indexes.slots)):
                where[0] = number.get()
                code.give(NOT_FOUND)
            number.set(_next_bucket(code, number.get(), buckets))

    define(module, "kernel.find", (8, 0, 64, 0, 64, 64), write, is_inlined=True)


def _next_bucket(code: FunctionBuilder, number: U64, buckets: U64) -> U64:
    after = number + 1
    return code.either(after.equals(buckets), 0, after)


def define_rehash(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `refill(places, from, until)`: put these stored states into the table.

    Requires: they are not in it, and fit.
    """

    def write(code: FunctionBuilder, places: Array, start: U64, until: U64) -> None:
        table = places.array(SearchField.TABLE, 8)
        store, buckets = places.array(SearchField.STORE), places[SearchField.BUCKETS]
        hashes = code.scratch(_BATCH)
        begin = code.variable(start)
        with code.loop() as loop:
            first = begin.get()
            loop.leave_if(first >= until)
            left = until - first
            count = code.either(left < _BATCH, left, _BATCH)
            with code.span(0, count) as at:
                hash_ = hash_state(code, words, store.from_((first + at) * words))
                hashes[at] = hash_
                bucket_at(table, bucket_of(hash_, buckets)).fetch()
            with code.span(0, count) as at:
                _probe_and_insert(code, indexes, table, buckets, hashes[at], first + at)
            begin.set(first + count)
        code.give(0)

    define(module, "refill", (64, 0, 0), write, is_public=True)


def _probe_and_insert(
    code: FunctionBuilder,
    indexes: StateIdFormat,
    table: Array,
    buckets: U64,
    hash_: U64,
    index: U64,
) -> None:
    number = code.variable(bucket_of(hash_, buckets))
    with code.loop() as loop:
        loop.leave_if(bucket_at(table, number.get())[_COUNT] < indexes.slots)
        number.set(_next_bucket(code, number.get(), buckets))
    insert_into_bucket(bucket_at(table, number.get()), indexes, hash_, index)
