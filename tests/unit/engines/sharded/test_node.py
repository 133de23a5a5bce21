"""Nodes against a plain BFS, on random graphs whose states take the slow path at random."""

from __future__ import annotations

import json
import pickle
import random
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import pytest
from support import manual_kernels
from support.manual_kernels import ACTIONS, CLAIM, CLAIM_MASKS, COVER, FINAL, OUTSIDE, Graph

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.claim_bits import SKIPPED_CLAIMS_SYMBOL
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK
from modelcheck.engines.native.codegen.coverage_probes import declare_coverage_bitmap
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.options import OptLevel
from modelcheck.engines.sharded import frontier, stored_levels, worker
from modelcheck.engines.sharded import node as node_module
from modelcheck.engines.sharded.messages import (
    NodeConfig,
    NodeProgram,
    Report,
    Tally,
    merge_reports,
)
from modelcheck.engines.sharded.node import Node
from modelcheck.host.cache import Cache
from modelcheck.source.diagnostic import InternalError

WIDE = 5
MASKING = (1 << ACTIONS) - 1


class InProcessCluster:
    """Several nodes in this process, whose batches are pickled."""

    def __init__(self, count: int) -> None:
        self.count, self.nodes = count, list[Node]()

    def start(self, config: NodeConfig) -> int:
        self.stop()
        self.nodes = [Node(config, index, self.count) for index in range(self.count)]
        return self.count

    def call(self, method: Callable[..., Any], *args: Any, **kwargs: Any) -> list[Any]:
        return [method(node, *args, **kwargs) for node in self.nodes]

    def exchange(self) -> None:
        sent = pickle.loads(pickle.dumps(self.call(Node.flush)))  # noqa: S301
        for node, batches in zip(self.nodes, zip(*sent, strict=True), strict=True):
            node.receive(batches)

    def stop(self) -> None:
        self.call(Node.stop)
        self.nodes = []


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[InProcessCluster]:
    """Return a cluster whose time slices and buffers are as small as they can be."""
    monkeypatch.setattr(stored_levels, "SLICE_S", 0.0)
    monkeypatch.setattr(node_module, "_PARALLEL_STATES", 0)
    monkeypatch.setattr(frontier, "_HEAD_STATES", 0)
    monkeypatch.setattr(worker, "_BUFFER_WORDS", 0)
    monkeypatch.setattr(worker, "_MIN_CAPACITY", 1)
    nodes = InProcessCluster(2)
    yield nodes
    nodes.stop()


@pytest.fixture(scope="module")
def config(tmp_path_factory: pytest.TempPathFactory) -> NodeConfig:
    return NodeConfig(threads=2, cache=Cache(tmp_path_factory.mktemp("cache")), shard_count=4)


@cache
def graph_program(words: int) -> NodeProgram:
    data = llvm.Module("data")
    declare_coverage_bitmap(data, 0)
    data.add_global_array(SKIPPED_CLAIMS_SYMBOL, llvm.array(llvm.integer(64), 1), [0])
    code = str(manual_kernels.graph_module(words))
    light = OptLevel.LIGHT
    return NodeProgram(words, ACTIONS, 0, CLAIM_MASKS, MASKING, False, True, code, str(data), light)


def widening_ir(limit: int = 32) -> str:
    """Return the conversion from one word to `WIDE`, in which ids from `limit` on do not fit."""

    def reencode(code: FunctionBuilder, old: Array, new: Array, start: U64, stop: U64) -> None:
        with code.for_range(start, stop) as index:
            with code.when(old[index] >= limit):
                code.ret(index)
            for word, value in enumerate([old[index] >> 2, *[0] * (WIDE - 2), old[index] & 3]):
                new[index * WIDE + word] = value
        code.ret(stop)

    module = llvm.Module("widening")
    define_function(module, "reencode", (64, 64, 0, 0), reencode, is_public=True)
    return str(module)


