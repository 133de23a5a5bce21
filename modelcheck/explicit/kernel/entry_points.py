"""Generate the BFS kernel: workers expand chunks in parallel and commit in ticket order.

    i64 @explore(i64* search, i64* worker)    expand the states from RANGE_START to RANGE_STOP
    i64 @follow(i64* search, i64* worker)     insert the successors in the worker's buffer
    i64 @admit(i64* search, i64* worker)      insert one, with claim bits from the Python engine
    i64 @refill(i64* search, i64 from, i64 until)    rehash stored states, concurrently
    i64 @recanonicalise(i64* search, i64 from, i64 until)    canonicalise stored states in place

The first three return a `Status`.  Workers call `explore` concurrently, each with its own context.
They take chunks of states and commit the successors in chunk order, so state ids do not depend on
the number of workers.  Exceptional cases are handled in order too: the worker whose turn it is
returns to the driver, and the others discard their work.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from modelcheck.explicit.abi.kernel_structs import (
    ACTION_ID_BITS,
    DEADLOCK,
    POSITION_BITS,
    RAISED,
    SearchField,
    Status,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    FunctionBuilder,
    Variable,
    declare_function,
    define_function,
    has_function,
)
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.config import KernelConfig
from modelcheck.explicit.kernel.expansion import define_expand_batch
from modelcheck.explicit.kernel.hash_table import define_find, define_rehash
from modelcheck.explicit.kernel.state_insertion import define_commit, record_first_hits
from modelcheck.explicit.kernel.state_vector import hash_state
from modelcheck.explicit.kernel.successor_filter import define_filters, seed_caches

_NO_SUCCESSORS: Final = 0
_BUFFER_FULL: Final = (1 << 64) - 1
_BAILED_OUT: Final = (1 << 64) - 2
_SPIN_LIMIT: Final = 63
"""A waiting worker yields the CPU whenever its spin count has none of these bits set."""


def kernel_module(config: KernelConfig) -> LLVMObject:
    """Return a module that defines the kernel and declares the spec's functions."""
    module = llvm.Module("kernel")
    declare_function(module, "expand", (64, 64, ACTION_ID_BITS, 0))
    declare_function(module, "judge", (64,))
    if config.has_judge_step:
        declare_function(module, "judge_step", (64, 64))
    if config.has_canonical:
        declare_function(module, "canonical", (64,))
    define_kernel(module, config.words, config.id_format)
    return module


