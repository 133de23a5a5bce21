"""Decompose arbitrary Python objects, rebuild them, and order them canonically.

An object is a leaf, or a `Shape` with children.  Unlike `pickle`, this calls no user code and
keeps exact classes, so equal shapes with equal children are indistinguishable.
"""

from __future__ import annotations

import struct
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Container, Hashable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from functools import cache, cached_property, partial
from types import (
    BuiltinFunctionType,
    CellType,
    FunctionType,
    MemberDescriptorType,
    MethodDescriptorType,
    MethodType,
    ModuleType,
    SimpleNamespace,
    WrapperDescriptorType,
)
from typing import Any, Final, TypeAlias

from modelcheck.lang import Map
from modelcheck.lang.order import Place, class_of, is_a, place_of
from modelcheck.lang.sorts import Sort

PyObject: TypeAlias = Any  # an object of the user's program, whose type is known only at run time

attributes_of: Callable[[PyObject], dict[str, PyObject]] = vars
"""`vars`, with a type for objects of the user's program."""

EXCEPTION_LINKS: Final = frozenset({"__cause__", "__context__", "__suppress_context__", "obj"})
"""The attributes in which CPython records the circumstances of an exception."""

_SCALARS: Final = frozenset({type(None), bool, int, str, bytes})
_VALUE_CLASSES: Final = frozenset(
    {
        *("builtins.float", "builtins.complex", "builtins.range", "fractions.Fraction"),
        *("decimal.Decimal", "uuid.UUID", "re.Pattern", "operator.itemgetter"),
        *("datetime.date", "datetime.time", "datetime.datetime", "datetime.timedelta"),
        "operator.attrgetter",
    }
)
"""The immutable classes whose `repr` determines the value; it tells `0.0` from `-0.0`."""
_SINGLETONS: Final = (Sort, Enum, type, ModuleType, MethodDescriptorType)
_SETS: Final[tuple[object, ...]] = (set, frozenset)
_MAPPINGS: Final[tuple[object, ...]] = (dict, defaultdict, Counter, OrderedDict, Map)
_PRIMITIVES: Final = (int, float, str, bytes)
_BASES: Final[tuple[object, ...]] = (
    *(*_SETS, *_MAPPINGS, *_PRIMITIVES, list, tuple, deque, bytearray, SimpleNamespace, object),
    *(FunctionType, MethodType, CellType, partial, BaseException),
)


class UnsupportedObject(Exception):
    """The argument has state that is not visible from Python, like a generator or a file."""


class MutatedKey(UnsupportedObject):
    """The argument is a set or a mapping in which the hash of a key has changed."""


@dataclass(frozen=True, eq=False)
class Shape:
    """All that describes an object besides its children.  Equal shapes are identical.

    The children are the contents, followed by the attributes in `names`.  A mapping's contents are
    its keys and then its values.  `detail` is a deque's `maxlen`, or a function's code.
    """

    cls: type[PyObject]
    base: PyObject
    """The built-in class that holds the contents."""
    names: tuple[str, ...]
    detail: PyObject

    @cached_property
    def is_set(self) -> bool:
        return self.base in _SETS

    @cached_property
    def is_mapping(self) -> bool:
        return self.base in _MAPPINGS

    @cached_property
    def is_always_ordered(self) -> bool:
        """Whether it is a mapping whose own methods may read the insertion order."""
        return self.is_mapping and (self.base is OrderedDict or self.cls is not self.base)

    @cached_property
    def is_frozen(self) -> bool:
        """Whether the object itself cannot change; its children may."""
        if self.base in (tuple, frozenset, Map, MethodType, *_PRIMITIVES):
            return not self.names and not self.cls.__dictoffset__
        return _is_frozen_dataclass(self.cls) and not self.has_identity

    @cached_property
    def without_caches(self) -> Shape:
        """The shape of a frozen dataclass without its `cached_property`s; otherwise this one."""
        if not _is_frozen_dataclass(self.cls):
            return self
        names = (
            name for name in self.names if not is_a(getattr(self.cls, name, None), cached_property)
        )
        return exact_shape(self.cls, tuple(names), self.detail)

    @cached_property
    def has_only_slots(self) -> bool:
        """Whether `names` are all that an instance can hold, and reading them runs no code."""
        cls = self.cls
        if self.base is not object or cls.__dictoffset__ or hasattr(cls, "__getattr__"):
            return False
        return (
            cls.__getattribute__ is object.__getattribute__
            and 0 < len(self.names) == len(_class_layout(cls)[1])
            and all(is_a(getattr(cls, name, None), MemberDescriptorType) for name in self.names)
        )

    @cached_property
    def has_finaliser(self) -> bool:
        return hasattr(self.cls, "__del__")

    @cached_property
    def has_identity(self) -> bool:
        """Whether `==` compares identities."""
        return self.cls.__eq__ is object.__eq__


