from __future__ import annotations

import dataclasses
import threading
import weakref
from unittest.mock import patch

import psutil
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.fuzzing import example_count
from support.manual_kernels import (
    ACTIONS,
    CLAIM,
    CLAIM_MASKS,
    COVER,
    FINAL,
    OUTSIDE,
    Graph,
    Node,
    NoFallback,
    ReferenceSearch,
    SearchSummary,
    graph_kernel,
    grid_kernel,
    state_bytes,
    summarise_search,
)

from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK, IDS_32, IDS_64, StateIdFormat
from modelcheck.engines.native.search.bfs import parallel_bfs
from modelcheck.engines.native.search.interface import SearchConfig
from modelcheck.engines.native.search.memory import MemoryBudget, Region
from modelcheck.limits import Deadline, Progress
from modelcheck.results.verdict import Limits, Reason

SMALL = SearchConfig(
    ACTIONS, keep_going=True, buckets=1, buffer_capacity=1, initial_work=1, parallel_threshold=1
)


def run_kernel_search(
    graph: Graph, config: SearchConfig = SMALL, indexes: StateIdFormat = IDS_32
) -> SearchSummary:
    kernel = graph_kernel(graph, indexes)
    initial = [state_bytes(graph.pack_node(node), graph.words) for node in graph.initial]
    return summarise_search(parallel_bfs(kernel, CLAIM_MASKS, initial, graph, config), graph)


def chain(*nodes: Node) -> Graph:
    """Return a graph in which each node steps to the next."""
    last = len(nodes) - 1
    joined = (
        node if index == last else dataclasses.replace(node, steps=((0, index + 1),))
        for index, node in enumerate(nodes)
    )
    return Graph(tuple(joined), (0,))


def _clamp(number: int | None, maximum: int) -> int | None:
    return None if number is None else min(number, maximum)


@st.composite
def graphs(draw: st.DrawFn) -> Graph:
    count = draw(st.integers(1, 20))
    node = st.integers(0, count - 1)
    some = st.frozensets(node, max_size=3)
    rarely = st.integers(0, 9).map(lambda drawn: drawn == 0)
    bits = st.sampled_from([0] * 6 + [OUTSIDE, FINAL, CLAIM, COVER, CLAIM | OUTSIDE, COVER | FINAL])
    steps = st.lists(st.tuples(st.integers(0, ACTIONS - 1), node), max_size=6).map(tuple)
    raises = st.integers(-30, 3).map(lambda drawn: None if drawn < 0 else drawn)
    of_node = st.builds(Node, bits, steps, raises, rarely, rarely, some, some).map(
        lambda each: dataclasses.replace(each, raises=_clamp(each.raises, len(each.steps)))
    )
    plain = of_node.map(
        lambda each: dataclasses.replace(
            each, violating_targets=frozenset(), slow_claim_targets=frozenset()
        )
    )
    nodes = draw(st.lists(st.one_of(plain, plain, of_node), min_size=count, max_size=count))
    initial = draw(st.lists(node, min_size=1, max_size=3))
    return Graph(tuple(nodes), tuple(initial), draw(st.sampled_from([1, 3, 10])))


limits = st.builds(
    Limits,
    states=st.none() | st.integers(1, 12),
    depth=st.none() | st.integers(0, 6),
)
configs = st.builds(
    SearchConfig,
    st.just(ACTIONS),
    limits,
    st.booleans(),
    st.sampled_from([1, 2, 3]),
    st.sampled_from([1, 64]),
    st.sampled_from([1, 64]),
    st.sampled_from([1, 10_000]),
    st.sampled_from([1, 10_000]),
)


# The first example of each width compiles a kernel.
@pytest.mark.thorough
@settings(deadline=None, max_examples=example_count(50, 200))
@given(graphs(), configs, st.sampled_from([IDS_32, IDS_64]))
def test_the_kernel_agrees_with_a_naive_bfs(
    graph: Graph, config: SearchConfig, indexes: StateIdFormat
) -> None:
    assert run_kernel_search(graph, config, indexes) == ReferenceSearch(graph, config).run()


def test_a_state_without_a_step_is_a_deadlock_unless_it_is_final() -> None:
    assert run_kernel_search(chain(Node(), Node())).first == {DEADLOCK: 1}
    assert DEADLOCK not in run_kernel_search(chain(Node(), Node(FINAL))).first


