"""Turn lines of plain text into records, and note the sources of the lines that give none.

`files.py` calls `scan_text` for a file in which the patterns of `mc classify` match plain text, and
`note_sources` for a file of any format.  `prefixes.py` defines *prefix*, *source* and *label*.
A *record* is the dict of one line's keys.  It has the logger's prefix under `PREFIX`, from which
`keys.resolve_keys` may later take the process and the time.

A process that lost every message logs no event.  If it vanished from the run, nobody would owe
those messages, and the loss would pass.  So the lines without an event must leave a trace too.
With `--deliver 'got {message}'`:

    INFO [a] got 7           the event `deliver` with the message 7, and the prefix `INFO [a] `
    INFO [b] Retrying: 3     another event, whose prefix `INFO [b] ` shows that `b` exists
    db  | ready              no record, but `note_sources` remembers the container `db`

The first event of a file shows how many fields its logger's prefix has, here two.  A line with
fewer is other output.  In a line with more, such as the second, the surplus is cut off.

Tests: `tests/cli/test_classify_patterns.py` and `tests/cli/test_classify_sources.py`.
"""

from __future__ import annotations

from collections.abc import Iterator

from modelcheck.conformance.logs import prefixes, scanner
from modelcheck.conformance.logs.keys import PREFIX, Record
from modelcheck.conformance.logs.patterns import EVENTS, shape
from modelcheck.conformance.logs.prefixes import CLOCK, COLOUR, FIELD, LOCATION, PAIR, prefix_end
from modelcheck.conformance.logs.templates import EventMatch, EventNamer
from modelcheck.conformance.logs.text_formats import untyped
from modelcheck.logs.entries import LogFile, Skip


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
    # If the whole line is the message, a leading `x=1` is payload and not the logger's.
    header = line[: event.start if namer.line_event else message_start]
    prefix = line[: event.start]  # It is never longer than the header.
    record: Record = {}
    if "=" in header:  # Few prefixes have pairs, and searching a timestamp for them is slow.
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
    # Any pair may name the process or its consumer group.
    record: Record = {key: value.strip("'\"") for key, value in PAIR.findall(line)}
    record["event"] = namer.other_event(shape(line[message_start:]) or "*")
    record.pop("call", None)  # This key would make the record the start of a call.
    record[PREFIX] = LOCATION.sub("", prefix)
    return record


def _logged_lines(lines: list[str], file: LogFile) -> Iterator[tuple[int, str]]:
    """Yield the lines with their numbers, without colours.  Count the skipped ones in `file`.

    The frames of a traceback are skipped, since they may quote the very call that logs an event.
    They are indented, or marked with `>`.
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


def note_sources(lines: list[str], records: dict[int, Record], file: LogFile, key: str) -> None:
    """Record in `file.sources` the writers that the records may not reveal, each with a line.

    `records` are by line number, and `key` is the key of the process.  A source is left out if one
    of its records has that key or is an event.  `consumers.admit_sources` warns of the others,
    and takes one for a process if its line shows a crash.
    """
    known: set[str] = set()
    for number, line in enumerate(lines, 1):
        record = records.get(number, {})
        name = prefixes.source_of(
            line, has_labels=key == "prefix" and not record, is_text=file.format == "text"
        )
        if key in record or record.get("event") in EVENTS:
            known.add(name)
        elif name:
            first = file.sources.setdefault(name, line)
            # A source that goes on to log times has survived any traceback that it started with.
            if CLOCK.search(line) and not CLOCK.search(first):
                file.sources[name] = line
        if not record and line.strip():
            # `assumptions.skipped_lines` excuses these lines if `--exclude` names all their
            # sources.  The empty name, an unknown source, must therefore be recorded too.
            file.skipped_sources.add(name)
    file.sources = {name: line for name, line in file.sources.items() if name not in known}
