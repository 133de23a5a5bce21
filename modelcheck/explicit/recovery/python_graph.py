"""Backward reachability over the states of the Python engine."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.model import StepError
from modelcheck.explicit.recovery.checker import BackwardSearch
from modelcheck.semantics.results.verdict import Reason

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.recovery.condition import RecoveryCondition


class PythonRecoveryGraph:
    """A `RecoveryGraph` with predecessor lists."""

    def __init__(
        self,
        system: TransitionSystem,
        expanded: Sequence[InternedState],
        path_to: Callable[[int], list[int]],
        is_excluded_step: Callable[[InternedState, InternedState], bool],
        stopped: Reason | None,
    ) -> None:
        """Reverse the steps between the `expanded` states, which are in BFS order."""
        self._states, self._path_to = expanded, path_to
        self.size = len(expanded)
        self._predecessors: list[list[int]] = [[] for _ in range(self.size + 1)]
        """By actions that are not faults.  The last id stands for every unknown target."""
        self._fault_steps: list[tuple[int, int, int]] = []
        """The source, action and target of each."""
        self.cutoff = stopped if expanded else stopped or Reason.EVALUATION
        ids = {state: state_id for state_id, state in enumerate(expanded)}
        actions = system.program.module.actions
        for source, state in enumerate(expanded):
            for action, after in dict.fromkeys([(e[0], e[3]) for e in system.successors(state)]):
                target = self.size
                if isinstance(after, StepError):
                    self.cutoff = Reason.EVALUATION
                elif after in ids and not is_excluded_step(state, after):
                    target = ids[after]
                if actions[action].fault:
                    self._fault_steps.append((source, action, target))
                else:
                    self._predecessors[target].append(source)

    def search_backward(self, condition: RecoveryCondition) -> BackwardSearch:
        """Search backward from the condition and from the unknown targets."""
        goals: set[int] = set()
        for state_id, state in enumerate(self._states):
            try:
                if condition.is_true_in(state):
                    goals.add(state_id)
            except PropositionError:
                return BackwardSearch(first_error=state_id)
        reached = {*goals, self.size}
        first = self._propagate(reached, {})
        if first is None or not self._fault_steps:
            return BackwardSearch(first, bool(goals))
        faults: set[int] = set()
        by_fault: dict[int, list[int]] = {}
        for source, action, target in self._fault_steps:
            by_fault.setdefault(target, []).append(source)
            if target in reached and source not in reached:
                faults.add(action)
        lost = self._propagate(reached, by_fault)
        return BackwardSearch(lost, bool(goals), None, first, frozenset(faults))

    def _propagate(self, reached: set[int], more_predecessors: dict[int, list[int]]) -> int | None:
        """Add the states that lead to one in `reached`; return the first that does not."""
        worklist = list(reached)
        while worklist:
            target = worklist.pop()
            for source in (*self._predecessors[target], *more_predecessors.get(target, ())):
                if source not in reached:
                    reached.add(source)
                    worklist.append(source)
        return next((each for each in range(self.size) if each not in reached), None)

    def path(self, state_id: int) -> list[InternedState]:
        """Return a shortest path to the state."""
        return [self._states[each] for each in self._path_to(state_id)]
