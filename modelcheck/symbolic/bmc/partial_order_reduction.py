"""Peephole partial-order reduction for BMC (Wang et al. 2008).

Two consecutive steps commute if neither reads or writes what the other writes.  Requiring such
pairs to follow the order of their transitions preserves every state's reachability at every depth.

Source: C. Wang, Z. Yang, V. Kahlon and A. Gupta, "Peephole partial order reduction", TACAS 2008.
"""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.symbolic.encoding.quantifier_expansion import free_constant_ids
from modelcheck.symbolic.encoding.transition_system import Transition, TransitionSystem
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj_all, neg


@dataclass(frozen=True, slots=True)
class _Footprint:
    """The indexes of the state variables that a transition reads and writes."""

    reads: frozenset[int]
    writes: frozenset[int]

    def is_independent(self, other: _Footprint) -> bool:
        """Return whether the two transitions commute."""
        mine, theirs = self.reads | self.writes, other.reads | other.writes
        return not (self.writes & theirs or other.writes & mine)


def peephole_constraint(system: TransitionSystem) -> Formula:
    """Encode that two consecutive independent steps are in transition order.

    Requires: no constraint prunes states, since pruning would depend on the order.
    """
    indexes = {each.current.get_id(): index for index, each in enumerate(system.variables)}
    footprints = [_read_write_sets(each, indexes) for each in system.transitions]
    out_of_order: list[Formula] = []
    for second, mine in enumerate(footprints):
        ahead = [
            system.selector == first
            for first, other in enumerate(footprints)
            if first > second and mine.is_independent(other)
        ]
        out_of_order.append(conj(system.next_selector == second, disj_all(ahead)))
    return conj_all(map(neg, out_of_order))


def _read_write_sets(transition: Transition, indexes: dict[int, int]) -> _Footprint:
    changed = [term for term in transition.updates if term is not None]
    used = free_constant_ids(transition.enabled, *changed)
    reads = frozenset(indexes[each] for each in used if each in indexes)
    return _Footprint(reads, transition.writes)
