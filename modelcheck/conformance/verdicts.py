"""Derive the verdict on a log from its searches and their replay.

A result starts as inconclusive.  Only an exhausted search makes it `differs`, and only a trace that
the user's class has replayed makes it `conforms`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck.conformance.log_loader import LoadedLog
from modelcheck.conformance.search.problem import Decision, Problem, SearchResult, SearchStatus
from modelcheck.conformance.search.sequential_model import SequentialModel
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.results.conformance import (
    Blocked,
    BrokenClaim,
    ClaimResults,
    Conformance,
    ConformanceVerdict,
    Counts,
    Divergence,
)
from modelcheck.results.state_analysis import Cause
from modelcheck.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import escape_controls

_LIMITS: Final = (Reason.TIME, Reason.STATES, Reason.MEMORY, Reason.INTERRUPTED)
STALLED: Final = "the search stopped making progress"


def with_events(result: Conformance, loaded: LoadedLog) -> Conformance:
    """Add what the mapping made of the log; it is `empty` if nothing needs an explanation."""
    mapped = loaded.mapped
    result = replace(
        _with_counts(result, (problem for _, problem in mapped.problems)),
        order=mapped.order,
        sizes=loaded.sizes,
        spec_sizes=loaded.spec_sizes,
        split=mapped.split,
        keys=0 if mapped.split is None else len(mapped.problems),
        ignored=tuple(mapped.ignored.items()),
        unchecked=tuple(mapped.unused_keys.items()),
    )
    if not isinstance(program := loaded.subject, SequentialModel):
        module = program.module
        claims = (claim for claim in module.claims if claim.kind.is_safety)
        result = replace(
            result,
            has_claims=any(claims) or bool(module.refinements),
            false_assumptions=tuple(
                check.name for check in check_assumptions(program) if not check.holds
            ),
        )
    if result.events or mapped.may_have_no_events:
        return result
    reason = "no call returned" if result.open_calls else "no event became a step or an observation"
    return replace(result, verdict=ConformanceVerdict.EMPTY, reason=reason)


def with_limit(result: Conformance, limit: Reason, activity: str | None = None) -> Conformance:
    """Record that a limit stopped `activity`, unless the result already has a verdict or reason."""
    if result.verdict is not ConformanceVerdict.INCONCLUSIVE or result.reason is not None:
        return result
    reason = inconclusive_reason_text(limit) + (f" while {activity}" if activity else "")
    return replace(result, reason=reason, reason_code=limit.value)


def with_stall(result: Conformance) -> Conformance:
    """Record that the time limit that was reached is the default one."""
    if result.reason_code != Reason.TIME.value:
        return result
    return replace(result, reason=STALLED, reason_code="stalled")


def with_size_doubts(result: Conformance, loaded: LoadedLog) -> Conformance:
    """Withdraw `differs` if the log has shrunk the spec to sizes that its assumptions exclude."""
    if not (loaded.spec_sizes and result.false_assumptions):
        return result
    reason = "the log differs, but at sizes that the spec's assumptions exclude"
    return replace(_undecided(result), reason=reason, reason_code="sizes")


def with_actor_doubts(result: Conformance, loaded: LoadedLog) -> Conformance:
    """Withdraw `differs` if a process may have been taken for something else, such as a message."""
    if not loaded.mapped.doubtful_actors:
        return result
    sorts = " or ".join(dict.fromkeys(actor.sort for actor in loaded.mapped.doubtful_actors))
    reason = f"the log differs if the process is the {sorts} that an event omits"
    return replace(_undecided(result), reason=reason, reason_code="actor")


def with_retry(
    result: Conformance,
    sizes: Counts,
    searches: Sequence[SearchResult],
    index: int,
    rejection: SearchResult,
) -> Conformance:
    """Withdraw `differs` unless the `searches` at `sizes` reject too, and get no farther.

    `rejection` is the first search of the key `index`.
    """
    options = " ".join(f"{sort}={size}" for sort, size in sizes)
    failure = decisive_failure(searches)
    if failure is None or _explained_events(searches[index]) > _explained_events(rejection):
        reason = f"the verdict depends on elements that no line names: {options} explains more"
    elif searches[failure].status is not SearchStatus.EXHAUSTED:
        why = _with_undecided_search(_undecided(result), searches[failure]).reason
        reason = f"elements that no line names might explain the log; with {options}, {why}"
    else:
        return result
    return replace(_undecided(result), reason=reason, reason_code="sizes")


def with_unconfirmed_violation(result: Conformance, sizes: Counts) -> Conformance:
    """Withdraw `violated`, since a trace at the larger `sizes` may keep the claims."""
    claims = result.claims or ClaimResults()
    names, options = claims.violated_names, " ".join(f"-p {sort}={size}" for sort, size in sizes)
    reason = (
        f"every trace violates {' or '.join(names)}, unless there are elements that no line "
        f"names: give the system's real sizes, such as {options}"
    )
    claims = replace(claims, violated=(), jointly=(), unsettled=(*claims.unsettled, *names))
    return replace(_undecided(result), claims=claims, reason=reason, reason_code="sizes")


def _undecided(result: Conformance) -> Conformance:
    return replace(result, verdict=ConformanceVerdict.INCONCLUSIVE, reason=None, reason_code=None)


def advice(result: Conformance, loaded: LoadedLog) -> tuple[str, ...]:
    """Return the hints about the sizes, the order and the limit on which a verdict rests."""
    if result.reason_code == "stalled":
        return (
            *_order_advice(result, loaded),
            "To search for longer, give a limit, such as --time 10m.",
        )
    if result.reason_code == "actor":
        return tuple(
            f"If the process is not a {sort}, log `{name}` in `{action}`. "
            f'If it is, declare that with @action(by="{name}").'
            for action, name, sort in loaded.mapped.doubtful_actors
        )
    if result.reason_code == "sizes":
        sorts = dict(loaded.spec_sizes + loaded.larger_sizes)
        return (f"Give the system's real number of {' and '.join(sorts)} with -p.",)
    if result.verdict is not ConformanceVerdict.DIFFERS:
        return ()
    skew = ("If the clocks can be farther apart, raise --skew.",) if result.order == "time" else ()
    return skew + tuple(
        f"Some events omit their {sort}. If the system has more of them, give the size with -p."
        for sort in loaded.open_sorts
    )


def _order_advice(result: Conformance, loaded: LoadedLog) -> tuple[str, ...]:
    """Return how to leave a search fewer interleavings, if times would."""
    if all(len(problem.chains) <= 1 for _, problem in loaded.mapped.problems):
        return ()
    if result.order == "time":
        return ("If the clocks are closer together, lower --skew: fewer orders remain.",)
    if result.order != "lines":  # Vector clocks and calls take precedence over times.
        return ()
    return (
        "Log the time of each event and give --skew, such as --skew 10ms: fewer orders remain.",
    )


def _explained_events(search: SearchResult) -> int:
    """Return the number of events on a search's trace, without optional calls."""
    return sum(move.event is not None and not move.event.is_optional for move in search.moves)


