"""The `Model` interface: initial states, successors with their actions, and claims.

The Python engine's BFS, trace replay, shrinking and random simulation know nothing else about a
spec.  `engines.python.spec_model` implements it for a spec class; compare Stateright's `Model`
trait.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from contextlib import AbstractContextManager, nullcontext
from dataclasses import field
from itertools import islice
from random import Random
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias

from modelcheck.ir.graph_search import random_walk
from modelcheck.semantics.trace import binding_values
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator
    from collections.abc import Set as AbstractSet

    from modelcheck.engines.claim_hits import ClaimInfo, Hit
    from modelcheck.ir.values import Value
    from modelcheck.results.verdict import AssumptionResult
    from modelcheck.semantics.trace import CallStack, State, Step

ModelState: TypeAlias = Any
"""A state in the model's own representation: any hashable value but `None` or a `StepError`."""


@frozen(slots=True)
class StepError:
    """The outcome of a step that raised or left a bound; only the latter has a `state`."""

    message: str
    state: State | None
    stack: CallStack = field(default=(), compare=False, repr=False, kw_only=True)


class Transition(NamedTuple):
    """A step from a state that the caller knows."""

    action: int
    """An index into `Signature.actions`, or `INIT_ACTION`."""
    arguments: tuple[Any, ...]
    choices: tuple[Any, ...]
    """The options that the step's nondeterministic choices took, in order."""
    target: ModelState
    """The next state, or a `StepError`."""


class Branch(NamedTuple):
    """An outcome of a condition in an action: in a step that `is_taken`, or else in its state.

    The latter are those of the disabled steps, and in compiled code also those of the others.
    """

    probe: Hashable
    is_taken: bool


WITNESS_RANKS: Final = (1, 4, 16, 64, 256)
"""Of the states that take a branch, about these are kept as its witnesses."""


class BranchRun(NamedTuple):
    """The branches of one step of an action, or else of disabled steps."""

    action: int | None
    target: ModelState | None
    branches: AbstractSet[Branch]


INIT_ACTION: Final = -1
"""The action index of a transition into an initial state."""


def without_errors(transitions: Iterable[Transition]) -> list[Transition]:
    """Return the transitions that lead to a state."""
    return [step for step in transitions if not isinstance(step.target, StepError)]


def target_states(transitions: Iterable[Transition]) -> list[ModelState]:
    """Return the states that the transitions lead to, leaving out the errors."""
    return [step.target for step in transitions if not isinstance(step.target, StepError)]


class ActionInfo(NamedTuple):
    """An action's name and parameter names.  Counterexamples take as few faults as possible."""

    name: str
    parameters: tuple[str, ...] = ()
    is_fault: bool = False


class Signature(NamedTuple):
    """The names that a model declares, in the order of its transitions and reports."""

    fields: tuple[str, ...]
    actions: tuple[ActionInfo, ...]
    claims: tuple[ClaimInfo, ...]


class Claims(ABC):
    """Evaluates a selection of safety claims and covers.  The defaults suit plain invariants."""

    @abstractmethod
    def check_state(self, state: ModelState, /) -> list[Hit]:
        """Return the invariants that a state violates and the covers that it reaches."""

    @abstractmethod
    def check_deadlock(self, state: ModelState, /) -> list[Hit]:
        """Return the hits of a state without successors: a deadlock, unless it is final."""

    def check_initial_state(self, _state: ModelState, /) -> list[Hit]:
        """Return the additional hits of an initial state."""
        return []

    @property
    def checks_steps(self) -> bool:
        """Whether `check_step` can return anything, or `excludes_step` can be true."""
        return False

    def check_step(self, _before: ModelState, _after: ModelState, /) -> list[Hit]:
        """Return the claims that a step violates and the covers that it reaches."""
        return []

    def check_state_constraints(self, _state: ModelState, /) -> tuple[bool, list[Hit]]:
        """Return whether a constraint excludes the state, and the errors of the constraints."""
        return False, []

    def excludes_step(self, _before: ModelState, _after: ModelState, /) -> bool:
        """Return whether a step constraint excludes the step."""
        return False

    def excludes_step_or_state(self, before: ModelState | None, after: ModelState, /) -> bool:
        """Return whether a constraint excludes the step or the state that it leads to."""
        return self.check_state_constraints(after)[0] or (
            before is not None and self.excludes_step(before, after)
        )

    def arrival_hits(self, before: ModelState | None, after: ModelState, /) -> Iterator[Hit]:
        """Yield the hits of a state, then of the step to it from `before`, if it has one."""
        yield from self.check_state(after) + self.check_state_constraints(after)[1]
        if before is None:
            yield from self.check_initial_state(after)
        elif self.checks_steps:
            yield from self.check_step(before, after)

    def retire_cover(self, _cover: str, /) -> None:
        """Note that a cover was reached, so it need not be evaluated again."""
        return


