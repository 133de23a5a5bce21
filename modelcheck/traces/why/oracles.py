"""Delta-debugging oracles: whether a subtrace still violates the claim or reaches the cover."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Hashable, Sequence
from dataclasses import replace

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import StepError, Transition, target_states
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.transition_system import StepTarget, TransitionSystem
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.ir.temporal import Temporal
from modelcheck.liveness.lasso_validation import LassoEvaluator
from modelcheck.liveness.recovery import Condition, ForwardSearch, RecoveryCondition, future_of
from modelcheck.liveness.stuck_instances import describe_stuck, progress_conditions
from modelcheck.results.analyses import StarvedAction
from modelcheck.results.verdict import PropertyResult, Violated
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.traces.safety_monitor import SafetyMonitor
from modelcheck.traces.why import delta_debugging
from modelcheck.traces.why.avoidability import (
    LivenessViability,
    SafetyViability,
    Viability,
    ViabilityUnknown,
)


class Oracle(delta_debugging.ReductionTest, ABC):
    """Evaluates a claim or cover on subtraces."""

    viability: Viability | None = None
    """The test for the point of no return, or `None` if there can be none."""

    @abstractmethod
    def property_result(
        self, subtrace: delta_debugging.Subtrace, trace: Trace, /
    ) -> PropertyResult:
        """Return the result that a subtrace shows; `trace` has the same steps."""

    def starved_actions(self, subtrace: delta_debugging.Subtrace, /) -> tuple[StarvedAction, ...]:
        """Return the actions that are enabled but never taken in a lasso's cycle."""
        return ()


class SafetyOracle(Oracle):
    """The `Oracle` of a claim or cover about single states or steps."""

    def __init__(self, system: TransitionSystem, name: str, max_states: int) -> None:
        """Allow the viability search up to `max_states` states."""
        self._monitor = SafetyMonitor(system, name)
        covers = system.program.module.claims_of_kind(ClaimKind.COVER)
        is_cover = any(cover.name == name for cover in covers)
        self.viability = None if is_cover else SafetyViability(system, self._monitor, max_states)

    def witness_prefix(self, subtrace: delta_debugging.Subtrace) -> delta_debugging.Subtrace | None:
        """Return the shortest prefix that violates the claim or reaches the cover."""
        for position in range(len(subtrace.transitions)):
            if self._hit_at(subtrace, position) is not None:
                return subtrace.prefix(position)
        return None

    def observe(self, before: InternedState, outcome: StepTarget) -> Hashable:
        return self._monitor.check_step(before, outcome) is not None

    def _hit_at(self, subtrace: delta_debugging.Subtrace, position: int) -> Hit | None:
        before = subtrace.transitions[position - 1].target if position else None
        if isinstance(before, StepError):
            return None
        return self._monitor.check_step(before, subtrace.transitions[position].target)

    def property_result(self, subtrace: delta_debugging.Subtrace, trace: Trace) -> PropertyResult:
        hit = self._hit_at(subtrace, len(subtrace.step_numbers))
        if hit is None:
            message = "the subtrace no longer shows its result"
            raise InternalError(message)
        return PropertyResult(hit.name, hit.kind, hit.violation(trace))


class BadPrefixOracle(Oracle):
    """The `Oracle` of a temporal claim on finite traces: it looks for a bad prefix.

    It has no `viability`, which would depend on the behaviours beyond the cut.
    """

    def __init__(self, system: TransitionSystem, claim: Temporal, binding: Binding) -> None:
        self._evaluator = LassoEvaluator(system, claim, binding)
        self._name, self._binding = claim.name, binding

    def witness_prefix(self, subtrace: delta_debugging.Subtrace) -> delta_debugging.Subtrace | None:
        states = target_states(subtrace.transitions)
        length = self._evaluator.bad_prefix_length(states) if states else None
        return None if length is None else subtrace.prefix(length)

    def observe(self, before: InternedState, outcome: StepTarget) -> Hashable:
        """Return the propositions that are true after the step."""
        return None if isinstance(outcome, StepError) else self._evaluator.label(before, outcome)

    def property_result(self, subtrace: delta_debugging.Subtrace, trace: Trace) -> PropertyResult:
        return PropertyResult(self._name, ClaimKind.TEMPORAL, Violated(trace, self._binding))


