"""Per-type closures that bounds-check Python objects and intern them as frozen values.

Immutable objects are hash-consed and then recognised by identity, so a step pays only for the
objects that it creates.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypeAlias

from modelcheck.engines.python.value_conversion import StoredText, build_record
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import RecordType, Type, is_dict_record
from modelcheck.lang import Map
from modelcheck.lang.order import class_of, field_names, place_of
from modelcheck.lang.values import VariadicTuple
from modelcheck.tier_runtime.structure import PyObject

Frozen: TypeAlias = Any  # hashable; its class depends on the type
Freezer: TypeAlias = Callable[[PyObject], Frozen]
"""Returns an object's frozen value, or raises `TypeMismatch`."""


class TypeMismatch(Exception):
    """An object in the spec's state is not of its declared type."""

    def __init__(self, obj: PyObject, type_: Type) -> None:
        super().__init__(obj, type_)
        self.obj = obj
        self.type = type_


def leaf_freezer(cls: type, type_: Type) -> Freezer:
    """Return a freezer for `bool`, `None`, `str`, an enum or a sort."""

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is cls:
            return obj
        raise TypeMismatch(obj, type_)

    return freeze


def literal_freezer(strings: tuple[str, ...], type_: Type) -> Freezer:
    """Return a freezer for a `str` among `strings`."""
    allowed = frozenset(strings)

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is str and obj in allowed:
            return obj
        raise TypeMismatch(obj, type_)

    return freeze


def text_freezer(max_length: int | None, type_: Type) -> Freezer:
    """Return a freezer for a `str` that is stored as a list of characters."""

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) in {str, StoredText} and (max_length is None or len(obj) <= max_length):
            return StoredText(obj)
        raise TypeMismatch(obj, type_)

    return freeze


def int_freezer(low: int | None, high: int | None, type_: Type) -> Freezer:
    """Return a freezer for an `int` from `low` to `high`, which rejects `bool`."""
    minimum = float("-inf") if low is None else low
    maximum = float("inf") if high is None else high

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is int and minimum <= obj <= maximum:
            return obj
        raise TypeMismatch(obj, type_)

    return freeze


def record_freezer(cls: type, parts: tuple[Freezer, ...], type_: Type) -> Freezer:
    """Return a freezer for a `NamedTuple`, dataclass or tuple."""
    names = field_names(cls)

    def rebuild(obj: PyObject) -> PyObject:
        values = obj if names is None else [getattr(obj, name) for name in names]
        if len(values) != len(parts):
            raise TypeMismatch(obj, type_)
        frozen = (freeze(part) for freeze, part in zip(parts, values, strict=True))
        if names is not None:
            return build_record(cls, dict(zip(names, frozen, strict=True)))
        return tuple(frozen) if cls is tuple else cls(*frozen)

    return _interning_freezer(cls, rebuild, type_)


def mutable_record_freezer(cls: type, parts: Mapping[str, Freezer], type_: Type) -> Freezer:
    """Return a freezer from a mutable dataclass to the tuple of its frozen fields."""
    fields = tuple(parts.items())

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not cls:
            raise TypeMismatch(obj, type_)
        return tuple([freeze_part(getattr(obj, name)) for name, freeze_part in fields])

    return freeze


def dict_record_freezer(parts: Mapping[str, Freezer], type_: Type) -> Freezer:
    """Return a freezer from a dict with the keys of `parts` to the tuple of its frozen values."""
    fields = tuple(parts.items())

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not dict or obj.keys() != parts.keys():
            raise TypeMismatch(obj, type_)
        return tuple([freeze_part(obj[name]) for name, freeze_part in fields])

    return freeze


def frozen_set_freezer(element: Freezer, type_: Type) -> Freezer:
    return _interning_freezer(frozenset, lambda obj: frozenset(map(element, obj)), type_)


def frozen_map_freezer(key: Freezer, item: Freezer, type_: Type) -> Freezer:
    """Return a freezer for a `Map`, which puts the keys in canonical order."""

    def rebuild(obj: PyObject) -> PyObject:
        pairs = ((key(found), item(obj[found])) for found in obj)
        return Map(sorted(pairs, key=lambda pair: place_of(pair[0])))

    return _interning_freezer(Map, rebuild, type_)


def variadic_tuple_freezer(element: Freezer, max_length: int | None, type_: Type) -> Freezer:
    """Return a freezer for a `tuple[T, ...]`."""

    def rebuild(obj: PyObject) -> PyObject:
        if max_length is not None and len(obj) > max_length:
            raise TypeMismatch(obj, type_)
        return VariadicTuple(map(element, obj))

    return _interning_freezer(tuple, rebuild, type_)


def _interning_freezer(cls: type, rebuild: Callable[[PyObject], PyObject], type_: Type) -> Freezer:
    """Return a hash-consing freezer; `rebuild` checks and copies an object not seen before."""
    by_id: dict[int, PyObject] = {}
    by_content: dict[PyObject, PyObject] = {}

    def freeze(obj: PyObject) -> Frozen:
        if id(obj) in by_id:  # `by_id` keeps its objects alive, so ids are not reused
            return obj
        if class_of(obj) is not cls and not (cls is tuple and class_of(obj) is VariadicTuple):
            raise TypeMismatch(obj, type_)
        # Check before looking up: `True == 1`, so an ill-typed object can equal an interned one.
        new = rebuild(obj)
        interned = by_content.setdefault(new, new)
        by_id[id(interned)] = interned
        return interned

    return freeze


