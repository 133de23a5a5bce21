"""Find the parts of an annotation that say nothing about a type, as in `dict[Node, list]`."""

from __future__ import annotations

import types
from collections import Counter, OrderedDict, defaultdict, deque
from typing import Annotated, Any, Final, Literal, TypeVar, Union, get_args, get_origin

from modelcheck.lang import Map

UNKNOWN = TypeVar("UNKNOWN")
"""Stands for a type that is inferred."""

_ARITIES: Final[tuple[tuple[object, int], ...]] = (
    *((each, 1) for each in (list, set, frozenset, deque, Counter)),
    *((each, 2) for each in (dict, defaultdict, OrderedDict, Map)),
)


def fill_open_parts(annotation: object) -> object:
    """Return the annotation with `UNKNOWN` for each open part; itself if there is none."""
    origin: Any = get_origin(annotation) or annotation
    arguments = get_args(annotation)
    if not arguments:
        if origin is Any or origin is object or origin is tuple:
            return UNKNOWN
        arity = next((count for cls, count in _ARITIES if cls is origin), 0)
        return origin[(UNKNOWN,) * arity] if arity else annotation
    if origin is Literal:
        return annotation
    count = 1 if origin is Annotated else len(arguments)
    filled = (*map(fill_open_parts, arguments[:count]), *arguments[count:])
    if all(new is old for new, old in zip(filled, arguments, strict=True)):
        return annotation
    generic: Any = Union if origin is types.UnionType else origin
    return generic[filled]


def is_open(annotation: object) -> bool:
    """Return whether an annotation leaves a part of the type to inference."""
    return fill_open_parts(annotation) is not annotation
