"""Sample the first states of a BFS in the Python engine, to compare other engines on."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from modelcheck.compiler.pipeline import LoadedSpec
from modelcheck.engines.model import StepError
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.module import Module, Typed
from modelcheck.runner.spec_loading import build_program
from modelcheck.semantics.trace import State, Step


@dataclass(frozen=True)
class ExpandedState:
    """A state, its outgoing steps, and the interned form of each successor."""

    state: State
    packed: InternedState
    steps: Sequence[Step]
    after: dict[State, InternedState]


class LazyStateSpace:
    """A lazy, memoised breadth-first enumeration of the reachable states."""

    def __init__(self, spec: LoadedSpec) -> None:
        self.module = spec.module
        # The IR means canonical order, also where a check would reject the order of a search.
        self.program = replace(build_program(spec), searches={})
        self.system = TransitionSystem(self.program)
        with use_context(self.system.context):
            self.initial = [self.system.to_step(each) for each in self.system.initial_transitions()]
        self._states = distinct_successors(self.initial)
        self._seen = set(self._states)
        self._expanded: list[ExpandedState] = []

    def first_states(self, limit: int | None = None) -> Sequence[ExpandedState]:
        """Return the first `limit` states in BFS order, or all of them."""
        while len(self._expanded) < len(self._states) and (
            limit is None or len(self._expanded) < limit
        ):
            self._expanded.append(self._expand(self._states[len(self._expanded)]))
            new = [
                each
                for each in distinct_successors(self._expanded[-1].steps)
                if each not in self._seen
            ]
            self._seen.update(new)
            self._states += new
        return self._expanded[:limit]

    def is_exhaustive(self, states: Sequence[ExpandedState]) -> bool:
        """Return whether `states` is the whole state space."""
        return len(states) == len(self._states)

    def _expand(self, state: State) -> ExpandedState:
        system = self.system
        packed = system.instances.intern_values(state)
        steps: list[Step] = []
        after: dict[State, InternedState] = {}
        with use_context(system.context):
            system.context.previous = None
            for taken in system.successors(packed):
                step, outcome = system.to_step(taken), taken.target
                steps.append(step)
                if step.state is not None and not isinstance(outcome, StepError):
                    after.setdefault(step.state, outcome)
        return ExpandedState(state, packed, steps, after)


def distinct_successors(steps: Iterable[Step]) -> list[State]:
    states = [each.state for each in steps if each.error is None]
    return list(dict.fromkeys(each for each in states if each is not None))


def variant_diff(variant: Module, base: Module) -> Typed:
    """Return `variant` with only the actions and claims that differ from `base`."""
    actions = tuple(each for each in variant.actions if each not in base.actions)
    claims = tuple(each for each in variant.claims if each not in base.claims)
    return Typed(replace(variant, actions=actions, claims=claims))


def differs_from_base(variant: Module, base: Module) -> bool:
    diff = variant_diff(variant, base)
    return bool(diff.actions or diff.claims)


def restrict_to_actions(module: Module, states: Iterable[ExpandedState]) -> list[ExpandedState]:
    """Keep only the steps of actions that `module` has."""
    names = {each.name for each in module.actions}
    return [
        replace(each, steps=[step for step in each.steps if step.action in names])
        for each in states
    ]


def diverse_sample(states: Sequence[ExpandedState], count: int) -> list[ExpandedState]:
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
