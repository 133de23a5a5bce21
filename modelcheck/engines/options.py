"""The options of a search: what it checks (`Options`), and how it is run (`EngineOptions`)."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from modelcheck.host.resources import usable_cpus
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Result

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from modelcheck.host.cache import Cache


MAX_WORKERS: Final = 8
"""Beyond this, contention outweighs the extra threads."""

ALL_TRANSITIONS: Final = (1 << 63) - 2
"""The budget of `--cross-check all`.  Where there is no state graph, it means the default."""


@dataclass(frozen=True, slots=True)
class Options:
    """Which claims a search checks, and within which limits.

    `properties` selects claims, covers and `deadlock`; `None` selects all.  Without `keep_going`
    the search stops after the level of the first violation.  `needs_fairness` computes the fairness
    that each liveness claim needs.  `shows_covers` picks the best witness of every cover, not only
    of those named in `properties`, and `hides_covers` of none.  Without `picks_best_traces`, as in
    the gate, any shortest trace will do.  `suggests_fairness` computes, for violated liveness
    claims only, the fairness of actions other than faults under which they would hold.  With
    `finds_lassos_early`, liveness is also checked during the search, and when time, memory or
    Ctrl-C ends it.  A search in memory stops after the level in which the cover or safety claim
    `goal` has a hit.  Without `reduces_liveness`, safety checks never replace the liveness search.
    `on_searched` receives a `runner.drivers.searched.Searched` for each search, to cross-check it.
    `on_violation` receives the result so far, whenever a search in memory goes on after finding a
    violation of a safety claim.
    """

    limits: Limits = NO_LIMITS
    keep_going: bool = False
    properties: frozenset[str] | None = None
    needs_fairness: bool = False
    shows_covers: bool = False
    hides_covers: bool = False
    picks_best_traces: bool = True
    suggests_fairness: bool = False
    finds_lassos_early: bool = True
    reduces_liveness: bool = True
    goal: str | None = None
    on_searched: Callable[[Any], None] | None = field(default=None, compare=False)
    on_violation: Callable[[Result], None] | None = field(default=None, compare=False)


class Engine(Enum):
    """The value of `--engine`."""

    AUTO = "auto"
    NATIVE = "native"
    PYTHON = "python"


@dataclass(frozen=True)
class EngineOptions:
    """Which engine searches, and with which resources.

    `workers` is the native engine's thread count per node; with `None`, each chooses its own.
    Searches that share a `liveness_memo` check the liveness of a model only once.  `store` is a
    folder, which an engine uses for one search, and `cluster` an address as the user typed it.
    `cross_check` is the number of steps to compare with a live instance: `None` is automatic, 0
    compares nothing, not even traces, and `ALL_TRANSITIONS` everything.  `opt_level=None` selects
    tiered compilation; see `compile_spec`.
    """

    engine: Engine = Engine.AUTO
    uses_symmetry: bool = True
    workers: int | None = None
    liveness_memo: dict[Any, Any] | None = None  # a `LivenessMemo`, whose module imports this one
    store: Path | None = None
    cluster: str | None = None
    cross_check: int | None = None
    opt_level: OptLevel | None = None
    custom_cache: Cache | None = None

    @property
    def is_sharded(self) -> bool:
        """Whether to run the sharded search instead of the in-memory one."""
        return self.store is not None or self.cluster is not None

    @property
    def threads(self) -> int:
        """The number of search threads on this machine."""
        return self.workers or default_workers()

    @property
    def cache(self) -> Cache:
        """The cache of compiled code: `custom_cache`, or else the user's."""
        from modelcheck.host.cache import default_cache  # only compiled code needs it

        return self.custom_cache or default_cache()


DEFAULT_ENGINE_OPTIONS: Final = EngineOptions()


def default_workers() -> int:
    """Return the number of usable CPUs, capped at `MAX_WORKERS`."""
    return max(1, min(usable_cpus(), MAX_WORKERS))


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
