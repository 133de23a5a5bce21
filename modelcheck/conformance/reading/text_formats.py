"""Scan logfmt, CSV, and the console output of structlog and zap; unwrap Docker's json-file."""

from __future__ import annotations

import csv
import json
import re
import sys
from collections.abc import Collection, Iterable, Iterator
from functools import cache, lru_cache
from itertools import islice, takewhile
from typing import Final, NamedTuple

from modelcheck.conformance.reading import scanner
from modelcheck.conformance.reading.keys import OTHER_EVENT_KEYS, PREFIX, TIME, TIME_KEYS, Record
from modelcheck.conformance.reading.prefixes import COLOUR, PYTHON_LEVEL, TIMESTAMP, prefix_level
from modelcheck.conformance.request import LogKeys
from modelcheck.logs.entries import (
    RESERVED_KEYS,
    TEXT_CONSTANTS,
    Entry,
    LogFile,
    Skip,
    Text,
    all_entries,
)
from modelcheck.logs.errors import UnknownKey, excerpt, line_span
from modelcheck.source.diagnostic import ConfigError

_TYPED: Final = re.compile(r"[-+]?[0-9][0-9.]*(?:[eE][-+]?[0-9]+)?|[\[{].*", re.DOTALL)
_KEY: Final = r"[\w@.-]++"
_STRING: Final = r""""(?:[^"\\]++|\\.)*+"|'(?:[^'\\]++|\\.)*+\'"""
_WORDS: Final = r'(?:\s+(?:"[^"=]*=[^"]*"|[^\s=\0]++)(?!\S))*'
_PAIR: Final = re.compile(
    rf'({_KEY})(?:(=)(?:({_STRING})[,;]?|(\[[^\]=]*+\](?!\S)|(?!")\S*+)({_WORDS})))?(?:\s++|$)|.+'
)
"""A key, `=`, and a quoted value or a bare one with the words after it; or else malformed text."""
_BRACKETED_PAIR: Final = r"\[[^\s\[\]=]*+=[^\s\[\]]*+\]"
_BEFORE_KEY: Final = (
    rf"(?<!\S)(?=[^\s=]*+=)(?:(?:{_BRACKETED_PAIR}|[^\s=\"'])+(?<=[:|,;>)\]]))?"
    rf"(?>(?=[\w.+/-]*{PYTHON_LEVEL.pattern}-)[\w.+/-]*-|)"
)
"""The start of a word, with any prefix that no space ends, such as `INFO:root:`."""
_DELIMITER: Final = re.compile(r"(?:[,;]|(?<!\s)\s++[|-])$")
_SUFFIX: Final = re.compile(
    r";\s|(?<![\s,:])\s++(?:[(\[<]|[-|@#]++\s|\S*(?:\.py\b|:\d|Thread)"
    rf"|{TIMESTAMP}|{PYTHON_LEVEL.pattern})"
)
"""The start of what a logger may append to a message, such as ` (app.py:12)`."""
_QUOTED: Final = re.compile(r'''='(?:[^'\\]++|\\.)*+'|"(?<!\\")(?:[^"\\]++|\\.)*+"''')
_FIRST_KEY: Final = re.compile(rf"{_BEFORE_KEY}(?={_KEY}=)")
CONSOLE: Final = re.compile(
    rf"(?P<prefix>.*?{TIMESTAMP})(?:"
    rf" \[(?P<level>[a-z]+) *\] (?P<structlog>[^={{]+?)"
    rf"(?: +\[[\w.]+\])?(?: +(?P<pairs>{_KEY}=.*))? *"
    r"|\t(?P<zap_level>[A-Za-z]+)\t(?:[^\t{]*\t)*?(?P<zap>[^\t{=]+)(?:\t(?P<object>\{.*))?)$"
)
"""A line of structlog's `ConsoleRenderer`, or of zap's console encoder."""
_SEPARATORS: Final = ",;\t|"
_NOT_A_HEADER: Final = re.compile(r"[{=]|\d:\d\d")
_MAX_TITLE_LINES: Final = 50
_DOCKER: Final = re.compile(r'\{"log":\s*".*"stream":\s*"std(?:out|err)"')


@lru_cache(maxsize=4096)  # Equal values share one object.
def untyped(text: str) -> str:
    """Return a value of a format without types, as `Text` if it may be other than a string."""
    return Text(text) if _TYPED.fullmatch(text) or text.lower() in TEXT_CONSTANTS else text


