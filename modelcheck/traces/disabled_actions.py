"""Find the actions that each process cannot take in a state, and the guard that is false."""

from __future__ import annotations

import ast
import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from contextvars import copy_context
from dataclasses import replace
from enum import Enum
from itertools import islice
from pathlib import Path
from typing import Final, TypeAlias, TypeVar

from modelcheck.engines.model import Transition
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_object, to_value
from modelcheck.ir.module import Action, Module
from modelcheck.ir.processes import DISABLED_FAULT, Instance, interrupted_instance
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.lang import Disabled
from modelcheck.lang.intrinsics import current_run
from modelcheck.logs.events import ANY
from modelcheck.results.state_analysis import Awaited, Clause, DisabledAction, FalseGuard
from modelcheck.results.verdict import LassoLoop
from modelcheck.semantics.threads import Threads
from modelcheck.semantics.trace import Binding, State, Step, Trace, format_binding
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces import false_guards
from modelcheck.traces.awaited_objects import describe_awaited
from modelcheck.traces.debugger_setup import DebugCall, prepare_steps
from modelcheck.traces.formatter import ObjectFormatter

NumberedSteps: TypeAlias = "Sequence[tuple[int, Step]]"
"""The steps of a trace, each with the number under which it is reported."""
ArgumentTest: TypeAlias = "Callable[[tuple[Value, ...]], bool]"

_T = TypeVar("_T")

_MAX_TRIED: Final = 512
"""The most bindings and choices that are run for one action and process."""
_MAX_THREADS: Final = 16
"""An action without a process is explained for each first argument, if there are so few."""
_MAX_PROBED_STATES: Final = 16
"""The most states of a loop, and steps out of it, that are examined for a bound."""
_ORDERINGS: Final = (ast.Lt, ast.LtE, ast.Gt, ast.GtE)
_CONSTANT: Final = re.compile(r"(\w+\.)?[A-Z][A-Z\d_]*( [-+] \d+)?|[2-9]|\d\d+")
_TIMEOUT_NOTE: Final = "a timeout waits until no other action can change the state"


def acting_process(threads: Threads, action: Action, arguments: Binding) -> str | None:
    """Return the name of the process that the action or its arguments identify, if any."""
    value = action.acting_value(arguments)
    declared = action.actor if value is None else format_value(value)
    return threads.name(action, arguments) or declared


def disabled_actions(
    program: Program, state: State, steps: NumberedSteps = ()
) -> tuple[DisabledAction, ...]:
    """Return each action of which some process has no step from `state`, in source order.

    The `steps` that lead there show who holds a lock.
    """
    system = TransitionSystem(program)
    with use_context(system.context):
        interned = system.instances.intern_values(state)
        transitions = [*system.successors(interned)]
    return explain_missing_steps(
        system, Threads(program.module), interned, transitions, steps=steps
    )


def neglected_actions(program: Program, cycle: Sequence[Step]) -> tuple[str, ...]:
    """Return the unfair actions with a step that could leave each state of a lasso's loop.

    `cycle` starts with the step into the loop.  Unless it stutters, only processes count.
    """
    module = program.module
    unfair = [x.name for x in module.actions if not (x.fair or x.fault)]
    if len(cycle) > 1:
        unfair = [name for name in unfair if module.resumed(name)]
    if not unfair:
        return ()
    system, possible = TransitionSystem(program), list[set[tuple[str | None, Binding]]]()
    with use_context(system.context):
        for step in cycle:
            state = system.instances.intern_values(step.state or ())
            steps = map(system.to_step, system.successors(state))
            possible.append({(x.action, x.arguments) for x in steps if x.state != step.state})
    taken = {(step.action, step.arguments) for step in cycle[1:]}
    neglected = {name for name, _ in possible[0].intersection(*possible) - taken}
    return tuple(name for name in unfair if name in neglected)


def explain_loop(
    program: Program, loop: LassoLoop, steps: NumberedSteps
) -> tuple[LassoLoop, tuple[DisabledAction, ...]]:
    """Return `loop` with its bounds, and the fair actions that are disabled in all its states."""
    module, system, threads = program.module, TransitionSystem(program), Threads(program.module)
    skipped = frozenset(action.name for action in module.actions if not action.fair)
    with use_context(system.context):
        states = [system.instances.intern_values(x.state or ()) for _, x in steps[loop.start :]]
        enabled = [transition for state in states for transition in system.successors(state)]
        targets = dict.fromkeys(system.to_step(transition).state for transition in enabled)
        # A guard that the next step can make true, as of a full buffer, is no bound.
        nearby = [*enabled]
        for target in islice(filter(None, targets), _MAX_PROBED_STATES):
            nearby += system.successors(system.instances.intern_values(target))
    bounds = dict.fromkeys(
        (entry.action, clause.text, constraint)
        for state in states[:_MAX_PROBED_STATES]
        for entry in explain_missing_steps(system, threads, state, nearby, skipped)
        if entry.guard and not entry.guard.is_bundled
        for clause in entry.guard.clauses
        if (constraint := _as_constraint(clause, entry.guard.path))
    )
    blocked = explain_missing_steps(system, threads, states[-1], enabled, skipped, steps)
    return replace(loop, bounds=tuple(bounds)), blocked


