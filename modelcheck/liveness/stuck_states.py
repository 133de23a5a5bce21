"""Find, during the Python engine's search, states in which stuttering violates a temporal claim.

A fair behaviour may end in a state that enables no fair step: a *stuck* state.  If a claim is false
of stuttering there, the path to it is usually a counterexample, which needs no search for cycles.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from typing import Final

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessEvaluator
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.temporal_claims import PropositionError, TemporalInstance
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.liveness.lasso_validation import lasso_violates

_STATES_PER_EVALUATION: Final = 16
"""Without fairness every state is stuck, so the search pays for one evaluation with this many."""


class StuckStates:
    """Keeps the first suspect state of each claim, until the path to it has been checked."""

    def __init__(self, system: TransitionSystem, names: frozenset[str] | None) -> None:
        module = system.program.module
        self._system, self._claims = system, module.liveness_claims(names)
        # Any step may belong to a `@fair` set.
        self._is_fair = [bool(action.fair or module.fair) for action in module.actions]
        self._may_spin = [action.may_spin for action in module.actions]
        self._fairness = FairnessEvaluator(system, system.predicates)
        self._unstuck: set[int] = set()
        self._scanned = self._evaluations = 0
        self._suspects: dict[str, int] = {}

    def record_steps(
        self, state_id: int, state: InternedState, edges: Collection[tuple[int, InternedState]]
    ) -> None:
        """Record the actions and targets of a state that has successors."""
        for action, after in edges:
            is_fair_step = self._is_fair[action] and after != state
            if is_fair_step and not (self._may_spin[action] and (action, state) in edges):
                self._unstuck.add(state_id)
                return

    def scan(self, states: Sequence[InternedState], expanded: int) -> bool:
        """Evaluate the claims in the newly expanded states; return whether there is a suspect."""
        system = self._system
        stuck = [id_ for id_ in range(self._scanned, expanded) if id_ not in self._unstuck]
        self._scanned, self._unstuck = expanded, set()
        for state_id in stuck:
            if self._evaluations * _STATES_PER_EVALUATION > expanded:
                break
            state = states[state_id]
            for claim in self._claims:
                for arguments in claim_bindings(claim.head, system.program):
                    self._evaluations += 1
                    with suppress(PropositionError):  # the check of the graph reports it
                        instance = TemporalInstance(system, claim, arguments, states[0])
                        if lasso_violates(instance, [state], 0) and self._is_stuck(state):
                            self._suspects[claim.name] = state_id
                            break
            self._claims = [claim for claim in self._claims if claim.name not in self._suspects]
        return bool(self._suspects)

    def _is_stuck(self, state: InternedState) -> bool:
        # `record_steps` cannot tell the instances at one label apart.
        return self._fairness.first_enabled_name(state) is None

    def take_suspect(self) -> tuple[str, int] | None:
        """Remove and return the name of a claim and the id of its suspect state."""
        return self._suspects.popitem() if self._suspects else None
