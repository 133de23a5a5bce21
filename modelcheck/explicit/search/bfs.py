"""Deterministic, level-synchronous parallel BFS over packed states: the kernel's driver.

States are expanded in discovery order, as in the Python engine, so ids and counterexamples do not
depend on the number of workers.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar, assert_never

from modelcheck.explicit.abi.claim_bits import ClaimMasks
from modelcheck.explicit.abi.search_context import (
    DEADLOCK,
    MAX_TRACKED_ACTIONS,
    RAISED,
    UNMATCHED,
    SearchField,
    Status,
    WorkerField,
)
from modelcheck.explicit.jit.compiler import Kernel
from modelcheck.explicit.limits import (
    STOP_EXCEPTIONS,
    LimitMonitor,
    Progress,
    is_memory_low,
    reason_of,
)
from modelcheck.explicit.search.interface import Fallback, SearchConfig, SearchResult
from modelcheck.explicit.search.thread_pool import ThreadPool, thread_pool
from modelcheck.explicit.store.array_store import ArrayStateStore
from modelcheck.explicit.store.memory import Budget
from modelcheck.explicit.store.worker_buffers import WorkerBuffers, max_buffer_capacity
from modelcheck.semantics.results.verdict import Reason

_KERNEL_TIME_SLICE_S: Final = 0.1
"""The target duration of a kernel call.  Limits are polled between calls."""

_MAX_WORK_PER_CALL: Final = 1 << 40

_REHASH_BATCH: Final = 1 << 21
_CHUNK_STEPS: Final = 1024
"""The target number of transitions in the chunk of states that a worker takes."""

_MEMORY_CHECK_INTERVAL_BYTES: Final = 16 << 20
"""The growth of the store between two checks of the machine's free memory."""

_MAPPED_ONLY: Final = 1 << RAISED - UNMATCHED | 1

_NO_LIMIT: Final = (1 << 64) - 1

_T = TypeVar("_T")


class _Stop(Exception):
    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


def search(
    kernel: Kernel,
    masks: ClaimMasks,
    initial: Iterable[bytes],
    fallback: Fallback,
    config: SearchConfig,
    monitor: LimitMonitor | None = None,
    better: Callable[[], Kernel] | None = None,
    has_initial_violation: Callable[[], bool] = lambda: False,
) -> SearchResult:
    """Search the states reachable from the `initial` batches of packed states.

    A long search switches to the kernel from `optimised_kernel`, if given.  `has_initial_violation`
    reports violations in initial states that the kernel cannot see.  Without a `monitor` the clock
    starts here.  If the system has too few threads, fewer workers run.
    Raises: `MemoryError` if there is not enough memory to start.
    Cost: time linear in the generated states, memory linear in the distinct states.
    """
    active_monitor = monitor or LimitMonitor(config.limits, None)
    with thread_pool(config.workers) as pool:
        actual_config = replace(config, workers=max(1, pool.threads))
        bfs = _Search(
            kernel,
            better,
            masks,
            fallback,
            actual_config,
            active_monitor,
            pool,
            has_initial_violation,
        )
        return bfs.result(bfs.run(initial))


