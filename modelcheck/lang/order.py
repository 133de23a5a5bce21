"""A canonical total order on Python values, and iteration in that order.

It also has the tests of an object's class and origin that all layers share.
"""

from __future__ import annotations

import dataclasses
import os
import sys
from collections import Counter, defaultdict, deque
from collections.abc import Callable, ItemsView, Iterable, KeysView, Mapping, Sequence, ValuesView
from enum import Enum, IntEnum, auto
from functools import lru_cache
from operator import attrgetter
from types import BuiltinFunctionType, FunctionType
from typing import Any, Final, TypeAlias, TypeVar

from modelcheck.lang.sorts import Ordered, Sort, SortMeta
from modelcheck.lang.values import Map, VariadicTuple

_T = TypeVar("_T")
_Any: TypeAlias = Any  # an object of the user's program, known only at run time

# Aliases that do not narrow their argument: narrowing an `_Any` to `set` would give the type
# checkers a set of unknown elements.
class_of: Callable[[_Any], type[_Any]] = type
is_a: Callable[[_Any, _Any], bool] = isinstance

STANDARD_PACKAGES: Final = sys.stdlib_module_names  # noqa: TID251
"""The top-level names of the standard library.  A user's module may have one of them too."""
STANDARD_FOLDER: Final = os.__file__.rpartition(os.sep)[0] + os.sep
_IMMUTABLE_TYPE: Final = 1 << 8
"""`Py_TPFLAGS_IMMUTABLETYPE`, which no class written in Python has."""


def is_standard_namespace(namespace: Mapping[str, object]) -> bool:
    """Return whether these are the globals of a standard module, and not of a user's `sched.py`."""
    package = str(namespace.get("__name__")).partition(".")[0]
    file = str(namespace.get("__file__", STANDARD_FOLDER))  # A built-in module has none.
    is_shipped = file.startswith(STANDARD_FOLDER) or file.endswith((".so", ".pyd"))
    return package in STANDARD_PACKAGES and is_shipped


def is_standard(definition: _Any) -> bool:
    """Return whether a class or function comes from the standard library; if in doubt, `False`.

    A class has only the name of its module.  The user's `queue.py` leaves `sys.modules` once it has
    run, and Python's may be there instead.  So the module of that name must also hold the class.
    """
    if is_a(definition, FunctionType):
        return is_standard_namespace(definition.__globals__)
    module = str(definition.__module__)
    is_c_type = is_a(definition, type) and definition.__flags__ & _IMMUTABLE_TYPE
    if is_c_type or is_a(definition, BuiltinFunctionType):
        return module.partition(".")[0] in STANDARD_PACKAGES
    home = getattr(sys.modules.get(module), "__dict__", {})
    return is_standard_namespace(home) and home.get(definition.__name__) is definition


@lru_cache
def field_names(cls: type[_Any]) -> tuple[str, ...] | None:
    """Return the fields of a dataclass, or of a class that inherits its `__init__`; else `None`."""
    for base in cls.__mro__:
        if "__dataclass_fields__" in vars(base):
            return tuple(x.name for x in dataclasses.fields(cls))
        if "__init__" in vars(base):
            break
    return None


@lru_cache
def _members(cls: _Any) -> tuple[_Any, ...]:
    """Return the members of an enum or a sort, which are fixed; iterating an enum is slow."""
    return tuple(cls)


def member_index(member: _Any) -> int:
    """Return the position of a member in its enum; combinations of flags follow the members."""
    members = _members(class_of(member))
    return members.index(member) if member in members else len(members) + int(member.value)


Place: TypeAlias = tuple[Any, ...]  # components are only compared with those of the same type


def place_of(value: _Any) -> Place:
    """Return the sort key of `value`, consistent with `ir.values.canonical_key`.

    Raises: `TypeError` if it is not a value of the language.
    """
    if type(value) is int:  # The commonest leaves come first; their subclasses follow below.
        return (2, value)
    if type(value) is str:
        return (3, "str", value)
    if isinstance(value, Sort):
        return (3, type(value).__name__, value.index)
    if is_a(value, tuple) and not is_a(value, VariadicTuple):
        if hasattr(value, "_fields"):
            return (4, type(value).__name__, *map(place_of, value))
        return (4, f"({',' * (len(value) - 1)})", *map(place_of, value))
    if (names := field_names(class_of(value))) is not None:
        return (4, type(value).__name__, *[place_of(getattr(value, name)) for name in names])
    if value is None:
        return (0,)
    if isinstance(value, Enum):  # before `int` and `str`, from which an enum may derive
        return (3, type(value).__name__, member_index(value))
    if isinstance(value, bool):
        return (1, value)
    if isinstance(value, int):
        return (2, value)
    if isinstance(value, str):
        return (3, "str", value)
    return _container_sort_key(value)