class LivenessOracle(Oracle):
    """The `Oracle` of a temporal claim or fair refinement on lassos."""

    def __init__(
        self,
        system: TransitionSystem,
        claim: Temporal | Refinement,
        binding: Binding,
        max_states: int,
    ) -> None:
        """Take one binding, and allow the viability search up to `max_states` states."""
        self._system = system
        self._evaluator = LassoEvaluator(system, claim, binding)
        self._name = claim.name
        self._kind = ClaimKind.REFINEMENT
        if not isinstance(claim, Refinement):
            self._kind = ClaimKind.TEMPORAL
            self.viability = LivenessViability(system, claim, binding, max_states)

    def witness_prefix(self, subtrace: delta_debugging.Subtrace) -> delta_debugging.Subtrace | None:
        """Return the subtrace if it is a fair lasso that violates the claim."""
        return None if self._violation(subtrace) is None else subtrace

    def observe(self, before: InternedState, outcome: StepTarget) -> Hashable:
        """Return the propositions that are true after the step."""
        return None if isinstance(outcome, StepError) else self._evaluator.label(before, outcome)

    def _violation(self, subtrace: delta_debugging.Subtrace) -> Violated | None:
        states = target_states(subtrace.transitions)
        if len(states) < len(subtrace.transitions) or states[subtrace.stem] != states[-1]:
            return None
        is_stuttering = subtrace.stem == len(subtrace.step_numbers)
        return self._evaluator.violation(states if is_stuttering else states[:-1], subtrace.stem)

    def property_result(self, subtrace: delta_debugging.Subtrace, trace: Trace) -> PropertyResult:
        violation = self._violation(subtrace)
        if violation is None:
            message = "the subtrace no longer violates the claim"
            raise InternalError(message)
        return PropertyResult(self._name, self._kind, replace(violation, trace=trace))

    def starved_actions(self, subtrace: delta_debugging.Subtrace) -> tuple[StarvedAction, ...]:
        """Return the non-fault actions that are enabled but never taken in the cycle."""
        numbers, system = (0, *subtrace.step_numbers), self._system

        def call(transition: Transition) -> tuple[str, Binding]:
            step = system.to_step(transition)
            return step.action or "", step.arguments

        done = {*map(call, subtrace.transitions[subtrace.stem + 1 :])}
        positions = range(subtrace.stem, max(subtrace.stem + 1, len(subtrace.step_numbers)))
        enabled_at: dict[tuple[str, Binding], set[int]] = {}
        for position in positions:
            state = subtrace.transitions[position].target
            if isinstance(state, StepError):
                continue
            for taken in list(system.successors(state)):
                if taken.target == state and system.program.module.action(call(taken)[0]).may_spin:
                    done.add(call(taken))
                elif taken.target != state and not system.is_fault(taken):
                    enabled_at.setdefault(call(taken), set()).add(numbers[position])
        starved: list[StarvedAction] = []
        for (name, binding), enabled in enabled_at.items():
            disabled = next((numbers[at] for at in positions if numbers[at] not in enabled), None)
            if (name, binding) not in done:
                starved.append(StarvedAction(name, binding, min(enabled), disabled))
        return tuple(starved)


class RecoveryOracle(Oracle):
    """An `Oracle` that searches forward from each state for the claim's condition.

    If that search cannot decide the last state of the original trace, which is the first that it is
    asked about, the state is taken to be unrecoverable, as the check reported.
    """

    def __init__(
        self, system: TransitionSystem, name: str, binding: Binding, max_states: int
    ) -> None:
        """Allow each forward search up to `max_states` states."""
        self._name, self._binding = name, binding
        self._searches = {x: ForwardSearch(x, max_states) for x in self._conditions(system)}
        self._reported: StepTarget | None = None
        self.viability = self

    def _conditions(self, system: TransitionSystem) -> Sequence[Condition]:
        (claim,) = system.program.module.recoverable_claims({self._name})
        bindings = claim_bindings(claim.function, system.program)
        conditions = (RecoveryCondition(system, claim, arguments) for arguments in bindings)
        return [bound for bound in conditions if bound.binding == self._binding]

    def can_recover(self, state: StepTarget) -> bool | None:
        """Return whether the condition is reachable from the state, or `None` if undecided."""
        if isinstance(state, StepError):
            return True
        answers = [search.can_recover(state) for search in self._searches.values()]
        return False not in answers and (None if None in answers else True)

    def is_viable(self, states: Sequence[InternedState]) -> bool:
        """Return whether the last state can recover.  Raises: `ViabilityUnknown`."""
        answer = self.can_recover(states[-1])
        if answer is None:
            raise ViabilityUnknown
        return answer

    def witness_prefix(self, subtrace: delta_debugging.Subtrace) -> delta_debugging.Subtrace | None:
        """Return the shortest prefix that ends in an unrecoverable state."""
        states = [transition.target for transition in subtrace.transitions]
        if self._reported is None:
            self._reported = states[-1]
        length = len(states)
        # The successors of an unrecoverable state are unrecoverable.
        while length and self._is_unrecoverable(states[length - 1]):
            length -= 1
        return None if length == len(states) else subtrace.prefix(length)

    def _is_unrecoverable(self, state: StepTarget) -> bool:
        answer = self.can_recover(state)
        return state == self._reported if answer is None else not answer

    def observe(self, before: InternedState, outcome: StepTarget) -> Hashable:
        return self._is_unrecoverable(outcome)

    def property_result(self, subtrace: delta_debugging.Subtrace, trace: Trace) -> PropertyResult:
        last, future = subtrace.transitions[-1].target, None
        if not isinstance(last, StepError):
            future = next((future_of(condition, last) for condition in self._searches), None)
        verdict = Violated(trace, self._binding, future=future)
        return PropertyResult(self._name, ClaimKind.RECOVERABLE, verdict)


class StuckOracle(RecoveryOracle):
    """A `RecoveryOracle` for `stuck`, with a condition for each instance that is not a server."""

    def _conditions(self, system: TransitionSystem) -> Sequence[Condition]:
        self._instances = [x for x in progress_conditions(system) if not x.is_server]
        return self._instances

    def property_result(self, subtrace: delta_debugging.Subtrace, trace: Trace) -> PropertyResult:
        last, message = subtrace.transitions[-1].target, "an instance is blocked forever"
        if not isinstance(last, StepError):
            stuck = (x for x in self._instances if self._searches[x].can_recover(last) is False)
            message = next((describe_stuck(self._instances, last, x) for x in stuck), message)
        return PropertyResult(self._name, ClaimKind.STUCK, Violated(trace, (), message))
