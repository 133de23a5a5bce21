"""Search kernels written directly in LLVM IR, and a reference BFS to compare them with."""

from __future__ import annotations

import ctypes
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import pairwise

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK, IDS_32, RAISED, StateIdFormat
from modelcheck.engines.native.jit.compiler import Kernel, compile_module, load_kernel
from modelcheck.engines.native.kernel.entry_points import define_kernel
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.native.search.interface import SearchConfig, SearchResult, Successors
from modelcheck.engines.options import OptLevel
from modelcheck.results.verdict import Reason

# Claim bits of the test graphs.
OUTSIDE, FINAL, CLAIM, COVER = 1, 2, 4, 8
STEP_CLAIM = 1
ACTIONS = 3
CLAIM_MASKS = ClaimMasks(
    violations=CLAIM | 1 << DEADLOCK | 1 << RAISED, excluded=OUTSIDE, final=FINAL, steps=STEP_CLAIM
)
_NODES, _EDGES = 32, 8
_ROW = 3 + 2 * _EDGES + _NODES
_SLOW = 1 << RAISED


@dataclass(frozen=True)
class Node:
    """A graph state: its claim bits, its edges, and which parts take the slow path.

    An edge is an (action, target) pair. Edges to `violating_targets` violate the step claim.
    `raises` is the number of edges before the one that raises.
    """

    bits: int = 0
    steps: tuple[tuple[int, int], ...] = ()
    raises: int | None = None
    has_slow_expansion: bool = False
    has_slow_claims: bool = False
    violating_targets: frozenset[int] = frozenset()
    slow_claim_targets: frozenset[int] = frozenset()


@dataclass(frozen=True)
class Graph:
    """A state graph whose packed states are `words` words wide."""

    nodes: tuple[Node, ...]
    initial: tuple[int, ...]
    words: int = 1

    def pack_node(self, node: int) -> int:
        """Pack a node id, splitting it between the first and the last word."""
        if self.words == 1:
            return node
        return node >> 2 | (node & 3) << 64 * (self.words - 1)

    def unpack_node(self, packed: int) -> int:
        if self.words == 1:
            return packed
        return (packed & 0xFF) << 2 | packed >> 64 * (self.words - 1)

    # The slow-path interface

    def expand(self, state: int) -> Successors:
        node = self.nodes[self.unpack_node(state)]
        steps = [(action, self.pack_node(after)) for action, after in node.steps]
        return Successors(steps, node.raises)

    def check_state(self, state: int, seen: int) -> int:  # no covers here
        return self.nodes[self.unpack_node(state)].bits

    def commit_errors(self) -> None:
        """Do nothing: there is no coverage to record."""

    def check_step(self, before: int, after: int, seen: int) -> int:  # nor here
        return (
            STEP_CLAIM
            if self.unpack_node(after) in self.nodes[self.unpack_node(before)].violating_targets
            else 0
        )

    def check_refinements(self, before: int, after: int) -> int:  # nothing is refined
        raise AssertionError(before, after)

    def check_deadlock(self, state: int) -> int:
        return 0 if self.check_state(state, 0) & FINAL else 1 << DEADLOCK


@cache
def _graph_buffer() -> ctypes.Array[ctypes.c_int64]:
    return (ctypes.c_int64 * (_NODES * _ROW))()


def graph_module(words: int) -> llvm.Module:
    """Return a module with a spec's functions for the graph that `load_graph` was last given."""
    address = ctypes.addressof(_graph_buffer())

    def row(code: FunctionBuilder, state: Array) -> Array:
        number = state[0] if words == 1 else state[0] << 2 | state[words - 1]
        places = code.alloca_array(1)
        places[0] = address
        return places.load_array(0).offset(number * _ROW)

    def expand(
        code: FunctionBuilder, state: Array, out: Array, actions: Array, capacity: U64
    ) -> None:
        node = row(code, state)
        with code.when(node[1].equals(-2)):
            code.ret(-2)
        with code.when(node[1] > capacity):
            code.ret(-1)
        with code.for_range(0, node[1]) as index:
            actions[index] = node[index * 2 + 3]
            after = node[index * 2 + 4]
            for word in range(words):
                out[index * words + word] = 0
            out[index * words] = after if words == 1 else after >> 2
            if words > 1:
                out[index * words + (words - 1)] = after & 3
        code.ret(node[1])

    def judge(code: FunctionBuilder, state: Array) -> None:
        code.ret(row(code, state)[0])

    def judge_step(code: FunctionBuilder, before: Array, after: Array) -> None:
        number = after[0] if words == 1 else after[0] << 2 | after[words - 1]
        code.ret(row(code, before)[number + (3 + 2 * _EDGES)])

    module = llvm.Module("graph")
    define_function(module, "expand", (64, 64, 16, 0), expand, is_public=True)
    define_function(module, "judge", (64,), judge, is_public=True)
    define_function(module, "judge_step", (64, 64), judge_step, is_public=True)
    return module


