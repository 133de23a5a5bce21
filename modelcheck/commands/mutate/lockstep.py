"""Compare a mutant with the original, by a breadth-first search of their product.

If no claim notices a mutant, either the claims are weak or the mutation changes nothing.
`commands/mutate/runner.py` calls `find_difference` to tell which, and to get a trace for the user.

The two programs are the *sides* of the comparison (`sides.py`). Their states are compared by
*views*: the values of the fields, in a form that is the same on both sides. Actions and stuttering
steps are ignored.

The search keeps pairs of states, and both states of a pair are reached through the same sequence of
views. So a view that only one side can reach next is a difference.

For example, a counter has `require(self.n < 2)`, and the mutant has `<=`. The search visits the
pairs (0, 0), (1, 1) and (2, 2). From there only the mutant reaches 3, so the result is its trace 0,
1, 2, 3.

Tests: `tests/unit/commands/test_mutants.py`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from itertools import product
from typing import NamedTuple

from modelcheck.commands.mutate.sides import Side
from modelcheck.semantics.trace import Trace
from modelcheck.tier_runtime.structure import PyObject


class _Pair(NamedTuple):
    """A state of each side, with equal views.  `None` precedes the initial states."""

    mutant: PyObject
    original: PyObject


class _Paths(NamedTuple):
    """The states through which each side reaches a pair, from an initial state on."""

    mutant: list[PyObject]
    original: list[PyObject]


class Difference(NamedTuple):
    """A trace that only one side allows."""

    trace: Trace
    is_of_original: bool


def find_difference(mutant: Side, original: Side) -> Difference | None:
    """Return a shortest trace that only the mutant allows, or else only the original, if any.

    The search has no limit of its own, so the caller must run it under a `Deadline`.

    Cost: linear in the transitions that the mutant takes until one is impossible in the original.
    """
    start = _Pair(None, None)
    queue, parents, orbits = deque([start]), {start: start}, set[Hashable]()
    # A path that only the original allows.  The search goes on, since new behaviour comes first.
    lost_path: list[PyObject] | None = None

    def paths_to(pair: _Pair) -> _Paths:
        of_mutant, of_original = list[PyObject](), list[PyObject]()
        while pair != start:
            of_mutant.append(pair.mutant)
            of_original.append(pair.original)
            pair = parents[pair]
        return _Paths(mutant=of_mutant[::-1], original=of_original[::-1])

    def is_excluded(before: _Pair, after: _Pair) -> bool:
        by_mutant = mutant.excludes(before.mutant, after.mutant)
        return by_mutant and original.excludes(before.original, after.original)

    while queue:
        pair = queue.popleft()
        mutant_moves, original_moves = mutant.moves(pair.mutant), original.moves(pair.original)
        # Views are taken in sorted order, so that the trace is the same with either engine.
        if extra := mutant_moves.keys() - original_moves.keys():
            path = paths_to(pair).mutant
            path.append(mutant_moves[min(extra)][0])
            return Difference(mutant.trace(path), is_of_original=False)
        if lost_path is None and (lost := original_moves.keys() - mutant_moves.keys()):
            lost_path = paths_to(pair).original
            lost_path.append(original_moves[min(lost)][0])
        for view in sorted(mutant_moves):
            for states in product(mutant_moves[view], original_moves[view]):
                if states in parents:  # Most pairs are known, so look before building a `_Pair`.
                    continue
                target = _Pair(*states)
                # Symmetry reduction: skip a pair if both its states are symmetric to those of a
                # known pair.  That is exact if one side's view shows its whole state, since one
                # permutation then maps both states.  If the views of both sides omit locals, the
                # permutations may differ, and a difference can be missed.
                orbit = mutant.orbit(target.mutant), original.orbit(target.original)
                if orbit not in orbits and not is_excluded(pair, target):
                    orbits.add(orbit)
                    parents[target] = pair
                    queue.append(target)
    return None if lost_path is None else Difference(original.trace(lost_path), is_of_original=True)
