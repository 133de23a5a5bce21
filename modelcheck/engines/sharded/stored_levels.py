"""Sweeps over the stored levels of a sharded search: paths, repartitioning, hidden deadlocks.

Shards keep no parents.  A path is rebuilt backwards: each level is expanded again until it yields
the state that follows it, for all paths in one sweep.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain
from typing import Final

from modelcheck.engines.native.abi.state_layout import WORD_BITS
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec
from modelcheck.engines.native.search import hidden_deadlock
from modelcheck.engines.native.search.interface import ShardedResult
from modelcheck.engines.native.search.state_store import StoredStates
from modelcheck.engines.python.hidden_deadlock import CYCLE_SEARCH_LIMIT, closed_subset
from modelcheck.engines.sharded import messages
from modelcheck.engines.sharded import record as records
from modelcheck.engines.sharded.cluster import Cluster
from modelcheck.engines.sharded.frontier import EXCLUDED_LEVEL
from modelcheck.engines.sharded.messages import NodeProgram, Report, Tally
from modelcheck.engines.sharded.node import Node
from modelcheck.engines.sharded.spec_code import SpecCode
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

SLICE_S: Final = 0.2
"""The target duration of a call on the nodes."""
_IDLE_STATE_LIMIT: Final = 100_000
"""The most idle states that are searched for a hidden deadlock, which happens in memory.

