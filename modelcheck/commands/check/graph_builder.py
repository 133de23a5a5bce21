"""Build the graph of a projection of the states."""

from __future__ import annotations

import math
from collections import deque
from dataclasses import dataclass, field
from itertools import pairwise
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.symmetry_group import Permutation, SymmetryGroup, permute_state
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.values import canonical_key, format_value
from modelcheck.report.traces.projection import Projection
from modelcheck.results import analyses
from modelcheck.results.analyses import MAX_NODES
from modelcheck.results.verdict import Limits, Reason
from modelcheck.source.diagnostic import Diagnostic

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.engines.claim_hits import Hit
    from modelcheck.engines.python.choice_enumeration import InternedState
    from modelcheck.engines.python.spec_model import SpecModel
    from modelcheck.ir.values import Key, Value


_Values: TypeAlias = "tuple[Value, ...]"


class TooManyNodes(Exception):  # control flow, not an error
    """The graph has more than `MAX_NODES` nodes."""


@dataclass(slots=True)
class _Facts:
    """What is true of some state of a node, or of some step of an edge."""

    marks: set[analyses.GraphMark] = field(default_factory=set[analyses.GraphMark])
    labels: set[tuple[int, str]] = field(default_factory=set[tuple[int, str]])
    """The action index and text of each step."""
    is_initial: bool = False
    is_final: bool = False
    is_expanded: bool = False

    def merge(self, other: _Facts) -> bool:
        """Add the facts of `other`; return whether any is new."""
        before = self._count()
        self.marks |= other.marks
        self.labels |= other.labels
        self.is_initial |= other.is_initial
        self.is_final |= other.is_final
        self.is_expanded |= other.is_expanded
        return self._count() > before

    def to_node(self, values: _Values) -> analyses.GraphNode:
        marks = _sorted(self.marks)
        return analyses.GraphNode(values, marks, self.is_initial, self.is_final, self.is_expanded)

    def _count(self) -> int:
        flags = self.is_initial + self.is_final + self.is_expanded
        return len(self.marks) + len(self.labels) + flags


