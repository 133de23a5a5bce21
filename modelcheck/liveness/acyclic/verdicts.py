"""Turn the facts of the liveness monitor into verdicts and vacuity notes."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from modelcheck.engines.claim_hits import is_selected
from modelcheck.engines.native.abi.monitor import Fact, fact
from modelcheck.engines.native.capacities.widening import LayoutOverflow
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.options import Options
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.stmt import Function
from modelcheck.limits import Deadline
from modelcheck.liveness.result import LivenessResult
from modelcheck.passes.liveness_to_safety import Obligation, obligations
from modelcheck.passes.temporal_analysis import reads_state
from modelcheck.results import vacuity
from modelcheck.results.verdict import (
    Completeness,
    Method,
    PropertyResult,
    Reason,
)
from modelcheck.source.diagnostic import InternalError


def decide(
    program: Program, monitored: Sequence[str], facts: int, stopped: Reason | None
) -> LivenessResult:
    """Return the verdicts that the facts give if the graph is acyclic, for the claims that hold.

    A claim is left out if it might hold vacuously in a way that only the full search can explain.
    `stopped` is why the search was incomplete, if it was.
    """
    module, fairness = program.module, program.module.fairness()
    if fact(facts, Fact.MISSED) or stopped not in {None, Reason.CONSTRAINT}:
        return LivenessResult(())

    def has_bindings(function: Function) -> bool:
        return bool(claim_bindings(function, program))

    def is_exercised(index: int, part: Obligation) -> bool:
        needs_behaviour = stopped is not None or part.has_premise
        return bool(fact(facts, Fact.WITNESSED if needs_behaviour else Fact.TRIGGERED) >> index & 1)

    failed = fact(facts, Fact.ESCAPED) | fact(facts, Fact.STUCK) | fact(facts, Fact.NEEDS_FAULT)
    parts = list(enumerate(obligations(module, monitored)))
    results: list[PropertyResult] = []
    notes: list[vacuity.VacuousPass] = []
    for name in monitored:
        own = {index: part for index, part in parts if part.claim.name == name}
        if any(failed >> index & 1 for index in own):
            continue
        if unexercised := [part for index, part in own.items() if not is_exercised(index, part)]:
            part = unexercised[0]
            if stopped or len(own) > 1 or not _is_plain(part) or not has_bindings(part.claim.head):
                continue
            guard = vacuity.ConstantGuard(part.antecedent, truth=False)
            notes.append(vacuity.VacuousPass(name, vacuity.UnreachedClause(part.antecedent, guard)))
        used = tuple(
            entry
            for bit, entry in enumerate(fairness.items())
            if any(fact(facts, Fact.FAIRNESS + index) >> bit & 1 for index in own)
        )
        verdict = Completeness(Method.EXHAUSTIVE, stopped).verdict(used)
        results.append(PropertyResult(name, ClaimKind.TEMPORAL, verdict))
    if results and stopped is None:
        notes += [
            vacuity.VacuousPass(method.name, vacuity.EmptyFairSet())
            for bit, method in enumerate(module.fair, len(fairness) - len(module.fair))
            if not fact(facts, Fact.TAKEN) >> bit & 1 and has_bindings(method.function)
        ]
    return LivenessResult(tuple(results), tuple(notes), is_reduced=bool(results))


def _is_plain(part: Obligation) -> bool:
    """Return whether the obligation is triggered by just its antecedent, which reads the state."""
    return part.triggered is part.antecedent and reads_state(part.antecedent)


def confirm_stuck_states(
    paths: Iterable[tuple[str, Sequence[int]]],
    fallback: PythonFallback,
    canonicalise: Callable[[int], int],
    options: Options,
    deadline: Deadline,
) -> LivenessResult:
    """Return the violations on these paths of orbits, each of which ends where a claim is stuck.

    The ordinary search checks each path, as a partial graph, so nothing rests on the monitor.
    Requires: the system's context is active.
    """
    from modelcheck.liveness.acyclic.path_check import check_path  # slow to import

    violations, cutoff = dict[str, PropertyResult](), None
    for name, path in paths:
        if name not in violations and is_selected(name, options.properties):
            states = [fallback.to_interned(path[0])]
            for orbit in path[1:]:
                states.append(_step_into(orbit, states[-1], fallback, canonicalise))
            own = replace(options, properties=frozenset({name}))
            checked = check_path(fallback.system, states, own, deadline)
            violations |= {claim.name: claim for claim in checked.properties}
            cutoff = checked.cutoff
    return LivenessResult(tuple(violations.values()), cutoff=cutoff)


def _step_into(
    orbit: int, before: InternedState, fallback: PythonFallback, canonicalise: Callable[[int], int]
) -> InternedState:
    for after in fallback.system.predicates.targets(before):
        with suppress(LayoutOverflow):  # every stored state fits
            if canonicalise(fallback.pack_successor(before, after)) == orbit:
                return after
    message = "a stored state is not a successor of its parent"
    raise InternalError(message)
