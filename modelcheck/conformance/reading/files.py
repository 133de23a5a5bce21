"""Find log files, decode them, detect their format, and assemble their entries."""

from __future__ import annotations

import gzip
import io
import re
import sys
import zlib
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, pairwise
from pathlib import Path
from typing import Final, NamedTuple

from modelcheck.conformance.reading import (
    journal,
    messages,
    patterns,
    pids,
    plain_text,
    rotation,
    scanner,
    structured,
    templates,
    text_formats,
)
from modelcheck.conformance.reading.assembly import (
    TEXT_OPERATION,
    assemble_entries,
    pack_entries,
    scan_jepsen_text,
)
from modelcheck.conformance.reading.keys import (
    JEPSEN_KEYS,
    OTHER_EVENT_KEYS,
    OWN_EVENT_KEYS,
    PREFIX,
    TIME,
    Record,
    check_named_keys,
    flatten,
    resolve_keys,
)
from modelcheck.conformance.reading.prefixes import COLOUR
from modelcheck.conformance.reading.sources import note_sources
from modelcheck.conformance.reading.times import is_date, to_nanoseconds
from modelcheck.conformance.request import LogKeys
from modelcheck.logs.entries import (
    LineParser,
    LogFile,
    Skip,
    all_entries,
    nonempty_files,
)
from modelcheck.logs.errors import UnknownKey, UnreadableLog, line_span
from modelcheck.logs.events import Origin
from modelcheck.results.conformance import Skipped
from modelcheck.source.decoding import detect_encoding
from modelcheck.source.diagnostic import ConfigError

_LOG_SUFFIX: Final = re.compile(
    r"\.(?:jsonl|ndjson|json|edn|log|logfmt|out|txt|(?P<table>csv|tsv))"
    rf"(?:\.[0-9]+|[-_.]{rotation.DATE})?(?:\.gz)?$|\.gz$",
    re.IGNORECASE,
)
_GZIP_MAGIC: Final = b"\x1f\x8b"
_SNIFF_LENGTH: Final = 64
"""How much of the start of a file must be free of null characters."""
_REPETITIVE_KEYS: Final = ("event", "process", "msg", "level", "caller", PREFIX)
"""The keys with few values, which records can share."""
_SAMPLE_LINES: Final = 1000
_PYTHON_DICT: Final = re.compile(r"(?:[A-Z]{4}|[-:|\]\d]|^) *\{(?:'[^{]*, )?'event': ")
"""A dict that is the whole message of a logger, rather than quoted in a sentence."""
_OWN_FORMAT: Final = re.compile(r"""(?:event|call|return|type)["']|:(?:invoke|ok|fail|info)""")
"""A quick test that every line of JSON events or of Jepsen's formats passes."""
_JSON_INVOCATION: Final = re.compile(r'"type"\s*:\s*"invoke"')


def find_logs(
    paths: Iterable[str], namer: templates.EventNamer | None = None
) -> tuple[list[str], list[str]]:
    """Return the files that `paths` name, each once, and what their folders contain besides.

    A folder stands for those of its files that have the suffix of a log, or else that of events.

    A number or a date may follow the suffix, and an empty `.csv` or `.tsv` file counts too.  If
    none of those files matches a pattern, the folder stands for the files with the commonest suffix
    among those that do.  Files are added in the same way for each pattern that still has no match.
    A match in any other file is a warning, and stops `--strict`.  Without patterns, a folder that
    has no logs by name is searched for JSON events.
    """
    logs: dict[Path, str] = {}
    others: list[str] = []
    for name in paths:
        path = Path(name)
        try:
            if not path.is_dir():
                logs.setdefault(path.resolve(), name)
                continue
            children = list_folder(path)
            found = set(filter(_is_log_file, children))
            _check_subfolders(path, found)
            kinds = {child: _may_have_events(child) for child in found}
            if any(kinds.values()):
                found = {child for child in found if kinds[child] is not False}
            found = _select_by_content(children, found, namer)
            if namer and not found:
                usable = (it for it in children if namer.line_event or not it.suffix)
                found = {it for it in usable if it.is_file() and it.suffix != ".py"}
        except (OSError, RuntimeError) as error:
            raise _unreadable(name, error) from error
        if not found:
            reason = "the folder has no log files with a suffix such as `.log`, or with events"
            fix = "name the files, or for `mc classify` their events, with --broadcast and "
            fix += f"--deliver; {patterns.WHOLE_LINE_ADVICE}"
            raise ConfigError(UnreadableLog(name, reason, fix))
        for child in children:
            if child in found:
                logs.setdefault(child.resolve(), str(child))
            else:
                others.append(str(child))
    return list(logs.values()), [other for other in others if Path(other).resolve() not in logs]


