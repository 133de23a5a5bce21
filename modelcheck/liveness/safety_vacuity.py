"""Report safety claims that hold without being exercised, and ghosts that no claim reads."""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING, Final

from modelcheck.engines.python.hidden_deadlock import (
    is_deadlock_and_error_free,
    should_check_hidden_deadlock,
)
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.traversal import free_variables
from modelcheck.passes.effects import unused_ghosts
from modelcheck.results.vacuity import (
    MaskedDeadlock,
    NeverFinal,
    UnusedParameter,
    VacuousPass,
)
from modelcheck.results.verdict import Advice, Holds
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from collections.abc import Set as AbstractSet

    from modelcheck.engines.model import Transition
    from modelcheck.engines.native.abi.state_layout import Layout
    from modelcheck.engines.python.transition_system import TransitionSystem
    from modelcheck.ir.module import Claim, Module
    from modelcheck.limits import Deadline
    from modelcheck.passes.coverage_instrumentation import InstrumentedClaims
    from modelcheck.results.verdict import PropertyResult, Result

SAMPLE_SIZE: Final = 10_000
"""The number of states searched for a pair that differs only in ghosts."""


def with_vacuity_advice(
    result: Result,
    names: frozenset[str] | None,
    deadline: Deadline,
    find_vacuity: Callable[[tuple[PropertyResult, ...]], tuple[VacuousPass, ...]],
    find_hidden_deadlock: Callable[[], tuple[VacuousPass, ...]],
) -> Result:
    """Add the vacuous claims and the hidden deadlock to the result of a complete safety search."""
    if not result.complete:
        return result
    notes = deadline.advise(Advice.VACUITY, lambda: find_vacuity(result.properties)) or ()
    if should_check_hidden_deadlock(result.properties, names):
        hidden = deadline.advise(
            Advice.HIDDEN_DEADLOCK, find_hidden_deadlock, is_requested=names is not None
        )
        notes += hidden or ()
    return replace(result, untested=(*notes, *result.untested))


def vacuity_diagnostics(
    module: Module,
    instrumented: InstrumentedClaims,
    uncovered: AbstractSet[int],
    never_final: Iterable[str],
    properties: tuple[PropertyResult, ...],
) -> tuple[VacuousPass, ...]:
    """Return the vacuity notes on the claims that hold, in source order, and then on finals.

    `uncovered` has the coverage probes that were never hit. `never_final` names the `@final`
    methods that hold in no state; they are not reported if a deadlock or an error explains that.

    Requires: the search was exhaustive.
    """
    holding = {result.name for result in properties if isinstance(result.verdict, Holds)}
    clauses = [VacuousPass(name, why) for name, why in instrumented.unreached_clauses(uncovered)]
    notes: list[VacuousPass] = []
    for claim in module.claims:
        if claim.name in holding:
            notes += [clause for clause in clauses if clause.name == claim.name]
            notes += [
                VacuousPass(claim.name, UnusedParameter(parameter))
                for parameter in _unused_parameters(claim)
            ]
    never = set(never_final) if is_deadlock_and_error_free(properties) else set[str]()
    finals = (
        x.name for x in module.claims_of_kind(ClaimKind.FINAL) if not x.function.span.is_generated
    )
    return *notes, *(VacuousPass(name, NeverFinal()) for name in finals if name in never)


def hidden_deadlock_diagnostic(
    system: TransitionSystem, trace: Iterable[Transition], masking: Iterable[int]
) -> VacuousPass:
    """Return the note for a deadlock, at the end of `trace`, that `masking` actions hide."""
    names = tuple(
        system.program.module.actions[action_id].name for action_id in dict.fromkeys(masking)
    )
    return VacuousPass("deadlock", MaskedDeadlock(Trace(tuple(map(system.to_step, trace))), names))


def _unused_parameters(claim: Claim) -> Iterator[str]:
    """Yield the parameters that the claim never reads, unless they start with `_`."""
    read = {node.name for statement in claim.function.body for node in free_variables(statement)}
    for parameter in claim.function.parameters:
        if parameter.name not in read and not parameter.name.startswith("_"):
            yield parameter.name


def wasteful_ghosts(
    module: Module, states: Callable[[], Iterable[Sequence[int]]]
) -> tuple[str, ...]:
    """Return the unread ghosts that distinguish otherwise equal states.

    Each state is given as one integer per field, equal exactly if the values are.
    """
    unread = frozenset(unused_ghosts(module))
    if not unread:
        return ()
    names = [field.name for field in module.fields]
    ghost_indexes = [index for index, name in enumerate(names) if name in unread]
    other_indexes = [index for index, name in enumerate(names) if name not in unread]
    first_with_key: dict[tuple[int, ...], Sequence[int]] = {}
    wasteful = set[int]()
    for state in islice(states(), SAMPLE_SIZE):
        other = first_with_key.setdefault(tuple(state[index] for index in other_indexes), state)
        wasteful.update(index for index in ghost_indexes if state[index] != other[index])
        if len(wasteful) == len(ghost_indexes):
            break
    return tuple(names[index] for index in ghost_indexes if index in wasteful)


def packed_wasteful_ghosts(
    module: Module, states: Callable[[], Iterable[int]], layout: Layout
) -> tuple[str, ...]:
    """Return the `wasteful_ghosts` of packed states."""
    if not any(field.ghost for field in module.fields):
        return ()
    slots = [(slot.offset, (1 << slot.width) - 1) for slot in layout.slots]
    return wasteful_ghosts(
        module, lambda: ([state >> offset & mask for offset, mask in slots] for state in states())
    )
