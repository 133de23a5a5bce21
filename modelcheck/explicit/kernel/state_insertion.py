"""Insert a worker's new states into the store in sequential BFS order."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.abi.kernel_structs import (
    ACTION_ID_BITS,
    POSITION_BITS,
    RAISED,
    SearchField,
    Status,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    Bool,
    FunctionBuilder,
    define_function,
    has_function,
)
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND, bucket_at, insert_into_bucket
from modelcheck.explicit.kernel.search_tree import mark_excluded, record_parent
from modelcheck.explicit.kernel.state_vector import copy_state

_RAISED_BIT = 1 << RAISED


def define_commit(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `commit(search, worker)`, which returns `DONE` or the reason why it stopped.

    If it stops, the successors before `POSITION_BITS` are counted and inserted, and the others are
    not.
    At the state limit, the step at `POSITION_BITS` is counted but its target is not.
    """

    def emit_body(code: FunctionBuilder, search: Array, worker: Array) -> None:
        start, count = worker[WorkerField.START], worker[WorkerField.COUNT]
        required = search[SearchField.STORED_COUNT] + worker[WorkerField.CANDIDATE_COUNT]
        with code.when(required > search[SearchField.CAPACITY]):
            search[SearchField.REQUIRED_CAPACITY] = required
            _return_status(code, search, Status.STORE_FULL, start)
        candidates = worker.load_array(WorkerField.CANDIDATES, POSITION_BITS)
        with code.for_range(0, worker[WorkerField.CANDIDATE_COUNT]) as position:
            _insert_state(code, words, id_format, search, worker, candidates[position])
        with code.when(worker[WorkerField.IS_PRE_EVALUATED].differs(0)):
            _count_transitions(code, search, worker, count)
            code.ret(Status.DONE)
        _add_batch_counts(code, search, worker, count - start)
        code.ret(Status.DONE)

    define_function(module, "kernel.commit", (64, 64), emit_body)


def _return_status(code: FunctionBuilder, search: Array, status: Status, position: U64) -> None:
    search[SearchField.POSITION] = position
    code.ret(status)


def _count_transitions(code: FunctionBuilder, search: Array, worker: Array, stop: U64) -> None:
    """Count the transitions before position `stop`."""
    start, actions = (
        worker[WorkerField.START],
        worker.load_array(WorkerField.ACTIONS, ACTION_ID_BITS),
    )
    taken = search.load_array(SearchField.ACTION_COUNTS)
    search[SearchField.GENERATED_COUNT] = search[SearchField.GENERATED_COUNT] + (stop - start)
    with code.for_range(start, stop) as position:
        action = actions[position]
        taken[action] = taken[action] + 1


def _add_batch_counts(code: FunctionBuilder, search: Array, worker: Array, steps: U64) -> None:
    """Count all transitions of the batch, from the totals that the parallel phase has made."""
    totals = search.load_array(SearchField.ACTION_COUNTS)
    batch = worker.load_array(WorkerField.ACTION_COUNTS)
    search[SearchField.GENERATED_COUNT] = search[SearchField.GENERATED_COUNT] + steps
    with code.for_range(0, search[SearchField.ACTION_SLOTS]) as action:
        totals[action] = totals[action] + batch[action]


