"""Tarjan's strongly connected components algorithm, without recursion.

Source: Tarjan, "Depth-first search and linear graph algorithms", SIAM J. Comput., 1972.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence


def nontrivial_sccs(
    nodes: Collection[int], successors: Callable[[int], Sequence[int]]
) -> Iterator[list[int]]:
    """Yield the SCCs, of at least two nodes, of the subgraph induced by `nodes`.

    Requires: membership tests on `nodes` are fast.

    Cost: linear in the nodes and their outgoing edges.
    """
    finished = len(nodes)  # the index of a node whose SCC is complete: above all others
    index: dict[int, int] = {}
    stack: list[int] = []
    for root in nodes:
        if root in index:
            continue
        index[root] = len(index)
        stack.append(root)
        path = [(root, iter(successors(root)))]
        lowlinks = [index[root]]  # one for each node on the path
        while path:
            # The iterator keeps its place, so the scan resumes after the edge that it descended by.
            node, unvisited = path[-1]
            for target in unvisited:
                if target not in nodes:
                    continue
                if target not in index:
                    index[target] = len(index)
                    stack.append(target)
                    path.append((target, iter(successors(target))))
                    lowlinks.append(index[target])
                    break
                # No test for "on the stack" is needed: `finished` lowers no lowlink.
                lowlinks[-1] = min(lowlinks[-1], index[target])
            else:
                path.pop()
                lowlink = lowlinks.pop()
                if lowlinks:
                    lowlinks[-1] = min(lowlinks[-1], lowlink)
                # Nothing below this node reaches an earlier one, so it is the root of an SCC, whose
                # members are above it on the stack.
                if lowlink == index[node]:
                    root_position = len(stack) - 1
                    while stack[root_position] != node:
                        root_position -= 1
                    scc = stack[root_position:]
                    del stack[root_position:]
                    index.update(dict.fromkeys(scc, finished))
                    # Callers whose graphs have self-loops add single nodes themselves.
                    if len(scc) > 1:
                        yield scc
