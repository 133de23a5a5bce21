"""Turn a lasso of states into a counterexample trace with fairness annotations."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from modelcheck.semantics.results.verdict import FairnessWitness, LassoLoop, Violated
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
    from modelcheck.semantics.trace import Binding


def lasso_counterexample(
    machine: TransitionSystem,
    fairness: FairnessEvaluator,
    run: Sequence[InternedState],
    loop: int,
    binding: Binding,
    steps: Sequence[Transition] | None = None,
) -> Violated:
    """Give what a fair run says that repeats its states from number `loop` on.

    Of one that has ended, that is the last state.  Without `steps`, it takes the first from each
    state to the next.
    """
    states = run[loop:]
    has_ended = len(states) == 1
    taken = [] if has_ended else [*pairwise((*states, states[0]))]
    could = fairness.beginning(states)
    notes = tuple(_fairness_note(machine, each, loop, states, taken, fairness) for each in could)
    if steps is None:
        trace = trace_through(machine, run if has_ended else [*run, run[loop]])
    else:
        trace = Trace(tuple(map(machine.step, steps)))
    return Violated(trace, binding, loop=LassoLoop(loop, notes))


def trace_through(machine: TransitionSystem, states: Sequence[InternedState]) -> Trace:
    """Give the run through these states as steps of the class."""
    steps = [next(each for each in machine.initial() if each[3] == states[0])]
    steps += [_step(machine, *pair) for pair in pairwise(states)]
    return Trace(tuple(map(machine.step, steps)))


def _step(machine: TransitionSystem, before: InternedState, after: InternedState) -> Transition:
    found = next((each for each in machine.steps(before) if each[3] == after), None)
    if found is None:
        message = "a state was not reached again from the one before it"
        raise InternalError(message)
    return found


def _fairness_note(
    machine: TransitionSystem,
    steps: FairnessConstraint,
    loop: int,
    states: Sequence[InternedState],
    taken: Sequence[tuple[InternedState, InternedState]],
    fairness: FairnessEvaluator,
) -> FairnessWitness:
    module = machine.program.module
    methods = {each.name: each.function for each in module.fair}
    function = methods.get(steps.name) or module.action(steps.name).function
    binding = machine.binding(function.parameters, steps.arguments)
    at = next((n for n, each in enumerate(taken, 1) if fairness.has(steps, *each)), None)
    if at is not None:
        return FairnessWitness(steps.name, binding, loop + at)
    stops = (n for n, each in enumerate(states) if not fairness.is_possible(steps, each))
    return FairnessWitness(steps.name, binding, None, loop + next(stops))
