"""One shard: its candidates, its BFS levels and its visited set, with tiered compaction.

The visited set is a list of disjoint runs, which begins as the runs of the levels. Short runs are
merged geometrically, as in a log-structured merge tree, so that a narrow level reads a few blocks
of a few runs. A wide level reads nearly every block anyway, and merging long runs would store
their states twice, so those are merged only when there are very many.
"""

from __future__ import annotations

import threading
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any, Final, NamedTuple, TypeAlias

from modelcheck.engines.sharded.visited import run_io
from modelcheck.engines.sharded.visited.hash_set import BUCKET_SLOTS, stack_words
from modelcheck.engines.sharded.visited.routines import Routines
from modelcheck.engines.sharded.visited.run import (
    CANDIDATES,
    FORMAT_VERSION,
    LEVELS,
    DamagedRunError,
    Extent,
    SortedRun,
)

Classify: TypeAlias = Callable[[int, int, int], None]
"""Takes the address and the number of some new states, and the address of a zero byte for each.

It sets the bytes of the states to exclude, and must not modify the states.
"""

_TIER_RUNS: Final = 4
_LONG_TIER_RUNS: Final = 64
_LONG_TIER: Final = 0
_SHORTEST_TIER: Final = 4

_COMPACTED_BLOCK_DIVISOR: Final = 8
"""Compacted runs serve point queries, so their blocks are this many times smaller."""
_STATES_PER_BUCKET: Final = 6
_MIN_BUCKETS: Final = 32
_MAX_BUCKETS: Final = 1 << 28
"""It keeps the position of a state within 32 bits."""
_GROWTH: Final = 4


class Level(NamedTuple):
    """The runs of one level; an empty run is `None`."""

    included: SortedRun | None = None
    excluded: SortedRun | None = None

    @property
    def counts(self) -> LevelCounts:
        return LevelCounts(*(0 if run is None else run.states for run in self))