def test_the_first_violation_ends_the_search_with_its_level() -> None:
    result = run_kernel_search(chain(Node(), Node(CLAIM), Node()), SearchConfig(ACTIONS))
    assert (result.stopped, result.distinct, result.depth) == (Reason.STOPPED, 2, 1)


def test_a_state_excluded_by_a_constraint_is_checked_but_not_expanded() -> None:
    result = run_kernel_search(chain(Node(), Node(OUTSIDE | CLAIM), Node()))
    assert (result.stopped, result.distinct, result.generated) == (Reason.CONSTRAINT, 1, 2)
    assert result.first[2] == 1


@pytest.mark.parametrize(("raises", "raising"), [(0, 0), (1, None)])
def test_a_limit_ends_the_search_before_a_later_step_raises(
    raises: int, raising: int | None
) -> None:
    graph = Graph((Node(steps=((0, 1),), raises=raises), Node(FINAL)), (0,))
    result = run_kernel_search(graph, dataclasses.replace(SMALL, limits=Limits(states=1)))
    assert (result.stopped, result.raising) == (Reason.STATES, raising)


@pytest.mark.thorough
@pytest.mark.parametrize("workers", [1, 2, 3])
@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
@pytest.mark.parametrize("words", [1, 3, 10])
def test_a_grid_has_all_its_states_and_steps(
    words: int, indexes: StateIdFormat, workers: int
) -> None:
    counters = 5
    config = SearchConfig(counters, workers=workers, buckets=1, buffer_capacity=1)
    kernel = grid_kernel(counters, words, indexes)
    result = parallel_bfs(kernel, ClaimMasks(final=1), [bytes(8 * words)], NoFallback(), config)
    assert result.distinct == 8**counters
    assert result.generated == 1 + counters * 7 * 8 ** (counters - 1)
    assert result.depth == 7 * counters
    assert result.action_counts == (7 * 8 ** (counters - 1),) * counters
    assert result.stopped is None
    assert result.first_states == {0: 8**counters - 1}
    path = result.path(8**counters - 1)
    assert len(path) == 7 * counters + 1
    packed, size = result.arrays.to_bytes(), 8 * words
    assert (
        len({packed[index : index + size] for index in range(0, len(packed), size)}) == 8**counters
    )


@pytest.mark.thorough
@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
def test_state_ids_depend_on_neither_the_worker_count_nor_the_id_width(
    indexes: StateIdFormat,
) -> None:
    one, two = (
        parallel_bfs(
            kernel,
            ClaimMasks(final=1),
            [bytes(8)],
            NoFallback(),
            SearchConfig(5, workers=n, parallel_threshold=1),
        )
        for kernel, n in ((grid_kernel(5, 1), 1), (grid_kernel(5, 1, indexes), 2))
    )
    assert one.arrays.to_bytes() == two.arrays.to_bytes()
    assert [one.arrays.path_to(index) for index in range(0, one.distinct, 97)] == [
        two.arrays.path_to(index) for index in range(0, one.distinct, 97)
    ]


def test_a_zero_time_limit_stops_the_search() -> None:
    config = SearchConfig(5, Limits(seconds=0), initial_work=1)
    result = parallel_bfs(grid_kernel(5, 1), ClaimMasks(), [bytes(8)], NoFallback(), config)
    assert result.stopped is Reason.TIME


def test_a_tiny_memory_limit_stops_the_search_before_the_first_state() -> None:
    config = SearchConfig(5, Limits(memory_bytes=1))
    result = parallel_bfs(grid_kernel(5, 1), ClaimMasks(), [bytes(8)], NoFallback(), config)
    assert (result.stopped, result.distinct) == (Reason.MEMORY, 0)


@pytest.mark.thorough
@pytest.mark.parametrize("indexes", [IDS_32, IDS_64])
def test_a_search_stops_before_it_exceeds_its_memory_limit(indexes: StateIdFormat) -> None:
    spare = 16 << 20
    kernel = grid_kernel(7, 3, indexes)  # compiling it takes memory too
    limit = psutil.Process().memory_info().rss + spare
    config = SearchConfig(7, Limits(memory_bytes=limit))
    result = parallel_bfs(kernel, ClaimMasks(), [bytes(24)], NoFallback(), config)
    assert result.stopped is Reason.MEMORY
    assert spare / 4 < result.bytes <= spare


