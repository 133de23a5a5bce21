"""Linear temporal logic (LTL) operators, for building formulas from state predicates."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal, NoReturn, TypeAlias


@dataclass(frozen=True, eq=False)
class Formula:
    """An LTL formula. Build one with `always`, `eventually` and the other operators."""

    word: Literal["always", "eventually", "implies", "all_of", "any_of"]
    claims: tuple[Claim, ...]

    def __bool__(self) -> NoReturn:
        """Reject `and`, `or`, `not` and `if`, which would silently drop an operand."""
        message = "a formula is neither true nor false by itself: use all_of, any_of, implies"
        raise TypeError(message)


Claim: TypeAlias = Formula | Callable[[], bool]
"""A formula or a state predicate: a lambda, or a bound method of the spec."""


def always(claim: Claim, /) -> Formula:
    """`claim` holds in the current state and in all later ones (TLA+ `[]`)."""
    return Formula("always", (claim,))


def eventually(claim: Claim, /) -> Formula:
    """`claim` holds in the current state or in a later one (TLA+ `<>`)."""
    return Formula("eventually", (claim,))


def implies(first: Claim, then: Claim, /) -> Formula:
    """If `first` holds in the current state, so does `then`. For "whenever", use `leads_to`."""
    return Formula("implies", (first, then))


def leads_to(first: Claim, then: Claim, /) -> Formula:
    """Whenever `first` holds, `then` holds in that state or a later one (TLA+ `~>`)."""
    return always(implies(first, eventually(then)))


def all_of(*claims: Claim) -> Formula:
    """Conjunction, as in `all_of(*(self.recovers(p) for p in Process))`."""
    return Formula("all_of", claims)


def any_of(*claims: Claim) -> Formula:
    """Disjunction: at least one of `claims` holds."""
    return Formula("any_of", claims)
