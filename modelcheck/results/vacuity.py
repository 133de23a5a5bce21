"""Vacuity results: why a claim passed without being exercised.

`not self.quiet() or self.shipped` holds wherever `quiet` is false.  If it is false in every
reachable state, `self.shipped` is never evaluated and the claim holds vacuously.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.ir.expr import Expr
    from modelcheck.semantics.trace import Binding, Trace
    from modelcheck.source.span import Span


@frozen(slots=True)
class ConstantGuard:
    """`test` always evaluates to `truth`, so the clause that it guards is never evaluated."""

    test: Expr
    truth: bool


@frozen(slots=True)
class EmptyDomain:
    """No element of `iterable` ever passes the `conditions`."""

    iterable: Expr
    conditions: tuple[Expr, ...] = ()


@frozen(slots=True)
class EarlyReturn:
    """The code before the clause always returns."""


UnreachedReason: TypeAlias = ConstantGuard | EmptyDomain | EarlyReturn


@frozen(slots=True)
class UnreachedClause:
    """`clause`, on which the claim depends, is evaluated in no reachable state or step."""

    clause: Expr
    reason: UnreachedReason


@frozen(slots=True)
class UnusedParameter:
    """The claim never reads this parameter."""

    parameter: str


@frozen(slots=True)
class MistypedComparison:
    """The claim has a comparison at `span` that is constant if its operands have their types.

    CPython does not enforce those, so this is only a note, which manifests ignore.
    """

    message: str
    span: Span


@frozen(slots=True)
class AtomicCalls:
    """The code is written for threads, as its `use` at `span` shows, but no call was interrupted.

    The spec may mean just that, so this is only a note, which manifests ignore.
    """

    use: str
    span: Span


@frozen(slots=True)
class NeverFinal:
    """No reachable state satisfies the `@final` predicate."""


@frozen(slots=True)
class NeverRecovered:
    """No state within the constraints satisfies the `@recoverable` condition for `binding`."""

    binding: Binding


@frozen(slots=True)
class EmptyFairSet:
    """The `@fair` method selects no step, so every behaviour satisfies it."""


@frozen(slots=True)
class MaskedDeadlock:
    """After `trace`, only `actions` remain enabled, and no final state is reachable.

    These actions are enabled in every non-final state, or change nothing.  Without them the last
    state would be a deadlock.
    """

    trace: Trace
    actions: tuple[str, ...]


@frozen(slots=True)
class NoFairBehaviour:
    """Every fair behaviour leaves the `constraints`; `trace` does so with the claim still open."""

    constraints: tuple[str, ...]
    trace: Trace | None


@frozen(slots=True)
class UnsatisfiedPremise:
    """No fair behaviour within the `constraints` satisfies the premise that has this `condition`.

    `trace` satisfies the premise and reaches the cut with the claim still open.
    """

    condition: Expr
    constraints: tuple[str, ...]
    trace: Trace | None


@frozen(slots=True)
class ForcedFault:
    """The claim is violated unless the sets in `fairness` force a step of one of the `faults`."""

    faults: tuple[str, ...]
    fairness: tuple[str, ...]


@frozen(slots=True)
class RecoveryByFault:
    """After `trace`, every way to the `@recoverable` condition takes one of the `faults`.

    A fault may be the intended way back, so this is only a note, which manifests ignore.
    """

    faults: tuple[str, ...]
    binding: Binding
    trace: Trace


@frozen(slots=True)
class StuckInstance:
    """After `trace`, an instance waits at the path and line `site` until one of the `faults`."""

    message: str
    trace: Trace
    site: tuple[str, int]
    is_server: bool
    faults: tuple[str, ...]


LivenessVacuityCause: TypeAlias = (
    NoFairBehaviour | UnsatisfiedPremise | ForcedFault | RecoveryByFault | StuckInstance
)

VacuityCause: TypeAlias = (
    UnreachedClause
    | UnusedParameter
    | MistypedComparison
    | AtomicCalls
    | NeverFinal
    | NeverRecovered
    | EmptyFairSet
    | MaskedDeadlock
    | LivenessVacuityCause
)


@frozen(slots=True)
class VacuousPass:
    """A claim, `@final` predicate or deadlock check that passed vacuously, and the cause."""

    name: str
    cause: VacuityCause

    @property
    def is_vacuous_liveness(self) -> bool:
        """Whether reports list it under `vacuous`; such a result never fails pytest."""
        return isinstance(self.cause, LivenessVacuityCause)

    def needs_compiled_spec(self, *, has_finals: bool) -> bool:
        """Return whether the Python tier does not look for this cause."""
        if isinstance(self.cause, MaskedDeadlock):
            return not has_finals
        liveness = NoFairBehaviour | UnsatisfiedPremise | ForcedFault
        return isinstance(self.cause, UnreachedClause | UnusedParameter | liveness)

    @property
    def ends_at_cut(self) -> bool:
        """Whether its trace, if it has one, ends with a step that leaves the constraints."""
        return isinstance(self.cause, NoFairBehaviour | UnsatisfiedPremise)
