"""A worker's parallel phase: generate, hash and check successors, and drop visited ones.

A worker writes only to its own buffers, so this runs in parallel, and concurrently with one commit.
A state that seems new here is looked up again when it is committed.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from modelcheck.explicit.abi.kernel_structs import (
    ACTION_ID_BITS,
    POSITION_BITS,
    RAISED,
    SearchField,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    FunctionBuilder,
    define_function,
    has_function,
)
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import (
    NOT_FOUND,
    bucket_at,
    home_bucket_index,
    load_entry_count,
    load_state_id,
    match_tags,
)
from modelcheck.explicit.kernel.hidden_deadlock import flag_deadlock_candidate
from modelcheck.explicit.kernel.state_vector import hash_state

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
        store, stored_parents = (
            search.load_array(SearchField.STORE),
            search.load_array(SearchField.PARENTS, id_format.bits),
        )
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
            with code.when(stored_parents[state] < id_format.excluded_flag):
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


def define_filter_visited(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `sift(search, worker)`: hash and check successors, keeping possibly new ones.

    A successor whose step sets a claim bit for the first time is kept too.
    """

    def emit_body(code: FunctionBuilder, search: Array, worker: Array) -> None:
        _hash_successors(code, words, id_format, search, worker)
        _prefetch_states(code, words, id_format, search, worker)
        _select_new_candidates(code, words, search, worker)
        code.ret(0)

    define_function(module, "kernel.sift", (64, 64), emit_body)


def _hash_successors(
    code: FunctionBuilder, words: int, id_format: StateIdFormat, search: Array, worker: Array
) -> None:
    table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    out, hashes = worker.load_array(WorkerField.SUCCESSORS), worker.load_array(WorkerField.HASHES)
    with _loop_until_halted(code, search, worker) as position:
        state = out.offset(position * words)
        if has_function(code.module, "judge_step"):
            _eval_step_claims(code, words, id_format, search, worker, position)
        if has_function(code.module, "canonical"):
            with code.when(search[SearchField.NO_SYMMETRY].equals(0)):
                code.call("canonical", state)
        hash_ = hash_state(code, words, state)
        hashes[position] = hash_
        bucket_at(table, home_bucket_index(hash_, buckets)).prefetch()


@contextmanager
def _loop_until_halted(code: FunctionBuilder, search: Array, worker: Array) -> Generator[U64]:
    """Emit a loop over the pending positions that exits early if the search halts."""
    cursor, end = code.variable(worker[WorkerField.START]), worker[WorkerField.COUNT]
    with code.loop() as loop:
        position = cursor.get()
        loop.break_if((position >= end) | search.load_acquire(SearchField.HALT).differs(0))
        yield position
        cursor.set(position + 1)


def _eval_step_claims(
    code: FunctionBuilder,
    words: int,
    id_format: StateIdFormat,
    search: Array,
    worker: Array,
    position: U64,
) -> None:
    store, out = search.load_array(SearchField.STORE), worker.load_array(WorkerField.SUCCESSORS)
    parent, bits = (
        worker.load_array(WorkerField.PARENTS, id_format.bits)[position],
        worker.load_array(WorkerField.STEP_BITS),
    )
    bits[position] = 0
    with code.when(parent.differs(id_format.no_parent)):
        bits[position] = code.call(
            "judge_step", store.offset(parent * words), out.offset(position * words)
        )


def _prefetch_states(
    code: FunctionBuilder, words: int, id_format: StateIdFormat, search: Array, worker: Array
) -> None:
    """Prefetch the stored states with which the successors will be compared."""
    table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    store, hashes = search.load_array(SearchField.STORE), worker.load_array(WorkerField.HASHES)
    with code.for_range(worker[WorkerField.START], worker[WorkerField.COUNT]) as position:
        hash_ = hashes[position]
        bucket = bucket_at(table, home_bucket_index(hash_, buckets))
        matches = match_tags(bucket, hash_, load_entry_count(bucket))
        # If no tag matches, any slot will do: a useless prefetch is cheap.
        slot = (matches | (1 << id_format.slots - 1)).trailing_zeros()
        state_id = load_state_id(bucket, id_format, slot)
        store.offset(state_id * words).prefetch()


def _select_new_candidates(code: FunctionBuilder, words: int, search: Array, worker: Array) -> None:
    table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    store, out = search.load_array(SearchField.STORE), worker.load_array(WorkerField.SUCCESSORS)
    hashes, bits = worker.load_array(WorkerField.HASHES), worker.load_array(WorkerField.STATE_BITS)
    candidates, count = worker.load_array(WorkerField.CANDIDATES, POSITION_BITS), code.variable(0)
    free_bucket = code.alloca_array(1)
    # A bailout may hide other bits, so it counts as new however often it has occurred.
    unseen_bits = search[SearchField.STEP_BITS_HIT].inverted() | 1 << RAISED
    with _loop_until_halted(code, search, worker) as position:
        state = out.offset(position * words)
        existing = code.call(
            "kernel.find", table, buckets, store, hashes[position], state, free_bucket
        )
        is_candidate = existing.equals(NOT_FOUND)
        if has_function(code.module, "judge_step"):
            is_candidate = is_candidate | (
                worker.load_array(WorkerField.STEP_BITS)[position] & unseen_bits
            ).differs(0)
        with code.when(is_candidate):
            bits[position] = code.call("judge", state)
            candidates[count.get()] = position
            count.set(count.get() + 1)
    worker[WorkerField.CANDIDATE_COUNT] = count.get()
