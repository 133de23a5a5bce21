"""Expand a chunk of states into a worker's buffers, concurrently with other workers."""

from __future__ import annotations

from modelcheck.explicit.abi.kernel_structs import (
    ACTION_ID_BITS,
    SearchField,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    FunctionBuilder,
    define_function,
)
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hidden_deadlock import flag_deadlock_candidate
from modelcheck.explicit.kernel.search_tree import is_included

_INT64_MAX = (1 << 63) - 1


def define_expand_batch(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `gather(search, worker, from, until, last_result)`, which expands these states.

    It returns the state at which it stopped, and stores why in `last_result`: 1 if all are done, 0
    if that state has no successor, or the negative result of `expand`.
    """

    def emit_body(
        code: FunctionBuilder,
        search: Array,
        worker: Array,
        start: U64,
        until: U64,
        last_result: Array,
    ) -> None:
        store = search.load_array(SearchField.STORE)
        out, actions = (
            worker.load_array(WorkerField.SUCCESSORS),
            worker.load_array(WorkerField.ACTIONS, ACTION_ID_BITS),
        )
        parents, capacity = (
            worker.load_array(WorkerField.PARENTS, id_format.bits),
            worker[WorkerField.CAPACITY],
        )
        cursor, count, result = code.variable(start), code.variable(0), code.variable(1)
        with code.loop() as loop:
            state = cursor.get()
            loop.break_if(state >= until)
            with code.when(is_included(search, state)):
                before = count.get()
                successor_count = code.call(
                    "expand",
                    store.offset(state * words),
                    out.offset(before * words),
                    actions.offset(before),
                    capacity - before,
                )
                result.set(successor_count)
                loop.break_if((successor_count - 1) >= _INT64_MAX)
                after = before + successor_count
                with code.for_range(before, after) as position:
                    parents[position] = state
                with code.when(
                    (search[SearchField.FINAL_MASK] | search[SearchField.ALWAYS_ENABLED]).differs(0)
                ):
                    state_words = store.offset(state * words)
                    flag_deadlock_candidate(
                        code, words, search, worker, state_words, state, before, after
                    )
                count.set(after)
            result.set(1)
            cursor.set(state + 1)
        worker[WorkerField.COUNT] = count.get()
        last_result[0] = result.get()
        code.ret(cursor.get())

    define_function(module, "kernel.gather", (64, 64, 0, 0, 64), emit_body)
