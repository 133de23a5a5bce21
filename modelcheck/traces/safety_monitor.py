"""Safety monitor: evaluate one claim or cover after each step of a trace."""

from __future__ import annotations

from itertools import pairwise

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import StepError
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.transition_system import StepTarget, TransitionSystem
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.semantics.trace import Trace


class SafetyMonitor:
    """Evaluates one safety claim or cover, with memoisation.

    Requires: the transition system's context is active.
    """

    def __init__(self, system: TransitionSystem, name: str | None) -> None:
        """Monitor the claim `name`; for `evaluation`, monitor every claim for exceptions.

        For `None`, monitor every safety claim, deadlock and evaluation errors.
        """
        self._system = system
        self._name = name
        self._monitors_errors = name in {None, ClaimKind.EVALUATION.value}
        names = None if name is None or self._monitors_errors else frozenset({name})
        self._claims = ClaimEvaluator(system, names)
        self.excludes_step_or_state = self._claims.excludes_step_or_state
        self._cache: dict[tuple[InternedState | None, InternedState], Hit | None] = {}

    def check_step(self, before: InternedState | None, outcome: StepTarget) -> Hit | None:
        """Return the claim's hit on a step, if any; `before` is `None` for an initial state."""
        if isinstance(outcome, StepError):
            kind = ClaimKind.EVALUATION
            return Hit(kind.value, kind, message=outcome.message) if self._monitors_errors else None
        key = before if self._claims.checks_steps or self._monitors_errors else None, outcome
        if key not in self._cache:
            self._cache[key] = next(iter(self.all_hits(before, outcome)), None)
        return self._cache[key]

    def all_hits(self, before: InternedState | None, after: InternedState) -> list[Hit]:
        """Return every monitored hit on a step, without memoisation."""
        claims = self._claims
        hits = [*claims.arrival_hits(before, after)]
        checks_deadlock = self._name is None or self._name in IMPLICIT_CLAIMS
        if checks_deadlock and not any(True for _ in self._system.successors(after)):
            hits += claims.check_deadlock(after)
        if self._name is None:
            return [hit for hit in hits if hit.kind.has_counterexamples]
        return [hit for hit in hits if hit.name == self._name]

    def first_hit_index(self, trace: Trace) -> int | None:
        """Return the index of the first step with a hit, if any.

        Requires: `trace` is a behaviour of the program.
        """
        if trace.steps[-1].error is not None and self._monitors_errors:
            return trace.depth
        intern = self._system.instances.intern_values
        completed = [step.state for step in trace.steps if step.error is None]
        states = [None, *(intern(state) for state in completed if state is not None)]
        for index, (before, after) in enumerate(pairwise(states)):
            if after is not None and self.check_step(before, after) is not None:
                return index
        return None
