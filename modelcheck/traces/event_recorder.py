"""Record the events of a trace, by running its steps in CPython under a profile function."""

from __future__ import annotations

import inspect
from collections.abc import Collection, Hashable, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import dataclass, field, replace
from operator import attrgetter
from types import CodeType, FrameType
from typing import Final

from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.value_conversion import to_declared_value, to_value
from modelcheck.engines.replay import RejectedStep, replay_trace
from modelcheck.ir.graph_search import breadth_first
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import direct_callees
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value, sorted_canonically
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.semantics.trace import Event, Step, Trace
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject
from modelcheck.traces.debugger_setup import DebugCall, prepare_steps

_CALL_GUARANTEES: Final = ("linearizable", "sequentially_consistent")


@dataclass
class _RawEvent:
    """An event with Python objects; `arguments` has parameter names, and the process first."""

    history: PyObject
    name: str
    arguments: list[tuple[str, PyObject]]
    allowed: dict[str, list[PyObject]] = field(default_factory=dict[str, list[PyObject]])


class EventRecorder:
    """Records the calls of the methods with these code objects on a program's histories."""

    def __init__(self, program: Program, methods: Collection[CodeType]) -> None:
        self._program = program
        self._methods = frozenset(methods)
        self._types = _parameter_types(program.module)
        self._values: dict[Hashable, Value] = {}

    def with_events(self, trace: Trace, numbers: Sequence[int] | None = None) -> Trace:
        """Return the trace with the events of each step, or unchanged if they cannot be recorded.

        `numbers` has the number under which each step is reported, by default its index.
        """
        replayed = replay_trace(spec_model(self._program), trace)
        if isinstance(replayed, RejectedStep):
            return trace
        steps: list[Step] = []
        calls = prepare_steps(self._program, replayed.trace)
        for index, (step, call) in enumerate(zip(replayed.trace.steps, calls, strict=True)):
            events = self.record(step, call, index if numbers is None else numbers[index])
            if events is None:
                return trace
            steps.append(replace(trace.steps[index], events=events))
        return Trace(tuple(steps))

    def record(self, step: Step, call: DebugCall, number: int) -> tuple[Event, ...] | None:
        """Run the call of a replayed step; return its events, unless they cannot be recorded."""
        raw = self._run(call)
        if step.error is None and call.state() != step.state:
            return None
        try:
            return self._convert(raw, call, number)
        except (TypeError, UnsupportedObject):  # An argument is no value, such as a file.
            return None

    def _run(self, call: DebugCall) -> list[_RawEvent]:
        events: list[_RawEvent] = []
        outermost: list[FrameType] = []  # One event method may call another, which is no event.

        def profile(frame: FrameType, kind: str, _: object) -> None:
            if kind == "call" and frame.f_code in self._methods and not outermost:
                outermost.append(frame)
                events.append(_event_at_entry(frame))
            elif kind == "return" and frame in outermost:
                outermost.clear()
                last = events[-1]
                allowed = last.allowed.items()
                last.allowed = {
                    name: results for name, results in allowed if not getattr(last.history, name)()
                }

        call.run_quietly(profile)
        return events

    def _convert(self, raw: list[_RawEvent], call: DebugCall, number: int) -> tuple[Event, ...]:
        events: list[Event] = []
        for event in raw:
            if (path := self._path_of(event.history, call.instance)) is None:
                continue
            types = self._types.get(f"{path}.{event.name}", {})
            process, *others = (self._value(obj, types.get(name)) for name, obj in event.arguments)
            allowed = tuple(
                (name, tuple(sorted_canonically({self._value(obj, None) for obj in results})))
                for name, results in event.allowed.items()
            )
            events.append(
                Event(number, len(events), path, event.name, process, tuple(others), allowed)
            )
        return tuple(events)

    def _path_of(self, history: PyObject, instance: PyObject) -> str | None:
        for declared in self._program.module.histories:
            with suppress(AttributeError):  # `@init` raised before it set the attribute.
                if attrgetter(declared.path)(instance) is history:
                    return declared.path
        return None

    def _value(self, obj: PyObject, type_: Type | None) -> Value:
        """Convert an argument.  Objects that a history cannot distinguish get the same value."""
        runtime = self._program.runtime
        if runtime is not None:
            value = runtime.value(obj)
        else:
            value = to_value(obj) if type_ is None else to_declared_value(obj, type_)
        try:
            return self._values.setdefault((type(obj), obj), value)
        except TypeError:  # unhashable
            return value


def _event_at_entry(frame: FrameType) -> _RawEvent:
    """Read an event from the frame of its method, copying what the step may go on to mutate."""
    names, variadic, keywords, values = inspect.getargvalues(frame)
    (_, history), *arguments = ((name, values[name]) for name in names)
    event = _RawEvent(history, frame.f_code.co_name, arguments)
    if variadic is not None and keywords is not None:  # `call`
        process, (_, method) = arguments
        bound = signature_of(method).bind(None, *values[variadic], **values[keywords])
        rest = (method.__name__, *bound.args[1:], *bound.kwargs.values())
        arguments = [process, *(("", value) for value in rest)]
    if event.name in {"multicast", "submit_to"}:  # The destinations may be a sort or a range.
        arguments[-1] = "", frozenset(values["destinations"])
    event.arguments = [
        (n, obj if isinstance(obj, Hashable) else deepcopy(obj)) for n, obj in arguments
    ]
    if event.name == "respond":
        event.allowed = _allowed_results(history, *(value for _, value in arguments))
    return event


def _allowed_results(
    history: PyObject, process: PyObject, result: PyObject
) -> dict[str, list[PyObject]]:
    """Return the results that would keep each guarantee that holds so far."""
    try:
        return {
            name: _decoded(history.allowed_results(process, name), result)
            for name in _CALL_GUARANTEES
            if history.is_promised(name) and getattr(history, name)()
        }
    except Exception:  # noqa: BLE001  # `respond` is about to raise the error of the step.
        return {}


def _decoded(results: Collection[PyObject], actual: PyObject) -> list[PyObject]:
    """Undo `make_result`, by analogy with the actual result; return none if one is nested."""
    decoded: list[PyObject] = []
    for result in results:
        items: PyObject = result.values() if isinstance(result, Mapping) else result
        if isinstance(result, (Mapping, tuple)) and tuple in map(type, items):
            return []
        if isinstance(actual, bool) and result in (0, 1):
            decoded.append(bool(result))
        else:
            decoded.append(
                [*result] if type(result) is tuple and type(actual) is not tuple else result
            )
    return decoded


def _parameter_types(module: Module) -> dict[str, dict[str, Type]]:
    """Return the types of the parameters of all helpers, by helper and name."""
    if not module.has_bodies:
        return {}
    functions = breadth_first(module.transition_functions(), direct_callees, key=id)
    return {
        f.name: {parameter.name: parameter.type for parameter in f.parameters} for f in functions
    }
