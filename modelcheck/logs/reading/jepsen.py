"""Jepsen's histories: the text format of its logs, and the meaning of its operations."""

from __future__ import annotations

import re
from typing import Any, Final, TypeGuard

from modelcheck.logs.entries import Entry, LogFile, Outcome, Skip
from modelcheck.logs.errors import DamagedLine, excerpt, line_span
from modelcheck.logs.reading.edn import decode_edn
from modelcheck.logs.reading.scanner import Objects, damaged, is_last, skip_blank
from modelcheck.source.diagnostic import ConfigError

OPERATION_TYPES: Final = ("invoke", "ok", "fail", "info")
TEXT_OPERATION: Final = re.compile(
    r"(?:^|\s)([0-9]{1,18}|:nemesis)\s+:(invoke|ok|fail|info)\s+:?(\S+)\s+(.*)"
)
"""The process, type, function and value of an operation, after any prefix of the logger."""
_TEXT_FRAGMENT: Final = re.compile(
    r"(?:^|\s):(?:invoke|ok|fail|info)\s+:|(?:^|jepsen\.util\W+)[0-9]+\s+:"
)


def scan_jepsen_text(lines: list[str], file: LogFile) -> Objects:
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
            skip_blank(lines, number, file)
        elif not match and not _TEXT_FRAGMENT.search(line):
            file.skip(Skip.TRUNCATED if number == len(lines) else Skip.OTHER_OUTPUT, number)
        elif is_last(lines, number):
            file.skip(Skip.TRUNCATED, number)
        else:
            raise damaged(lines, number, file)


def _decode_operation(match: re.Match[str]) -> dict[str, Any] | None:
    process, kind, function, rest = match.groups()
    try:
        value, end = decode_edn(rest)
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


def completion_outcome(invocation: Entry, completion: dict[str, Any]) -> Outcome | None:
    """Return how a call ended, or `None` if an error prevented it, so that it shows nothing."""
    if completion["type"] != "fail":
        return Outcome.RETURNED if completion["type"] == "ok" else Outcome.OPEN
    has_error = (
        completion.get("error") is not None
        or completion.get("exception") is not None
        # Early versions put the error in place of the value.
        or completion.get("value") != invocation.fields["value"]
    )
    return None if has_error else Outcome.FAILED


def unpack_independent_keys(entries: list[Entry]) -> None:
    """Split values of the form `[key value]`, as `jepsen.independent` writes them.

    A compare-and-set has a pair as well, so every call must have one, and some read `[key nil]`.
    """
    values = [entry.fields.get("value") for entry in entries]
    pairs = [each for each in values if _is_pair(each)]
    if len(pairs) < len(entries) or not any(
        entry.name != "cas" and value is None
        for entry, (_, value) in zip(entries, pairs, strict=True)
    ):
        return
    for entry, (key, _) in zip(entries, pairs, strict=True):
        if entry.call is None or "key" in entry.fields:
            return
        result = entry.call.result
        if entry.call.outcome is Outcome.RETURNED and not (_is_pair(result) and result[0] == key):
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
