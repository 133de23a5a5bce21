"""Emit the backward sweep that counts the fewest faults on shortest lasso stems."""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import ACTION, SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.state_vector import hash_state
from modelcheck.explicit.liveness.native.context import BUCHI_STATE_BITS, NODE, LivenessField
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
            search.array(SearchField.STORE),
        )
        table, buckets = search.array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
        out, actions = (
            context.array(LivenessField.OUT),
            context.array(LivenessField.ACTIONS, ACTION),
        )
        node_states, buchi_states = (
            context.array(LivenessField.STATE, NODE),
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        node_ids, state_count = (
            context.array(LivenessField.NUMBERS, NODE),
            context[LivenessField.STATES],
        )
        faults, is_fault = (
            context.array(LivenessField.FAULTS, NODE),
            context.array(LivenessField.IS_FAULT, 8),
        )
        begin, end, free_bucket = (
            context[LivenessField.BEGIN],
            context[LivenessField.END],
            code.scratch(1),
        )
        with code.span(start, until) as node:
            with code.when(search.acquire(SearchField.HALT).differs(0)):
                code.give(node)
            state, edge = node_states[node], code.variable(edges.heads[node_states[node]])
            here, fewest = store.from_(state * words), code.variable(0)
            successor_count = code.call("expand", here, out, actions, context[LivenessField.ROOM])
            with code.span(0, successor_count) as index:
                successor = out.from_(index * words)
                hash_ = hash_state(code, words, successor)
                after = code.call(
                    "kernel.find", table, buckets, store, hash_, successor, free_bucket
                )
                # Skip self-loops, as `link` did.
                with code.when(after.differs(state)):
                    with code.when(edges.is_within(after)):
                        row = edges.row(buchi_states[node], edge.get(), after)
                        with code.span(edges.first[row], edges.first[row + 1]) as transition:
                            target = node_ids[edges.owes[transition] * state_count + after] - 1
                            remaining = code.variable(0)
                            with code.when((target >= begin) & (target < end)):
                                remaining.set(faults[target])
                            with code.when(remaining.get().differs(0)):
                                total = remaining.get() + is_fault[actions[index]]
                                is_less = fewest.get().equals(0) | (total < fewest.get())
                                fewest.set(code.either(is_less, total, fewest.get()))
                    edge.set(edge.get() + 1)
            faults[node] = fewest.get()
        code.give(until)

    define(module, "approach", (64, 64, 0, 0), emit_body, is_public=True)
