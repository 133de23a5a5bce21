"""Driver of the native SCC-based Büchi emptiness check under fairness.

It works on the state store of a search without symmetry reduction. The edges are built once; the
labels and the product are rebuilt for each formula.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Hashable, Iterable, Sequence
from functools import cache, partial
from itertools import chain
from math import inf
from typing import Any, Final, TypeAlias

from modelcheck.engines.native.abi.bailouts import NeedsPythonEngine
from modelcheck.engines.native.abi.claim_bits import select_by_mask
from modelcheck.engines.native.abi.kernel_structs import (
    ACTION_ID_BITS,
    RAISED,
    SEARCH_CONTEXT_WORDS,
    SearchField,
)
from modelcheck.engines.native.jit.compiler import load_function
from modelcheck.engines.native.kernel.hash_table import NOT_FOUND
from modelcheck.engines.native.llvm.binding import LLVMObject
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.native.search.memory import Region
from modelcheck.engines.native.search.state_store import U64Array
from modelcheck.liveness.automata.graph import FairnessMasks, StateLasso
from modelcheck.liveness.automata.lasso import Goals, StemDag, bfs_level_starts, lasso_in_scc
from modelcheck.liveness.native.kernel_struct import (
    BUCHI_STATE_BITS,
    CONTEXT_WORDS,
    EDGE_NAMES_BIT,
    LETTER_BITS,
    MAX_SUCCESSORS,
    NO_NODE,
    NODE_BITS,
    BuchiTables,
    LivenessField,
)
from modelcheck.source.frozen import frozen

_BATCH_SIZE: Final = 1 << 18
"""The number of states or nodes per native call."""
_DIRECT_CALL_LIMIT: Final = 1 << 14
"""Processing this many nodes takes less time than handing over to another thread."""

_UNSIGNED: Final = {
    8: ctypes.c_uint8,
    16: ctypes.c_uint16,
    32: ctypes.c_uint32,
    64: ctypes.c_uint64,
}


InterruptibleCall: TypeAlias = Callable[[Callable[[], int]], int]
"""Runs a native call so that it can be interrupted."""

_NODE_SIZED_FIELDS: Final = (
    LivenessField.NODE_STATES,
    LivenessField.NODE_PARENTS,
    LivenessField.LOWLINKS,
    LivenessField.TARJAN_STACK,
    LivenessField.DFS_STATES,
    LivenessField.DFS_ROOTS,
    LivenessField.SCC_STARTS,
    LivenessField.SCC_ENDS,
    LivenessField.NODE_SCCS,
    LivenessField.SCC_MEMBERS,
)
"""The arrays of `NODE_BITS` integers that have at most one entry for each node."""

_NODE_BYTES: Final = ((len(_NODE_SIZED_FIELDS) + 2) * NODE_BITS + 2 * BUCHI_STATE_BITS + 64) // 8
"""The most that a node takes in all the arrays of `allocate_product`."""

_PRODUCT_FIELDS: Final = (
    LivenessField.STATE_LABELS,
    LivenessField.EDGE_LABELS,
    LivenessField.IS_STEP_DEPENDENT,
    LivenessField.ATOM_TABLE,
    LivenessField.ATOM_COUNT,
    LivenessField.ACCEPTANCE_MASK,
    LivenessField.NODE_COUNT,
    LivenessField.SCC_COUNT,
)
"""The fields that describe a finished product, besides those arrays."""


@frozen
class ProductPlan:
    """What it takes to build the product for a formula, without running the spec in CPython."""

    tables: BuchiTables
    propositions: Sequence[Sequence[int]]
    is_step_dependent: bool
    starts: Sequence[int]


class LivenessKernel:
    """The functions that `entry_points` describes.  Calls release the GIL."""

    def __init__(self, engine: LLVMObject) -> None:
        load = partial(load_function, engine, is_signed=False)
        self.engine = engine  # the llvmlite engine that owns the code
        self.build_edges = load("link", 4)
        self.label = load("label", 4)
        self.summarise_labels = load("survey", 4)
        self.add_initial_nodes = load("add_initial_nodes", 4)
        self.product_bfs = load("roam", 2)
        self.predecessor = load("predecessor", 3)
        self.count_stem_faults = load("approach", 4)
        self.find_terminal_node = load("end", 3)
        self.decompose = load("decompose", 2)
        self.nearest_fair_scc = load("nearest_fair_scc", 2)
        self.farthest_goal = load("farthest_goal", 7)
        self.enabled = load("possible", 4)
        self.taken = load("taken", 3)


class MappedArray:
    """An array of fixed-width integers in its own mapping, committed as it is written."""

    def __init__(self, width: int, count: int) -> None:
        """Reserve address space for `count` zeros."""
        self._region = Region(max(1, count) * width // 8)
        self.address = self._region.address
        self.elements: ctypes.Array[Any] = (_UNSIGNED[width] * max(1, count)).from_address(
            self.address
        )

    def __getitem__(self, index: int) -> int:
        return self.elements[index]


def filled_array(width: int, values: Sequence[int]) -> MappedArray:
    array = MappedArray(width, len(values))
    array.elements[: len(values)] = values
    return array


class CsrStateGraph:
    """The edges and labels of the stored states, in compressed sparse row (CSR) form.

    It implements `FairnessLabels` for the constraints of the latest `set_fairness`.
    """

    def __init__(
        self,
        result: SearchResult,
        kernel: LivenessKernel,
        call: InterruptibleCall,
        is_fault: Sequence[bool],
    ) -> None:
        """Reserve the memory; there are at most as many edges as generated steps."""
        arrays, generated = result.arrays, result.generated
        self.arrays, self._expanded = arrays, result.expanded
        self.kernel, self._call = kernel, call
        self.context = U64Array(CONTEXT_WORDS)
        self._contexts = arrays.context_address, self.context.address
        states, width = arrays.stored_count, arrays.id_format.bits
        self.edge_starts = MappedArray(64, states + 1)
        self.edge_targets = MappedArray(width, generated)
        self._out = MappedArray(64, MAX_SUCCESSORS * arrays.words)
        self._actions = MappedArray(ACTION_ID_BITS, MAX_SUCCESSORS)
        self._edge_actions = MappedArray(ACTION_ID_BITS, generated)
        self._is_fault = filled_array(8, is_fault)
        self._action_constraints = MappedArray(64, len(is_fault))
        for field, column in (
            (LivenessField.EDGE_ACTIONS, self._edge_actions),
            (LivenessField.IS_FAULT, self._is_fault),
            (LivenessField.ACTION_CONSTRAINTS, self._action_constraints),
            (LivenessField.EDGE_STARTS, self.edge_starts),
            (LivenessField.EDGE_TARGETS, self.edge_targets),
            (LivenessField.SUCCESSORS, self._out),
            (LivenessField.ACTIONS, self._actions),
        ):
            self.context[field] = column.address
        self.context[LivenessField.SUCCESSOR_CAPACITY] = MAX_SUCCESSORS
        self.context[LivenessField.STATE_COUNT] = states
        self.context[LivenessField.EXPANDED_COUNT] = result.expanded
        self._table = self.atom_table = MappedArray(64, 0)
        self._store, self._state_bytes = arrays.states_address, arrays.words * 8
        self._generated = generated
        self._caches: dict[LivenessField, MappedArray] = {}
        self.fairness_keys: list[Hashable] = []
        """Identifies the steps of each active constraint."""
        self.max_cache_bytes = 17 * states + generated
        """The most that the three caches of `set_fairness` take."""
        self._allocate_labels()

    def _allocate_labels(self) -> None:
        self.edge_labels = MappedArray(LETTER_BITS, self._generated)
        self.state_labels = MappedArray(LETTER_BITS, self.arrays.stored_count)
        self.context[LivenessField.EDGE_LABELS] = self.edge_labels.address
        self.context[LivenessField.STATE_LABELS] = self.state_labels.address

    def detach(self) -> Callable[[], None]:
        """Make a shallow copy a fork, which shares the edges; return the function that halts it.

        Another thread can build a product on a fork, but must not evaluate fairness.
        """
        search, context = U64Array(SEARCH_CONTEXT_WORDS), U64Array(CONTEXT_WORDS)
        ctypes.memmove(search.address, self.arrays.context_address, 8 * SEARCH_CONTEXT_WORDS)
        ctypes.memmove(context.address, self.context.address, 8 * CONTEXT_WORDS)

        def call(function: Callable[[], int]) -> int:
            result = function()
            if search[SearchField.HALT]:
                raise NeedsPythonEngine  # as for a bailout, the work is incomplete
            return result

        def halt() -> None:
            search[SearchField.HALT] = True

        self.context, self._contexts, self._call = context, (search.address, context.address), call
        self._allocate_labels()
        return halt

    def max_product_bytes(self, plan: ProductPlan) -> int:
        """Return the most that a product and its labels can take."""
        states = self.arrays.stored_count
        positions = states + (self._generated if plan.is_step_dependent else 0)
        return plan.tables.state_count * states * _NODE_BYTES + positions * LETTER_BITS // 8

    def is_explored(self, state: int) -> bool:
        """Return whether a state is expanded and within the constraints."""
        return state < self._expanded and not self.arrays.is_excluded(state)

    def run(self, function: Callable[..., int], *arguments: int, nodes: float = inf) -> int:
        """Call a kernel function with both contexts; if it has few `nodes`, on this thread."""
        bound = partial(function, *self._contexts, *arguments)
        return self._call(bound) if nodes > _DIRECT_CALL_LIMIT else bound()

    def taken(self, before: int, after: int) -> int:
        """Return the constraints that this step takes. Raises `NeedsPythonEngine`."""
        first, then = (self._store + state * self._state_bytes for state in (before, after))
        taken = self.kernel.taken(self.context.address, first, then)
        if taken >> RAISED:
            raise NeedsPythonEngine
        is_excluded = self._is_excluded_fault(before, after)
        return taken & self.context[LivenessField.ACTION_MASK] if is_excluded else taken

    def enabled(self, state: int) -> int:
        return self.kernel.enabled(*self._contexts, state, self.context[LivenessField.ACTIVE_MASK])

    def _is_excluded_fault(self, before: int, after: int) -> bool:
        """Return whether only faults take this step, and faults are in no fairness set."""
        if not self.context[LivenessField.EXCLUDES_FAULTS]:
            return False
        edges = range(self.edge_starts[before], self.edge_starts[before + 1])
        actions = (self._edge_actions[edge] for edge in edges if self.edge_targets[edge] == after)
        return all(self._is_fault[action] for action in actions)

    def set_fairness(
        self,
        entries: Sequence[Sequence[int]],
        candidates: Sequence[int],
        names: int,
        *,
        excludes_faults: bool = False,
    ) -> None:
        """Install the table of active constraints, `ACTION_CONSTRAINTS` and `FAIR_NAMES`."""
        self._table = self._install_table(
            entries, LivenessField.FAIRNESS_TABLE, LivenessField.FAIRNESS_COUNT
        )
        self.context[LivenessField.FAIRNESS_ENTRY_BYTES] = 8 * len(entries[0]) if entries else 0
        self._action_constraints.elements[: len(candidates)] = candidates
        context, states, old_keys = self.context, self.arrays.stored_count, self.fairness_keys
        self.fairness_keys = [(*entry, excludes_faults) for entry in entries]
        old_names = context[LivenessField.FAIR_NAMES], context[LivenessField.EXCLUDES_FAULTS]
        if not self._caches or old_names != (names, excludes_faults):
            self._clear_cache(LivenessField.FIRST_ENABLED, 8, states)
        if not old_keys or old_keys != self.fairness_keys[: len(old_keys)]:
            self._clear_cache(LivenessField.STATE_CONSTRAINTS, 64, 2 * states)
            self._clear_cache(LivenessField.EDGE_CONSTRAINTS, 8, self._generated)
        context[LivenessField.FAIR_NAMES] = names
        context[LivenessField.EXCLUDES_FAULTS] = excludes_faults

    def set_fair_actions(self, is_fair: Sequence[bool]) -> None:
        """Install `FAIR_ACTIONS`, after `set_fairness`."""
        self._clear_cache(LivenessField.FIRST_ENABLED, 8, self.arrays.stored_count)
        self._clear_cache(LivenessField.BLOCKING_ACTIONS, 8, len(is_fair))
        self._clear_cache(LivenessField.FAIR_ACTIONS, 8, len(is_fair))
        self._caches[LivenessField.FAIR_ACTIONS].elements[:] = is_fair
        self.context[LivenessField.FAIR_NAMES] |= 1 << EDGE_NAMES_BIT

    def blocking_actions(self) -> Iterable[int]:
        """Return `BLOCKING_ACTIONS`, which is empty without `set_fair_actions`."""
        flags = self._caches.get(LivenessField.BLOCKING_ACTIONS)
        return () if flags is None else flags.elements

    def _clear_cache(self, field: LivenessField, width: int, count: int) -> None:
        self._caches[field] = MappedArray(width, count)
        self.context[field] = self._caches[field].address

    def raise_if_bailed_out(self) -> None:
        """Raise `NeedsPythonEngine` if a fairness predicate has bailed out."""
        if self.context[LivenessField.BAILED_OUT]:
            raise NeedsPythonEngine

    def _install_table(
        self, entries: Sequence[Sequence[int]], field: LivenessField, count: LivenessField
    ) -> MappedArray:
        """Install a claim table in the context; the caller must keep the result alive."""
        table = filled_array(64, [*chain.from_iterable(entries)])
        self.context[field], self.context[count] = table.address, len(entries)
        return table

    def build_edges(self) -> None:
        """Build the edges. Raises `NeedsPythonEngine` if an expansion bails out."""
        self._run_in_batches(self.kernel.build_edges)

    def label_positions(
        self, propositions: Sequence[Sequence[int]], is_step_dependent: bool
    ) -> None:
        """Label every position. Raises `NeedsPythonEngine` if a proposition bails out."""
        self.atom_table = self._install_table(
            propositions, LivenessField.ATOM_TABLE, LivenessField.ATOM_COUNT
        )
        self.context[LivenessField.IS_STEP_DEPENDENT] = is_step_dependent
        self._run_in_batches(self.kernel.label)

    def satisfiable_propositions(self) -> int:
        """Return the mask of the propositions that hold at some labelled position."""
        self.nonempty_constraints(0)  # the same pass collects the propositions
        return self.context[LivenessField.SATISFIED_ATOMS]

    def nonempty_constraints(self, count: int) -> int:
        """Return the mask of those of the first `count` constraints that some step takes."""
        self.context[LivenessField.SATISFIED_ATOMS] = self.context[LivenessField.EVER_ENABLED] = 0
        self.context[LivenessField.ACTIVE_MASK] = (1 << count) - 1
        self._run_in_batches(self.kernel.summarise_labels)
        return self.context[LivenessField.EVER_ENABLED]

    def _run_in_batches(self, function: Callable[..., int]) -> None:
        states = self.arrays.stored_count
        for begin in range(0, states, _BATCH_SIZE):
            end = min(begin + _BATCH_SIZE, states)
            if self.run(function, begin, end) != end:
                raise NeedsPythonEngine


def allocate_product(
    context: U64Array, tables: BuchiTables, states: int
) -> dict[LivenessField, MappedArray]:
    """Install an empty product in the context; the caller must keep the result alive."""
    # The arrays are sized for the worst case, but only the pages that are written cost memory.
    pairs = tables.state_count * states
    max_nodes = min(pairs, NO_NODE - 1) + 2  # a BFS queue repeats its start and its end
    columns = {
        **{field: MappedArray(NODE_BITS, max_nodes) for field in _NODE_SIZED_FIELDS},
        LivenessField.NODE_IDS: MappedArray(NODE_BITS, pairs),
        LivenessField.NODE_BUCHI_STATES: MappedArray(BUCHI_STATE_BITS, max_nodes),
        LivenessField.DFS_EDGES: MappedArray(64, max_nodes),
        LivenessField.DFS_BUCHI_STATES: MappedArray(BUCHI_STATE_BITS, max_nodes),
        LivenessField.MARKS: MappedArray(NODE_BITS, pairs),
    }
    for field, width, values in (
        (LivenessField.BUCHI_ROW_STARTS, NODE_BITS, tables.row_starts),
        (LivenessField.BUCHI_TARGETS, BUCHI_STATE_BITS, tables.targets),
        (LivenessField.BUCHI_ACCEPTANCE, 64, tables.acceptance),
        (LivenessField.ACCEPTS_STUTTERING, 8, tables.accepts_stuttering),
        (LivenessField.ACCEPTING_SCC_SIZES, 16, tables.accepting_scc_sizes),
    ):
        columns[field] = filled_array(width, values)
    for field, column in columns.items():
        context[field] = column.address
    context[LivenessField.NODE_COUNT] = context[LivenessField.NEXT_NODE] = 0
    context[LivenessField.ACTIVE_MASK] = context[LivenessField.WEAK_MASK] = 0
    context[LivenessField.ACCEPTANCE_MASK] = tables.acceptance_mask
    return columns


class NativeProduct:
    """The product of the state graph and a Büchi automaton, in native arrays."""

    def __init__(self, graph: CsrStateGraph, plan: ProductPlan) -> None:
        """Label the graph and build the product. Raises `NeedsPythonEngine`."""
        graph.label_positions(plan.propositions, plan.is_step_dependent)
        self._graph, self._tables = graph, plan.tables
        self._kernel, self.context = graph.kernel, graph.context
        self._columns = allocate_product(self.context, plan.tables, graph.arrays.stored_count)
        self._refined_by: set[Hashable] | None = None
        """The constraints by which the kernel's list of SCCs has been refined, if it has been."""
        self._has_all_sccs = False
        self._explore(plan.starts)

    def move_to(self, graph: CsrStateGraph) -> None:
        """Replace the labels and the product of the graph on whose fork this one was built."""
        fork = self._graph
        for field in (*_PRODUCT_FIELDS, *self._columns):
            graph.context[field] = fork.context[field]
        graph.state_labels, graph.edge_labels = fork.state_labels, fork.edge_labels
        graph.atom_table = fork.atom_table
        self._graph, self.context = graph, graph.context

    def decompose(self) -> None:
        """List the SCCs, without regard to fairness."""
        self._graph.run(self._kernel.decompose, nodes=self.context[LivenessField.NODE_COUNT])
        self._refined_by, self._has_all_sccs = None, True

    def _explore(self, starts: Sequence[int]) -> None:
        """Build the product by BFS from the initial states."""
        context, states = self.context, filled_array(64, starts)
        self._graph.run(self._kernel.add_initial_nodes, states.address, len(starts), nodes=0)
        while context[LivenessField.NEXT_NODE] < context[LivenessField.NODE_COUNT]:
            context[LivenessField.PAUSE_AT] = context[LivenessField.NEXT_NODE] + _BATCH_SIZE
            self._graph.run(self._kernel.product_bfs)

    def find_fair_lasso(self, fair: FairnessMasks) -> StateLasso | None:
        """Return a fair accepting lasso, if there is one; see `EmptinessCheck.find_fair_lasso`."""
        self._activate(fair)
        end = self._next_terminal_node(0)
        if end != NOT_FOUND:
            states = [self.state(node) for node in self.stem(end)]
            after = self._level_starts(end)[-1]
            ends = list[int]()
            # Keep all the ends of this level, so that the best stem can be chosen later.
            while end < after:
                ends.append(end)
                end = self._next_terminal_node(end + 1, nodes=0)
            return StateLasso(tuple(states), len(states) - 1, tuple(ends))
        return self.find_fair_cycle(fair)

    def find_fair_cycle(self, fair: FairnessMasks) -> StateLasso | None:
        """Return a lasso as in `find_fair_lasso`, but only one that does not stutter."""
        self._activate(fair)
        scc = self._nearest_fair_scc(fair)
        if scc is None:
            return None
        nearest = self._columns[LivenessField.SCC_MEMBERS][self._span(scc).start]
        search = partial(self._path_to_farthest_goal, scc)
        return lasso_in_scc(_CycleView(self), fair, nearest, search)

    def _path_to_farthest_goal(self, scc: int, start: int, goals: Goals) -> list[int]:
        end = NO_NODE if goals.node is None else goals.node
        arguments = scc, start, goals.acceptance, goals.constraints, end
        index = self._graph.run(self._kernel.farthest_goal, *arguments, nodes=len(self._span(scc)))
        self._graph.raise_if_bailed_out()
        path = list[int]()
        while index:
            path.append(self._columns[LivenessField.TARJAN_STACK][index])
            index = self._columns[LivenessField.LOWLINKS][index]
        return path[::-1]

    def _span(self, scc: int) -> range:
        """Return the indexes of an SCC's nodes in `SCC_MEMBERS`."""
        columns = self._columns
        return range(columns[LivenessField.SCC_STARTS][scc], columns[LivenessField.SCC_ENDS][scc])

    def _activate(self, fair: FairnessMasks) -> None:
        self.context[LivenessField.ACTIVE_MASK] = fair.all_constraints
        self.context[LivenessField.WEAK_MASK] = fair.weak

    def fair_states(self, fair: FairnessMasks, size: int) -> list[int] | None:
        """Return up to `size` states of the cycle's SCC, without building a lasso."""
        self._activate(fair)
        end = self._next_terminal_node(0)
        if end != NOT_FOUND:
            return [self.state(end)]
        scc = self._nearest_fair_scc(fair)
        if scc is None:
            return None
        members, span = self._columns[LivenessField.SCC_MEMBERS], self._span(scc)
        return [self.state(members[index]) for index in span[:: -(-len(span) // size)]]

    def bad_prefix(self, starts: Iterable[int]) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `LassoFinder`."""
        tables, universal = self._tables, self._tables.universal
        if universal is None:
            return None
        for start in starts:
            row = self._graph.state_labels[start]
            if universal in tables.targets[tables.row_starts[row] : tables.row_starts[row + 1]]:
                return [start]
        node = self._graph.run(self._kernel.predecessor, universal) % (NOT_FOUND + 1)
        return None if node == NOT_FOUND else [self.state(ancestor) for ancestor in self.stem(node)]

    def _next_terminal_node(self, first: int, nodes: float = inf) -> int:
        """Return the first node from `first` on that may stutter, or `NOT_FOUND`."""
        node = self._graph.run(self._kernel.find_terminal_node, first, nodes=nodes)
        return node % (NOT_FOUND + 1)

    def _level_starts(self, last: int) -> list[int]:
        parents = self._columns[LivenessField.NODE_PARENTS]
        return bfs_level_starts(
            lambda node: -1 if parents[node] == NO_NODE else parents[node],
            self.context[LivenessField.NODE_COUNT],
            last,
        )

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        """Return the DAG of the shortest stems of a lasso."""
        context, level_starts = self.context, self._level_starts(lasso.ends[0])
        faults = MappedArray(NODE_BITS, level_starts[-1])
        context[LivenessField.STEM_FAULTS] = faults.address
        for end in lasso.ends:
            faults.elements[end] = 1
        # Backwards from the ends, since each level needs the counts of the next.
        for level in reversed(range(len(level_starts) - 2)):
            begin, until, after = level_starts[level : level + 3]
            context[LivenessField.LEVEL_START], context[LivenessField.LEVEL_END] = until, after
            self._graph.run(self._kernel.count_stem_faults, begin, until, nodes=until - begin)
        return StemDag(_CycleView(self), level_starts, faults.__getitem__)

    def state(self, node: int) -> int:
        return self._columns[LivenessField.NODE_STATES][node]

    def successors(self, node: int) -> list[tuple[int, int]]:
        """Return each successor of a node, with the acceptance mask of the edge."""
        state = self.state(node)
        buchi_state = self._columns[LivenessField.NODE_BUCHI_STATES][node]
        graph, tables = self._graph, self._tables
        is_step_dependent = self.context[LivenessField.IS_STEP_DEPENDENT]
        atom_count = self.context[LivenessField.ATOM_COUNT]
        nodes, edges = self._columns[LivenessField.NODE_IDS], list[tuple[int, int]]()
        for edge in range(graph.edge_starts[state], graph.edge_starts[state + 1]):
            after = graph.edge_targets[edge]
            if not graph.is_explored(after):
                continue
            letter = graph.edge_labels[edge] if is_step_dependent else graph.state_labels[after]
            row = buchi_state << atom_count | letter
            for transition in range(tables.row_starts[row], tables.row_starts[row + 1]):
                slot = tables.targets[transition] * graph.arrays.stored_count + after
                edges.append((nodes[slot] - 1, tables.acceptance[transition]))
        return edges

    def stem(self, node: int) -> list[int]:
        nodes = [node]
        while (parent := self._columns[LivenessField.NODE_PARENTS][nodes[-1]]) != NO_NODE:
            nodes.append(parent)
        return nodes[::-1]

    def _nearest_fair_scc(self, fair: FairnessMasks) -> int | None:
        """Return the index of the SCC that has the nearest node on a fair accepting cycle."""
        graph, nodes = self._graph, self.context[LivenessField.NODE_COUNT]
        keys = [(key, fair.weak >> bit & 1) for bit, key in enumerate(graph.fairness_keys)]
        active, actions = set[Hashable](keys), self.context[LivenessField.ACTION_MASK]
        # A new `@fair` method may raise in an SCC that has been dropped, so it restarts the list.
        methods = set(select_by_mask(keys, ~actions))
        may_resume = self._refined_by is not None and methods <= self._refined_by <= active
        if not (self._has_all_sccs or may_resume):
            self.decompose()
        self._refined_by, self._has_all_sccs = active, False
        scc = graph.run(self._kernel.nearest_fair_scc, nodes=nodes)
        return None if scc == NO_NODE else scc


class _CycleView:
    """A `NativeProduct` as a `StemGraph`, with memoised edges."""

    def __init__(self, product: NativeProduct) -> None:
        self.acceptance_mask = product.context[LivenessField.ACCEPTANCE_MASK]
        self.state, self.stem = product.state, product.stem
        self._edges = cache(product.successors)

    def successors(self, node: int) -> list[int]:
        return [target for target, _ in self._edges(node)]

    def edge_acceptance(self, node: int) -> list[int]:
        return [acceptance for _, acceptance in self._edges(node)]
