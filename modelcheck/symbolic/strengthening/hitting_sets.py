"""Enumerate minimal hitting sets by cost, guided by counterexamples (Reiter 1987).

A set that the examples do not rule out is asked about; what is said against it is one more example.
So few examples are enough, however many there are to choose from.

Source: R. Reiter, "A theory of diagnosis from first principles", Artificial Intelligence 32(1),
1987, for sets that have something of each of others.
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
    prices: Sequence[float], example: Callable[[Indexes], Sequence[bool] | None]
) -> Iterator[tuple[float, Indexes]]:
    """Give sets of facts that are never all so: their price and their places, the cheapest first.

    An `example` is asked for in which all facts of a set are so: it tells of every fact whether it
    is.  No set has another one in it.  The search ends after some thousand steps.
    """
    number = count()
    least = min(prices, default=0.0)
    waiting: list[tuple[float, int, Indexes]] = [(0.0, 0, ())]
    """Sets by the least that they cost, with what must be added to them."""
    seen: set[Indexes] = set()
    found: list[set[int]] = []
    so = [0] * len(prices)
    """For each fact a bit for each example."""
    false: list[Indexes] = []
    """For each example the facts that are not so."""
    for _ in range(_MAX_EXPANSIONS):
        if not waiting:
            return
        cost, _, chosen = heappop(waiting)
        if any(other.issubset(chosen) for other in found):
            continue
        common = reduce(int.__and__, (so[at] for at in chosen), (1 << len(false)) - 1)
        price = sum(prices[at] for at in chosen)
        if common and cost < price + least:
            heappush(waiting, (price + least, next(number), chosen))
            continue
        if not common:
            new = example(chosen)
            if new is None:
                found.append({*chosen})
                yield price, chosen
                continue
            common = 1 << len(false)
            false.append(tuple(at for at, is_so in enumerate(new) if not is_so))
            so = [each | common if is_so else each for each, is_so in zip(so, new, strict=True)]
        # In each example that all others have in common one more must be false: where few are.
        examples = (false[at] for at in range(len(false)) if common >> at & 1)
        for at in min(examples, key=len):
            larger = tuple(sorted((*chosen, at)))
            if larger not in seen:
                seen.add(larger)
                more = least if common & so[at] else 0.0
                heappush(waiting, (price + prices[at] + more, next(number), larger))
