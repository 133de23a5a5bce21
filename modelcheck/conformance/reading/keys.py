"""Find the event, process and time of each record, among its keys or in the text before it.

Without an option, the event is under `event`, `call` or `return` if any line of the file has one,
and else under the commonest of the usual keys.  `msg` wins a tie with `message`, and other ties are
errors.  A usual key for the time counts only if every event has it, with a date or a Unix time.

The container or pod in a prefix is the process, unless a key gives that.  A PID that two containers
share does not count as such a key.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import chain, compress
from typing import Any, Final, TypeAlias

from modelcheck.conformance.reading.prefixes import (
    COLOUR,
    TIMESTAMP,
    PrefixNames,
    prefix_level,
    split_prefix,
)
from modelcheck.conformance.reading.times import is_date
from modelcheck.conformance.request import LogKeys
from modelcheck.logs.entries import (
    Entry,
    LogFile,
    all_keys,
)
from modelcheck.logs.errors import UnknownKey, excerpt, line_span
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import quote_names

Record: TypeAlias = dict[str, Any]

PREFIX: Final = "\0prefix"
"""The key under which a scanner passes on the text before a record."""
TIME: Final = "\0time"
"""The key for a time from another key or a prefix, which must not become the argument `time`."""
USUAL_KEYS: Final = frozenset({"message", "value", "instance", "to", "destinations", PREFIX})
JEPSEN_KEYS: Final = frozenset({"f", "type"})
OWN_EVENT_KEYS: Final = ("event", "call", "return")
_MESSAGE_KEYS: Final = ("record.message", "msg", "message", "@message")
"""Where loggers put their first argument.  Beside an earlier one, a later one is an argument."""
OTHER_EVENT_KEYS: Final = (*_MESSAGE_KEYS, "event_name", "event_type", "action", "op", "operation")
TIME_KEYS: Final = ("timestamp", "ts", "@timestamp", "asctime", "record.time")
_PID_OBJECT: Final = "process.pid"
PID_MARKERS: Final = frozenset(
    {
        "levelname",
        "levelno",
        "processName",
        "process_name",
        "threadName",
        "thread_name",
        _PID_OBJECT,
    }
)
"""Keys of `logging`, structlog's callsite parameters and ECS, beside which `process` is a PID."""

_TIMESTAMP: Final = re.compile(TIMESTAMP)
_OTHER_TIME: Final = re.compile(
    r"(?:\d{4}/\d\d/\d\d |[A-Z][a-z]{2} +\d+ )?(?<![\w.])\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?\b"
)
_NOISE: Final = re.compile(f"{COLOUR.pattern}|{TIMESTAMP}|{_OTHER_TIME.pattern}")
_PREFIX_WORD: Final = re.compile(r"[^\s\[\]():|/,]+")
_REPLICA: Final = re.compile(r"pod/.+|.+[-_.]\d+")


def flatten(record: Record, keys: LogKeys) -> Record:
    """Return the record with its nested arguments, and the values that `keys` name, at the top."""
    flat = record
    if "record" in record and "text" in record:
        match record["record"]:  # pyright: ignore[reportMatchNotExhaustive]  # loguru, with `serialize=True`
            case {"extra": dict(extra), "message": message, "time": {"repr": time}}:
                flat = {**extra, "record.message": message, "record.time": time}
                level = find_key(record, "record.level.name")
                flat[PREFIX] = record.get(PREFIX, "") + (f" {level[0][level[1]]}" if level else "")
    for key in (keys.event_key, keys.process_key, keys.time_key):
        if key and "." in key and key not in flat and (found := find_key(record, key)):
            owner, name = found
            flat[key] = owner[name]
            if key == keys.event_key:  # The arguments are beside the event.
                flat = {**flat, **{other: owner[other] for other in owner if other != name}}
    return flat


def find_key(record: Record, key: str) -> tuple[Record, str] | None:
    """Return the object that has an option's `key`, and its name there.  Any name may have dots."""
    if key in record:
        return record, key
    for name, inner in record.items() if "." in key else ():
        is_parent = isinstance(inner, dict) and key.startswith(f"{name}.")
        if is_parent and (found := find_key(inner, key.removeprefix(f"{name}."))):
            return found
    moved = key.removeprefix("record.extra.")  # `flatten` moves loguru's arguments to the top.
    return None if moved == key else find_key(record, moved)


def leaves(fields: dict[str, Any], path: str = "") -> Iterator[tuple[str, str]]:
    """Yield each dotted key of nested objects, with its value as text."""
    for key, it in fields.items():
        name = f"{path}{key}"
        yield from leaves(it, f"{name}.") if isinstance(it, dict) else [(name, str(it))]


