"""Search for lassos in geometrically growing prefixes of a BFS that is still running.

A prefix is a partial graph, as after `--max-depth`: only expanded states are on a lasso, and an
edge to any other state counts as enabled. So a counterexample in it is one of the whole model.

These checks also find a bad prefix of any formula. They begin after the driver's
`_EARLY_CHECK_STEPS`. From then on, the search also checks the path to the first state in which no
fair step is enabled and a claim is still unmet, as soon as it has expanded that state. Symmetry
reduction does not delay that.

The search stops once all temporal claims are violated, if nothing else can be decided. That is so
if `--property` selects only them, or if the spec has no other claims and evidently neither a
deadlock nor an evaluation error. Otherwise, and with `--keep-going` or `--needs-fairness`, it
prints each lasso and goes on. If the whole graph is checked in the end, its counterexample is
reported. If not, the stem is the shortest within the checked prefix.

At a limit, the explored part is checked once more. That may take a fifth more than `--time` (at
most a second), an eighth more than `--memory`, or about a second after Ctrl-C. A second Ctrl-C ends
it.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import replace
from math import inf
from typing import Final, Generic, TypeAlias, TypeVar

from modelcheck.engines.options import Options
from modelcheck.ir.claims import IMPLICIT_CLAIMS, STUCK
from modelcheck.ir.module import Module
from modelcheck.limits import (
    RESOURCE_LIMITS,
    STOP_EXCEPTIONS,
    Deadline,
    Prefix,
    Progress,
    stop_reason,
)
from modelcheck.liveness.result import LivenessResult
from modelcheck.passes.effects import is_trivially_safe
from modelcheck.results.verdict import Inconclusive, PropertyResult, Reason
from modelcheck.source.frozen import frozen

_GROWTH: Final = 3
_LAG: Final = 6
"""Each prefix has `_GROWTH` times the steps of the last, and the search is `_LAG` times as far.

Together the prefixes then have at most a quarter of the steps of the whole graph.
"""

_MIN_RECORDED_GROWTH: Final = 1.1
"""A prefix is recorded if it is this much larger than the last, since levels may be tiny."""

_OVERTIME_SHARE: Final = 0.2
_MIN_OVERTIME_S, _MAX_OVERTIME_S = 0.2, 1.0
"""The last check may outlast the time limit by this share of it, within this range.

