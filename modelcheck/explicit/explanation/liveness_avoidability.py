"""Decide whether a trace prefix has a fair extension that satisfies a liveness claim."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.explicit.cpython.temporal_claims import PropositionError, TemporalInstance
from modelcheck.explicit.cpython.value_conversion import to_object
from modelcheck.explicit.explanation.point_of_no_return import ViabilityUnknown
from modelcheck.explicit.liveness.automata.emptiness import EmptinessCheck
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.checker import _find_fair_lasso
from modelcheck.explicit.liveness.lasso_finder import (
    LabelledStateGraph,
    LassoResult,
    LivenessContext,
    ReferenceLassoFinder,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.ir.temporal import FairKind, Temporal
    from modelcheck.semantics.trace import Binding


class LivenessViability:
    """Searches for a fair extension of a prefix that satisfies a temporal claim.

    Requires: the machine's execution context is active for every call.
    """

    def __init__(
        self, machine: TransitionSystem, claim: Temporal, binding: Binding, max_states: int
    ) -> None:
        """Allow up to `max_states` states in all; `binding` has a value for each parameter."""
        classes = machine.program.classes
        pairs = zip(binding, claim.parameters, strict=True)
        self._arguments = tuple(to_object(value, each.type, classes) for (_, value), each in pairs)
        self._machine = machine
        self._claim = claim
        self._remaining_states = max_states
        self._fairness = FairnessEvaluator(machine, machine.predicates)

    def is_viable(self, states: Sequence[InternedState]) -> bool:
        """Return whether some fair extension of these states satisfies the claim.

        Raises: `ViabilityUnknown`.
        """
        machine, fairness = self._machine, self._fairness
        state_graph = _PrefixGraph(machine, states, self._remaining_states)
        context = LivenessContext(
            machine, state_graph, fairness, _ExtensionFinder(machine, state_graph, fairness)
        )
        instance = TemporalInstance(machine, self._claim, self._arguments, states[0])
        instance.formula = negate(instance.formula)
        try:
            return _find_fair_lasso(context, instance, [], set()) is not None
        except PropositionError:
            raise ViabilityUnknown from None
        finally:
            self._remaining_states -= len(state_graph) - len(states)


class _ExtensionFinder(ReferenceLassoFinder):
    """A lasso finder whose lassos may not stop within the prefix."""

    def __init__(
        self, machine: TransitionSystem, state_graph: _PrefixGraph, fairness: FairnessEvaluator
    ) -> None:
        super().__init__(machine, state_graph, fairness)
        self._prefix_graph = state_graph

    def find(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        graph = self._prefix_graph
        labelled = LabelledStateGraph(graph, instance, fairness, constraints)

        def may_stutter(state_id: int) -> bool:
            return (
                state_id >= graph.length
                and fairness.first_enabled_name(graph.state(state_id)) is None
            )

        kinds: tuple[FairKind, ...] = tuple(each.kind for each in constraints)
        lasso = EmptinessCheck(instance.formula, labelled).find_fair_lasso(
            fairness_masks(kinds, labelled), cache(may_stutter)
        )
        return LassoResult(lasso, frozenset())


class _PrefixGraph:
    """The `StateGraph` of a prefix and of all states that are reachable from its end.

    Each position of the prefix has its own id, and only one successor.
    """

    def __init__(
        self, machine: TransitionSystem, states: Sequence[InternedState], max_states: int
    ) -> None:
        self.starts = (0,)
        self._machine = machine
        self._states = list(states)
        self.length = len(states) - 1
        self._max_states = max_states + len(states)
        self._ids = {states[-1]: self.length}
        self._evaluator = ClaimEvaluator(machine, frozenset())
        self._faults = {each.name for each in machine.program.module.actions if each.fault}

    def __len__(self) -> int:
        return len(self._states)

    def state(self, state_id: int, /) -> InternedState:
        return self._states[state_id]

    def successors(self, state_id: int, /) -> Sequence[int]:
        if state_id < self.length:
            return [state_id + 1]
        here = self._states[state_id]
        steps = self._machine.predicates.steps_by_action(here)
        targets = (end for name in steps if name not in self._faults for _, end in steps[name])
        ends = [end for end in dict.fromkeys(targets) if end != here]
        return [
            self._intern_state(end)
            for end in ends
            if not self._evaluator.excludes_step_or_state(here, end)
        ]

    def path(self, state_id: int, /) -> list[int]:
        return [*range(min(state_id, self.length)), state_id]

    def _intern_state(self, state: InternedState) -> int:
        state_id = self._ids.setdefault(state, len(self._states))
        if state_id == len(self._states):
            if state_id == self._max_states:
                raise ViabilityUnknown
            self._states.append(state)
        return state_id
