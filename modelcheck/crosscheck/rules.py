"""The rules that the language adds to Python; the live instance applies no others.

1. `-p` replaces the literals of parameters.  The caller's `Executor` does that.
2. Each instance gets a copy of each field's default.
3. A `Counter` loses its zero counts after each step.
4. Sets and `Map`s are iterated in canonical order.  Dicts never are.
5. A `while` loop that does not end is an error.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Callable, ItemsView, Iterable, KeysView, Mapping, Sequence, ValuesView
from copy import deepcopy
from dataclasses import MISSING, Field
from typing import Final, TypeAlias

from modelcheck.crosscheck.values import PyObject, Reader, format_plain
from modelcheck.lang import Map
from modelcheck.lang.order import class_of, in_order, is_a

Namespace: TypeAlias = Mapping[str, PyObject]
Executor: TypeAlias = Callable[[Callable[[ast.Module], ast.Module], Namespace], Sequence[Namespace]]
"""Executes the spec's file with this rewrite and these extra globals.

Returns the globals of the file, followed by those of the user's modules that it imports.
"""

MAX_ITERATIONS: Final = 1_000_000

_CONSUMERS: Final = frozenset(
    {
        *("list", "tuple", "iter", "enumerate", "zip", "map", "filter", "sorted", "min", "max"),
        *("sum", "dict", "deque", "Counter", "OrderedDict", "fromkeys", "extend", "extendleft"),
        *("join", "reduce", "chain", "product", "combinations", "permutations", "islice"),
        *("pairwise", "accumulate", "groupby", "nsmallest", "nlargest", "oneof"),
    }
)
"""The functions and methods whose result depends on the order in which they iterate."""


def assign_defaults(instance: object, fields: Iterable[str], constants: Iterable[object]) -> None:
    """Give a new instance its own copy of each default.  Named sentinels keep their identity."""
    sentinels = {id(obj): obj for obj in constants if class_of(obj).__eq__ is object.__eq__}
    for name in fields:
        default: PyObject = getattr(type(instance), name, MISSING)
        if is_a(default, Field):
            factory = default.default_factory
            default = default.default if factory is MISSING else factory()
        if default is not MISSING and not hasattr(default, "__get__"):
            object.__setattr__(instance, name, deepcopy(default, sentinels.copy()))


def drop_zero_counts(objects: Iterable[PyObject]) -> None:
    """Delete the zero counts of the `Counter`s among `objects`."""
    for obj in objects:
        if is_a(obj, Counter):
            for key in [key for key, count in obj.items() if count == 0]:
                del obj[key]


def rewrite(tree: ast.Module) -> ast.Module:
    """Route iteration and `while` conditions through `Hooks`, in place."""
    for node in [*ast.walk(tree)]:
        match node:
            case ast.For() | ast.comprehension():
                node.iter = _hook("ordered", node.iter)
            case ast.Starred(ctx=ast.Load()) | ast.YieldFrom():
                node.value = _hook("ordered", node.value)
            case ast.Assign(targets=[ast.Tuple() | ast.List()]):
                node.value = _hook("ordered", node.value)
            case ast.Call(func=ast.Attribute(attr="pop") as method, args=[]):
                node.func = _hook("pop", method)
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if name in _CONSUMERS:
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

    def __init__(self) -> None:
        self.iterations_left = float("inf")

    def iterate(self, condition: object) -> object:
        """Count an iteration of a `while` loop."""
        self.iterations_left -= 1
        if self.iterations_left < 0:
            message = f"a loop does not end within {MAX_ITERATIONS:,} iterations"
            raise RuntimeError(message)
        return condition

    @staticmethod
    def ordered(iterable: PyObject) -> PyObject:
        """Return the members of a set or `Map` in canonical order, and anything else as it is."""
        cls = class_of(iterable)
        if cls is set or cls is frozenset:
            members = in_order(iterable)
            is_unsorted = members is iterable and len(members) > 1
            return sorted(members, key=_fallback_key) if is_unsorted else members
        is_view = cls in (KeysView, ValuesView, ItemsView)
        is_map = cls is Map or (is_view and is_a(iterable._mapping, Map))  # noqa: SLF001  # ABC views
        return in_order(iterable) if is_map else iterable

    def consumer(self, function: PyObject) -> Callable[..., object]:
        """Return `function`, with the sets among its arguments ordered if it is a library's."""
        home = getattr(function, "__module__", None) or "builtins"
        if home.lstrip("_").partition(".")[0] not in _LIBRARIES:
            return function

        def call(*arguments: PyObject, **keywords: object) -> object:
            if len(arguments) > 1 and function in (min, max):  # it compares them
                return function(*arguments, **keywords)
            is_copy = is_a(function, type) and issubclass(function, dict)
            positions = _ITERATED.get(function.__name__, range(len(arguments)))
            ordered = (
                self.ordered(obj) if n in positions and not (is_copy and is_a(obj, Map)) else obj
                for n, obj in enumerate(arguments)
            )
            return function(*ordered, **keywords)

        return call

    def pop(self, method: PyObject) -> Callable[[], object]:
        """Return `method`; the `pop` of a set takes the first member in canonical order."""
        members = getattr(method, "__self__", None)
        if class_of(members) is not set or not members:
            return method
        first = next(iter(self.ordered(members)))
        return lambda: members.remove(first) or first


_LIBRARIES: Final = ("builtins", "collections", "functools", "heapq", "itertools", "modelcheck")
_ITERATED: Final = {"fromkeys": (0,), "reduce": (1,), "sum": (0,), "accumulate": (0,)}
"""The positions of the iterables, for the functions that may take a set for another purpose."""


def _fallback_key(obj: object) -> str:
    return format_plain(Reader().read(obj))
