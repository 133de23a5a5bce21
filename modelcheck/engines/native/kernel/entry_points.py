"""Generate the BFS kernel: workers expand chunks in parallel and commit in ticket order.

    i64 @explore(i64* search, i64* worker)    expand the states from RANGE_START to RANGE_STOP
    i64 @follow(i64* search, i64* worker)     insert the successors in the worker's buffer
    i64 @admit(i64* search, i64* worker)      insert one, with claim bits from the Python engine
    i64 @lookup(i64* search, i64* state)      find the id of a canonical state, or -1
    i64 @refill(i64* search, i64 from, i64 until)    rehash stored states, concurrently
    i64 @recanonicalise(i64* search, i64 from, i64 until)    canonicalise stored states in place

The first three return a `KernelStatus`.  Workers call `explore` concurrently, each with its own
context.  They take chunks of states and commit the successors in chunk order, so state ids do not
depend on the number of workers.  Exceptional cases are handled in order too: the worker whose turn
it is returns to the driver, and the others discard their work.

A single worker may go on to the following levels while they are narrow, because a return to the
driver costs as much as a thousand steps.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.kernel_structs import (
    KernelConfig,
    KernelStatus,
    SearchField,
    StateIdFormat,
    WorkerField,
)
from modelcheck.engines.native.abi.monitor import FIRST_STUCK, Fact
from modelcheck.engines.native.kernel import hash_table
from modelcheck.engines.native.kernel.successor_filter import define_filters, seed_caches
from modelcheck.engines.native.llvm.dsl import (
    U64,
    Array,
    Bool,
    FunctionBuilder,
    Loop,
    Variable,
    declare_function,
    define_function,
    has_function,
)
from modelcheck.engines.native.llvm.emitter import LLVMObject
from modelcheck.engines.python.hidden_deadlock import MAX_TRACKED_ACTIONS

_NO_SUCCESSORS: Final = 0
_SPIN_LIMIT: Final = 63
"""A waiting worker yields the CPU whenever its spin count has none of these bits set."""
_PAGE_BYTES: Final = 4 << 10
_HUGE_PAGE_BYTES: Final = 2 << 20
_PREFAULT_BYTES: Final = 3 * _HUGE_PAGE_BYTES
"""How far beyond the last state the pages of the store are touched."""
_RAISED_BIT = 1 << kernel_structs.RAISED
_INT64_MAX = (1 << 63) - 1


def kernel_module(config: KernelConfig) -> LLVMObject:
    """Return a module that defines the kernel and declares the spec's functions."""
    module = module_for_spec(
        "kernel",
        has_canonical=config.has_canonical,
        has_judge_step=config.has_judge_step,
        has_monitor=config.has_monitor,
    )
    define_kernel(module, config.words, config.id_format)
    return module


def module_for_spec(
    name: str, *, has_canonical: bool, has_judge_step: bool, has_monitor: bool = False
) -> LLVMObject:
    """Return a new module that declares the functions of a spec."""
    module = llvm.Module(name)
    declare_function(module, "expand", (64, 64, kernel_structs.ACTION_ID_BITS, 0))
    declare_function(module, "judge", (64,))
    if has_judge_step:
        declare_function(module, "judge_step", (64, 64))
    if has_canonical:
        declare_function(module, "canonical", (64,))
    if has_monitor:
        declare_function(module, "monitor", (64, 64, 64, kernel_structs.ACTION_ID_BITS, 0))
    return module