def _container_sort_key(container: _Any) -> Place:
    if is_a(container, (list, deque, VariadicTuple)):
        return (5, *map(place_of, container))
    if is_a(container, (set, frozenset)):
        return (6, len(container), *sorted(map(place_of, container)))
    if is_a(container, Counter):
        counts = sorted((place_of(each), n) for each, n in container.items() if n)
        return (8, len(counts), *counts)
    if is_a(container, Mapping):
        pairs = sorted((place_of(key), place_of(value)) for key, value in container.items())
        return (7, len(pairs), *pairs)
    message = f"a {type(container).__name__} is not a value of the language"
    raise TypeError(message)


# NOTE(order-of-sets): CPython's set order depends on addresses and the hash seed, and its dict
# order on insertion. Neither has a meaning in a spec, but both are observable: they decide whether
# `all` or `any` short-circuits before an element that raises, and which element the error names. So
# comprehensions and `list` in a spec's module iterate over sets and dicts in canonical order: see
# `in_order`.
def in_order(iterable: _Any) -> _Any:
    """Return the elements of a set, dict or dict view in canonical order.

    Other iterables, and those whose elements are not values of the language, are returned
    unchanged.
    """
    order = _SORTERS.get(class_of(iterable))
    if order is None or len(iterable) < 2:  # noqa: PLR2004  # already sorted
        return iterable
    try:
        return order(iterable)
    except TypeError:
        return iterable


_INDEX: Final = attrgetter("index")
_MIN_MEMOISED: Final = 32


def _sorted_elements(iterable: Iterable[_Any]) -> Sequence[_Any]:
    elements = tuple(iterable)
    ordered = _sorted_by_index(elements) if type(type(elements[0])) is SortMeta else None
    return ordered or sorted(elements, key=place_of)


@lru_cache(maxsize=32)
def _sorted_by_index(elements: tuple[_Any, ...]) -> tuple[_Any, ...] | None:
    """Sort elements of the first one's sort; return `None` if there is any other value.

    Nested loops ask for the same order many times.  Only a sort can be memoised by equality:
    other values may be equal without being the same, as are `1` and `True`.
    """
    cls, *others = {*map(class_of, elements)}
    if others or cls.__eq__ is not object.__eq__:
        return None
    return tuple(sorted(elements, key=_INDEX))


class _ByIdentity:
    """A cache key that tells a set from an equal one, and keeps it alive."""

    def __init__(self, members: frozenset[_Any]) -> None:
        self.members = members

    def __hash__(self) -> int:
        return id(self.members)

    def __eq__(self, other: _Any) -> bool:
        return self.members is other.members


def _sorted_frozenset(members: frozenset[_Any]) -> Sequence[_Any]:
    is_large = len(members) >= _MIN_MEMOISED
    return (is_large and _sorted_if_plain(_ByIdentity(members))) or _sorted_elements(members)


@lru_cache(maxsize=32)
def _sorted_if_plain(key: _ByIdentity) -> tuple[_Any, ...] | None:
    """Sort a set, such as a constant in a nested loop; return `None` if its order could change."""
    return tuple(_sorted_elements(key.members)) if all(map(_is_plain, key.members)) else None


def _is_plain(value: _Any) -> bool:
    if type(value) is tuple:
        return all(map(_is_plain, value))
    return is_a(value, (int, str, Sort))


def _sorted_items(view: Iterable[tuple[_Any, _Any]]) -> list[tuple[_Any, _Any]]:
    return sorted(view, key=lambda pair: place_of(pair[0]))


def _values_by_sorted_key(view: _Any) -> list[_Any]:
    mapping = view.mapping if hasattr(view, "mapping") else view._mapping  # noqa: SLF001  # ABC views
    return [mapping[key] for key in sorted(mapping, key=place_of)]


_DICT: Final[dict[_Any, _Any]] = {}
_KEYED: Final[tuple[type, ...]] = (
    *(set, dict, defaultdict, Counter, Map),
    *(type(_DICT.keys()), KeysView),
)