def _select_by_content(
    children: list[Path], logs: set[Path], namer: templates.EventNamer | None
) -> set[Path]:
    """Return each pattern's files: `logs`, or else those with the commonest matching suffix."""
    others = [it for it in children if it.is_file() and it not in logs and it.suffix != ".py"]
    if not others or (logs and not namer):
        return logs
    found: set[Path] = set()
    for search in [namer.search, *namer.searches] if namer else [scanner.JSON.event_key.search]:
        if any(_containing(search, logs)):
            found |= logs
        elif not any(_containing(search, found - logs)):
            suffixes = Counter(it.suffix for it in _containing(search, others))
            most = max(suffixes.values(), default=1)
            found |= {it for it in others if suffixes[it.suffix] == most} or logs
    return found


def _containing(search: Callable[[str], object], paths: Iterable[Path]) -> Iterator[Path]:
    return (path for path in paths if any(map(search, try_read(path))))


def try_read(path: Path) -> list[str]:
    """Return the lines of a regular file, or none if it is unreadable."""
    try:
        return _read_lines(str(path))[0] if path.is_file() else []
    except ConfigError:
        return []


def list_folder(folder: Path) -> list[Path]:
    """Return a folder's contents, with those of its subfolders if they are one per process.

    Beside logs of its own, they are if several have a log of the same, new name.
    """
    children = sorted(child for child in folder.iterdir() if not child.name.startswith("."))
    nested = sorted(folder.glob("[!.]*/[!.]*"))
    own = {child.name for child in children if _is_log_file(child)}
    logs = list(filter(_is_log_file, nested))
    names = Counter(log.name for log in logs if log.name not in own)
    opened = {log.parent for log in logs if not own or names[log.name] > 1}
    return sorted({*children, *(it for it in nested if it.parent in opened)} - opened)


def _check_subfolders(folder: Path, logs: set[Path]) -> None:
    nested = sorted(str(log) for log in logs if log.parent != folder)
    for one, other in pairwise(Path(series.name) for series in rotation.group_rotated(nested)):
        if one.parent == other.parent:
            reason = f"`{one.parent}` has several logs, so it may be a process or a whole run"
            fix = f"name one run's folder, or the files, as in `{folder / '*' / one.name}`"
            raise ConfigError(UnreadableLog(str(folder), reason, fix))


def _is_log_file(path: Path) -> bool:
    return is_named_like_a_log(path) and path.is_file()


def is_named_like_a_log(path: Path) -> bool:
    """Return whether a folder that contains this file stands for it."""
    return not path.name.startswith(".") and _LOG_SUFFIX.search(path.name) is not None


def _may_have_events(path: Path) -> bool | None:
    """Return false for a table that may be one of measurements, and `None` for an empty one."""
    suffix = _LOG_SUFFIX.search(path.name)
    if suffix is None or not suffix["table"]:
        return True
    lines, _ = _read_lines(str(path))
    if not any(map(str.strip, lines)):
        return None
    return text_formats.find_header(lines, OWN_EVENT_KEYS) is not None


def count_skipped(files: Sequence[LogFile], other_files: Sequence[str] = ()) -> Iterator[Skipped]:
    """Yield each kind of line or file that gave no entry."""
    for kind in Skip:
        if having := [file for file in files if kind in file.skipped]:
            count = sum(file.skipped[kind] for file in having)
            path, line = having[0].first_skipped[kind]
            yield Skipped(kind.name.lower(), kind.value, count, f"{path}:{line}")
    if empty := [file.path for file in files if not file.has_entries]:
        yield Skipped("empty_files", "files without events", len(empty), empty[0])
    if other_files:
        kinds = ", ".join(dict.fromkeys(_describe_unread(Path(name)) for name in other_files))
        yield Skipped("other_files", kinds, len(other_files), other_files[0])