def _decode_reserved(record: Record) -> Record:
    """Decode the values whose types the log format fixes, since no annotation will."""
    for key in ("clock", "args", "return"):
        if type(value := record.get(key)) is Text:
            record[key] = value.decoded()
    return record


# --- logfmt


def logfmt_key(names: Iterable[str]) -> re.Pattern[str]:
    """Return a pattern for the start of a pair with one of these keys."""
    return re.compile(rf"{_BEFORE_KEY}(?:{'|'.join(map(re.escape, names))})=")


def has_pair(lines: list[str], names: Collection[str]) -> bool:
    """Return whether a line has a pair with one of these keys, outside quotes."""
    search = logfmt_key(names).search
    candidates = (line for key in map("{}=".format, names) for line in lines if key in line)
    return any(search(_QUOTED.sub("=", line)) for line in candidates)


def scan_logfmt(lines: list[str], file: LogFile, names: Iterable[str]) -> scanner.Objects:
    """Yield the pairs of each line that has one of these keys."""
    file.format = "logfmt"
    event_key = logfmt_key(names)
    first: dict[bool, int] = {}
    for number, line in enumerate(lines, 1):
        if not (event_key.search(line) and (start := _FIRST_KEY.search(line))):
            skip_line(lines, number, file)
            continue
        prefix = line[: start.end()].lstrip()
        record = decode_pairs(line[start.end() :], number, file)
        if record is None:
            scanner.skip_cut(lines, number, file)
            continue
        first.setdefault(bool(prefix), number)
        if len(first) > 1:  # As for JSON, the event after a prefix may only be quoted.
            raise scanner.damaged(lines, first[True], file)
        if prefix:
            record[PREFIX] = prefix
        yield number, record
    scanner.note_missing_ending(lines, file)


def decode_pairs(line: str, number: int, file: LogFile) -> Record | None:
    """Return `None` if the line is malformed, or has two events."""
    record: Record = {}
    pairs: list[tuple[str, str, str, str, str]] = _PAIR.findall(line)
    for key, equals, quoted, bare, words in pairs:
        if not key or (key in record and key in {"event", "msg", "call", "return"}):
            return None
        text = _unquote(quoted) if quoted else bare
        if words and file.flags.difference(record, [key]).issuperset(words.split()):
            record |= dict.fromkeys(words.split(), True)
        elif words or bare.endswith((",", ";")):
            text = (bare + words).lstrip()
            if key != pairs[-1][0]:
                # As in `process=a INFO event=x`, where the logger's own text follows a pair.
                if key in {"process", "time"} and PYTHON_LEVEL.search(words):
                    text = PYTHON_LEVEL.split(text)[0].rstrip(" [")
                text = _DELIMITER.sub("", text)
            if bare and len(text) > len(bare):
                file.unquoted.setdefault(key, {}).setdefault(text, number)
        if bare.isalpha():
            file.word_keys.add(key)
        record[sys.intern(key)] = untyped(text) if equals else True
    return _decode_reserved(record)


def raw_pairs(line: str) -> list[tuple[str, str]]:
    """Return the keys and undecoded values of a well-formed line, with any repeated keys."""
    return [(key, quoted + bare + words) for key, _, quoted, bare, words in _PAIR.findall(line)]


def check_unquoted(
    parts: Iterable[LogFile],
    files: list[LogFile],
    keys: LogKeys,
    used_keys: Collection[str | None],
    events: Collection[str],
) -> None:
    """Raise `ConfigError` if the words after a value that is used may be a remark on it.

    They may if the first word is also a whole value or one of `events`, or starts the names of two
    processes, or if two values differ only in a `_SUFFIX`.
    """

    @cache
    def values(key: str) -> set[str]:
        return {str(entry.fields.get(key)) for entry in all_entries(files)}

    event_keys = {"event", keys.event_key, *(file.inferred_event_key for file in files)}
    stems: dict[tuple[str, str], str] = {}
    for part in parts:
        for key, texts in part.unquoted.items():
            is_process = key == (keys.process_key or "process")
            if not (is_process or key in event_keys or key in used_keys):
                continue
            files[0].infer(f"an unquoted `{key}` includes the words up to the next key")
            whole = values("event" if key in event_keys else key)
            for text, number in texts.items():
                first = text.split()[0].rstrip(",;:")
                is_known = first in whole or (key in event_keys and first.lower() in events)
                stem = first if is_known or is_process else _SUFFIX.split(text, 1)[0]
                is_shared = stem != text and (
                    stem in whole or stems.setdefault((key, stem), text) != text
                )
                if is_known or is_shared:
                    problem = f"`{key}` could be `{excerpt(stem)}` or `{excerpt(text)}`"
                    advice = "give the other words a key, or quote the value if they are part of it"
                    raise ConfigError(
                        UnknownKey(problem, advice, span=line_span(part.path, number))
                    )


