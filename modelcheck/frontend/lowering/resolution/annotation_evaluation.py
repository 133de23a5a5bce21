"""Evaluate string annotations and expand type aliases."""

from __future__ import annotations

import sys
import types
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Annotated, Any, Final, ForwardRef, Union, cast, get_args, get_origin

from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.lang.formulas import Formula
from modelcheck.source.spelling import did_you_mean

if sys.version_info >= (3, 14):
    from annotationlib import Format, get_annotations
else:
    from inspect import get_annotations

if sys.version_info >= (3, 12):
    from typing import TypeAliasType
else:

    class TypeAliasType:
        """What a `type` statement makes; Python has none before 3.12."""

        def __init__(self, name: str, value: object) -> None:
            """Name a type."""
            self.__name__ = name
            self.__value__ = value


_CACHE_SIZE: Final = 512
"""Of how many annotations the code is kept."""
_BUILTIN: Final = ("bool", "dict", "frozenset", "int", "list", "set")


def raw_annotations(owner: type | Callable[..., object]) -> Mapping[str, object]:
    """Give the annotations of a class or function itself, as far as Python evaluates them."""
    if sys.version_info >= (3, 14):
        return get_annotations(owner, format=Format.FORWARDREF)
    return get_annotations(owner)


def annotations_of(
    owner: type | Callable[..., object], context: LoweringContext
) -> dict[str, object]:
    """Give the annotations that a class or function itself has, evaluated; see `Broken`."""
    module = context.loaded.source_of(owner.__module__)
    if isinstance(owner, FunctionType):
        namespace: Mapping[str, object] = owner.__globals__
    else:
        namespace = module.namespace if module else context.loaded.outside(owner.__module__)
    known = {**namespace, **_type_parameters(owner, namespace)}
    return {name: evaluate_annotation(each, known) for name, each in raw_annotations(owner).items()}


def returns_formula(function: object, context: LoweringContext) -> bool:
    """Tell whether something is a function that is annotated to return a formula."""
    if not isinstance(function, FunctionType):
        return False
    return annotations_of(function, context).get("return") is Formula


def _type_parameters(
    owner: type | Callable[..., object], namespace: Mapping[str, object]
) -> dict[str, object]:
    """Give the names in brackets, `def first[T](...)`, of a function and of the class around it."""
    outer = namespace.get(owner.__qualname__.partition(".")[0])
    lists = (getattr(each, "__type_params__", ()) for each in (outer, owner))
    return {each.__name__: each for found in lists for each in found}


@dataclass(frozen=True)
class InvalidAnnotation:
    """An annotation that cannot be evaluated, why, and what to write instead."""

    why: str
    advice: str | None = None


def evaluate_annotation(annotation: object, namespace: Mapping[str, object]) -> object:
    """Give what an annotation, a text perhaps, stands for; `Broken` if it cannot be evaluated."""
    try:
        while isinstance(annotation, str | ForwardRef):
            text = annotation if isinstance(annotation, str) else annotation.__forward_arg__
            annotation = eval(_compiled(text), dict(namespace))  # noqa: S307  # the author's own
        return _expand_aliases(annotation, ())
    except NameError as error:
        known = sorted({*namespace, *_BUILTIN})
        return InvalidAnnotation(str(error), did_you_mean(error.name or "", known, any_case=False))
    except Exception as error:  # noqa: BLE001  # annotations are the author's code
        return InvalidAnnotation(str(error) or type(error).__name__)


@lru_cache(maxsize=_CACHE_SIZE)
def _compiled(text: str) -> CodeType:
    """Give the code of an annotation: most of them stand in a spec many times."""
    return compile(text.lstrip(" \t"), "<string>", "eval")


def _expand_aliases(annotation: object, outer: tuple[object, ...]) -> object:
    """Give a type without the names of `type` statements, of which those in `outer` are open.

    Raises: `TypeError` where one is made of itself, and what evaluating them raises.
    """
    origin, arguments = get_origin(annotation), get_args(annotation)
    alias = origin or annotation
    if isinstance(alias, TypeAliasType):
        if alias in outer:
            message = f"`{alias.__name__}` is made of itself"
            raise TypeError(message)
        value: Any = alias.__value__
        return _expand_aliases(value[arguments] if arguments else value, (*outer, alias))
    if isinstance(annotation, list):  # the parameters of a `Callable`
        return [_expand_aliases(each, outer) for each in cast("list[object]", annotation)]
    count = 1 if origin is Annotated else len(arguments)
    parts = [*(_expand_aliases(each, outer) for each in arguments[:count]), *arguments[count:]]
    if all(part is each for part, each in zip(parts, arguments, strict=True)):
        return annotation
    generic: Any = Union if origin is types.UnionType else origin
    return generic[tuple(parts)]
