"""Set up one step of a trace, or a claim at its end, to be run under a debugger."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextvars import Context, copy_context
from dataclasses import dataclass, replace
from operator import attrgetter

from modelcheck.explicit.cpython.action_predicates import ActionPredicates
from modelcheck.explicit.cpython.execution import InstanceFactory
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.spec_model import spec_model
from modelcheck.explicit.cpython.value_conversion import PyObject, to_object, to_value
from modelcheck.explicit.traces.replay import Refused, replay
from modelcheck.ir.stmt import Function
from modelcheck.ir.values import Value
from modelcheck.lang.order import place_of
from modelcheck.lang.running import OutsideRunError, current_run
from modelcheck.semantics.trace import Binding, State, Trace


@dataclass(frozen=True)
class DebugCall:
    """A body about to run: `context.run(method, *arguments)` runs it once.

    `instance`, whose `method` it is, is over the state before the step, or over the state that
    a claim is asked of, all its fields thawed; before the initial state it has no field yet.
    In `context` every `oneof` takes what the trace has, and the first option where the trace
    has none; `old(...)` gives the state before the step.
    """

    instance: PyObject
    method: Callable[..., object]
    arguments: tuple[PyObject, ...]
    context: Context
    state: Callable[[], State | None]
    """Gives the state that `instance` is in by now; `None` while a field has no value."""


def prepare_step(program: Program, trace: Trace, number: int) -> DebugCall | Refused:
    """Make step `number` of `trace` ready to be run, 0 being the initial state.

    The trace up to there is replayed: `Refused` if that fails.
    Requires: 0 <= `number` <= the depth of the trace.
    """
    replayed = replay(spec_model(program), replace(trace, steps=trace.steps[: number + 1]))
    if isinstance(replayed, Refused):
        return replayed
    step = replayed.trace.steps[number]
    module = program.module
    function = module.init if step.action is None else module.action(step.action).function
    before = replayed.trace.steps[number - 1].state if number else None
    return _entry(program, function, step.arguments, before, _ReplayContext(step.choices, before))


def prepare_claim(
    program: Program, trace: Trace, name: str, binding: Binding
) -> DebugCall | Refused:
    """Make the claim `name` ready to be asked of the last state of `trace`, or of its last step.

    A mapping is made ready to map that state, to an abstract one that has no field yet.
    The trace is replayed: `Refused` if that fails.
    Requires: the last step of the trace completes.
    """
    replayed = replay(spec_model(program), trace)
    if isinstance(replayed, Refused):
        return replayed
    steps = replayed.trace.steps
    before = steps[-2].state if replayed.trace.depth else None
    abstract = program.abstract.get(name)
    if abstract is not None:
        run = _ReplayContext((), None)
        mapping = program.module.refinement(name).function
        entry = _entry(program, mapping, (), steps[-1].state, run)
        return replace(entry, arguments=(InstanceFactory(abstract).blank(),))
    claim = next(each for each in program.module.claims if each.name == name)
    return _entry(program, claim.function, binding, steps[-1].state, _ReplayContext((), before))


def _entry(
    program: Program, function: Function, binding: Binding, state: State | None, run: _ReplayContext
) -> DebugCall:
    instances = InstanceFactory(program)
    instance = instances.blank() if state is None else _thawed(program, instances, state)
    if run.before_it is not None:
        run.previous = _thawed(program, instances, run.before_it)
    run.ways = ActionPredicates(program, instances)
    context = copy_context()
    context.run(current_run.set, run)
    pairs = zip(binding, function.parameters, strict=False)
    return DebugCall(
        instance,
        attrgetter(function.name)(instance),
        tuple(to_object(value, each.type, program.classes) for (_, value), each in pairs),
        context,
        lambda: instances.values_left(instance),
    )


def _thawed(program: Program, instances: InstanceFactory, state: State) -> PyObject:
    instance = instances.over(instances.packed(state))
    for each in program.module.fields:
        path, _, name = each.name.rpartition(".")
        owner = attrgetter(path)(instance) if path else instance
        setattr(owner, name, getattr(owner, name))
    return instance


class _ReplayContext:
    """A run that makes the choices of a trace; `previous` is what `old(...)` gives."""

    def __init__(self, choices: tuple[Value, ...], before_it: State | None) -> None:
        self._choices = list(choices)
        self.before_it = before_it
        self.previous: PyObject = None
        self.ways: ActionPredicates | None = None
        """What actions lead to; there from when the run is entered."""

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        recorded = self._choices.pop(0) if self._choices else None
        ordered = sorted(options, key=place_of)
        return next((each for each in ordered if to_value(each) == recorded), ordered[0])

    def before(self, state: PyObject) -> PyObject:  # there is one spec in a run
        if self.previous is None:
            message = "old(...) speaks of a step, and there is none before the initial state"
            raise OutsideRunError(message)
        return self.previous

    def happened(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        if action is None or self.previous is None or self.ways is None:
            return self.previous is not None
        return self.ways.happened(self.previous, action, first)

    def possible(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        return self.ways is not None and self.ways.possible(action, first)
