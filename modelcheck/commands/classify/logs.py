"""`mc classify LOG`: decide which guarantees the logged run had.

The command line and the API call `classify_logs`; `testing.Recorder` enters at `classify_files`.
A line such as `INFO got 7` in `b.log`, with `--deliver 'got {message}'`, passes these stages of
`conformance/classify/`:

    reader.py        an `Entry` of the process `b`, named `deliver`, with the field `message`
    identifiers.py   the same entry, with the final ID of its message
    extraction.py    an `Event` in the sequence of `b`
    history.py       a `History`, with the verdict on each guarantee

A *promise* is a guarantee that `--promises` names; only its violation fails the command.  A *kind*,
or abstraction, is broadcast or consensus, and each kind in the log gets one `History`.

The files and the `Extractor`, which collects their events, change in three phases:

    `_prepare_entries`     edits the entries, until each has its final event name and ID
    `_extract_events`      moves the events into the extractor, and frees the entries
    `_resolve_processes`   settles `extractor.processes`, with those that logged no event

After that both are only read.  `extractor.sequences[kind]` then has the events of each process, and
`extractor.parts[kind]` the same events by their value of the key of `--split`.

Any phase may record an `Assumption`, a doubt about how the log was read.  With `--strict`, one that
the user has not declared turns a pass into exit code 14.

Tests: `tests/cli/test_classify_logs.py`, and the other `test_classify_*.py` beside it.
"""

from __future__ import annotations

import gc
import time
from collections.abc import Generator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from modelcheck.conformance.classify import (
    assumptions,
    consumers,
    identifiers,
    promises,
    reader,
    unread_keys,
)
from modelcheck.conformance.classify.errors import check_names, unknown_name
from modelcheck.conformance.classify.extraction import (
    Extractor,
    logged_keys,
)
from modelcheck.conformance.classify.history import (
    LineEvidence,
    collect_evidence,
    count_retries,
    judge_history,
)
from modelcheck.conformance.classify.maelstrom import expand_jepsen_calls
from modelcheck.conformance.classify.result import LogClassification
from modelcheck.conformance.classify.run import Parts
from modelcheck.conformance.reading.files import list_inferences
from modelcheck.conformance.reading.messages import advise_patterns
from modelcheck.conformance.reading.patterns import WHOLE_LINE
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.host.overrun import enforced
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.logs.entries import (
    Assumption,
    LogFile,
)
from modelcheck.report.errors import NoResult
from modelcheck.report.phrases import inconclusive_reason_text
from modelcheck.runner.exit_status import InconclusiveError
from modelcheck.source.exit_codes import ExitCode

_UNREACHABLE_GC_THRESHOLD: Final = 2**31 - 1


def classify_logs(request: ClassifyRequest) -> LogClassification:
    """Return the verdicts, which do not depend on the order of the files.

    Raises: `ConfigError` for an unreadable log, a faulty mapping or an unknown name;
    `InconclusiveError` if a limit is reached.
    """
    start, extractor, limits = time.monotonic(), Extractor(request), request.limits
    try:
        # The deadline raises an exception at a limit.  `enforced` has the process killed if it
        # overruns all the same.
        with (
            _paused_gc(collects_young=request.mapping is not None),
            enforced(limits.seconds, limits.memory_bytes),
        ):
            return Deadline.start(limits).run_with_limits(
                lambda: _classify(request, extractor, start)
            )
    except STOP_EXCEPTIONS as error:
        if isinstance(error, KeyboardInterrupt):
            raise
        reason = inconclusive_reason_text(stop_reason(error))
        raise InconclusiveError(
            NoResult(reason, "allow more with --time or --memory"), stop_reason(error)
        ) from None


@contextmanager
def _paused_gc(*, collects_young: bool) -> Generator[None]:
    """Pause the cyclic collector, which would scan millions of live events again and again.

    The thresholds are global, but affect only speed and memory.  They are always restored: see
    `test_the_collector_is_restored_after_an_error`.

    A mapping file may leave cycles behind for each line, as `ast.literal_eval` does.  They die
    young, so `collects_young` frees them at the cost of scanning each live object once.
    """
    young, *older = gc.get_threshold()
    if older[0] == _UNREACHABLE_GC_THRESHOLD:  # Another thread paused it, and will resume it.
        yield
        return
    # A first threshold of 0 turns all automatic collection off.
    gc.set_threshold(young if collects_young else 0, _UNREACHABLE_GC_THRESHOLD)
    try:
        yield
    finally:
        gc.set_threshold(young, *older)


def _classify(request: ClassifyRequest, extractor: Extractor, start: float) -> LogClassification:
    log = reader.read_files(request, settings=extractor.log, used_keys={*extractor.used_keys()})
    extractor.discarded = log.discarded
    result = classify_files(log.files, request, extractor)
    extractor.free_events()
    return replace(result, skipped=log.skipped, seconds=time.monotonic() - start)