def _describe_unread(path: Path) -> str:
    if path.is_dir():
        return "subfolders"
    return "tables without a column `event`" if _is_log_file(path) else "files not named like logs"


def list_inferences(files: Iterable[LogFile]) -> tuple[str, ...]:
    """Return what was inferred in reading the files, each phrase once."""
    return tuple(dict.fromkeys(phrase for file in files for phrase in file.inferred))


def read_logs(
    paths: Sequence[str],
    parser: LineParser | None = None,
    keys: LogKeys | None = None,
    *,
    joins_rotated: bool = True,
    packs: bool = False,
    used_keys: Collection[str | None] = ("message", "value"),
    flags: frozenset[str] = frozenset(),
    events: Collection[str] = (),
    namer: templates.EventNamer | None = None,
    globs: Sequence[str] | None = None,
    keeps_prefixes: bool = False,
) -> list[LogFile]:
    """Read files, with the user's `parser` if there is one.  With `packs`, see `PackedEntries`.

    `globs` are the names that `mc classify` has for processes.  A name that they spell stays whole.
    Raises: `ConfigError` if one is unreadable, or has an ambiguous value for one of `used_keys`,
    or if a process logs one of `events` only in a form that is not read.
    """
    keys = keys or LogKeys()
    groups = [rotation.Series(path, (path,)) for path in paths]
    if joins_rotated:
        groups = rotation.group_rotated(paths)
    reader = _Reader(
        parser=parser,
        keys=keys,
        used_keys=used_keys,
        flags=flags,
        events=events,
        namer=namer,
        globs=globs,
        packs=packs,
        keeps_prefixes=keeps_prefixes,
        is_only_file=len(groups) == 1,
    )
    names = _process_names([series.name for series in groups])
    if globs is not None:
        names = _without_shared_suffix(names, paths, globs)
    files: list[LogFile] = []
    for series, process in zip(groups, names, strict=True):
        files += reader.read_series(series, process)

    of_processes = [file for file in files if not file.is_history]
    if namer and of_processes:
        namer.finish(files)
    check_named_keys(files, keys)
    text_formats.check_unquoted(reader.scanned, files, keys, used_keys, events)
    _name_processes(of_processes, keys, is_one_log=joins_rotated)
    reader.check_keyless_events(files)
    nonempty = nonempty_files(files)
    if len({file.format for file in nonempty}) > 1:
        for file in nonempty:  # It may be other output, or a second rendering of the same events.
            if file.format not in {"json", "jepsen"}:
                file.infer(f"{file.path} is read as {file.format}")
    return files


def _without_shared_suffix(
    names: list[str], paths: Sequence[str], globs: Sequence[str]
) -> list[str]:
    """Shorten `a.stdout` and `b.stdout` to `a` and `b`, unless a line or option has the suffix."""
    suffix = Path(paths[0]).suffix
    letters = suffix.removeprefix(".")
    if not letters.isalpha() or not all(name.endswith(suffix) for name in names):
        return names
    is_logged = any(suffix in line for path in paths for line in try_read(Path(path)))
    if is_logged or any("." in glob or letters in glob for glob in globs):
        return names
    return [name.removesuffix(suffix) for name in names]


def _name_processes(files: Sequence[LogFile], keys: LogKeys, *, is_one_log: bool) -> None:
    """Replace the key `process` by the file's name, if the user says so or if it is a PID."""
    if keys.process_by_file:
        for file in files:
            pids.name_by_file(file)
    elif keys.process_key is None:
        having = nonempty_files(files)
        for log in [having] if is_one_log else [[file] for file in having]:
            pids.replace_pids(log)


def looks_like_a_history(path: str) -> bool:
    """Return whether a file, which may be damaged or missing, is one of Jepsen's."""
    return path.lower().removesuffix(".gz").endswith(".edn") or _is_history(try_read(Path(path)))


def _is_history(lines: list[str]) -> bool:
    start = "\n".join(lines[:_SAMPLE_LINES])
    is_json = '"f"' in start and _JSON_INVOCATION.search(start)
    return bool(is_json or scanner.EDN.event_key.search(start) or TEXT_OPERATION.search(start))


