"""Test live objects against the bounds in their classes' annotations, without the front end.

It passes whatever it is not sure of, such as a type variable or an annotation in a method.
"""

from __future__ import annotations

import operator
from collections import Counter, deque
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from types import UnionType
from typing import Annotated, Final, Literal, Union, get_args, get_origin, is_typeddict

from modelcheck.crosscheck.values import PyObject
from modelcheck.lang.lazy_annotations import raw_annotations
from modelcheck.lang.order import class_of

_COLLECTIONS: Final = (list, tuple, deque, set, frozenset)
_NUMBER_TESTS: Final[dict[str, Callable[[int, int], bool]]] = {
    **{name: getattr(operator, name) for name in ("ge", "gt", "le", "lt")},
    "multiple_of": lambda number, factor: factor == 0 or number % factor == 0,
}
_LENGTH_TESTS: Final[dict[str, Callable[[int, int], bool]]] = {
    "min_length": operator.ge,
    "max_length": operator.le,
}


def unambiguous_names(cls: type, namespace: Mapping[str, object]) -> dict[str, object]:
    """Return the globals and the attributes of a class, except those on which they disagree."""
    own = {name: obj for name, obj in vars(cls).items() if not hasattr(obj, "__get__")}
    return {name: obj for name, obj in {**own, **namespace}.items() if own.get(name, obj) is obj}


class DeclaredBounds:
    """The annotations of the classes in some modules."""

    def __init__(self, namespaces: Iterable[Mapping[str, object]]) -> None:
        self._namespaces = {namespace.get("__name__"): namespace for namespace in namespaces}
        self._annotations: dict[type, dict[str, PyObject]] = {}

    def annotations(self, cls: type) -> dict[str, PyObject]:
        """Return those annotations of a class that may restrict a value."""
        if cls not in self._annotations:
            found: dict[str, PyObject] = {}
            for base in reversed(cls.__mro__):
                scope = unambiguous_names(base, self._namespaces.get(base.__module__, {}))
                for name, raw in raw_annotations(base).items():
                    text: PyObject = getattr(raw, "__forward_arg__", raw)
                    found[name] = text
                    with suppress(Exception):  # It is evaluated already, or cannot be.
                        found[name] = eval(text, scope)  # noqa: S307  # the user's annotation
            self._annotations[cls] = {name: x for name, x in found.items() if _may_restrict(x)}
        return self._annotations[cls]

    def admits(self, hint: PyObject, obj: PyObject) -> bool:
        origin: PyObject = get_origin(hint)
        arguments = get_args(hint)
        if origin is Annotated:
            return self.admits(arguments[0], obj) and all(_meets(obj, x) for x in arguments[1:])
        if origin is Literal:
            return obj in arguments
        if origin in (Union, UnionType):
            return obj is None or any(self.admits(x, obj) for x in arguments if x is not type(None))
        if is_typeddict(hint) and class_of(obj) is dict:
            return all(self.admits(self.annotations(hint).get(key), obj[key]) for key in obj)
        if class_of(obj) is not origin or not arguments:
            return True
        if origin is dict:
            pairs = (map(self.admits, arguments, item) for item in obj.items())
            return all(map(all, pairs))
        if origin is tuple and ... not in arguments:
            return all(map(self.admits, arguments, obj))
        return origin not in _COLLECTIONS or all(self.admits(arguments[0], item) for item in obj)


def _may_restrict(hint: PyObject) -> bool:
    is_bound = type(hint).__module__ == "annotated_types" or get_origin(hint) is Literal
    return is_bound or is_typeddict(hint) or any(map(_may_restrict, get_args(hint)))


def _meets(obj: PyObject, bound: object) -> bool:
    if type(bound).__module__ != "annotated_types":
        return True
    numbers = filter(None, obj.values()) if type(obj) is Counter else [obj]
    measures = [(number, _NUMBER_TESTS) for number in numbers if type(number) is int]
    if type(obj) in (*_COLLECTIONS, dict, str):
        measures.append((len(obj), _LENGTH_TESTS))
    return all(
        test(measure, limit)
        for measure, tests in measures
        for name, test in tests.items()
        if type(limit := getattr(bound, name, None)) is int
    )
