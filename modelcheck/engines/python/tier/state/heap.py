"""Hash-consing of arbitrary Python objects: each distinct value becomes one integer node.

`instances.py` freezes each field after a step, and thaws it for the next.  A state is thus a tuple
of nodes, and is hashed and compared without running the spec's code.

Freezing works bottom-up.  A leaf, such as a number, is looked up in a table.  Any other object is
split into a `Shape` and children (`tier_runtime/structure.py`); the children are frozen, and the
shape with their nodes is looked up.  What the table lacks gets the next number.  A node never
changes and is never freed, so any function of a node can be memoised.  Freezing is exact: `True`,
`1` and `1.0` are three nodes.

The members of a set are sorted in canonical order.  So are the keys of a dict, unless the spec may
observe its insertion order.  An *order mask* (see `Observations`) says where it may: bit 0 is for
the object itself, and its children get `mask >> 1`.  So 0 keeps no order, and -1 keeps all.

For example, in an empty heap, `freeze({"b": [1], "a": [1]}, 0)` numbers "b" 1, "a" 2, the integer 3
and both lists 4.  The dict is node 5, with the children (2, 1, 4, 4): its sorted keys, then their
values.  With mask 1 it is another node, with the children (1, 2, 4, 4).

`thawers[node]()` builds the object again.  Its mutable parts are new, so a step may change them;
the two lists above are separate even if they were one object (`aliasing.py` records that).  A
deeply immutable value is *interned*: all states use one object for it, which `freeze` recognises
by its `id` without looking inside.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Collection, Generator, Hashable, Sequence, Sized
from contextlib import contextmanager
from enum import Enum
from functools import cache, partial
from operator import attrgetter, call
from types import CodeType, FunctionType, MethodType
from typing import Final, TypeAlias

from modelcheck.engines.python.tier.state.frames import CapturedLocal, ProcessFrames
from modelcheck.engines.python.tier.state.set_layouts import SetLayouts
from modelcheck.ir.values import (
    Atom,
    BagValue,
    MapValue,
    Members,
    Record,
    Value,
    format_value,
    make_tuple_value,
)
from modelcheck.lang import Component, Map, Spec
from modelcheck.lang.marks import MARK
from modelcheck.lang.order import Place, class_of, is_a, is_standard, member_index
from modelcheck.lang.sorts import Sort
from modelcheck.tier_runtime import structure
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import PyObject
from modelcheck.tier_runtime.unordered_list import UnorderedList

Node: TypeAlias = int

ABSENT: Final[Node] = 0
"""The node of an attribute that is not set.  All other nodes are true."""

NO_ORDER: Final = 0
"""The order mask that keeps the order of no dict.  It also suits a leaf, which has none."""
EVERY_ORDER: Final = -1
"""The order mask that keeps the order of the dicts at every depth."""

_REFERENCE_RANK: Final = 9
"""Starts the sort key of a leaf that refers to a constant, to the spec or to a component."""

_MIN_ADDRESS: Final = 1 << 20

_SEQUENCES: Final[tuple[object, ...]] = (list, deque)
_EMPTY: Final[tuple[PyObject, ...]] = (
    {},
    set(),
    [],
    (),
    frozenset(),
    deque(),
    defaultdict(),
    Counter(),
)


class _Thawers(dict[Node, Callable[[], PyObject]]):
    """For each node, a function that returns a new object; it is built on first use."""

    def __init__(self, heap: Heap, build: Callable[[Node], Callable[[], PyObject]]) -> None:
        self._heap, self._build = heap, build
        self[ABSENT] = type(None)  # Calling it gives `None`.

    def __missing__(self, node: Node) -> Callable[[], PyObject]:
        # Build the children's thawers first.  Recursion would take more frames for each level than
        # thawing does, and so fail on values that are shallow enough to thaw.
        stack = [node]
        while stack:
            if missing := [child for child in self._heap.parts[stack[-1]][1] if child not in self]:
                stack += missing
            elif (top := stack.pop()) not in self:
                self[top] = self._build(top)
        return self[node]


class Heap:
    """The table of nodes.  Immutable objects are interned, and then recognised by identity."""

    has_objects = False
    """Whether some node is a mutable instance of a class."""
    has_finalisers = False
    """Whether some object has a `__del__`."""

    def __init__(self, description: SpecDescription, owner_paths: Sequence[str]) -> None:  # noqa: PLR0915  # only declares tables
        self.control = description.control
        self._order_mask, self._owner_paths = description.order_mask, owner_paths
        self._compares_identities = description.observations.compares_identities
        self._records_have_identity = self._compares_identities and not self.control.presumes_values
        self._writes_frozen_objects = description.observations.writes_frozen_objects
        self._keeps_attribute_order = bool(description.observations.inspecting_classes)
        self._exception_links = description.observations.exception_links
        self.frames = ProcessFrames(description.root.cls)
        self._spec_module = description.root.cls.__module__
        self._has_zeros = False
        self.keeps_zeros = False
        """Whether a `Counter` keeps its zero counts, as it does within a frame."""
        self.trimmed: dict[int, Counter[object]] = {}
        """The `Counter`s whose zero counts were left out, by `id`.  Whoever reads it clears it."""
        self.root: PyObject = None
        """The spec instance that is being frozen or thawed; its objects may refer back to it."""
        self.visited: list[int] = []
        """The `id` of each mutable object that was frozen.  Whoever reads it clears it."""
        self.seen: dict[tuple[int, int], tuple[Node, PyObject]] | None = None
        """The objects that are frozen already, while a state with sharing is being frozen."""
        self.on_new_class: Callable[[type], None] = lambda _: None
        """Is called before the first instance of a class is frozen, and may pin objects."""
        self.has_new_address = False
        """Whether a new integer is large and aligned, like an `id`.  Whoever reads it clears it."""
        self._last_node = ABSENT
        self.set_layouts = SetLayouts(self.control)
        self.thawers = _Thawers(self, self._arranging_thawer)
        # The interned object of each deeply immutable node.
        self.immutable: dict[Node, PyObject] = {}
        self._immutable_nodes: set[Node] = set()
        self.parts: dict[Node, tuple[structure.Shape, tuple[Node, ...]]] = {}
        """The shape and children of each node that is not a leaf."""
        self.with_identity: set[Node] = set()
        """The nodes that contain an object that `==` compares by identity."""
        self.with_components: set[Node] = set()
        """The nodes that contain a reference to a component."""
        self.proxies: dict[type, Callable[[PyObject], PyObject]] = {}
        """For each proxy class of a component, what to store for an instance that is just data."""
        self.has_unordered_dicts = False
        """Whether the order of some dict has been dropped."""
        self.has_tied_values = False
        """Whether such a dict has had distinct values of which a set would keep only the first."""
        self.has_tied_keys = False
        """Whether such a dict has had keys that differ only in identity."""
        self.reverses_dicts = False
        """Whether the fields that are thawed have such dicts in reverse order."""
        # The sets and mappings in which a step could change the hash of a key.
        self.with_mutable_keys: set[Node] = set()
        # The inverse of `immutable`, which keeps the objects alive and so their `id`s unique.
        self.by_id: dict[int, Node] = {}
        self._known = self.by_id.get
        # The hash-consing table.  Its keys are plain values, for speed, and of four kinds:
        # - the `leaf_key` of a leaf;
        # - `(shape, children)`, with the children in their stored order, as in `parts`;
        # - `(class or shape, mask & 1, *children)`, in an object's own order, which saves the sort;
        # - the path of the spec or of a component.
        self._by_content: dict[Hashable, Node] = {}
        self._shapes: dict[object, structure.Shape] = {
            type(empty): structure.decompose(empty)[0] for empty in _EMPTY
        }
        self._value_collections: set[object] = {frozenset}
        """The immutable classes whose instances have only items, and no identity."""
        if not self._records_have_identity:
            self._value_collections.add(tuple)
        self._named_tuples: dict[type, structure.Shape] = {}
        """The other immutable subclasses of `tuple`, whose items have masks of their own."""
        self._plain_shapes: dict[type, structure.Shape] = {}
        self._factories: dict[CodeType, FunctionType] = {}
        # The classes whose instances are known not to be leaves.
        self._compound_classes: set[object] = set()
        self._keys: dict[Node, Place] = {}
        self.rank = cache(self._rank)
        self.is_plain = cache(self._is_plain_shape)
        self.child_masks = cache(self._child_masks)
        self._unordered: dict[Node, Hashable] = {}
        self._values: dict[Node, Value] = {ABSENT: None}

    @property
    def has_imported_objects(self) -> bool:
        """Whether the class of some node is from neither the spec's file nor Python itself."""
        classes = {shape.cls for shape, _ in self.parts.values()}
        modules = {cls.__module__ for cls in classes if not is_standard(cls)}
        return not modules <= {self._spec_module, Map.__module__}

    def pin(self, obj: PyObject, name: str) -> Node:
        """Make the constant `name` a leaf, so that it keeps its identity; return its node."""
        if id(obj) in self.by_id:
            return self.by_id[id(obj)]
        kind = class_of(obj).__name__
        node = self._add_immutable(obj, (_REFERENCE_RANK, kind, self._last_node + 1))
        self._values[node] = Atom(kind, f"{name} #{node}" if "..." in name else name, node)
        return node

    @contextmanager
    def unpinned(self, ids: set[int]) -> Generator[None]:
        """Do not recognise the objects with these `id`s for a while.  Their nodes stay valid."""
        forgotten = {key: self.by_id.pop(key) for key in ids & self.by_id.keys()}
        try:
            yield
        finally:
            self.by_id.update(forgotten)

    def add_label(self, value: Value, thaw: Callable[[], PyObject]) -> Node:
        """Return a new leaf for an object that is not a tree, which is shown as `value`."""
        node = self._add(thaw, (_REFERENCE_RANK, format_value(value)))
        self._values[node] = value
        return node

    def add_constant(self, obj: PyObject, name: str, contents: Node | None) -> Node:
        """Like `pin`, for data, which is shown by its `contents`.  `freeze` still copies it."""
        value = Atom("reference", name, 0) if contents is None else self.value(contents)
        node = self.add_label(value, lambda: obj)
        self.immutable[node] = obj
        self._immutable_nodes.add(node)
        return node

    def freeze(self, obj: PyObject, mask: int) -> Node:
        """Return the node of an object.

        Raises: `UnsupportedObject`; `RecursionError` if the object is cyclic.
        """
        # This is the fast path, for built-in collections and interned objects.
        known, cls = self._known, type(obj)
        if cls is list or cls is set:
            items = obj
            self.visited.append(id(obj))
        elif cls is dict:
            items = (*obj, *obj.values())
            self.visited.append(id(obj))
        elif node := known(id(obj)):
            return node
        elif cls in self._value_collections:
            items = obj
        elif cls is int or cls is str:
            return self._by_content.get((cls, obj)) or self._freeze_other(obj, mask)
        elif cls is deque and obj.maxlen is None:
            items = obj
            self.visited.append(id(obj))
        elif cls is defaultdict and known(id(obj.default_factory)):
            items = (*obj, *obj.values(), obj.default_factory)
            self.visited.append(id(obj))
        elif cls is Counter and not obj.__dict__ and 0 not in obj.values():
            items = (*obj, *obj.values())
            self.visited.append(id(obj))
        elif self.seen is None:
            return self._freeze_other(obj, mask)
        else:
            # Unless a `Counter` has been met with zero counts, `keeps_zeros` makes no difference.
            if not self._has_zeros and (found := self.seen.get((id(obj), mask))):
                self.visited += id(obj), id(obj)  # It is shared, or its mutable parts are.
                return found[0]
            if (node := self._freeze_other(obj, mask)) not in self.immutable:
                self.seen[id(obj), mask] = node, obj
            return node
        # This key skips the canonical sort, so several may lead to one node.
        key: list[PyObject] = [cls, mask & 1]
        for item in items:
            key.append(known(id(item)) or self.freeze(item, mask >> 1))  # noqa: PERF401  # faster
        node = self._by_content.get(tuple(key))
        if node is None:
            node = self._by_content[tuple(key)] = self.intern(self._shapes[cls], key[2:], mask)
        if node in self.with_mutable_keys:
            structure.check_keys(obj, cls)
        return node

    def has_node(self, obj: PyObject, mask: int, node: Node) -> bool:
        """Return whether `freeze` gives this node, if possible without sorting the object.

        This is the quick test that a claim has left a field unchanged.
        """
        parts, known = self.parts.get(node), self._known
        if parts and parts[0].cls is type(obj) and node not in self.with_mutable_keys:
            if type(obj) is set:
                members = {*map(known, map(id, obj))}
                if len(obj) == len(members) == len(parts[1]) and members.issuperset(parts[1]):
                    return True
            elif type(obj) is dict:
                items: tuple[PyObject, ...] = (*obj, *obj.values())
                children = (*[known(id(item)) or self.freeze(item, mask >> 1) for item in items],)
                if children == parts[1]:
                    return True
        return self.freeze(obj, mask) == node

    def _freeze_other(self, obj: PyObject, mask: int) -> Node:
        """Freeze what the fast path does not: a leaf, a reference to the spec, or any instance.

        The loops over the children stay in this method, because each further frame per level would
        lower the depth to which a state can be nested.
        """
        # Two short cuts avoid `decompose`, for the classes that `_note_compound` has listed.
        nodes: list[PyObject] = []
        if (shape := self._plain_shapes.get(type(obj))) and (values := _attributes(obj, shape)):
            if not (shape.is_frozen and self.is_value(shape, shape.names)):
                self.visited.append(id(obj))
            known, masks = self._known, self.child_masks(shape, len(shape.names), mask)
            kept_zeros = self.keeps_zeros
            self.keeps_zeros |= shape.cls in self.frames.slots
            try:
                for child in values:
                    nodes.append(known(id(child)) or self.freeze(child, masks[len(nodes)]))
            finally:
                self.keeps_zeros = kept_zeros
            parts = shape, tuple(nodes)
            return self._by_content.get(parts) or self.intern_ordered(*parts)
        if shape := self._named_tuples.get(type(obj)):  # No mask applies to an interned item.
            items = (*map(self._known, map(id, tuple.__iter__(obj))),)
            if node := self._by_content.get((shape, items)):
                return node

        if type(obj) not in self._compound_classes and (leaf := self._leaf_node(obj)):
            return leaf
        if is_a(obj, (Spec, Component)) and (owner := self.owner_node(obj)):
            return owner

        shape, children = self.decompose(obj)
        self._note_compound(obj, shape, children)
        nodes = [*map(self._known, map(id, children))]
        if None in nodes:  # Some children are not interned objects.
            masks = self.child_masks(shape, len(children), mask)
            kept_zeros = self.keeps_zeros
            if shape.cls in self.frames.slots:  # the frame of a process
                self.keeps_zeros = True
            try:
                for index, child in enumerate(children):
                    nodes[index] = nodes[index] or self.freeze(child, masks[index])
            finally:
                self.keeps_zeros = kept_zeros
        key = (shape, mask & 1, *nodes)
        node = self._by_content.get(key)
        if node is None:
            node = self._by_content[key] = self.intern(shape, nodes, mask)
        if node in self.with_mutable_keys:
            structure.check_keys(obj, shape.base)
        return node

    def _leaf_node(self, obj: PyObject) -> Node | None:
        """Return the node of a leaf, or of a constant that is pinned once its class is known."""
        key = structure.leaf_key(obj)
        if key is None:
            self.on_new_class(type(obj))
            return self._known(id(obj))
        node = self._by_content.get(key)
        if node is None:
            node = self._by_content[key] = self._add_immutable(obj, self.control.key(obj))
            self.has_new_address |= type(obj) is int and obj >= _MIN_ADDRESS and obj % 8 == 0
        return node

    def _note_compound(self, obj: PyObject, shape: structure.Shape, children: Sized) -> None:
        """Record a visit to an object, and any short cut for later instances of its class.

        Raises: `CapturedLocal`.
        """
        # Only some functions are leaves, so their class does not tell.
        if shape.base is not FunctionType:
            self._compound_classes.add(shape.cls)
        elif obj.__code__ in self.frames.capturing_code:
            raise CapturedLocal(obj)
        if self.is_plain(shape):
            self._plain_shapes[shape.cls] = shape
        if shape.base is Counter and 0 in dict.values(obj):
            self._has_zeros = True
            if not self.keeps_zeros:
                self.trimmed[id(obj)] = obj
        if not self.is_value(shape, children):
            self.visited.append(id(obj))
            self.has_objects |= shape.base is object
            self.has_finalisers |= shape.has_finaliser
        elif shape.base is tuple and children:
            if any(self.child_masks(shape, 0, 0)):
                self._named_tuples[shape.cls] = shape
            else:  # No item has a mask of its own, so `freeze` can treat the class as `tuple`.
                self._shapes[shape.cls] = shape
                self._value_collections.add(shape.cls)

    def _is_plain_shape(self, shape: structure.Shape) -> bool:
        """Return whether an object of this shape is stored as just its `__dict__` or its slots."""
        cls = shape.cls
        if shape.base is not object or issubclass(cls, Spec | Component):
            return False
        if shape.has_only_slots:
            return True
        has_slots = any(vars(base).get("__slots__") for base in cls.__mro__)
        return bool(shape.names) and shape.without_caches is shape and not has_slots

    def reverse_dicts(self, obj: PyObject, mask: int, skipped: set[int]) -> None:
        """Reverse, in place, the dicts in a thawed object whose order is not stored.

        Running a method on the result tests that it does ignore their order.  `skipped` has the
        `id`s of objects to leave alone, and gains those visited, so that none is reversed twice.
        """
        is_done = id(obj) in self.by_id or id(obj) in skipped
        if mask == EVERY_ORDER or is_done or is_a(obj, (Spec, Component)):
            return
        skipped.add(id(obj))
        if type(obj) in (list, set, deque) and all(map(self._known, map(id, obj))):
            return
        if type(obj) in self._compound_classes or structure.leaf_key(obj) is None:
            shape, children = self.decompose(obj)
            if is_a(obj, dict) and not (shape.is_always_ordered or mask & 1):
                for key in [*reversed(obj)]:
                    obj[key] = obj.pop(key)
            masks = self.child_masks(shape, len(children), mask)
            for child, inner in zip(children, masks, strict=True):
                if id(child) not in self.by_id:
                    self.reverse_dicts(child, inner, skipped)

    def decompose(self, obj: PyObject) -> tuple[structure.Shape, list[PyObject]]:
        """Return the shape and children of an object as the heap stores them."""
        if detached_copy := self.proxies.get(type(obj)):
            obj = detached_copy(obj)
        shape, children = structure.decompose(
            obj,
            keeps_order=self._keeps_attribute_order,
            keeps_caches=self._writes_frozen_objects,
            keeps_zeros=self.keeps_zeros,
        )
        if shape.base is BaseException:
            return structure.with_builtin_attributes(obj, shape, children, self._exception_links)
        if shape.cls is defaultdict and not self._compares_identities:
            children[-1] = self._shared_factory(children[-1])
        return shape, children

    def _shared_factory(self, factory: PyObject) -> PyObject:
        """Return one function for all `default_factory`s that have the same code and no state."""
        if type(factory) is not FunctionType or id(factory) in self.by_id:
            return factory
        if factory.__closure__ or factory.__defaults__ or factory.__kwdefaults__ or vars(factory):
            return factory
        if factory.__code__ not in self._factories:
            self._factories[factory.__code__] = factory
            self._add_immutable(factory, self.control.key(factory))
        return self._factories[factory.__code__]

    def is_value(self, shape: structure.Shape, children: Sized) -> bool:
        """Return whether the spec cannot tell an object from a shallow copy of it."""
        if shape.base is object and self._writes_frozen_objects:
            return False
        is_record = (shape.base is object or shape.base is tuple) and len(children) > 0
        return shape.is_frozen and not (is_record and self._records_have_identity)

    def _child_masks(self, shape: structure.Shape, count: int, mask: int) -> list[int]:
        """Return the order masks of an object's `count` children.

        Each inherits `mask >> 1`, to which an attribute adds the mask of its name.  Within a
        function, or a mapping whose own methods may read the order, every order is kept.
        """
        inner = EVERY_ORDER if shape.base is FunctionType or shape.is_always_ordered else mask >> 1
        # The items of a named tuple are attributes too.
        names = getattr(shape.cls, "_fields", ()) if shape.base is tuple else ()
        masks = [inner | self._order_mask(shape.cls, name) for name in (*names, *shape.names)]
        return [inner] * (count - len(masks)) + masks

    def child_order(
        self, shape: structure.Shape, nodes: Sequence[Node], mask: int
    ) -> Sequence[int]:
        """Return the positions of an object's children in the order in which its node has them.

        The members of a set are sorted.  So are the keys of a mapping whose order is dropped, and
        its values move with them; the flags that `runs.py` reads record this.  Attributes stay.
        """
        count = len(nodes) - len(shape.names)
        is_ordered = shape.is_always_ordered or (mask & 1 and shape.base is not Map)
        if not shape.is_set and (is_ordered or not shape.is_mapping):
            return range(len(nodes))
        size = count if shape.is_set else count // 2
        values = nodes[size:count] if shape.is_mapping else nodes
        # Distinct nodes can share a sort key; their numbers then break the tie.
        # Keys that are one node differ only in identity, and are ordered by their values.
        ranks = [*zip(map(self.key, nodes[:size]), nodes, values, strict=False)]
        order = sorted(range(size), key=ranks.__getitem__)
        if shape.is_mapping and size > 1 and not self.is_frame(values[0]):
            self.has_unordered_dicts = True
            self.has_tied_keys |= len({*nodes[:size]}) < size
            self.has_tied_values |= self._has_ties(values)
        value_order = [position + size for position in order] if shape.is_mapping else []
        return [*order, *value_order, *range(count, len(nodes))]

    def is_frame(self, node: Node) -> bool:
        """Return whether a node is a frame.  The spec cannot list a dict of them, in any order."""
        return node in self.parts and self.parts[node][0].cls in self.frames.slots

    def _has_ties(self, nodes: Sequence[Node]) -> bool:
        """Return whether some hashable objects are equal but not alike, or may be so.

        `1` and `True` are such a tie: `set(d.values())` keeps whichever comes first in `d`.
        """
        immutable = self.immutable.keys() & nodes
        shapes = (
            self.parts[node][0] for node in nodes if node in self.parts and node not in immutable
        )
        if any(
            shape.base is object and shape.cls.__hash__ and not shape.has_identity
            for shape in shapes
        ):
            return len({*nodes}) < len(nodes)
        try:
            return len({*map(self.immutable.__getitem__, immutable)}) < len(immutable)
        except Exception:  # noqa: BLE001  # not hashable
            return False

    def intern(self, shape: structure.Shape, nodes: list[Node], mask: int) -> Node:
        """Return the node of an object whose children, in its own order, are `nodes`."""
        if shape.is_set and not shape.names:
            return self.intern_ordered(shape, tuple(sorted(nodes, key=self.rank)))
        order = self.child_order(shape, nodes, mask)
        return self.intern_ordered(shape, tuple(map(nodes.__getitem__, order)))

    def intern_ordered(self, shape: structure.Shape, children: tuple[Node, ...]) -> Node:
        """Return the node with these children, which are in the order of `child_order`."""
        node = self._by_content.get(parts := (shape, children))
        if node is not None:
            return node
        is_flat = self._immutable_nodes.issuperset(children)
        # A frozen object with interned children is deeply immutable, so it is interned too.
        if is_flat and shape.is_frozen and self.is_value(shape, children):
            obj = structure.compose(shape, [*map(self.immutable.__getitem__, children)])
            node = self._add_immutable(obj, structure.shape_key(shape, [*map(self.key, children)]))
        else:
            node = self._last_node = self._last_node + 1
        if shape.has_identity or not self.with_identity.isdisjoint(children):
            self.with_identity.add(node)
        if self.with_components and not self.with_components.isdisjoint(children):
            self.with_components.add(node)
        if not is_flat and (shape.is_set or shape.is_mapping):
            count = len(children) - len(shape.names)
            keys = children[: count // 2] if shape.is_mapping else children[:count]
            if not self._immutable_nodes.issuperset(keys):
                self.with_mutable_keys.add(node)
        self.parts[node], self._by_content[parts] = parts, node
        return node

    def _arranging_thawer(self, node: Node) -> Callable[[], PyObject]:
        """Like `_thawer`, but a set that a library may see gets the order for the current run."""
        thaw, layouts = self._thawer(node), self.set_layouts
        if self.parts[node][0].base is set and layouts.is_needed():
            return lambda: layouts.arrange(thaw())
        return thaw

    def _thawer(self, node: Node) -> Callable[[], PyObject]:
        """Return a function that builds the object of a node that is not interned."""
        shape, children = self.parts[node]
        cls, is_flat = shape.cls, self._immutable_nodes.issuperset(children)
        # If all children are interned, a shallow copy of one prototype is enough.
        if is_flat and cls in (set, list):
            return cls(map(self.immutable.__getitem__, children)).copy
        if is_flat and cls in (dict, defaultdict, deque):
            return structure.compose(shape, [*map(self.immutable.__getitem__, children)]).copy
        if is_flat and cls is Counter and not shape.names:
            prototype = structure.compose(shape, [*map(self.immutable.__getitem__, children)])
            return partial(_copy_counter, prototype)
        thawers = [*map(self.thawers.__getitem__, children)]
        if cls is list:
            return lambda: [*map(call, thawers)]
        if shape.base is object:
            return partial(_thaw_object, cls, [*zip(shape.names, thawers, strict=True)])
        half = len(children) // 2
        if cls is dict and self._immutable_nodes.issuperset(children[:half]):
            keys = map(self.immutable.__getitem__, children[:half])
            return partial(_thaw_dict, [*zip(keys, thawers[half:], strict=True)])
        return lambda: structure.compose(shape, [*map(call, thawers)])

    def owner_node(self, obj: PyObject) -> Node | None:
        """Return the node that refers to the spec itself or to one of its components.

        It is a leaf that thaws to that part of the current `root`, so a field may hold `self` or a
        bound method without being cyclic.  Return `None` for an instance that is just data.
        """
        for path in self._owner_paths:
            owner = self.root
            for name in filter(None, path.split(".")):
                owner = getattr(owner, "__dict__", {}).get(name)
            if owner is obj:
                return self._by_content.get(path) or self._add_owner(path)
        cls = class_of(obj)
        if any(hasattr(getattr(cls, name, None), MARK) for name in dir(cls)):
            raise structure.UnsupportedObject(obj)  # its actions and claims would be ignored
        return None

    def _add_owner(self, path: str) -> Node:
        find = attrgetter(f"root.{path}" if path else "root")
        node = self._by_content[path] = self._add(partial(find, self), (_REFERENCE_RANK, path))
        self._values[node] = Atom("self", f"self.{path}" if path else "self", node)
        if path:
            self.with_components.add(node)
        return node

    def _add(self, thaw: Callable[[], PyObject], key: Place) -> Node:
        node = self._last_node = self._last_node + 1
        self._keys[node], self.thawers[node] = key, thaw
        return node

    def _add_immutable(self, obj: PyObject, key: Place) -> Node:
        node = self._add(lambda: obj, key)
        self.immutable[node] = obj
        self._immutable_nodes.add(node)
        self.by_id[id(obj)] = node
        self.control.keys[id(obj)] = key
        return node

    def key(self, node: Node) -> Place:
        """Return the key of a node in the canonical order."""
        if node not in self._keys:
            shape, children = self.parts[node]
            self._keys[node] = structure.shape_key(shape, [*map(self.key, children)])
        return self._keys[node]

    def _rank(self, node: Node) -> tuple[Place, Node]:
        """Return the key by which `child_order` sorts the members of a set."""
        return self.key(node), node

    def unordered(self, node: Node) -> Hashable:
        """Return a key that is equal for nodes that differ only in the order of dicts."""
        if node not in self.parts:
            return node
        if node not in self._unordered:
            shape, children = self.parts[node]
            keys, count = [*map(self.unordered, children)], len(children) - len(shape.names)
            if shape.is_mapping and shape.base is not OrderedDict:
                pairs = zip(keys[: count // 2], keys[count // 2 : count], strict=True)
                keys[:count] = [frozenset(pairs)]
            self._unordered[node] = shape, *keys
        return self._unordered[node]

    def value(self, node: Node) -> Value:
        """Return a node as a value of a trace, which omits container classes and dict order."""
        if node not in self._values:
            parts = self.parts.get(node)
            self._values[node] = (
                _leaf_value(self.immutable[node])
                if parts is None
                else compound_value(parts[0], tuple(map(self.value, parts[1])))
            )
        return self._values[node]


def _attributes(obj: PyObject, shape: structure.Shape) -> Collection[PyObject]:
    """Return the children of an object if it has this plain shape, and otherwise none."""
    if not shape.has_only_slots:
        return obj.__dict__.values() if (*obj.__dict__,) == shape.names else ()
    try:
        return [*map(obj.__getattribute__, shape.names)]
    except AttributeError:  # A slot is not set.
        return ()


def _thaw_object(cls: type, pairs: list[tuple[str, Callable[[], PyObject]]]) -> PyObject:
    obj: PyObject = object.__new__(cls)
    set_attribute = setattr if cls.__setattr__ is object.__setattr__ else object.__setattr__
    for name, thaw in pairs:
        set_attribute(obj, name, thaw())
    return obj


def _copy_counter(prototype: Counter[PyObject]) -> Counter[PyObject]:
    counter: PyObject = Counter.__new__(Counter)
    dict.update(counter, prototype)  # It reuses the stored hashes.
    return counter


def _thaw_dict(pairs: list[tuple[PyObject, Callable[[], PyObject]]]) -> dict[PyObject, PyObject]:
    result: dict[PyObject, PyObject] = {}
    for key, thaw in pairs:  # a comprehension would cost a frame
        result[key] = thaw()
    return result


def _leaf_value(obj: PyObject) -> Value:
    name = class_of(obj).__name__
    if obj is None or class_of(obj) in (bool, int, str):
        return obj
    if is_a(obj, Sort):
        return Atom(name, repr(obj), obj.index)
    if is_a(obj, Enum):
        return Atom(name, obj.name or repr(obj), member_index(obj))
    return Atom(name, structure.leaf_text(obj), structure.leaf_rank(obj))


def compound_value(shape: structure.Shape, values: tuple[Value, ...]) -> Value:
    """Return the value that a trace shows for an object whose children have `values`."""
    cls, count = shape.cls, len(values) - len(shape.names)
    if shape.base is FunctionType:
        code = shape.detail.code
        # The closure cells follow the positional and the keyword defaults.
        captured = tuple(
            item for cell in values[2:count] if isinstance(cell, Record) for item in cell.values
        )
        name = f"{code.co_name.strip('<>')}_at_line_{code.co_firstlineno}"
        return Record(name, code.co_freevars[: len(captured)], captured)
    if shape.base is MethodType:
        return Record("method", ("function", "owner"), values)
    if issubclass(cls, UnorderedList):  # The cross-check does not compare an unknown atom.
        members = format_value(values[0]).removeprefix("(").removesuffix(")").removesuffix(",")
        return Atom("list", f"[{members}] in any order", 0)
    attributes = dict(zip(shape.names, values[count:], strict=True))
    for name in ["default_factory"] if shape.is_mapping else getattr(cls, "_OMITTED_BY_TRACES", ()):
        attributes.pop(name, None)
    if shape.is_set or shape.is_mapping or shape.base in _SEQUENCES or cls is tuple:
        contents = _collection_value(shape, values[:count])
        if not attributes:
            return contents
        attributes = {"items": contents, **attributes}
    else:
        names = getattr(cls, "_fields", None) or [f"_{n}" for n in range(count)]
        attributes = dict(zip(names, values[:count], strict=False)) | attributes
    return Record(cls.__name__, tuple(attributes), tuple(attributes.values()))


def _collection_value(shape: structure.Shape, values: tuple[Value, ...]) -> Value:
    """Use a list where the order matters, or where distinct objects have equal values."""
    if shape.is_set:
        members = frozenset(values)
        return members if len(members) == len(values) else Members(values)
    if not shape.is_mapping:
        return make_tuple_value(values) if shape.cls is tuple else values
    half = len(values) // 2
    pairs = [*zip(values[:half], values[half:], strict=True)]
    if shape.base is OrderedDict:
        return tuple(map(make_tuple_value, pairs))
    if len(dict(pairs)) < half:
        return Members(map(make_tuple_value, pairs))
    counts = [(key, count) for key, count in pairs if type(count) is int]
    return BagValue(counts) if shape.base is Counter and len(counts) == half else MapValue(pairs)