def resolve_keys(
    records: Sequence[Record], file: LogFile, keys: LogKeys, *, is_only_file: bool
) -> None:
    """Give the records the keys `event`, `process` and `TIME`, and note in `file` what is inferred.

    Raises: `ConfigError` if several keys could be the event.
    """
    present: set[str] = set(chain.from_iterable(records))
    file.keys |= present
    is_history = present >= JEPSEN_KEYS
    is_inferring = file.format != "custom" and not is_history
    if keys.event_key in present:
        _move_event(records, keys.event_key)
    elif is_inferring and present.isdisjoint(OWN_EVENT_KEYS):
        _move_event(records, _infer_event_key(records, file))
    events = list(filter(_is_event, records))

    if is_inferring and keys.process_key in {None, "process"} and "process" in present:
        _unwrap_pids(events, file)
    if keys.process_by_file and not is_history:
        for record in events:  # Whatever type it has, it is about to be replaced.
            record["process"] = str(record.get("process"))
    if keys.time_key is not None and keys.time_key in present:
        _copy_key(events, keys.time_key, TIME, file)
    elif is_inferring and "time" not in present:
        _infer_time(events, file)
    if keys.process_key is not None and keys.process_key in present - {"process"}:
        _copy_key(events, keys.process_key, "process", file)
    _note_missing_keys(events, present, file, keys)
    if PREFIX in present:
        _read_prefixes(events, file, keys, is_only_file=is_only_file)


def _move_event(records: Sequence[Record], key: str | None) -> None:
    if key is None or key == "event":
        return
    for record in records:
        record.pop("event", None)
        if record.get(key) is not None:
            record["event"] = record.pop(key)


def _infer_time(events: Sequence[Record], file: LogFile) -> None:
    """Take the first usual key that has dates.  Any other `ts` may be a Lamport clock."""
    for key in TIME_KEYS:
        if _are_dates(events, key):
            file.infer(f"the time is `{key}`")
            _copy_key(events, key, TIME, file)
            return


def _note_missing_keys(
    events: Sequence[Record], present: set[str], file: LogFile, keys: LogKeys
) -> None:
    for key in (keys.event_key, keys.process_key, keys.time_key):
        if events and key and key not in present and key != "prefix":
            file.infer(f"`{key}` is missing from all the events of {file.path}")


def _unwrap_pids(events: Sequence[Record], file: LogFile) -> None:
    """Replace the object `process` of ECS and loguru by its PID."""
    for event in events:
        match event.get("process"):
            case {"pid": int(pid)} | {"id": int(pid)}:
                event["process"] = pid
                file.keys.add(_PID_OBJECT)
            case _:
                pass


def _is_event(record: Record) -> bool:
    return "event" in record or "call" in record or "return" in record or "f" in record


def _are_dates(events: Sequence[Record], key: str) -> bool:
    ends = (*events[:1], *events[-1:])
    return (
        all(key in event for event in events) and any(ends) and all(is_date(e[key]) for e in ends)
    )


def _infer_event_key(records: Sequence[Record], file: LogFile) -> str | None:
    """Return the usual key for an event that most records have."""
    counts = {
        key: sum(isinstance(record.get(key), str) for record in records)
        for key in OTHER_EVENT_KEYS
        if key in file.keys
    }
    most = max(counts.values(), default=0)
    if not most:
        return None
    first, *others = (key for key, count in counts.items() if count == most)
    if rivals := [key for key in others if key not in _MESSAGE_KEYS]:
        problem = f"the event could be `{first}` or `{rivals[0]}`"
        advice = f"say which, as in `--event-key {rivals[0]}`"
        raise ConfigError(UnknownKey(problem, advice, span=line_span(file.path, 1)))
    file.inferred_event_key = first
    file.infer(f"the event is `{first}`")
    return first


def _copy_key(events: Sequence[Record], key: str, role: str, file: LogFile) -> None:
    """Copy rather than rename, since the key may be an argument as well."""
    file.copied_keys.add(key)
    lacking = 0
    for event in events:
        if key in event:
            event[role] = event[key]
            continue
        lacking += 1
        if role == TIME:
            event[role] = None
        else:
            event.pop(role, None)
    if lacking:
        file.infer(f"`{key}` is missing from {lacking:,} of the events of {file.path}")


