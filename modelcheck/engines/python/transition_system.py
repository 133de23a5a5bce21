"""The spec's transition system in CPython: initial states, successors and action predicates."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from functools import cached_property
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.engines.model import INIT_ACTION, Branch, BranchRun, StepError, Transition
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import (
    ChoiceEnumerator,
    InstanceFactory,
    InternedState,
    OutOfBounds,
    use_context,
)
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import (
    Arguments,
    BindingEnumerator,
    DomainError,
    binding_enumerator,
)
from modelcheck.engines.python.state_proxies import PATH_ATTRIBUTE, STATE_ATTRIBUTE
from modelcheck.engines.python.value_conversion import (
    describe_exception,
    format_exception,
    to_declared_value,
    to_value,
)
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled
from modelcheck.lang.intrinsics import OutsideRunError
from modelcheck.lang.marks import member_name
from modelcheck.limits import PAYING_ADVICE, charging
from modelcheck.semantics.trace import NO_INITIAL_STATE, Binding, State, Step, binding_values
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.structure import PyObject

if TYPE_CHECKING:
    from random import Random

    from modelcheck.engines.python.parameter_values import ArgumentBinder

StepTarget: TypeAlias = InternedState | StepError
"""The `target` of a `Transition` of this system."""

NO_INITIAL_TRANSITION: Final = Transition(
    INIT_ACTION, (), (), StepError(str(NO_INITIAL_STATE.error), None)
)

_OPTIONS_PER_RUN: Final = 8
"""Offering this many options takes about as long as running a method."""

_CACHE_SIZE: Final = 4096
"""The number of states whose successors are cached; claims query the same ones repeatedly."""


class SystemProvider:
    """The part of a `Runtime` that names the subclass of `TransitionSystem` that runs its spec."""

    system_class: type[TransitionSystem]


class TransitionSystem:
    """Runs a program's `@init` and actions over interned states.

    Requires: `context` is active while transitions are enumerated (see `use_context`), and
    enumerations are not interleaved.
    """

    def __new__(  # noqa: PYI034  # the result need not be of the class `cls`
        cls, program: Program, _instances: InstanceFactory | None = None
    ) -> TransitionSystem:
        """Create the subclass that a program on the Python tier asks for.

        Raises: `SpecError` if its states are paths, which no exhaustive analysis may use.
        """
        if program.path_cause is not None:
            raise SpecError(program.path_cause)
        runtime = program.runtime
        return object.__new__(runtime.system_class if isinstance(runtime, SystemProvider) else cls)

    def __init__(self, program: Program, instances: InstanceFactory | None = None) -> None:  # pyright: ignore[reportInconsistentConstructor]
        """Prepare `program` without running it; share the states of `instances`, if given."""
        module = program.module
        self.program = program
        self.instances = instances or InstanceFactory(program)
        self.predicates = ActionPredicates(program, self.instances)
        self.context = ChoiceEnumerator(self.predicates)
        self.context.searches = program.searches
        self.context.omitted_handlers = program.omitted_handlers
        self._init: PyObject = program.method(module.init.name)
        self._actions: list[tuple[int, PyObject, BindingEnumerator]] = [
            (
                index,
                program.method(action.name),
                binding_enumerator(action.function, program.domains, program.classes),
            )
            for index, action in enumerate(module.actions)
        ]
        self._timeouts = {index for index, action in enumerate(module.actions) if action.timeout}

    def initial_transitions(self) -> Iterator[Transition]:
        """Yield an outcome of `@init` for each sequence of choices.

        If a guard fails for all of them, yields one evaluation error.
        """
        self.context.reset()
        is_empty = True
        for transition in self._run_all_choices(INIT_ACTION, self._init, (), None):
            is_empty = False
            yield transition
        if is_empty:
            yield NO_INITIAL_TRANSITION

    def initial_transitions_if_few(self, max_runs: int) -> list[Transition] | None:
        """Return the initial transitions, or `None` if `@init` must run over `max_runs` times."""
        self.context.reset()
        transitions: list[Transition] = []
        for _ in range(max_runs):
            transition = self._run_once(INIT_ACTION, self._init, (), None)
            if transition is not None:
                transitions.append(transition)
            if not self.context.advance():
                return transitions or [NO_INITIAL_TRANSITION]
        return None

    def initial_transition_for(self, option_indexes: Sequence[int]) -> Transition | None:
        """Run `@init` once, choosing the options with these indexes."""
        self.context.force_indexes(option_indexes)
        return self._run_once(INIT_ACTION, self._init, (), None)

    def successors(self, state: InternedState) -> Iterator[Transition]:
        """Yield every transition from a state, ordered by action, binding and choices."""
        view = self.instances.instance_over(state)
        self.context.reset()
        disabled = self._disabled_timeouts(state)
        for action in self._actions:
            if action[0] not in disabled:
                yield from self._run_all_bindings(action, view, state)

    def sample_successors(
        self, state: InternedState, limit: int, random: Random, *, only: int | None = None
    ) -> tuple[list[Transition], set[int]]:
        """Like `successors`, but run each action at most `limit` times, or less with wide choices.

        The order is the same.  Also returns the indexes of the actions that are cut short.
        With `only`, no other action is run.  Requires: the spec is compiled.
        """
        context, view = self.context, self.instances.instance_over(state)
        disabled = self._disabled_timeouts(state)
        found, partial = list[Transition](), set[int]()
        actions = self._actions if only is None else [self._actions[only]]
        for index, body, enumerate_bindings in actions:
            bindings = () if index in disabled else enumerate_bindings(view)
            pending = random.sample(range(len(bindings)), min(len(bindings), limit + 1))
            by_binding: dict[int, list[Transition | None]] = {position: [] for position in pending}
            context.reset()
            runs = 0
            while pending and runs < limit:
                arguments, outcomes = bindings[pending[-1]], by_binding[pending[-1]]
                if isinstance(arguments, DomainError):
                    raised = _step_error(arguments.error, arguments.domain)
                    outcomes.append(Transition(index, arguments.arguments, (), raised))
                else:
                    outcomes.append(self._run_once(index, body, arguments, state))
                runs += 1 + context.option_count // _OPTIONS_PER_RUN
                if not context.advance():
                    pending.pop()
            partial |= {index} if pending else set[int]()
            for position in sorted(by_binding):
                found += filter(None, by_binding[position])
        context.reset()
        return found, partial

    def action_successors(self, index: int, state: InternedState) -> Iterator[Transition]:
        """Yield the transitions of the action with this index."""
        if self._is_disabled_timeout(index, state):
            return
        self.context.reset()
        yield from self._run_all_bindings(
            self._actions[index], self.instances.instance_over(state), state
        )

    def random_successors(
        self, index: int, state: InternedState, random: Random
    ) -> Iterator[Transition]:
        """Yield the transitions of random bindings of an action, until one has had an effect.

        Requires: the spec is compiled.
        """
        if self._is_disabled_timeout(index, state):
            return
        self.context.reset()
        _, body, enumerate_bindings = self._actions[index]
        bindings, has_effect = enumerate_bindings(self.instances.instance_over(state)), False
        for arguments in random.sample(bindings, len(bindings)):
            if has_effect or isinstance(arguments, DomainError):
                return
            for step in self._run_all_choices(index, body, arguments, state):
                has_effect |= step.target != state
                yield step

    def branch_witnesses(self) -> Mapping[InternedState, AbstractSet[Branch]] | None:
        """Return the branches of which each state is a witness; `None` without probes.

        Only the Python tier has probes.  Without them, each action counts as one branch.
        """
        return None

    def branch_runs(self, state: InternedState) -> list[BranchRun]:
        """Return the branches of the steps of a state, in order, and of its disabled steps."""
        return [
            BranchRun(action, target, {Branch(action, is_taken=True)})
            for action, _, _, target in self.successors(state)
        ]

    @cached_property
    def binder(self) -> ArgumentBinder:
        """Binds parameters without enumerating those that are known."""
        from modelcheck.engines.python.parameter_values import ArgumentBinder  # only for logs

        return ArgumentBinder(self.program)

    def matching_successors(
        self, index: int, patterns: Arguments, state: InternedState
    ) -> Iterator[Transition]:
        """Yield the transitions of an action whose arguments match `patterns`, in their order.

        An enabled step whose known argument is outside its declared bounds is an error.  Errors
        that precede a false guard may be left out.
        """
        if self.program.module.actions[index].timeout and not self.allows_timeouts(state):
            return
        for _, arguments, choices, outcome in self.run_matching(index, patterns, state):
            if not isinstance(outcome, StepError) and (
                violation := self.binder.bound_violation(index, arguments)
            ):
                error = StepError(violation, self.instances.to_values(outcome))
                yield Transition(index, arguments, choices, error)
            else:
                yield Transition(index, arguments, choices, outcome)

    def allows_timeouts(self, state: InternedState) -> bool:
        """Return whether no ordinary action changes the state or raises."""
        return all(
            not isinstance(step.target, StepError) and self.is_same_state(step.target, state)
            for index, action in enumerate(self.program.module.actions)
            if action.is_ordinary
            for step in self.run_matching(index, (), state)
        )

    def is_same_state(self, first: InternedState, second: InternedState) -> bool:
        return first == second

    def run_matching(
        self, index: int, patterns: Arguments, state: InternedState
    ) -> Iterable[Transition]:
        self.context.reset()
        for binding in self.binder.bindings(index, patterns, self.instances.instance_over(state)):
            if isinstance(binding, DomainError):
                yield Transition(
                    index, binding.arguments, (), StepError(format_exception(binding.error), None)
                )
            else:
                yield from self._run_all_choices(index, self._actions[index][1], binding, state)

    def _disabled_timeouts(self, state: InternedState) -> Container[int]:
        return self._timeouts if self._timeouts and self._has_ordinary_step(state) else ()

    def _is_disabled_timeout(self, index: int, state: InternedState) -> bool:
        return index in self._timeouts and self._has_ordinary_step(state)

    def _has_ordinary_step(self, state: InternedState) -> bool:
        """Return whether an ordinary action changes the state or raises, disabling timeouts."""
        has_step = any(
            step.target != state
            for index, action in enumerate(self.program.module.actions)
            if action.is_ordinary
            for step in self.action_successors(index, state)
        )
        self.context.reset()  # the enumeration was abandoned
        return has_step

    def _run_all_bindings(
        self, action: tuple[int, PyObject, BindingEnumerator], view: PyObject, state: InternedState
    ) -> Iterator[Transition]:
        index, body, enumerate_bindings = action
        for arguments in enumerate_bindings(view):
            if isinstance(arguments, DomainError):
                raised = _step_error(arguments.error, arguments.domain)
                yield Transition(index, arguments.arguments, (), raised)
            else:
                yield from self._run_all_choices(index, body, arguments, state)

    def find_transition(
        self,
        index: int,
        argument_values: tuple[Value, ...],
        choices: tuple[Value, ...],
        state: InternedState | None,
    ) -> Transition | None:
        """Return the transition with these arguments and choices, if there is one.

        For `@init`, `index` is `INIT_ACTION` and `state` is `None`.
        """

        def run(body: PyObject, arguments: Arguments) -> Transition | None:
            self.context.force_values(choices)
            return next(self._run_all_choices(index, body, arguments, state), None)

        if state is None:
            return run(self._init, ())
        if self._is_disabled_timeout(index, state):
            return None
        _, body, enumerate_bindings = self._actions[index]
        for arguments in enumerate_bindings(self.instances.instance_over(state)):
            if isinstance(arguments, DomainError):
                return None
            if self.argument_values(index, arguments) == argument_values:
                return run(body, arguments)
        return None

    def argument_values(self, index: int, arguments: Arguments) -> tuple[Value, ...]:
        """Return an action's arguments as a trace has them; unlike a dict, these can be hashed."""
        parameters = self.program.module.actions[index].function.parameters
        return binding_values(self.to_binding(parameters, arguments))

    def _run_all_choices(
        self, index: int, body: PyObject, arguments: Arguments, state: InternedState | None
    ) -> Iterator[Transition]:
        context = self.context
        while True:
            transition = self._run_once(index, body, arguments, state)
            if transition is not None:
                yield transition
            elif context.is_forced_by_value:
                return
            if not context.advance():
                return

    def _run_once(
        self, index: int, body: PyObject, arguments: Arguments, state: InternedState | None
    ) -> Transition | None:
        """Run a method once with the current script; return `None` if it is disabled."""
        instances, context = self.instances, self.context
        if (budget := PAYING_ADVICE.get()) is not None:
            budget.charge_runs(1 + context.option_count // _OPTIONS_PER_RUN)
        context.rewind()
        if state is None and (start := self.program.start) is not None:
            first = instances.state_from_start(start)
            return Transition(index, arguments, context.choices, first)
        instance = instances.blank_instance() if state is None else instances.instance_over(state)
        try:
            body(instance, *arguments)
            after = (
                instances.state_after_init(instance)
                if state is None
                else instances.state_after_action(state, instance)
            )
        except Disabled:
            return None
        except (MemoryError, SpecError):
            raise
        except OutOfBounds as error:
            unchecked = instances.unchecked_values(instance)
            return Transition(index, arguments, context.choices, StepError(str(error), unchecked))
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            raised = _step_error(error, body)
            return Transition(index, arguments, context.choices, raised)
        return Transition(index, arguments, context.choices, after)

    def is_fault(self, transition: Transition) -> bool:
        """Return whether a transition is one of a fault action."""
        action = transition.action
        return action != INIT_ACTION and self.program.module.actions[action].fault

    def to_step(self, transition: Transition) -> Step:
        """Convert a transition to the values of a trace."""
        index, arguments, choices, outcome = transition
        choice_values = tuple(map(to_value, choices))
        action, binding = None, ()
        if index != INIT_ACTION:
            declared = self.program.module.actions[index]
            action = declared.name
            binding = self.to_binding(declared.function.parameters, arguments)
        if isinstance(outcome, StepError):
            return Step(
                action, binding, choice_values, outcome.state, outcome.message, stack=outcome.stack
            )
        return Step(action, binding, choice_values, self.instances.to_values(outcome))

    @staticmethod
    def to_binding(parameters: tuple[PyObject, ...], arguments: Arguments) -> Binding:
        """Pair the arguments, as values, with the names of the leading parameters."""
        pairs = zip(parameters, arguments, strict=False)
        return tuple(
            (parameter.name, to_declared_value(argument, parameter.type))
            for parameter, argument in pairs
        )


def successors(program: Program, state: State) -> list[Step]:
    """Return every step from `state`, ordered by action, binding and choices.

    Raises: `TypeError` or `TypeMismatch` if `state` is not one of the program's.
    """
    system = TransitionSystem(program)
    with use_context(system.context):
        return [*map(system.to_step, system.successors(system.instances.intern_values(state)))]


class ActionPredicates:
    """Evaluates `happened` and `possible` (TLA+ `ENABLED`) from memoised successors.

    Those come from a separate transition system, because the one that evaluates a claim may be
    in the middle of an enumeration.
    """

    def __init__(self, program: Program, instances: InstanceFactory) -> None:
        """Share the intern tables of `instances`; the transition system is created lazily."""
        self._program = program
        self._instances = instances
        self._system: TransitionSystem | None = None
        self._cache: dict[InternedState, dict[str, list[tuple[Arguments, InternedState]]]] = {}

    def happened(self, before: PyObject, action: PyObject, prefix: Arguments) -> bool:
        """Return whether `action`, a bound method of the new state, leads there from `before`."""
        after = _state_of_bound_action(action, "happened")
        source = before.modelcheck_state
        if self._instances.shifts is not None:
            source, after = self._instances.shifts.aligned(source, after)
        return after in self._action_targets(source, action, prefix)

    def aligned_source(self, before: PyObject, after: PyObject) -> PyObject:
        """Return the instance `before`, shifted as the step to the instance `after` was."""
        if self._instances.shifts is None:
            return before
        source, _ = self._instances.shifts.aligned(before.modelcheck_state, after.modelcheck_state)
        return self._instances.instance_over(source)

    def possible(self, action: PyObject, prefix: Arguments) -> bool:
        """Return whether `action` leads from the state that it is bound to to a different one."""
        state = _state_of_bound_action(action, "possible")
        return any(target != state for target in self._action_targets(state, action, prefix))

    def _action_targets(
        self, state: InternedState, action: PyObject, prefix: Arguments
    ) -> list[InternedState]:
        owner: object = action.__self__
        path: str = getattr(type(owner), PATH_ATTRIBUTE)
        name = f"{path}.{member_name(action)}" if path else member_name(action)
        steps = self.steps_by_action(state).get(name, [])
        return [target for arguments, target in steps if arguments[: len(prefix)] == prefix]

    def targets(self, state: InternedState) -> Iterable[InternedState]:
        """Return the distinct successors of a state, in the order of its steps."""
        by_action = self.steps_by_action(state).values()
        return dict.fromkeys(target for steps in by_action for _, target in steps)

    def steps_by_action(
        self, state: InternedState
    ) -> dict[str, list[tuple[Arguments, InternedState]]]:
        """Return the arguments and target of each step from a state, omitting errors."""
        cached = self._cache.get(state)
        if cached is not None:
            return cached
        if self._system is None:
            self._system = TransitionSystem(self._program, self._instances)
        system, actions = self._system, self._program.module.actions
        steps: dict[str, list[tuple[Arguments, InternedState]]] = {}
        # Advice pays for these by the pass: what is cached depends on when timed checks have run.
        with use_context(system.context), charging(None):
            for index, arguments, _, after in system.successors(state):
                if not isinstance(after, StepError):
                    steps.setdefault(actions[index].name, []).append((arguments, after))
        if len(self._cache) >= _CACHE_SIZE:
            self._cache.clear()
        self._cache[state] = steps
        return steps


def _state_of_bound_action(action: PyObject, intrinsic: str) -> InternedState:
    owner = getattr(action, "__self__", None)
    if owner is None or not hasattr(owner, STATE_ATTRIBUTE):
        message = f"{intrinsic}(...) takes an action of the state that is looked at"
        raise OutsideRunError(message)
    return getattr(owner, STATE_ATTRIBUTE)


def _step_error(error: Exception, body: PyObject) -> StepError:
    return StepError(describe_exception(error, body), None, stack=call_stack(error))
