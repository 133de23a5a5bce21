"""Turn a file's objects into entries, pairing each call with its return; read Jepsen's text."""

from __future__ import annotations

import re
import sys
from array import array
from collections.abc import Iterable, Sequence
from itertools import chain, repeat
from typing import Any, Final, TypeGuard

from modelcheck.conformance.reading import scanner
from modelcheck.conformance.reading.keys import TIME, Record
from modelcheck.logs.entries import (
    ABSENT,
    NO_RESULT,
    RESERVED_KEYS,
    Call,
    CallStatus,
    Entry,
    LogFile,
    PackedEntries,
    Skip,
    Text,
)
from modelcheck.logs.errors import (
    BadReservedKey,
    DamagedLine,
    UnpairedCall,
    excerpt,
    line_span,
    value_excerpt,
)
from modelcheck.logs.events import Origin
from modelcheck.source.diagnostic import ConfigError

_ERROR_KEYS: Final = ("error", "err", "exception", "exc_info", "error_message", "errno")
_READ_KEYS: Final = RESERVED_KEYS.union(_ERROR_KEYS)
_OPERATION_TYPES: Final = ("invoke", "ok", "fail", "info")
_MAX_CELLS_PER_FIELD: Final = 8
"""Columns that are sparser than this take more memory than the records."""
_BLOCK_RECORDS: Final = 256
"""So many records stay in the processor's cache while each column takes its values."""
TEXT_OPERATION: Final = re.compile(
    r"(?:^|\s)([0-9]{1,18}|:nemesis)\s+:(invoke|ok|fail|info)\s+:?(\S+)\s+(.*)"
)
"""The process, type, function and value of an operation, after any prefix of the logger."""
_TEXT_FRAGMENT: Final = re.compile(
    r"(?:^|\s):(?:invoke|ok|fail|info)\s+:|(?:^|jepsen\.util\W+)[0-9]+\s+:"
)


def assemble_entries(
    objects: scanner.Objects,
    file: LogFile,
    default_process: str,
    older: Iterable[tuple[str, scanner.Objects]] = (),
) -> None:
    """Add the entries to `file`, after those of its `older` parts, which come with their paths.

    Raises `ConfigError` for a malformed object.
    """
    assembler = _Assembler(file, default_process)
    entries, position = file.entries, 0
    for path, part in (*older, (file.path, objects)):
        assembler.path = path
        assembler.joined_to = joined_to = None if path == file.path else file.path
        for line, fields in part:
            name, time = fields.get("event"), fields.pop(TIME, fields.get("time"))
            process = fields.get("process", default_process)
            # The fast path for plain events; the assembler would add the same entry.
            if type(name) is str and type(process) is str and "call" not in fields:
                name = name.strip()
                entry = Entry(path, line, process, name, fields, None, position, joined_to, time)
                entries.append(entry)
            else:
                assembler.add(line, position, fields, time)
            position += 1
    if file.aborted:
        entries[:] = [entry for entry in entries if entry not in file.aborted]
    if file.is_history:
        unpack_independent_keys(file.entries)


def pack_entries(lines: Sequence[int], records: Sequence[Record], file: LogFile) -> bool:
    """Give `file` the entries that `assemble_entries` would, packed, if all are plain events.

    Otherwise, or if the lines have few keys in common, return false and change nothing.
    """
    distinct: dict[tuple[str, ...], tuple[str, ...]] = {}
    layouts = [distinct.setdefault(layout, layout) for layout in map(tuple, records)]
    keys = {*chain.from_iterable(distinct)}
    is_sparse = len(keys) * len(records) > _MAX_CELLS_PER_FIELD * sum(map(len, layouts))
    if is_sparse or "call" in keys or "event" not in keys:
        return False
    columns = _transpose(records, keys)
    processes = [file.process] * len(records)
    if "process" in keys:
        processes = [file.process if it is ABSENT else it for it in columns["process"]]
    if {*map(type, columns["event"]), *map(type, processes)} != {str}:
        return False
    names = [*map(str.strip, columns["event"])]
    times = columns.pop(TIME, None) or [ABSENT] * len(records)
    file.packed = PackedEntries(
        file.path, array("q", lines), processes, names, times, layouts, columns
    )
    return True


def _transpose(records: Sequence[Record], keys: Iterable[str]) -> dict[str, list[Any]]:
    """Return the values of each key.  Those of a label, such as a topic, share their objects."""
    columns: dict[str, list[Any]] = {key: [] for key in keys}
    labels = {key for key in columns if _is_label(records[:_BLOCK_RECORDS], key)}
    for start in range(0, len(records), _BLOCK_RECORDS):
        block = records[start : start + _BLOCK_RECORDS]
        for key, column in columns.items():
            values = map(dict.get, block, repeat(key), repeat(ABSENT))
            if key in labels:
                values = (sys.intern(it) if type(it) is str else it for it in values)
            column.extend(values)
    return columns