def define_kernel(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define the kernel for states of `words` words in a module.

    Requires: the module has `expand` and `judge`. `judge_step` and `canonical` are used if present.
    """
    hash_table.define_find(module, words, id_format)
    hash_table.define_lookup(module, words)
    hash_table.define_rehash(module, words, id_format)
    _define_expand_batch(module, words, id_format)
    define_filters(module, words, id_format)
    _define_commit(module, words, id_format)
    if has_function(module, "canonical"):
        emit_body = partial(_define_recanonicalise, words)
        define_function(module, "recanonicalise", (64, 0, 0), emit_body, is_public=True)
    for name, emit in (
        ("follow", _define_insert),
        ("admit", partial(_define_insert_evaluated, words)),
        ("explore", partial(_define_explore, words)),
    ):
        define_function(module, name, (64, 64), emit, is_public=True)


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
        code.ret(KernelStatus.DONE)
    code.ret(code.call("kernel.commit", search, worker))


def _define_insert_evaluated(
    words: int, code: FunctionBuilder, search: Array, worker: Array
) -> None:
    hashes = worker.load_array(WorkerField.HASHES)
    candidates = worker.load_array(WorkerField.CANDIDATES, kernel_structs.POSITION_BITS)
    hashes[0] = hash_table.hash_state(code, words, worker.load_array(WorkerField.SUCCESSORS))
    candidates[0] = 0
    worker[WorkerField.CANDIDATE_COUNT] = 1
    worker[WorkerField.IS_PRE_EVALUATED] = 1
    code.ret(code.call("kernel.commit", search, worker))


def _define_explore(words: int, code: FunctionBuilder, search: Array, worker: Array) -> None:
    worker[WorkerField.IS_PRE_EVALUATED] = 0
    seed_caches(code, words, worker)
    known_hits = _load_hits(code, search)
    with code.loop() as levels:
        _expand_range(code, words, search, worker)
        levels.break_if(search[SearchField.LEVELS_BEGUN] >= search[SearchField.MAX_LEVELS])
        for known, current in zip(known_hits, _load_hits(code, search), strict=True):
            levels.break_if(current.differs(known))
        _begin_narrow_level(code, search, levels)
    code.ret(KernelStatus.DONE)


def _load_hits(code: FunctionBuilder, search: Array) -> tuple[U64, ...]:
    """Emit the masks in which a new bit may make the driver stop or report between two levels."""
    stuck = code.variable(0)
    with code.when(search[SearchField.FACTS].differs(0)):
        stuck.set(search.load_array(SearchField.FACTS)[Fact.STUCK])
    return search[SearchField.STATE_BITS_HIT], search[SearchField.STEP_BITS_HIT], stuck.get()


def _begin_narrow_level(code: FunctionBuilder, search: Array, levels: Loop) -> None:
    """Make the next level the range to expand, or leave `levels` if that is up to the driver."""
    start, stop = search[SearchField.RANGE_STOP], search[SearchField.STORED_COUNT]
    distinct = stop - search[SearchField.EXCLUDED_COUNT]
    levels.break_if(distinct.equals(search[SearchField.LEVEL_DISTINCT]))
    levels.break_if(stop - start >= search[SearchField.WIDE_LEVEL])
    levels.break_if(search[SearchField.GENERATED_COUNT] >= search[SearchField.LEVELS_UNTIL])
    search[SearchField.RANGE_START], search[SearchField.RANGE_STOP] = start, stop
    search[SearchField.LEVEL_DISTINCT] = distinct
    search[SearchField.LEVEL_END] = code.select(search[SearchField.LEVEL_END].equals(0), 0, stop)
    search[SearchField.TICKET] = search[SearchField.TURN] = 0
    begun = search[SearchField.LEVELS_BEGUN]
    search.load_array(SearchField.LEVEL_STARTS)[begun] = start
    search.store_release(SearchField.LEVELS_BEGUN, begun + 1)


def _expand_range(code: FunctionBuilder, words: int, search: Array, worker: Array) -> None:
    base, until = search[SearchField.RANGE_START], search[SearchField.RANGE_STOP]
    chunk = search[SearchField.CHUNK_SIZE]
    with code.loop() as chunks:
        # A ticket names a chunk, and is also its place in the order of commits.
        ticket = search.fetch_and_increment(SearchField.TICKET)
        start = base + ticket * chunk
        chunks.break_if(start >= until)
        remaining = until - start
        stop = start + code.select(remaining < chunk, remaining, chunk)
        cursor = code.variable(start)
        # A chunk takes several batches if it overflows the buffer or has a state without
        # successors.  The worker keeps its turn until the last of them.
        with code.loop() as batches:
            _process_chunk(code, words, search, worker, cursor, stop, ticket)
            # Only the holder of the turn pauses, so everything before `cursor` is committed.
            with code.when(search[SearchField.GENERATED_COUNT] >= search[SearchField.PAUSE_AT]):
                _halt_workers(code, search, worker, KernelStatus.PAUSED, cursor.get())
            batches.break_if(cursor.get() >= stop)
        _pass_turn(code, words, search, ticket)


def _pass_turn(code: FunctionBuilder, words: int, search: Array, ticket: U64) -> None:
    """Let the next worker commit, and then take the page faults that later commits would."""
    end = search.load_array(SearchField.STORE).offset(search[SearchField.STORED_COUNT] * words)
    wanted, limit = end.as_u64() + _PREFAULT_BYTES, search[SearchField.PREFAULT_LIMIT]
    # Whole huge pages are claimed while holding the turn, so no two workers fault on the same one.
    start = search[SearchField.PREFAULTED]
    stop = code.select(wanted < limit, wanted, limit) // _HUGE_PAGE_BYTES * _HUGE_PAGE_BYTES
    stop = code.select(stop > start, stop, start)
    search[SearchField.PREFAULTED] = stop
    # The release publishes this chunk's commits to the worker that acquires the turn next.
    search.store_release(SearchField.TURN, ticket + 1)
    with code.for_range(start // _PAGE_BYTES, stop // _PAGE_BYTES) as page:
        # Commits may overtake this loop, so the write must be atomic and change nothing.  LLVM may
        # turn an atomic OR of zero into a load, which commits no page.
        code.array_at(page * _PAGE_BYTES).compare_and_swap(0, code.u64(0), code.u64(0))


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
    # Expanding and filtering, which is most of the work, overlaps with other workers' commits.
    next_ = code.call("kernel.gather", search, worker, first, stop, last_result)
    # After a bailout, the driver has already committed some steps of the first state.
    is_first = first.equals(search[SearchField.RANGE_START])
    worker[WorkerField.START] = code.select(is_first, search[SearchField.RESUME_POSITION], 0)
    code.call("kernel.filter_expanded", search, worker)
    # From here on, this worker is the only one that adds states.
    _wait_for_turn(code, search, ticket)
    status = code.call("kernel.commit", search, worker)
    with code.when(status.differs(KernelStatus.DONE)):
        _halt_workers(code, search, worker, status, first)
    cursor.set(next_)
    # Whatever stopped `gather` is handled only now, after the states before it, as a sequential
    # search would meet it.
    result = last_result[0]
    with code.when(result.equals(kernel_structs.BAILED_OUT)):
        _halt_workers(code, search, worker, KernelStatus.EXPAND_BAILOUT, next_)
    # A full buffer usually just ends the batch.  It must grow only if one state does not fit.
    with code.when(result.equals(kernel_structs.BUFFER_FULL) & worker[WorkerField.COUNT].equals(0)):
        _halt_workers(code, search, worker, KernelStatus.BUFFER_FULL, next_)
    with code.when(result.equals(_NO_SUCCESSORS)):
        state = search.load_array(SearchField.STORE).offset(next_ * words)
        # A state's claim bits are not stored, so `@final` is evaluated again.
        bits = code.call("judge", state)
        with code.when((bits & (1 << kernel_structs.RAISED)).differs(0)):
            _halt_workers(code, search, worker, KernelStatus.FINAL_BAILOUT, next_)
        with code.when((bits & search[SearchField.FINAL_MASK]).equals(0)):
            record_first_hits(code, search, code.u64(1 << kernel_structs.DEADLOCK), next_)
        cursor.set(next_ + 1)


def _wait_for_turn(code: FunctionBuilder, search: Array, ticket: U64) -> None:
    """Spin until all earlier chunks are committed; return from the call on a halt."""
    spins = code.variable(0)
    with code.loop() as loop:
        # A worker that halts never passes the turn on, so waiting for it alone would hang.
        with code.when(search.load_acquire(SearchField.HALT).differs(0)):
            code.ret(KernelStatus.DONE)
        loop.break_if(search.load_acquire(SearchField.TURN).equals(ticket))
        spins.set(spins.get() + 1)
        with code.when((spins.get() & _SPIN_LIMIT).equals(0)):
            code.yield_thread()


def _halt_workers(
    code: FunctionBuilder, search: Array, worker: Array, status: KernelStatus | U64, state: U64
) -> None:
    """Return `status` to the driver, and stop the other workers."""
    search[SearchField.STATUS] = status
    search[SearchField.CURRENT_STATE] = state
    search[SearchField.WORKER] = worker[WorkerField.WORKER_ID]
    search.store_release(SearchField.HALT, 1)
    code.ret(status)


# --- Insert a worker's new states into the store in sequential BFS order.


def _define_commit(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `commit(search, worker)`, which returns `DONE` or the reason why it stopped.

    If it stops, the successors before `POSITION` are counted and inserted, and the others are not.
    At the state limit, the step at `POSITION` is counted but its target is not.
    """

    def emit_body(code: FunctionBuilder, search: Array, worker: Array) -> None:
        start, count = worker[WorkerField.START], worker[WorkerField.COUNT]
        # Reserve room as if every candidate were new, so that the table never fills mid-batch.
        required = search[SearchField.STORED_COUNT] + worker[WorkerField.CANDIDATE_COUNT]
        with code.when(required > search[SearchField.CAPACITY]):
            search[SearchField.REQUIRED_CAPACITY] = required
            _return_status(code, search, KernelStatus.STORE_FULL, start)
        candidates = worker.load_array(WorkerField.CANDIDATES, kernel_structs.POSITION_BITS)
        # Candidates are in the order of their steps, so each new state gets the id and the parent
        # that a sequential search would give it.
        with code.for_range(0, worker[WorkerField.CANDIDATE_COUNT]) as position:
            _insert_state(code, words, id_format, search, worker, candidates[position])
        with code.when(worker[WorkerField.IS_PRE_EVALUATED].differs(0)):
            _count_transitions(code, search, worker, count)
            code.ret(KernelStatus.DONE)
        _add_batch_counts(code, search, worker, count - start)
        code.ret(KernelStatus.DONE)

    define_function(module, "kernel.commit", (64, 64), emit_body)


def _return_status(
    code: FunctionBuilder, search: Array, status: KernelStatus, position: U64
) -> None:
    search[SearchField.POSITION] = position
    code.ret(status)


def _count_transitions(code: FunctionBuilder, search: Array, worker: Array, stop: U64) -> None:
    """Count the transitions before position `stop`."""
    start = worker[WorkerField.START]
    actions = worker.load_array(WorkerField.ACTIONS, kernel_structs.ACTION_ID_BITS)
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
    finder = hash_table.Finder(code, words, search)
    state = worker.load_array(WorkerField.SUCCESSORS).offset(position * words)
    hash_ = worker.load_array(WorkerField.HASHES)[position]
    is_pre_evaluated = worker[WorkerField.IS_PRE_EVALUATED].differs(0)
    # Before the lookup, because a step into a known state can violate a step claim too.
    if has_function(code.module, "judge_step"):
        _record_step_hits(code, words, id_format, search, worker, position, is_pre_evaluated)
    # The filter ran before earlier chunks were committed, so a candidate may be stored now.
    with code.when(finder.find(state, hash_).equals(hash_table.NOT_FOUND)):
        bits = worker.load_array(WorkerField.STATE_BITS)[position]
        _bail_out_if(code, search, worker, position, bits, is_pre_evaluated)
        # An excluded state is stored, so that it is checked only once, but it is not expanded and
        # does not count against the limit.
        is_excluded = (bits & search[SearchField.EXCLUDED_MASK]).differs(0).as_u64()
        state_id = search[SearchField.STORED_COUNT]
        excluded_count = search[SearchField.EXCLUDED_COUNT]
        distinct = state_id - excluded_count
        with code.when(is_excluded.equals(0) & distinct.equals(search[SearchField.STATE_LIMIT])):
            _count_transitions(code, search, worker, position + 1)
            _return_status(code, search, KernelStatus.STATE_LIMIT_REACHED, position)
        hash_table.copy_state(code, words, state, finder.store.offset(state_id * words))
        parent = worker.load_array(WorkerField.PARENTS, id_format.bits)[position]
        hash_table.record_parent(code, id_format, search, state_id, parent)
        with code.when(is_excluded.differs(0)):
            hash_table.mark_excluded(search, state_id)
            search[SearchField.EXCLUDED_COUNT] = excluded_count + 1
        # The state is copied first: other workers may follow the entry as soon as it appears.
        bucket = hash_table.bucket_at(finder.table, finder.free_bucket[0])
        hash_table.insert_into_bucket(bucket, id_format, hash_, state_id)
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
        _return_status(code, search, KernelStatus.CLAIM_BAILOUT, position)


def record_first_hits(code: FunctionBuilder, search: Array, bits: U64, state_id: U64) -> None:
    """Record the state for each claim bit that is set for the first time."""
    seen = search[SearchField.STATE_BITS_HIT]
    new = bits & seen.inverted()
    with code.when(new.differs(0)):
        search[SearchField.STATE_BITS_HIT] = seen | new
        first = search.load_array(SearchField.FIRST_HITS)

        with code.for_each_set_bit(new) as bit:
            first[bit] = state_id


def _record_step_hits(
    code: FunctionBuilder,
    words: int,
    id_format: StateIdFormat,
    search: Array,
    worker: Array,
    position: U64,
    is_pre_evaluated: Bool,
) -> None:
    bits = worker.load_array(WorkerField.STEP_BITS)[position]
    seen = search[SearchField.STEP_BITS_HIT]
    _bail_out_if(code, search, worker, position, bits, is_pre_evaluated)
    new = bits & seen.inverted()
    with code.when(new.differs(0)):
        search[SearchField.STEP_BITS_HIT] = seen | new
        before = search.load_array(SearchField.STEP_BEFORE)
        after = search.load_array(SearchField.STEP_AFTER)
        parent = worker.load_array(WorkerField.PARENTS, id_format.bits)[position]
        state = worker.load_array(WorkerField.SUCCESSORS).offset(position * words)

        with code.for_each_set_bit(new) as bit:
            before[bit] = parent
            hash_table.copy_state(code, words, state, after.offset(bit * words))


# --- Expand a chunk of states into a worker's buffers, concurrently with other workers.


def _define_expand_batch(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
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
        out = worker.load_array(WorkerField.SUCCESSORS)
        actions = worker.load_array(WorkerField.ACTIONS, kernel_structs.ACTION_ID_BITS)
        parents = worker.load_array(WorkerField.PARENTS, id_format.bits)
        capacity = worker[WorkerField.CAPACITY]
        cursor, count, result = code.variable(start), code.variable(0), code.variable(1)
        with code.loop() as loop:
            state = cursor.get()
            loop.break_if(state >= until)
            with code.when(hash_table.is_included(search, state)):
                before = count.get()
                successor_count = code.call(
                    "expand",
                    store.offset(state * words),
                    out.offset(before * words),
                    actions.offset(before),
                    capacity - before,
                )
                result.set(successor_count)
                hook = search[SearchField.SUCCESSOR_HOOK]
                with code.when(hook.differs(0)), code.when(successor_count - 1 < _INT64_MAX):
                    states = store.offset(state * words), out.offset(before * words)
                    context = search[SearchField.HOOK_CONTEXT]
                    result.set(code.call_address(hook, context, *states, successor_count))
                successor_count = result.get()
                if has_function(module, "monitor"):
                    steps = out.offset(before * words), actions.offset(before), successor_count
                    _call_monitor(code, words, search, state, *steps)
                # One unsigned comparison catches both 0 and the negative results.
                loop.break_if((successor_count - 1) >= _INT64_MAX)
                after = before + successor_count
                with code.for_range(before, after) as position:
                    parents[position] = state
                with code.when(
                    (search[SearchField.FINAL_MASK] | search[SearchField.ALWAYS_ENABLED]).differs(0)
                ):
                    state_words = store.offset(state * words)
                    _flag_deadlock_candidate(
                        code, words, search, worker, state_words, state, before, after
                    )
                count.set(after)
            result.set(1)
            cursor.set(state + 1)
        worker[WorkerField.COUNT] = count.get()
        last_result[0] = result.get()
        code.ret(cursor.get())

    define_function(module, "kernel.gather", (64, 64, 0, 0, 64), emit_body)


def _call_monitor(
    code: FunctionBuilder,
    words: int,
    search: Array,
    state_id: U64,
    out: Array,
    actions: Array,
    count: U64,
) -> None:
    """Monitor a state if `expand` succeeded, and record it if it is the least that is stuck."""
    with code.when(search[SearchField.FACTS].differs(0) & (count <= _INT64_MAX)):
        facts = search.load_array(SearchField.FACTS)
        state = search.load_array(SearchField.STORE).offset(state_id * words)
        stuck = code.call("monitor", facts, state, out, actions, count)
        with code.for_each_set_bit(stuck) as index, code.loop() as retries:
            least = facts.load_acquire(index + FIRST_STUCK)
            retries.break_if(least <= state_id)
            facts.compare_and_swap(index + FIRST_STUCK, least, state_id)


# --- Flag hidden-deadlock candidates: states with only self-loops or always-enabled actions.
#
# An always-enabled action, such as a clock tick, gives every state a successor and so masks
# deadlocks. The few states that have no other step are flagged during the search and examined after
# it.


def _flag_deadlock_candidate(
    code: FunctionBuilder,
    words: int,
    search: Array,
    worker: Array,
    state_words: Array,
    state_id: U64,
    start: U64,
    stop: U64,
) -> None:
    """Flag a state if its successors, at `start` to `stop`, are all of that kind.

    The always-enabled mask is updated first.
    """
    actions = worker.load_array(WorkerField.ACTIONS, kernel_structs.ACTION_ID_BITS)
    always = search[SearchField.ALWAYS_ENABLED]
    with code.when(always.differs(0)):
        _update_always_enabled(code, search, actions, state_words, start, stop)
    has_finals = search[SearchField.FINAL_MASK].differs(0)
    always_enabled = search[SearchField.ALWAYS_ENABLED]
    out = worker.load_array(WorkerField.SUCCESSORS)
    cursor = code.variable(start)
    with code.loop() as loop:
        position = cursor.get()
        with code.when(position >= stop):
            search.load_array(SearchField.DEADLOCK_CANDIDATES, 8)[state_id] = 1
        loop.break_if(position >= stop)
        is_always = (always_enabled & action_bit(code, actions[position])).differs(0)
        difference = hash_table.states_differ(
            code, words, out.offset(position * words), state_words
        )
        is_self_loop = difference.equals(0) & has_finals
        loop.break_if((is_always | is_self_loop).as_u64().equals(0))
        cursor.set(position + 1)


def _update_always_enabled(
    code: FunctionBuilder, search: Array, actions: Array, state_words: Array, start: U64, stop: U64
) -> None:
    """Intersect the always-enabled mask with this state's enabled actions, unless it is final."""
    enabled = code.variable(0)
    with code.for_range(start, stop) as position:
        enabled.set(enabled.get() | action_bit(code, actions[position]))
    with code.when((search[SearchField.ALWAYS_ENABLED] & enabled.get().inverted()).differs(0)):
        bits = code.call("judge", state_words)
        is_final = (bits & search[SearchField.FINAL_MASK]).differs(0)
        is_clear = (bits & 1 << kernel_structs.RAISED).equals(0)
        with code.when((is_final & is_clear).as_u64().equals(0)):
            search.atomic_and(SearchField.ALWAYS_ENABLED, enabled.get())


def action_bit(code: FunctionBuilder, action: U64) -> U64:
    return code.select(
        action < MAX_TRACKED_ACTIONS, code.u64(1) << (action & MAX_TRACKED_ACTIONS - 1), 0
    )
