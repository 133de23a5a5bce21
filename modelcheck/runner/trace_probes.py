"""Run code on copies of the states of a trace, in whichever way the spec stores its states."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, TypeAlias, cast

from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.replay import replay_transitions
from modelcheck.ir.values import Record, format_value
from modelcheck.report.traces.record_display import record_display
from modelcheck.runner.spec_loading import PreparedSpec, path_model
from modelcheck.source.quoting import escape_controls
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.traces.debugger_setup import DebugCall, prepare_claim, prepare_state
from modelcheck.traces.false_guards import explain_claim_call, parse_file
from modelcheck.traces.formatter import ObjectFormatter

if TYPE_CHECKING:
    from modelcheck.engines.model import Transition
    from modelcheck.results.state_analysis import Clause
    from modelcheck.results.verdict import Violated
    from modelcheck.semantics.trace import Trace

StateCopier: TypeAlias = Callable[[int], DebugCall]
"""Returns a new instance in the state after a step, as a call whose method is to be replaced."""


@contextmanager
def state_copier(spec: PreparedSpec, trace: Trace) -> Generator[StateCopier]:
    """Yield the copier for `trace`.  Requires: if states are paths, the spec allows the trace."""
    if not spec.has_path_states:
        program, states = spec.program, trace.states
        instances = TransitionSystem(program).instances
        yield lambda number: prepare_state(program, instances, states[number])
        return
    model = path_model(spec)
    transitions = cast("tuple[Transition, ...]", replay_transitions(model, trace))

    def run_path(number: int) -> DebugCall:
        run = model.run(transitions[number].target.path)
        return DebugCall(run.instance, object, (), run.context, lambda: run.display().state())

    with model.activate():
        yield run_path


class _RecordFormatter(ObjectFormatter):
    """Formats a tuple or frozen record as the steps of a trace show it."""

    def __call__(self, obj: PyObject, depth: int = 0) -> str:
        with suppress(TypeError, RecursionError):  # It is mutable, or no value of the language.
            hash(obj)
            if isinstance(value := to_value(obj), Record):
                return escape_controls(format_value(value))
        return super().__call__(obj, depth)


def failing_clauses(spec: PreparedSpec, name: str, violated: Violated) -> tuple[Clause, ...]:
    """Return the clauses that lead to the element for which an invariant is false, if any.

    If states are paths, there are none for a claim with parameters.
    """
    program, trace = spec.program, violated.trace
    found: list[Clause] = []

    def explain(method: Callable[..., object], *arguments: object) -> None:
        parse = program.parse or parse_file
        with record_display(program.module, trace.steps).applied():
            found.extend(explain_claim_call(method, arguments, _RecordFormatter({}), parse))

    with state_copier(spec, trace) as copy_state:
        if spec.has_path_states:
            call = copy_state(trace.depth)
            call = replace(call, method=attrgetter(name)(call.instance))
        else:
            call = cast("DebugCall", prepare_claim(program, trace, name, violated.binding))
        replace(call, method=partial(explain, call.method)).run_quietly()
    return tuple(found)
