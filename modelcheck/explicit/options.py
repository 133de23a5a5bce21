"""Search options shared by all explicit-state engines."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Result

if TYPE_CHECKING:
    from collections.abc import Callable


@dataclass(frozen=True, slots=True)
class Options:
    """Which claims a search checks, and within which limits.

    `properties` selects claims, covers and `deadlock`; `None` selects all.  Without `keep_going`
    the search stops after the level of the first violation.  `needs_fairness` computes the fairness
    that each liveness claim needs.  `shows_covers` picks the best witness of every cover, not only
    of those named in `properties`.  Without `picks_best_traces`, as in the gate, any shortest trace
    will do.  `suggests_fairness` computes, for violated liveness claims only, the fairness of
    actions other than faults under which they would hold.  With `finds_lassos_early`, liveness is
    also checked during the search, and when time, memory or Ctrl-C ends it.  A search in
    memory stops after the level in which the cover or safety claim `goal` has a hit.
    `on_searched` receives an `engines.searched.Searched` for each search, to cross-check it.
    `on_violation` receives the result so far, whenever a search in memory goes on after finding a
    violation of a safety claim.
    """

    limits: Limits = NO_LIMITS
    keep_going: bool = False
    properties: frozenset[str] | None = None
    needs_fairness: bool = False
    shows_covers: bool = False
    picks_best_traces: bool = True
    suggests_fairness: bool = False
    finds_lassos_early: bool = True
    goal: str | None = None
    on_searched: Callable[[Any], None] | None = field(default=None, compare=False)
    on_violation: Callable[[Result], None] | None = field(default=None, compare=False)
