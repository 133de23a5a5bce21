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
"""The action's place in the module, its arguments, the choices, and what came of it."""

_NO_START: Final[Transition] = (INIT_ACTION, (), (), StepError(str(NO_INITIAL_STATE.error), None))


class TransitionSystem:
    """A program made ready to be run, with the values of its states numbered."""

    def __init__(self, program: Program, instances: InstanceFactory | None = None) -> None:
        """Prepare `program`; runs no body of it.  States are those of `instances`, if given."""
        module = program.module
        self.program = program
        self.instances = instances or InstanceFactory(program)
        self.ways = ActionPredicates(program, self.instances)
        self.run = ChoiceEnumerator(self.ways)
        self._init: PyObject = program.method(module.init.name)
        self._actions: list[tuple[int, PyObject, Bindings]] = [
            (
                at,
                program.method(each.name),
                binding_enumerator(each.function, program.domains, program.classes),
            )
            for at, each in enumerate(module.actions)
        ]

    def initial(self) -> Iterator[Transition]:
        """Give the outcomes of `@init`, one per sequence of choices, at least one.

        Where a guard in it is false whatever is chosen, that there is none is an error.
        Requires: `run` is the current one, here and below; see `use_context`.  No steps are asked
        for before the last of these is there.
        """
        self.run.forget()
        is_none = True
        for taken in self._outcomes(INIT_ACTION, self._init, (), None):
            is_none = False
            yield taken
        if is_none:
            yield _NO_START

    def initial_within(self, most: int) -> list[Transition] | None:
        """Give what `initial` does, `None` where its body has to run more than `most` times."""
        self.run.forget()
        found: list[Transition] = []
        for _ in range(most):
            taken = self._outcome(INIT_ACTION, self._init, (), None)
            if taken is not None:
                found.append(taken)
            if not self.run.advance():
                return found or [_NO_START]
        return None

    def start_by(self, places: Sequence[int]) -> Transition | None:
        """Give the initial state that comes of these choices: of each, which of its options."""
        self.run.follow_places(places)
        return self._outcome(INIT_ACTION, self._init, (), None)

    def steps(self, packed: InternedState) -> Iterator[Transition]:
        """Give every step from the state: by action, binding and choices.

        Requires: no other steps are asked for before the last of these is there.
        """
        view = self.instances.over(packed)
        self.run.forget()
        for action in self._actions:
            yield from self._of_action(action, view, packed)

    def steps_by(self, at: int, packed: InternedState) -> Iterator[Transition]:
        """Give the steps from the state by the action at this place, as `steps` does."""
        self.run.forget()
        yield from self._of_action(self._actions[at], self.instances.over(packed), packed)

    def _of_action(
        self, action: tuple[int, PyObject, Bindings], view: PyObject, packed: InternedState
    ) -> Iterator[Transition]:
        at, body, bound = action
        for arguments in bound(view):
            if isinstance(arguments, DomainError):
                raised = StepError(describe_exception(arguments.error, arguments.domain), None)
                yield at, arguments.arguments, (), raised
            else:
                yield from self._outcomes(at, body, arguments, packed)

    def following(
        self,
        at: int,
        wanted: tuple[Value, ...],
        choices: tuple[Value, ...],
        packed: InternedState | None,
    ) -> Transition | None:
        """Give the step with these arguments and choices out of the state, if there is one.

        Of `@init`, `at` is `INIT_ACTION`, and there is no state.
        """
        if packed is None:
            return self._followed(INIT_ACTION, self._init, (), choices, None)
        _, body, bound = self._actions[at]
        for arguments in bound(self.instances.over(packed)):
            if isinstance(arguments, DomainError):
                return None
            if tuple(map(to_value, arguments)) == wanted:
                return self._followed(at, body, arguments, choices, packed)
        return None

    def _followed(
        self,
        at: int,
        body: PyObject,
        arguments: Arguments,
        choices: tuple[Value, ...],
        packed: InternedState | None,
    ) -> Transition | None:
        self.run.follow(choices)
        return next(self._outcomes(at, body, arguments, packed), None)

    def _outcomes(
        self, at: int, body: PyObject, arguments: Arguments, packed: InternedState | None
    ) -> Iterator[Transition]:
        run = self.run
        while True:
            taken = self._outcome(at, body, arguments, packed)
            if taken is not None:
                yield taken
            elif run.is_followed:
                return
            if not run.advance():
                return

    def _outcome(
        self, at: int, body: PyObject, arguments: Arguments, packed: InternedState | None
    ) -> Transition | None:
        """Run a body with the choices that are forced; give what comes of it, if it is enabled."""
        instances, run = self.instances, self.run
        instance = instances.blank() if packed is None else instances.over(packed)
        run.begin()
        try:
            body(instance, *arguments)
            after = (
                instances.begun(instance) if packed is None else instances.changed(packed, instance)
            )
        except Disabled:
            return None
        except MemoryError:
            raise
        except OutOfBounds as error:
            left = instances.values_left(instance)
            return at, arguments, run.choices, StepError(str(error), left)
        except Exception as error:  # noqa: BLE001  # whatever a body raises is a finding
            return at, arguments, run.choices, StepError(describe_exception(error, body), None)
        return at, arguments, run.choices, after

    def is_fault(self, taken: Transition) -> bool:
        """Tell whether a step is one that no design wants."""
        return taken[0] != INIT_ACTION and self.program.module.actions[taken[0]].fault

    def step(self, taken: Transition) -> Step:
        """Give a step as values."""
        at, arguments, choices, outcome = taken
        actions = self.program.module.actions
        made = tuple(to_value(each) for each in choices)
        named = (
            self.binding(actions[at].function.parameters, arguments) if at != INIT_ACTION else ()
        )
        action = None if at == INIT_ACTION else actions[at].name
        if isinstance(outcome, StepError):
            return Step(action, named, made, outcome.state, outcome.message)
        return Step(action, named, made, self.instances.state(outcome))

    @staticmethod
    def binding(parameters: tuple[PyObject, ...], arguments: Arguments) -> Binding:
        """Give the arguments as values, by the names of the first parameters."""
        pairs = zip(parameters, arguments, strict=False)
        return tuple((each.name, to_value(argument)) for each, argument in pairs)


def initial_states(program: Program) -> list[Step]:
    """Give the initial states as enumerated: one step per sequence of choices of `@init`."""
    machine = TransitionSystem(program)
    with use_context(machine.run):
        return [machine.step(each) for each in machine.initial()]


def successors(program: Program, state: State) -> list[Step]:
    """Give every step from `state`: actions as in the source, bindings and choices in order.

    Raises: `TypeError` or `Unfit` if `state` is none of the program's.
    """
    machine = TransitionSystem(program)
    with use_context(machine.run):
        return [machine.step(each) for each in machine.steps(machine.instances.packed(state))]
