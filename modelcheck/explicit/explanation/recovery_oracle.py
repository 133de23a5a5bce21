"""The delta-debugging oracle of a `@recoverable` claim."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.parameter_domains import claim_bindings
from modelcheck.explicit.explanation.point_of_no_return import ViabilityUnknown
from modelcheck.explicit.model import StepError
from modelcheck.explicit.recovery.condition import ForwardSearch, RecoveryCondition, future_of
from modelcheck.semantics.results.verdict import PropertyResult, Violated

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.transition_system import Outcome, TransitionSystem
    from modelcheck.explicit.explanation.delta_debugging import Subtrace
    from modelcheck.explicit.explanation.point_of_no_return import Viability
    from modelcheck.ir.module import Claim
    from modelcheck.semantics.results.trace_analysis import StarvedAction
    from modelcheck.semantics.trace import Binding, Trace


class RecoveryOracle:
    """An `Oracle` that searches forward from each state for the claim's condition.

    If that search cannot decide the last state of the original trace, which is the first that it is
    asked about, the state is taken to be unrecoverable, as the check reported.
    """

    def __init__(
        self, machine: TransitionSystem, claim: Claim, binding: Binding, max_states: int
    ) -> None:
        """Allow each forward search up to `max_states` states."""
        self._claim, self._binding = claim, binding
        conditions = (
            RecoveryCondition(machine, claim, each)
            for each in claim_bindings(claim.function, machine.program)
        )
        condition = next((each for each in conditions if each.binding == binding), None)
        self._condition = condition
        self._search = None if condition is None else ForwardSearch(condition, max_states)
        self._reported: Outcome | None = None

    @property
    def viability(self) -> Viability:
        """The oracle itself."""
        return self

    def can_recover(self, state: Outcome) -> bool | None:
        """Return whether the condition is reachable from the state, or `None` if undecided."""
        if self._search is None or isinstance(state, StepError):
            return True
        return self._search.can_recover(state)

    def is_viable(self, states: Sequence[InternedState]) -> bool:
        """Return whether the last state can recover.  Raises: `ViabilityUnknown`."""
        answer = self.can_recover(states[-1])
        if answer is None:
            raise ViabilityUnknown
        return answer

    def witness_prefix(self, subtrace: Subtrace) -> Subtrace | None:
        """Return the shortest prefix that ends in an unrecoverable state."""
        states = [each[3] for each in subtrace.transitions]
        if self._reported is None:
            self._reported = states[-1]
        length = len(states)
        # The successors of an unrecoverable state are unrecoverable.
        while length and self._is_unrecoverable(states[length - 1]):
            length -= 1
        return None if length == len(states) else subtrace.prefix(length)

    def _is_unrecoverable(self, state: Outcome) -> bool:
        answer = self.can_recover(state)
        return state == self._reported if answer is None else not answer

    def observe(self, before: InternedState, outcome: Outcome) -> Hashable:
        """Return whether the step ends in an unrecoverable state."""
        return self._is_unrecoverable(outcome)

    def property_result(self, subtrace: Subtrace, trace: Trace) -> PropertyResult:
        """Return the violation that the subtrace shows."""
        last, future = subtrace.transitions[-1][3], None
        if self._condition is not None and not isinstance(last, StepError):
            future = future_of(self._condition, last)
        verdict = Violated(trace, self._binding, future=future)
        return PropertyResult(self._claim.name, self._claim.kind, verdict)

    def starved_actions(self, subtrace: Subtrace) -> tuple[StarvedAction, ...]:
        """Return nothing: the trace has no cycle."""
        return ()
