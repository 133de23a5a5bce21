"""Emit the backward sweep that counts the fewest faults on shortest lasso stems."""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import ACTION, SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.state_vector import hash_state
from modelcheck.explicit.liveness.native.context import BUCHI_STATE_BITS, NODE, LivenessField
from modelcheck.explicit.liveness.native.product import ProductEdges


def define_stem_faults(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `approach(places, web, from, until)`: write the `FAULTS` of these nodes.

    Requires: those of the nodes that the next step leads to are known.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64) -> None:
        on, store = ProductEdges(code, places, web, indexes), places.array(SearchField.STORE)
        table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
        out, actions = web.array(LivenessField.OUT), web.array(LivenessField.ACTIONS, ACTION)
        state_of, owing = (
            web.array(LivenessField.STATE, NODE),
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        numbers, states = web.array(LivenessField.NUMBERS, NODE), web[LivenessField.STATES]
        faults, is_fault = (
            web.array(LivenessField.FAULTS, NODE),
            web.array(LivenessField.IS_FAULT, 8),
        )
        begin, end, where = web[LivenessField.BEGIN], web[LivenessField.END], code.scratch(1)
        with code.span(start, until) as node:
            with code.when(places.acquire(SearchField.HALT).differs(0)):
                code.give(node)
            state, way = state_of[node], code.variable(on.heads[state_of[node]])
            here, fewest = store.from_(state * words), code.variable(0)
            found = code.call("expand", here, out, actions, web[LivenessField.ROOM])
            with code.span(0, found) as number:
                then = out.from_(number * words)
                hash_ = hash_state(code, words, then)
                after = code.call("kernel.find", table, buckets, store, hash_, then, where)
                # As the ways were written: none leads from a state to itself.
                with code.when(after.differs(state)):
                    with code.when(on.is_within(after)):
                        row = on.row(owing[node], way.get(), after)
                        with code.span(on.first[row], on.first[row + 1]) as transition:
                            target = numbers[on.owes[transition] * states + after] - 1
                            left = code.variable(0)
                            with code.when((target >= begin) & (target < end)):
                                left.set(faults[target])
                            with code.when(left.get().differs(0)):
                                all_ = left.get() + is_fault[actions[number]]
                                is_less = fewest.get().equals(0) | (all_ < fewest.get())
                                fewest.set(code.either(is_less, all_, fewest.get()))
                    way.set(way.get() + 1)
            faults[node] = fewest.get()
        code.give(until)

    define(module, "approach", (64, 64, 0, 0), write, is_public=True)
