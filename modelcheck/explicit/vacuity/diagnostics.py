"""Build the vacuity diagnostics for claims that hold after a complete search."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.vacuity.hidden_deadlock import is_deadlock_and_error_free
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.free_variables import free_variables
from modelcheck.semantics.results.vacuity import MaskedDeadlock, NeverFinal, Unread, Untested
from modelcheck.semantics.results.verdict import Holds
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from collections.abc import Set as AbstractSet

    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
    from modelcheck.ir.module import Claim, Module
    from modelcheck.passes.coverage_instrumentation import InstrumentedClaims
    from modelcheck.semantics.results.verdict import PropertyResult


def vacuity_diagnostics(
    module: Module,
    marks: InstrumentedClaims,
    unasked: AbstractSet[int],
    never_final: Iterable[str],
    properties: tuple[PropertyResult, ...],
) -> tuple[Untested, ...]:
    """Give what is to be said of the claims that hold, in the order of the source, and of finals.

    `unasked` are the marks that no state or step came by, `never_final` the `@final` methods that
    are true of none: where a run ends for another reason, that is why.
    Requires: every reachable state was seen.
    """
    holding = {each.name for each in properties if isinstance(each.verdict, Holds)}
    clauses = [Untested(name, why) for name, why in marks.told(unasked)]
    found: list[Untested] = []
    for claim in module.claims:
        if claim.name in holding:
            found += [each for each in clauses if each.name == claim.name]
            found += [Untested(claim.name, Unread(each)) for each in _unused_parameters(claim)]
    never = set(never_final) if is_deadlock_and_error_free(properties) else set[str]()
    finals = (each.name for each in module.of_kind(ClaimKind.FINAL))
    return *found, *(Untested(name, NeverFinal()) for name in finals if name in never)


def hidden_deadlock_diagnostic(
    machine: TransitionSystem, run: Iterable[Transition], left: Iterable[int]
) -> Untested:
    """Give a deadlock that is hidden by the actions of which there are steps `left` after a run."""
    names = tuple(machine.program.module.actions[at].name for at in dict.fromkeys(left))
    return Untested("deadlock", MaskedDeadlock(Trace(tuple(map(machine.step, run))), names))


def _unused_parameters(claim: Claim) -> Iterator[str]:
    """Give the parameters that the claim never reads, but for those that say so by a `_`."""
    read = {node.name for each in claim.function.body for node in free_variables(each)}
    for parameter in claim.function.parameters:
        if parameter.name not in read and not parameter.name.startswith("_"):
            yield parameter.name
