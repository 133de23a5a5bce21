"""Source files and spans: convert byte offsets to columns, and read or replace a span."""

from __future__ import annotations

import ast
import re
import warnings
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cached_property
from itertools import islice
from types import TracebackType
from typing import Final, TypeAlias, TypeVar

_N = TypeVar("_N", bound=ast.AST)

_WORD: Final = re.compile(r"\w+")


@dataclass(frozen=True, slots=True, order=True)
class Span:
    """A source range.  Lines and character columns are 1-based; the end is exclusive."""

    path: str
    line: int
    column: int
    end_line: int
    end_column: int
    inlined_at: tuple[Span, ...] = field(default=(), compare=False, repr=False)
    """For a statement of a helper that the compiler has inlined, the calls that it replaces."""

    @property
    def is_generated(self) -> bool:
        """Whether it is empty, as for the code that the expansion of a process puts on a line."""
        return bool(self.line) and (self.line, self.column) == (self.end_line, self.end_column)

    def __reduce__(self) -> tuple[type[Span], tuple[object, ...]]:
        """Pickle compactly and quickly: a cached spec contains thousands of spans."""
        position = self.line, self.column, self.end_line, self.end_column
        return Span, (self.path, *position, self.inlined_at)


NO_SPAN = Span("", 0, 0, 0, 0)
"""The span of synthetic nodes, which have no source text."""


def file_span(path: str) -> Span:
    """Return the span that denotes a whole file."""
    return Span(path, 0, 0, 0, 0)


HasLocation: TypeAlias = (
    ast.expr | ast.stmt | ast.pattern | ast.arg | ast.keyword | ast.alias | ast.excepthandler
)
"""The nodes with a location.  Their lines are 1-based, and their columns 0-based byte offsets."""

GENERATED_COLUMN: Final = 10_000
"""The nodes that a process expands to have distinct columns from here on, and so empty spans."""


def is_generated(node: HasLocation) -> bool:
    """Return whether the expansion of a process made `node`, which then has no text."""
    return node.col_offset >= GENERATED_COLUMN


def origin_of(node: ast.AST) -> Span | None:
    """Return the text of a generated node that a process has inlined from another file."""
    return getattr(node, "origin", None)


