"""Order objects with equal contents by a depth-first numbering of the fields that hold them.

The members of `{w for w in self.workers}` may all have one sort key, and their addresses differ
from run to run.  But `self.workers[0]` gets a lower number than `self.workers[1]` in every run.

The tier sorts a set before the spec iterates over it or chooses from it, and `instances.py`
supplies this numbering for the ties.  It must give the same order in every copy of a state.
Otherwise two runs of a step would pick different workers, and a trace would not replay.

The numbering is valid only until the objects change, so each sort makes a new one.  The tests are
in `tests/verdicts/test_equal_objects.py`.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable

from modelcheck.engines.python.tier.state.heap import Heap
from modelcheck.lang.order import Place
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, leaf_key


class ObjectNumbering:
    """The preorder numbers of the objects that `roots` reach, as they are now.

    The roots are the values of the running instance's fields, in a fixed order.  Only the fields
    that the run has *thawed*, that is, rebuilt as objects from the stored state, are among them.
    """

    def __init__(self, heap: Heap, roots: Iterable[PyObject]) -> None:
        self._heap = heap
        self._numbers: dict[int, tuple[int, PyObject]] = {}
        """The number of each object by its `id`, and the object, so that the `id` is not reused."""
        # The left end is the stack of the depth-first search.  The right end is a queue for the
        # members of sets, which may tie.  A member that is also held outside sets thus gets its
        # number from that place.
        pending = deque(roots)
        while pending:
            obj = pending.popleft()
            if id(obj) in self._numbers:
                continue
            self._numbers[id(obj)] = len(self._numbers), obj
            children, is_set = self._children(obj)
            if is_set:
                # `control.key` compares contents.  The sort is stable, so equal members keep the
                # order of `by_position`, which is that in which they were thawed.
                pending += sorted(heap.control.by_position(children), key=heap.control.key)
            else:
                pending.extendleft(reversed(children))

    def key(self, obj: PyObject) -> Place:
        """Return a sort key: `(0, number)` for a numbered object.

        Any other object, such as a tuple `(worker, 1)` that the step has just built, sorts after
        those, by the keys of its children.  The recursion ends: a tie is found by comparing
        contents, which would already have failed on a cycle.
        """
        if id(obj) in self._numbers:
            return 0, self._numbers[id(obj)][0]
        children, is_set = self._children(obj)
        keys = [*map(self.key, children)]
        return 1, *(sorted(keys) if is_set else keys)

    def _children(self, obj: PyObject) -> tuple[list[PyObject], bool]:
        """Return the children that are not leaves, and whether they are the members of a set.

        A leaf is a value without parts, such as a number, a string or a class.
        """
        heap = self._heap
        # `by_id` has the interned objects, which hold nothing mutable.  `proxies` has the classes
        # of the running spec and its components, and to look into those would thaw fields.
        if id(obj) in heap.by_id or type(obj) in heap.proxies:
            return [], False
        try:
            shape, children = heap.decompose(obj)
        except UnsupportedObject:
            return [], False
        return [child for child in children if leaf_key(child) is None], shape.is_set