_SORTERS: Final[Mapping[type, Callable[[_Any], Sequence[_Any]]]] = {
    **dict.fromkeys(_KEYED, _sorted_elements),
    frozenset: _sorted_frozenset,
    type(_DICT.items()): _sorted_items,
    ItemsView: _sorted_items,
    type(_DICT.values()): _values_by_sorted_key,
    ValuesView: _values_by_sorted_key,
}


# --- The order of `least`.  Unlike `place_of`, it must not tell a tuple of the state from an equal
# one that a step has built, nor an `IntEnum` from its number: the result is part of the behaviour.


class Kind(IntEnum):
    """The kinds of values, in the order of `least`."""

    NONE = auto()
    NUMBER = auto()
    STRING = auto()
    NAMED = auto()
    SEQUENCE = auto()
    SET = auto()
    MAPPING = auto()


def least(
    items: Iterable[_T], *, key: Callable[[_T], object] | None = None, by_index: bool = False
) -> _T:
    """Return the first of `items` in a fixed order of all values, even those without `<`.

    With `key`, compare its results instead.  With `by_index`, symmetric sorts are ordered too: a
    search that meets such a choice among several items starts again without symmetry reduction.
    `mc export` refuses `by_index`, and `mc prove` must show that there is never more than one item.

    The order is:

    1. `None`.
    2. Integers and Booleans, then strings, each by `<` and with the enums that derive from them.
    3. Other enums, ordered sorts, dataclasses and named tuples: by class name, then by position or
       field by field.
    4. Tuples, lists and deques: shorter first, unlike `min`, then item by item.
    5. Sets: smaller first, then by their sorted elements.
    6. Dicts and Maps: smaller first, then by their sorted keys, then by the values of those.

    Raises: `ValueError` if there is none, or if different items have the least key; `TypeError` if
    one contains an object that is not a value of the language or, without `by_index`, an element
    of a symmetric sort.
    """
    listed = list(items)
    if not listed:
        message = "least(...) found no element"
        raise ValueError(message)
    if by_index and all(item == listed[0] for item in listed):
        return listed[0]  # like compiled code, which then needs no key
    ordered = Sort if by_index else Ordered
    if key is None:
        return min(listed, key=lambda item: _least_key(item, ordered))
    places = [_least_key(key(item), ordered) for item in listed]
    lowest = min(places)
    first, *tied = (item for item, place in zip(listed, places, strict=True) if place == lowest)
    if any(item != first for item in tied):
        message = "least(...) found different elements with the least key"
        raise ValueError(message)
    return first


def ascending(items: Iterable[_T], *, key: Callable[[_T], object] | None = None) -> list[_T]:
    """Return the distinct items in the order of `least`.  With `key`, compare its results instead.

    Raises: `ValueError` if different items have the same key; `TypeError` as `least` does.
    """
    by_place: dict[Place, _T] = {}
    for item in items:
        place = _least_key(item if key is None else key(item), Ordered)
        if by_place.setdefault(place, item) != item:
            message = "ascending(...) found different elements with the same key"
            raise ValueError(message)
    return [by_place[place] for place in sorted(by_place)]


def _least_key(value: _Any, ordered: type[Sort]) -> Place:
    def key(part: _Any) -> Place:
        return _least_key(part, ordered)

    name = class_of(value).__name__
    if value is None:
        return (Kind.NONE,)
    if is_a(value, (int, str)):
        return Kind.STRING if is_a(value, str) else Kind.NUMBER, value
    if is_a(value, (Enum, ordered)):
        return Kind.NAMED, name, member_index(value)
    if dataclasses.is_dataclass(class_of(value)):
        parts = (getattr(value, x.name) for x in dataclasses.fields(value) if x.compare)
        return Kind.NAMED, name, *map(key, parts)
    if is_a(value, (tuple, list, deque)):
        rank = (Kind.NAMED, name) if hasattr(value, "_fields") else (Kind.SEQUENCE, len(value))
        return *rank, *map(key, value)
    if is_a(value, (set, frozenset)):
        return Kind.SET, len(value), *sorted(map(key, value))
    if is_a(value, Mapping):
        keys = sorted((k for k in value if not is_a(value, Counter) or value[k]), key=key)
        return Kind.MAPPING, len(keys), *map(key, (*keys, *(value[k] for k in keys)))
    kind = "the symmetric sort" if is_a(value, Sort) else "type"
    message = f"least(...) cannot order values of {kind} {name}"
    raise TypeError(message)
