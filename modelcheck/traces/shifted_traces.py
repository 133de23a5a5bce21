"""Convert traces and results between a spec and its shift-normalised form."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import fields, is_dataclass, replace
from typing import Any, TypeVar, cast

from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.replay import RejectedStep, final_hits, replay_trace
from modelcheck.ir.monotonic import monotonic_sorts
from modelcheck.ir.stmt import Parameter
from modelcheck.ir.temporal import Temporal
from modelcheck.ir.types import MonotonicSort
from modelcheck.ir.values import Value
from modelcheck.lang import eventually, implies
from modelcheck.passes.parameter_tracking import (
    IS_FIXED,
    TRACKED_VALUE,
    Untrackable,
    monotonic_positions,
    track_parameter,
)
from modelcheck.passes.shift_normalisation import normalise_shifts, shift_fields
from modelcheck.results.analyses import TraceAnalysis
from modelcheck.results.verdict import (
    Future,
    LassoLoop,
    RefinementViolation,
    Spin,
    Violated,
)
from modelcheck.semantics.shifts import binding_sorts, cycle_shift, shift_binding, shift_state
from modelcheck.semantics.trace import Binding, Step, Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

_T = TypeVar("_T")
_Base = dict["MonotonicSort", int]
"""For each sort, the real value that 0 stands for in a normalised state."""

_TRACKING_CHOICES = 2
"""The choices that tracking a parameter adds to `@init`."""


class NormalisedProgram:
    """A spec, and as `program` its form whose states are identified modulo shifts."""

    def __init__(
        self, real: Program, claim: Temporal | None = None, value: int | None = None
    ) -> None:
        """Track the monotonic parameter of `claim`, if given; see `track_parameter`."""
        self.real, self._claim = real, claim
        module = real.module if claim is None else track_parameter(real.module, claim, value)
        self.program = replace(real, module=normalise_shifts(module))
        if claim is not None and (tracked := module.tracked) is not None:
            method, at = real.method(claim.name), tracked.position

            def tracking_claim(spec: PyObject, *others: object) -> object:
                value = getattr(spec, TRACKED_VALUE.name)
                formula: PyObject = method(spec, *others[:at], value, *others[at:])
                return implies(eventually(lambda: getattr(spec, IS_FIXED.name)), formula)

            self.program = replace(self.program, overrides={claim.name: tracking_claim})

    def to_real(self, result: _T) -> _T:
        """Return any result, or part of one, with traces that the spec's own class has replayed.

        Raises: `InternalError` if it rejects a step.
        """
        return cast("_T", self._convert(result))

    def _convert(self, node: object) -> object:
        match node:
            case Trace():
                return self._real_trace(node)
            case Violated():
                return self._real_violation(node)
            case tuple():
                return tuple(map(self._convert, cast("tuple[object, ...]", node)))
            case _ if is_dataclass(node) and ".results." in type(node).__module__:
                parts = {
                    part.name: self._convert(getattr(node, part.name)) for part in fields(node)
                }
                return replace(cast("Any", node), **parts)
            case _:
                return node

    def real_steps(self, steps: Iterable[Step]) -> list[tuple[Step, _Base]]:
        """Return each step of a trace in real numbers, without its choices, and its base."""
        converted: list[tuple[Step, _Base]] = []
        base: _Base = {}
        previous = None
        for step in steps:
            real, base = self._real_step(previous, step, base)
            converted.append((real, base))
            previous = step
        return converted

    def _real_step(self, previous: Step | None, step: Step, base: _Base) -> tuple[Step, _Base]:
        module = self.real.module
        arguments = shift_binding(self._parameters(step.action), step.arguments, base)
        if step.error is None and (previous is None or previous.state != step.state):
            base = {
                sort: base.get(sort, 0) + cast("int", self._read(step, shift_fields(sort)[0].name))
                for sort in monotonic_sorts(module)
            }
        state = None if step.state is None else shift_state(module, step.state, base)
        return replace(step, arguments=arguments, choices=(), state=state), base

    def _read(self, step: Step, name: str) -> Value:
        names = self.program.module.field_names()
        return dict(zip(names, step.state or (), strict=False)).get(name)

    def _parameters(self, name: str | None) -> tuple[Parameter, ...]:
        actions = self.real.module.actions
        return next((action.function.parameters for action in actions if action.name == name), ())

    def _real_trace(self, trace: Trace) -> Trace:
        first, *others = (step for step, _ in self.real_steps(trace.steps))
        tracked, choices = self.program.module.tracked, trace.steps[0].choices
        if tracked is not None and tracked.value is None and first.error is None:
            choices = choices[:-_TRACKING_CHOICES]
        steps = replace(first, choices=choices), *others
        replayed = replay_trace(spec_model(self.real), Trace(steps))
        if isinstance(replayed, RejectedStep):
            message = f"step {replayed.step} of a shifted trace: {replayed.reason.message}"
            raise InternalError(message)
        return replayed.trace

    def _real_violation(self, violated: Violated) -> Violated:
        trace, bases = self._real_trace(violated.trace), self.real_steps(violated.trace.steps)
        message, binding, loop = violated.message, violated.binding, violated.loop
        if trace.steps[-1].error is not None:
            message = trace.steps[-1].error
        elif (raiser := violated.raising_claim) is not None:
            hits = final_hits(spec_model(self.real), trace)
            message = next((hit.message for hit in hits if hit.raiser == raiser), message)
        elif violated.unmatched is not None:
            violated = replace(violated, unmatched=self._real_unmatched(violated, trace))
        elif self._claim is not None and (tracked := self.program.module.tracked) is not None:
            value = next(
                cast("int", self._read(step, TRACKED_VALUE.name)) + base[tracked.sort]
                for step, (_, base) in zip(violated.trace.steps, bases, strict=True)
                if self._read(step, IS_FIXED.name)
            )
            at = tracked.position
            binding = (*binding[:at], (self._claim.parameters[at].name, value), *binding[at:])
        if loop is not None:
            loop = self._real_loop(loop, trace, bases[loop.start][1])
        if violated.future is not None:  # a state has many shifts, so these are only samples
            states = (
                shift_state(self.real.module, state, bases[-1][1])
                for state in violated.future.states
            )
            violated = replace(violated, future=Future(tuple(states), is_complete=False))
        return replace(violated, trace=trace, binding=binding, message=message, loop=loop)

    def _real_unmatched(self, violated: Violated, trace: Trace) -> RefinementViolation | None:
        """Return the real abstract step of the refinement that the normalised trace violates."""
        hits = final_hits(spec_model(self.program), violated.trace)
        name = next(hit.name for hit in hits if hit.unmatched == violated.unmatched)
        return next(
            hit.unmatched for hit in final_hits(spec_model(self.real), trace) if hit.name == name
        )

    def _real_loop(self, loop: LassoLoop, trace: Trace, base: _Base) -> LassoLoop:
        rises = cycle_shift(self.real.module, trace, loop.start)

        def real_spin(spin: Spin | None) -> Spin | None:
            """Drop choices that may hold normalised numbers."""
            if spin is None or all(isinstance(choice, bool | str) for choice in spin.choices):
                return spin
            return replace(spin, choices=())

        witnesses = (
            replace(witness, binding=binding, spin=real_spin(witness.spin))
            for witness in loop.fair
            if (binding := self.cycle_binding(witness.name, witness.binding, base, rises))
            is not None
        )
        return replace(loop, fair=tuple(witnesses))

    def cycle_binding(
        self, action: str, binding: Binding, base: _Base, rises: _Base
    ) -> Binding | None:
        """Return an action's real arguments in a cycle, or `None` if it leaves them behind."""
        parameters = self._parameters(action)
        if not binding_sorts(parameters, (value for _, value in binding)).isdisjoint(rises):
            return None
        return shift_binding(parameters, binding, base) if parameters else binding

    def normalise_trace(self, trace: Trace) -> Trace:
        """Return the trace of `program` for a trace that the real spec allows."""
        model = spec_model(self.program)
        names = [action.name for action in model.signature.actions]
        steps: list[Step] = []
        base: _Base = {}
        state: PyObject = None
        with model.activate():
            for real in trace.steps:
                options = (
                    [model.find_transition(INIT_ACTION, (), real.choices, None)]
                    if real.action is None
                    else list(model.action_successors(names.index(real.action), state))
                )
                for transition in filter(None, options):
                    step = model.to_step(transition)
                    converted, after = self._real_step(steps[-1] if steps else None, step, base)
                    if (converted.arguments, converted.state) == (real.arguments, real.state):
                        state, base = cast("PyObject", transition.target), after  # pyright: ignore[reportUnnecessaryCast]
                        steps.append(step)
                        break
                else:
                    message = f"step {len(steps)} has no counterpart modulo shifts"
                    raise InternalError(message)
        return Trace(tuple(steps))


