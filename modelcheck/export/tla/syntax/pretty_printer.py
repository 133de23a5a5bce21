r"""A pretty printer that keeps TLA+ conjunction lists aligned.

    /\ phase[m] = "IDLE"
    /\ network' = network
                  \union {[message |-> m, receiver |-> r] : r \in Receiver}

A document is printed on one line if it fits. Otherwise its continuation lines are aligned with
the column in which it starts.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from collections.abc import Iterable

WIDTH = 80


@dataclass(frozen=True, slots=True)
class Word:
    """Unbreakable text that refers to `symbols`: constants, definitions or standard operators."""

    flat: str
    symbols: frozenset[str]


@dataclass(frozen=True, slots=True)
class Concat:
    """Horizontal concatenation: each part starts where the previous part's last line ends."""

    parts: tuple[Doc, ...]
    flat: str


@dataclass(frozen=True, slots=True)
class Group:
    """Parts separated by spaces if they fit, and otherwise by newlines and `indent`."""

    parts: tuple[Doc, ...]
    flat: str
    indent: int = field(default=0, kw_only=True)
    always_breaks: bool = field(default=False, kw_only=True)
    """Whether the group always breaks."""


@dataclass(frozen=True, slots=True)
class Hanging:
    """A body beside its head if all its lines fit there, else below it with a hanging indent."""

    head: Doc
    text: Doc
    flat: str
    indent: int


@dataclass(frozen=True, slots=True)
class Filled:
    """Words separated by spaces, wrapped greedily."""

    words: tuple[str, ...]
    flat: str


Doc: TypeAlias = str | Word | Concat | Group | Hanging | Filled


def render_flat(text: Doc) -> str:
    """Render a document on one line."""
    return text if isinstance(text, str) else text.flat


def concat(*parts: Doc) -> Doc:
    flat_text = "".join(map(render_flat, parts))
    if all(isinstance(each, str | Word) for each in parts):
        return Word(flat_text, symbols_in(*parts))
    return Concat(parts, flat_text)


def symbol(name: str) -> Word:
    """Return a reference to `name`, which the module must then declare, define or import."""
    return Word(name, frozenset({name}))


def symbols_in(*texts: Doc) -> frozenset[str]:
    """Return the symbols that `texts` refer to."""
    referenced: set[str] = set()
    pending = list(texts)
    while pending:
        match pending.pop():
            case Word(symbols=symbols):
                referenced |= symbols
            case Concat(parts) | Group(parts):
                pending += parts
            case Hanging(head, inner):
                pending += (head, inner)
            case str() | Filled():
                pass
    return frozenset(referenced)


def one_line(text: Doc) -> Word:
    """Return `text` made unbreakable."""
    return Word(render_flat(text), symbols_in(text))


def group(*parts: Doc, indent: int = 0, always: bool = False) -> Doc:
    """Return a `Group`; if it breaks, all parts but the first are indented."""
    if len(parts) == 1:
        return parts[0]
    return Group(parts, " ".join(map(render_flat, parts)), indent=indent, always_breaks=always)


def hanging_indent(head: Doc, text: Doc, indent: int = 4) -> Doc:
    return Hanging(head, text, f"{render_flat(head)} {render_flat(text)}", indent)


def fill_words(words: Iterable[str]) -> Doc:
    word_tuple = tuple(words)
    return Filled(word_tuple, " ".join(word_tuple))


def bracketed_list(left: Doc, items: Iterable[Doc], right: str) -> Doc:
    """Return comma-separated items in brackets, one per line if they do not fit."""
    *others, last = items
    with_commas = [concat(each, ",") for each in others]
    return concat(left, group(*with_commas, last), right)


def render_lines(text: Doc, width: int = WIDTH) -> list[str]:
    """Render a document, within `width` where possible."""
    return _Layout().render(text, width)


class _Layout:
    """Lays out documents, memoised by identity and width."""

    def __init__(self) -> None:
        self._cache: dict[tuple[int, int], list[str]] = {}
        self._forced_breaks: dict[int, bool] = {}

    def render(self, text: Doc, width: int) -> list[str]:
        if isinstance(text, str | Word):
            return [render_flat(text)]
        key = id(text), width
        if key not in self._cache:
            fits = len(text.flat) <= width and not self._must_break(text)
            self._cache[key] = [text.flat] if fits else self._render_broken(text, width)
        return self._cache[key]

    def _must_break(self, text: Doc) -> bool:
        """Return whether the document contains a group that always breaks."""
        if isinstance(text, str | Word | Filled):
            return False
        if id(text) not in self._forced_breaks:
            parts = (text.head, text.text) if isinstance(text, Hanging) else text.parts
            always = isinstance(text, Group) and text.always_breaks
            self._forced_breaks[id(text)] = always or any(map(self._must_break, parts))
        return self._forced_breaks[id(text)]

    def _render_broken(self, text: Concat | Group | Hanging | Filled, width: int) -> list[str]:
        match text:
            case Filled(words):
                return _wrap_words(words, width)
            case Hanging(head, inner, indent=indent):
                beside = self._render_side_by_side((head, " ", inner), width)
                below = _indent_lines(self.render(inner, width - indent), indent)
                fits = max(map(len, beside)) <= width
                if fits and len(beside) <= len(below) + (1 if len(below) > 1 else 0):
                    return beside
                return [*self.render(head, width), *below]
            case Group(parts, indent=indent):
                first, *others = parts
                lines = list(self.render(first, width))
                for part in others:
                    lines += _indent_lines(self.render(part, width - indent), indent)
                return lines
            case Concat(parts):
                return self._render_side_by_side(parts, width)

    def _render_side_by_side(self, parts: tuple[Doc, ...], width: int) -> list[str]:
        lines = [""]
        for index, part in enumerate(parts):
            column = len(lines[-1])
            after = sum(
                len(render_flat(each))
                for each in parts[index + 1 :]
                if isinstance(each, str | Word)
            )
            first, *others = self.render(part, width - column - after)
            lines[-1] += first
            lines += _indent_lines(others, column)
        return lines


def _indent_lines(lines: list[str], indent: int) -> list[str]:
    return [f"{' ' * indent}{line}" for line in lines]


def _wrap_words(words: tuple[str, ...], width: int) -> list[str]:
    lines = [words[0]]
    for word in words[1:]:
        if len(lines[-1]) + 1 + len(word) <= width:
            lines[-1] += f" {word}"
        else:
            lines.append(word)
    return lines
