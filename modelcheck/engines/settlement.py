"""Settle the verdicts of a search: replay its violations despite any limit, and then its covers.

A search only records *hits* (`claim_hits.py`): where a claim was false, or a cover true.  The
verdict `violated` needs a trace that the spec's class has replayed, and a time limit or Ctrl-C may
come between the two.  The engines share this module so that no violation is lost in that gap.

A search first states its result without traces, in which each violation is *unconfirmed*:
inconclusive, with the depth of its hit.  Two rules hold throughout:

- No step drops a violation, confirmed or not, so the result can be reported at any moment.
- If a replay is cut short, every `holds` is withdrawn, since the search has not been validated.

For example, a search hits `safe` at depth 7 just before `--time` expires.  `Settlement` passes the
unconfirmed result to `Options.on_violation`, replays the seven steps in the overtime, and passes on
the result with `safe` violated.  After a second Ctrl-C, `safe` would stay unconfirmed at depth 7.

A `Deadline` (`limits.py`) gives a replay extra time, and then raises one of `STOP_EXCEPTIONS`:

    a violation   `run_past_limit`          the *overtime*: `OVERTIME_S`, or until a second Ctrl-C
    the covers    `run_with_grace_period`   a moment; a few seconds if the search has finished

The tests are in `tests/verdicts/test_settled_verdicts.py`.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TypeVar

from modelcheck import limits
from modelcheck.engines.claim_hits import Hit, HitLog, LocatedHit
from modelcheck.engines.options import Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Progress, stop_reason
from modelcheck.results import verdict as verdicts
from modelcheck.results.verdict import Inconclusive, Result, Violated
from modelcheck.semantics.trace import Trace

_Location = TypeVar("_Location")
"""How an engine identifies the place of a hit.  Only its own `replay_hit` interprets that."""


def confirm_violation(
    deadline: Deadline, name: str, depth: int, replay: Callable[[], Violated]
) -> Violated | Inconclusive:
    """Return the counterexample to `name`, or an unconfirmed verdict if the overtime ends first.

    Requires: no enclosing `Deadline.run_with_limits`, which would end the replay at the limit.
    `test_a_violation_survives_a_limit_in_its_replay_and_in_any_later_phase` checks that of engines.
    """

    def announce_overtime() -> bool:
        """Tell the user why the run goes on, if it should have ended; return whether it should."""
        is_over = deadline.remaining_s <= 0 or deadline.is_interrupted()
        if is_over:
            note = (
                f"a violation of `{name}` was found; replaying it takes up to"
                f" {limits.OVERTIME_S:.0f} s past the limit, or until a second Ctrl-C"
            )
            progress = Progress(
                distinct=0, generated=0, frontier=0, depth=0, seconds=0.0, note=note
            )
            deadline.report(lambda _: progress)
        return is_over

    def work() -> Violated:
        is_announced = announce_overtime()
        deadline.begin_phase(f"replaying the counterexample to {name}")
        violation = replay()
        if not is_announced:  # The limit may have passed during the replay.
            announce_overtime()
        return violation

    try:
        return deadline.run_past_limit(work)
    except STOP_EXCEPTIONS as error:
        return Inconclusive(stop_reason(error), unconfirmed_depth=depth)


def keep_violations(
    options: Options, *claims: verdicts.PropertyResult, counts: verdicts.Statistics | None = None
) -> None:
    """Pass those of `claims` that are violated to `options.on_violation`.

    This is for callers that have no `Result` yet, such as the liveness checks.  The claims are
    wrapped in that of a search that has run out of time, in which nothing holds.
    """
    violated = tuple(claim for claim in claims if claim.has_violation)
    if violated and options.on_violation is not None:
        result = Result(
            method=verdicts.Method.EXHAUSTIVE,
            statistics=counts or verdicts.Statistics(distinct=0, generated=0, depth=0),
            complete=False,
            stopped=verdicts.Reason.TIME,
            properties=violated,
            covers=(),
            actions=(),
            assumptions=(),
        )
        options.on_violation(result)


@dataclass
class Settlement:
    """Replays the hits of one search, which may ask both while it runs and at its end.

    Its methods have the precondition of `confirm_violation`.  Their `replay_hit` is the engine's
    function that runs the spec's class up to a hit, and returns the trace with the replayed hit.
    """

    deadline: Deadline
    on_violation: Callable[[Result], None] | None = None
    """Saves a result, for the case that this process is killed, and may cross-check its traces."""
    _verdicts: dict[tuple[str, int], Violated | Inconclusive] = field(
        default_factory=dict[tuple[str, int], Violated | Inconclusive]
    )
    """The outcome of each replay, by the claim's name and the hit's depth, so none is repeated."""

    def with_counterexamples(
        self,
        result: Result,
        hits: HitLog[_Location],
        replay_hit: Callable[[LocatedHit[_Location]], tuple[Trace, Hit]],
    ) -> Result:
        """Return `result` with its violations replayed, shortest first.

        If one stays unconfirmed, nothing holds in the returned result.
        """

        def replay(located: LocatedHit[_Location]) -> Violated:
            trace, hit = replay_hit(located)
            return hit.violation(trace)

        pending = [entry for entry in hits.by_name.values() if entry.hit.name in result.unconfirmed]
        has_new = any((entry.hit.name, entry.depth) not in self._verdicts for entry in pending)
        save = self.on_violation if has_new else None
        if save is not None:
            save(result)  # A kill during the replays then still reports the unconfirmed violations.
        for located in sorted(pending, key=lambda located: located.depth):
            name, depth = key = located.hit.name, located.depth
            if key not in self._verdicts:
                work = partial(replay, located)
                self._verdicts[key] = confirm_violation(self.deadline, name, depth, work)
            result = result.with_verdict(name, self._verdicts[key])
        if unconfirmed := [*result.unconfirmed.values()]:
            return verdicts.withdraw(result, unconfirmed[0].reason)
        if save is not None:
            # Now there are traces to cross-check, which runs the spec and so needs the overtime.
            # If that ends first, the replayed violations still stand.
            with suppress(*STOP_EXCEPTIONS):
                self.deadline.run_past_limit(partial(save, result))
        return result

    def with_traces(
        self,
        result: Result,
        hits: HitLog[_Location],
        replay_hit: Callable[[LocatedHit[_Location]], tuple[Trace, Hit]],
    ) -> Result:
        """Return `result` with its counterexamples, and the witnesses of its covers.

        Covers get only a grace period after a limit, and no overtime.  If any replay is cut short,
        nothing holds in the returned result.
        """
        result = self.with_counterexamples(result, hits, replay_hit)
        keys = ((ClaimKind.COVER, cover.name) for cover in result.covers)
        reached = [hits.by_name[key] for key in keys if key in hits.by_name]
        if result.unconfirmed or not reached:
            return result
        try:
            self.deadline.begin_phase("replaying the covers")
            # A grace period moves the expiry of its deadline.  This copy has its own expiry, which
            # is plain numbers, so that the work after the covers does not get the extra time.
            cover_deadline = replace(self.deadline)
            # After a finished search, only these replays stand between it and its `holds`.
            witnesses = cover_deadline.run_with_grace_period(
                lambda: [*map(replay_hit, reached)], is_decisive=result.is_search_finished
            )
        except STOP_EXCEPTIONS as error:
            return verdicts.withdraw(result, stop_reason(error))
        for witness, hit in witnesses:
            result = with_trace(result, witness, hit)
        return result


def with_trace(result: Result, trace: Trace, hit: Hit) -> Result:
    """Return `result` with a replayed trace as the counterexample or the witness of its hit."""
    if hit.kind is not ClaimKind.COVER:
        return result.with_verdict(hit.name, hit.violation(trace))
    covers = (
        replace(cover, witness=trace, binding=hit.binding) if cover.name == hit.name else cover
        for cover in result.covers
    )
    return replace(result, covers=tuple(covers))


def conclude(result: Result, deadline: Deadline) -> Result:
    """Return an engine's final result, with what its advice has cost and has left out.

    *Advice* is the optional analysis that follows the verdicts, on a budget (`AdviceBudget`).
    """
    if result.violations:
        # The caller may yet translate their traces, so the supervisor must not kill this process.
        deadline.allow_overtime()
    budget = deadline.advice
    for advice, reason in budget.cut_short.items():
        result = result.without_advice(advice, reason)
    # Later phases add this time back to their limit, so it matters only if there is one.
    advice_s = 0.0 if deadline.expires_at is None else budget.elapsed_s
    return replace(result, advice_s=advice_s, advice_steps=budget.steps)
