"""How to watch each kind of object for changes, and which other objects it refers to.

`globals_snapshot.py` searches all that the spec's globals reach, and calls `ObjectWatcher.watch` on
each object.  That adds the object's own state to a group of `ShallowCopies`, and returns its
children for the search to continue with.  For `LIMITS = {"a": [1]}`, it copies the dict, and
returns the key and the list, which it names `LIMITS['a']`.

There are two ways to watch.  `copies.watch(owner, name, container)` keeps a shallow copy of the
owner or of its `__dict__`, so a change can be undone.  `copies.probe(name, function)` only checks
that the function's result stays the same.  Such a change cannot be undone, so it rejects the spec
even in a library's cache.  `copies.watch_counter` is `watch` for a cell or an `itertools.count`.

The invariant is that every change within an object shows in its own copy or probe, or lies within
a returned child.  If neither is possible, `watch` raises `Unfreezable`.  `_INERT_CLASSES` and the
trusted modules (`module_kinds.py`) are exempt, so a wrong entry there can give a false `holds`.

To support a new kind of object, add a case to `_visit`, or to `_visit_opaque` if its class is
written in C.  Test a change to it in `test_a_global_that_is_no_cache_is_rejected`, and a harmless
use in `test_using_a_global_without_changing_it_is_accepted` (both in `tests/verdicts/`).
"""

from __future__ import annotations

import gc
import struct
import sys
import types
from collections import UserDict, UserList, deque
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import tzinfo
from decimal import Context
from enum import Enum
from functools import (
    cache,
    cached_property,
    cmp_to_key,
    partial,
    partialmethod,
    singledispatchmethod,
)
from io import BufferedReader, TextIOWrapper
from itertools import count, islice
from operator import attrgetter, is_, methodcaller
from random import SystemRandom
from types import CellType, CodeType, FunctionType, MappingProxyType, SimpleNamespace
from typing import Final, TypeAlias

from modelcheck.engines.python.tier.state.errors import Unfreezable
from modelcheck.engines.python.tier.watching.counter_views import CountProgress
from modelcheck.engines.python.tier.watching.module_kinds import (
    INERT_PACKAGES,
    ModuleKinds,
    is_trusted,
)
from modelcheck.engines.python.tier.watching.shallow_copies import (
    ShallowCopies,
    Site,
    is_special,
)
from modelcheck.lang import Map
from modelcheck.lang.defaults import code_words
from modelcheck.lang.lazy_annotations import is_annotate_function
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.sorts import Sort
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import (
    PyObject,
    UnsupportedObject,
    attributes_of,
    decompose,
    is_generated,
    leaf_key,
)

Named: TypeAlias = tuple[PyObject, str]
"""An object, and an expression that names it, such as `Config.limits['a']`.

A name is never empty and ends in no dot.  The name of an attribute ends in `.attribute`, for
`last_attribute`.  A global has its plain name, by which `_visit_container` knows a lookup table.
"""

_INERT_CLASSES: Final = (
    SystemRandom,  # It has no state, and `input_guard.py` refuses its use.
    *(types.GenericAlias, types.UnionType, types.EllipsisType, types.NotImplementedType, CodeType),
    *(types.MemberDescriptorType, types.GetSetDescriptorType, types.WrapperDescriptorType),
    *(slice, struct.Struct, tzinfo, methodcaller, type(cmp_to_key(max)), Sort),  # pyright: ignore[reportArgumentType]
)
"""Their instances are taken never to change."""
_WRAPPERS: Final = (staticmethod, classmethod, property, cached_property, partialmethod)
_WRAPPED: Final = ("__func__", "fget", "fset", "fdel", "func", "dispatcher", "args", "keywords")
"""The attributes in which `_WRAPPERS` and `singledispatchmethod` keep functions and arguments."""
_WRAPPING_MODULES: Final = ("functools", "dataclasses", "reprlib", "modelcheck.tier_runtime.caches")
"""The wrappers that they make have no state that a spec can see, or it is monitored."""
_CONTAINERS: Final = (dict, list, set, deque, bytearray)


