"""Values at the kernel's numeric limits are handled exactly or reported, and never wrap."""

from __future__ import annotations

from dataclasses import replace

import psutil
import pytest
from support.manual_kernels import (
    CLAIM_MASKS,
    FINAL,
    Graph,
    Node,
    NoFallback,
    always_overflowing_kernel,
    graph_kernel,
    grid_kernel,
)

from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import (
    IDS_32,
    IDS_64,
    MAX_ACTIONS,
    KernelStatus,
    SearchField,
    StateIdFormat,
    WorkerField,
)
from modelcheck.engines.native.search.array_store import ArrayStateStore
from modelcheck.engines.native.search.bfs import parallel_bfs
from modelcheck.engines.native.search.interface import SearchConfig
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.native.search.state_store import WorkerBuffers, max_buffer_capacity
from modelcheck.results.verdict import Limits, Reason


@pytest.mark.parametrize("max_states", [(1 << 64) - 1, 1 << 64, (1 << 64) + 1])
def test_a_state_limit_beyond_64_bits_is_no_limit(max_states: int) -> None:
    # 2**64 + 1 must not wrap to a limit of one state.
    config = SearchConfig(2, Limits(states=max_states))
    result = parallel_bfs(grid_kernel(2, 1), ClaimMasks(final=1), [bytes(8)], NoFallback(), config)
    assert (result.stopped, result.distinct) == (None, 64)


def test_a_search_that_stops_during_a_rehash_reports_an_incomplete_table() -> None:
    def interrupt(*_: int) -> int:
        raise KeyboardInterrupt

    kernel, config = grid_kernel(2, 1), SearchConfig(2, buckets=1)
    results = [
        parallel_bfs(each, ClaimMasks(final=1), [bytes(8)], NoFallback(), config)
        for each in (kernel, replace(kernel, rehash=interrupt))
    ]
    assert [(each.stopped, each.is_table_complete) for each in results] == [
        (None, True),
        (Reason.INTERRUPTED, False),
    ]


@pytest.mark.thorough
def test_the_highest_action_index_is_distinct_from_no_action() -> None:
    last = MAX_ACTIONS - 1
    steps = ((0, 0), (last, 1), (last, 0))
    graph = Graph((Node(steps=steps), Node(FINAL)), (0,))
    result = parallel_bfs(
        graph_kernel(graph), CLAIM_MASKS, [bytes(8)], graph, SearchConfig(MAX_ACTIONS)
    )
    assert result.action_counts == (1, *[0] * (MAX_ACTIONS - 2), 2)
    assert result.generated == 4


@pytest.mark.thorough
@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
def test_more_successors_than_fit_in_memory_stop_the_search(indexes: StateIdFormat) -> None:
    kernel, requested = always_overflowing_kernel(indexes)
    spare = 32 << 20
    limit = psutil.Process().memory_info().rss + spare
    config = SearchConfig(1, Limits(memory_bytes=limit), buffer_capacity=1)
    result = parallel_bfs(kernel, ClaimMasks(), [bytes(8)], NoFallback(), config)
    assert (result.stopped, result.distinct, result.generated) == (Reason.MEMORY, 1, 1)
    assert 1 << 10 < requested[0] <= max_buffer_capacity(1, indexes, spare)


@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
@pytest.mark.parametrize("words", [1, 3])
def test_the_buffer_capacity_is_limited_by_memory_and_index_width(
    words: int, indexes: StateIdFormat
) -> None:
    entry_bytes = words * 8 + 2 + indexes.bytes + 3 * 8 + 4
    assert max_buffer_capacity(words, indexes, 10 * entry_bytes) == 10
    assert max_buffer_capacity(words, indexes, 10 * entry_bytes - 1) == 9
    assert max_buffer_capacity(words, indexes, 1 << 60) == 1 << 32


@pytest.mark.thorough
def test_a_kernel_call_pauses_at_its_work_quota_whatever_the_chunk_size() -> None:
    # The chunk size assumes few successors per state, but later states may have many.
    kernel, states, capacity = grid_kernel(5, 1), 300, 5
    store = ArrayStateStore(1, IDS_32, 5, 1 << 10, MemoryBudget(1 << 24))
    buffers, first = WorkerBuffers(0, 1, IDS_32, capacity), WorkerBuffers(0, 1, IDS_32, states)
    for state in range(states):
        first.write_successor(state, 5, IDS_32.no_parent, state)
    first.context[WorkerField.COUNT] = states
    for field, value in (
        (SearchField.STATE_LIMIT, (1 << 64) - 1),
        (SearchField.RANGE_STOP, states),
        (SearchField.CHUNK_SIZE, 256),
        (SearchField.PAUSE_AT, states + 7),
    ):
        store.context[field] = value
    assert (
        kernel.insert_successors(store.context.address, first.context.address) == KernelStatus.DONE
    )
    assert store.stored_count == store.context[SearchField.GENERATED_COUNT] == states
    kernel.explore(store.context.address, buffers.context.address)
    assert store.context[SearchField.STATUS] == KernelStatus.PAUSED
    assert states + 7 <= store.context[SearchField.GENERATED_COUNT] < states + 7 + capacity
    assert 1 <= store.context[SearchField.CURRENT_STATE] <= 3
