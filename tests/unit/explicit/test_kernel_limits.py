"""Numbers at the ends of what the kernel can hold: met exactly, or said, never wrapped."""

from __future__ import annotations

import psutil
import pytest
from support.manual_kernels import (
    FINAL,
    MEANING,
    Graph,
    Node,
    NoFallback,
    bottomless_kernel,
    graph_kernel,
    grid_kernel,
)

from modelcheck.explicit.abi.claim_bits import ClaimMasks
from modelcheck.explicit.abi.search_context import MOST_ACTIONS, SearchField, Status, WorkerField
from modelcheck.explicit.abi.state_ids import IDS_32, IDS_64, StateIdFormat
from modelcheck.explicit.search.bfs import search
from modelcheck.explicit.search.interface import SearchConfig
from modelcheck.explicit.store.array_store import ArrayStateStore
from modelcheck.explicit.store.memory import Budget
from modelcheck.explicit.store.worker_buffers import WorkerBuffers, max_buffer_capacity
from modelcheck.semantics.results.verdict import Limits, Reason


@pytest.mark.parametrize("most", [(1 << 64) - 1, 1 << 64, (1 << 64) + 1])
def test_a_limit_of_more_states_than_can_be_counted_is_none(most: int) -> None:
    # Found by reading: 2**64 + 1 was taken as a limit of one state.
    effort = SearchConfig(2, Limits(states=most))
    found = search(grid_kernel(2, 1), ClaimMasks(final=1), [bytes(8)], NoFallback(), effort)
    assert (found.stopped, found.distinct) == (None, 64)


def test_the_last_actions_are_told_from_no_action() -> None:
    last = MOST_ACTIONS - 1
    steps = ((0, 0), (last, 1), (last, 0))
    graph = Graph((Node(steps=steps), Node(FINAL)), (0,))
    found = search(graph_kernel(graph), MEANING, [bytes(8)], graph, SearchConfig(MOST_ACTIONS))
    assert found.taken == (1, *[0] * (MOST_ACTIONS - 2), 2)
    assert found.generated == 4


@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
def test_more_successors_than_there_is_memory_for_end_the_search(indexes: StateIdFormat) -> None:
    kernel, asked = bottomless_kernel(indexes)
    spare = 32 << 20
    limit = psutil.Process().memory_info().rss + spare
    effort = SearchConfig(1, Limits(memory_bytes=limit), room=1)
    found = search(kernel, ClaimMasks(), [bytes(8)], NoFallback(), effort)
    assert (found.stopped, found.distinct, found.generated) == (Reason.MEMORY, 1, 1)
    assert 1 << 10 < asked[0] <= max_buffer_capacity(1, indexes, spare)


@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
@pytest.mark.parametrize("words", [1, 3])
def test_a_worker_has_room_for_what_it_can_number_and_hold(
    words: int, indexes: StateIdFormat
) -> None:
    each = words * 8 + 2 + indexes.bytes + 3 * 8 + 4
    assert max_buffer_capacity(words, indexes, 10 * each) == 10
    assert max_buffer_capacity(words, indexes, 10 * each - 1) == 9
    assert max_buffer_capacity(words, indexes, 1 << 60) == 1 << 32


def test_a_call_ends_once_its_work_is_done_whatever_its_chunks() -> None:
    # A chunk is as many states as had few steps so far; the next ones may have many.
    kernel, states, room = grid_kernel(5, 1), 300, 5
    arrays = ArrayStateStore(1, IDS_32, 5, 1 << 10, Budget(1 << 24))
    desk, first = WorkerBuffers(0, 1, IDS_32, room), WorkerBuffers(0, 1, IDS_32, states)
    for state in range(states):
        first.put(state, 5, IDS_32.no_parent, state)
    first.numbers[WorkerField.COUNT] = states
    for place, value in (
        (SearchField.LIMIT, (1 << 64) - 1),
        (SearchField.UNTIL, states),
        (SearchField.CHUNK, 256),
        (SearchField.PAUSE_AT, states + 7),
    ):
        arrays.numbers[place] = value
    assert kernel.follow(arrays.numbers.address, first.numbers.address) == Status.DONE
    assert arrays.stored == arrays.numbers[SearchField.GENERATED] == states
    kernel.explore(arrays.numbers.address, desk.numbers.address)
    assert arrays.numbers[SearchField.STATUS] == Status.PAUSE
    assert states + 7 <= arrays.numbers[SearchField.GENERATED] < states + 7 + room
    assert 1 <= arrays.numbers[SearchField.AT] <= 3