def is_generated(method: PyObject) -> bool:
    """Return whether a method was compiled from a string, as those of a `dataclass` are."""
    code = getattr(method, "__code__", None)
    return code is not None and code.co_filename == "<string>"


def leaf_key(obj: PyObject) -> Hashable | None:
    """Return a key that is equal for indistinguishable leaves, or `None` if `obj` is no leaf."""
    cls = class_of(obj)
    if cls in _SCALARS:
        return cls, obj
    if is_a(obj, _SINGLETONS):
        return id(obj)
    if cls is BuiltinFunctionType:
        is_bound_to_value = not is_a(obj.__self__, (ModuleType, type, type(None)))
        return None if is_bound_to_value else (cls, obj)
    if cls is FunctionType:
        return None if "<" in obj.__qualname__ else id(obj)
    # The `repr` of a regular expression ends after 200 characters.
    return (cls, repr(obj), getattr(obj, "pattern", None)) if _is_value_class(cls) else None


def leaf_text(obj: PyObject) -> str:
    """Return the text of a leaf, which contains no address."""
    is_named = is_a(obj, (type, ModuleType, FunctionType, BuiltinFunctionType))
    return obj.__name__ if is_named else repr(obj)


def leaf_rank(obj: PyObject) -> int:
    """Return an integer that orders the leaves of one class: floats by value, others by text."""
    if class_of(obj) is float:
        (bits,) = struct.unpack(">q", struct.pack(">d", obj))
        return bits if bits >= 0 else -1 - (bits & (1 << 63) - 1)
    return int.from_bytes(leaf_text(obj).encode(errors="backslashreplace"))


def is_immutable(obj: PyObject, constants: Container[int] = ()) -> bool:
    """Return whether nothing in an object can change, given the `id`s of some that do not."""
    if id(obj) in constants or leaf_key(obj) is not None:
        return True
    try:
        shape, children = _decompose(obj, keeps_order=False)
    except UnsupportedObject:
        return False
    is_value = shape.base in (tuple, frozenset, *_PRIMITIVES) and not shape.names
    is_record = _is_frozen_dataclass(shape.cls) or _is_frozen_attrs_class(shape.cls)
    is_frozen = is_value or shape.is_frozen or is_record
    return is_frozen and all(is_immutable(child, constants) for child in children)


def survives_interning(obj: PyObject) -> bool:
    """Return whether `x is obj` has the same result for every `x` if equal values are merged."""
    cls = class_of(obj)
    if obj is None or cls is bool or is_a(obj, _SINGLETONS):
        return True
    if _is_frozen_dataclass(cls) or is_a(obj, (tuple, frozenset, Map, MethodType, *_PRIMITIVES)):
        return False
    return leaf_key(obj) is None


def check_keys(obj: PyObject, base: PyObject) -> None:
    """Check that a set or a mapping stores each key under its present hash.

    A lookup would not tell, since a dict may come across a key by chance.  A set that is made from
    a set or a dict takes over the stored hashes.
    Raises: `MutatedKey`.
    """
    try:
        stored = frozenset(obj if base in _SETS else dict(obj) if base is Map else dict.copy(obj))
    except KeyError:
        raise MutatedKey(obj) from None
    if stored != frozenset([*stored]):
        raise MutatedKey(obj)
    if sys.version_info >= (3, 14) and _has_stale_hash(stored):
        raise MutatedKey(obj)