class InstalledCaches:
    """Finds the values that runs add to the `functools` caches of installed code.

    Such a cache may fill, but a value in it outlives the run, and so must be watched from then on.
    `ObjectWatcher` adds each cache that it meets.  After each run,
    `GlobalsSnapshot.update_libraries` takes the new values and watches them.
    """

    def __init__(self) -> None:
        self._misses: dict[PyObject, int] = {}
        """For each cached function, its count of misses when it was last read."""
        self._first_info: dict[PyObject, object] = {}
        """For each cached function, its `cache_info` before any run has used it."""
        self._past_values: dict[PyObject, list[PyObject]] = {}
        """For each cached function, its values when it was last read in full."""
        self._cleared_caches: set[PyObject] = set()
        """The cached functions that have ever dropped a value."""
        self.may_be_cleared = False
        """Whether `ObjectWatcher` has met code or an object that refers to a `cache_clear`."""

    def add(self, function: PyObject) -> list[Named]:
        """Start to track a cached function, and return the values that it already has."""
        self._first_info[function] = info = function.cache_info()
        self._misses[function] = info.misses
        _misses_on_import(function)
        values = self._past_values[function] = _cached_values(function)
        return _named_results(function, values)

    def take_new_values(self) -> list[Named]:
        """Return the values that the caches have gained since the last call.

        They are found by the count of misses, which `cache_clear` resets.  `take_refilled_values`
        covers that case.
        """
        added: list[Named] = []
        for function, misses in self._misses.items():
            if (now := function.cache_info().misses) != misses:
                self._misses[function] = now
                added += _named_results(function, _cached_values(function, misses))
        return added

    def take_refilled_values(self) -> list[Named]:
        """Return at least the new values of each installed cache that has ever dropped one.

        It reads every cache in full, so call it only if `may_be_cleared`.
        """
        refilled: list[Named] = []
        for function, past in self._past_values.items():
            present = self._past_values[function] = _cached_values(function)
            if len(past) <= len(present) and all(map(is_, past, present)):
                present = present[len(past) :]  # It has only grown, which is the common case.
            elif {*map(id, past)} - {*map(id, present)}:
                self._cleared_caches.add(function)
            if function in self._cleared_caches:
                refilled += _named_results(function, present)
        return refilled

    def new_misses(self, known: dict[object, int]) -> list[Callable[[], object]]:
        """Return a call for each new value in a cache that runs use, to compute it again.

        `known` has the count of misses that each cache had in the last call, and is updated.  A
        value that an earlier search has left counts too, but not one that an import has computed.
        """
        calls: list[Callable[[], object]] = []
        for function, first_info in self._first_info.items():
            info = function.cache_info()
            if info != first_info:
                # If the count has fallen, the cache was cleared, and all its values are new.
                new = (info.misses - known.get(function, _misses_on_import(function))) % sys.maxsize
                keys = islice(reversed(_table(function)), new)
                calls += (partial(_compute_again, function, key) for key in keys)
                known[function] = info.misses
        return calls


@cache
def _misses_on_import(function: PyObject) -> int:
    """Return the count of misses that a cache had when a search of this process first met it."""
    return int(function.cache_info().misses)


def _table(function: PyObject) -> PyObject:
    """Return the dict of a `functools` cache, whose keys hold the arguments, oldest first."""
    parts = gc.get_referents(function)
    return [part for part in parts if class_of(part) is dict and part is not vars(function)][-1]


def _keyword_mark() -> object:
    """Return the object that precedes the keyword arguments in the key of a `functools` cache."""
    function = cache(dict[str, None])
    function(name=None)
    return next(iter(_table(function)))[0]


_KEYWORD_MARK: Final = _keyword_mark()


