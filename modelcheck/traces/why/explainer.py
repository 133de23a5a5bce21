"""Explain a counterexample: its minimal subtrace and its point of no return."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Final

from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.temporal import Temporal
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.results.analyses import NecessaryStep, TraceAnalysis
from modelcheck.results.analyses import PointOfNoReturn as ReportedPoint
from modelcheck.results.verdict import Limits, PropertyResult, Reason, Violated
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.traces.shifted_traces import normalise_counterexample
from modelcheck.traces.why import avoidability, delta_debugging, oracles

DEFAULT_STATE_LIMIT: Final = 5000
"""The number of states that an explanation may visit, unless a limit is given."""


def explain(
    program: Program, trace: Trace, name: str, binding: Binding, loop: int | None, limits: Limits
) -> TraceAnalysis | None:
    """Explain how a trace violates the claim, or reaches the cover, `name`; else `None`.

    `binding` and `loop` apply to temporal claims. The depth limit is ignored.

    Requires: the trace replays in CPython.
    """
    if (shifted := normalise_counterexample(program, trace, name, binding, loop)) is not None:
        analysis = explain(
            shifted.normalised.program, shifted.trace, name, shifted.binding, loop, limits
        )
        return None if analysis is None else shifted.real_analysis(analysis)
    system, deadline = TransitionSystem(program), Deadline.start(limits)
    max_states = DEFAULT_STATE_LIMIT if limits.states is None else limits.states
    with use_context(system.context):
        oracle = _make_oracle(system, name, binding, max_states, is_lasso=loop is not None)
        reducer = delta_debugging.TraceReducer(system, trace, loop)
        subtrace = oracle.witness_prefix(reducer.replay_all())
        if subtrace is None:
            return None
        work = _PartialExplanation(subtrace)
        stopped: Reason | None = None
        try:
            deadline.run_with_limits(lambda: work.compute(system, reducer, oracle))
        except STOP_EXCEPTIONS as end:
            stopped = stop_reason(end)
        return _build_analysis(system, reducer, oracle, work, stopped)


def first_doomed_step(program: Program, result: PropertyResult, violated: Violated) -> int | None:
    """Return the first step after which every extension of the trace violates the claim.

    Return `None` if the violation is avoidable until the end, or if deciding that takes more than
    `DEFAULT_STATE_LIMIT` states.

    Requires: the trace replays in CPython.
    """
    with _replayed(program, result.name, violated) as (oracle, subtrace):
        if subtrace is None or oracle.viability is None:
            return None
        with suppress(avoidability.ViabilityUnknown):
            point = avoidability.find_point_of_no_return(subtrace.transitions, oracle.viability)
            if point is not None and point.is_first:
                return (0, *subtrace.step_numbers)[point.position]
    return None


def is_counterexample(program: Program, name: str, violated: Violated) -> bool:
    """Return whether a trace or lasso violates the claim `name`.

    Requires: the trace replays in CPython.
    """
    with _replayed(program, name, violated) as (_, subtrace):
        return subtrace is not None


@contextmanager
def _replayed(
    program: Program, name: str, violated: Violated
) -> Generator[tuple[oracles.Oracle, delta_debugging.Subtrace | None]]:
    """Activate a system; give the claim's oracle, and the prefix that violates it, if any."""
    trace, binding = violated.trace, violated.binding
    start = violated.loop_start
    if shifted := normalise_counterexample(program, trace, name, binding, start):
        program, trace, binding = shifted.normalised.program, shifted.trace, shifted.binding
    system = TransitionSystem(program)
    with use_context(system.context):
        oracle = _make_oracle(
            system, name, binding, DEFAULT_STATE_LIMIT, is_lasso=start is not None
        )
        reducer = delta_debugging.TraceReducer(system, trace, start)
        yield oracle, oracle.witness_prefix(reducer.replay_all())


def _make_oracle(
    system: TransitionSystem, name: str, binding: Binding, max_states: int, *, is_lasso: bool
) -> oracles.Oracle:
    module = system.program.module
    if module.has_stuck_check({name}):
        return oracles.StuckOracle(system, name, binding, max_states)
    if module.recoverable_claims({name}):
        return oracles.RecoveryOracle(system, name, binding, max_states)
    candidates = (*module.temporal, *(module.refinements if is_lasso else ()))
    claim = next((candidate for candidate in candidates if candidate.name == name), None)
    if claim is None:
        return oracles.SafetyOracle(system, name, max_states)
    if isinstance(claim, Temporal) and not is_lasso:
        return oracles.BadPrefixOracle(system, claim, binding)
    return oracles.LivenessOracle(system, claim, binding, max_states)


@dataclass(slots=True)
class _PartialExplanation:
    """The results so far, kept usable because the time limit can strike at any point."""

    subtrace: delta_debugging.Subtrace
    is_smallest: bool = False
    point_of_no_return: avoidability.PointOfNoReturn | None = None
    is_decided: bool = False
    """Whether the search for the point of no return has finished."""

    def compute(
        self,
        system: TransitionSystem,
        reducer: delta_debugging.TraceReducer,
        oracle: oracles.Oracle,
    ) -> None:
        for reduction in reducer.reductions(self.subtrace, oracle):
            self.subtrace = reduction
        self.is_smallest = True
        with suppress(avoidability.ViabilityUnknown):
            if oracle.viability is not None:
                self.point_of_no_return = avoidability.find_with_alternatives(
                    system, self.subtrace.transitions, oracle.viability
                )
            self.is_decided = True


def _build_analysis(
    system: TransitionSystem,
    reducer: delta_debugging.TraceReducer,
    oracle: oracles.Oracle,
    work: _PartialExplanation,
    stopped: Reason | None,
) -> TraceAnalysis:
    subtrace, point = work.subtrace, work.point_of_no_return
    numbers = (0, *subtrace.step_numbers)
    lost = None
    if point is not None:
        alternatives = tuple(tuple(map(system.to_step, path)) for path in point.alternatives)
        lost = ReportedPoint(numbers[point.position], point.is_first, alternatives)
    return TraceAnalysis(
        minimised=oracle.property_result(
            subtrace, Trace(tuple(map(system.to_step, subtrace.transitions)))
        ),
        original_length=reducer.length,
        necessary_steps=tuple(
            map(NecessaryStep, subtrace.step_numbers, reducer.first_dependent_steps(subtrace))
        ),
        is_minimal=work.is_smallest,
        point_of_no_return=lost,
        is_no_return_decided=work.is_decided,
        starved=oracle.starved_actions(subtrace),
        stopped=stopped,
    )