def has_suspect(problem: Problem, search: SearchResult, divergence: Divergence) -> bool:
    """Return false if a limit stopped a search that could still have taken a logged step."""
    if search.status is not SearchStatus.LIMIT or problem.hidden:
        return True
    is_call = divergence.blamed.return_line is not None  # It blocks whatever the others can do.
    due = (divergence.blamed, *(() if is_call else divergence.waiting))
    return all(event.cause is not Cause.UNREACHED for event in due)


def decisive_failure(searches: Sequence[SearchResult]) -> int | None:
    """Return the index of a rejected key, or else of the hardest undecided one, if there is any."""
    ranks = {
        index: (search.status is SearchStatus.EXHAUSTED, search.visited)
        for index, search in enumerate(searches)
        if search.status is not SearchStatus.FOUND
    }
    return max(ranks, key=ranks.__getitem__, default=None)


def with_searches(
    result: Conformance, loaded: LoadedLog, searches: Sequence[SearchResult], failure: int | None
) -> Conformance:
    """Add the outcome of the searches, of which `failure` is the `decisive_failure`."""
    result = replace(result, visited=sum(search.visited for search in searches))
    if failure is not None:
        key, problem = loaded.mapped.problems[failure]
        searches = [searches[failure]]
        result = replace(
            _with_counts(result, [problem]), key=key, divergence=_due_events(searches[0])
        )
        if searches[0].status is SearchStatus.EXHAUSTED:
            result = replace(result, verdict=ConformanceVerdict.DIFFERS)
        else:
            result = _with_undecided_search(result, searches[0])
    moves = [move for search in searches for move in search.moves[1:]]
    names = loaded.action_names
    hidden = Counter(dict.fromkeys(loaded.mapped.hidden, 0))
    hidden.update(names[m.action] for m in moves if m.event is None and m.action is not None)
    explained = sum(map(_explained_events, searches))
    return replace(result, explained=explained, hidden=tuple(hidden.items()))


