"""Monotonic sorts: counters that grow forever, such as rounds, terms and epochs."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar, Self, TypeGuard, cast, overload


class Monotonic:
    """A sort of integers of which only the differences, and declared remainders, are observable.

    `class Round(Monotonic, period=4)` allows `r < s`, `r + 1`, `r - s` and `r % 4`. Any operation
    that depends on the absolute value is rejected when the spec is loaded, except in `@init`.
    The class has no instances: `Round(0)` returns the `int` 0.

    `mc check` explores one of the states whose values differ by a common multiple of the periods.
    Each sort is shifted independently. A state is counted once or twice for each amount by which a
    step into it shifts it.

    A remainder can select an element of an `Ordered` sort. For a `Symmetric` one it needs a
    constant such as `tuple(Process)`, which turns that sort's symmetry reduction off.

    Fairness and parameters follow the real values. So a fair action that takes a message has one
    fairness set for each real message. A temporal claim with a parameter of the sort is about every
    integer, and takes a search of its own. `mc bmc` calls such a claim inconclusive, and
    `mc export` leaves it out of TLC's configuration.

    `mc simulate` does not shift states, nor does a fair refinement whose abstract spec has a
    monotonic sort. `mc bmc`, `mc prove` and `mc export` treat the values as unbounded integers. So
    `mc prove` cannot encode a set of them for fixed sizes (MC356), and TLC cannot check fairness
    for each one (MC610).
    """

    __slots__ = ()
    periods: ClassVar[tuple[int, ...]] = ()

    def __init_subclass__(cls, *, period: int | tuple[int, ...] = ()) -> None:
        """Add one period or several to those of the base class.

        Raises: `ValueError` unless each is a positive integer.
        """
        super().__init_subclass__()
        periods = period if isinstance(period, tuple) else (period,)
        if not all(type(each) is int and each > 0 for each in periods):
            message = f"the period of {cls.__name__} must be a positive integer, not {period!r}"
            raise ValueError(message)
        cls.periods = tuple(sorted({*cls.periods, *periods}))

    def __new__(cls, value: int = 0, /) -> Self:
        """Return `int(value)`, which type checkers treat as a value of the sort."""
        return cast("Self", int(value))

    if TYPE_CHECKING:

        def __lt__(self, other: Self, /) -> bool:
            """Compare two values of one sort."""
            ...

        def __le__(self, other: Self, /) -> bool:
            """Compare two values of one sort."""
            ...

        def __gt__(self, other: Self, /) -> bool:
            """Compare two values of one sort."""
            ...

        def __ge__(self, other: Self, /) -> bool:
            """Compare two values of one sort."""
            ...

        def __add__(self, offset: int, /) -> Self:
            """Return a later value."""
            ...

        def __radd__(self, offset: int, /) -> Self:
            """Return a later value."""
            ...

        @overload
        def __sub__(self, other: Self, /) -> int: ...
        @overload
        def __sub__(self, other: int, /) -> Self: ...
        def __sub__(self, other: Self | int, /) -> Self | int:
            """Return the distance between two values, or an earlier value."""
            ...

        def __mod__(self, period: int, /) -> int:
            """Return the remainder by a declared period."""
            ...


def is_monotonic(obj: object) -> TypeGuard[type[Monotonic]]:
    """Return whether `obj` is a subclass of `Monotonic`, other than itself."""
    return isinstance(obj, type) and issubclass(obj, Monotonic) and obj is not Monotonic
