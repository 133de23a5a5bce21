"""Decide which objects of a graph are constants, which states refer to and never copy.

A *constant* is an object that a module or a class holds.  After `self.owner = NOBODY`, the test
`self.owner is NOBODY` must be true in every copy of the state.  So the state stores a *node*: an
integer that the heap maps to that very object.  Its contents are then no part of the state, so the
invariant is that `GlobalsSnapshot` watches every constant for changes.

Fewer objects are constants while the default of a field is copied for a new instance:

    x = [Box()]         copied      only the default holds the box
    x = [LIMITS]        copied      a global with `__eq__` and no hash, such as a dict
    x = list(BOXES)     copied      the default *takes over* the members of a global collection
    x = [NOBODY]        constant    any other global

A member that code also reaches by another way, such as its own name, is a *sentinel*.  It may be
compared with `is`, so it is never taken over.  Nor is a member that `find_members` shares, until
a step changes it.

The tests are `test_object_graphs.py` and `test_library_state.py` in `tests/verdicts/`.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager, suppress

from modelcheck.engines.python.tier.state.heap import EVERY_ORDER, Heap, Node
from modelcheck.engines.python.tier.watching.globals_snapshot import GlobalsSnapshot
from modelcheck.lang.defaults import parts_to_copy
from modelcheck.lang.order import class_of
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject


class Constants:
    """The nodes of the constants of one spec.

    The snapshot has already found the candidates, by `id`.  Its `held` has what modules and classes
    hold, apart from the defaults of fields.  Its `constants` names watched objects, defaults too.
    """

    def __init__(self, heap: Heap, snapshot: GlobalsSnapshot) -> None:
        self._heap, self._snapshot = heap, snapshot
        self._data_nodes: dict[int, Node] = {}
        """The nodes of the constants that have an `__eq__`, by `id`."""
        self._is_copying_default = False
        self._taken_over: set[int] = set()
        """The `id`s of the objects that the default being copied has taken over."""

    def discover(self, cls: type) -> None:
        """Find the constants that a class holds, and those that its methods name."""
        self._snapshot.watch_class(cls)

    def node(self, obj: PyObject) -> Node | None:
        """Return the node of a constant, which is watched from now on; `None` for other objects."""
        key = id(obj)
        if key not in self._snapshot.constants and key not in self._snapshot.held:
            return None
        if self._is_copying_default and self._is_copied_with_default(obj):
            return None
        if key in self._data_nodes:
            return self._data_nodes[key]
        return self._add_constant(obj)

    def _is_copied_with_default(self, obj: PyObject) -> bool:
        """Test the three "copied" rows of the module's table, in their order."""
        if id(obj) not in self._snapshot.held:
            return True
        if _defines_eq(obj):
            return class_of(obj).__hash__ is None and id(obj) not in self._snapshot.sentinels
        return id(obj) in self._taken_over

    def _add_constant(self, obj: PyObject) -> Node:
        """Watch a constant and give it a node.  Doing both here keeps the invariant."""
        unnamed = obj, f"<global {class_of(obj).__name__}...>"
        _, name = self._snapshot.constants.get(id(obj), unnamed)
        self._snapshot.keep_watching(obj, name)
        if not _defines_eq(obj):
            return self._heap.pin(obj, name)  # A node for this very object, shown by its name.
        node = self._data_nodes[id(obj)] = self._new_data_node(obj, name)
        return node

    def _new_data_node(self, obj: PyObject, name: str) -> Node:
        """Return a node that a trace shows by its contents, if those form a tree."""
        heap, contents = self._heap, None
        with suppress(UnsupportedObject, RecursionError):  # It is opaque, or has a cycle.
            contents = heap.freeze(obj, EVERY_ORDER)  # The node of any object with these contents.
            if contents in heap.immutable:  # An equal value can take its place.
                return contents
        return heap.add_constant(obj, name, contents)  # A node for this very object.

    @contextmanager
    def copying_default(self, default: PyObject) -> Generator[None]:
        """Have `node` follow the module's table.

        Uses must not nest.  The only one is in `GraphCopier.copy_default`, around a single copy.
        """
        self._taken_over = parts_to_copy(default, self._snapshot.sentinels)
        self._is_copying_default = True
        try:
            # Callers ask `node` only about objects that the heap does not recognise.
            with self._heap.unpinned(self._taken_over):
                yield
        finally:
            self._is_copying_default = False


def _defines_eq(obj: PyObject) -> bool:
    return class_of(obj).__eq__ is not object.__eq__
