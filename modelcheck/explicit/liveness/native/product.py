"""Emit the BFS that builds the product of the state graph and the Büchi automaton."""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, Bool, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND
from modelcheck.explicit.liveness.native.context import (
    BUCHI_STATE_BITS,
    LETTER,
    NO_NODE,
    NODE,
    LivenessField,
)


class ProductEdges:
    """Emits accesses to the edges of the product.

    The array addresses are loaded once, on construction; LLVM could not hoist the loads past the
    stores.
    """

    def __init__(
        self, code: FunctionBuilder, search: Array, context: Array, id_format: StateIdFormat
    ) -> None:
        """Load the array addresses."""
        self._code = code
        self.heads, self.ways = (
            context.array(LivenessField.HEADS),
            context.array(LivenessField.WAYS, id_format.bits),
        )
        self.first, self.owes = (
            context.array(LivenessField.FIRST, NODE),
            context.array(LivenessField.OWES, BUCHI_STATE_BITS),
        )
        self._still, self._moved = (
            context.array(LivenessField.STILL, LETTER),
            context.array(LivenessField.MOVED, LETTER),
        )
        self._looks_back, self._conditions = (
            context[LivenessField.LOOKS_BACK].differs(0),
            context[LivenessField.CONDITIONS],
        )
        self._parents, self._outside = (
            search.array(SearchField.PARENTS, id_format.bits),
            id_format.outside,
        )
        self._expanded = context[LivenessField.EXPANDED]

    def is_within(self, state: U64) -> Bool:
        """Emit a test that a state is expanded and within the constraints."""
        return (self._parents[state] < self._outside) & (state < self._expanded)

    def row(self, buchi_state: U64, edge: U64, after: U64) -> U64:
        """Emit the row of the Büchi table for an edge that leads to the state `after`."""
        letter = self._code.variable(self._still[after])
        with self._code.when(self._looks_back):
            letter.set(self._moved[edge])
        return (buchi_state << self._conditions) | letter.get()


def define_add_node(module: LLVMObject) -> None:
    """Define `enter(ctx, state, buchi, parent)`, which adds a product node if it is new."""

    def emit_body(
        code: FunctionBuilder, context: Array, state: U64, buchi_state: U64, parent: U64
    ) -> None:
        node_ids = context.array(LivenessField.NUMBERS, NODE)
        slot = buchi_state * context[LivenessField.STATES] + state
        with code.when(node_ids[slot].equals(0)):
            node = context[LivenessField.NODES]
            context[LivenessField.NODES] = node + 1
            node_ids[slot] = node + 1
            context.array(LivenessField.STATE, NODE)[node] = state
            context.array(LivenessField.OWING, BUCHI_STATE_BITS)[node] = buchi_state
            context.array(LivenessField.PARENT, NODE)[node] = parent
        code.give(0)

    define(module, "enter", (64, 0, 0, 0), emit_body, is_public=True)


