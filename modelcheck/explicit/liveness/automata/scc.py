"""Tarjan's strongly connected components algorithm, without recursion."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence


def nontrivial_sccs(
    nodes: Collection[int], ways: Callable[[int], Sequence[int]]
) -> Iterator[list[int]]:
    """Give the largest parts of at least two nodes that are strongly connected.

    Only `nodes` and the ways between them count.  This is Tarjan's algorithm, without recursion.
    Requires: to ask whether a number is in `nodes` is quick.
    Cost: linear in the nodes and the ways from them.
    """
    given_up = len(nodes)  # the order of nodes whose part is known: no other is as late
    order: dict[int, int] = {}
    waiting: list[int] = []
    for root in nodes:
        if root in order:
            continue
        order[root] = len(order)
        waiting.append(root)
        path = [(root, iter(ways(root)))]
        earliest = [order[root]]  # of the nodes that each on the path leads to
        while path:
            node, rest = path[-1]
            for target in rest:
                if target not in nodes:
                    continue
                if target not in order:
                    order[target] = len(order)
                    waiting.append(target)
                    path.append((target, iter(ways(target))))
                    earliest.append(order[target])
                    break
                earliest[-1] = min(earliest[-1], order[target])
            else:
                path.pop()
                reached = earliest.pop()
                if earliest:
                    earliest[-1] = min(earliest[-1], reached)
                if reached == order[node]:
                    at = len(waiting) - 1
                    while waiting[at] != node:
                        at -= 1
                    part = waiting[at:]
                    del waiting[at:]
                    order.update(dict.fromkeys(part, given_up))
                    if len(part) > 1:
                        yield part