class _Search:
    def __init__(
        self,
        kernel: Kernel,
        optimised_kernel: Callable[[], Kernel] | None,
        masks: ClaimMasks,
        fallback: Fallback,
        config: SearchConfig,
        monitor: LimitMonitor,
        pool: ThreadPool,
        has_initial_violation: Callable[[], bool],
    ) -> None:
        self._kernel, self._optimised_kernel = kernel, optimised_kernel
        self._kernels = [kernel]
        self._cpu_seconds = 0.0
        self._masks = masks
        self._fallback = fallback
        self._config = config
        self._pool = pool
        self._has_initial_violation = has_initial_violation
        self._monitor = monitor
        words, id_format = kernel.words, kernel.indexes
        self._buffers = self._desks_of(config.room)
        self._slow_path_buffer = WorkerBuffers(config.workers, words, id_format, 1)
        self.arrays = ArrayStateStore(
            words,
            id_format,
            config.actions,
            config.buckets,
            Budget.available(config.limits.memory_bytes),
        )
        self._context = self.arrays.numbers
        states = config.limits.states
        self._context[SearchField.LIMIT] = _NO_LIMIT if states is None else min(states, _NO_LIMIT)
        self._context[SearchField.OUTSIDE_MASK] = masks.outside
        self._context[SearchField.FINAL_MASK] = masks.final
        self._context[SearchField.ALWAYS] = config.hiding
        self._context[SearchField.EVERY] = config.every_state
        self._work_per_call = config.work
        self._depth = 0
        """The depth of the states that are being discovered."""
        self._max_depth = 0
        self._expanded = 0
        self._first_step_error: int | None = None
        self._first_final_error: int | None = None
        self._bytes_at_last_check = 0

    def run(self, initial: Iterable[bytes]) -> Reason | None:
        """Search level by level; return why the search is incomplete, or `None`."""
        try:
            return self._monitor.bounded(lambda: self._levels(initial))
        except _Stop as stop:
            return stop.reason
        except STOP_EXCEPTIONS as error:
            return reason_of(error)

    def _levels(self, initial: Iterable[bytes]) -> Reason | None:
        for batch in initial:
            self._begin(batch)
        distinct = 0
        max_depth = self._config.limits.depth
        while self.arrays.distinct > distinct:
            distinct = self.arrays.distinct
            self.arrays.begin_level(self._expanded)
            if self._any_violation and not self._config.keep_going:
                return Reason.STOPPED
            if self._depth == max_depth:
                return Reason.DEPTH
            self._depth += 1
            self._expand_level(self.arrays.stored, distinct)
        self.arrays.begin_level(self._expanded)
        return Reason.CONSTRAINT if self._context[SearchField.OUTSIDE] else None

    @property
    def _any_violation(self) -> bool:
        seen, steps = self._context[SearchField.SEEN], self._context[SearchField.STEPS_SEEN]
        masks = self._masks
        violated = seen & masks.violations or steps & masks.steps
        return (
            bool(violated)
            or self._has_initial_violation()
            or self._first_step_error is not None
            or self._first_final_error is not None
        )

    # Levels

    def _expand_level(self, until: int, distinct: int) -> None:
        base, skip = self._expanded, 0
        while base < until:
            status = self._explore(base, skip, until)
            try:
                base, skip = self._resume(status, base, skip, until)
            finally:
                if self.arrays.distinct > distinct:
                    self._max_depth = self._depth
            self._expanded = base
            self._look_up()

    def _resume(self, status: Status, base: int, skip: int, until: int) -> tuple[int, int]:
        """Handle the kernel's status; return the next state to expand and its steps to skip."""
        state_id = self._context[SearchField.AT]
        match status:
            case Status.DONE:
                return until, 0
            case Status.PAUSE:
                return state_id, 0
            case Status.FULL:
                self._grow_table()
                return state_id, skip if state_id == base else 0
            case Status.ROOM:
                self._grow_room()
                return state_id, 0
            case Status.SLOW:
                self._expand_slowly(state_id)
                return state_id + 1, 0
            case Status.STUCK:
                self._judge_stuck(state_id)
                return state_id + 1, 0
            case Status.HARD:
                buffers = self._buffers[self._context[SearchField.WORKER]]
                position = self._context[SearchField.POSITION]
                self._judge_hard(buffers, position)
                return buffers.parents[position], buffers.ordinal(position) + 1
            case Status.LIMIT:
                raise self._at_limit(self._buffers[self._context[SearchField.WORKER]])
            case _:
                assert_never(status)

    def _explore(self, base: int, skip: int, until: int) -> Status:
        """Let the workers expand the states from `base` on, for one time slice."""
        context = self._context
        generated = context[SearchField.GENERATED]
        for field, value in (
            (SearchField.BASE, base),
            (SearchField.SKIP, skip),
            (SearchField.UNTIL, until),
            (SearchField.CHUNK, self._chunk()),
            (SearchField.PAUSE_AT, generated + self._work_per_call),
            (SearchField.STATUS, Status.DONE),
            (SearchField.TICKET, 0),
            (SearchField.TURN, 0),
        ):
            context[field] = value
        start = time.perf_counter()
        count = self._config.workers if until - base >= self._config.shared else 1
        self._cpu_seconds += self._call(
            *(partial(self._expand, buffers) for buffers in self._buffers[:count])
        )[0]
        elapsed = time.perf_counter() - start
        if self._optimised_kernel is not None and self._cpu_seconds > self._config.patience:
            (self._kernel,), self._optimised_kernel = self._call(self._optimised_kernel), None
            self._kernels.append(self._kernel)
        status = Status(context[SearchField.STATUS])
        if status is Status.PAUSE:
            work_per_slice = (
                (context[SearchField.GENERATED] - generated) * _KERNEL_TIME_SLICE_S / elapsed
            )
            self._work_per_call = max(
                1, min(int(work_per_slice), 4 * self._work_per_call, _MAX_WORK_PER_CALL)
            )
        return status

    def _chunk(self) -> int:
        steps = self._context[SearchField.GENERATED] // max(1, self._expanded) + 1
        return max(1, min(_CHUNK_STEPS // steps, _CHUNK_STEPS // 4))

    # # Each call holds a reference to the search, which keeps its memory alive.

    def _expand(self, buffers: WorkerBuffers) -> float:
        """Run the kernel on this thread; return the CPU seconds that it took."""
        began = time.thread_time()
        self._kernel.explore(self._context.address, buffers.numbers.address)
        return time.thread_time() - began

    def _call(self, *calls: Callable[[], _T]) -> list[_T]:
        """Run native calls on the thread pool, halting them on an interrupt."""
        self.arrays.set_halt(is_halted=False)
        return self._pool.call(partial(self.arrays.set_halt, is_halted=True), *calls)

    # # The slow path

    def _grow_table(self) -> None:
        if not self.arrays.grow_table(self._context[SearchField.WANTED]):
            raise _Stop(Reason.MEMORY)
        stored = self.arrays.stored
        for start in range(0, stored, _REHASH_BATCH):
            self._kernel.refill(self._context.address, start, min(start + _REHASH_BATCH, stored))
            self._look_up()

    def _grow_room(self) -> None:
        capacity, size = 2 * self._buffers[0].room, self.arrays.left // self._config.workers
        if capacity > max_buffer_capacity(self._kernel.words, self._kernel.indexes, size):
            raise _Stop(Reason.MEMORY)
        self._buffers = self._desks_of(capacity)

    def _desks_of(self, capacity: int) -> list[WorkerBuffers]:
        words, id_format = self._kernel.words, self._kernel.indexes
        return [WorkerBuffers(n, words, id_format, capacity) for n in range(self._config.workers)]

    def _expand_slowly(self, state_id: int) -> None:
        expansion = self._fallback.expand(self.arrays.state(state_id))
        steps, raised = expansion.steps, expansion.raised
        self._context[SearchField.ALWAYS] &= sum(
            {1 << action for action, _ in steps if action < MAX_TRACKED_ACTIONS}
        )
        if raised is None:
            self._follow(steps, state_id)
            if not steps:
                self._judge_stuck(state_id)
            return
        self._follow(steps[:raised], state_id)  # a limit may end the search here
        if self._first_step_error is None:
            self._first_step_error = state_id
        self._follow(steps[raised:], state_id)

    def _judge_stuck(self, state_id: int) -> None:
        bits = self._fallback.stuck(self.arrays.state(state_id))
        if bits >> RAISED and self._first_final_error is None:
            self._first_final_error = state_id
        self.arrays.note(bits & 1 << DEADLOCK, state_id)

    def _begin(self, batch: bytes) -> None:
        buffers = self._buffers[0]
        size = buffers.room * buffers.words * 8
        for offset in range(0, len(batch), size):
            count = buffers.put_all(
                self._config.actions, self._kernel.indexes.no_parent, batch[offset : offset + size]
            )
            self._add_all(buffers, count)
        self._look_up()

    def _follow(self, steps: Sequence[tuple[int, int]], parent: int) -> None:
        buffers = self._buffers[0]
        for offset in range(0, len(steps), buffers.room):
            chunk = steps[offset : offset + buffers.room]
            for position, (action, packed) in enumerate(chunk):
                buffers.put(position, action, parent, packed)
            self._add_all(buffers, len(chunk))

    def _add_all(self, buffers: WorkerBuffers, count: int) -> None:
        """Insert the first `count` successors in the buffers."""
        start = 0
        while start < count:
            insert = partial(self.arrays.insert_batch, self._kernel, buffers, start, count)
            ((status, position),) = self._call(insert)
            start = self._after(status, buffers, position, count)
            self._look_up()

    def _after(self, status: Status, buffers: WorkerBuffers, position: int, count: int) -> int:
        """Handle the status of an insertion; return the position at which to continue."""
        match status:
            case Status.FULL:
                self._grow_table()
                return position
            case Status.HARD:
                self._judge_hard(buffers, position)
                return position + 1
            case Status.LIMIT:
                raise self._at_limit(buffers)
            case _:
                return count

    def _at_limit(self, buffers: WorkerBuffers) -> _Stop:
        """Mark the parent of the first state beyond the limit as not fully expanded."""
        parent = buffers.parents[self._context[SearchField.POSITION]]
        if parent != self.arrays.indexes.no_parent:
            self._expanded = parent
        return _Stop(Reason.STATES)

    def _judge_hard(self, buffers: WorkerBuffers, position: int) -> None:
        """Insert the successor at `position`, with its claims evaluated by the fallback."""
        parent, after = buffers.parents[position], buffers.state(position)
        step_bits = buffers.step_bits[position]
        if step_bits >> UNMATCHED == _MAPPED_ONLY:
            step_bits &= (1 << UNMATCHED) - 1
            step_bits |= self._fallback.judge_mapped(self.arrays.state(parent), after)
        elif step_bits >> RAISED:
            seen = self._context[SearchField.STEPS_SEEN]
            step_bits = self._fallback.judge_step(self.arrays.state(parent), after, seen)
        single = self._slow_path_buffer
        single.put(0, buffers.actions[position], parent, after)
        bits = buffers.bits[position]
        if bits >> RAISED:
            bits = self._fallback.judge(after, self._context[SearchField.SEEN])
        single.bits[0], single.step_bits[0] = bits, step_bits
        single.numbers[WorkerField.START], single.numbers[WorkerField.COUNT] = 0, 1
        done = 0
        while not done:
            status = self._kernel.admit(self._context.address, single.numbers.address)
            done = self._after(Status(status), single, self._context[SearchField.POSITION], 1)
        if bits >> RAISED:
            self._fallback.keep()

    # Progress

    def _look_up(self) -> None:
        reason = self._monitor.reached(self._progress)
        if self.arrays.used - self._bytes_at_last_check > _MEMORY_CHECK_INTERVAL_BYTES:
            self._bytes_at_last_check = self.arrays.used
            if is_memory_low():
                reason = Reason.MEMORY
        if reason is not None:
            raise _Stop(reason)

    def _progress(self, seconds: float) -> Progress:
        arrays = self.arrays
        frontier = arrays.stored - self._expanded
        generated = self._context[SearchField.GENERATED]
        return Progress(arrays.distinct, generated, frontier, self._depth, seconds)

    def result(self, stopped: Reason | None) -> SearchResult:
        arrays = self.arrays
        return SearchResult(
            distinct=arrays.distinct,
            generated=self._context[SearchField.GENERATED],
            depth=self._max_depth,
            taken=arrays.taken,
            stopped=stopped,
            expanded=self._expanded,
            always=self._context[SearchField.ALWAYS],
            first=arrays.first(),
            steps=arrays.first_steps(),
            raising=self._first_step_error,
            unclear=self._first_final_error,
            bytes=arrays.used,
            arrays=arrays,
            kernels=tuple(self._kernels),
        )
