"""Convert between states and instances of a spec class on the Python tier.

`runs.py` and `claims.py` run spec code on `instance_over(state)`, and after a step
`state_after_action` gives the next state.  A state has a heap node for each field of the spec and
of its components, then for each hidden attribute; a `Slot` describes one position.  If objects are
shared or the state has a mirror (`comparison.py`), a *suffix* follows: one id for the sharing
pattern and the mirror.  So `len(state) > size` tests for either.

An instance belongs to one of two subclasses of the spec's class.  A *lazy* one starts empty, and a
descriptor thaws each field when it is first read, and notes that in `reads`.  Whatever may have
changed is then in its `__dict__`, and only that is frozen again.  For example, on a state with the
fields `n`, `log` and `peers`, the step `self.log.append(self.n)` reads `log` and `n`.  Only `log`
enters `__dict__`, as `n` is immutable.  The next state has a new node for `log`, and the other two
are copied.  An *eager* instance has all its fields from the start.  It is used for `@init`, for a
state with a mirror, and for a spec that uses itself as a whole, as in `vars(self)`.

Sharing is found while freezing: the heap lists the mutable objects that it visits, and one that is
listed twice, or is a module constant, is shared.  Only then does `aliasing.py` compute the pattern.
`split` keeps the part of it that `==` or `is` could reveal.

A saved local of a process may refer to an object in a field.  Where the caller can restart the
search, such locals are first presumed to behave as copies, which gives fewer states.  If a step
shows otherwise, `HeldReference` restarts it with *references tracked*: all sharing is then kept.

What else a state stores depends on what the spec can observe:

- An exception has its class, `args` and attributes, but no traceback.  `__cause__` and
  `__context__` are stored if the spec names them.
- If the spec or a user's module, in any folder, applies `is` or `id` to objects, their sharing is
  stored.  A third-party package is assumed to do so, and to change frozen dataclasses.
- With `vars` or `__dict__`, the order of attributes is stored.  With those, or with
  `object.__setattr__` outside a constructor, frozen dataclasses count as mutable.
- The value of a `cached_property` is stored, unless both it and its object are deeply immutable.

Traces show the keys of a dict sorted.  In JSON and ITF, a float or a bytes object is the string of
its `repr`, and an instance is a record.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import suppress
from contextvars import Context
from copy import deepcopy
from dataclasses import MISSING
from functools import partial, partialmethod
from operator import attrgetter
from types import FunctionType
from typing import Final, NoReturn

from modelcheck.bounds import BoundsChecker
from modelcheck.engines.python import state_proxies
from modelcheck.engines.python.choice_enumeration import InstanceFactory, InternedState, OutOfBounds
from modelcheck.engines.python.tier.state import aliasing, suffixes
from modelcheck.engines.python.tier.state.addresses import refuse_stored_address
from modelcheck.engines.python.tier.state.attributes import AttributeRecorder
from modelcheck.engines.python.tier.state.bounds import NodeBounds
from modelcheck.engines.python.tier.state.entries import Entries, Probe, Table, fields_of, memoised
from modelcheck.engines.python.tier.state.errors import Unfreezable, freeze_or_refuse
from modelcheck.engines.python.tier.state.heap import ABSENT, EVERY_ORDER, Heap, Node
from modelcheck.engines.python.tier.state.layouts import (
    Layout,
    Slot,
    StateLayout,
    component_layout,
    copied_state,
    detached_copy,
)
from modelcheck.engines.python.tier.state.tie_breaking import ObjectNumbering
from modelcheck.engines.python.tier.watching.globals_monitor import GlobalsMonitor
from modelcheck.engines.python.tier.watching.globals_snapshot import GlobalsSnapshot
from modelcheck.engines.python.value_conversion import format_exception
from modelcheck.ir.values import Value, format_value
from modelcheck.lang.defaults import assign_defaults, copy_default
from modelcheck.lang.order import class_of, is_a
from modelcheck.semantics.interpreter.environment import PRESUMES_COPIES, HeldReference
from modelcheck.semantics.trace import State
from modelcheck.tier_runtime.description import (
    MethodDescription,
    ObjectDescription,
    SpecDescription,
)
from modelcheck.tier_runtime.slow_modes import EAGER_MODES
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, attributes_of, leaf_key

_ROOT_ATTRIBUTE: Final = "modelcheck_root"
_THAWER_ATTRIBUTE: Final = "modelcheck_thawer"
_MAX_READS: Final = 1 << 16

_UNSET: Final = object()

_new: Final = object.__new__
_set_attribute: Final = object.__setattr__


class StateWasRead(BaseException):
    """Code read a field of an instance that has no state."""


class _TracedState(tuple[Value, ...]):  # noqa: SLOT001  # a tuple cannot have slots
    """The values of a state, which remember the state because they omit details of it."""

    state: InternedState

    def __reduce__(self) -> tuple[type, tuple[object, ...]]:
        return tuple, (tuple(self),)


class PythonTierInstances(InstanceFactory):
    """An `InstanceFactory` that needs no types."""

    is_graph = False
    """Whether a state is one object graph (`graph/instances.py`), and not a tree for each field."""

    def __init__(self, description: SpecDescription) -> None:
        state_layout = StateLayout(description)
        self._root, self._layouts = state_layout.root, state_layout.owners
        self._slots = state_layout.slots
        self._visible = [slot for slot in self._slots if not slot.is_hidden]
        self._bounded = [slot for slot in self._slots if slot.hint is not None]
        self.size = len(self._slots)
        self.heap = Heap(description, [layout.description.path for layout in self._layouts])
        self.heap.control.by_place = self._by_place
        self.globals = GlobalsSnapshot(description, self.heap.pin)
        self.monitor = GlobalsMonitor(description, self.globals)
        self._library_counters = description.observations.library_counters
        self.heap.on_new_class = self.globals.watch_class
        self.heap.set_layouts.is_needed = lambda: self.globals.has_unanalysed_code
        self.pin_default_callables()
        self._freeze_field: Callable[[PyObject, int], PyObject] = self.heap.freeze
        self._constant_ids = self.globals.constants.keys()
        self._is_eager = not EAGER_MODES.isdisjoint(description.observations.slow_modes)
        slots = state_layout.slots_by_owner
        self.processes = {slot.index for slot in slots if slot.name in self.heap.frames.fields}
        """The indexes of the fields that hold the frames of processes."""
        self.tracks_references = bool(self.processes) and not PRESUMES_COPIES.get()
        """Whether a step may mutate an object that a saved local shares."""
        # Sharing among fields decides which of them a local will share an object with.
        self._keeps_all_sharing = (
            description.observations.compares_identities or self.tracks_references
        )
        self.entries = Entries(self.heap)
        self._plans = memoised(partial(aliasing.make_plan, self.heap, self.entries))
        self.viewable_slots: dict[tuple[type, str], Slot] = {}
        """The fields by the class of their lazy owner and their name."""
        self.reads: list[int | Probe] = []
        """The index of each field that a lazy instance has read, and the probes of its views.

        Whoever uses it clears it.
        """
        self.attributes = AttributeRecorder(description, self.heap, self.reads)
        self.writes: list[tuple[int, Node]] = []
        """The fields that the last lazy instance to be frozen may have changed."""
        self._bounds = BoundsChecker(self._show, self.heap.by_id, set())
        self._node_bounds = NodeBounds(self.heap, self._bounds)
        self.has_mirrors = False
        frame_fields = self.processes if self.tracks_references else ()
        self._suffixes = suffixes.SuffixTable(slots, frame_fields)
        self.suffix_edits: tuple[tuple[int, Table], ...] = ()
        """The edit of the suffix by the last step to be frozen, if it has touched any sharing."""
        self._is_separable = memoised(partial(self._suffixes.is_separable, self.heap))
        for layout in self._layouts:
            self._make_classes(layout)
        slot_descriptor: PyObject = getattr(self._root.lazy, state_proxies.STATE_ATTRIBUTE)
        self._set_state: PyObject = slot_descriptor.__set__

    def pin_default_callables(self) -> None:
        """Pin the closures and other callables in defaults, which `deepcopy` may not copy."""
        for obj, name in self.globals.constants.values():
            if is_a(obj, FunctionType):
                try:
                    self.heap.control.key(obj)
                except RecursionError:
                    continue  # It must refer to the copy of its holder, which takes a graph.
            if callable(obj) and class_of(obj).__eq__ is object.__eq__ and leaf_key(obj) is None:
                self.heap.pin(obj, name)

    def _make_classes(self, layout: Layout) -> None:
        """Create the eager and the lazy subclass for the spec or a component."""
        path, names = layout.description.path, [*layout.description.fields, *layout.components]

        def format_instance(instance: PyObject) -> str:
            parts = (f"{n}={getattr(instance, n)!r}" for n in names if hasattr(instance, n))
            return f"{class_of(instance).__name__}({', '.join(parts)})"

        namespace: dict[str, object] = {
            "__slots__": (state_proxies.STATE_ATTRIBUTE, _ROOT_ATTRIBUTE, _THAWER_ATTRIBUTE),
            state_proxies.PATH_ATTRIBUTE: path,
        }
        if layout.description.cls.__repr__ is object.__repr__:
            namespace["__repr__"] = format_instance
        layout.eager = state_proxies.lookalike_subclass(layout.description.cls, namespace)
        for name, slot in layout.slots.items():
            namespace[name] = _LazyField(self, slot, layout, is_root=not path)
        for name, component in layout.components.items():
            namespace[name] = _LazyComponent(self, name, component)
        if layout.description.cls.__getstate__ is object.__getstate__:
            namespace["__getstate__"] = partialmethod(copied_state, layout)
        layout.lazy = state_proxies.lookalike_subclass(layout.description.cls, namespace)
        if layout.description.cls.__getattribute__ is object.__getattribute__:
            for name in layout.description.fields:
                self.viewable_slots[layout.lazy, name] = layout.slots[name]
        for proxy in layout.eager, layout.lazy:
            self.globals.watch_proxy(proxy)
            self.heap.proxies[proxy] = partial(detached_copy, layout=layout)

    # Thawing

    def tracks_reads(self, state: InternedState) -> bool:
        """Return whether instances over the state are lazy, and so fill `reads` and `writes`."""
        return not self._is_eager and (len(state) == self.size or self._is_separable(state))

    def instance_over(self, state: InternedState) -> PyObject:
        # Runs that are not memoised never clear `reads`.
        if len(self.reads) > _MAX_READS:
            self.reads[:] = set(self.reads)
        has_suffix = len(state) > self.size
        if self._is_eager or (has_suffix and not self._is_separable(state)):
            return self.eager_instance(state)
        instance: PyObject = _new(self._root.lazy)
        self._set_state(instance, state)
        if has_suffix:
            self.reset(instance)
        return instance

    def eager_instance(self, state: InternedState) -> PyObject:
        """Return an instance that has every field as an attribute, even an immutable one."""
        owners: dict[Layout, PyObject] = {
            layout: object.__new__(layout.eager) for layout in self._layouts
        }
        for layout, owner in owners.items():
            _set_attribute(owner, state_proxies.STATE_ATTRIBUTE, state)
            attributes_of(owner).update(
                {name: owners[inner] for name, inner in layout.components.items()}
            )
        self.reset(owners[self._root])
        return owners[self._root]

    def reset(self, instance: PyObject, state: InternedState | None = None) -> None:
        """Restore an instance's fields from a state, or its own."""
        stored: InternedState = state or instance.modelcheck_state
        suffix = self._suffix_of(stored)
        thawer = aliasing.SharedThawer(
            self.heap, self._plans, stored, suffix, self.globals.constants
        )
        self.heap.control.positions.clear()
        if suffix.pattern:
            _set_attribute(instance, _THAWER_ATTRIBUTE, thawer)
        self.heap.root = instance
        pending = [(self._root, instance)]
        # Keep the components and drop the fields, which a lazy owner thaws again on demand.
        for layout, owner in pending:
            attributes = attributes_of(owner)
            for name in attributes.keys() - layout.components.keys():
                del attributes[name]
            pending += [(layout.components[name], part) for name, part in attributes.items()]
            if type(owner) is layout.eager:
                for name, slot in layout.slots.items():
                    if stored[slot.index] != ABSENT:
                        _set_attribute(owner, name, thawer.thaw((slot.index,)))
            if layout.order is not None and stored[layout.order.index] != ABSENT:
                ordered = {name: attributes[name] for name in thawer.thaw((layout.order.index,))}
                attributes.clear()
                attributes.update(ordered)
        if self.heap.reverses_dicts:
            self._thaw_fields(instance, suffix.groups)
            skipped = {*self._constant_ids}
            skipped.update(id(thawer.thaw(x.place)) for x in suffix.pattern if self.is_reference(x))
            for slot, obj in self._thawed_fields(self._root, instance):
                self.heap.reverse_dicts(obj, slot.mask, skipped)

    def thaw_references(self, instance: PyObject) -> None:
        """Thaw the fields that refer to components, so that they keep one that is then replaced."""
        refers, state = self.heap.with_components.__contains__, instance.modelcheck_state
        self.reads += [(index, refers) for index in range(self.size)]
        if fields := [index for index in range(self.size) if refers(state[index])]:
            self.attributes.read_everything()
            self._thaw_fields(instance, fields)

    def thaw_component(self, instance: PyObject, path: str) -> None:
        """Read all fields of a component that is about to be replaced: the step may keep it."""
        self.attributes.read_everything()
        fields = (slot.index for slot in self._slots if slot.name.startswith(f"{path}."))
        self._thaw_fields(instance, fields)

    def _thaw_fields(self, instance: PyObject, fields: Iterable[int]) -> None:
        for index in fields:
            with suppress(AttributeError):  # Freezing reports a component that lacks a field.
                attrgetter(self._slots[index].name)(instance)

    def blank_instance(self) -> PyObject:
        """Return a new instance that has only copies of the fields' defaults.

        Raises: `Unfreezable`.
        """
        instance: PyObject = object.__new__(self._root.eager)
        self.heap.root = instance
        for name in self._root.description.fields:
            try:
                # The empty context has no run, so a factory cannot choose before `@init` starts.
                Context().run(assign_defaults, instance, [name], partial(self.copy_default, name))
            except (Unfreezable, MemoryError):
                raise
            except Exception as error:  # noqa: BLE001  # A factory is the user's code.
                problem = f"the default of `{name}` raises {format_exception(error)}"
                raise Unfreezable(problem, "remove it, and assign the field in `@init`") from None
        assign_defaults(
            instance, self._root.components, partial(copy_default, self.globals.sentinels)
        )
        return instance

    def copy_default(self, name: str, default: PyObject) -> PyObject:
        if not is_a(default, (list, set, dict)) and id(default) not in self._constant_ids:
            # It needs no copy, but the class may have a `field(default=...)` in its place.
            return MISSING if default is getattr(self._root.description.cls, name) else default
        node = freeze_or_refuse(self.heap, default, 0, f"the default of `{name}`")
        if node in self.heap.immutable:
            return default
        refuse_stored_address([(default, f"self.{name}")], self.globals.sentinels)
        return deepcopy(default, self.globals.sentinels.copy())

    def named_fields(self, instance: PyObject) -> list[tuple[PyObject, str]]:
        """Thaw all fields of an instance, and return each with the expression for it."""
        self.attributes.read_everything()
        self._thaw_fields(instance, range(self.size))
        return self._named_thawed_fields(instance)

    def _named_thawed_fields(self, instance: PyObject) -> list[tuple[PyObject, str]]:
        fields = self._thawed_fields(self._root, instance)
        return [(obj, f"self.{slot.name}") for slot, obj in fields]

    def stateless_instance(self) -> PyObject:
        """Return an instance that raises `StateWasRead` when a field is read."""
        instance: PyObject = object.__new__(self._root.lazy)
        # A history chooses its formula by options, which are stored like state but fixed.
        options = {
            slot.index: ABSENT
            for layout in self._layouts
            if hasattr(layout.description.cls, "has_option")
            for name, slot in layout.slots.items()
            if slot.is_hidden and name in {"recovers", "open_group"}
        }
        _set_attribute(instance, state_proxies.STATE_ATTRIBUTE, _NoState(options))
        return instance

    # Freezing

    def state_after_action(self, state: InternedState, instance: PyObject) -> InternedState:
        """Return the state of an instance over `state`, with all its sharing.

        Raises: `OutOfBounds`; `Unfreezable`.
        """
        suffix = state[-1] if len(state) > self.size else suffixes.NO_SHARING
        groups = self._suffixes[suffix].groups
        if groups:
            touched = {index for index in groups if self._is_touched(self._slots[index], instance)}
            self._thaw_fields(instance, {x for index in touched for x in groups[index]} - touched)
        nodes = self.frozen_fields(state, instance)
        if self.heap.has_new_address:
            self.heap.has_new_address = False
            refuse_stored_address(self._named_thawed_fields(instance), self.heap.by_id)
        if self.heap.trimmed:
            self._check_trimmed_counters(instance)
        visited = self.heap.visited
        is_shared = len({*visited}) < len(visited) or not self._constant_ids.isdisjoint(visited)
        if is_shared and self.processes and self.heap.trimmed:
            # A field's `Counter` loses its zero counts, even if a saved local refers to it.
            for key in self.heap.trimmed.keys() - self._constant_ids:
                counter = self.heap.trimmed[key]
                for element in zero_keys(counter):
                    del counter[element]
            nodes = self.frozen_fields(state, instance)
        for slot in self._bounded:
            if nodes[slot.index] not in slot.within_bounds:
                self.check_bounds(slot, nodes[slot.index])
        self.suffix_edits = ()
        if is_shared or len(state) > self.size:
            written = frozenset(index for index, _ in self.writes)
            self.reads += self.group_probes(state, written, with_references=True)
            if is_shared or not written.isdisjoint(groups):
                self.reads += written  # A place is a position, which any entry may shift.
                pattern = self._find_pattern(instance, nodes) if is_shared else ()
                edit = self._suffixes.edits((written, pattern))
                suffix, self.suffix_edits = edit(suffix), ((self.size, edit),)
        return tuple(nodes) if suffix == suffixes.NO_SHARING else (*nodes, suffix)

    def _is_touched(self, slot: Slot, instance: PyObject) -> bool:
        """Return whether a field has been thawed or assigned, or its component replaced."""
        owner = slot.owner(instance)
        is_lazy = hasattr(owner, state_proxies.STATE_ATTRIBUTE)
        return slot.attribute in owner.__dict__ if is_lazy else owner is not None

    def state_after_init(self, instance: PyObject) -> InternedState:
        """Return the state of a blank instance that has been filled, without unobservable sharing.

        Raises: `OutOfBounds`; `Unfreezable`.
        """
        return self.split(self.state_after_action((ABSENT,) * self.size, instance))[0]

    def _check_trimmed_counters(self, instance: PyObject) -> None:
        """Raise `Unfreezable` if a library's `Counter` has a zero, which only a graph keeps."""
        if self._library_counters.has_libraries or self.globals.has_unanalysed_code:
            fields: list[PyObject] = []  # only those that the step has thawed
            for slot in self._slots:
                attributes = getattr(slot.owner(instance), "__dict__", {})
                fields += attributes.get(slot.attribute), attributes.get(slot.viewed_attribute)
            if self._library_counters.find(fields) & self.heap.trimmed.keys():
                problem = "a library's `Counter` has a zero count"
                raise Unfreezable(problem, "replace it from the spec with a `defaultdict(int)`")

    def frozen_fields(self, state: InternedState, instance: PyObject) -> list[Node]:
        """Return the nodes of an instance over `state`.

        Raises: `OutOfBounds` if a field is not set; `Unfreezable`.
        """
        heap, nodes = self.heap, [*state[: self.size]]
        heap.root = instance
        heap.visited.clear()
        heap.trimmed.clear()
        self.writes.clear()
        heap.seen = {} if len(state) > self.size else None
        try:
            self._freeze_object(self._root, instance, nodes)
        except (UnsupportedObject, RecursionError):
            too_deep = "the state is nested too deeply", "use a list instead of nested objects"
            raise self.refusal(instance) or Unfreezable(*too_deep) from None
        finally:
            heap.seen = None
        return nodes

    def refrozen(self, index: int, node: Node) -> Node:
        """Return a field's node without the dict order that it keeps only for a saved local."""
        if node == ABSENT or not self.tracks_references:
            return node
        return self.heap.freeze(self.heap.thawers[node](), self._slots[index].mask)

    def undo_claim(self, instance: PyObject, claim: MethodDescription, *, warns: bool) -> None:
        """Restore an instance that a claim may have changed.  Only graphs allow that."""
        raise NotImplementedError

    def is_unchanged(self, instance: PyObject) -> bool:
        """Return whether a lazy instance still has its state; `False` if that is not evident."""
        if type(instance) is not self._root.lazy:
            return False
        self.heap.root = instance
        self.heap.visited.clear()
        try:
            return self._has_state(self._root, instance, instance.modelcheck_state)
        except (UnsupportedObject, RecursionError):
            return False

    def _has_state(self, layout: Layout, obj: PyObject, state: InternedState) -> bool:
        for name, value in obj.__dict__.items():
            if (slot := layout.slots.get(name)) is not None:
                if slot.index in self.attributes.opened:
                    if self.attributes.change(slot.index, value, slot.mask) is not None:
                        return False
                elif not self.heap.has_node(value, slot.mask, state[slot.index]):
                    return False
            else:
                inner = layout.lazy_component(name, value)
                if inner is None or not self._has_state(inner, value, state):
                    return False
        return True

    def forget_fields(self, instance: PyObject) -> None:
        """Drop what a lazy instance has thawed, so that `reads` records it again.

        Its components stay, since closures may refer to them.
        """
        self._root.forget_fields(instance)

    def _freeze_object(self, layout: Layout, obj: PyObject, nodes: list[Node]) -> None:
        """Freeze the spec or a component into `nodes`, and note each slot in `writes`.

        Of a lazy instance only `__dict__` is frozen.  Any other must have all its fields.
        """
        slots, freeze = layout.slots, self._freeze_field
        # A component that was stored as data has no state to fall back on.
        if type(obj) is layout.lazy and hasattr(obj, state_proxies.STATE_ATTRIBUTE):
            for name, value in obj.__dict__.items():
                slot = slots.get(name)
                if slot is not None:
                    if slot.index in self.attributes.opened:
                        node = self.attributes.freeze(slot.index, value, slot.mask)
                    else:
                        node = freeze(value, slot.mask)
                    nodes[slot.index] = node
                    self.writes.append((slot.index, node))
                    if slot.is_hidden and node != obj.modelcheck_state[slot.index]:
                        _check_arguments(layout.description, obj)
                else:
                    self._freeze_object(component_layout(layout, name), value, nodes)
            return
        path, cls = layout.description.path, layout.description.cls
        if class_of(obj) not in (layout.eager, layout.lazy, cls):
            problem = f"`self.{path}` is a `{class_of(obj).__name__}`, not a `{cls.__name__}`"
            raise Unfreezable(problem, "create each component once, with one class")
        _check_arguments(layout.description, obj)
        for name in attributes_of(obj).keys() - slots.keys() - {"__orig_class__"}:
            component_layout(layout, name)  # Any other attribute is refused.
        for name, slot in slots.items():
            if slot.is_hidden:
                value = attributes_of(obj).get(name, _UNSET)
            else:
                value = getattr(obj, name, _UNSET)
            if value is _UNSET and not slot.is_hidden:
                message = f"{slot.name} is not set"
                raise OutOfBounds(message)
            nodes[slot.index] = ABSENT if value is _UNSET else freeze(value, slot.mask)
            self.writes.append((slot.index, nodes[slot.index]))
        if layout.order is not None:
            names = tuple(name for name in attributes_of(obj) if name != "__orig_class__")
            nodes[layout.order.index] = freeze(names, 0)
        for name, component in layout.components.items():
            if name not in attributes_of(obj):
                message = f"{component.description.path} is not set"
                raise OutOfBounds(message)
            self._freeze_object(component, attributes_of(obj)[name], nodes)

    def _thawed_fields(self, layout: Layout, obj: PyObject) -> Iterator[tuple[Slot, PyObject]]:
        """Yield the slots that have an object, each with it, without thawing any more."""
        for name, slot in layout.slots.items():
            is_default = type(obj) is not layout.lazy and not slot.is_hidden and hasattr(obj, name)
            if name in attributes_of(obj) or is_default:
                yield slot, getattr(obj, name)
        for name, component in layout.components.items():
            if name in attributes_of(obj):
                yield from self._thawed_fields(component, attributes_of(obj)[name])

    def refusal(self, instance: PyObject) -> Unfreezable | None:
        """Return the error for the first field that cannot be frozen."""
        self.heap.root = instance
        try:
            for name in attributes_of(instance).keys() - self._root.slots.keys():
                component_layout(self._root, name)
            for slot, obj in self._thawed_fields(self._root, instance):
                if slot.index in self.processes:
                    for place, value in self.heap.frames.saved_values(obj):
                        freeze_or_refuse(self.heap, value, slot.mask, place, is_local=True)
                freeze_or_refuse(self.heap, obj, slot.mask, f"`self.{slot.name}`")
        except Unfreezable as error:
            return error
        return None

    def check_bounds(self, slot: Slot, node: Node) -> None:
        """Check a value of a field.  Raises: `OutOfBounds`."""
        if slot.hint is not None and not self._node_bounds.are_valid((node,), slot.hint):
            found = self._bounds.violations(self.heap.thawers[node](), slot.hint, slot.name)
            if first := min(found, default=None):  # the order of a set's members varies
                raise OutOfBounds(first)
        slot.within_bounds.add(node)

    def field_violation(self, field: int, obj: PyObject) -> str | None:
        slot = self._visible[field]
        if slot.hint is None:
            return None
        return min(self._bounds.violations(obj, slot.hint, slot.name), default=None)

    def _show(self, obj: PyObject) -> str:
        return format_value(self.value(obj))

    # Sharing

    def _find_pattern(self, instance: PyObject, nodes: list[Node]) -> suffixes.Pattern:
        """Return the sharing in an instance.  It may replace `nodes` by ones that keep dict order.

        Raises: `Unfreezable`; `HeldReference`.
        """
        fields = [*self._thawed_fields(self._root, instance)]
        fields.sort(key=lambda pair: self._suffixes.order.index(pair[0].index))
        self.heap.keeps_zeros = bool(self.processes)  # Only frames have any left.
        try:
            roots = [(slot.index, obj, nodes[slot.index], slot.mask) for slot, obj in fields]
            return aliasing.find_pattern(self.heap, self._plans, roots, self.globals.constants)
        except aliasing.AmbiguousOrder as error:
            self.restart_for_references()
            if self.tracks_references and error.later_place[0] in self.processes:
                # Only a saved local sees the order, so only this state has to keep it.
                for slot, obj in fields:
                    if (node := self.heap.freeze(obj, EVERY_ORDER)) != nodes[slot.index]:
                        nodes[slot.index] = node
                        self._suffixes.note_extra_order(slot.index, node)
                self.writes[:] = [(index, nodes[index]) for index, _ in self.writes]
                roots = [(slot.index, obj, nodes[slot.index], -1) for slot, obj in fields]
                return aliasing.find_pattern(self.heap, self._plans, roots, self.globals.constants)
            first = self.describe_place(tuple(nodes), error.first_place)
            second = self.describe_place(tuple(nodes), error.later_place)
            problem = f"`{first}` and `{second}` share a dict whose order matters"
            raise Unfreezable(problem, "store a copy: `d.copy()`") from None
        finally:
            self.heap.keeps_zeros = False

    def _by_place(self, members: Iterable[PyObject]) -> list[PyObject]:
        """Sort objects by their first place in the fields that the running instance has thawed."""
        fields: list[PyObject] = []
        for slot in self._slots:
            attributes = getattr(slot.owner(self.heap.root), "__dict__", {})
            if slot.viewed_attribute in attributes:  # Its view has recorded only some entries.
                self.reads.append(slot.index)
            fields += attributes.get(slot.attribute), attributes.get(slot.viewed_attribute)
        return sorted(members, key=ObjectNumbering(self.heap, fields).key)

    def restart_for_references(self) -> None:
        """Raise `HeldReference` if the search can start again with references tracked."""
        if self.processes and PRESUMES_COPIES.get():
            raise HeldReference

    def is_reference(self, alias: suffixes.Alias) -> bool:
        """Return whether an alias is in a saved local, and has CPython's meaning."""
        return self.tracks_references and alias.place[0] in self.processes

    def _suffix_of(self, state: InternedState) -> suffixes.Suffix:
        return self._suffixes[state[-1] if len(state) > self.size else suffixes.NO_SHARING]

    def pattern_of(self, state: InternedState) -> suffixes.Pattern:
        return self._suffix_of(state).pattern

    def is_in_group(self, state: InternedState, field: int) -> bool:
        return len(state) > self.size and field in self._suffixes[state[-1]].groups

    def group_probes(
        self, state: InternedState, reads: Iterable[int | Probe], *, with_references: bool = False
    ) -> list[Probe]:
        """Return the tests of a state's suffix that must go with `reads`."""
        if len(state) == self.size:
            return []
        fields = set(fields_of(reads)) - {self.size}
        probes = self._suffixes.probes if with_references else self._suffixes.read_probes
        return [(self.size, probes[field]) for field in fields]

    def split(self, state: InternedState) -> tuple[InternedState, bool]:
        """Drop the sharing that the spec cannot observe; also return whether any was dropped.

        Requires: the state has no mirror.
        """
        if len(state) == self.size or self._keeps_all_sharing:
            return state, False
        pattern = self.pattern_of(state)
        observable = tuple(alias for alias in pattern if alias.has_identity)
        if not observable:
            return state[:-1], True
        return (*state[:-1], self._suffixes.intern(observable)), observable != pattern

    def describe_place(self, state: InternedState, place: suffixes.Path | int) -> str:
        """Return the expression for a place of the state, or for a constant."""
        if isinstance(place, int):
            return self.globals.constants[place][1]
        return aliasing.describe_place(self.heap, state, self._slots[place[0]].name, place)

    def shared_class(self, state: InternedState) -> type:
        """Return the class of an object that two places of the state share.  Requires: one."""
        node = aliasing.node_at(self.heap, state, self.pattern_of(state)[0].place)
        return self.heap.parts[node][0].cls

    def viewable_slot(self, path: str, name: str) -> Slot | None:
        """Return a field of the object at `path`, if reading it runs no code of the spec."""
        (layout,) = (layout for layout in self._layouts if layout.description.path == path)
        return self.viewable_slots.get((layout.lazy, name))

    def has_running_process(self, state: InternedState) -> bool:
        """Return whether some instance of a process has not ended, without thawing its frame."""
        parts, running = self.heap.parts, self.heap.frames.running
        for index in self.processes:
            if state[index] not in parts:  # The spec has overwritten it, by `setattr`.
                return False
            shape, children = parts[state[index]]
            frames = children[len(children) // 2 :] if shape.is_mapping else [state[index]]
            if any(parts[frame][0].cls in running for frame in frames if frame in parts):
                return True
        return False

    def slot(self, index: int) -> Slot:
        return self._slots[index]

    def field_name(self, index: int) -> str:
        return self._slots[index].name

    # Mirrors

    def with_mirror(self, state: InternedState, mirror: InternedState) -> InternedState:
        self.has_mirrors = True
        return (*state[: self.size], self._suffixes.intern(self.pattern_of(state), mirror))

    def split_mirror(self, state: InternedState) -> tuple[InternedState, InternedState | None]:
        """Return the state without its mirror, and the mirror if there is one."""
        if len(state) == self.size:
            return state, None
        pattern, mirror = self.pattern_of(state), self._suffix_of(state).mirror
        if not pattern:
            return state[:-1], mirror
        return (*state[:-1], self._suffixes.intern(pattern)), mirror

    def unordered(self, state: InternedState) -> object:
        """Return a key that is equal for states that differ only in dict order and sharing."""
        return tuple(map(self.heap.unordered, state[: self.size]))

    # Arguments and choices

    def option_nodes(self, objects: list[PyObject]) -> list[Node]:
        """Return the nodes that label these options.  Raises: `Unfreezable`."""
        return [freeze_or_refuse(self.heap, obj, 0, "a choice") for obj in objects]

    def copy(self, obj: PyObject) -> PyObject:
        """Return an object that is equal to `obj` and shares nothing mutable with it."""
        return self.heap.thawers[self.heap.freeze(obj, EVERY_ORDER)]()

    def step_weight(self) -> int:
        """Return 1: a step copies only the fields that it uses."""
        return 1

    # Values

    def value(self, obj: PyObject) -> Value:
        """Return an object as a trace shows it."""
        return self.heap.value(self.heap.freeze(obj, 0))

    def to_values(self, state: InternedState) -> State:
        values = _TracedState(
            self.field_value(slot.index, state[slot.index]) for slot in self._visible
        )
        values.state = state
        return values

    def field_value(self, field: int, value_id: int) -> Value:
        return self.heap.value(value_id)

    def intern_values(self, state: State) -> InternedState:
        """Return the state that `to_values` converted.

        Raises: `TypeError` for values from elsewhere, which only a replay can turn into a state.
        """
        if not isinstance(state, _TracedState):
            message = "the values do not determine a state of a spec that is not compiled"
            raise TypeError(message)
        return state.state

    def unchecked_values(self, instance: PyObject) -> State | None:
        """Return an instance's fields without checking bounds; `None` if that is impossible."""
        before = getattr(instance, state_proxies.STATE_ATTRIBUTE, (ABSENT,) * self.size)
        try:
            return self.to_values(tuple(self.frozen_fields(before, instance)))
        except (OutOfBounds, Unfreezable):
            return None


class _NoState(dict[int, Node]):
    """Stands for the state of an instance whose fields must not be read."""

    def __missing__(self, index: int) -> NoReturn:
        raise StateWasRead


class _LazyField:
    """A non-data descriptor that thaws a field; an instance attribute takes precedence."""

    def __init__(
        self, instances: PythonTierInstances, slot: Slot, layout: Layout, *, is_root: bool
    ) -> None:
        heap, reads = instances.heap, instances.reads
        self._is_in_group = instances.is_in_group
        self._recorder, self._is_field = instances.attributes, not slot.is_hidden
        self._reads, self._mask, self._viewed = reads, slot.mask, slot.viewed_attribute
        self._heap, self._index, self._name = heap, slot.index, slot.attribute
        self._immutable, self._thawers = heap.immutable, heap.thawers
        self._cls, self._is_root = layout.description.cls, is_root

    def __get__(self, instance: PyObject, owner: type) -> PyObject:
        if instance is None:
            return getattr(self._cls, self._name)
        index = self._index
        try:
            node = instance.modelcheck_state[index]
        except AttributeError:  # The spec has made this instance itself, as by `type(self)()`.
            node = ABSENT
        self._reads.append(index)
        if node in self._immutable:  # It cannot be mutated, so it need not be frozen again.
            return self._immutable[node]
        if node == ABSENT:  # Fall back to the class attribute that this descriptor hides.
            inherited = getattr(self._cls, self._name)
            return (
                inherited.__get__(instance, owner) if hasattr(inherited, "__get__") else inherited
            )
        self._heap.root = instance if self._is_root else instance.modelcheck_root
        attributes = instance.__dict__
        # If a view has thawed the field, use its container, which the run may have edited.
        obj: PyObject = attributes.pop(self._viewed, None)
        if self._is_in_group(instance.modelcheck_state, index):  # `reset` reverses its dicts.
            obj = attributes[self._name] = self._heap.root.modelcheck_thawer.thaw((index,))
            return obj
        recorder = self._recorder
        is_recorded = recorder.instance is self._heap.root and self._is_field
        if is_recorded and recorder.has_lazy_objects(node):
            self._reads.pop()  # Probes replace the read of the whole field.
            obj = recorder.open(index, node, self._mask)
        elif obj is None:
            obj = self._thawers[node]()
        attributes[self._name] = obj
        if self._heap.reverses_dicts:
            self._heap.reverse_dicts(obj, self._mask, set[int]())
        return obj


class _LazyComponent:
    """A descriptor that creates a component over its owner's state."""

    def __init__(self, instances: PythonTierInstances, name: str, layout: Layout) -> None:
        self._instances, self._name, self._layout = instances, name, layout
        self._is_root = layout.description.path == name

    def __set__(self, instance: PyObject, component: PyObject) -> None:
        root = instance if self._is_root else getattr(instance, _ROOT_ATTRIBUTE, None)
        if hasattr(root, state_proxies.STATE_ATTRIBUTE):  # Otherwise the spec made `instance`.
            self._instances.thaw_references(root)
            if self._name in instance.__dict__:
                self._instances.thaw_component(root, self._layout.description.path)
        instance.__dict__[self._name] = component

    def __get__(self, instance: PyObject, owner: type) -> PyObject:
        if instance is None:
            return getattr(owner.__base__, self._name)
        if self._name in instance.__dict__:
            return instance.__dict__[self._name]
        component: PyObject = object.__new__(self._layout.lazy)
        component.modelcheck_state = instance.modelcheck_state
        component.modelcheck_root = instance if self._is_root else instance.modelcheck_root
        instance.__dict__[self._name] = component
        return component


def zero_keys(counter: PyObject) -> list[PyObject]:
    """Return the keys of a `Counter` whose count is zero."""
    return [key for key, count in counter.items() if count == 0]


def _check_arguments(description: ObjectDescription, component: PyObject) -> None:
    """Check a component against what the front end predicted about its constructor arguments.

    They decide which claims are checked, and over which elements, before `@init` runs.
    Raises: `Unfreezable` if they differ.
    """
    path = description.path
    hint = f"construct `{path}` once, with literals or module-level constants as its arguments"
    for (selector, name), predicted in description.selections.items():
        if bool(getattr(component, selector)(name)) is not predicted:
            change = "off" if predicted else "on"
            problem = f"`{path}.{name}` is switched {change} while the spec runs"
            raise Unfreezable(problem, hint)
    for name, elements in description.elements.items():
        actual: Collection[object] = getattr(component, name, elements)
        if len(actual) != len(elements) or any(element not in actual for element in elements):
            problem = f"`{path}.{name}` gets other elements while the spec runs"
            raise Unfreezable(problem, hint)
