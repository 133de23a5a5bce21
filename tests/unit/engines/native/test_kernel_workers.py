"""The number of workers changes neither the store nor what fits in memory."""

from __future__ import annotations

import ctypes
import mmap
import sys
from dataclasses import replace

import pytest
from support.manual_kernels import NoFallback, always_overflowing_kernel, grid_kernel

from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import IDS_32, SearchField
from modelcheck.engines.native.search.bfs import parallel_bfs
from modelcheck.engines.native.search.interface import SearchConfig
from modelcheck.engines.native.search.memory import MemoryBudget

MIB = 1 << 20
WORDS = 3


def search_grid(workers, counters=6):
    """Return the store of a complete search, and the number of workers that ran."""
    kernel, contexts = grid_kernel(counters, WORDS), set()

    def explore(search, worker):
        contexts.add(worker)
        return kernel.explore(search, worker)

    config = SearchConfig(counters, workers=workers, buckets=1, parallel_threshold=64)
    watched, initial = replace(kernel, explore=explore), [bytes(8 * WORDS)]
    result = parallel_bfs(watched, ClaimMasks(final=1), initial, NoFallback(), config)
    assert (result.stopped, result.distinct) == (None, 8**counters)
    return result.arrays, len(contexts)


@pytest.fixture
def set_budget(monkeypatch):
    return lambda size: monkeypatch.setattr(MemoryBudget, "available", lambda _: MemoryBudget(size))


@pytest.mark.thorough
def test_the_states_and_parent_bits_are_identical_with_1_8_and_32_workers(set_budget):
    set_budget(1024 * MIB)
    contents = set()
    for workers in (1, 8, 32):
        store, ran = search_grid(workers)
        assert ran == workers
        parents = ctypes.string_at(store.context[SearchField.PARENT_BITS], store.stored_count // 4)
        contents.add((store.to_bytes(), parents, tuple(store.level_starts), store.action_counts))
    assert len(contents) == 1


@pytest.mark.thorough
def test_the_buffers_of_workers_take_a_small_part_of_the_budget(set_budget):
    set_budget(32 * MIB)
    store, ran = search_grid(32)
    assert 1 < ran < 8
    assert 30 * MIB <= store.used_bytes + store.free_bytes < 32 * MIB


def test_a_state_may_have_as_many_successors_with_32_workers_as_with_one(set_budget):
    set_budget(512 * MIB)
    capacities = set()
    for workers in (1, 32):
        kernel, requested = always_overflowing_kernel(IDS_32)
        config = SearchConfig(1, workers=workers)
        parallel_bfs(kernel, ClaimMasks(), [bytes(8)], NoFallback(), config)
        capacities.add(requested[0])
    assert len(capacities) == 1


def pages_beyond_the_states(store):
    """Return how many pages are committed in the huge page that follows the last state's."""
    end = store.states_address + store.stored_count * WORDS * 8
    start, flags = end + -end % (2 * MIB), ctypes.create_string_buffer(2 * MIB // mmap.PAGESIZE)
    assert not ctypes.CDLL(None).mincore(ctypes.c_void_p(start), ctypes.c_size_t(2 * MIB), flags)
    return sum(flag & 1 for flag in flags.raw)


@pytest.mark.mostly_thorough
@pytest.mark.skipif(sys.platform != "linux", reason="calls mincore")
@pytest.mark.parametrize(
    ("workers", "counters", "budget_mib", "is_touched"),
    [(2, 6, 1024, True), (1, 6, 1024, False), (2, 4, 1024, False), (2, 6, 32, False)],
)
def test_only_a_large_parallel_search_with_memory_to_spare_touches_pages_ahead(
    workers, counters, budget_mib, is_touched, set_budget
):
    set_budget(budget_mib * MIB)
    store, _ = search_grid(workers, counters)
    assert pages_beyond_the_states(store) == (2 * MIB // mmap.PAGESIZE if is_touched else 0)
