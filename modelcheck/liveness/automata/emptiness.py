"""Büchi emptiness check under fairness: find a lasso that violates an LTL formula.

Algorithm: Streett emptiness by recursive SCC decomposition.
"""

from __future__ import annotations

from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, cached_property, partial
from itertools import chain

from modelcheck.liveness.automata import lasso as lassos
from modelcheck.liveness.automata.buchi import BuchiAutomaton, negate
from modelcheck.liveness.automata.graph import (
    FairnessMasks,
    LabelledGraph,
    StateLasso,
)
from modelcheck.liveness.automata.scc import nontrivial_sccs
from modelcheck.semantics.ltl import Formula


class EmptinessCheck:
    """Searches for lassos that violate one formula.

    The product is explored lazily and only once, however many queries are made. A query may be
    retried after `graph` raises, but not after an interrupt elsewhere.
    """

    def __init__(self, formula: Formula, graph: LabelledGraph) -> None:
        self._product = Product(BuchiAutomaton(negate(formula)), graph)

    def find_fair_lasso(
        self, fair: FairnessMasks, may_stutter: Callable[[int], bool] | None = None
    ) -> StateLasso | None:
        """Return a lasso that violates the formula and is fair to `fair`, or `None`.

        A lasso that ends in stuttering is preferred, and is a shortest such one. Any other has a
        short stem and a short cycle, but is not necessarily shortest.

        `may_stutter` says whether an execution may end in a state. By default it may where none of
        the constraints is enabled.
        """
        product, may_end = self._product, may_stutter or fair.may_stutter
        ends, after = list[int](), 0
        # The graph has no self-loops, so a lasso that ends by stuttering is no cycle of the
        # product.  It is sought first, since it needs no SCCs and can end the exploration early.
        for node in product.stutter_accepting_nodes():
            # All the ends of one level are kept, so that the best stem can be chosen later.
            if ends and node >= after:
                break
            if may_end(product.state(node)):
                ends.append(node)
                after = product.level_starts(node)[-1]
        if ends:
            stem = product.stem(ends[0])
            return StateLasso(tuple(map(product.state, stem)), len(stem) - 1, tuple(ends))
        return self.find_fair_cycle(fair)

    def find_fair_cycle(self, fair: FairnessMasks) -> StateLasso | None:
        """Return a lasso as in `find_fair_lasso`, but only one that does not stutter."""
        fair_scc = nearest_fair_scc(self._product, fair)
        return None if fair_scc is None else lasso_through(self._product, fair, *fair_scc)

    def fair_states(
        self, fair: FairnessMasks, may_stutter: Callable[[int], bool], size: int
    ) -> list[int] | None:
        """Return up to `size` states of the cycle's SCC, without building a lasso."""
        product = self._product
        end = next(filter(may_stutter, map(product.state, product.stutter_accepting_nodes())), None)
        if end is not None:
            return [end]
        fair_scc = nearest_fair_scc(product, fair)
        return None if fair_scc is None else [*map(product.state, sample_nodes(fair_scc[1], size))]

    def bad_prefix(self, cut_labels: Callable[[int], Iterable[int]]) -> list[int] | None:
        """Return a shortest bad prefix but for its last step: see `Product.universal_stem`."""
        return self._product.universal_stem(cut_labels)

    def stem_dag(self, lasso: StateLasso, is_fault: Callable[[int, int], bool]) -> lassos.StemDag:
        """Return the DAG of the shortest stems of a lasso; see `shortest_stems`."""
        return lassos.shortest_stems(
            self._product, self._product.level_starts(lasso.ends[0]), lasso.ends, is_fault
        )


# --- Find a fair accepting SCC by recursive SCC decomposition (Streett emptiness).


