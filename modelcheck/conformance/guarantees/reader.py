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
from typing import Any, NamedTuple

from modelcheck.conformance.guarantees import (
    consumers,
    identifiers,
)
from modelcheck.conformance.guarantees.extraction import (
    process_patterns,
)
from modelcheck.conformance.logs.files import count_skipped, find_logs, read_logs
from modelcheck.conformance.logs.keys import USUAL_KEYS
from modelcheck.conformance.logs.patterns import WHOLE_LINE
from modelcheck.conformance.logs.templates import EventNamer
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    LogFile,
    all_entries,
)
from modelcheck.logs.errors import UnknownKey
from modelcheck.logs.events import Origin
from modelcheck.logs.mapping import Log
from modelcheck.report.results.conformance import Skipped
from modelcheck.source.diagnostic import ConfigError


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
    events = {"broadcast", "deliver", "propose", "decide"} - ignored
    is_by_role = {*request.broadcast} == {*request.deliver} == {WHOLE_LINE}
    if is_by_role and not request.senders:
        problem = "`--broadcast` and `--deliver` both take every line"
        raise ConfigError(UnknownKey(problem, "name the files that broadcast with --senders"))
    with_sender = {pattern for pattern in request.deliver if "{sender}" in pattern}
    is_transcript = bool(with_sender) and with_sender == {*request.broadcast} == {*request.deliver}
    patterns = {"broadcast": () if is_transcript else request.broadcast, "deliver": request.deliver}
    # The matches of a pattern may differ in these keys without raising a doubt.
    declared = {*filter(None, used_keys - USUAL_KEYS), *request.ignored_keys, *request.attempt_keys}
    namer = None
    if any(patterns.values()):
        namer = EventNamer(patterns, request.message_field, ignored, declared)
    found, unread_paths = find_logs(sorted(request.logs), namer)
    files = read_logs(
        sorted(found),
        settings.parse,
        keys,
        packs=True,  # Store the entries by column where possible, to save memory.
        used_keys=used_keys,
        events=events,
        namer=namer,
        # These two options also look at the logger's text before each record.
        keeps_prefixes=request.strict or any("=" in glob for glob in ignored),
        # A name in a syslog header stays whole if an option spells it so.
        globs=None if request.mapping else process_patterns(request),
    )
    if is_by_role:
        _assign_roles(files, request.senders)
    if keys.process_key is None:  # If all files log one PID, their names may distinguish them.
        consumers.prefer_named_files(files, request)
    if is_transcript:
        identifiers.add_own_broadcasts(files)
    consumers.note_unread_files(unread_paths, files[0], namer, request)
    skipped = tuple(count_skipped(files, unread_paths))
    return ParsedLog(files, skipped, namer.discarded if namer else {})


def _assign_roles(files: Sequence[LogFile], senders: Sequence[str]) -> None:
    """Rename the lines of all but the `senders`, after every line was read as a broadcast."""
    for entry in all_entries(files):
        if entry.name == "broadcast" and not consumers.matching(senders, [entry.process]):
            entry.name = "deliver"
