"""Run-time support for a `for` that yields, whose state is a collection and an index.

Such a loop iterates again at each step. That has CPython's meaning only if iterating has no effect,
which is tested here for the classes of the user.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from contextlib import suppress
from types import WrapperDescriptorType

from modelcheck.tier_runtime.failed_guards import fatal
from modelcheck.tier_runtime.structure import UnsupportedObject, decompose, leaf_key


def iteration_keys(collection: Iterable[object]) -> object:
    """Return what must not change while a `for` iterates over a collection; for a list, nothing."""
    iterate = getattr(type(collection), "__iter__", None)
    if iterate in {list.__iter__, tuple.__iter__}:
        return ()
    items = _items(collection)
    if isinstance(collection, (set, frozenset)):
        return frozenset(items)
    # Only these are known to raise at another size, so the length says nothing about the others.
    checks_size = iterate in {dict.__iter__, deque.__iter__}
    return tuple(items) if checks_size else (tuple(items),)


def iteration_length(collection: Iterable[object]) -> int:
    """Return the number of items that a `for` visits, whatever `__len__` says."""
    return len(_items(collection))


def _items(collection: Iterable[object]) -> list[object]:
    """Return the items. Raises: a fatal `TypeError` if iterating has an effect, or fails late."""
    cls = type(collection)
    is_builtin = isinstance(getattr(cls, "__iter__", None), WrapperDescriptorType)
    if is_builtin and not hasattr(cls, "__next__"):
        return list(collection)
    before, items = _contents(collection), list[object]()
    is_repeatable = not hasattr(cls, "__next__")
    try:
        for item in collection if is_repeatable else ():
            items.append(item)
            # Other processes would see a change even if the end of the iteration undoes it.
            is_repeatable &= _contents(collection) == before
    except Exception:
        if not items:
            raise
        is_repeatable = False  # CPython would run the body of the loop first
    if not is_repeatable or _contents(collection) != before:
        message = f"a `for` that yields cannot resume a `{cls.__name__}`: loop over `tuple(...)`"
        raise fatal(TypeError(message))
    return items


def _contents(root: object) -> list[object]:
    """Return a snapshot of an object and of all that it holds, for comparison."""
    objects, contents, seen = [root], list[object](), set[int]()
    for part in objects:  # grows during iteration
        contents.append(key := leaf_key(part))
        if key is None and id(part) not in seen:
            seen.add(id(part))
            with suppress(UnsupportedObject):  # no state can hold it
                shape, children = decompose(part)
                contents += shape, len(children)
                objects += children
    return contents
