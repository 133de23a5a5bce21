"""Run a spec in a child process of its own; turn a crash or an overrun into a result."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Generator, Iterable, Mapping
from contextlib import closing
from contextvars import ContextVar
from dataclasses import replace
from functools import partial
from typing import Final, TypeVar

from modelcheck.host.supervisor import (
    ChildCrash,
    ChildOverrun,
    ProgressCallback,
    Work,
    call_in_child,
    stream_from_child,
)
from modelcheck.report.errors import crash_diagnostic
from modelcheck.results.outcome import Outcome, Timings
from modelcheck.results.verdict import (
    Inconclusive,
    Method,
    Reason,
    Result,
    with_earlier_violations,
)
from modelcheck.runner.exit_status import InconclusiveError, spec_status
from modelcheck.runner.side_by_side import run_ahead
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.exit_codes import ExitCode

_T = TypeVar("_T")

_KEEPS_OUTCOME: Final = ContextVar("keeps_outcome", default=False)
"""Whether the parent of this process is in `stream_outcomes`."""


def stream_isolated(
    spec: str, work: Work[_T], on_progress: ProgressCallback | None = None
) -> Generator[_T | RejectedSpec]:
    """Yield the results of `work` on `spec`, followed by a rejection (MC374) if its child dies."""
    try:
        yield from stream_from_child(work, on_progress)
    except ChildCrash as crash:
        yield RejectedSpec(spec, _crash_error(spec, crash))


def stream_outcomes(
    spec: str,
    work: Work[Outcome | RejectedSpec],
    selected: Collection[str] = (),
    on_progress: ProgressCallback | None = None,
) -> Generator[Outcome | RejectedSpec]:
    """Like `stream_isolated`, but a child that overruns a limit still has an outcome.

    It has the violations that were kept.  The other `selected` claims, or all, are inconclusive.
    """
    results = stream_from_child(partial(_keeping_outcome, work), on_progress)
    return _surviving_crash(spec, results, selected)


def stream_all_outcomes(
    works: Mapping[str, Work[Outcome | RejectedSpec]],
    selected: Collection[str],
    on_progress: ProgressCallback | None,
    processes: int,
) -> Generator[Outcome | RejectedSpec]:
    """Like `stream_outcomes` for each spec in turn, of which `processes` may run at a time."""
    jobs = [partial(_keeping_outcome, work) for work in works.values()]
    with closing(run_ahead(jobs, processes)) as children:
        for spec, job, child in zip(works, jobs, children, strict=True):
            results = child.results(on_progress) if child else stream_from_child(job, on_progress)
            yield from _surviving_crash(spec, results, selected)


def _surviving_crash(
    spec: str, results: Iterable[Outcome | RejectedSpec], selected: Collection[str]
) -> Generator[Outcome | RejectedSpec]:
    start = time.perf_counter()
    try:
        for result in results:
            yield result
            start = time.perf_counter()
    except ChildCrash as crash:
        if isinstance(crash, ChildOverrun) and crash.kept and isinstance(crash.kept[0], Outcome):
            load_s, total_s = crash.kept[0].seconds.compile, time.perf_counter() - start
            outcome = _overrun_outcome(crash.kept[0], crash, selected)
            yield replace(outcome, seconds=Timings(load_s, total_s - load_s, total_s))
        else:
            yield RejectedSpec(spec, _crash_error(spec, crash))


def _keeping_outcome(work: Work[_T], on_progress: ProgressCallback) -> Iterable[_T]:
    _KEEPS_OUTCOME.set(True)
    return work(on_progress)


def keeps_outcome() -> bool:
    """Return whether to `keep` an undecided `Outcome`, its `Method`, and each `Result` so far."""
    return _KEEPS_OUTCOME.get()


def _overrun_outcome(outcome: Outcome, crash: ChildOverrun, selected: Collection[str]) -> Outcome:
    reason, undecided = Reason(crash.limit.value), outcome.result
    selected = outcome.module.claim_names().resolve_all(selected)
    claims = {
        claim.name: replace(claim, verdict=Inconclusive(reason))
        for claim in undecided.properties
        if not selected or claim.name in selected
    }
    found = [part for part in crash.kept if isinstance(part, Result)]
    result = replace(
        undecided,
        method=next((part for part in crash.kept if isinstance(part, Method)), undecided.method),
        stopped=reason,
        properties=tuple(claims.values()),
        covers=tuple(cover for cover in undecided.covers if not selected or cover.name in selected),
        note=f"{crash}; the counts are incomplete",
    )
    if first := next((part for part in found if part.restart is not None), None):
        result = replace(first, stopped=reason, note=str(crash))
        outcome = replace(outcome, engine=first.engine, not_compiled=())
    result = with_earlier_violations(result, found, reason)
    verdict, why, exit_code = spec_status(result)
    return replace(outcome, result=result, verdict=verdict, reason=why, exit_code=exit_code)


def call_isolated(spec: str, function: Callable[..., _T], *arguments: object) -> _T:
    """Return `function(*arguments)`, which runs `spec`.

    Raises: what `function` raises; `InconclusiveError` or `SpecError` (MC374) if its child dies.
    """
    try:
        return call_in_child(function, *arguments)
    except ChildCrash as crash:
        raise _crash_error(spec, crash) from None


def _crash_error(spec: str, crash: ChildCrash) -> SpecError | InconclusiveError:
    diagnostic = crash_diagnostic(spec, crash)
    if crash.exit_code == ExitCode.REJECTED:  # A stuck import; the child has reported MC119.
        return SpecError(diagnostic)
    return InconclusiveError(diagnostic)
