"""Compare the state graphs of a spec and a mutant to detect equivalent mutants."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.commands.common.engines import native_unavailable_reason
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.layout import layout_fields
from modelcheck.explicit.abi.packing import pack_state, unpack_state
from modelcheck.explicit.cpython.execution import InternedState, use_context
from modelcheck.explicit.cpython.spec_model import SpecModel
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.cpython.value_conversion import PyObject
from modelcheck.explicit.engines.random_walk import ReferenceStepper
from modelcheck.explicit.jit.options import NativeOptions
from modelcheck.explicit.limits import LimitMonitor
from modelcheck.semantics.trace import Trace

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.program import Program
    from modelcheck.explicit.cpython.transition_system import Transition
    from modelcheck.explicit.engines.random_walk import Stepper
    from modelcheck.semantics.results.verdict import Limits

State: TypeAlias = bytes
"""A state, as a search stores it."""


@dataclass(frozen=True)
class StateGraph:
    """The states that a spec reaches, nearer ones first, with the steps from each.

    Steps are told apart by where they lead, whoever takes them; those that change nothing are left
    out.
    `before` has the state from which each was reached first.
    """

    steps: dict[State, frozenset[State]] = field(repr=False)
    before: dict[State, State | None] = field(repr=False)

    def path(self, state: State) -> list[State]:
        """Give a shortest run to a state."""
        path = [state]
        while (before := self.before[path[-1]]) is not None:
            path.append(before)
        return path[::-1]

    def beyond(self, other: StateGraph) -> list[State] | None:
        """Give a shortest run of this spec that the other one does not have, if there is one."""
        for state, afters in self.steps.items():
            # Up to here all steps are those of the other one, so that it has the state.
            more = afters - other.steps[state]
            if more:
                return [*self.path(state), min(more)]
        return None


def build_state_graph(program: Program, limits: Limits) -> StateGraph:
    """Visit all that a spec reaches, by compiled code where that can be.

    Cost: time and memory in the number of its steps, here and below.
    Raises: what `LimitMonitor` does at a limit.
    """
    machine, watch = TransitionSystem(program), LimitMonitor(limits, None)
    with use_context(machine.run):
        return watch.bounded(lambda: _explore(machine, _walking(machine)))


def find_distinguishing_path(
    known: StateGraph, program: Program, limits: Limits
) -> list[State] | StateGraph:
    """Give a shortest run of a spec that is not in the graph `known`; if there is none, its graph.

    Requires: the specs have the same fields and initial states.
    Raises: as `build_state_graph` does.
    """
    machine, watch = TransitionSystem(program), LimitMonitor(limits, None)
    with use_context(machine.run):
        found = watch.bounded(lambda: _explore(machine, _walking(machine), known))
    return found.beyond(known) or found


def _walking(machine: TransitionSystem) -> Stepper:
    if native_unavailable_reason() is None:
        from modelcheck.explicit.engines.native_simulation import NativeStepper  # loads LLVM

        with suppress(Unsupported):
            return NativeStepper(machine, None, NativeOptions())
    return ReferenceStepper(SpecModel(machine), None)


def _explore(
    machine: TransitionSystem, walking: Stepper, known: StateGraph | None = None
) -> StateGraph:
    """Visit all states, or those up to the first with a step that is not in the graph `known`."""
    layout = layout_fields(machine.program.module.fields)

    def key(state: PyObject) -> State:
        """Give the bits of a state, whoever takes the steps."""
        if isinstance(state, bytes):
            return state
        packed = pack_state(machine.instances.state(state), layout)
        return packed.to_bytes(layout.words * 8, "little")

    level: dict[State, PyObject] = {key(each): each for _, each in walking.starts()}
    steps, before = dict[State, frozenset[State]](), dict[State, State | None]()
    before.update(dict.fromkeys(level))
    while level:
        found = dict[State, PyObject]()
        for state, live in level.items():
            afters = {key(each): each for _, each in walking.steps(live) if each is not None}
            steps[state] = frozenset(afters.keys() - {state})
            if known is not None and not steps[state] <= known.steps[state]:
                return StateGraph(steps, before)
            for after in sorted(steps[state]):
                if after not in before:
                    before[after] = state
                    found[after] = afters[after]
        level = found
    return StateGraph(steps, before)


def trace_from_path(program: Program, path: list[State]) -> Trace:
    """Give the run of a spec through these states, taken by its class."""
    machine = TransitionSystem(program)
    layout = layout_fields(program.module.fields)
    taken: list[Transition] = []
    last: InternedState | None = None
    with use_context(machine.run):
        for state in path:
            wanted = machine.instances.packed(unpack_state(int.from_bytes(state, "little"), layout))
            ways = machine.initial() if last is None else machine.steps(last)
            taken.append(next(each for each in ways if each[3] == wanted))
            last = wanted
        return Trace(tuple(map(machine.step, taken)))
