"""Search with growing state budgets, and give up on a failing class that exceeds them.

The gate searches on after a violation, to count all states. But a bug often makes the state space
infinite. So `gate/runner.py` calls `search_with_budgets`, which repeats the search with a growing
limit on states. It may *give up*: the result is then *partial*, and a manifest records only its
violations, without counts.

For example, a variant breaks `small` after 3 steps and has infinitely many states. On the Python
tier, `mc gate --write` finds the violation within 1,000 states, tries 16,000 to see whether the
model ends, gives up, and records `violated = {small = 3}`. Later runs of the gate find exactly that
within 1,000 states, and stop there.

Giving up never yields `holds`: it needs a violation, or a manifest whose violations are missing.

`--write` and the gate run the same code, and differ only in the job's expectation:

- If the manifest has counts, the first budget is 4 times its number of states, and at least 1,000.
  A search that exceeds it cannot match the manifest, so it is given up once it has a violation.
- If nothing is recorded, the first budget is 1,000, and the next is large enough to presume that
  the model is infinite. A search with a violation is given up only once it is large.
- If the manifest is partial, the gate tries 1,000, 4,000, 16,000 and so on. It gives up as in the
  second case, or earlier if the violations match or contradict the recorded ones.

Budgets count states in breadth-first order, whatever the workers or the load. The third case tries
every budget of the second, so the gate finds just what `--write` recorded. Users' manifests
therefore depend on the constants below.

Tests: `tests/cli/gate/test_unfinished_searches.py`, where
`test_an_infinite_failing_spec_is_recorded_by_its_violations` takes one spec through all cases.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.engines.options import Options
from modelcheck.gate.comparison import unexpected_violations, violation_lengths
from modelcheck.gate.job import Job
from modelcheck.liveness.early_detection import RESOURCE_LIMITS
from modelcheck.manifests.manifest import LOOP, Expectation, TraceLength
from modelcheck.results.verdict import Reason, Result

_FIRST_BUDGET: Final = 1_000
_GROWTH: Final = 4
_PYTHON_TIER_STATES: Final = 16_000
"""A search of a spec that is not compiled counts as large from this budget on."""
_COMPILED_STATES: Final = 1_024_000
"""The same for a compiled spec, whose states cost far less time."""
_CHAIN_DEPTH: Final = 250
"""The first search also counts as large if it gets this deep.

