"""Backward reachability over the states of the native engine, which may be orbits.

A quotient preserves AG EF only for a condition that its group preserves: the whole group would
confuse "`p` can get the lock" with "someone can".  So the engine searches again with the stabiliser
of one binding from each orbit.  For one parameter of a sort of size N, that graph is at most N
times as large.
"""

from __future__ import annotations

import ctypes
from collections.abc import Iterable, Iterator
from enum import IntEnum, auto
from itertools import compress
from typing import Final

from modelcheck.engines.model import StepError, target_states
from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.kernel_structs import (
    ACTION_ID_BITS,
    RAISED,
    SearchField,
    StateIdFormat,
)
from modelcheck.engines.native.codegen.binding_loops import TableLocation, encode_entry, entry_words
from modelcheck.engines.native.codegen.entry_points import compile_recovery_conditions
from modelcheck.engines.native.jit.compiler import load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec, compile_cached
from modelcheck.engines.native.kernel.hash_table import Finder, define_find, is_included
from modelcheck.engines.native.llvm.binding import binding
from modelcheck.engines.native.llvm.dsl import (
    U64,
    Array,
    Bool,
    FunctionBuilder,
    declare_function,
    define_function,
)
from modelcheck.engines.native.llvm.emitter import LLVMObject
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.native.search.memory import Region
from modelcheck.engines.native.search.python_fallback import PythonFallback, SymmetryUnsound
from modelcheck.engines.native.search.state_store import WORD_BYTES, U64Array
from modelcheck.engines.options import OptLevel
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.temporal_claims import PropositionError
from modelcheck.host.cache import Cache
from modelcheck.ir.module import Claim
from modelcheck.liveness.checker import leaves_usable_graph
from modelcheck.liveness.native.kernel_struct import MAX_SUCCESSORS, OPTIMISE_THRESHOLD
from modelcheck.liveness.recovery import BackwardSearch, Condition
from modelcheck.results.slowdown import Cause
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import InternalError

_BATCH_SIZE: Final = 1 << 14
"""The number of states per native call, which no limit can interrupt."""


