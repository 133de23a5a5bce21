r"""TLA+ terms with operator precedence, parenthesized only where needed.

TLA+ has precedence ranges, and rejects `a \union b \ c` and `a /\ b \/ c`. Operators that are
easily confused share a level here, and so get parentheses.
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
    """Binding strength, loosest first."""

    OPEN = 0
    """Extends as far right as possible: `IF`, `LET`, `CHOOSE`, quantifiers."""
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
"""A left operand up to this length is never left alone on a line."""


@dataclass(frozen=True, slots=True)
class Term:
    """A document with its precedence; `operator` is set for an associative operator.

    A `LET` also keeps its `definitions` and `body`, so that an enclosing `LET` can absorb it.
    """

    text: Doc
    level: Precedence = Precedence.ATOM
    sign: str = ""
    definitions: tuple[Doc, ...] = ()
    body: Term | None = None

    def at(self, level: Precedence, operator: str = "") -> Doc:
        """Return the text, parenthesized unless it binds tighter than `level` or chains with it."""
        fits = self.level > level or (self.level == level and self.sign == operator != "")
        return self.text if fits else concat("(", self.text, ")")

    @property
    def shown(self) -> str:
        """The text on one line."""
        return flat(self.text)


def junction(operator: str, operands: Iterable[Term], *, always: bool = False) -> Term:
    """Return a conjunction or disjunction, which breaks into a bulleted list."""
    parts = tuple(operands)
    if len(parts) == 1:
        return parts[0]
    flat_text = f" {operator} ".join(flat(each.at(Precedence.JUNCTION, operator)) for each in parts)
    bullets = tuple(concat(f"{operator} ", each.text) for each in parts)
    return Term(Group(bullets, flat_text, always=always), Precedence.JUNCTION, operator)


def infix(
    left: Term, operator: str, right: Term, level: Precedence, *, chains: bool = False
) -> Term:
    """Return a binary operation; with `chains`, it is left-associative."""
    first, second = left.at(level, operator if chains else ""), right.at(level)
    if level is Precedence.RANGE:
        return Term(concat(first, operator, second), level)
    if operator == ":>":
        return Term(concat(first, " ", symbol(operator), " ", second), level)
    is_short = len(flat(first)) <= _SHORT and isinstance(first, str | Word)
    doc = (
        concat(first, " ", symbol(operator), " ", second)
        if is_short
        else group(first, concat(symbol(operator), " ", second))
    )
    return Term(doc, level, operator if chains else "")


def applied(name: str, *arguments: Term) -> Term:
    """Return `name(arguments)`, or just `name` if there are none."""
    if not arguments:
        return Term(symbol(name))
    return Term(listed(concat(symbol(name), "("), [each.text for each in arguments], ")"))


def indexed(function: Term, index: Term) -> Term:
    """Return `function[index]`."""
    return Term(concat(function.at(Precedence.APPLIED), "[", index.text, "]"))


def prefixed(operator: str, operand: Term, level: Precedence) -> Term:
    return Term(concat(operator, operand.at(level)), level)


def binder(head: Doc, body: Term) -> Term:
    r"""Return `\A x \in S : body` or another construct that extends to the right."""
    return Term(group(head, body.text, by=4), Precedence.OPEN)


def if_then_else(test: Term, then: Term, otherwise: Term) -> Term:
    parts = (
        concat("IF ", test.text),
        concat("THEN ", then.text),
        concat("ELSE ", otherwise.text),
    )
    return Term(group(*parts), Precedence.OPEN)


def let_in(definitions: Iterable[Doc], body: Term) -> Term:
    """Return `LET definitions IN body`, merging a nested `LET`."""
    merged = tuple(definitions)
    if not merged:
        return body
    while body.body is not None:
        merged, body = (*merged, *body.definitions), body.body
    text = group(concat("LET ", group(*merged, always=True)), concat("IN  ", body.text))
    return Term(text, Precedence.OPEN, definitions=merged, body=body)


def braces(*parts: Doc) -> Term:
    return Term(concat("{", *parts, "}"))


EMPTY_SET = Term("{}")
