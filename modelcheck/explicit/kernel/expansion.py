"""A worker's parallel phase: generate, hash and check successors, and drop visited ones.

A worker writes only to its own buffers, so this runs in parallel, and concurrently with one commit.
A state that seems new here is looked up again when it is committed.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager

from modelcheck.explicit.abi.search_context import (
    ACTION,
    POSITION,
    RAISED,
    SearchField,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define, has_function
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import (
    NOT_FOUND,
    bucket_at,
    bucket_of,
    count_in,
    index_in,
    match_tags,
)
from modelcheck.explicit.kernel.hidden_deadlock import flag_deadlock_candidate
from modelcheck.explicit.kernel.state_vector import hash_state

_LARGEST = (1 << 63) - 1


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
            search.array(SearchField.STORE),
            search.array(SearchField.PARENTS, id_format.bits),
        )
        out, actions = worker.array(WorkerField.OUT), worker.array(WorkerField.ACTIONS, ACTION)
        parents, capacity = (
            worker.array(WorkerField.PARENTS, id_format.bits),
            worker[WorkerField.ROOM],
        )
        cursor, count, result = code.variable(start), code.variable(0), code.variable(1)
        with code.loop() as loop:
            state = cursor.get()
            loop.leave_if(state >= until)
            with code.when(stored_parents[state] < id_format.outside):
                before = count.get()
                successor_count = code.call(
                    "expand",
                    store.from_(state * words),
                    out.from_(before * words),
                    actions.from_(before),
                    capacity - before,
                )
                result.set(successor_count)
                loop.leave_if((successor_count - 1) >= _LARGEST)
                after = before + successor_count
                with code.span(before, after) as position:
                    parents[position] = state
                with code.when(
                    (search[SearchField.FINAL_MASK] | search[SearchField.ALWAYS]).differs(0)
                ):
                    state_words = store.from_(state * words)
                    flag_deadlock_candidate(
                        code, words, search, worker, state_words, state, before, after
                    )
                count.set(after)
            result.set(1)
            cursor.set(state + 1)
        worker[WorkerField.COUNT] = count.get()
        last_result[0] = result.get()
        code.give(cursor.get())

    define(module, "kernel.gather", (64, 64, 0, 0, 64), emit_body)


def define_filter_visited(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `sift(search, worker)`: hash and check successors, keeping possibly new ones.

    A successor whose step sets a claim bit for the first time is kept too.
    """

    def emit_body(code: FunctionBuilder, search: Array, worker: Array) -> None:
        _hash_all(code, words, id_format, search, worker)
        _prefetch_states(code, words, id_format, search, worker)
        _keep_new(code, words, search, worker)
        code.give(0)

    define(module, "kernel.sift", (64, 64), emit_body)


def _hash_all(
    code: FunctionBuilder, words: int, id_format: StateIdFormat, search: Array, worker: Array
) -> None:
    table, buckets = search.array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    out, hashes = worker.array(WorkerField.OUT), worker.array(WorkerField.HASHES)
    with _loop_until_halted(code, search, worker) as position:
        state = out.from_(position * words)
        if has_function(code.module, "judge_step"):
            _eval_step_claims(code, words, id_format, search, worker, position)
        if has_function(code.module, "canonical"):
            with code.when(search[SearchField.EVERY].equals(0)):
                code.call("canonical", state)
        hash_ = hash_state(code, words, state)
        hashes[position] = hash_
        bucket_at(table, bucket_of(hash_, buckets)).fetch()


@contextmanager
def _loop_until_halted(code: FunctionBuilder, search: Array, worker: Array) -> Generator[U64]:
    """Emit a loop over the pending positions that exits early if the search halts."""
    cursor, end = code.variable(worker[WorkerField.START]), worker[WorkerField.COUNT]
    with code.loop() as loop:
        position = cursor.get()
        loop.leave_if((position >= end) | search.acquire(SearchField.HALT).differs(0))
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
    store, out = search.array(SearchField.STORE), worker.array(WorkerField.OUT)
    parent, bits = (
        worker.array(WorkerField.PARENTS, id_format.bits)[position],
        worker.array(WorkerField.STEP_BITS),
    )
    bits[position] = 0
    with code.when(parent.differs(id_format.no_parent)):
        bits[position] = code.call(
            "judge_step", store.from_(parent * words), out.from_(position * words)
        )


def _prefetch_states(
    code: FunctionBuilder, words: int, id_format: StateIdFormat, search: Array, worker: Array
) -> None:
    """Prefetch the stored states with which the successors will be compared."""
    table, buckets = search.array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    store, hashes = search.array(SearchField.STORE), worker.array(WorkerField.HASHES)
    with code.span(worker[WorkerField.START], worker[WorkerField.COUNT]) as position:
        hash_ = hashes[position]
        bucket = bucket_at(table, bucket_of(hash_, buckets))
        matches = match_tags(bucket, hash_, count_in(bucket))
        # If no tag matches, any slot will do: a useless prefetch is cheap.
        slot = (matches | (1 << id_format.slots - 1)).lowest()
        state_id = index_in(bucket, id_format, slot)
        store.from_(state_id * words).fetch()


def _keep_new(code: FunctionBuilder, words: int, search: Array, worker: Array) -> None:
    table, buckets = search.array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
    store, out = search.array(SearchField.STORE), worker.array(WorkerField.OUT)
    hashes, bits = worker.array(WorkerField.HASHES), worker.array(WorkerField.BITS)
    candidates, count = worker.array(WorkerField.KEPT, POSITION), code.variable(0)
    free_bucket = code.scratch(1)
    # A bailout may hide other bits, so it counts as new however often it has occurred.
    unseen_bits = search[SearchField.STEPS_SEEN].inverted() | 1 << RAISED
    with _loop_until_halted(code, search, worker) as position:
        state = out.from_(position * words)
        existing = code.call(
            "kernel.find", table, buckets, store, hashes[position], state, free_bucket
        )
        is_candidate = existing.equals(NOT_FOUND)
        if has_function(code.module, "judge_step"):
            is_candidate = is_candidate | (
                worker.array(WorkerField.STEP_BITS)[position] & unseen_bits
            ).differs(0)
        with code.when(is_candidate):
            bits[position] = code.call("judge", state)
            candidates[count.get()] = position
            count.set(count.get() + 1)
    worker[WorkerField.KEPT_COUNT] = count.get()
