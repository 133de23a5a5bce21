"""Decide which objects can be read attribute by attribute, and what a run sees of them at first.

`attributes.py` gives a run *lazy objects*, whose attributes are built and recorded only when the
run reads them.  The *outline* of a value is what remains of it without those attributes.  If the
instances of `Server` can be lazy:

    value                      outline
    3                          3
    [1, 2]                     [1, 2]
    Server(term=3)             Server(term=?)
    {"a": Server(term=3)}      {"a": Server(term=?)}

So `len(self.servers)` depends only on the outline of that field, and a cached run that reads no
more than this is reused whatever the terms are.

Outlines are numbered.  A value without lazy objects is its own outline, and keeps its *node*, the
number that `heap.py` has given it.  Every other outline gets a negative number.

Nothing here depends on a run.  It is always safe for an outline to be the whole value, which only
costs hits.  It is unsound to allow a class whose attributes can be read without `__getattribute__`.
The tests are in `tests/unit/engines/python/tier/state/test_attributes.py`.
"""

from __future__ import annotations

from collections import deque
from functools import cache, partial
from inspect import isdatadescriptor
from typing import Final, TypeAlias

from modelcheck.engines.python.tier.state.entries import memoised
from modelcheck.engines.python.tier.state.heap import Heap, Node
from modelcheck.lang import Component, Spec
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import Shape, decompose, is_generated

MAX_DEPTH: Final = 8
"""A value at the end of a path of this length is read in full, which bounds the recursion."""
CONTAINERS: Final = {cls: decompose(cls())[0] for cls in (dict, list, deque)}
"""The shapes of the containers that may hold lazy objects.  Any other is read whole."""
_INERT_MODULES: Final = ("builtins", "abc", "typing")
"""The bases that they define have no state and read none."""

Outline: TypeAlias = int
"""The node of a value without lazy objects, or else a key of `Outlines.lazy_parts`."""


class LazyClasses:
    """Decides which objects can be lazy.

    Refusing a class is always safe: its instances are then read whole.  `hook` is the recorder's
    `__getattribute__`, which a class may have at the moment when it is examined.
    `test_no_way_to_an_attribute_goes_unrecorded` tries the ways around it.

    A class has no lazy objects if it has slots, a data descriptor, a library's base class,
    `__del__`, the user's `__eq__` or a hash by value.

    A spec has none if it has a way around attribute lookup (`SlowMode.RAW_ACCESS` lists them),
    imports a package that is not analysed, or uses `vars` outside a special method.  If such a name
    is computed, only the sampled reruns of steps, and of hits of claims, can detect it.
    """

    def __init__(self, description: SpecDescription, heap: Heap, hook: object) -> None:
        self._heap, self._hook = heap, hook
        self._modules = {namespace.get("__name__") for namespace in description.namespaces}
        """The modules whose classes may have lazy objects."""
        if description.observations.bypasses_attribute_lookup:
            self._modules.clear()

    def allows(self, shape: Shape) -> bool:
        """Return whether objects of this shape can be lazy objects."""
        cls = shape.cls
        if shape.base is not object or shape.is_frozen or not shape.names:
            return False
        if issubclass(cls, (Spec, Component)) or cls in self._heap.frames.slots:
            return False
        # Objects that are hashed by value can tie in a dict, which only the heap detects.  And the
        # user's own `==` could meet a placeholder, when the globals are compared after a run.
        if not shape.has_identity and (cls.__hash__ or not is_generated(cls.__eq__)):  # pyright: ignore[reportUnnecessaryComparison]
            return False
        return cls.__module__ in self._modules and all(
            self._uses_hook(base, shape)
            for base in cls.__mro__
            if base.__module__ not in _INERT_MODULES
        )

    def _uses_hook(self, base: type, shape: Shape) -> bool:
        """Return whether a base class is known to read attributes only through the hook.

        Slots and data descriptors bypass `__dict__`, and `__del__` may run after `stop`.
        """
        return (
            base.__module__ in self._modules
            and vars(base).get("__getattribute__", self._hook) is self._hook
            and vars(base).keys().isdisjoint(("__slots__", "__del__"))
            and not any(isdatadescriptor(vars(base).get(name)) for name in shape.names)
        )


class Outlines:
    """Numbers the outlines of nodes."""

    def __init__(self, heap: Heap, classes: LazyClasses) -> None:
        self._heap = heap
        self._allows_lazy_objects = cache(classes.allows)
        self._ids: dict[tuple[Shape, tuple[Outline, ...]], Outline] = {}
        self.lazy_parts: dict[Outline, tuple[Shape, tuple[Outline, ...]]] = {}
        """The shape and items of each outline that has lazy objects.  `_ids` is its inverse."""
        self.by_depth = [memoised(partial(self._outline, n)) for n in range(MAX_DEPTH + 1)]
        """For each depth, the table from a node to its outline."""
        self.of_field = self.by_depth[0]

    def _outline(self, depth: int, node: Node) -> Outline:
        """Return the outline of a node at this depth below its field."""
        heap = self._heap
        if depth == MAX_DEPTH or node in heap.immutable or node not in heap.parts:
            return node
        shape, children = heap.parts[node]
        if shape is CONTAINERS.get(shape.cls) and node not in heap.with_mutable_keys:
            items = (*map(self.by_depth[depth + 1], children),)
            if items == children:  # No item has a lazy object.
                return node
        elif self._allows_lazy_objects(shape):
            items = ()
        else:
            return node
        if (shape, items) not in self._ids:
            outline = -1 - len(self.lazy_parts)  # negative, so that it equals no node
            self.lazy_parts[outline] = shape, items
            self._ids[shape, items] = outline
        return self._ids[shape, items]
