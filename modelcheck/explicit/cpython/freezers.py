"""Per-type closures that bounds-check Python objects and intern them as frozen values.

Of equal immutable objects one is kept, and known by its identity: it is not looked at again,
so that a step pays for what it made anew.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, TypeAlias

from modelcheck.explicit.cpython.value_conversion import PyObject
from modelcheck.ir.types import Type
from modelcheck.lang import Map
from modelcheck.lang.order import class_of, field_names, place_of

Frozen: TypeAlias = Any  # Any: hashable, but what it is depends on the type
Freezer: TypeAlias = Callable[[PyObject], Frozen]
"""Gives the frozen value of an object, and raises `TypeMismatch` if it is not of the type."""


class TypeMismatch(Exception):  # of the spec's run, not of the checker
    """An object that is not a value of the type at its place."""

    def __init__(self, thing: PyObject, type_: Type) -> None:
        """Say which object, and of which type it is not."""
        super().__init__(thing, type_)
        self.thing = thing
        self.type = type_


def leaf_freezer(kind: type, type_: Type) -> Freezer:
    """Freeze `bool`, `None`, and the elements of an enum or a sort: all of one class."""

    def freeze(thing: PyObject) -> Frozen:
        if class_of(thing) is kind:
            return thing
        raise TypeMismatch(thing, type_)

    return freeze


def int_freezer(low: int | None, high: int | None, type_: Type) -> Freezer:
    """Freeze an `int` from `low` to `high`; a `bool` is none."""
    least = float("-inf") if low is None else low
    most = float("inf") if high is None else high

    def freeze(thing: PyObject) -> Frozen:
        if class_of(thing) is int and least <= thing <= most:
            return thing
        raise TypeMismatch(thing, type_)

    return freeze


def record_freezer(kind: type, parts: tuple[Freezer, ...], type_: Type) -> Freezer:
    """Freeze a `NamedTuple` or dataclass of the class `kind`, or a tuple."""
    names = field_names(kind)

    def rebuilt(thing: PyObject) -> PyObject:
        values = thing if names is None else [getattr(thing, name) for name in names]
        frozen = (freeze(part) for freeze, part in zip(parts, values, strict=True))
        return tuple(frozen) if kind is tuple else kind(*frozen)

    return _interning_freezer(kind, rebuilt, type_)


def frozen_set_freezer(element: Freezer, type_: Type) -> Freezer:
    """Freeze a `frozenset`."""

    def rebuilt(thing: PyObject) -> PyObject:
        return frozenset(map(element, thing))

    return _interning_freezer(frozenset, rebuilt, type_)


def frozen_map_freezer(key: Freezer, item: Freezer, type_: Type) -> Freezer:
    """Freeze a `Map`; the one kept has its keys in canonical order."""

    def rebuilt(thing: PyObject) -> PyObject:
        pairs = ((key(each), item(thing[each])) for each in thing)
        return Map(sorted(pairs, key=lambda pair: place_of(pair[0])))

    return _interning_freezer(Map, rebuilt, type_)


def _interning_freezer(kind: type, rebuilt: Callable[[PyObject], PyObject], type_: Type) -> Freezer:
    """Freeze immutable objects of the class `kind`; `rebuilt` checks and copies a new one."""
    known: dict[int, PyObject] = {}
    by_content: dict[PyObject, PyObject] = {}

    def freeze(thing: PyObject) -> Frozen:
        if id(thing) in known:  # `known` keeps its objects alive: the identity is theirs
            return thing
        if class_of(thing) is not kind:
            raise TypeMismatch(thing, type_)
        new = rebuilt(thing)
        kept = by_content.setdefault(new, new)
        known[id(kept)] = kept
        return kept

    return freeze


def set_freezer(element: Freezer, type_: Type, *, is_sort: bool) -> Freezer:
    """Freeze a `set` as the frozenset of its elements, which may be those of a sort."""
    elements = _elements_freezer(element, frozenset, is_sort=is_sort)

    def freeze(thing: PyObject) -> Frozen:
        if class_of(thing) is not set:
            raise TypeMismatch(thing, type_)
        return elements(thing)

    return freeze


def list_freezer(element: Freezer, max_length: int | None, type_: Type) -> Freezer:
    """Freeze a `list` as the tuple of its elements."""
    most = float("inf") if max_length is None else max_length

    def freeze(thing: PyObject) -> Frozen:
        if class_of(thing) is not list or len(thing) > most:
            raise TypeMismatch(thing, type_)
        return tuple(map(element, thing))

    return freeze


def map_freezer(key: Freezer, item: Freezer, type_: Type, *, is_sort: bool) -> Freezer:
    """Freeze a `dict` as its keys in canonical order, and the values in the same order.

    The keys may be those of a sort.
    """
    in_order, all_keys = _key_sorter(), _elements_freezer(key, tuple, is_sort=is_sort)

    def freeze(thing: PyObject) -> Frozen:
        if class_of(thing) is not dict:
            raise TypeMismatch(thing, type_)
        keys = all_keys(thing)
        order = in_order(keys)
        if order == keys:
            return order, tuple(map(item, thing.values()))
        return order, tuple([item(thing[each]) for each in order])

    return freeze


def bag_freezer(element: Freezer, max_count: int | None, type_: Type) -> Freezer:
    """Freeze a `Counter` as its elements in canonical order, and their counts, none 0."""
    in_order = _key_sorter()
    most = float("inf") if max_count is None else max_count

    def freeze(thing: PyObject) -> Frozen:
        if class_of(thing) is not Counter:
            raise TypeMismatch(thing, type_)
        counts: dict[PyObject, PyObject] = {each: n for each, n in thing.items() if n != 0}
        if any(type(n) is not int or not 0 < n <= most for n in counts.values()):
            raise TypeMismatch(thing, type_)
        order = in_order(tuple(map(element, counts)))
        return order, tuple([counts[each] for each in order])

    return freeze


def _elements_freezer(
    element: Freezer, kind: type[tuple[PyObject, ...] | frozenset[PyObject]], *, is_sort: bool
) -> Callable[[PyObject], PyObject]:
    """Make a function that freezes the elements of a container, and gives them as of this kind.

    Those of a sort equal nothing but themselves: it looks at the same ones once.
    """

    def looked_at(things: PyObject) -> PyObject:
        return kind(map(element, things))

    if not is_sort:
        return looked_at
    known: set[PyObject] = set()

    def known_or_looked_at(things: PyObject) -> PyObject:
        same = kind(things)
        if same not in known:
            known.add(looked_at(same))
        return same

    return known_or_looked_at


def _key_sorter() -> Callable[[tuple[PyObject, ...]], tuple[PyObject, ...]]:
    """Make a function that puts keys in canonical order; it remembers the orders it saw."""
    orders: dict[tuple[PyObject, ...], tuple[PyObject, ...]] = {}

    def in_order(keys: tuple[PyObject, ...]) -> tuple[PyObject, ...]:
        order = orders.get(keys)
        if order is None:
            order = tuple(sorted(keys, key=place_of))
            order = orders[keys] = orders.setdefault(order, order)
        return order

    return in_order


UnionMember: TypeAlias = tuple[tuple[type, ...], Freezer]
"""An option of a union: the classes of its objects, and how they are frozen."""


def union_freezer(options: Sequence[UnionMember], type_: Type) -> Freezer:
    """Freeze a value of a union as the number of its option, and its frozen value."""
    by_class = _by_class(options)

    def freeze(thing: PyObject) -> Frozen:
        option = by_class.get(class_of(thing))
        if option is None:
            raise TypeMismatch(thing, type_)
        number, freeze_option = option
        return number, freeze_option(thing)

    return freeze


def plain_union_freezer(options: Sequence[UnionMember], type_: Type) -> Freezer:
    """Freeze a value of a union of immutable types: it stands for itself."""
    by_class = {kind: freeze for kind, (_, freeze) in _by_class(options).items()}

    def freeze(thing: PyObject) -> Frozen:
        freeze_option = by_class.get(class_of(thing))
        if freeze_option is None:
            raise TypeMismatch(thing, type_)
        return freeze_option(thing)

    return freeze


def _by_class(options: Sequence[UnionMember]) -> dict[type, tuple[int, Freezer]]:
    """Give for every class the number of its option; of two (both `int`) the first's."""
    found: dict[type, tuple[int, Freezer]] = {}
    for number, (kinds, freeze) in enumerate(options):
        for kind in kinds:
            known = found.get(kind)
            found[kind] = (number, freeze) if known is None else (known[0], _or(known[1], freeze))
    return found


def _or(first: Freezer, second: Freezer) -> Freezer:
    def freeze(thing: PyObject) -> Frozen:
        try:
            return first(thing)
        except TypeMismatch:
            return second(thing)

    return freeze