@cache
def _compile_graph_kernel(words: int, indexes: StateIdFormat) -> Kernel:
    module = graph_module(words)
    define_kernel(module, words, indexes)
    return load_kernel([compile_module(str(module), OptLevel.LIGHT)], words, indexes)


def state_bytes(state: int, words: int) -> bytes:
    return state.to_bytes(8 * words, "little")


def graph_kernel(graph: Graph, indexes: StateIdFormat = IDS_32) -> Kernel:
    """Load `graph` into the shared kernel's buffer, replacing the previous graph."""
    load_graph(graph)
    return _compile_graph_kernel(graph.words, indexes)


def load_graph(graph: Graph) -> None:
    """Write a graph into the buffer that the code of `graph_module` reads."""
    memory = _graph_buffer()
    for index, node in enumerate(graph.nodes):
        row = index * _ROW
        memory[row] = _to_signed64(_SLOW if node.has_slow_claims else node.bits)
        memory[row + 1] = (
            -2 if node.has_slow_expansion or node.raises is not None else len(node.steps)
        )
        for place, (action, after) in enumerate(node.steps):
            memory[row + 3 + 2 * place], memory[row + 4 + 2 * place] = action, after
        for after in range(len(graph.nodes)):
            claim_bits = STEP_CLAIM if after in node.violating_targets else 0
            claim_bits = _SLOW if after in node.slow_claim_targets else claim_bits
            memory[row + 3 + 2 * _EDGES + after] = _to_signed64(claim_bits)


def _to_signed64(number: int) -> int:
    return number - (1 << 64) if number >> 63 else number


@dataclass(frozen=True)
class SearchSummary:
    """The comparable outcome of a search, with node ids in place of states."""

    distinct: int
    generated: int
    depth: int
    taken: tuple[int, ...]
    stopped: Reason | None
    first: dict[int, int]
    steps: dict[int, tuple[int, int]]
    raising: int | None
    states: list[int]
    lengths: dict[int, int]
    """The trace length for each entry of `first`."""


def summarise_search(result: SearchResult, graph: Graph) -> SearchSummary:
    """Summarise a search result, asserting that its traces are paths of the graph."""
    number = {
        index: graph.unpack_node(result.arrays.state(index))
        for index in range(result.arrays.stored_count)
    }
    for index in result.first_states.values():
        path = [graph.unpack_node(packed) for packed in result.path(index)]
        assert path[0] in graph.initial
        for before, after in pairwise(path):
            assert after in [to for _, to in graph.nodes[before].steps]
    return SearchSummary(
        result.distinct,
        result.generated,
        result.depth,
        result.action_counts,
        result.stopped,
        {bit: number[index] for bit, index in result.first_states.items()},
        {
            bit: (number[index], graph.unpack_node(after))
            for bit, (index, after) in result.first_steps.items()
        },
        None if result.first_step_error is None else number[result.first_step_error],
        [graph.unpack_node(packed) for packed in result.states()],
        {bit: len(result.path(index)) for bit, index in result.first_states.items()},
    )


class _LimitError(Exception):
    pass