def set_freezer(element: Freezer, type_: Type, *, is_sort: bool) -> Freezer:
    """Return a freezer from a `set` to a frozenset; `is_sort` describes the elements."""
    elements = _elements_freezer(element, frozenset, is_sort=is_sort)

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not set:
            raise TypeMismatch(obj, type_)
        return elements(obj)

    return freeze


def list_freezer(
    element: Freezer, max_length: int | None, type_: Type, cls: type = list
) -> Freezer:
    """Return a freezer from a `list` or `deque` to a tuple."""
    maximum = float("inf") if max_length is None else max_length

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not cls or len(obj) > maximum:
            raise TypeMismatch(obj, type_)
        return tuple(map(element, obj))

    return freeze


def map_freezer(key: Freezer, item: Freezer, type_: Type, *, is_sort: bool) -> Freezer:
    """Return a freezer from a `dict` to its keys, in canonical order, and their values.

    `is_sort` describes the keys.
    """
    sort_keys, all_keys = _key_sorter(), _elements_freezer(key, tuple, is_sort=is_sort)

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not dict:
            raise TypeMismatch(obj, type_)
        keys = all_keys(obj)
        order = sort_keys(keys)
        if order == keys:
            return order, tuple(map(item, obj.values()))
        return order, tuple([item(obj[found]) for found in order])

    return freeze


def bag_freezer(element: Freezer, max_count: int | None, type_: Type) -> Freezer:
    """Return a freezer from a `Counter` to its sorted elements and their nonzero counts."""
    sort_keys = _key_sorter()
    maximum = float("inf") if max_count is None else max_count

    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not Counter:
            raise TypeMismatch(obj, type_)
        counts: dict[PyObject, PyObject] = {member: n for member, n in obj.items() if n != 0}
        if any(type(n) is not int or not 0 < n <= maximum for n in counts.values()):
            raise TypeMismatch(obj, type_)
        order = sort_keys(tuple(map(element, counts)))
        return order, tuple([counts[member] for member in order])

    return freeze


def _elements_freezer(
    element: Freezer, cls: type[tuple[PyObject, ...] | frozenset[PyObject]], *, is_sort: bool
) -> Callable[[PyObject], PyObject]:
    """Return a function that freezes a container's elements and collects them in a `cls`.

    Elements of a sort equal only themselves, so each collection of them is checked once.
    """

    def freeze_all(objects: PyObject) -> PyObject:
        return cls(map(element, objects))

    if not is_sort:
        return freeze_all
    checked: set[PyObject] = set()

    def freeze_once(objects: PyObject) -> PyObject:
        collected = cls(objects)
        if collected not in checked:
            checked.add(freeze_all(collected))
        return collected

    return freeze_once


def _key_sorter() -> Callable[[tuple[PyObject, ...]], tuple[PyObject, ...]]:
    """Return a memoised function that puts keys in canonical order."""
    orders: dict[tuple[PyObject, ...], tuple[PyObject, ...]] = {}

    def sort_keys(keys: tuple[PyObject, ...]) -> tuple[PyObject, ...]:
        order = orders.get(keys)
        if order is None:
            order = tuple(sorted(keys, key=place_of))
            order = orders[keys] = orders.setdefault(order, order)
        return order

    return sort_keys


UnionMember: TypeAlias = tuple[tuple[type, ...], Freezer]
"""A member of a union: the classes of its objects, and their freezer."""


def union_freezer(members: Sequence[UnionMember], type_: Type) -> Freezer:
    """Return a freezer from a union to the pair of its member's index and frozen value."""
    by_class = _members_by_class(members)
    by_keys = {
        frozenset(dict(option.fields)): (index, members[index][1])
        for index, option in enumerate(union_members(type_))
        if isinstance(option, RecordType) and is_dict_record(option)
    }

    def freeze(obj: PyObject) -> Frozen:
        is_shape = by_keys and class_of(obj) is dict
        member = by_keys.get(frozenset(obj)) if is_shape else by_class.get(class_of(obj))
        if member is None:
            raise TypeMismatch(obj, type_)
        index, freeze_member = member
        return index, freeze_member(obj)

    return freeze


def plain_union_freezer(members: Sequence[UnionMember], type_: Type) -> Freezer:
    """Return a freezer for a union of immutable types, whose values need no tag."""
    by_class = {cls: freeze for cls, (_, freeze) in _members_by_class(members).items()}

    def freeze(obj: PyObject) -> Frozen:
        freeze_member = by_class.get(class_of(obj))
        if freeze_member is None:
            raise TypeMismatch(obj, type_)
        return freeze_member(obj)

    return freeze


def _members_by_class(members: Sequence[UnionMember]) -> dict[type, tuple[int, Freezer]]:
    """Map each class to its member's index and freezer; `int` ranges share the first index."""
    by_class: dict[type, tuple[int, Freezer]] = {}
    for index, (classes, freeze) in enumerate(members):
        for cls in classes:
            earlier = by_class.get(cls)
            by_class[cls] = (
                (index, freeze)
                if earlier is None
                else (earlier[0], _try_both_freezers(earlier[1], freeze))
            )
    return by_class


def _try_both_freezers(first: Freezer, second: Freezer) -> Freezer:
    def freeze(obj: PyObject) -> Frozen:
        try:
            return first(obj)
        except TypeMismatch:
            return second(obj)

    return freeze
