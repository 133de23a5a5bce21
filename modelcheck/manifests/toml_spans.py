"""Find the source spans of TOML keys, which `tomllib` does not report.

Of a line only its key is read, by `tomllib` again; a line that only looks like one, in a text
of several lines, may give a place too early, never a wrong value.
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
_AT = re.compile(r"\s*\(at (?:line (\d+), column (\d+)|end of document)\)$")


@dataclass(frozen=True)
class KeySpans:
    """The places of the keys of a file, which is valid TOML."""

    source: SourceFile = field(repr=False)

    def span(self, *path: str) -> Span:
        """Give the place of a key, named from the top; of an unknown one, where it would stand.

        That is its table, or the whole file.
        """
        if not path:
            return file_span(self.source.path)
        if path in self._index:
            return self._index[path]
        *outer, name = path
        above = self.span(*outer)
        return self._inside(above, name) if tuple(outer) in self._index else above

    def _inside(self, above: Span, name: str) -> Span:
        """Give the place of `name` in the rest of the line of `above`, an inline table or list."""
        found = re.compile(rf"\b{re.escape(name)}\b").search(
            self.source.line(above.line), above.end_column - 1
        )
        if found is None:
            return above
        return Span(above.path, above.line, found.start() + 1, above.line, found.end() + 1)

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
    """Give the path of the one key in a line of TOML, if it is one."""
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
    """Give what is wrong with a file that is not TOML, and where: `tomllib` says both in one."""
    message = str(error)
    at = _AT.search(message)
    if at is None:
        return message, file_span(source.path)
    line, column = (int(at[1]), int(at[2])) if at[1] else _end(source)
    why = message[: at.start()]
    return f"{why[:1].lower()}{why[1:]}", Span(source.path, line, column, line, column + 1)


def _end(source: SourceFile) -> tuple[int, int]:
    """Give the line and column after the last character that is not a space."""
    kept = "\n".join(source.lines).rstrip().split("\n")
    return len(kept), len(kept[-1]) + 1


def file_span(path: str) -> Span:
    """Give the place that is a file as a whole."""
    return Span(path, 0, 0, 0, 0)
