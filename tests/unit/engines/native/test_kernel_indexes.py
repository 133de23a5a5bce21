"""State ids: the choice between 32 and 64 bits, and the absence of truncation."""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from functools import cache

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.manual_kernels import grid_kernel

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.kernel_structs import (
    IDS_32,
    IDS_64,
    PARENT_SAMPLE_SHIFT,
    KernelStatus,
    SearchField,
    WorkerField,
    state_id_format,
)
from modelcheck.engines.native.jit.compiler import Kernel, compile_module, load_kernel
from modelcheck.engines.native.kernel.hash_table import home_bucket_index
from modelcheck.engines.native.llvm.dsl import U64, FunctionBuilder, define_function
from modelcheck.engines.native.search.array_store import ArrayStateStore
from modelcheck.engines.native.search.memory import MemoryBudget, max_budget_bytes
from modelcheck.engines.native.search.state_store import WorkerBuffers
from modelcheck.engines.options import OptLevel

GIB = 1 << 30
ALL_BITS = 64
"""States of one word, every bit of which is used."""

hashes = st.integers(0, (1 << 64) - 1)
counts = st.integers(1, 1 << 62) | st.integers(0, 62).map(lambda power: 1 << power)


def test_ids_are_64_bit_if_memory_then_holds_more_states() -> None:
    # A word, half a byte of tree and a fifth of a bucket: 21.3 bytes a state, from 2**31 states up.
    assert state_id_format(1, ALL_BITS, 16 * GIB) == IDS_32
    assert state_id_format(1, ALL_BITS, 42 * GIB) == IDS_32
    assert state_id_format(1, ALL_BITS, 43 * GIB) == IDS_64
    assert state_id_format(3, ALL_BITS, 74 * GIB) == IDS_32
    assert state_id_format(3, ALL_BITS, 75 * GIB) == IDS_64


def test_ids_are_32_bit_if_the_state_has_too_few_bits_to_need_more() -> None:
    assert state_id_format(1, 30, 1 << 50) == IDS_32
    assert state_id_format(1, 31, 1 << 50) == IDS_64
    assert state_id_format(40, 2500, 1 << 50) == IDS_64


@pytest.mark.thorough
@given(st.integers(1, 64), st.integers(0, 1 << 50))
def test_the_chosen_id_format_holds_the_most_states(words: int, size: int) -> None:
    capacities = {
        each: min(each.max_states(words, size), each.no_parent) for each in (IDS_32, IDS_64)
    }
    assert capacities[state_id_format(words, words * 64, size)] == max(capacities.values())


@pytest.mark.thorough
@given(hashes, counts)
def test_every_hash_maps_to_an_existing_bucket(hash_: int, buckets: int) -> None:
    assert bucket(hash_, buckets) == hash_ * buckets >> 64 < buckets


@pytest.mark.thorough
@given(st.data(), st.integers(1, 1 << 62))
def test_every_bucket_is_the_image_of_some_hash(data: st.DataObject, buckets: int) -> None:
    number = data.draw(st.integers(0, buckets - 1))
    first = -(-(number << 64) // buckets)
    assert bucket(first, buckets) == number
    assert number == 0 or bucket(first - 1, buckets) == number - 1


@cache
def _compile_bucket_function() -> tuple[Kernel, Callable[[int, int], int]]:
    """Return the kernel that owns the compiled `home_bucket_index`, and the function."""

    def pick(code: FunctionBuilder, hash_: U64, buckets: U64) -> None:
        code.ret(home_bucket_index(hash_, buckets))

    module = llvm.Module("pick")
    define_function(module, "pick", (0, 0), pick, is_public=True)
    owner = load_kernel([compile_module(str(module), OptLevel.LIGHT)], 1, IDS_32)
    kind = ctypes.CFUNCTYPE(ctypes.c_uint64, ctypes.c_uint64, ctypes.c_uint64)
    return owner, kind(owner.engine.get_function_address("pick"))


def bucket(hash_: int, buckets: int) -> int:
    return _compile_bucket_function()[1](hash_, buckets)


@pytest.mark.parametrize("limit", [None, 1 << 30, 1 << 60])
def test_no_budget_exceeds_the_size_that_the_id_format_was_chosen_for(limit: int | None) -> None:
    assert MemoryBudget.available(limit).bytes <= max_budget_bytes(limit)
    assert limit is None or max_budget_bytes(limit) <= limit


def test_a_bucket_fills_a_cache_line_in_both_formats() -> None:
    assert [(each.slots, each.first_slot, each.max_load) for each in (IDS_32, IDS_64)] == [
        (12, 4, 10),
        (6, 2, 5),
    ]


LARGE_ID = (1 << 32) + (1 << PARENT_SAMPLE_SHIFT)
"""A state id that does not fit in 32 bits, from which the tree can be read."""


@pytest.mark.thorough
@pytest.mark.parametrize("words", [1, 3])
def test_states_with_ids_above_32_bits_are_found_with_their_parents(words: int) -> None:
    # Only the states added here are written; the rest is untouched address space.
    kernel = grid_kernel(5, words, IDS_64)
    store = ArrayStateStore(words, IDS_64, 5, 16, MemoryBudget(1 << 40))
    assert store.free_bytes > (LARGE_ID + 4) * (words * 8 + IDS_64.bytes)
    buffers = WorkerBuffers(0, words, IDS_64, 4)
    for field, value in (
        (SearchField.STORED_COUNT, LARGE_ID),
        (SearchField.CAPACITY, LARGE_ID + 4),
        (SearchField.STATE_LIMIT, (1 << 64) - 1),
    ):
        store.context[field] = value
    steps = ((0, LARGE_ID - 1, 1), (0, LARGE_ID, 2), (1, LARGE_ID + 1, 3), (2, LARGE_ID + 2, 1))
    for position, (action, parent, state) in enumerate(steps):
        buffers.write_successor(position, action, parent, state)
    buffers.context[WorkerField.COUNT] = len(steps)
    for repeat in (1, 2):
        assert (
            kernel.insert_successors(store.context.address, buffers.context.address)
            == KernelStatus.DONE
        )
        assert store.context[SearchField.GENERATED_COUNT] == repeat * len(steps)
        assert store.stored_count == LARGE_ID + 3
    assert [store.state(LARGE_ID + offset) for offset in range(3)] == [1, 2, 3]
    parents = [store.predecessor(LARGE_ID + offset) for offset in range(3)]
    assert parents == [LARGE_ID - 1, LARGE_ID, LARGE_ID + 1]
    assert store.grow_table(LARGE_ID + 4)
    kernel.rehash(store.context.address, LARGE_ID, LARGE_ID + 3)
    assert (
        kernel.insert_successors(store.context.address, buffers.context.address)
        == KernelStatus.DONE
    )
    assert store.stored_count == LARGE_ID + 3
    assert not store.is_excluded(LARGE_ID + 2)


def test_the_store_refuses_to_grow_beyond_the_32_bit_ids() -> None:
    store = ArrayStateStore(1, IDS_32, 5, 16, MemoryBudget(1 << 40))
    assert store.free_bytes > 1 << 39
    assert not store.grow_table(IDS_32.no_parent + 1)
    assert store.context[SearchField.CAPACITY] == 16 * IDS_32.max_load
