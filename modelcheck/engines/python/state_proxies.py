"""Proxy subclasses that thaw fields lazily from a stored state; field intern tables.

Mutable fields and components are built on first access and kept in the object's `__dict__`, which
therefore holds everything that a method may have changed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import field
from operator import attrgetter

from modelcheck.engines.python.codec import Codecs
from modelcheck.engines.python.value_conversion import format_object
from modelcheck.engines.python.value_interning import Frozen
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.lang.components import Component, Wiring
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

_MAX_REPR_WIDTH = 100
"""The longest `repr` that stays on one line."""

STATE_ATTRIBUTE = "modelcheck_state"
"""The instance attribute that holds a proxy's interned state."""

PATH_ATTRIBUTE = "modelcheck_path"
"""The class attribute that holds a component's dotted path; empty for the spec itself."""

_LAYOUT_ATTRIBUTE = "modelcheck_layout"


class InternTable:
    """The values of one field, with consecutive ids in order of first appearance."""

    def __init__(self, name: str, type_: Type, codecs: Codecs) -> None:
        self.name = name
        self.type = type_
        self.codec = codecs.for_type(type_)
        self.ids: dict[Frozen, int] = {}
        self.values: list[Frozen] = []
        self._decoded: dict[int, Value] = {}
        self._decode = codecs.decoder(type_)

    def intern(self, obj: PyObject) -> int:
        """Freeze an object and return the id of its value.

        Raises: `TypeMismatch` if it is not of the field's type.
        """
        frozen = self.codec.freeze(obj)
        value_id = self.ids.get(frozen)
        if value_id is None:
            value_id = len(self.values)
            self.values.append(frozen)  # first, so that Ctrl-C leaves no dangling id
            self.ids[frozen] = value_id
        return value_id

    def value(self, value_id: int) -> Value:
        if value_id not in self._decoded:
            self._decoded[value_id] = self._decode(self.values[value_id])
        return self._decoded[value_id]


@frozen
class ObjectLayout:
    """The fields of a spec or component, with their indexes in a state, and its components."""

    fields: dict[str, tuple[int, InternTable]] = field(
        default_factory=dict[str, tuple[int, InternTable]]
    )
    components: dict[str, ObjectLayout] = field(default_factory=dict[str, "ObjectLayout"])

    def component_at(self, path: str) -> ObjectLayout:
        """Return the layout of the component at `path`, creating it if necessary."""
        layout = self
        for name in filter(None, path.split(".")):
            layout = layout.components.setdefault(name, ObjectLayout())
        return layout

    def touched_fields(self, obj: PyObject) -> Iterator[tuple[int, InternTable, PyObject]]:
        """Yield the fields in the `__dict__` of an object and its components, with their values."""
        for name, value in obj.__dict__.items():
            entry = self.fields.get(name)
            if entry is not None:
                yield *entry, value
            elif name in self.components:
                yield from self.components[name].touched_fields(value)


def build_object_layout(tables: list[InternTable], components: tuple[Wiring, ...]) -> ObjectLayout:
    """Return the layout of a spec whose fields, in state order, have these intern tables."""
    root = ObjectLayout()
    for component in components:
        root.component_at(component.path)
    for index, table in enumerate(tables):
        path, _, name = table.name.rpartition(".")
        root.component_at(path).fields[name] = (index, table)
    return root


def make_proxy_class(
    cls: type, layout: ObjectLayout, components: tuple[Wiring, ...], path: str = ""
) -> PyObject:
    """Return a subclass whose instances read their fields from the state that they hold.

    `path` leads from the spec to the instances, and `layout` is theirs.
    """
    namespace: dict[str, object] = {
        name: _field_descriptor(table, index, name)
        for name, (index, table) in layout.fields.items()
    }
    for component in components:
        owner, _, name = component.path.rpartition(".")
        if owner == path:
            proxy_class = make_proxy_class(
                component.cls, layout.components[name], components, component.path
            )
            namespace[name] = _LazyField(_component_builder(name, proxy_class, component))
    hidden = {"__slots__": (STATE_ATTRIBUTE,), PATH_ATTRIBUTE: path, _LAYOUT_ATTRIBUTE: layout}
    return lookalike_subclass(cls, {**hidden, **namespace, **repr_attributes(layout)})


def stored_value(proxy: PyObject, name: str) -> Value:
    """Return a field, by its dotted name, of the state that a proxy was created over."""
    path, _, attribute = name.rpartition(".")
    layout: ObjectLayout = getattr(proxy, _LAYOUT_ATTRIBUTE)
    index, table = layout.component_at(path).fields[attribute]
    return table.value(proxy.modelcheck_state[index])


def repr_attributes(layout: ObjectLayout) -> dict[str, object]:
    """Return the class attributes that give instances a `repr` listing their fields."""
    return {"__repr__": _make_repr((*layout.fields, *layout.components))}


def _component_builder(
    name: str, proxy_class: type[Component], wiring: Wiring
) -> Callable[[PyObject], PyObject]:
    def build_component(owner: PyObject) -> PyObject:
        component: PyObject = object.__new__(proxy_class)
        component.modelcheck_state = owner.modelcheck_state
        component.__dict__.update(wiring.things, **wiring.bound_handlers(owner))
        owner.__dict__[name] = component
        return component

    return build_component


def component_at(spec: PyObject, path: str) -> PyObject:
    """Return the component at a dotted path, or `spec` itself for the empty path."""
    return attrgetter(path)(spec) if path else spec


def counterpart(proxy: PyObject, spec: PyObject) -> PyObject:
    """Return the part of `spec` that corresponds to `proxy`: a component, or `spec` itself."""
    path: str = getattr(type(proxy), PATH_ATTRIBUTE, "")
    return component_at(spec, path)


def lookalike_subclass(spec_class: type, namespace: dict[str, object]) -> type:
    """Return a subclass with the name, module and docstring of `spec_class`."""
    names = ("__module__", "__qualname__", "__doc__")
    copied = {name: getattr(spec_class, name) for name in names}
    return type(spec_class.__name__, (spec_class,), copied | namespace)


def _format_attribute(obj: PyObject) -> str:
    return repr(obj) if isinstance(obj, Component) else format_object(obj)


def _make_repr(names: tuple[str, ...]) -> Callable[[PyObject], str]:
    """Return a `__repr__` that lists those of the attributes that are set."""

    def format_instance(instance: PyObject) -> str:
        parts = [
            f"{name}={_format_attribute(getattr(instance, name))}"
            for name in names
            if hasattr(instance, name)
        ]
        line = f"{type(instance).__name__}({', '.join(parts)})"
        if len(line) <= _MAX_REPR_WIDTH:
            return line
        return "\n  ".join([f"{type(instance).__name__}(", *(f"{part}," for part in parts)]) + "\n)"

    return format_instance


class _LazyField:
    """A non-data descriptor that reads a field from the instance's state.

    An instance attribute, which was assigned or thawed, takes precedence.
    """

    __slots__ = ("_read",)

    def __init__(self, read: Callable[[PyObject], PyObject]) -> None:
        self._read = read

    def __get__(self, instance: PyObject, owner: type) -> PyObject:
        return self._read(instance)


def _field_descriptor(table: InternTable, index: int, name: str) -> _LazyField:
    values, thaw = table.values, table.codec.thaw

    def read_shared(instance: PyObject) -> PyObject:
        return values[instance.modelcheck_state[index]]

    def thaw_and_keep(instance: PyObject) -> PyObject:
        obj = instance.__dict__[name] = thaw(values[instance.modelcheck_state[index]])
        return obj

    return _LazyField(thaw_and_keep if table.codec.is_mutable else read_shared)
