"""Weaken a comparison by one step, to test whether an assumption is tight."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from modelcheck.ir.expr import And, Arith, ArithOp, Compare, Expr, Literal, Relation
from modelcheck.ir.types import INT

_NON_STRICT = {Relation.GT: Relation.GE, Relation.LT: Relation.LE}


def weakenings(expr: Expr) -> Iterator[Expr]:
    """Yield the one-step weakenings of a comparison, or of a conjunction of comparisons."""
    match expr:
        case And(operands):
            for index, each in enumerate(operands):
                for weakened in weakenings(each):
                    yield replace(
                        expr, operands=(*operands[:index], weakened, *operands[index + 1 :])
                    )
        case Compare(op=(Relation.GT | Relation.LT) as op):
            yield replace(expr, op=_NON_STRICT[op])
        case Compare(op=Relation.LE, right=right):
            yield replace(expr, right=_add_offset(right, 1))
        case Compare(op=Relation.GE, right=right):
            yield replace(expr, right=_add_offset(right, -1))
        case _:
            return


def _add_offset(expr: Expr, amount: int) -> Expr:
    if isinstance(expr, Literal) and isinstance(expr.value, int):
        return replace(expr, value=expr.value + amount)
    op = ArithOp.ADD if amount > 0 else ArithOp.SUB
    return Arith(op, expr, Literal(abs(amount), INT), span=expr.span)
