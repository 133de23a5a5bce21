"""Render a lemma as an English sentence.

rm[r] != COMMITTED or tm == COMMITTED   If rm[r] is COMMITTED, then tm is COMMITTED.
not (r in prepared and tm == INIT)      It never happens that r is in prepared and tm is INIT.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from modelcheck.ir.expr import (
    Attribute,
    Compare,
    Expr,
    FieldRead,
    Local,
    Lookup,
    Membership,
    Not,
    Relation,
)
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.types import IntType

_RELATION_PHRASES: Final = {
    Relation.EQ: "is",
    Relation.NE: "is not",
    Relation.LT: "is less than",
    Relation.LE: "is at most",
    Relation.GT: "is more than",
    Relation.GE: "is at least",
}


def describe_clause(
    premises: Sequence[Expr], conclusions: Sequence[Expr], int_variables: Iterable[str]
) -> str:
    """Describe the implication from all `premises` to some of the `conclusions`.

    `int_variables` are its universally quantified integer variables.
    """
    if not conclusions:
        text = f"It never happens that {_join_literals(premises, 'and')}."
    elif not premises:
        text = f"Always, {_join_literals(conclusions, 'or')}."
    else:
        text = f"If {_join_literals(premises, 'and')}, then {_join_literals(conclusions, 'or')}."
    quantified = " and ".join(int_variables)
    return f"For every {quantified}: {text[0].lower()}{text[1:]}" if quantified else text


def _join_literals(conditions: Iterable[Expr], word: str) -> str:
    return f" {word} ".join(map(describe_literal, conditions))


def describe_literal(condition: Expr) -> str:
    """Describe a literal in English, falling back to its Python source."""
    match condition:
        case Compare(op, left, right) if op in _EQUALITY or isinstance(left.type, IntType):
            return f"{show_expr(left)} {_RELATION_PHRASES[op]} {show_expr(right)}"
        case Membership(element, container):
            return f"{show_expr(element)} is in {show_expr(container)}"
        case Not(Membership(element, container)):
            return f"{show_expr(element)} is not in {show_expr(container)}"
        case FieldRead() | Lookup() | Attribute() | Local():
            return f"{show_expr(condition)} is true"
        case Not(FieldRead() | Lookup() | Attribute() | Local() as operand):
            return f"{show_expr(operand)} is false"
        case _:
            return show_expr(condition)


_EQUALITY: Final = {Relation.EQ, Relation.NE}
