"""A worker's filter pipeline: drop the successors that are certainly visited, cheapest test first.

    1. self-loops
    2. states in the worker's direct-mapped cache of recent successors
    3. under symmetry, the same for their representatives, with a second cache
    4. states in the hash table

Each stage is one loop that compacts `CANDIDATES`, mostly without branches, and prefetches what the
next one reads.  A successor whose step sets a claim bit for the first time passes every stage.

A cache holds full states that are committed before the worker's current successors.  The driver
therefore has it cleared whenever a worker's batch is discarded.  A state that seems new here is
looked up again when it is committed, so the stages affect only the speed.

The last stage also tells the liveness monitor of a step into an earlier level.  For that, every
target of a level must reach it at least once, so the driver then clears the caches for each level.
The levels that the kernel begins itself bypass them instead.

The caches pay because commuting steps produce most duplicates, and a BFS generates them close
together.  A cache needs no analysis of the spec, and is valid with symmetry, constraints and step
claims.  Workers do not share theirs, so each finds fewer duplicates than a single worker does.

Rejected:

- Move pruning skips a step that commutes with, and is ordered before, the one that discovered the
  state.  `generated`, deadlocks and step claims need every step, so it could save only these
  filters: under 3% on ISIS, Paxos and Raft.  It is also invalid under symmetry.
- States in the table's slots: traces and liveness need states by id, so a one-word state would be
  stored twice, and take more than 16 bytes.
- More tuning: lookups are memory-bound.  Earlier prefetching, software pipelining, other cache
  sizes and a second cache level were no faster.

Algorithm: duplicate filtering by a direct-mapped cache, with batched prefetching.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import nullcontext
from typing import Final

from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.abi.kernel_structs import SearchField, StateIdFormat, WorkerField
from modelcheck.engines.native.abi.monitor import Fact
from modelcheck.engines.native.kernel import hash_table
from modelcheck.engines.native.llvm import dsl
from modelcheck.engines.native.llvm.emitter import LLVMObject

_BRANCH_FREE_WORDS: Final = 4
"""Hashing a self-loop of this size costs less than a mispredicted branch."""

_PREFETCH_WORDS: Final = 32
"""The rest of a longer state is left to the processor's own prefetcher."""

_CACHES: Final = (WorkerField.SUCCESSOR_CACHE, WorkerField.CANONICAL_CACHE)