Each step of such a chain may lengthen a list, so a larger budget could take quadratic time.
"""
_CHEAP_STATES: Final = 2 * _COMPILED_STATES
"""So many states without symmetry reduction are always counted, if a manifest can record them."""


class BudgetedSearch(NamedTuple):
    """The last search of a job, and whether it was given up."""

    options: Options
    result: Result
    was_given_up: bool = False


def search_with_budgets(
    job: Job, loaded: LoadedSpec, options: Options, search: Callable[[Options], Result]
) -> BudgetedSearch:
    """Repeat `search` until it finishes, reaches a limit of `options`, or can be given up.

    `options` must have `keep_going`.  `search` starts afresh at each call, and itself deducts the
    time of earlier attempts.  The caller reuses the returned options for its search with symmetry.
    """
    if not job.may_give_up:  # As for a variant that must violate nothing but its declared claims.
        return BudgetedSearch(options, search(options))
    is_compiled = not loaded.reasons
    policy = _Policy(
        expected=job.expected.with_full_names(loaded.module.claim_names().resolve),
        is_variant=job.is_variant,
        has_recorded_counts=job.recorded_states > 0,
        has_temporal_claims=loaded.module.has_temporal_claims(None),
        large_states=_COMPILED_STATES if is_compiled else _PYTHON_TIER_STATES,
    )
    attempt = _Attempt.within_budget(options, max(_FIRST_BUDGET, _GROWTH * job.recorded_states))
    while options.limits.states is None or attempt.budget <= options.limits.states:
        result = search(attempt.options)
        if attempt.is_final(result):
            return BudgetedSearch(attempt.options, result)
        if attempt.has_seen_all_states(result):
            break  # The model is finite, so it needs no budget.
        if policy.can_give_up(result):
            return BudgetedSearch(attempt.options, result, was_given_up=True)
        attempt = policy.next_attempt(options, attempt, result)
    return BudgetedSearch(options, search(options))


def search_if_cheap(
    job: Job, loaded: LoadedSpec, options: Options, search: Callable[[Options], Result]
) -> BudgetedSearch | None:
    """Do as `search_with_budgets` without symmetry reduction, unless there are too many states.

    That is so if the search exceeds the recorded count, and then reaches a limit.  That on states
    is at most `_CHEAP_STATES`, or four times the recorded count if that is more.
    """
    if job.expected.is_partial or not job.may_give_up:
        return search_with_budgets(job, loaded, options, search)
    allowed = options.limits.states
    cap = min(max(_CHEAP_STATES, _GROWTH * job.recorded_states), allowed or sys.maxsize)
    capped = replace(options, limits=replace(options.limits, states=cap))
    searched = search_with_budgets(job, loaded, capped, search)
    cutoff, states = searched.result.cutoff, searched.result.statistics.distinct
    if searched.was_given_up:
        return searched
    if states > job.recorded_states and (cutoff in {Reason.TIME, Reason.MEMORY} or states >= cap):
        return None
    if cutoff is Reason.STATES and cap != allowed:  # It has ended a further search for some claim.
        return search_with_budgets(job, loaded, options, search)
    return searched


class _Attempt(NamedTuple):
    """One search, which is meant to end early for the reason `planned_stop`."""

    options: Options
    budget: int
    """The limit on states.  An attempt without one carries over that of the attempt before it."""
    planned_stop: Reason

    @classmethod
    def within_budget(cls, options: Options, budget: int) -> _Attempt:
        """Return an attempt that goes on after violations, until it has `budget` states."""
        limits = replace(options.limits, states=budget)
        return cls(replace(options, limits=limits), budget, planned_stop=Reason.STATES)

    @classmethod
    def until_violation(cls, options: Options, last_budget: int) -> _Attempt:
        """Return an attempt that has no budget, but stops at the first violation.

        This spares a large correct model from being searched once for each budget.
        """
        return cls(replace(options, keep_going=False), last_budget, planned_stop=Reason.STOPPED)

    def is_final(self, result: Result) -> bool:
        """Return whether the check finished, or hit a limit that no larger budget would lift."""
        # `cutoff` is only the first limit that any phase hit, so it can mask the other two.
        has_ended_otherwise = result.cutoff is not self.planned_stop
        is_liveness_limited = result.liveness_cutoff in RESOURCE_LIMITS
        has_unreplayed_violation = bool(result.unconfirmed)
        return has_ended_otherwise or is_liveness_limited or has_unreplayed_violation

    def has_seen_all_states(self, result: Result) -> bool:
        """Return whether the main search finished, although the check as a whole was cut short.

        Some claims need a further search after the main one, and the planned stop may end that.
        """
        was_main_search_cut = result.stopped is self.planned_stop
        return not was_main_search_cut or result.statistics.distinct < self.budget


class _Policy(NamedTuple):
    """Decides what follows an unfinished search of one job."""

    expected: Expectation
    """The entry of the manifest.  It `is_partial` if it records only `violated`."""
    is_variant: bool
    """Whether the class is deliberately broken, and must violate each of `expected.violated`."""
    has_recorded_counts: bool
    has_temporal_claims: bool
    large_states: int
    """A model with at least this many states is presumed to be infinite."""

    def can_give_up(self, result: Result) -> bool:
        """Return whether the search suffices to judge the job, or to record it."""
        if result.violated:
            # The budget exceeds any recorded count, so such a manifest cannot match any more.
            return self.has_recorded_counts or self._has_enough_violations(result)
        return self.expected.is_partial and self._is_large(result) and self._has_missed_all(result)

    def next_attempt(self, options: Options, last: _Attempt, result: Result) -> _Attempt:
        """Return the attempt that follows `last`, whose `result` did not allow giving up.

        Two `until_violation` attempts never follow each other, so the budget keeps growing.
        """
        was_budgeted = last.options.keep_going
        if was_budgeted and not self._needs_budget(result):
            return _Attempt.until_violation(options, last.budget)
        budget = self._next_budget(last.budget, result.statistics.distinct)
        return _Attempt.within_budget(options, budget)

    def _needs_budget(self, result: Result) -> bool:
        """Return whether the next attempt cannot simply run until its first violation."""
        # Lassos and missing violations are noticed only after a search has ended.
        needs_end = self.expected.is_partial or self.has_temporal_claims
        is_small = result.statistics.distinct < self.large_states
        return bool(result.violated) or (needs_end and is_small)

    def _next_budget(self, budget: int, states: int) -> int:
        """Return the budget that follows a search of `states` states.

        Budgets below `large_states` are tried only to reproduce a partial manifest.
        """
        while budget <= states or (budget < self.large_states and not self.expected.is_partial):
            budget *= _GROWTH
        return budget

    def _is_large(self, result: Result) -> bool:
        counts = result.statistics
        is_chain = counts.distinct == _FIRST_BUDGET and counts.depth >= _CHAIN_DEPTH
        return counts.distinct >= self.large_states or is_chain

    def _has_enough_violations(self, result: Result) -> bool:
        """Return whether a job without recorded counts can stop at the violations so far.

        A partial manifest is decided once it is matched or contradicted.  Otherwise a small search
        goes on, since the model may yet end and have counts to record.
        """
        expected, lengths = self.expected, violation_lengths(result)
        has_unexpected = bool(unexpected_violations(expected, result))
        is_matched = lengths == dict(expected.violated)
        if expected.is_partial and (is_matched or has_unexpected):
            return True
        if not self._is_large(result):
            return False
        if has_unexpected or not self.is_variant:
            return True
        # A variant goes on until it has broken each claim, or is past the recorded length.
        return all(
            name in lengths or _is_past(result, length) for name, length in expected.violated
        )

    def _has_missed_all(self, result: Result) -> bool:
        """Return whether the search should have found every recorded violation by now."""
        lengths = {length for _, length in self.expected.violated}
        if result.statistics.distinct >= self.large_states:
            lengths.discard(LOOP)  # Without a violation, `--write` seeks no lasso from here on.
        return all(_is_past(result, length) for length in lengths)  # pyright: ignore[reportArgumentType]


def _is_past(result: Result, length: TraceLength | None) -> bool:
    """Return whether the search has expanded every state within `length` steps.

    The deepest states come from the level before them, which may be only partly expanded; hence the
    `+ 1`.  No depth rules out a lasso (`LOOP`) or a violation of unrecorded length (`None`).
    """
    return isinstance(length, int) and length + 1 < result.statistics.depth
