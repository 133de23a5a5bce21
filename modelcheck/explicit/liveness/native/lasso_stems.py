"""Emit the backward sweep that counts the fewest faults on shortest lasso stems."""

from __future__ import annotations

from modelcheck.explicit.abi.kernel_structs import ACTION_ID_BITS, SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.state_vector import hash_state
from modelcheck.explicit.liveness.native.kernel_struct import (
    BUCHI_STATE_BITS,
    NODE_BITS,
    LivenessField,
)
from modelcheck.explicit.liveness.native.product import ProductEdges


def define_stem_faults(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `approach(search, ctx, from, until)`, which sets `STEM_FAULTS` of these nodes.

    Requires: it is set for the next BFS level.
    """

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64
    ) -> None:
        edges, store = (
            ProductEdges(code, search, context, id_format),
            search.load_array(SearchField.STORE),
        )
        table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
        out, actions = (
            context.load_array(LivenessField.SUCCESSORS),
            context.load_array(LivenessField.ACTIONS, ACTION_ID_BITS),
        )
        node_states, buchi_states = (
            context.load_array(LivenessField.NODE_STATES, NODE_BITS),
            context.load_array(LivenessField.NODE_BUCHI_STATES, BUCHI_STATE_BITS),
        )
        node_ids, state_count = (
            context.load_array(LivenessField.NODE_IDS, NODE_BITS),
            context[LivenessField.STATE_COUNT],
        )
        faults, is_fault = (
            context.load_array(LivenessField.STEM_FAULTS, NODE_BITS),
            context.load_array(LivenessField.IS_FAULT, 8),
        )
        begin, end, free_bucket = (
            context[LivenessField.LEVEL_START],
            context[LivenessField.LEVEL_END],
            code.alloca_array(1),
        )
        with code.for_range(start, until) as node:
            with code.when(search.load_acquire(SearchField.HALT).differs(0)):
                code.ret(node)
            state, edge = node_states[node], code.variable(edges.edge_starts[node_states[node]])
            here, fewest = store.offset(state * words), code.variable(0)
            successor_count = code.call(
                "expand", here, out, actions, context[LivenessField.SUCCESSOR_CAPACITY]
            )
            with code.for_range(0, successor_count) as index:
                successor = out.offset(index * words)
                hash_ = hash_state(code, words, successor)
                after = code.call(
                    "kernel.find", table, buckets, store, hash_, successor, free_bucket
                )
                # Skip self-loops, as `link` did.
                with code.when(after.differs(state)):
                    with code.when(edges.is_explored(after)):
                        row = edges.buchi_row(buchi_states[node], edge.get(), after)
                        with code.for_range(
                            edges.row_starts[row], edges.row_starts[row + 1]
                        ) as transition:
                            target = (
                                node_ids[edges.buchi_targets[transition] * state_count + after] - 1
                            )
                            remaining = code.variable(0)
                            with code.when((target >= begin) & (target < end)):
                                remaining.set(faults[target])
                            with code.when(remaining.get().differs(0)):
                                total = remaining.get() + is_fault[actions[index]]
                                is_less = fewest.get().equals(0) | (total < fewest.get())
                                fewest.set(code.select(is_less, total, fewest.get()))
                    edge.set(edge.get() + 1)
            faults[node] = fewest.get()
        code.ret(until)

    define_function(module, "approach", (64, 64, 0, 0), emit_body, is_public=True)
