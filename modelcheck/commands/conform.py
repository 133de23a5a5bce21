"""`mc conform`: decide whether some behaviour of a spec explains each of some logs."""

from __future__ import annotations

import math
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.conformance import verdicts
from modelcheck.conformance.log_loader import LoadedLog, LogLoader, RawLog, RefusedLog
from modelcheck.conformance.reading.files import count_skipped, list_inferences
from modelcheck.conformance.request import ConformRequest
from modelcheck.conformance.search.general import search_all
from modelcheck.conformance.search.matching import ObservationError
from modelcheck.conformance.search.problem import Decision, Problem, SearchResult, SearchStatus
from modelcheck.conformance.search.sequential_model import SequentialModel
from modelcheck.conformance.search.witness import replay_calls, replay_witness
from modelcheck.engines.model import Model
from modelcheck.host.interrupts import current_latch
from modelcheck.host.overrun import enforced
from modelcheck.limits import (
    STOP_EXCEPTIONS,
    Deadline,
    Progress,
    ProgressObserver,
    TimeLimitExceeded,
    stop_reason,
)
from modelcheck.logs.errors import InvalidStep, entry_span
from modelcheck.report.errors import NoResult
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.results.conformance import (
    ClaimResults,
    Conformance,
    ConformanceVerdict,
    Counts,
)
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.exit_status import InconclusiveError
from modelcheck.source.diagnostic import ConfigError, Diagnostic
from modelcheck.source.quoting import shell_quote

StatusCallback: TypeAlias = Callable[[str], None]
"""Receives a line that says what the command is doing."""

_QUIET_S: Final = 1.0
"""No status is reported for a log that has taken less than this."""
_EXPLANATION_S: Final = 5.0
"""The processor time past the time limit for explaining a search that a limit has stopped."""
_MAX_OVERTIME_S: Final = 30.0
_MAX_NAMED_FILES: Final = 3
LONG_LOG_EVENTS: Final = 1000
PATIENCE_S: Final = 10.0
"""How long a search may explain no further event, in seconds of processor time."""
_CATCH_UP_S: Final = 60.0
"""How long the general search may take to get as far as the in-place search did."""
_GRACE_S: Final = 2.0
_BACKTRACKING_STAGES: Final = 10
_SETUP_S_PER_EVENT: Final = 1e-4
"""An allowance for the passes over a log during which a search reports no progress."""


def conform(
    request: ConformRequest,
    show_status: StatusCallback | None = None,
    show_note: StatusCallback | None = None,
    show_refusal: Callable[[str, ConfigError], None] | None = None,
) -> Iterator[Conformance]:
    """Yield the result of each independent log; there is at least one, unless all are refused.

    If there are several, `show_refusal` gets the name and the error of each that cannot be read or
    mapped, and the others are still checked.  Without it, that error is raised.
    `show_note` gets the reason why a search will be slow, before it starts.
    After Ctrl-C, the remaining logs are inconclusive.
    Raises: `SpecError` for an invalid spec; `ConfigError` for an unreadable log or a faulty
    mapping; `InconclusiveError` if a limit is reached before the files are read.
    """
    start = time.monotonic()
    loader = LogLoader(request.spec, request.parameters, request.options)
    request = replace(request, properties=loader.resolve_claim_names(request.properties))
    try:
        with enforced(request.limits.seconds, request.limits.memory_bytes):
            logs = Deadline.start(request.limits).run_with_limits(
                lambda: loader.read_batch(
                    request.logs, is_each_file_a_log=request.is_each_file_a_log
                )
            )
    except STOP_EXCEPTIONS as error:
        if isinstance(error, KeyboardInterrupt):
            raise
        reason = f"{inconclusive_reason_text(stop_reason(error))} while reading the logs"
        diagnostic = NoResult(reason, "allow more with --time or --memory")
        raise InconclusiveError(diagnostic, stop_reason(error)) from None
    is_batch = len(logs) > 1
    logs.reverse()
    while logs:  # The entries of a log are freed as soon as they are mapped.
        label = _label(logs[-1].paths)
        try:
            yield _LogCheck(request, loader, _pop_readable(logs), start, show_status).run(show_note)
        except ConfigError as error:
            if show_refusal is None or not is_batch:
                raise
            show_refusal(label, error)
        start = time.monotonic()


