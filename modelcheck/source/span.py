"""Source files and spans, with conversion from byte offsets to columns."""

from __future__ import annotations

import ast
import re
from dataclasses import dataclass, field
from functools import cached_property
from typing import Final, Protocol

_WORD: Final = re.compile(r"\w+")


@dataclass(frozen=True, slots=True, order=True)
class Span:
    """A stretch of a file: lines and columns count characters from 1, the end is exclusive."""

    path: str
    line: int
    column: int
    end_line: int
    end_column: int

    def __reduce__(self) -> tuple[type[Span], tuple[str, int, int, int, int]]:
        """Say how it is made again: a spec that is kept has thousands, and this is soon done."""
        return Span, (self.path, self.line, self.column, self.end_line, self.end_column)


NO_SPAN = Span("", 0, 0, 0, 0)
"""The span of nodes that stand for no text: the engines' own, and those of tests."""


class HasLocation(Protocol):
    """What Python's `ast` says about where a node stands."""

    @property
    def lineno(self) -> int:
        """The line it begins on, from 1."""
        ...

    @property
    def col_offset(self) -> int:
        """The byte of that line that it begins at, from 0."""
        ...

    @property
    def end_lineno(self) -> int | None:
        """The line it ends on."""
        ...

    @property
    def end_col_offset(self) -> int | None:
        """The byte after its last."""
        ...


# NOTE(byte-columns): Python's `ast` counts columns in UTF-8 bytes from 0; people and
# editors count characters from 1.  We convert once, here; every other column in the
# project is a character column.
def char_column(line: str, byte_offset: int) -> int:
    """Give the 1-based character column of the byte `byte_offset` of `line`."""
    if line.isascii():
        return min(byte_offset, len(line)) + 1
    return len(line.encode()[:byte_offset].decode(errors="replace")) + 1


@dataclass(frozen=True)
class SourceFile:
    """A file's path, as it is shown to the person, and its text."""

    path: str
    text: str = field(repr=False)

    @cached_property
    def lines(self) -> tuple[str, ...]:
        """The lines without their ends, split as Python's parser splits them."""
        unified = self.text.replace("\r\n", "\n").replace("\r", "\n")
        return tuple(unified.split("\n"))

    def line(self, number: int) -> str:
        """Give line `number`, counted from 1; empty outside of the file."""
        return self.lines[number - 1] if 0 < number <= len(self.lines) else ""

    def span(self, node: HasLocation) -> Span:
        """Give the span of an AST node; the same one each time, as most are asked for again."""
        place = node.lineno, node.col_offset, node.end_lineno, node.end_col_offset
        found = self._spans.get(place)
        if found is None:
            found = self._spans[place] = self._span(*place)
        return found

    @cached_property
    def _spans(self) -> dict[tuple[int, int, int | None, int | None], Span]:
        """The spans that were asked for, by the lines and bytes of nodes."""
        return {}

    def _span(self, line: int, byte: int, end_line: int | None, end_byte: int | None) -> Span:
        end_line = end_line or line
        return Span(
            self.path,
            line,
            char_column(self.line(line), byte),
            end_line,
            char_column(self.line(end_line), byte if end_byte is None else end_byte),
        )

    def __reduce__(self) -> tuple[type[SourceFile], tuple[str, str]]:
        """Say how it is made again: from the text alone."""
        return SourceFile, (self.path, self.text)

    def name_span(self, node: ast.FunctionDef | ast.ClassDef) -> Span:
        """Give the span of the name in a `def` or `class` statement."""
        line = self.line(node.lineno)
        words = _WORD.finditer(line, char_column(line, node.col_offset) - 1)
        found = next((each for each in words if each[0] == node.name), None)
        if found is None:
            return self.span(node)
        return Span(self.path, node.lineno, found.start() + 1, node.lineno, found.end() + 1)
