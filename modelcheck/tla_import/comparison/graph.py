"""The first levels of a state graph, and the breadth-first search that finds those of a spec."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Final, TypeAlias

from modelcheck.engines.model import StepError
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.limits import Deadline, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.tla_import.comparison.values import Canonicaliser
from modelcheck.tla_import.tree import Translation

MAX_STATES: Final = 20_000
TIME_LIMIT_S: Final = 30

State: TypeAlias = tuple[str, ...]
"""The text of each variable's value."""
ROOT: Final[State] = ()
"""The predecessor of the initial states."""


@dataclass
class Graph:
    """The states within the constraints.  Only the first `levels` levels are complete."""

    successors: dict[State, list[State]] = field(default_factory=dict)
    violations: set[tuple[State, str]] = field(default_factory=set)
    levels: int = 0
    error: str = ""
    """The evaluation error, if any, that the next level has."""


class SpecSearch:
    """Runs a spec in the Python engine, without symmetry, and goes on after a violation."""

    def __init__(
        self, program: Program, translation: Translation, invariants: Sequence[str]
    ) -> None:
        self.graph = Graph()
        self.is_deadlock: dict[State, bool] = {}
        """For each state without a step, whether the spec reports it."""
        self._model = spec_model(program)
        self._constraints = self._model.claims(frozenset({"deadlock"}))
        # An invariant that the spec lacks is never violated.
        self._invariants = {
            name: self._model.claims(frozenset({translation.invariants.get(name, "")}))
            for name in invariants
        }
        self._values = Canonicaliser(translation)
        names = self._model.signature.fields
        self._fields = [(names.index(name), name) for name in translation.variables.values()]
        self._texts: dict[tuple[int, int], str] = {}
        self._value_ids: dict[tuple[int, str], int] = {}
        self._states: dict[InternedState, State] = {}

    def run(self) -> Graph:
        """Search until an error or a limit.  After a complete search, the last level is empty."""
        with self._model.activate(), suppress(TimeLimitExceeded, MemoryLimitExceeded):
            Deadline.after(TIME_LIMIT_S).run_with_limits(self._search)
        return self.graph

    def _search(self) -> None:
        graph = self.graph
        for assumption in self._model.check_assumptions():
            if not assumption.holds:
                graph.error = f"the assumption {assumption.name} is false"
                return
        queued: set[InternedState | None] = set()
        frontier: list[InternedState | None] = [None]
        while frontier:
            level: list[InternedState | None] = []
            for source in frontier:
                new = [state for state in self._expand(source) if state not in queued]
                queued.update(new)
                level += new
                if graph.error or (graph.levels > 1 and len(queued) > MAX_STATES):
                    return
            frontier = level
            graph.levels += 1

    def _expand(self, source: InternedState | None) -> list[InternedState]:
        """Record the steps from a state, or else the initial states, and return their targets."""
        model, claims = self._model, self._constraints
        state = ROOT if source is None else self._states[source]
        steps = model.initial_transitions() if source is None else model.successors(source)
        targets = dict.fromkeys(step.target for step in steps)
        for target in targets:
            if isinstance(target, StepError):
                self.graph.error = target.message
                return []
            if target not in self._states:
                self._visit(target)
        if source is not None and not targets:
            self.is_deadlock[state] = bool(claims.check_deadlock(source))
        kept = [target for target in targets if not claims.excludes_step_or_state(source, target)]
        self.graph.successors[state] = [self._states[target] for target in kept]
        return kept

    def _visit(self, state: InternedState) -> None:
        for index, name in self._fields:
            if (index, state[index]) not in self._texts:
                text = self._values.from_python(getattr(self._model.view(state), name))
                self._texts[index, state[index]] = text
                self._value_ids[index, text] = state[index]
        self._states[state] = tuple(self._texts[index, state[index]] for index, _ in self._fields)
        hits = self._constraints.check_state_constraints(state)[1]
        for name, invariant in self._invariants.items():
            if found := invariant.check_state(state):
                self.graph.violations.add((self._states[state], name))
                hits += found
        self.graph.error = next((hit.message for hit in hits if hit.message), self.graph.error)

    def evaluate(self, states: Iterable[State]) -> dict[tuple[State, str], bool]:
        """Return the value of each invariant that does not raise, on states of reached values."""
        truths: dict[tuple[State, str], bool] = {}

        def evaluate_all() -> None:
            for state in states:
                keys = sorted(zip((index for index, _ in self._fields), state, strict=True))
                for name, invariant in self._invariants.items():
                    hits = invariant.check_state(tuple(self._value_ids[key] for key in keys))
                    if not any(hit.message for hit in hits):
                        truths[state, name] = not hits

        with self._model.activate(), suppress(TimeLimitExceeded, MemoryLimitExceeded):
            Deadline.after(TIME_LIMIT_S).run_with_limits(evaluate_all)
        return truths