def _pop_readable(logs: list[RawLog | RefusedLog]) -> RawLog:
    """Remove and return the last log.  Raises: its `ConfigError` if it was refused."""
    log = logs.pop()
    if isinstance(log, RefusedLog):
        raise log.error
    return log


def search_log(
    loaded: LoadedLog, limits: Limits, observer: ProgressObserver | None = None
) -> list[SearchResult]:
    """Return the result of the search for each key of a log."""
    problems = [problem for _, problem in loaded.mapped.problems]
    if isinstance(loaded.subject, SequentialModel):
        return search_all(loaded.subject, problems, limits, observer)
    from modelcheck.conformance.dispatch import decide  # slow to load

    return decide(loaded.subject, problems, limits, observer)


def search_until_stalled(
    loaded: LoadedLog, limits: Limits, observer: ProgressObserver | None = None
) -> tuple[list[SearchResult], bool]:
    """Return what `search_log` does, and whether the default limit stopped it."""
    problems = [problem for _, problem in loaded.mapped.problems]
    events = sum(len(events) for problem in problems for events in problem.chains)
    return _until_stalled(
        partial(search_log, loaded),
        limits,
        observer,
        is_finite=not any(problem.hidden or problem.truncated for problem in problems),
        setup_s=events * _SETUP_S_PER_EVENT,
    )


def _until_stalled(
    search: Callable[[Limits, ProgressObserver | None], list[SearchResult]],
    limits: Limits,
    observer: ProgressObserver | None,
    *,
    is_finite: bool = False,
    setup_s: float = 0.0,
) -> tuple[list[SearchResult], bool]:
    if limits.seconds is not None or limits.states is not None:
        return search(limits, observer), False
    deadline, postpone = stall_deadline(is_finite=is_finite, setup_s=setup_s)

    def observe(progress: Progress) -> None:
        postpone(progress.depth, progress.frontier)
        if observer is not None:
            observer(progress)

    results = deadline.run_with_time_limit(lambda: search(limits, observe))
    return results, deadline.stopped is not None


def faulty_observation(error: ObservationError, mapping: str | None) -> Diagnostic:
    """Return the diagnostic for a location of the mapping that raised an exception."""
    cause = error.__cause__ or error
    name = Path(mapping or "").name
    frames = traceback.extract_tb(cause.__traceback__)
    lines = [frame.lineno for frame in frames if Path(frame.filename).name == name]
    return InvalidStep(
        error.event.name,
        f"{mapping}:{lines[-1]}" if lines else mapping or "mapped by name",
        f"observes a location that raised {type(cause).__name__}: {cause}",
        "make the location read a field, as in `lambda s: s.FIELD`, of the logged value's type",
        span=entry_span(error.event.origin),
    )


