"""Find a trace's point of no return: the first prefix with no fair extension that keeps a claim.

An extension either terminates or is infinite. An infinite one must be weakly fair to every action;
otherwise a ticking clock would always avoid the violation.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Final, Protocol, TypeAlias

from modelcheck.engines.model import StepError, Transition, target_states
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.temporal_claims import PropositionError, TemporalInstance
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_object
from modelcheck.ir.temporal import Temporal
from modelcheck.liveness.automata.buchi import BuchiAutomaton, negate
from modelcheck.liveness.automata.emptiness import ExtensionProduct, lasso_through, nearest_fair_scc
from modelcheck.liveness.lasso_finder import LabelledStateGraph
from modelcheck.semantics.trace import Binding
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.traces.safety_monitor import SafetyMonitor

_ActionInstance: TypeAlias = tuple[int, Arguments]
"""An action id with its arguments."""


TransitionPath: TypeAlias = tuple[Transition, ...]

_MAX_ALTERNATIVES = 3
"""The most alternatives of equal length that are reported."""


_MAX_EAGER_CYCLE: Final = 200
"""The longest cycle that is tested before its SCC is complete."""


@dataclass(slots=True)
class _DfsNode:
    """A visited state, with its `index` and `lowlink` on the Tarjan stack."""

    index: int
    lowlink: int
    enabled: frozenset[_ActionInstance]
    steps: tuple[tuple[_ActionInstance, InternedState], ...]
    """The steps that do not violate the claim."""
    unexplored: list[tuple[_ActionInstance, InternedState]]
    """The steps not yet explored, the next one last."""


@dataclass(slots=True)
class _TarjanState:
    """The state of one run of Tarjan's algorithm."""

    visited: dict[InternedState, _DfsNode] = field(default_factory=dict["InternedState", _DfsNode])
    stack: list[InternedState] = field(default_factory=list["InternedState"])
    path: list[InternedState] = field(default_factory=list["InternedState"])
    moves: list[_ActionInstance] = field(default_factory=list["_ActionInstance"])
    closed: set[InternedState] = field(default_factory=set["InternedState"])
    """The states of completed SCCs, which have no fair extension."""


class SafetyViability:
    """A memoising viability test for a safety claim.

    Requires: the system's context is active for every call.
    """

    def __init__(self, system: TransitionSystem, monitor: SafetyMonitor, max_states: int) -> None:
        """Allow up to `max_states` states in all."""
        self._system = system
        self._monitor = monitor
        self._max_states = max_states
        self._is_cut = False
        self.expanded_count = 0
        """The number of states expanded so far."""
        self._viable: set[InternedState] = set()
        self._doomed: set[InternedState] = set()
        self._last_taken: dict[_ActionInstance, int] = {}
        """When each action instance was last taken; the one that has waited longest goes first."""

    def is_viable(self, states: Sequence[InternedState]) -> bool:
        """Return whether a prefix is viable; only its last step may violate the claim.

        Raises: `ViabilityUnknown`.
        """
        before, last = states[-2] if len(states) > 1 else None, states[-1]
        if self._monitor.check_step(before, last) is not None:
            return False
        if self._monitor.excludes_step_or_state(before, last):
            raise ViabilityUnknown
        return self._is_state_viable(last)

    def _is_state_viable(self, start: InternedState) -> bool:
        if start not in self._viable and start not in self._doomed:
            self._is_cut = False
            search = _TarjanState()
            if self._find_fair_extension(search, start):
                # Every state on the Tarjan stack reaches the end of the DFS path.
                self._viable.update(search.stack)
            elif self._is_cut:
                raise ViabilityUnknown
            else:
                self._doomed |= search.closed
        return start in self._viable

    def _find_fair_extension(self, search: _TarjanState, start: InternedState) -> bool:
        """Search depth first for a terminal state or a fair cycle."""
        self._push_state(search, start)
        while search.path:
            state = search.path[-1]
            node = search.visited[state]
            if not node.enabled:
                return True
            if node.unexplored:
                move, after = node.unexplored.pop()
                if after in self._viable:
                    return True
                if after in self._doomed or after in search.closed:
                    continue
                self._last_taken[move] = self.expanded_count
                search.moves.append(move)
                if after not in search.visited:
                    self._push_state(search, after)
                    continue
                if _is_fair_cycle(search, after):
                    return True
                search.moves.pop()
                node.lowlink = min(node.lowlink, search.visited[after].index)
            elif _backtrack(search, node):
                return True
        return False

    def _push_state(self, search: _TarjanState, state: InternedState) -> None:
        index = len(search.stack)
        enabled, steps = self._safe_steps(state)
        unexplored = sorted(steps, key=lambda step: self._last_taken.get(step[0], -1), reverse=True)
        search.visited[state] = _DfsNode(index, index, enabled, steps, unexplored)
        search.stack.append(state)
        search.path.append(state)

    def _safe_steps(
        self, state: InternedState
    ) -> tuple[frozenset[_ActionInstance], tuple[tuple[_ActionInstance, InternedState], ...]]:
        """Return the enabled action instances, and the steps that do not violate the claim."""
        self.expanded_count += 1
        if self.expanded_count > self._max_states:
            raise ViabilityUnknown
        enabled: set[_ActionInstance] = set()
        safe_steps: dict[tuple[_ActionInstance, InternedState], None] = {}
        for taken in list(self._system.successors(state)):
            action_id, arguments, _, after = taken
            if after == state or self._system.is_fault(taken):
                continue
            move = action_id, arguments
            enabled.add(move)
            if isinstance(after, StepError) or self._monitor.check_step(state, after) is not None:
                continue
            if self._monitor.excludes_step_or_state(state, after):
                self._is_cut = True
            else:
                safe_steps[move, after] = None
        return frozenset(enabled), tuple(reversed(safe_steps))