def nearest_fair_scc(product: Product, fair: FairnessMasks) -> tuple[int, frozenset[int]] | None:
    """Return the nearest node on a fair accepting cycle, and an SCC that contains it.

    A cycle through all edges of the SCC is accepting and fair. SCCs that cannot have a nearer node
    are skipped.

    Cost: linear in the product, plus as much again for each strong fairness constraint that forces
    a decomposition.
    """
    best: tuple[int, frozenset[int]] | None = None
    for maximal_scc in product.accepting_sccs:
        worklist = [maximal_scc]
        while worklist:
            nodes = worklist.pop()
            # Nodes are numbered in BFS order, so the least has the shortest stem, and no part of
            # this SCC has a shorter one.
            nearest = min(nodes)
            if best is not None and best[0] <= nearest:
                continue
            scc = frozenset(nodes)
            # A part of an accepting SCC may have lost an acceptance set.
            if not product.is_accepting(scc):
                continue
            missing = _unsatisfied_fairness(product, fair, scc)
            # No cycle in this SCC takes the missing constraints. It is fair to a strong one only if
            # it avoids the states that enable it; a weak one is enabled everywhere, which leaves
            # nothing.
            remaining = frozenset(n for n in scc if not fair.enabled(product.state(n)) & missing)
            if remaining == scc:
                best = nearest, scc
            else:
                # What is left may fall apart, or lose the edges that took other constraints, so
                # each part is judged again.
                worklist += nontrivial_sccs(remaining, product.successors)
    return best


def lasso_through(
    product: Product, fair: FairnessMasks, nearest: int, scc: frozenset[int]
) -> StateLasso:
    """Return a lasso in a result of `nearest_fair_scc`."""
    search = partial(lassos.path_to_farthest_goal, product, fair, scc)
    return lassos.lasso_in_scc(product, fair, nearest, search)


