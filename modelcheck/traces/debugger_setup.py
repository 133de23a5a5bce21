"""Set up one step of a trace, or a claim at its end, to be run under a debugger."""

from __future__ import annotations

import io
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, redirect_stderr, redirect_stdout
from contextvars import Context, copy_context
from dataclasses import replace
from functools import partial
from operator import attrgetter
from types import FrameType

from modelcheck.engines.python.choice_enumeration import InstanceFactory
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.state_proxies import counterpart
from modelcheck.engines.python.transition_system import ActionPredicates, TransitionSystem
from modelcheck.engines.python.value_conversion import to_object, to_value
from modelcheck.engines.replay import RejectedStep, replay_trace
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.ir.stmt import Function
from modelcheck.ir.values import Value
from modelcheck.lang.import_scope import import_scope
from modelcheck.lang.intrinsics import OutsideRunError, current_run
from modelcheck.lang.order import place_of
from modelcheck.semantics.trace import Binding, State, Trace
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.profilers import restore_profiler
from modelcheck.tier_runtime.structure import PyObject


@frozen
class DebugCall:
    """A method that is ready to be called as `context.run(method, *arguments)`.

    `instance`, to which `method` is bound, has all its fields thawed from the state before the
    step, or from the state in which a claim is evaluated; for `@init` it has none yet.  In
    `context`, `oneof` repeats the trace's choices and then takes first options, and `old(...)`
    reads the state before the step.
    """

    instance: PyObject
    method: Callable[..., object]
    arguments: tuple[PyObject, ...]
    context: Context
    state: Callable[[], State | None]
    """Returns the current state of `instance`, or `None` while a field has no value."""

    @property
    def import_scope(self) -> AbstractContextManager[None]:
        """The scope in which to make the call."""
        return import_scope(type(self.instance))

    def run_quietly(self, profile: Callable[[FrameType, str, object], None] | None = None) -> None:
        """Make the call under `sys.setprofile(profile)`, and discard its output and its error."""
        previous, output = sys.getprofile(), io.StringIO()
        with self.import_scope, redirect_stdout(output), redirect_stderr(output):
            sys.setprofile(profile)
            try:
                self.context.run(self.method, *self.arguments)
            except (LimitExceeded, KeyboardInterrupt):
                raise
            except BaseException:  # noqa: BLE001  # the trace has the error, even a `SystemExit`
                return
            finally:
                restore_profiler(previous)


def prepare_step(program: Program, trace: Trace, number: int) -> DebugCall | RejectedStep:
    """Replay `trace` up to step `number`, 0 being `@init`, and prepare to run that step.

    Requires: 0 <= `number` <= the depth of the trace.
    """
    replayed = replay_trace(spec_model(program), replace(trace, steps=trace.steps[: number + 1]))
    if isinstance(replayed, RejectedStep):
        return replayed
    return next(prepare_steps(program, replayed.trace, number))


def prepare_steps(
    program: Program, trace: Trace, first: int = 0, instances: InstanceFactory | None = None
) -> Iterator[DebugCall]:
    """Prepare to run each step of a replayed trace, from step `first`."""
    module, instances = program.module, instances or TransitionSystem(program).instances
    for number, step in enumerate(trace.steps[first:], first):
        function = module.init if step.action is None else module.action(step.action).function
        before = trace.steps[number - 1].state if number else None
        context = _ReplayContext(program, instances, step.choices)
        yield context.prepare(function, step.arguments, before, before)


def prepare_claim(
    program: Program, trace: Trace, name: str, binding: Binding
) -> DebugCall | RejectedStep:
    """Replay `trace`, and prepare to evaluate the claim `name` on its last state or step.

    A refinement mapping is given a blank abstract instance to fill.
    Requires: the last step of the trace is not an evaluation error.
    """
    replayed = replay_trace(spec_model(program), trace)
    if isinstance(replayed, RejectedStep):
        return replayed
    steps = replayed.trace.steps
    context = _ReplayContext(program, TransitionSystem(program).instances, ())
    if (abstract := program.abstract.get(name)) is not None:
        call = context.prepare(program.module.refinement(name).function, (), steps[-1].state, None)
        return replace(call, arguments=(TransitionSystem(abstract).instances.blank_instance(),))
    claim = next(claim for claim in program.module.claims if claim.name == name)
    before = steps[-2].state if replayed.trace.depth else None
    return context.prepare(claim.function, binding, steps[-1].state, before)


def prepare_state(
    program: Program, instances: InstanceFactory, state: State, before: State | None = None
) -> DebugCall:
    """Prepare a new copy of `state`, for a call whose method the caller replaces."""
    return _ReplayContext(program, instances, ()).prepare(None, (), state, before)


class _ReplayContext:
    """An execution context that repeats a trace's choices; `old(...)` returns `previous`."""

    def __init__(
        self, program: Program, instances: InstanceFactory, choices: Sequence[Value]
    ) -> None:
        self._program, self._instances, self._choices = program, instances, list(choices)
        self._predicates = ActionPredicates(program, instances)
        self.previous: PyObject = None

    def prepare(
        self, function: Function | None, binding: Binding, state: State | None, before: State | None
    ) -> DebugCall:
        """Return the call of `function` in this context, on `state`; `old(...)` reads `before`."""
        program, instances = self._program, self._instances
        instance = instances.blank_instance() if state is None else self._thawed_instance(state)
        if before is not None:
            self.previous = self._thawed_instance(before)
        context = copy_context()
        context.run(current_run.set, self)
        values_now = partial(instances.unchecked_values, instance)
        if function is None:
            return DebugCall(instance, object, (), context, values_now)
        # A spec whose fields all have defaults needs no `@init`.
        has_method = state is not None or hasattr(instance, function.name)
        values = [value for _, value in binding]
        if program.runtime is None:
            pairs = zip(values, function.parameters, strict=False)
            arguments = tuple(
                to_object(value, parameter.type, program.classes) for value, parameter in pairs
            )
        else:
            arguments = program.runtime.arguments(function.name, instance, values)
        method = attrgetter(function.name if has_method else "__init__")(instance)
        return DebugCall(instance, method, arguments, context, values_now)

    def _thawed_instance(self, state: State) -> PyObject:
        instance = self._instances.instance_over(self._instances.intern_values(state))
        for field in self._program.module.fields:
            path, _, name = field.name.rpartition(".")
            owner = attrgetter(path)(instance) if path else instance
            setattr(owner, name, getattr(owner, name))
        return instance

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        recorded = self._choices.pop(0) if self._choices else None
        if self._program.runtime is not None:
            return self._program.runtime.chosen(options, recorded)
        ordered = sorted(options, key=place_of)
        return next((option for option in ordered if to_value(option) == recorded), ordered[0])

    def before(self, state: PyObject) -> PyObject:
        if self.previous is None:
            message = "old(...) speaks of a step, and there is none before the initial state"
            raise OutsideRunError(message)
        return counterpart(state, self.previous)

    def happened(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        if action is None or self.previous is None:
            return self.previous is not None
        return self._predicates.happened(self.previous, action, first)

    def possible(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        return self._predicates.possible(action, first)