def define_filters(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define the functions that fill a worker's `CANDIDATES`, their hashes and their claim bits.

    `filter_expanded(search, worker)` takes the output of `gather`, and `filter_given(search,
    worker)` any successors.  Both leave garbage if the search halts.
    """

    def define(name: str, *stages: Callable[[_Stages], None]) -> None:
        def emit_body(code: dsl.FunctionBuilder, search: dsl.Array, worker: dsl.Array) -> None:
            emitter = _Stages(code, words, id_format, search, worker)
            for stage in stages:
                stage(emitter)
            code.ret(0)

        dsl.define_function(module, f"kernel.{name}", (64, 64), emit_body)

    define("filter_visited", _Stages.prefetch_states, _Stages.drop_visited)
    define("filter_expanded", _Stages.drop_self_loops, _Stages.drop_recent, _Stages.look_up)
    define("filter_given", _Stages.take_all, _Stages.look_up)


def seed_caches(code: dsl.FunctionBuilder, words: int, worker: dsl.Array) -> None:
    """Make a worker's cleared caches valid."""
    for cache in _CACHES:
        hash_table.seed_cache(code, words, worker.load_array(cache))


def _prefetch(state: dsl.Array, words: int) -> None:
    """Prefetch each cache line of a state, which need not be aligned."""
    last = min(words, _PREFETCH_WORDS) - 1
    for word in (*range(0, last, kernel_structs.CACHE_LINE_WORDS), last):
        state.offset(word).prefetch()


class _Stages:
    """Emits the stages.  Addresses are loaded once, because LLVM does not hoist them here."""

    def __init__(
        self,
        code: dsl.FunctionBuilder,
        words: int,
        id_format: StateIdFormat,
        search: dsl.Array,
        worker: dsl.Array,
    ) -> None:
        self._code, self._words, self._id_format = code, words, id_format
        self._search, self._worker = search, worker
        self._has_step_claims = dsl.has_function(code.module, "judge_step")
        self._has_symmetry = dsl.has_function(code.module, "canonical")

    def take_all(self) -> None:
        """List every successor, canonicalised and hashed."""
        self._list_successors(lambda _, __: self._code.u64(0).equals(0))
        if self._has_symmetry:
            with self._code.when(self._search[SearchField.NO_SYMMETRY].equals(0)):
                self._canonicalise()

    def drop_self_loops(self) -> None:
        """List the successors that differ from their parents, which are canonical already."""
        code, words = self._code, self._words
        store = self._search.load_array(SearchField.STORE)
        self._list_successors(
            lambda parent, state: hash_table.states_differ(
                code, words, store.offset(parent * words), state
            ).differs(0)
        )

    def drop_recent(self) -> None:
        """Drop the successors in the caches, and canonicalise the others."""
        self._drop_cached(WorkerField.SUCCESSOR_CACHE)
        if self._has_symmetry:
            with self._code.when(self._search[SearchField.NO_SYMMETRY].equals(0)):
                self._canonicalise()
                self._drop_cached(WorkerField.CANONICAL_CACHE)

    def look_up(self) -> None:
        self._code.call("kernel.filter_visited", self._search, self._worker)

    def _list_successors(self, is_kept: Callable[[dsl.U64, dsl.Array], dsl.Bool]) -> None:
        """Count and check every step; list and hash the targets with `is_kept(parent, target)`."""
        code, words, search, worker = self._code, self._words, self._search, self._worker
        out = worker.load_array(WorkerField.SUCCESSORS)
        taken = worker.load_array(WorkerField.ACTION_COUNTS)
        actions = worker.load_array(WorkerField.ACTIONS, kernel_structs.ACTION_ID_BITS)
        parents = worker.load_array(WorkerField.PARENTS, self._id_format.bits)
        candidates = worker.load_array(WorkerField.CANDIDATES, kernel_structs.POSITION_BITS)
        hashes = worker.load_array(WorkerField.HASHES)
        with code.for_range(0, search[SearchField.ACTION_SLOTS]) as action:
            taken[action] = 0
        count, or_new_hit = code.variable(0), self._step_hit_test()
        with code.for_range(worker[WorkerField.START], worker[WorkerField.COUNT]) as position:
            action, parent = actions[position], parents[position]
            state = out.offset(position * words)
            taken[action] = taken[action] + 1
            if self._has_step_claims:
                self._judge_step(position, parent, state)
            keep = or_new_hit(is_kept(parent, state), position)
            with code.when(keep) if words > _BRANCH_FREE_WORDS else nullcontext():
                hashes[position] = hash_table.hash_state(code, words, state)
            # Write always and advance only if kept, which needs no branch.
            candidates[count.get()] = position
            count.set(count.get() + keep.as_u64())
        worker[WorkerField.CANDIDATE_COUNT] = count.get()

    def _judge_step(self, position: dsl.U64, parent: dsl.U64, state: dsl.Array) -> None:
        code, bits = self._code, self._worker.load_array(WorkerField.STEP_BITS)
        self._return_if_halted()
        bits[position] = 0
        with code.when(parent.differs(self._id_format.no_parent)):
            before = self._search.load_array(SearchField.STORE).offset(parent * self._words)
            bits[position] = code.call("judge_step", before, state)

    def _canonicalise(self) -> None:
        hashes = self._worker.load_array(WorkerField.HASHES)

        def visit(position: dsl.U64, state: dsl.Array) -> None:
            self._return_if_halted()
            self._code.call("canonical", state)
            hashes[position] = hash_table.hash_state(self._code, self._words, state)

        self._for_each_candidate(visit)

    def _drop_cached(self, field: WorkerField) -> None:
        """Drop the successors in a cache, and enter the others."""
        code, words = self._code, self._words
        cache, hashes = self._worker.load_array(field), self._worker.load_array(WorkerField.HASHES)

        def entry_at(position: dsl.U64) -> dsl.Array:
            return cache.offset(
                hashes[position].high_product(kernel_structs.cache_entries(words)) * words
            )

        def is_missing(position: dsl.U64, state: dsl.Array) -> dsl.Bool:
            entry = entry_at(position)
            difference = hash_table.states_differ(code, words, entry, state)
            # Entered before it is committed.  That is safe, since a later duplicate is in this
            # batch or a later one, and the cache is cleared if this batch is discarded.
            hash_table.copy_state(code, words, state, entry)
            return difference.differs(0)

        ignores_back_edges = self._search[SearchField.LEVEL_END].equals(0)
        with code.when(ignores_back_edges | self._search[SearchField.LEVELS_BEGUN].equals(0)):
            if words > _BRANCH_FREE_WORDS:  # comparing long states stalls on each entry in turn
                self._for_each_candidate(lambda position, _: _prefetch(entry_at(position), words))
            self._retain(is_missing)

    def prefetch_states(self) -> None:
        """Prefetch the buckets, then the stored state that a tag points to or the next bucket."""
        code, words, id_format, search = self._code, self._words, self._id_format, self._search
        table, buckets = search.load_array(SearchField.TABLE, 8), search[SearchField.BUCKETS]
        store = search.load_array(SearchField.STORE)
        hashes = self._worker.load_array(WorkerField.HASHES)

        def home(position: dsl.U64) -> dsl.Array:
            return hash_table.bucket_at(
                table, hash_table.home_bucket_index(hashes[position], buckets)
            )

        def prefetch_state(position: dsl.U64, _: dsl.Array) -> None:
            bucket = home(position)
            count = hash_table.load_entry_count(bucket)
            matches = hash_table.match_tags(bucket, hashes[position], count)
            # The extra bit keeps the slot inside the bucket when no tag matches.
            slot = (matches | (1 << id_format.slots - 1)).trailing_zeros()
            state_id = code.select(
                matches.equals(0), 0, hash_table.load_state_id(bucket, id_format, slot)
            )
            _prefetch(store.offset(state_id * words), words)
            overflows = matches.equals(0) & count.equals(id_format.slots)
            bucket.offset(overflows.as_u64() * kernel_structs.BUCKET_BYTES).prefetch()

        # Two passes, so that the cache misses of a whole batch overlap: the second reads the
        # buckets that the first has requested.
        self._for_each_candidate(lambda position, _: home(position).prefetch())
        self._for_each_candidate(prefetch_state)

    def drop_visited(self) -> None:
        """Drop the successors in the table, and evaluate the claims on the others."""
        code, search, worker = self._code, self._search, self._worker
        finder = hash_table.Finder(code, self._words, search)
        hashes = worker.load_array(WorkerField.HASHES)
        bits = worker.load_array(WorkerField.STATE_BITS)

        is_monitored = dsl.has_function(code.module, "monitor")
        level_end, back_edges = search[SearchField.LEVEL_END], code.variable(0)

        def is_new(position: dsl.U64, state: dsl.Array) -> dsl.Bool:
            found = finder.find(state, hashes[position])
            if is_monitored:
                back_edges.set(back_edges.get() | (found < level_end).as_u64())
            return found.equals(hash_table.NOT_FOUND)

        def judge(position: dsl.U64, state: dsl.Array) -> None:
            self._return_if_halted()
            bits[position] = code.call("judge", state)

        self._retain(is_new)
        with code.when(back_edges.get().differs(0)):
            search.load_array(SearchField.FACTS).store_release(Fact.BACK_EDGE, 1)
        # Claims are evaluated here, in parallel, although the commit may yet find a duplicate.
        self._for_each_candidate(judge)

    def _for_each_candidate(self, visit: Callable[[dsl.U64, dsl.Array], None]) -> None:
        out = self._worker.load_array(WorkerField.SUCCESSORS)
        candidates = self._worker.load_array(WorkerField.CANDIDATES, kernel_structs.POSITION_BITS)
        with self._code.for_range(0, self._worker[WorkerField.CANDIDATE_COUNT]) as index:
            position = candidates[index]
            visit(position, out.offset(position * self._words))

    def _retain(self, is_kept: Callable[[dsl.U64, dsl.Array], dsl.Bool]) -> None:
        candidates = self._worker.load_array(WorkerField.CANDIDATES, kernel_structs.POSITION_BITS)
        count, or_new_hit = self._code.variable(0), self._step_hit_test()

        def visit(position: dsl.U64, state: dsl.Array) -> None:
            keep = or_new_hit(is_kept(position, state), position)
            candidates[count.get()] = position
            count.set(count.get() + keep.as_u64())

        self._for_each_candidate(visit)
        self._worker[WorkerField.CANDIDATE_COUNT] = count.get()

    def _step_hit_test(self) -> Callable[[dsl.Bool, dsl.U64], dsl.Bool]:
        """Return an emitter of "the condition holds, or the step at a position sets a new bit"."""
        if not self._has_step_claims:
            return lambda condition, _: condition
        bits = self._worker.load_array(WorkerField.STEP_BITS)
        # A bailout may hide other bits, so it counts as new however often it has occurred.
        unseen = self._search[SearchField.STEP_BITS_HIT].inverted() | 1 << kernel_structs.RAISED
        return lambda condition, position: condition | (bits[position] & unseen).differs(0)

    def _return_if_halted(self) -> None:
        with self._code.when(self._search.load_acquire(SearchField.HALT).differs(0)):
            self._worker[WorkerField.CANDIDATE_COUNT] = 0
            self._code.ret(0)