def _is_label(sample: Sequence[Record], key: str) -> bool:
    """Return whether most strings under `key` are copies of others."""
    texts = [record[key] for record in sample if type(record.get(key)) is str]
    return len({*map(id, texts)}) > 2 * len({*texts})


class _Assembler:
    def __init__(self, file: LogFile, default_process: str) -> None:
        self.file = file
        self.default_process = default_process
        self.pending: dict[tuple[str, str], Entry] = {}
        """The calls that may yet return, by process and `call_id`."""
        self.path = file.path
        self.joined_to: str | None = None
        self.line = 0
        self.position = 0
        self.time: object = None

    def add(self, line: int, position: int, fields: dict[str, Any], time: object) -> None:
        self.line, self.position, self.time = line, position, time
        if "event" in fields:
            self._add_event(fields)
        elif "call" in fields and "return" in fields:
            raise self._bad_key(fields, "event", "the name of the call")
        elif "call" in fields:
            # A pending call of the same process stays open: the client gave up on it.
            entry = self._add_entry(self._name(fields, "call"), fields, fields, Call())
            self.pending[self._caller(fields)] = entry
        elif "return" in fields:
            entry = self._take_pending(fields, "return")
            entry.call = self._returned(fields, time)
            self.file.unread_keys.update(
                key
                for key, value in fields.items()
                if key not in _READ_KEYS and value != entry.fields.get(key)
            )
        elif "f" in fields and "type" in fields:
            self._add_jepsen_operation(fields)
        else:
            self.file.skip(Skip.NO_EVENT, line, self.path)
            self.file.skipped_sources.add(str(fields.get("process", "")))
            if isinstance(process := fields.get("process"), str):
                self.file.sources.setdefault(process, "")

    def _add_event(self, fields: dict[str, Any]) -> None:
        call = None
        if "call" in fields and "return" in fields:  # Alone, either may be an argument.
            end = fields.get("return")
            call = Call() if end is None else self._returned(fields, end)
        self._add_entry(self._name(fields, "event"), fields, fields, call)

    def _add_jepsen_operation(self, fields: dict[str, Any]) -> None:
        self.file.format, self.time = "jepsen", None  # Its lines give the order.
        if fields.get("process") == "nemesis":
            self.file.skip(Skip.NEMESIS, self.line)
            return
        if fields["type"] not in _OPERATION_TYPES:
            raise self._bad_key(fields, "type", "`invoke`, `ok`, `fail` or `info`")
        if fields["type"] == "invoke":
            if earlier := self.pending.get(self._caller(fields)):
                raise self._unpaired(fields, f"calls again during its call at line {earlier.line}")
            arguments = {"value": fields.get("value")}
            if "key" in fields:
                arguments["key"] = fields["key"]
            self.pending[self._caller(fields)] = self._add_entry(
                self._name(fields, "f"), fields, arguments, Call(is_jepsen=True)
            )
            return
        entry = self._take_pending(fields, "f")
        outcome = _completion_outcome(entry, fields)
        if outcome is None:
            entry.call = Call(CallStatus.FAILED, is_jepsen=True)
            self.file.aborted.add(entry)
            self.file.skip(Skip.ABORTED, entry.line)
        elif outcome is not CallStatus.OPEN:
            result = fields.get("value") if outcome is CallStatus.RETURNED else NO_RESULT
            returned = Origin(self.path, self.line)
            entry.call = Call(outcome, result, returned, None, self.position, is_jepsen=True)

    def _add_entry(
        self, name: str, source: dict[str, Any], fields: dict[str, Any], call: Call | None
    ) -> Entry:
        process = self._process(source)
        entry = Entry(
            self.path,
            self.line,
            process,
            name,
            fields,
            call,
            self.position,
            self.joined_to,
            self.time,
        )
        self.file.entries.append(entry)
        return entry

    def _returned(self, fields: dict[str, Any], time: object) -> Call:
        result = fields.get("result", NO_RESULT)
        if key := next((key for key in _ERROR_KEYS if _is_error(fields.get(key))), None):
            if result is NO_RESULT or _is_zero(result):
                self.file.infer(f"a return with `{key}` and no result, or a zero, is no return")
                return Call()  # A write that timed out may still happen.
            self.file.infer(f"a return with `{key}` and a result other than zero took effect")
        origin = Origin(self.path, self.line)
        return Call(CallStatus.RETURNED, result, origin, time, self.position)

    def _take_pending(self, fields: dict[str, Any], key: str) -> Entry:
        name = self._name(fields, key)
        entry = self.pending.pop(self._caller(fields), None)
        if entry is not None and entry.name == name:
            return entry
        call = f"called `{excerpt(entry.name)}` at line {entry.line}" if entry else "has no call"
        raise self._unpaired(fields, f"returns from `{excerpt(name)}`, but {call}")

    def _caller(self, fields: dict[str, Any]) -> tuple[str, str]:
        return self._process(fields), repr(fields.get("call_id"))

    def _process(self, fields: dict[str, Any]) -> str:
        process: object = fields.get("process", self.default_process)
        if isinstance(process, bool) or not isinstance(process, str | int):
            raise self._bad_key(fields, "process", "a string or an integer")
        return str(process)

    def _name(self, fields: dict[str, Any], key: str) -> str:
        name: object = fields[key]
        if not isinstance(name, str):
            raise self._bad_key(fields, key, "a string")
        return str(name).strip()

    def _bad_key(self, fields: dict[str, Any], key: str, expected: str) -> ConfigError:
        span = line_span(self.path, self.line)
        return ConfigError(BadReservedKey(key, expected, value_excerpt(fields.get(key)), span=span))

    def _unpaired(self, fields: dict[str, Any], problem: str) -> ConfigError:
        span = line_span(self.path, self.line)
        return ConfigError(UnpairedCall(excerpt(self._process(fields)), problem, span=span))


