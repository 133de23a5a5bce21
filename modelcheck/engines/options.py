"""The options of a search: what it checks (`Options`), and how it is run (`EngineOptions`)."""

from __future__ import annotations

from dataclasses import field
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from modelcheck.host.resources import address_space_bytes, available_bytes, usable_cpus
from modelcheck.results.verdict import NO_LIMITS, Limits, Result
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from modelcheck.host.cache import Cache
    from modelcheck.ir.module import Module
    from modelcheck.limits import Prefix


DEFAULT_SEARCH_THREADS: Final = 8
"""A search takes more only on request: its threads commit in turn, so each gains less."""

_ADDRESS_SPACE_PER_THREAD: Final = 256 << 20
"""A thread's stack and `malloc` arena reserve about a third of this."""

_PROCESS_BYTES: Final = 512 << 20
"""The memory that a worker process needs for the compiler and a modest search."""

ALL_TRANSITIONS: Final = (1 << 63) - 2
"""The budget of `--cross-check all`.  Where there is no state graph, it means the default."""


class ShownCovers(Enum):
    """The covers whose witnesses are shown, so that it pays to pick the best of the shortest."""

    NONE = "none"
    SELECTED = "selected"
    """Those that `Options.properties` names."""
    ALL = "all"


@frozen(slots=True, kw_only=True)
class SearchFlags:
    """The options that a request passes to both engines as they are."""

    keep_going: bool = False
    """Whether to go on after the level of the first violation."""
    needs_fairness: bool = False
    """Whether to compute the fairness that each liveness claim needs."""


@frozen(slots=True)
class Options(SearchFlags):
    """Which claims one search checks, and within which limits."""

    limits: Limits = NO_LIMITS
    properties: frozenset[str] | None = None
    """The claims and covers to check, among which `deadlock` counts; `None` selects all."""
    shown_covers: ShownCovers = ShownCovers.SELECTED
    picks_best_traces: bool = True
    """Without it, as in the gate, any shortest trace will do."""
    suggests_fairness: bool = False
    """Whether to compute, for each violated liveness claim, the fairness of actions other than
    faults under which it would hold."""
    finds_lassos_early: bool = True
    """Whether to check liveness also during the search, and when time, memory or Ctrl-C ends it."""
    reduces_liveness: bool = True
    """Whether safety checks may replace the liveness search."""
    warns_of_stuck: bool = False
    """Whether to look for stuck instances even if `properties` is `None`."""
    limits_advice: bool = False
    """Whether advice has a budget of steps; see `AdviceBudget`."""
    tier_trial_steps: int = 0
    """How many steps the Python tier may search before its accelerator takes over."""
    on_poll: Callable[[Prefix, bool], None] | None = field(default=None, compare=False)
    """Regularly receives the Python engine's counts, and whether it has a violation.  May raise."""
    goal: str | None = None
    """A cover or safety claim.  A search in memory stops after the level in which it has a hit."""
    on_searched: Callable[[Any], None] | None = field(default=None, compare=False)
    """Receives a `runner.drivers.searched.Searched` for each search, to cross-check it."""
    on_stored: Callable[[Any], None] | None = field(default=None, compare=False)
    """Receives a `runner.drivers.searched.StoredSearch` for the main search, to profile it."""
    on_violation: Callable[[Result], None] | None = field(default=None, compare=False)
    """Receives the result so far, before and after a new safety violation is replayed, and a
    result with only that claim for any other violation."""
    on_compiled: Callable[[Any], None] | None = field(default=None, compare=False)
    """Receives a `SharedCode` for each layout and tier of a native search in memory."""
    first_capacities: Callable[..., Any] | None = field(default=None, compare=False)
    """Replaces the constructor of `Capacities`, to share an estimate between similar specs."""
    remains: Any = field(default=None, compare=False)
    """The `runner.drivers.searched.Remains` of the search that this one repeats."""

    def checks_stuck(self, module: Module) -> bool:
        """Return whether the implicit check `stuck` follows the search."""
        is_wanted = self.warns_of_stuck or self.properties is not None
        return is_wanted and module.has_stuck_check(self.properties)


class Engine(Enum):
    """The value of `--engine`."""

    AUTO = "auto"
    NATIVE = "native"
    PYTHON = "python"


@frozen
class EngineOptions:
    """Which engine searches, and with which resources."""

    engine: Engine = Engine.AUTO
    uses_symmetry: bool = True
    """Whether the native engine may store one state for each orbit."""
    drops_dead_messages: bool = False
    """Whether to remove the messages that stay ignored: see `runner/dead_messages/`."""
    workers: int | None = None
    """The native engine's thread count per node; with `None`, each node chooses its own."""
    liveness_memo: dict[Any, Any] | None = None  # a `LivenessMemo`, whose module imports this one
    """Searches that share it check the liveness of a model only once."""
    store: Path | None = None
    """The folder of a sharded search.  An engine uses it for one search."""
    cluster: str | None = None
    """An address, as the user typed it."""
    cross_check: int | None = None
    """The number of steps to compare with a live instance: `None` is automatic, 0 compares
    nothing, not even traces, and `ALL_TRANSITIONS` everything."""
    opt_level: OptLevel | None = None
    """`None` selects tiered compilation; see `compile_spec`."""
    custom_cache: Cache | None = None
    """The cache of compiled code to use in place of the user's."""
    keeps_counts: bool = False
    """Whether to do without the optimisations that merge states of the Python tier."""
    is_compressed: bool = False
    """Whether to run the sharded search in memory, without a store or a cluster."""

    @property
    def is_sharded(self) -> bool:
        """Whether to run the sharded search instead of the in-memory one."""
        return self.is_compressed or self.store is not None or self.cluster is not None

    @property
    def threads(self) -> int:
        """The number of search threads on this machine, if memory allows."""
        if self.workers:
            mappable = address_space_bytes() // _ADDRESS_SPACE_PER_THREAD
            return min(self.workers, max_workers(), max(mappable, DEFAULT_SEARCH_THREADS))
        return min(usable_cpus(), DEFAULT_SEARCH_THREADS)

    @property
    def cache(self) -> Cache:
        """The cache of compiled code: `custom_cache`, or else the user's."""
        from modelcheck.host.cache import default_cache  # only compiled code needs it

        return self.custom_cache or default_cache()


DEFAULT_ENGINE_OPTIONS: Final = EngineOptions()


def default_workers() -> int:
    """Return the number of processes for independent jobs: one for each CPU, within memory.

    The CPUs and the memory are those that affinity and cgroup limits leave. Processes that run side
    by side search on one thread each.
    """
    return max(1, min(usable_cpus(), available_bytes() // _PROCESS_BYTES))


def max_workers() -> int:
    """Return the largest worker count that is obeyed.  More would only wait for a CPU."""
    return max(64, 4 * usable_cpus())


class OptLevel(Enum):
    """The optimisation level."""

    NONE = "quick"
    """Compiles in a fifth of the time; runs at a third to a seventh of the speed."""
    LIGHT = "plain"
    """Compiles in half the time; runs at full speed if there is little to optimise."""
    FULL = "full"

    @property
    def llvm_level(self) -> int:
        """LLVM's code generation level."""
        return 0 if self is OptLevel.NONE else 2