def trailing_pairs(
    files: Iterable[LogFile], key: str, used_keys: Collection[str | None]
) -> Iterator[tuple[Entry, list[str]]]:
    """Yield each entry whose `key` may be an unquoted word, with the unused keys that follow it."""
    for file in files:
        known = {*used_keys, *RESERVED_KEYS, *TIME_KEYS, *file.copied_keys, TIME, "event"}
        for entry in file.entries if key in file.word_keys else ():
            value, names = str(entry.fields.get(key, "")), [*entry.fields]
            if value.partition(" ")[0].isalpha():
                unused = {*names}.difference(known)
                if prefix_level(str(entry.fields.get("level"))):  # A logger's, unlike `level=1`.
                    unused.discard("level")
                yield entry, [*takewhile(unused.__contains__, names[names.index(key) + 1 :])]


def find_keyless_events(
    lines: list[str], events: Collection[str], keys: LogKeys, used_keys: Collection[str | None]
) -> dict[str, int]:
    """Return the first line for each of `events` that starts a message: `INFO:deliver id=1`."""
    start = re.compile(
        rf"(?:^|[-:|,\]\d]|{PYTHON_LEVEL.pattern})\s*+"
        rf"((?i:{'|'.join(events)})):? +(?:{_KEY}=|\{{)"
    )
    used = re.compile(rf"""\b(?:{"|".join(map(re.escape, filter(None, used_keys)))})(?:=|["']:)""")
    own = re.compile(rf'{re.escape(keys.event_key or "event")}[="]')
    found: dict[str, int] = {}
    for number, line in enumerate(lines if events else (), 1):
        if line and not own.search(line) and used.search(line) and (match := start.search(line)):
            found.setdefault(match[1].lower(), number)
    return found


def _unquote(value: str) -> str:
    try:
        return json.loads(value, strict=False) if "\\" in value else value[1:-1]
    except ValueError:
        return re.sub(r"""\\(["'\\])""", r"\1", value[1:-1])


def scan_console(lines: list[str], file: LogFile) -> scanner.Objects:
    """Yield the message and the arguments of each line that matches `CONSOLE`."""
    file.format, file.inferred_event_key = "console output", "event"
    file.infer("the event is the message of each line")
    for number, line in enumerate(lines, 1):
        if not (match := CONSOLE.match(COLOUR.sub("", line))):
            skip_line(lines, number, file)
            continue
        try:
            record = json.loads(text) if (text := match["object"]) else {}
        except (ValueError, RecursionError):
            record = None
        if match["pairs"]:
            record = decode_pairs(match["pairs"], number, file)
        if record is None:
            scanner.skip_cut(lines, number, file)
        else:
            name = match["zap"] or match["structlog"]
            level = match["level"] or match["zap_level"]
            yield number, {"event": name, **record, PREFIX: f"{match['prefix']} {level}"}
    scanner.note_missing_ending(lines, file)


def skip_line(lines: list[str], number: int, file: LogFile) -> None:
    """Count a line that gives no record as cut, as other output, or as blank."""
    if scanner.HOLE in lines[number - 1]:
        scanner.skip_cut(lines, number, file)
    elif lines[number - 1].strip():
        file.skip(Skip.OTHER_OUTPUT, number)
    else:
        scanner.skip_blank(lines, number, file)


# --- CSV


class Header(NamedTuple):
    """The header of a table, at the line `number`."""

    number: int
    separator: str
    cells: list[str]


def find_header(lines: list[str], event_keys: Collection[str]) -> Header | None:
    """Return the widest of the first lines that has one of `event_keys` as a cell."""
    declared = re.fullmatch(r'"?sep=(.)"?', lines[0].strip(" "), re.IGNORECASE)
    wanted = {_column_name(key) for key in event_keys}
    found: list[Header] = []
    for number, line in enumerate(lines[:_MAX_TITLE_LINES], 1):
        for separator in declared[1] if declared else _SEPARATORS:
            try:
                row = next(csv.reader([line], delimiter=separator, skipinitialspace=True), [""])
            except (csv.Error, ValueError):
                continue
            cells = [cell.strip() for cell in row]
            below = "".join(lines[number : number + _MAX_TITLE_LINES])
            is_table = len(cells) > 1 and (separator in below or not below.strip())
            is_table |= number == 1 and line.strip('"').lower() == "event"
            has_event = not wanted.isdisjoint(map(_column_name, cells))
            if is_table and has_event and not _NOT_A_HEADER.search(line):
                found.append(Header(number, separator, cells))
    return max(found, key=lambda header: sum(map(bool, header.cells)), default=None)