@frozen
class NormalisedCounterexample:
    """A trace of `normalised.program`, with the binding that the claim has there."""

    normalised: NormalisedProgram
    trace: Trace
    binding: Binding
    rises: _Base

    def real_analysis(self, analysis: TraceAnalysis) -> TraceAnalysis:
        """Return an analysis of this trace in real numbers."""
        normalised, point = self.normalised, analysis.point_of_no_return
        bases = [base for _, base in normalised.real_steps(self.trace.steps)]
        starved = tuple(
            replace(action, arguments=arguments)
            for action in analysis.starved
            for base in [bases[action.enabled_after]]
            if (
                arguments := normalised.cycle_binding(
                    action.action, action.arguments, base, self.rises
                )
            )
            is not None
        )
        if point is not None and isinstance(minimised := analysis.minimised.verdict, Violated):
            kept = (step.number for step in analysis.necessary_steps)
            stem = minimised.trace.steps[: sum(number < point.number for number in (0, *kept))]
            traces = (
                normalised.to_real(Trace(stem + alternative)) for alternative in point.alternatives
            )
            point = replace(point, alternatives=tuple(trace.steps[len(stem) :] for trace in traces))
        return replace(normalised.to_real(analysis), point_of_no_return=point, starved=starved)


def normalise_counterexample(
    program: Program, trace: Trace, name: str, binding: Binding, loop: int | None
) -> NormalisedCounterexample | None:
    """Return a counterexample modulo shifts, or `None` if it is to be examined as it is.

    Then a rising cycle closes, and the searches for continuations are finite.
    Requires: the spec allows the trace.
    """
    module = program.module
    if module.normalised or not monotonic_sorts(module) or trace.steps[-1].error is not None:
        return None
    rises = cycle_shift(module, trace, trace.depth if loop is None else loop)
    if loop is not None and loop < trace.depth and not rises:  # it closes already
        return None
    claim = next(
        (claim for claim in module.temporal if claim.name == name and monotonic_positions(claim)),
        None,
    )
    value = None
    if claim is not None:
        if len(binding) != len(claim.parameters):
            return None
        at = monotonic_positions(claim)[0]
        value, binding = cast("int", binding[at][1]), binding[:at] + binding[at + 1 :]
    try:
        normalised = NormalisedProgram(program, claim, value)
    except Untrackable:
        return None
    return NormalisedCounterexample(normalised, normalised.normalise_trace(trace), binding, rises)