def sample_nodes(scc: frozenset[int], size: int) -> list[int]:
    """Return at most `size` evenly spaced nodes of an SCC."""
    return sorted(scc)[:: -(-len(scc) // size)]


def _unsatisfied_fairness(product: Product, fair: FairnessMasks, scc: frozenset[int]) -> int:
    """Return the constraints that the SCC never takes, less the weak ones it ever disables."""
    missing = fair.all_constraints
    for node in scc:
        if not missing & fair.weak:
            break
        missing &= ~(fair.weak & ~fair.enabled(product.state(node)))
    for node in scc:
        if not missing:
            break
        for target in product.successors(node):
            if target in scc:
                missing &= ~fair.taken(product.state(node), product.state(target))
    return missing


class Product:
    """The lazily explored product graph, whose nodes pair a state with a Büchi state.

    Nodes are numbered in BFS order.
    """

    def __init__(self, automaton: BuchiAutomaton, graph: LabelledGraph) -> None:
        self.acceptance_mask = automaton.acceptance_mask
        """The mask of all acceptance sets."""

        def steps(state: int) -> list[tuple[int, int]]:
            return [(after, graph.label(state, after)) for after in graph.successors(state)]

        def stutter_label(state: int) -> int:
            return graph.label(state, state)

        self._steps, self._stutter_label = cache(steps), cache(stutter_label)
        self._automaton = automaton
        self._states = array("q")
        self._buchi_states = array("q")
        self._parents = array("q")
        self._node_ids: dict[int, dict[int, int]] = {}
        self._targets = array("q")
        self._edge_acceptance: list[int] = []
        # Nodes are expanded in the order of their ids, so their edges form compressed sparse rows,
        # and the number of rows is the head of the BFS queue.
        self._offsets = array("q", [0])
        self._accepted: list[int] = []
        # A node's Büchi state has already read the label of its position, so the initial nodes come
        # from the start state's transitions, not from that state itself.
        for start in graph.starts:
            for transition in automaton.transitions(automaton.start, self._stutter_label(start)):
                self._intern_node(start, transition.target, -1)

    def state(self, node: int) -> int:
        return self._states[node]

    def successors(self, node: int) -> Sequence[int]:
        """Return the node's successors. Requires: the node has been expanded."""
        return self._targets[self._offsets[node] : self._offsets[node + 1]]

    def edge_acceptance(self, node: int) -> Sequence[int]:
        return self._edge_acceptance[self._offsets[node] : self._offsets[node + 1]]

    def stem(self, node: int) -> list[int]:
        nodes = [node]
        while (parent := self._parents[nodes[-1]]) >= 0:
            nodes.append(parent)
        return nodes[::-1]

    def level_starts(self, last: int) -> list[int]:
        """Return the first node of each BFS level, up to the level after that of `last`.

        Requires: all nodes before the level of `last` have been expanded.
        """
        return lassos.bfs_level_starts(self._parents.__getitem__, len(self._states), last)

    def stutter_accepting_nodes(self) -> Iterator[int]:
        """Explore the product, and yield the nodes that accept stuttering, in BFS order."""
        # Each call resumes the one exploration, so it first repeats what earlier calls found.
        yield from self._accepted
        while (node := len(self._offsets) - 1) < len(self._states):
            # If this raises, the node stays unexpanded, so a retry misses nothing.
            label = self._stutter_label(self._states[node])
            is_accepted = self._automaton.accepts_stuttering(self._buchi_states[node], label)
            if is_accepted:
                self._accepted.append(node)
            self._expand_node(node)
            # Only after the expansion, since the caller may never resume this generator.
            if is_accepted:
                yield node

    def _explore_all(self) -> None:
        for _ in self.stutter_accepting_nodes():
            pass

    def universal_stem(self, cut_labels: Callable[[int], Iterable[int]]) -> list[int] | None:
        """Return the states of a shortest stem that is at most one step from a universal node.

        `cut_labels` returns the labels of the steps from a state that leave the graph.
        """
        self._explore_all()
        automaton = self._automaton
        buchi_states = self._buchi_states
        nodes = range(len(self._states))

        def is_one_step_away(node: int) -> bool:
            state = self._states[node]
            labels = chain((label for _, label in self._steps(state)), cut_labels(state))
            return automaton.can_become_universal(buchi_states[node], labels)

        initial = (
            n for n in nodes if self._parents[n] < 0 and automaton.is_universal(buchi_states[n])
        )
        node = next(chain(initial, filter(is_one_step_away, nodes)), None)
        return None if node is None else [self._states[ancestor] for ancestor in self.stem(node)]

    @cached_property
    def accepting_sccs(self) -> Sequence[Sequence[int]]:
        """The SCCs that intersect every acceptance set, the nearest first."""
        self._explore_all()
        sccs = nontrivial_sccs(range(len(self._states)), self.successors)
        return sorted((scc for scc in sccs if self.is_accepting(frozenset(scc))), key=min)

    def is_accepting(self, scc: frozenset[int]) -> bool:
        """Return whether every acceptance set has an edge within the SCC."""
        missing = self.acceptance_mask
        for node in scc:
            if not missing:
                break
            for target, acceptance in zip(
                self.successors(node), self.edge_acceptance(node), strict=True
            ):
                if target in scc:
                    missing &= ~acceptance
        return not missing

    def _expand_node(self, node: int) -> None:
        state, buchi_state = self._states[node], self._buchi_states[node]
        for after, label in self._steps(state):
            for transition in self._automaton.transitions(buchi_state, label):
                self._targets.append(self._intern_node(after, transition.target, node))
                # Acceptance is a property of edges, so an SCC must contain the edge, not only its
                # target.
                self._edge_acceptance.append(transition.acceptance)
        self._offsets.append(len(self._targets))

    def _intern_node(self, state: int, buchi_state: int, parent: int) -> int:
        ids = self._node_ids.setdefault(buchi_state, {})
        node = ids.setdefault(state, len(self._states))
        if node == len(self._states):
            self._states.append(state)
            self._buchi_states.append(buchi_state)
            self._parents.append(parent)
        return node


class ExtensionProduct(Product):
    """The part of a product that is reachable from given nodes, without known dead ends."""

    def __init__(
        self,
        automaton: BuchiAutomaton,
        graph: LabelledGraph,
        starts: Iterable[tuple[int, int]],
        is_dead: Callable[[int, int], bool],
    ) -> None:
        """Add the nodes `starts`; a node that `is_dead` gets no successors.

        Both take a node as a state id and a Büchi state.
        """
        super().__init__(automaton, graph)
        self._is_dead = is_dead
        for state, buchi_state in starts:
            self._intern_node(state, buchi_state, -1)

    def pairs(self) -> Iterator[tuple[int, int]]:
        """Yield the state id and Büchi state of each node discovered so far."""
        return zip(self._states, self._buchi_states, strict=True)

    def _expand_node(self, node: int) -> None:
        if self._is_dead(self._states[node], self._buchi_states[node]):
            self._offsets.append(len(self._targets))
        else:
            super()._expand_node(node)