def _backtrack(search: _TarjanState, node: _DfsNode) -> bool:
    """Pop a fully explored state; return whether that completes an SCC with a fair cycle."""
    search.path.pop()
    if search.path:
        search.moves.pop()
        parent = search.visited[search.path[-1]]
        parent.lowlink = min(parent.lowlink, node.lowlink)
    if node.lowlink < node.index:
        return False
    scc = search.stack[node.index :]
    if len(scc) > 1 and _is_fair_scc(search, scc):
        return True
    del search.stack[node.index :]
    search.closed.update(scc)
    return False


def _is_fair_cycle(search: _TarjanState, first: InternedState) -> bool:
    """Return whether the cycle from `first` along the DFS path is weakly fair."""
    taken: set[_ActionInstance] = set()
    always: frozenset[_ActionInstance] | None = None
    pairs = zip(reversed(search.path[-_MAX_EAGER_CYCLE:]), reversed(search.moves), strict=False)
    for state, move in pairs:
        enabled = search.visited[state].enabled
        always = enabled if always is None else always & enabled
        taken.add(move)
        if state == first:
            return always <= taken
    return False  # not on the path, or too far back


def _is_fair_scc(search: _TarjanState, scc: list[InternedState]) -> bool:
    """Return whether a cycle through the whole SCC is weakly fair."""
    inside = set(scc)
    always = frozenset[_ActionInstance].intersection(
        *(search.visited[state].enabled for state in scc)
    )
    taken = {
        move for state in scc for move, after in search.visited[state].steps if after in inside
    }
    return always <= taken


class LivenessViability:
    """Searches for a fair extension of a prefix that satisfies a temporal claim.

    A search that fails is not repeated: later ones stop at its nodes.

    Requires: the system's context is active for every call, and all prefixes have the
    same initial state.
    """

    def __init__(
        self, system: TransitionSystem, claim: Temporal, binding: Binding, max_states: int
    ) -> None:
        """Allow up to `max_states` states in all; `binding` has a value for each parameter."""
        classes = system.program.classes
        pairs = zip(binding, claim.parameters, strict=True)
        self._arguments = tuple(
            to_object(value, parameter.type, classes) for (_, value), parameter in pairs
        )
        self._system = system
        self._claim = claim
        self._remaining_states = max_states
        self._fairness = FairnessEvaluator(system, system.predicates)
        self._evaluator = ClaimEvaluator(system, frozenset())
        self._run: _AutomatonRun | None = None
        self._doomed: set[tuple[InternedState, int]] = set()
        """The nodes of the product from which no fair extension is accepted."""

    def is_viable(self, states: Sequence[InternedState]) -> bool:
        """Return whether some fair extension of these states satisfies the claim.

        Raises: `ViabilityUnknown`.
        """
        if self._run is None:
            instance = TemporalInstance(self._system, self._claim, self._arguments, states[0])
            self._run = _AutomatonRun(instance)
        graph = _ExtensionGraph(self._system, self._evaluator, states[-1], self._remaining_states)
        try:
            product = ExtensionProduct(
                self._run.automaton,
                LabelledStateGraph(graph, self._run.instance, self._fairness, ()),
                ((0, state) for state in self._run.buchi_states_after(states)),
                lambda state_id, buchi_state: (graph.state(state_id), buchi_state) in self._doomed,
            )
            if self._has_fair_lasso(graph, product, self._run.instance):
                return True
        except PropositionError:
            raise ViabilityUnknown from None
        finally:
            self._remaining_states -= len(graph) - 1
        if graph.is_cut:  # The claim may be satisfied beyond the constraint.
            raise ViabilityUnknown
        self._doomed.update((graph.state(state_id), buchi) for state_id, buchi in product.pairs())
        return False

    def _has_fair_lasso(
        self, graph: _ExtensionGraph, product: ExtensionProduct, instance: TemporalInstance
    ) -> bool:
        """Check the product for emptiness, adding violated fairness constraints lazily."""
        fairness = self._fairness
        ends = (graph.state(product.state(node)) for node in product.stutter_accepting_nodes())
        if any(fairness.first_enabled_name(end) is None for end in ends):
            return True
        constraints: list[FairnessConstraint] = []
        while True:
            fair = LabelledStateGraph(graph, instance, fairness, constraints).masks()
            fair_scc = nearest_fair_scc(product, fair)
            if fair_scc is None:
                return False
            lasso = lasso_through(product, fair, *fair_scc)
            violated = fairness.violated_constraints([*map(graph.state, lasso.states)], lasso.loop)
            if not violated:
                return True
            if not set(violated).isdisjoint(constraints):
                message = f"the lasso for {instance.name} violates an active fairness constraint"
                raise InternalError(message)
            similar = dict.fromkeys(fairness.with_siblings(violated))
            constraints += [sibling for sibling in similar if sibling not in constraints]