def define_kernel(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define the kernel for states of `words` words in a module.

    Requires: the module has `expand` and `judge`. `judge_step` and `canonical` are used if present.
    """
    define_find(module, words, id_format)
    define_rehash(module, words, id_format)
    define_expand_batch(module, words, id_format)
    define_filters(module, words, id_format)
    define_commit(module, words, id_format)
    if has_function(module, "canonical"):
        emit_body = partial(_define_recanonicalise, words)
        define_function(module, "recanonicalise", (64, 0, 0), emit_body, is_public=True)
    define_function(module, "follow", (64, 64), _define_insert, is_public=True)
    define_function(
        module,
        "admit",
        (64, 64),
        partial(_define_insert_evaluated, words),
        is_public=True,
    )
    define_function(
        module,
        "explore",
        (64, 64),
        partial(_define_explore, words),
        is_public=True,
    )


def _define_recanonicalise(
    words: int, code: FunctionBuilder, search: Array, start: U64, until: U64
) -> None:
    store = search.load_array(SearchField.STORE)
    with code.for_range(start, until) as state_id:
        code.call("canonical", store.offset(state_id * words))
    code.ret(0)


def _define_insert(code: FunctionBuilder, search: Array, worker: Array) -> None:
    worker[WorkerField.IS_PRE_EVALUATED] = 0
    code.call("kernel.filter_given", search, worker)
    with code.when(search.load_acquire(SearchField.HALT).differs(0)):
        code.ret(Status.DONE)
    code.ret(code.call("kernel.commit", search, worker))


def _define_insert_evaluated(
    words: int, code: FunctionBuilder, search: Array, worker: Array
) -> None:
    hashes, candidates = (
        worker.load_array(WorkerField.HASHES),
        worker.load_array(WorkerField.CANDIDATES, POSITION_BITS),
    )
    hashes[0] = hash_state(code, words, worker.load_array(WorkerField.SUCCESSORS))
    candidates[0] = 0
    worker[WorkerField.CANDIDATE_COUNT] = 1
    worker[WorkerField.IS_PRE_EVALUATED] = 1
    code.ret(code.call("kernel.commit", search, worker))


def _define_explore(words: int, code: FunctionBuilder, search: Array, worker: Array) -> None:
    base, until = search[SearchField.RANGE_START], search[SearchField.RANGE_STOP]
    chunk = search[SearchField.CHUNK_SIZE]
    worker[WorkerField.IS_PRE_EVALUATED] = 0
    seed_caches(code, words, worker, search.load_array(SearchField.STORE).offset(base * words))
    with code.loop() as chunks:
        ticket = search.fetch_and_increment(SearchField.TICKET)
        start = base + ticket * chunk
        chunks.break_if(start >= until)
        remaining = until - start
        stop = start + code.select(remaining < chunk, remaining, chunk)
        cursor = code.variable(start)
        with code.loop() as batches:
            _process_chunk(code, words, search, worker, cursor, stop, ticket)
            with code.when(search[SearchField.GENERATED_COUNT] >= search[SearchField.PAUSE_AT]):
                _halt_workers(code, search, worker, Status.PAUSED, cursor.get())
            batches.break_if(cursor.get() >= stop)
        search.store_release(SearchField.TURN, ticket + 1)
    code.ret(Status.DONE)


def _process_chunk(
    code: FunctionBuilder,
    words: int,
    search: Array,
    worker: Array,
    cursor: Variable,
    stop: U64,
    ticket: U64,
) -> None:
    """Expand states from `cursor` until the buffer is full, wait for the turn, and commit."""
    first, last_result = cursor.get(), code.alloca_array(1)
    next_ = code.call("kernel.gather", search, worker, first, stop, last_result)
    is_first = first.equals(search[SearchField.RANGE_START])
    worker[WorkerField.START] = code.select(is_first, search[SearchField.RESUME_POSITION], 0)
    code.call("kernel.filter_expanded", search, worker)
    _wait_for_turn(code, search, ticket)
    status = code.call("kernel.commit", search, worker)
    with code.when(status.differs(Status.DONE)):
        _halt_workers(code, search, worker, status, first)
    cursor.set(next_)
    result = last_result[0]
    with code.when(result.equals(_BAILED_OUT)):
        _halt_workers(code, search, worker, Status.EXPAND_BAILOUT, next_)
    with code.when(result.equals(_BUFFER_FULL) & worker[WorkerField.COUNT].equals(0)):
        _halt_workers(code, search, worker, Status.BUFFER_FULL, next_)
    with code.when(result.equals(_NO_SUCCESSORS)):
        state = search.load_array(SearchField.STORE).offset(next_ * words)
        bits = code.call("judge", state)
        with code.when((bits & (1 << RAISED)).differs(0)):
            _halt_workers(code, search, worker, Status.FINAL_BAILOUT, next_)
        with code.when((bits & search[SearchField.FINAL_MASK]).equals(0)):
            record_first_hits(code, search, code.u64(1 << DEADLOCK), next_)
        cursor.set(next_ + 1)


def _wait_for_turn(code: FunctionBuilder, search: Array, ticket: U64) -> None:
    """Spin until all earlier chunks are committed; return from the call on a halt."""
    spins = code.variable(0)
    with code.loop() as loop:
        with code.when(search.load_acquire(SearchField.HALT).differs(0)):
            code.ret(Status.DONE)
        loop.break_if(search.load_acquire(SearchField.TURN).equals(ticket))
        spins.set(spins.get() + 1)
        with code.when((spins.get() & _SPIN_LIMIT).equals(0)):
            code.yield_thread()


def _halt_workers(
    code: FunctionBuilder, search: Array, worker: Array, status: Status | U64, state: U64
) -> None:
    """Return `status` to the driver, and stop the other workers."""
    search[SearchField.STATUS] = status
    search[SearchField.CURRENT_STATE] = state
    search[SearchField.WORKER] = worker[WorkerField.WORKER_ID]
    search.store_release(SearchField.HALT, 1)
    code.ret(status)