def _read_prefixes(
    events: Sequence[Record], file: LogFile, keys: LogKeys, *, is_only_file: bool
) -> None:
    """Take a missing time or process from the prefixes, or all their text if `keys` say so."""
    is_named = keys.process_key == "prefix" and "prefix" not in file.keys
    names = _pop_prefixes(events, file)
    if file.keys & PID_MARKERS and keys.process_key is None:
        _drop_shared_pids(events, names)
    # Unless the user says otherwise, an event's own key `process` outranks its prefix.
    is_open = [is_named or "process" not in event for event in events]
    distinct = dict.fromkeys(compress(names, is_open))
    sources = list(dict.fromkeys(source for source, _ in distinct))
    labels = list(dict.fromkeys(label for _, label in distinct if label))
    uses_labels = is_named and (labels or not is_only_file)
    if uses_labels or _are_processes(sources, is_only_file=is_only_file):
        file.keys.add("prefix")
        for event, (source, label) in compress(zip(events, names, strict=True), is_open):
            if process := source.removeprefix("pod/") or label:
                event["process"] = process
        if not is_named:
            file.infer(f"the process is the name before each event, such as `{sources[0]}`")
    elif len(labels) > 1:
        file.labels = labels
        file.infer(
            f"the text before an event, such as `{excerpt(labels[0])}` or `{excerpt(labels[1])}`, "
            "is ignored; if it is the process, give --process-key prefix"
        )


def _pop_prefixes(events: Sequence[Record], file: LogFile) -> list[PrefixNames]:
    """Remove each event's prefix and return its names.  Keep its time if no event has another."""
    split = cache(split_prefix)
    names: list[PrefixNames] = []
    has_times = any("time" in event or TIME in event for event in events)
    for event in events:
        prefix: str = event.pop(PREFIX, "")
        if stamp := _TIMESTAMP.search(prefix):
            prefix = _TIMESTAMP.sub("", prefix)
            if not has_times:
                event[TIME] = stamp[0]
        names.append(split(_OTHER_TIME.sub("", prefix) if ":" in prefix else prefix))
    if not has_times and any(TIME in event for event in events):
        file.infer("the time is the timestamp before each event")
    return names


def _are_processes(sources: list[str], *, is_only_file: bool) -> bool:
    """Return whether the distinct sources of a file's events evidently are its processes."""
    if sources and all(map(_REPLICA.fullmatch, sources)):
        return is_only_file or len(sources) > 1
    # A bare name may be that of a logger, so it must vary, and the file's name must not tell.
    return all(sources) and is_only_file and len(sources) > 1


def prefix_fields(file: LogFile, entry: Entry) -> dict[str, str]:
    """Return what a prefix has besides the time and the process, as `level` and `tags`."""
    text = _NOISE.sub("", file.prefixes.get(entry.origin, ""))
    level = prefix_level(text) or ""
    known = {level, entry.process.upper()}  # A name of several words may include an outcome.
    words = " ".join(it[0] for it in _PREFIX_WORD.finditer(text) if it[0].upper() not in known)
    return {key: value for key, value in (("level", level), ("tags", words)) if value}


def _drop_shared_pids(events: Sequence[Record], names: Sequence[PrefixNames]) -> None:
    """Remove `process` if two containers have the same PID, so that the prefix names them."""
    pairs = {(str(e.get("process")), name.source) for e, name in zip(events, names, strict=True)}
    pids = [pid for pid, source in pairs if pid.isdecimal() and _REPLICA.fullmatch(source)]
    if len(set(pids)) < len(pids) == len(pairs):
        for event in events:
            del event["process"]


def with_prefix(record: Mapping[str, Any], prefix: str) -> Record:
    """Return the record with its prefix.  Records that are decoded singly do not share keys."""
    return dict(zip(map(sys.intern, record), record.values(), strict=True), **{PREFIX: prefix})


def check_named_keys(files: Iterable[LogFile], keys: LogKeys) -> None:
    """Raise `ConfigError` if no file has a key that the user named, or `keys` conflict."""
    if keys.process_by_file and keys.process_key:
        problem = f"the process cannot be both the key `{keys.process_key}` and the file's name"
        raise ConfigError(UnknownKey(problem, "give `--process-key` or `--process-by-file` alone"))
    present = all_keys(files) - {PREFIX}
    named = {"event": keys.event_key, "process": keys.process_key, "time": keys.time_key}
    for role, key in named.items():
        if key is not None and key not in present:
            problem = f"no line has the key `{key}`, which is named as the {role}"
            found = f"; the lines have {quote_names(sorted(present)[:20])}" if present else ""
            raise ConfigError(UnknownKey(problem, f"correct `--{role}-key`{found}"))