class NativeRecoveryGraph:
    """A `RecoveryGraph` over the store of a search.

    Requires: the search's symmetry group preserves each condition with its arguments.
    Cost: 14 bytes for each step and 13 for each state, with 32-bit ids.
    """

    def __init__(
        self,
        result: SearchResult,
        code: CompiledSpec,
        fallback: PythonFallback,
        claims: tuple[Claim, ...],
        cache: Cache,
    ) -> None:
        """Compile the conditions `claims`, and reverse the edges unless a limit forbids it.

        Raises: `Unsupported` if a condition cannot be compiled.
        """
        self._result, self._code, self._fallback = result, code, fallback
        self._arrays = result.arrays
        self._is_symmetric = code.kernel.canonical is not None
        self._claims = claims
        self._context = U64Array(len(RecoveryField))
        self._regions: dict[RecoveryField, Region] = {}
        self.size = self._arrays.stored_count
        self._is_fault = bytes(action.fault for action in fallback.system.program.module.actions)
        self.cutoff = result.stopped
        if leaves_usable_graph(self.cutoff):
            self._load_kernel(cache)
            self._reverse_edges()

    def _load_kernel(self, cache: Cache) -> None:
        result, arrays = self._result, self._arrays
        table = TableLocation(
            RecoveryField.CONDITION_TABLE, RecoveryField.CONDITION_COUNT, entry_words(self._claims)
        )
        modules = (
            compile_recovery_conditions(
                self._fallback.compiled, self._claims, table, is_thorough=self._is_symmetric
            ),
            _recovery_module(arrays.words, arrays.id_format, has_orbits=self._is_symmetric),
        )
        is_small = result.generated < OPTIMISE_THRESHOLD or self.size <= _BATCH_SIZE
        level = OptLevel.NONE if is_small else OptLevel.LIGHT
        objects = [compile_cached(str(module), level, cache) for module in modules]
        for name in ("expand", *(["canonical"] if self._is_symmetric else [])):
            binding.add_symbol(name, result.kernels[-1].engine.get_function_address(name))
        self._engine = load_objects(objects)

    def _call(self, name: str, *arguments: int) -> int:
        return load_function(self._engine, name, len(arguments), is_signed=False)(*arguments)

    def _allocate(self, field: RecoveryField, count: int, element_bytes: int) -> None:
        self._regions[field] = Region((count + 1) * element_bytes)
        self._context[field] = self._regions[field].address

    def _bailouts(self, name: str) -> Iterator[int]:
        """Run a kernel function on all states, and yield those that need the Python engine."""
        position = 0
        while position < self.size:
            end = min(position + _BATCH_SIZE, self.size)
            position = self._call(
                name, self._arrays.context_address, self._context.address, position, end
            )
            if position < end:
                yield position
                position += 1

    def _reverse_edges(self) -> None:
        result, id_bytes = self._result, self._arrays.id_format.bits // 8
        self._context[RecoveryField.EXPANDED_COUNT] = result.expanded
        self._allocate(RecoveryField.SUCCESSORS, MAX_SUCCESSORS, self._arrays.words * WORD_BYTES)
        self._allocate(RecoveryField.ACTIONS, MAX_SUCCESSORS, WORD_BYTES)
        self._allocate(RecoveryField.FIRST_EDGES, self.size, WORD_BYTES)
        edges = result.generated + self.size  # a state with steps that raise has one more
        self._allocate(RecoveryField.NEXT_EDGES, edges, WORD_BYTES)
        self._allocate(RecoveryField.SOURCES, edges, id_bytes)
        self._allocate(RecoveryField.EDGE_ACTIONS, edges, ACTION_ID_BITS // 8)
        self._allocate(RecoveryField.QUEUE, self.size, id_bytes)
        for state_id in self._bailouts("reverse_edges"):
            self._add_edges_in_python(state_id)

    def _add_edges_in_python(self, state_id: int) -> None:
        fallback, size = self._fallback, self._arrays.words * WORD_BYTES
        before = self._state(state_id)
        for action, *_, after in list(fallback.system.successors(before)):
            if isinstance(after, StepError):
                self.cutoff = Reason.EVALUATION
                self._call("add_edge", self._context.address, state_id, self.size, action)
                return  # it may recover, whatever its other steps are
            ctypes.c_uint16.from_address(self._context[RecoveryField.ACTIONS]).value = action
            packed = fallback.pack_successor(before, after).to_bytes(size, "little")
            ctypes.memmove(self._context[RecoveryField.SUCCESSORS], packed, size)
            self._call(
                "add_edges", self._arrays.context_address, self._context.address, state_id, 1
            )

    def _state(self, state_id: int) -> InternedState:
        return self._fallback.to_interned(self._result.state(state_id))

    def search_backward(self, condition: Condition) -> BackwardSearch:
        """Search backward from the condition and from the states with unknown successors.

        Raises: `SymmetryUnsound` if the condition may raise in some member of an orbit.
        """
        context = self._context
        claim = self._install(condition)
        self._allocate(RecoveryField.IS_MARKED, self.size, 1)
        context[RecoveryField.QUEUE_END] = context[RecoveryField.IS_SATISFIED] = 0
        for state_id in self._bailouts("seed"):
            if self._is_symmetric:
                reason = "compiled code cannot evaluate this condition in every state"
                raise SymmetryUnsound(Cause(reason, None, claim.function.span))
            try:
                is_true = condition.is_true_in(self._state(state_id))
            except PropositionError:
                return BackwardSearch(first_error=state_id)
            context[RecoveryField.IS_SATISFIED] |= is_true
            if is_true:
                self._call("mark", context.address, state_id)
        self._call("mark", context.address, self.size)
        is_satisfied, actions = bool(context[RecoveryField.IS_SATISFIED]), len(self._is_fault)
        first = self._propagate(self._is_fault)
        if first is None or not any(self._is_fault):
            return BackwardSearch(first, is_satisfied)
        self._propagate(self._is_fault)  # marks nothing, so it meets only the faults that cross
        is_crossing = self._regions[RecoveryField.IS_CROSSING].read(0, actions)
        faults = frozenset(compress(range(actions), is_crossing))
        return BackwardSearch(self._propagate(bytes(actions)), is_satisfied, None, first, faults)

    def _propagate(self, is_skipped: bytes) -> int | None:
        """Mark the states that reach a marked one; return the first that does not."""
        context, position = self._context, 0
        for field in (RecoveryField.IS_SKIPPED, RecoveryField.IS_CROSSING):
            self._allocate(field, len(is_skipped), 1)
        ctypes.memmove(context[RecoveryField.IS_SKIPPED], is_skipped, len(is_skipped))
        while position < context[RecoveryField.QUEUE_END]:
            end = min(position + _BATCH_SIZE, context[RecoveryField.QUEUE_END])
            self._call("propagate", context.address, position, end)
            position = end
        first = self._call("first_unmarked", context.address, self.size)
        return first if first < self.size else None

    def _install(self, condition: Condition) -> Claim:
        """Make the condition the only entry of the claim table.  Raises: `Unsupported`."""
        index = [claim.name for claim in self._claims].index(condition.name)
        entry = encode_entry(
            index, self._claims[index], condition.values, entry_words(self._claims)
        )
        self._table = (ctypes.c_uint64 * len(entry))(*entry)
        self._context[RecoveryField.CONDITION_TABLE] = ctypes.addressof(self._table)
        self._context[RecoveryField.CONDITION_COUNT] = 1
        return self._claims[index]

    def path(self, state_id: int) -> list[InternedState]:
        """Return a path of real steps through the orbits on the way to the state."""
        fallback = self._fallback
        first, *rest = self._result.path(state_id)
        initial = (transition.target for transition in fallback.system.initial_transitions())
        starts = (
            (state, fallback.to_packed(state))
            for state in initial
            if not isinstance(state, StepError)
        )
        path = [self._member_of(first, starts)]
        for orbit in rest:
            before = path[-1]
            targets = target_states(fallback.system.successors(before))
            steps = ((target, fallback.pack_successor(before, target)) for target in targets)
            path.append(self._member_of(orbit, steps))
        return path

    def _member_of(self, orbit: int, states: Iterable[tuple[InternedState, int]]) -> InternedState:
        for state, packed in states:
            if self._code.canonicalise(packed) == orbit:
                return state
        message = "replay did not reach a state from its predecessor"
        raise InternalError(message)


# --- Emit backward reachability over the native state store, with linked lists of reversed edges.
#
#     i64 @add_edge(i64* ctx, i64 source, i64 target, i64 action)
#     i64 @add_edges(i64* search, i64* ctx, i64 state, i64 count)  link the buffered successors
#     i64 @reverse_edges(i64* search, i64* ctx, i64 from, i64 until)
#     i64 @seed(i64* search, i64* ctx, i64 from, i64 until)        mark goals and unexplored states
#     i64 @mark(i64* ctx, i64 state)                               mark a state, and queue it
#     i64 @propagate(i64* ctx, i64 from, i64 until)                mark the queue's predecessors
#     i64 @first_unmarked(i64* ctx, i64 until)
#
# `reverse_edges` and `seed` return the state at which they stopped; before `until`, that state
# needs the Python engine.  The spec supplies `expand`, `canonical` and `recovered`.  The id after
# the last state stands for every unknown target.


class RecoveryField(IntEnum):
    """The fields of the kernel's context."""

    EXPANDED_COUNT = 0
    SUCCESSORS = auto()
    ACTIONS = auto()
    FIRST_EDGES = auto()
    """For each state, its first incoming edge.  Edges are numbered from 1, and 0 ends a list."""
    NEXT_EDGES = auto()
    SOURCES = auto()
    EDGE_ACTIONS = auto()
    EDGE_COUNT = auto()
    IS_SKIPPED = auto()
    """For each action, whether `propagate` ignores its steps."""
    IS_CROSSING = auto()
    """For each action, whether `propagate` has met a step of it from an unmarked state."""
    IS_MARKED = auto()
    QUEUE = auto()
    QUEUE_END = auto()
    IS_SATISFIED = auto()
    """Whether the condition is true in some explored state."""
    CONDITION_TABLE = auto()
    CONDITION_COUNT = auto()


def _recovery_module(words: int, id_format: StateIdFormat, *, has_orbits: bool) -> LLVMObject:
    """Return the kernel for states of `words` words; the spec's functions are declared."""
    module = llvm.Module("recovery")
    declare_function(module, "expand", (64, 64, ACTION_ID_BITS, 0))
    declare_function(module, "recovered", (64, 64))
    if has_orbits:
        declare_function(module, "canonical", (64,))
    define_find(module, words, id_format)
    _define_edge_reversal(module, words, id_format.bits, has_orbits=has_orbits)
    _define_seeding(module, words, id_format.bits)
    _define_propagation(module, id_format.bits)
    return module


def _is_explored(search: Array, context: Array, state: U64) -> Bool:
    return is_included(search, state) & (state < context[RecoveryField.EXPANDED_COUNT])


def _define_edge_reversal(
    module: LLVMObject, words: int, id_bits: int, *, has_orbits: bool
) -> None:
    def add_edge(
        code: FunctionBuilder, context: Array, source: U64, target: U64, action: U64
    ) -> None:
        first_edges = context.load_array(RecoveryField.FIRST_EDGES)
        edge = context[RecoveryField.EDGE_COUNT] + 1
        context[RecoveryField.EDGE_COUNT] = edge
        context.load_array(RecoveryField.SOURCES, id_bits)[edge] = source
        context.load_array(RecoveryField.EDGE_ACTIONS, ACTION_ID_BITS)[edge] = action
        context.load_array(RecoveryField.NEXT_EDGES)[edge] = first_edges[target]
        first_edges[target] = edge
        code.ret(0)

    def add_edges(
        code: FunctionBuilder, search: Array, context: Array, state: U64, count: U64
    ) -> None:
        finder = Finder(code, words, search)
        unknown = search[SearchField.STORED_COUNT]
        with code.for_range(0, count) as index:
            after = context.load_array(RecoveryField.SUCCESSORS).offset(index * words)
            if has_orbits:
                code.call("canonical", after)
            target = finder.find(after)
            action = context.load_array(RecoveryField.ACTIONS, ACTION_ID_BITS)[index]
            with code.when(target >= unknown):  # `NOT_FOUND`, or beyond a prefix of the store
                code.call("add_edge", context, state, unknown, action)
            with code.when((target < unknown) & target.differs(state)):
                code.call("add_edge", context, state, target, action)
        code.ret(0)

    def reverse_edges(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64
    ) -> None:
        store = search.load_array(SearchField.STORE)
        out = context.load_array(RecoveryField.SUCCESSORS)
        actions = context.load_array(RecoveryField.ACTIONS, ACTION_ID_BITS)
        cursor = code.variable(start)
        with code.loop() as loop:
            state = cursor.get()
            loop.break_if(state >= until)
            with code.when(_is_explored(search, context, state)):
                here = store.offset(state * words)
                count = code.call("expand", here, out, actions, code.u64(MAX_SUCCESSORS))
                loop.break_if(count > MAX_SUCCESSORS)  # negative: a bailout or a full buffer
                code.call("add_edges", search, context, state, count)
            cursor.set(state + 1)
        code.ret(cursor.get())

    define_function(module, "add_edge", (64, 0, 0, 0), add_edge, is_public=True)
    define_function(module, "add_edges", (64, 64, 0, 0), add_edges, is_public=True)
    define_function(module, "reverse_edges", (64, 64, 0, 0), reverse_edges, is_public=True)


def _define_seeding(module: LLVMObject, words: int, id_bits: int) -> None:
    def mark(code: FunctionBuilder, context: Array, state: U64) -> None:
        is_marked = context.load_array(RecoveryField.IS_MARKED, 8)
        with code.when(is_marked[state].equals(0)):
            is_marked[state] = 1
            end = context[RecoveryField.QUEUE_END]
            context.load_array(RecoveryField.QUEUE, id_bits)[end] = state
            context[RecoveryField.QUEUE_END] = end + 1
        code.ret(0)

    def seed(code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64) -> None:
        store = search.load_array(SearchField.STORE)
        cursor, is_seed = code.variable(start), code.variable(0)
        with code.loop() as loop:
            state = cursor.get()
            loop.break_if(state >= until)
            is_seed.set(1)
            with code.when(_is_explored(search, context, state)):
                bits = code.call("recovered", context, store.offset(state * words))
                loop.break_if((bits >> RAISED).differs(0))
                context[RecoveryField.IS_SATISFIED] = context[RecoveryField.IS_SATISFIED] | bits
                is_seed.set(bits)
            with code.when(is_seed.get().differs(0)):
                code.call("mark", context, state)
            cursor.set(state + 1)
        code.ret(cursor.get())

    define_function(module, "mark", (64, 0), mark, is_public=True)
    define_function(module, "seed", (64, 64, 0, 0), seed, is_public=True)


def _define_propagation(module: LLVMObject, id_bits: int) -> None:
    def propagate(code: FunctionBuilder, context: Array, start: U64, until: U64) -> None:
        queue, edge = context.load_array(RecoveryField.QUEUE, id_bits), code.variable(0)
        actions = context.load_array(RecoveryField.EDGE_ACTIONS, ACTION_ID_BITS)
        with code.for_range(start, until) as position:
            edge.set(context.load_array(RecoveryField.FIRST_EDGES)[queue[position]])
            with code.loop() as loop:
                loop.break_if(edge.get().equals(0))
                source = context.load_array(RecoveryField.SOURCES, id_bits)[edge.get()]
                with code.when(context.load_array(RecoveryField.IS_MARKED, 8)[source].equals(0)):
                    action = actions[edge.get()]
                    context.load_array(RecoveryField.IS_CROSSING, 8)[action] = 1
                    is_skipped = context.load_array(RecoveryField.IS_SKIPPED, 8)[action]
                    with code.when(is_skipped.equals(0)):
                        code.call("mark", context, source)
                edge.set(context.load_array(RecoveryField.NEXT_EDGES)[edge.get()])
        code.ret(0)

    def first_unmarked(code: FunctionBuilder, context: Array, until: U64) -> None:
        cursor = code.variable(0)
        with code.loop() as loop:
            loop.break_if(cursor.get() >= until)
            loop.break_if(context.load_array(RecoveryField.IS_MARKED, 8)[cursor.get()].equals(0))
            cursor.set(cursor.get() + 1)
        code.ret(cursor.get())

    define_function(module, "propagate", (64, 0, 0), propagate, is_public=True)
    define_function(module, "first_unmarked", (64, 0), first_unmarked, is_public=True)