class _LogCheck:
    """The phases of checking one log.  A limit may end any of them with what is known so far."""

    def __init__(
        self,
        request: ConformRequest,
        loader: LogLoader,
        log: RawLog,
        start: float,
        show_status: StatusCallback | None,
    ) -> None:
        self._request = request
        self._loader = loader
        # A list, so that `_load` can drop the only reference to the entries.
        self._pending = [log]
        self._paths = log.paths
        self._start = start
        self._activity: str | None = None
        self._has_stalled = False
        self._show_status = show_status
        self._result = Conformance(
            spec=loader.spec,
            log=_label(log.paths),
            files=tuple(path for file in log.files for path in file.paths),
            verdict=ConformanceVerdict.INCONCLUSIVE,
            parameters=tuple(request.parameters),
            skipped=tuple(count_skipped(log.files, log.other_files)),
            inferred=list_inferences(log.files),
        )

    def run(self, show_note: StatusCallback | None) -> Conformance:
        try:
            current_latch().raise_if_interrupted()
            limits = self._remaining_limits()
            with enforced(limits.seconds, limits.memory_bytes):
                self._decide(show_note)
        except ObservationError as error:
            raise ConfigError(faulty_observation(error, self._request.options.mapping)) from None
        except STOP_EXCEPTIONS as error:
            self._result = verdicts.with_limit(self._result, stop_reason(error), self._activity)
        return replace(self._result, seconds=time.monotonic() - self._start)

    def _decide(self, show_note: StatusCallback | None) -> None:
        self._begin("mapping events to steps")
        loaded = self._load()
        inferred = self._result.inferred + loaded.mapped.inferred
        self._result = verdicts.with_events(replace(self._result, inferred=inferred), loaded)
        if self._result.verdict is ConformanceVerdict.EMPTY:
            return
        self._result = replace(self._result, notes=_slow_search_note(loaded))
        if self._result.notes and show_note is not None:
            show_note("\n      ".join(self._result.notes))
        self._begin("searching")
        undecided = self._result
        searches, is_stalled = self._search(loaded)
        index = verdicts.decisive_failure(searches)
        self._result = verdicts.with_searches(undecided, loaded, searches, index)
        if is_stalled:
            self._result = verdicts.with_stall(self._result)
        if index is not None and self._result.verdict is ConformanceVerdict.DIFFERS:
            retry = self._retry_larger(loaded, index, searches[index])
            if retry is not None:
                undecided = replace(
                    verdicts.with_events(undecided, retry.loaded), kept=loaded.larger_sizes
                )
                loaded, searches, index = retry.loaded, retry.searches, None
                self._result = verdicts.with_searches(undecided, loaded, searches, None)
        if index is None:
            self._begin("replaying the trace")
            self._result = self._with_replay(self._result, loaded, searches)
            if self._result.verdict is ConformanceVerdict.VIOLATED:
                self._confirm_violation(undecided, loaded)
        elif searches[index].moves and searches[index].blocked:
            self._begin("explaining")
            limit = self._deadline()
            deadline = limit.after_limit(_MAX_OVERTIME_S, math.inf)
            deadline = deadline.with_processor_budget(_EXPLANATION_S, extra_s=limit.remaining_s)
            deadline.run_with_limits(lambda: self._explain(loaded, index, searches[index]))

    def _load(self, sizes: Counts = ()) -> LoadedLog:
        loaded = self._deadline().run_with_limits(
            lambda: self._loader.load(self._pending[0], sizes)
        )
        if not loaded.larger_sizes:
            self._pending.clear()
        return loaded

    def _search(self, loaded: LoadedLog) -> tuple[list[SearchResult], bool]:
        return search_until_stalled(loaded, self._remaining_limits(), self._observe)

    def _with_replay(
        self, result: Conformance, loaded: LoadedLog, searches: Sequence[SearchResult]
    ) -> Conformance:
        decisions = [
            self._replay(loaded, problem, search)
            for (_, problem), search in zip(loaded.mapped.problems, searches, strict=True)
        ]
        return verdicts.with_replay(result, loaded, searches, decisions)

    def _confirm_violation(self, undecided: Conformance, loaded: LoadedLog) -> None:
        """Withdraw `violated` unless it stands with elements that the log does not name."""
        violated = self._result
        # A limit may end the retry at any point.
        sizes = loaded.larger_sizes or loaded.spec_sizes
        self._result = verdicts.with_unconfirmed_violation(violated, sizes)
        self._begin("searching at larger sizes")
        retry = verdicts.retry_larger(loaded, self._load, self._search)
        if retry is None:
            if not (loaded.spec_sizes and violated.false_assumptions):
                self._result = violated
        elif verdicts.decisive_failure(retry.searches) is None:
            larger = replace(verdicts.with_events(undecided, retry.loaded), kept=sizes)
            larger = self._with_replay(larger, retry.loaded, retry.searches)
            confirmed = {claim.name for claim in larger.broken_claims}
            if all(claim.name in confirmed for claim in violated.broken_claims):
                self._result = violated
            elif retry.is_accepted or larger.verdict is ConformanceVerdict.VIOLATED:
                self._result = larger
        elif any(search.status is SearchStatus.EXHAUSTED for search in retry.searches):
            self._result = violated  # The log does not fit the larger sizes.

    def _replay(self, loaded: LoadedLog, problem: Problem, search: SearchResult) -> Decision:
        subject, moves, named = loaded.subject, search.moves, self._request.properties
        checks_claims = self._request.checks_claims or bool(named)
        if isinstance(subject, SequentialModel):
            replay = partial(replay_calls, subject.cls, problem, moves)
        elif checks_claims:
            from modelcheck.conformance.claims.decision import ClaimDecider  # slow to load

            decider = ClaimDecider(
                subject, problem, named, loaded.mapped.names, self._search_model, self._deadline
            )
            return decider.decide(moves)
        else:
            replay = partial(replay_witness, subject, problem, moves)
        failure = self._deadline().run_with_limits(replay).failure
        return Decision(moves, failure, ClaimResults() if checks_claims else None)

    def _search_model(self, model: Model, problem: Problem) -> SearchResult:
        """Search for a trace that keeps claims.  Once one such search stalls, none is started."""
        if not self._has_stalled:
            search = partial(search_all, model, [problem])
            limits = self._remaining_limits()
            (result,), self._has_stalled = _until_stalled(search, limits, self._observe)
            if not self._has_stalled or result.status is not SearchStatus.LIMIT:
                return result
        return SearchResult(SearchStatus.LIMIT, (), detail=verdicts.STALLED)

    def _retry_larger(
        self, loaded: LoadedLog, index: int, rejection: SearchResult
    ) -> verdicts.Retry | None:
        """Return the retry if it explains the log; otherwise withdraw a doubtful `differs`."""
        rejected = verdicts.with_actor_doubts(
            verdicts.with_size_doubts(self._result, loaded), loaded
        )
        # A limit may end the retry at any point.
        self._result = replace(rejected, verdict=ConformanceVerdict.INCONCLUSIVE)
        self._begin("searching at larger sizes")
        retry = verdicts.retry_larger(loaded, self._load, self._search)
        if retry is not None and retry.is_accepted:
            return retry
        if retry is not None and rejected.reason_code != "actor":
            rejected = verdicts.with_retry(
                rejected, loaded.larger_sizes, retry.searches, index, rejection
            )
        self._result = rejected
        return None

    def _explain(self, loaded: LoadedLog, index: int, search: SearchResult) -> None:
        from modelcheck.conformance.blame.investigation import Investigation
        from modelcheck.conformance.explanation import explain

        _, problem = loaded.mapped.problems[index]
        case = Investigation(loaded.subject, problem, search, loaded.mapped.names)
        if case.problem is not problem:  # It is linearizable up to its last return.
            calls = sum(not event.is_optional for event in chain(*case.problem.chains))
            self._result = replace(self._result, explained=calls - 1)
        divergence = explain(case)
        hints = verdicts.advice(self._result, loaded)
        divergence = replace(divergence, hints=divergence.hints + hints)
        if not verdicts.has_suspect(problem, search, divergence):
            self._result = replace(self._result, divergence=None)
            return
        command = _debug_command(self._request, self._paths, search)
        self._result = replace(self._result, divergence=divergence, debug_command=command)
        if self._request.has_diagrams:
            from modelcheck.conformance.html import explained_prefix
            from modelcheck.report.html.render import prefix_panel

            panel = prefix_panel(explained_prefix(case, divergence, loaded.sources))
            self._result = replace(self._result, divergence=replace(divergence, prefix_html=panel))

    def _remaining_limits(self) -> Limits:
        return self._request.limits.remaining_after(time.monotonic() - self._start)

    def _deadline(self) -> Deadline:
        return Deadline.start(self._remaining_limits())

    def _begin(self, activity: str) -> None:
        self._activity = activity
        self._report(activity)

    def _observe(self, progress: Progress) -> None:
        self._report(f"searching, {progress.distinct:,} states")

    def _report(self, activity: str) -> None:
        seconds = time.monotonic() - self._start
        if self._show_status is not None and seconds >= _QUIET_S:
            self._show_status(f"{activity}, {seconds:.0f} s")


