"""Decide which objects of a graph are constants, which states refer to and never copy.

A *constant* is an object that a module or a class holds.  After `self.owner = NOBODY`, the test
`self.owner is NOBODY` must be true in every copy of the state.  So the state stores a *node*: an
integer that the heap maps to that very object.  Its contents are then no part of the state, so the
invariant is that `GlobalsSnapshot` watches every constant for changes.

Fewer objects are constants while the default of a field is copied for a new instance:

    the object                                      in a state      in a default
    only a default holds it: `x = [Box()]`          constant        copied
    a global with `__eq__` and no hash: `LIMITS`    constant        copied, as by `deepcopy`
    a member that is taken over: `x = list(BOXES)`  constant        copied
    any other global: `x = [NOBODY]`                constant        constant

A member that code also reaches by another way is a *sentinel* (`lang/defaults.py`), and belongs to
the last row.

The tests are `test_object_graphs.py` and `test_library_state.py` in `tests/verdicts/`.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager, suppress

from modelcheck.engines.python.tier.globals_snapshot import GlobalsSnapshot
from modelcheck.engines.python.tier.heap import EVERY_ORDER, Heap, Node
from modelcheck.lang.defaults import unique_members
from modelcheck.lang.order import class_of
from modelcheck.runtime.structure import PyObject, UnsupportedObject


class Constants:
    """The nodes of the constants of one spec."""

    def __init__(self, heap: Heap, snapshot: GlobalsSnapshot) -> None:
        self._heap, self._snapshot = heap, snapshot
        self._data_nodes: dict[int, Node] = {}
        """The nodes of the constants that have an `__eq__`, by `id`."""
        self._taken_over: set[int] | None = None
        """Within `copying_default`, the `id`s of the members that the default has taken over."""

    def discover(self, cls: type) -> None:
        """Find the constants that a class holds, and those that its methods name."""
        self._snapshot.watch_class(cls)

    def node(self, obj: PyObject) -> Node | None:
        """Return the node of a constant, and `None` for any other object."""
        key, snapshot = id(obj), self._snapshot
        # `held` has what modules and classes hold; `constants` also has the parts of defaults.
        if key not in snapshot.constants and key not in snapshot.held:
            return None
        cls = class_of(obj)
        is_data = cls.__eq__ is not object.__eq__
        if self._taken_over is not None:
            is_copied = cls.__hash__ is None if is_data else key in self._taken_over
            if is_copied or key not in snapshot.held:
                return None
        if key in self._data_nodes:
            return self._data_nodes[key]
        _, name = snapshot.constants.get(key, (obj, f"<global {cls.__name__}...>"))
        snapshot.keep_watching(obj, name)
        if not is_data:
            return self._heap.pin(obj, name)  # A trace shows it by its name.
        node = self._data_nodes[key] = self._new_data_node(obj, name)
        return node

    def _new_data_node(self, obj: PyObject, name: str) -> Node:
        """Return a node that a trace shows by its contents, if those form a tree."""
        heap, contents = self._heap, None
        with suppress(UnsupportedObject, RecursionError):
            contents = heap.freeze(obj, EVERY_ORDER)
            if contents in heap.immutable:  # An equal value can take its place.
                return contents
        return heap.add_constant(obj, name, contents)

    @contextmanager
    def copying_default(self, default: PyObject) -> Generator[None]:
        """Have `node` follow the column "in a default" of the table above.  Uses must not nest."""
        self._taken_over = unique_members(default) - self._snapshot.sentinels.keys()
        # Callers ask `node` only about objects that the heap does not know by their `id`, so the
        # heap has to forget these members for the moment.
        by_id = self._heap.by_id
        forgotten = {key: by_id.pop(key) for key in self._taken_over & by_id.keys()}
        try:
            yield
        finally:
            self._taken_over = None
            by_id.update(forgotten)
