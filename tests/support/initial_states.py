"""The initial states of a program, as the Python engine computes them."""

from __future__ import annotations

from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.semantics.trace import Step


def initial_states(program: Program) -> list[Step]:
    """Return the initial states, one step for each sequence of choices of `@init`."""
    system = TransitionSystem(program)
    with use_context(system.context):
        return [system.to_step(transition) for transition in system.initial_transitions()]