class Model(ABC):
    """A deterministic enumeration of a labelled transition system, with its claims.

    Callers enumerate transitions and evaluate claims only inside `activate()`, and do not resume
    an iterator of transitions after they have started another.
    """

    @property
    @abstractmethod
    def signature(self) -> Signature:
        """The model's fields, actions and claims."""

    @abstractmethod
    def initial_transitions(self) -> Iterator[Transition]:
        """Yield the transitions into the initial states, at least one."""

    @abstractmethod
    def successors(self, state: ModelState, /) -> Iterator[Transition]:
        """Yield every transition from a state, always in the same order."""

    @abstractmethod
    def claims(self, names: frozenset[str] | None, /) -> Claims:
        """Return an evaluator of the claims in `names`, or of all; `deadlock` is a name too."""

    @abstractmethod
    def to_step(self, transition: Transition, /) -> Step:
        """Convert a transition to the values of a trace."""

    # The rest has defaults, which a model may override for speed or for better traces.

    def activate(self) -> AbstractContextManager[None]:
        """Return the context in which the model can run."""
        return nullcontext()

    def fresh_copy(self) -> Model:
        """Return an equivalent model that shares no caches with this one, to validate traces."""
        return self

    def action_successors(self, action: int, state: ModelState, /) -> Iterator[Transition]:
        """Yield the transitions of one action from a state."""
        return (successor for successor in self.successors(state) if successor.action == action)

    def matching_successors(
        self, action: int, arguments: tuple[object, ...], state: ModelState, /
    ) -> Iterator[Transition]:
        """Yield the transitions of one action whose arguments match these, which may have `ANY`."""
        from modelcheck.logs.events import matches  # only logs need it

        steps = self.action_successors(action, state)
        return (step for step in steps if all(map(matches, arguments, step.arguments)))

    def view(self, state: ModelState, /) -> object:
        """Return an object whose attributes are the fields of a state, only to be read."""
        return state

    @property
    def symmetric_elements(self) -> frozenset[object]:
        """The elements that `orbit_key` may permute."""
        return frozenset()

    def orbit_key(self, state: ModelState, _free: frozenset[object], /) -> Hashable:
        """Return a key that two states share only if they are symmetric in these elements."""
        return state

    def find_transition(
        self,
        action: int,
        arguments: tuple[Value, ...],
        choices: tuple[Value, ...],
        state: ModelState | None,
        /,
    ) -> Transition | None:
        """Return the first transition with these arguments whose choices start with `choices`.

        `state` is `None` for `INIT_ACTION`.
        """
        is_initial = state is None
        candidates = (
            self.initial_transitions() if is_initial else self.action_successors(action, state)
        )
        for transition in candidates:
            step = self.to_step(transition)
            values = binding_values(step.arguments)
            if values == arguments and step.choices[: len(choices)] == choices:
                return transition
        return None

    def actor(self, _transition: Transition, /) -> object:
        """Return the process that takes a transition.  Counterexamples seldom switch process."""
        return None

    def check_assumptions(self) -> tuple[AssumptionResult, ...]:
        """Evaluate the model's assumptions about its parameters."""
        return ()

    def transitions_from(self, state: ModelState | None, /) -> Iterator[Transition]:
        """Yield the successors of a state, or the initial transitions for `None`."""
        return self.initial_transitions() if state is None else self.successors(state)

    def is_fault(self, transition: Transition, /) -> bool:
        """Return whether a transition is one of a fault action."""
        action = transition.action
        return action != INIT_ACTION and self.signature.actions[action].is_fault


def random_walks(
    model: Model, max_options: int | None = None
) -> Iterator[Iterator[tuple[Step, bool]]]:
    """Yield seeded walks for ever.  A step is any of the first `max_options`, but not an error.

    Each step comes with whether it is within the constraints; if not, it ends its walk.
    """

    def options(last: Transition | None) -> list[Transition]:
        with model.activate():
            steps = model.initial_transitions() if last is None else model.successors(last.target)
            first_steps = islice(steps, max_options)
            return without_errors(first_steps)

    def walk(start: Transition) -> Iterator[tuple[Step, bool]]:
        source = None
        for taken in random_walk(start, [options], random):
            with model.activate():
                is_within = not constraints.excludes_step_or_state(source, taken.target)
            yield model.to_step(taken), is_within
            if not is_within:
                return
            source = taken.target

    random, constraints = Random(0), model.claims(frozenset())  # noqa: S311  # not a secret
    initial = options(None)
    while initial:
        yield walk(random.choice(initial))
