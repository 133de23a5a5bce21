"""Sorts: finite sets of named elements, such as processes or messages.

`class Process(Symmetric, size=3)` declares the elements `Process1`, `Process2` and
`Process3`.  The class acts as the set: `for p in Process`, `len(Process)`.
"""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, ClassVar, Final, Self, TypeVar

if TYPE_CHECKING:
    from collections.abc import Iterator

_E = TypeVar("_E")

MAX_SIZE: Final = 4096
"""Each element is allocated as an object, and far fewer are feasible to check."""

size_limit: Final = ContextVar("size_limit", default=MAX_SIZE)
"""The size of the largest sort that can be declared; it is raised to fit a spec to a log."""


class SizeError(ValueError):
    """A sort is empty or too large. `args` holds its name and size."""

    def __str__(self) -> str:
        """Describe the invalid size."""
        name, size = self.args
        return f"a sort named {name} cannot have {size} elements"


class SortMeta(type):
    """Metaclass that makes a sort's class iterable over its elements."""

    _elements: tuple[Any, ...]  # instances of each sort

    def __iter__(cls: type[_E]) -> Iterator[_E]:
        """Iterate over the elements, in index order."""
        return iter(cls._elements)  # type: ignore[attr-defined]  # declared on the metaclass

    def __len__(cls) -> int:
        """Return the number of elements."""
        return len(cls._elements)

    def __bool__(cls) -> bool:
        """Return `True`, like any class, regardless of `__len__`."""
        return True


class Sort(metaclass=SortMeta):
    """The common base of `Symmetric` and `Ordered`; derive from one of those."""

    __slots__ = ("index",)
    _elements: ClassVar[tuple[Any, ...]] = ()  # Any: see SortMeta
    index: int

    def __init_subclass__(cls, *, size: int | None = None) -> None:
        """Create the `size` elements of the sort. Without `size` the class is abstract.

        Raises: `SizeError` unless `size` is between 1 and `size_limit`.
        """
        super().__init_subclass__()
        if size is not None and not 1 <= size <= size_limit.get():
            raise SizeError(cls.__name__, size)
        elements = tuple(object.__new__(cls) for _ in range(size or 0))
        for index, element in enumerate(elements):
            object.__setattr__(element, "index", index)
        cls._elements = elements

    def __new__(cls) -> Self:
        """Raise `TypeError`: a sort's elements are all created with its class."""
        message = f"the elements of {cls.__name__} are fixed by its size; none can be made"
        raise TypeError(message)

    def __setattr__(self, name: str, value: object) -> None:
        """Raise `AttributeError`: elements are immutable."""
        message = f"{self!r} is a constant: its attribute {name} cannot be set to {value!r}"
        raise AttributeError(message)

    def __repr__(self) -> str:
        """Return the sort's name followed by the 1-based index."""
        return f"{type(self).__name__}{self.index + 1}"

    def __copy__(self) -> Self:
        """Return `self`: elements are singletons."""
        return self

    def __deepcopy__(self, memo: dict[int, object]) -> Self:
        """Return `self`: elements are singletons."""
        return self

    def __reduce__(self) -> tuple[object, tuple[object, ...]]:
        """Pickle by sort and index, to preserve identity."""
        return element_at, (type(self), self.index)


def element_at(sort: type[_E], index: int) -> _E:
    """Return the element of a sort with this index, in constant time."""
    return sort._elements[index]  # type: ignore[attr-defined,no-any-return]  # noqa: SLF001  # see SortMeta


class Symmetric(Sort):
    """A sort of interchangeable elements (Murphi's scalarset, Ip and Dill 1996).

    Elements can be compared with `==` and `!=` and used as keys and set members. Any operation that
    would break the symmetry is rejected when the spec is loaded.
    """

    __slots__ = ()


class Ordered(Sort):
    """A sort ordered by index, from `min(P)` to `max(P)`."""

    __slots__ = ()

    def __lt__(self, other: Self) -> bool:
        """Compare by index; only elements of one sort are comparable."""
        return self.index < other.index if type(other) is type(self) else NotImplemented

    def __le__(self, other: Self) -> bool:
        """Compare by index; only elements of one sort are comparable."""
        return self.index <= other.index if type(other) is type(self) else NotImplemented

    def __gt__(self, other: Self) -> bool:
        """Compare by index; only elements of one sort are comparable."""
        return self.index > other.index if type(other) is type(self) else NotImplemented

    def __ge__(self, other: Self) -> bool:
        """Compare by index; only elements of one sort are comparable."""
        return self.index >= other.index if type(other) is type(self) else NotImplemented
