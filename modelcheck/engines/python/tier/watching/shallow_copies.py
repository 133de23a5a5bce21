"""Detect and undo changes to a group of objects, by a shallow copy of each.

Each mutable object gets its own shallow copy, which together detect a change at any depth.  With
`TABLE = {"a": [1]}`, the module's namespace, the dict and the list are copied.  After
`TABLE["a"].append(2)`, the first two still equal their copies, which hold the same list.  The list
does not, and is reported as `TABLE['a']`.  The check is one `==` of two lists, and is cheap because
unchanged items are identical.  What `==` would miss, such as the order of a dict or the state of an
object written in C, is watched by a *probe*: a function whose result must stay the same.

`globals_snapshot.py` chooses the objects.  `changed` is called after every *run*: one execution of
an action or a claim.  The invariant is that between runs each container equals its copy, and each
probe gives its stored result.  A change that neither shows would leak from one behaviour into
others.  Two such changes are known.  One replaces a built-in value by an equal one, as `0` by
`0.0`; finding it would need a probe of every item.  The other only reorders the attributes of an
object or the variables of a namespace.

`library_versions.py` has a subclass that can accept a change.  Its versions share copies, so a copy
must be replaced, and never mutated.

The tests are in `tests/verdicts/test_python_tier.py` and `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

import pickle
import threading
import types
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from functools import cached_property, partial
from inspect import getgeneratorstate
from itertools import count
from types import FunctionType, GeneratorType, MappingProxyType
from typing import Final, NamedTuple

from modelcheck.engines.python.tier.watching.counter_views import attribute_view
from modelcheck.lang.order import class_of, is_a
from modelcheck.tier_runtime.structure import (
    PyObject,
    attributes_of,
)

_LOCK: Final = type(threading.Lock())
_SHOWN_BY_REPR: Final = (_LOCK, type(threading.RLock()), count)
"""The classes written in C whose `repr` shows their whole state."""
_ENUM_NAMES: Final = frozenset(
    {"_member_map_", "_member_names_", "_value2member_map_", "_new_member_", "_value_repr_"}
    | {"_hashable_values_", "_unhashable_values_", "_unhashable_values_map_", "_boundary_"}
    | {"_name_", "_value_", "_inverted_", "_iter_member_", "_member_type_"}
)
"""The tables and caches of `enum`."""
_FAILED: Final = object()
"""The result of a probe that raises."""
_MISSING: Final = object()


class StatisticRead(Exception):  # no error by itself
    """Code has used the value of a `WriteOnly` (`library_statistics.py`), its argument."""


class _Source(NamedTuple):
    """Where a watched container comes from."""

    owner: PyObject
    """The container itself, or the object whose attributes it has."""
    name: str
    """The expression for the owner, or for a namespace the prefix of its variables."""
    is_namespace: bool
    """Whether the keys are variables, which are reported by their own names."""


class Site(NamedTuple):
    """Where a change has happened: in a variable of `owner`, or for "" in that object itself."""

    owner: PyObject
    attribute: str = ""


class _Probe:
    """A function that observes what `==` would miss, and the result that it must keep giving."""

    def __init__(
        self, name: str, observe: Callable[[], object], site: Site, container: int | None
    ) -> None:
        self.name, self.observe, self.site = name, observe, site
        self.expected = _result(observe)
        self.container = container
        """The index of the container that it observes.  Restoring that container undoes a change.

        It is `None` for any other object, such as a lock, whose changes cannot be undone.
        """


class Mark(NamedTuple):
    """The size of a group at some time, and so the first indexes of what was added later."""

    containers: int
    probes: int


class ShallowCopies:
    """A group of watched objects.  A container is identified by its index in three parallel lists.

    They are separate so that `changed` can compare `live` with `copies` by a single `==`.  They
    only grow, so an index stays valid.  Only this class and its subclass may assign to them.
    """

    def __init__(self) -> None:
        self.sources: list[_Source] = []
        self.live: list[PyObject] = []
        self.copies: list[PyObject] = []
        """What each of the `live` containers must equal between runs."""
        self._probes: list[_Probe] = []
        self._locks: list[PyObject] = []
        """The watched locks that are not reentrant.  One left locked would block the next run."""
        self._ordered: set[int] = set()
        """The indexes of the dicts whose order is probed."""
        self._indexes: dict[int, list[int]] = {}
        self.counters: list[int] = []
        """The indexes of the containers that `watch_counter` has added."""
        self.is_empty = True
        """Whether no container is watched.  Probes do not count."""
        self.sites: dict[str, Site] = {}
        """Where each change that has been reported is, by its name."""
        self.misses: list[Callable[[], object]] = []
        """For each new value of a `cached_property`, a call that computes it again."""

    def watch(self, owner: PyObject, name: str, live: PyObject) -> None:
        """Watch `live`, a built-in container that is `owner` itself or has its attributes.

        For a namespace, `name` is the prefix of its variables: empty, or ending in a dot.
        """
        is_namespace = not name or name.endswith(".")
        self.copies.append(live.copy())  # first, since that of a subclass may raise
        self.sources.append(_Source(owner, name, is_namespace))
        self.live.append(live)
        self.is_empty = False
        index = len(self.live) - 1
        self._indexes.setdefault(id(owner), []).append(index)
        self._probe_order(index)
        self._probe_identities(index)

    def watch_counter(self, owner: PyObject, name: str, attribute: str) -> None:
        """Watch the one attribute of a cell or a `CountProgress` (`counter_views.py`)."""
        self.counters.append(len(self.live))
        self.watch(owner, name, attribute_view(owner, attribute))

    def indexes_of(self, owner: PyObject) -> list[int]:
        """Return the containers that are an object itself, or have its attributes."""
        return self._indexes.get(id(owner), [])

    def _probe_identities(self, index: int) -> None:
        """Watch the identity of items with their own `__eq__`, which may hide a replacement."""
        live, (owner, name, is_namespace) = self.live[index], self.sources[index]
        if is_namespace:
            for key in live:
                if _has_own_eq(live[key]) and not is_special(key):
                    self.probe(
                        name + key, lambda key=key: id(live.get(key)), Site(owner, key), index
                    )
        else:
            items = items_of(live)  # a live view, not a copy
            if any(map(_has_own_eq, items)):
                collect = set if is_a(live, set) else list
                self.probe(name, lambda: collect(map(id, items)), Site(owner), index)

    def _probe_order(self, index: int) -> None:
        """Watch the order of a dict, which `==` ignores, once it has several entries."""
        live, (owner, name, is_namespace) = self.live[index], self.sources[index]
        if is_namespace or live is not owner or index in self._ordered:
            return
        has_one_order = type(live) in (dict, defaultdict) and len(live) <= 1
        if is_a(live, (dict, MappingProxyType)) and not has_one_order:
            self._ordered.add(index)
            self.probe(name, partial(list, live), Site(owner), index)

    def probe(
        self, name: str, observe: Callable[[], object], site: Site, container: int | None = None
    ) -> None:
        """Watch the result of a function, which may observe the container with the given index."""
        self._probes.append(_Probe(name, observe, site, container))

    def probe_opaque(self, obj: PyObject, name: str) -> bool:
        """Watch an object of a class that is implemented in C; return whether that is possible."""
        observe: Callable[[], object] = partial(pickle.dumps, obj)
        # A library that imports `_thread` afresh, as eventlet does, has its own such classes.
        kind = f"{class_of(obj).__module__}.{class_of(obj).__name__}"
        if is_a(obj, _SHOWN_BY_REPR) or kind in {"_thread.lock", "_thread.RLock"}:
            observe = partial(repr, obj)
            if is_a(obj, _LOCK):
                self._locks.append(obj)
        elif hasattr(obj, "hexdigest"):
            observe = obj.hexdigest
        elif is_a(obj, ContextVar):
            observe = lambda: pickle.dumps(obj.get(None))  # noqa: E731
        elif is_a(obj, threading.local) or kind == "_thread._local":
            observe = lambda: pickle.dumps(attributes_of(obj))  # noqa: E731
        elif is_a(obj, GeneratorType) and not obj.gi_suspended:
            observe = partial(getgeneratorstate, obj)
        elif class_of(obj).__module__ == "itertools":
            return False  # Only some versions of Python pickle the iterators of `itertools`.
        self.probe(name, observe, Site(obj))
        return self._probes[-1].expected is not _FAILED

    def changed(self) -> str | None:
        """Return the name of something that differs from its copy, if anything does.

        A container with only harmless changes (`_harmful_change`) gets a new copy instead.
        """
        if not are_equal(self.live, self.copies) and (name := self._changed_container(self.copies)):
            return name
        for probe in self._probes:  # `_changed_probes`, inlined for speed
            if _result(probe.observe) != probe.expected:
                self.sites[probe.name] = probe.site
                return probe.name
        return None

    def irreversible_change(self) -> str | None:
        """Return the name of something that has changed, and that `restore` could not undo."""
        return next(
            (probe.name for probe in self._changed_probes() if probe.container is None), None
        )

    def changed_indexes(self) -> set[int] | None:
        """Return the containers that have changed, or `None` if some change cannot be undone."""
        changed = {
            index for index, live in enumerate(self.live) if not are_equal(live, self.copies[index])
        }
        for probe in self._changed_probes():
            if probe.container is None:
                return None
            changed.add(probe.container)
        return changed

    def _changed_probes(self) -> Iterator[_Probe]:
        for probe in self._probes:
            if _result(probe.observe) != probe.expected:
                self.sites[probe.name] = probe.site
                yield probe

    def _changed_container(self, copies: list[PyObject]) -> str | None:
        """Return the name of a container or variable that has changed, unless that is harmless."""
        for index, (live, copy) in enumerate(zip(self.live, copies, strict=True)):
            if not are_equal(live, copy):
                if name := _harmful_change(self.sources[index], live, copy, self.misses):
                    owner, prefix, _ = self.sources[index]
                    self.sites[name] = Site(owner, name.removeprefix(prefix))
                    return name
                copies[index] = live.copy()  # so that the quick comparison passes again
        return None

    def restore(self) -> bool:
        """Undo the changes as far as possible; return whether code can run again, unblocked."""
        self._write_back(range(len(self.live)))
        return not any(lock.locked() for lock in self._locks)

    def _write_back(self, indexes: Iterable[int]) -> None:
        """Give these containers the contents of their copies, in place."""
        for index in indexes:
            owner, live, copy = self.sources[index].owner, self.live[index], self.copies[index]
            if is_a(live, MappingProxyType):  # the attributes of a class
                for key in live.keys() - copy.keys():
                    delattr(owner, key)
                for key, value in copy.items():
                    if live.get(key, _MISSING) is not value:
                        setattr(owner, key, value)
            elif _identities(live) != _identities(copy):
                live.clear()
                if is_a(live, (dict, set)):
                    live.update(copy)
                else:
                    live.extend(copy)
        self._refresh_probes()

    def copy_again(self, index: int) -> list[tuple[PyObject, str]]:
        """Replace the copy of a container, and return the items that it has gained."""
        live, (_, name, is_namespace) = self.live[index], self.sources[index]
        known = {*map(id, items_of(self.copies[index]))}
        self.copies[index] = live.copy()
        self._probe_order(index)
        if is_namespace:
            named = [(live[key], name + key) for key in live if not is_special(key)]
        else:
            named = [(item, f"{name}[...]") for item in items_of(live)]
        return [(item, path) for item, path in named if id(item) not in known]

    def _refresh_probes(self, first: int = 0) -> None:
        """Make each probe from `first` on expect its present result, as not all can be undone."""
        for probe in self._probes[first:]:
            probe.expected = _result(probe.observe)

    def mark(self) -> Mark:
        return Mark(containers=len(self.live), probes=len(self._probes))

    def is_unchanged_after(self, mark: Mark) -> bool:
        """Return whether the containers and probes that were added after `mark` show no change."""
        probes = self._probes[mark.probes :]
        return are_equal(
            (self.live[mark.containers :], [_result(probe.observe) for probe in probes]),
            (self.copies[mark.containers :], [probe.expected for probe in probes]),
        )


def _harmful_change(
    source: _Source, live: PyObject, copy: PyObject, misses: list[Callable[[], object]]
) -> str | None:
    """Name what has changed in a container that differs from its copy, unless it is harmless.

    Harmless are a special name or a new import in a namespace, and a new `cached_property`,
    which is added to `misses`.
    """
    owner, name, is_namespace = source
    if live is owner and not is_namespace:
        return name
    for key in sorted(live.keys() | copy.keys()):  # pyright: ignore[reportArgumentType]
        if live.get(key, _MISSING) is copy.get(key, _MISSING):
            continue
        if is_namespace:
            is_import = key not in copy and is_a(live[key], types.ModuleType)
            if not (is_special(key) or is_import):
                return name + key
        elif key in copy or type(getattr(class_of(owner), key, None)) is not cached_property:
            return name
        else:
            misses.append(partial(getattr(class_of(owner), key).func, owner))
    return None


def are_equal(first: PyObject, second: PyObject) -> bool:
    """Compare two containers; they differ if the `==` of an item raises."""
    try:
        return first == second
    except StatisticRead as read:
        read.args[0].usage.reads -= 1  # That was the checker, not the spec.
        return False
    except Exception:  # noqa: BLE001  # user code may raise anything
        return False


def _identities(container: PyObject) -> list[int]:
    """Return the `id`s of the keys and items, to compare contents and order without any `==`."""
    return [*map(id, container), *map(id, items_of(container))]


def items_of(container: PyObject) -> Iterable[PyObject]:
    """Return a live view of the values of a mapping, or else the container itself."""
    return container.values() if is_a(container, (dict, MappingProxyType)) else container


def _has_own_eq(obj: PyObject) -> bool:
    """Return whether `==` may ignore part of an object, and so miss that it has been replaced."""
    return is_a(class_of(obj).__eq__, FunctionType)


def _result(observe: Callable[[], object]) -> object:
    try:
        return observe()
    except Exception:  # noqa: BLE001  # a class may refuse to be pickled in any way
        return _FAILED


def is_special(name: str) -> bool:
    """Return whether Python or `enum` reserves a name."""
    return (name.startswith("__") and name.endswith("__")) or name in _ENUM_NAMES
