"""The level loop of a sharded BFS with delayed duplicate detection (Korf; Stern and Dill).

For each level the nodes expand their part of the frontier, exchange the successors, and close the
level by removing the visited states.  Between two time slices the search is consistent, and can be
checkpointed.  Every decision is taken at the end of a level, from sums and minima, so the result
depends neither on the nodes nor on where a run was interrupted.

A state's shard is a function of its canonical words, so equal states meet in one shard, where all
words are compared.  A level is closed only after every successor of the one before has reached its
owner.  Widening re-encodes and repartitions every stored level.  A checkpoint is taken while all
nodes are idle.  `tests/differential/engines/test_sharded_search.py` varies threads, nodes, memory
and checkpoints.

Lost work is an error: batches are counted, blocks have checksums, and a level must expand as many
states as it holds.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from typing import Final

from modelcheck.engines.native.abi.claim_bits import select_by_mask
from modelcheck.engines.native.abi.kernel_structs import DEADLOCK
from modelcheck.engines.native.abi.monitor import MISSED
from modelcheck.engines.native.abi.packing import unpack_state
from modelcheck.engines.native.abi.state_layout import Layout
from modelcheck.engines.native.capacities.widening import (
    Capacities,
    LayoutOverflow,
    require_capacity,
)
from modelcheck.engines.native.search.interface import NONDETERMINISTIC_STOPS, StopSearch
from modelcheck.engines.native.search.python_fallback import SymmetryUnsound
from modelcheck.engines.native.search.state_store import WORD_BYTES, evenly_spaced
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.sharded import stored_levels
from modelcheck.engines.sharded.cluster import Cluster, NodeLost
from modelcheck.engines.sharded.messages import STUCK, NodeConfig, Report, Tally
from modelcheck.engines.sharded.node import Node
from modelcheck.engines.sharded.record import HIDDEN_DEADLOCK, LevelState, OpenLevel, SearchRecord
from modelcheck.engines.sharded.spec_code import SpecCode, build_spec_code, reencoding_ir
from modelcheck.engines.sharded.store.checkpoint import Checkpoint
from modelcheck.engines.sharded.store.folder import StoreFolder
from modelcheck.engines.sharded.stored_levels import find_parents
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP, SymmetryGroup
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import exempt
from modelcheck.limits import STOP_EXCEPTIONS, CancelledError, Deadline, Progress, stop_reason
from modelcheck.results.verdict import Advice, Reason, Sharding
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

CHECKPOINT_INTERVAL_S: Final = 50.0
"""Leaves time to finish a slice and to write the checkpoint within a minute."""

MAX_RECOVERIES: Final = 5
"""The losses of a node that are survived without a checkpoint in between."""

_TRACE_GRACE_S: Final = 1.0
"""The time for rebuilding the traces to covers after the time limit or an interrupt."""

_SAMPLE_SIZE: Final = 24
"""The states of the frontier from which a widening looks ahead."""


@frozen
class ShardedSearch:
    """What to search, and where.  Without a `folder` there are no checkpoints."""

    system: TransitionSystem
    group: SymmetryGroup
    options: Options
    native: EngineOptions
    deadline: Deadline
    cluster: Cluster
    folder: StoreFolder | None
    monitored: tuple[str, ...] = ()
    """The temporal claims for the liveness monitor."""
    is_settled: Callable[[int], bool] = lambda _: False
    """Whether the monitor's facts leave nothing more to find."""


