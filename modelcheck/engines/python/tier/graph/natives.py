"""The closed table of classes written in C that an object graph may hold.

Their state is not in attributes, and `__reduce__` may lose some of it.  So each class is listed,
with a function that reads all its contents and one that makes a new object from them.  The
containers, functions and exceptions that trees may hold too are in `tier_runtime/structure.py`.
The objects that need no copy, such as loggers, are in `opaque.py`.

For example, `numbering.py` meets `itertools.count(5, 2)`.  `decompose_native` finds `count` in
`_NATIVES`, and returns the children 5 and 2.  For each later step, `tables.py` calls
`make(count, 5, 2)`, and then sets any attributes.

To support another class, add a `Native` to `_NATIVES`, and a case to
`tests/verdicts/test_object_graphs.py`.  The rules are:

- `contents` returns all that code could observe, or raises `UnsupportedObject`.  If it left
  something out, different states would be merged, which could give a false `holds`.
- `contents` leaves the object as it was.
- Both functions call the methods of the base class, since a subclass may override them.
- `make` keeps a mutable child itself, and does not look into it: it may be filled only later.
- An object is made from its contents, so a cycle through them must also pass through an object
  that can be created empty, such as a list or an ordinary instance.
"""

from __future__ import annotations

import _random
import gc
import threading
import types
import weakref
from array import array
from ast import literal_eval
from collections.abc import Callable, Sequence
from functools import cache, partial
from io import BytesIO, StringIO
from itertools import count
from operator import attrgetter, methodcaller
from queue import SimpleQueue
from typing import Final, NamedTuple

from modelcheck.engines.python.tier.graph.opaque import opaque_random_state
from modelcheck.lang.order import class_of, is_a
from modelcheck.tier_runtime.structure import PyObject, Shape, UnsupportedObject

_LOCK: Final = type(threading.Lock())
_RLOCK: Final = type(threading.RLock())
LOCKS: Final = (_LOCK, _RLOCK)
WEAK_REFERENCES: Final = (weakref.ref, *weakref.ProxyTypes)
"""The first child of each is its referent, or `None` if dead.  `state_checks.py` uses that."""


class Native(NamedTuple):
    """How to copy an object: `make(type(obj), *contents(obj))`.

    Neither function handles attributes: `decompose_native` reads them, and `tables.py` sets them.
    """

    contents: Callable[[PyObject], Sequence[PyObject]]
    make: Callable[..., PyObject]


def decompose_native(obj: PyObject) -> tuple[Shape, list[PyObject]] | None:
    """Return the shape, whose `detail` is a `Native`, and the children; `None` if not listed.

    Raises: `UnsupportedObject`, as for a lock that is held.
    """
    cls = class_of(obj)
    native, slots = _layout(cls)
    if native is None:
        return None
    attributes = {name: getattr(obj, name) for name in slots if hasattr(obj, name)}
    # A `threading.local` has attributes although its class declares no `__dict__`.
    if cls.__dictoffset__ or is_a(obj, threading.local):
        attributes |= vars(obj)
    try:
        return _shape(cls, (*attributes,)), [*native.contents(obj), *attributes.values()]
    except (ValueError, AttributeError):  # such as a closed buffer
        raise UnsupportedObject(obj) from None


@cache
def _layout(cls: type) -> tuple[Native | None, list[str]]:
    """Return the entry of the nearest listed base class, and the slots that subclasses add."""
    native = next(filter(None, map(_NATIVES.get, cls.__mro__)), None)
    members = (
        item for base in cls.__mro__ if "__slots__" in vars(base) for item in vars(base).items()
    )
    return native, [name for name, member in members if is_a(member, types.MemberDescriptorType)]


@cache
def _shape(cls: type, names: tuple[str, ...]) -> Shape:
    """Return the one shape for a class and its attributes.  The base `None` marks it as native."""
    return Shape(cls, None, names, _layout(cls)[0])


def _free_lock(lock: PyObject) -> tuple[()]:
    """Return no contents for a lock.  Raises: `UnsupportedObject` if it is held."""
    if not repr(lock).startswith("<unlocked"):  # An `RLock` has no other test.
        raise UnsupportedObject(lock)
    return ()


def _new_lock(_: type) -> object:
    return threading.Lock()


def _no_contents(_: object) -> tuple[()]:
    return ()


def _builtin_method(method: PyObject) -> tuple[PyObject, PyObject]:
    """Return the descriptor and the owner.  The name alone might lead to an overriding method."""
    owner = method.__self__
    for base in class_of(owner).__mro__:
        descriptor: PyObject = vars(base).get(method.__name__)
        if hasattr(descriptor, "__objclass__") and descriptor.__get__(owner, base) == method:
            return descriptor, owner
    raise UnsupportedObject(method)


def _new_method(_: type, descriptor: PyObject, owner: object) -> PyObject:
    return descriptor.__get__(owner, type(owner))


def _reference_contents(reference: PyObject) -> tuple[PyObject, PyObject]:
    return weakref.ref.__call__(reference), reference.__callback__


