"""Deterministic, level-synchronous parallel BFS over packed states: the kernel's driver.

Levels are visited one by one, states in the order in which they were found, as the reference
engine does: the same numbers, the same first states, whatever the number of workers.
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
"""How long a call of the kernel should take: between calls, limits are looked at."""

_MAX_WORK_PER_CALL: Final = 1 << 40

_REHASH_BATCH: Final = 1 << 21
_CHUNK_STEPS: Final = 1024
"""How many steps a chunk of states should have."""

_MEMORY_CHECK_INTERVAL_BYTES: Final = 16 << 20
"""The bytes taken between two looks at whether the machine has some left."""

_MAPPED_ONLY: Final = 1 << RAISED - UNMATCHED | 1

_NO_LIMIT: Final = (1 << 64) - 1

_T = TypeVar("_T")


class _Stop(Exception):  # ends the search, and is not an error
    """The search cannot go on, for this reason."""

    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


def search(
    kernel: Kernel,
    meaning: ClaimMasks,
    initial: Iterable[bytes],
    fallback: Fallback,
    effort: SearchConfig,
    watch: LimitMonitor | None = None,
    better: Callable[[], Kernel] | None = None,
    is_broken: Callable[[], bool] = lambda: False,
) -> SearchResult:
    """Visit the states that can be reached from the initial ones: packed, any number at a time.

    The `watch` has the time since the start of the run; without one, it begins here.

    After some time it goes on with the `better` kernel, if there is one.  An initial state may
    show what the kernel knows nothing of, which `is_broken` tells.
    Where the system gives fewer threads than `effort` has workers, fewer work.
    Raises: `MemoryError` if the memory is not enough to begin.
    Cost: time in generated states, memory in distinct states.
    """
    looking = watch or LimitMonitor(effort.limits, None)
    with thread_pool(effort.workers) as crew:
        staffed = replace(effort, workers=max(1, crew.threads))
        running = _Search(kernel, better, meaning, fallback, staffed, looking, crew, is_broken)
        return running.result(running.run(initial))


class _Search:
    def __init__(
        self,
        kernel: Kernel,
        better: Callable[[], Kernel] | None,
        meaning: ClaimMasks,
        fallback: Fallback,
        effort: SearchConfig,
        watch: LimitMonitor,
        crew: ThreadPool,
        is_broken: Callable[[], bool],
    ) -> None:
        self._kernel, self._better = kernel, better
        self._kernels = [kernel]
        self._spent = 0.0
        self._meaning = meaning
        self._fallback = fallback
        self._effort = effort
        self._crew = crew
        self._is_broken = is_broken
        self._watch = watch
        words, indexes = kernel.words, kernel.indexes
        self._desks = self._desks_of(effort.room)
        self._side = WorkerBuffers(effort.workers, words, indexes, 1)
        self.arrays = ArrayStateStore(
            words, indexes, effort.actions, effort.buckets, Budget.of(effort.limits.memory_bytes)
        )
        self._numbers = self.arrays.numbers
        states = effort.limits.states
        self._numbers[SearchField.LIMIT] = _NO_LIMIT if states is None else min(states, _NO_LIMIT)
        self._numbers[SearchField.OUTSIDE_MASK] = meaning.outside
        self._numbers[SearchField.FINAL_MASK] = meaning.final
        self._numbers[SearchField.ALWAYS] = effort.hiding
        self._numbers[SearchField.EVERY] = effort.every_state
        self._work = effort.work
        self._depth = 0
        """Of the states that are being found."""
        self._farthest = 0
        self._expanded = 0
        self._raising: int | None = None
        self._unclear: int | None = None
        self._bytes_looked_at = 0

    def run(self, initial: Iterable[bytes]) -> Reason | None:
        """Visit level after level; give the reason why not all was seen, if there is one."""
        try:
            return self._watch.bounded(lambda: self._levels(initial))
        except _Stop as stop:
            return stop.reason
        except STOP_EXCEPTIONS as end:
            return reason_of(end)

    def _levels(self, initial: Iterable[bytes]) -> Reason | None:
        for piece in initial:
            self._begin(piece)
        distinct = 0
        most = self._effort.limits.depth
        while self.arrays.distinct > distinct:
            distinct = self.arrays.distinct
            self.arrays.begin_level(self._expanded)
            if self._any_violation and not self._effort.keep_going:
                return Reason.STOPPED
            if self._depth == most:
                return Reason.DEPTH
            self._depth += 1
            self._expand_level(self.arrays.stored, distinct)
        self.arrays.begin_level(self._expanded)
        return Reason.CONSTRAINT if self._numbers[SearchField.OUTSIDE] else None

    @property
    def _any_violation(self) -> bool:
        seen, steps = self._numbers[SearchField.SEEN], self._numbers[SearchField.STEPS_SEEN]
        meaning = self._meaning
        said = seen & meaning.violations or steps & meaning.steps
        return (
            bool(said)
            or self._is_broken()
            or self._raising is not None
            or self._unclear is not None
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
                    self._farthest = self._depth
            self._expanded = base
            self._look_up()

    def _resume(self, status: Status, base: int, skip: int, until: int) -> tuple[int, int]:
        """Do what the kernel leaves to be done.

        Gives the state to go on from, and how many of its steps are done.
        """
        at = self._numbers[SearchField.AT]
        match status:
            case Status.DONE:
                return until, 0
            case Status.PAUSE:
                return at, 0
            case Status.FULL:
                self._grow_table()
                return at, skip if at == base else 0
            case Status.ROOM:
                self._grow_room()
                return at, 0
            case Status.SLOW:
                self._expand_slowly(at)
                return at + 1, 0
            case Status.STUCK:
                self._judge_stuck(at)
                return at + 1, 0
            case Status.HARD:
                desk = self._desks[self._numbers[SearchField.WORKER]]
                position = self._numbers[SearchField.POSITION]
                self._judge_hard(desk, position)
                return desk.parents[position], desk.ordinal(position) + 1
            case Status.LIMIT:
                raise self._at_limit(self._desks[self._numbers[SearchField.WORKER]])
            case _:
                assert_never(status)

    def _explore(self, base: int, skip: int, until: int) -> Status:
        """Call the kernel for the states from `base` on, for about a tenth of a second."""
        numbers = self._numbers
        generated = numbers[SearchField.GENERATED]
        for place, value in (
            (SearchField.BASE, base),
            (SearchField.SKIP, skip),
            (SearchField.UNTIL, until),
            (SearchField.CHUNK, self._chunk()),
            (SearchField.PAUSE_AT, generated + self._work),
            (SearchField.STATUS, Status.DONE),
            (SearchField.TICKET, 0),
            (SearchField.TURN, 0),
        ):
            numbers[place] = value
        start = time.perf_counter()
        count = self._effort.workers if until - base >= self._effort.shared else 1
        self._spent += self._call(*(partial(self._expand, desk) for desk in self._desks[:count]))[0]
        spent = time.perf_counter() - start
        if self._better is not None and self._spent > self._effort.patience:
            (self._kernel,), self._better = self._call(self._better), None
            self._kernels.append(self._kernel)
        status = Status(numbers[SearchField.STATUS])
        if status is Status.PAUSE:
            done = (numbers[SearchField.GENERATED] - generated) * _KERNEL_TIME_SLICE_S / spent
            self._work = max(1, min(int(done), 4 * self._work, _MAX_WORK_PER_CALL))
        return status

    def _chunk(self) -> int:
        """Give how many states have about the steps of a chunk."""
        steps = self._numbers[SearchField.GENERATED] // max(1, self._expanded) + 1
        return max(1, min(_CHUNK_STEPS // steps, _CHUNK_STEPS // 4))

    # Each call has the search, so that its memory is there as long as the call runs.

    def _expand(self, desk: WorkerBuffers) -> float:
        """Work at a desk; give the processor time that it takes."""
        began = time.thread_time()
        self._kernel.explore(self._numbers.address, desk.numbers.address)
        return time.thread_time() - began

    def _call(self, *calls: Callable[[], _T]) -> list[_T]:
        """Give what calls of compiled code give, which write into our memory."""
        self.arrays.set_halt(is_halted=False)
        return self._crew.call(partial(self.arrays.set_halt, is_halted=True), *calls)

    # What the kernel leaves to be done

    def _grow_table(self) -> None:
        if not self.arrays.grow_table(self._numbers[SearchField.WANTED]):
            raise _Stop(Reason.MEMORY)
        stored = self.arrays.stored
        for start in range(0, stored, _REHASH_BATCH):
            self._kernel.refill(self._numbers.address, start, min(start + _REHASH_BATCH, stored))
            self._look_up()

    def _grow_room(self) -> None:
        room, size = 2 * self._desks[0].room, self.arrays.left // self._effort.workers
        if room > max_buffer_capacity(self._kernel.words, self._kernel.indexes, size):
            raise _Stop(Reason.MEMORY)
        self._desks = self._desks_of(room)

    def _desks_of(self, room: int) -> list[WorkerBuffers]:
        words, indexes = self._kernel.words, self._kernel.indexes
        return [WorkerBuffers(n, words, indexes, room) for n in range(self._effort.workers)]

    def _expand_slowly(self, at: int) -> None:
        expansion = self._fallback.expand(self.arrays.state(at))
        steps, raised = expansion.steps, expansion.raised
        self._numbers[SearchField.ALWAYS] &= sum(
            {1 << action for action, _ in steps if action < MAX_TRACKED_ACTIONS}
        )
        if raised is None:
            self._follow(steps, at)
            if not steps:
                self._judge_stuck(at)
            return
        self._follow(steps[:raised], at)  # a limit may end the search here
        if self._raising is None:
            self._raising = at
        self._follow(steps[raised:], at)

    def _judge_stuck(self, at: int) -> None:
        said = self._fallback.stuck(self.arrays.state(at))
        if said >> RAISED and self._unclear is None:
            self._unclear = at
        self.arrays.note(said & 1 << DEADLOCK, at)

    def _begin(self, piece: bytes) -> None:
        """Add initial states."""
        desk = self._desks[0]
        size = desk.room * desk.words * 8
        for begin in range(0, len(piece), size):
            count = desk.put_all(
                self._effort.actions, self._kernel.indexes.no_parent, piece[begin : begin + size]
            )
            self._add_all(desk, count)
        self._look_up()

    def _follow(self, steps: Sequence[tuple[int, int]], parent: int) -> None:
        """Add what these steps from a state lead to."""
        desk = self._desks[0]
        for begin in range(0, len(steps), desk.room):
            part = steps[begin : begin + desk.room]
            for position, (action, packed) in enumerate(part):
                desk.put(position, action, parent, packed)
            self._add_all(desk, len(part))

    def _add_all(self, desk: WorkerBuffers, count: int) -> None:
        """Add the first so many that are on a desk."""
        start = 0
        while start < count:
            insert = partial(self.arrays.insert_batch, self._kernel, desk, start, count)
            ((status, position),) = self._call(insert)
            start = self._after(status, desk, position, count)
            self._look_up()

    def _after(self, status: Status, desk: WorkerBuffers, position: int, count: int) -> int:
        """Do what the kernel leaves to be done; give the position to go on from."""
        match status:
            case Status.FULL:
                self._grow_table()
                return position
            case Status.HARD:
                self._judge_hard(desk, position)
                return position + 1
            case Status.LIMIT:
                raise self._at_limit(desk)
            case _:
                return count

    def _at_limit(self, desk: WorkerBuffers) -> _Stop:
        """End in the middle of a state's steps: one more led to one state too many."""
        parent = desk.parents[self._numbers[SearchField.POSITION]]
        if parent != self.arrays.indexes.no_parent:
            self._expanded = parent
        return _Stop(Reason.STATES)

    def _judge_hard(self, desk: WorkerBuffers, position: int) -> None:
        """Add the state at a position, judged by the fallback."""
        parent, after = desk.parents[position], desk.state(position)
        said = desk.step_bits[position]
        if said >> UNMATCHED == _MAPPED_ONLY:
            said &= (1 << UNMATCHED) - 1
            said |= self._fallback.judge_mapped(self.arrays.state(parent), after)
        elif said >> RAISED:
            seen = self._numbers[SearchField.STEPS_SEEN]
            said = self._fallback.judge_step(self.arrays.state(parent), after, seen)
        side = self._side
        side.put(0, desk.actions[position], parent, after)
        bits = desk.bits[position]
        if bits >> RAISED:
            bits = self._fallback.judge(after, self._numbers[SearchField.SEEN])
        side.bits[0], side.step_bits[0] = bits, said
        side.numbers[WorkerField.START], side.numbers[WorkerField.COUNT] = 0, 1
        done = 0
        while not done:
            status = self._kernel.admit(self._numbers.address, side.numbers.address)
            done = self._after(Status(status), side, self._numbers[SearchField.POSITION], 1)
        if bits >> RAISED:
            self._fallback.keep()

    # Progress

    def _look_up(self) -> None:
        """End the search if its time or memory is used up; tell the observer how far it is."""
        reason = self._watch.reached(self._progress)
        if self.arrays.used - self._bytes_looked_at > _MEMORY_CHECK_INTERVAL_BYTES:
            self._bytes_looked_at = self.arrays.used
            if is_memory_low():
                reason = Reason.MEMORY
        if reason is not None:
            raise _Stop(reason)

    def _progress(self, seconds: float) -> Progress:
        arrays = self.arrays
        waiting = arrays.stored - self._expanded
        generated = self._numbers[SearchField.GENERATED]
        return Progress(arrays.distinct, generated, waiting, self._depth, seconds)

    def result(self, stopped: Reason | None) -> SearchResult:
        """Give what was found."""
        arrays = self.arrays
        return SearchResult(
            distinct=arrays.distinct,
            generated=self._numbers[SearchField.GENERATED],
            depth=self._farthest,
            taken=arrays.taken,
            stopped=stopped,
            expanded=self._expanded,
            always=self._numbers[SearchField.ALWAYS],
            first=arrays.first(),
            steps=arrays.first_steps(),
            raising=self._raising,
            unclear=self._unclear,
            bytes=arrays.used,
            arrays=arrays,
            kernels=tuple(self._kernels),
        )
