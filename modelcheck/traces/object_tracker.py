"""Follow each object of a graph through the steps of a trace, by running them again.

A stored graph has only its shape.  Two states do not tell whether the first job of a queue has
changed, or has left and been replaced by the second.  One live instance does.
"""

from __future__ import annotations

from dataclasses import replace
from typing import cast

from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.tier.graph.instances import GraphInstances
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.replay import RejectedStep, replay_trace
from modelcheck.semantics.trace import Trace, TrackedStates
from modelcheck.traces.debugger_setup import prepare_steps


def with_tracked_objects(program: Program, trace: Trace) -> Trace:
    """Return the trace with `Step.tracked` filled in, for the steps that can be repeated.

    Requires: the states of `program` are object graphs.
    """
    replayed = replay_trace(spec_model(program), trace)
    if isinstance(replayed, RejectedStep):
        return trace
    instances = cast("GraphInstances", TransitionSystem(program).instances)
    steps = [*trace.steps]
    for number, call in enumerate(prepare_steps(program, replayed.trace, 1, instances), start=1):
        known: dict[int, tuple[int, object]] = {}
        before = instances.tracked_values(call.instance, known)
        call.run_quietly()
        expected = replayed.trace.steps[number].state
        if expected is not None and call.state() == expected:
            states = before, instances.tracked_values(call.instance, known)
            steps[number] = replace(steps[number], tracked=TrackedStates(states, states))
    return Trace(tuple(steps))