def _process_names(paths: Sequence[str]) -> list[str]:
    """Name each file's process by its stem, or by its folder if other folders have that stem."""
    files = [Path(path).absolute() for path in paths]
    places = [(file.parent, _LOG_SUFFIX.sub("", file.name)) for file in files]
    folders = Counter(stem for _, stem in set(places))
    stems = Counter(folder.name for folder, _ in set(places))
    return [
        stem
        if folders[stem] == 1
        else folder.name
        if stems[folder.name] == 1
        else str(Path(path).with_name(stem))
        for path, (folder, stem) in zip(paths, places, strict=True)
    ]


class _Part(NamedTuple):
    """The records of one file, with the numbers of their lines."""

    file: LogFile
    numbers: list[int]
    records: list[Record]

    def objects(self) -> scanner.Objects:
        return zip(self.numbers, self.records, strict=True)


class _KeylessEvent(NamedTuple):
    """A line such as `INFO deliver message=1`, which looks like an event but is not read as one."""

    process: str
    name: str
    origin: Origin


@dataclass(kw_only=True)
class _Reader:
    """Reads the files of one call of `read_logs`, whose parameters it holds."""

    parser: LineParser | None
    keys: LogKeys
    used_keys: Collection[str | None]
    flags: frozenset[str]
    events: Collection[str]
    namer: templates.EventNamer | None
    globs: Sequence[str] | None
    packs: bool
    keeps_prefixes: bool
    is_only_file: bool
    scanned: list[LogFile] = field(default_factory=list[LogFile])
    """Every file so far, including the older parts of rotated logs."""
    keyless: list[_KeylessEvent] = field(default_factory=list[_KeylessEvent])

    def read_series(self, series: rotation.Series, process: str) -> list[LogFile]:
        """Return one file for a rotated log, or one for each part if they are whole histories."""
        parts = [self._read_part(path, process) for path in series.paths]
        if self.keeps_prefixes:
            parts[-1].file.prefixes = {  # `_join` keeps the last part's file.
                (part.file.path, number): record[PREFIX]
                for part in parts
                for number, record in part.objects()
                if PREFIX in record
            }
        # The namer has already moved the event to the key `event`.
        keys = replace(self.keys, event_key=None) if self.namer else self.keys
        join = partial(
            _join, process=process, keys=keys, is_only_file=self.is_only_file, packs=self.packs
        )
        if any(part.records[0].keys() >= JEPSEN_KEYS for part in parts if part.records):
            return [join([part]) for part in parts]
        file = join(parts)
        if series.doubt:
            file.infer(series.doubt)
        return [file]

    def _read_part(self, path: str, process: str) -> _Part:
        lines, is_cut = _read_lines(path)
        file = LogFile(path, flags=self.flags)
        self.scanned.append(file)
        namer, times, headers = self.namer, dict[int, str](), dict[int, Record]()
        if self.parser:
            file.format = "custom"
        else:
            times = text_formats.unwrap_docker(lines, file)
            if namer and namer.has_only_names and not self.keys.event_key and _is_history(lines):
                namer = None  # The names are those of its calls.
        if self.globs is not None:
            headers = journal.unwrap_syslog(
                lines, file, self.keys.process_key, self.globs, is_only_file=self.is_only_file
            )
        part = self._collect(file, self._objects(lines, file, namer), headers, times)
        if namer and file.format != "text":
            rewriter = structured.RecordRewriter(namer, file, self.keys.event_key)
            for number, record in part.objects():
                rewriter.rewrite(record, number)
        self._note_sources(part, lines, headers)
        self._note_unread_events(part, lines, process)
        if is_cut and not file.is_truncated:
            file.skip(Skip.TRUNCATED, len(lines))
        return part

    def _objects(
        self, lines: list[str], file: LogFile, namer: templates.EventNamer | None
    ) -> scanner.Objects:
        if namer:
            namer.unmatched.look_for_words(lines, file.path)
        if self.parser:
            return scanner.scan_with_parser(lines, file, self.parser)
        if namer and plain_text.is_plain_text(lines, file, namer):
            return plain_text.scan_text(lines, file, namer)
        return _scan(lines, file, self.keys)

    def _collect(
        self,
        file: LogFile,
        objects: scanner.Objects,
        headers: dict[int, Record],
        times: dict[int, str],
    ) -> _Part:
        """Gather the records, adding syslog's `headers` and Docker's `times` by line number."""
        keys = self.keys
        numbers: list[int] = []
        records: list[Record] = []
        is_nested = "." in f"{keys.event_key}{keys.process_key}{keys.time_key}"
        for number, record in objects:
            if number in headers:
                record.update(headers[number] | record)
            if number in times:
                record[PREFIX] = f"{times[number]} {record.get(PREFIX, '')}"
            for key in _REPETITIVE_KEYS:
                if key in record and type(value := record[key]) is str:
                    record[key] = sys.intern(value)
            numbers.append(number)
            records.append(flatten(record, keys) if is_nested or "record" in record else record)
        return _Part(file, numbers, records)

    def _note_sources(self, part: _Part, lines: list[str], headers: dict[int, Record]) -> None:
        """Find out who wrote the lines that are no events."""
        file, numbers, records = part
        key = self.keys.process_key or "process"
        if records and not headers and (file.skipped or PREFIX in records[0]):
            note_sources(lines, dict(part.objects()), file, key)
        elif file.skipped:
            unread = {number for number, line in enumerate(lines, 1) if line.strip()} - {*numbers}
            file.skipped_sources = {headers.get(number, {}).get(key, "") for number in unread}
        if headers and key == "prefix":
            journal.split_programs(records, file)

    def _note_unread_events(self, part: _Part, lines: list[str], process: str) -> None:
        """Look for events in a form that is not read, and keep a sample of the lines for advice."""
        file, _, records = part
        if not (records or self.parser) and (
            line := next(filter(_PYTHON_DICT.search, lines), None)
        ):
            fix = "it is a Python dict: log `json.dumps(...)` of it"
            raise scanner.damaged(lines, lines.index(line) + 1, file, fix)
        keyless: dict[str, int] = {}
        if not self.parser and file.format != "text":
            keyless = text_formats.find_keyless_events(
                lines, self.events, self.keys, self.used_keys
            )
        for name, number in keyless.items():
            self.keyless.append(_KeylessEvent(process, name, Origin(file.path, number)))
        if keyless or not records:
            file.shapes = messages.count_shapes(lines[:_SAMPLE_LINES])

    def check_keyless_events(self, files: Sequence[LogFile]) -> None:
        """Raise `ConfigError` if a process logs an event only in a form that is not read."""
        for process, name, origin in self.keyless:
            entries = all_entries(file for file in files if file.process == process)
            if not any(entry.name.lower() == name for entry in entries):
                problem = f"`{name}` has no key, so it is not read as the event"
                key = self.keys.event_key or "event"
                advice = f"log `{key}={name}` and pairs, or give a parser with --map"
                if name in patterns.EVENTS:
                    advice = f"{messages.advise_patterns(files)}; or {advice}"
                raise ConfigError(UnknownKey(problem, advice, span=line_span(*origin)))