They are taken from the last level back.
"""


def find_parents(
    record: records.SearchRecord, cluster: Cluster, code: SpecCode, poll: Callable[[], None]
) -> Iterator[None]:
    """Extend `record.parents` until every hit has a path; yield after each level.

    Cost: at most that of expanding the levels before the deepest hit once more.
    """
    parents, closed = record.parents, record.with_level_closed()
    hits = (*closed.state_hits.values(), *(source for source, _ in closed.step_hits.values()))
    ends = {_first_known(hit, record) for hit in hits}
    while ends and (depth := max(ends).depth):
        targets = sorted(end.state for end in ends if end.depth == depth)
        found = find_predecessors(cluster, depth - 1, targets, code.slow_path.successors, poll)
        if found.keys() != set(targets):
            message = f"a state at depth {depth} has no predecessor in the store"
            raise InternalError(message)
        parents.update(
            {records.LevelState(depth, state): parent for state, parent in found.items()}
        )
        ends = {_first_known(end, record) for end in ends}
        yield


def _first_known(end: records.LevelState, record: records.SearchRecord) -> records.LevelState:
    """Follow the known parents from `end`; the path is complete if the result has depth 0."""
    while end in record.parents:
        end = records.LevelState(end.depth - 1, record.parents[end])
    return end


@frozen(eq=False)
class StoredLevels(StoredStates):
    """An id is a state with its depth in the bits above it, so no table of ids is needed.

    Only the states on the paths to hits have predecessors.  `sample` has the leading states.
    """

    record: records.SearchRecord
    state_bits: int
    sample: tuple[int, ...]

    @property
    def stored_count(self) -> int:
        return self.record.total.distinct + self.record.total.excluded

    @property
    def distinct_count(self) -> int:
        return self.record.total.distinct

    def state_id(self, located: records.LevelState) -> int:
        return located.depth << self.state_bits | located.state

    def state(self, state_id: int, /) -> int:
        return state_id & (1 << self.state_bits) - 1

    def predecessor(self, state_id: int, /) -> int | None:
        depth = state_id >> self.state_bits
        if not depth:
            return None
        parent = self.record.parents[records.LevelState(depth, self.state(state_id))]
        return self.state_id(records.LevelState(depth - 1, parent))

    def states(self) -> Iterator[int]:
        return iter(self.sample)


def summarise(
    record: records.SearchRecord, code: SpecCode, stopped: Reason | None, sample: tuple[int, ...]
) -> ShardedResult:
    """Return the counts so far, and the hits that have a path.

    Raises: `InternalError` if a hit of an exhaustive search has none.
    """
    depth, record = record.statistics.depth, record.with_level_closed()
    store, total = StoredLevels(record, code.layout.words * WORD_BITS, sample), record.total

    def has_path(end: records.LevelState) -> bool:
        is_complete = not _first_known(end, record).depth
        if not is_complete and stopped is None:
            message = "an exhaustive search has a hit without a path"
            raise InternalError(message)
        return is_complete

    states = {bit: store.state_id(at) for bit, at in record.state_hits.items() if has_path(at)}
    actions = code.program.actions
    return ShardedResult(
        distinct=total.distinct,
        generated=total.generated,
        depth=depth,
        action_counts=(*total.action_counts, *[0] * actions)[:actions],
        stopped=stopped,
        first_step_error=states.pop(records.STEP_ERROR, None),
        first_final_error=states.pop(records.FINAL_ERROR, None),
        hidden_deadlock=states.pop(records.HIDDEN_DEADLOCK, None),
        first_states=states,
        first_steps={
            bit: (store.state_id(before), after)
            for bit, (before, after) in record.step_hits.items()
            if has_path(before)
        },
        covered=total.covered,
        levels=store,
    )


# --- Operations that take several calls on all nodes.  They run on the coordinator.
#
# `poll` is called between time slices, and may raise.


def run_phase(cluster: Cluster, method: Callable[..., Report], *args: object) -> Iterator[Report]:
    """Yield the merged report of each time slice of a method of `Node`, until it is done."""
    while True:
        report = messages.merge_reports(cluster.call(method, *args, SLICE_S))
        if report.needs_exchange:
            cluster.exchange()
        yield report
        if report.is_done:
            return


def _sweep(
    cluster: Cluster, poll: Callable[[], None], method: Callable[..., Report], *args: object
) -> Iterator[Report]:
    cluster.call(Node.rewind)
    for report in run_phase(cluster, method, *args):
        yield report
        poll()


def least_states(cluster: Cluster, depth: int, count: int) -> list[int]:
    """Return the first `count` states of a level, in the order of its runs."""
    states = chain.from_iterable(cluster.call(Node.least_states, depth, count))
    return sorted(states, key=messages.storage_key)[:count]


def find_predecessors(
    cluster: Cluster,
    depth: int,
    targets: Sequence[int],
    successors: Callable[[int], Iterable[int]],
    poll: Callable[[], None],
) -> dict[int, int]:
    """Return the first predecessor in a level, by `storage_key`, of each target that has one.

    `successors` returns the canonical successors of a state on which compiled code bails out.
    """
    known: dict[int, int] = {}  # each time slice sends its current contents
    for report in _sweep(cluster, poll, Node.find_predecessors, depth, targets, known):
        known.update(report.predecessors)
        for state in sorted(report.unexpanded, key=messages.storage_key):
            if any(
                messages.storage_key(state) <= messages.storage_key(known.get(target, state))
                for target in targets
            ):
                steps = ((after, state) for after in set(targets).intersection(successors(state)))
                known.update(messages.first_by_key((*known.items(), *steps)))
                poll()
    return known


def repartition(
    cluster: Cluster, program: NodeProgram, reencoding: str, levels: int, poll: Callable[[], None]
) -> int | None:
    """Load a program with another layout, and move the first `levels` levels into it.

    Candidates and deeper levels are dropped.  If some state does not fit, the
    result is one of them that depends only on the levels, and another call starts again from the
    old layout.  The nodes must not be searched or saved until a call has returned `None`.
    """
    depths = range(EXCLUDED_LEVEL, levels)
    by_node = cluster.call(Node.begin_repartition, program, reencoding, depths)
    included, excluded = (
        {depth: sum(sizes[index][kind] for sizes in by_node) for index, depth in enumerate(depths)}
        for kind in (0, 1)
    )
    for depth in depths:
        is_excluded = depth == EXCLUDED_LEVEL
        sources = excluded if is_excluded else {depth: included[depth]}
        for source in filter(sources.get, sources):
            reports = _sweep(cluster, poll, Node.reencode, source, is_excluded)
            if misfits := [state for report in reports for state in report.unexpanded]:
                # Each is the first misfit of a block, so only this order is independent of blocks.
                return min(misfits, key=messages.storage_key)
        cluster.exchange()
        tally = sum((report.tally for report in _sweep(cluster, poll, Node.close, depth)), Tally())
        if (moved := tally.distinct + tally.excluded) != (size := sum(sources.values())):
            message = f"level {depth} has {size} states, but {moved} in the new layout"
            raise InternalError(message)
    cluster.call(Node.end_repartition)
    return None


def first_hidden_deadlock(
    cluster: Cluster,
    code: CompiledSpec,
    depths: Iterable[int],
    total: Tally,
    poll: Callable[[], None],
) -> tuple[int, int] | None:
    """Return the least depth and state of a hidden deadlock; see `engines.python.hidden_deadlock`.

    `total` is the tally of an exhaustive search, and `depths` are its levels with idle states.
    Levels are examined from the last, because the successors of a hidden deadlock tend to be
    deeper.  With more than `_IDLE_STATE_LIMIT` idle states, a hidden deadlock may be missed.
    """
    final, always = code.bits.masks(None).final, total.always_enabled
    if not hidden_deadlock.can_hide_deadlock(final, total.state_hits, total.action_counts, always):
        return None
    stepper, idle = hidden_deadlock.SingleStepper(code), dict[int, int]()
    for depth in sorted(depths, reverse=True):
        level: list[int] = []
        for report in _sweep(cluster, poll, Node.find_idle, depth, always):
            level += report.idle
            if len(idle) + len(level) > _IDLE_STATE_LIMIT:
                break
        else:
            idle |= dict.fromkeys(level, depth)
            continue
        break
    successors: dict[int, set[int]] = {}
    for state in idle:
        if edges := stepper.successors(state):
            successors[state] = {code.canonicalise(after) for _, after in edges}
    first = min(((idle[state], state) for state in closed_subset(successors)), default=None)
    if first is None or final:
        return first
    return (
        first if hidden_deadlock.has_progress_cycle(_first_states(cluster), code, always) else None
    )


def _first_states(cluster: Cluster) -> list[int]:
    states: list[int] = []
    for depth in range(CYCLE_SEARCH_LIMIT):
        level = least_states(cluster, depth, CYCLE_SEARCH_LIMIT - len(states))
        if not level:
            break
        states += level
    return states
