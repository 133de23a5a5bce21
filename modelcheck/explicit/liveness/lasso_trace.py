"""Turn a lasso of states into a counterexample trace with fairness annotations."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from modelcheck.semantics.results.verdict import FairnessWitness, LassoLoop, Violated
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding


def lasso_counterexample(
    machine: TransitionSystem,
    fairness: FairnessEvaluator,
    lasso_states: Sequence[InternedState],
    loop: int,
    binding: Binding,
    steps: Sequence[Transition] | None = None,
) -> Violated:
    """Return the counterexample for a fair lasso whose cycle starts at index `loop`.

    If that is the last index, the lasso stutters there. Without `steps`, the first transition
    between each pair of states is used.
    """
    cycle = lasso_states[loop:]
    is_stuttering = len(cycle) == 1
    taken = [] if is_stuttering else [*pairwise((*cycle, cycle[0]))]
    enabled = fairness.enabled_constraints(cycle)
    notes = tuple(_fairness_note(machine, each, loop, cycle, taken, fairness) for each in enabled)
    if steps is None:
        trace = trace_through(
            machine, lasso_states if is_stuttering else [*lasso_states, lasso_states[loop]]
        )
    else:
        trace = Trace(tuple(map(machine.to_step, steps)))
    return Violated(trace, binding, loop=LassoLoop(loop, notes))


def trace_through(machine: TransitionSystem, states: Sequence[InternedState]) -> Trace:
    """Return a trace through these states, by replaying them in CPython."""
    steps = [next(each for each in machine.initial_transitions() if each[3] == states[0])]
    steps += [_transition_between(machine, *pair) for pair in pairwise(states)]
    return Trace(tuple(map(machine.to_step, steps)))


def avoided_branch(machine: TransitionSystem, lasso: Violated) -> tuple[str, Value] | None:
    """Return an action of the cycle, and a result of its `oneof` that would leave the cycle.

    Faults are skipped: no claim should rely on them.
    """
    module = machine.program.module
    cycle = () if lasso.loop is None else lasso.trace.steps[lasso.loop.start :]
    states = {each.state for each in cycle}
    for before, taken in pairwise(cycle):
        if before.state is None or taken.action is None or module.action(taken.action).fault:
            continue
        start = machine.instances.intern_values(before.state)
        for other in map(machine.to_step, machine.successors(start)):
            is_same_call = (other.action, other.arguments) == (taken.action, taken.arguments)
            if is_same_call and other.error is None and other.state not in states:
                for chosen, avoided in zip(taken.choices, other.choices, strict=False):
                    if chosen != avoided:
                        return taken.action, avoided
    return None


def _transition_between(
    machine: TransitionSystem, before: InternedState, after: InternedState
) -> Transition:
    transition = next((each for each in machine.successors(before) if each[3] == after), None)
    if transition is None:
        message = "replay did not reach a state from its predecessor"
        raise InternalError(message)
    return transition


def _fairness_note(
    machine: TransitionSystem,
    constraint: FairnessConstraint,
    loop: int,
    states: Sequence[InternedState],
    taken: Sequence[tuple[InternedState, InternedState]],
    fairness: FairnessEvaluator,
) -> FairnessWitness:
    module = machine.program.module
    methods = {each.name: each.function for each in module.fair}
    function = methods.get(constraint.name) or module.action(constraint.name).function
    binding = machine.to_binding(function.parameters, constraint.arguments)
    taken_at = next(
        (n for n, each in enumerate(taken, 1) if fairness.contains_step(constraint, *each)), None
    )
    if taken_at is not None:
        return FairnessWitness(constraint.name, binding, loop + taken_at)
    disabled_at = (n for n, each in enumerate(states) if not fairness.is_enabled(constraint, each))
    return FairnessWitness(constraint.name, binding, None, loop + next(disabled_at))
