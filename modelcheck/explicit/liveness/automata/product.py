"""On-the-fly product of a state graph and a Büchi automaton."""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, cached_property, partial
from itertools import chain

from modelcheck.explicit.liveness.automata.buchi import BuchiAutomaton
from modelcheck.explicit.liveness.automata.graph import LabelledGraph
from modelcheck.explicit.liveness.automata.scc import nontrivial_sccs
from modelcheck.explicit.liveness.automata.stems import bfs_level_starts


class Product:
    """Pairs of a state of the graph and a state of the automaton, explored as they are asked for.

    Each pair is a node.  Nodes are numbered breadth first: none is nearer to a start than one with
    a smaller number.
    """

    def __init__(self, automaton: BuchiAutomaton, graph: LabelledGraph) -> None:
        """Make the nodes in which runs begin."""
        self.marks = automaton.marks
        """The marks that a loop must bear, a bit each."""
        self._steps = cache(partial(_labelled_successors, graph))
        self._rest = cache(partial(_stutter_label, graph))
        self._automaton = automaton
        self._states = array("q")
        self._owed = array("q")
        self._parents = array("q")
        self._numbers: dict[int, dict[int, int]] = {}
        self._targets = array("q")
        self._borne: list[int] = []
        self._offsets = array("q", [0])
        self._accepted: list[int] = []
        for start in graph.starts:
            for way in automaton.transitions(automaton.start, self._rest(start)):
                self._node(start, way.target, -1)

    def state(self, node: int) -> int:
        """Give the state of the graph."""
        return self._states[node]

    def ways(self, node: int) -> Sequence[int]:
        """Give the nodes that a step leads to.  Requires: the node is explored."""
        return self._targets[self._offsets[node] : self._offsets[node + 1]]

    def borne(self, node: int) -> Sequence[int]:
        """Give the marks on each way, in the order of `ways`."""
        return self._borne[self._offsets[node] : self._offsets[node + 1]]

    def stem(self, node: int) -> list[int]:
        """Give the nodes on a shortest way from a start to this one."""
        nodes = [node]
        while (parent := self._parents[nodes[-1]]) >= 0:
            nodes.append(parent)
        return nodes[::-1]

    def levels(self, last: int) -> list[int]:
        """Give the first node of each level up to that of `last`, and of the one after it.

        Requires: all nodes before that level are explored.
        """
        return bfs_level_starts(self._parents.__getitem__, len(self._states), last)

    def ends(self) -> Iterator[int]:
        """Explore, and give the nodes in which a run may end and is accepted, nearest first."""
        yield from self._accepted
        while (node := len(self._offsets) - 1) < len(self._states):
            # What raises here leaves the node to be explored again: then nothing is missed.
            rest = self._rest(self._states[node])
            is_accepted = self._automaton.accepts_rest(self._owed[node], rest)
            if is_accepted:
                self._accepted.append(node)
            self._explore(node)
            if is_accepted:
                yield node

    def universal_stem(self, cut_labels: Callable[[int], Iterable[int]]) -> list[int] | None:
        """Return the states of a shortest stem that is at most one step from a universal node.

        `cut_labels` returns the labels of the steps from a state that leave the graph.
        """
        for _ in self.ends():
            pass
        automaton, owed, nodes = self._automaton, self._owed, range(len(self._states))

        def is_one_step_away(node: int) -> bool:
            state = self._states[node]
            labels = chain((label for _, label in self._steps(state)), cut_labels(state))
            after = (way for label in labels for way in automaton.transitions(owed[node], label))
            return any(automaton.is_universal(way.target) for way in after)

        initial = (n for n in nodes if self._parents[n] < 0 and automaton.is_universal(owed[n]))
        node = next(chain(initial, filter(is_one_step_away, nodes)), None)
        return None if node is None else [self._states[each] for each in self.stem(node)]

    @cached_property
    def parts(self) -> Sequence[Sequence[int]]:
        """The strongly connected parts that bear all marks, that with the nearest node first."""
        for _ in self.ends():
            pass
        found = nontrivial_sccs(range(len(self._states)), self.ways)
        return sorted((part for part in found if self.bears_all(frozenset(part))), key=min)

    def bears_all(self, part: frozenset[int]) -> bool:
        """Say whether each mark is on some way between nodes of a part."""
        missing = self.marks
        for node in part:
            if not missing:
                break
            for target, borne in zip(self.ways(node), self.borne(node), strict=True):
                if target in part:
                    missing &= ~borne
        return not missing

    def _explore(self, node: int) -> None:
        state, owed = self._states[node], self._owed[node]
        for after, truths in self._steps(state):
            for way in self._automaton.transitions(owed, truths):
                self._targets.append(self._node(after, way.target, node))
                self._borne.append(way.marks)
        self._offsets.append(len(self._targets))

    def _node(self, state: int, owed: int, parent: int) -> int:
        """Give the number of a node, which gets one if it is new."""
        numbers = self._numbers.setdefault(owed, {})
        number = numbers.setdefault(state, len(self._states))
        if number == len(self._states):
            self._states.append(state)
            self._owed.append(owed)
            self._parents.append(parent)
        return number


def _labelled_successors(graph: LabelledGraph, state: int) -> Sequence[tuple[int, int]]:
    """Give the states that a step leads to, and the truths at the moments when it has."""
    return [(after, graph.truths(state, after)) for after in graph.ways(state)]


def _stutter_label(graph: LabelledGraph, state: int) -> int:
    """Give the truths where no step led to a state."""
    return graph.truths(state, state)
