"""Negate an LTL formula and simplify it in negation normal form.

`Always(Implies(p, Eventually(q)))` becomes `Eventually(AllOf((p, Always(Implies(q, FALSE)))))`.  Of
`Implies`, only `Implies(Condition(n), FALSE)` is left, which says that condition n is false.  Where
several words say the same as one, that one is left: `Eventually(p)` or `Eventually(q)` becomes
`Eventually(AnyOf((p, q)))`, and all that is true from some moment on stands in one formula.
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
    """Give a formula that is true of a run where this one is false."""
    return _to_nnf(formula, wanted=False)


def _to_nnf(formula: Formula, *, wanted: bool) -> Formula:
    """Give a formula that is true where this one is, or where it is not."""
    both, either = (_all, _any) if wanted else (_any, _all)
    match formula:
        case Proposition():
            return formula if wanted else Implies(formula, FALSE)
        case Always(of=of):
            inner = _to_nnf(of, wanted=wanted)
            return _always(inner) if wanted else _eventually(inner)
        case Eventually(of=of):
            inner = _to_nnf(of, wanted=wanted)
            return _eventually(inner) if wanted else _always(inner)
        case Implies(first=first, then=then):
            return either([_to_nnf(first, wanted=not wanted), _to_nnf(then, wanted=wanted)])
        case Conjunction(of=parts):
            return both([_to_nnf(part, wanted=wanted) for part in parts])
        case Disjunction(of=parts):
            return either([_to_nnf(part, wanted=wanted) for part in parts])
        case _:
            assert_never(formula)


def _always(inner: Formula) -> Formula:
    match inner:
        case Always() | Eventually(of=Always()) | Conjunction(of=()) | Disjunction(of=()):
            return inner
        case _:
            return Always(inner)


def _eventually(inner: Formula) -> Formula:
    match inner:
        case Eventually() | Always(of=Eventually()) | Conjunction(of=()) | Disjunction(of=()):
            return inner
        case _:
            return Eventually(inner)


def _all(parts: Sequence[Formula]) -> Formula:
    """Give a formula that is true where all parts are."""
    others: list[Formula] = []
    settled: list[Formula] = []  # what is true at every moment from some moment on
    for part in parts:
        for each in part.of if isinstance(part, Conjunction) else (part,):
            match each:
                case Disjunction(of=()):
                    return FALSE
                case Eventually(of=Always(of=of)):
                    settled.append(of)
                case _:
                    others.append(each)
    if settled:
        others.append(_eventually(_always(_all(settled))))
    return others[0] if len(others) == 1 else Conjunction(tuple(dict.fromkeys(others)))


def _any(parts: Sequence[Formula]) -> Formula:
    """Give a formula that is true where one of the parts is."""
    others: list[Formula] = []
    once: list[Formula] = []  # what is true at some moment
    often: list[Formula] = []  # what is true again and again
    for part in parts:
        for each in part.of if isinstance(part, Disjunction) else (part,):
            match each:
                case Conjunction(of=()):
                    return TRUE
                case Eventually(of=of):
                    once.append(of)
                case Always(of=Eventually(of=of)):
                    often.append(of)
                case _:
                    others.append(each)
    if once:
        others.append(_eventually(_any(once)))
    if often:
        others.append(_always(_eventually(_any(often))))
    return others[0] if len(others) == 1 else Disjunction(tuple(dict.fromkeys(others)))