def _is_error(value: object) -> bool:
    """Return false for the ways to log that there is no error, such as `OK` and Go's `<nil>`."""
    if isinstance(value, str):
        return value.lower() not in {"ok", "success"} and bool(Text(value).decoded())
    return bool(value)


def _is_zero(value: Any) -> bool:  # noqa: ANN401  # any JSON
    """Return whether a value is one that Go returns beside an error."""
    value = value.decoded() if isinstance(value, Text) else value
    return all(map(_is_zero, value.values())) if isinstance(value, dict) else not value


# --- Jepsen's histories: the text format of its logs, and the meaning of its operations.


def scan_jepsen_text(lines: list[str], file: LogFile) -> scanner.Objects:
    """Yield the operations of a text log, with the keys that they have in EDN."""
    for number, line in enumerate(lines, 1):
        match = TEXT_OPERATION.search(line)
        if match and match[1] == ":nemesis":
            file.skip(Skip.NEMESIS, number)
        elif match and (operation := _decode_operation(match)):
            if number == len(lines) and _may_continue(operation, line):
                fix = "it has no line ending: add one if the line is complete, or else delete it"
                text, span = excerpt(line.strip()), line_span(file.path, number)
                raise ConfigError(DamagedLine(text, fix, span=span))
            yield number, operation
        elif not line.strip():
            scanner.skip_blank(lines, number, file)
        elif not match and not _TEXT_FRAGMENT.search(line):
            file.skip(Skip.TRUNCATED if number == len(lines) else Skip.OTHER_OUTPUT, number)
        elif scanner.is_last(lines, number):
            file.skip(Skip.TRUNCATED, number)
        else:
            raise scanner.damaged(lines, number, file)


def _decode_operation(match: re.Match[str]) -> dict[str, Any] | None:
    process, kind, function, rest = match.groups()
    try:
        value, end = scanner.decode_edn(rest)
    except (ValueError, RecursionError):
        return None
    error = rest[end:].strip()
    if error and (kind == "invoke" or TEXT_OPERATION.search(error)):
        return None
    operation = {"process": int(process), "type": kind, "f": function, "value": value}
    return operation | {"error": error} if error else operation


def _may_continue(operation: dict[str, Any], line: str) -> bool:
    """Return whether the line could be the start of one that means something else."""
    if "error" in operation:
        return False
    return operation["type"] == "fail" or (operation["type"] == "ok" and line[-1] not in ']})" \t')


def _completion_outcome(invocation: Entry, completion: dict[str, Any]) -> CallStatus | None:
    """Return how a call ended, or `None` if an error prevented it, so that it shows nothing."""
    if completion["type"] != "fail":
        return CallStatus.RETURNED if completion["type"] == "ok" else CallStatus.OPEN
    has_error = (
        completion.get("error") is not None
        or completion.get("exception") is not None
        # Early versions put the error in place of the value.
        or completion.get("value") != invocation.fields["value"]
    )
    return None if has_error else CallStatus.FAILED


def unpack_independent_keys(entries: list[Entry], *, is_declared: bool = False) -> None:
    """Split values of the form `[key value]`, as `jepsen.independent` writes them.

    A compare-and-set has a pair as well, so every call must have one.  Unless the user has
    declared the keys, there must also be a read of `[key nil]`.
    """
    values = [entry.fields.get("value") for entry in entries]
    pairs = [value for value in values if _is_pair(value)]
    if len(pairs) < len(entries) or not any(
        is_declared or (entry.name != "cas" and value is None)
        for entry, (_, value) in zip(entries, pairs, strict=True)
    ):
        return
    for entry, (key, _) in zip(entries, pairs, strict=True):
        if entry.call is None or "key" in entry.fields:
            return
        result = entry.call.result
        if entry.call.outcome is CallStatus.RETURNED and not (
            _is_pair(result) and result[0] == key
        ):
            return
    for entry, (key, value) in zip(entries, pairs, strict=True):
        entry.fields.update(key=key, value=value)
        if entry.call and _is_pair(entry.call.result):
            entry.call.result = entry.call.result[1]


def _is_pair(value: object) -> TypeGuard[list[Any]]:
    match value:
        case [_, _]:
            return True
        case _:
            return False
