"""Find the source spans of TOML keys, which `tomllib` does not report.

Keys are matched line by line. A line in a multi-line string that looks like a key can make a span
point too early, but never affects a value.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from modelcheck.source.span import SourceFile, Span
from modelcheck.source.toml import TomlValue

HEADER = re.compile(r"\s*\[([^\[\]]+)\]\s*(?:#.*)?$")
KEY = re.compile(r"\s*([\w.\"'\- ]+?)\s*=(?!=)")
_ERROR_POSITION = re.compile(r"\s*\(at (?:line (\d+), column (\d+)|end of document)\)$")


@dataclass(frozen=True)
class KeySpans:
    """Index of the key spans in a valid TOML file."""

    source: SourceFile = field(repr=False)

    def span(self, *path: str) -> Span:
        """Return the span of the key at `path`, falling back to its table or the whole file."""
        if not path:
            return file_span(self.source.path)
        if path in self._index:
            return self._index[path]
        *outer, name = path
        above = self.span(*outer)
        return self._inline_span(above, name) if tuple(outer) in self._index else above

    def _inline_span(self, above: Span, name: str) -> Span:
        """Return the span of `name` in the inline table or array that follows `above`."""
        match = re.compile(rf"\b{re.escape(name)}\b").search(
            self.source.line(above.line), above.end_column - 1
        )
        if match is None:
            return above
        return Span(above.path, above.line, match.start() + 1, above.line, match.end() + 1)

    @cached_property
    def _index(self) -> Mapping[tuple[str, ...], Span]:
        index: dict[tuple[str, ...], Span] = {}
        table: tuple[str, ...] = ()
        for number, line in enumerate(self.source.lines, 1):
            if (header := HEADER.match(line)) is not None:
                table = next(key_paths(f"[{header[1]}]"), ())
                path, text = table, header
            elif (key := KEY.match(line)) is not None:
                path, text = table + next(key_paths(f"{key[1]} = 0"), ()), key
            else:
                continue
            start, end = text.start(1) + 1, text.end(1) + 1
            index.setdefault(path, Span(self.source.path, number, start, number, end))
        return index


def key_paths(line: str) -> Iterator[tuple[str, ...]]:
    """Yield the key path of a line of TOML, or nothing if the line does not parse."""
    try:
        inner: TomlValue = tomllib.loads(line)
    except tomllib.TOMLDecodeError:
        return
    path: list[str] = []
    while isinstance(inner, dict) and inner:
        name, inner = next(iter(inner.items()))
        path.append(name)
    yield tuple(path)


def parse_error_details(error: tomllib.TOMLDecodeError, source: SourceFile) -> tuple[str, Span]:
    """Split a `tomllib` error into its message and its span."""
    message = str(error)
    position = _ERROR_POSITION.search(message)
    if position is None:
        return message, file_span(source.path)
    line, column = (int(position[1]), int(position[2])) if position[1] else _end_position(source)
    reason = message[: position.start()]
    return f"{reason[:1].lower()}{reason[1:]}", Span(source.path, line, column, line, column + 1)


def _end_position(source: SourceFile) -> tuple[int, int]:
    """Return the line and column just past the last non-whitespace character."""
    lines = "\n".join(source.lines).rstrip().split("\n")
    return len(lines), len(lines[-1]) + 1


def file_span(path: str) -> Span:
    """Return the span that denotes a whole file."""
    return Span(path, 0, 0, 0, 0)