def _has_stale_hash(keys: frozenset[PyObject]) -> bool:
    """Return whether a tuple in a key has changed since it cached its hash, as from Python 3.14."""
    parts, seen = [*keys], set[int]()
    for part in parts:
        hashes_its_parts = is_a(part, tuple) or is_a(class_of(part).__hash__, FunctionType)
        if id(part) in seen or not hashes_its_parts or leaf_key(part) is not None:
            continue
        seen.add(id(part))
        with suppress(TypeError, UnsupportedObject):  # An unhashable tuple has cached nothing.
            _, children = _decompose(part, keeps_order=False)
            parts += children
            if is_a(part, tuple) and tuple.__hash__(part) != hash((*tuple.__iter__(part),)):
                return True
    return False


def decompose(
    obj: PyObject,
    *,
    keeps_order: bool = False,
    keeps_caches: bool = False,
    keeps_zeros: bool = False,
) -> tuple[Shape, list[PyObject]]:
    """Return the shape and the children of an object that is not a leaf.

    A `Counter` loses its zero counts unless `keeps_zeros`.
    Attributes are sorted unless `keeps_order`.
    Unless `keeps_caches`, a deeply immutable dataclass loses the values of its `cached_property`s,
    which follow from its fields.
    Raises: `UnsupportedObject`.
    """
    shape, children = _decompose(obj, keeps_order=keeps_order)
    if keeps_zeros and shape.base is Counter:
        children[: len(children) - len(shape.names)] = _contents(obj, dict)[0]
    bare = shape.without_caches
    if bare is shape or keeps_caches or not all(map(is_immutable, children)):
        return shape, children
    count = len(children) - len(shape.names)
    return bare, [
        *children[:count],
        *(children[count + shape.names.index(name)] for name in bare.names),
    ]


def _decompose(obj: PyObject, *, keeps_order: bool) -> tuple[Shape, list[PyObject]]:
    cls = class_of(obj)
    if cls is deque:
        return exact_shape(cls, (), obj.maxlen), [*obj]
    if cls is dict:
        return exact_shape(cls, (), None), [*obj, *obj.values()]
    base, slots = _class_layout(cls)
    if base is None:
        raise UnsupportedObject(obj)
    if base is object and not slots and not keeps_order and cls.__dictoffset__:  # the usual case
        shape = _shape(cls, tuple(obj.__dict__), None)
        return shape, [*map(obj.__dict__.__getitem__, shape.names)]
    children, detail = _contents(obj, base)
    attributes: dict[str, PyObject] = {}
    if base is not MethodType and cls.__dictoffset__:
        attributes = obj.__dict__
    if slots:
        attributes = attributes | _slot_values(obj, slots)
    if base is defaultdict:
        attributes = attributes | {"default_factory": obj.default_factory}
    shape = (exact_shape if keeps_order else _shape)(cls, tuple(attributes), detail)
    children += map(attributes.__getitem__, shape.names)
    return shape, children


def with_builtin_attributes(
    error: BaseException, shape: Shape, children: list[PyObject], links: Container[str]
) -> tuple[Shape, list[PyObject]]:
    """Add the attributes, such as `filename`, that an exception's `args` do not determine.

    Of `EXCEPTION_LINKS`, only `links` are added.  The traceback never is.
    """
    bare = with_contents(shape, error.args)
    names = [
        name
        for name in _builtin_attributes(shape.cls)
        if (name in links or name not in EXCEPTION_LINKS)
        and getattr(error, name, None) is not getattr(bare, name, None)
    ]
    extended = exact_shape(shape.cls, (*shape.names, *names), None)
    return extended, [*children, *(getattr(error, name, None) for name in names)]


def compose(shape: Shape, children: Sequence[PyObject]) -> PyObject:
    """Return a new object with this shape and these children."""
    count = len(children) - len(shape.names)
    obj = with_contents(shape, children[:count])
    set_attribute = setattr if shape.base is FunctionType else object.__setattr__
    for name, value in zip(shape.names, children[count:], strict=True):
        set_attribute(obj, name, value)
    return obj