class GraphBuilder:
    """Collects nodes and edges.  Adding a state twice changes nothing.

    Requires: the model is active.
    Raises: `TooManyNodes`, from any method that adds to the graph.
    """

    def __init__(
        self, model: SpecModel, projection: Projection, names: frozenset[str] | None
    ) -> None:
        """Mark the claims and covers in `names`, or all."""
        self.model, self.projection = model, projection
        self._claims = model.claims(names)
        self._ids: dict[Key, int] = {}
        """The number of each node, by canonical key: as values, `True` and `1` are equal."""
        self._state_ids: dict[InternedState, int] = {}
        self._values: list[_Values] = []
        self._nodes: list[_Facts] = []
        self._edges: dict[tuple[int, int], _Facts] = {}

    def search(self, limits: Limits) -> Reason | None:
        """Add the reachable states by BFS; return why that is incomplete, or `None`.

        Only the limits on states and depth are observed.
        """
        queue: deque[tuple[InternedState, int]] = deque()
        seen: set[InternedState] = set()
        stopped: Reason | None = None
        max_states = math.inf if limits.states is None else limits.states

        def discover(before: InternedState | None, state: InternedState, depth: int) -> None:
            nonlocal stopped
            if state not in seen:
                self.add_state(state, is_initial=before is None)
            if self._claims.excludes_step_or_state(before, state):
                stopped = stopped or Reason.CONSTRAINT
            elif state not in seen:
                seen.add(state)
                queue.append((state, depth))

        for *_, first in self.model.initial_transitions():
            if not isinstance(first, StepError):
                discover(None, first, 0)
            if len(seen) > max_states:
                return Reason.STATES
        while queue:
            if len(seen) > max_states:
                return Reason.STATES
            state, depth = queue.popleft()
            if depth == limits.depth:
                return Reason.DEPTH
            for after in self.add_steps(state):
                discover(state, after, depth + 1)
        return stopped

    def add_state(self, state: InternedState, *, is_initial: bool) -> None:
        """Add a state with the invariants that it violates and the covers that it reaches."""
        claims, node = self._claims, self._nodes[self._node_of(state)]
        hits = claims.check_state(state) + claims.check_state_constraints(state)[1]
        if is_initial:
            hits += claims.check_initial_state(state)
        node.marks.update(map(_to_mark, hits))
        node.is_initial |= is_initial
        node.is_final |= claims.is_final(state)

    def add_steps(self, state: InternedState) -> list[InternedState]:
        """Add the edges from a state, and return its successors."""
        claims, source = self._claims, self._node_of(state)
        node, transitions = self._nodes[source], list["Transition"]()
        for successor in self.model.successors(state):
            transitions.append(successor)
            if not isinstance(successor.target, StepError):
                self._node_of(
                    successor.target
                )  # Refuse early: there may be millions of successors.
        if not transitions:
            node.marks.update(map(_to_mark, claims.check_deadlock(state)))
        successors: list[InternedState] = []
        for transition in transitions:
            if isinstance(after := transition.target, StepError):
                action = self.model.signature.actions[transition.action]
                node.marks.add(analyses.GraphMark(ClaimKind.EVALUATION, action.name))
                continue
            successors.append(after)
            target = self._node_of(after)
            hits = claims.check_step(state, after) if claims.checks_steps else []
            if hits or target != source or self.projection.is_whole:
                edge = self._edges.setdefault((source, target), _Facts())
                edge.labels.add((transition.action, self._label(transition)))
                edge.marks.update(map(_to_mark, hits))
        node.is_expanded = True
        return successors

    def _label(self, transition: Transition) -> str:
        name = self.model.signature.actions[transition.action].name
        if not self.projection.is_whole:
            return name
        step = self.model.to_step(transition)
        arguments = ", ".join(format_value(value) for _, value in step.arguments)
        return f"{name}({arguments})" if arguments else name

    def _node_of(self, state: InternedState) -> int:
        if state not in self._state_ids:
            values = self.model.system.instances.to_values(state)
            self._state_ids[state] = self._node_with(self.projection.project(values))
        return self._state_ids[state]

    def _node_with(self, values: _Values) -> int:
        if (key := canonical_key(values)) not in self._ids:
            if len(self._nodes) == MAX_NODES:
                raise TooManyNodes
            self._nodes.append(_Facts())
            self._values.append(values)
            self._ids[key] = len(self._nodes) - 1
        return self._ids[key]

    def close_under(self, group: SymmetryGroup) -> None:
        """Add the images of all nodes and edges under the group.

        Requires: the group is a symmetry of the model that fixes the keys of the projection.
        """
        swaps = list(_generators(group))
        nodes = deque(self._ids.values())
        images: dict[int, list[int]] = {}
        while nodes:
            node, known = nodes.popleft(), len(self._nodes)
            images[node] = [self._node_with(permute_state(self._values[node], p)) for p in swaps]
            # An image is visited again if it gains facts, which its own images then lack.
            for permuted in images[node]:
                if self._nodes[permuted].merge(self._nodes[node]) or permuted >= known:
                    nodes.append(permuted)
        edges = deque(self._edges)
        while edges:
            source, target = edge = edges.popleft()
            for image in zip(images[source], images[target], strict=True):
                if self._edges.setdefault(image, _Facts()).merge(self._edges[edge]):
                    edges.append(image)

    def build(self, stopped: Reason | None) -> analyses.StateGraph:
        """Return the graph, in an order that does not depend on how it was searched."""
        ordered = sorted((not self._nodes[n].is_initial, key, n) for key, n in self._ids.items())
        numbers = {node: number for number, (*_, node) in enumerate(ordered)}
        nodes = (self._nodes[node].to_node(self._values[node]) for node in numbers)
        actions = self.model.signature.actions
        edges = (
            analyses.GraphEdge(
                numbers[source],
                numbers[target],
                tuple(text for _, text in sorted(facts.labels)),
                _sorted(facts.marks),
                all(actions[index].is_fault for index, _ in facts.labels),
            )
            for (source, target), facts in self._edges.items()
        )
        return analyses.StateGraph(
            (*(column.text for column in self.projection.columns), *self.projection.expressions),
            tuple(nodes),
            tuple(sorted(edges, key=lambda edge: (edge.source, edge.target))),
            not self.projection.is_whole,
            bool(self.model.system.program.module.normalised),
            stopped,
        )


def _to_mark(hit: Hit) -> analyses.GraphMark:
    return analyses.GraphMark(hit.kind, hit.raiser or hit.name)


def _sorted(marks: Iterable[analyses.GraphMark]) -> tuple[analyses.GraphMark, ...]:
    return tuple(sorted(marks, key=lambda mark: (mark.kind is ClaimKind.COVER, mark.name)))


def _generators(group: SymmetryGroup) -> Iterator[Permutation]:
    """Yield the transpositions of neighbours in each class, which generate the group."""
    for sort in group.sorts:
        for members in sort.classes:
            for first, second in pairwise(members):
                images = list(range(sort.sort.size))
                images[first], images[second] = second, first
                yield {sort.sort.name: tuple(images)}


class GraphTooLarge(Diagnostic):
    """The graph has more than `MAX_NODES` nodes."""

    code = "MC920"
    message_template = "the graph of `{spec}` has more than {limit} nodes"
    help_template = "{advice}"

    spec: str
    limit: str
    advice: str


class CannotDrawGraph(Diagnostic):
    """The graph cannot be written in the format of the file's suffix."""

    code = "MC922"
    message_template = "the graph cannot be drawn to `{path}`: {why}"
    help_template = "{advice}"

    path: str
    why: str
    advice: str