def _as_constraint(clause: Clause, path: str) -> str | None:
    """Return `self.n <= MAX` if the clause is like a false `self.n < MAX`."""
    try:
        test = ast.parse(clause.text, mode="eval").body
    except SyntaxError:  # The text may be abbreviated.
        return None
    if not isinstance(test, ast.Compare) or not isinstance(test.ops[-1], _ORDERINGS):
        return None
    *_, counter, limit = map(ast.unparse, [test.left, *test.comparators])
    if isinstance(test.ops[-1], ast.Lt | ast.LtE) == clause.is_true:
        counter, limit = limit, counter
    # A bare name is an argument, and a difference is a window or a deadline.
    if not _CONSTANT.fullmatch(limit) or "." not in counter or " - " in counter:
        return None
    if _is_decremented(counter, path):  # Then it counts a resource, which may have leaked.
        return None
    is_strict = isinstance(test.ops[-1], ast.Lt | ast.Gt) != clause.is_true
    return f"{counter} <= {limit}" if is_strict else f"{counter} <= {limit} + 1"


def _is_decremented(counter: str, path: str) -> bool:
    """Return whether a file applies `-=` to the attribute that `counter` ends with."""

    def attribute(place: str) -> list[str]:
        return re.findall(r"\.\w+", re.sub(r"\[.*?\]", "", place))[-1:]

    return any(
        attribute(ast.unparse(node.target)) == attribute(counter)
        for node in ast.walk(false_guards.parse_file(str(Path(path).resolve())))
        if isinstance(node, ast.AugAssign) and isinstance(node.op, ast.Sub)
    )


def explain_missing_steps(
    system: TransitionSystem,
    threads: Threads,
    state: InternedState,
    transitions: Iterable[Transition],
    skipped: frozenset[str] = frozenset(),
    steps: NumberedSteps = (),
) -> tuple[DisabledAction, ...]:
    """Like `disabled_actions`, given the `transitions` of all actions but the `skipped` ones."""
    enabled: defaultdict[int, list[Arguments]] = defaultdict(list)
    for index, arguments, *_ in transitions:
        enabled[index].append(arguments)
    return _without_choices(
        lambda: tuple(
            disabled
            for index, action in enumerate(system.program.module.actions)
            if action.name not in skipped
            for disabled in _ActionProber(system, index, state, steps).disabled(
                threads, enabled[index]
            )
        )
    )


def explain_missing_step(
    system: TransitionSystem, state: InternedState, index: int, matches: ArgumentTest
) -> DisabledAction | None:
    """Explain the calls of an action whose arguments `matches` accepts.

    Return `None` if there is no such call.  Requires: they are all disabled.
    """
    return _without_choices(lambda: _ActionProber(system, index, state).matching(matches))


def explain_refused_step(program: Program, state: State, step: Step) -> DisabledAction | None:
    """Explain why a saved `step` is disabled in `state`; `None` if no guard is to blame.

    Requires: the spec has the step's action, with a parameter for each of its arguments.
    """
    module, system = program.module, TransitionSystem(program)
    action = module.action(step.action or "")
    with use_context(system.context):
        interned = system.instances.intern_values(state)
        for other in map(system.to_step, system.successors(interned) if action.timeout else ()):
            name = other.action or ""
            if module.action(name).is_ordinary and other.state != state:
                binding = f" with {format_binding(other.arguments)}" if other.arguments else ""
                rival = module.action_title(name) + binding
                note = f"{action.name} is a timeout, and {rival} is enabled"
                return DisabledAction(action.name, None, (), None, note)
    index = module.actions.index(action)
    return _without_choices(lambda: _ActionProber(system, index, interned).refusal(step))


def failed_assertion(program: Program, trace: Trace) -> FalseGuard | None:
    """Return the `assert` that fails in the last step of `trace`, if that is an action's error."""
    step, module = trace.steps[-1], program.module
    if step.action is None or not (step.error or "").startswith("AssertionError"):
        return None
    system = TransitionSystem(program)
    with use_context(system.context):
        state = system.instances.intern_values(trace.states[trace.depth - 1])
    index = module.actions.index(module.action(step.action))
    return _without_choices(lambda: _ActionProber(system, index, state).assertion(step))