class Coordinator:
    """Drives the nodes of one search.  Requires: the context of its system is active."""

    def __init__(self, search: ShardedSearch, capacities: Capacities) -> None:
        """`capacities` are those for a search from the start."""
        self._search, self._cluster, self._deadline = search, search.cluster, search.deadline
        self._capacities, self._first_extents = capacities, capacities.extents
        native, folder = search.native, search.folder
        self._config = NodeConfig(
            None if folder is None else folder.segments,
            search.options.limits.memory_bytes,
            native.threads,
            native.cache,
        )
        self.record = SearchRecord()
        self.code: SpecCode | None = None
        """The code for the states in `record`; `None` while there is none."""
        self.sharding = Sharding(None if native.store is None else str(native.store))
        self.sample: tuple[int, ...] = ()
        self.level_sizes: list[int] = []
        self.deep_sample: list[int] = []
        """States of levels from the first to the last, if the options ask for a cross-check."""
        self.last_loss: str | None = None
        self.has_ended = False
        """Whether the search itself is over, so that at most its traces are missing."""
        self.is_repartitioning = False
        """Whether the stored levels are being converted, which no checkpoint can interrupt."""
        self._is_saved = True
        self._memory_bytes = self._recoveries = 0
        self._last_checkpoint = time.monotonic()
        self._grace_until = 0.0
        self._is_tracing_violation = False

    @property
    def group(self) -> SymmetryGroup:
        """The symmetry reduction in use."""
        return self._search.group if self.record.lost_symmetry is None else TRIVIAL_GROUP

    @property
    def has_violation(self) -> bool:
        """Whether an initial state or a complete level has a violation or an evaluation error."""
        refinement = self._code.initial_refinement
        return self.record.has_violation(self._code.program.masks) or (
            refinement is not None and refinement.has_violation
        )

    def run(self, sample_size: int = 0) -> Reason | None:
        """Search, and find the paths to the hits; return why that is incomplete, or `None`.

        `sample` receives up to `sample_size` states of the first levels.
        Raises: `Unsupported`; `ConfigError` for a store or a cluster that cannot be used.
        """
        while True:
            try:
                with current_latch().shield(is_on=False):
                    return self._run_from_checkpoint(sample_size)
            except NodeLost as lost:
                self.last_loss, self._recoveries = str(lost), self._recoveries + 1
                self.sharding = replace(self.sharding, lost_nodes=self.sharding.lost_nodes + 1)
                if self._search.folder is None or self._recoveries > MAX_RECOVERIES:
                    return Reason.NODE_LOST
                self._report(f"{lost}; going back to the last checkpoint")
            except StopSearch as stop:  # the nodes may be in any state, so nothing is saved
                return stop.reason
            except STOP_EXCEPTIONS as error:
                return stop_reason(error)

    def _run_from_checkpoint(self, sample_size: int) -> Reason | None:
        self._restore()
        while True:
            with current_latch().deferred():
                try:
                    outcome = self._search_levels()
                except StopSearch as stop:
                    outcome = stop.reason
                except MemoryError:
                    if not self._search.native.is_compressed:
                        raise
                    self._cluster.call(Node.abandon_level)  # Traces need only the closed levels.
                    outcome = Reason.MEMORY
                except (LayoutOverflow, SymmetryUnsound) as error:
                    outcome = error.with_traceback(None)
                self._checkpoint()
                if not isinstance(outcome, Exception):
                    return self._finish(outcome, sample_size)
            self._overcome(outcome)

    # Levels

    def _search_levels(self) -> Reason | None:
        """Search to the end or a limit.  Raises: `LayoutOverflow`; `SymmetryUnsound`."""
        while True:
            level = self.record.level
            if self.record.depth >= 0 and not level.is_begun:
                self._remonitor_levels()
                if not self.record.frontier:
                    return Reason.CONSTRAINT if self.record.total.excluded else None
                if (reason := self._reason_to_stop()) is not None:
                    return reason
            if not level.is_closing:
                self._expand_level()
            self._close_level()

    def _reason_to_stop(self) -> Reason | None:
        record, options = self.record, self._search.options
        if not options.keep_going and (self.has_violation or self._search.is_settled(record.facts)):
            return Reason.STOPPED
        max_states = options.limits.states
        if max_states is not None and record.total.distinct > max_states:
            return Reason.STATES
        max_depth = options.limits.depth
        return Reason.DEPTH if max_depth is not None and record.depth >= max_depth else None

    def _expand_level(self) -> None:
        record, level = self.record, self.record.level
        if record.depth < 0:
            self._add_initial_states()
        else:
            for report in stored_levels.run_phase(self._cluster, Node.expand, record.depth):
                level.expansion += self._complete(report, record)
                self._end_slice()
            self._raise_obstacle()
            if level.expansion.expanded != record.frontier:
                message = (
                    f"{level.expansion.expanded} of the {record.frontier} states"
                    f" at depth {record.depth} were expanded"
                )
                raise InternalError(message)
        self._cluster.exchange()
        level.is_closing = True

    def _add_initial_states(self) -> None:
        level, size = self.record.level, self._code.layout.words * WORD_BYTES
        position = 0
        for batch in self._code.initial_states.batches():
            new = batch[(level.expansion.generated - position) * size :]
            position += len(batch) // size
            if new:
                self._cluster.call(Node.add, new)
                level.expansion += Tally(generated=len(new) // size)
                self._is_saved = False
            self._end_slice()

    def _close_level(self) -> None:
        level = self.record.level
        for report in stored_levels.run_phase(self._cluster, Node.close, self.record.depth + 1):
            level.closing += self._complete(report, self.record)
            if not report.is_done:
                self._end_slice()
        self._raise_obstacle()
        self.record = self.record.with_level_closed()

    def _remonitor_levels(self) -> None:
        """Expand the levels of another build again, for the facts of this build's monitor.

        Requires: no level is open, since this uses the shards' candidates.
        """
        record, cluster = self.record, self._cluster
        if not self._search.monitored or not record.unmonitored_levels:
            return
        self._report("checking liveness again on the levels that another version has stored")
        while record.unmonitored_levels:
            depth = record.unmonitored_levels - 1
            if not record.is_remonitoring:
                cluster.call(Node.reset_expansion)
                record.is_remonitoring = True
            for method, target in ((Node.expand, depth), (Node.match_level, depth + 1)):
                for report in stored_levels.run_phase(cluster, method, target):
                    scratch = replace(record, level=OpenLevel())  # these steps are counted already
                    record.add_facts(depth, self._complete(report, scratch))
                    if scratch.level.obstacle is not None:  # it leaves states unexpanded
                        record.total += Tally(facts=MISSED)
                    self._end_slice()
                cluster.exchange()
            record.unmonitored_levels, record.is_remonitoring = depth, False
            self._is_saved = False

    def _complete(self, report: Report, record: SearchRecord) -> Tally:
        self._is_saved, self._memory_bytes = False, report.memory_bytes
        if report.disk_bytes != self.sharding.disk_bytes:
            self._note_disk_use(report.disk_bytes)
        return self._code.slow_path.complete(report, record, self._cluster)

    def _raise_obstacle(self) -> None:
        if (obstacle := self.record.level.obstacle) is not None:
            raise self._code.slow_path.explain_obstacle(obstacle, self.record)

    # After the search

    def _finish(self, stopped: Reason | None, sample_size: int) -> Reason | None:
        """Find what the result needs of the stored levels."""
        if stopped in NONDETERMINISTIC_STOPS:
            self._grace_until = time.monotonic() + _TRACE_GRACE_S
        else:
            self.has_ended = True
        total, options = self.record.total, self._search.options
        self._deadline.advice.open(
            total.distinct, total.generated, is_limited=options.limits_advice
        )
        try:
            self._find_paths_to_hits()
            self._take_sample(sample_size)
        except StopSearch as stop:
            self._cluster.call(Node.rewind)
            stopped = stop.reason
        if stopped is None:
            self._advise_on_hidden_deadlock()
        self._checkpoint()
        if options.on_stored is not None:
            with suppress(NodeLost):
                by_node = self._cluster.call(Node.level_sizes, self.record.depth + 1)
                self.level_sizes = [sum(sizes) for sizes in zip(*by_node, strict=True)]
        return stopped

    def _find_paths_to_hits(self) -> None:
        """Find the paths; if a hit is a violation, also in the overtime."""
        closed = self.record.with_level_closed()
        has_lasso = any(key >= STUCK for key in closed.state_hits)
        self._deadline.begin_phase("finding the traces in the stored levels")
        try:
            if has_lasso or closed.has_violation(self._code.program.masks):
                self._is_tracing_violation = True
                self._deadline.allow_overtime()
            self._find_parents()
        finally:
            self._is_tracing_violation = False

    def _find_parents(self) -> None:
        for _ in find_parents(self.record, self._cluster, self._code, self._poll):
            self._is_saved = False
            self._end_slice()

    def _advise_on_hidden_deadlock(self) -> None:
        """Look for a hidden deadlock.  If that is cut short, a resumed search looks again."""
        record = self.record
        is_selected = self._code.program.masks.violations >> DEADLOCK & 1
        if not record.idle_levels or not is_selected or DEADLOCK in record.state_hits:
            return

        def find() -> None:
            try:
                self._find_hidden_deadlock()
            except StopSearch as stop:
                self._cluster.call(Node.rewind)
                record.state_hits.pop(HIDDEN_DEADLOCK, None)  # It has no path yet.
                raise CancelledError(stop.reason) from None

        is_requested = self._search.options.properties is not None
        self._deadline.advise(Advice.HIDDEN_DEADLOCK, find, is_requested=is_requested, polls=True)

    def _find_hidden_deadlock(self) -> None:
        record, code = self.record, self._code
        depths = select_by_mask(range(record.depth), record.idle_levels)
        self._deadline.advice.count(record.total.generated * len(depths) / record.depth)
        hits = {bit: hit.state for bit, hit in record.state_hits.items()}
        total = replace(record.total, state_hits=hits)
        found = stored_levels.first_hidden_deadlock(
            self._cluster, code.compiled, depths, total, self._poll
        )
        if found is not None:
            record.state_hits[HIDDEN_DEADLOCK] = LevelState(*found)
            self._find_parents()
        record.idle_levels, self._is_saved = 0, False

    def _take_sample(self, size: int) -> None:
        states: list[int] = []
        for depth in range(self.record.depth + 1):
            if len(states) >= size:
                break
            states += stored_levels.least_states(self._cluster, depth, size - len(states))
            self._poll()
        self.sample = tuple(states)
        self.deep_sample = []
        if self._search.options.on_searched is not None and self.has_ended:
            for depth in evenly_spaced(self.record.depth, _SAMPLE_SIZE):
                self.deep_sample += stored_levels.least_states(self._cluster, depth, _SAMPLE_SIZE)
                self._poll()

    # Layouts

    @property
    def _code(self) -> SpecCode:
        if self.code is None:
            message = "the sharded search has no code"
            raise InternalError(message)
        return self.code

    def _compile(self) -> SpecCode:
        """Compile for the current capacities, and widen them until the initial refinement fits."""
        search, names = self._search, self._search.options.properties
        while True:
            try:
                return self._deadline.run_with_limits(
                    lambda: build_spec_code(
                        search.system,
                        self._capacities.module,
                        self.group,
                        names,
                        search.native,
                        search.monitored,
                    )
                )
            except LayoutOverflow as overflow:
                self._widen(overflow)

    def _start_afresh(self, record: SearchRecord) -> None:
        self.record, self.code = record, None
        try:
            self.code = self._compile()
        except SymmetryUnsound as unsound:
            self._overcome(unsound)
        else:
            self._cluster.call(Node.load, self.code.program)

    def _overcome(self, obstacle: LayoutOverflow | SymmetryUnsound) -> None:
        """Prepare to repeat the open level in a wider layout, or the search without symmetry."""
        record = self.record
        if isinstance(obstacle, SymmetryUnsound):
            self._capacities.restore(self._first_extents)
            self._start_afresh(SearchRecord(lost_symmetry=obstacle.cause))
        elif record.depth < 0 or record.level.obstacle is None:
            self._widen(obstacle)
            self._start_afresh(SearchRecord(lost_symmetry=record.lost_symmetry))
        else:
            layout = self._code.layout
            frontier = stored_levels.least_states(self._cluster, record.depth, _SAMPLE_SIZE)
            self._widen(obstacle, (record.level.obstacle.state, *frontier), layout)
            self._repartition(self._compile(), layout)

    def _widen(
        self, overflow: LayoutOverflow, states: Iterable[int] = (), layout: Layout | None = None
    ) -> None:
        values = [] if layout is None else [unpack_state(state, layout) for state in states]
        self._deadline.run_with_limits(lambda: self._capacities.widen(overflow, values))

    def _repartition(self, code: SpecCode, old: Layout) -> None:
        """Move the complete levels from the `old` layout to that of `code`."""
        fields, levels = self._search.system.program.module.fields, self.record.depth + 1
        self.is_repartitioning = True
        while True:
            module = self._capacities.module
            with current_latch().deferred():
                misfit = stored_levels.repartition(
                    self._cluster, code.program, reencoding_ir(old, module), levels, self._poll
                )
            if misfit is None:
                break
            try:
                require_capacity(module, zip(fields, unpack_state(misfit, old), strict=True))
            except LayoutOverflow as overflow:  # a dense collection has become sparse
                self._widen(overflow, (misfit,), old)
                code = self._compile()
            else:
                message = "a state that fits the wider layout cannot be re-encoded"
                raise InternalError(message)
        record = self.record.reencoded(lambda state: code.reencode(state, old))
        self.record, self.code, self._is_saved = record, code, False
        self.is_repartitioning = False

    # Checkpoints

    def _restore(self) -> None:
        """Start the nodes, and continue from the last checkpoint if there is one."""
        search, folder = self._search, self._search.folder
        self.has_ended = self.is_repartitioning = False
        checkpoint = None if folder is None or self.sharding.lost_nodes else self._load(folder)
        nodes = self._cluster.start(self._config)
        if requested := search.native.workers:
            for running, given in self._cluster.call(Node.thread_counts):
                # In a cluster, `--workers` is only a limit on the CPUs that a node offers.
                wanted = requested if search.native.cluster is None else given
                self._deadline.report_workers(running, wanted)
        if folder is not None and self.sharding.lost_nodes:  # no file is open any more
            checkpoint = self._load(folder)
        if search.native.cluster is not None:
            self.sharding = replace(self.sharding, nodes=nodes)
        self._is_saved = True
        if checkpoint is None:
            self._capacities.restore(self._first_extents)
            self._start_afresh(SearchRecord())
            return
        self._capacities.restore(checkpoint.extents)
        self.code = None
        code = self._compile()
        is_current = code.layout == checkpoint.layout and (
            # Another build may choose other representatives, which would count as new states.
            checkpoint.is_from_this_build or self.group.order == 1
        )
        # Another build may enumerate the initial states in another order.
        if self.record.depth < 0 and not (is_current and checkpoint.is_from_this_build):
            self._start_afresh(SearchRecord(lost_symmetry=self.record.lost_symmetry))
            return
        self._cluster.call(Node.load, code.program)
        self._cluster.call(Node.restore, checkpoint.shards, checkpoint.layout.words)
        if is_current:
            self.code = code
        else:
            self._repartition(code, checkpoint.layout)

    def _load(self, folder: StoreFolder) -> Checkpoint | None:
        checkpoint = folder.load(self._search.options.limits.depth)
        if checkpoint is None:
            return None
        self.record, self.code = SearchRecord.from_json(checkpoint.search), None
        if not checkpoint.is_from_this_build:
            self.record.forget_facts()  # its monitor, if any, may have checked other things
        self._config = replace(self._config, shard_count=checkpoint.shard_count)
        if not self.sharding.lost_nodes:
            counts = self.record.statistics
            size = sum((folder.segments / file).stat().st_size for file in checkpoint.files)
            self.sharding = replace(self.sharding, resumed=counts, saved=counts)
            self._note_disk_use(size)
            self._report()
        return checkpoint

    @exempt()  # from the supervisor, which would discard the work since the last checkpoint
    def _checkpoint(self) -> None:
        """Complete the record, and commit it with the shards if anything has changed."""
        record, folder, cluster = self.record, self._search.folder, self._cluster
        record.total += Tally(covered=self._code.slow_path.take_coverage())
        start = time.monotonic()
        if folder is not None and not self._is_saved:
            cluster.exchange()
            shards = {n: shard for part in cluster.call(Node.snapshot) for n, shard in part.items()}
            files = {name for names in cluster.call(Node.live_files) for name in names}
            checkpoint = Checkpoint(
                extents=self._capacities.extents,
                layout=self._code.layout,
                shard_count=self._config.shard_count,
                depth=record.depth + record.level.is_begun,
                search=record.to_json(),
                shards=shards,
                files=files,
            )
            folder.commit(checkpoint)
            self._is_saved, self._recoveries = True, 0
            self._note_disk_use(sum((folder.segments / file).stat().st_size for file in files))
            self.sharding = replace(
                self.sharding,
                saved=record.statistics,
                checkpoints=self.sharding.checkpoints + 1,
                checkpoint_s=self.sharding.checkpoint_s + time.monotonic() - start,
            )
        self._last_checkpoint = time.monotonic()

    def _note_disk_use(self, size: int) -> None:
        peak = max(size, self.sharding.peak_disk_bytes)
        self.sharding = replace(self.sharding, disk_bytes=size, peak_disk_bytes=peak)

    # Limits and progress

    def _end_slice(self) -> None:
        self._poll()
        if time.monotonic() - self._last_checkpoint >= CHECKPOINT_INTERVAL_S:
            self._checkpoint()

    def _poll(self) -> None:
        reason = self._deadline.poll(self._progress, checks_memory=False)
        if self._is_tracing_violation and self._deadline.overtime_error() is None:
            return
        if reason is not None and time.monotonic() >= self._grace_until:
            raise StopSearch(reason)

    def _report(self, note: str | None = None) -> None:
        self._deadline.report(lambda seconds: replace(self._progress(seconds), note=note))

    def _progress(self, seconds: float) -> Progress:
        record, counts = self.record, self.record.statistics
        frontier = record.frontier - record.level.expansion.expanded + record.level.closing.distinct
        age_s = time.monotonic() - self._last_checkpoint if self.sharding.checkpoints else None
        return Progress(
            counts.distinct,
            counts.generated,
            frontier,
            record.depth + 1,
            seconds,
            sharding=self.sharding,
            memory_bytes=self._memory_bytes,
            checkpoint_age_s=age_s,
        )