def sort_key(obj: PyObject, child_key: Callable[[PyObject], Place]) -> Place:
    """Return the key of any object in the canonical order, which extends `place_of`."""
    cls = class_of(obj)
    if obj is None or cls in (bool, int, str) or is_a(obj, (Sort, Enum)):
        return place_of(obj)
    if leaf_key(obj) is not None:
        return (3, cls.__name__, leaf_rank(obj))
    try:
        shape, children = decompose(obj)
    except UnsupportedObject:
        return (9, cls.__name__)
    return shape_key(shape, [*map(child_key, children)])


def shape_key(shape: Shape, keys: list[Place]) -> Place:
    """Return the sort key of an object, given those of its children."""
    count = len(keys) - len(shape.names)
    if shape.is_set:
        return (6, count, *sorted(keys[:count]))
    if shape.is_mapping:
        pairs = sorted(zip(keys[: count // 2], keys[count // 2 : count], strict=True))
        return (8 if shape.base is Counter else 7, len(pairs), *pairs)
    if shape.base in (list, deque):
        return (5, *keys)
    return (4, f"({',' * (count - 1)})" if shape.cls is tuple else shape.cls.__name__, *keys)


def _contents(obj: PyObject, base: type[PyObject]) -> tuple[list[PyObject], Hashable]:
    if base is object or base is SimpleNamespace:
        return [], None
    if base is Counter and 0 in dict.values(obj):
        counts = {key: n for key, n in dict.items(obj) if n != 0}
        return [*counts, *counts.values()], None
    if base in _MAPPINGS:
        try:
            return [*base.keys(obj), *base.values(obj)], None
        except KeyError:  # `Map` and `OrderedDict` look up their keys.
            raise MutatedKey(obj) from None
    if base in _PRIMITIVES:
        return [*base.__getnewargs__(obj)], None
    if base is bytearray:
        return [bytes(obj)], None
    if base is MethodType:
        return [obj.__func__, obj.__self__], None
    if base is FunctionType:
        cells = obj.__closure__ or ()
        return [obj.__defaults__, obj.__kwdefaults__, *cells], _Code(obj)
    if base is CellType:
        return ([] if obj == CellType() else [obj.cell_contents]), None
    if base is partial:
        return [obj.func, obj.args, obj.keywords], None
    if base is BaseException:
        return [*obj.args], None
    return [*base.__iter__(obj)], obj.maxlen if base is deque else None


def with_contents(shape: Shape, contents: Sequence[PyObject]) -> PyObject:
    cls: PyObject = shape.cls
    base: PyObject = shape.base
    if base is object or base is SimpleNamespace:
        return base.__new__(cls)
    if base is tuple or base is frozenset:
        return base.__new__(cls, contents)
    if base in _PRIMITIVES:
        return base.__new__(cls, *contents)
    if base is MethodType or base is CellType:
        return base(*contents)
    if base is BaseException:
        return _new_exception(cls, contents)
    if base is partial:
        return base.__new__(cls, contents[0], *contents[1], **contents[2])
    if base is FunctionType:
        code, (defaults, keyword_defaults, *cells) = shape.detail, contents
        function = FunctionType(code.code, code.namespace, None, defaults, tuple(cells))
        function.__kwdefaults__ = keyword_defaults
        return function
    obj = base.__new__(cls)
    if shape.is_mapping:
        half = len(contents) // 2
        pairs = zip(contents[:half], contents[half:], strict=True)
        if base is Map:
            Map.__init__(obj, pairs)
        else:
            set_item = OrderedDict.__setitem__ if base is OrderedDict else dict.__setitem__
            for key, value in pairs:
                set_item(obj, key, value)
    elif base is deque:
        deque.__init__(obj, contents, shape.detail)
    else:
        base.__init__(obj, contents[0] if base is bytearray else contents)
    return obj


class _Code:
    """What the closures of one `def` or `lambda` have in common."""

    def __init__(self, function: FunctionType) -> None:
        self.code, self.namespace = function.__code__, function.__globals__

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Code) and self.code is other.code

    def __hash__(self) -> int:
        return id(self.code)


def _builtin_exception(cls: type[PyObject]) -> type[PyObject]:
    """Return the built-in class whose layout an exception class has."""
    return cls if cls.__module__ == "builtins" else _builtin_exception(cls.__base__ or object)


def _new_exception(cls: type[PyObject], args: Sequence[PyObject]) -> BaseException:
    builtin: PyObject = _builtin_exception(cls)
    error: PyObject = builtin.__new__(cls, *args)
    with suppress(TypeError):  # A subclass may have other `args` than its base takes.
        builtin.__init__(error, *args)
    object.__setattr__(error, "args", tuple(args))
    return error


@cache
def _builtin_attributes(cls: type[PyObject]) -> tuple[str, ...]:
    """Return the writable attributes of an exception that CPython stores outside `__dict__`."""
    members = (
        name
        for base in _builtin_exception(cls).__mro__
        for name, member in vars(base).items()
        if is_a(member, MemberDescriptorType)
        and getattr(cls, name) is member
        and base is not BaseExceptionGroup
    )
    return "__cause__", "__context__", *members


def has_only_dict(cls: type[PyObject]) -> bool:
    """Return whether `__dict__` is all that an instance holds."""
    return _class_layout(cls) == (object, ()) and bool(cls.__dictoffset__)


def _is_frozen_dataclass(cls: type[PyObject]) -> bool:
    options = vars(cls).get("__dataclass_params__")
    return options is not None and options.frozen


def _is_frozen_attrs_class(cls: type[PyObject]) -> bool:
    is_plain = "__attrs_attrs__" in vars(cls) and _class_layout(cls)[0] is object
    return is_plain and getattr(cls.__setattr__, "__name__", "") == "_frozen_setattrs"


def _slot_values(obj: PyObject, slots: tuple[str, ...]) -> dict[str, PyObject]:
    values: dict[str, PyObject] = {}
    for name in slots:
        try:
            values[name] = object.__getattribute__(obj, name)
        except AttributeError:
            continue
    return values


# These caches are unbounded because equal shapes must stay identical.
@cache
def _is_value_class(cls: type[PyObject]) -> bool:
    module = cls.__module__.partition(".")[0]
    return module == "pathlib" or f"{module}.{cls.__name__}" in _VALUE_CLASSES


@cache
def _class_layout(cls: type[PyObject]) -> tuple[type[PyObject] | None, tuple[str, ...]]:
    """Return the built-in base of a class, or `None` if that is unsupported, and its slots."""
    base = next(ancestor for ancestor in cls.__mro__ if ancestor in _BASES)
    try:
        if base is object and not hasattr(cls, "__del__"):  # which would fail on an empty instance
            object.__new__(cls)  # refuses a class that is implemented in C
    except TypeError:
        return None, ()
    hooks = ("__new__", "__init__", "__del__") if hasattr(cls, "__del__") else ("__init__",)
    constructors = (vars(ancestor).get(hook) for ancestor in cls.__mro__[:-1] for hook in hooks)
    if base is object and any(
        is_a(constructor, (WrapperDescriptorType, BuiltinFunctionType))
        for constructor in constructors
    ):
        return None, ()  # It is implemented in C too, like `sqlite3.Connection`.
    slots = [
        name
        for ancestor in cls.__mro__[: cls.__mro__.index(base)]
        for name, member in vars(ancestor).items()
        if is_a(member, MemberDescriptorType) and "__slots__" in vars(ancestor)
    ]
    return base, tuple(slots)


@cache
def _shape(cls: type[PyObject], names: tuple[str, ...], detail: Hashable) -> Shape:
    """Return the shape, with a dataclass's fields first and the other attributes sorted."""
    declared = [name for name in getattr(cls, "__dataclass_fields__", ()) if name in names]
    others = sorted(set(names).difference(declared, ["__orig_class__"]))
    return exact_shape(cls, (*declared, *others), detail)


@cache
def exact_shape(cls: type[PyObject], names: tuple[str, ...], detail: Hashable) -> Shape:
    return Shape(cls, _class_layout(cls)[0] or object, names, detail)