def _without_choices(work: Callable[[], _T]) -> _T:
    """Run `work` in a context in which `oneof` takes its first option and `print` is silent."""
    context = copy_context()
    context.run(current_run.set, false_guards.LoggedChoices(()))
    return context.run(work)


@frozen(slots=True)
class _Unbound:
    """The argument of a parameter for which its guard offers no value."""

    name: str


class _Absent(_Unbound):
    """A saved argument for which the state has no object; `name` is its text."""


class _Formatter(ObjectFormatter):
    def __call__(self, obj: PyObject, depth: int = 0) -> str:
        return obj.name if isinstance(obj, _Unbound) else super().__call__(obj, depth)


class _Odometer(false_guards.LoggedChoices):
    """An execution context that takes the next combination of choices in each run."""

    def __init__(self) -> None:
        super().__init__(())
        self._planned: list[int] = []
        self._taken: list[tuple[int, int]] = []
        """The index and the number of options of each choice of this run."""

    def choose(self, options: Sequence[object]) -> object:
        index = self._planned.pop(0) if self._planned else 0
        self._taken.append((index, len(options)))
        return false_guards.sorted_options(options)[index]

    def advance(self) -> bool:
        """Prepare the next run; return whether there is one."""
        taken = self._taken
        self._taken = []
        while taken and taken[-1][0] + 1 == taken[-1][1]:
            taken.pop()
        self._planned = [index for index, _ in taken]
        if taken:
            self._planned[-1] += 1
        return bool(taken)


class _TracedChoices(false_guards.LoggedChoices):
    """An execution context that repeats the choices of a step, or else takes the first option."""

    def __init__(self, program: Program, step: Step) -> None:
        super().__init__(step.choices)
        self._runtime = program.runtime

    def choose(self, options: Sequence[object]) -> object:
        value = next(self._choices, None)
        if self._runtime is not None:
            return self._runtime.chosen(options, value)
        ordered = false_guards.sorted_options(options)
        return next((option for option in ordered if to_value(option) == value), ordered[0])