def with_replay(
    result: Conformance,
    loaded: LoadedLog,
    searches: Sequence[SearchResult],
    decisions: Sequence[Decision],
) -> Conformance:
    """Add what the replay of each key's trace has shown.  Requires: every search found one."""
    problems = loaded.mapped.problems
    for (key, problem), search, decision in zip(problems, searches, decisions, strict=True):
        if decision.failure is not None:
            reason = f"the class did not replay the trace that was found: {decision.failure}"
            result = replace(_with_counts(result, [problem]), explained=_explained_events(search))
            return replace(result, reason=reason, reason_code="replay", key=key)
    result = replace(result, unseen=loaded.mapped.unseen)
    per_key = [decision.claims for decision in decisions if decision.claims is not None]
    if not per_key:
        return replace(result, verdict=ConformanceVerdict.CONFORMS)
    # The claims may have needed other traces than those found first.
    traces = zip(searches, decisions, strict=True)
    searches = [replace(search, moves=decision.moves) for search, decision in traces]
    claims = _merge_claims(per_key)
    result = replace(with_searches(result, loaded, searches, None), claims=claims)
    if claims.violated:
        return replace(result, verdict=ConformanceVerdict.VIOLATED)
    if claims.unsettled:
        stop = next((each.stop for each in decisions if each.stop), None)
        why = _with_undecided_search(result, stop or SearchResult(SearchStatus.LIMIT, ())).reason
        names = ", ".join(claims.unsettled)
        reason = f"the log conforms, but no trace was found that keeps {names}: {why}"
        return replace(result, reason=reason, reason_code="claims")
    if claims.too_costly:
        reason = "the log conforms, but is too large to check every claim"
        return replace(result, reason=reason, reason_code="claims")
    return replace(result, verdict=ConformanceVerdict.CONFORMS)


def _merge_claims(per_key: Sequence[ClaimResults]) -> ClaimResults:
    """Return the worst result of each claim over the keys."""
    # Claims that fail only jointly are reported only if no claim fails by itself.
    failing = [results for results in per_key if results.violated and not results.jointly]
    failing = failing or [results for results in per_key if results.jointly][:1]
    violated: dict[str, BrokenClaim] = {}
    for claim in (claim for results in failing for claim in results.violated):
        violated.setdefault(claim.name, claim)
    jointly = failing[0].jointly if failing else ()
    worse = {*violated, *jointly}
    broken = (n for results in per_key for n in (*results.unsettled, *results.violated_names))
    unsettled = dict.fromkeys(name for name in broken if name not in worse)
    worse.update(unsettled)
    costly = dict.fromkeys(n for results in per_key for n in results.too_costly if n not in worse)
    worse.update(costly)
    return replace(
        per_key[0],
        holding=tuple(name for name in per_key[0].holding if name not in worse),
        violated=(*violated.values(),),
        jointly=jointly,
        unsettled=(*unsettled,),
        too_costly=(*costly,),
    )


def _with_counts(result: Conformance, problems: Iterable[Problem]) -> Conformance:
    chains = [chain for problem in problems for chain in problem.chains if chain]
    open_calls = sum(chain[-1].is_optional for chain in chains)
    return replace(result, events=sum(map(len, chains)) - open_calls, open_calls=open_calls)


def _due_events(search: SearchResult) -> Divergence | None:
    """Return the blocked events without causes, in case a limit stops their explanation."""
    because = ("no step was found for this event; the cause was not determined",)
    due = [
        Blocked(*event.origin, escape_controls(event.name), "", Cause.UNREACHED, because)
        for event in search.blocked
    ]
    return Divergence(due[0], waiting=tuple(due[1:])) if due else None


def _with_undecided_search(result: Conformance, search: SearchResult) -> Conformance:
    if search.status is SearchStatus.BOUND:
        reason = f"a step cannot be taken in this model: {search.detail}"
        return replace(result, reason=reason, reason_code="bound")
    if limit := next((reason for reason in _LIMITS if reason.value == search.detail), None):
        return with_limit(result, limit)
    reason = search.detail or "the search could not exclude every trace"
    return replace(result, reason=reason, reason_code="undecided")


class Retry(NamedTuple):
    """The searches at the larger sizes.  `is_accepted` if these are the spec's own, and suffice."""

    loaded: LoadedLog
    searches: list[SearchResult]
    is_accepted: bool


def retry_larger(
    loaded: LoadedLog,
    load: Callable[[Counts], LoadedLog],
    search: Callable[[LoadedLog], tuple[list[SearchResult], bool]],
) -> Retry | None:
    """Search with elements that the log does not name; `None` if no such sizes can be loaded.

    This confirms `differs` and `violated`.  A sort gets the spec's own size if that is larger, or
    one more element if an event or a hidden action leaves one of them open, even within a record.
    An `Ordered` sort that the log names, and a size from `-p`, stay as they are.

    If the spec's own sizes explain the log, it conforms.  If more events are explained in any other
    way, or if this search does not finish, the verdict is inconclusive.
    """
    if not loaded.larger_sizes:
        return None
    try:
        larger = load(loaded.larger_sizes)
    except (ConfigError, SpecError):  # The spec or the mapping does not fit these sizes.
        return None
    searches, _ = search(larger)
    is_found = all(result.status is SearchStatus.FOUND for result in searches)
    return Retry(larger, searches, is_found and {*loaded.larger_sizes} <= {*loaded.spec_sizes})
