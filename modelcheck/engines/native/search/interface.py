"""Configuration, result and slow-path protocol of the native BFS."""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol, TypeAlias

from modelcheck.engines.native.abi.claim_bits import SHARED_BIT, ClaimBits
from modelcheck.engines.native.capacities.widening import LayoutOverflow
from modelcheck.engines.native.search.array_store import ArrayStateStore
from modelcheck.engines.native.search.monitor import Monitor
from modelcheck.engines.native.search.state_store import WORD_BYTES, StateStore, StoredStates
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.ir.module import Module
from modelcheck.limits import Prefix, Progress
from modelcheck.results.verdict import NO_LIMITS, Limits, Reason
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:  # This module must load without llvmlite.
    from modelcheck.engines.native.jit.compiler import Kernel
    from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec

_REHASH_BATCH: Final = 1 << 18
"""The states that one native call rehashes, so that an interrupt need not wait long."""

NONDETERMINISTIC_STOPS: Final = frozenset(
    {Reason.TIME, Reason.MEMORY, Reason.INTERRUPTED, Reason.NODE_LOST}
)
"""The stop reasons that depend on timing or on the machine."""


class StopSearch(Exception):  # control flow, not an error
    """A search ends between two time slices."""

    def __init__(self, reason: Reason) -> None:
        super().__init__(reason)
        self.reason = reason


class Successors(NamedTuple):
    """The action index and packed target of each step from a state.

    `error_position` counts the steps before the first evaluation error, if there is one.
    """

    steps: Sequence[tuple[int, int]]
    error_position: int | None = None


class Fallback(Protocol):
    """The slow path, for the packed states on which compiled code bails out.

    The `RAISED` bit of a result means that some claim raised.  Any method may raise
    `LayoutOverflow`.
    """

    def expand(self, state: int) -> Successors:
        """Return the successors of a state, in order."""
        ...

    def check_state(self, state: int, seen: int) -> int:
        """Return the claim bits of a state; the covers in `seen` may be skipped."""
        ...

    def commit_errors(self) -> None:
        """Record the errors of the state that was checked last, now that it is stored."""
        ...

    def check_step(self, before: int, after: int, seen: int) -> int:
        """Return the claim bits of a step; the covers in `seen` may be skipped."""
        ...

    def check_refinements(self, before: int, after: int) -> int:
        """Return the bits of the refinements that a step violates."""
        ...

    def check_deadlock(self, state: int) -> int:
        """Return the `DEADLOCK` and `RAISED` bits of a state without successors."""
        ...


class SearchObserver(Protocol):
    """Inspects a running search between its levels, and at fixed points within wide ones."""

    @property
    def is_active(self) -> bool:
        """Whether it may still ask for a pause."""
        ...

    @property
    def next_event_steps(self) -> float:
        """Below this many generated states, it need only see the levels after a new stuck state."""
        ...

    def record_counts(self, search: Prefix, /) -> bool:
        """Return whether the search must pause for `inspect`."""
        ...

    def inspect(self, search: SearchResult, progress: Callable[[float], Progress], /) -> bool:
        """Return whether the search must stop.  No watchdog is running."""
        ...


@frozen(slots=True)
class SearchConfig:
    """The limits and tuning parameters of a native BFS.

    `actions` is their number; `masking_actions` has a bit for each that may hide a deadlock.
    `buckets`, `buffer_capacity` and `initial_work` (transitions per kernel call) are starting
    sizes.  One worker expands a level of fewer than `parallel_threshold` states.  The optimised
    kernel is compiled after `tier_up_s` CPU seconds.  `ignores_symmetry` stores every state even if
    the kernel can canonicalise.
    """

    actions: int
    limits: Limits = NO_LIMITS
    keep_going: bool = False
    workers: int = 1
    masking_actions: int = 0
    buckets: int = 1 << 14
    buffer_capacity: int = 1 << 14
    initial_work: int = 250
    parallel_threshold: int = 2048
    tier_up_s: float = 0.0
    ignores_symmetry: bool = False
    goal_masks: tuple[int, int] = (0, 0)
    """The state bits and step bits that end the search, even with `keep_going`."""
    monitor: Monitor | None = None
    """Receives the facts of the kernel's liveness monitor."""
    records_witnesses: bool = False
    requested_workers: int | None = None
    on_kernel: Callable[[Kernel], None] = lambda _: None
    """Receives the first kernel, and each later tier."""
    successor_hook: tuple[int, int] = (0, 0)
    """The values of `SearchField.SUCCESSOR_HOOK` and `HOOK_CONTEXT`."""


def search_config(
    module: Module,
    options: Options,
    native: EngineOptions,
    code: CompiledSpec,
    masking_actions: int,
) -> SearchConfig:
    """Return the configuration for searching `module` with `code`."""
    return SearchConfig(
        actions=len(module.actions),
        masking_actions=masking_actions,
        limits=options.limits,
        keep_going=options.keep_going,
        workers=native.threads,
        requested_workers=native.workers,
        tier_up_s=code.tier_up_after_s,
        goal_masks=code.bits.named(options.goal),
    )


