"""A syntactic check that a step invariant holds of every step that changes nothing."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.ir.expr import (
    And,
    Call,
    Compare,
    Conditional,
    Expr,
    FieldRead,
    Let,
    Or,
    Quantified,
    Quantifier,
    Relation,
)
from modelcheck.ir.traversal import rewrite
from modelcheck.passes.simplify import TRUE, negation

_REFLEXIVE = {Relation.EQ, Relation.LE, Relation.GE}


def holds_when_unchanged(condition: Expr) -> bool:
    """Check whether `condition` is evidently true if `old(self)` is `self`. May miss cases."""

    def rule(expr: Expr) -> Expr:
        return replace(expr, old=False) if isinstance(expr, FieldRead | Call) else expr

    return _is_tautology(rewrite(condition, rule))


def _is_tautology(condition: Expr) -> bool:
    match condition:
        case Compare(op, left, right):
            return op in _REFLEXIVE and left == right
        case And(operands):
            return all(map(_is_tautology, operands))
        case Or(operands):
            return any(_is_tautology(each) or negation(each) in operands for each in operands)
        case Conditional(_, then, otherwise):
            return _is_tautology(then) and _is_tautology(otherwise)
        case Quantified(Quantifier.ALL, body) | Let(body=body):
            return _is_tautology(body)
        case _:
            return condition == TRUE
