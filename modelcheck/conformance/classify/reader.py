"""Read the files of `mc classify` into entries, with the events that the user's patterns name.

An *entry* is a parsed line: its process, the name of its event, and its other keys.  `read_logs`
does the parsing, for `mc conform` too.  This module translates the options for it, and handles the
two forms of log in which `--broadcast` and `--deliver` have the same pattern:

    '{message...}'              Every line is a message.  It is a broadcast if `--senders` names its
                                process, and otherwise a delivery.
    '<{sender}> {message...}'   A *transcript*, as of a chat.  Every match is a delivery, and in the
                                sender's own log it is the broadcast as well.

Tests: `tests/cli/test_classify_whole_lines.py` and `tests/cli/test_classify_identifiers.py`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from modelcheck.conformance.classify import (
    consumers,
    identifiers,
)
from modelcheck.conformance.classify.extraction import (
    process_patterns,
)
from modelcheck.conformance.reading.files import count_skipped, find_logs, read_logs
from modelcheck.conformance.reading.keys import USUAL_KEYS
from modelcheck.conformance.reading.patterns import WHOLE_LINE
from modelcheck.conformance.reading.templates import EventNamer
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    LogFile,
    all_entries,
)
from modelcheck.logs.errors import UnknownKey
from modelcheck.logs.events import Origin
from modelcheck.logs.mapping import Log
from modelcheck.results.conformance import Skipped
from modelcheck.source.diagnostic import ConfigError

_EVENT_NAMES: Final = frozenset({"broadcast", "deliver", "propose", "decide"})


class ParsedLog(NamedTuple):
    """The files of a log, and what their entries leave out."""

    files: Sequence[LogFile]
    skipped: tuple[Skipped, ...]
    """The lines and files that gave no entry, counted for the report."""
    discarded: dict[Origin, Mapping[str, str]]
    """For the line of each event, the text that its pattern did not capture."""


def read_files(
    request: ClassifyRequest, settings: Log[Any], used_keys: set[str | None]
) -> ParsedLog:
    """Read the logs, with the `settings` of the `--map` file.  Raises: `ConfigError`.

    `used_keys` are those on whose values a verdict may depend; `None` stands for an unset option.
    """
    keys = request.keys.with_defaults(settings)
    ignored = {*request.ignored, *settings.ignore}
    is_by_role = {*request.broadcast} == {*request.deliver} == {WHOLE_LINE}
    if is_by_role and not request.senders:
        problem = "`--broadcast` and `--deliver` both take every line"
        raise ConfigError(UnknownKey(problem, "name the files that broadcast with --senders"))
    namer = _event_namer(request, ignored, used_keys)
    log_paths, unread_paths = find_logs(sorted(request.logs), namer)
    ignores_pairs = any("=" in glob for glob in ignored)
    files = read_logs(
        paths=sorted(log_paths),
        parser=settings.parse,
        keys=keys,
        namer=namer,
        packs=True,  # Store the entries by column where possible, to save memory.
        used_keys=used_keys,  # An ambiguous value of one of these is an error.
        events=_EVENT_NAMES - ignored,  # So is logging one of these only in an unread form.
        # `--strict` and `--ignore KEY=VALUE` also look at the logger's text before each record.
        keeps_prefixes=request.strict or ignores_pairs,
        # The reader shortens the names of processes, but not those that `--senders`, `--crashed`,
        # `--group` or `--subscribe` spell in full.
        globs=None if request.mapping else process_patterns(request),
    )

    # These three steps edit the entries in place.  A log is never both by role and a transcript.
    if is_by_role:
        _assign_roles(files, request.senders)
    if keys.process_key is None:  # If all files log one PID, rename its process after each file.
        consumers.prefer_named_files(files, request)
    if _is_transcript(request):  # This compares `{sender}` with the final names of the processes.
        identifiers.add_own_broadcasts(files)

    # `find_logs` rejects a folder without logs, so there is a file.  Any will do for a warning.
    consumers.note_unread_files(unread_paths, files[0], namer, request)
    skipped = tuple(count_skipped(files, unread_paths))
    return ParsedLog(files, skipped, discarded=namer.discarded if namer else {})


def _is_transcript(request: ClassifyRequest) -> bool:
    """Return whether both options have the same patterns, each of which captures the sender."""
    with_sender = {pattern for pattern in request.deliver if "{sender}" in pattern}
    return bool(with_sender) and with_sender == {*request.broadcast} == {*request.deliver}


def _event_namer(
    request: ClassifyRequest, ignored: set[str], used_keys: set[str | None]
) -> EventNamer | None:
    """Return the matcher for `--broadcast` and `--deliver`, or `None` if neither is given."""
    broadcast = () if _is_transcript(request) else request.broadcast
    patterns = {"broadcast": broadcast, "deliver": request.deliver}
    if not any(patterns.values()):
        return None
    # The matches of a pattern may differ in the keys that the user has accounted for.
    varying_keys = {
        *filter(None, used_keys - USUAL_KEYS),  # Those of options, without defaults such as `to`.
        *request.ignored_keys,  # `--ignore-key`
        *request.attempt_keys,  # `--attempt-key`
    }
    return EventNamer(patterns, request.message_field, ignored, varying_keys)


def _assign_roles(files: Sequence[LogFile], senders: Sequence[str]) -> None:
    """Make deliveries of the lines of all but the `senders`.

    If both events take every line, `EventNamer.line_event` has named each a broadcast.  See
    `test_senders_tells_which_files_of_one_pattern_broadcast`.
    """
    for entry in all_entries(files):
        if entry.name == "broadcast" and not consumers.matching(senders, [entry.process]):
            entry.name = "deliver"
