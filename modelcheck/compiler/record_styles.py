"""Read from the user's classes how reports show their instances.

A report formats values of the IR, which know only the name of their class and their fields.  To
keep a trace short, it also needs the defaults and the fields with `repr=False`:

    @dataclass(frozen=True)
    class Vote:                                RecordStyle(
        note: str = field(repr=False)    ->        hidden={"note"},
        term: int = 0                              defaults=(("term", "0"),))

`ir/values.py` leaves out a field whose text is among the `defaults`.  `is_object` marks a class
with mutable instances, which `report/traces/record_display.py` locates, as in `nodes[Server1]`.

Every spec, compiled or not, has them in `Module.record_styles`.  They affect only the display: no
verdict and no digest depends on them.  No user code is run here, so a `default_factory` is called
only if it is a builtin collection.

Tests: `tests/unit/report/test_record_display.py`.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Collection, Iterator, Mapping
from dataclasses import fields, is_dataclass, replace
from enum import Enum
from inspect import Attribute, getattr_static
from types import MemberDescriptorType
from typing import Any, Final

from modelcheck.ir.values import Atom, Record, RecordStyle, Value, format_value, make_tuple_value
from modelcheck.lang.order import is_a
from modelcheck.loader.execution import ExecutedModule

_COLLECTIONS: Final = (list, set, frozenset, dict, tuple, deque, Counter)
_FIELD_DESCRIPTORS: Final = (MemberDescriptorType, type(Attribute.name))
"""Those of a slot, and of the field of any named tuple."""
_MAX_DEPTH: Final = 3
"""Of a default with more levels of records, the field is always shown."""


def record_styles(executed: ExecutedModule) -> tuple[tuple[str, RecordStyle], ...]:
    """Return a style for each top-level class of the spec's modules that has a unique name."""
    # `imported` has the modules in the spec's folder and the bundled components, and `external` has
    # the globals of the user's other modules.
    namespaces = [executed.namespace, *executed.external.values()]
    namespaces += [module.namespace for module in executed.imported.values()]
    classes: Collection[Any] = {
        id(member): member  # A metaclass may make it unhashable.
        for namespace in namespaces
        for member in namespace.values()
        if is_a(member, type) and member.__module__ == namespace.get("__name__")
    }.values()
    # A value has only the name of its class, so two classes of one name cannot be told apart.
    counts = Counter(cls.__name__ for cls in classes)  # pyright: ignore[reportAttributeAccessIssue]
    return tuple((cls.__name__, _style(cls)) for cls in classes if counts[cls.__name__] == 1)  # pyright: ignore[reportAttributeAccessIssue]


def _style(cls: Any) -> RecordStyle:  # noqa: ANN401  # any class
    if issubclass(cls, (tuple, BaseException)):  # Of these, only a named tuple has defaults.
        return _with_defaults(RecordStyle(), getattr(cls, "_field_defaults", {}))
    options = getattr(cls, "__dataclass_params__", None)
    if options is None:
        # A plain class declares no fields.  Order its attributes as the initialisers mention them,
        # base classes first.  `co_names` has other names too, which match no attribute.
        codes = (getattr(base.__init__, "__code__", None) for base in reversed(cls.__mro__))
        order = tuple(name for code in codes if code for name in code.co_names)
        return RecordStyle(order=order, is_object=True)
    defaults: dict[str, object] = {}
    for field in fields(cls):
        factory: Any = field.default_factory
        defaults[field.name] = factory() if factory in _COLLECTIONS else field.default
    hidden = frozenset(field.name for field in fields(cls) if not field.repr)
    return _with_defaults(RecordStyle(hidden=hidden, is_object=not options.frozen), defaults)


def _with_defaults(style: RecordStyle, defaults: Mapping[str, Any]) -> RecordStyle:
    values = ((name, _value(default, _MAX_DEPTH)) for name, default in defaults.items())
    records = tuple((name, value) for name, value in values if isinstance(value, Record))
    return replace(style, defaults=tuple(_default_texts(defaults)), record_defaults=records)


def _value(obj: Any, depth: int) -> Value:  # noqa: ANN401  # any default
    """Return a value that is shown as `obj` is: a scalar, or a record or tuple of such values.

    Any other part becomes an atom that no value of a trace looks like.
    """
    cls = type(obj)
    if obj is None or cls in (bool, int, str):
        return obj
    if is_a(obj, Enum):
        return Atom(cls.__name__, str(obj.name), 0)
    if depth and cls is tuple:
        return make_tuple_value(tuple(_value(item, depth - 1) for item in obj))
    if depth and (is_dataclass(cls) or (is_a(obj, tuple) and hasattr(cls, "_fields"))):
        names = tuple(field.name for field in fields(cls)) if is_dataclass(cls) else cls._fields
        parts = (_attribute(obj, name) for name in names)
        return Record(cls.__name__, names, tuple(_value(part, depth - 1) for part in parts))
    return Atom("", "<unknown>", 0)


def _attribute(obj: Any, name: str) -> object:  # noqa: ANN401  # any record
    """Return a field without running a property: then the result is the property itself."""
    found = getattr_static(obj, name, ...)
    return found.__get__(obj) if type(found) in _FIELD_DESCRIPTORS else found


def _default_texts(defaults: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    """Yield each field that has a simple default, with each text that a report may show for it."""
    for name, default in defaults.items():
        if default is None or type(default) in (bool, int, str):
            yield name, format_value(default)
        elif is_a(default, Enum):
            yield name, default.name
        elif type(default) in _COLLECTIONS and not default:
            yield from ((name, text) for text in ("()", "[]", "{}"))