def _insert_state(
    code: FunctionBuilder,
    words: int,
    id_format: StateIdFormat,
    search: Array,
    worker: Array,
    position: U64,
) -> None:
    table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    store, state = (
        search.load_array(SearchField.STORE),
        worker.load_array(WorkerField.SUCCESSORS).offset(position * words),
    )
    hash_, is_pre_evaluated = (
        worker.load_array(WorkerField.HASHES)[position],
        worker[WorkerField.IS_PRE_EVALUATED].differs(0),
    )
    free_bucket = code.alloca_array(1)
    if has_function(code.module, "judge_step"):
        _record_step_hits(code, words, id_format, search, worker, position, is_pre_evaluated)
    existing = code.call("kernel.find", table, buckets, store, hash_, state, free_bucket)
    with code.when(existing.equals(NOT_FOUND)):
        bits = worker.load_array(WorkerField.STATE_BITS)[position]
        _bail_out_if(code, search, worker, position, bits, is_pre_evaluated)
        is_excluded = (bits & search[SearchField.EXCLUDED_MASK]).differs(0).as_u64()
        state_id, excluded_count = (
            search[SearchField.STORED_COUNT],
            search[SearchField.EXCLUDED_COUNT],
        )
        distinct = state_id - excluded_count
        with code.when(is_excluded.equals(0) & distinct.equals(search[SearchField.STATE_LIMIT])):
            _count_transitions(code, search, worker, position + 1)
            _return_status(code, search, Status.STATE_LIMIT_REACHED, position)
        copy_state(code, words, state, store.offset(state_id * words))
        parent = worker.load_array(WorkerField.PARENTS, id_format.bits)[position]
        record_parent(code, id_format, search, state_id, parent)
        with code.when(is_excluded.differs(0)):
            mark_excluded(search, state_id)
            search[SearchField.EXCLUDED_COUNT] = excluded_count + 1
        insert_into_bucket(bucket_at(table, free_bucket[0]), id_format, hash_, state_id)
        search[SearchField.STORED_COUNT] = state_id + 1
        record_first_hits(code, search, bits, state_id)


def _bail_out_if(
    code: FunctionBuilder,
    search: Array,
    worker: Array,
    position: U64,
    bits: U64,
    is_pre_evaluated: Bool,
) -> None:
    """Stop before this position if its bits ask for the Python engine."""
    must_bail_out = code.select(is_pre_evaluated, 0, bits & _RAISED_BIT)
    with code.when(must_bail_out.differs(0)):
        _count_transitions(code, search, worker, position)
        _return_status(code, search, Status.CLAIM_BAILOUT, position)


def record_first_hits(code: FunctionBuilder, search: Array, bits: U64, state_id: U64) -> None:
    """Record the state for each claim bit that is set for the first time."""
    seen = search[SearchField.STATE_BITS_HIT]
    new = bits & seen.inverted()
    with code.when(new.differs(0)):
        search[SearchField.STATE_BITS_HIT] = seen | new
        first = search.load_array(SearchField.FIRST_HITS)

        def emit_body(bit: U64) -> None:
            first[bit] = state_id

        _for_each_set_bit(code, new, emit_body)


def _record_step_hits(
    code: FunctionBuilder,
    words: int,
    id_format: StateIdFormat,
    search: Array,
    worker: Array,
    position: U64,
    is_pre_evaluated: Bool,
) -> None:
    bits, seen = (
        worker.load_array(WorkerField.STEP_BITS)[position],
        search[SearchField.STEP_BITS_HIT],
    )
    _bail_out_if(code, search, worker, position, bits, is_pre_evaluated)
    new = bits & seen.inverted()
    with code.when(new.differs(0)):
        search[SearchField.STEP_BITS_HIT] = seen | new
        before, after = (
            search.load_array(SearchField.STEP_BEFORE),
            search.load_array(SearchField.STEP_AFTER),
        )
        parent = worker.load_array(WorkerField.PARENTS, id_format.bits)[position]
        state = worker.load_array(WorkerField.SUCCESSORS).offset(position * words)

        def emit_body(bit: U64) -> None:
            before[bit] = parent
            copy_state(code, words, state, after.offset(bit * words))

        _for_each_set_bit(code, new, emit_body)


def _for_each_set_bit(code: FunctionBuilder, bits: U64, emit_body: Callable[[U64], None]) -> None:
    remaining = code.variable(bits)
    with code.loop() as loop:
        loop.break_if(remaining.get().equals(0))
        emit_body(remaining.get().trailing_zeros())
        remaining.set(remaining.get() & (remaining.get() - 1))
