"""Turn the objects of a file into entries, pairing each call with its return."""

from __future__ import annotations

from typing import Any

from modelcheck.logs.entries import NO_RESULT, Call, Entry, LogFile, Outcome, Skip
from modelcheck.logs.errors import BadReservedKey, UnpairedCall, excerpt, line_span, value_excerpt
from modelcheck.logs.events import Origin
from modelcheck.logs.reading.jepsen import (
    OPERATION_TYPES,
    completion_outcome,
    unpack_independent_keys,
)
from modelcheck.logs.reading.scanner import Objects
from modelcheck.source.diagnostic import ConfigError


def assemble_entries(objects: Objects, file: LogFile, default_process: str) -> None:
    """Add the entries to `file`.  Raises `ConfigError` for a malformed object."""
    assembler = _Assembler(file, default_process)
    path, entries = file.path, file.entries
    for position, (line, fields) in enumerate(objects):
        name = fields.get("event")
        process = fields.get("process", default_process)
        if type(name) is str and type(process) is str and "call" not in fields:
            entries.append(Entry(path, line, process, name, fields, None, position))
        else:
            assembler.add(line, position, fields)
    if assembler.aborted:
        file.entries = [each for each in entries if each not in assembler.aborted]
    if file.is_history:
        unpack_independent_keys(file.entries)


class _Assembler:
    def __init__(self, file: LogFile, default_process: str) -> None:
        self.file = file
        self.default_process = default_process
        self.pending: dict[tuple[str, str], Entry] = {}
        """The calls that may yet return, by process and `call_id`."""
        self.aborted: set[Entry] = set()
        self.line = 0
        self.position = 0

    def add(self, line: int, position: int, fields: dict[str, Any]) -> None:
        self.line, self.position = line, position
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
            entry.call = self._returned(fields, fields.get("time"))
        elif "f" in fields and "type" in fields:
            self._add_jepsen_operation(fields)
        else:
            self.file.skip(Skip.NO_EVENT, line)

    def _add_event(self, fields: dict[str, Any]) -> None:
        call = None
        if "call" in fields and "return" in fields:  # Alone, either may be an argument.
            end = fields.get("return")
            call = Call() if end is None else self._returned(fields, end)
        self._add_entry(self._name(fields, "event"), fields, fields, call)

    def _add_jepsen_operation(self, fields: dict[str, Any]) -> None:
        self.file.format = "jepsen"
        if fields.get("process") == "nemesis":
            self.file.skip(Skip.NEMESIS, self.line)
            return
        if fields["type"] not in OPERATION_TYPES:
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
        outcome = completion_outcome(entry, fields)
        if outcome is None:
            self.aborted.add(entry)
            self.file.skip(Skip.ABORTED, entry.line)
        elif outcome is not Outcome.OPEN:
            result = fields.get("value") if outcome is Outcome.RETURNED else NO_RESULT
            returned = Origin(self.file.path, self.line)
            entry.call = Call(outcome, result, returned, None, self.position, is_jepsen=True)

    def _add_entry(
        self, name: str, source: dict[str, Any], fields: dict[str, Any], call: Call | None
    ) -> Entry:
        process = self._process(source)
        entry = Entry(self.file.path, self.line, process, name, fields, call, self.position)
        self.file.entries.append(entry)
        return entry

    def _returned(self, fields: dict[str, Any], time: object) -> Call:
        result = fields.get("result", NO_RESULT)
        if fields.get("error") and result in (None, NO_RESULT):
            return Call()  # A write that timed out may still happen.
        origin = Origin(self.file.path, self.line)
        return Call(Outcome.RETURNED, result, origin, time, self.position)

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
        return name

    def _bad_key(self, fields: dict[str, Any], key: str, expected: str) -> ConfigError:
        span = line_span(self.file.path, self.line)
        return ConfigError(BadReservedKey(key, expected, value_excerpt(fields.get(key)), span=span))

    def _unpaired(self, fields: dict[str, Any], problem: str) -> ConfigError:
        span = line_span(self.file.path, self.line)
        return ConfigError(UnpairedCall(excerpt(self._process(fields)), problem, span=span))
