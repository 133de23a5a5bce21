"""Value types that Python lacks: a frozen dict, ghost fields, and constants of a sort."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Annotated, Generic, TypeVar, cast, overload

_T = TypeVar("_T")
_K = TypeVar("_K")
_V = TypeVar("_V")
_V_co = TypeVar("_V_co", covariant=True)
_E = TypeVar("_E")


@dataclass(frozen=True)
class GhostMark:
    """The annotation behind `Ghost[T]`."""


Ghost = Annotated[_T, GhostMark()]
"""A history variable: a field that only claims may read, invisible to the protocol."""


class VariadicTuple(tuple[_V_co, ...]):
    """A `tuple[T, ...]` in the Python engine's state: a sequence, whereas a tuple is a record."""

    __slots__ = ()


_Attributes = dict[str, object]


class Map(Mapping[_K, _V_co], Generic[_K, _V_co]):
    """An immutable, hashable dict, for use in sets, keys and records."""

    __slots__ = ("_hash", "_items")
    _items: dict[_K, _V_co]
    _hash: int | None

    @overload  # first: a dict with pairs as keys also matches the next overload
    def __init__(self, items: Mapping[_K, _V_co]) -> None: ...
    @overload
    def __init__(self, items: Iterable[tuple[_K, _V_co]] = ()) -> None: ...
    def __init__(self, items: Mapping[_K, _V_co] | Iterable[tuple[_K, _V_co]] = ()) -> None:
        """Copy `items`."""
        copied: dict[_K, _V_co] = dict(items)
        self._items = copied
        self._hash = None

    def __getitem__(self, key: _K) -> _V_co:
        """Return the value for `key`.

        Raises: `KeyError` if it is absent.
        """
        return self._items[key]

    def __iter__(self) -> Iterator[_K]:
        """Iterate over the keys."""
        return iter(self._items)

    def __len__(self) -> int:
        """Return the number of keys."""
        return len(self._items)

    def __contains__(self, key: object) -> bool:
        """Return whether `key` is present."""
        return key in self._items

    def __or__(self, other: Mapping[_K, _V]) -> Map[_K, _V_co | _V]:
        """Return the union of both maps; `other` wins for shared keys."""
        merged: dict[_K, _V_co | _V] = {**self._items}
        merged.update(other)
        return Map(merged)

    def __eq__(self, other: object) -> bool:
        """Compare with another `Map`, item by item."""
        if not isinstance(other, Map):
            return NotImplemented
        return self._items == cast("Map[object, object]", other)._items

    def __hash__(self) -> int:
        """Hash the items; computed once."""
        if self._hash is None:
            self._hash = hash(frozenset(self._items.items()))
        return self._hash

    def __setstate__(self, state: tuple[_Attributes | None, _Attributes] | _Attributes) -> None:
        """Restore a pickled map without its hash, which is valid in one process only."""
        attributes, slots = state if isinstance(state, tuple) else (state, {})
        for name, value in {**(attributes or {}), **slots, "_hash": None}.items():
            object.__setattr__(self, name, value)

    def __repr__(self) -> str:
        """Return an expression that constructs the map."""
        return f"Map({self._items!r})"


def one(sort: type[_E]) -> _E:
    """Return an arbitrary but fixed element of a sort.

    Write `SENDER: Final = one(Process)`.

    All calls with the same sort return the same element, and symmetry reduction never permutes it.
    Raises: `ValueError` if the sort is empty.
    """
    elements = _sort_elements(sort)
    if not elements:
        message = f"{sort.__name__} has no element to name"
        raise ValueError(message)
    # Every engine must pick the same element to get the same counts.  With a new element for each
    # call, a constant's meaning would depend on the constants above it.  A choice in `@init` would
    # give one initial state for each element, all in one orbit.  Distinct fixed elements therefore
    # need a sort of their own, or `each`.
    return elements[0]


def _sort_elements(sort: type[_E]) -> tuple[_E, ...]:
    # The metaclass makes a sort iterable, which `type[E]` does not express.
    return tuple(cast("Iterable[_E]", sort))


class LengthError(ValueError):
    """`each` got the wrong number of values. `args` holds the sort's name and both counts."""

    def __str__(self) -> str:
        """Describe the mismatch."""
        name, size, count = self.args
        return f"{name} has {size} elements, but {count} values are given"


def each(sort: type[_E], values: tuple[_V, ...]) -> Map[_E, _V]:
    """Map each element of a sort to a constant.

    Write `K: Final = each(Process, (2, 1, 0))`.

    Raises: `LengthError` unless there is exactly one value per element.
    """
    elements = _sort_elements(sort)
    if len(elements) != len(values):
        raise LengthError(sort.__name__, len(elements), len(values))
    return Map(zip(elements, values, strict=True))


class _Missing:
    """The type of the "no default" sentinel."""


_MISSING = _Missing()


@overload
def the(elements: Iterable[_T]) -> _T: ...
@overload
def the(elements: Iterable[_T], *, default: _V) -> _T | _V: ...
def the(elements: Iterable[_T], *, default: _V | _Missing = _MISSING) -> _T | _V:
    """Return the only element of a collection.

    Write `the(p for p in Process if p in self.leaders)`.

    Raises: `ValueError` if there are several, or if there is none and no `default`.
    """
    listed = list(elements)
    try:
        distinct = list(dict.fromkeys(listed))
    except TypeError:  # Mutable elements are distinct unless they are one object.
        distinct = list({id(each): each for each in listed}.values())
    if len(distinct) > 1:
        message = f"the(...) found {len(distinct)} elements where there must be one"
        raise ValueError(message)
    if distinct:
        return distinct[0]
    if isinstance(default, _Missing):
        message = "the(...) found no element, and there is no default"
        raise ValueError(message)  # noqa: TRY004  # a missing value, not a wrong type
    return default
