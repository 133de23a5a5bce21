"""Deterministic, level-synchronous parallel BFS over packed states: the kernel's driver.

States are expanded in discovery order, as in the Python engine, so ids and counterexamples do not
depend on the number of workers.

Workers take chunks of a level, and commit their successors in chunk order.
`kernel/successor_filter.py` shows which successors a worker may drop.  Dropped steps are still
counted, and checked against the step claims (`tests/unit/engines/native/test_kernel_search.py`).
"""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar, assert_never

from modelcheck import limits
from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.claim_bits import ClaimMasks
from modelcheck.engines.native.abi.kernel_structs import KernelStatus, SearchField, WorkerField
from modelcheck.engines.native.capacities.widening import LayoutOverflow
from modelcheck.engines.native.jit.compiler import Future, Kernel, Tier
from modelcheck.engines.native.search import interface
from modelcheck.engines.native.search.array_store import ArrayStateStore
from modelcheck.engines.native.search.branches import WitnessRecorder
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.native.search.resumption import Resumption
from modelcheck.engines.native.search.state_store import (
    U64Array,
    WorkerBuffers,
    max_buffer_capacity,
    worker_bytes,
)
from modelcheck.engines.native.search.thread_pool import ThreadPool, thread_pool
from modelcheck.engines.python.hidden_deadlock import MAX_TRACKED_ACTIONS
from modelcheck.host.resources import resident_bytes
from modelcheck.results.verdict import Reason

_KERNEL_TIME_SLICE_S: Final = 0.1
"""The target duration of a kernel call.  Limits are polled between calls."""

_MAX_WORK_PER_CALL: Final = 1 << 40

_REHASH_WORDS: Final = 1 << 21
"""The size of the states that one native call rehashes."""

_MIN_CHUNK_STEPS: Final = 1024
"""The target number of transitions in the chunk of states that a worker takes."""

_CHUNK_WORDS: Final = 4096
"""Narrow states come in longer chunks, in which a worker's cache finds more duplicates."""

_CHUNKS_PER_WORKER: Final = 8
"""The fewest longer chunks that share a level evenly."""

_WORKER_MEMORY_SHARE: Final = 1 / 16
"""The part of the budget that further workers may take from the store."""

_HEADROOM_BYTES: Final = 16 << 20
_HEADROOM_DIVISOR: Final = 16
"""The memory, and the largest part of the budget, left for the last time slice and the report."""

_MEMORY_CHECK_INTERVAL_BYTES: Final = 16 << 20
"""The growth of the store between two checks of the machine's free memory."""

_MIN_PAUSE_INTERVAL: Final = 1 << 14
"""The fewest states that are expanded between two pauses within a level."""

_LEVELS_PER_CALL: Final = 1 << 14

_UNCACHED_LEVEL_STATES: Final = 256
"""In a smaller level, bypassing a worker's caches costs less than returning to clear them."""

_NO_LIMIT: Final = (1 << 64) - 1

_T = TypeVar("_T")


def parallel_bfs(
    kernel: Kernel,
    masks: ClaimMasks,
    initial: Iterable[bytes],
    fallback: interface.Fallback,
    config: interface.SearchConfig,
    *,
    deadline: limits.Deadline | None = None,
    optimised_kernel: Callable[[], Kernel] | None = None,
    has_initial_violation: Callable[[], bool] = lambda: False,
    resumption: Resumption | None = None,
    observer: interface.SearchObserver | None = None,
    on_violation: Callable[[interface.SearchResult], None] | None = None,
) -> interface.SearchResult:
    """Search the states reachable from the `initial` batches of packed states.

    A long search switches to the kernel from `optimised_kernel`, if given.  `has_initial_violation`
    reports violations in initial states that the kernel cannot see.  Without a `deadline` the clock
    starts here.  If threads or memory are short, fewer workers run.  With a `resumption`, the
    search goes on from an earlier one, whose store it empties; `initial` is only consumed.
    `on_violation` gets the search so far, before it goes on from a level with a new violation.
    Raises: `MemoryError` if there is not enough memory to start.
    Cost: time linear in the generated states, memory linear in the distinct states.
    """
    active_deadline = deadline or limits.Deadline.start(config.limits)
    with thread_pool(config.workers) as pool:
        actual_config = replace(config, workers=max(1, pool.thread_count))
        bfs = _ParallelBFS(
            kernel,
            optimised_kernel,
            masks,
            fallback,
            actual_config,
            active_deadline,
            pool,
            has_initial_violation,
            resumption,
        )
        return bfs.build_result(bfs.run(initial, observer, on_violation))