class _AutomatonRun:
    """Runs a claim's Büchi automaton on prefixes, by the subset construction."""

    def __init__(self, instance: TemporalInstance) -> None:
        self.instance = instance
        self.automaton = BuchiAutomaton(negate(negate(instance.formula)))  # negation normal form
        self._states: list[InternedState] = []
        self._subsets: list[tuple[int, ...]] = [(self.automaton.start,)]
        """The Büchi states after each prefix of `_states`."""

    def buchi_states_after(self, states: Sequence[InternedState]) -> tuple[int, ...]:
        """Return the Büchi states after a prefix, reusing the run on the previous one."""
        prefix = list(states)
        del self._states[len(prefix) :]
        while self._states != prefix[: len(self._states)]:
            self._states.pop()
        del self._subsets[len(self._states) + 1 :]
        for after in prefix[len(self._states) :]:
            before = self._states[-1] if self._states else after
            label = self.instance.evaluate_propositions(before, after)
            targets = (
                transition.target
                for source in self._subsets[-1]
                for transition in self.automaton.transitions(source, label)
            )
            self._subsets.append(tuple(dict.fromkeys(targets)))
            self._states.append(after)
        return self._subsets[-1]


class _ExtensionGraph:
    """The `StateGraph` of the states that are reachable without faults from state 0."""

    starts: tuple[int, ...] = ()
    """None: the product starts where the prefix ends."""

    def __init__(
        self,
        system: TransitionSystem,
        evaluator: ClaimEvaluator,
        first: InternedState,
        max_states: int,
    ) -> None:
        self._system = system
        self._states = [first]
        self._max_states = max_states + 1
        self._ids = {first: 0}
        self.is_cut = False
        """Whether a constraint has excluded a step."""
        self._evaluator = evaluator
        self._faults = {action.name for action in system.program.module.actions if action.fault}

    def __len__(self) -> int:
        return len(self._states)

    def state(self, state_id: int, /) -> InternedState:
        return self._states[state_id]

    def successors(self, state_id: int, /) -> Sequence[int]:
        here = self._states[state_id]
        steps = self._system.predicates.steps_by_action(here)
        targets = (end for name in steps if name not in self._faults for _, end in steps[name])
        ends = [end for end in dict.fromkeys(targets) if end != here]
        kept = [end for end in ends if not self._evaluator.excludes_step_or_state(here, end)]
        self.is_cut |= len(kept) < len(ends)
        return [self._intern_state(end) for end in kept]

    def path(self, state_id: int, /) -> list[int]:
        return [state_id]

    def _intern_state(self, state: InternedState) -> int:
        state_id = self._ids.setdefault(state, len(self._states))
        if state_id == len(self._states):
            if state_id == self._max_states:
                raise ViabilityUnknown
            self._states.append(state)
        return state_id


# --- Find the step after which a violation is inevitable, and how it could be avoided.
#
# Extensions contain no faults: it is no help that a crash could still make the claim true.