def _compute_again(function: PyObject, key: PyObject) -> object:
    """Call the function behind a `functools` cache, with the arguments that a key holds.

    The key of `f(1, b=2)` is `(1, mark, "b", 2)`, followed by `int, int` if the cache is typed.
    That of `f(1)` is just `1`, unless it is typed.
    """
    parts = key if type(key) is tuple else (key,)
    mark = [*map(id, parts), id(_KEYWORD_MARK)].index(id(_KEYWORD_MARK))
    positional, pairs = parts[:mark], parts[mark + 1 :]
    if function.cache_parameters()["typed"]:
        if pairs:
            pairs = pairs[: (len(pairs) - mark) // 3 * 2]
        else:
            positional = parts[: mark // 2]
    keywords = dict(zip(pairs[::2], pairs[1::2], strict=True))
    return function.__wrapped__(*positional, **keywords)


def _cached_values(function: PyObject, known: int = 0) -> list[PyObject]:
    """Return a `functools` cache's values, at least those after the first `known` misses.

    Only the garbage collector can list them: an unbounded cache has them in a dict, and any other
    refers to them itself, beside a dict of its links.
    """
    info = function.cache_info()
    if not info.currsize:
        return []
    parts: list[PyObject] = [
        part for part in gc.get_referents(function) if part is not vars(function)
    ]
    table = _table(function)
    if info.maxsize is None:
        # Each miss appends a value.  If the count has not grown, the cache was cleared: take all.
        new = info.misses - known if info.misses > known else None
        return [*islice(reversed(table.values()), new)][::-1]  # oldest first
    del parts[[*map(id, parts)].index(id(table))]  # `remove` would call the values' `__eq__`.
    return parts


def _named_results(function: PyObject, values: Iterable[PyObject]) -> list[Named]:
    return [(value, f"{function.__name__}(...)") for value in values]


class ObjectWatcher:
    """Watches one object at a time."""

    def __init__(
        self, description: SpecDescription, modules: ModuleKinds, caches: InstalledCaches
    ) -> None:
        self._observations = description.observations
        self._modules, self._caches = modules, caches
        self.constants: dict[int, Named] = {}
        """The containers, functions and instances that `watch` has been given, by `id`."""
        self.has_met_cache = False
        """Whether it has met a `functools` cache or a `cached_property`."""

    def is_watched_only_if_named(self, obj: PyObject) -> bool:
        """Return whether an object is to be watched only if some code may name it.

        The snapshot's first search, from all the user's globals, stops at such an object.  Its
        second search follows the names in the spec's code, and does not ask.
        """
        if is_a(obj, (type, FunctionType)):
            return obj.__module__ not in self._modules.watched_whole
        known = (Enum, tuple, frozenset, Map, SimpleNamespace, CellType)
        return not (
            class_of(obj).__module__ in self._modules.user
            or class_of(obj) is object
            or is_a(obj, (*known, UserDict, UserList, *_WRAPPERS, *_CONTAINERS))
        )

    def watch(self, obj: PyObject, name: str, copies: ShallowCopies) -> list[Named]:
        """Add an object to `copies`, and return those that it refers to.  Raises: `Unfreezable`.

        Each call adds another copy, so the caller must remember which objects it has passed.
        """
        # The `_visit` generators add to `copies` as they go, so each must run to its end.
        return [*self._visit(obj, name, copies)]

    def _visit(self, obj: PyObject, name: str, copies: ShallowCopies) -> Iterator[Named]:
        """Watch an object, and yield those that it refers to.  Raises: `Unfreezable`.

        Containers precede enums, since a member may also be a tuple.  The last case takes every
        kind that is not listed, so an unknown object is watched or refused.  Only an inert object
        or a leaf, such as a number, is skipped there.
        """
        cls = class_of(obj)
        if self._modules.is_watched(cls.__module__):
            yield cls, cls.__name__
        if is_a(obj, (*_WRAPPERS, singledispatchmethod)):
            self.has_met_cache |= is_a(obj, cached_property)
            yield from ((getattr(obj, attribute, None), name) for attribute in _WRAPPED)
        elif is_a(obj, type):
            if self._modules.is_watched(obj.__module__):
                yield from _visit_class(obj, name, copies)
        elif is_annotate_function(obj) or obj is sys.modules:
            return  # They lead to the namespaces of classes and modules, which are watched as such.
        elif is_a(obj, FunctionType):
            if obj.__module__ in self._modules.user or not is_trusted(obj.__module__):
                yield from self._visit_function(obj, name, copies)
        elif is_a(obj, (tuple, frozenset, Map, MappingProxyType, *_CONTAINERS)):
            yield from self._visit_container(obj, name, copies)
        elif is_a(obj, Enum):
            self.constants.setdefault(id(obj), (obj, name))
            yield obj.value, f"{name}.value"
            if self._modules.is_watched(cls.__module__):
                yield from _visit_attributes(obj, name, copies)
        elif leaf_key(obj) is None and not self._is_inert(obj):
            yield from self._visit_instance(obj, name, copies)

    def _is_inert(self, obj: PyObject) -> bool:
        """Return whether an object is taken to have no state that could affect the spec."""
        module = class_of(obj).__module__
        return (
            is_a(obj, _INERT_CLASSES)
            or (module.partition(".")[0] in INERT_PACKAGES and module not in self._modules.user)
            or (is_a(obj, (TextIOWrapper, BufferedReader)) and (obj.closed or not obj.readable()))
            or any(obj is stream for stream in (sys.stdout, sys.stderr))
            # These are the descriptors for the fields of named tuples and of `ctypes` structures.
            or class_of(obj).__name__ in {"_tuplegetter", "CField"}
        )

    def _visit_container(self, obj: PyObject, name: str, copies: ShallowCopies) -> Iterator[Named]:
        self.constants.setdefault(id(obj), (obj, name))
        # A lookup table is a global `defaultdict` that functions only subscript.  A read may add a
        # default to it, but `find_lookup_tables` has shown that nothing can observe that.
        if is_a(obj, _CONTAINERS) and name not in self._observations.lookup_tables:
            copies.watch(obj, name, obj)
        elif is_a(obj, MappingProxyType):
            copies.probe(name, lambda: [*obj.items()], Site(obj))
        if self._modules.is_watched(class_of(obj).__module__) and hasattr(obj, "__dict__"):
            yield from _visit_attributes(obj, name, copies)
        for key, item in obj.items() if is_a(obj, Mapping) else enumerate(obj):
            yield key, f"a key of {name}"
            is_indexed = is_a(key, (int, str, Sort)) and not is_a(obj, (set, frozenset))
            yield item, f"{name}[{key!r}]" if is_indexed else f"{name}[...]"

    def _visit_function(
        self, function: FunctionType, name: str, copies: ShallowCopies
    ) -> Iterator[Named]:
        """Watch a function's attributes, and yield what it keeps: defaults and closure cells."""
        self.constants.setdefault(id(function), (function, name))
        yield getattr(function, "__wrapped__", None), name
        if function.__globals__.get("__name__") in _WRAPPING_MODULES:
            self.has_met_cache |= "cache_info" in vars(function)
            copies.watch(function, f"{name}.", vars(function))
            yield from ((overload, name) for overload in getattr(function, "registry", {}).values())
            return
        self._caches.may_be_cleared |= "cache_clear" in dict(code_words(function.__code__))
        # A package has thousands of functions, so skip those that are unlikely to gain attributes.
        code = function.__code__
        names_itself = code.co_name in (*code.co_names, *code.co_freevars)
        if vars(function) or names_itself or function.__module__ in self._modules.watched_whole:
            yield from _visit_attributes(function, name, copies)
        defaults = (*(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values())
        yield from ((default, f"a default argument of {name}") for default in defaults)
        if is_generated(function) and is_special(function.__name__):
            return  # `dataclass` has generated it.
        cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
        yield from ((cell, variable) for variable, cell in cells if variable != "__class__")

    def _visit_instance(self, obj: PyObject, name: str, copies: ShallowCopies) -> Iterator[Named]:
        # To compare one creates a child mock, and so on without end.
        if is_a(obj, getattr(sys.modules.get("unittest.mock"), "MagicMixin", ())):
            problem = f"changes to `{name}`, a `{class_of(obj).__name__}`, cannot be detected"
            raise Unfreezable(problem, "create it within the step, or use a plain function")
        try:
            shape, children = decompose(obj, keeps_caches=True)
        except UnsupportedObject:
            yield from self._visit_opaque(obj, name, copies)
            return
        self.constants.setdefault(id(obj), (obj, name))
        if not shape.is_frozen or self._observations.writes_frozen_objects:
            is_plain = shape.base is object and shape.cls.__dictoffset__
            # A copy of `__dict__` is cheaper than a probe, if all the contents are there.
            if is_plain and len(attributes_of(obj)) == len(children):
                copies.watch(obj, name, attributes_of(obj))
            elif shape.base is CellType and children and is_a(children[0], (int, float, count)):
                copies.watch_counter(obj, name, "cell_contents")
            elif shape.has_only_slots:
                copies.probe(name, partial(attrgetter("__class__", *shape.names), obj), Site(obj))
            else:
                copies.probe(name, lambda: decompose(obj, keeps_caches=True), Site(obj))
        # The private attributes of an installed class would mean nothing in a diagnostic.
        is_users = shape.cls.__module__ in self._modules.user
        names = [name if key[0] == "_" and not is_users else f"{name}.{key}" for key in shape.names]
        # The contents come before the attributes, and go by the name of the object itself.
        item_names = [name] * (len(children) - len(names))
        yield from zip(children, item_names + names, strict=True)

    def _visit_opaque(self, obj: PyObject, name: str, copies: ShallowCopies) -> Iterable[Named]:
        """Watch an object that cannot be decomposed.  Raises: `Unfreezable` if there is no way."""
        if is_a(obj, (types.BuiltinMethodType, types.MethodWrapperType)):
            self._caches.may_be_cleared |= obj.__name__ == "cache_clear"
            return [(obj.__self__, name)]
        # This is a cache that `tier_runtime/caches.py` has not replaced.  If it is the user's, any
        # call counts as a change.  If it is installed code's, only the values in it are watched.
        if hasattr(obj, "cache_info"):
            self.has_met_cache = True
            if obj.__module__ in self._modules.user:
                copies.probe(name, obj.cache_info, Site(obj))
            elif (
                self._modules.is_watched(obj.__module__) and class_of(obj).__module__ == "functools"
            ):
                values = self._caches.add(obj)
                return [(getattr(obj, "__wrapped__", None), name), *values]
        elif is_a(getattr(obj, "mapping", None), MappingProxyType):  # a view of a dict
            return [(obj.mapping, name)]
        # Instrumented code makes a subclass, in `tier_runtime/control.py`.
        elif is_a(obj, count) and class_of(obj).__module__ == "itertools":
            copies.watch_counter(CountProgress(obj), name, "progress")
        elif class_of(obj) is Context and not self._observations.reads_decimal_flags:
            copies.probe(name, lambda: _settings(obj), Site(obj))
        elif not copies.probe_opaque(obj, name):
            problem = f"changes to `{name}`, a `{class_of(obj).__name__}`, cannot be detected"
            if class_of(obj).__name__ == "lazy_import":
                raise Unfreezable(problem, "import it without `lazy` or `__lazy_modules__`")
            raise Unfreezable(problem, "model it with plain data in a field of the spec")
        return []


def _settings(context: Context) -> str:
    """Describe a context without its flags, which any arithmetic may set."""
    (copy := context.copy()).clear_flags()
    return repr(copy)


def _visit_class(cls: type, name: str, copies: ShallowCopies) -> Iterator[Named]:
    yield from _visit_attributes(cls, name, copies)
    if issubclass(cls, Enum):
        yield from variables(cls.__members__, f"{name}.")
    # Only the generated `__init__` calls these, and its closure is not visited.
    for field in vars(cls).get("__dataclass_fields__", {}).values():
        if callable(field.default_factory):
            yield field.default_factory, f"the default factory of {name}.{field.name}"
    yield from ((base, base.__name__) for base in cls.__bases__)


def _visit_attributes(obj: PyObject, name: str, copies: ShallowCopies) -> Iterator[Named]:
    prefix = f"{name}."  # The dot has `copies` report each attribute by its own name.
    copies.watch(obj, prefix, attributes_of(obj))
    return variables(attributes_of(obj), prefix)


def last_attribute(name: str) -> str:
    """Return the attribute in which a child is held: `limits` for the name `Config.limits`."""
    return name.rpartition(".")[2]


def variables(namespace: Mapping[str, object], prefix: str) -> Iterator[Named]:
    """Yield the variables of a namespace, without special names such as `__builtins__`.

    Special methods are kept, since they are code that may name globals.
    """
    return (
        (obj, prefix + name)
        for name, obj in namespace.items()
        if not is_special(name) or is_a(obj, (FunctionType, *_WRAPPERS))
    )