class _ParallelBFS:
    def __init__(
        self,
        kernel: Kernel,
        optimised_kernel: Callable[[], Kernel] | None,
        masks: ClaimMasks,
        fallback: interface.Fallback,
        config: interface.SearchConfig,
        deadline: limits.Deadline,
        pool: ThreadPool,
        has_initial_violation: Callable[[], bool],
        resumption: Resumption | None,
    ) -> None:
        self._kernel = kernel
        self._next_tier = Tier(config.tier_up_s, optimised_kernel) if optimised_kernel else None
        self._kernels = [kernel]
        kernel.skip_claims(masks.unselected)
        config.on_kernel(kernel)
        self._cpu_seconds = 0.0
        self._masks = masks
        self._fallback = fallback
        self._config = config
        self._pool = pool
        self._has_initial_violation = has_initial_violation
        self._deadline = deadline
        words, id_format = kernel.words, kernel.id_format
        self._slow_path_buffer = WorkerBuffers(config.workers, words, id_format, 1, config.actions)
        limit = config.limits.memory_bytes
        budget = MemoryBudget.available(limit and limit + deadline.observer_bytes)
        if resumption is not None:  # its memory is about to be released
            budget = MemoryBudget(budget.bytes + resumption.search.bytes)
        self._headroom_bytes = min(_HEADROOM_BYTES, budget.bytes // _HEADROOM_DIVISOR)
        if limit is not None:  # The machine's free memory has a reserve of its own.
            budget = MemoryBudget(budget.bytes - self._headroom_bytes)
        self._buffers: list[WorkerBuffers] = []
        # Buffers are committed lazily, and few chunks are twice as long as intended.
        used = 2 * max(_MIN_CHUNK_STEPS, _CHUNK_WORDS // words)
        budget = self._allocate_buffers(config.buffer_capacity, used, budget)
        self.arrays = ArrayStateStore(
            words,
            id_format,
            config.actions,
            config.buckets,
            budget,
        )
        self._context = self.arrays.context
        states = config.limits.states
        self._context[SearchField.STATE_LIMIT] = (
            _NO_LIMIT if states is None else min(states, _NO_LIMIT)
        )
        for field, value in (
            (SearchField.EXCLUDED_MASK, masks.excluded),
            (SearchField.FINAL_MASK, masks.final),
            (SearchField.ALWAYS_ENABLED, config.masking_actions),
            (SearchField.NO_SYMMETRY, config.ignores_symmetry),
            (SearchField.FACTS, 0 if config.monitor is None else config.monitor.address),
            (SearchField.SUCCESSOR_HOOK, config.successor_hook[0]),
            (SearchField.HOOK_CONTEXT, config.successor_hook[1]),
        ):
            self._context[field] = value
        self._begun_levels = U64Array(_LEVELS_PER_CALL)
        self._context[SearchField.LEVEL_STARTS] = self._begun_levels.address
        self._cached_levels = [0] * config.workers
        """The end of the level whose successors each worker's caches hold."""
        self._work_per_call = config.initial_work
        self._depth = 0
        """The depth of the states that are being discovered."""
        self._max_depth = self._expanded = 0
        self._first_step_error: int | None = None
        self._first_final_error: int | None = None
        self._bytes_at_last_check = 0
        self._resumption = resumption
        self._level_end = self._distinct_before_level = 0
        self._overflow: LayoutOverflow | None = None
        self._checkpoint: interface.Checkpoint | None = None
        self._is_table_complete = True
        self._witnesses = WitnessRecorder(kernel, is_on=config.records_witnesses)

    def run(
        self,
        initial: Iterable[bytes],
        observer: interface.SearchObserver | None,
        on_violation: Callable[[interface.SearchResult], None] | None = None,
    ) -> Reason | None:
        """Search level by level; return why the search is incomplete, or `None`."""

        def pauses() -> Iterator[Callable[[interface.SearchResult], bool | None]]:
            reported = None
            for counts in self._search_levels(initial, observer):
                if on_violation is not None and self._has_violation and self._hits != reported:  # pyright: ignore[reportUnnecessaryComparison]
                    reported = self._hits
                    yield on_violation
                if observer is not None and observer.record_counts(counts):
                    yield lambda search: observer.inspect(search, self._progress)  # pyright: ignore[reportOptionalMemberAccess]

        try:
            next_pause = partial(next, pauses(), None)
            while inspect := self._deadline.run_with_limits(next_pause):
                if inspect(self.build_result(Reason.STATES)):
                    return Reason.STOPPED
        except interface.StopSearch as stop:
            return stop.reason
        except LayoutOverflow as overflow:
            self._overflow = overflow.with_traceback(None)  # no cycle may keep the store alive
            return Reason.STATES
        except limits.STOP_EXCEPTIONS as error:
            return limits.stop_reason(error)
        return Reason.CONSTRAINT if self._context[SearchField.EXCLUDED_COUNT] else None

    def _search_levels(
        self, initial: Iterable[bytes], observer: interface.SearchObserver | None
    ) -> Iterator[limits.Prefix]:
        """Search, yielding the counts before each level and, for `observer`, within wide ones.

        Narrow levels are not yielded unless they follow a new hit or matter to `observer`.
        """
        for batch in initial:
            # A resumed search has these states already, but the caller records the batches as they
            # are consumed.
            if self._resumption is None:
                self._insert_initial_states(batch)
        if self._resumption is not None:
            self._resume(self._resumption)
        max_depth = self._config.limits.depth
        # The store is also the queue.  It holds the states that a constraint excludes, which the
        # kernel skips, so only the distinct count says whether a level has any work.
        while self.arrays.distinct_count > self._distinct_before_level:
            self._distinct_before_level = self.arrays.distinct_count
            self.arrays.begin_level(self._expanded)
            # As in the Python engine, a violation stops the search only between levels.
            if (self._has_violation and not self._config.keep_going) or self._is_at_goal:
                raise interface.StopSearch(Reason.STOPPED)
            if self._depth == max_depth:
                raise interface.StopSearch(Reason.DEPTH)
            # The level's end is fixed before its successors are appended.
            depth, level_end = self._depth + 1, self.arrays.stored_count
            self._level_end = level_end
            while self._expanded < level_end:
                yield (counts := self._counts)
                is_observed = observer is not None and observer.is_active
                until = counts.next_pause(_MIN_PAUSE_INTERVAL) if is_observed else level_end
                self._depth = depth
                next_event = _NO_LIMIT if observer is None else observer.next_event_steps
                self._expand_level(min(until, level_end), int(min(next_event, _NO_LIMIT)))
        self.arrays.begin_level(self._expanded)

    def _resume(self, resumption: Resumption) -> None:
        """Finish the level of an earlier search."""
        search, checkpoint = resumption.search, resumption.checkpoint
        self._kernels[:0] = search.kernels  # they hold the coverage so far
        self._cpu_seconds, self._depth = checkpoint.cpu_seconds, checkpoint.depth
        self._max_depth, self._expanded = search.depth, search.expanded
        self._witnesses.states += search.witnesses
        self._first_step_error = search.first_step_error
        self._first_final_error = search.first_final_error

        def poll() -> None:
            reason = self._deadline.poll(partial(self._progress, arrays=search.arrays))
            if reason is not None:
                raise interface.StopSearch(reason)

        workers = self._config.workers
        resumption.move_states(self.arrays, self._kernel, self._call_on_pool, workers, poll)
        self._level_end, self._distinct_before_level = checkpoint.level_end, checkpoint.distinct
        self._expand_level(checkpoint.level_end)

    @contextmanager
    def _resumable_at(self, state_id: int, counted: Iterable[int] = ()) -> Generator[None]:
        """Record a checkpoint before a state if the block overflows.

        `counted` has the actions of that state's steps that are already inserted.
        """
        try:
            yield
        except LayoutOverflow:
            for action in counted:
                self.arrays.uncount_step(action)
            self._expanded = state_id
            self._checkpoint = interface.Checkpoint(
                self._level_end, self._distinct_before_level, self._depth, self._cpu_seconds
            )
            raise

    @property
    def _is_at_goal(self) -> bool:
        states, steps = self._config.goal_masks
        return bool(
            self._context[SearchField.STATE_BITS_HIT] & states
            or self._context[SearchField.STEP_BITS_HIT] & steps
        )

    @property
    def _hits(self) -> tuple[int | None, ...]:
        """A value that changes with each new violation."""
        states = self._context[SearchField.STATE_BITS_HIT] & self._masks.violations
        return states, self._context[SearchField.STEP_BITS_HIT], self._first_step_error

    @property
    def _has_violation(self) -> bool:
        violated = self._context[SearchField.STATE_BITS_HIT] & self._masks.violations
        violated |= self._context[SearchField.STEP_BITS_HIT] & self._masks.steps
        return (
            bool(violated)
            or self._has_initial_violation()
            or self._first_step_error is not None
            or self._first_final_error is not None
        )

    # Levels

    def _expand_level(self, until: int, levels_until: int = 0) -> None:
        """Expand the current level's states before `until`, and perhaps narrow levels after it.

        No level begins once the search has generated `levels_until` states.
        """
        base, skip = self._expanded, 0
        self._allow_narrow_levels(levels_until)
        # Every state before `base` is fully expanded, and the first `skip` steps of `base` are
        # committed.  The kernel returns for anything that it cannot do, and restarts from that
        # pair, so no step is lost or counted twice.
        while base < until:
            try:
                status = self._run_time_slice(base, skip, until)
                base, until = self._expanded, self._context[SearchField.RANGE_STOP]
                base, skip = self._handle_expand_status(status, base, skip, until)
            finally:
                # Also if a limit ends the level: its first new state has raised the depth.
                if self.arrays.distinct_count > self._distinct_before_level:
                    self._max_depth = self._depth
            self._expanded = base
            self._poll_limits()

    def _allow_narrow_levels(self, levels_until: int) -> None:
        """Let the next time slice begin further levels, if it has a narrow one to itself."""
        config, context = self._config, self._context
        wide = min(config.parallel_threshold, _MIN_PAUSE_INTERVAL)
        if config.monitor is not None and config.monitor.is_levelled:
            wide = min(wide, _UNCACHED_LEVEL_STATES)
        is_narrow = self._level_end - self.arrays.level_starts[-1] < wide
        levels = _NO_LIMIT if config.limits.depth is None else config.limits.depth - self._depth
        context[SearchField.MAX_LEVELS] = min(levels, _LEVELS_PER_CALL) if is_narrow else 0
        context[SearchField.WIDE_LEVEL] = wide
        context[SearchField.LEVELS_UNTIL] = levels_until
        context[SearchField.LEVEL_DISTINCT] = self._distinct_before_level

    def _record_narrow_levels(self) -> None:
        """Make the last level that the kernel has begun the current one."""
        context = self._context
        # A later slice must end with this level: it would not notice the hits made before it.
        context[SearchField.MAX_LEVELS] = 0
        if begun := context[SearchField.LEVELS_BEGUN]:
            self.arrays.begin_levels(self._begun_levels, begun)
            self._depth += begun
            self._max_depth, self._expanded = self._depth - 1, self._begun_levels[begun - 1]
            self._level_end = context[SearchField.RANGE_STOP]
            self._distinct_before_level = context[SearchField.LEVEL_DISTINCT]

    def _handle_expand_status(
        self, status: KernelStatus, base: int, skip: int, until: int
    ) -> tuple[int, int]:
        """Handle the kernel's status; return the next state to expand and its steps to skip."""
        state_id = self._context[SearchField.CURRENT_STATE]
        match status:
            case KernelStatus.DONE:
                return until, 0
            case KernelStatus.PAUSED:
                return state_id, 0
            case KernelStatus.STORE_FULL:
                self._grow_table()
                # Nothing of the batch was inserted, so the steps to skip still apply at `base`.
                return state_id, skip if state_id == base else 0
            case KernelStatus.BUFFER_FULL:
                self._grow_buffers()
                return state_id, 0
            case KernelStatus.EXPAND_BAILOUT:
                self._expand_on_slow_path(state_id)
                return state_id + 1, 0
            case KernelStatus.FINAL_BAILOUT:
                with self._resumable_at(state_id):
                    self._check_deadlock(state_id)
                return state_id + 1, 0
            case KernelStatus.CLAIM_BAILOUT:
                buffers = self._buffers[self._context[SearchField.WORKER]]
                position = self._context[SearchField.POSITION]
                parent, index = buffers.parents[position], buffers.sibling_index(position)
                # If the layout overflows here, the resumed search expands the parent again, so its
                # earlier steps must be taken out of the counts.
                counted = (
                    buffers.actions[sibling] for sibling in range(position - index, position)
                )
                with self._resumable_at(parent, counted):
                    self._insert_on_slow_path(buffers, position)
                return parent, index + 1
            case KernelStatus.STATE_LIMIT_REACHED:
                raise self._stop_at_state_limit(self._buffers[self._context[SearchField.WORKER]])
            case _:
                assert_never(status)

    def _run_time_slice(self, base: int, skip: int, until: int) -> KernelStatus:
        """Let the workers expand the states from `base` on, for one time slice."""
        context = self._context
        generated = context[SearchField.GENERATED_COUNT]
        for field, value in (
            (SearchField.RANGE_START, base),
            (SearchField.RESUME_POSITION, skip),
            (SearchField.RANGE_STOP, until),
            (SearchField.CHUNK_SIZE, self._chunk_size(until - base)),
            (SearchField.PAUSE_AT, generated + self._work_per_call),
            (SearchField.STATUS, KernelStatus.DONE),
            (SearchField.TICKET, 0),
            (SearchField.TURN, 0),
            (SearchField.LEVELS_BEGUN, 0),
        ):
            context[field] = value
        start = time.perf_counter()
        # A small range runs on one worker.  The ids are the same either way.
        count = self._config.workers if until - base >= self._config.parallel_threshold else 1
        count = min(count, -(-(until - base) // context[SearchField.CHUNK_SIZE]))
        self._watch_for_back_edges(count)
        self.arrays.set_prefaulting(is_on=count > 1)
        calls = (partial(self._run_worker, buffers) for buffers in self._buffers[:count])
        try:
            with self._witnesses.recording(self._kernel, context[SearchField.STORE]):
                self._cpu_seconds += self._call_on_pool(*calls)[0]
        finally:
            self._record_narrow_levels()
        elapsed = time.perf_counter() - start
        status = KernelStatus(context[SearchField.STATUS])
        end = SearchField.RANGE_STOP if status is KernelStatus.DONE else SearchField.CURRENT_STATE
        self._witnesses.collect(context[end])
        # No worker is running, and the state of the search is in the contexts, so the kernel can be
        # replaced between any two slices.
        if self._next_tier is not None and self._cpu_seconds > self._next_tier.after_s:
            self._kernel = Future(self._next_tier.compile).result()
            self._kernel.skip_claims(self._masks.unselected)
            self._config.on_kernel(self._kernel)
            self._next_tier = self._kernel.next_tier
            # Each tier has its own coverage bitmap, so the earlier ones are kept.
            self._kernels.append(self._kernel)
        if status is not KernelStatus.DONE:
            # A discarded batch has left states in the caches that were never stored.
            for buffers in self._buffers[:count]:
                buffers.has_stale_caches = True
        # The kernel has no clock and pauses after a number of steps.  Aim the next slice at the
        # target duration, but grow it at most fourfold, in case this one was unusually fast.
        if status is KernelStatus.PAUSED:
            work_per_slice = (
                (context[SearchField.GENERATED_COUNT] - generated) * _KERNEL_TIME_SLICE_S / elapsed
            )
            self._work_per_call = max(
                1, min(int(work_per_slice), 4 * self._work_per_call, _MAX_WORK_PER_CALL)
            )
        return status

    def _watch_for_back_edges(self, workers: int) -> None:
        """Keep the caches of the first workers from hiding a step into an earlier level."""
        monitor = self._config.monitor
        level_end = self._level_end if monitor is not None and monitor.is_levelled else 0
        self._context[SearchField.LEVEL_END] = level_end
        for worker in range(workers if level_end else 0):
            if self._cached_levels[worker] != level_end:
                self._cached_levels[worker] = level_end
                self._buffers[worker].has_stale_caches = True

    def _chunk_size(self, states: int) -> int:
        steps = max(4, self._context[SearchField.GENERATED_COUNT] // max(1, self._expanded) + 1)
        share = states // (_CHUNKS_PER_WORKER * self._config.workers)
        longer = min(_CHUNK_WORDS // (steps * self._kernel.words), share)
        return max(1, _MIN_CHUNK_STEPS // steps, longer)

    # Each call holds a reference to the search, which keeps its memory alive.

    def _run_worker(self, buffers: WorkerBuffers) -> float:
        """Run the kernel on this thread; return the CPU seconds that it took."""
        if buffers.has_stale_caches:
            buffers.clear_caches()
        began = time.thread_time()
        self._kernel.explore(self._context.address, buffers.context.address)
        return time.thread_time() - began

    def _rehash(self, start: int, stop: int) -> None:
        self._kernel.rehash(self._context.address, start, stop)

    def _call_on_pool(self, *calls: Callable[[], _T]) -> list[_T]:
        """Run native calls on the thread pool, halting them on an interrupt."""
        self.arrays.set_halt(is_halted=False)
        return self._pool.run_all(partial(self.arrays.set_halt, is_halted=True), *calls)

    # The slow path

    def _grow_table(self) -> None:
        # A limit may end the rehashing halfway, and lookups would then miss stored states.
        self._is_table_complete = False
        if not self.arrays.grow_table(self._context[SearchField.REQUIRED_CAPACITY]):
            self._is_table_complete = True
            raise interface.StopSearch(Reason.MEMORY)
        stored, workers = self.arrays.stored_count, self._config.workers
        size = max(1, min(_REHASH_WORDS // self._kernel.words, -(-stored // workers)))
        calls = [partial(self._rehash, at, min(at + size, stored)) for at in range(0, stored, size)]
        for first in range(0, len(calls), workers):
            self._call_on_pool(*calls[first : first + workers])
            self._poll_limits()
        self._is_table_complete = True

    def _grow_buffers(self) -> None:
        capacity = 2 * self._buffers[0].capacity
        size = self.arrays.free_bytes
        if capacity > max_buffer_capacity(self._kernel.words, self._kernel.id_format, size):
            raise interface.StopSearch(Reason.MEMORY)
        self._allocate_buffers(capacity, capacity, MemoryBudget(size))

    def _allocate_buffers(self, capacity: int, used: int, budget: MemoryBudget) -> MemoryBudget:
        """Keep the workers for whose `used` successors there is memory; return what they leave."""
        words, id_format, config = self._kernel.words, self._kernel.id_format, self._config
        size = worker_bytes(words, id_format, capacity, used)
        workers = budget.affordable_workers(config.workers, size, _WORKER_MEMORY_SHARE)
        self._config = replace(config, workers=workers)
        self._deadline.report_workers(workers, config.requested_workers)
        self._buffers = [
            WorkerBuffers(n, words, id_format, capacity, config.actions) for n in range(workers)
        ]
        return MemoryBudget(budget.bytes - (workers - 1) * size)

    def _expand_on_slow_path(self, state_id: int) -> None:
        with self._resumable_at(state_id):
            expansion = self._fallback.expand(self.arrays.state(state_id))
        self._witnesses.add_bailout(state_id)
        if self._config.monitor is not None:
            self._config.monitor.miss_state()
        steps, raised = expansion.steps, expansion.error_position
        self._context[SearchField.ALWAYS_ENABLED] &= sum(
            {1 << action for action, _ in steps if action < MAX_TRACKED_ACTIONS}
        )
        if raised is None:
            self._insert_successors(steps, state_id)
            if not steps:
                self._check_deadlock(state_id)
            return
        # The error is recorded at its place among the steps, as the Python engine meets it.
        self._insert_successors(steps[:raised], state_id)  # a limit may end the search here
        if self._first_step_error is None:
            self._first_step_error = state_id
        self._insert_successors(steps[raised:], state_id)

    def _check_deadlock(self, state_id: int) -> None:
        bits = self._fallback.check_deadlock(self.arrays.state(state_id))
        if bits >> kernel_structs.RAISED and self._first_final_error is None:
            self._first_final_error = state_id
        self.arrays.record_first_hits(bits & 1 << kernel_structs.DEADLOCK, state_id)

    def _insert_initial_states(self, batch: bytes) -> None:
        buffers = self._buffers[0]
        size = buffers.capacity * buffers.words * 8
        for offset in range(0, len(batch), size):
            count = buffers.write_states(
                self._config.actions,
                self._kernel.id_format.no_parent,
                batch[offset : offset + size],
            )
            self._insert_buffered(buffers, count)
        self._poll_limits()

    def _insert_successors(self, steps: Sequence[tuple[int, int]], parent: int) -> None:
        buffers = self._buffers[0]
        for offset in range(0, len(steps), buffers.capacity):
            chunk = steps[offset : offset + buffers.capacity]
            for position, (action, packed) in enumerate(chunk):
                buffers.write_successor(position, action, parent, packed)
            self._insert_buffered(buffers, len(chunk))

    def _insert_buffered(self, buffers: WorkerBuffers, count: int) -> None:
        """Insert the first `count` successors in the buffers."""
        start = 0
        while start < count:
            insert = partial(self.arrays.insert_batch, self._kernel, buffers, start, count)
            ((status, position),) = self._call_on_pool(insert)
            start = self._handle_insert_status(status, buffers, position, count)
            self._poll_limits()

    def _handle_insert_status(
        self, status: KernelStatus, buffers: WorkerBuffers, position: int, count: int
    ) -> int:
        """Handle the status of an insertion; return the position at which to continue."""
        match status:
            case KernelStatus.STORE_FULL:
                self._grow_table()
                return position
            case KernelStatus.CLAIM_BAILOUT:
                self._insert_on_slow_path(buffers, position)
                return position + 1
            case KernelStatus.STATE_LIMIT_REACHED:
                raise self._stop_at_state_limit(buffers)
            case _:
                return count

    def _stop_at_state_limit(self, buffers: WorkerBuffers) -> interface.StopSearch:
        """Mark the parent of the first state beyond the limit as not fully expanded."""
        parent = buffers.parents[self._context[SearchField.POSITION]]
        if parent != self.arrays.id_format.no_parent:
            self._expanded = parent
        return interface.StopSearch(Reason.STATES)

    def _insert_on_slow_path(self, buffers: WorkerBuffers, position: int) -> None:
        """Insert the successor at `position`, with its claims evaluated by the fallback."""
        parent, after = buffers.parents[position], buffers.state(position)
        step_bits = buffers.step_bits[position]
        if step_bits >> kernel_structs.UNMATCHED == kernel_structs.REFINEMENT_ONLY:
            step_bits &= (1 << kernel_structs.UNMATCHED) - 1
            step_bits |= self._fallback.check_refinements(self.arrays.state(parent), after)
        elif step_bits >> kernel_structs.RAISED:
            seen = self._context[SearchField.STEP_BITS_HIT]
            step_bits = self._fallback.check_step(self.arrays.state(parent), after, seen)
        single = self._slow_path_buffer
        single.write_successor(0, buffers.actions[position], parent, after)
        bits = buffers.bits[position]
        if bits >> kernel_structs.RAISED:
            bits = self._fallback.check_state(after, self._context[SearchField.STATE_BITS_HIT])
        single.bits[0], single.step_bits[0] = bits, step_bits
        single.context[WorkerField.START], single.context[WorkerField.COUNT] = 0, 1
        done = 0
        # The insertion may find the table full, and is repeated once that has grown.
        while not done:
            status = self._kernel.insert_evaluated(self._context.address, single.context.address)
            done = self._handle_insert_status(
                KernelStatus(status), single, self._context[SearchField.POSITION], 1
            )
        if bits >> kernel_structs.RAISED:
            self._fallback.commit_errors()

    # Progress

    @property
    def _counts(self) -> limits.Prefix:
        arrays, generated = self.arrays, self._context[SearchField.GENERATED_COUNT]
        return limits.Prefix(self._expanded, arrays.stored_count, arrays.distinct_count, generated)

    def _poll_limits(self) -> None:
        reason, max_bytes = self._deadline.poll(self._progress), self._deadline.max_bytes
        # The store's budget does not know what the optimiser has taken since the start.
        if max_bytes is not None and resident_bytes() + self._headroom_bytes > max_bytes:
            reason = reason or Reason.MEMORY
        if self.arrays.used_bytes - self._bytes_at_last_check > _MEMORY_CHECK_INTERVAL_BYTES:
            self._bytes_at_last_check = self.arrays.used_bytes
            if limits.is_memory_low():
                reason = Reason.MEMORY
        if reason is not None:
            raise interface.StopSearch(reason)

    def _progress(self, seconds: float, arrays: ArrayStateStore | None = None) -> limits.Progress:
        arrays = arrays or self.arrays
        frontier = arrays.stored_count - self._expanded
        generated = arrays.context[SearchField.GENERATED_COUNT]
        return limits.Progress(arrays.distinct_count, generated, frontier, self._depth, seconds)

    def build_result(self, stopped: Reason | None) -> interface.SearchResult:
        arrays = self.arrays
        return interface.SearchResult(
            distinct=arrays.distinct_count,
            generated=self._context[SearchField.GENERATED_COUNT],
            depth=self._max_depth,
            action_counts=arrays.action_counts,
            stopped=stopped,
            expanded=self._expanded,
            always_enabled=self._context[SearchField.ALWAYS_ENABLED],
            first_states=arrays.first_states(),
            first_steps=arrays.first_steps(),
            first_step_error=self._first_step_error,
            first_final_error=self._first_final_error,
            bytes=arrays.used_bytes,
            arrays=arrays,
            kernels=tuple(self._kernels),
            witnesses=tuple(self._witnesses.states),
            overflow=self._overflow,
            checkpoint=self._checkpoint,
            is_table_complete=self._is_table_complete,
        )
