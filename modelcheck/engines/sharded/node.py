"""A node of a sharded BFS: expands the frontier of its shards, and removes their duplicates.

Duplicate detection is delayed (Korf, "Best-first frontier search with delayed duplicate
detection", AAAI 2004), and states are partitioned by hash (Stern and Dill, "Parallelizing the
Murphi verifier", CAV 1997).  A level takes three phases:

    expand(depth)       the successors of the level become candidates of their shards
    flush, receive      the candidates of other nodes' shards go to their owners
    close(depth + 1)    the candidates that were never visited become the next level

Every method is called on all nodes with the same arguments, and takes and returns picklable data.
One with `seconds` does some work, returns about then, and is repeated until its report `is_done`.
After an exception a node can only be stopped, or after `MemoryError` abandon its level.
"""

from __future__ import annotations

import ctypes
import heapq
import time
from array import array
from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from threading import Lock
from typing import Final

from modelcheck.engines.native.abi.monitor import BACK_EDGE
from modelcheck.engines.native.jit.compiler import NativeFunction
from modelcheck.engines.native.jit.tiered_compilation import load_reencoding
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.engines.native.search.state_store import WORD_BYTES
from modelcheck.engines.native.search.thread_pool import ThreadPool
from modelcheck.engines.sharded import frontier as frontiers
from modelcheck.engines.sharded import messages
from modelcheck.engines.sharded.messages import NodeConfig
from modelcheck.engines.sharded.visited.routines import load_routines
from modelcheck.engines.sharded.visited.run import shard_of
from modelcheck.engines.sharded.visited.shard import LevelCounts
from modelcheck.engines.sharded.visited.shard_set import ShardSet, batch_states
from modelcheck.engines.sharded.visited.storage import Storage
from modelcheck.engines.sharded.worker import Sink, TieredKernel, Worker
from modelcheck.host.resources import resident_bytes
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

_PARALLEL_STATES: Final = 2048
"""A smaller level is processed by the calling thread alone."""

_EVENTS_PER_SLICE: Final = 4096
"""A thread ends its time slice with the block in which it has found this many events."""

_THREAD_BYTES: Final = 4 << 20
"""The buffers and caches of a worker, and its compression contexts."""

_INTERPRETER_BYTES: Final = 12 << 20
"""Reports, snapshots, and the fragmentation of the heap."""

_COMPILER_BYTES: Final = 16 << 20
_COMPILER_BYTES_PER_IR_BYTE: Final = 40
"""What optimising a program adds to the process."""

_MIN_BUFFER_LIMIT_BYTES: Final = 16 << 20
_OLD_LEVELS_DIVISOR: Final = 8
"""While they are re-encoded, the old levels keep at most this part of the memory budget."""


@frozen
class _Reencoding:
    """The levels in the old layout, and the function that converts their states."""

    levels: frontiers.NodeLevels
    convert: NativeFunction