def _debug_command(
    request: ConformRequest, paths: Sequence[str], search: SearchResult
) -> str | None:
    """Return the command that debugs the blamed step, unless a limit has decided which it is."""
    if search.status is SearchStatus.LIMIT:
        return None
    options = request.options
    pairs = (
        *(("--log", path) for path in paths),
        ("--map", options.mapping),
        ("--split", options.split),
        ("--skew", None if options.skew_s is None else f"{options.skew_s * 1000:.15g}ms"),
        *(("--hidden", action) for action in options.hidden),
        *(("--ignore", event) for event in options.ignored),
        ("--event-key", options.keys.event_key),
        ("--process-key", options.keys.process_key),
        ("--time-key", options.keys.time_key),
        *(("-p", f"{name}={text}") for name, text in request.parameters),
    )
    words = (f"{option} {shell_quote(value)}" for option, value in pairs if value is not None)
    flags = {
        "--process-by-file": options.keys.process_by_file,
        "--strict-fail": options.strict_fail,
    }
    given = (flag for flag, is_given in flags.items() if is_given)
    return " ".join(["mc debug", shell_quote(request.spec), *words, *given])


def _label(paths: Sequence[str]) -> str:
    if len(paths) > _MAX_NAMED_FILES:
        return f"{paths[0]} and {len(paths) - 1:,} other files"
    return ", ".join(paths)


