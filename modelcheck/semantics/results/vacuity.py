"""Vacuity results: why a claim passed without being exercised.

`not self.quiet() or self.shipped` holds wherever `quiet` is false.  If that is so in every
reachable state, `self.shipped` is never asked, and the claim says nothing.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, TypeAlias

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr
    from modelcheck.semantics.trace import Trace


@dataclass(frozen=True, slots=True)
class ConstantGuard:
    """`test` is `held` whenever it is asked, and so the clause after it is not."""

    test: Expr
    held: bool


@dataclass(frozen=True, slots=True)
class EmptyDomain:
    """There is never an element of `iterable` that passes the `conditions`."""

    iterable: Expr
    conditions: tuple[Expr, ...] = ()


@dataclass(frozen=True, slots=True)
class EarlyReturn:
    """What stands before the clause always returns."""


Since: TypeAlias = ConstantGuard | EmptyDomain | EarlyReturn


@dataclass(frozen=True, slots=True)
class UnreachedClause:
    """`clause`, on which the claim rests, is asked in no reachable state, or step."""

    clause: Expr
    since: Since


@dataclass(frozen=True, slots=True)
class Unread:
    """The claim never reads its parameter of this name."""

    parameter: str


@dataclass(frozen=True, slots=True)
class NeverFinal:
    """No reachable state is one of those that are marked as final."""


@dataclass(frozen=True, slots=True)
class NoStep:
    """No step is in a set of the `@fair` method: every run is fair to it."""


@dataclass(frozen=True, slots=True)
class MaskedDeadlock:
    """After the run, only steps of `actions` are left for ever, and no final state is reached.

    They are possible in every state that is not final, or change nothing: without them, the last
    state is a deadlock.
    """

    trace: Trace
    actions: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class NoFairBehaviour:
    """Every fair behaviour leaves the `constraints`; `trace` is one of them, up to the cut."""

    constraints: tuple[str, ...]
    trace: Trace | None


@dataclass(frozen=True, slots=True)
class UnsatisfiedPremise:
    """No fair behaviour within the `constraints` satisfies the premise that has this `condition`.

    `trace` satisfies the premise and then follows a fair schedule up to the cut.
    """

    condition: Expr
    constraints: tuple[str, ...]
    trace: Trace | None


@dataclass(frozen=True, slots=True)
class ForcedFault:
    """The claim is violated unless the sets in `fairness` force a step of one of the `faults`."""

    faults: tuple[str, ...]
    fairness: tuple[str, ...]


Vacuity: TypeAlias = NoFairBehaviour | UnsatisfiedPremise | ForcedFault

Why: TypeAlias = UnreachedClause | Unread | NeverFinal | NoStep | MaskedDeadlock | Vacuity


@dataclass(frozen=True, slots=True)
class Untested:
    """A claim, `@final` or `deadlock`, that was not put to the test, and why."""

    name: str
    why: Why

    @property
    def is_vacuous_liveness(self) -> bool:
        """Whether it is of a kind that manifests list under `vacuous`, and never fails pytest."""
        return isinstance(self.why, Vacuity)
