"""Suggest replacements for unsupported type annotations."""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Mapping
from dataclasses import replace
from enum import Enum, Flag
from types import FunctionType
from typing import (
    Any,
    ClassVar,
    Final,
    Literal,
    NewType,
    Protocol,
    TypeVar,
    get_origin,
    is_typeddict,
)

from modelcheck.compiler.lowering.resolution.record_classes import is_predefined
from modelcheck.ir import types as ty
from modelcheck.ir.types import Type
from modelcheck.lang import Map
from modelcheck.loader.errors.expressions import SCALAR_HELPS

_REPLACEMENTS: Final[Mapping[object, str]] = {
    **SCALAR_HELPS,
    type: "remove the annotation, or write `ClassVar[...]` around it",
    object: "use a concrete type",
    tuple: "add the type arguments: `tuple[T, U]`, or `tuple[T, ...]` for any number",
    deque: "add the type arguments: `deque[T]`",
    defaultdict: "add the type arguments: `defaultdict[K, V]`",
    Literal: 'list the values: `Literal["idle", "busy"]`',
    Callable: "use an `Enum` with one member for each function",
    Final: "declare constants at module level",
    ClassVar: "declare constants at module level",
    list: "add the type argument: `list[T]`",
    set: "add the type arguments: `set[T]`",
    dict: "add the type arguments: `dict[K, V]`",
    Counter: "add the type arguments: `Counter[T]`",
    Map: "add the type arguments: `Map[K, V]`",
    frozenset: "add the type arguments: `frozenset[T]`",
    Any: "use a concrete type",
}


def format_annotation(annotation: object) -> str:
    """Format an evaluated annotation without module prefixes."""
    if isinstance(annotation, (list, tuple)):
        return "[...]" if isinstance(annotation, list) else "(...)"
    if get_origin(annotation) is None and isinstance(annotation, type | FunctionType):
        return annotation.__name__
    return re.sub(r"\b(?:(?!\d)\w+\.)+(?=\w)", "", str(annotation)).lstrip("~")


def suggest_annotation(annotation: object) -> str:
    """Return a hint for an annotation that is not a supported type."""
    if isinstance(annotation, TypeVar):
        return "use a concrete type; only helpers may be generic"
    if isinstance(annotation, type) and issubclass(annotation, Enum):
        return _enum_hint(annotation)
    if isinstance(annotation, type) and issubclass(annotation, BaseException):
        return "compiled code can raise and catch an exception, but not store it or read its fields"
    if isinstance(annotation, NewType):
        return f"write `{annotation.__name__} = ...` with the underlying type, without `NewType`"
    for unsupported, hint in _REPLACEMENTS.items():
        if annotation is unsupported:
            return hint
    if isinstance(annotation, type) and not is_predefined(annotation):
        name = annotation.__name__
        if protocols := [base for base in annotation.__mro__ if Protocol in base.__bases__]:
            name = protocols[0].__name__
            return (
                f"derive `{name}` from `abc.ABC`, and the classes that implement it from `{name}`"
            )
        if getattr(annotation, "__parameters__", ()):
            return (
                f"`{name}` is generic: for a type argument with bounds, copy it without `Generic`"
            )
        for base in annotation.__mro__:
            if base in {list, dict, set, deque} and not is_typeddict(annotation):
                return f"keep the `{base.__name__}` in an attribute of `{name}`, not as its base"
    return "only `bool`, `int`, `str`, enums, sorts, records, unions and collections are compiled"


def _enum_hint(enum: type[Enum]) -> str:
    if is_predefined(enum):  # The user cannot edit it.
        return f"define your own enum with the members of `{enum.__name__}` that you need"
    if issubclass(enum, Flag):
        return f"derive it from `Enum`, and keep each combination in a `frozenset[{enum.__name__}]`"
    aliases = [name for name, member in enum.__members__.items() if member.name != name]
    if aliases:
        first = enum[aliases[0]].name
        return f"remove the alias `{aliases[0]}`, and write `{first}` in its place"
    if not enum.__members__:
        return "add at least one member"
    return "enums with operators or another data type are not compiled"


def suggest_immutable_type(type_: Type) -> str:
    """Suggest an immutable replacement for a mutable type."""
    match type_:
        case ty.SetType() | ty.MapType():
            return f"`{ty.show_type(replace(type_, frozen=True))}`"
        case ty.BagType(element=element):
            return f"`Map[{ty.show_type(element)}, Annotated[int, Interval(ge=1, le=...)]]`"
        case ty.ListType(element):
            return f"`tuple[{ty.show_type(element)}, ...]`"
        case _:
            return "`@dataclass(frozen=True)` on its class, and give its fields immutable types"


def suggest_integer(infinity: str) -> str:
    return f"if `{infinity}` is only compared, replace it by an `int` beyond every other value"
