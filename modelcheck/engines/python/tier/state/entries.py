"""Probes and edits of the entries of a `dict`, `list` or `set`, as memo tables over heap nodes.

`views.py` records what a run has asked of a container and what it has changed.  This module turns
both into functions of the container's node, with which the cache repeats the run in other states.
They work on `Heap.parts`, without thawing.  Nodes never change, so each function is memoised.

A *probe* asks one question: the entry at a key, whether a key is present, the length, or only the
class.  An *edit* stores, deletes or appends.  Writing values for their nodes:

    the probe ENTRY "a"       {"a": 1, "b": 2} -> 1      {"b": 2} -> ABSENT      [1] -> other class
    the edit STORE "a", 5     {"a": 1, "b": 2} -> {"a": 5, "b": 2}

An edit must give the very node that thawing, changing and freezing the container would give.  So
keys are compared as Python does: `1`, `1.0` and `True` are one key, although they are three nodes.
The first of them to be seen is the *representative* of all three.  A key has none if its equality
is not evidently by value, as with a user's `__eq__` or a NaN.  A container with such a key gets no
view, and a run that uses it reads the whole field.
"""

from __future__ import annotations

from bisect import bisect, insort
from collections.abc import Callable, Hashable, Iterable
from enum import Enum, IntEnum, auto
from functools import partial
from math import isnan
from types import WrapperDescriptorType
from typing import Final, Generic, TypeAlias, TypeVar

from modelcheck.engines.python.tier.state.heap import ABSENT, Heap, Node
from modelcheck.lang.order import class_of, is_a
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject, is_generated

_K = TypeVar("_K", bound=Hashable)
_V = TypeVar("_V")

_MAX_MEMO_SIZE: Final = 1 << 15
_MAX_KEY_DEPTH: Final = 32
"""Comparing deeper keys might exceed the recursion limit."""
_OTHER_CLASS: Final = -1
"""The answer of every probe for a node that it does not apply to."""
_BUILT_IN_EQUALITIES: Final[tuple[object, ...]] = tuple(
    cls.__eq__ for cls in (object, type(None), int, float, str, bytes, tuple, frozenset)
)


Table: TypeAlias = Callable[[Node], int]
"""A memoised function of a container's node."""


class _Memo(dict[_K, _V], Generic[_K, _V]):
    """A dict that computes a missing value, so that a hit runs no Python code."""

    __slots__ = ("_function", "_size")

    def __init__(self, function: Callable[[_K], _V], size: int) -> None:
        self._function, self._size = function, size

    def __missing__(self, key: _K) -> _V:
        if len(self) >= self._size:
            self.clear()
        result = self[key] = self._function(key)
        return result


def fields_of(reads: Iterable[int | Probe]) -> list[int]:
    """Return the index of the field that each read looks at, in whole or by a probe."""
    return [read if isinstance(read, int) else read[0] for read in reads]


def memoised(function: Callable[[_K], _V], size: int = _MAX_MEMO_SIZE) -> Callable[[_K], _V]:
    """Return a function that remembers its recent results, in less memory than `lru_cache`."""
    return _Memo(function, size).__getitem__


class Operation(IntEnum):
    """The four probes, then the edits.  `STORE` also adds to a set, `DELETE` also discards."""

    CLASS = auto()
    ENTRY = auto()
    MEMBERSHIP = auto()
    LENGTH = auto()
    STORE = auto()
    DELETE = auto()
    APPEND = auto()


Probe: TypeAlias = tuple[int, Table]
"""The index of a field, and the answer for each of its values."""

Edit: TypeAlias = tuple[Operation, int, Node]
"""An operation, the node of its key or an index into a list, and the node of its value."""