No time is reserved for it, since the search might have ended in that time.
"""

_PATIENCE_S: Final = 1.0
"""The processor time for the check after Ctrl-C, and by which checks may outlast the search."""

_Search = TypeVar("_Search")

PrefixCheck: TypeAlias = Callable[[Prefix, Options, Deadline], LivenessResult]
"""Checks the selected liveness claims on a prefix of the search."""


def overtime_deadline(
    module: Module, options: Options, deadline: Deadline, stopped: Reason | None
) -> Deadline:
    """Return the deadline for checking prefixes after one of `RESOURCE_LIMITS`.

    The temporal and the recoverable claims are checked one after the other, and share the time.
    """
    names = options.properties
    has_lassos = module.liveness_claims(names) or module.fair_refinements(names)
    parts = 2 if has_lassos and module.recoverable_claims(names) else 1
    allowed_s = _PATIENCE_S if stopped is Reason.INTERRUPTED else inf
    share_s = _OVERTIME_SHARE * (options.limits.seconds or 0.0)
    overtime_s = max(_MIN_OVERTIME_S, min(_MAX_OVERTIME_S, share_s) / parts)
    return deadline.after_limit(overtime_s, inf).with_processor_budget(allowed_s / parts)


class EarlyDetection:
    """Schedules the liveness checks during one search, and keeps the violations that they find.

    The schedule depends only on the order of the states, so it is the same on every machine.
    """

    def __init__(
        self,
        module: Module,
        options: Options,
        deadline: Deadline,
        min_steps: int,
        level_cost: int = 0,
    ) -> None:
        """Start the schedule.  No check is due before the search has done `min_steps` of work.

        The overhead of a level counts as `level_cost` steps.
        """
        self._options, self._deadline, self._min_steps = options, deadline, min_steps
        self._level_cost, self._overhead = level_cost, 0
        self.is_long = False
        """Whether the search has done that work.  A shorter one runs to its end."""
        self._module, names = module, options.properties
        selected = (*module.liveness_claims(names), *module.fair_refinements(names))
        self._pending = {claim.name for claim in selected if options.finds_lassos_early}
        self._may_stop = (
            bool(self._pending)
            and not _needs_whole_graph(options)
            and _asks_only_liveness(module, options)
        )
        self._violations: dict[str, PropertyResult] = {}
        self._prefixes: list[Prefix] = []
        self._due: Prefix | None = None
        self._checked_steps = self._next_due_steps = 0
        self._start, self._spent_s = time.process_time(), 0.0

    @property
    def is_active(self) -> bool:
        """Whether some claim is still to be checked."""
        return bool(self._pending)

    @property
    def next_event_steps(self) -> float:
        """Below this many generated states, a search may omit its calls of `record_counts`."""
        if not self.is_long:  # Each call adds the overhead of a level.
            return 0
        if not self._pending:
            return inf
        sizes = [prefix.generated for prefix in self._prefixes]
        unchecked = (size for size in sizes if size >= self._checked_steps * _GROWTH)
        due = max(self._next_due_steps, next(unchecked, inf) * _LAG)
        return min(due, max(sizes, default=0) * _MIN_RECORDED_GROWTH)

    def begin_second_search(self) -> None:
        """Start the schedule again, for a search that checks nothing but liveness."""
        self._may_stop = not _needs_whole_graph(self._options)
        self._checked_steps = self._next_due_steps = 0

    def record_counts(self, search: Prefix) -> bool:
        """Record the counts between two expansions; return whether a check is due."""
        prefixes = self._prefixes
        self._overhead = self._overhead + self._level_cost if search.expanded else 0
        self.is_long = search.generated + self._overhead >= self._min_steps
        if not self._pending:  # The first search may have found all violations.
            return self._may_stop and bool(self._violations) and self.is_long
        if not search.expanded:  # The search starts, perhaps again in a wider layout.
            prefixes.clear()
            self._due = None
            return False
        if not prefixes or search.generated >= prefixes[-1].generated * _MIN_RECORDED_GROWTH:
            prefixes.append(search)
        if not self.is_long or search.generated < self._next_due_steps:
            return False
        prefix = self._due or self._largest_prefix(search.generated // _LAG)
        if prefix is None or prefix.generated < self._checked_steps * _GROWTH:
            return False
        self._due = prefix
        return True

    def check_due_prefix(self, check: PrefixCheck, progress: Callable[[float], Progress]) -> bool:
        """Check the prefix that is due; return whether the search has nothing left to find.

        If the search goes on, new violations are sent to the progress observer.
        Raises: `KeyboardInterrupt`.
        """
        prefix, known = self._due, len(self._violations)
        if prefix is None or not self._pending:
            return self._may_stop and not self._pending
        if self._check_within_share(check, prefix) is None:
            self._due, self._checked_steps = None, prefix.generated
            self._next_due_steps = prefix.generated * _GROWTH * _LAG
        else:  # Try the same prefix again later.
            self._next_due_steps = self._prefixes[-1].generated * _GROWTH
        return self._stop_or_report(known, progress)

    def check_now(
        self, check: PrefixCheck, prefix: Prefix, progress: Callable[[float], Progress]
    ) -> bool:
        """Like `check_due_prefix`, for a cheap `check` that is not on the schedule."""
        known = len(self._violations)
        if self._pending:
            self._check_within_share(check, prefix)
        return self._stop_or_report(known, progress)

    def _check_within_share(self, check: PrefixCheck, prefix: Prefix) -> Reason | None:
        start = time.process_time()
        # Liveness can be far slower than the search, and must not starve the other claims.
        search_s = start - self._start - self._spent_s
        credit_s = inf if self._may_stop else search_s - self._spent_s
        share = self._deadline.for_subtask().with_processor_budget(_PATIENCE_S, extra_s=credit_s)
        cutoff = self._check(check, prefix, share)
        self._spent_s += time.process_time() - start
        if cutoff is Reason.INTERRUPTED:
            raise KeyboardInterrupt
        return cutoff

    def _stop_or_report(self, known: int, progress: Callable[[float], Progress]) -> bool:
        if self._may_stop and not self._pending:
            return True
        if found := tuple(self._violations.values())[known:]:
            self._deadline.report(lambda seconds: replace(progress(seconds), violations=found))
        return False

    def finish(
        self, liveness: LivenessResult, stopped: Reason | None, search: Prefix, check: PrefixCheck
    ) -> LivenessResult:
        """Add the violations to `liveness`, the result of the ordinary check after the search.

        If time, memory or Ctrl-C `stopped` the search, ever larger prefixes are checked first,
        for as long as the limits allow.
        """
        if self._pending and stopped in RESOURCE_LIMITS:
            deadline = overtime_deadline(self._module, self._options, self._deadline, stopped)
            for prefix in self._unchecked_prefixes(search):
                if not self._pending or self._check(check, prefix, deadline) is not None:
                    break
        properties = tuple(
            self._violations.get(result.name, result) if _is_cut_off(result) else result
            for result in liveness.properties
        )
        return replace(liveness, properties=properties)

    def _largest_prefix(self, steps: int) -> Prefix | None:
        return next(
            (prefix for prefix in reversed(self._prefixes) if prefix.generated <= steps), None
        )

    def _unchecked_prefixes(self, search: Prefix) -> list[Prefix]:
        """Return geometrically growing prefixes, of which the last is the whole search."""
        prefixes = [search]
        least = max(self._checked_steps, self._min_steps // _LAG**2)
        while (prefix := self._largest_prefix(prefixes[-1].generated // _GROWTH)) is not None:
            if prefix.generated <= least:
                break
            prefixes.append(prefix)
        return prefixes[::-1]

    def _check(self, check: PrefixCheck, prefix: Prefix, deadline: Deadline) -> Reason | None:
        """Record the violations in a prefix; return the limit that cut the check short, if any."""
        # Which fairness a claim needs cannot be told from a prefix.
        options = replace(
            self._options,
            properties=frozenset(self._pending),
            needs_fairness=False,
            suggests_fairness=False,
        )
        try:
            liveness = check(prefix, options, deadline)
        except STOP_EXCEPTIONS as error:
            return stop_reason(error)
        for result in liveness.properties:
            if result.name in self._pending and result.has_violation:
                self._violations[result.name] = result
                self._pending.remove(result.name)
        return liveness.cutoff if liveness.cutoff in RESOURCE_LIMITS else None


@frozen
class EarlyCheck(Generic[_Search]):
    """A schedule, and how to check a prefix of a native search.  It is a `SearchObserver`."""

    detection: EarlyDetection
    prefix_check: Callable[[_Search], PrefixCheck]

    @property
    def is_active(self) -> bool:
        return self.detection.is_active

    @property
    def next_event_steps(self) -> float:
        return self.detection.next_event_steps

    def record_counts(self, search: Prefix, /) -> bool:
        return self.detection.record_counts(search)

    def inspect(self, search: _Search, progress: Callable[[float], Progress], /) -> bool:
        """Run the check that is due; return whether the search must stop."""
        return self.detection.check_due_prefix(self.prefix_check(search), progress)


def _is_cut_off(result: PropertyResult) -> bool:
    verdict = result.verdict
    return isinstance(verdict, Inconclusive) and verdict.reason is not Reason.EVALUATION


def _needs_whole_graph(options: Options) -> bool:
    return options.keep_going or options.needs_fairness or options.suggests_fairness


def _asks_only_liveness(module: Module, options: Options) -> bool:
    """Return whether the rest of the search can decide no selected claim but temporal ones."""
    others = {claim.name for claim in module.claims if claim.kind.is_selectable}
    others |= {refinement.name for refinement in module.refinements}
    if options.properties is None:
        return not others and is_trivially_safe(module)
    others |= {STUCK} if options.checks_stuck(module) else set()
    return options.properties.isdisjoint({*others, *IMPLICIT_CLAIMS})
