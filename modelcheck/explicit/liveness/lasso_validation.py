"""Validate a lasso found by another engine against the claim and the fairness constraints."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.choice_enumeration import use_context
from modelcheck.explicit.cpython.fairness import FairnessEvaluator
from modelcheck.explicit.cpython.parameter_domains import claim_arguments
from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.liveness.automata.graph import StateLasso, label_lasso
from modelcheck.explicit.liveness.bad_prefix import is_bad_prefix
from modelcheck.explicit.liveness.lasso_finder import LabelledStateGraph
from modelcheck.explicit.liveness.lasso_trace import lasso_counterexample, trace_through
from modelcheck.semantics.ltl.lasso import satisfies
from modelcheck.semantics.results.verdict import Violated
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding, Trace

    SetOfSteps = tuple[str, tuple[Value, ...]]
    """A fairness constraint: its name and its arguments."""


class LassoGraph:
    """The `StateGraph` of a single path."""

    def __init__(self, states: Sequence[InternedState]) -> None:
        self.starts = (0,)
        self.state = states.__getitem__
        self._length = len(states)

    def __len__(self) -> int:
        """Return the number of states."""
        return self._length

    def successors(self, state_id: int, /) -> Sequence[int]:
        """Return the next state, if there is one."""
        return range(state_id + 1, min(state_id + 2, self._length))

    def path(self, state_id: int, /) -> list[int]:
        """Return the states up to this one."""
        return [*range(state_id + 1)]


def lasso_violates(
    instance: TemporalInstance,
    states: Sequence[InternedState],
    loop: int,
    fairness: FairnessEvaluator,
) -> bool:
    """Return whether the lasso whose cycle starts at index `loop` violates the claim."""
    lasso, graph = StateLasso(tuple(range(len(states))), loop), LassoGraph(states)
    return not satisfies(
        instance.formula, label_lasso(lasso, LabelledStateGraph(graph, instance, fairness, ()))
    )


def validate_lasso(
    program: Program, name: str, binding: Binding, trace: Trace, loop: int
) -> Violated | tuple[SetOfSteps, ...]:
    """Return the counterexample for a fair lasso, or the constraints that it violates.

    The cycle starts after step `loop`; if that is the last step, the lasso stutters.

    Raises: `InternalError` if the lasso does not violate the claim; `PropositionError`.
    """
    machine = TransitionSystem(program)
    with use_context(machine.context):
        states = trace_states(machine, trace)
        if loop < trace.depth:
            states.pop()
        fairness = FairnessEvaluator(machine, machine.predicates)
        if not lasso_violates(
            _instantiate_claim(machine, name, binding, states[0]), states, loop, fairness
        ):
            message = f"the lasso is not a counterexample to {name}"
            raise InternalError(message)
        violated = violated_fairness(fairness, states, loop)
        return violated or lasso_counterexample(machine, fairness, states, loop, binding)


def confirm_bad_prefix(program: Program, name: str, binding: Binding, trace: Trace) -> Violated:
    """Return the violation that a bad prefix shows, replayed in CPython.

    Raises: `InternalError` if the trace does not replay, or is not a bad prefix.
    """
    machine = TransitionSystem(program)
    with use_context(machine.context):
        states = trace_states(machine, trace)
        if not is_bad_prefix(_instantiate_claim(machine, name, binding, states[0]), states):
            message = f"the spec's class does not confirm a bad prefix of {name}"
            raise InternalError(message)
        return Violated(trace_through(machine, states), binding)


def trace_states(machine: TransitionSystem, trace: Trace) -> list[InternedState]:
    """Return the states of a trace in which every step completes."""
    return [machine.instances.intern_values(each.state or ()) for each in trace.steps]


def violated_fairness(
    fairness: FairnessEvaluator, states: Sequence[InternedState], loop: int
) -> tuple[SetOfSteps, ...]:
    """Return the constraints that a lasso violates, and those similar to them."""
    similar = (
        other
        for each in fairness.violated_constraints(states, loop)
        for other in fairness.with_siblings(each)
    )
    return tuple((each.name, tuple(map(to_value, each.arguments))) for each in similar)


def _instantiate_claim(
    machine: TransitionSystem, name: str, binding: Binding, start: InternedState
) -> TemporalInstance:
    program = machine.program
    (claim,) = [each for each in program.module.temporal if each.name == name]
    arguments = claim_arguments(claim.head, binding, program)
    return TemporalInstance(machine, claim, arguments, start)
