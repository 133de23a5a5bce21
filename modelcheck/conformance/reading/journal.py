"""Remove the headers of syslog and `journalctl`, and derive each line's process from them.

    Mar 01 12:00:02 box billing[920]: processed order 7
    Mar 01 12:03:01 box billing[402]: processed order 7

If `billing` was restarted, one process has delivered 7 twice.  If it has two workers, each has
delivered it once.  The header cannot tell, so `--process-key` decides:

    SYSLOG_IDENTIFIER   one process per program: `billing`
    _PID                one process per PID: `billing.920` and `billing.402`
    prefix              a guess, by `_guess_concurrent`

A wrong guess can hide a duplicate or a loss.  So whenever a program has several PIDs, the guess is
recorded as an `Assumption`, which stops `--strict`.

`files.py` calls `unwrap_syslog` before it detects the format of a file, since the messages may be
JSON, logfmt or text.  It calls `split_programs` once the events are known, and before
`keys.resolve_keys` removes the prefixes from the records.  `prefixes.py` defines *label*.

The formats are `short`, `short-iso` and `short-precise`.  The guess takes a new PID for a restart.
PIDs are separate processes if their lines interleave, or if no option names a program.  With
several hosts or files, the names are like `billing@box`.  With `--map`, the process is the whole
prefix, PID included.

Tests: `tests/cli/test_classify_sources.py`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from fnmatch import filter as filter_names
from itertools import groupby
from typing import Final, NamedTuple

from modelcheck.conformance.reading import prefixes
from modelcheck.conformance.reading.keys import PREFIX, Record
from modelcheck.conformance.reading.patterns import EVENTS
from modelcheck.conformance.reading.prefixes import COLOUR, prefix_end
from modelcheck.logs.entries import Assumption, LogFile

_GUESSED: Final = "prefix"
"""The `--process-key` that asks for a guess, and so the key of a record that holds the guess."""
_PROCESS_KEYS: Final = (_GUESSED, "SYSLOG_IDENTIFIER", "_PID")


class _Writer(NamedTuple):
    program: str
    """The tag of the header, with `@host` if the log may have several hosts."""
    pid: str | None

    def process(self, concurrent: Collection[str]) -> str:
        """Return its name, given the programs that have a process for each PID."""
        if self.pid and self.program in concurrent:
            return f"{self.program}.{self.pid}"
        return self.program


def unwrap_syslog(
    lines: list[str], file: LogFile, key: str | None, globs: Sequence[str], *, is_only_file: bool
) -> dict[int, Record]:
    """Remove the headers from `lines`, and return the time and process of each line by its number.

    The process is stored under `key`, the value of `--process-key`.  `globs` are the names of
    processes in `--senders`, `--crashed`, `--group` and `--subscribe`.  If the result is empty,
    nothing was changed.  Otherwise `file.sources` has every process with its first message, so that
    `consumers.admit_sources` notices one without events.
    """
    if key not in _PROCESS_KEYS or not (headers := _find_headers(lines)):
        return {}
    # Files are read one at a time, and another may have the same program on another host.
    has_one_host = is_only_file and len({header["host"] for header in headers.values()}) == 1
    form = "{tag}" if has_one_host else "{tag}@{host}"
    writers = [_Writer(form.format_map(header), header["pid"]) for header in headers.values()]
    distinct = set(writers)
    pid_counts = Counter(writer.program for writer in distinct)

    concurrent = set(pid_counts) if key == "_PID" else set[str]()
    if key == _GUESSED:
        concurrent, claim = _guess_concurrent(writers, pid_counts, globs)
        processes = {writer.process(concurrent) for writer in distinct}
        if _needs_whole_prefix(globs, processes, headers.values()):
            return {}
        if max(pid_counts.values()) > 1:
            fix = "give --process-key SYSLOG_IDENTIFIER, "
            fix += "or for a process per PID, --process-key _PID"
            file.assume(Assumption(claim, fix, is_warning=True))

    names = {writer: writer.process(concurrent) for writer in distinct}
    fields: dict[int, Record] = {}
    for (number, header), writer in zip(headers.items(), writers, strict=True):
        lines[number - 1] = message = header.string[header.end() :]
        fields[number] = {key: names[writer], "timestamp": header["time"]}
        file.sources.setdefault(names[writer], message)
    return fields


def _find_headers(lines: list[str]) -> dict[int, re.Match[str]]:
    """Return the headers by line number, or none unless the file starts with one."""
    headers: dict[int, re.Match[str]] = {}
    for number, line in enumerate(lines, 1):
        if header := prefixes.SYSLOG.match(COLOUR.sub("", line)):
            headers[number] = header
        elif not headers and not line.startswith("-- "):  # `journalctl` adds `-- Boot 4e2f --`.
            break
    return headers


def _guess_concurrent(
    writers: list[_Writer], pid_counts: Counter[str], globs: Sequence[str]
) -> tuple[set[str], str]:
    """Return the programs whose PIDs seem to be separate processes, and what that assumes.

    `writers` has an item for each line with a header, in the order of the file.
    """
    if all(glob.startswith("*") for glob in globs):  # No option names a program.
        several = {program for program, count in pid_counts.items() if count > 1}
        return several, "each PID is a process"
    # A program runs several times at once if it returns to an earlier PID: 41 77 41.  The sort is
    # stable, so it keeps the order of each program's lines.
    by_program = sorted(writers, key=lambda writer: writer.program)
    turns = Counter(writer for writer, _ in groupby(by_program))
    interleaved = {writer.program for writer, count in turns.items() if count > 1}
    return interleaved, "a program's PIDs are one process unless their lines interleave"


def _needs_whole_prefix(
    globs: Sequence[str], processes: set[str], headers: Collection[re.Match[str]]
) -> bool:
    """Return whether a glob fits none of the `processes`, but a label such as `box shop 811`.

    The headers then stay in the lines, where `keys.py` reads them like any other prefix.
    """

    def labels() -> Iterator[str]:
        for header in headers:
            prefix = header.string[header.start("host") : prefix_end(header.string)]
            yield prefixes.split_prefix(prefix).label

    return any(filter_names(labels(), glob) for glob in globs if not filter_names(processes, glob))


def split_programs(records: list[Record], file: LogFile) -> None:
    """Split a program whose events have several labels, such as threads, into a process for each.

    `unwrap_syslog` has put the program under `_GUESSED`, while `PREFIX` has the text that the
    program's own logger wrote.  So `app[7]: [a] got 1` may become an event of the process `app a`.
    """
    labelled = [
        (record, prefixes.source_of(record.get(PREFIX, ""), has_labels=True))
        for record in records
        if record.get(_GUESSED)
    ]
    threads = {
        (record[_GUESSED], label) for record, label in labelled if record.get("event") in EVENTS
    }
    thread_counts = Counter(program for program, _ in threads)
    for record, label in labelled:
        if label and thread_counts[record[_GUESSED]] > 1:
            # The bare name would otherwise be reported as a source without events.
            file.sources.pop(record[_GUESSED], None)
            record[_GUESSED] += f" {label}"