class Node:
    """The owner of the shards whose number is `index` modulo `count`."""

    _program: messages.NodeProgram
    _code: TieredKernel
    _levels: frontiers.NodeLevels

    def __init__(self, config: NodeConfig, index: int, count: int) -> None:
        """Start the threads.  Call `load` next."""
        self._config, self._index, self._count = config, index, count
        self._owned = range(index, config.shard_count, count)
        budget = MemoryBudget.available(config.memory_bytes)
        threads = budget.affordable_workers(config.threads, _THREAD_BYTES, share=1 / 8)
        threads = max(threads, min(config.threads, 2))  # The second is always worth its memory.
        self._pool = ThreadPool(threads if threads > 1 else 0)
        self._threads = max(1, self._pool.thread_count)
        self._outbox = Outbox(index, count)
        self._workers: list[Worker] = []
        self._open: list[frontiers.NodeLevels] = []
        self._frontier: frontiers.LevelCursor | None = None
        self._sweep: frontiers.LevelCursor | None = None
        self._reencoding: _Reencoding | None = None
        self._budget_bytes = 0

    def thread_counts(self) -> tuple[int, int]:
        """Return how many threads run, and how many the node was given."""
        return self._threads, self._config.threads

    def load(self, program: messages.NodeProgram) -> None:
        """Compile a program, and empty the shards."""
        self._close_levels()
        self._reencoding = None
        self._compile(program)
        self._budget_bytes = self._spare_bytes()
        self._reset(self._new_levels(program.words, self._budget_bytes))

    def stop(self) -> None:
        """Release the threads, the memory, and the files that no snapshot has named."""
        self._pool.shutdown()
        self._close_levels()

    def _compile(self, program: messages.NodeProgram) -> None:
        self._program, self._code = program, TieredKernel(program, self._config.cache)
        load_routines(program.words)  # now, so that `_spare_bytes` sees what their compilation took

    def _spare_bytes(self) -> int:
        """Return the memory that new shards may take."""
        program, reserve = self._program, _INTERPRETER_BYTES + self._threads * _THREAD_BYTES
        if self._code.kernel.tier.compile_next is not None:
            ir_bytes = (
                len(program.actions_ir) + len(program.claims_ir) + len(program.monitor_ir or "")
            )
            reserve += _COMPILER_BYTES + _COMPILER_BYTES_PER_IR_BYTE * ir_bytes
        return max(0, MemoryBudget.available(self._config.memory_bytes).bytes - reserve)

    def _new_levels(self, words: int, budget_bytes: int) -> frontiers.NodeLevels:
        count, storage = self._config.shard_count, Storage(self._config.folder)
        shards = ShardSet(words, count, self._owned, storage, budget_bytes, self._threads)
        self._open.append(frontiers.NodeLevels(shards, words, self._owned))
        return self._open[-1]

    def _close_levels(self, kept: frontiers.NodeLevels | None = None) -> None:
        for levels in self._open:
            if levels is not kept:
                levels.shards.close()
        self._open = [] if kept is None else [kept]

    def _reset(self, levels: frontiers.NodeLevels) -> None:
        """Go on with other levels.  The workers are new, because their caches are not valid."""
        limit = max(_MIN_BUFFER_LIMIT_BYTES, self._budget_bytes // self._threads)
        self._workers = [Worker(self._program, limit) for _ in range(self._threads)]
        self._levels, self._frontier, self._sweep = levels, None, None
        self._outbox.clear()

    # Expansion

    def add(self, states: bytes) -> None:
        """Add concatenated initial states to the candidates."""
        # Every node gets the same batch, and the exchange routes the states to their owners.
        if self._index == 0:
            buffer = ctypes.create_string_buffer(states)
            address, count = ctypes.addressof(buffer), len(states) // WORD_BYTES
            count = self._code.kernel.canonicalise_states(address, count // self._program.words)
            self._sink(0)(address, count)

    def expand(self, depth: int, seconds: float) -> messages.Report:
        """Add the successors of a closed level to the candidates."""
        if self._frontier is None or self._frontier.depth != depth:
            self._frontier = frontiers.LevelCursor(self._levels, depth)
            if self._program.monitor_ir is not None:
                for worker in self._workers:
                    worker.clear_caches()

        def visit(thread: int, address: int, count: int) -> None:
            self._workers[thread].expand(self._code.kernel, self._sink(thread), address, count)

        return self._visit_blocks(self._frontier, visit, seconds)

    def reset_expansion(self) -> None:
        """Discard the candidates, so that `expand` starts any level from its beginning."""
        self._levels.shards.discard_candidates()
        self._outbox.clear()
        self._frontier = None

    def abandon_level(self) -> None:
        """Discard the candidates and the workers' events.  Only sweeps may follow."""
        self._levels.shards.discard_candidates()
        self._reset(self._levels)

    def add_steps(self, expansions: Sequence[tuple[int, messages.Steps]]) -> messages.Report:
        """Expand states whose steps the slow path has computed."""
        for source, steps in expansions[self._index :: self._count]:
            self._workers[0].take_steps(self._code.kernel, self._sink(0), source, steps)
        return self._report(is_done=True)

    def _sink(self, thread: int) -> Sink:
        self._outbox.is_flushed = False
        return partial(self._levels.shards.add, thread)

    # Exchange

    def flush(self) -> list[Batch]:
        """Return the candidates of each node's shards; this node's own batch is empty."""
        self._outbox.add(self._levels.shards.spill())
        return self._outbox.flush()

    def receive(self, batches: Sequence[Batch]) -> None:
        """Add the candidates from the last `flush` of every node."""
        self._outbox.deliver(batches, self._levels.shards.receive)

    # Closing a level

    def close(self, depth: int, seconds: float) -> messages.Report:
        """Make the unvisited candidates the level `depth`, and evaluate the claims on them.

        Requires: every candidate has been exchanged.
        """
        self._outbox.require_delivered()
        shards, kernel = self._levels.shards, self._code.kernel
        pending = deque(filter(shards.has_candidates, self._owned))
        counts: list[LevelCounts] = []

        def close_shard(thread: int) -> bool:
            judge = partial(self._workers[thread].judge, kernel)
            if self._reencoding is not None:
                judge = _exclude_all if depth == frontiers.EXCLUDED_LEVEL else None
            try:
                shard = pending.popleft()
            except IndexError:
                return False
            counts.append(shards.close_level(shard, depth, judge))
            return True

        is_small = depth > 0 and self._levels.size(depth - 1) < _PARALLEL_STATES
        self._run_slice(close_shard, seconds, is_parallel=not is_small)
        has_back_edge = self._program.monitor_ir is not None and shards.has_revisit
        first = messages.Tally(facts=BACK_EDGE if has_back_edge else 0)
        tally = sum((messages.Tally(*count) for count in counts), first)
        return self._report(tally, is_done=not pending)

    def match_level(self, depth: int, seconds: float) -> messages.Report:
        """Discard the candidates, and report a back edge unless a closed level has them all.

        Requires: every candidate has been exchanged.
        """
        self._outbox.require_delivered()
        shards = self._levels.shards
        pending = deque(filter(shards.has_candidates, self._owned))
        matches: list[bool] = []

        def match_shard(_thread: int) -> bool:
            try:
                shard = pending.popleft()
            except IndexError:
                return False
            # Repartitioning forgets the depths of excluded states, but these lie on no cycle.
            matches.append(shards.match_candidates(shard, (depth, frontiers.EXCLUDED_LEVEL)))
            return True

        self._run_slice(
            match_shard, seconds, is_parallel=self._levels.size(depth) >= _PARALLEL_STATES
        )
        tally = messages.Tally(facts=0 if all(matches) else BACK_EDGE)
        return self._report(tally, is_done=not pending)

    def exclude(self, depth: int, states: Sequence[int]) -> messages.Report:
        """Exclude states of `Report.unjudged` that are outside a constraint."""
        count = 0
        for state in states:
            words = array("Q", state.to_bytes(self._levels.words * WORD_BYTES, "little"))
            shard = shard_of(words, self._config.shard_count)
            if shard in self._owned:
                self._levels.exclude(shard, depth, state)
                count += 1
        return self._report(messages.Tally(distinct=-count, excluded=count), is_done=True)

    # Checkpoints

    def snapshot(self) -> dict[int, messages.ShardSnapshot]:
        """Make this node's shards durable, and return what `restore` needs.

        A shard's `expanded` says how much of a level is expanded, as `[depth, blocks]` or `null`.

        Requires: every candidate has been exchanged, and every bailout handled.
        """
        self._outbox.require_delivered()
        frontier = self._frontier
        return {
            shard: {**snapshot, "expanded": frontier and [frontier.depth, frontier.taken[shard]]}
            for shard, snapshot in self._levels.snapshot().items()
        }

    def live_files(self) -> list[str]:
        """Return the names of the files that this node uses."""
        return sorted({name for levels in self._open for name in levels.shards.live_files()})

    def restore(self, shards: Mapping[int, messages.ShardSnapshot], words: int) -> None:
        """Continue from the snapshots of all shards, which any nodes may have taken.

        If their `words` or layout are not those of the loaded program, repartition next.
        """
        self._close_levels()
        self._reencoding = None
        self._reset(self._new_levels(words, self._budget_bytes))
        self._levels.restore(shards)
        positions = {shard: shards[shard]["expanded"] for shard in self._owned}
        for depth, _ in islice(filter(None, positions.values()), 1):
            taken = {shard: blocks for shard, (_, blocks) in positions.items()}
            self._frontier = frontiers.LevelCursor(self._levels, depth, taken)

    # Sweeps over a stored level

    def find_predecessors(
        self, depth: int, targets: Sequence[int], known: Mapping[int, int], seconds: float
    ) -> messages.Report:
        """Report the first state of a level with a step to each of the canonical `targets`.

        `known` has the first predecessors that any node has found.  Once every target has one,
        the states after the last of them are skipped.
        """
        cursor, found, lock = self._sweep, dict(known), Lock()
        if not isinstance(cursor, frontiers.BoundedCursor):
            cursor = self._sweep = frontiers.BoundedCursor(self._levels, depth)
            for worker in self._workers:
                worker.set_targets(targets)

        def record(steps: list[tuple[int, int]]) -> None:
            with lock:
                found.update(messages.first_by_key((*found.items(), *steps)))
                if len(found) == len(set(targets)):
                    cursor.bound = max(map(messages.storage_key, found.values()), default=())

        def visit(thread: int, address: int, count: int) -> None:
            record(self._workers[thread].find_predecessors(self._code.kernel, address, count))

        record([])
        return replace(self._visit_blocks(cursor, visit, seconds), predecessors=found)

    def find_idle(self, depth: int, always_enabled: int, seconds: float) -> messages.Report:
        """Report the idle states of a level, after the search."""

        def visit(thread: int, address: int, count: int) -> None:
            self._workers[thread].find_idle(self._code.kernel, always_enabled, address, count)

        return self._sweep_level(self._levels, depth, visit, seconds)

    def rewind(self) -> None:
        """Abandon an unfinished sweep."""
        self._sweep = None

    def least_states(self, depth: int, count: int) -> list[int]:
        """Return this node's `count` states of a level with the least `storage_key`."""
        least: list[int] = []
        for shard in self._owned:
            merged = heapq.merge(least, self._levels.states(shard, depth), key=messages.storage_key)
            least = list(islice(merged, count))
        return least

    def level_sizes(self, count: int) -> list[int]:
        """Return the number of this node's states in each of the first levels."""
        return [self._levels.size(depth) for depth in range(count)]

    def find_stored(self, states: Sequence[int]) -> set[int]:
        """Return those of the canonical states that this node has in a level."""
        return self._levels.find(states)

    def _sweep_level(
        self,
        levels: frontiers.NodeLevels,
        depth: int,
        visit: Callable[[int, int, int], None],
        seconds: float,
        *,
        is_excluded: bool = False,
    ) -> messages.Report:
        # A finished sweep stays so until `rewind`, because other nodes may need more calls.
        if self._sweep is None:
            self._sweep = frontiers.LevelCursor(levels, depth, is_excluded=is_excluded)
        return self._visit_blocks(self._sweep, visit, seconds)

    # Repartitioning

    def begin_repartition(
        self, program: messages.NodeProgram, reencoding_ir: str, depths: range
    ) -> list[tuple[int, int]]:
        """Load a program with another layout; return each level's included and excluded states."""
        old = self._levels if self._reencoding is None else self._reencoding.levels
        self._close_levels(kept=old)
        old.shards.discard_candidates()
        is_large = old.shards.memory_bytes > self._budget_bytes // _OLD_LEVELS_DIVISOR
        if is_large and self._config.folder is not None:
            snapshots, old = old.snapshot(), self._new_levels(old.words, 0)
            old.restore(snapshots)
            self._close_levels(kept=old)
        self._compile(program)
        sizes = [(old.size(depth), old.size(depth, is_excluded=True)) for depth in depths]
        convert = load_reencoding(reencoding_ir, sum(map(sum, sizes)), self._config.cache)
        self._reencoding = _Reencoding(old, convert)
        self._reset(self._new_levels(program.words, self._spare_bytes()))
        return sizes

    def reencode(self, depth: int, is_excluded: bool, seconds: float) -> messages.Report:
        """Add the included or the excluded states of an old level to the candidates, in a sweep."""
        if self._reencoding is None:
            message = "no repartitioning has begun"
            raise InternalError(message)
        old, convert = self._reencoding.levels, self._reencoding.convert

        def visit(thread: int, address: int, count: int) -> None:
            worker, sink = self._workers[thread], self._sink(thread)
            worker.reencode(self._code.kernel, convert, old.words, sink, address, count)

        return self._sweep_level(old, depth, visit, seconds, is_excluded=is_excluded)

    def end_repartition(self) -> None:
        """Release the old levels."""
        self._close_levels(kept=self._levels)
        self._reencoding = self._sweep = None

    # Time slices

    def _visit_blocks(
        self, cursor: frontiers.LevelCursor, visit: Callable[[int, int, int], None], seconds: float
    ) -> messages.Report:
        def visit_block(thread: int) -> bool:
            block = cursor.take()
            for address, count in block or ():
                visit(thread, address, count)
            return block is not None

        if not cursor.is_done and self._code.tier_up(seconds):
            self._run_slice(visit_block, seconds, is_parallel=cursor.size >= _PARALLEL_STATES)
        return self._report(is_done=cursor.is_done)

    def _run_slice(self, step: Callable[[int], bool], seconds: float, *, is_parallel: bool) -> None:
        """Call `step(thread)` on each thread, at least once, until it is false or time is up."""
        deadline = time.perf_counter() + seconds

        def halt() -> None:
            nonlocal deadline
            deadline = 0.0

        def run(thread: int) -> float:
            began, worker = time.thread_time(), self._workers[thread]
            while step(thread) and time.perf_counter() < deadline:
                if worker.event_count >= _EVENTS_PER_SLICE:
                    break
            return time.thread_time() - began

        calls = [partial(run, thread) for thread in range(self._threads)]
        times_s = self._pool.run_all(halt, *calls) if is_parallel else [run(0)]
        self._code.cpu_seconds += sum(times_s)

    def _report(self, tally: messages.Tally | None = None, *, is_done: bool) -> messages.Report:
        shards = self._levels.shards
        if self._count > 1:
            self._outbox.add(shards.spill(drain=False))
        own = messages.Report(
            is_done,
            self._outbox.size_bytes > 0,
            replace(tally or messages.Tally(), covered=self._code.kernel.covered_probes()),
            memory_bytes=resident_bytes(),
            disk_bytes=shards.disk_bytes,
        )
        return messages.merge_reports([own, *(worker.take_report() for worker in self._workers)])


def _exclude_all(_states: int, count: int, excluded: int) -> None:
    ctypes.memset(excluded, 1, count)


@frozen(slots=True)
class Batch:
    """The runs that one node sends to another in the exchange `number`, by shard."""

    sender: int
    receiver: int
    number: int
    states: int
    runs: Mapping[int, Sequence[bytes]]


class Outbox:
    """The runs of other nodes' shards, sent in numbered, counted batches so that none is lost."""

    def __init__(self, index: int, count: int) -> None:
        """Create the empty outbox of node `index` of `count`."""
        self._index, self._count = index, count
        self._runs: dict[int, list[bytes]] = {}
        self._flushes = self._deliveries = 0
        self.size_bytes = 0
        self.is_flushed = True
        """False from when the node adds a candidate until the next `flush`."""

    def add(self, runs: Mapping[int, Sequence[bytes]]) -> None:
        """Add runs, by shard."""
        for shard, batches in runs.items():
            self._runs.setdefault(shard, []).extend(batches)
            self.size_bytes += sum(map(len, batches))

    def clear(self) -> None:
        """Discard the runs."""
        self._runs = {}
        self.size_bytes, self.is_flushed = 0, True

    def flush(self) -> list[Batch]:
        """Empty the outbox into one batch for each node."""
        self._flushes += 1
        batches: list[Batch] = []
        for node in range(self._count):
            runs = {at: packed for at, packed in self._runs.items() if at % self._count == node}
            states = sum(batch_states(run) for packed in runs.values() for run in packed)
            batches.append(Batch(self._index, node, self._flushes, states, runs))
        self.clear()
        return batches

    def deliver(
        self, batches: Sequence[Batch], receive: Callable[[int, Iterable[bytes]], int]
    ) -> None:
        """Pass the runs of one exchange to `receive`, which counts their states.

        Raises: `InternalError` unless there is one complete batch from every node.
        """
        self._deliveries += 1
        found = sorted((batch.sender, batch.receiver, batch.number) for batch in batches)
        if found != [(node, self._index, self._deliveries) for node in range(self._count)]:
            message = f"node {self._index} misses a batch of exchange {self._deliveries}"
            raise InternalError(message)
        for batch in batches:
            if sum(receive(*item) for item in batch.runs.items()) != batch.states:
                message = f"a batch from node {batch.sender} to node {self._index} has lost states"
                raise InternalError(message)

    def require_delivered(self) -> None:
        """Check that the node has sent and received all candidates.  Raises: `InternalError`."""
        if self._count > 1 and not (self.is_flushed and self._flushes == self._deliveries):
            message = f"node {self._index} has not exchanged its candidates"
            raise InternalError(message)
