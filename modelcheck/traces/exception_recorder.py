"""Record the exceptions that the steps of a trace raise and catch, by running them again.

The hooks of `tier_runtime/failed_guards.py` report each handler that takes an exception.  In a
process, a `raise` or a `throw` may be a jump without an exception.  That leaves a `RaiseNote` at
each `try` that it reaches, and the last one has the handler.
"""

from __future__ import annotations

from dataclasses import replace
from traceback import walk_tb
from types import FrameType

from modelcheck.engines.python.call_stack import is_user_code
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.replay import RejectedStep, replay_trace
from modelcheck.semantics.trace import Raised, Step, Trace
from modelcheck.tier_runtime.failed_guards import CodeLine, RaiseNote, exception_observer
from modelcheck.traces.debugger_setup import DebugCall, prepare_steps
from modelcheck.traces.disabled_actions import display_path
from modelcheck.traces.formatter import ObjectFormatter


def with_exceptions(program: Program, trace: Trace) -> Trace:
    """Return the trace with `Step.raised` filled in, or unchanged if it cannot be replayed."""
    replayed = replay_trace(spec_model(program), trace)
    if isinstance(replayed, RejectedStep):
        return trace
    runs = zip(replayed.trace.steps, prepare_steps(program, replayed.trace), strict=True)
    found = [record_exceptions(program, step, call) for step, call in runs]
    pairs = zip(trace.steps, found, strict=True)
    return Trace(tuple(replace(step, raised=raised) for step, raised in pairs))


def record_exceptions(program: Program, step: Step, call: DebugCall) -> tuple[Raised, ...]:
    """Run the call of a replayed step, and return its exceptions without repetitions."""
    observer = _Observer(program)
    call.context.run(exception_observer.set, observer)
    call.run_quietly()
    is_same_run = step.error is not None or call.state() == step.state
    return tuple(dict.fromkeys(observer.raised)) if is_same_run else ()


class _Observer:
    """Collects the exceptions of one step."""

    def __init__(self, program: Program) -> None:
        self._module = program.module
        self._to_value = to_value if program.runtime is None else program.runtime.value
        self.raised: list[Raised] = []
        self._held: dict[tuple[FrameType, str], int | None] = {}
        """The index in `raised` of the exception that each `try` of a process has last received."""

    def catch(
        self, error: BaseException, frame: FrameType, handler: CodeLine | None, variable: str = ""
    ) -> None:
        place = self._place(frame, ("", frame.f_lineno))
        for inner, line in walk_tb(error.__traceback__):  # The last one in the user's code wins.
            if is_user_code(inner):
                place = self._place(inner, ("", line))
        text = ObjectFormatter({})(error).removesuffix("()")
        self._held[frame, variable] = len(self.raised)
        self.raised.append(Raised(text, place, handler and self._place(frame, handler)))

    def jump(self, note: RaiseNote, frame: FrameType) -> None:
        handler = note.handler and self._place(frame, note.handler)
        # There is none if an earlier step has raised it.
        index = self._held.get((frame, note.source)) if note.source else None
        if note.place is not None:
            # The note of a bare `raise` may have only a base class.
            name = note.name if index is None else self.raised[index].exception
            place, index = self._place(frame, note.place), len(self.raised)
            self.raised.append(Raised(name, place, handler, self._victim(note, frame)))
        elif index is not None:
            self.raised[index] = replace(self.raised[index], handler=handler)
        self._held[frame, note.variable] = index

    def _victim(self, note: RaiseNote, frame: FrameType) -> str | None:
        if not note.victim:
            return None
        process = next(x for x in self._module.processes if x.name == note.victim)
        return process.instance_name(self._to_value(frame.f_locals.get(process.parameter or "")))

    def _place(self, frame: FrameType, code_line: CodeLine) -> tuple[str, int]:
        path, line = code_line
        return path or display_path(frame.f_code.co_filename, self._module), line
