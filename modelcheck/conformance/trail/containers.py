"""Journalling proxies of `set`, `dict`, `defaultdict`, `Counter` and `list`."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import ItemsView, Iterable, Iterator, KeysView, Mapping, Sequence, ValuesView
from typing import Self

from modelcheck.conformance.search.list_index import ListIndex
from modelcheck.conformance.trail.journal import ABSENT, Box, Journal, Shape, Tracked, Write
from modelcheck.lang.order import class_of, in_order
from modelcheck.logs.events import matches
from modelcheck.tier_runtime.structure import PyObject


class TrackedSet(Tracked):
    """A `set`, with a location for each possible member."""

    __slots__ = ()
    builtin = set

    def plain(self) -> set[object]:
        return set(self.contents())

    def write_back(self, changed: set[object], /) -> None:
        self.difference_update(self.data - changed)
        self.update(changed - self.data)

    def normalise(self) -> None:
        for member in self.saved:
            if member in self.data and (stored := self.shape.adopt_key(member)) is not member:
                self.data.remove(member)
                self.data.add(stored)

    def swap(self, key: object, value: PyObject, /) -> PyObject:
        previous = key if key in self.data else ABSENT
        self.order = None
        if value is ABSENT:
            self.data.discard(key)
        else:
            self.data.add(self.shape.adopt_key(key))
        return previous

    def commit(self, writes: list[Write]) -> None:
        for member, old in self.saved.items():
            if (old is ABSENT) == (member in self.data):
                writes.append((self, member, old, True))
        self.saved = None

    def select(self, pattern: object) -> list[object]:
        """Return the members that match `pattern`, without reading the others."""
        self.journal.scans.append((self.id, pattern))
        return [member for member in self.data if matches(pattern, member)]

    def __contains__(self, member: PyObject) -> bool:
        is_member = member in self.data
        self.read((self.id, frozenset(member) if class_of(member) is set else member))
        return is_member

    def add(self, member: object) -> None:
        self.read((self.id, member))
        if member not in self.data:
            self.save(member, ABSENT)
            self.data.add(member)
            self.order = None

    def discard(self, member: object) -> None:
        if member in self:
            self.save(member, member)
            self.data.remove(member)
            self.order = None

    def remove(self, member: object) -> None:
        if member not in self.data:
            self.read((self.id, member))
            raise KeyError(member)
        self.discard(member)

    def update(self, *others: Iterable[object]) -> None:
        for other in others:
            for member in list(other):
                self.add(member)

    def difference_update(self, *others: Iterable[object]) -> None:
        for other in others:
            for member in list(other):
                self.discard(member)

    def __ior__(self, other: Iterable[object]) -> Self:
        if not isinstance(other, (set, frozenset)):
            return NotImplemented
        self.update(other)
        return self

    def __isub__(self, other: Iterable[object]) -> Self:
        if not isinstance(other, (set, frozenset)):
            return NotImplemented
        self.difference_update(other)
        return self

    def __ge__(self, other: Iterable[object]) -> bool:
        return all(member in self for member in in_order(other))


class TrackedDict(Tracked):
    """A `dict`, with a location for each possible key."""

    __slots__ = ()
    builtin = dict

    def plain(self) -> PyObject:
        return {key: self[key] for key in self}

    def contents(self) -> PyObject:
        self.journal.reads += [(self.id, key) for key in self.data]
        return super().contents()

    def write_back(self, changed: Mapping[object, object], /) -> None:
        for key in self.data.keys() - changed.keys():
            del self[key]
        for key, item in changed.items():
            self[key] = item

    def normalise(self) -> None:
        data = self.data
        for key, old in self.saved.items():
            item = data.get(key, ABSENT)
            if item is not old and item is not ABSENT:
                item = self.adopt(key, item)
                if old is ABSENT:
                    del data[key]
                    key = self.shape.adopt_key(key)  # noqa: PLW2901  # an equal key
                data[key] = item

    def adopt(self, _key: object, item: PyObject, /) -> PyObject:
        """Return the form in which the item of a key is stored."""
        return self.shape.adopt_item(item)

    def swap(self, key: object, value: PyObject, /) -> PyObject:
        previous = self.data.get(key, ABSENT)
        if value is ABSENT:
            self.data.pop(key, None)
            self.order = None
        elif previous is ABSENT:
            self.data[self.shape.adopt_key(key)] = value
            self.order = None
        else:
            self.data[key] = value
        return previous

    def commit(self, writes: list[Write]) -> None:
        for key, old in self.saved.items():
            new = self.data.get(key, ABSENT)
            changes_keys = old is ABSENT or new is ABSENT
            if new is not old and (changes_keys or isinstance(new, Tracked) or new != old):
                writes.append((self, key, old, changes_keys))
        self.saved = None

    def missing(self, key: object) -> PyObject:
        """Return the item of a key that is absent."""
        raise KeyError(key)

    def __getitem__(self, key: object) -> PyObject:
        self.read((self.id, key))
        item = self.data.get(key, ABSENT)
        if item is ABSENT:
            return self.missing(key)
        if type(item) is Box:
            self.save(key, item)
            item = self.data[key] = item.codec.thaw(item.frozen)
        return item

    def __setitem__(self, key: object, item: object) -> None:
        self.read((self.id, key))
        old = self.data.get(key, ABSENT)
        if item is not old:
            self.save(key, old)
            self.data[key] = item
            if old is ABSENT:
                self.order = None

    def __delitem__(self, key: object) -> None:
        self.read((self.id, key))
        self.save(key, self.data.pop(key))
        self.order = None

    def __contains__(self, key: object) -> bool:
        self.read((self.id, key))
        return key in self.data

    def get(self, key: object, default: object = None) -> PyObject:
        return self[key] if key in self else default

    def setdefault(self, key: object, default: object = None) -> PyObject:
        if key not in self:
            self[key] = default
        return self[key]

    def pop(self, key: object, default: object = ABSENT) -> PyObject:
        item = self.get(key, default)
        if key in self.data or default is ABSENT:
            TrackedDict.__delitem__(self, key)
        return item

    def keys(self: PyObject) -> KeysView[object]:
        return KeysView(self)

    def values(self: PyObject) -> ValuesView[object]:
        return ValuesView(self)

    def items(self: PyObject) -> ItemsView[object, object]:
        return _Items(self)


class _Items(ItemsView[object, object]):
    _mapping: PyObject

    def __contains__(self, pair: PyObject) -> bool:
        return pair[0] in self._mapping and super().__contains__(pair)  # no default is looked up


class FastLookupDict(TrackedDict):
    """A `dict` without boxed items, whose lookups are those of the built-in class: unjournalled."""

    __slots__ = ("__getitem__",)

    def __init__(self, data: PyObject, shape: Shape, journal: Journal) -> None:
        """Take ownership of `data`."""
        super().__init__(data, shape, journal)
        self.__getitem__ = data.__getitem__

    def __iter__(self) -> Iterator[PyObject]:
        return super().__iter__() if self.order is None else iter(self.order)


class TrackedDefaultDict(TrackedDict):
    """A `defaultdict`."""

    __slots__ = ()
    builtin = defaultdict

    def plain(self) -> PyObject:
        return defaultdict(self.shape.default, super().plain())

    def missing(self, key: object) -> PyObject:
        item = self[key] = self.shape.default()
        return item


class TrackedCounter(TrackedDict):
    """A `Counter`, whose zero counts are dropped after each step."""

    __slots__ = ()
    builtin = Counter

    def plain(self) -> PyObject:
        return Counter(super().plain())

    def normalise(self) -> None:
        for key in self.saved:
            if self.data.get(key) == 0:
                self.swap(key, ABSENT)
        super().normalise()

    def missing(self, key: object) -> PyObject:
        return 0

    def __delitem__(self, key: object) -> None:
        self.pop(key, None)


class TrackedList(Tracked):
    """A `list` of immutable items, as one location whose values are an index and the rest."""

    __slots__ = ("_index",)
    builtin = list

    def __init__(self, data: PyObject, shape: Shape, journal: Journal) -> None:
        """Take ownership of `data`."""
        super().__init__(data, shape, journal)
        self._index = ListIndex()

    def plain(self) -> list[object]:
        return list(self.contents())

    def contents(self) -> PyObject:
        if self.shape.field in self.journal.monotone_fields:
            self.journal.monotone_reads.append((self.id, None))
        else:
            self.read((self.id, None))
        return self.data

    def write_back(self, changed: list[object], /) -> None:
        if changed != self.data:
            self._change_from(0)[:] = changed

    def normalise(self) -> None:
        self.shape.check(self.data)
        start = self.saved[None][0]
        self._index.truncate(self.data, start)
        self.data[start:] = map(self.shape.adopt_item, self.data[start:])

    def swap(self, _key: object, value: PyObject, /) -> PyObject:
        start, rest = value
        previous = self.data[start:]
        self._index.truncate(self.data, start)
        self.data[start:] = rest
        return start, previous

    def commit(self, writes: list[Write]) -> None:
        start, rest = old = self.saved[None]
        if self.data[start:] != rest:
            writes.append((self, None, old, False))
        self.saved = None

    def _change_from(self, index: int) -> list[object]:
        """Return `data`, having saved its items from a non-negative index."""
        data = self.contents()
        self._index.truncate(data, index)
        self.save(None, (len(data), []))
        start, rest = self.saved[None]
        if index < start:
            self.saved[None] = index, data[index:start] + rest
        return data

    def __len__(self) -> int:
        return len(self.contents())

    def __iter__(self) -> Iterator[PyObject]:
        return iter(self.contents())

    def __contains__(self, item: object) -> bool:
        positions = self._index.positions(self.contents(), item)
        return item in self.data if positions is None else bool(positions)

    def count(self, item: object, /) -> int:
        positions = self._index.positions(self.contents(), item)
        return self.data.count(item) if positions is None else len(positions)

    def index(self, item: object, /, *limits: int) -> int:
        positions = self._index.positions(self.contents(), item)
        return positions[0] if positions and not limits else self.data.index(item, *limits)

    def __getitem__(self, index: PyObject) -> PyObject:
        if isinstance(index, int) and index < 0:  # An append changes the item, so it races.
            self.read((self.id, None))
        return self.contents()[index]

    def __setitem__(self, index: PyObject, item: PyObject) -> None:
        self._change_from(0)[index] = item

    def __delitem__(self, index: PyObject) -> None:
        del self._change_from(0)[index]

    def append(self, item: object) -> None:
        self._change_from(len(self.data)).append(item)

    def extend(self, items: Iterable[object]) -> None:
        added = list(items)
        self._change_from(len(self.data)).extend(added)

    def pop(self, index: int = -1) -> PyObject:
        return self._change_from(max(0, len(self.data) + index) if index < 0 else index).pop(index)

    def __iadd__(self, items: Iterable[object]) -> Self:
        self.extend(items)
        return self


# For the patterns of `match`.
Mapping.register(TrackedDict)  # pyright: ignore[reportAttributeAccessIssue]  # pyrefly: ignore[missing-attribute]  # from `ABCMeta`
Sequence.register(TrackedList)  # pyright: ignore[reportAttributeAccessIssue]  # pyrefly: ignore[missing-attribute]  # from `ABCMeta`