def random_graph(seed: int, words: int) -> Graph:
    rng, count = random.Random(seed), 32  # noqa: S311
    nodes = (
        manual_kernels.Node(
            bits=rng.choice([0] * 5 + [OUTSIDE, FINAL, CLAIM, COVER, CLAIM | OUTSIDE]),
            steps=tuple(
                (rng.randrange(ACTIONS), rng.choice([index, *[rng.randrange(count)] * 4]))
                for _ in range(rng.choice([0, 1, 3, 4, 6]))
            ),
            has_slow_expansion=rng.random() < 0.2,
            has_slow_claims=rng.random() < 0.3,
            violating_targets=frozenset(rng.sample(range(count), 8)),
            slow_claim_targets=frozenset(rng.sample(range(count), 8)),
        )
        for index in range(count)
    )
    graph = Graph(tuple(nodes), (0, *rng.sample(range(count), 2)), words)
    manual_kernels.load_graph(graph)
    return graph


def reference_levels(graph: Graph) -> list[set[int]]:
    """Return the new states of each level, those outside the constraint too."""
    levels, seen = [{graph.pack_node(each) for each in graph.initial}], set[int]()
    while levels[-1]:
        seen |= levels[-1]
        inside = included(graph, levels[-1])
        levels.append({to for state in inside for _, to in graph.expand(state).steps} - seen)
    return levels


def included(graph: Graph, states: set[int]) -> list[int]:
    return sorted(state for state in states if not graph.check_state(state, 0) & OUTSIDE)


def hits_of(bits: int, state: int) -> Tally:
    return Tally(state_hits={bit: state for bit in range(64) if bits >> bit & 1})


def reference_tally(graph: Graph, level: set[int]) -> Tally:
    """Return the tally of closing and expanding a level."""
    inside = included(graph, level)
    steps = [(state, *step) for state in inside for step in graph.expand(state).steps]
    violations = [(state, to) for state, _, to in steps if graph.check_step(state, to, 0)]
    ends = [state for state in inside if not graph.expand(state).steps]
    counts = tuple(sum(each == action for _, each, _ in steps) for action in range(ACTIONS))
    return sum(
        [hits_of(graph.check_state(state, 0), state) for state in level]
        + [hits_of(graph.check_deadlock(state), state) for state in ends]
        + [Tally(step_hits={0: step}) for step in violations],
        Tally(len(inside), len(level) - len(inside), len(inside), len(steps), counts),
    )


def handle_bailouts(cluster: InProcessCluster, graph: Graph, depth: int, report: Report) -> Tally:
    tally = report.tally
    if report.unexpanded:
        expansions = [(state, graph.expand(state).steps) for state in report.unexpanded]
        given = merge_reports(cluster.call(Node.add_steps, expansions))
        tally += handle_bailouts(cluster, graph, depth, given)
    for state in report.undecided:
        tally += hits_of(graph.check_deadlock(state), state)
    for source, target, _ in report.unjudged_steps:
        if graph.check_step(source, target, 0):
            tally += Tally(step_hits={0: (source, target)})
    for state in report.unjudged:
        tally += hits_of(graph.check_state(state, 0), state)
        if graph.check_state(state, 0) & OUTSIDE:
            tally += merge_reports(cluster.call(Node.exclude, depth, [state])).tally
    return replace(tally, always_enabled=Tally().always_enabled, has_idle_states=False)


def run_level(
    cluster: InProcessCluster, graph: Graph, depth: int, between: Callable[[], None] = lambda: None
) -> Tally:
    tally = Tally()
    cluster.exchange()
    for method in (Node.close, Node.expand):
        for report in stored_levels.run_phase(cluster, method, depth):
            tally += handle_bailouts(cluster, graph, depth, report)
            between()
    return tally


def start_search(cluster: InProcessCluster, config: NodeConfig, graph: Graph) -> None:
    cluster.start(config)
    cluster.call(Node.load, graph_program(graph.words))
    states = (graph.pack_node(each).to_bytes(8 * graph.words, "little") for each in graph.initial)
    cluster.call(Node.add, b"".join(states))


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("seed", range(6))
def test_tallies_and_predecessors_are_those_of_a_plain_bfs(
    cluster: InProcessCluster, config: NodeConfig, seed: int
) -> None:
    graph, cluster.count = random_graph(seed, (1, WIDE)[seed % 2]), 1 + seed % 3
    start_search(cluster, config, graph)
    levels = reference_levels(graph)
    for depth, level in enumerate(levels):
        tally = run_level(cluster, graph, depth)
        assert tally == reference_tally(graph, level)
        assert Tally.from_json(json.loads(json.dumps(tally.to_json()))) == tally

    def successors(state: int) -> list[int]:
        return [target for _, target in graph.expand(state).steps]

    for depth, targets in enumerate(levels[1:]):
        # Runs are sorted by their first word, then by their last: by the number of the state.
        sources = sorted(included(graph, levels[depth]), key=graph.unpack_node)
        assert stored_levels.least_states(cluster, depth, 99) == sources
        assert stored_levels.find_predecessors(
            cluster, depth, [*targets], successors, lambda: None
        ) == {
            target: next(each for each in sources if target in successors(each))
            for target in targets
        }