def _new_reference(cls: PyObject, referent: PyObject, callback: PyObject) -> PyObject:
    """Return a weak reference, which is dead if there is no referent."""
    if referent is not None:
        return weakref.ref.__new__(cls, referent, callback)
    doomed = partial(id)  # any hashable object that allows weak references; it dies on return
    reference = weakref.ref.__new__(cls, doomed)
    weakref.ref.__hash__(reference)  # Once it is dead, it has only a hash that it has cached.
    return reference


def _proxy_contents(proxy: PyObject) -> list[PyObject]:
    try:
        # A proxy forwards attribute access, so a bound method reveals its referent.  Its only
        # strong reference is to its callback, if it has one.
        return [proxy.__repr__.__self__, *gc.get_referents(proxy)]
    except ReferenceError:
        return [None]


def _new_proxy(_: type, referent: PyObject, callback: PyObject = None) -> PyObject:
    # The temporary set dies at once, which leaves a dead proxy.
    return weakref.proxy(set() if referent is None else referent, callback)


def _partial_contents(call: PyObject) -> tuple[PyObject, ...]:
    return call.func, call.keywords, *call.args


def _new_partial(cls: PyObject, function: PyObject, keywords: PyObject, *args: object) -> PyObject:
    # The constructor would copy `keywords`, which may be filled only later.  So start from any
    # callable, and use `__setstate__`, which keeps the dict itself.  Its `None` is for `__dict__`.
    call: PyObject = partial.__new__(cls, id)
    vars(partial)["__setstate__"](call, (function, args, keywords, None))
    return call


def _queued_items(queue: SimpleQueue[object]) -> list[object]:
    """Return the items of a queue, which can only be read by emptying and refilling it."""
    items = [SimpleQueue.get(queue) for _ in range(SimpleQueue.qsize(queue))]
    _put_all(queue, items)
    return items


def _put_all(queue: SimpleQueue[object], items: Sequence[object]) -> SimpleQueue[object]:
    for item in items:
        SimpleQueue.put(queue, item)
    return queue


def _new_queue(cls: PyObject, *items: object) -> SimpleQueue[object]:
    return _put_all(SimpleQueue.__new__(cls), items)


def _array_contents(items: PyObject) -> tuple[str, bytes]:
    return items.typecode, array.tobytes(items)


def _buffer(base: PyObject) -> Native:
    """Return the entry for `BytesIO` or `StringIO`, whose pickled state includes the position."""

    def make(cls: type, *state: object) -> PyObject:
        buffer = base.__new__(cls)
        base.__setstate__(buffer, (*state, None))
        return buffer

    def contents(buffer: object) -> Sequence[PyObject]:
        return base.__getstate__(buffer)[:-1]  # without `__dict__`

    return Native(contents, make)


def _dict_view(name: str) -> Native:
    """Return the entry for the result of the dict method `name`.  Its only child is the dict."""

    def contents(view: PyObject) -> list[PyObject]:
        if class_of(view) is not type(methodcaller(name)({})):  # that of an `OrderedDict`
            raise UnsupportedObject(view)
        return gc.get_referents(view)

    def make(_: type, mapping: object) -> PyObject:
        return getattr(dict, name)(mapping)

    return Native(contents, make)


def _count_arguments(counter: PyObject) -> list[PyObject]:
    """Read the next value and the step, which only the text shows on every version of Python."""
    _, _, arguments = count.__repr__(counter).removesuffix(")").partition("(")  # `count(5, 2)`
    return literal_eval(f"[{arguments}]")


def _random_contents(generator: PyObject) -> list[bytes]:
    return [opaque_random_state(array("I", _random.Random.getstate(generator)))]


def _new_random(cls: PyObject, state: bytes) -> PyObject:
    generator = _random.Random.__new__(cls)
    _random.Random.setstate(generator, tuple(array("I", state)))
    return generator


_METHOD: Final = Native(_builtin_method, _new_method)
_NATIVES: Final[dict[type, Native]] = {
    _LOCK: Native(_free_lock, _new_lock),
    _RLOCK: Native(_free_lock, _RLOCK.__new__),
    threading.local: Native(_no_contents, threading.local.__new__),
    types.BuiltinMethodType: _METHOD,
    types.MethodWrapperType: _METHOD,
    types.MappingProxyType: Native(gc.get_referents, types.MappingProxyType.__new__),
    type({}.keys()): _dict_view("keys"),
    type({}.values()): _dict_view("values"),
    type({}.items()): _dict_view("items"),
    weakref.ref: Native(_reference_contents, _new_reference),
    **dict.fromkeys(weakref.ProxyTypes, Native(_proxy_contents, _new_proxy)),
    partial: Native(_partial_contents, _new_partial),
    slice: Native(attrgetter("start", "stop", "step"), slice.__new__),
    count: Native(_count_arguments, count.__new__),
    array: Native(_array_contents, array.__new__),
    _random.Random: Native(_random_contents, _new_random),
    BytesIO: _buffer(BytesIO),
    StringIO: _buffer(StringIO),
    SimpleQueue: Native(_queued_items, _new_queue),
}
