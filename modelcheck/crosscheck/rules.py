"""The rules that the language adds to Python; the live instance applies no others.

1. `-p` replaces the literals of parameters.  The caller's `Executor` does that.
2. Each instance gets a copy of each field's default.
3. A `Counter` in a field loses its zero counts after each step, unless it is a library's.
4. Sets and `Map`s are iterated in canonical order.  Dicts never are.
5. A `while` loop that does not end is an error.
"""

from __future__ import annotations

import ast
from collections import Counter, OrderedDict, deque
from collections.abc import Callable, ItemsView, Iterable, KeysView, Mapping, Sequence, ValuesView
from copy import deepcopy
from dataclasses import MISSING
from functools import cached_property, reduce
from heapq import nlargest, nsmallest
from itertools import (
    accumulate,
    chain,
    combinations,
    groupby,
    islice,
    pairwise,
    permutations,
    product,
)
from types import BuiltinMethodType
from typing import Final, TypeAlias

from modelcheck.crosscheck.values import PyObject, Reader, Record, format_plain
from modelcheck.lang import Map, defaults, oneof
from modelcheck.lang.lazy_choices import defer_subsets
from modelcheck.lang.order import class_of, in_order, is_a, place_of

Namespace: TypeAlias = Mapping[str, PyObject]
Executor: TypeAlias = Callable[[Callable[[ast.Module], ast.Module], Namespace], Sequence[Namespace]]
"""Executes the spec's file with this rewrite and these extra globals.

Returns the globals of the file, followed by those of the user's modules that it imports.
"""

MAX_ITERATIONS: Final = 1_000_000

_ALL, _FIRST, _SECOND, _REST = slice(None), slice(1), slice(1, 2), slice(1, None)
_CONSUMERS: Final[Mapping[PyObject, slice]] = {
    **dict.fromkeys((list, tuple, iter, enumerate, sorted, min, max, sum, dict, oneof), _FIRST),
    **dict.fromkeys((deque, Counter, OrderedDict, accumulate, groupby, islice, pairwise), _FIRST),
    **dict.fromkeys((combinations, permutations), _FIRST),
    **dict.fromkeys((filter, reduce, nsmallest, nlargest), _SECOND),
    **dict.fromkeys((zip, chain, product), _ALL),
    map: _REST,
}
"""The functions whose result depends on the order in which they iterate over these arguments."""
_METHODS: Final = ("extend", "extendleft", "fromkeys", "join", "pop")
_NAMES: Final = frozenset((*_METHODS, *(function.__name__ for function in _CONSUMERS)))


def assign_defaults(instance: object, fields: Iterable[str], sentinels: dict[int, object]) -> None:
    """Give a new instance its own copy of each default.  The `sentinels` keep their identity."""

    def copy(default: PyObject) -> object:
        is_computed = hasattr(default, "__set__") or is_a(default, cached_property)
        return MISSING if is_computed else deepcopy(default, sentinels.copy())

    defaults.assign_defaults(instance, fields, copy)


def drop_zero_counts(objects: Iterable[PyObject], kept: Callable[[], set[int]]) -> None:
    """Delete the zero counts of the `Counter`s among `objects`, unless `kept` gives their `id`."""
    for obj in objects:
        if is_a(obj, Counter) and 0 in obj.values() and id(obj) not in kept():
            for key in [key for key, count in obj.items() if count == 0]:
                del obj[key]


def rewrite(tree: ast.Module) -> ast.Module:
    """Route iteration and `while` conditions through `Hooks`, in place."""
    for node in [x for x in ast.walk(tree) if type(x) not in (ast.Name, ast.Load)]:
        defer_subsets(node)  # only for speed
        match node:
            case ast.For() | ast.comprehension():
                node.iter = _hook("ordered", node.iter)
            case ast.Starred(ctx=ast.Load()) | ast.YieldFrom():
                node.value = _hook("unpacked", node.value)
            case ast.Assign(targets=[ast.Tuple() | ast.List()]):
                node.value = _hook("unpacked", node.value)
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if name in _NAMES:
                node.func = _hook("consumer", node.func)
            case ast.While():
                node.test = _hook("iterate", node.test)
            case _:
                pass
    return tree


