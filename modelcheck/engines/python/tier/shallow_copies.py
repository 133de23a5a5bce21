"""Detect and undo changes to a group of objects, by a shallow copy of each.

Each mutable object gets its own shallow copy, which together detect a change at any depth.  With
`TABLE = {"a": [1]}`, the module's namespace, the dict and the list are copied.  After
`TABLE["a"].append(2)`, the first two still equal their copies, which hold the same list.  The list
does not, and is reported as `TABLE['a']`.  The check is one `==` of two lists, and is cheap because
unchanged items are identical.  What `==` would miss, such as the order of a dict or the state of an
object written in C, is watched by a *probe*: a function whose result must stay the same.

`globals_snapshot.py` chooses the objects, and asks `changed` after every *run*: one execution of
an action or a claim.  The invariant is that between runs each container equals its copy, and each
probe gives its stored result.  A change that neither shows would leak from one behaviour into
others.  Two such changes are known.  One replaces a built-in value by an equal one, as `0` by
`0.0`; finding it would need a probe of every item.  The other only reorders the attributes of an
object or the variables of a namespace.

`VersionedCopies` may change, if they act as a cache (`cache_audit.py`).  `commit` accepts a
change by taking new copies, which make a *version*, and `install` switches between versions.  A
copy is never mutated, so versions can share it.  A *statistic* is a counter or a log that changes
in every run.  It is reset after each, and `masked` lets the audit show that nothing reads it.

The tests are in `tests/verdicts/test_python_tier.py` and `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

import pickle
import threading
import types
from collections import defaultdict, deque
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from functools import cached_property, partial
from inspect import getgeneratorstate
from itertools import count
from types import FunctionType, GeneratorType, MappingProxyType
from typing import Final, NamedTuple, NoReturn, TypeAlias

from modelcheck.lang.order import class_of, is_a
from modelcheck.runtime.structure import (
    PyObject,
    attributes_of,
)

Version: TypeAlias = dict[int, PyObject]
"""A copy of each container that has been changed, by its index.  It is never mutated."""
ORIGINAL: Final[Version] = {}
"""The version in which nothing has been changed."""

_MAX_VERSIONS: Final = 16
"""How many of the first versions, and of the latest, are kept for the audit."""

_LOCK: Final = type(threading.Lock())
_SHOWN_BY_REPR: Final = (_LOCK, type(threading.RLock()), count)
"""The classes written in C whose `repr` shows their whole state."""
_NUMBERS: Final = frozenset({int, float})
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
    """Code has used the value of a `WriteOnly`, which is the argument."""


class WriteOnly:
    """Stands for any value of a counter or a log.  It can be added to, and counts other uses."""

    def __init__(self) -> None:
        self.reads = 0

    def _add(self, _: object) -> WriteOnly:
        return self

    def _append(self, _: object) -> None:
        pass

    def _read(self, *_: object) -> NoReturn:
        self.reads += 1  # The reader may catch the exception.
        raise StatisticRead(self)

    def __getattribute__(self, name: str) -> PyObject:
        if name not in {"reads", "append", "extend"}:  # `isinstance` asks for `__class__`.
            WriteOnly._read(self)
        return object.__getattribute__(self, name)

    # `count += 1` and `log.append(x)` are allowed.  Python looks up operators on the class, past
    # `__getattribute__`, so each way of reading has to be listed.
    __add__ = __radd__ = __sub__ = _add
    append = extend = _append
    __eq__ = __lt__ = __le__ = __gt__ = __ge__ = __hash__ = __index__ = __repr__ = _read
    __len__ = __getitem__ = __format__ = __neg__ = __abs__ = __round__ = _read
    __mod__ = __mul__ = __truediv__ = __floordiv__ = __and__ = __rshift__ = __pow__ = _read
    __rmod__ = __rmul__ = __rtruediv__ = __rfloordiv__ = __rsub__ = __rpow__ = _read


class _Source(NamedTuple):
    """Where a watched container comes from."""

    owner: PyObject
    """The container itself, or the object whose attributes it has."""
    name: str
    """The expression for the owner, or for a namespace the prefix of its variables."""
    is_namespace: bool
    """Whether the keys are variables, which are reported by their own names."""


class _Variable(NamedTuple):
    """An entry of a watched dict."""

    container: int
    key: PyObject


class ShallowCopies:
    """A group of watched objects.  A container is identified by its index in three parallel lists.

    They are separate so that `changed` can compare `_live` with `_copies` by a single `==`.
    """

    def __init__(self) -> None:
        self._sources: list[_Source] = []
        self._live: list[PyObject] = []
        self._copies: list[PyObject] = []
        """What each of the `_live` containers must equal between runs."""
        self._probes: list[tuple[str, Callable[[], object], object]] = []
        """The name, the function and the earlier result of each probe."""
        self._locks: list[PyObject] = []
        """The watched locks that are not reentrant.  One left locked would block the next run."""
        self._probed: dict[int, int] = {}
        """The index of the container that a probe looks at, by the index of the probe.

        Only the changes that these probes show can be undone, by restoring the container.
        """
        self._ordered: set[int] = set()
        """The indexes of the dicts whose order is probed."""
        self.is_empty = True
        """Whether no container is watched.  Probes do not count."""

    def watch(self, owner: PyObject, name: str, live: PyObject) -> None:
        """Watch `live`, a built-in container that is `owner` itself or has its attributes.

        For a namespace, `name` is the prefix of its variables: empty, or ending in a dot.
        """
        is_namespace = not name or name.endswith(".")
        self._copies.append(live.copy())  # first, since that of a subclass may raise
        self._sources.append(_Source(owner, name, is_namespace))
        self._live.append(live)
        self.is_empty = False
        self._probe_order(len(self._live) - 1)
        first_probe = len(self._probes)
        # An item with its own `__eq__` could be replaced unnoticed, so its identity is probed.
        if is_namespace:
            for key in live:
                if _has_own_eq(live[key]) and not is_special(key):
                    self.probe(name + key, lambda key=key: id(live.get(key)))
        else:
            items = _items(live)  # a live view, not a copy
            if any(map(_has_own_eq, items)):
                collect = set if is_a(live, set) else list
                self.probe(name, lambda: collect(map(id, items)))
        new_probes = range(first_probe, len(self._probes))
        self._probed |= dict.fromkeys(new_probes, len(self._live) - 1)

    def _probe_order(self, index: int) -> None:
        """Watch the order of a dict, which `==` ignores, once it has several entries."""
        live, (owner, name, is_namespace) = self._live[index], self._sources[index]
        if is_namespace or live is not owner or index in self._ordered:
            return
        has_one_order = type(live) in (dict, defaultdict) and len(live) <= 1
        if is_a(live, (dict, MappingProxyType)) and not has_one_order:
            self._ordered.add(index)
            self._probed[len(self._probes)] = index
            self.probe(name, partial(list, live))

    def probe(self, name: str, observe: Callable[[], object]) -> None:
        """Watch the result of a function."""
        self._probes.append((name, observe, _result(observe)))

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
        self.probe(name, observe)
        _, _, result = self._probes[-1]
        return result is not _FAILED

    def changed(self) -> str | None:
        """Return the name of something that differs from its copy, if anything does.

        A container with only harmless changes (`_harmful_change`) gets a new copy instead.
        """
        if not are_equal(self._live, self._copies) and (name := self._changed_container()):
            return name
        for name, observe, before in self._probes:
            if _result(observe) != before:
                return name
        return None

    def _changed_container(self) -> str | None:
        """Return the name of a container or variable that has changed, unless that is harmless."""
        for index, (live, copy) in enumerate(zip(self._live, self._copies, strict=True)):
            if not are_equal(live, copy):
                if name := _harmful_change(self._sources[index], live, copy):
                    return name
                self._copies[index] = live.copy()  # so that the quick comparison passes again
        return None

    def restore(self) -> bool:
        """Undo the changes as far as possible; return whether code can run again, unblocked."""
        self._write_back(range(len(self._live)))
        return not any(lock.locked() for lock in self._locks)

    def _write_back(self, indexes: Iterable[int]) -> None:
        """Give these containers the contents of their copies, in place."""
        for index in indexes:
            owner, live, copy = self._sources[index].owner, self._live[index], self._copies[index]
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

    def _refresh_probes(self) -> None:
        """Take the present result of each probe as its reference, since not all can be undone."""
        self._probes = [(name, observe, _result(observe)) for name, observe, _ in self._probes]


class VersionedCopies(ShallowCopies):
    """The group for libraries, whose changes can be accepted, and undone again later.

    After a run, `GlobalsSnapshot` calls `reset_statistics` and then `changed`, so that a known
    statistic is no change.  If there is one, it calls `commit` and `queue_version`.
    `MethodRunner.examine_change` then repeats the run.  A cache is full by then, so what changes
    again must pass `add_statistics`.  Later, the *audit* (`cache_audit.py`) installs the queued
    versions, and tests that the spec behaves alike in each.
    """

    def __init__(self) -> None:
        super().__init__()
        self._originals: Version = {}
        """The first copy of each container that differs between versions, or holds a statistic."""
        self._statistics: set[_Variable] = set()
        """The variables that hold a counter or a log."""
        self._logs: set[int] = set()
        """The indexes of the lists and deques that are logs."""
        self.fixed_version: Version | None = None
        """The version that is restored after each run, while `cache_audit.py` observes in it."""
        self.first_versions: list[Version] = []
        """The first distinct versions."""
        self.untested_versions: deque[Version] = deque(maxlen=_MAX_VERSIONS)
        """The latest versions, which `cache_audit.py` removes as it tests them."""

    def irreversible_change(self) -> str | None:
        """Return the name of something that has changed, and that `install` could not undo."""
        for position, (name, observe, before) in enumerate(self._probes):
            if position not in self._probed and _result(observe) != before:
                return name
        return None

    def commit(self) -> list[tuple[PyObject, str]] | None:
        """Accept the changes as a new version, and return the new items with their names.

        Nothing watches the contents of those items yet; that is left to the caller.
        Return `None`, and accept nothing, if `install` could not undo some change.
        """
        changed = {
            index
            for index, live in enumerate(self._live)
            if not are_equal(live, self._copies[index])
        }
        for position, (_, observe, before) in enumerate(self._probes):
            if _result(observe) != before:
                if position not in self._probed:
                    return None
                changed.add(self._probed[position])
        added: list[tuple[PyObject, str]] = []
        for index in sorted(changed):
            live, copy = self._live[index], self._copies[index]
            _, name, is_namespace = self._sources[index]
            self._originals.setdefault(index, copy)
            self._copies[index] = live.copy()
            self._probe_order(index)
            known = {*map(id, _items(copy))}
            if is_namespace:
                named = [(live[key], name + key) for key in live if not is_special(key)]
            else:
                named = [(item, f"{name}[...]") for item in _items(live)]
            added += [(item, path) for item, path in named if id(item) not in known]
        self._refresh_probes()
        return added

    def rebase(self) -> None:
        """Take the present contents for the current version, since no run has made the changes.

        `runs.py` calls this before it computes initial states, because the spec's file may have
        been executed again since the copies were taken.
        """
        self._copies = [live.copy() for live in self._live]
        self._refresh_probes()

    def add_statistics(self, before: Version, holders: Callable[[PyObject], set[int]]) -> bool:
        """Record the changes since a version as statistics; return `False` if one is not such.

        `holders` gives the `id`s of the watched objects that refer to an object.  The changes must
        have been committed.  After `False`, some may stay recorded, and the spec must be rejected.
        """
        for index, now in self.version().items():
            old, live = before.get(index, self._originals[index]), self._live[index]
            if are_equal(old, now):
                continue
            if is_a(now, dict) and old.keys() == now.keys():  # perhaps counters
                # Within lists, identical objects are equal without a call of their `==`.
                variables = {
                    _Variable(index, key) for key in now if not are_equal([old[key]], [now[key]])
                }
                if any(type(now[variable.key]) not in _NUMBERS for variable in variables):
                    return False
            elif type(now) in {list, deque}:  # perhaps a log
                variables = self._variables_of(live)
                # A closure, say, could read the log without going through a variable.
                owners = {id(self._sources[variable.container].owner) for variable in variables}
                if not (owners and holders(live) <= owners):
                    return False
                self._logs.add(index)
            else:
                return False
            self._statistics |= variables
            # `masked` changes the dicts of these variables, so `install` must restore them too.
            dicts = {container: self._copies[container] for container, _ in variables}
            self._originals = dicts | self._originals
        return True

    def _variables_of(self, obj: PyObject) -> set[_Variable]:
        """Return the watched variables that hold an object."""
        return {
            _Variable(index, key)
            for index, copy in enumerate(self._copies)
            if is_a(copy, dict)
            for key in copy
            if copy[key] is obj
        }

    def reset_statistics(self) -> None:
        """Undo what a run has added to counters and logs."""
        for index, key in self._statistics:
            live, copy = self._live[index], self._copies[index]
            if key in copy and type(live.get(key)) in _NUMBERS:
                if is_a(live, MappingProxyType):
                    setattr(self._sources[index].owner, key, copy[key])
                else:
                    live[key] = copy[key]
        for index in self._logs:
            self._live[index].clear()
            self._live[index].extend(self._copies[index])

    def masked(self, version: Version, mask: WriteOnly) -> Version:
        """Return a version with `mask` in the place of every counter and log."""
        version = self._originals | version
        for index, key in self._statistics:
            version[index] = {**version[index], key: mask}
        return version

    def version(self) -> Version:
        """Return the version that was last committed or installed."""
        return {index: self._copies[index] for index in self._originals}

    def queue_version(self) -> None:
        """Queue the current version for the audit, unless it is a known one."""
        version = self.version()
        if any(_is_same_version(version, known) for known in self.first_versions):
            return
        # The runs of an audit make versions too, which other orders of steps would reach.  Those
        # are queued only while `first_versions` has room, so an audit cannot feed itself forever.
        if len(self.first_versions) < _MAX_VERSIONS:
            self.first_versions.append(version)
        elif self.fixed_version is not None:
            return
        self.untested_versions.append(version)

    def install(self, version: Version) -> None:
        """Give the containers the contents that they have in a version."""
        for index, original in self._originals.items():
            self._copies[index] = version.get(index, original)
        self._write_back(self._originals)


def _is_same_version(first: Version, second: Version) -> bool:
    """Return whether the containers are equal, and also have their items in the same order."""
    return are_equal(first, second) and are_equal(
        [*map(list, first.values())], [*map(list, second.values())]
    )


def _harmful_change(source: _Source, live: PyObject, copy: PyObject) -> str | None:
    """Name what has changed in a container that differs from its copy, unless it is harmless.

    Harmless are a special name or a new import in a namespace, and a new `cached_property`.
    """
    owner, name, is_namespace = source
    if live is owner and not is_namespace:
        return name
    for key in sorted(live.keys() | copy.keys()):
        if live.get(key, _MISSING) is copy.get(key, _MISSING):
            continue
        if is_namespace:
            is_import = key not in copy and is_a(live[key], types.ModuleType)
            if not (is_special(key) or is_import):
                return name + key
        elif key in copy or type(getattr(class_of(owner), key, None)) is not cached_property:
            return name
    return None


def are_equal(first: PyObject, second: PyObject) -> bool:
    """Compare two containers; they differ if the `==` of an item raises."""
    try:
        return first == second
    except StatisticRead as read:
        read.args[0].reads -= 1  # That was the checker, not the spec.
        return False
    except Exception:  # noqa: BLE001  # user code may raise anything
        return False


def _identities(container: PyObject) -> list[int]:
    """Return the `id`s of the keys and items, to compare contents and order without any `==`."""
    return [*map(id, container), *map(id, _items(container))]


def _items(container: PyObject) -> Iterable[PyObject]:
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
