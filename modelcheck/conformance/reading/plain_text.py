"""Turn lines of plain text into *records*, the dicts that a log of JSON would have had.

`files.py` calls `scan_text` if `is_plain_text` finds that the patterns mostly match plain text.  A
line has a *prefix*, which its logger wrote, and then a message.  `prefix_end` guesses the boundary.

    INFO [a] pid=4 app.py:12: got 7 size=2

The prefix ends before `got`.  `pid=4` is a `PAIR`, and becomes a key of the record.  Each other
word or bracket of the prefix is a `FIELD`.  `app.py:12` is also a `LOCATION`.  The record keeps the
prefix under the key `PREFIX`, since it may later name the process.  Pairs and locations are removed
from it, because they vary between the lines of one process.

A process that lost every message logs no event.  If it vanished from the run, nobody would owe
those messages, and the loss would pass.  So the lines without an event must leave a trace too.
With `--deliver 'got {message}'`:

    INFO [a] got 7           the event `deliver` with the message 7, and the prefix `INFO [a] `
    INFO [b] Retrying: 3     another event, whose prefix `INFO [b] ` shows that `b` exists
    db  | ready              no record, but `sources.py` remembers the container `db`

The first event of a file shows how many fields its logger's prefix has, here two.  A line with
fewer is other output.  In a line with more, such as the second, the surplus is cut off.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_sources.py`.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

from modelcheck.conformance.reading import prefixes, scanner
from modelcheck.conformance.reading.keys import PREFIX, Record
from modelcheck.conformance.reading.match_checks import is_source_code, line_error
from modelcheck.conformance.reading.messages import shape
from modelcheck.conformance.reading.prefixes import COLOUR, FIELD, LOCATION, PAIR, prefix_end
from modelcheck.conformance.reading.templates import EventMatch, EventNamer
from modelcheck.conformance.reading.text_formats import untyped
from modelcheck.logs.entries import LogFile, Skip
from modelcheck.logs.events import Origin


def is_plain_text(lines: Sequence[str], file: LogFile, namer: EventNamer) -> bool:
    """Return whether to read a file as plain text, rather than as JSON, logfmt or CSV.

    Each line with a match votes: `INFO got 7` for text, and `msg="got 7"` against it.
    Raises: `ConfigError` if the file is read as JSON, but a line of text in it is an event.
    """
    in_text: dict[int, str] = {}
    in_values = in_json = 0
    for number, line in enumerate(lines, 1):
        plain = COLOUR.sub("", line)
        for template, match in namer.search(plain)[:1]:
            namer.unmatched.note_sighting(template, file.path, number, plain)
            if is_source_code(match):
                continue
            if '":' in template.text:  # It spells out JSON's syntax, so it is in no value.
                in_text[number] = plain
            elif plain.startswith('{"'):
                in_json += 1
            elif _is_in_value(match):
                in_values += 1
            else:
                in_text[number] = plain
    if namer.line_event or len(in_text) > in_values + in_json:
        return True
    if in_json:
        _reject_events_in_text(in_text, file, namer)
    return False


def _reject_events_in_text(lines: Mapping[int, str], file: LogFile, namer: EventNamer) -> None:
    """Raise `ConfigError` for an event in `lines`, which the reader of JSON would skip."""
    for number, line in lines.items():
        if namer.match(line, prefix_end(line), number, file):
            problem = "a pattern matches a line of plain text among lines of JSON"
            advice = "log all events in one format, or skip the line with --ignore '*WORDS*'"
            raise line_error(problem, advice, Origin(file.path, number))


def _is_in_value(match: re.Match[str]) -> bool:
    """Return whether a match is quoted, or starts a value of logfmt or a cell of CSV."""
    before = match.string[: match.start()]
    is_quoted = before.count('"') % 2 == 1
    return is_quoted or before.endswith(("=", "='", ",", ";"))


def scan_text(lines: list[str], file: LogFile, namer: EventNamer) -> scanner.Objects:
    """Yield a record for each line with a logger's prefix, so that idle processes are seen.

    The caller must exhaust the result: `file` gets its format and its skipped lines meanwhile.
    """
    file.format, file.inferred_event_key = "text", "event"
    # Match all lines first, since those before the first event need its number of fields.
    scanned: list[tuple[int, str, int, EventMatch | None]] = []
    for number, line in _logged_lines(lines, file):
        message_start = prefix_end(line)
        event = namer.match(line, message_start, number, file)
        scanned.append((number, line, message_start, event))
    first_prefix = next((line[: event.start] for _, line, _, event in scanned if event), "")
    field_count = prefixes.count_fields(first_prefix)

    for number, line, message_start, event in scanned:
        if event:
            yield number, _event_record(line, message_start, event, namer)
        elif record := _other_record(line, message_start, field_count, namer):
            yield number, record
        else:
            file.skip(Skip.OTHER_OUTPUT, number)
    scanner.note_missing_ending(lines, file)


def _event_record(line: str, message_start: int, event: EventMatch, namer: EventNamer) -> Record:
    """Merge the pairs of the prefix, the arguments and the captures; the later ones prevail.

    `message_start` is the guess of `prefix_end`.  `event.start` is the same, or earlier if the
    match begins within the guessed prefix, as `processed: {message}` does.
    """
    # With a `line_event`, the whole line is the message, so a leading `x=1` is payload.
    header = line[: event.start if namer.line_event else message_start]
    prefix = line[: event.start]  # It is never longer than the header.
    record: Record = {}
    if "=" in header:  # Few prefixes have pairs, and searching a timestamp for them is slow.
        # `untyped` marks text such as `7`, which may equal the number 7 in a file of JSON.
        record = {key: untyped(value) for key, value in PAIR.findall(header)}
        prefix = PAIR.sub("", prefix)
    record |= event.pairs
    record |= event.captures
    record[PREFIX] = LOCATION.sub("", prefix)
    return record


def _other_record(
    line: str, message_start: int, field_count: int, namer: EventNamer
) -> Record | None:
    """Return the record of a line without an event, or `None` if it is not the logger's."""
    prefix = PAIR.sub("", line[:message_start])
    fields = list(FIELD.finditer(prefix))
    if len(fields) < field_count:
        return None
    if len(fields) > field_count:  # As in `Retrying: ...`, the message has begun.
        prefix = prefix[: fields[field_count].start()]
    # Any pair may name the process or its consumer group.  Names need no `untyped`.
    record: Record = {key: value.strip("'\"") for key, value in PAIR.findall(line)}
    # The report counts such lines by their shape, in which `*` stands for each number.
    record["event"] = namer.other_event(shape(line[message_start:]) or "*")
    record.pop("call", None)  # This key would make the record the start of a call.
    record[PREFIX] = LOCATION.sub("", prefix)
    return record


def _logged_lines(lines: list[str], file: LogFile) -> Iterator[tuple[int, str]]:
    """Yield the lines with their numbers, without colours.  Count the skipped ones in `file`.

    The frames of a traceback are skipped, since they may quote the very call that logs an event.
    They are indented, or marked with `>`.  Frames behind a prefix, as in `db |   File ...`, are
    kept, since other processes may log between them.  `match_checks.py` rejects their matches as
    source code, or for the words around them.
    """
    is_in_traceback = False
    for number, line in enumerate(lines, 1):
        plain = COLOUR.sub("", line)
        is_frame = is_in_traceback and plain[:1] in " >"
        is_in_traceback = is_frame or plain.endswith("Traceback (most recent call last):")
        if scanner.HOLE in line:  # A crash left zeros in place of the last writes.
            scanner.skip_cut(lines, number, file)
        elif not plain.strip():
            scanner.skip_blank(lines, number, file)
        elif is_frame:
            file.skip(Skip.OTHER_OUTPUT, number)
        else:
            yield number, plain
