"""Driver of the native SCC-based Büchi emptiness check under fairness.

It works on the state store of a search without symmetry reduction. The edges are built once; the
labels and the product are rebuilt for each formula.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Any, Final, TypeAlias

from modelcheck.explicit.abi.errors import NeedsReferenceEngine
from modelcheck.explicit.abi.search_context import ACTION, RAISED
from modelcheck.explicit.codegen.llvm.binding import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND
from modelcheck.explicit.liveness.automata.fair_scc import sample
from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.explicit.liveness.automata.graph import StateLasso
from modelcheck.explicit.liveness.automata.lasso import lasso_in_scc
from modelcheck.explicit.liveness.automata.stems import StemDag, bfs_level_starts
from modelcheck.explicit.liveness.native.buchi_tables import BuchiTables
from modelcheck.explicit.liveness.native.context import (
    BUCHI_STATE_BITS,
    CONTEXT_WORDS,
    LETTER,
    NO_NODE,
    NODE,
    SCC_ACCEPTING,
    SCC_UNDECIDED,
    LivenessField,
)
from modelcheck.explicit.search.interface import SearchResult
from modelcheck.explicit.store.memory import Region
from modelcheck.explicit.store.worker_buffers import U64Array

_ROOM: Final = 1 << 14
"""The most successors of one state."""
_PIECE: Final = 1 << 18
"""The number of states or nodes per native call."""
_SHORT: Final = 1 << 14
"""Processing this many nodes takes less time than handing over to another thread."""

_UNSIGNED: Final = {
    8: ctypes.c_uint8,
    16: ctypes.c_uint16,
    32: ctypes.c_uint32,
    64: ctypes.c_uint64,
}


Call: TypeAlias = Callable[[Callable[[], int]], int]
"""Runs a native call so that it can be interrupted."""


@dataclass(frozen=True, eq=False)
class Functions:
    """The entry points of the liveness kernel; see `entry_points`."""

    engine: LLVMObject  # the llvmlite engine that owns the code
    build_edges: Callable[[int, int, int, int], int]
    label: Callable[[int, int, int, int], int]
    summarise_labels: Callable[[int, int, int, int], int]
    add_node: Callable[[int, int, int, int], int]
    product_bfs: Callable[[int, int], int]
    predecessor: Callable[[int, int, int], int]
    count_stem_faults: Callable[[int, int, int, int], int]
    reset_sccs: Callable[[int], int]
    find_terminal_node: Callable[[int, int, int], int]
    tarjan: Callable[[int, int, int, int, int], int]
    classify_sccs: Callable[[int, int, int, int], int]
    remove_enabled_nodes: Callable[[int, int, int, int, int], int]
    enabled: Callable[[int, int, int], int]
    taken: Callable[[int, int, int], int]


def _call_strategy(nodes: int, call: Call) -> Call:
    """Return the runner for a call over this many nodes; a short one needs no thread."""
    return call if nodes > _SHORT else _called


def _called(function: Callable[[], int]) -> int:
    return function()


class MappedArray:
    """An array of fixed-width integers in its own mapping, committed as it is written."""

    def __init__(self, width: int, count: int) -> None:
        """Reserve address space for `count` zeros."""
        self._region = Region(max(1, count) * width // 8)
        self.address = self._region.address
        self.numbers: ctypes.Array[Any] = (_UNSIGNED[width] * max(1, count)).from_address(
            self.address
        )

    def __getitem__(self, index: int) -> int:
        """Return one element."""
        return self.numbers[index]

    def fill(self, values: Sequence[int]) -> None:
        """Overwrite the leading elements."""
        self.numbers[: len(values)] = values


class StateGraph:
    """The edges and labels of the stored states, in compressed sparse row (CSR) form."""

    def __init__(self, result: SearchResult) -> None:
        """Reserve the memory; there are at most as many edges as generated steps."""
        arrays, generated = result.arrays, result.generated
        self.arrays, self._expanded = arrays, result.expanded
        self.web = U64Array(CONTEXT_WORDS)
        states, width = arrays.stored, arrays.indexes.bits
        self.heads = MappedArray(64, states + 1)
        self.ways = MappedArray(width, generated)
        self._out = MappedArray(64, _ROOM * arrays.words)
        self._actions = MappedArray(ACTION, _ROOM)
        self.moved = MappedArray(LETTER, generated)
        self.still = MappedArray(LETTER, states)
        for field, column in (
            (LivenessField.HEADS, self.heads),
            (LivenessField.WAYS, self.ways),
            (LivenessField.OUT, self._out),
            (LivenessField.ACTIONS, self._actions),
            (LivenessField.MOVED, self.moved),
            (LivenessField.STILL, self.still),
        ):
            self.web[field] = column.address
        self.web[LivenessField.ROOM], self.web[LivenessField.STATES] = _ROOM, states
        self.web[LivenessField.EXPANDED] = result.expanded
        self._table = self._asked = MappedArray(64, 0)
        self._generated = generated
        self._fault_edges: MappedArray | None = None

    def is_within(self, state: int) -> bool:
        """Return whether a state is expanded and within the constraints."""
        return state < self._expanded and not self.arrays.is_outside(state)

    def is_excluded(self, before: int, after: int) -> bool:
        """Return whether only faults take this step, and faults are in no fairness set."""
        if self._fault_edges is None or not self.web[LivenessField.FAULT_EDGES]:
            return False
        edges = range(self.heads[before], self.heads[before + 1])
        return all(self._fault_edges[each] for each in edges if self.ways[each] == after)

    def heed(
        self, entries: Sequence[Sequence[int]], names: int, *, excludes_faults: bool = False
    ) -> None:
        """Install the table of active fairness constraints, and the mask `FAIR_NAMES`."""
        self._table = self._listed(entries, LivenessField.TABLE, LivenessField.COUNT)
        self.web[LivenessField.NAMES] = names
        faults = self._fault_edges if excludes_faults else None
        self.web[LivenessField.FAULT_EDGES] = 0 if faults is None else faults.address

    def check(self) -> None:
        """Raise `NeedsReferenceEngine` if a fairness predicate has bailed out."""
        if self.web[LivenessField.RAISED]:
            raise NeedsReferenceEngine

    def ask(self, entries: Sequence[Sequence[int]]) -> None:
        """Install the table of atomic propositions."""
        self._asked = self._listed(entries, LivenessField.ASKED, LivenessField.CONDITIONS)

    def _listed(
        self, entries: Sequence[Sequence[int]], field: LivenessField, count: LivenessField
    ) -> MappedArray:
        """Install a claim table in the context; the caller must keep the result alive."""
        words = [*chain.from_iterable(entries)]
        table = MappedArray(64, len(words))
        table.fill(words)
        self.web[field], self.web[count] = table.address, len(entries)
        return table

    def write(self, kernel: Functions, call: Call, is_fault: Sequence[bool] = ()) -> None:
        """Build the edges. Raises `NeedsReferenceEngine` if an expansion bails out.

        `is_fault` has a flag for each action, if `set_fairness` will have to exclude faults.
        """
        flags = MappedArray(8, len(is_fault))
        if any(is_fault):
            flags.fill(is_fault)
            self._fault_edges = MappedArray(8, self._generated)
            self.web[LivenessField.IS_FAULT] = flags.address
            self.web[LivenessField.FAULT_EDGES] = self._fault_edges.address
        self._in_pieces(kernel.build_edges, call)

    def label(self, kernel: Functions, call: Call) -> None:
        """Label every position. Raises `NeedsReferenceEngine` if a proposition bails out."""
        self._in_pieces(kernel.label, call)

    def seen(self, kernel: Functions, call: Call) -> int:
        """Return the mask of the propositions that hold at some labelled position."""
        self.web[LivenessField.SEEN] = self.web[LivenessField.EVER] = self.web[
            LivenessField.SETS
        ] = 0
        self._in_pieces(kernel.summarise_labels, call)
        return self.web[LivenessField.SEEN]

    def stepping(self, count: int, kernel: Functions, call: Call) -> int:
        """Return the mask of those of the first `count` constraints that some step takes."""
        self.web[LivenessField.SEEN] = self.web[LivenessField.EVER] = 0
        self.web[LivenessField.SETS] = (1 << count) - 1
        self._in_pieces(kernel.summarise_labels, call)
        return self.web[LivenessField.EVER]

    def _in_pieces(self, function: Callable[[int, int, int, int], int], call: Call) -> None:
        search, context, states = self.arrays.context_address, self.web.address, self.arrays.stored
        for begin in range(0, states, _PIECE):
            end = min(begin + _PIECE, states)
            if call(partial(function, search, context, begin, end)) != end:
                raise NeedsReferenceEngine


class NativeFairnessLabels:
    """Native `FairnessLabels`. Requires: the active constraints are installed."""

    def __init__(self, graph: StateGraph, kernel: Functions) -> None:
        self._functions, self._links = kernel, graph
        self._places, self._web = graph.arrays.context_address, graph.web.address
        self._store, self._size = graph.arrays.states_address, graph.arrays.words * 8

    def taken(self, before: int, after: int) -> int:
        """Return the constraints that this step takes. Raises `NeedsReferenceEngine`."""
        first, then = (self._store + each * self._size for each in (before, after))
        taken = self._functions.taken(self._web, first, then)
        if taken >> RAISED:
            raise NeedsReferenceEngine
        return 0 if self._links.is_excluded(before, after) else taken

    def possible(self, state: int) -> int:
        """Return the mask of the active constraints that are enabled in this state."""
        return self._functions.enabled(self._places, self._web, state)


class NativeProduct:
    """The product of the state graph and a Büchi automaton, in native arrays."""

    def __init__(self, graph: StateGraph, tables: BuchiTables, max_depth: int) -> None:
        """Reserve the memory, for up to `max_depth` nested SCC decompositions."""
        self._links, self._tables = graph, tables
        self._places, self.web = graph.arrays.context_address, graph.web
        max_nodes = min(tables.owed * graph.arrays.stored, NO_NODE - 1)
        self._columns = {
            field: MappedArray(width, count)
            for field, width, count in (
                (LivenessField.FIRST, NODE, len(tables.first)),
                (LivenessField.OWES, BUCHI_STATE_BITS, len(tables.owes)),
                (LivenessField.BEARS, 64, len(tables.bears)),
                (LivenessField.RESTS, 8, len(tables.rests)),
                (LivenessField.HOPES, 8, len(tables.hopes)),
                (LivenessField.NUMBERS, NODE, tables.owed * graph.arrays.stored),
                *((each, NODE, max_nodes) for each in _EACH_NODE),
                (LivenessField.OWING, BUCHI_STATE_BITS, max_nodes),
                (LivenessField.AT_WAY, 64, max_nodes),
                # Sub-SCCs are listed after their parents, once per nested decomposition.
                (LivenessField.MEMBERS, NODE, max_nodes * (2 + max_depth)),
                *((each, NODE, max_nodes) for each in _EACH_PART),
                (LivenessField.ASKING, 64, max_nodes),
                (LivenessField.VERDICTS, 8, max_nodes),
            )
        }
        for field, column in self._columns.items():
            self.web[field] = column.address
        for field, values in (
            (LivenessField.FIRST, tables.first),
            (LivenessField.OWES, tables.owes),
            (LivenessField.BEARS, tables.bears),
            (LivenessField.RESTS, tables.rests),
            (LivenessField.HOPES, tables.hopes),
        ):
            self._columns[field].fill(values)
        for field in (
            LivenessField.NODES,
            LivenessField.NEXT,
            LivenessField.SETS,
            LivenessField.WEAK,
        ):
            self.web[field] = 0
        self.web[LivenessField.WANTED] = tables.marks

    def _at(self, field: LivenessField, index: int) -> int:
        return self._columns[field][index]

    def explore(self, starts: Iterable[int], kernel: Functions, call: Call) -> None:
        """Build the product by BFS from the initial states."""
        context, first = self.web, self._tables.first
        for start in starts:
            row = self._links.still[start]
            for transition in range(first[row], first[row + 1]):
                kernel.add_node(context.address, start, self._tables.owes[transition], NO_NODE)
        while context[LivenessField.NEXT] < context[LivenessField.NODES]:
            context[LivenessField.PAUSE_AT] = context[LivenessField.NEXT] + _PIECE
            call(partial(kernel.product_bfs, self._places, context.address))

    def find(self, fair: FairnessMasks, kernel: Functions, call: Call) -> StateLasso | None:
        """Return a fair accepting lasso, if there is one; see `automata.emptiness.find_lasso`."""
        self.web[LivenessField.SETS], self.web[LivenessField.WEAK] = fair.sets, fair.weak
        end = self._end(0, kernel, call)
        if end != NOT_FOUND:
            states, after = [self.state(each) for each in self.stem(end)], self._levels(end)[-1]
            ends = list[int]()
            while end < after:
                ends.append(end)
                end = self._end(end + 1, kernel, _called)
            return StateLasso(tuple(states), len(states) - 1, tuple(ends))
        fair_scc = self._nearest_part(fair, kernel, call)
        if fair_scc is None:
            return None
        return lasso_in_scc(_CycleView(self), fair, *fair_scc)

    def fair_states(
        self, fair: FairnessMasks, size: int, kernel: Functions, call: Call
    ) -> list[int] | None:
        """Return up to `size` states of the cycle's SCC, without building a lasso."""
        self.web[LivenessField.SETS], self.web[LivenessField.WEAK] = fair.sets, fair.weak
        end = self._end(0, kernel, call)
        if end != NOT_FOUND:
            return [self.state(end)]
        fair_scc = self._nearest_part(fair, kernel, call)
        return None if fair_scc is None else [*map(self.state, sample(fair_scc[1], size))]

    def bad_prefix(self, starts: Iterable[int], kernel: Functions, call: Call) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `LassoFinder`."""
        tables, universal = self._tables, self._tables.universal
        if universal is None:
            return None
        for start in starts:
            row = self._links.still[start]
            if universal in tables.owes[tables.first[row] : tables.first[row + 1]]:
                return [start]
        search = partial(kernel.predecessor, self._places, self.web.address, universal)
        node = call(search) % (NOT_FOUND + 1)
        return None if node == NOT_FOUND else [self.state(each) for each in self.stem(node)]

    def _end(self, first: int, kernel: Functions, call: Call) -> int:
        """Return the first node from `first` on that may stutter, or `NOT_FOUND`."""
        end = partial(kernel.find_terminal_node, self._places, self.web.address, first)
        return call(end) % (NOT_FOUND + 1)

    def _levels(self, last: int) -> list[int]:
        """Return the first node of each BFS level, up to the level after that of `last`."""
        parents = self._columns[LivenessField.PARENT]
        return bfs_level_starts(
            lambda node: -1 if parents[node] == NO_NODE else parents[node],
            self.web[LivenessField.NODES],
            last,
        )

    def way_in(
        self, lasso: StateLasso, is_fault: Sequence[bool], kernel: Functions, call: Call
    ) -> StemDag:
        """Return the DAG of the shortest stems of a lasso; `is_fault` flags each action."""
        context, level_starts = self.web, self._levels(lasso.ends[0])
        faults, actions = MappedArray(NODE, level_starts[-1]), MappedArray(8, len(is_fault))
        actions.fill(is_fault)
        context[LivenessField.FAULTS], context[LivenessField.IS_FAULT] = (
            faults.address,
            actions.address,
        )
        for end in lasso.ends:
            faults.numbers[end] = 1
        for level in reversed(range(len(level_starts) - 2)):
            begin, context[LivenessField.BEGIN], context[LivenessField.END] = level_starts[
                level : level + 3
            ]
            count_faults = partial(
                kernel.count_stem_faults,
                self._places,
                context.address,
                begin,
                context[LivenessField.BEGIN],
            )
            _call_strategy(context[LivenessField.BEGIN] - begin, call)(count_faults)
        return StemDag(_CycleView(self), level_starts, faults.__getitem__)

    def state(self, node: int) -> int:
        """Return the node's state id."""
        return self._at(LivenessField.STATE, node)

    def ways(self, node: int) -> Iterator[tuple[int, int]]:
        """Yield each successor of a node, with the acceptance mask of the edge."""
        state, buchi_state = self.state(node), self._at(LivenessField.OWING, node)
        graph, tables = self._links, self._tables
        is_step_dependent, atom_count = (
            self.web[LivenessField.LOOKS_BACK],
            self.web[LivenessField.CONDITIONS],
        )
        for edge in range(graph.heads[state], graph.heads[state + 1]):
            after = graph.ways[edge]
            if not graph.is_within(after):
                continue
            letter = graph.moved[edge] if is_step_dependent else graph.still[after]
            row = buchi_state << atom_count | letter
            for transition in range(tables.first[row], tables.first[row + 1]):
                slot = tables.owes[transition] * graph.arrays.stored + after
                yield self._at(LivenessField.NUMBERS, slot) - 1, tables.bears[transition]

    def stem(self, node: int) -> list[int]:
        """Return a shortest path from an initial node to this one."""
        nodes = [node]
        while (parent := self._at(LivenessField.PARENT, nodes[-1])) != NO_NODE:
            nodes.append(parent)
        return nodes[::-1]

    def _nearest_part(
        self, fair: FairnessMasks, kernel: Functions, call: Call
    ) -> tuple[int, frozenset[int]] | None:
        """Return the nearest node on a fair accepting cycle, and an SCC that contains it."""
        context, address = self.web, self.web.address
        for field in (LivenessField.PARTS, LivenessField.LISTED, LivenessField.LAST_ZONE):
            context[field] = 0
        kernel.reset_sccs(address)
        best: tuple[int, frozenset[int]] | None = None

        def decompose(subgraph: int, begin: int, end: int) -> None:
            nonlocal best
            run = _call_strategy(end - begin, call)
            scc_count, member_count = context[LivenessField.PARTS], context[LivenessField.LISTED]
            run(partial(kernel.tarjan, self._places, address, subgraph, begin, end))
            until = context[LivenessField.PARTS]
            run(partial(kernel.classify_sccs, self._places, address, scc_count, until))
            verdicts = bytes(self._columns[LivenessField.VERDICTS].numbers[scc_count:until])
            for scc, verdict in enumerate(verdicts, scc_count):
                nearest = self._at(LivenessField.NEAREST, scc)
                if verdict not in {SCC_ACCEPTING, SCC_UNDECIDED} or (
                    best is not None and best[0] <= nearest
                ):
                    continue
                first, last = (
                    self._at(LivenessField.BEGINS, scc),
                    self._at(LivenessField.BOUNDS, scc),
                )
                if verdict == SCC_ACCEPTING:
                    members = self._columns[LivenessField.MEMBERS].numbers[first:last]
                    best = nearest, frozenset(members)
                    continue
                unsatisfied = self._at(LivenessField.ASKING, scc)
                remove_enabled = partial(
                    kernel.remove_enabled_nodes, self._places, address, first, last, unsatisfied
                )
                _call_strategy(last - first, call)(remove_enabled)
                decompose(self._at(LivenessField.ZONES, scc), first, last)
            context[LivenessField.PARTS], context[LivenessField.LISTED] = scc_count, member_count

        decompose(0, 0, context[LivenessField.NODES])
        return best


