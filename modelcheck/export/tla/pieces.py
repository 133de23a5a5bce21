r"""Pieces of TLA+ that know how tightly they hold together, so that they get no idle parentheses.

TLA+ has ranges of precedence, and refuses `a \union b \ c` and `a /\ b \/ c`: operators that
people mix up are no tighter than each other here, and get parentheses.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING

from modelcheck.export.tla.layout import Stacked, Text, Word, beside, flat, listed, stacked, symbol

if TYPE_CHECKING:
    from collections.abc import Iterable


class Level(IntEnum):
    """How tightly a piece holds together, the loosest first."""

    OPEN = 0
    """It goes on as far as it can: `IF`, `LET`, `CHOOSE`, a quantifier."""
    IMPLIES = 1
    JUNCTION = 2
    NOT = 3
    COMPARE = 4
    MERGE = 5
    SET = 6
    RANGE = 7
    SUM = 8
    PRODUCT = 9
    APPLIED = 10
    ATOM = 11


_SHORT = 4
"""A name as short as this is not left alone on a line."""


@dataclass(frozen=True, slots=True)
class Piece:
    """A text and how tightly it holds together; `sign` is the operator of one that has several.

    A `LET` has its `definitions` and its `body`: one around it takes them in.
    """

    text: Text
    level: Level = Level.ATOM
    sign: str = ""
    definitions: tuple[Text, ...] = ()
    body: Piece | None = None

    def at(self, level: Level, sign: str = "") -> Text:
        """Give the text, in parentheses where it is looser than `level`, or of another `sign`."""
        fits = self.level > level or (self.level == level and self.sign == sign != "")
        return self.text if fits else beside("(", self.text, ")")

    @property
    def shown(self) -> str:
        """The text on one line."""
        return flat(self.text)


def junction(sign: str, pieces: Iterable[Piece], *, always: bool = False) -> Piece:
    """Give conjuncts or disjuncts; broken into a list, they need no parentheses."""
    parts = tuple(pieces)
    if len(parts) == 1:
        return parts[0]
    whole = f" {sign} ".join(flat(each.at(Level.JUNCTION, sign)) for each in parts)
    rows = tuple(beside(f"{sign} ", each.text) for each in parts)
    return Piece(Stacked(rows, whole, always=always), Level.JUNCTION, sign)


def infix(left: Piece, sign: str, right: Piece, level: Level, *, chains: bool = False) -> Piece:
    """Give a binary operation; one that `chains` goes on to the left without parentheses."""
    first, second = left.at(level, sign if chains else ""), right.at(level)
    if level is Level.RANGE:
        return Piece(beside(first, sign, second), level)
    if sign == ":>":
        return Piece(beside(first, " ", symbol(sign), " ", second), level)
    is_short = len(flat(first)) <= _SHORT and isinstance(first, str | Word)
    whole = (
        beside(first, " ", symbol(sign), " ", second)
        if is_short
        else stacked(first, beside(symbol(sign), " ", second))
    )
    return Piece(whole, level, sign if chains else "")


def applied(name: str, *arguments: Piece) -> Piece:
    """Give an operator on its arguments."""
    if not arguments:
        return Piece(symbol(name))
    return Piece(listed(beside(symbol(name), "("), [each.text for each in arguments], ")"))


def indexed(function: Piece, index: Piece) -> Piece:
    """Give `function[index]`."""
    return Piece(beside(function.at(Level.APPLIED), "[", index.text, "]"))


def prefixed(sign: str, operand: Piece, level: Level) -> Piece:
    """Give an operator before its operand."""
    return Piece(beside(sign, operand.at(level)), level)


def bound(head: Text, body: Piece) -> Piece:
    r"""Give `\A x \in S : body`, and whatever else goes on as far as it can."""
    return Piece(stacked(head, body.text, by=4), Level.OPEN)


def choice(test: Piece, then: Piece, otherwise: Piece) -> Piece:
    """Give `IF test THEN then ELSE otherwise`."""
    parts = (
        beside("IF ", test.text),
        beside("THEN ", then.text),
        beside("ELSE ", otherwise.text),
    )
    return Piece(stacked(*parts), Level.OPEN)


def where(definitions: Iterable[Text], body: Piece) -> Piece:
    """Give `LET definitions IN body`."""
    found = tuple(definitions)
    if not found:
        return body
    while body.body is not None:
        found, body = (*found, *body.definitions), body.body
    text = stacked(beside("LET ", stacked(*found, always=True)), beside("IN  ", body.text))
    return Piece(text, Level.OPEN, definitions=found, body=body)


def braces(*parts: Text) -> Piece:
    """Give parts in braces."""
    return Piece(beside("{", *parts, "}"))


NOTHING = Piece("{}")
