"""Sample the first states of a BFS in the Python engine, to compare other engines on."""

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
    """A state, its outgoing steps, and the interned form of each successor."""

    state: State
    packed: InternedState
    steps: Sequence[Step]
    after: dict[State, InternedState]


class Reachable:
    """A lazy, memoised breadth-first enumeration of the reachable states."""

    def __init__(self, spec: LoadedSpec) -> None:
        self.module = spec.module
        self.program = program_of(spec)
        self.machine = TransitionSystem(self.program)
        with use_context(self.machine.run):
            self.initial = [self.machine.step(each) for each in self.machine.initial()]
        self._states = states_after(self.initial)
        self._seen = set(self._states)
        self._found: list[Reached] = []

    def nearest(self, limit: int | None = None) -> Sequence[Reached]:
        """Return the first `limit` states in BFS order, or all of them."""
        while len(self._found) < len(self._states) and (limit is None or len(self._found) < limit):
            self._found.append(self._at(self._states[len(self._found)]))
            new = [each for each in states_after(self._found[-1].steps) if each not in self._seen]
            self._seen.update(new)
            self._states += new
        return self._found[:limit]

    def are_all(self, states: Sequence[Reached]) -> bool:
        """Return whether `states` is the whole state space."""
        return len(states) == len(self._states)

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
    states = [each.state for each in steps if each.error is None]
    return list(dict.fromkeys(each for each in states if each is not None))


def otherwise(variant: Module, base: Module) -> Typed:
    """Return `variant` with only the actions and claims that differ from `base`."""
    actions = tuple(each for each in variant.actions if each not in base.actions)
    claims = tuple(each for each in variant.claims if each not in base.claims)
    return Typed(replace(variant, actions=actions, claims=claims))


def has_otherwise(variant: Module, base: Module) -> bool:
    diff = otherwise(variant, base)
    return bool(diff.actions or diff.claims)


def of_actions(module: Module, states: Iterable[Reached]) -> list[Reached]:
    """Keep only the steps of actions that `module` has."""
    names = {each.name for each in module.actions}
    return [
        replace(each, steps=[step for step in each.steps if step.action in names])
        for each in states
    ]


def different(states: Sequence[Reached], count: int) -> list[Reached]:
    """Return up to `count` dissimilar states.

    One is taken per set of enabled actions, largest sets first. The rest are evenly spaced among
    the states that have a successor, starting from the last.
    """
    if len(states) <= count:
        return [*states]
    kinds = {
        frozenset(step.action for step in each.steps): index for index, each in enumerate(states)
    }
    chosen = [kinds[each] for each in sorted(kinds, key=len, reverse=True)][:count]
    others = [index for index, each in enumerate(states) if each.steps and index not in chosen][
        ::-1
    ]
    if left := count - len(chosen):
        chosen += others[:: max(1, len(others) // left)][:left]
    return [states[index] for index in sorted(chosen)]
