"""A worker's parallel phase: generate, hash and check successors, and drop visited ones.

It writes only into the worker's own buffers, so workers do it side by side, while one of them
adds what it found.  What is thought new here is looked for again when it is added.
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


def define_expand_batch(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `gather(places, desk, from, until, ends)`: write the successors of these states.

    It gives the state at which it ended, and writes to `ends` what `expand` said of it: 1 if
    all was done, 0 for no successor, or what is below 0.
    """

    def write(
        code: FunctionBuilder, places: Array, desk: Array, start: U64, until: U64, ends: Array
    ) -> None:
        store, parents_of = (
            places.array(SearchField.STORE),
            places.array(SearchField.PARENTS, indexes.bits),
        )
        out, actions = desk.array(WorkerField.OUT), desk.array(WorkerField.ACTIONS, ACTION)
        parents, room = desk.array(WorkerField.PARENTS, indexes.bits), desk[WorkerField.ROOM]
        at, count, said = code.variable(start), code.variable(0), code.variable(1)
        with code.loop() as loop:
            state = at.get()
            loop.leave_if(state >= until)
            with code.when(parents_of[state] < indexes.outside):
                before = count.get()
                found = code.call(
                    "expand",
                    store.from_(state * words),
                    out.from_(before * words),
                    actions.from_(before),
                    room - before,
                )
                said.set(found)
                loop.leave_if((found - 1) >= _LARGEST)
                after = before + found
                with code.span(before, after) as position:
                    parents[position] = state
                with code.when(
                    (places[SearchField.FINAL_MASK] | places[SearchField.ALWAYS]).differs(0)
                ):
                    here = store.from_(state * words)
                    flag_deadlock_candidate(code, words, places, desk, here, state, before, after)
                count.set(after)
            said.set(1)
            at.set(state + 1)
        desk[WorkerField.COUNT] = count.get()
        ends[0] = said.get()
        code.give(at.get())

    define(module, "kernel.gather", (64, 64, 0, 0, 64), write)


def define_filter_visited(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `sift(places, desk)`: hash and judge the successors, and keep those that may be new.

    Those whose step says something of a claim for the first time are kept as well.
    """

    def write(code: FunctionBuilder, places: Array, desk: Array) -> None:
        _hash_all(code, words, indexes, places, desk)
        _prefetch_states(code, words, indexes, places, desk)
        _keep_new(code, words, places, desk)
        code.give(0)

    define(module, "kernel.sift", (64, 64), write)


def _hash_all(
    code: FunctionBuilder, words: int, indexes: StateIdFormat, places: Array, desk: Array
) -> None:
    table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
    out, hashes = desk.array(WorkerField.OUT), desk.array(WorkerField.HASHES)
    with _loop_until_halted(code, places, desk) as at:
        state = out.from_(at * words)
        if has_function(code.module, "judge_step"):
            _eval_step_claims(code, words, indexes, places, desk, at)
        if has_function(code.module, "canonical"):
            with code.when(places[SearchField.EVERY].equals(0)):
                code.call("canonical", state)
        hash_ = hash_state(code, words, state)
        hashes[at] = hash_
        bucket_at(table, bucket_of(hash_, buckets)).fetch()


@contextmanager
def _loop_until_halted(code: FunctionBuilder, places: Array, desk: Array) -> Generator[U64]:
    """Write a loop over the positions to look at, which is left early if nobody wants the rest."""
    at, end = code.variable(desk[WorkerField.START]), desk[WorkerField.COUNT]
    with code.loop() as loop:
        now = at.get()
        loop.leave_if((now >= end) | places.acquire(SearchField.HALT).differs(0))
        yield now
        at.set(now + 1)


def _eval_step_claims(
    code: FunctionBuilder, words: int, indexes: StateIdFormat, places: Array, desk: Array, at: U64
) -> None:
    store, out = places.array(SearchField.STORE), desk.array(WorkerField.OUT)
    parent, bits = (
        desk.array(WorkerField.PARENTS, indexes.bits)[at],
        desk.array(WorkerField.STEP_BITS),
    )
    bits[at] = 0
    with code.when(parent.differs(indexes.no_parent)):
        bits[at] = code.call("judge_step", store.from_(parent * words), out.from_(at * words))


def _prefetch_states(
    code: FunctionBuilder, words: int, indexes: StateIdFormat, places: Array, desk: Array
) -> None:
    """Have the stored states fetched that will be compared with."""
    table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
    store, hashes = places.array(SearchField.STORE), desk.array(WorkerField.HASHES)
    with code.span(desk[WorkerField.START], desk[WorkerField.COUNT]) as at:
        hash_ = hashes[at]
        bucket = bucket_at(table, bucket_of(hash_, buckets))
        found = match_tags(bucket, hash_, count_in(bucket))
        # Where nothing fits, any index does: fetching one line too many is cheap.
        slot = (found | (1 << indexes.slots - 1)).lowest()
        index = index_in(bucket, indexes, slot)
        store.from_(index * words).fetch()


def _keep_new(code: FunctionBuilder, words: int, places: Array, desk: Array) -> None:
    table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
    store, out = places.array(SearchField.STORE), desk.array(WorkerField.OUT)
    hashes, bits = desk.array(WorkerField.HASHES), desk.array(WorkerField.BITS)
    kept, count = desk.array(WorkerField.KEPT, POSITION), code.variable(0)
    where = code.scratch(1)
    # Behind what raises there may be more: it is open however often something has raised.
    open_ = places[SearchField.STEPS_SEEN].inverted() | 1 << RAISED
    with _loop_until_halted(code, places, desk) as at:
        state = out.from_(at * words)
        found = code.call("kernel.find", table, buckets, store, hashes[at], state, where)
        is_kept = found.equals(NOT_FOUND)
        if has_function(code.module, "judge_step"):
            is_kept = is_kept | (desk.array(WorkerField.STEP_BITS)[at] & open_).differs(0)
        with code.when(is_kept):
            bits[at] = code.call("judge", state)
            kept[count.get()] = at
            count.set(count.get() + 1)
    desk[WorkerField.KEPT_COUNT] = count.get()
