r"""A pretty printer that keeps TLA+ conjunction lists aligned.

    /\ phase[m] = "IDLE"
    /\ network' = network
                  \union {[message |-> m, receiver |-> r] : r \in Receiver}

A text is on one line where that fits.  Where it breaks, whatever follows stands in the column in
which its part began.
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
    """Parts on one line; of parts that break, the next one goes on where the last line ends."""

    parts: tuple[Doc, ...]
    flat: str


@dataclass(frozen=True, slots=True)
class Group:
    """Parts with a space between them, or each on a line of its own, `by` columns further in."""

    parts: tuple[Doc, ...]
    flat: str
    by: int = field(default=0, kw_only=True)
    always: bool = field(default=False, kw_only=True)
    """It is never on one line."""


@dataclass(frozen=True, slots=True)
class Hung:
    """A text behind its head if all of its lines fit there, else below it, `by` columns in."""

    head: Doc
    text: Doc
    flat: str
    by: int


@dataclass(frozen=True, slots=True)
class Filled:
    """Words with spaces, in lines that are as full as can be."""

    words: tuple[str, ...]
    flat: str


Doc: TypeAlias = str | Word | Concat | Group | Hung | Filled


def flat(text: Doc) -> str:
    """Give the text on one line."""
    return text if isinstance(text, str) else text.flat


def concat(*parts: Doc) -> Doc:
    """Give parts without anything between them."""
    whole = "".join(map(flat, parts))
    if all(isinstance(each, str | Word) for each in parts):
        return Word(whole, symbols_in(*parts))
    return Concat(parts, whole)


def symbol(name: str) -> Word:
    """Return a reference to `name`, which the module must then declare, define or import."""
    return Word(name, frozenset({name}))


def symbols_in(*texts: Doc) -> frozenset[str]:
    """Return the symbols that `texts` refer to."""
    found: set[str] = set()
    pending = list(texts)
    while pending:
        match pending.pop():
            case Word(symbols=symbols):
                found |= symbols
            case Concat(parts) | Group(parts):
                pending += parts
            case Hung(head, inner):
                pending += (head, inner)
            case str() | Filled():
                pass
    return frozenset(found)


def one_line(text: Doc) -> Word:
    """Return `text` made unbreakable."""
    return Word(flat(text), symbols_in(text))


def group(*parts: Doc, by: int = 0, always: bool = False) -> Doc:
    """Give parts with spaces, or each on a line; all but the first are `by` further in."""
    if len(parts) == 1:
        return parts[0]
    return Group(parts, " ".join(map(flat, parts)), by=by, always=always)


def hung(head: Doc, text: Doc, by: int = 4) -> Doc:
    """Give a head and what follows it."""
    return Hung(head, text, f"{flat(head)} {flat(text)}", by)


def filled(words: Iterable[str]) -> Doc:
    """Give words with spaces, in lines that are as full as can be."""
    every = tuple(words)
    return Filled(every, " ".join(every))


def listed(left: Doc, items: Iterable[Doc], right: str) -> Doc:
    """Give items with commas, in brackets; where they break, a line has one."""
    *others, last = items
    within = [concat(each, ",") for each in others]
    return concat(left, group(*within, last), right)


def render_lines(text: Doc, width: int = WIDTH) -> list[str]:
    """Give the lines of the text, none wider than `width` where that is possible."""
    return _Layout().lines(text, width)


class _Layout:
    """Lays out texts; what was laid out within a width is known the next time."""

    def __init__(self) -> None:
        self._known: dict[tuple[int, int], list[str]] = {}
        self._broken: dict[int, bool] = {}

    def lines(self, text: Doc, width: int) -> list[str]:
        if isinstance(text, str | Word):
            return [flat(text)]
        at = id(text), width
        if at not in self._known:
            fits = len(text.flat) <= width and not self._is_broken(text)
            self._known[at] = [text.flat] if fits else self._apart(text, width)
        return self._known[at]

    def _is_broken(self, text: Doc) -> bool:
        """Tell whether something in the text is never on one line."""
        if isinstance(text, str | Word | Filled):
            return False
        if id(text) not in self._broken:
            parts = (text.head, text.text) if isinstance(text, Hung) else text.parts
            always = isinstance(text, Group) and text.always
            self._broken[id(text)] = always or any(map(self._is_broken, parts))
        return self._broken[id(text)]

    def _apart(self, text: Concat | Group | Hung | Filled, width: int) -> list[str]:
        match text:
            case Filled(words):
                return _filled(words, width)
            case Hung(head, inner, by=by):
                behind = self._beside((head, " ", inner), width)
                below = _indented(self.lines(inner, width - by), by)
                fits = max(map(len, behind)) <= width
                if fits and len(behind) <= len(below) + (1 if len(below) > 1 else 0):
                    return behind
                return [*self.lines(head, width), *below]
            case Group(parts, by=by):
                first, *others = parts
                found = list(self.lines(first, width))
                for part in others:
                    found += _indented(self.lines(part, width - by), by)
                return found
            case Concat(parts):
                return self._beside(parts, width)

    def _beside(self, parts: tuple[Doc, ...], width: int) -> list[str]:
        lines = [""]
        for number, part in enumerate(parts):
            column = len(lines[-1])
            after = sum(
                len(flat(each)) for each in parts[number + 1 :] if isinstance(each, str | Word)
            )
            first, *others = self.lines(part, width - column - after)
            lines[-1] += first
            lines += _indented(others, column)
        return lines


def _indented(lines: list[str], by: int) -> list[str]:
    return [f"{' ' * by}{line}" for line in lines]


def _filled(words: tuple[str, ...], width: int) -> list[str]:
    lines = [words[0]]
    for word in words[1:]:
        if len(lines[-1]) + 1 + len(word) <= width:
            lines[-1] += f" {word}"
        else:
            lines.append(word)
    return lines
