"""The `LassoFinder` and `StateGraph` protocols, and the finder that runs in CPython."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from typing import TYPE_CHECKING, Protocol

from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.liveness.automata.emptiness import EmptinessCheck
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.semantics.ltl.grounding import GroundFormula, atom_holds_at
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.cpython.choice_enumeration import InternedState
    from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
    from modelcheck.explicit.cpython.parameter_domains import Arguments
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.cpython.transition_system import Outcome, TransitionSystem
    from modelcheck.explicit.liveness.automata.graph import StateLasso
    from modelcheck.explicit.liveness.automata.lasso_stems import StemDag
    from modelcheck.ir.temporal import FairKind


class StateGraph(Protocol):
    """The explored states, with ids in order of discovery."""

    @property
    def starts(self) -> Sequence[int]:
        """The ids of the initial states."""
        ...

    def __len__(self) -> int:
        """Return the number of states."""
        ...

    def state(self, state_id: int, /) -> InternedState:
        """Return the state that has this id."""
        ...

    def successors(self, state_id: int, /) -> Sequence[int]:
        """Return the distinct successors within the constraints, without self-loops."""
        ...

    def path(self, state_id: int, /) -> list[int]:
        """Return the path by which a state was first reached, from an initial state."""
        ...


@dataclass(frozen=True)
class LassoResult:
    """A lasso, if one was found.

    `blocking` names the fair actions and methods that rule out a violating lasso that stutters.
    """

    lasso: StateLasso | None
    blocking: frozenset[str]


class LassoFinder(Protocol):
    """Searches the explored graph for lassos."""

    def find(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        /,
    ) -> LassoResult:
        """Return a lasso that violates the claim instance, if there is one.

        A cycle is fair to `constraints`; a lasso that stutters is fair to all constraints.
        """
        ...

    def find_cycle(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        /,
    ) -> LassoResult:
        """Return a lasso as in `find`, but only one that does not stutter."""
        ...

    def fair_states(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
        /,
    ) -> list[int] | None:
        """Return up to `size` states of the SCC, or the last state, of a lasso as in `find`.

        That is much cheaper than building a lasso in a large SCC.
        """
        ...

    def bad_prefix(self, instance: TemporalInstance, /) -> list[int] | None:
        """Return a shortest bad prefix without its last step, which may lead beyond a cut.

        A bad prefix of no steps is returned whole.
        """
        ...

    def stem_dag(self, lasso: StateLasso, /) -> StemDag:
        """Return the DAG of the shortest stems of the most recently found lasso."""
        ...

    def satisfiable_propositions(self, instance: TemporalInstance, ground: GroundFormula, /) -> int:
        """Return the mask of the propositions of `ground` that hold at some position.

        `ground` is the IR form of `instance`.
        """
        ...

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint], /
    ) -> list[FairnessConstraint]:
        """Return those of the constraints that some step takes."""
        ...

    def is_representative_binding(self, arguments: Arguments, /) -> bool:
        """Return whether this binding must be checked; a symmetric one may stand for it."""
        ...


class ReferenceLassoFinder:
    """A `LassoFinder` that evaluates propositions and fairness in CPython."""

    def __init__(
        self, machine: TransitionSystem, graph: StateGraph, fairness: FairnessEvaluator
    ) -> None:
        self._machine = machine
        self._reached = graph
        self._fairness = fairness
        self._cached_check: tuple[TemporalInstance, EmptinessCheck] | None = None

    def find(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Return a violating lasso: see `LassoFinder`."""
        labelled = LabelledStateGraph(self._reached, instance, fairness, constraints)
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in constraints)
        state, blocking = self._reached.state, set[str]()

        def may_stutter(state_id: int) -> bool:
            first = fairness.first_enabled_name(state(state_id))
            if first is not None:
                blocking.add(first)
            return first is None

        lasso = self._emptiness_check(instance).find_fair_lasso(
            fairness_masks(kinds, labelled), cache(may_stutter)
        )
        return LassoResult(lasso, frozenset(blocking))

    def find_cycle(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        """Return a violating lasso that does not stutter: see `LassoFinder`."""
        labelled = LabelledStateGraph(self._reached, instance, fairness, constraints)
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in constraints)
        check = self._emptiness_check(instance)
        return LassoResult(check.find_fair_cycle(fairness_masks(kinds, labelled)), frozenset())

    def fair_states(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
    ) -> list[int] | None:
        """Return a sample of a fair accepting SCC: see `LassoFinder`."""
        kinds: tuple[FairKind, ...] = tuple(each.kind for each in constraints)
        fair = fairness_masks(
            kinds, LabelledStateGraph(self._reached, instance, fairness, constraints)
        )

        @cache
        def may_stutter(state_id: int) -> bool:
            return fairness.first_enabled_name(self._reached.state(state_id)) is None

        return self._emptiness_check(instance).fair_states(fair, may_stutter, size)

    def _emptiness_check(self, instance: TemporalInstance) -> EmptinessCheck:
        if self._cached_check is None or self._cached_check[0] is not instance:
            labelled = LabelledStateGraph(self._reached, instance, self._fairness, ())
            self._cached_check = instance, EmptinessCheck(instance.formula, labelled)
        return self._cached_check[1]

    def bad_prefix(self, instance: TemporalInstance) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `LassoFinder`."""
        graph = self._reached

        @cache
        def cut_labels(state_id: int) -> list[int]:
            here, explored = (
                graph.state(state_id),
                set(map(graph.state, graph.successors(state_id))),
            )
            labels: list[int] = []
            for end in self._fairness.proper_successors(here):
                if end not in explored:
                    with suppress(PropositionError):  # a constraint may exist to prevent this
                        labels.append(instance.evaluate_propositions(here, end))
            return labels

        return self._emptiness_check(instance).bad_prefix(cut_labels)

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        """Return the DAG of the shortest stems: see `LassoFinder`."""
        if self._cached_check is None:
            message = "stems were requested before any lasso search"
            raise InternalError(message)
        machine, state = self._machine, self._reached.state

        @cache
        def non_fault_successors(before: int) -> frozenset[Outcome]:
            return frozenset(
                each[3] for each in machine.successors(state(before)) if not machine.is_fault(each)
            )

        return self._cached_check[1].stem_dag(
            lasso, lambda one, other: state(other) not in non_fault_successors(one)
        )

    def satisfiable_propositions(self, _: TemporalInstance, ground: GroundFormula) -> int:
        """Scan the positions until every proposition has held."""
        all_propositions, satisfied = (1 << len(ground.conditions)) - 1, 0
        state, module = self._machine.instances.to_values, self._machine.program.module
        for state_id in range(len(self._reached)):
            here = state(self._reached.state(state_id))
            after = (
                state(self._reached.state(each)) for each in self._reached.successors(state_id)
            )
            for before, current in ((None, here), *((here, each) for each in after)):
                for bit, each in enumerate(ground.conditions):
                    if not satisfied >> bit & 1 and atom_holds_at(module, each, before, current):
                        satisfied |= 1 << bit
                if satisfied == all_propositions:
                    return satisfied
        return satisfied

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint]
    ) -> list[FairnessConstraint]:
        """Scan the states until every constraint has been enabled."""
        states = map(self._reached.state, range(len(self._reached)))
        never_enabled = [*constraints]
        for state in states:
            never_enabled = [
                each for each in never_enabled if not self._fairness.is_enabled(each, state)
            ]
            if not never_enabled:
                break
        return [each for each in constraints if each not in never_enabled]

    def is_representative_binding(self, _: Arguments) -> bool:
        """Check every binding."""
        return True


class LabelledStateGraph:
    """The `FairGraph` of a state graph, a claim instance and some fairness constraints."""

    def __init__(
        self,
        graph: StateGraph,
        instance: TemporalInstance,
        fairness: FairnessEvaluator,
        constraints: Sequence[FairnessConstraint],
    ) -> None:
        self._reached = graph
        self._instance = instance
        self._fairness = fairness
        self._constraints = constraints

    @property
    def starts(self) -> Sequence[int]:
        """The initial states."""
        return self._reached.starts

    def successors(self, state: int) -> Sequence[int]:
        """Return the successors of a state."""
        return self._reached.successors(state)

    def label(self, before: int, after: int) -> int:
        """Return the mask of the propositions that hold after a step."""
        state = self._reached.state
        return self._instance.evaluate_propositions(state(before), state(after))

    def taken(self, before: int, after: int) -> int:
        """Return the mask of the constraints that this step takes."""
        first, then = self._reached.state(before), self._reached.state(after)
        has = self._fairness.contains_step
        return sum(1 << n for n, each in enumerate(self._constraints) if has(each, first, then))

    def enabled(self, state: int) -> int:
        """Return the mask of the constraints that are enabled in this state."""
        here, is_possible = self._reached.state(state), self._fairness.is_enabled
        return sum(1 << n for n, each in enumerate(self._constraints) if is_possible(each, here))


@dataclass(frozen=True)
class LivenessContext:
    """The graph, fairness and lasso finder of one liveness check."""

    machine: TransitionSystem
    graph: StateGraph
    fairness: FairnessEvaluator
    finder: LassoFinder
    cut_starts: Callable[[], Sequence[InternedState]] = tuple
    """Returns the initial states that a constraint or a limit kept from being expanded."""

    @property
    def start(self) -> InternedState:
        """An initial state."""
        starts = self.graph.starts
        return self.graph.state(starts[0]) if starts else self.cut_starts()[0]
