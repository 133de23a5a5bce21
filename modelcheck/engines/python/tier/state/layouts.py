"""The positions of the attributes of a spec and its components within a state.

On the Python tier, a state is a flat tuple with one node (`heap.py`) for each attribute.  A
`Layout` describes the spec or one component, and a `Slot` one of its attributes.  For a spec with
the field `n` and a component `net` with the field `queue`, the root layout has the slot `n` at
index 0, and the layout of `net` has the slot `net.queue` at index 1.

Spec code runs on *proxies*: instances of two generated subclasses of each class.  An *eager* proxy
has all its fields in `__dict__`.  A *lazy* one builds each from its state on the first read.

`StateLayout` creates the layouts and numbers their slots.  `PythonTierInstances._make_classes` then
adds the proxy classes, since a lazy proxy reads its fields through that object.  Every attribute of
a proxy must be a slot or a component, as any other would be lost after the step.
`tests/verdicts/test_python_tier.py` covers this module.
"""

from __future__ import annotations

import dataclasses
from collections.abc import Iterator
from functools import cached_property

from modelcheck.engines.python import state_proxies
from modelcheck.engines.python.tier.state.errors import Unfreezable
from modelcheck.engines.python.tier.state.heap import ABSENT, NO_ORDER, Node
from modelcheck.lang.order import class_of
from modelcheck.tier_runtime.description import ObjectDescription, SpecDescription, TypeHint
from modelcheck.tier_runtime.slow_modes import SlowMode
from modelcheck.tier_runtime.structure import PyObject


@dataclasses.dataclass(eq=False)
class Slot:
    """An attribute of the spec or a component, and its position in a state."""

    name: str
    """Its dotted name from the spec, such as `net.queue`."""
    attribute: str
    """Its name within its owner, such as `queue`."""
    mask: int
    """Its order mask: bit `n` is set if the dicts `n` levels within it keep their order."""
    hint: TypeHint | None
    """Its annotation, if that has bounds to check."""
    is_hidden: bool
    """Whether it is not a declared field, so that states store it but traces do not show it."""
    path: tuple[str, ...] = ()
    """The components that lead to its owner."""
    index: int = 0
    """Its position in a state, which `StateLayout` assigns."""
    within_bounds: set[Node] = dataclasses.field(default_factory=set[Node])
    """The nodes that are known to satisfy `hint`.  The two `instances.py` modules fill it."""

    @cached_property
    def viewed_attribute(self) -> str:
        """The key in `__dict__` for the container while only views (`views.py`) have seen it.

        A *view* stands in for a container, and records which of its entries a run reads.

        If the container were stored under the field's name, a later plain read would bypass the
        descriptor that records the read of the whole field.
        """
        return f"view of {self.attribute}"

    def owner(self, instance: PyObject) -> PyObject:
        """Return the object within the spec's instance that has this attribute, or else `None`.

        It reads `__dict__`, so that a lazy proxy does not create a component in response.
        """
        for name in self.path:
            instance = getattr(instance, "__dict__", {}).get(name)
        return instance


class Layout:
    """The slots of the spec or a component, and its two proxy classes."""

    def __init__(self, description: ObjectDescription, spec: SpecDescription) -> None:
        self.description = description
        prefix = f"{description.path}." if description.path else ""
        path = tuple(prefix.split(".")[:-1])
        self.slots: dict[str, Slot] = {}
        for name in (*description.fields, *description.hidden):
            hint = description.fields.get(name)
            bounded = hint if hint is not None and hint.has_bounds else None
            mask = spec.order_mask(description.cls, name)
            self.slots[name] = Slot(
                prefix + name, name, mask, bounded, is_hidden=hint is None, path=path
            )
        self.order: Slot | None = None
        """An extra slot for the names in `vars(self)`, if the spec may see their order.

        Its value is a tuple of the names.  It is not in `slots`, since it is no attribute.
        """
        if _may_be_inspected(description.cls, spec):
            self.order = Slot(
                f"{prefix}__dict__", attribute="", mask=NO_ORDER, hint=None, is_hidden=True
            )
        self.components = {
            name: Layout(part, spec) for name, part in description.components.items()
        }
        self.lazy: PyObject = None
        """The class of lazy proxies, whose `__dict__` holds all that may have changed."""
        self.eager: PyObject = None
        """The class of eager proxies."""

    def descendants(self) -> Iterator[Layout]:
        """Yield this layout and those of all components within it, in preorder."""
        yield self
        for layout in self.components.values():
            yield from layout.descendants()

    def lazy_component(self, name: str, obj: PyObject) -> Layout | None:
        """Return the layout of the component `name`, if `obj` is its lazy proxy."""
        inner = self.components.get(name)
        return inner if inner is not None and type(obj) is inner.lazy else None

    def forget_fields(self, obj: PyObject) -> None:
        """Drop the fields that a lazy proxy has built, but keep its lazy components.

        The next read of each field is then recorded again.  The components stay because closures
        may refer to them.
        """
        for name, value in [*obj.__dict__.items()]:
            if inner := self.lazy_component(name, value):
                inner.forget_fields(value)
            else:
                del obj.__dict__[name]


