"""Bad prefixes: finite traces of which every continuation violates an LTL formula.

Each occurrence of an atomic proposition may have any value after the prefix, so these are the
informative prefixes of O. Kupferman and M. Vardi, "Model checking of safety properties", CAV 1999.
Every prefix of a behaviour has a fair continuation, so fairness plays no part.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeVar, assert_never

from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Implies,
    Proposition,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from modelcheck.semantics.ltl.formula import Formula

_Truth = TypeVar("_Truth")


def is_refuted(formula: Formula, labels: Sequence[int], at: int = 0) -> bool:
    """Return whether the formula is false at position `at`, however the prefix continues.

    `labels` has, for each position, a bit for each atomic proposition that is true there.
    """

    def literal(number: int, at: int, value: bool) -> bool:
        return bool(labels[at] >> number & 1) is value

    return refuted_positions(formula, len(labels), literal, all, any)[at]


def has_bad_prefix(formula: Formula) -> bool:
    """Return whether any finite trace can refute the formula; none refutes `Eventually`."""
    return refuted_positions(formula, 1, lambda *_: True, all, any)[0]


def refuted_positions(
    formula: Formula,
    length: int,
    literal: Callable[[int, int, bool], _Truth],
    conjoin: Callable[[Iterable[_Truth]], _Truth],
    disjoin: Callable[[Iterable[_Truth]], _Truth],
) -> list[_Truth]:
    """Return for each position of a prefix whether the formula is false in every continuation.

    One more entry stands for all later positions.  `literal(number, position, value)` is whether
    an atomic proposition has that value there; truth values are bools or solver terms.
    """
    positions = range(length + 1)

    def forced(subformula: Formula, value: bool) -> list[_Truth]:
        every, some = (conjoin, disjoin) if value else (disjoin, conjoin)
        match subformula:
            case Proposition(number=number):
                return [
                    *(literal(number, position, value) for position in range(length)),
                    disjoin(()),
                ]
            case Always(of=of) | Eventually(of=of):
                inner, join = forced(of, value), every if isinstance(subformula, Always) else some
                for position in reversed(range(length)):
                    inner[position] = join(inner[position : position + 2])
                return inner
            case Implies(first=first, then=then):
                pairs = zip(forced(first, not value), forced(then, value), strict=True)
                return [some(pair) for pair in pairs]
            case Conjunction(of=operands) | Disjunction(of=operands):
                rows = [forced(each, value) for each in operands]
                join = every if isinstance(subformula, Conjunction) else some
                return [join(row[position] for row in rows) for position in positions]
            case _:
                assert_never(subformula)

    return forced(formula, False)