class ViabilityUnknown(Exception):  # control flow, not an error
    """The search exceeded its state limit, or met a state outside the constraints."""


class Viability(Protocol):
    """Decides whether a prefix can still be extended to satisfy the claim."""

    def is_viable(self, states: Sequence[InternedState], /) -> bool:
        """Return whether some extension of these states satisfies the claim.

        Raises: `ViabilityUnknown`.
        """
        ...


@frozen(slots=True)
class PointOfNoReturn:
    """After step `position` (0: the initial state), every extension violates the claim.

    `is_first` is true if the prefix before that step is known to be viable. `alternatives` has the
    shortest paths from that prefix after which the step is harmless.
    """

    position: int
    is_first: bool
    alternatives: tuple[TransitionPath, ...] = ()


def find_with_alternatives(
    system: TransitionSystem, transitions: Sequence[Transition], viability: Viability
) -> PointOfNoReturn | None:
    """Return the result of `find_point_of_no_return`, with its alternatives.

    Requires: the system's context is active.

    Raises: `ViabilityUnknown` like `find_point_of_no_return`.
    """
    point = find_point_of_no_return(transitions, viability)
    if point is None or not point.is_first or point.position == 0:
        return point
    search = _AlternativeSearch(system, viability, transitions[point.position])
    alternatives = search.shortest_alternatives(target_states(transitions[: point.position]))
    return replace(point, alternatives=tuple(alternatives))


def find_point_of_no_return(
    transitions: Sequence[Transition], viability: Viability
) -> PointOfNoReturn | None:
    """Return a counterexample's point of no return, or `None` if it is viable to its end.

    Requires: the system's context is active.

    Raises: `ViabilityUnknown` if even the viability of the whole trace is unknown.
    """
    states = target_states(transitions)
    for position in range(len(states), 0, -1):  # one fewer than the steps, if the last raises
        del states[position:]
        try:
            if not viability.is_viable(states):
                continue
        except ViabilityUnknown:
            if position == len(transitions):
                raise
            return PointOfNoReturn(position, is_first=False)
        return None if position == len(transitions) else PointOfNoReturn(position, is_first=True)
    return PointOfNoReturn(0, is_first=True)


class _AlternativeSearch:
    """A BFS for paths after which the fatal step is harmless or disabled."""

    def __init__(self, system: TransitionSystem, viability: Viability, fatal: Transition) -> None:
        self._system = system
        self._viability = viability
        self._fatal = fatal

    def shortest_alternatives(self, states: Sequence[InternedState]) -> list[TransitionPath]:
        """Return the shortest such paths, with distinct action sequences.

        Return none if the state limit is reached.
        """
        seen = {states[-1]}
        level: list[tuple[TransitionPath, tuple[InternedState, ...]]] = [((), tuple(states))]
        with suppress(ViabilityUnknown):
            while level:
                level = [
                    ((*path, transition), (*prefix, after))
                    for path, prefix in level
                    for transition, after in self._viable_steps(prefix, seen)
                ]
                harmless = [path for path, prefix in level if self._is_harmless(prefix)]
                if harmless:
                    # Reversed, so that the first path with each sequence of actions wins.
                    values = self._system.argument_values
                    by_actions = {
                        tuple(
                            (step.action, values(step.action, step.arguments)) for step in path
                        ): path
                        for path in reversed(harmless)
                    }
                    return list(reversed(by_actions.values()))[:_MAX_ALTERNATIVES]
        return []

    def _viable_steps(
        self, prefix: tuple[InternedState, ...], seen: set[InternedState]
    ) -> Iterator[tuple[Transition, InternedState]]:
        """Yield the steps to new viable states, other than faults and the fatal step."""
        for transition in list(self._system.successors(prefix[-1])):
            after = transition.target
            if isinstance(after, StepError) or after in seen or self._is_fatal_step(transition):
                continue
            if self._system.is_fault(transition):
                continue
            if self._viability.is_viable((*prefix, after)):
                seen.add(after)
                yield transition, after

    def _is_fatal_step(self, transition: Transition) -> bool:
        """Return whether the transition is the fatal step, from whichever state."""
        return transition._replace(target=self._fatal.target) == self._fatal

    def _is_harmless(self, prefix: tuple[InternedState, ...]) -> bool:
        steps = list(self._system.action_successors(self._fatal.action, prefix[-1]))
        ends = [step.target for step in steps if self._is_fatal_step(step)]
        return not ends or any(
            not isinstance(end, StepError) and self._viability.is_viable((*prefix, end))
            for end in ends
        )
