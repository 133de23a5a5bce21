"""Runs that something else has found, judged as the class says that they are."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.lassos.graph import Run, moments_of
from modelcheck.explicit.reference.bad_prefix import is_bad_prefix
from modelcheck.explicit.reference.domains import listed
from modelcheck.explicit.reference.endless import broken_by, trace_of
from modelcheck.explicit.reference.fairness import Fairness
from modelcheck.explicit.reference.formulas import Asked
from modelcheck.explicit.reference.looking import Moments
from modelcheck.explicit.reference.mirror import value_of
from modelcheck.explicit.reference.running import running
from modelcheck.explicit.reference.steps import Machine
from modelcheck.semantics.lasso import is_true
from modelcheck.semantics.verdict import Violated
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.reference.program import Program
    from modelcheck.explicit.reference.running import Packed
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import Binding, Trace

    SetOfSteps = tuple[str, tuple[Value, ...]]
    """A set of steps that runs are fair to, by the values of its parameters."""


class Given:
    """The states of one run: see `Reached`."""

    def __init__(self, states: Sequence[Packed]) -> None:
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


def breaks(asked: Asked, states: Sequence[Packed], loop: int, fairness: Fairness) -> bool:
    """Tell whether it is false of a run what is asked; it repeats its states from `loop` on."""
    run, reached = Run(tuple(range(len(states))), loop), Given(states)
    return not is_true(asked.formula, moments_of(run, Moments(reached, asked, fairness, ())))


def judged_run(
    program: Program, name: str, binding: Binding, trace: Trace, loop: int
) -> Violated | tuple[SetOfSteps, ...]:
    """Give what a run says that breaks a claim, or the fair sets that object to it.

    It repeats what comes after step `loop`; where that is the last, it has ended.
    Raises: `InternalError` if it does not break the claim; `ConditionRaises`.
    """
    machine = Machine(program)
    with running(machine.run):
        states = states_of(machine, trace)
        if loop < trace.depth:
            states.pop()
        fairness = Fairness(machine, machine.ways)
        if not breaks(_asked(machine, name, binding, states[0]), states, loop, fairness):
            message = f"a run for {name} does not show it when it is judged"
            raise InternalError(message)
        violated = violated_sets(fairness, states, loop)
        return violated or broken_by(machine, fairness, states, loop, binding)


def confirmed_prefix(program: Program, name: str, binding: Binding, trace: Trace) -> Violated:
    """Return the violation that a bad prefix shows, with its steps taken by the spec's class.

    Raises: `InternalError` if the class does not take these steps, or they refute nothing.
    """
    machine = Machine(program)
    with running(machine.run):
        states = states_of(machine, trace)
        if not is_bad_prefix(_asked(machine, name, binding, states[0]), states):
            message = f"the spec's class does not confirm a bad prefix of {name}"
            raise InternalError(message)
        return Violated(trace_of(machine, states), binding)


def states_of(machine: Machine, trace: Trace) -> list[Packed]:
    """Return the states of a trace in which every step completes."""
    return [machine.instances.packed(each.state or ()) for each in trace.steps]


def violated_sets(
    fairness: Fairness, states: Sequence[Packed], loop: int
) -> tuple[SetOfSteps, ...]:
    """Return the fairness sets that a lasso violates, with those that `Fairness.like` adds."""
    like = (other for each in fairness.objections(states, loop) for other in fairness.like(each))
    return tuple((each.name, tuple(map(value_of, each.arguments))) for each in like)


def _asked(machine: Machine, name: str, binding: Binding, start: Packed) -> Asked:
    program = machine.program
    (claim,) = [each for each in program.module.temporal if each.name == name]
    wanted = tuple(value for _, value in binding)
    (arguments,) = [
        each for each in listed(claim.head, program.classes) if tuple(map(value_of, each)) == wanted
    ]
    return Asked(machine, claim, arguments, start)
