"""Emit backward reachability over the native state store, with linked lists of reversed edges.

    i64 @add_edge(i64* ctx, i64 source, i64 target, i64 action)
    i64 @add_edges(i64* search, i64* ctx, i64 state, i64 count)  link the buffered successors
    i64 @reverse_edges(i64* search, i64* ctx, i64 from, i64 until)
    i64 @seed(i64* search, i64* ctx, i64 from, i64 until)        mark goals and unexplored states
    i64 @mark(i64* ctx, i64 state)                               mark a state, and queue it
    i64 @propagate(i64* ctx, i64 from, i64 until)                mark the queue's predecessors
    i64 @first_unmarked(i64* ctx, i64 until)

`reverse_edges` and `seed` return the state at which they stopped; before `until`, that state needs
the Python engine.  The spec supplies `expand`, `canonical` and `recovered`.  The id after the
last state stands for every unknown target.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.kernel_structs import ACTION_ID_BITS, RAISED, SearchField
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    Bool,
    FunctionBuilder,
    declare_function,
    define_function,
)
from modelcheck.explicit.kernel.hash_table import define_find
from modelcheck.explicit.kernel.search_tree import is_included
from modelcheck.explicit.kernel.state_vector import hash_state

if TYPE_CHECKING:
    from modelcheck.explicit.abi.state_ids import StateIdFormat
    from modelcheck.explicit.codegen.llvm.emitter import LLVMObject

MAX_SUCCESSORS: Final = 1 << 14
"""The capacity of the successor buffer."""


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


def recovery_module(words: int, id_format: StateIdFormat, *, has_orbits: bool) -> LLVMObject:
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
        store, free_bucket = search.load_array(SearchField.STORE), code.alloca_array(1)
        table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
        unknown = search[SearchField.STORED_COUNT]
        with code.for_range(0, count) as index:
            after = context.load_array(RecoveryField.SUCCESSORS).offset(index * words)
            if has_orbits:
                code.call("canonical", after)
            hash_ = hash_state(code, words, after)
            target = code.call("kernel.find", table, buckets, store, hash_, after, free_bucket)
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
