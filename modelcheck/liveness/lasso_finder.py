"""The `LassoFinder` and `StateGraph` protocols, the Python engine's own, and traces of lassos."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import field
from functools import cache
from itertools import pairwise
from typing import Protocol

from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.parameter_domains import Arguments, claim_bindings
from modelcheck.engines.python.temporal_claims import PropositionError, TemporalInstance
from modelcheck.engines.python.transition_system import (
    ActionPredicates,
    StepTarget,
    Transition,
    TransitionSystem,
)
from modelcheck.ir.temporal import Temporal
from modelcheck.ir.values import Value
from modelcheck.limits import PAYING_ADVICE, AdviceBudget
from modelcheck.liveness.automata.emptiness import EmptinessCheck
from modelcheck.liveness.automata.graph import FairnessMasks, StateLasso, fairness_masks
from modelcheck.liveness.automata.lasso import StemDag
from modelcheck.results.verdict import FairnessWitness, LassoLoop, Spin, Violated
from modelcheck.semantics.ltl import GroundFormula, atom_holds_at
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen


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


@frozen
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
        *,
        needs_cycle: bool = False,
    ) -> LassoResult:
        """Return a lasso that violates the claim instance, if there is one.

        A cycle is fair to `constraints`; a lasso that stutters is fair to all constraints.
        With `needs_cycle`, the lasso does not stutter.
        """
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

    def split(self, instance: TemporalInstance, /) -> list[TemporalInstance]:
        """Return what to search in place of an instance: itself, or a copy for each conjunct."""
        ...


class PythonLassoFinder:
    """A `LassoFinder` that evaluates propositions and fairness in CPython."""

    def __init__(
        self, system: TransitionSystem, graph: StateGraph, fairness: FairnessEvaluator
    ) -> None:
        self._system = system
        self._reached = graph
        self._fairness = fairness
        self._cached_check: tuple[TemporalInstance, EmptinessCheck] | None = None

    def find(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        *,
        needs_cycle: bool = False,
    ) -> LassoResult:
        fair = LabelledStateGraph(self._reached, instance, fairness, constraints).masks()
        check, blocking = self._emptiness_check(instance), set[str]()
        if needs_cycle:
            return LassoResult(check.find_fair_cycle(fair), frozenset())
        lasso = check.find_fair_lasso(fair, self._stutter_test(fairness, blocking))
        return LassoResult(lasso, frozenset(blocking))

    def fair_states(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
    ) -> list[int] | None:
        fair = LabelledStateGraph(self._reached, instance, fairness, constraints).masks()
        may_stutter = self._stutter_test(fairness, set())
        return self._emptiness_check(instance).fair_states(fair, may_stutter, size)

    def _stutter_test(
        self, fairness: FairnessEvaluator, blocking: set[str]
    ) -> Callable[[int], bool]:
        @cache
        def may_stutter(state_id: int) -> bool:
            first = fairness.first_enabled_name(self._reached.state(state_id))
            if first is not None:
                blocking.add(first)
            return first is None

        return may_stutter

    def _emptiness_check(self, instance: TemporalInstance) -> EmptinessCheck:
        if self._cached_check is None or self._cached_check[0] is not instance:
            labelled = LabelledStateGraph(self._reached, instance, self._fairness, ())
            self._cached_check = instance, EmptinessCheck(instance.formula, labelled)
        return self._cached_check[1]

    def bad_prefix(self, instance: TemporalInstance) -> list[int] | None:
        graph = self._reached

        @cache
        def cut_labels(state_id: int) -> list[int]:
            here = graph.state(state_id)
            explored = set(map(graph.state, graph.successors(state_id)))
            labels: list[int] = []
            for end in self._fairness.proper_successors(here):
                if end not in explored:
                    with suppress(PropositionError):  # a constraint may exist to prevent this
                        labels.append(instance.evaluate_propositions(here, end))
            return labels

        return self._emptiness_check(instance).bad_prefix(cut_labels)

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        if self._cached_check is None:
            message = "stems were requested before any lasso search"
            raise InternalError(message)
        system, state = self._system, self._reached.state

        @cache
        def non_fault_successors(before: int) -> frozenset[StepTarget]:
            if (budget := PAYING_ADVICE.get()) is not None:
                budget.count(0)  # The stems are not kept, so overdrawn advice can end here.
            steps = system.successors(state(before))
            return frozenset(step.target for step in steps if not system.is_fault(step))

        return self._cached_check[1].stem_dag(
            lasso, lambda one, other: state(other) not in non_fault_successors(one)
        )

    def satisfiable_propositions(self, _: TemporalInstance, ground: GroundFormula) -> int:
        """Scan the positions until every proposition has held."""
        all_propositions, satisfied = (1 << len(ground.conditions)) - 1, 0
        state, module = self._system.instances.to_values, self._system.program.module
        for state_id in range(len(self._reached)):
            here = state(self._reached.state(state_id))
            after = map(state, map(self._reached.state, self._reached.successors(state_id)))
            for step in ((None, here), *((here, target) for target in after)):
                for bit, condition in enumerate(ground.conditions):
                    if not satisfied >> bit & 1 and atom_holds_at(module, condition, *step):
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
                constraint
                for constraint in never_enabled
                if not self._fairness.is_enabled(constraint, state)
            ]
            if not never_enabled:
                break
        return [constraint for constraint in constraints if constraint not in never_enabled]

    def is_representative_binding(self, _: Arguments) -> bool:
        """Check every binding."""
        return True

    def split(self, instance: TemporalInstance) -> list[TemporalInstance]:
        """Return the instance itself: an automaton that is built on the fly has no limit."""
        return [instance]


class LabelledStateGraph:
    """The `FairGraph` of a state graph, a claim instance and some fairness constraints."""

    def __init__(
        self,
        graph: StateGraph,
        instance: TemporalInstance,
        fairness: FairnessEvaluator,
        constraints: Sequence[FairnessConstraint],
    ) -> None:
        self.starts, self.successors = graph.starts, graph.successors
        self._state = graph.state
        self._instance = instance
        self._fairness = fairness
        self._constraints = constraints

    def masks(self) -> FairnessMasks:
        return fairness_masks(tuple(constraint.kind for constraint in self._constraints), self)

    def label(self, before: int, after: int) -> int:
        return self._instance.evaluate_propositions(self._state(before), self._state(after))

    def taken(self, before: int, after: int) -> int:
        return self._mask(self._fairness.contains_step, self._state(before), self._state(after))

    def enabled(self, state: int) -> int:
        return self._mask(self._fairness.is_enabled, self._state(state))

    def _mask(self, test: Callable[..., bool], *states: InternedState) -> int:
        constraints = enumerate(self._constraints)
        return sum(1 << bit for bit, constraint in constraints if test(constraint, *states))


@frozen
class LivenessContext:
    """The graph, fairness and lasso finder of one liveness check."""

    system: TransitionSystem
    graph: StateGraph
    fairness: FairnessEvaluator
    finder: LassoFinder
    cut_starts: Callable[[], Sequence[InternedState]] = tuple
    """Returns the initial states that a constraint or a limit kept from being expanded."""
    budget: AdviceBudget = field(default_factory=AdviceBudget)

    def count_pass(self) -> None:
        """Count a pass over the graph, for a verdict or for advice."""
        # The graph of a quotient has only the states of its lassos.
        self.budget.count_states(max(len(self.graph), self.budget.searched_states))

    @property
    def start(self) -> InternedState:
        """An initial state."""
        starts = self.graph.starts
        return self.graph.state(starts[0]) if starts else self.cut_starts()[0]

    def bindings(self, claim: Temporal) -> Iterator[Arguments]:
        """Yield the bindings of a claim that must be checked."""
        bindings = claim_bindings(claim.head, self.system.program)
        return filter(self.finder.is_representative_binding, bindings)

    def instances(self, claim: Temporal) -> Iterator[TemporalInstance]:
        """Yield what must be searched for a claim: each of its `bindings`, perhaps in parts."""
        for arguments in self.bindings(claim):
            yield from self.finder.split(
                TemporalInstance(self.system, claim, arguments, self.start)
            )


class PythonStateGraph:
    """A `StateGraph` whose successors are computed once, in CPython."""

    def __init__(
        self,
        states: Sequence[InternedState],
        ids: Mapping[InternedState, int],
        starts: Sequence[int],
        path: Callable[[int], list[int]],
        predicates: ActionPredicates,
        is_excluded_step: Callable[[InternedState, InternedState], bool],
    ) -> None:
        """Take the states and their ids; `starts` are the initial ones.

        `is_excluded_step` returns whether a constraint rejects a step.
        """
        self._is_excluded_step = is_excluded_step
        self.path = path
        self._states = states
        self._ids = ids
        self.starts = starts
        self._predicates = predicates
        self._successors: dict[int, tuple[int, ...]] = {}

    def __len__(self) -> int:
        return len(self._states)

    def state(self, state_id: int) -> InternedState:
        return self._states[state_id]

    def successors(self, state_id: int) -> tuple[int, ...]:
        successors = self._successors.get(state_id)
        if successors is None:
            here = self._states[state_id]
            target_ids = (
                self._ids.get(end)
                for end in self._predicates.targets(here)
                if not self._is_excluded_step(here, end)
            )
            successors = tuple(id_ for id_ in target_ids if id_ is not None and id_ != state_id)
            self._successors[state_id] = successors
        return successors


def lasso_counterexample(
    system: TransitionSystem,
    fairness: FairnessEvaluator,
    lasso_states: Sequence[InternedState],
    loop: int,
    binding: Binding,
    steps: Sequence[Transition] | None = None,
) -> Violated:
    """Return the counterexample for a fair lasso whose cycle starts at index `loop`.

    If that is the last index, the lasso stutters there. Without `steps`, the first transition
    between each pair of states is used.
    """
    cycle = lasso_states[loop:]
    is_stuttering = len(cycle) == 1
    taken = [] if is_stuttering else [*pairwise((*cycle, cycle[0]))]

    def witness(constraint: FairnessConstraint) -> FairnessWitness:
        name, arguments = constraint.name, fairness.binding(constraint)
        for number, step in enumerate(taken, loop + 1):
            if fairness.is_taken(constraint, *step):
                return FairnessWitness(name, arguments, number)
        for number, state in enumerate(cycle, loop):
            if fairness.can_spin(constraint, state):
                spin = _describe_spin(system, constraint, state, cycle)
                return FairnessWitness(name, arguments, None, number, spin)
        # The lasso is fair, so a constraint that it never takes is disabled somewhere.
        states = enumerate(cycle, loop)
        disabled_at = next(n for n, state in states if not fairness.is_enabled(constraint, state))
        return FairnessWitness(name, arguments, None, disabled_at)

    spinning = (each for state in cycle for each in fairness.spinning_constraints(state))
    notes = tuple(map(witness, dict.fromkeys((*fairness.enabled_constraints(cycle), *spinning))))
    if steps is None:
        trace = trace_through(system, lasso_states if is_stuttering else [*lasso_states, cycle[0]])
    else:
        trace = Trace(tuple(map(system.to_step, steps)))
    return Violated(trace, binding, loop=LassoLoop(loop, notes))


def _describe_spin(
    system: TransitionSystem,
    constraint: FairnessConstraint,
    state: InternedState,
    cycle: Sequence[InternedState],
) -> Spin:
    name, to_values = constraint.name, system.instances.to_values
    binding = system.to_binding(
        system.program.module.action(name).function.parameters, constraint.arguments
    )
    loops = [system.to_step(step) for step in [*system.successors(state)] if step.target == state]
    choices = next(x.choices for x in loops if (x.action, x.arguments) == (name, binding))
    exits = [
        (source, target)
        for source in cycle
        for arguments, target in system.predicates.steps_by_action(source).get(name, ())
        if arguments == constraint.arguments and target != source
    ]
    if constraint.kind == "weak" and {*cycle} != {source for source, _ in exits}:
        return Spin(choices)
    return Spin(choices, tuple((to_values(source), to_values(target)) for source, target in exits))


def trace_through(system: TransitionSystem, states: Sequence[InternedState]) -> Trace:
    """Return a trace through these states, by replaying them in CPython."""
    steps = [next(step for step in system.initial_transitions() if step.target == states[0])]
    steps += [_transition_between(system, *pair) for pair in pairwise(states)]
    return Trace(tuple(map(system.to_step, steps)))


def avoided_branch(system: TransitionSystem, lasso: Violated) -> tuple[str, Value] | None:
    """Return an action of the cycle, and a result of its `oneof` that would leave the cycle.

    Faults are skipped: no claim should rely on them.
    """
    module = system.program.module
    cycle = () if lasso.loop is None else lasso.trace.steps[lasso.loop.start :]
    states = {step.state for step in cycle}
    for before, taken in pairwise(cycle):
        if before.state is None or taken.action is None or module.action(taken.action).fault:
            continue
        start = system.instances.intern_values(before.state)
        for other in map(system.to_step, system.successors(start)):
            is_same_call = (other.action, other.arguments) == (taken.action, taken.arguments)
            if is_same_call and other.error is None and other.state not in states:
                for chosen, avoided in zip(taken.choices, other.choices, strict=False):
                    if chosen != avoided:
                        return taken.action, avoided
    return None


def _transition_between(
    system: TransitionSystem, before: InternedState, after: InternedState
) -> Transition:
    transition = next((step for step in system.successors(before) if step.target == after), None)
    if transition is None:
        message = "replay did not reach a state from its predecessor"
        raise InternalError(message)
    return transition