def _join(
    parts: Sequence[_Part], process: str, keys: LogKeys, *, is_only_file: bool, packs: bool
) -> LogFile:
    """Assemble the entries of a file, or of the parts of a rotated log, oldest first."""
    *older, newest = parts
    file = newest.file
    file.process = process
    file.older_parts = tuple(part.file.path for part in older)
    if older:
        file.infer(f"one rotated log, oldest first: {', '.join(file.paths)}")
    for part in reversed(older):
        if part.file.is_truncated:
            reason = "it ends in the middle of a line, but its rotated log goes on"
            raise ConfigError(UnreadableLog(part.file.path, reason, rotation.FIX))
        file.skipped = dict(Counter(file.skipped) + Counter(part.file.skipped))
        file.first_skipped |= part.file.first_skipped
        file.sources |= part.file.sources
        file.skipped_sources |= part.file.skipped_sources
        file.inferred |= part.file.inferred
        file.assumptions += part.file.assumptions
    records = list(chain.from_iterable(part.records for part in parts))
    resolve_keys(records, file, keys, is_only_file=is_only_file)
    firsts = [(part.file.path, part.records[0]) for part in parts if part.records]
    starts = [(path, record.get(TIME, record.get("time"))) for path, record in firsts]
    for (path, time), (later, later_time) in pairwise(it for it in starts if is_date(it[1])):
        first, second = to_nanoseconds([time, later_time])
        if (first or 0) > (second or 0):
            reason = f"by its name it is rotated and older than `{later}`, but it starts later"
            raise ConfigError(UnreadableLog(path, reason, rotation.FIX))
    if packs and not older and pack_entries(newest.numbers, records, file):
        return file
    assemble_entries(
        newest.objects(), file, process, [(it.file.path, it.objects()) for it in older]
    )
    if not file.has_entries:
        file.skipped_sources = {process}
        file.sources[process] = next(filter(None, try_read(Path(file.path))), "")
    return file