def _column_name(cell: str) -> str:
    return cell.lower().replace(" ", "_")


def scan_csv(
    lines: list[str], file: LogFile, header: Header, named: Collection[str | None]
) -> scanner.Objects:
    """Yield the rows below `header`, without their empty cells.

    Titles such as `Event` become lower case, unless they are `named` or evidently keys already.
    """
    file.format = "CSV"
    known = {*RESERVED_KEYS, *OTHER_EVENT_KEYS, *TIME_KEYS, *named}
    has_keys = any(cell.islower() for cell in header.cells)
    names = [
        cell if cell in named or (has_keys and lower not in known) else lower
        for cell, lower in zip(header.cells, map(_column_name, header.cells), strict=True)
    ]
    if len(set(filter(None, names))) < sum(map(bool, names)):
        raise scanner.damaged(lines, header.number, file, "give each column a name of its own")
    for number in range(1, header.number):
        skip_line(lines, number, file)
    if names != header.cells:
        file.infer("the names of the columns are read in lower case")
    width = len(names)
    for number, cells in _rows(lines, file, header):
        if not any(map(str.strip, cells)):
            scanner.skip_blank(lines, number, file)
        elif cells == header.cells or (cells[0].startswith("#") and not any(cells[1:])):
            file.skip(Skip.OTHER_OUTPUT, number)
        elif any(cells[width:]):
            fix = "it has more cells than the header: quote a value that contains the separator"
            raise scanner.damaged(lines, number, file, fix)
        elif any(names[len(cells) :]):
            fix = "it has fewer cells than the header: add the empty ones, or delete the line"
            raise scanner.damaged(lines, number, file, fix)
        else:
            record: Record = {
                name or "unnamed": untyped(cell)
                for name, cell in zip(names, cells, strict=False)
                if cell
            }
            if "return" in names:  # Here an empty cell is null.
                if "event" in record and "call" in record:
                    record.setdefault("return", None)
                if "return" in record and "result" in names:
                    record.setdefault("result", untyped(""))
            yield number, _decode_reserved(record)
    scanner.note_missing_ending(lines, file)


def _rows(lines: list[str], file: LogFile, header: Header) -> Iterator[tuple[int, list[str]]]:
    """Yield each row with its first line; a quoted cell may span several."""
    body = (f"{line}\n" for line in islice(lines, header.number, None))
    is_padded = f"{header.separator} " in lines[header.number - 1]
    reader = csv.reader(body, delimiter=header.separator, skipinitialspace=True, strict=True)
    number = header.number + 1
    limit = csv.field_size_limit(2**31 - 1)  # The most that every platform accepts.
    try:
        for row in reader:
            yield number, [cell.strip(" ") for cell in row] if is_padded else row
            number = header.number + reader.line_num + 1
    except csv.Error as error:
        fix = f"correct the quotes of this row ({error})"
        raise scanner.damaged(lines, number, file, fix) from None
    finally:
        csv.field_size_limit(limit)


# --- Docker's json-file driver, which wraps each line of a container's output in an object.


def unwrap_docker(lines: list[str], file: LogFile) -> dict[int, str]:
    """Replace wrapped lines by the container's own, and return their times by line number.

    Docker splits a long line into several objects; the last of them stands for the whole line.
    """
    if not _DOCKER.match(lines[0]) or scanner.JSON.event_key.search(lines[0]):
        return {}
    times: dict[int, str] = {}
    pending: dict[str, str] = {}
    for number, line in enumerate(lines, 1):
        try:
            wrapper = json.loads(line)
            text = pending.pop(wrapper["stream"], "") + wrapper["log"]
        except (ValueError, RecursionError, LookupError, TypeError):
            if line.strip():
                scanner.skip_cut(lines, number, file)
            lines[number - 1] = ""
            continue
        times[number] = str(wrapper.get("time", ""))
        if text.endswith("\n") or scanner.is_last(lines, number):
            lines[number - 1] = text.rstrip("\r\n")
        else:
            pending[wrapper["stream"]], lines[number - 1] = text, ""
    lines += filter(None, pending.values())
    file.infer("the lines are wrapped by Docker's json-file driver")
    return times
