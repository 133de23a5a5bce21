"""Check the declared bounds of the nodes of a heap.

`NodeBounds` answers as `BoundsChecker` does, but only with yes or no.  A step changes little of
a collection, so it remembers the valid nodes of each hint: after `[1, 2]`, checking `[1, 2, 3]`
examines only the 3.  It thaws whatever is not a plain collection, and asks `BoundsChecker`.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Mapping
from typing import Final

from modelcheck.bounds import BoundsChecker
from modelcheck.engines.python.tier.state.heap import Heap, Node
from modelcheck.tier_runtime.description import TypeHint

_ARITIES: Final[dict[type, int]] = {list: 1, set: 1, frozenset: 1, deque: 1, dict: 2, Counter: 2}


class NodeBounds:
    """Checks nodes of a heap, each once for a hint, and plain collections without thawing them."""

    def __init__(self, heap: Heap, checker: BoundsChecker) -> None:
        self._heap, self._checker = heap, checker
        self._valid = defaultdict[int, set[Node]](set)

    def are_valid(self, nodes: tuple[Node, ...], hint: TypeHint) -> bool:
        """Return whether no node violates a hint.  Requires: the hint stays alive."""
        valid = self._valid[id(hint)]
        if not valid.issuperset(nodes):
            for node in nodes:
                if node not in valid and not self._is_valid(node, hint):
                    return False
                valid.add(node)
        return True

    def _has_valid_records(self, node: Node, records: Mapping[type, TypeHint]) -> bool:
        valid = self._valid[id(records)]
        if node in self._heap.parts:
            shape, children = self._heap.parts[node]
            if shape.cls in records and not self.are_valid((node,), records[shape.cls]):
                return False
            if not all(self._has_valid_records(child, records) for child in {*children} - valid):
                return False
        valid.add(node)
        return True

    def _is_valid(self, node: Node, hint: TypeHint) -> bool:
        parts, arguments = self._heap.parts.get(node), hint.arguments
        if hint.records:
            declared = hint.without_records
            is_valid = declared is None or self.are_valid((node,), declared)
            return is_valid and self._has_valid_records(node, hint.records)
        if hint.cls is Counter:
            arguments = (*arguments[:1], hint.counts)
        is_plain = _ARITIES.get(hint.cls) == len(arguments) and not hint.limits
        if not (is_plain and parts and parts[0].cls is hint.cls and not parts[0].names):
            return not any(self._checker.violations(self._heap.thawers[node](), hint, ""))
        _, children = parts
        size = len(children) // len(arguments)
        items, values = children[:size], children[size:]  # Only a mapping has the second part.
        return self.are_valid(items, arguments[0]) and self.are_valid(values, arguments[-1])
