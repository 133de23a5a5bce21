"""Negate an LTL formula and simplify it in negation normal form.

For example, G(p -> F q) becomes F(p and G not q). The only `Implies` left is
`Implies(Proposition(n), FALSE)`, a negated proposition. Operators are merged where possible: F p or
F q becomes F(p or q), GF p or GF q becomes GF(p or q), and FG p and FG q becomes FG(p and q).
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, assert_never

from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)

TRUE: Final = Conjunction(())
FALSE: Final = Disjunction(())


def negate(formula: Formula) -> Formula:
    """Return the negation of a formula, in negation normal form."""
    return _to_nnf(formula, is_positive=False)


def _to_nnf(formula: Formula, *, is_positive: bool) -> Formula:
    """Return the normal form of the formula if `is_positive`, else of its negation."""
    both, either = (
        (_make_conjunction, _make_disjunction)
        if is_positive
        else (_make_disjunction, _make_conjunction)
    )
    match formula:
        case Proposition():
            return formula if is_positive else Implies(formula, FALSE)
        case Always(of=of):
            inner = _to_nnf(of, is_positive=is_positive)
            return _make_always(inner) if is_positive else _make_eventually(inner)
        case Eventually(of=of):
            inner = _to_nnf(of, is_positive=is_positive)
            return _make_eventually(inner) if is_positive else _make_always(inner)
        case Implies(first=first, then=then):
            return either(
                [
                    _to_nnf(first, is_positive=not is_positive),
                    _to_nnf(then, is_positive=is_positive),
                ]
            )
        case Conjunction(of=operands):
            return both([_to_nnf(operand, is_positive=is_positive) for operand in operands])
        case Disjunction(of=operands):
            return either([_to_nnf(operand, is_positive=is_positive) for operand in operands])
        case _:
            assert_never(formula)


def _make_always(inner: Formula) -> Formula:
    match inner:
        case Always() | Eventually(of=Always()) | Conjunction(of=()) | Disjunction(of=()):
            return inner
        case _:
            return Always(inner)


def _make_eventually(inner: Formula) -> Formula:
    match inner:
        case Eventually() | Always(of=Eventually()) | Conjunction(of=()) | Disjunction(of=()):
            return inner
        case _:
            return Eventually(inner)


def _make_conjunction(operands: Sequence[Formula]) -> Formula:
    others: list[Formula] = []
    persistent: list[Formula] = []  # the operands of FG
    for operand in operands:
        for each in operand.of if isinstance(operand, Conjunction) else (operand,):
            match each:
                case Disjunction(of=()):
                    return FALSE
                case Eventually(of=Always(of=of)):
                    persistent.append(of)
                case _:
                    others.append(each)
    if persistent:
        others.append(_make_eventually(_make_always(_make_conjunction(persistent))))
    return others[0] if len(others) == 1 else Conjunction(tuple(dict.fromkeys(others)))


def _make_disjunction(operands: Sequence[Formula]) -> Formula:
    others: list[Formula] = []
    eventual: list[Formula] = []  # the operands of F
    recurrent: list[Formula] = []  # the operands of GF
    for operand in operands:
        for each in operand.of if isinstance(operand, Disjunction) else (operand,):
            match each:
                case Conjunction(of=()):
                    return TRUE
                case Eventually(of=of):
                    eventual.append(of)
                case Always(of=Eventually(of=of)):
                    recurrent.append(of)
                case _:
                    others.append(each)
    if eventual:
        others.append(_make_eventually(_make_disjunction(eventual)))
    if recurrent:
        others.append(_make_always(_make_eventually(_make_disjunction(recurrent))))
    return others[0] if len(others) == 1 else Disjunction(tuple(dict.fromkeys(others)))