class Entries:
    """The probes of one heap, and the means to edit its nodes."""

    def __init__(self, heap: Heap) -> None:
        self._heap = heap
        self._first_equal: dict[PyObject, Node] = {}
        self.representatives = memoised(self._representative)
        self._is_plain = memoised(self._compares_by_value)
        self._rank = heap.rank
        self._is_tie_free = memoised(self._has_no_equal)
        self.keys = memoised(self._keys)
        """The representatives of a node's keys, or `None` if it can have no view."""
        self.probes = memoised(self._probe)
        """The table of a probe, by the class of its container, its operation and its key."""
        self.class_probes = memoised(self._class_probe)
        """For the probe of an entry that is no leaf, the probe of its class."""

    def key_node(self, key: PyObject) -> Node:
        """Return the node of a key, or `ABSENT` if the spec's code may decide what equals it."""
        try:
            node = self._heap.freeze(key, 0)
        except (UnsupportedObject, RecursionError):
            return ABSENT
        return ABSENT if self.representatives(node) == ABSENT else node

    def _representative(self, node: Node) -> Node:
        """Return one node for all equal keys, or `ABSENT` unless equality is evidently by value."""
        # Check the parts of the key level by level; a dict then finds the first equal key.
        heap, level = self._heap, {node}
        for _ in range(_MAX_KEY_DEPTH):
            if not all(map(self._is_plain, level)):
                break
            level = {child for part in level if part in heap.parts for child in heap.parts[part][1]}
            if not level:
                return self._first_equal.setdefault(heap.immutable[node], node)
        return ABSENT

    def _compares_by_value(self, node: Node) -> bool:
        """Return whether a node is immutable and has plain equality, whatever its children have."""
        if node not in self._heap.immutable:
            return False
        obj = self._heap.immutable[node]
        # A NaN is found only by identity.
        is_nan = is_a(obj, float) and isnan(obj)
        return _has_plain_equality(class_of(obj)) and not is_nan

    def _has_no_equal(self, node: Node) -> bool:
        """Return whether a value cannot tie with another for which this is true too.

        Two values tie if a set takes one for the other.  Distinct representatives are unequal, and
        a mutable value is safe unless it is a hashable instance of a class.
        """
        if node in self._heap.immutable:
            return self.representatives(node) == node
        parts = self._heap.parts.get(node)
        return parts is not None and not (parts[0].base is object and parts[0].cls.__hash__)

    def _keys(self, node: Node) -> tuple[Node, ...] | None:
        parts = self._heap.parts.get(node)
        if parts is None:
            return None
        cls, children = parts[0].cls, parts[1]
        if cls is dict:
            children = children[: len(children) // 2]
        elif cls is not set:
            return () if cls is list else None
        keys = (*map(self.representatives, children),)
        if ABSENT in keys:
            return None
        # `edit_function` tests by identity whether each member of a set represents itself.
        return children if keys == children else keys

    def _probe(self, probe: tuple[type, Operation, int]) -> Table:
        """Return the table of a probe.  Each also tests the class; an entry may be `ABSENT`."""
        cls, operation, key = probe
        all_keys, parts = self.keys, self._heap.parts
        if cls is not list:
            key = self.representatives(key)

        def answer(node: Node) -> int:
            keys = all_keys(node)
            if keys is None:
                return _OTHER_CLASS
            shape, children = parts[node]
            if shape.cls is not cls:
                return _OTHER_CLASS
            if operation is _CLASS:
                return True
            if operation is _LENGTH:
                return len(children) if cls is list else len(keys)
            is_present = key < len(children) if cls is list else key in keys
            if is_present and operation is _ENTRY:
                # The children of a dict are its keys, and then its values.
                return children[key if cls is list else len(keys) + keys.index(key)]
            return is_present  # For a missing entry, `False` equals `ABSENT`.

        return memoised(answer)

    def _class_probe(self, entry: Table) -> Table:
        parts = self._heap.parts
        return memoised(lambda node: id(parts[entry(node)][0].cls) if entry(node) in parts else 0)

    def entry(self, cls: type, key: int, node: Node) -> Node:
        """Return the node of an entry of a dict or a list, or `ABSENT`."""
        return self.probes((cls, _ENTRY, key))(node)

    def edit_function(self, cls: type, edits: tuple[Edit, ...], mask: int) -> Table:
        """Return `edited` as a function of the node.

        It has a fast path for a set in which all members and edited keys represent themselves.
        """
        general = partial(self.edited, cls, edits, mask)
        if cls is not set or any(self.representatives(key) != key for _, key, _ in edits):
            return general
        all_keys, rank = self.keys, self._rank
        parts, intern = self._heap.parts, self._heap.intern_ordered

        def edited_set(node: Node) -> Node:
            shape, children = parts[node]
            if all_keys(node) is not children:  # Otherwise, equal members are the same node.
                return general(node)
            members = [*children]
            for operation, key, _ in edits:
                if key in members:
                    if operation is not _STORE:
                        members.remove(key)
                elif operation is _STORE:
                    insort(members, key, key=rank)
            return intern(shape, tuple(members))

        return edited_set

    def edited(self, cls: type, edits: tuple[Edit, ...], mask: int, node: Node) -> Node:
        """Return a container after some edits, in their order.

        Requires: a probe for `cls` applies to it, and a list has the indexes that are stored to.
        """
        heap, known = self._heap, self.keys(node) or ()
        shape, children = heap.parts[node]
        if cls is list:
            items = [*children]
            for operation, index, value in edits:
                if operation is _STORE:
                    items[index] = value
                else:
                    items.append(value)
            return heap.intern_ordered(shape, tuple(items))
        is_sorted = cls is set or not mask & 1
        # Parallel lists: the keys' representatives, the keys, and the values, which a set lacks.
        # As in Python, storing to a key that is present keeps the old key and its position.
        equals, keys, values = [*known], [*children[: len(known)]], [*children[len(known) :]]
        for operation, key, value in edits:
            equal = self.representatives(key)
            if equal in equals:
                index = equals.index(equal)
                if operation is not _STORE:
                    del equals[index], keys[index], values[index : index + 1]
                elif cls is dict:
                    values[index] = value
            elif operation is _STORE:
                index = bisect(keys, self._rank(key), key=self._rank) if is_sorted else len(keys)
                equals.insert(index, equal)
                keys.insert(index, key)
                if cls is dict:
                    values.insert(index, value)
        # `intern` sorts again, but also sets the heap's flags: that it has dropped the order of a
        # dict, and that the values have ties.  It can be skipped only if it would set neither.
        are_flags_current = heap.has_unordered_dicts and all(map(self._is_tie_free, values))
        if is_sorted and values and not (are_flags_current or heap.is_frame(values[0])):
            return heap.intern(shape, keys + values, mask)
        return heap.intern_ordered(shape, (*keys, *values))


_CLASS, _ENTRY = Operation.CLASS, Operation.ENTRY
_LENGTH, _STORE = Operation.LENGTH, Operation.STORE


def _has_plain_equality(cls: type[PyObject]) -> bool:
    """Return whether Python or `dataclass` supplies the `==` and the hash of a class."""
    if hasattr(cls, "__dataclass_fields__"):
        return is_generated(cls.__eq__) and is_generated(cls.__hash__)
    is_hash_plain = is_a(cls.__hash__, WrapperDescriptorType) or cls.__hash__ is Enum.__hash__
    return is_hash_plain and cls.__eq__ in _BUILT_IN_EQUALITIES