class StateLayout:
    """The layouts of a spec and all its components, with a position in the state for each slot."""

    def __init__(self, spec: SpecDescription) -> None:
        self.root = Layout(spec.root, spec)
        self.owners = [*self.root.descendants()]
        """The layouts of the spec and its components, in preorder."""
        self.slots_by_owner = [slot for layout in self.owners for slot in layout.slots.values()]
        """The attributes of one owner after another, followed by each `Layout.order`."""
        self.slots_by_owner += [layout.order for layout in self.owners if layout.order is not None]
        self.slots = sorted(self.slots_by_owner, key=lambda slot: slot.is_hidden)
        """The slots by position.  Hidden ones come last, so a trace shows a prefix of the state."""
        for index, slot in enumerate(self.slots):
            slot.index = index


def _may_be_inspected(cls: type, spec: SpecDescription) -> bool:
    """Return whether some code may use `vars` or `__dict__` on an instance of a class."""
    inspectors = {base.__name__ for base in cls.__mro__}
    # `inspecting_classes` names each class whose special methods use `vars` or `__dict__`, and has
    # the empty name if any other code does.  Such other code is taken to reach the spec or a
    # component only if the front end has also found reflection.
    if SlowMode.REFLECTION in spec.observations.slow_modes:
        inspectors.add("")
    return not inspectors.isdisjoint(spec.observations.inspecting_classes)


def copied_state(obj: PyObject, layout: Layout) -> tuple[dict[str, PyObject], ...]:
    """Return the `__getstate__` of a lazy instance, whose copy must not thaw its own fields.

    As `copy` expects, the result is a pair: the `__dict__`, here with every field, and the values
    of `__slots__`.
    """
    if (state := getattr(obj, state_proxies.STATE_ATTRIBUTE, None)) is None:
        # The spec has made this instance itself, so it has no state to read from.
        return obj.__dict__, {}
    # `ABSENT` marks an attribute that is not set.  Reading it might find that of the class.
    names = [name for name, slot in layout.slots.items() if state[slot.index] != ABSENT]
    names += layout.components
    values = {name: getattr(obj, name) for name in names if hasattr(obj, name)}
    return values | obj.__dict__, {state_proxies.STATE_ATTRIBUTE: state}


def detached_copy(proxy: PyObject, layout: Layout) -> PyObject:
    """Return a shallow copy of a proxy that does not refer to any state.

    The heap stores this if the spec keeps a proxy as data, such as a component that it has
    replaced.
    """
    # The copy keeps the class of the proxy, since `==` may compare classes.
    obj: PyObject = object.__new__(class_of(proxy))
    attributes, _ = copied_state(proxy, layout)
    for name in proxy.__dict__ | attributes:  # An eager proxy has the order that `vars` shows.
        if name != state_proxies.PATH_ATTRIBUTE:
            object.__setattr__(obj, name, attributes[name])
    return obj


def component_layout(layout: Layout, name: str) -> Layout:
    """Return the layout of a component.  Raises: `Unfreezable` if there is none of this name.

    Freezing calls this for each attribute that is not a slot, so the error is the one that a user
    sees for an undeclared field.
    """
    if name not in layout.components:
        problem = f"`{name}` is set on `{layout.description.cls.__name__}`, but is not a field"
        raise Unfreezable(problem, f"declare it in the class: `{name}: object = None`")
    return layout.components[name]
