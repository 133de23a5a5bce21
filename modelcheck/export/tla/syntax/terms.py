r"""TLA+ terms with operator precedence, parenthesized only where needed.

TLA+ has ranges of precedence, and refuses `a \union b \ c` and `a /\ b \/ c`: operators that
people mix up are no tighter than each other here, and get parentheses.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum
from typing import TYPE_CHECKING

from modelcheck.export.tla.syntax.pretty_printer import (
    Doc,
    Group,
    Word,
    concat,
    flat,
    group,
    listed,
    symbol,
)

if TYPE_CHECKING:
    from collections.abc import Iterable


class Precedence(IntEnum):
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
class Term:
    """A text and how tightly it holds together; `sign` is the operator of one that has several.

    A `LET` has its `definitions` and its `body`: one around it takes them in.
    """

    text: Doc
    level: Precedence = Precedence.ATOM
    sign: str = ""
    definitions: tuple[Doc, ...] = ()
    body: Term | None = None

    def at(self, level: Precedence, sign: str = "") -> Doc:
        """Give the text, in parentheses where it is looser than `level`, or of another `sign`."""
        fits = self.level > level or (self.level == level and self.sign == sign != "")
        return self.text if fits else concat("(", self.text, ")")

    @property
    def shown(self) -> str:
        """The text on one line."""
        return flat(self.text)


def junction(sign: str, pieces: Iterable[Term], *, always: bool = False) -> Term:
    """Give conjuncts or disjuncts; broken into a list, they need no parentheses."""
    parts = tuple(pieces)
    if len(parts) == 1:
        return parts[0]
    whole = f" {sign} ".join(flat(each.at(Precedence.JUNCTION, sign)) for each in parts)
    rows = tuple(concat(f"{sign} ", each.text) for each in parts)
    return Term(Group(rows, whole, always=always), Precedence.JUNCTION, sign)


def infix(left: Term, sign: str, right: Term, level: Precedence, *, chains: bool = False) -> Term:
    """Give a binary operation; one that `chains` goes on to the left without parentheses."""
    first, second = left.at(level, sign if chains else ""), right.at(level)
    if level is Precedence.RANGE:
        return Term(concat(first, sign, second), level)
    if sign == ":>":
        return Term(concat(first, " ", symbol(sign), " ", second), level)
    is_short = len(flat(first)) <= _SHORT and isinstance(first, str | Word)
    whole = (
        concat(first, " ", symbol(sign), " ", second)
        if is_short
        else group(first, concat(symbol(sign), " ", second))
    )
    return Term(whole, level, sign if chains else "")


def applied(name: str, *arguments: Term) -> Term:
    """Give an operator on its arguments."""
    if not arguments:
        return Term(symbol(name))
    return Term(listed(concat(symbol(name), "("), [each.text for each in arguments], ")"))


def indexed(function: Term, index: Term) -> Term:
    """Give `function[index]`."""
    return Term(concat(function.at(Precedence.APPLIED), "[", index.text, "]"))


def prefixed(sign: str, operand: Term, level: Precedence) -> Term:
    """Give an operator before its operand."""
    return Term(concat(sign, operand.at(level)), level)


def binder(head: Doc, body: Term) -> Term:
    r"""Give `\A x \in S : body`, and whatever else goes on as far as it can."""
    return Term(group(head, body.text, by=4), Precedence.OPEN)


def if_then_else(test: Term, then: Term, otherwise: Term) -> Term:
    """Give `IF test THEN then ELSE otherwise`."""
    parts = (
        concat("IF ", test.text),
        concat("THEN ", then.text),
        concat("ELSE ", otherwise.text),
    )
    return Term(group(*parts), Precedence.OPEN)


def let_in(definitions: Iterable[Doc], body: Term) -> Term:
    """Give `LET definitions IN body`."""
    found = tuple(definitions)
    if not found:
        return body
    while body.body is not None:
        found, body = (*found, *body.definitions), body.body
    text = group(concat("LET ", group(*found, always=True)), concat("IN  ", body.text))
    return Term(text, Precedence.OPEN, definitions=found, body=body)


def braces(*parts: Doc) -> Term:
    """Give parts in braces."""
    return Term(concat("{", *parts, "}"))


EMPTY_SET = Term("{}")
