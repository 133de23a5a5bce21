"""Validate a lasso found by another engine against the claim and the fairness constraints."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.domains import all_bindings
from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.fairness import FairnessEvaluator
from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.cpython.value_conversion import to_value
from modelcheck.explicit.liveness.automata.graph import StateLasso, positions_of
from modelcheck.explicit.liveness.bad_prefix import is_bad_prefix
from modelcheck.explicit.liveness.lasso_finder import LabelledStateGraph
from modelcheck.explicit.liveness.lasso_trace import lasso_counterexample, trace_through
from modelcheck.semantics.ltl.lasso import satisfies
from modelcheck.semantics.results.verdict import Violated
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.program import Program
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding, Trace

    SetOfSteps = tuple[str, tuple[Value, ...]]
    """A set of steps that runs are fair to, by the values of its parameters."""


class LassoGraph:
    """The states of one run: see `Reached`."""

    def __init__(self, states: Sequence[InternedState]) -> None:
        """Take them in the order of the run."""
        self.starts = (0,)
        self.state = states.__getitem__
        self._many = len(states)

    def __len__(self) -> int:
        """Give how many there are."""
        return self._many

    def ways(self, number: int, /) -> Sequence[int]:
        """Give the next one, if there is one."""
        return range(number + 1, min(number + 2, self._many))

    def path(self, at: int, /) -> list[int]:
        """Give the states up to one."""
        return [*range(at + 1)]


def violates(
    asked: TemporalInstance, states: Sequence[InternedState], loop: int, fairness: FairnessEvaluator
) -> bool:
    """Tell whether it is false of a run what is asked; it repeats its states from `loop` on."""
    run, reached = StateLasso(tuple(range(len(states))), loop), LassoGraph(states)
    return not satisfies(
        asked.formula, positions_of(run, LabelledStateGraph(reached, asked, fairness, ()))
    )


def validate_lasso(
    program: Program, name: str, binding: Binding, trace: Trace, loop: int
) -> Violated | tuple[SetOfSteps, ...]:
    """Give what a run says that breaks a claim, or the fair sets that object to it.

    It repeats what comes after step `loop`; where that is the last, it has ended.
    Raises: `InternalError` if it does not break the claim; `ConditionRaises`.
    """
    machine = TransitionSystem(program)
    with use_context(machine.run):
        states = states_of(machine, trace)
        if loop < trace.depth:
            states.pop()
        fairness = FairnessEvaluator(machine, machine.ways)
        if not violates(_asked(machine, name, binding, states[0]), states, loop, fairness):
            message = f"a run for {name} does not show it when it is judged"
            raise InternalError(message)
        violated = violated_sets(fairness, states, loop)
        return violated or lasso_counterexample(machine, fairness, states, loop, binding)


def confirmed_prefix(program: Program, name: str, binding: Binding, trace: Trace) -> Violated:
    """Return the violation that a bad prefix shows, with its steps taken by the spec's class.

    Raises: `InternalError` if the class does not take these steps, or they refute nothing.
    """
    machine = TransitionSystem(program)
    with use_context(machine.run):
        states = states_of(machine, trace)
        if not is_bad_prefix(_asked(machine, name, binding, states[0]), states):
            message = f"the spec's class does not confirm a bad prefix of {name}"
            raise InternalError(message)
        return Violated(trace_through(machine, states), binding)


def states_of(machine: TransitionSystem, trace: Trace) -> list[InternedState]:
    """Return the states of a trace in which every step completes."""
    return [machine.instances.packed(each.state or ()) for each in trace.steps]


def violated_sets(
    fairness: FairnessEvaluator, states: Sequence[InternedState], loop: int
) -> tuple[SetOfSteps, ...]:
    """Return the fairness sets that a lasso violates, with those that `Fairness.like` adds."""
    like = (other for each in fairness.objections(states, loop) for other in fairness.like(each))
    return tuple((each.name, tuple(map(to_value, each.arguments))) for each in like)


def _asked(
    machine: TransitionSystem, name: str, binding: Binding, start: InternedState
) -> TemporalInstance:
    program = machine.program
    (claim,) = [each for each in program.module.temporal if each.name == name]
    wanted = tuple(value for _, value in binding)
    (arguments,) = [
        each
        for each in all_bindings(claim.head, program.classes)
        if tuple(map(to_value, each)) == wanted
    ]
    return TemporalInstance(machine, claim, arguments, start)
