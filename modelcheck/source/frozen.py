"""The decorator `frozen`: an immutable dataclass that is quick to define and to instantiate.

`dataclass(frozen=True)` compiles six methods for each class.  A check defines about 400 classes,
and calls one method in seven.  So `frozen` has `dataclasses` generate `__init__` at once, and
`__eq__`, `__hash__` and `__repr__` at their first calls.

The type checker rejects an assignment to a field.  Nothing does at run time, where that guard would
also triple the cost of `__init__`.  A class whose instances users hold is therefore a plain
`dataclass(frozen=True)`.

With plain dataclasses, creating the checker's classes is up to a third of a small check.  Packages
that may not import `source` use them all the same.  Outside the IR and the API, a plain record may
be a `NamedTuple`, unless it is a member of a union or is passed to `replace` or `fields`.  For the
same reason, a module or bundled history that few checks need is imported where it is used.
`tests/unit/api/test_package.py` keeps it so.

Rejected: `msgspec.Struct`s for the IR save under a tenth, which does not earn a compiled
dependency.  They also lack field metadata, which a store's digest reads, and cannot leave a span
out of their equality.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields, make_dataclass
from functools import cache, wraps
from typing import Any, Final, TypeVar, dataclass_transform, overload

_T = TypeVar("_T")

_OPTION_FOR: Final[Mapping[str, str]] = {
    "__eq__": "eq",
    "__hash__": "unsafe_hash",
    "__repr__": "repr",
}
"""The option of `dataclass` that generates each deferred method."""


@overload
def frozen(cls: type[_T], /) -> type[_T]: ...
@overload
def frozen(
    *, eq: bool = True, slots: bool = False, kw_only: bool = False
) -> Callable[[type[_T]], type[_T]]: ...
@dataclass_transform(frozen_default=True, field_specifiers=(field,))
def frozen(
    cls: type[_T] | None = None, /, *, eq: bool = True, slots: bool = False, kw_only: bool = False
) -> type[_T] | Callable[[type[_T]], type[_T]]:
    """Make a class a dataclass that compares, hashes and prints as a frozen one does."""

    def decorate(plain: type[_T]) -> type[_T]:
        made = dataclass(eq=False, repr=False, slots=slots, kw_only=kw_only)(plain)
        for name in _OPTION_FOR if eq else ("__repr__",):
            if vars(made).get(name) is None:  # Python sets `__hash__` to `None` beside an `__eq__`.
                setattr(made, name, _deferred_method(made, name))
        return made

    return decorate if cls is None else decorate(cls)


def _deferred_method(cls: type, name: str) -> Callable[..., object]:
    """Return a method that replaces itself with the generated one, and calls that."""

    def first_call(*arguments: object) -> object:
        method = _generate_method(cls, name)
        setattr(cls, name, method)
        return method(*arguments)

    return first_call


@cache
def _generate_method(cls: Any, name: str) -> Callable[..., object]:  # noqa: ANN401  # any dataclass
    """Take the method from a new class with the same fields; it does not refer to that class."""
    copies = [
        (each.name, object, field(compare=each.compare, hash=each.hash, repr=each.repr))
        for each in fields(cls)
    ]
    options: dict[str, Any] = {"init": False, "eq": False, "repr": False, _OPTION_FOR[name]: True}
    # Without a docstring, `dataclass` would derive one from the signature, which is slow.
    twin = make_dataclass(cls.__name__, copies, namespace={"__doc__": name}, **options)
    return vars(twin)[name]


# --- Memoisation of pure queries on frozen objects, by identity.
#
# Hashing a tree costs as much as most queries, so a result is kept on the object itself.  It cannot
# go stale: the object and its parts are immutable, and `dataclasses.replace` starts without
# results.  The memo is not a field, so equality, `repr` and digests ignore it.


class _Memo(dict[object, Any]):
    """The result of each query."""

    __slots__ = ()

    def __reduce__(self) -> tuple[type, tuple[()]]:
        """Pickle no result: a hash, for one, is valid in this process only."""
        return _Memo, ()


class Memoisable:
    """An immutable object that can keep the results of `memoised` queries."""

    __slots__ = ("memo",)
    memo: _Memo
    """Unset until the first query, so that construction costs nothing more."""


_M = TypeVar("_M", bound=Memoisable)
_R = TypeVar("_R")


def memoised(query: Callable[[_M], _R]) -> Callable[[_M], _R]:
    """Compute `query` once for each object.  Requires: it depends on nothing else."""

    @wraps(query, updated=())
    def lookup(owner: _M) -> _R:
        try:
            memo = owner.memo
        except AttributeError:
            memo = owner.memo = _Memo()
        if query not in memo:
            memo[query] = query(owner)
        return memo[query]

    return lookup
