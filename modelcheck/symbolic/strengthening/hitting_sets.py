"""Enumerate minimal hitting sets by cost, guided by counterexamples (Reiter 1987).

A candidate that hits all known conflict sets is passed to an oracle, whose counterexample adds a
conflict set.  Few oracle calls are needed, however many counterexamples exist.

Source: R. Reiter, "A theory of diagnosis from first principles", Artificial Intelligence 32(1),
1987.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import reduce
from heapq import heappop, heappush
from itertools import count
from typing import Final, TypeAlias

Indexes: TypeAlias = tuple[int, ...]

_MAX_EXPANSIONS: Final = 50_000


def minimal_hitting_sets(
    costs: Sequence[float], find_example: Callable[[Indexes], Sequence[bool] | None]
) -> Iterator[tuple[float, Indexes]]:
    """Yield the cost and indexes of minimal unsatisfiable sets of literals, cheapest first.

    `find_example` returns the truth of every literal in some example that satisfies the given set,
    or `None`.  The search stops after `_MAX_EXPANSIONS` nodes.
    """
    tiebreak = count()
    min_cost = min(costs, default=0.0)
    heap: list[tuple[float, int, Indexes]] = [(0.0, 0, ())]
    """A heap of candidate sets, ordered by a lower bound on the cost of their completion."""
    seen: set[Indexes] = set()
    solutions: list[set[int]] = []
    satisfied_by = [0] * len(costs)
    """For each literal, a bit mask of the examples that satisfy it."""
    conflict_sets: list[Indexes] = []
    """For each example, the literals that it falsifies."""
    for _ in range(_MAX_EXPANSIONS):
        if not heap:
            return
        lower_bound, _, chosen = heappop(heap)
        if any(other.issubset(chosen) for other in solutions):
            continue
        unhit = reduce(
            int.__and__, (satisfied_by[index] for index in chosen), (1 << len(conflict_sets)) - 1
        )
        cost = sum(costs[index] for index in chosen)
        if unhit and lower_bound < cost + min_cost:
            heappush(heap, (cost + min_cost, next(tiebreak), chosen))
            continue
        if not unhit:
            new = find_example(chosen)
            if new is None:
                solutions.append({*chosen})
                yield cost, chosen
                continue
            unhit = 1 << len(conflict_sets)
            conflict_sets.append(tuple(index for index, is_true in enumerate(new) if not is_true))
            satisfied_by = [
                each | unhit if is_true else each
                for each, is_true in zip(satisfied_by, new, strict=True)
            ]
        # Branch on the unhit example that falsifies the fewest literals.
        examples = (
            conflict_sets[index] for index in range(len(conflict_sets)) if unhit >> index & 1
        )
        for index in min(examples, key=len):
            larger = tuple(sorted((*chosen, index)))
            if larger not in seen:
                seen.add(larger)
                more = min_cost if unhit & satisfied_by[index] else 0.0
                heappush(heap, (cost + costs[index] + more, next(tiebreak), larger))
