"""The spec's transition system: initial states and successors, computed in CPython."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final, TypeAlias

from modelcheck.explicit.cpython.action_predicates import ActionPredicates
from modelcheck.explicit.cpython.domains import (
    Arguments,
    Bindings,
    DomainError,
    binding_enumerator,
)
from modelcheck.explicit.cpython.error_messages import describe_exception
from modelcheck.explicit.cpython.execution import (
    ChoiceEnumerator,
    InstanceFactory,
    InternedState,
    OutOfBounds,
    use_context,
)
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.value_conversion import PyObject, to_value
from modelcheck.explicit.model import INIT_ACTION, StepError
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled
from modelcheck.semantics.trace import NO_INITIAL_STATE, Binding, State, Step

Outcome: TypeAlias = InternedState | StepError

Transition: TypeAlias = tuple[int, Arguments, Arguments, Outcome]
"""A `model.Transition` over interned states."""

_NO_START: Final[Transition] = (INIT_ACTION, (), (), StepError(str(NO_INITIAL_STATE.error), None))


class TransitionSystem:
    """Runs a program's `@init` and actions over interned states.

    Requires: `context` is active while transitions are enumerated (see `use_context`), and
    enumerations are not interleaved.
    """

    def __init__(self, program: Program, instances: InstanceFactory | None = None) -> None:
        """Prepare `program` without running it; share the states of `instances`, if given."""
        module = program.module
        self.program = program
        self.instances = instances or InstanceFactory(program)
        self.ways = ActionPredicates(program, self.instances)
        self.run = ChoiceEnumerator(self.ways)
        self._init: PyObject = program.method(module.init.name)
        self._actions: list[tuple[int, PyObject, Bindings]] = [
            (
                index,
                program.method(each.name),
                binding_enumerator(each.function, program.domains, program.classes),
            )
            for index, each in enumerate(module.actions)
        ]

    def initial(self) -> Iterator[Transition]:
        """Yield an outcome of `@init` for each sequence of choices.

        If a guard fails for all of them, yields one evaluation error.
        """
        self.run.forget()
        is_empty = True
        for transition in self._outcomes(INIT_ACTION, self._init, (), None):
            is_empty = False
            yield transition
        if is_empty:
            yield _NO_START

    def initial_within(self, max_runs: int) -> list[Transition] | None:
        """Return the initial transitions, or `None` if `@init` must run over `max_runs` times."""
        self.run.forget()
        transitions: list[Transition] = []
        for _ in range(max_runs):
            transition = self._outcome(INIT_ACTION, self._init, (), None)
            if transition is not None:
                transitions.append(transition)
            if not self.run.advance():
                return transitions or [_NO_START]
        return None

    def start_by(self, option_indexes: Sequence[int]) -> Transition | None:
        """Run `@init` once, choosing the options with these indexes."""
        self.run.follow_places(option_indexes)
        return self._outcome(INIT_ACTION, self._init, (), None)

    def steps(self, state: InternedState) -> Iterator[Transition]:
        """Yield every transition from a state, ordered by action, binding and choices."""
        view = self.instances.over(state)
        self.run.forget()
        for action in self._actions:
            yield from self._of_action(action, view, state)

    def steps_by(self, index: int, state: InternedState) -> Iterator[Transition]:
        """Yield the transitions of the action with this index."""
        self.run.forget()
        yield from self._of_action(self._actions[index], self.instances.over(state), state)

    def _of_action(
        self, action: tuple[int, PyObject, Bindings], view: PyObject, state: InternedState
    ) -> Iterator[Transition]:
        index, body, enumerate_bindings = action
        for arguments in enumerate_bindings(view):
            if isinstance(arguments, DomainError):
                raised = StepError(describe_exception(arguments.error, arguments.domain), None)
                yield index, arguments.arguments, (), raised
            else:
                yield from self._outcomes(index, body, arguments, state)

    def following(
        self,
        index: int,
        argument_values: tuple[Value, ...],
        choices: tuple[Value, ...],
        state: InternedState | None,
    ) -> Transition | None:
        """Return the transition with these arguments and choices, if there is one.

        For `@init`, `index` is `INIT_ACTION` and `state` is `None`.
        """
        if state is None:
            return self._followed(INIT_ACTION, self._init, (), choices, None)
        _, body, enumerate_bindings = self._actions[index]
        for arguments in enumerate_bindings(self.instances.over(state)):
            if isinstance(arguments, DomainError):
                return None
            if tuple(map(to_value, arguments)) == argument_values:
                return self._followed(index, body, arguments, choices, state)
        return None

    def _followed(
        self,
        index: int,
        body: PyObject,
        arguments: Arguments,
        choices: tuple[Value, ...],
        state: InternedState | None,
    ) -> Transition | None:
        self.run.follow(choices)
        return next(self._outcomes(index, body, arguments, state), None)

    def _outcomes(
        self, index: int, body: PyObject, arguments: Arguments, state: InternedState | None
    ) -> Iterator[Transition]:
        context = self.run
        while True:
            transition = self._outcome(index, body, arguments, state)
            if transition is not None:
                yield transition
            elif context.is_followed:
                return
            if not context.advance():
                return

    def _outcome(
        self, index: int, body: PyObject, arguments: Arguments, state: InternedState | None
    ) -> Transition | None:
        """Run a method once with the current script; return `None` if it is disabled."""
        instances, context = self.instances, self.run
        instance = instances.blank() if state is None else instances.over(state)
        context.begin()
        try:
            body(instance, *arguments)
            after = (
                instances.begun(instance) if state is None else instances.changed(state, instance)
            )
        except Disabled:
            return None
        except MemoryError:
            raise
        except OutOfBounds as error:
            unchecked = instances.values_left(instance)
            return index, arguments, context.choices, StepError(str(error), unchecked)
        except Exception as error:  # noqa: BLE001  # # any exception is an evaluation error
            return (
                index,
                arguments,
                context.choices,
                StepError(describe_exception(error, body), None),
            )
        return index, arguments, context.choices, after

    def is_fault(self, transition: Transition) -> bool:
        """Return whether a transition is one of a fault action."""
        return transition[0] != INIT_ACTION and self.program.module.actions[transition[0]].fault

    def step(self, transition: Transition) -> Step:
        """Convert a transition to the values of a trace."""
        index, arguments, choices, outcome = transition
        actions = self.program.module.actions
        choice_values = tuple(to_value(each) for each in choices)
        binding = (
            self.binding(actions[index].function.parameters, arguments)
            if index != INIT_ACTION
            else ()
        )
        action = None if index == INIT_ACTION else actions[index].name
        if isinstance(outcome, StepError):
            return Step(action, binding, choice_values, outcome.state, outcome.message)
        return Step(action, binding, choice_values, self.instances.state(outcome))

    @staticmethod
    def binding(parameters: tuple[PyObject, ...], arguments: Arguments) -> Binding:
        """Pair the arguments, as values, with the names of the leading parameters."""
        pairs = zip(parameters, arguments, strict=False)
        return tuple((each.name, to_value(argument)) for each, argument in pairs)


def initial_states(program: Program) -> list[Step]:
    """Return the initial states, one step for each sequence of choices of `@init`."""
    system = TransitionSystem(program)
    with use_context(system.run):
        return [system.step(each) for each in system.initial()]


def successors(program: Program, state: State) -> list[Step]:
    """Return every step from `state`, ordered by action, binding and choices.

    Raises: `TypeError` or `TypeMismatch` if `state` is not one of the program's.
    """
    system = TransitionSystem(program)
    with use_context(system.run):
        return [system.step(each) for each in system.steps(system.instances.packed(state))]