def define_product_bfs(module: LLVMObject, id_format: StateIdFormat) -> None:
    """Define `roam(search, ctx)`, which expands the nodes from `NEXT_NODE` to `PAUSE_AT`."""

    def emit_body(code: FunctionBuilder, search: Array, context: Array) -> None:
        node_states, buchi_states = (
            context.array(LivenessField.STATE, NODE),
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        edges, next_ = (
            ProductEdges(code, search, context, id_format),
            code.variable(context[LivenessField.NEXT]),
        )
        with code.loop() as loop:
            node = next_.get()
            is_over = (node >= context[LivenessField.NODES]) | (
                node >= context[LivenessField.PAUSE_AT]
            )
            loop.leave_if(is_over | search.acquire(SearchField.HALT).differs(0))
            state, buchi_state = node_states[node], buchi_states[node]
            with code.span(edges.heads[state], edges.heads[state + 1]) as edge:
                after = edges.ways[edge]
                with code.when(edges.is_within(after)):
                    row = edges.row(buchi_state, edge, after)
                    with code.span(edges.first[row], edges.first[row + 1]) as transition:
                        code.call("enter", context, after, edges.owes[transition], node)
            next_.set(node + 1)
        context[LivenessField.NEXT] = next_.get()
        code.give(0)

    define(module, "roam", (64, 64), emit_body, is_public=True)


def define_predecessor(module: LLVMObject, id_format: StateIdFormat) -> None:
    """Define `predecessor(search, ctx, target)`: the first node with an edge to that Büchi state.

    Edges that leave the explored graph count. The result is `NOT_FOUND` if there is none.
    """

    def emit_body(code: FunctionBuilder, search: Array, context: Array, target: U64) -> None:
        node_states, buchi_states = (
            context.array(LivenessField.STATE, NODE),
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        edges = ProductEdges(code, search, context, id_format)
        with code.span(0, context[LivenessField.NODES]) as node:
            with code.when(search.acquire(SearchField.HALT).differs(0)):
                code.give(NOT_FOUND)
            state = node_states[node]
            with code.span(edges.heads[state], edges.heads[state + 1]) as edge:
                row = edges.row(buchi_states[node], edge, edges.ways[edge])
                with (
                    code.span(edges.first[row], edges.first[row + 1]) as transition,
                    code.when(edges.owes[transition].equals(target)),
                ):
                    code.give(node)
        code.give(NOT_FOUND)

    define(module, "predecessor", (64, 64, 0), emit_body, is_public=True)


def define_reset_sccs(module: LLVMObject) -> None:
    """Define `begin(ctx)`, which puts each node that may be accepting into subgraph 0."""

    def emit_body(code: FunctionBuilder, context: Array) -> None:
        buchi_states, in_accepting_scc = (
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
            context.array(LivenessField.HOPES, 8),
        )
        subgraphs, dfs_indexes = (
            context.array(LivenessField.ZONE, NODE),
            context.array(LivenessField.ORDER, NODE),
        )
        with code.span(0, context[LivenessField.NODES]) as node:
            subgraphs[node] = code.either(
                in_accepting_scc[buchi_states[node]].differs(0), 0, NO_NODE
            )
            dfs_indexes[node] = 0
        code.give(0)

    define(module, "begin", (64,), emit_body, is_public=True)


def define_find_terminal_node(module: LLVMObject) -> None:
    """Define `end(search, ctx, from)`: the first node that may stutter, or `NOT_FOUND`.

    Such a node accepts stuttering, and has no enabled fairness constraint. For each node that fails
    only the second test, the first enabled constraint is recorded in `BLOCKING`.
    """

    def emit_body(code: FunctionBuilder, search: Array, context: Array, start: U64) -> None:
        node_states, buchi_states = (
            context.array(LivenessField.STATE, NODE),
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        state_labels, accepts_stuttering = (
            context.array(LivenessField.STILL, LETTER),
            context.array(LivenessField.RESTS, 8),
        )
        names, atom_count, count = (
            context[LivenessField.NAMES],
            context[LivenessField.CONDITIONS],
            context[LivenessField.NODES],
        )
        cursor, blocking = code.variable(start), code.variable(0)
        with code.loop() as loop:
            node = cursor.get()
            loop.leave_if((node >= count) | search.acquire(SearchField.HALT).differs(0))
            state = node_states[node]
            with code.when(
                accepts_stuttering[
                    (buchi_states[node] << atom_count) | state_labels[state]
                ].differs(0)
            ):
                enabled = code.variable(0)
                with code.when(names.differs(0)):
                    enabled.set(code.call("lassos.rouses", search, context, state))
                with code.when(enabled.get().equals(0)):
                    code.give(node)
                first = enabled.get() & (code.number(0) - enabled.get())
                blocking.set(blocking.get() | first)
            cursor.set(node + 1)
        context[LivenessField.BLOCKING] = blocking.get()
        code.give(NOT_FOUND)

    define(module, "end", (64, 64, 0), emit_body, is_public=True)