_EACH_NODE: Final = (
    *(
        LivenessField.STATE,
        LivenessField.PARENT,
        LivenessField.ZONE,
        LivenessField.ORDER,
        LivenessField.LOW,
        LivenessField.WAITING,
        LivenessField.PATH,
    ),
    LivenessField.AT_TRANSITION,
)
_EACH_PART: Final = (
    LivenessField.BEGINS,
    LivenessField.BOUNDS,
    LivenessField.NEAREST,
    LivenessField.ZONES,
)


class _CycleView:
    """A `NativeProduct` as a `StemGraph`, with memoised edges."""

    def __init__(self, nodes: NativeProduct) -> None:
        self.marks = nodes.web[LivenessField.WANTED]
        self._nodes = nodes
        self._known: dict[int, list[tuple[int, int]]] = {}

    def state(self, node: int) -> int:
        return self._nodes.state(node)

    def stem(self, node: int) -> list[int]:
        return self._nodes.stem(node)

    def ways(self, node: int) -> list[int]:
        return [target for target, _ in self._on(node)]

    def borne(self, node: int) -> list[int]:
        return [acceptance for _, acceptance in self._on(node)]

    def _on(self, node: int) -> list[tuple[int, int]]:
        edges = self._known.get(node)
        if edges is None:
            edges = self._known[node] = [*self._nodes.ways(node)]
        return edges
