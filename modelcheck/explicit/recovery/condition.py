"""The condition of a `@recoverable` claim in CPython, and a forward search for it."""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.error_messages import describe_exception
from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.model import StepError
from modelcheck.semantics.results.verdict import Future
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.parameter_domains import Arguments
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.ir.module import Claim

_FUTURE_STATES: Final = 1000
"""The states beyond a counterexample that CPython visits, to confirm and to explain it."""


class RecoveryCondition:
    """A `@recoverable` claim with bound parameters.

    Requires: the transition system's context is active.
    """

    def __init__(self, system: TransitionSystem, claim: Claim, arguments: Arguments) -> None:
        """Look up the claim's method."""
        self.system, self.claim, self.arguments = system, claim, arguments
        self.binding = system.to_binding(claim.function.parameters, arguments)
        self._method = system.program.method(claim.name)

    def is_true_in(self, state: InternedState) -> bool:
        """Evaluate the condition.  Raises: `PropositionError`."""
        self.system.context.previous = None
        try:
            return bool(self._method(self.system.instances.instance_over(state), *self.arguments))
        except (MemoryError, SpecError):
            raise
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            message = f"{self.claim.name} raises {describe_exception(error, self._method)}"
            raise PropositionError(self.claim.name, state, state, message) from None


class ForwardSearch:
    """Decides for single states whether a condition is reachable, by BFS with memoisation."""

    def __init__(self, condition: RecoveryCondition, max_states: int) -> None:
        """Allow each query to visit `max_states` states."""
        self._condition, self._max_states = condition, max_states
        self._claims = ClaimEvaluator(condition.system, frozenset())
        self._known: dict[InternedState, bool | None] = {}

    def can_recover(self, start: InternedState) -> bool | None:
        """Return whether the condition is reachable from `start`.

        Return `None` if a constraint, an evaluation error or the state limit leaves that open.
        """
        if start not in self._known:
            parents: dict[InternedState, InternedState | None] = {start: None}
            self._known[start] = self.search(parents)
            if self._known[start] is False:
                self._known |= dict.fromkeys(parents, False)
        return self._known[start]

    def search(self, parents: dict[InternedState, InternedState | None]) -> bool | None:
        """Answer as `can_recover` for the state in `parents`, and add the states that are met."""
        queue, is_closed = deque(parents), True
        while queue:
            state = queue.popleft()
            known = self._known.get(state)
            if known is False:
                continue
            if self._claims.check_state_constraints(state)[0]:
                is_closed = False
                continue
            try:
                if known or self._condition.is_true_in(state):
                    self._record_path(state, parents)
                    return True
            except PropositionError:
                is_closed = False
            if len(parents) > self._max_states:
                return None
            for *_, after in list(self._condition.system.successors(state)):
                if isinstance(after, StepError) or self._claims.excludes_step(state, after):
                    is_closed = False
                elif after not in parents:
                    parents[after] = state
                    queue.append(after)
        return False if is_closed else None

    def _record_path(
        self, end: InternedState, parents: dict[InternedState, InternedState | None]
    ) -> None:
        state: InternedState | None = end
        while state is not None:
            self._known[state] = True
            state = parents[state]


def future_of(condition: RecoveryCondition, start: InternedState) -> Future | None:
    """Return the states that follow `start`, or `None` if the condition is true in one."""
    states: dict[InternedState, InternedState | None] = {start: None}
    can_recover = ForwardSearch(condition, _FUTURE_STATES).search(states)
    if can_recover:
        return None
    _, *later = map(condition.system.instances.to_values, states)
    return Future(tuple(later), is_complete=can_recover is not None)
