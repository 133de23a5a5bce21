"""Record which attributes of the objects within a field a run reads and changes.

Runs are memoised by what they read (`bindings.py`).  A field that holds a few large objects seldom
repeats whole, so it is recorded more finely, by *probes*: memoised functions from the field's
*node*, the number of its value in `heap.py`, to one fact about it.  Every read needs a probe.

In a recorded run, a plain mutable instance is thawed as a *lazy object*: one of its own class whose
attributes are placeholders.  During the run, the class has a `__getattribute__` that thaws them.

A *place* is a field and a path of child indexes.  Its *outline* (`outlines.py`) is its value
without the attributes of lazy objects: a number or a set in full, the keys of a dict of objects.
A read probes the outline, and the value is built from that answer alone, so the run can learn
nothing that is not recorded.  Asking a lazy object for all its attributes, as `vars`, `copy`,
`pickle` and the heap do, probes its whole node and makes it an ordinary object.

The new value of the field is a *template*, which takes what the run has not touched from the old
value.  For example, `self.nodes["a"].term += 1` probes the outline of `nodes`, and finds 3 at the
place of `term`.  Its template is "`nodes` with 4 at that place", whatever else the nodes hold.  A
lazy object that goes where no template can follow, such as another field, is frozen by the heap,
and so is read in full.

`AttributeRecorder` thaws and records, and every probe goes through its `_ask`.  `_TemplateBuilder`
describes the changes.

Where a read could escape the probes, the whole value is read instead.  `AttributeRecorder` lists
those cases, and `LazyClasses` in `outlines.py` the classes and specs that get no lazy objects.

Reading a container of objects depends on all its keys, and any other container within an object is
read whole.  An action stops using lazy objects when it stops using views, and a claim when it has
fewer hits than misses.

Rejected: a descriptor for each attribute stays on the user's class, and does not see `__dict__`.  A
subclass for lazy objects would show in `type(x)` and in the `==` of dataclasses.

`tests/unit/engines/python/tier/state/test_attributes.py` compares generated specs with plain runs,
and its `test_the_generated_specs_reveal_a_dropped_read` shows that this comparison finds a lost
probe.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cache, lru_cache, partial
from typing import Final, NamedTuple, TypeAlias

from modelcheck.engines.python.tier.state.entries import Probe, Table, memoised
from modelcheck.engines.python.tier.state.heap import ABSENT, Heap, Node
from modelcheck.engines.python.tier.state.outlines import (
    CONTAINERS,
    MAX_DEPTH,
    LazyClasses,
    Outline,
    Outlines,
)
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import PyObject, Shape

_MAX_ANSWERS: Final = 1 << 13
"""The size of each memo table, which bounds memory and affects no result."""
_UNREAD: Final = object()
"""The placeholder for an attribute that has not been thawed.  The spec must never see it."""
_WHOLE_OBJECT: Final = frozenset({"__dict__", "__getstate__", "__reduce__", "__reduce_ex__"})
"""The attributes through which code gets at all the others without `__getattribute__`."""


class _Patched(NamedTuple):
    """The old value at a path, with the children at some indexes replaced or appended."""

    path: tuple[int, ...]
    patches: tuple[tuple[int, Template], ...]
    size: int | None = None
    """The new number of children of a container."""


Template: TypeAlias = Node | _Patched
"""A new value: a node, which is the same in every state, or a change to a part of the old value."""


class _Place:
    """A position within a field, with the probes of its node and of its outline."""

    def __init__(self, heap: Heap, outlines: Sequence[Table], field: int, *path: int) -> None:
        parts = heap.parts

        def answer(describe: Table, node: Node) -> int:
            try:
                for index in path:
                    _, children = parts[node]
                    node = children[index]
            except LookupError:  # A decision tree may ask this of a value with another structure.
                return ABSENT
            return describe(node)

        self.field, self.path = field, path
        # `int` serves as the identity function, so the answer is the node itself.
        self.whole: Probe = field, memoised(partial(answer, int), _MAX_ANSWERS)
        self.outline: Probe = field, memoised(partial(answer, outlines[len(path)]), _MAX_ANSWERS)
        self.unchanged = _Patched(path, ())
        """The template that keeps this place as it is."""
        self.child: Callable[[int], _Place] = cache(partial(_Place, heap, outlines, field, *path))
        """Returns the place of a child.  Each place is one object, so that its probes are too."""


class _Origin:
    """What the lazy objects or containers with one place, outline and order mask have in common.

    An *order mask* has one bit for each level of nesting: whether dicts there keep their order.
    """

    def __init__(
        self, heap: Heap, place: _Place, mask: int, shape: Shape, items: tuple[Outline, ...]
    ) -> None:
        self.place, self.mask, self.shape = place, mask, shape
        self.items = items
        """The outlines of a container's children; empty for a lazy object."""
        masks = heap.child_masks(shape, len(shape.names), mask)
        self.attributes = {name: (place.child(n), masks[n]) for n, name in enumerate(shape.names)}
        """The place and the order mask of each attribute; empty for a container."""
        self.placeholders: dict[str, PyObject] = dict.fromkeys(shape.names, _UNREAD)


