"""Check the presumption that no run changes the members that a default shares with the globals.

With `pending = list(STATES)`, states refer to the very objects of `STATES` (`find_members` in
`lang/defaults.py`).  After `self.pending[0].is_up = True`, the command starts again with copies in
that field (`restarted` in `runner/spec_loading.py`).

The groups of `globals_snapshot.py` watch these objects too, but do not suffice.  They take a
library's change for a cache, ignore a new `cached_property`, and cannot undo a change to a slot,
which a library would keep beyond the restart.  So this compares by identity, and undoes everything.

This concerns instances of the user's or a library's classes, in any container, that code also
reaches through a global or another field.  A trace shows those without `__eq__` by name, as
`STATES[0]`.

A member with its own name, as in `accounts = [FIRST]`, gets a copy only if code merely reads its
data attributes.  A change to it is an error (MC402) if code may apply `is` to objects, if the field
also has items of `STATES`, or if the field's members are copied anyway, for one of the last three
reasons that MC413 lists.

The tests are in `tests/verdicts/test_default_members.py`.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import chain, starmap
from operator import is_
from types import MemberDescriptorType
from typing import Final

from modelcheck.engines.python.tier.watching.shallow_copies import ShallowCopies
from modelcheck.lang.defaults import MUTABLE_COLLECTIONS, is_plain_instance, parts_of
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.structure import PyObject

_UNSET: Final = object()


class SharedMembers:
    """The members of one field, with the contents that all their parts have at the start."""

    def __init__(self, members: Iterable[PyObject]) -> None:
        parts = [*parts_of(members)]
        self._collections = [part for part in parts if is_a(part, MUTABLE_COLLECTIONS)]
        self._dicts = [part for part in parts if is_a(part, dict)]
        self._copies = ShallowCopies()
        for collection in self._collections:
            self._copies.watch(collection, "a member", collection)
        instances = filter(is_plain_instance, parts)
        self._slots = [(obj, slot) for obj in instances for slot in _slots(type(obj))]
        self._slot_values = [_read(*place) for place in self._slots]
        self._lengths, self._items = [*map(len, self._collections)], [*self._current_items()]

    def _current_items(self) -> Iterable[PyObject]:
        values = chain.from_iterable(map(dict.values, self._dicts))
        return chain(*self._collections, values, starmap(_read, self._slots))

    def have_changed(self) -> bool:
        """Return whether any part now holds other objects."""
        lengths = [*map(len, self._collections)]
        return lengths != self._lengths or not all(map(is_, self._items, self._current_items()))

    def restore(self) -> None:
        """Undo all changes."""
        self._copies.restore()
        for (obj, slot), value in zip(self._slots, self._slot_values, strict=True):
            if _read(obj, slot) is value:
                continue
            if value is _UNSET:
                slot.__delete__(obj)
            else:
                slot.__set__(obj, value)


def _slots(cls: type) -> list[PyObject]:
    """Return the descriptors of what an instance has outside its `__dict__`."""
    attributes = chain.from_iterable(vars(base).values() for base in cls.__mro__)
    slots = [each for each in attributes if is_a(each, MemberDescriptorType)]
    return [vars(object)["__class__"], *slots]


def _read(obj: PyObject, slot: PyObject) -> PyObject:
    try:
        return slot.__get__(obj)
    except AttributeError:
        return _UNSET