@pytest.mark.parametrize("size", range(1000, 200_000, 7919))
def test_exhausting_a_budget_of_any_size_stops_the_search(size: int) -> None:
    # The table must not keep growing when rounding to pages leaves no usable capacity.
    with patch.object(MemoryBudget, "available", return_value=MemoryBudget(size)):
        result = parallel_bfs(
            grid_kernel(6, 1), ClaimMasks(), [bytes(8)], NoFallback(), SearchConfig(6)
        )
    assert result.stopped is Reason.MEMORY


class LimitedRegion(Region):
    """A region in a limited address space, as under `ulimit -v`."""

    space = 0

    def __init__(self, size: int) -> None:
        if size > LimitedRegion.space:
            raise MemoryError
        super().__init__(size)
        LimitedRegion.space -= self.size
        weakref.finalize(self, LimitedRegion.release, self.size)

    @staticmethod
    def release(size: int) -> None:
        LimitedRegion.space += size


@pytest.mark.parametrize("megabytes", [66, 80, 100, 200, 1000])
def test_a_limited_address_space_at_worst_stops_the_search(megabytes: int) -> None:
    # The state array must leave address space for the hash table.
    # With this budget, one attempt fills all of 80 MB, so the next must first unmap its arrays.
    LimitedRegion.space = megabytes << 20
    with (
        patch.object(MemoryBudget, "available", return_value=MemoryBudget(22_538_365_440)),
        patch("modelcheck.engines.native.search.array_store.Region", LimitedRegion),
        patch("modelcheck.engines.native.search.state_store.Region", LimitedRegion),
    ):
        result = parallel_bfs(
            grid_kernel(6, 1), ClaimMasks(), [bytes(8)], NoFallback(), SearchConfig(6)
        )
    enough = megabytes > 66
    assert result.stopped is (None if enough else Reason.MEMORY)
    assert result.distinct == 8**6 if enough else 0 < result.distinct < 8**6


def test_an_address_space_too_small_to_start_raises_memory_error() -> None:
    LimitedRegion.space = 1 << 20
    with (
        patch("modelcheck.engines.native.search.array_store.Region", LimitedRegion),
        patch("modelcheck.engines.native.search.state_store.Region", LimitedRegion),
        pytest.raises(MemoryError),
    ):
        parallel_bfs(grid_kernel(6, 1), ClaimMasks(), [bytes(8)], NoFallback(), SearchConfig(6))


@pytest.mark.parametrize("max_threads", [0, 1, 2, 3])
def test_the_search_uses_fewer_threads_if_the_system_refuses_more(
    max_threads: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Under `ulimit -v`, "can't start new thread" must not be an internal error.
    real_start, started = threading.Thread.start, list[threading.Thread]()

    def start(self: threading.Thread) -> None:
        if sum(each.is_alive() for each in started) >= max_threads:
            message = "can't start new thread"
            raise RuntimeError(message)
        real_start(self)
        started.append(self)

    monkeypatch.setattr(threading.Thread, "start", start)
    config = SearchConfig(5, workers=4, parallel_threshold=1)
    result = parallel_bfs(grid_kernel(5, 1), ClaimMasks(), [bytes(8)], NoFallback(), config)
    assert (result.stopped, result.distinct) == (None, 8**5)


@pytest.mark.thorough
def test_a_state_limit_is_met_exactly() -> None:
    config = SearchConfig(7, Limits(states=100_000), buckets=1, workers=2)
    result = parallel_bfs(grid_kernel(7, 1), ClaimMasks(), [bytes(8)], NoFallback(), config)
    assert (result.stopped, result.distinct) == (Reason.STATES, 100_000)
    assert sum(result.action_counts) + 1 == result.generated


@patch("modelcheck.limits._PROGRESS_INTERVAL_S", 0)  # The search may end before a report is due.
def test_ctrl_c_stops_the_search_and_keeps_the_partial_result() -> None:
    def interrupt(_: Progress) -> None:
        raise KeyboardInterrupt

    config = SearchConfig(7, initial_work=1)
    deadline = Deadline.start(config.limits, interrupt)
    result = parallel_bfs(
        grid_kernel(7, 1), ClaimMasks(), [bytes(8)], NoFallback(), config, deadline=deadline
    )
    assert result.stopped is Reason.INTERRUPTED
    assert 0 < result.distinct < 8**7


def test_a_region_does_without_huge_pages() -> None:
    with patch("mmap.MADV_HUGEPAGE", 9999, create=True):  # EINVAL, as on a kernel without them
        assert Region(4 << 20).read(0, 2) == bytes(2)
