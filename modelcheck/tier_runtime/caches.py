"""Versions of the caching decorators of `functools` that report each use of a cached value.

A cache outlives the step that fills it, but is not part of the state.  The search takes steps from
unrelated states one after another, so a cache could carry information between behaviours, and hide
a violation.  It is harmless only if a hit gives what a new call would give.

This module collects the evidence, and `engines/python/tier/watching/globals_monitor.py` judges it.
A `CacheMonitor` has two phases:

1. While the spec's file is executed, it has no listeners.
   `compiler/python_tier/instrumentation.py` has rewritten `@lru_cache(8)` to
   `@__caches__.decorator(lru_cache)(8)`, which installs our version.
2. A `GlobalsMonitor` then calls `subscribe`, and is given the `CacheEntry` of every call.

The invariant is that each cached value reaches the spec through `CacheMonitor.use`, on a hit as on
a miss.  The listener checks a value for changes only after the runs that have reported it, so a
value that took another way could be mutated unnoticed.

For example:

    @cache
    def peers(node):
        return [other for other in Node if other != node]

The first step that calls `peers(a)` creates an entry.  The listener checks that `a` is immutable,
and copies the list.  A later step runs `peers(a).pop()`.  That hit reports the same entry, the list
differs from its copy when the step ends, and the spec is rejected.

The flags of `CacheEntry` report two subtler ways in which earlier calls can affect a result.  The
tests are in `tests/verdicts/test_python_tier.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from dataclasses import dataclass
from functools import cache, cached_property, lru_cache, partial, wraps
from typing import Final

from modelcheck.lang.order import class_of
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.structure import PyObject

CACHE_NAMES: Final = frozenset({"cache", "lru_cache", "cached_property"})
"""The names of the decorators that `CacheMonitor.decorator` replaces."""

_DEFAULT_MAXSIZE: Final = 128
"""The default of `functools.lru_cache`."""


@dataclass(eq=False)
class CacheEntry:
    """A call of a cached function, and its result.  Listeners tell entries apart by identity."""

    name: str
    """The name of the function, for diagnostics."""
    arguments: tuple[PyObject, ...]
    """The positional and keyword arguments of the call that created the entry."""
    result: PyObject
    is_ambiguous: bool = False
    """Whether equal arguments, such as `1` and `1.0`, would have had another result.

    The cached result then depends on which call came first, so the spec is rejected.
    """
    may_be_evicted: bool = False
    """Whether CPython's cache might have dropped the entry, and computed a new object.

    The spec is then rejected if it could tell that object from `result` by identity.
    """


class CacheMonitor:
    """The caches of one execution of a spec's file."""

    def __init__(self, control: StepControl) -> None:
        self.control = control
        self._listeners: list[Callable[[CacheEntry], None]] = []
        self._constant_ids: list[Container[int]] = []
        self.presumed_constants: set[int] = set()
        """The `id`s of the constants that may be changed, since the search then starts again."""
        self.misses: list[Callable[[], object]] = []
        """For each entry since the first subscription, a call that computes its value again."""

    def subscribe(
        self, listener: Callable[[CacheEntry], None], constant_ids: Container[int]
    ) -> None:
        """Report each later use of a cached value to `listener`, which may raise to reject it.

        `constant_ids` has the `id`s of the objects that the globals and the caches hold. It is not
        copied, since the caller goes on adding to it. A subscription is never cancelled.

        Requires: the spec's file has been executed. A cache that is created after the first
        subscription is taken to be local to a step, and is not monitored.
        """
        self._constant_ids.append(constant_ids)
        self._listeners.append(listener)

    @property
    def _is_searching(self) -> bool:
        """Whether the file has been executed, so that a caller is a step or a claim."""
        return bool(self._listeners)

    def decorator(self, original: PyObject) -> PyObject:
        """Return the monitored version of a caching decorator, and any other object as it is.

        The instrumentation goes by name, so `original` may be the user's own `cache`.
        """
        if self._is_searching:  # A cache that a step creates ends with that step.
            return original
        if original is cached_property:
            return partial(_CachedProperty, self)
        if original is cache:
            return self._lru_cache(None)
        return self._lru_cache if original is lru_cache else original

    def is_shared(self, obj: PyObject) -> bool:
        """Return whether an object outlives a step: it is interned, or it is a constant.

        An *interned* object is a deeply immutable one that all states share. `control.keys` has the
        `id`s of those.
        """
        if id(obj) in self.presumed_constants:
            return False
        return any(id(obj) in ids for ids in (self.control.keys, *self._constant_ids))

    def note_miss(self, compute: Callable[[], object]) -> None:
        if self._is_searching:
            self.misses.append(compute)

    def use(self, entry: CacheEntry) -> PyObject:
        """Report an entry, and return its result."""
        for listener in self._listeners:
            listener(entry)
        return entry.result

    def _lru_cache(self, maxsize: PyObject = _DEFAULT_MAXSIZE, typed: bool = False) -> PyObject:  # noqa: FBT002
        """Stand in for `functools.lru_cache`, whose signature this must keep."""
        if callable(maxsize):  # `@lru_cache` without parentheses passes the function itself.
            return self._cached(_DEFAULT_MAXSIZE, maxsize, is_typed=typed)
        if maxsize == 0:  # Such a cache stores nothing.
            return lru_cache(0)
        return partial(self._cached, maxsize, is_typed=typed)

    def _cached(self, maxsize: int | None, function: PyObject, *, is_typed: bool) -> PyObject:
        """Return `function` with a monitored cache.

        A search evicts nothing, so that a call has only one result.  Which entries CPython would
        evict depends on the behaviour, so after an overflow we assume that it could be any.

        The cache's mutable state must stay in closures of this module.  `object_watcher.py` does
        not look into those (`_WRAPPING_MODULES`), so it does not take a new entry for a changed
        global.  `test_a_cache_is_accepted_only_if_it_cannot_be_stale` tests the two together.
        """
        name = getattr(function, "__qualname__", repr(function))
        sort_key = self.control.key  # Unlike `==`, it tells `1` from `1.0`.
        # A real `lru_cache` maps the arguments to a slot, so that the same calls hit as in CPython.
        slot_of: PyObject = lru_cache(None, is_typed)(_new_slot)
        unevicted: list[CacheEntry] = []
        capacity = maxsize  # how long `unevicted` may grow; `None` for no limit

        def evict_all() -> None:
            """Handle an overflow, or the spec's call of `cache_clear`."""
            nonlocal capacity
            if self._is_searching:
                # An entry that the search creates later may precede this eviction in some
                # behaviour, so from now on each new entry is marked at once.
                capacity = 0
            else:
                slot_of.cache_clear()
            while unevicted:
                entry = unevicted.pop()
                entry.may_be_evicted = True
                self.use(entry)  # Report it now, since the search may never hit it again.

        @wraps(function)
        def call(*arguments: PyObject, **keywords: PyObject) -> PyObject:
            # `function` is called from here, and not from a helper: it may be recursive, and each
            # further frame per call would lower the depth that it can reach.
            values = (*arguments, *keywords.values())
            slot = slot_of(*arguments, **keywords)
            if not slot:  # a miss
                slot.append(CacheEntry(name, values, function(*arguments, **keywords)))
                unevicted.extend(slot)
                self.note_miss(partial(function, *arguments, **keywords))
            entry = slot[0]
            if not self._listeners:  # The file is still being executed.
                return entry.result
            # A hit may be for arguments that are equal but distinguishable.  Call the function with
            # these too, to see whether the order of the calls matters.
            for cached, given in zip(entry.arguments, values, strict=True):
                if cached is not given and sort_key(cached) != sort_key(given):
                    uncached_result = function(*arguments, **keywords)
                    entry.is_ambiguous |= sort_key(uncached_result) != sort_key(entry.result)
            if capacity is not None and len(unevicted) > capacity:
                evict_all()
            return self.use(entry)

        vars(call).update(
            cache_info=slot_of.cache_info,
            cache_clear=evict_all,
            cache_parameters=partial(dict, maxsize=maxsize, typed=is_typed),
        )
        return call


def _new_slot(*_: object, **__: object) -> list[CacheEntry]:
    """Return the empty list that will hold the entry for some arguments."""
    return []


class _CachedProperty(cached_property[PyObject]):
    """A `cached_property` that treats its value on a shared object as the entry of a cache.

    The original stores the value in the instance.  That is right for an object that belongs to one
    step, but would change a constant or an interned object, which all states share.
    """

    def __init__(self, monitor: CacheMonitor, function: PyObject) -> None:
        super().__init__(function)
        self._monitor = monitor
        self._entries: dict[int, CacheEntry] = {}
        """By the `id` of the shared object, which stays alive for the whole search."""

    def __get__(self, instance: PyObject, owner: PyObject = None) -> PyObject:
        if instance is None or not self._monitor.is_shared(instance):
            return super().__get__(instance, owner)
        if id(instance) not in self._entries:
            name = f"{class_of(instance).__name__}.{self.attrname}"
            self._entries[id(instance)] = CacheEntry(name, (), self.func(instance))
            self._monitor.note_miss(partial(self.func, instance))
        return self._monitor.use(self._entries[id(instance)])