def _scan(lines: list[str], file: LogFile, keys: LogKeys) -> scanner.Objects:
    """Scan in the format of the first line with one of our events, or else in the commonest."""
    named = [keys.event_key, keys.event_key.rpartition(".")[2]] if keys.event_key else []
    for line in filter(_OWN_FORMAT.search, lines):
        if scanner.JSON.event_key.search(line):
            return scanner.scan_json(lines, file, scanner.json_syntax(named))
        if scanner.EDN.event_key.search(line):
            return scanner.scan_edn(lines, file)
        if TEXT_OPERATION.search(line):
            return scan_jepsen_text(lines, file)
    if scanner.EDN.event_key.search("\n".join(lines[:_SAMPLE_LINES])):  # It may span lines.
        return scanner.scan_edn(lines, file)
    own = [*named, *OWN_EVENT_KEYS]
    names = [*own, *OTHER_EVENT_KEYS]
    syntax, pair = scanner.json_syntax(names), text_formats.logfmt_key(names)
    if header := text_formats.find_header(lines, names):
        columns = (keys.event_key, keys.process_key, keys.time_key)
        return text_formats.scan_csv(lines, file, header, columns)
    if not named and text_formats.has_pair(lines, ["event"]):
        return text_formats.scan_logfmt(lines, file, own)
    for start in range(0, len(lines), _SAMPLE_LINES):
        sample = [COLOUR.sub("", line) for line in lines[start : start + _SAMPLE_LINES]]
        tests = (text_formats.CONSOLE.match, syntax.event_key.search, pair.search)
        console, objects, pairs = (sum(map(bool, map(test, sample))) for test in tests)
        if console >= max(objects, pairs, 1):
            return text_formats.scan_console(lines, file)
        if pairs > objects:
            has_own = text_formats.has_pair(lines, own)
            return text_formats.scan_logfmt(lines, file, own if has_own else names)
        if objects:
            break
    return scanner.scan_json(lines, file, syntax)


def _read_lines(path: str) -> tuple[list[str], bool]:
    """Return the text split at line endings, and whether a compressed stream ends early."""
    try:
        if Path(path).is_char_device():
            raise ConfigError(UnreadableLog(path, "it is a device"))
        data, is_cut = _decompress(Path(path).read_bytes())
    except (OSError, zlib.error) as error:
        raise _unreadable(path, error) from error
    bom, encoding = detect_encoding(data)
    # Escapes keep identifiers distinct that differ only in bytes of another encoding.
    text = data[len(bom) :].decode(encoding, "backslashreplace" if bom else "surrogateescape")
    del data
    if "\0" in text[:_SNIFF_LENGTH].strip("\0"):
        raise ConfigError(UnreadableLog(path, "it is binary, or UTF-16 without a byte-order mark"))
    if "\r" in text:
        text = re.sub(r"\r+\n", "\n", text) if "\n" in text else text.replace("\r", "\n")
    return text.split("\n"), is_cut


def _decompress(data: bytes) -> tuple[bytes, bool]:
    if not data.startswith(_GZIP_MAGIC):
        return data, False
    chunks: list[bytes] = []
    with gzip.GzipFile(fileobj=io.BytesIO(data)) as stream:
        try:
            while chunk := stream.read1(1 << 20):
                chunks.append(chunk)
        except EOFError:
            return b"".join(chunks), True
    return b"".join(chunks), False


def _unreadable(path: str, error: Exception) -> ConfigError:
    reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
    return ConfigError(UnreadableLog(path, reason[:1].lower() + reason[1:]))
