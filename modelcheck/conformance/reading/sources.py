"""Find the writers of a log file that have no event in it.

A process that lost every message logs no event.  If it vanished from the run, nobody would owe
those messages, and the loss would pass.  So `mc classify` tracks the *source* of every line: the
container or pod that is named at its start.

    web-1 | got 7            `web-1` has an event, so it is known to be a process
    db-1  | panic: no disk   `db-1` is a silent source

Later, `consumers.admit_sources` drops the sources that have events in another file, warns of the
others, and takes one for a process only if an option names it or its line shows a crash.

Tests: `tests/cli/test_classify_sources.py`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from modelcheck.conformance.reading.keys import Record
from modelcheck.conformance.reading.patterns import EVENTS
from modelcheck.conformance.reading.prefixes import CLOCK, source_of
from modelcheck.logs.entries import LogFile


def note_sources(
    lines: Sequence[str], records: Mapping[int, Record], file: LogFile, process_key: str
) -> None:
    """Add the silent sources to `file.sources`, each with its first line.

    `records` has the keys of each line that could be parsed, by line number.  The sources of the
    other lines are added to `file.skipped_sources`.
    """
    # With `--process-key prefix`, a *label* such as the `a` of `INFO [a] ready` is a source too.
    # A record carries its own prefix, so only the other lines need their labels read here.
    is_named_by_prefix = process_key == "prefix"
    is_text = file.format == "text"
    known: set[str] = set()
    for number, line in enumerate(lines, 1):
        record = records.get(number, {})
        name = source_of(line, has_labels=is_named_by_prefix and not record, is_text=is_text)
        if process_key in record or record.get("event") in EVENTS:
            known.add(name)
        elif name:
            first = file.sources.setdefault(name, line)
            # A source that goes on to log times has survived any traceback that it started with.
            if CLOCK.search(line) and not CLOCK.search(first):
                file.sources[name] = line
        if not record and line.strip():
            # `--strict` accepts skipped lines if `--exclude` names all their sources.  The empty
            # name, an unknown source, must therefore be recorded too.
            file.skipped_sources.add(name)
    file.sources = {name: line for name, line in file.sources.items() if name not in known}
