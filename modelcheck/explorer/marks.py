"""Mark the steps after which a violation is unavoidable, as `mc why` defines that.

A claim is unavoidably violated if no fair extension without faults satisfies it.  The safety claims
are decided together, first and for all steps; the liveness claims get the time that is left.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from functools import cached_property
from typing import Final, TypeAlias

from modelcheck.engines.model import StepError
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.transition_system import StepTarget
from modelcheck.engines.replay import RejectedStep, replay_transitions
from modelcheck.explorer.goals import list_goals
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import Deadline, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.passes.parameter_tracking import monotonic_positions
from modelcheck.passes.shift_normalisation import can_normalise
from modelcheck.results.verdict import Limits
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.traces.safety_monitor import SafetyMonitor
from modelcheck.traces.shifted_traces import NormalisedProgram
from modelcheck.traces.why.avoidability import (
    LivenessViability,
    SafetyViability,
    Viability,
    ViabilityUnknown,
)
from modelcheck.traces.why.oracles import RecoveryOracle

MARK_LIMITS: Final = Limits(states=50_000, seconds=3.0)

_LIVENESS_S: Final = 0.7
"""A liveness claim needs the whole reachable graph, so its search is quick or hopeless."""

_EVALUATION: Final = ClaimKind.EVALUATION.value


class Outlook(Enum):
    """What a trace implies for the claims."""

    AVOIDABLE = "avoidable"
    UNAVOIDABLE = "unavoidable"
    VIOLATED = "violated"
    UNKNOWN = "unknown"


@frozen(slots=True)
class Mark:
    """The outlook after a step, and the claims that are or will be violated.

    An unavoidable violation has no `claims` if it is not known to be of the same claim in every
    extension.
    """

    outlook: Outlook
    claims: tuple[str, ...] = ()

    @property
    def text(self) -> str:
        """A phrase for the user; empty unless there is a violation, now or later."""
        names = ", ".join(self.claims)
        if self.outlook is Outlook.VIOLATED:
            return f"violated: {names}"
        if self.outlook is Outlook.UNAVOIDABLE:
            return f"a violation is now unavoidable{names and f': {names}'}"
        return ""


@frozen(slots=True)
class Marks:
    """A mark for each step of a trace, and for each step that may follow it."""

    trace: tuple[Mark, ...]
    steps: tuple[Mark, ...]


_UNKNOWN: Final = Mark(Outlook.UNKNOWN)
_AVOIDABLE: Final = Mark(Outlook.AVOIDABLE)

_States: TypeAlias = "Sequence[InternedState]"


@dataclass(slots=True)
class _Prefix:
    """A step with the one before it.  Its mark stays valid if a limit ends the analysis."""

    parent: _Prefix | None
    outcome: StepTarget
    is_fault: bool
    mark: Mark = _UNKNOWN
    is_safe: bool = False
    """Whether some extension satisfies all safety claims."""

    def states(self) -> list[InternedState]:
        outcomes: list[StepTarget] = []
        prefix: _Prefix | None = self
        while prefix is not None:
            outcomes.append(prefix.outcome)
            prefix = prefix.parent
        return [outcome for outcome in reversed(outcomes) if not isinstance(outcome, StepError)]


def mark_steps(
    spec: PreparedSpec, trace: Trace, steps: Sequence[Step], limits: Limits = MARK_LIMITS
) -> Marks:
    """Mark the steps of `trace` and the `steps` after it; a limit leaves some of them unknown.

    Requires: the spec allows the trace, which may be empty, and each of `steps` at its end.
    """
    analysis = _Analysis(spec, limits.states or MARK_LIMITS.states or 0)
    deadline = Deadline.start(limits)
    path, options = analysis.prefixes(trace, steps)
    # The extensions that are found for late prefixes serve the earlier ones too.
    pending = [*filter(None, options), *reversed(path)]
    with analysis.model.activate(), suppress(TimeLimitExceeded, MemoryLimitExceeded):
        deadline.run_with_limits(lambda: analysis.mark_violations([*path, *filter(None, options)]))
        deadline.run_with_limits(lambda: analysis.mark_safety(pending))
        deadline = deadline.with_processor_budget(_LIVENESS_S)
        deadline.run_with_limits(lambda: analysis.mark_liveness(pending))
    marks = (_UNKNOWN if option is None else option.mark for option in options)
    unmarked = (_UNKNOWN,) * (len(trace.steps) - len(path))
    return Marks((*(prefix.mark for prefix in path), *unmarked), tuple(marks))


class _Analysis:
    """The viability tests of a spec, modulo shifts if it has monotonic sorts."""

    def __init__(self, spec: PreparedSpec, max_states: int) -> None:
        program = spec.program
        self._shifts = NormalisedProgram(program) if can_normalise(program.module) else None
        self.model = spec_model(program if self._shifts is None else self._shifts.program)
        self._system, self._max_states = self.model.system, max_states
        self._monitor = SafetyMonitor(self._system, None)
        self._safety_names = [goal.name for goal in list_goals(spec) if goal.kind.is_safety]
        self._safety: dict[str | None, SafetyViability] = {}

    def prefixes(
        self, trace: Trace, steps: Sequence[Step]
    ) -> tuple[list[_Prefix], list[_Prefix | None]]:
        """Return the prefixes of the trace, and its extension by each of `steps`."""
        if self._shifts is not None:
            completed = Trace(tuple(step for step in trace.steps if step.error is None))
            trace = self._shifts.normalise_trace(completed)
        transitions = replay_transitions(self.model, trace)
        if isinstance(transitions, RejectedStep):
            message = f"step {transitions.step} of an explored trace: {transitions.reason.message}"
            raise InternalError(message)
        path: list[_Prefix] = []
        last: _Prefix | None = None
        for transition in transitions:
            last = _Prefix(last, transition.target, self.model.is_fault(transition))
            path.append(last)
        if not steps or (last is not None and isinstance(last.outcome, StepError)):
            return path, [None] * len(steps)
        with self.model.activate():
            enabled = list(
                self.model.initial_transitions()
                if last is None
                else self.model.successors(last.states()[-1])
            )
        options = {
            self._key(self._real_step(trace, self.model.to_step(transition))): transition
            for transition in enabled
        }
        found = (options.get(self._key(step)) for step in steps)
        return path, [
            None if step is None else _Prefix(last, step.target, self.model.is_fault(step))
            for step in found
        ]

    def _real_step(self, trace: Trace, step: Step) -> Step:
        if self._shifts is None:
            return step
        return self._shifts.real_steps((*trace.steps, step))[-1][0]

    def _key(self, step: Step) -> tuple[object, ...]:
        choices = step.choices if self._shifts is None else ()
        return step.action, step.arguments, choices, step.state

    def mark_violations(self, prefixes: Sequence[_Prefix]) -> None:
        """Mark the prefixes that contain a violation.  Requires: parents come first."""
        for prefix in prefixes:
            names = [] if prefix.parent is None else [*prefix.parent.mark.claims]
            if isinstance(prefix.outcome, StepError):
                names.append(_EVALUATION)
            else:
                before = None if prefix.parent is None else prefix.parent.states()[-1]
                names += (hit.name for hit in self._monitor.all_hits(before, prefix.outcome))
            if names:
                prefix.mark = Mark(Outlook.VIOLATED, tuple(dict.fromkeys(names)))

    def mark_safety(self, prefixes: Sequence[_Prefix]) -> None:
        """Decide the safety claims together, then name those that fail in every extension."""
        for prefix in prefixes:
            if prefix.mark is not _UNKNOWN:
                continue
            is_viable = prefix.is_safe or self._is_safe(None, prefix.states())
            if is_viable is False:
                prefix.mark = Mark(Outlook.UNAVOIDABLE)
            elif is_viable:
                prefix.is_safe = True
                # The safe extension must be without faults, so a fault says nothing of its parent.
                if prefix.parent is not None and not prefix.is_fault:
                    prefix.parent.is_safe = True
                if not self._has_liveness_claims:
                    prefix.mark = _AVOIDABLE
        for prefix in prefixes:
            if prefix.mark.outlook is Outlook.UNAVOIDABLE:
                prefix.mark = Mark(Outlook.UNAVOIDABLE, self._doomed_claims(prefix.states()))

    def _doomed_claims(self, states: _States) -> tuple[str, ...]:
        # No extension continues past an error, so every claim would seem to be lost with it.
        if self._is_safe(_EVALUATION, states) is False:
            return (_EVALUATION,)
        return tuple(name for name in self._safety_names if self._is_safe(name, states) is False)

    def _is_safe(self, name: str | None, states: _States) -> bool | None:
        if name not in self._safety:
            monitor = self._monitor if name is None else SafetyMonitor(self._system, name)
            self._safety[name] = SafetyViability(self._system, monitor, self._max_states)
        return _decide(self._safety[name].is_viable, states)

    @cached_property
    def _has_liveness_claims(self) -> bool:
        module = self._system.program.module
        is_fair = any(refinement.compares_fairness for refinement in module.refinements)
        return bool(module.temporal or module.recoverable_claims(None) or is_fair)

    def mark_liveness(self, prefixes: Sequence[_Prefix]) -> None:
        """Decide the liveness claims for the prefixes that the safety claims leave open."""
        tests: dict[InternedState, list[tuple[str, Viability | None]]] = {}
        for prefix in prefixes:
            if prefix.mark is _UNKNOWN and prefix.is_safe:
                states = prefix.states()
                if states[0] not in tests:  # a temporal formula depends on the initial state
                    tests[states[0]] = self._liveness_tests()
                _mark_liveness(prefix, states, tests[states[0]])
            if prefix.mark is _AVOIDABLE and prefix.parent is not None and not prefix.is_fault:
                prefix.parent.mark = _AVOIDABLE

    def _liveness_tests(self) -> list[tuple[str, Viability | None]]:
        """Return a test for each binding of each claim, or `None` if a claim has no test."""
        system, program = self._system, self._system.program
        module, max_states = program.module, self._max_states
        tests: list[tuple[str, Viability | None]] = [
            (refinement.name, None)
            for refinement in module.refinements
            if refinement.compares_fairness
        ]
        for recoverable in module.recoverable_claims(None):
            for arguments in claim_bindings(recoverable.function, program):
                binding = system.to_binding(recoverable.function.parameters, arguments)
                oracle = RecoveryOracle(system, recoverable.name, binding, max_states)
                tests.append((recoverable.name, oracle))
        for claim in module.temporal:
            if monotonic_positions(claim):
                tests.append((claim.name, None))
                continue
            for arguments in claim_bindings(claim.head, program):
                binding = system.to_binding(claim.parameters, arguments)
                tests.append((claim.name, LivenessViability(system, claim, binding, max_states)))
        return tests


def _mark_liveness(
    prefix: _Prefix, states: _States, tests: Sequence[tuple[str, Viability | None]]
) -> None:
    is_decided = True
    for name, test in tests:
        if name in prefix.mark.claims:
            continue
        is_viable = None if test is None else _decide(test.is_viable, states)
        if is_viable is False:
            prefix.mark = Mark(Outlook.UNAVOIDABLE, (*prefix.mark.claims, name))
        is_decided &= is_viable is True
    if is_decided:
        prefix.mark = _AVOIDABLE


def _decide(is_viable: Callable[[_States], bool], states: _States) -> bool | None:
    try:
        return is_viable(states)
    except ViabilityUnknown:
        return None