@pytest.mark.thorough
def test_a_search_continues_on_other_nodes_after_every_time_slice(
    cluster: InProcessCluster, config: NodeConfig, tmp_path: Path
) -> None:
    graph, config = random_graph(2, 1), replace(config, folder=tmp_path, threads=1)
    start_search(cluster, config, graph)

    def move() -> None:
        cluster.exchange()
        snapshots = {at: each for own in cluster.call(Node.snapshot) for at, each in own.items()}
        stored = {at: json.loads(json.dumps(each)) for at, each in snapshots.items()}
        cluster.count = 3 - cluster.count
        cluster.start(config)
        cluster.call(Node.load, graph_program(1))
        cluster.call(Node.restore, stored, 1)

    for depth, level in enumerate(reference_levels(graph)):
        assert run_level(cluster, graph, depth, move) == reference_tally(graph, level)


@pytest.mark.thorough
@pytest.mark.parametrize("seed", range(3))
def test_a_search_continues_in_a_wider_layout(
    cluster: InProcessCluster, config: NodeConfig, seed: int
) -> None:
    narrow = random_graph(seed, 1)
    start_search(cluster, config, narrow)
    for depth in range(3):
        run_level(cluster, narrow, depth)
    program, wide = graph_program(WIDE), replace(narrow, words=WIDE)
    misfit = stored_levels.repartition(cluster, program, widening_ir(limit=8), 3, lambda: None)
    assert misfit in {state for level in reference_levels(narrow)[:3] for state in level} - {
        *range(8)
    }
    assert stored_levels.repartition(cluster, program, widening_ir(), 3, lambda: None) is None
    for report in stored_levels.run_phase(cluster, Node.expand, 2):
        handle_bailouts(cluster, wide, 2, report)
    for depth, level in enumerate(reference_levels(wide)[3:], 3):
        assert run_level(cluster, wide, depth) == reference_tally(wide, level)


def test_idle_states_have_only_self_loops_and_always_enabled_actions(
    cluster: InProcessCluster, config: NodeConfig
) -> None:
    state = manual_kernels.Node
    nodes = (
        state(steps=((0, 0), (1, 1), (1, 2), (2, 3))),
        state(steps=((0, 2), (1, 1))),
        state(steps=((0, 2), (2, 0))),
        state(FINAL, steps=((1, 3),)),
    )
    graph = Graph(nodes, (0,))
    manual_kernels.load_graph(graph)
    start_search(cluster, config, graph)
    run_level(cluster, graph, 0)
    cluster.exchange()
    list(stored_levels.run_phase(cluster, Node.close, 1))
    tally = merge_reports(stored_levels.run_phase(cluster, Node.expand, 1)).tally
    assert (tally.always_enabled, tally.has_idle_states) == (0b001, True)
    assert DEADLOCK not in tally.state_hits
    assert merge_reports(stored_levels.run_phase(cluster, Node.find_idle, 1, 0b001)).idle == (1,)


def test_a_level_is_not_closed_without_every_batch(
    cluster: InProcessCluster, config: NodeConfig
) -> None:
    start_search(cluster, config, random_graph(0, 1))
    first, second = cluster.nodes
    with pytest.raises(InternalError, match="has not exchanged"):
        first.close(0, 1.0)
    _, own = second.flush()
    with pytest.raises(InternalError, match="has not exchanged"):
        second.close(0, 1.0)
    with pytest.raises(InternalError, match="misses a batch"):
        second.receive([own])
