"""The states of a spec that are nearest to its start, and the steps out of them, as its class says.

What other engines are compared on are those of them that differ most.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from modelcheck.commands.common.loader import program_of
from modelcheck.explicit.cpython.execution import InternedState, use_context
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.frontend.pipeline import LoadedSpec
from modelcheck.ir.module import Module, Typed
from modelcheck.semantics.trace import State, Step


@dataclass(frozen=True)
class Reached:
    """A state, the steps out of it, and how the states are kept that these lead to."""

    state: State
    packed: InternedState
    steps: Sequence[Step]
    after: dict[State, InternedState]


class Reachable:
    """The reachable states, found as they are asked for and then known."""

    def __init__(self, spec: LoadedSpec) -> None:
        self.module = spec.module
        self.program = program_of(spec)
        self.machine = TransitionSystem(self.program)
        with use_context(self.machine.run):
            self.initial = [self.machine.step(each) for each in self.machine.initial()]
        self._states = states_after(self.initial)
        self._seen = set(self._states)
        self._found: list[Reached] = []

    def nearest(self, most: int | None = None) -> Sequence[Reached]:
        """Give the states that are nearest to the start, `most` of them or all."""
        while len(self._found) < len(self._states) and (most is None or len(self._found) < most):
            self._found.append(self._at(self._states[len(self._found)]))
            new = [each for each in states_after(self._found[-1].steps) if each not in self._seen]
            self._seen.update(new)
            self._states += new
        return self._found[:most]

    def are_all(self, found: Sequence[Reached]) -> bool:
        """Tell whether so many are all that there are."""
        return len(found) == len(self._states)

    def _at(self, state: State) -> Reached:
        machine = self.machine
        packed = machine.instances.packed(state)
        steps: list[Step] = []
        after: dict[State, InternedState] = {}
        with use_context(machine.run):
            machine.run.previous = None
            for taken in machine.steps(packed):
                step, outcome = machine.step(taken), taken[3]
                steps.append(step)
                if step.state is not None and not isinstance(outcome, StepError):
                    after.setdefault(step.state, outcome)
        return Reached(state, packed, steps, after)


def states_after(steps: Iterable[Step]) -> list[State]:
    """Give the states that steps lead to, each once."""
    found = [each.state for each in steps if each.error is None]
    return list(dict.fromkeys(each for each in found if each is not None))


def otherwise(twin: Module, known: Module) -> Typed:
    """Give a twin with only the actions and claims that another spec does not have as they are."""
    actions = tuple(each for each in twin.actions if each not in known.actions)
    claims = tuple(each for each in twin.claims if each not in known.claims)
    return Typed(replace(twin, actions=actions, claims=claims))


def has_otherwise(twin: Module, known: Module) -> bool:
    """Tell whether a twin has an action or claim that another spec does not have as it is."""
    found = otherwise(twin, known)
    return bool(found.actions or found.claims)


def of_actions(module: Module, found: Iterable[Reached]) -> list[Reached]:
    """Give the states with only the steps of the actions that a module has."""
    names = {each.name for each in module.actions}
    return [
        replace(each, steps=[step for step in each.steps if step.action in names]) for each in found
    ]


def different(found: Sequence[Reached], many: int) -> list[Reached]:
    """Give so many of the states, or all if there are not as many.

    There is one for each set of actions that are possible, the large sets first.  Others are taken
    at equal distances where something is possible, the last one first.
    """
    if len(found) <= many:
        return [*found]
    kinds = {frozenset(step.action for step in each.steps): at for at, each in enumerate(found)}
    chosen = [kinds[each] for each in sorted(kinds, key=len, reverse=True)][:many]
    others = [at for at, each in enumerate(found) if each.steps and at not in chosen][::-1]
    if left := many - len(chosen):
        chosen += others[:: max(1, len(others) // left)][:left]
    return [found[at] for at in sorted(chosen)]
