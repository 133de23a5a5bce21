"""Symmetry reduction by the elements that the rest of a log never names.

A rejection depends only on the events up to the horizon: in each chain, the first event that no
visited cut has.  While the search is stalled, elements that are named only later are permuted too.
Those merges are provisional, and are withdrawn if the horizon moves.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.conformance.matching import leaves

if TYPE_CHECKING:
    from collections.abc import Hashable

    from modelcheck.explicit.conformance.cuts import Cut, Lattice, Vertex
    from modelcheck.explicit.model import Model, ModelState

_EVERY_ELEMENT: Final = object()
"""What an observation names: its location is an opaque function."""


class VisitedOrbits:
    """The orbits of the states that were reached at each cut."""

    def __init__(self, model: Model, lattice: Lattice) -> None:
        """Start empty; nothing is computed until a cut has a second state."""
        self._model = model
        self._lattice = lattice
        self._cuts: dict[Cut, tuple[frozenset[object], set[Hashable]]] = {}
        self._keys: dict[tuple[ModelState, frozenset[object]], Hashable] = {}
        self._horizon = [0] * len(lattice.lengths)
        self._queries = 0
        self._stalls_at = 0
        """The search is stalled once it has doubled its queries since the horizon moved."""
        self.is_provisional = False

    def clear(self) -> None:
        """Forget the cuts of a search that restarts."""
        self._cuts.clear()

    def pass_event(self, vertex: Vertex) -> bool:
        """Note that a cut has this event; return whether that withdraws the provisional merges."""
        if vertex.index < self._horizon[vertex.chain]:
            return False
        self._horizon[vertex.chain] = vertex.index + 1
        self._stalls_at = 2 * self._queries
        was_provisional, self.is_provisional = self.is_provisional, False
        if was_provisional:
            self.clear()
        return was_provisional

    def add(self, cut: Cut, state: ModelState, used: int) -> bool:
        """Record a state and its used optional events; return whether its orbit is new."""
        if not self._model.symmetric_elements:
            return True
        self._queries += 1
        if self._queries > self._stalls_at and not self.is_provisional:
            self.is_provisional = True
            self.clear()
        if cut not in self._cuts:
            free = self._free_elements(cut)
            earlier = cut.visited.items() if len(free) > 1 else ()
            keys: set[Hashable] = {(self._key(s, free), u) for s, sets in earlier for u in sets}
            self._cuts[cut] = free, keys
        free, visited = self._cuts[cut]
        if len(free) <= 1:
            return True
        count = len(visited)
        visited.add((self._key(state, free), used))
        return len(visited) > count

    def _key(self, state: ModelState, free: frozenset[object]) -> Hashable:
        if (state, free) not in self._keys:
            self._keys[state, free] = self._model.orbit_key(state, free)
        return self._keys[state, free]

    def _free_elements(self, cut: Cut) -> frozenset[object]:
        """Return the elements that no event names which is yet to come, or could still be."""
        floating = {each for vertex in cut.floating for each in self._named(vertex)}
        if _EVERY_ELEMENT in floating or self._is_named_after(cut, _EVERY_ELEMENT):
            return frozenset()
        elements = self._model.symmetric_elements - floating
        return frozenset(each for each in elements if not self._is_named_after(cut, each))

    def _is_named_after(self, cut: Cut, element: object) -> bool:
        ends = self._horizon if self.is_provisional else self._lattice.lengths
        return any(
            bisect_left(indexes, cut.counts[chain]) < bisect_left(indexes, ends[chain] + 1)
            for chain, indexes in self._mentions[element].items()
        )

    def _named(self, vertex: Vertex) -> frozenset[object]:
        patterns = vertex.event.patterns
        if any(each.observations for each in patterns):
            return frozenset({_EVERY_ELEMENT})
        logged = [(each.arguments, each.choices) for each in patterns]
        return self._model.symmetric_elements.intersection(leaves(logged))

    @cached_property
    def _mentions(self) -> defaultdict[object, dict[int, list[int]]]:
        """For each element and chain, the indexes of the events that name the element."""
        mentions: defaultdict[object, dict[int, list[int]]] = defaultdict(dict)
        for vertex in self._lattice.vertices:
            for element in self._named(vertex):
                mentions[element].setdefault(vertex.chain, []).append(vertex.index)
        return mentions