_LazyObjects: TypeAlias = dict[int, tuple[_Origin, dict[str, PyObject], PyObject]]
"""By `id`: the origin of each lazy object, its `__dict__`, and itself to keep it alive."""


class AttributeRecorder:
    """Gives lazy objects to one run at a time, and describes what that run has changed.

    `reads` is the list `PythonTierInstances.reads`, in which an integer stands for a whole field.
    The recorder only appends to it.  The caches clear it before a run, and store the run under it.

    The calls for one run come from several modules, in this order:

    1. `start`, from `ViewRecorder.start` for a step, and from `claims.py` for a claim.
    2. `open`, from `instances.py`, when the run first reads a field that has lazy objects.
    3. `freeze` after a step, or `change` after a claim, from `instances.py` for each such field.
       `ViewRecorder.changes` then takes the step's `templates` for the cache.
    4. `stop`, from `runs.py` or `claims.py`, before they check the globals for changes.

    `read_everything` may end the recording at any point, if the objects are needed for longer.
    Classes have hooks only between `open` and `stop`.  On a later hit, the cache calls `apply`.

    These are read whole:

    - An object, for `__dict__`, `copy`, `pickle` and a choice among objects.  So is one that gains
      or loses an attribute, or moves to another field, a new container, a greater depth or another
      order mask.
    - A value eight levels down, so that nesting cannot overflow the stack.
    - The fields that refer to components, before a step replaces a component.  So is the old
      component, if the step has fetched it.  If that is kept as data, it is stored as its
      attributes alone.
    - The fields of all lazy objects, which are filled, if an object outlives the recording, in an
      exception or across `possible`.
    - The fields of a claim that assigns an attribute the value that it happens to have.
    """

    def __init__(self, description: SpecDescription, heap: Heap, reads: list[int | Probe]) -> None:
        self._heap, self._reads = heap, reads
        self._lazy: _LazyObjects = {}
        self._hook = self._make_hook(self._lazy)
        self._outlines = Outlines(heap, LazyClasses(description, heap, self._hook))
        self._lazy_parts = self._outlines.lazy_parts
        self._roots = cache(partial(_Place, heap, self._outlines.by_depth))
        self._origins = lru_cache(_MAX_ANSWERS)(partial(_Origin, heap))
        # `_lazy` and the remaining tables describe the current run, and `stop` clears them.
        self.instance: PyObject = None
        """The lazy instance of the recorded run."""
        self.opened: dict[int, Node] = {}
        """The node of each field that the run has thawed with lazy objects."""
        self.templates: dict[int, Template | None] = {}
        """Their new values, once they are frozen; `None` for no change."""
        self._containers: dict[int, tuple[_Origin, PyObject]] = {}
        """By `id`: the origin of each container of lazy objects, and the container."""
        self._answers: dict[_Place, Outline] = {}
        """The answer to the last probe of each place."""
        self._hooked: set[type] = set()
        """The classes that now have `_hook` as their `__getattribute__`."""
        self._builder = _TemplateBuilder(heap, self._lazy, self._containers, self._answers)

    def start(self, instance: PyObject) -> None:
        """Record a run on an instance of the spec, until `stop` or `read_everything`."""
        self.instance = instance

    def stop(self) -> None:
        """End the recording and restore the classes.  Requires: no lazy object is used later."""
        # In this order, `read_everything` can finish the job after an interrupt at any point:
        # `test_a_class_is_restored_after_an_interrupt_at_any_line_of_the_recorder`.
        if self.opened:
            for cls in self._hooked:
                if "__getattribute__" in vars(cls):
                    type.__delattr__(cls, "__getattribute__")
            self._hooked.clear()
            for table in self.templates, self._lazy, self._containers, self._answers, self.opened:
                table.clear()
        self.instance = None

    def read_everything(self) -> None:
        """End the recording so that the run's objects can outlive it.

        Every opened field then counts as read whole.  It is harmless if nothing is being recorded.
        """
        self._reads += self.opened
        for key in [*self._lazy]:
            self._fill(key)
        self.stop()

    def has_lazy_objects(self, node: Node) -> bool:
        """Return whether a field with this value is recorded by attribute."""
        return self._heap.has_objects and self._outlines.of_field(node) in self._lazy_parts

    # Thawing

    def open(self, field: int, node: Node, mask: int) -> PyObject:
        """Return the value of a field, with lazy objects.

        Requires: `has_lazy_objects(node)`, and `start` has been called.
        """
        self.opened[field] = node
        return self._read(self._roots(field), mask)

    def _make_hook(self, lazy_objects: _LazyObjects) -> Callable[[PyObject, str], PyObject]:
        """Return the `__getattribute__` for hooked classes; it leaves ordinary objects alone."""
        look_up = object.__getattribute__

        def get_attribute(obj: PyObject, name: str) -> PyObject:
            value = look_up(obj, name)
            if value is _UNREAD:
                origin, attributes, _ = lazy_objects[id(obj)]
                value = attributes[name] = self._read(*origin.attributes[name])
            elif name in _WHOLE_OBJECT and id(obj) in lazy_objects:
                self._fill(id(obj))
            return value

        return get_attribute

    def _ask(self, place: _Place, probe: Probe) -> Outline:
        """Record a probe and return its answer.  A run sees the state in no other way."""
        self._reads.append(probe)
        # The caller thaws the answer, in which a reference to the spec becomes `heap.root`.
        self._heap.root = self.instance
        field, answers = probe
        answer = self._answers[place] = answers(self.opened[field])
        return answer

    def _read(self, place: _Place, mask: int) -> PyObject:
        """Probe the outline of a place, and return a value that is built from the answer."""
        outline = self._ask(place, place.outline)
        if outline in self._lazy_parts:
            return self._thaw(place, outline, mask)
        return self._heap.thawers[outline]()  # a new, ordinary object with that value

    def _thaw(self, place: _Place, outline: Outline, mask: int) -> PyObject:
        """Return a lazy object, or a container that has some."""
        origin = self._origins(place, mask, *self._lazy_parts[outline])
        cls = origin.shape.cls
        if origin.attributes:
            if cls not in self._hooked:
                self._hooked.add(cls)
                type.__setattr__(cls, "__getattribute__", self._hook)
            obj, attributes = object.__new__(cls), origin.placeholders.copy()
            object.__setattr__(obj, "__dict__", attributes)
            self._lazy[id(obj)] = origin, attributes, obj
            return obj
        thawers, lazy = self._heap.thawers, self._lazy_parts
        item_mask = mask >> 1
        items = [
            self._thaw(place.child(index), item, item_mask) if item in lazy else thawers[item]()
            for index, item in enumerate(origin.items)
        ]
        # The children of a dict are its keys and then its values.
        obj = cls(zip(items, items[len(items) // 2 :], strict=False) if cls is dict else items)
        self._containers[id(obj)] = origin, obj
        return obj

    def _fill(self, key: int) -> None:
        """Make the lazy object with this `id` an ordinary object, which reads its whole node."""
        origin, attributes, _ = self._lazy.pop(key)
        shape, children = self._heap.parts[self._ask(origin.place, origin.place.whole)]
        for name, child in zip(shape.names, children, strict=True):
            if attributes.get(name) is _UNREAD:
                attributes[name] = self._heap.thawers[child]()

    # Freezing

    def change(self, field: int, obj: PyObject, mask: int) -> Template | None:
        """Return the template of an opened field, or `None` if the reads imply it is unchanged.

        Like `Heap.freeze`, it lists the mutable objects in `Heap.visited`, where `instances.py`
        takes a repeated entry for sharing.
        Raises: `UnsupportedObject`; `RecursionError`.
        """
        template = self._builder.template(obj, field, depth=0, mask=mask)
        return None if self._builder.is_same(self._roots(field), template) else template

    def freeze(self, field: int, obj: PyObject, mask: int) -> Node:
        """Return the node of an opened field, and keep its template."""
        template = self.templates[field] = self.change(field, obj, mask)
        return self.opened[field] if template is None else self.apply(template, self.opened[field])

    def apply(self, template: Template, old: Node) -> Node:
        """Return the new node of a field.  Requires: `old` agrees with the reads of the run."""
        if isinstance(template, int):
            return template
        path, patches, size = template
        node, parts = old, self._heap.parts
        for index in path:
            _, old_children = parts[node]
            node = old_children[index]
        shape, old_children = parts[node]
        children = [*old_children]
        for index, patch in patches:
            # Assigning to a slice appends if the index is just past the end.
            children[index : index + 1] = [patch if type(patch) is int else self.apply(patch, old)]
        return self._heap.intern_ordered(shape, tuple(children[:size]))


class _TemplateBuilder:
    """Describes the objects that a run leaves as patches to the old value.

    It only reads the three tables, which are the recorder's for the current run.
    """

    def __init__(
        self,
        heap: Heap,
        lazy: _LazyObjects,
        containers: Mapping[int, tuple[_Origin, PyObject]],
        answers: Mapping[_Place, Outline],
    ) -> None:
        self._heap = heap
        self._lazy, self._containers, self._answers = lazy, containers, answers
        self._dict_orders = lru_cache(_MAX_ANSWERS)(partial(heap.child_order, CONTAINERS[dict]))

    def is_same(self, place: _Place, template: Template) -> bool:
        """Return whether a template leaves a place unchanged, given the recorded answers.

        An outline with lazy objects is not the number of any node.  So a template can equal an
        answer only if that is the place's whole node, whichever probe gave it.  The run is reused
        only in states with the same answer.  A needless `False` merely adds a patch.
        """
        return template == place.unchanged or template == self._answers.get(place)

    def template(self, obj: PyObject, field: int, depth: int, mask: int) -> Template:
        """Return the template of an object that is now `depth` levels below a field.

        It is always correct to fall back on `heap.freeze`, which reads any lazy object in full.
        Any other path must do what that would: give the same node once the template is applied,
        and add each mutable object to `heap.visited` once for each place that holds it.
        """
        heap = self._heap
        if id(obj) in self._containers and depth < MAX_DEPTH:
            return self._container_template(obj, field, depth, mask)
        if id(obj) not in self._lazy:
            return heap.freeze(obj, mask)
        origin, attributes, _ = self._lazy[id(obj)]
        place = origin.place
        # A template can reuse the old node only within the same field.  Under another order mask,
        # the object's dicts would need other nodes.  At a greater depth, it might be nested too
        # deeply, which only freezing it would show.
        is_movable = place.field == field and origin.mask == mask and depth <= len(place.path)
        # The class is the same: a spec that assigns to `__class__` gets no lazy objects.
        if not is_movable or (*attributes,) != origin.shape.names:
            return heap.freeze(obj, mask)
        heap.visited.append(id(obj))
        patches: list[tuple[int, Template]] = []
        for name, value in attributes.items():
            if value is not _UNREAD:
                child, child_mask = origin.attributes[name]
                interned_node = heap.by_id.get(id(value))
                new = interned_node or self.template(value, field, depth + 1, child_mask)
                if not self.is_same(child, new):
                    patches.append((child.path[-1], new))
        return _Patched(place.path, tuple(patches)) if patches else place.unchanged

    def _container_template(self, obj: PyObject, field: int, depth: int, mask: int) -> Template:
        """Like `template`, for a container that the recorder has built."""
        heap, is_dict = self._heap, type(obj) is dict
        keeps_order, item_mask = mask & 1, mask >> 1
        visited_count = len(heap.visited)
        keys = [heap.freeze(key, item_mask) for key in obj] if is_dict else []
        origin, _ = self._containers[id(obj)]
        place, old_items = origin.place, origin.items
        has_immutable_keys = all(map(heap.immutable.__contains__, keys))
        if place.field != field or not has_immutable_keys:
            del heap.visited[visited_count:]  # or the keys would seem to be shared
            return heap.freeze(obj, mask)
        heap.visited.append(id(obj))
        values = obj.values() if is_dict else obj
        items = [*keys, *[self.template(value, field, depth + 1, item_mask) for value in values]]
        if is_dict and not keeps_order:
            # Sort the entries by their keys, as the heap would.  A patched value has no node yet,
            # so `ABSENT` stands in.  The other values are passed because `Heap.child_order` also
            # notes whether they tie, as `1` and `True` do.
            nodes = (*[item if type(item) is int else ABSENT for item in items],)
            items = [*map(items.__getitem__, self._dict_orders(nodes, mask))]
        patches = tuple(
            (index, item)
            for index, item in enumerate(items)
            if index >= len(old_items)
            or not (item == old_items[index] or self.is_same(place.child(index), item))
        )
        is_changed = patches or len(items) < len(old_items)
        return _Patched(place.path, patches, len(items)) if is_changed else place.unchanged