def _slow_search_note(loaded: LoadedLog) -> tuple[str, ...]:
    """Return the cost, its cause and the fix, if only the general search can run on a long log."""
    lengths = (
        sum(event.returned is None and not event.is_optional for event in chain(*problem.chains))
        for _, problem in loaded.mapped.problems
    )
    # Calls get the general search on either tier.
    if not loaded.not_compiled or max(lengths) < LONG_LOG_EVENTS:
        return ()
    from modelcheck.report.notes import PythonTierNote  # slow to load

    note = PythonTierNote.from_reasons(loaded.not_compiled)
    cost = "not compiled, so time and memory may grow with the square of the log's length"
    return cost, *note.blockers


def stall_deadline(
    clock: Callable[[], float] = time.process_time,
    *,
    is_finite: bool = False,
    setup_s: float = 0.0,
) -> tuple[Deadline, Callable[..., None]]:
    """Return the deadline of a search that gets no farther, and the function that postpones it.

    This is the default limit of a search, which may otherwise take exponential time or never end.
    The function takes the number of explained events, which drops when another engine starts over.
    It waits longer for a search that has long made progress, and then raises `TimeLimitExceeded`.
    The deadline is a little later, in case a single step keeps the function from being called.

    If the search `is_finite`, having no unlogged steps, it may take any time to catch up.  It also
    makes progress by backtracking: a rejection ends when the `frontier`, the height of its stack,
    is 0.  So each tenth of that height restarts the wait, which can happen only ten times in a row.
    """
    patience_s = PATIENCE_S + setup_s
    start = changed_at = record_at = backtracked_at = clock()
    last = record = highest = lowest = 0
    deadline = Deadline(start + patience_s + _GRACE_S, now=clock)

    def observe(explained: int, frontier: int = 0) -> None:
        nonlocal last, changed_at, record, record_at, highest, lowest, backtracked_at
        if explained != last:
            last, changed_at = explained, clock()
            highest, lowest, backtracked_at = frontier, frontier, changed_at
        elif lowest - frontier > highest // _BACKTRACKING_STAGES:
            lowest, backtracked_at = frontier, clock()
        if explained > record:
            record, record_at = explained, changed_at
        if is_finite:
            due = backtracked_at + patience_s + (changed_at - start)
        else:
            due = min(changed_at + patience_s, record_at + _CATCH_UP_S) + (record_at - start)
        deadline.expires_at = due + _GRACE_S
        if clock() > due:
            deadline.stopped, deadline.expires_at = Reason.TIME, None
            raise TimeLimitExceeded

    return deadline, observe