def runs_generated_code(entry: TracebackType) -> bool:
    """Return whether an entry of a traceback is at a node that `is_generated`."""
    positions = islice(entry.tb_frame.f_code.co_positions(), max(0, entry.tb_lasti) // 2, None)
    return (next(positions)[2] or 0) >= GENERATED_COLUMN


def is_in_source_order(body: Iterable[ast.stmt]) -> bool:
    """Return whether a function's lines are in the order of its statements; a step's are not."""
    return not any(map(is_generated, body))


# NOTE(byte-columns): Python's `ast` counts columns in UTF-8 bytes from 0; people and editors count
# characters from 1.  We convert once, here; every other column in the project is a character
# column.
def char_column(line: str, byte_offset: int) -> int:
    """Convert a byte offset in `line` to a 1-based character column."""
    if line.isascii():
        return min(byte_offset, len(line)) + 1
    return len(line.encode()[:byte_offset].decode(errors="replace")) + 1


@dataclass(frozen=True)
class SourceFile:
    """A file's display path and its text."""

    path: str
    text: str = field(repr=False)
    location: str = field(default="", repr=False, compare=False)
    """The path from which it was read, beside which its imports are found."""

    @cached_property
    def lines(self) -> tuple[str, ...]:
        """The lines without terminators, split as Python's parser splits them."""
        unified = self.text.replace("\r\n", "\n").replace("\r", "\n")
        return tuple(unified.split("\n"))

    @cached_property
    def nodes(self) -> tuple[ast.AST, ...]:
        """The syntax nodes as written, without docstrings; none if the text is not valid Python.

        Decide from these, never from `text`, which has comments.  They must not be modified.
        """
        try:
            with warnings.catch_warnings(action="ignore"):
                nodes: list[ast.AST] = [ast.parse(self.text)]
        except (SyntaxError, ValueError, RecursionError, MemoryError):
            return ()
        for node in nodes:  # grows during iteration
            if not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
                nodes += ast.iter_child_nodes(node)
        return tuple(nodes)

    @cached_property
    def words(self) -> frozenset[str]:
        """The identifiers of the code, and the words of its strings, which may be annotations."""
        parts = (part for node in self.nodes for part in vars(node).values() if type(part) is str)
        return frozenset(_WORD.findall(" ".join(parts)))

    def find(self, *classes: type[_N]) -> list[_N]:
        """Return the `nodes` of these classes."""
        return [node for node in self.nodes if isinstance(node, classes)]

    def mentions(self, *names: str) -> bool:
        """Return whether any of `names` is among `words`; the file is parsed only if it may be."""
        return any(name in self.text and name in self.words for name in names)

    def line(self, number: int) -> str:
        """Return the 1-based line `number`, or an empty string if it is out of range."""
        return self.lines[number - 1] if 0 < number <= len(self.lines) else ""

    def line_span(self, number: int) -> Span:
        """Return the span of a line, without the white space around it."""
        text = self.line(number).rstrip()
        return Span(self.path, number, len(text) - len(text.lstrip()) + 1, number, len(text) + 1)

    def span(self, node: HasLocation) -> Span:
        """Return the span of an AST node.  Memoised, since most are requested repeatedly."""
        if node.col_offset >= GENERATED_COLUMN and (origin := origin_of(node)):
            return origin
        location = node.lineno, node.col_offset, node.end_lineno, node.end_col_offset
        span = self._span_cache.get(location)
        if span is None:
            span = self._span_cache[location] = self._make_span(*location)
        return span

    @cached_property
    def _span_cache(self) -> dict[tuple[int, int, int | None, int | None], Span]:
        """Spans by the line numbers and byte offsets of their nodes."""
        return {}

    def _make_span(self, line: int, byte: int, end_line: int | None, end_byte: int | None) -> Span:
        end_line = end_line or line
        return Span(
            self.path,
            line,
            char_column(self.line(line), byte),
            end_line,
            char_column(self.line(end_line), byte if end_byte is None else end_byte),
        )

    def __reduce__(self) -> tuple[type[SourceFile], tuple[str, str]]:
        """Pickle only the path and text, not the caches."""
        return SourceFile, (self.path, self.text)

    def name_span(self, node: ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef) -> Span:
        """Return the span of the name in a `def` or `class` statement."""
        line = self.line(node.lineno)
        words = _WORD.finditer(line, char_column(line, node.col_offset) - 1)
        name_match = next((word for word in words if word[0] == node.name), None)
        if name_match is None:
            return self.span(node)
        return Span(
            self.path, node.lineno, name_match.start() + 1, node.lineno, name_match.end() + 1
        )


def text_at(source: SourceFile, span: Span) -> str:
    """Return the source text of `span`."""
    first, *others = source.lines[span.line - 1 : span.end_line]
    if not others:
        return first[span.column - 1 : span.end_column - 1]
    return "\n".join([first[span.column - 1 :], *others[:-1], others[-1][: span.end_column - 1]])


def diff_lines(source: SourceFile, span: Span, text: str) -> tuple[list[str], list[str]]:
    """Return the lines that `span` touches, before and after replacing it with `text`."""
    lines = list(source.lines[span.line - 1 : span.end_line])
    before, after = lines[0][: span.column - 1], lines[-1][span.end_column - 1 :]
    return lines, f"{before}{text}{after}".split("\n")


def apply_edit(source: SourceFile, span: Span, text: str) -> str:
    """Return the file's contents with `span` replaced by `text`."""
    _, lines = diff_lines(source, span, text)
    return "\n".join([*source.lines[: span.line - 1], *lines, *source.lines[span.end_line :]])