def _hook(name: str, argument: ast.expr) -> ast.expr:
    hooks = ast.copy_location(ast.Name(Hooks.NAME, ast.Load()), argument)
    method = ast.copy_location(ast.Attribute(hooks, name, ast.Load()), argument)
    return ast.copy_location(ast.Call(method, [argument], []), argument)


class Hooks:
    """The functions that rewritten code calls."""

    NAME: Final = "__live__"

    def __init__(self, *, is_active: bool) -> None:
        self.iterations_left = float("inf")
        self.is_active = is_active
        """False while a compiled spec is imported: then only loops, `list` and `tuple` sort."""
        self.fields: Namespace | None = None
        """The attributes of the running instance, if its sets may hold mutable objects."""

    def iterate(self, condition: object) -> object:
        """Count an iteration of a `while` loop."""
        self.iterations_left -= 1
        if self.iterations_left < 0:
            message = f"a loop does not end within {MAX_ITERATIONS:,} iterations"
            raise RuntimeError(message)
        return condition

    def ordered(self, iterable: PyObject) -> PyObject:
        """Return the members of a set or `Map` in canonical order, and anything else as it is."""
        cls = class_of(iterable)
        if cls is tuple or cls is list:  # most calls
            return iterable
        if cls is set or cls is frozenset:
            if self.fields is not None and _has_ties(iterable):
                return _by_place(iterable, self.fields)
            members = in_order(iterable)
            is_unsorted = members is iterable and len(members) > 1
            return sorted(members, key=_fallback_key) if is_unsorted else members
        is_view = cls in (KeysView, ValuesView, ItemsView)
        is_map = cls is Map or (is_view and is_a(iterable._mapping, Map))  # noqa: SLF001  # ABC views
        return in_order(iterable) if is_map and self.is_active else iterable

    def unpacked(self, iterable: PyObject) -> PyObject:
        """Order what `*` or an assignment unpacks."""
        return self.ordered(iterable) if self.is_active else iterable

    def consumer(self, function: PyObject) -> PyObject:
        """Return `function`; one that iterates over sets gets them in order."""
        positions = next((at for known, at in _CONSUMERS.items() if known is function), None)
        if class_of(function) is BuiltinMethodType and function.__name__ in _METHODS:
            positions = _FIRST
        if positions is None or not (self.is_active or function is list or function is tuple):
            return function
        if function.__name__ == "pop":
            members = function.__self__  # pyright: ignore[reportAttributeAccessIssue]
            if class_of(members) is not set or not members:
                return function
            first = next(iter(self.ordered(members)))
            return lambda: members.remove(first) or first

        def call(*arguments: PyObject, **keywords: object) -> object:
            ordered = [*arguments]
            compares = function in (min, max) and len(arguments) > 1
            copies = function in (dict, Counter, OrderedDict) and Map in map(class_of, arguments)
            if not compares and not copies:
                ordered[positions] = map(self.ordered, arguments[positions])
            return function(*ordered, **keywords)

        return call


def _has_ties(members: PyObject) -> bool:
    return len({*map(Reader().read_field, members)}) < len(members)


def _by_place(members: Iterable[object], fields: Namespace) -> list[PyObject]:
    """Sort a set by value, and members with equal values by where the fields hold their parts."""

    def part_ids(obj: object) -> list[int]:
        reader = Reader()
        reader.read_field(obj)
        return [id(part) for value, part in reader.parts if isinstance(value, Record)]

    places = {key: place for place, key in enumerate(dict.fromkeys(part_ids(fields)))}

    def part_places(obj: object) -> list[int]:
        return [places.get(key, -1) for key in part_ids(obj)]

    placed = sorted(members, key=part_places)
    try:
        return sorted(placed, key=place_of)
    except TypeError:
        return sorted(placed, key=_fallback_key)


def _fallback_key(obj: object) -> str:
    return format_plain(Reader().read(obj))