@dataclass
class ReferenceSearch:
    """A plain breadth-first search, as the reference."""

    graph: Graph
    config: SearchConfig
    depths: dict[int, int] = field(default_factory=dict[int, int])
    inside: list[int] = field(default_factory=list[int])
    first: dict[int, int] = field(default_factory=dict[int, int])
    steps: dict[int, tuple[int, int]] = field(default_factory=dict[int, tuple[int, int]])
    taken: list[int] = field(default_factory=lambda: [0] * ACTIONS)
    generated: int = 0
    raising: int | None = None

    def run(self) -> SearchSummary:
        try:
            stopped = self._search_levels()
        except _LimitError:
            stopped = Reason.STATES
        return SearchSummary(
            len(self.inside),
            self.generated,
            max((self.depths[node] for node in self.inside), default=0),
            tuple(self.taken),
            stopped,
            self.first,
            self.steps,
            self.raising,
            self.inside,
            {bit: self.depths[node] + 1 for bit, node in self.first.items()},
        )

    def _search_levels(self) -> Reason | None:
        for node in self.graph.initial:
            self._visit(None, None, node)
        depth, level = 0, list(self.inside)
        while level:
            violated = any(CLAIM_MASKS.violations >> bit & 1 for bit in self.first) or self.steps
            if (violated or self.raising is not None) and not self.config.keep_going:
                return Reason.STOPPED
            if depth == self.config.limits.depth:
                return Reason.DEPTH
            depth, before = depth + 1, len(self.inside)
            for node in level:
                self._expand(node)
            level = self.inside[before:]
        return Reason.CONSTRAINT if len(self.depths) > len(self.inside) else None

    def _expand(self, index: int) -> None:
        node = self.graph.nodes[index]
        for number, (action, after) in enumerate(node.steps):
            if number == node.raises:
                self._record_exception(index)
            if after in node.violating_targets:
                self.steps.setdefault(0, (index, after))
            self._visit(index, action, after)
        if len(node.steps) == node.raises:
            self._record_exception(index)
        if not node.steps and node.raises is None and not node.bits & FINAL:
            self.first.setdefault(DEADLOCK, index)

    def _record_exception(self, index: int) -> None:
        if self.raising is None:
            self.raising = index

    def _visit(self, parent: int | None, action: int | None, node: int) -> None:
        self.generated += 1
        if action is not None:
            self.taken[action] += 1
        if node in self.depths:
            return
        is_outside = bool(self.graph.nodes[node].bits & OUTSIDE)
        if not is_outside and len(self.inside) == self.config.limits.states:
            raise _LimitError
        self.depths[node] = 0 if parent is None else self.depths[parent] + 1
        if not is_outside:
            self.inside.append(node)
        for bit in range(4):
            if self.graph.nodes[node].bits >> bit & 1:
                self.first.setdefault(bit, node)


class NoFallback:
    """A slow path that fails the test if it is taken."""

    def expand(self, state: int) -> Successors:
        raise AssertionError(state)

    def check_state(self, state: int, seen: int) -> int:  # no covers here
        raise AssertionError(state)

    def commit_errors(self) -> None:
        """Do nothing: there is no coverage to record."""

    def check_step(self, before: int, after: int, seen: int) -> int:  # nor here
        raise AssertionError(before, after)

    def check_refinements(self, before: int, after: int) -> int:  # nothing is refined
        raise AssertionError(before, after)

    def check_deadlock(self, state: int) -> int:
        raise AssertionError(state)


@cache
def grid_kernel(counters: int, words: int, indexes: StateIdFormat = IDS_32) -> Kernel:
    """Return a kernel of counters from 0 to 7, one action each. Claim bit 0: all are 7."""
    places = [(index * words // counters, index * 3) for index in range(counters)]

    def expand(
        code: FunctionBuilder, state: Array, out: Array, actions: Array, capacity: U64
    ) -> None:
        with code.when(capacity < counters):
            code.ret(-1)
        count = code.variable(0)
        for action, (place, shift) in enumerate(places):
            with code.when((state[place] >> shift & 7) < 7):
                now = count.get()
                for word in range(words):
                    add = 1 << shift if word == place else 0
                    out[now * words + word] = state[word] + add
                actions[now] = action
                count.set(now + 1)
        code.ret(count.get())

    def judge(code: FunctionBuilder, state: Array) -> None:
        ends = _final_state_words(places, words)
        missing = state[0] ^ ends[0]
        for word in range(1, words):
            missing = missing | (state[word] ^ ends[word])
        code.ret(missing.equals(0).as_u64())

    module = llvm.Module("grid")
    define_function(module, "expand", (64, 64, 16, 0), expand, is_public=True)
    define_function(module, "judge", (64,), judge, is_public=True)
    define_kernel(module, words, indexes)
    return load_kernel([compile_module(str(module), OptLevel.LIGHT)], words, indexes)


def _final_state_words(places: Sequence[tuple[int, int]], words: int) -> list[int]:
    return [sum(7 << shift for place, shift in places if place == word) for word in range(words)]


@cache
def always_overflowing_kernel(
    indexes: StateIdFormat,
) -> tuple[Kernel, ctypes.Array[ctypes.c_uint64]]:
    """Return a kernel whose output never fits, and a cell that records the last capacity."""
    last_capacity = (ctypes.c_uint64 * 1)()
    address = ctypes.addressof(last_capacity)

    def expand(
        code: FunctionBuilder, _state: Array, _out: Array, _actions: Array, capacity: U64
    ) -> None:
        places = code.alloca_array(1)
        places[0] = address
        places.load_array(0)[0] = capacity
        code.ret(-1)

    def judge(code: FunctionBuilder, _state: Array) -> None:
        code.ret(0)

    module = llvm.Module("bottomless")
    define_function(module, "expand", (64, 64, 16, 0), expand, is_public=True)
    define_function(module, "judge", (64,), judge, is_public=True)
    define_kernel(module, 1, indexes)
    return load_kernel([compile_module(str(module), OptLevel.LIGHT)], 1, indexes), last_capacity