class _ActionProber:
    """Runs one action on copies of one state, to see which guard stops it."""

    def __init__(
        self, system: TransitionSystem, index: int, state: InternedState, steps: NumberedSteps = ()
    ) -> None:
        program = system.program
        self._system, self._state, self._steps = system, state, steps
        self._to_value = to_value if program.runtime is None else program.runtime.value
        self._action = action = program.module.actions[index]
        self._names = [parameter.name for parameter in action.function.parameters]
        self._parameters = system.binder.parameters_of(index)
        self._run = (
            program.method(action.name)
            if program.runtime is None
            else program.runtime.plain_step(action.name)
        )
        self._show = _Formatter({})
        self._parse = program.parse or false_guards.parse_file
        self._is_generated_fault = bool(interrupted_instance(program.module.processes, action.name))
        self._instances: dict[Value, Instance] = {}
        if resumed := program.module.resumed(action.name):
            # Only the state has a value for a local that refers to an object in another field.
            values = system.instances.to_values(state)
            frames = values[program.module.field_names().index(resumed.process.name)]
            instances = resumed.process.instances(frames)
            self._instances = {instance.identifier: instance for instance in instances}

    def disabled(self, threads: Threads, enabled: Iterable[Arguments]) -> Iterator[DisabledAction]:
        """Yield an explanation for each process that has none of the `enabled` arguments."""
        position = self._grouping_position(threads)
        taken = {self._group(arguments, position, to_value) for arguments in enabled}
        if self._is_generated_fault or (taken and position is None):
            return
        groups: defaultdict[Value, list[Arguments]] = defaultdict(list)
        for arguments in self._bindings():
            group = self._group(arguments, position, self._to_value)
            instance = self._instance(arguments)
            is_elsewhere = instance is None or instance.place.action != self._action.name
            if group not in taken and not (self._instances and is_elsewhere):
                groups[group].append(arguments)
        if None in groups and (taken or len(groups) > 1):  # These have no value for the process.
            del groups[None]
        for group, bindings in groups.items():
            binding: Binding = ()
            if group is not None and position is not None:
                binding = ((self._names[position], self._to_value(bindings[0][position])),)
            yield self._explain(bindings, acting_process(threads, self._action, binding))

    def matching(self, matches: ArgumentTest) -> DisabledAction | None:
        """Explain the calls that `matches` accepts, if there are any."""
        bindings = [*self._matching_bindings(matches)]
        return self._explain(bindings, None) if bindings else None

    def refusal(self, step: Step) -> DisabledAction | None:
        """Explain a disabled step, with its own choices if it has all its arguments."""
        given, program = dict(step.arguments), self._system.program
        if len(given) < len(self._names):
            return self.matching(
                lambda values: given.items() <= dict(zip(self._names, values, strict=True)).items()
            )
        resumed = program.module.resumed(step.action, step.arguments)
        if resumed and all(resumed.name != known.name for known in self._instances.values()):
            note = f"there is no instance {resumed.name}"
            return DisabledAction(self._action.name, None, (), None, note)
        instance = self._system.instances.instance_over(self._state)
        arguments = self._saved_arguments(instance, [given[name] for name in self._names])
        context = copy_context()
        context.run(current_run.set, _TracedChoices(program, step))
        error = context.run(self._disabling_error, instance, arguments)
        return None if error is None else self._describe(arguments, error, None)

    def _saved_arguments(self, instance: PyObject, values: Sequence[Value]) -> Arguments:
        """Return the objects for a step's arguments, even those that no guard offers now."""
        program = self._system.program
        if program.runtime is None:
            pairs = zip(values, self._action.function.parameters, strict=True)
            return tuple(to_object(value, of.type, program.classes) for value, of in pairs)
        arguments = [*program.runtime.arguments(self._action.name, instance, values)]
        for position in range(len(arguments), len(values)):
            value = values[position]
            argument = _Absent(value.name) if isinstance(value, Atom) else value
            with suppress(Exception):  # The domain lacks the value, or raises.
                offered = self._parameters[position].candidates(ANY, instance, tuple(arguments))
                argument = next(obj for obj in offered if self._to_value(obj) == value)
            arguments.append(argument)
        return tuple(arguments)

    def assertion(self, step: Step) -> FalseGuard | None:
        """Take a step of this action again, and explain the `assert` that fails in it."""
        wanted = tuple(value for _, value in step.arguments)
        with suppress(Exception, Disabled):  # The error may be in the domain of a parameter.
            arguments = next(self._matching_bindings(lambda values: values == wanted))
            current_run.set(_TracedChoices(self._system.program, step))
            try:
                self._run(self._system.instances.instance_over(self._state), *arguments)
            except AssertionError as error:
                return false_guards.explain_assertion(error, self._show, self._parse)
        return None

    def _matching_bindings(self, matches: ArgumentTest) -> Iterator[Arguments]:
        complete = (binding for binding in self._bindings() if _Unbound not in map(type, binding))
        return (binding for binding in complete if matches(tuple(map(self._to_value, binding))))

    def _instance(self, arguments: Arguments) -> Instance | None:
        """Return the instance that these arguments identify, if the action is a process's."""
        if not self._instances or _Unbound in map(type, arguments):
            return None
        return self._instances.get(self._to_value(arguments[0]) if arguments else None)

    def _grouping_position(self, threads: Threads) -> int | None:
        if self._action.by is not None:
            return self._names.index(self._action.by.partition(".")[0])
        if self._action.actor or not self._parameters:
            return None
        first, is_thread = self._parameters[0], threads.parameter(self._action) is not None
        if first.has_guard_domain and not is_thread:
            return None
        values = (not first.has_guard_domain and first.scalars) or self._thread_values()
        if isinstance(values, range):  # `len` overflows on a huge one
            values = values[: _MAX_THREADS + 1]
        return 0 if values and len(values) <= _MAX_THREADS else None

    def _thread_values(self) -> Sequence[PyObject]:
        """Return the values of the first parameter, if they are of one plain type."""
        values: Sequence[PyObject] = ()
        with suppress(Exception):  # as in `_disabling_error`
            instance = self._system.instances.instance_over(self._state)
            values = self._parameters[0].candidates(ANY, instance, ())
        is_plain = len({*map(type, values)}) == 1 and isinstance(values[0], Enum | str | int)  # pyright: ignore[reportGeneralTypeIssues]
        return values if is_plain else ()

    def _group(
        self, arguments: Arguments, position: int | None, convert: Callable[[PyObject], Value]
    ) -> Value:
        if position is None or position >= len(arguments) or type(arguments[position]) is _Unbound:
            return None
        value = convert(arguments[position])
        if self._action.by is None:
            return value
        return self._action.acting_value([(self._names[position], value)])

    def _bindings(self) -> Iterator[Arguments]:
        """Yield all bindings; a parameter whose guard offers no value is `_Unbound`."""
        instance = self._system.instances.instance_over(self._state)

        def extend(earlier: Arguments) -> Iterator[Arguments]:
            if len(earlier) == len(self._parameters):
                yield earlier
                return
            values: Iterable[PyObject] = ()
            with suppress(Exception):  # as in `_disabling_error`
                values = self._parameters[len(earlier)].candidates(ANY, instance, earlier)
            for value in values or [_Unbound(self._names[len(earlier)])]:
                yield from extend((*earlier, value))

        return extend(())

    def _explain(self, bindings: list[Arguments], process: str | None) -> DisabledAction:
        stride = -(-len(bindings) // _MAX_TRIED)
        tried = bindings[::stride]
        runs = (
            (binding, error)
            for binding in tried
            for error in islice(self._disabling_errors(binding), _MAX_TRIED // len(tried))
        )
        arguments, error = max(runs, key=lambda run: self._progress(*run))
        return self._describe(arguments, error, process)

    def _describe(
        self, arguments: Arguments, error: Disabled | None, process: str | None
    ) -> DisabledAction:
        shown = tuple(zip(self._names, map(self._show, arguments), strict=True))
        instance = self._instance(arguments)
        if instance is not None and instance.place.action != self._action.name:
            note = f"{instance.name} is at {format_value(instance.frame)}"
            return DisabledAction(self._action.name, process, shown, None, note)
        if self._is_generated_fault:
            return DisabledAction(self._action.name, process, shown, None, DISABLED_FAULT)
        guard = (
            None if error is None else false_guards.explain_disabled(error, self._show, self._parse)
        )
        if guard is not None:
            guard = replace(guard, path=display_path(guard.path, self._system.program.module))
        if unbound := [argument.name for argument in arguments if type(argument) is _Unbound]:
            note = f"there is no value for `{unbound[0]}`"
        elif guard is None:
            note = _TIMEOUT_NOTE if self._action.timeout else "a guard is false"
        else:
            note = "there is nothing to choose from" if guard.text.startswith("oneof(") else ""
        awaited = None
        if instance is not None and error is not None and guard is not None:
            # The guard stands without it, whatever the user's objects do when they are inspected.
            with suppress(Exception):
                awaited = self._awaited(error, instance.place.label if guard.is_bundled else None)
        return DisabledAction(self._action.name, process, shown, guard, note, instance, awaited)

    def _awaited(self, error: Disabled, label: str | None) -> Awaited | None:
        found, module = false_guards.guard_receiver(error, self._parse), self._system.program.module
        if found is None:
            return None
        awaited = describe_awaited(module, *found, label, self._history())
        final = module.instances(self._steps[-1][1].state) if awaited.holders else ()
        ended = {instance.name for instance in final if instance.place.action is None}
        holders = (replace(holder, has_ended=holder.name in ended) for holder in awaited.holders)
        return replace(awaited, holders=tuple(holders))

    def _history(self) -> Iterator[tuple[int, Step, DebugCall]]:
        system, trace = self._system, Trace(tuple(step for _, step in self._steps))
        for index, (number, step) in reversed([*enumerate(self._steps)]):
            yield number, step, next(prepare_steps(system.program, trace, index, system.instances))

    def _progress(self, arguments: Arguments, error: Disabled | None) -> tuple[object, ...]:
        is_waiting = error is None and self._action.timeout
        unbound = sum(isinstance(argument, _Unbound) for argument in arguments)
        return (
            -unbound,
            is_waiting,
            () if error is None else false_guards.guard_progress(error, self._parse),
        )

    def _disabling_errors(self, arguments: Arguments) -> Iterator[Disabled | None]:
        """Yield what stops the call, for each combination of its choices."""
        context, choices = copy_context(), _Odometer()
        context.run(current_run.set, choices)
        instance_over = self._system.instances.instance_over
        yield context.run(self._disabling_error, instance_over(self._state), arguments)
        while choices.advance():
            yield context.run(self._disabling_error, instance_over(self._state), arguments)

    def _disabling_error(self, instance: PyObject, arguments: Arguments) -> Disabled | None:
        try:
            self._run(instance, *arguments)
        except Disabled as error:
            return error
        except Exception:  # noqa: BLE001  # An argument is unbound, or a waiting timeout raises.
            return None
        return None


def display_path(path: str, module: Module) -> str:
    """Return the absolute path of running code as reports show it."""
    functions = (
        module.init,
        *(declared.function for declared in (*module.actions, *module.claims)),
    )
    paths = {function.span.path for function in functions}
    shown = {known for known in paths if Path(known).name == Path(path).name}
    if len(shown) == 1:
        return shown.pop()
    return os.path.relpath(path) if Path(path).is_relative_to(Path.cwd()) else Path(path).name