class Shard:
    """The states with one hash prefix. Only `insert` is thread-safe."""

    def __init__(self, io: run_io.RunIO, table_bytes: int) -> None:
        self._io = io
        self._lock = threading.Lock()
        self.table = CandidateTable(io.routines, table_bytes)
        self.candidates: list[SortedRun] = []
        self.levels: dict[int, Level] = {}
        self._visited: list[SortedRun] = []
        self.has_revisit = False
        """Whether a candidate has been found in an earlier level."""

    def insert(self, address: int, count: int) -> None:
        """Add candidates, and spill the table whenever it is full."""
        with self._lock:
            while (taken := self.table.insert(address, count)) < count:
                self.spill_table()
                address, count = address + taken * self._io.routines.state_bytes, count - taken

    def spill_table(self) -> None:
        if self.table.size:
            self.candidates.append(self._io.write(self.table.drain(), CANDIDATES))

    def discard_candidates(self) -> None:
        self.table.clear()
        while self.candidates:
            self._io.storage.release(self.candidates.pop())

    def close_level(self, depth: int, classify: Classify | None, chunk_states: int) -> LevelCounts:
        """Make a level of the candidates that are not visited. Requires: there are candidates."""
        chunks = self._merge_candidates(chunk_states)
        level = self._write_level((self._drop_visited(chunk) for chunk in chunks), classify)
        self.discard_candidates()
        if any(level):
            self.levels[depth] = level
            self._visited.extend(run for run in level if run is not None)
            self._compact()
        return level.counts

    def match_candidates(self, depths: Iterable[int], chunk_states: int) -> bool:
        """Discard the candidates; return whether these levels have them all. Requires: some."""
        levels = (self.levels.get(depth, Level()) for depth in depths)
        runs = [run for level in levels for run in level if run is not None]
        chunks = self._merge_candidates(chunk_states)
        unmatched = sum(run_io.subtract(self._io, chunk, runs) for chunk in chunks)
        self.discard_candidates()
        return unmatched == 0

    def _merge_candidates(self, chunk_states: int) -> run_io.Stream:
        io = self._io
        runs = self.candidates
        self.candidates = []  # a merge that fails may have released some
        self.candidates = runs = run_io.reduce_runs(io, runs)
        total = self.table.size + sum(run.states for run in runs)
        streams: list[run_io.Stream] = [io.read(run) for run in runs]
        if self.table.size:
            streams.append(self.table.drain())
        merged = run_io.union(io.routines, streams, min(total, io.block_states))
        return run_io.rechunk(io.routines, merged, min(total, chunk_states))

    def _drop_visited(self, chunk: run_io.Block) -> run_io.Block:
        new = run_io.Block(chunk.address, run_io.subtract(self._io, chunk, reversed(self._visited)))
        self.has_revisit |= new != chunk
        return new

    def _write_level(self, new: run_io.Stream, classify: Classify | None) -> Level:
        routines = self._io.routines
        with (
            run_io.RunWriter(self._io, LEVELS) as included,
            run_io.RunWriter(self._io, LEVELS) as excluded,
        ):
            for address, count in new:
                kept = count
                if count and classify is not None:
                    flags = run_io.Buffer(count)
                    classify(address, count, flags.address)
                    out = run_io.Buffer(count * routines.state_bytes)
                    dropped = routines.select(address, count, flags.address, 1, out.address)
                    if dropped:
                        excluded.write(out.address, dropped)
                        kept = routines.select(address, count, flags.address, 0, address)
                included.write(address, kept)
            return Level(included.finish(), excluded.finish())

    def _compact(self) -> None:
        while (tier := self._full_tier()) is not None:
            group = f"visited-{sum(run.states for run in tier).bit_length() // 2}"
            block_states = self._io.block_states // _COMPACTED_BLOCK_DIVISOR
            merged = run_io.merge_runs(self._io, tier, group, block_states)
            self._visited = [*(run for run in self._visited if run not in tier), merged]

    def _full_tier(self) -> list[SortedRun] | None:
        tiers: defaultdict[int, list[SortedRun]] = defaultdict(list)
        for run in self._visited:
            is_long = run.group == LEVELS and 4 * run.states >= self._io.block_states
            tier = _LONG_TIER if is_long else max(_SHORTEST_TIER, run.states.bit_length() // 2)
            tiers[tier].append(run)
            if len(tiers[tier]) == (_LONG_TIER_RUNS if is_long else _TIER_RUNS):
                return tiers[tier]
        return None

    # Snapshots

    def snapshot(self, shard: int, shard_count: int) -> ShardSnapshot:
        """Write all runs to files, and describe them. Requires: the table is empty.

        Each entry of `shards` has these keys. It refers to a run by its position in `runs`.

        - `version`: 1.
        - `words`: the number of words in a state.
        - `shard`: `[its number, the number of shards]`.
        - `files`: the names of its segments.
        - `runs`: `[position in files, offset of the block index, blocks, states, CRC-32 of the
          block index]` for each run.
        - `levels`: `[depth, run of states to expand, run of states outside a constraint]`. An empty
          run is `null`. Depth -1 has the excluded states of converted levels.
        - `visited`: disjoint runs whose union is that of the levels.
        - `candidates`: runs of successors for the open level, which may overlap.
        """
        runs: dict[SortedRun, int] = {}
        files: dict[str, int] = {}

        def number(run: SortedRun | None) -> int | None:
            return None if run is None else runs.setdefault(run, len(runs))

        references = {
            "levels": [[depth, *map(number, level)] for depth, level in self.levels.items()],
            "visited": [number(run) for run in self._visited],
            "candidates": [number(run) for run in self.candidates],
        }
        extents = map(self._io.storage.persist, runs)
        rows = [[files.setdefault(file, len(files)), *rest] for file, *rest in extents]
        return {**self._header(shard, shard_count), "files": [*files], "runs": rows, **references}

    def restore(self, snapshot: ShardSnapshot, shard: int, shard_count: int) -> None:
        """Load a snapshot into an empty shard. Raises: `DamagedRunError`."""
        if any(
            snapshot.get(key) != value for key, value in self._header(shard, shard_count).items()
        ):
            raise DamagedRunError(None, f"the record of shard {shard} describes other states")
        try:
            self._load(snapshot)
        except (KeyError, IndexError, TypeError, ValueError) as error:
            raise DamagedRunError(None, f"the record of shard {shard} is malformed") from error
        visited = sum(run.states for run in self._visited)
        if visited != sum(sum(level.counts) for level in self.levels.values()):
            raise DamagedRunError(None, f"the levels of shard {shard} differ from its visited set")

    def _load(self, snapshot: ShardSnapshot) -> None:
        of_levels = {number for _, *numbers in snapshot["levels"] for number in numbers}
        storage, words = self._io.storage, self._io.routines.words
        runs = [
            storage.load(extent, words, LEVELS if number in of_levels else CANDIDATES)
            for number, extent in enumerate(snapshot_extents(snapshot))
        ]
        self.levels = {
            depth: Level(*(None if number is None else runs[number] for number in numbers))
            for depth, *numbers in snapshot["levels"]
        }
        self._visited = [runs[number] for number in snapshot["visited"]]
        self.candidates = [runs[number] for number in snapshot["candidates"]]

    def _header(self, shard: int, shard_count: int) -> ShardSnapshot:
        words = self._io.routines.words
        return {"version": FORMAT_VERSION, "words": words, "shard": [shard, shard_count]}


class CandidateTable:
    """A set of at most `max_bytes`. It is not thread-safe."""

    def __init__(self, routines: Routines, max_bytes: int) -> None:
        self._routines = routines
        self._stored_bytes = 0 if routines.words == 1 else _STATES_PER_BUCKET * routines.state_bytes
        self._bucket_bytes = 8 * BUCKET_SLOTS + self._stored_bytes
        self._max_buckets = min(_MAX_BUCKETS, max(_MIN_BUCKETS, max_bytes // self._bucket_bytes))
        self._previous_size = 0
        self._buckets = 0
        self._slots = self._stored = run_io.Buffer(0)
        self.size = 0

    @property
    def memory_bytes(self) -> int:
        return self._buckets * self._bucket_bytes

    def insert(self, address: int, count: int) -> int:
        """Insert states until the table is full, and return how many were taken."""
        done = 0
        while done < count:
            capacity = self._buckets * _STATES_PER_BUCKET
            if capacity - self.size <= min(count - done - 1, capacity // 16):
                if self._buckets == self._max_buckets:
                    break
                self._grow(count - done)
                continue
            step = min(count - done, capacity - self.size)
            self._insert(address + done * self._routines.state_bytes, step)
            done += step
        return done

    def drain(self) -> run_io.Stream:
        """Empty a table that is not empty, and return its states in order."""
        routines, count = self._routines, self.size
        self._previous_size = count
        states = self._take()
        items = states if routines.words == 1 else run_io.Buffer(8 * count)
        scratch, stack = run_io.Buffer(8 * count), run_io.Buffer(8 * stack_words(count))
        routines.sort(states.address, count, items.address, scratch.address, stack.address)
        return _sorted_stream(routines, states, items, count)

    def clear(self) -> None:
        self._slots = self._stored = run_io.Buffer(0)
        self._buckets = self.size = 0

    def _insert(self, address: int, count: int) -> None:
        self.size = self._routines.insert(
            self._slots.address, self._buckets, self._stored.address, self.size, address, count
        )

    def _take(self) -> run_io.Buffer:
        """Empty the table, and return its states."""
        states = self._stored
        if self._routines.words == 1 and self.size:
            states = run_io.Buffer(8 * (self.size + 1))
            self._routines.extract(self._slots.address, self._buckets, states.address)
        self.clear()
        return states

    def _grow(self, incoming: int) -> None:
        # Consecutive levels have similar sizes, so most tables never grow again.
        expected = max(self.size + incoming, 2 * self._previous_size)
        wanted = max(_MIN_BUCKETS, _GROWTH * self._buckets, expected // _STATES_PER_BUCKET + 1)
        count, states = self.size, self._take()
        buckets = min(wanted, self._max_buckets)
        self._slots = run_io.Buffer(8 * (BUCKET_SLOTS * buckets + 1))
        self._stored = run_io.Buffer(buckets * self._stored_bytes)
        self._buckets = buckets
        self._insert(states.address, count)


def _sorted_stream(
    routines: Routines, states: run_io.Buffer, items: run_io.Buffer, count: int
) -> run_io.Stream:
    if routines.words == 1:
        yield run_io.Block(states.address, count)
        return
    out = run_io.Buffer(count * routines.state_bytes)
    routines.gather(states.address, count, items.address, out.address)
    del states, items
    yield run_io.Block(out.address, count)


# --- The JSON record of one shard.
#
#     version      `run.FORMAT_VERSION`
#     words        the 64-bit words of a state
#     shard        [the shard, the number of shards]
#     files        the names of segment files
#     runs         [file, offset of the index, blocks, states, CRC-32 of the index] for each run
#     levels       [depth, run to expand or null, run of excluded states or null], by depth
#     visited      disjoint runs whose union is that of the levels
#     candidates   runs of successors for the next level, which may overlap
#
# Files and runs are referred to by their positions in `files` and `runs`.

ShardSnapshot: TypeAlias = dict[str, Any]
"""The values are JSON."""


class LevelCounts(NamedTuple):
    """The new states of a level: those to expand, and those that are only visited."""

    included: int
    excluded: int


def snapshot_extents(snapshot: ShardSnapshot) -> list[Extent]:
    return [Extent(snapshot["files"][file], *rest) for file, *rest in snapshot["runs"]]