def classify_files(
    files: Sequence[LogFile], request: ClassifyRequest, extractor: Extractor
) -> LogClassification:
    """Return the verdicts on files that were read, or that `testing.Recorder` built in memory.

    It consumes their entries, and enforces no limits.  Raises: `ConfigError`.

    `extractor` must be a new `Extractor(request)`.  It keeps the options as the user spelt them,
    while the steps here refine `promises`, `crashed` and `senders` in the local `request`.
    """
    start = time.monotonic()
    check_names("--allow", request.allow, "possible assumption", [*assumptions.ALLOWANCES])
    request = _prepare_entries(files, request, extractor)
    evidence, unread = _extract_events(files, request, extractor)
    kinds = sorted(extractor.parts)
    promises.check_known(request.promises, kinds)
    if kinds:
        request = _resolve_processes(files, request, extractor)
    # What an alias such as `exactly_once` means depends on who has crashed.
    broadcasts = extractor.sequences.get("broadcast", {})
    aliases = promises.alias_meanings(request.promises, broadcasts, request.crashed)
    request = replace(request, promises=promises.expand_aliases(request.promises, aliases))
    histories = tuple(judge_history(kind, extractor, request, evidence) for kind in kinds)

    payload = (
        f"`{key}` is not read as destinations, since it names no process or group"
        for key in extractor.payload_keys
    )
    recorded = (assumption for origin in (*files, *histories) for assumption in origin.assumptions)
    assumed = assumptions.undeclared([*recorded, *unread], request)
    exit_code = promises.exit_code(histories, request.promises)
    if request.strict and assumed and exit_code == ExitCode.HOLDS:
        exit_code = ExitCode.UNREACHED
    return LogClassification(
        request=request,
        aliases=aliases,
        files=tuple(path for file in files for path in file.paths),
        histories=histories,
        split=extractor.split,
        inferred=(*list_inferences(files), *payload),
        skipped=(),
        ignored=tuple(sorted(extractor.ignored.items())),
        exit_code=exit_code,
        seconds=time.monotonic() - start,
        advice="" if kinds else advise_patterns(files, extractor.ignored),
        assumptions=assumed,
    )


def _prepare_entries(
    files: Sequence[LogFile], request: ClassifyRequest, extractor: Extractor
) -> ClassifyRequest:
    """Give each entry its final event name and message ID, in place.

    Return the request with its promises normalised, and with the crashes that a Jepsen log implies.
    """
    crashed = (*request.crashed, *expand_jepsen_calls(files, request, extractor))
    request = replace(request, promises=promises.normalise(request.promises), crashed=crashed)
    # This renames the entries that `--ignore` matches, so that they need no ID and are no copies.
    unread_keys.drop_ignored(files, request)
    extractor.prepare(files)  # It applies `--map`, and finds the processes that IDs may name.
    identifiers.form_identifiers(files, extractor, counts_copies=_counts_copies(request))
    return request


def _extract_events(
    files: Sequence[LogFile], request: ClassifyRequest, extractor: Extractor
) -> tuple[LineEvidence, list[Assumption]]:
    """Extract the events.  Return the signs of misreading, and the doubts about unread text."""
    # These need the other keys of the entries, which `extract` frees to save memory.
    consumers.check_process_key(files, extractor, request)
    evidence = collect_evidence(files, extractor, request)
    unread = [*unread_keys.unread_keys(files, extractor, request)] if request.promises else []

    extractor.extract(files)
    unread += assumptions.skipped_lines(files, active=extractor.homes.keys(), request=request)
    unread += assumptions.unknown_events(extractor.unknown_events(), request)
    return evidence, unread


def _counts_copies(request: ClassifyRequest) -> bool:
    """Return whether equal values are distinct messages, rather than duplicates."""
    # If every line is a delivery, the files are replicas of one log, in which a repeated line takes
    # a position of its own.  The judges of order would skip it as a duplicate.
    is_replicated = WHOLE_LINE in request.deliver and not request.broadcast
    is_unique = promises.forbid_duplicates(request.promises)
    return "equal-messages" in request.allow or (is_replicated and not is_unique)


def _resolve_processes(
    files: Sequence[LogFile], request: ClassifyRequest, extractor: Extractor
) -> ClassifyRequest:
    """Settle which processes exist, and expand the globs of `--crashed` and `--senders`."""
    if not request.is_recorded:  # A `testing.Recorder` knows its processes and keys.
        # This adds the sources that only crashed and applies `--exclude`, so it precedes the globs.
        consumers.admit_sources(files, extractor, request)
        broadcast_parts = extractor.parts.get("broadcast", {})
        _check_topic_key(files, request, broadcast_parts)
        if not broadcast_parts:
            _warn_of_queue_options(files, request)
    crashed = consumers.select_processes("--crashed", request.crashed, extractor.processes)
    senders = consumers.select_processes("--senders", request.senders, extractor.processes)
    return replace(request, crashed=crashed, senders=senders)


def _check_topic_key(files: Sequence[LogFile], request: ClassifyRequest, parts: Parts) -> None:
    """Reject a `--topic-key` that no line has, if the log has a `topic` that may matter."""
    keys = sorted(logged_keys(files))
    topic_key = request.topic_field
    spellings = {topic_key, *topic_key.split(".")}  # A dotted key may lead into an object.
    is_misspelt = "topic" in keys and spellings.isdisjoint(keys)
    # Topics decide who is owed a message, and a repeated ID may have gone to another topic.
    if is_misspelt and (request.subscriptions or count_retries(parts)):
        raise unknown_name(option="--topic-key", name=topic_key, what="key", known=keys)


def _warn_of_queue_options(files: Sequence[LogFile], request: ClassifyRequest) -> None:
    """Warn of the options that have no effect on a log of consensus alone."""
    if request.groups or request.subscriptions:
        claim = "--group and --subscribe do not apply to consensus"
        files[0].assume(Assumption(claim, "omit them, or use --senders", is_warning=True))
