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
    bracketed_list,
    concat,
    group,
    render_flat,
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


_MAX_SHORT_OPERAND = 4
"""A left operand up to this length is never left alone on a line."""


@dataclass(frozen=True, slots=True)
class Term:
    """A document with its precedence; `operator` is set for an associative operator.

    A `LET` also keeps its `definitions` and `body`, so that an enclosing `LET` can absorb it.
    """

    text: Doc
    level: Precedence = Precedence.ATOM
    operator: str = ""
    definitions: tuple[Doc, ...] = ()
    body: Term | None = None

    def parenthesized_for(self, level: Precedence, operator: str = "") -> Doc:
        """Return the text, parenthesized unless it binds tighter than `level` or chains with it."""
        fits = self.level > level or (self.level == level and self.operator == operator != "")
        return self.text if fits else concat("(", self.text, ")")

    @property
    def flat_text(self) -> str:
        """The text on one line."""
        return render_flat(self.text)


def junction(operator: str, operands: Iterable[Term], *, always: bool = False) -> Term:
    """Return a conjunction or disjunction, which breaks into a bulleted list."""
    parts = tuple(operands)
    if len(parts) == 1:
        return parts[0]
    flat_text = f" {operator} ".join(
        render_flat(each.parenthesized_for(Precedence.JUNCTION, operator)) for each in parts
    )
    bullets = tuple(concat(f"{operator} ", each.text) for each in parts)
    return Term(Group(bullets, flat_text, always_breaks=always), Precedence.JUNCTION, operator)


def infix_operation(
    left: Term, operator: str, right: Term, level: Precedence, *, chains: bool = False
) -> Term:
    """Return a binary operation; with `chains`, it is left-associative."""
    first, second = (
        left.parenthesized_for(level, operator if chains else ""),
        right.parenthesized_for(level),
    )
    if level is Precedence.RANGE:
        return Term(concat(first, operator, second), level)
    if operator == ":>":
        return Term(concat(first, " ", symbol(operator), " ", second), level)
    is_short = len(render_flat(first)) <= _MAX_SHORT_OPERAND and isinstance(first, str | Word)
    doc = (
        concat(first, " ", symbol(operator), " ", second)
        if is_short
        else group(first, concat(symbol(operator), " ", second))
    )
    return Term(doc, level, operator if chains else "")


def apply_operator(name: str, *arguments: Term) -> Term:
    """Return `name(arguments)`, or just `name` if there are none."""
    if not arguments:
        return Term(symbol(name))
    return Term(bracketed_list(concat(symbol(name), "("), [each.text for each in arguments], ")"))


def apply_function(function: Term, index: Term) -> Term:
    """Return `function[index]`."""
    return Term(concat(function.parenthesized_for(Precedence.APPLIED), "[", index.text, "]"))


def prefix_operation(operator: str, operand: Term, level: Precedence) -> Term:
    return Term(concat(operator, operand.parenthesized_for(level)), level)


def binder(head: Doc, body: Term) -> Term:
    r"""Return `\A x \in S : body` or another construct that extends to the right."""
    return Term(group(head, body.text, indent=4), Precedence.OPEN)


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