class Checkpoint(NamedTuple):
    """The level that a search was expanding, with the state `SearchResult.expanded` next.

    The level ends at the id `level_end`.  When it began, there were `distinct` states; its
    successors have this `depth`.  The kernels have run for `cpu_seconds`.
    """

    level_end: int
    distinct: int
    depth: int
    cpu_seconds: float


@frozen(slots=True, eq=False)
class _SearchSummary(ABC):
    """The outcome of a native BFS, in state ids and claim bits.

    `first_states` maps each state bit that was set to its first state, and `first_steps` each step
    bit to the source's id and the packed target.
    `first_step_error` is the first state with a step that raised, and `first_final_error` the first
    without successors in which a `@final` method raised.
    """

    distinct: int
    generated: int
    depth: int
    action_counts: tuple[int, ...]
    stopped: Reason | None
    first_states: Mapping[int, int]
    first_steps: Mapping[int, tuple[int, int]]
    first_step_error: int | None
    first_final_error: int | None

    @property
    @abstractmethod
    def store(self) -> StoredStates:
        """The visited states."""

    def path(self, index: int) -> list[int]:
        """Return the packed states on a shortest path to the state with this id."""
        return [self.store.state(at) for at in self.store.path_to(index)]

    def state(self, index: int) -> int:
        """Return the packed state with this id."""
        return self.store.state(index)

    def states(self) -> Iterator[int]:
        """Yield the packed states within the constraints, level by level."""
        return self.store.states()

    def sets_shared_bit(self, bits: ClaimBits) -> bool:
        """Return whether one of the claims that share a bit is violated."""
        return bool(
            (bits.overflow_states and SHARED_BIT in self.first_states)
            or (bits.overflow_steps and SHARED_BIT in self.first_steps)
        )


@frozen(slots=True, eq=False)
class SearchResult(_SearchSummary):
    """The outcome of a BFS in memory.

    The first `expanded` states are fully expanded.  `bytes` is the size of the store, and `kernels`
    are the tiers that ran.
    """

    expanded: int
    always_enabled: int
    """A bit for each action that is enabled in every non-final state."""
    bytes: int
    arrays: ArrayStateStore
    kernels: tuple[Kernel, ...]
    witnesses: tuple[int, ...] = ()
    """For each branch of the actions, its first state and a few others, if that was asked."""
    overflow: LayoutOverflow | None = None
    """The values that ended the search, as a limit on states would, because they did not fit."""
    checkpoint: Checkpoint | None = None
    """Where the search can go on after that overflow, if it can."""
    is_table_complete: bool = True
    """False if the search stopped during a rehash.  The hash table must then not be used."""

    @property
    def store(self) -> StateStore:
        """The visited states.  Only the drivers of compiled code use `arrays` instead."""
        return self.arrays

    @property
    def counts(self) -> Prefix:
        """The whole search, as a prefix of itself."""
        return Prefix(self.expanded, self.arrays.stored_count, self.distinct, self.generated)

    def has_expanded(self, state: int) -> bool:
        """Return whether a canonical state was expanded.  The table only says where to look."""
        data = state.to_bytes(self.arrays.words * WORD_BYTES, "little")
        found = self.kernels[-1].lookup(self.arrays.context_address, data)
        is_expanded = 0 <= found < self.expanded and not self.store.is_excluded(found)
        return is_expanded and self.state(found) == state

    def truncated(self, prefix: Prefix) -> SearchResult:
        """Return the graph that a limit on states would have left at `prefix`, without copying it.

        Its hash table is complete.  The hits and action counts remain those of the whole search.
        """
        stored = prefix.stored
        arrays = self.arrays.prefix(stored, prefix.distinct, shares_table=self.is_table_complete)
        for start in range(0, 0 if self.is_table_complete else stored, _REHASH_BATCH):
            self.kernels[-1].rehash(
                arrays.context_address, start, min(start + _REHASH_BATCH, stored)
            )
        return replace(
            self,
            arrays=arrays,
            expanded=prefix.expanded,
            distinct=prefix.distinct,
            depth=max(0, bisect_right(arrays.level_starts, prefix.expanded) - 1),
            generated=prefix.generated,
            stopped=Reason.STATES,
            is_table_complete=True,
        )


@frozen(slots=True, eq=False)
class ShardedResult(_SearchSummary):
    """The outcome of a sharded BFS, where "first" is the least state at the least depth.

    `covered` has a bit for each probe that was hit.
    """

    covered: int
    hidden_deadlock: int | None
    levels: StoredStates

    @property
    def store(self) -> StoredStates:
        """The states on the paths to the hits, and a sample of the first levels."""
        return self.levels


AnySearchResult: TypeAlias = SearchResult | ShardedResult
