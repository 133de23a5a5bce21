"""Mask a list that a step has filled in the order of a set, and reject the spec if that is read.

After `self.listed = list(self.names)` in a library, the runs with sets in canonical and in reverse
order differ only by a permutation of one list.  Both then get an *unordered list* in its place: the
same members, sorted, in an object that refuses every operation that could show their
order.  It stands for all permutations, so the states do not depend on the hash seed, and a spec is
accepted only if no order matters.  `WriteOnly` (`watching/library_statistics.py`) does the same for
a global, but is one object without contents, and so cannot be part of a state.

Only a list of immutable values within an object is masked.  `type(x)` and functions in C such as
`heappop` call no method of the mask, so from the first one on, `ListMaskTracer` watches all runs.

The tests are in `tests/verdicts/test_library_uses.py`.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from functools import partial
from typing import NoReturn

from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.tier.audit import comparison
from modelcheck.engines.python.tier.runs import MethodRunner
from modelcheck.engines.python.tier.state.errors import SetOrderDependence
from modelcheck.engines.python.tier.state.heap import Node
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.structure import PyObject, exact_shape
from modelcheck.tier_runtime.unordered_list import UnorderedList


class StoredOrders:
    """Masks such lists in the targets of transitions."""

    def __init__(self, runner: MethodRunner) -> None:
        self._runner, self._heap = runner, runner.instances.heap
        self.is_enabled = False
        """Whether states are trees, and nothing can tell if a step only permutes a list."""
        self.longest = 0
        """The length of the longest list that the last call of `mask` has masked."""
        self._writer = runner.init
        """The method that has last stored an order."""

        def read(*_: object, **__: object) -> NoReturn:
            raise self._reject(sys._getframe(1).f_code.co_qualname)  # noqa: SLF001

        # A `match` statement reads a registered sequence, as it would a list.
        @Sequence.register  # pyright: ignore[reportAttributeAccessIssue, reportUntypedClassDecorator]  # pyrefly: ignore[missing-attribute]
        class Mask(UnorderedList):  # noqa: PLW1641  # A list has no hash.
            __slots__ = ()
            __iter__ = __reversed__ = __getitem__ = __setitem__ = __delitem__ = __repr__ = read
            __eq__ = __ne__ = __lt__ = __le__ = __gt__ = __ge__ = read
            __add__ = __radd__ = __mul__ = __rmul__ = __imul__ = read
            __reduce__ = __reduce_ex__ = __getstate__ = __sizeof__ = read
            copy = index = insert = pop = remove = reverse = sort = read

        self._shape = exact_shape(Mask, UnorderedList.__slots__, None)

    def _reject(self, reader: str) -> SpecError:
        """Return the error for a read, which the end of the run raises even if it is caught."""
        method, monitor = self._writer.method, self._runner.instances.monitor
        collection = f"a set, which `{method.name}` has stored in a list"
        error = SpecError(SetOrderDependence(reader, collection, span=method.span))
        monitor.rejection = monitor.rejection or error
        return monitor.rejection

    def mask(
        self, forward: list[Transition], backward: list[Transition]
    ) -> tuple[list[Transition], list[Transition]]:
        """Return the transitions for both orders of sets, with the lists masked that differ."""
        self.longest = 0
        differing = comparison.order_dependent(self._runner.instances, forward, backward)
        if differing is None or not self.is_enabled:
            return forward, backward
        self._writer = self._runner.callee(differing.action)
        return self._mask_steps(forward, backward), self._mask_steps(backward, forward)

    def _mask_steps(self, steps: list[Transition], others: list[Transition]) -> list[Transition]:
        size, masked = self._runner.instances.size, list[Transition]()
        # A run is identified by its action, arguments and choices.
        targets = {other[:3]: other.target for other in others}
        for step in steps:
            target: PyObject = step.target
            other: PyObject = targets.get(step[:3], target)
            if StepError not in {type(target), type(other)}:
                target = (*map(self._mask_node, target[:size], other), *target[size:])
            masked.append(step._replace(target=target))
        return masked

    def _mask_node(self, node: Node, other: Node, *, is_in_object: bool = False) -> Node:
        """Return `node` with each list masked of which `other` has a permutation in its place."""
        heap = self._heap
        if node == other or not heap.parts.keys() >= {node, other}:
            return node
        (shape, children), (_, others) = heap.parts[node], heap.parts[other]
        if len(children) != len(others):
            return node
        if shape is self._shape is heap.parts[other][0]:  # The step has added to a mask.
            return self._unordered(node, heap.parts[children[0]][1], heap.parts[others[0]][1])
        if is_in_object and shape.cls is heap.parts[other][0].cls is list:
            masked = self._unordered(node, children, others)
            if masked != node:
                return masked
        mask = partial(self._mask_node, is_in_object=is_in_object or shape.base is object)
        return heap.intern_ordered(shape, tuple(map(mask, children, others)))

    def _unordered(self, node: Node, members: Sequence[Node], others: Sequence[Node]) -> Node:
        """Return the mask of `members` if `others` is a permutation of them, and else `node`."""
        heap = self._heap
        if not (heap.immutable.keys() >= {*members} and sorted(members) == sorted(others)):
            return node
        self.longest = max(self.longest, len(members))
        self._runner.instances.globals.trace_list_masks(self._reject)
        items = heap.intern_ordered(
            exact_shape(tuple, (), None), (*sorted(members, key=heap.rank),)
        )
        return heap.intern_ordered(self._shape, (items,))
